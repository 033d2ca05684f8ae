/* device_terms.h: the terms on which a device is enrolled.
 *
 * The terms say where a device may write, whether it may read, and for whom it
 * seals. An operator gives them for one device, or as the defaults of a group.
 * They become the device's IAM policy and its settings.
 *
 * Threads: workers.
 */
#ifndef GODWIT_GATEWAY_DEVICE_TERMS_H
#define GODWIT_GATEWAY_DEVICE_TERMS_H

#include <stdbool.h>
#include <stddef.h>

#include "base/buf.h"
#include "meta/tables/devices/command_device.h"

struct command_device;
struct err;
struct json_node;
struct json_tree;
struct json_writer;
struct meta_device;
struct meta_device_group;
struct store;

/* The fields point into the JSON tree that they were taken from. */
struct device_terms {
    const char *bucket, *prefix, *seal;
    const struct json_node *recipients; /* may be NULL */
    bool may_read, names;
    /* It may not delete. Versioning keeps what it overwrites. */
    bool write_only;
};

/* Checks the name of a device or a group. Returns ERR_BAD_INPUT, with a message
 * that begins with @field. */
int device_name_check(const char *field, const char *name, struct err *err);
/* Refuses "." and "..", which only existing devices and groups may have. */
int device_name_check_new(const char *name, struct err *err);

void device_terms_init(struct device_terms *t);
/* Takes one member of a JSON object. Returns ERR_BAD_INPUT if it is unknown or
 * has the wrong type. */
int device_terms_take(struct device_terms *t, const struct json_node *member,
                      struct err *err);
/* Returns false for the members of a group's defaults that hold its offers
 * (device_update.h, device_parcel.h, fleet/rollout.h). */
bool device_terms_has(const char *member);
/* Checks the terms as a whole. ERR_BAD_INPUT, ERR_NO_BUCKET. */
int device_terms_check(struct store *store, const struct device_terms *t,
                       struct err *err);
/* Appends the terms as the JSON object that device_terms_take reads. */
void device_terms_put(const struct device_terms *t, struct buf *out);
/* Returns such an object for a device with this IAM policy and these settings.
 * The caller frees it. */
char *device_terms_of(const char *iam, const char *settings);

/* Applies @patch (base/json/json_merge.h) to the terms @old. @out points into
 * *@tree, which the caller frees, also after a failure. */
int device_terms_merge(const char *old, const struct json_node *patch,
                       struct json_tree **tree, struct device_terms *out,
                       struct err *err);

/* Returns the string @name of the device's settings, or "" if there is none.
 * The caller frees it. */
char *device_setting(const struct meta_device *d, const char *name);
bool device_setting_is(const struct meta_device *d, const char *name,
                       const char *text);
/* Writes a @member of a stored document with its bytes unchanged. */
void device_copy_member(struct json_writer *w, const struct json_node *member);

/* What the catalogue keeps of a device. Both texts end in a NUL. */
struct device_row {
    struct buf iam, settings;
};
void device_row_free(struct device_row *row);
/* Writes the IAM policy that follows from the settings of @row. It includes the
 * former places of a device that changes hands (fleet/handover.h). */
void device_row_derive_rights(struct device_row *row, bool may_read);
[[nodiscard]] bool device_may_read(const char *iam);

/* Fills the zeroed @out. @group is "" for none. @signed_policy, the member
 * "policy" of the device's present settings, may be NULL. Returns ERR_BAD_INPUT
 * if the settings would be too long. */
int device_row_make(struct store *store, const struct device_terms *t,
                    const char *group, const struct json_node *signed_policy,
                    struct device_row *out, struct err *err);
/* The same by the defaults of @g. The device's prefix is the group's, followed
 * by @name and '/'. If the group seals names, the server cannot compute that
 * prefix, and @sealed must be its sealed form; otherwise @sealed must be "".
 * Returns ERR_BAD_INPUT if @sealed is no folder of the group, or is another
 * device's. */
int device_row_of_group(struct store *store, const struct meta_device_group *g,
                        const char *name, const char *sealed,
                        const struct json_node *signed_policy,
                        struct device_row *out, struct err *err);

bool device_group_seals_names(const struct meta_device_group *g);
#define DEVICE_GROUP_NEEDS_NAMES                                         \
    "the group seals the names of objects, so its enrolment codes need " \
    "the key: give godwit edge enroll the option --names"

/* Makes the command that replaces @old, which is NULL for a new device, by @d.
 * The catalogue answers ERR_PRECONDITION if the device has changed since @old
 * was read, and ERR_NOT_FOUND if it was removed. */
void device_row_command(const struct meta_device *old,
                        const struct command_device *d, uint64_t time_ms,
                        struct buf *out);

#endif
