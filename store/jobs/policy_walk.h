/* policy_walk.h: evaluates a policy of retention, privacy and residency rules
 * (policy/store_policy.h) for every object version in a bucket.
 *
 * The policy is the bucket's own or, for a dry run, a proposed one.
 *
 * Threads: any that is allowed to block, as calls wait for the catalogue.
 */
#ifndef GODWIT_STORE_POLICY_WALK_H
#define GODWIT_STORE_POLICY_WALK_H

#include <stdbool.h>

#include "meta/tables/expiry/meta_due.h"
#include "policy/store_policy.h"

struct err;
struct store;
struct meta_list_entry;
struct walk_step;

struct policy_seen {
    const struct meta_list_entry *entry;
    /* The version that the policy was evaluated for. */
    const struct store_version *version;
    /* True for a delete marker whose key has no older version. */
    bool alone;
    struct store_verdict verdict;
    /* If the version violates a policy rule that requires encryption
     * ("sealing") of its data or its name, this field points to that rule.
     * Otherwise the field is NULL. */
    const struct store_rule *unsealed_by;
    /* True if some of the version's data is stored outside the zones that the
     * policy allows. */
    bool elsewhere;
};

/* The position at which a walk over a bucket resumes. A walk can stop between
 * two versions of the same key, so the struct also holds facts about the
 * versions of that key that were already visited. */
struct policy_place {
    char *key; /* the last key seen, or NULL; the caller frees it */
    uint64_t version;
    /* How many noncurrent versions of @key the walk has visited so far. */
    size_t newer;
    uint64_t since_ms;    /* creation time of the last version seen */
    size_t newer_markers; /* the delete markers among @newer */
};

struct policy_walk {
    struct store *store;
    const char *bucket, *prefix;
    bool exact; /* visit only the key that equals @prefix */
    const struct store_policy *policy; /* NULL: none */
    uint64_t now_ms;                   /* the cluster's time */
    /* The catalogue partition that the walk is limited to, or NULL to walk all
     * partitions. For speed, a walk over one partition reads only listings. It
     * therefore does not check encryption, zones, or a version's own legal hold
     * and retention (policy_see_lock). */
    struct meta *part;
    /* If true, the walk visits only the keys that the lifecycle job has to
     * check. The walk selects those keys by passing @by and @until to
     * meta_due_list. */
    bool due;
    enum meta_due_by by;
    uint64_t until;
    uint64_t horizon; /* as in struct meta_due_place */
    /* The position from which the walk resumes. The walk updates this position
     * when it returns. If the field is NULL, the walk starts at the first
     * key. */
    struct policy_place *place;
    /* The walk calls this function before each page of the listing, and stops
     * if it returns true. The field may be NULL. */
    bool (*stopping)(void *arg);
    /* Called for each version. A non-zero result ends the walk. */
    int (*see)(void *arg, const struct policy_seen *seen, struct err *err);
    void *arg;
};

/* Calls @w->see for each version. The keys are visited in order, and the
 * versions of each key from the newest to the oldest. Returns ERR_BUSY if
 * @w->stopping ended the walk early. */
int policy_walk(const struct policy_walk *w, struct err *err);

/* These two take one step of a walk (walker.h), and call @w->see as policy_walk
 * does. A step ends between two keys. The first function passes over the keys
 * that have got a version since the walk began. The second takes about
 * @versions of the keys that were due by then. */
int policy_walk_keys(const struct policy_walk *w, struct walk_step *step,
                     struct err *err);
int policy_walk_due(const struct policy_walk *w, struct walk_step *step,
                    size_t versions, struct err *err);

/* Returns true if the bucket's policy says that the version should be deleted
 * now. That is the case if the version has expired under one of the policy's
 * rules, and no legal hold or retention period protects it.
 *
 * A delete marker that is the current version is treated differently. It is
 * due, whatever its age, if an expiry rule covers it and its key has no other
 * version. */
bool policy_is_due(const struct policy_seen *seen, uint64_t now_ms);

/* Calls @w->see for each version of @list, which begins with a key's newest. */
int policy_walk_list(const struct policy_walk *w, const struct meta_list *list,
                     struct err *err);

/* Reads the legal hold and the retention period of the version @e into @v. A
 * listing does not include them. */
int policy_read_lock(struct store *store, const char *bucket,
                     const struct meta_list_entry *e, struct store_version *v,
                     struct err *err);
/* Evaluates the policy again for the version that @seen describes. This time
 * the function takes the version's own legal hold and retention into
 * account. */
int policy_see_lock(const struct policy_walk *w, const struct policy_seen *seen,
                    struct store_verdict *out, struct err *err);

/* Returns true if the bucket's policy restricts its data to certain zones. An
 * object that is copied to or from such a bucket must then get its own copy of
 * the bytes, and must not share the bytes of a source object in another
 * bucket. */
bool policy_is_zoned(struct store *store, const char *bucket);

/* Returns true if the bytes of @manifest lie in the zones of @realm. Bytes
 * without one are in the catalogue, and so on every server. */
bool policy_is_within(const struct store *store, uint32_t realm,
                      const uint8_t *manifest, size_t len);

/* Returns the error message for a write that lacks the encryption ("sealing")
 * that the bucket's policy requires. The message names the kind of encryption
 * that is required for the object @key. Pass NULL for @key if the object's key
 * is unknown. The caller frees the message. */
char *policy_wants_sealing(struct store *store, const char *bucket,
                           const char *key);

#endif
