/* account.h: what has become of all that one source has seen.
 *
 * An item is a complete file, a line or a message. For each source,
 *
 *     seen = stored + waiting + absent + dropped + lost
 *
 * An item is stored once the spool, the ring or the store has it. Every loss of
 * a source is entered here, and the totals of losses.h follow from that.
 *
 * The account is a file in DATA/accounts (account_file.h). Changes go to the
 * page cache, which outlasts a kill, and are seldom synced. So before a source
 * holds something that a power cut would take, its account is durably marked as
 * exposed. A start that finds this mark, and cannot trust the page cache, notes
 * a possible loss.
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_ACCOUNT_H
#define GODWIT_EDGE_ACCOUNT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/list.h"

struct buf;
struct json_writer;
struct losses;

#define ACCOUNT_VOLUMES_MAX \
    8 /* beside a folder's own; older ones count as one */

enum source_kind {
    SOURCE_WATCH,
    SOURCE_TAIL,
    SOURCE_COMMAND,
    SOURCE_SYSLOG,
    SOURCE_MQTT
};

/* The file has a count for each of these, in this order. */
enum entry_kind {
    ENTRY_STORED,
    ENTRY_SUPERSEDED, /* a file of --watch-latest gave way to a newer one */
    ENTRY_SHED,       /* --watch-drop gave a file up */
    ENTRY_REMOVED,    /* a waiting file was overwritten or deleted */
    ENTRY_DISCARDED,  /* a line or message could not be stored */
    ENTRY_VANISHED,   /* a line was only in memory when the agent stopped */
    /* The others are events, and no items. */
    ENTRY_LOG_LOST, /* a file of a log is gone with unread lines */
    ENTRY_RESERVED, /* nothing counts here, but the file has this place */
    ENTRY_REPEATED, /* a file was stored again, to be safe */
    ENTRY_DOUBT,    /* a sudden stop may have lost something */
    ENTRY_KINDS
};

/* What waits in the agent's memory. Zeros stand for nothing. */
struct account_held {
    uint64_t fleeting;  /* so many of the waiting items exist nowhere else */
    uint64_t object_id; /* they are stored if this object is durable */
    /* Of a log, after the last of them. Other sources of lines keep their
     * nesting (edge-agent/source/lines.h) in @check. */
    uint64_t offset, check;
};

struct account_volume {
    uint32_t id;     /* 0: none */
    bool is_mounted; /* below the folder; otherwise it is absent */
    uint64_t files;
};

/* A volume that is there, with the number of files that wait on it. */
struct account_mount {
    uint32_t id, former_id; /* the one that release 0.7.0 gave it */
    uint64_t files;
    uint32_t
        narrow_id; /* the one that it had while less of it was watched, or 0 */
};

/* What the file holds. */
struct account_state {
    uint64_t count[ENTRY_KINDS];
    uint64_t waiting;
    struct account_held held;
    uint64_t mount; /* stands for the page cache that this was written to */
    bool running, exposed;
    uint64_t written_ms;                      /* by the device's clock */
    uint64_t doubt_after_ms, doubt_before_ms; /* of the latest possible loss */
    uint64_t untold_doubts, untold_repeats, untold_absent; /* to a flush */
    uint32_t volume; /* of the watched folder itself */
    struct account_volume others[ACCOUNT_VOLUMES_MAX]; /* the latest first */
};

/* How the previous run has ended. */
enum account_start {
    ACCOUNT_RESTARTED, /* cleanly */
    ACCOUNT_REBOOTED,  /* cleanly, and the page cache may be gone */
    ACCOUNT_KILLED,    /* suddenly, but the page cache is intact */
    ACCOUNT_CUT,       /* suddenly, and the page cache may be gone */
};

struct account {
    struct list_node node;
    struct losses *totals;
    enum source_kind kind;
    char *name, *path;
    struct account_state now;
    enum account_start start;
    uint64_t previous_ms; /* when the previous run last wrote the file */
    /* While a source sets this, it has yet to look at what that run has left. A
     * stop then passes @start on to the next run. */
    bool is_recovering;
    bool doubted; /* this start has noted a possible loss */
    bool uncached, unsynced, has_loss, failed;
    uint64_t sync_ms;  /* losses are not synced before this; monotonic */
    uint64_t cover_ms; /* nor does the exposure end before this */
};

/* Loads or begins an account, and keeps @totals, whose folder it uses. After a
 * kill, its waiting and held items are still those of the previous run. */
struct account *account_open(struct losses *totals, enum source_kind kind,
                             const char *name, uint64_t mount);
/* Returns true if the previous run has ended in a kill or a power cut. */
bool account_was_sudden(const struct account *a);
/* Saves it as that of a clean stop. */
void account_close(struct account *a);

void account_enter(struct account *a, enum entry_kind kind, uint64_t count);
void account_set_waiting(struct account *a, uint64_t count);
/* With an object's id, this is written at once, before the object is. */
void account_set_held(struct account *a, struct account_held held);
/* Call when the source has seen something that a power cut could take. */
void account_expose(struct account *a);
/* Notes that the previous run's end may have lost something, once a start. */
void account_doubt(struct account *a);
/* Notes that a broker has lost the session that it still had at @after_ms. */
void account_note_lost_session(struct account *a, uint64_t after_ms);
/* Notes that a log lacks lines that were stored. @is_same_log says that it
 * cannot be a new log which begins alike. */
void account_note_lost_end(struct account *a, bool is_same_log);

/* Notes the volumes of a watched folder, its own first. The files that waited
 * on any other become absent. Returns true if a volume has left. */
bool account_set_volumes(struct account *a, const struct account_mount *mounts,
                         size_t count);
/* A file that waited on @volume is stored, or has turned up on another one. */
void account_found_file(struct account *a, uint32_t volume);
uint64_t account_absent(const struct account *a);

/* Writes what is due. Returns the milliseconds until more is, or UINT64_MAX. */
uint64_t account_tick(struct account *a);
/* Writes the account as an element of an array. */
void account_put(const struct account *a, struct json_writer *w);
/* Appends an HTTP field FLUSH_NOTICE for each thing that the previous flush has
 * not told, and saves the account. */
void account_end_flush(struct account *a, struct buf *fields);

#endif
