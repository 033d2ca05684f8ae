/* meta_mend.h: what the check of a link (store/remotes/links/link_check.h)
 * reads.
 *
 * Threads: any.
 */
#ifndef GODWIT_META_META_MEND_H
#define GODWIT_META_META_MEND_H

#include <stdbool.h>
#include <stdint.h>

struct command_replica;
struct err;
struct meta;
struct meta_list_entry;

/* What a listing does not say about a version. */
struct meta_traits {
    bool gone;     /* it was removed after it was listed */
    bool expiry;   /* a delete marker that a lifecycle rule has made */
    bool stamped;  /* its tags or its legal hold were changed */
    bool weakened; /* a bypass has shortened its retention */
    bool lacking;  /* as in struct meta_object */
    bool unsent;   /* the link has skipped it */
    bool moved;    /* a migration has brought it */
    bool tagged, locked;
    bool key_owed; /* some change of its key waits for replication */
};
/* Reads this server's copy, without waiting for other servers. */
int meta_traits_of(struct meta *m, const char *bucket,
                   const struct meta_list_entry *e, struct meta_traits *out,
                   struct err *err);

/* What has become of a version that another site has. */
enum meta_fate {
    META_FATE_PRESENT,
    /* It was never here, or a restore of the catalogue has lost it. */
    META_FATE_MISSING,
    /* It is older than the removals that are remembered. */
    META_FATE_FORGOTTEN,
    META_FATE_REMOVED,
    META_FATE_REMOVING, /* and a removal of its key is not yet replicated */
    META_FATE_ERASED,   /* an erasure here may cover it, so it is not wanted */
    /* It was here, and an erasure that binds the other site certainly covers
       it. */
    META_FATE_SURELY_ERASED,
    META_FATE_EXPIRED, /* by the bucket's policy; meta_fate_of cannot tell */
    META_FATES
};
int meta_fate_of(struct meta *m, const char *bucket, const char *key,
                 const struct command_replica *r, enum meta_fate *out,
                 struct err *err);

#endif
