/* access_take.h: gives a restored catalogue the access of its source
 * (access_source.h).
 *
 * Users, keys, groups, providers, sign-outs, devices with their reports, codes
 * and tokens are whole tables, and are copied as such. access_buckets.h and
 * access_outlets.h have the rest.
 *
 * Threads: one.
 */
#ifndef GODWIT_META_RESTORE_ACCESS_TAKE_H
#define GODWIT_META_RESTORE_ACCESS_TAKE_H

struct access_source;
struct buf;
struct err;
struct meta_rebuild;
struct survivor;

struct access_task {
    const struct meta_rebuild *rebuild;
    const struct access_source *source;
    const char *made;   /* the folder of the new catalogue */
    struct buf *report; /* gets lines for the operator */
    bool has_returning; /* Output: versions return (access_buckets.h). */
};

/* Returns true if those tables can be read in the first partition @s. */
[[nodiscard]] bool access_is_readable(struct survivor *s);

/* Reports how the access of the two catalogues differs, and takes the source's
 * master keys, which encrypt its secrets. Sets *@has_later_root if the root key
 * changes with them. Call it before locks are carried over. */
[[nodiscard]] int access_take_keys(struct access_task *task,
                                   bool *has_later_root, struct err *err);
/* Takes all else, after the locks. With --revive-users it takes nothing, and
 * outdates the source's revocations instead, which a site refuses with
 * ERR_PRECONDITION. */
[[nodiscard]] int access_take(struct access_task *task, struct err *err);

#endif
