/* command_device.h: the commands for groups of devices, and conditional
 * changes.
 *
 * A group holds the defaults for its new devices, their policy, and at most one
 * enrolment code, which serves a limited number of devices. The catalogue does
 * not interpret the defaults or the policy. A device names its group in its
 * settings.
 *
 * Threads: any.
 */
#ifndef GODWIT_META_COMMAND_DEVICE_H
#define GODWIT_META_COMMAND_DEVICE_H

#include <stdint.h>

#include "meta/command/command.h"

struct buf;

/* Computes the digest of two texts. A conditional command carries the digest of
 * the values that its sender read, and fails if they have changed. */
void command_device_digest(const void *first, size_t first_len,
                           const void *second, size_t second_len,
                           uint8_t out[META_FINGERPRINT]);

/* The arguments of command_device_put. */
struct command_device {
    const char *name, *policy, *settings;
    const uint8_t *code_hash; /* NULL keeps the present code */
    uint64_t expires_ms;
};

/* Like command_device_put, but only if the device still has @old_policy and
 * @old_settings. Fails with ERR_PRECONDITION if they have changed, and with
 * ERR_NOT_FOUND if there is no such device. */
void command_device_put_if(struct buf *out, const struct command_device *d,
                           const char *old_policy, const char *old_settings,
                           uint64_t time_ms);

/* A NULL field keeps the group's present value. */
struct command_device_group {
    const char *name;
    const char *defaults, *policy; /* at most META_DEVICE_SETTINGS_MAX bytes */
    /* The hash of a new enrolment code (META_CODE_HASH bytes), followed by when
     * the code expires and how many devices it may enrol. */
    const uint8_t *code_hash;
    uint64_t expires_ms;
    uint32_t uses;
};

/* Creates or changes a group. Fails with ERR_NOT_FOUND if it is new and has no
 * defaults; with ERR_EXISTS if a group already has this code. */
void command_device_group_put(struct buf *out,
                              const struct command_device_group *g,
                              uint64_t time_ms);
/* The same, but only if the group still has @old_defaults. Fails with
 * ERR_PRECONDITION if they have changed, and with ERR_NOT_FOUND if there is no
 * such group. */
void command_device_group_if(struct buf *out,
                             const struct command_device_group *g,
                             const char *old_defaults, uint64_t time_ms);
/* Removes a group and its enrolment code, but keeps its devices. Fails with
 * ERR_NOT_FOUND. */
void command_device_group_remove(struct buf *out, const char *name,
                                 uint64_t time_ms);

/* Creates a device and enrols it, which takes one use of a group's code. The
 * answer's body is the device's number. Fails with ERR_NOT_FOUND if the code is
 * unknown; with ERR_TIMEOUT if it expired; with ERR_LIMIT if it is used up;
 * with ERR_EXISTS if another device has the key; with ERR_PRECONDITION if
 * another device has the name. */
void command_device_join(struct buf *out, const char *name, const char *policy,
                         const char *settings,
                         const uint8_t code_hash[META_CODE_HASH],
                         const uint8_t fingerprint[META_FINGERPRINT],
                         uint64_t time_ms);

#endif
