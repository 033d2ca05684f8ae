/* parcel_sources.h: the settings of sources that a parcel (parcel.h) may carry.
 *
 * They are a text in the syntax of the agent's --config, with only the keys for
 * topics, followed logs and watched folders. So they can name no signing key,
 * recipient, address or command. The word "none" empties a list.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_FLEET_PARCEL_SOURCES_H
#define GODWIT_FLEET_PARCEL_SOURCES_H

#include <stddef.h>

#include "base/settings/config.h"

struct err;

constexpr size_t PARCEL_SOURCES_KEYS = 12;

struct parcel_sources {
    /* The keys that replace the device's own settings, and NULL. If the text
     * watches folders, these are all keys about folders, so that none of the
     * device's own options can make it delete files there. */
    const char *keys[PARCEL_SOURCES_KEYS + 1];
    /* For each of them. A key without values has the agent's default. */
    struct config_list values[PARCEL_SOURCES_KEYS];
};

/* Fills the zeroed @out. Unless the text says otherwise, "watch-leave" is
 * "yes". Returns ERR_BAD_INPUT with the key and the reason. Free @out in any
 * case. */
[[nodiscard]] int parcel_sources_read(const char *text, size_t len,
                                      struct parcel_sources *out,
                                      struct err *err);
void parcel_sources_free(struct parcel_sources *s);

#endif
