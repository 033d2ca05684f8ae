/* readings_place.h: how far a follower has come, and the file that keeps that.
 *
 * The file has no plaintext. Its fields are those of wire.h:
 *
 *     magic "GWFP", u8 version 1, text source, u64 started,
 *     text since, u64 since_ms, text until, text after, u64 partition,
 *     u32 count of pending objects, each with text key, u64 size, u64 received,
 *     u64 count of streams, each with u64 id, u64 received, and two lists of
 *     ranges (given and listed) of u32 count and pairs of u32,
 *     u32 CRC32C of all that
 *
 * Threads: one at a time.
 */
#ifndef GODWIT_CLI_READINGS_PLACE_H
#define GODWIT_CLI_READINGS_PLACE_H

#include "cli/readings/readings_live.h"

/* It starts zeroed. */
struct readings_place {
    uint64_t started_ms; /* by this machine's clock; 0 before the first start */
    struct readings_listing
        listing; /* Its since_ms also filters the readings. */
    struct readings_arrivals pending; /* listed, but not fetched yet */
    struct readings_seen seen;
};

/* Leaves @out alone if there is no file at @path. Returns ERR_BAD_INPUT if the
 * file is damaged, or belongs to another @source. */
[[nodiscard]] int readings_place_load(const char *path, const char *source,
                                      struct readings_place *out,
                                      struct err *err);
[[nodiscard]] int readings_place_save(const char *path, const char *source,
                                      const struct readings_place *p,
                                      struct err *err);
void readings_place_free(struct readings_place *p);

#endif
