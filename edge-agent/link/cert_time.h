/* cert_time.h: what time it is, for certificates and who may have no clock.
 *
 * Threads: any.
 */
#ifndef GODWIT_EDGE_CERT_TIME_H
#define GODWIT_EDGE_CERT_TIME_H

#include <stdbool.h>
#include <stdint.h>

/* No agent of this version runs before: 2026-11-01. A clock below it is not
 * set. */
#define CERT_TIME_FLOOR_MS 1793491200000ull

/* A UTC date of the Gregorian calendar in ms since 1970; before: 0. */
uint64_t cert_time_ms(int year, int month, int day, int hour, int minute,
                      int second);

/* What time it is, at least @floor_ms (what was seen last) and
 * CERT_TIME_FLOOR_MS: by the system's clock, or by it and the lead that the
 * cluster once had over it. The clock may have been set since, so the earlier
 * of the two counts that is not below the floor. *@known is false when both
 * are. */
uint64_t cert_time_now(uint64_t clock_ms, int64_t skew_ms, uint64_t floor_ms,
                       bool *known);

/* Returns the earlier of the system's clock, if it is set, and the store's time
 * as last heard (0: never). */
uint64_t cert_time_sure(uint64_t clock_ms, uint64_t heard_ms);

/* Returns the time by which a store's certificates expire. Either clock may be
 * years ahead, and a refused store cannot correct what was heard from it. So
 * this is later than CERT_TIME_FLOOR_MS only as far as both clocks agree.
 * A clock that is not set is replaced by @counted_ms (struct sync_memory). */
uint64_t cert_time_agreed(uint64_t clock_ms, uint64_t counted_ms,
                          uint64_t heard_ms);

/* Returns true if a device's certificate is to be renewed: after two thirds of
 * its life, which leaves more than a year (PKI_DEVICE_DAYS). Servers of release
 * 0.3.0 and older certify for only a year, so that is renewed every week. */
bool cert_time_is_due(uint64_t not_before_ms, uint64_t not_after_ms,
                      uint64_t now_ms);

#endif
