/* watch_queue.h: the files of watched folders, in order of age.
 *
 * Only the oldest WATCH_FILES_MAX have an entry. The others are counted, and
 * get theirs from a later scan. Files that have failed give way to them
 * (watch_parked.h). The queue does no I/O.
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_WATCH_QUEUE_H
#define GODWIT_EDGE_WATCH_QUEUE_H

#include <sys/stat.h>

#include "base/list.h"
#include "edge-agent/intake/unspooled.h"
#include "edge-agent/watch/watch_parked.h"
#include "edge-agent/watch/watch_rules.h"
#include "edge-agent/watch/watch_tree.h"

#define WATCH_FILES_MAX 1024  /* about 300 KiB of memory */
#define WATCH_PASSING_MAX 256 /* more entries, for files that may pass */
#define WATCH_CANNOT_STORE "a file cannot be stored; see the agent's log"
#define WATCH_CANNOT_DELETE "a file cannot be deleted; see the agent's log"

struct watched {
    struct list_node node;
    struct watch *watch;
    unsigned root;
    uint32_t volume; /* the id of a struct watch_volume */
    char *name;      /* below the root, as it is there now */
    enum watched_state state;
    uint64_t due_ms;
    uint64_t changed_ms;    /* when we saw that it had changed */
    struct stat seen;       /* as it was then */
    bool leaves, is_latest; /* as in struct watch_case */
    bool closed;    /* it was renamed to its name, or its writer closed it */
    bool has_grown; /* in this run, and since its last close */
    bool listed;    /* by the latest scan, or since */
    bool late; /* it came after the latest flush began, whatever its time */
    bool rewritten;  /* a scan or an event found it changed while it was open */
    bool sampled;    /* it is complete and not stored, and has a ... */
    uint32_t sample; /* ... hash of some bytes (watch_loss.c) */
    bool wants_copy; /* A request waits for it, and it has stopped growing. */
    unsigned failures; /* of attempts to store it */
    uint64_t retry_ms; /* until then, the spool is not tried again */
    const char *stuck; /* why it makes its folder count as down, or NULL */
    int fd;
    struct intake_put *put;
};

/* Starts zeroed, but for list_init and the tree. */
struct watch_queue {
    struct watch_tree
        *tree; /* whose volumes count the files without an entry */
    struct list_node files;
    size_t count;
    struct unspooled beyond; /* the files that wait for an entry */
    bool scanning;
    bool
        may_pass; /* the file that is noted next need not wait for older ones */
    struct watch_parked parked;
    struct unspooled resting; /* the parked files that are not stored or due */
    uint64_t newest_ms;       /* of all files since the latest scan began */
};

/* Returns the entry of a file that was @found, or NULL if it is only counted. A
 * new entry is a copy of @found, but its member `watch` is NULL. */
struct watched *watch_queue_note(struct watch_queue *q,
                                 const struct watched *found, uint64_t now_ms);
/* Sets f->seen, and moves @f to its place. */
void watch_queue_update(struct watch_queue *q, struct watched *f,
                        const struct stat *st);
void watch_queue_remove(struct watch_queue *q, struct watched *f);
/* If files wait for an entry, parks those that have failed. Returns true if
 * enough entries are free for a scan to be worth its cost. */
bool watch_queue_make_way(struct watch_queue *q);
/* Only the files that are noted between these two calls are `listed`. */
void watch_queue_begin_scan(struct watch_queue *q);
void watch_queue_end_scan(struct watch_queue *q);
/* Treats the new files that were found since @start_ms as found at @end_ms.
 * After a slow scan, those that it met first would otherwise pass older ones.
 */
void watch_queue_align(struct watch_queue *q, uint64_t start_ms,
                       uint64_t end_ms);

/* Returns the youngest file after @f on the same disk that is not stored, or
 * NULL. */
const struct watched *watch_queue_successor(const struct watch_queue *q,
                                            const struct watched *f);
/* Returns why a file makes folder number @root count as down, or NULL. */
const char *watch_queue_trouble(const struct watch_queue *q, unsigned root);
struct unspooled watch_queue_backlog(const struct watch_queue *q);
/* Counts the entries on a volume that are complete, and not stored. */
uint64_t watch_queue_waiting(const struct watch_queue *q, uint32_t volume);
/* Tells of the files that were written up to @through_ms. */
struct unspooled_debt watch_queue_debt(const struct watch_queue *q,
                                       uint64_t through_ms);

static inline bool watched_is_blocked(const struct watched *f)
{
    return f->state == WATCHED_NEEDS_ROOM || f->state == WATCHED_NEEDS_LINK;
}

#endif
