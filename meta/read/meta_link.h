/* meta_link.h: reads remote stores, replicated buckets and their backlog.
 *
 * meta/command/command_link.h explains the terms "linked", "owed" and "walk".
 *
 * Threads: any.
 */
#ifndef GODWIT_META_META_LINK_H
#define GODWIT_META_META_LINK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "meta/command/command.h"
#include "meta/command/command_link.h"

struct err;
struct meta;

struct meta_remote {
    char *name, *url, *region, *access_key;
    uint8_t *secret; /* as passed to REMOTE_PUT */
    size_t secret_len;
    char *users;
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

/* The backlog for one remote. A queue that was never opened is zeroed. */
struct meta_queue {
    uint64_t owed;   /* changes not yet replicated */
    uint64_t bytes;  /* bytes of new versions not yet replicated */
    uint64_t failed; /* changes whose replication failed */
    /* Time of the oldest change not yet replicated; 0 if none. */
    uint64_t oldest_ms;
    char *trouble; /* the reason for one failure, if any has failed */
    uint64_t walk; /* id of the last scan of existing objects; 0 if none */
    char *reached; /* the last key that this scan reached, if there was one */
    bool walked;   /* the walk is complete */
};
struct meta_link {
    uint64_t id; /* the bucket's id in the partition that was read */
    char bucket[META_BUCKET_MAX + 1];
    bool linked; /* false if unlinked; its backlog is to be dropped */
    struct meta_queue queues[META_QUEUES];
};
/* Lists the links of partition @one (meta_partition) in name order. Free them
 * with meta_links_free. */
int meta_links(struct meta *one, struct meta_link **out, size_t *count,
               struct err *err);
void meta_links_free(struct meta_link *list, size_t count);

struct meta_owed {
    char *key;
    /* A version number or META_VERSION_NULL. META_OWED_REMOVAL is set in it if
     * the change is a removal. */
    uint64_t version;
    uint64_t number;      /* identifies the change in command_owed_told */
    unsigned what;        /* enum meta_owed_what */
    uint64_t modified_ms; /* for a removal: the version's time */
    uint64_t size_bytes;
    uint64_t since_ms;
    uint32_t fails;
};
/* Lists up to @max changes that may be sent now from the queue @id
 * (META_QUEUE_ID) of partition @one, oldest first and at most one per key. The
 * caller frees each key and the array. */
int meta_owed(struct meta *one, uint64_t id, uint64_t now_ms, size_t max,
              struct meta_owed **out, size_t *count, struct err *err);

enum meta_owed_state { META_OWED_NOTHING, META_OWED_PENDING, META_OWED_FAILED };
/* Returns whether a change of version number @version is still owed, in
 * any queue. Sets
 * *@walked to the id of the walk that has finished scanning the key's
 * partition, or to 0. It reads the local copy and does not wait for other
 * servers. */
enum meta_owed_state meta_owed_of(struct meta *m, const char *bucket,
                                  const char *key, uint64_t version,
                                  uint64_t *walked);

/* Sets *@owes to whether the remote has yet to confirm an erasure in @bucket.
 */
int meta_owes_erasure(struct meta *m, const char *bucket, bool *owes,
                      struct err *err);

/* The identity of a version across all sites (struct command_replica), and the
 * stamps of the last changes to its tags and its legal hold. */
struct meta_replica {
    uint64_t site; /* the site that created it; 0 for this bucket */
    uint64_t origin;
    uint64_t tags_stamp, hold_stamp; /* 0: never changed */
};
/* Reads the replica record of a version number, even a removed one. A version
 * without a record counts as created in this bucket. */
int meta_replica_of(struct meta *m, const char *bucket, const char *key,
                    uint64_t version, uint64_t modified_ms,
                    struct meta_replica *out, struct err *err);
/* Sets *@known to whether this bucket has received the version that @r
 * identifies, or the removal of that version. */
int meta_replica_known(struct meta *m, const char *bucket, const char *key,
                       const struct command_replica *r, bool *known,
                       struct err *err);

/* Proposes BUCKET_SHARE to every partition, if the cluster's format allows it.
 */
int meta_share_names(struct meta *m, const char *bucket, uint64_t site,
                     struct err *err);

/* Like meta_on_events, but calls @fn when a change is ready to be sent or a
 * bucket has been linked. */
void meta_on_owed(struct meta *m, void (*fn)(void *arg), void *arg);

#endif
