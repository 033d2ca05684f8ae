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
struct meta_device;
struct meta_device_group;
struct pki_token;
struct request;
struct store;

#define ADMIN_MERGE_ALONE "merge: cannot be combined with other settings"

/* Like admin_show_error, and a limit counts as invalid input. */
int admin_device_error(struct request *r, int rc, const struct err *err);
/* These look up a device or a group. @name is NULL if the request has none. */
int admin_device_find(struct request *r, const char *name,
                      struct meta_device *out, struct err *err);
int admin_device_group_find(struct request *r, const char *name,
                            struct meta_device_group *out, struct err *err);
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

/* Returns ERR_LIMIT unless a group can have these @defaults. */
[[nodiscard]] int admin_device_group_validate_size(const struct buf *defaults,
                                                   struct err *err);
/* Replaces the defaults @old of the group @name, or creates it if @old is NULL.
 * Returns ERR_PRECONDITION if the group has changed since @old was read. */
int admin_device_group_replace(struct request *r, const char *name,
                               const char *old, const struct buf *defaults,
                               struct err *err);

#endif
