/* survey.h: finds out whether every object in the cluster has all its shards.
 *
 * A missing shard is known only in memory: to the server whose write skipped
 * it, or to the server whose drive lacks it (object/repair/object_mend.h). So
 * each server has a token, which changes whenever the server may have lost
 * shards or such knowledge:
 * - its process starts;
 * - one of its drives is opened;
 * - its repair queue has overflowed;
 * - it loses a connection to another server, which may come back in an older
 *   state, or may have been a clone.
 *
 * The tokens of all servers make up the view. Whenever the view changes, every
 * server checks its drives against the catalogue. No shard is missing if every
 * server has finished a check in the current view, and has no repair queued.
 *
 * Its request belongs to service 5:
 *
 *   19 SURVEY: u8 question (0 poll, 1 a check begins, 2 report, 3 losses), u32
 *      epoch of the newest layout that the asker knows; reply: u64 token, u32
 *      epoch of the layout in use, u64 view of the last finished check, u8
 *      flags (1 unchecked, 2 the mender is paused, 4 a drive with slots cannot
 *      be used), u64 chunks queued for repair, u64 chunks that cannot be read;
 *      for question 3 then u32 count, and for each of those chunks u64 hi, u64
 *      lo, and u8 1 if it is unsolved (object/lost.h); more may follow
 *
 * The flags and the count of queued chunks are valid only in a report. Each
 * server polls the others twice a second, and less often if there are more
 * than 25. Before a check, a server sends question 1, and each put that is open
 * on the receiver then checks its own shards when it ends. /-/status, /-/health
 * and /-/metrics send question 2. The completion of a multipart upload sends
 * question 3, unless the latest polls have shown that no server knows of a
 * loss.
 *
 * Threads: any thread may call cluster_survey and cluster_losses. Only the
 * thread that runs the checks may call the other functions. Calls wait for at
 * most SURVEY_WAIT_MS for other servers. @c may be NULL, on a server without a
 * cluster.
 */
#ifndef GODWIT_CLUSTER_SURVEY_H
#define GODWIT_CLUSTER_SURVEY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct cluster;
struct lost_chunk;
struct object_store;

#define SURVEY_WAIT_MS 3000

/* The servers that are in some condition. */
struct survey_servers {
    uint32_t count;
    uint32_t first; /* the id of one of them; 0 without a cluster */
};

struct survey {
    struct survey_servers silent;    /* did not answer */
    struct survey_servers cut_off;   /* cannot use a drive that has slots */
    struct survey_servers unchecked; /* have not finished their check */
    struct survey_servers paused;    /* are unchecked, and do not check */
    uint64_t chunks_queued;          /* for repair, summed over the servers */
    uint64_t chunks_lost;            /* the most that any server has found */
};

/* Asks every server now, so the result covers every write that was acknowledged
 * before the call. Concurrent callers share their requests. @objects is this
 * server's object store. */
void cluster_survey(struct cluster *c, struct object_store *objects,
                    struct survey *out);

/* Returns the chunks that any server has found lost, once for each such server.
 * It may lack what another server has found since the last poll, and what only
 * a silent one knows. The caller frees the array. */
struct lost_chunk *cluster_losses(struct cluster *c,
                                  struct object_store *objects, size_t *count);

/* Returns true if the view has changed since the last check began. */
bool cluster_check_is_outdated(struct cluster *c);
/* Call this before a check reads the catalogue. It notes the view, and has the
 * other servers check the puts that they have open (object_doubt_puts). */
void cluster_check_begin(struct cluster *c);
/* Call this when a check has queued all the repairs that are needed. */
void cluster_check_end(struct cluster *c);
/* Sets a callback that is called when another server has begun a check, or is
 * waiting for this one's. @fn must not block. Once this function has returned,
 * the previous callback is no longer called. */
void cluster_check_on_demand(struct cluster *c, void (*fn)(void *arg),
                             void *arg);

#endif
