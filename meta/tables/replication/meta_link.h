/* meta_link.h: reads remote stores, replicated buckets and their backlog.
 *
 * A *remote* is another S3 store. A bucket is *linked* if it is replicated to a
 * remote. A change is *owed* until the remote has confirmed it. A *walk* scans
 * a bucket for the versions that existed before the bucket was linked.
 * meta/tables/replication/command_link.h gives the details.
 *
 * Threads: any.
 */
#ifndef GODWIT_META_META_LINK_H
#define GODWIT_META_META_LINK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "meta/command/command.h"
#include "meta/tables/replication/command_link.h"

struct err;
struct meta;

struct meta_remote {
    char *name, *url, *region, *access_key;
    uint8_t *secret; /* as passed to REMOTE_PUT */
    size_t secret_len;
    char *users;
    char *ca; /* crypto/tls/ca_bundle.h; "" if the system's CAs are trusted */
    uint64_t created_ms;
};
/* Lists all remotes in name order. Free them with meta_remotes_free. */
int meta_remotes(struct meta *m, struct meta_remote **out, size_t *count,
                 struct err *err);
void meta_remotes_free(struct meta_remote *list, size_t count);
/* Gets a remote, or returns ERR_NOT_FOUND. Free it with meta_remote_free. */
int meta_remote_get(struct meta *m, const char *name, struct meta_remote *out,
                    struct err *err);
void meta_remote_free(struct meta_remote *r); /* accepts a zeroed struct */

/* Gets @count marks of command_remote_identity; those that it lacks are 0. */
int meta_remote_marks(struct meta *m, const char *remote, const char *bucket,
                      uint64_t *out, size_t count, struct err *err);

/* Describes a queue in which a bucket's changes wait to be replicated to one
 * remote store. All fields are zero if the queue was never opened. */
struct meta_queue {
    uint64_t owed;   /* changes not yet replicated */
    uint64_t bytes;  /* bytes of new versions not yet replicated */
    uint64_t failed; /* changes whose replication failed */
    /* Time of the oldest change not yet replicated; 0 if none. */
    uint64_t oldest_ms;
    /* The error message of one of the failed changes, if there are any. */
    char *trouble;
    uint64_t walk; /* id of the last scan of existing objects; 0 if none */
    /* The last key that the scan of existing objects has reached, if any. */
    char *reached;
    bool walked; /* the walk is complete */
};
struct meta_link {
    uint64_t id; /* the bucket's id in the partition that was read */
    char bucket[META_BUCKET_MAX + 1];
    /* False if replication was turned off; the backlog must then be dropped. */
    bool linked;
    bool scans_locks; /* OWED_LOCKS has work to do */
    struct meta_queue queues[META_QUEUES];
};
/* Lists the replicated buckets and their backlogs in the partition @one
 * (meta_partition), in name order. Free them with meta_links_free. */
int meta_links(struct meta *one, struct meta_link **out, size_t *count,
               struct err *err);
void meta_links_free(struct meta_link *list, size_t count);

struct meta_owed {
    char *key;
    /* The number of the changed version, or META_VERSION_NULL for the null
     * version. If the change is a removal of the version, the bit
     * META_OWED_REMOVAL is also set. */
    uint64_t version;
    /* Identifies the change. Pass it to command_owed_told to record the result
     * of replicating the change. */
    uint64_t number;
    unsigned what; /* enum meta_owed_what */
    /* For a removal, the modification time of the removed version. */
    uint64_t modified_ms;
    bool is_expired; /* META_OWED_EXPIRED */
    uint64_t size_bytes;
    uint64_t since_ms;
    uint32_t fails;
};
/* Lists up to @max changes that are ready to be replicated at @now_ms, oldest
 * first and, but for removals, at most one per key. They come from the queue
 * @id (META_QUEUE_ID) of the partition @one. The caller frees each key and the
 * array. */
int meta_owed(struct meta *one, uint64_t id, uint64_t now_ms, size_t max,
              struct meta_owed **out, size_t *count, struct err *err);

/* Like meta_owed, but lists the changes that other rules have parked than those
 * for which @parked stands (META_OWED_PARKED_BY). */
int meta_owed_parked(struct meta *one, uint64_t id, uint64_t parked, size_t max,
                     struct meta_owed **out, size_t *count, struct err *err);

