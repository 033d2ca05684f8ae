/* device_erasures.h: tells a device of the erasures and retention rules that
 * reach its kept objects, and refuses those objects until it has confirmed.
 *
 * A device applies erasures before requests. Otherwise a trigger that fired
 * offline would deliver what was erased in the meantime. The cluster stores one
 * mark for each device, and derives its orders from the erasures beyond it. A
 * row for each erasure and device would have to be brought back by a restore.
 *
 * Keys and subjects travel as digests, although a device can test guesses
 * against them. For a day after its enrolment, it can get those of its whole
 * bucket, because nothing proves which prefix a removed device had.
 *
 * Threads: workers.
 */
#ifndef GODWIT_GATEWAY_DEVICE_ERASURES_H
#define GODWIT_GATEWAY_DEVICE_ERASURES_H

#include "fleet/keep_erasures.h"

struct erase_numbers;
struct meta_device;
struct meta_erase;
struct meta_erasures_query;
struct request;
struct store;
struct store_policy;
struct store_rule;

/* Returns what @e selects on a device with this @prefix that it concerns. A
 * pattern becomes a prefix if that selects the same there, because older agents
 * know no patterns. */
struct keep_selector device_erasures_selector(const struct meta_erase *e,
                                              const char *prefix);
/* Returns true if devices apply @rule to what they keep. */
bool device_erasures_sends(const struct store_rule *rule);
/* Adds to @out the rules of @policy, which may be NULL, that reach a device
 * with this @prefix. The device judges by them on its own, and
 * test_device_erasures.c holds it and the store to one table. */
void device_erasures_add_rules(const struct store_policy *policy,
                               const char *bucket, const char *prefix,
                               struct keep_erasures *out);

/* Writes members of the orders, by the local copy of the catalogue. */
int device_erasures_write(struct store *store, const struct meta_device *d,
                          struct json_writer *w, struct err *err);

/* Fills the zeroed @out with the rules of @place, and with its erasures that
 * device @number has not finished. That is all of them if it was removed. */
int device_erasures_left(struct store *store, uint64_t number,
                         const struct meta_erasures_query *place,
                         struct keep_erasures *out, struct err *err);

/* Gets the first erasure whose recordings the device may still keep, or 0.
 * Reading @d must have made the local copy of the catalogue current. */
int device_erasures_unfinished(struct store *store, const struct meta_device *d,
                               uint64_t *id, struct err *err);

/* The same, but adds all those erasures to @out, up to KEEP_ERASURES_MAX. */
[[nodiscard]] int device_erasures_all_unfinished(struct store *store,
                                                 const struct meta_device *d,
                                                 struct erase_numbers *out,
                                                 struct err *err);

/* Returns true if the request's device has confirmed all erasures that concern
 * it. Otherwise it has replied. */
bool device_erasures_admit(struct request *r);
/* The same for any client's object, which passes unless a device has kept it.
 */
bool device_erasures_admit_object(struct request *r, const void *attrs,
                                  size_t attrs_len);
/* Returns true if the request's headers are those of a kept object. This one
 * may be called on the I/O loop. */
bool device_erasures_must_check(const struct request *r);

#endif
