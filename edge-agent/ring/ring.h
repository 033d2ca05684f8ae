/* ring.h: the objects that a device keeps until somebody asks for them.
 *
 * Each keep rule has its own space, in which the oldest objects give way to new
 * ones. Objects are grouped in chunks (ring_format.h). Memory holds a summary
 * of each chunk, and the entries of only a few. Invariants:
 *
 *   1. an id is never used twice, and a rule's ids ascend as objects arrive;
 *   2. only durable objects can be seen;
 *   3. an object that is asked for leaves only by ring_remove or by damage;
 *   4. a removal is durable before a byte of the object is touched, and a start
 *      completes it;
 *   5. an initialization segment (fleet/init_segment.h) does not give way while
 *      objects that came after it, and before its successor, are held or may
 *      still come.
 *
 * A ring that has never had a rule has no files. The payload is opaque.
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_RING_H
#define GODWIT_EDGE_RING_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "edge-agent/ring/timebase.h"

struct buf;
struct err;
struct ring;
struct ring_disk;

#define RING_RULES_MAX 16     /* a policy's 8, and as many that have ended */
#define RING_RUN (64U * 1024) /* a large object has a checksum for each */
#define RING_INLINE_MAX (72U * 1024) /* a larger payload gets its own file */
/* Ids lie above all that a spool reaches, and below 2^53. */
#define RING_ID_MIN ((uint64_t)1 << 50)
/* The shares of a rule's space that objects may hold against eviction.
 * Requests can wait for weeks, so they must leave a part to triggers. */
#define RING_TRIGGERED_PERCENT 50
#define RING_REQUESTED_PERCENT 65
#define RING_ASKED_PERCENT 90

enum ring_state {
    RING_KEPT = 1,
    RING_REQUESTED = 2, /* asked for by the cluster */
    RING_TRIGGERED = 3, /* asked for by the device */
    RING_DELIVERED = 4,
};

struct ring_entry {
    uint64_t id;
    struct stamp stamp;
    uint64_t stored_size, plain_size;
    enum ring_state state;
    bool urgent;
    bool is_exact; /* ring_recorded gives no estimate */
    /* The recorded time differs from the stamp, and ends no later. */
    bool is_declared;
    int64_t declared_begin_ms, declared_end_ms;
    uint8_t rule; /* below RING_RULES_MAX */
    uint8_t class_id;
    bool is_init;    /* an initialization segment */
    bool needs_init; /* it plays only with one */
};

/* Returns the time that the object has recorded. It answers requests, while the
 * stamp has the agent's own times, by which objects age and are erased. */
static inline struct stamp ring_recorded(const struct ring_entry *e)
{
    return e->is_declared ? (struct stamp){e->stamp.epoch, e->declared_begin_ms,
                                           e->declared_end_ms}
                          : e->stamp;
}

struct ring_object {
    struct ring_entry entry;
    const char *key; /* "BUCKET/KEY" in plain names, not ended by NUL */
    uint16_t key_len;
    uint16_t name_at;    /* where the device's own prefix ends in the key */
    const uint8_t *meta; /* as in the spool */
    uint16_t meta_len;
    bool begin_inferred; /* from its predecessor, and not known to its source */
};

/* ---- life ---- */

struct ring_options {
    uint64_t boot;  /* see timebase_boot */
    bool look_only; /* the ring writes nothing */
    /* For so long, an object or an index that cannot be read is only tried
     * again, past the cache. Then it counts as damaged. */
    uint64_t patience_ms;
    bool gives_up_state; /* a state that cannot be read counts as damaged */
    /* The object @id is durable (@code 0), or lost. It may not call the ring,
     * and may be NULL. */
    void (*settled)(void *arg, uint64_t id, int code, const char *why);
    void *arg;
};

/* Reads what is there, and evicts nothing. Damage and a disk that takes no
 * writes are no errors. Keeps a copy of @disk. ERR_IO, ERR_VERSION. */
int ring_open(const struct ring_disk *disk, const struct ring_options *options,
              struct ring **out, struct err *err);
/* Opens the ring in the data folder without writing, and returns what @visit
 * returns for it. */
int ring_inspect(const char *data,
                 int (*visit)(struct ring *r, void *arg, struct err *err),
                 void *arg, struct err *err);
void ring_close(struct ring *r); /* accepts NULL */
/* Returns true if it has a rule or an object. */
bool ring_in_use(const struct ring *r);
struct timebase *ring_timebase(struct ring *r);
/* Does a bounded step of ageing and eviction. Returns the milliseconds until
 * the next one is due, or UINT64_MAX. */
uint64_t ring_tick(struct ring *r);

/* ---- rules ---- */

struct ring_rule {
    const char *prefix; /* follows the device's own */
    uint64_t size;
    uint64_t age_ms; /* 0: no limit */
};

struct ring_policy {
    const struct ring_rule *rules;
    size_t count;
    /* All other rules end: they take no more objects, and keep their own. */
    bool ends_others;
    uint64_t issuer, version;
};

/* Copies and remembers the rules, unless it has had a later version from this
 * issuer. That happens when the device has lost its latest policy. */
