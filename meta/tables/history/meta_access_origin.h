/* meta_access_origin.h: the record that a restore has given the catalogue an
 * access that may be outdated, or may not be meant for the versions that have
 * returned. It counts until the operator resumes.
 *
 * Threads: any.
 */
#ifndef GODWIT_META_ACCESS_ORIGIN_H
#define GODWIT_META_ACCESS_ORIGIN_H

#include <stdint.h>

struct err;
struct meta;
struct meta_db;

/* The catalogue stores these numbers. */
enum access_origin : uint8_t {
    ACCESS_IS_CURRENT = 0,
    ACCESS_IS_UNPROVEN = 1, /* so only root is admitted */
    ACCESS_IS_REVIVED = 2,  /* the operator has asked for the backup's */
    ACCESS_IS_HELD = 3,     /* it is current, but versions have returned */
};

[[nodiscard]] static inline bool access_origin_admits_only_root(
    enum access_origin origin)
{
    return origin == ACCESS_IS_UNPROVEN || origin == ACCESS_IS_HELD;
}

/* Reads the local copy. */
[[nodiscard]] int meta_access_origin(struct meta *m, enum access_origin *out,
                                     struct err *err);
/* The same for a first partition that is open as @db. */
[[nodiscard]] int meta_access_origin_read(struct meta_db *db,
                                          enum access_origin *out,
                                          struct err *err);
[[nodiscard]] int meta_access_origin_write(struct meta_db *db,
                                           enum access_origin origin,
                                           struct err *err);

#endif
