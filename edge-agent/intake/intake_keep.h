/* intake_keep.h: the intake's side of kept recordings.
 *
 * An object under a keep rule goes to the ring instead of the spool, whatever
 * its source. Gathered readings are hidden there until their group closes, so
 * call intake_flush and ring_commit before a walk that must see them.
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_INTAKE_KEEP_H
#define GODWIT_EDGE_INTAKE_KEEP_H

#include "base/list.h"
#include "edge-agent/intake/intake.h"
#include "edge-agent/ring/ring.h"

struct edge_policy;

/* Opens the ring in the data folder. The rules' prefixes follow @below, which
 * is "BUCKET/PREFIX", or NULL if the device has no place. */
int intake_open_ring(struct intake *in, const char *data, const char *below,
                     struct err *err);
/* Returns NULL before that. See also ring_in_use. */
struct ring *intake_ring(struct intake *in);
/* Applies the keep rules of a policy, of which @origin tells all else. With
 * version 0 the device has no policy, and the remembered rules go on. */
void intake_set_keep(struct intake *in, const struct edge_policy *policy,
                     struct ring_policy origin);
/* Removes, in steps, the kept objects of the device's former place. */
void intake_drop_strays(struct intake *in);
/* Writes members of the status, if the ring is in use. */
void intake_keep_status(struct intake *in, struct json_writer *w);
/* Returns the rule that keeps new objects of this "BUCKET/KEY", or -1. */
int intake_keep_rule(const struct intake *in, const char *key, size_t len);
/* Returns the time that @e has recorded, with its reach to its successor
 * (clip_time_reach). It may read the disk. */
struct stamp intake_reach(struct intake *in, const struct ring_entry *e);

/* ---- the spool and the ring as one ---- */

uint64_t intake_flash_bytes(const struct intake *in); /* written, ever */
uint64_t intake_round_bytes(const struct intake *in); /* await a commit */
/* Returns a number for the next object's name, which ascends during a run. */
uint64_t intake_next_number(const struct intake *in);
/* Returns the id of the object that was finished last. */
uint64_t intake_last_id(const struct intake *in);
/* Returns true if the object @id is durable. Ask before a start accepts any. */
bool intake_was_stored(struct intake *in, uint64_t id);
/* Makes the last object durable now. It calls nobody back. */
int intake_commit_last(struct intake *in, struct err *err);
/* As spool_find and spool_get. Only recent kept objects are found by key. */
int intake_find(struct intake *in, const char *key, size_t len, uint64_t *id,
                struct err *err);
int intake_get(struct intake *in, uint64_t id, struct spool_object *out,
               struct buf *text, struct err *err);
/* Returns the recent kept object that has @age newer ones, or 0. */
uint64_t intake_recent_id(const struct intake *in, size_t age);
/* Calls @fn with the latest @count objects of the spool and of each rule, the
 * oldest first. */
void intake_visit_latest(struct intake *in, size_t count,
                         void (*fn)(void *arg, const struct spool_object *o),
                         void *arg);

/* ---- what is under way ---- */

/* An object that a source has begun. It starts zeroed. */
struct intake_arrival {
    struct list_node node;
    const char *key; /* or its beginning; NULL: nothing is under way */
    size_t key_len;
    int64_t since_ms; /* since the boot */
    bool exact;       /* it will not reach back to its predecessor */
};

/* Keeps @a and @key until intake_arrival_end, which accepts an idle one. */
void intake_arrival_begin(struct intake *in, struct intake_arrival *a,
                          const char *key, size_t key_len, bool exact);
void intake_arrival_end(struct intake_arrival *a);
/* Returns how long it has been under way. */
uint64_t intake_arrival_ms(const struct intake_arrival *a);

struct intake_query {
    struct intake *intake;
    const char *prefix;
    int rule; /* -1: any */
    int64_t until_ms;
};

/* A source that finds its arrivals only when it is asked. */
typedef bool (*intake_watcher)(void *arg, const struct intake_query *query);
/* It syncs what recorders have written for it. False: the disk has failed. */
typedef bool (*intake_securer)(void *arg);
void intake_set_watcher(struct intake *in, intake_watcher may_bring,
                        intake_securer secure, void *arg);
/* Until a watcher is set, any clip may wait in the folders that it will watch.
 */
void intake_await_watcher(struct intake *in);
/* Makes the clips durable that are not stored yet, as far as they are written.
 * Returns false if that has failed. */
bool intake_secure_clips(struct intake *in);
bool intake_query_covers(const struct intake_query *q,
                         const struct intake_arrival *a);

/* Returns true if a kept object may still arrive that begins at or before
 * @until_ms of this boot, and whose name begins with @prefix after the device's
 * own. It may be an upload, a watched file, readings or lines under way, or the
 * next one of a series that is not overdue. Ask again every second or so. */
bool intake_may_arrive(struct intake *in, const char *prefix, int64_t until_ms);
/* Returns how long after a moment its clip may come under @prefix without any
 * sign before. That happens if another machine records it, or if a recorder
 * writes it only at its end and the moment is not yet @covered by any clip. */
uint64_t intake_upload_delay_ms(const struct intake *in, const char *prefix,
                                bool covered);
/* Returns true if an object of the rule is under way or expected. */
bool intake_is_recording(struct intake *in, unsigned rule);

#endif
