/* device_prefix.h: keeps two devices from replacing each other's objects, and a
 * device's name from leading into the prefix of another group.
 *
 * Threads: workers.
 */
#ifndef GODWIT_GATEWAY_DEVICE_PREFIX_H
#define GODWIT_GATEWAY_DEVICE_PREFIX_H

struct err;
struct meta_device;
struct request;
struct store;

/* Returns ERR_BAD_INPUT if the device @name, with these @settings, could write
 * to keys of another device that is not revoked, in a bucket without
 * versioning; or if its name leads into another group's prefix. */
[[nodiscard]] int device_prefix_validate(struct store *store, const char *name,
                                         const char *settings, struct err *err);
/* Validates again once the device is stored, because another request may have
 * taken an overlapping prefix meanwhile. Of two such, at least the later one
 * fails here. It then gives the device the place that it had @before, or
 * revokes it if that is NULL. */
[[nodiscard]] int device_prefix_confirm(struct request *r, const char *name,
                                        const char *settings,
                                        const struct meta_device *before,
                                        struct err *err);

struct device_group_place {
    const char *group, *bucket, *prefix;
};

/* For a group's new place. Returns ERR_BAD_INPUT if the name of another group's
 * device, which is not revoked, leads into it. */
[[nodiscard]] int device_prefix_validate_group(
    struct store *store, const struct device_group_place *p, struct err *err);

#endif
