/* access_buckets.h: gives restored buckets and versions the access that they
 * have in the source (access_source.h).
 *
 * A bucket's access is its bucket policy, ACL, ownership controls, public
 * access block, and the privacy of its rules (policy/restored_policy.h). That
 * of a version is its ACL. What the source lacks comes back private. A bucket
 * that was deleted and made anew is another bucket.
 *
 * No ACL keeps a version from those whom a policy admits, and no catalogue
 * knows who has a session or a presigned URL. So if any version returns, the
 * store admits only root until the operator has accepted that.
 *
 * Threads: one.
 */
#ifndef GODWIT_META_RESTORE_ACCESS_BUCKETS_H
#define GODWIT_META_RESTORE_ACCESS_BUCKETS_H

#include <stddef.h>

struct access_source;
struct buf;
struct err;
struct survivor;

struct access_buckets {
    struct survivor *source, *made; /* their first partitions */
    const char *heir;               /* as in struct access_source */
    bool is_site;                   /* both are the same site of a group */
    struct buf *report;
    bool has_former_owners; /* Output: removed accounts have returned. */
    /* Private: */
    struct former_owner *owners;
    size_t owner_count;
};

/* Remembers the accounts that own buckets. Call it while @b->made still has its
 * own users. */
[[nodiscard]] int access_buckets_note_owners(struct access_buckets *b,
                                             struct err *err);
/* Call it once @b->made has the source's users. A removed account returns
 * without keys to own its buckets, unless another account has its name. Then
 * they go to root. */
[[nodiscard]] int access_buckets_take(struct access_buckets *b,
                                      struct err *err);
void access_buckets_free(struct access_buckets *b);

/* For a restore that keeps the backup's access. It only protects the later
 * buckets and versions that were carried over because of their locks. */
[[nodiscard]] int access_buckets_revive(struct survivor *source,
                                        struct survivor *made,
                                        struct buf *report, struct err *err);

/* access_versions.c: does the versions of the new catalogue in @made. */
[[nodiscard]] int access_versions_take(const struct access_source *source,
                                       const char *made, unsigned partitions,
                                       bool *has_returning, struct buf *report,
                                       struct err *err);

#endif
