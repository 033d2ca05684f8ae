/* link_unlisted.h: says whether a remote may keep a replica that its listing
 * omits.
 *
 * Only a listing finds the replica of a version that was deleted here before an
 * erasure (link_leftover.h). But while MinIO has a version or a marker of the
 * key "a", it omits "a/b", whatever the prefix or the delimiter, and no request
 * tells whether there is such a key. So a bucket that is linked to MinIO notes
 * the folders of the versions that it deletes (command_folder.h).
 *
 * The object that hides a replica is either in the listing, or above its
 * prefix. One in the listing counts if its key is a noted folder, which takes
 * no request. For those above, the remote is asked, if the access key may list
 * them.
 *
 * Source: MinIO's cmd/metacache-walk.go, and its release of 2025-01-20.
 * Threads: any that is allowed to block.
 */
#ifndef GODWIT_STORE_LINK_UNLISTED_H
#define GODWIT_STORE_LINK_UNLISTED_H

#include <stdbool.h>

struct err;
struct link_search;
struct meta;
struct meta_erase;
struct s3_replication;
struct store;

/* Call it before the partition @one sends anything of @bucket to @remote. */
int link_unlisted_prepare(struct store *store, struct meta *one,
                          const char *bucket, const char *remote,
                          const char *remote_bucket, struct err *err);

/* The next four functions assume the worst after a failure. The caller must
 * have read every partition of the catalogue since the requests ended. */

/* Returns true if the remote's listings can omit keys. Otherwise the next two
 * do not apply. */
bool link_unlisted_is_possible(const struct link_search *s);
/* Returns true if the listed @key may hide a replica that a request covers. */
bool link_unlisted_below(const struct link_search *s, const char *key);
/* Returns true if an object above @prefix may hide replicas from a listing of
 * that prefix. */
bool link_unlisted_above(const struct link_search *s, const char *prefix);

/* A rule covers only what it has found here, and the link's queue removes those
 * replicas by their ids. But of a foreign id only a hash is left, so the queue
 * had to find that id in a listing. */
enum link_unlisted_risk {
    UNLISTED_NEVER,  /* no removal depended on a listing that can omit keys */
    UNLISTED_BEFORE, /* one did, but no object hides its key now */
    UNLISTED_NOW     /* an object may hide such a key */
};
/* Says whether the queue of the link @rules may have missed a replica that the
 * rule's erasure @e covers. */
enum link_unlisted_risk link_unlisted_of_rule(
    const struct link_search *s, const struct s3_replication *rules,
    const struct meta_erase *e);

/* Returns true if @e may cover a version whose key lies below @key. It is a
 * pure function. */
bool link_unlisted_reaches(const struct meta_erase *e, const char *key);

#endif
