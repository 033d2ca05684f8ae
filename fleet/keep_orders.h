/* keep_orders.h: what the cluster wants from a device that keeps recordings.
 *
 * The orders are one JSON document (docs/internals/WIRE.md). The cluster's CA
 * signs their keep_orders_message as it would sign a policy
 * (edge_policy.h). A policy is JSON from its first byte, so neither can pass
 * for the other.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_FLEET_KEEP_ORDERS_H
#define GODWIT_FLEET_KEEP_ORDERS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct err;
struct json_node;
struct json_writer;

#define KEEP_ORDERS_DOMAIN "orders 1\n"
/* These members of a report are 1 if the agent takes keep rules, and rules that
 * declare times. They may be 0 while an update is on trial. Servers of release
 * 0.8.0 also demand them in a request to enrol. */
#define KEEP_ABLE "keeps"
#define KEEP_TIMES_ABLE "keeps_times"

/* The metadata that gives the period of an object that was kept. */
#define KEEP_RECORDED "godwit-recorded"
#define KEEP_RECORDED_MAX 64 /* bytes of its value: two times */

/* Returns true if the policy in a device's @settings has keep rules. */
bool keep_is_wanted(const char *settings);

/* The device tracks each unfinished request in memory. The orders list up to as
 * many cancelled ones again. */
#define KEEP_REQUESTS_MAX 32
#define KEEP_ORDERS_MAX (2 * KEEP_REQUESTS_MAX)
#define KEEP_PREFIX_MAX 128 /* as in a rule of the policy */

/* The id of a request or a trigger is random, and not 0. As text it has 16
 * hexadecimal digits. */
#define KEEP_ID_TEXT 17
const char *keep_id_format(uint64_t id, char out[KEEP_ID_TEXT]);
bool keep_id_parse(const char *text, uint64_t *id);

struct keep_order {
    uint64_t id;
    uint64_t since_ms, until_ms;
    char prefix[KEEP_PREFIX_MAX + 1]; /* follows the device's own */
    bool urgent;
    bool uncertain; /* it also wants objects whose date is unknown */
    /* It stays listed until the device reports it as finished, which a device
     * also does for an id that it does not know. */
    bool cancelled;
    bool again; /* it also wants objects that were delivered before */
};

struct keep_orders {
    uint64_t number; /* that the device got when it enrolled */
    /* It changes when the cluster may have lost what was delivered. */
    uint64_t era;
    size_t count;
    struct keep_order requests[KEEP_ORDERS_MAX];
};

/* Writes the text that is signed, and returns @out. It holds only the digest of
 * the @document, because it may have to travel to a server with the CA's key.
 */
#define KEEP_ORDERS_MESSAGE (sizeof KEEP_ORDERS_DOMAIN + 64)
const char *keep_orders_message(const void *document, size_t len,
                                char out[KEEP_ORDERS_MESSAGE]);

/* Writes "device", "number", "era" and "requests" into the open object of @w.
 */
void keep_orders_write(struct json_writer *w, const char *device,
                       const struct keep_orders *orders);
/* Reads those members of a @document whose signature the caller has verified.
 * Returns ERR_DENIED if it is for another device, or ERR_BAD_INPUT. After a
 * failure @out has no requests. */
int keep_orders_read(const struct json_node *document, const char *device,
                     struct keep_orders *out, struct err *err);

#endif
