/* policy_walk.h: evaluates a policy for every version in a bucket.
 *
 * The policy is the bucket's own or, for a dry run, a proposed one.
 *
 * Threads: any that may block on the catalogue.
 */
#ifndef GODWIT_STORE_POLICY_WALK_H
#define GODWIT_STORE_POLICY_WALK_H

#include <stdbool.h>

#include "meta/read/meta_due.h"
#include "policy/store_policy.h"

struct err;
struct store;
struct meta_bucket;
struct meta_list_entry;

struct policy_seen {
    const struct meta_list_entry *entry;
    /* The version that the policy was evaluated for. */
    const struct store_version *version;
    bool alone; /* a delete marker with no older version */
    struct store_verdict verdict;
    /* The rule that the version violates by how it or its name is encrypted
     * ("sealed"), or NULL. */
    const struct store_rule *unsealed_by;
    bool elsewhere; /* some of its bytes are outside the policy's zones */
};

/* The position at which a walk resumes, with what it must remember of the key's
 * newer versions. */
struct policy_place {
    char *key; /* the last key seen, or NULL; free() it */
    uint64_t version;
    size_t newer;      /* how many noncurrent versions of that key were seen */
    uint64_t since_ms; /* creation time of the last version seen */
};

struct policy_walk {
    struct store *store;
    const char *bucket, *prefix;
    const struct store_policy *policy; /* NULL: none */
    uint64_t now_ms;                   /* the cluster's time */
    /* If set, walk only this partition, and read only listings, for speed. The
     * versions' own locks (policy_see_lock), sealing and zones are then
     * ignored. */
    struct meta *part;
    bool due; /* walk only the keys from meta_due_list */
    enum meta_due_by by;
    uint64_t until;
    /* Where to resume, updated on return; NULL: from the start. */
    struct policy_place *place;
    bool (*stopping)(void *arg); /* asked before each page; may be NULL */
    /* Called for each version. A non-zero result ends the walk. */
    int (*see)(void *arg, const struct policy_seen *seen, struct err *err);
    void *arg;
};

/* Walks the keys in order, the newest version of each first. Returns ERR_BUSY
 * if it was told to stop. */
int policy_walk(const struct policy_walk *w, struct err *err);

/* Returns true if a rule has expired the version and nothing retains it. A
 * delete marker is due as soon as it hides nothing. */
bool policy_is_due(const struct policy_seen *seen, uint64_t now_ms);

/* Reads a version's own hold and retention, which listings do not include. */
int policy_read_lock(struct store *store, const char *bucket,
                     const struct meta_list_entry *e, struct store_version *v,
                     struct err *err);
/* Computes the verdict including the version's own hold and retention. */
int policy_see_lock(const struct policy_walk *w, const struct policy_seen *seen,
                    struct store_verdict *out, struct err *err);

/* Returns true if the bucket is restricted to some zones. Such a bucket shares
 * no data with others. */
bool policy_is_zoned(struct store *store, const char *bucket);

/* Returns a sentence that says how the bucket's policy requires @key to be
 * sealed; the caller frees it. @key is NULL if unknown. */
char *policy_wants_sealing(struct store *store, const char *bucket,
                           const char *key);

#endif
