/* meta_reseal.h: what links read when they carry reseals
 * (meta/tables/objects/command_reseal.h).
 *
 * Threads: any.
 */
#ifndef GODWIT_META_META_RESEAL_H
#define GODWIT_META_META_RESEAL_H

#include <stdint.h>

struct command_replica;
struct err;
struct meta;
struct meta_object;

/* Counts the reseals of keys below @prefix that the bucket's queues hold. Those
 * under a disabled rule count only if @with_parked. */
[[nodiscard]] int meta_reseals_owed(struct meta *m, const char *bucket,
                                    const char *prefix, bool with_parked,
                                    uint64_t *count, struct err *err);

/* Gets the version that another site calls @r, without its content. Returns
 * ERR_NO_VERSION if that is not here. */
[[nodiscard]] int meta_replica_get(struct meta *m, const char *bucket,
                                   const char *key,
                                   const struct command_replica *r,
                                   struct meta_object *out, struct err *err);

#endif
