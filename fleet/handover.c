#include "fleet/handover.h"

#include <string.h>

#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/text.h"
#include "fleet/parcel.h"

static int refuse(struct err *err, const char *why)
{
    return err_set(err, ERR_BAD_INPUT, "the order %s", why);
}

static int read_recipients(const struct json_node *order, bool for_cluster,
                           struct parcel *keys, struct err *err)
{
    const struct json_node *list = json_at(order, "recipients");

    if (for_cluster) {
        return list == nullptr ? 0
                               : refuse(err,
                                        "has recipients, but the device seals "
                                        "to the cluster");
    }
    JSON_EACH (item, order, "recipients") {
        if (keys->recipient_count == PARCEL_RECIPIENTS_MAX) {
            return refuse(err, "has too many recipients");
        }
        keys->recipients[keys->recipient_count++] = (char *)item->text;
    }
    if (keys->recipient_count == 0) {
        return refuse(err,
                      "has no recipients, so the old keys would stay in use");
    }
    return parcel_check_recipients(keys, err);
}

int handover_validate(const struct json_node *order,
                      const struct handover_device *d, struct parcel *keys,
                      struct err *err)
{
    const uint64_t serial = json_u64_or(order, "serial", 0);
    char key[PARCEL_DIGEST_TEXT];

    if (json_u64_or(order, HANDOVER_MAGIC, 0) != 1 ||
        serial > PARCEL_SERIAL_MAX || json_is_text(order, "bucket", "") ||
        json_is_text(order, "prefix", "")) {
        return refuse(err, "is malformed");
    }
    if (!json_is_text(order, "device", d->name) ||
        !json_is_text(order, "key", text_hex(d->key, PRIM_SHA256, key))) {
        return refuse(err, "is for another device or enrolment");
    }
    if (serial <= d->serial) {
        return refuse(err, "is not newer than the device's last one");
    }
    if (d->seals_names) {
        return refuse(err,
                      "cannot replace the key that seals the device's names; "
                      "enrol the device again");
    }
    return read_recipients(order, d->seals_to_cluster, keys, err);
}

const struct json_node *handover_of(const struct json_node *settings,
                                    uint64_t number)
{
    const struct json_node *h = json_at(settings, "handover");

    return json_u64_or(h, "number", 0) == number ? h : nullptr;
}

enum handover_state handover_state_of(const struct json_node *settings,
                                      uint64_t number,
                                      const struct json_node *report)
{
    const uint64_t ordered =
        json_u64_or(handover_of(settings, number), "serial", 0);
    const uint64_t done = json_u64_or(report, HANDOVER_SERIAL, 0);

    if (ordered <= done) {
        return done != 0 ? HANDOVER_DONE : HANDOVER_NONE;
    }
    return json_u64_or(report, "handover_refused", 0) == ordered
               ? HANDOVER_REFUSED
               : HANDOVER_CHANGING;
}

bool handover_place_has(const struct json_node *place, const char *bucket,
                        const char *key)
{
    return json_is_text(place, "bucket", bucket) &&
           text_starts(key, json_text_or(place, "prefix", ""));
}

bool handover_is_former(const struct json_node *settings, const char *bucket,
                        const char *key)
{
    const char *present = json_text_or(settings, "prefix", "");
    const bool is_in_present = handover_place_has(settings, bucket, key);

    JSON_EACH (place, settings, HANDOVER_FORMER) {
        if (handover_place_has(place, bucket, key) &&
            !(is_in_present && handover_place_has(place, bucket, present))) {
            return true;
        }
    }
    return false;
}

bool handover_is_over(const struct json_node *settings, uint64_t number,
                      const struct json_node *report)
{
    if (handover_of(settings, number) == nullptr) {
        return json_at(settings, "handover") != nullptr;
    }
    return handover_state_of(settings, number, report) == HANDOVER_DONE &&
           json_u64_or(report, "former_backlog", 1) == 0 &&
           json_u64_or(report, "former_recordings", 1) == 0;
}

uint64_t handover_owned_since(const struct json_node *settings, uint64_t number,
                              const struct json_node *report)
{
    return handover_is_unconfirmed(handover_state_of(settings, number, report))
               ? PERIODS_TIME_MAX
               : json_u64_or(report, "handover_ms", 0);
}

static struct period period_of(const struct json_node *owner)
{
    return (struct period){json_u64_or(owner, "since_ms", 0),
                           json_u64_or(owner, "until_ms", 0), 0};
}

struct period handover_reach(const struct json_node *settings, uint64_t number,
                             const struct json_node *report, uint64_t asked_ms,
                             bool of_group)
{
    const struct json_node *handover = handover_of(settings, number);
    const uint64_t owned_ms = handover_owned_since(settings, number, report);
    const uint64_t ordered_ms = json_u64_or(report, HANDOVER_SERIAL, 0);
    const struct period earlier = period_of(json_at(handover, "earlier"));

    if (asked_ms >= earlier.from_ms && asked_ms < earlier.to_ms) {
        return earlier;
    }
    /* The places are in the order of their ends. */
    JSON_EACH (place, handover, "former") {
        const struct period its = period_of(place);

        if (asked_ms < its.to_ms) {
            return asked_ms >= its.from_ms ? its : (struct period){};
        }
    }
    /* The device holds nothing from before, and an order's serial is its time.
     */
    if (handover == nullptr && asked_ms < ordered_ms && asked_ms < owned_ms) {
        return (struct period){.to_ms = ordered_ms};
    }
    return (struct period){of_group ? owned_ms : 0, PERIODS_TIME_MAX, 0};
}
