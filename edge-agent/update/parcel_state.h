/* parcel_state.h: the newest parcel (fleet/parcel.h) that a device has
 * accepted.
 *
 *     DATA/parcel    "NUMBER SHA256", a line feed, and the parcel
 *
 * The file counts only for the enrolment with this NUMBER. Its signature is not
 * checked again, so that removing an update key brings back no old recipients.
 *
 * The settings of a new enrolment may name a key that the owner has retired. So
 * its identity includes the parcel whose recipients the device used until then,
 * and the one that its group offers. The latter needs a valid signature.
 *
 * Threads: any.
 */
#ifndef GODWIT_EDGE_PARCEL_STATE_H
#define GODWIT_EDGE_PARCEL_STATE_H

#include <stdint.h>

#include "fleet/parcel.h"

struct config_list;
struct device_id;
struct device_id_settings;
struct err;

struct parcel_state {
    struct parcel held; /* the newest that this enrolment has accepted */
    struct parcel kept; /* of an earlier one; only its recipients count */
};

/* Fills the zeroed @out, and accepts the offered parcel of @id if one of the
 * @keys, which may be NULL, has signed it. Returns an error if a file is
 * unreadable, because the device then does not know its recipients. Free @out
 * in any case. */
int parcel_state_load(const char *data, const struct device_id *id,
                      const struct config_list *keys, struct parcel_state *out,
                      struct err *err);
void parcel_state_free(struct parcel_state *s);
/* Returns the parcel whose recipients count. It may have none. */
struct parcel *parcel_state_in_force(struct parcel_state *s);
/* Sets next->kept_parcel, before @next replaces the present identity. */
void parcel_state_carry_over(const char *data, struct device_id *next);
/* Removes the file, after a new identity was saved. Another store may have
 * given the device the same number, so the file would count for that identity
 * too. */
int parcel_state_remove(const char *data, struct err *err);
/* For a handover. The first removes the file, after it has saved @id with the
 * parcel whose recipients count. The second makes the recipients of @keys, if
 * it has any, the kept ones of @id, which precede the device's own settings. */
[[nodiscard]] int parcel_state_retire(const char *data, struct device_id *id,
                                      struct err *err);
void parcel_state_impose(const struct parcel *keys, struct device_id *id);
/* Replaces the file atomically and durably. */
int parcel_state_save(const char *data, uint64_t number, const struct parcel *p,
                      struct err *err);

/* Returns the reason as an error unless @next is signed by one of the @keys,
 * and may replace @held on the @device with these settings. */
int parcel_state_judge(const struct parcel *next, const struct parcel *held,
                       const struct config_list *keys, const char *device,
                       const struct device_id_settings *enrolled,
                       struct err *err);

#endif
