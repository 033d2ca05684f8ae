/* admin_devices.h: what the admin operations on devices and their groups share.
 *
 * The functions that return a bool return false if an error reply was already
 * sent. Threads: workers.
 */
#ifndef GODWIT_GATEWAY_ADMIN_DEVICES_H
#define GODWIT_GATEWAY_ADMIN_DEVICES_H

#include <stdbool.h>
#include <stdint.h>

struct device_offer;
struct err;
struct json_tree;
struct meta_device;
struct meta_device_group;
struct pki_token;
struct request;

#define ADMIN_CODE_EXPIRES_MS ((uint64_t)3600 * 1000) /* by default */
#define ADMIN_CODE_EXPIRES_MAX_MS ((uint64_t)365 * 86400 * 1000)

/* Replies with the error @rc, unless it is 0. */
bool admin_device_ok(struct request *r, int rc, const struct err *err);
/* Parses the request's body, which must be a JSON object. The caller frees
 * *@out in any case. */
bool admin_device_body(struct request *r, struct json_tree **out);
/* These look up a device or a group. @name is NULL if the request has none. */
bool admin_device_find(struct request *r, const char *name,
                       struct meta_device *out);
bool admin_device_group_find(struct request *r, const char *name,
                             struct meta_device_group *out);
/* Draws a new enrolment code, and gives the hash that the catalogue keeps. */
bool admin_device_code(struct request *r, struct pki_token *code,
                       uint8_t *hash);
/* Replies with {"name","code","enrolled","expires_ms"}. @enrolled: a device of
 * this name delivers already. */
void admin_device_reply_code(struct request *r, const char *name,
                             const struct pki_token *code, uint64_t expires_ms,
                             bool enrolled);
/* Proposes r->command, which is about @what, and replies with {}. */
void admin_device_propose(struct request *r, const char *what);

/* Changes the defaults of the group @name without undoing another change. New
 * @terms (device_terms_put) create the group if necessary; @offer is as for
 * device_offers_put. Either may be NULL. It sends no reply. */
int admin_device_group_change(struct request *r, const char *name,
                              const char *terms,
                              const struct device_offer *offer,
                              struct err *err);

#endif