void ring_set_rules(struct ring *r, const struct ring_policy *policy);
/* Returns the rule with the longest prefix of @name, or -1. */
int ring_match(const struct ring *r, const char *name, size_t len);
/* The ring leaves @bytes of its disk free for others, or half of what it could
 * have if that is less. */
void ring_set_headroom(struct ring *r, uint64_t bytes);

struct ring_usage {
    struct ring_rule rule; /* borrowed until the rules change */
    bool ended;
    uint64_t capacity; /* its size, or less if the disk is too small */
    uint64_t objects, asked_objects;
    /* These count space on the disk. A small object that is asked for holds
     * the whole file that it shares with its neighbours. */
    uint64_t bytes, asked_bytes, triggered_bytes, piece_bytes;
};
/* Returns false if there is no rule of this number. */
bool ring_usage(const struct ring *r, unsigned rule, struct ring_usage *out);

struct ring_counters {
    uint64_t damaged_objects, flash_bytes;            /* ever */
    uint64_t evicted_objects, expired_objects, syncs; /* since the start */
};
struct ring_counters ring_counters(const struct ring *r);

/* ---- finding ---- */

/* Set the filters of a walk, and zero the rest. The ring may change between its
 * steps. An object that arrives meanwhile may be missed: see ring_observe. */
struct ring_walk {
    /* Returns true if a period is of interest; NULL takes all. It is also given
     * periods that span many objects, so it must accept every period that
     * contains one that it accepts. */
    bool (*wants)(void *arg, const struct stamp *stamp);
    void *arg;
    bool only_asked, only_urgent;
    unsigned only_rule; /* its number plus 1, or 0 for all rules */
    uint64_t after;     /* the last id that was passed */
};

enum ring_step {
    RING_FOUND,
    RING_PAUSE, /* it must read the disk: let the loop turn, and go on */
    RING_END,
    RING_FAILED, /* a chunk cannot be read now; the next step passes over it */
};
/* Finds the next object in the order of ids. */
enum ring_step ring_next(struct ring *r, struct ring_walk *walk,
                         struct ring_entry *out);
/* Finds the newest object of a rule with an id below *@before, which begins at
 * UINT64_MAX and is lowered. It never pauses. */
enum ring_step ring_previous(struct ring *r, unsigned rule, uint64_t *before,
                             struct ring_entry *out);

/* Finds the next initialization segment that @e needs. *@init begins zeroed. */
bool ring_next_init(struct ring *r, const struct ring_entry *e,
                    struct ring_entry *init);

/* Calls @fn with periods that together cover all objects, in no order. They may
 * overlap, and may bridge gaps. One without objects has no recording. It reads
 * nothing from the disk. */
void ring_periods(const struct ring *r,
                  void (*fn)(void *arg, unsigned rule, const struct stamp *span,
                             uint64_t objects, uint64_t bytes),
                  void *arg);

/* ring_commit calls @fn with each object that has become durable, before that
 * is acknowledged. @fn may read, change and remove objects, and the same
 * commit makes that durable. There is one observer; NULL removes it. */
void ring_observe(struct ring *r,
                  void (*fn)(void *arg, const struct ring_entry *entry),
                  void *arg);

/* ---- reading ----
 * ERR_NOT_FOUND: the object is not held. ERR_CORRUPT: it seems damaged; if its
 * file is gone or the patience is over, it has now been counted and removed.
 * ERR_IO: likewise after the patience, if the rest of the disk works. */

int ring_entry(struct ring *r, uint64_t id, struct ring_entry *out,
               struct err *err);
/* Reads all but the payload. @text is cleared, and holds key and metadata. */
int ring_get(struct ring *r, uint64_t id, struct ring_object *out,
             struct buf *text, struct err *err);
/* Appends the payload's next run, of at most RING_INLINE_MAX bytes, after
 * checking it. *@at begins at a multiple of RING_RUN, and is advanced. *@more
 * is false at the end. */
int ring_read(struct ring *r, uint64_t id, uint64_t *at, struct buf *out,
              bool *more, struct err *err);
/* Reads every byte. *@damaged includes what the start has found. */
int ring_verify(struct ring *r, uint64_t *objects, uint64_t *damaged,
                struct err *err);

/* ---- changing: seen at once, and durable after ring_sync ---- */

/* Returns true if the shares allow giving the object this asked @state. */
bool ring_may_ask(struct ring *r, uint64_t id, enum ring_state state);
/* Sets any state, whatever the shares. ERR_NOT_FOUND, ERR_IO. */
int ring_set_state(struct ring *r, uint64_t id, enum ring_state state,
                   bool urgent, struct err *err);
/* Removes an object in any state; one that is not held is no error. ring_sync
 * overwrites its key, metadata and seal header. That takes a sync for each
 * large object, so remove only a few dozen in a turn of the loop. */
int ring_remove(struct ring *r, uint64_t id, struct err *err);
/* The same, but it counts a held object as damaged. */
int ring_give_up(struct ring *r, uint64_t id, struct err *err);
/* It needs no free space. After a failure, the next call tries again. */
int ring_sync(struct ring *r, struct err *err);

#endif
