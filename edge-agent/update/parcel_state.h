/* parcel_state.h: the newest parcel (fleet/parcel.h) that a device has
 * accepted.
 *
 *     DATA/parcel    "NUMBER SHA256", a line feed, and the parcel
 *
 * The file counts only for the enrolment with this NUMBER. Its signature is not
 * checked again, so that removing an update key brings back no old recipients.
 *
 * Threads: any.
 */
#ifndef GODWIT_EDGE_PARCEL_STATE_H
#define GODWIT_EDGE_PARCEL_STATE_H

#include <stdint.h>

#include "fleet/parcel.h"

struct config_list;
struct device_id_settings;
struct err;

/* Leaves @out alone if this enrolment has no parcel. Returns an error if the
 * file is unreadable, because the device then does not know its recipients. */
int parcel_state_load(const char *data, uint64_t number, struct parcel *out,
                      struct err *err);
/* Replaces the file atomically and durably. */
int parcel_state_save(const char *data, uint64_t number, const struct parcel *p,
                      struct err *err);

/* Returns the reason as an error unless @next is signed by one of the @keys,
 * and may replace @held on a device with these settings. */
int parcel_state_judge(const struct parcel *next, const struct parcel *held,
                       const struct config_list *keys,
                       const struct device_id_settings *enrolled,
                       struct err *err);

#endif