struct meta_failed {
    struct meta_owed row;
    char trouble[META_OWED_TROUBLE_MAX + 1];
};
/* Like meta_owed, but lists the changes that have failed and wait for their
 * next attempt. The caller frees the keys and the array even after a failure.
 */
int meta_owed_failed(struct meta *one, uint64_t id, size_t max,
                     struct meta_failed **out, size_t *count, struct err *err);

enum meta_owed_state { META_OWED_NOTHING, META_OWED_PENDING, META_OWED_FAILED };
/* Returns the replication state of the version with the number @version. The
 * state says whether any queue holds a pending or a failed change for that
 * version. The function reads the local copy and does not wait for other
 * servers.
 *
 * Objects that existed before replication was turned on are queued by a
 * background scan. If that scan has finished in the key's partition, *@walked
 * is set to the scan's id. Otherwise *@walked is set to 0. */
enum meta_owed_state meta_owed_of(struct meta *m, const char *bucket,
                                  const char *key, uint64_t version,
                                  uint64_t *walked);

/* Sets *@owes to whether an erasure in @bucket still awaits confirmation by the
 * remote store that the bucket is replicated to. */
int meta_owes_erasure(struct meta *m, const char *bucket, bool *owes,
                      struct err *err);
/* The same for one key. */
int meta_owes_erasure_of(struct meta *m, const char *bucket, const char *key,
                         bool *owes, struct err *err);
/* Sets *@owes to whether the queue of @row has another change of its key that
 * can be sent, and has not failed. */
int meta_owes_beside(struct meta *m, const char *bucket,
                     const struct meta_owed *row, bool *owes, struct err *err);

/* Sets *@owes to whether @bucket may have yet to send a version that it had at
 * @time_ms. @walk is the id of the walk that its rules need, or 0. */
int meta_owes_versions(struct meta *m, const char *bucket, uint64_t time_ms,
                       uint64_t walk, bool *owes, struct err *err);

/* Lists the ids of the erasures in @bucket that were requested at @time_ms or
 * later, and that may select a version of @key. Free the array with free(). */
int meta_erasures_since(struct meta *m, const char *bucket, const char *key,
                        uint64_t time_ms, uint64_t **out, size_t *count,
                        struct err *err);

/* Gets the stamp of the last bypass that weakened the retention of the version
 * with the number @version, or REPLICA_NEVER_WEAKENED. */
int meta_retention_stamp(struct meta *m, const char *bucket, const char *key,
                         uint64_t version, uint64_t *out, struct err *err);
/* The same for the version that another store calls @r, but only if its
 * retention was changed here after any bypass that another store has sent. */
int meta_replica_bypassed_here(struct meta *m, const char *bucket,
                               const char *key, const struct command_replica *r,
                               uint64_t *stamp, struct err *err);

/* Identifies a version across all sites that replicate to each other (struct
 * command_replica). @site is the site that created the version, and @origin is
 * the version's number at that site. @tags_stamp and @hold_stamp are the
 * timestamps of the last changes to the version's tags and legal hold. */
struct meta_replica {
    /* The site that created the version; 0 if it was created in this bucket. */
    uint64_t site;
    uint64_t origin;
    uint64_t tags_stamp, hold_stamp; /* 0: never changed */
    bool expected; /* MARK_EXPECTED (meta/tables/replication/command_mend.h) */
};
/* Finds out which site created a version, and which number the version has at
 * that site. @version is the version's number in this bucket. The function
 * works even if the version has been removed. If the catalogue has no record of
 * the version's origin, the version counts as created in this bucket, and
 * @out->site is 0. */
int meta_replica_of(struct meta *m, const char *bucket, const char *key,
                    uint64_t version, uint64_t modified_ms,
                    struct meta_replica *out, struct err *err);
/* Checks whether this bucket already knows the replicated version @r. Sets
 * *@known to true if the bucket created the version, has received it from
 * another site, or has received its removal. */
int meta_replica_known(struct meta *m, const char *bucket, const char *key,
                       const struct command_replica *r, bool *known,
                       struct err *err);

/* Ensures that future versions in @bucket get ids that are unique across sites.
 * To do so, it proposes BUCKET_SHARE to every partition. */
int meta_share_names(struct meta *m, const char *bucket, uint64_t site,
                     struct err *err);

/* Like meta_on_events, but calls @fn when a change is ready to be replicated,
 * or when replication is turned on for a bucket. */
void meta_on_owed(struct meta *m, void (*fn)(void *arg), void *arg);

#endif
