/* admin_devices.h: what the admin operations on devices and their groups share.
 *
 * Threads: workers.
 */
#ifndef GODWIT_GATEWAY_ADMIN_DEVICES_H
#define GODWIT_GATEWAY_ADMIN_DEVICES_H

#include <stdbool.h>
#include <stdint.h>

struct buf;
struct err;
struct json_writer;
struct meta_claims;
struct meta_device;
struct meta_device_group;
struct pki_token;
struct request;
struct store;

#define ADMIN_MERGE_ALONE "merge: cannot be combined with other settings"

/* Like admin_show_error, but it also gives the reason of ERR_DENIED, and a
 * limit counts as invalid input. */
int admin_device_error(struct request *r, int rc, const struct err *err);
/* These look up a device or a group on which the caller has the request's
 * right. They return ERR_DENIED if it may only see that, and ERR_NOT_FOUND if
 * it may not. @name is NULL if the request has none. */
int admin_device_find(struct request *r, const char *name,
                      struct meta_device *out, struct err *err);
int admin_device_group_find(struct request *r, const char *name,
                            struct meta_device_group *out, struct err *err);
/* Returns true if the caller has the request's right on @d. */
[[nodiscard]] bool admin_device_is_covered(struct request *r,
                                           const struct meta_device *d);
/* Both return ERR_DENIED if the request's right is limited to groups; the
 * second only if the caller may not read the object. @what begins the message.
 */
[[nodiscard]] int admin_device_require_all(struct request *r, const char *what,
                                           struct err *err);
[[nodiscard]] int admin_device_require_object(struct request *r,
                                              const char *bucket,
                                              const char *key, struct err *err);
/* Draws a new enrolment code, and gives the hash that the catalogue keeps. A
 * code names the CA that the device is to trust, so it returns ERR_PRECONDITION
 * if this server has none. */
int admin_device_code(struct store *store, struct pki_token *code,
                      uint8_t *hash, struct err *err);
/* Writes "name", "code", "enrolled" and "expires_ms". @enrolled: a device of
 * this name delivers already. */
void admin_device_code_json(struct json_writer *w, const char *name,
                            const struct pki_token *code, uint64_t expires_ms,
                            bool enrolled);

/* Writes the member "waiting" of a device that has these @claims. */
void admin_device_claims_json(struct request *r, struct meta_claims claims);

/* Returns ERR_LIMIT unless a group can have these @defaults. */
[[nodiscard]] int admin_device_group_validate_size(const struct buf *defaults,
                                                   struct err *err);
/* Replaces the defaults @old of the group @name, or creates it if @old is NULL.
 * Returns ERR_PRECONDITION if the group has changed since @old was read. */
int admin_device_group_replace(struct request *r, const char *name,
                               const char *old, const struct buf *defaults,
                               struct err *err);

#endif
