/* meta_kept_erasures.h: reads which erasures concern which keeping devices.
 *
 * An erasure concerns a device if it could select an object in the device's
 * place, or in a former one (fleet/handover.h). One that a bucket's policy has
 * made concerns none, because devices apply the policy's maximum themselves.
 *
 * Threads: any. The *_local functions read the local, possibly stale copy.
 */
#ifndef GODWIT_META_META_KEPT_ERASURES_H
#define GODWIT_META_META_KEPT_ERASURES_H

#include "meta/tables/erasures/meta_erase.h"

struct buf;

/* Gets the highest id that an erasure has, or 0. */
int meta_newest_erasure_local(struct meta *m, uint64_t *id, struct err *err);
/* Lists up to @max erasures above the id @after, in order, and as briefly as
 * meta_device_erasures_local does. */
[[nodiscard]] int meta_later_erasures_local(struct meta *m, uint64_t after,
                                            size_t max, struct meta_erase **out,
                                            size_t *count, struct err *err);

struct meta_erasures_query {
    const char *device, *bucket, *prefix;
    const char *settings; /* the device's, if they name former places */
    bool scopes_subjects; /* for the caller: see KEEP_FIELD_IN_BUCKET */
    uint64_t after, upto; /* ids */
    bool cancelled;       /* it finds only those, or only the others */
    size_t max;
};
/* Returns a prefix of all keys that the device may keep, in any of its places.
 */
static inline const char *meta_erasures_prefix(
    const struct meta_erasures_query *q)
{
    return q->settings != nullptr ? "" : q->prefix;
}
/* Lists the erasures that concern a device, in order. They have only their id,
 * their time and what they select. Free them with meta_erase_free_all. */
int meta_device_erasures_local(struct meta *m,
                               const struct meta_erasures_query *q,
                               struct meta_erase **out, size_t *count,
                               struct err *err);

/* Appends the Godwit policy of @bucket, if both exist. */
int meta_store_policy_local(struct meta *m, const char *bucket, struct buf *out,
                            struct err *err);

struct meta_keeper {
    char *name, *settings, *mark;
    char *prefix; /* as from meta_erasures_prefix */
    char *report; /* NULL until the device first reports */
    bool revoked;
};
/* Calls @fn, in the order of names, with each device that may keep recordings
 * and that @e concerns. @fn must not use @m. */
int meta_keepers_each(struct meta *m, const struct meta_erase *e,
                      void (*fn)(void *arg, const struct meta_keeper *keeper),
                      void *arg, struct err *err);

#endif
