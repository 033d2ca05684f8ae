/* handover.h: the order by which a device changes hands, and how far it is.
 *
 * An order is a JSON document, which the owner signs with the update key:
 *
 *     {"godwit-edge-handover":1,"serial":N,"device":NAME,"key":HEX,
 *      "bucket":...,"prefix":...,"recipients":["age1..."]}
 *
 * "key" is the SHA-256 of the device's public key, so an order holds for one
 * enrolment. A device that seals to the cluster gets no "recipients". Releases
 * and parcels begin with a word, so none of them can pass for an order. The
 * latest order counts, whether or not the device has seen the earlier ones.
 *
 * The store gives the device its new settings at once, with the member
 *
 *     "handover":{"number":N,"serial":N,"order":TEXT,"signature":HEX,
 *                 "earlier":{"since_ms":...,"until_ms":...},
 *                 "former":[{"bucket":...,"prefix":...,"keeps":...,
 *                            "since_ms":...,"until_ms":...}]}
 *
 * "earlier" is the time for which the present owner has had the device before.
 *
 * The member counts only while the device has that number. The erasures of the
 * former places reach the device, and it can add objects there, but neither
 * replace nor delete any. That holds from the order on, because whoever has the
 * device could withhold its confirmation. The store removes the member when the
 * device reports that it holds nothing from before the order
 * (docs/internals/WIRE.md).
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_FLEET_HANDOVER_H
#define GODWIT_FLEET_HANDOVER_H

#include <stdint.h>

#include "fleet/periods.h"

struct err;
struct json_node;
struct parcel;

#define HANDOVER_MAGIC "godwit-edge-handover"
#define HANDOVER_FORMER "handover.former" /* its path in the settings */
/* An agent that can take orders reports this member. It is the serial of the
 * last one that it has carried out, or 0. */
#define HANDOVER_SERIAL "handover_serial"

/* Each takes room in the device's settings and in its IAM policy. */
constexpr unsigned HANDOVER_FORMER_MAX = 8;

struct handover_device {
    const char *name;
    const uint8_t *key; /* the SHA-256 of its public key */
    uint64_t serial;    /* of its last order, or 0 */
    bool seals_to_cluster, seals_names;
};

/* Returns the reason as an error unless @order, which may be NULL, suits @d.
 * The signature is the caller's to check. It gives the order's recipients to
 * the zeroed parcel @keys, which borrows them. */
[[nodiscard]] int handover_validate(const struct json_node *order,
                                    const struct handover_device *d,
                                    struct parcel *keys, struct err *err);

enum handover_state : uint8_t {
    HANDOVER_NONE,
    HANDOVER_CHANGING,
    HANDOVER_REFUSED, /* The device goes on as before. */
    HANDOVER_DONE,
};

/* Returns the member "handover" of the @settings of the device with this
 * @number, or NULL if there is none that counts. */
[[nodiscard]] const struct json_node *handover_of(
    const struct json_node *settings, uint64_t number);
/* @report is the device's latest, and may be NULL. */
[[nodiscard]] enum handover_state handover_state_of(
    const struct json_node *settings, uint64_t number,
    const struct json_node *report);
/* A @place has the members "bucket" and "prefix", as the settings do. */
[[nodiscard]] bool handover_place_has(const struct json_node *place,
                                      const char *bucket, const char *key);
/* Returns true if @key is in a former place. Where that contains the present
 * place, the latter is exempt. */
[[nodiscard]] bool handover_is_former(const struct json_node *settings,
                                      const char *bucket, const char *key);
/* Returns true if the settings have a member "handover" that is needed no more.
 */
[[nodiscard]] bool handover_is_over(const struct json_node *settings,
                                    uint64_t number,
                                    const struct json_node *report);

/* Returns the time from which the device's data is its present owner's. That is
 * 0 if it has had no other, and PERIODS_TIME_MAX until it has confirmed. */
[[nodiscard]] uint64_t handover_owned_since(const struct json_node *settings,
                                            uint64_t number,
                                            const struct json_node *report);
/* Returns the time that a request for recordings from @asked_ms may cover,
 * which can be empty. That is the time of the owner who then had the device.
 * But one that names the device after the last order is not limited here,
 * because its start was validated against the caller's rights. */
[[nodiscard]] struct period handover_reach(const struct json_node *settings,
                                           uint64_t number,
                                           const struct json_node *report,
                                           uint64_t asked_ms, bool of_group);

[[nodiscard]] static inline bool handover_is_unconfirmed(enum handover_state s)
{
    return s == HANDOVER_CHANGING || s == HANDOVER_REFUSED;
}

#endif
