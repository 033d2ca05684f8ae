/* meta_device.h: reads devices and the record of what each has delivered.
 *
 * Threads: any. The *_local functions read the local, possibly stale copy and
 * do not wait for other servers.
 */
#ifndef GODWIT_META_META_DEVICE_H
#define GODWIT_META_META_DEVICE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "meta/command/command.h"
#include "meta/command/values.h"

struct err;
struct meta;
struct meta_bucket;

struct meta_device {
    char name[META_DEVICE_MAX + 1];
    uint64_t number; /* 0: never enrolled */
    enum meta_device_state state;
    uint64_t created_ms, enrolled_ms;
    uint64_t code_expires_ms; /* when its enrolment code expires, or 0 */
    uint8_t fingerprint[META_FINGERPRINT]; /* of its public key */
    char *policy;                          /* an IAM document, NUL-terminated */
    size_t policy_len;
    /* The device's settings, as JSON. Both @settings and @report are
     * NUL-terminated. */
    char *settings;
    size_t settings_len;
    char *report;     /* NULL until the device first reports */
    uint64_t seen_ms; /* time of the last report, or 0 */
    /* A device numbers the objects that it sends. Every object with a sequence
     * number below @floor has been delivered, or will never be sent. */
    uint64_t floor;
};

/* meta_device_get gets a device by name. meta_device_local gets a device by
 * number, from the local copy. Both return ERR_NOT_FOUND if there is no such
 * device. */
int meta_device_get(struct meta *m, const char *name, struct meta_device *out,
                    struct err *err);
int meta_device_local(struct meta *m, uint64_t number, struct meta_device *out,
                      struct err *err);
void meta_device_free(struct meta_device *d);
/* Gets the device with this public key, or returns ERR_NOT_FOUND. */
int meta_device_by_key(struct meta *m,
                       const uint8_t fingerprint[META_FINGERPRINT],
                       struct meta_device *out, struct err *err);
/* Gets the expiry time of the pending enrolment code with this hash. Returns
 * ERR_NOT_FOUND if no device has that code, or if the code was already used. */
int meta_device_code(struct meta *m, const uint8_t code_hash[META_CODE_HASH],
                     uint64_t *expires_ms, struct err *err);
/* Gets the device that has this code, or returns ERR_NOT_FOUND. */
int meta_device_by_code(struct meta *m, const uint8_t code_hash[META_CODE_HASH],
                        struct meta_device *out, struct err *err);
/* Sets *@found to whether a device other than @name has @text in its IAM
 * policy. It reads all devices. */
int meta_device_other_has(struct meta *m, const char *name, const char *text,
                          bool *found, struct err *err);

struct meta_device_place {
    const char *name, *bucket, *prefix;
    /* Unless this is NULL, devices with the prefix PARENT NAME/ do not count.
     */
    const char *parent;
    /* Unless this is 0, only devices with a code or a higher number count, and
     * no others are read. Only these can have got their places since. */
    uint64_t after;
};

/* Gives a device other than p->name that is not revoked or has a new code, and
 * whose prefix overlaps that of @p, or returns ERR_NOT_FOUND. */
[[nodiscard]] int meta_device_sharing(struct meta *m,
                                      const struct meta_device_place *p,
                                      char out[META_DEVICE_MAX + 1],
                                      struct err *err);
[[nodiscard]] int meta_device_last_number(struct meta *m, uint64_t *out,
                                          struct err *err);
/* Lists up to @max devices in name order. The list starts after the name
 * @after, or at the first device if @after is "". Free each element, then the
 * array. */
int meta_devices(struct meta *m, const char *after, size_t max,
                 struct meta_device **out, size_t *count, struct err *err);

/* Like meta_devices, but reads the local, possibly stale copy. */
int meta_devices_local(struct meta *m, const char *after, size_t max,
                       struct meta_device **out, size_t *count,
                       struct err *err);

/* A group of devices (meta/tables/devices/command_device.h). */
struct meta_device_group {
    char name[META_DEVICE_MAX + 1];
    /* @defaults holds the settings for the group's new devices. @policy applies
     * to every device in the group that has no policy of its own, and is ""
     * until a policy is set. Both are JSON. */
    char *defaults, *policy;
    /* The time at which the group's enrolment code expires, or 0 if the group
     * never had a code. */
    uint64_t code_expires_ms;
    uint64_t code_uses; /* how many more devices the code may enrol */
};
/* These functions get a group of devices, by its name or by the hash of its
 * enrolment code. They return ERR_NOT_FOUND if there is no such group. */
int meta_device_group_get(struct meta *m, const char *name,
                          struct meta_device_group *out, struct err *err);
[[nodiscard]] int meta_device_group_local(struct meta *m, const char *name,
                                          struct meta_device_group *out,
                                          struct err *err);
int meta_device_group_by_code(struct meta *m,
                              const uint8_t code_hash[META_CODE_HASH],
                              struct meta_device_group *out, struct err *err);
/* Lists all groups in name order. Free each element, then the array. */
int meta_device_groups(struct meta *m, struct meta_device_group **out,
                       size_t *count, struct err *err);
[[nodiscard]] int meta_device_groups_local(struct meta *m,
                                           struct meta_device_group **out,
                                           size_t *count, struct err *err);
void meta_device_group_free(struct meta_device_group *g);

/* Totals over all enrolled devices, from the local copy. */
struct meta_fleet {
    uint64_t devices;
    uint64_t silent;                         /* no report since @since_ms */
    uint64_t backlog_objects, backlog_bytes; /* from their last reports */
    uint64_t shed_objects, rejected_objects, damaged_objects; /* likewise */
};
int meta_fleet_local(struct meta *m, uint64_t since_ms, struct meta_fleet *out,
                     struct err *err);

/* Narrows the times @ms to those from which a restore may have lost readings
 * below @prefix (meta/restore/undone.h), or returns ERR_NOT_FOUND. */
int meta_undone(struct meta *m, const char *bucket, const char *prefix,
                uint64_t ms[2], struct err *err);

/* Returns the device's "floor", which is the lowest sequence number that the
 * device may still send. @number identifies the device, and @told is the floor
 * that the caller already knows.
 *
 * Each partition stores its own floor for the device. These floors can differ,
 * because a write by the device updates only the partition that holds the
 * object's key. The function therefore reads the local copy of every partition,
 * and returns the highest of those floors and @told. If there is only one
 * partition, it just returns @told. */
uint64_t meta_device_floor(struct meta *m, uint64_t number, uint64_t told);

/* Checks whether a device's write (@delivery) to this key was already applied,
 * and sets *@yes accordingly. Use this function to recognize a retry if its
 * command cannot simply be proposed again. For example, a multipart upload no
 * longer exists once it has been completed. Returns ERR_MISMATCH if the earlier
 * delivery had a different fingerprint (@delivery->mark). */
int meta_delivered(struct meta *m, const char *bucket, const char *key,
                   const struct command_more *delivery, bool *yes,
                   struct err *err);

/* Returns true if a device that overwrites an object in @b destroys nothing. */
bool meta_device_history_is_kept(const struct meta_bucket *b);

#endif
