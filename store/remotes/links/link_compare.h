/* link_compare.h: the comparison that a check (link_check.h) makes.
 *
 * link_compare.c merges the listings of both sides, link_examine.c judges the
 * versions of one key, and link_ask.c asks the remote about one version. Both
 * sides change meanwhile, so a listing alone never proves a difference.
 *
 * Threads: the job's.
 */
#ifndef GODWIT_STORE_LINK_COMPARE_H
#define GODWIT_STORE_LINK_COMPARE_H

#include "store/documents/copy_compare.h"
#include "store/documents/s3_lifecycle.h"
#include "store/remotes/links/link_leftover.h"
#include "store/remotes/links/link_pairs.h"
#include "store/remotes/links/link_remote.h"
#include "store/remotes/links/link_transfer.h"

struct job;
struct meta_erase;
struct store_policy;

/* The key that has ended the last steps of a check. After a few steps it counts
 * as different, and so do the keys that fail right after it. */
struct link_failure {
    uint64_t key; /* its hash */
    unsigned steps;
};

struct link_comparison {
    /* Its owed change names the version that is being examined. */
    struct link_transfer transfer;
    struct job *job;
    struct remote_bucket remote;
    unsigned lacks;                /* remote_lacks */
    struct s3_lifecycle lifecycle; /* the remote's */
    bool lifecycle_unknown;
    /* Versions from before this time may be back only because of a restore. */
    uint64_t restored_ms;
    /* The requests that no check has yet resolved at the remote. */
    struct meta_erase *erasures;
    size_t erasure_count;
    struct link_bounds bounds;
    /* The bucket and its policy, if replicas are to go at its maximum. */
    const struct meta_bucket *ruled;
    const struct store_policy *policy;
    bool doubts; /* Output: it may have left a version that one covers. */
    bool force;
    bool heals; /* it asks the drives for each version's shards */
    bool mends; /* false: what it would send counts as different */
    /* A key whose versions are all later than this is left to the next check,
     * so that uploads cannot outrun this one. */
    uint64_t newer_ms;
    struct link_failure *failure;
    uint64_t *counts; /* LINK_COUNT_KINDS */
};

/* Compares the keys behind *@after, which is NULL at first, for some seconds.
 * Replaces *@after by the last key that was compared, also after a failure; the
 * caller frees it. Sets *@end if no key is left. */
int link_compare(struct link_comparison *c, char **after, bool *end,
                 struct err *err);

/* Compares the versions of a key that this bucket has. */
int link_examine(struct link_comparison *c, struct link_pairs *p,
                 struct err *err);

/* Deletes those of the remote's unpaired versions that an erasure here covers
 * (link_leftover.h), and the replicas that have outlived the bucket's maximum.
 */
int link_erase_left(struct link_comparison *c, const struct link_pairs *p,
                    struct err *err);

/* Reads the remote's lifecycle rules into @c. */
int link_ask_lifecycle(struct link_comparison *c, struct err *err);
/* Lists the key's versions on a plain S3 store again, and pairs them by the
 * source that their metadata names. Returns ERR_LIMIT if they are too many. */
int link_ask_sources(struct link_comparison *c, struct link_pairs *p,
                     struct err *err);
/* Finds out what has become of the version @o. @place is NULL if the policy of
 * the remote's bucket cannot have ended it. */
int link_ask_fate(struct link_comparison *c, const struct meta_object *o,
                  const struct link_place *place, enum meta_fate *out,
                  struct err *err);
/* Has a Godwit accept the version @o although it has seen it before. */
int link_ask_to_expect(struct link_comparison *c, const struct meta_object *o,
                       struct err *err);
/* Returns 0 if the replica @v has the content of @e, ERR_MISMATCH if not, and
 * ERR_UNSUPPORTED if encryption hides that. */
int link_ask_content(struct link_comparison *c, const struct meta_list_entry *e,
                     const struct s3_version *v, struct err *err);
/* Compares the tags, retention and legal hold of @o with its replica @v. */
int link_ask_details(struct link_comparison *c, const struct meta_object *o,
                     const struct meta_traits *traits,
                     const struct s3_version *v, struct copy_result *out,
                     struct err *err);

#endif
