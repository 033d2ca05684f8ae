/* link_leftover.h: judges whether a version that a remote lists should have
 * gone with an erasure here. A check deletes by this judgement, and a receipt
 * confirms by it.
 *
 * The link's queue carries only what an erasure has found here, and only while
 * the link exists. So a remote can be left with the replicas of versions that
 * had been deleted here before, and with all that it has missed or restored.
 *
 * Such versions are judged where they turn up, here or in a restored catalogue
 * (store/erase/erase_again.h). A record of each deletion would grow without
 * end, and need its metadata.
 *
 * Threads: any that is allowed to block.
 */
#ifndef GODWIT_STORE_LINK_LEFTOVER_H
#define GODWIT_STORE_LINK_LEFTOVER_H

#include "meta/tables/erasures/meta_ledger.h"
#include "store/remotes/links/link_erasure.h"

struct meta_erase;
struct s3_client;
struct s3_version;
struct store;

struct link_search {
    struct store *store;
    struct s3_client *client;
    const char *bucket, *remote_bucket;
    uint64_t own_site;         /* replica_site */
    struct link_bounds bounds; /* zeroed by a search that deletes nothing */
    /* The requests whose selectors are to be resolved at the remote. */
    const struct meta_erase *requests;
    size_t request_count;
};

struct link_leftover {
    enum {
        LEFTOVER_NONE,
        /* The remote does not show its metadata, or a cancellation may yet give
           the version back. */
        LEFTOVER_UNKNOWN,
        /* A request selects it, but nothing shows that it has come from here.
         */
        LEFTOVER_FOREIGN,
        LEFTOVER_SELECTED, /* and it was made here before that request */
        LEFTOVER_ERASED    /* it was erased here */
    } kind;
    uint64_t request;
    bool is_too_old; /* it was erased here, but before the bound that applies */
    struct meta_identity identity; /* of the last two kinds */
};

/* Returns false if the listing is enough to see that @e does not select @v. */
bool link_leftover_may_be(const struct meta_erase *e,
                          const struct s3_version *v);
/* @out borrows the key of @v. It may ask the remote for the metadata of @v. */
int link_leftover_judge(const struct link_search *s, const struct s3_version *v,
                        struct link_leftover *out, struct err *err);
/* Sets *@is if @v is proved to be the replica of a version that was made in
 * this bucket, which no longer has it. It ignores the requests of @s. */
[[nodiscard]] int link_leftover_is_own(const struct link_search *s,
                                       const struct s3_version *v, bool *is,
                                       struct err *err);

#endif
