/* command_device.h: commands for groups of devices, and for changing a device
 * or a group conditionally.
 *
 * A group holds the default settings for its new devices, and a policy for all
 * its devices that have none of their own. It can also have one enrolment code,
 * with which a limited number of devices can enrol. The catalogue does not
 * interpret the defaults or the policy. The name of a device's group is stored
 * in the device's settings.
 *
 * Threads: any.
 */
#ifndef GODWIT_META_COMMAND_DEVICE_H
#define GODWIT_META_COMMAND_DEVICE_H

#include <stdint.h>

#include "meta/command/command.h"

struct buf;

/* Computes one digest over two texts, such as a device's policy and its
 * settings. A conditional command carries the digest of the values that the
 * proposer read, and fails if the stored values have a different digest. */
void command_device_digest(const void *first, size_t first_len,
                           const void *second, size_t second_len,
                           uint8_t out[META_FINGERPRINT]);

/* The arguments of command_device_put. */
struct command_device {
    const char *name, *policy, *settings;
    /* The hash of a new enrolment code, or NULL to keep the current code. */
    const uint8_t *code_hash;
    uint64_t expires_ms;
};

/* Like command_device_put, but only if the device still has @old_policy and
 * @old_settings. Fails with ERR_PRECONDITION if the policy or the settings have
 * changed, and with ERR_NOT_FOUND if there is no such device. */
void command_device_put_if(struct buf *out, const struct command_device *d,
                           const char *old_policy, const char *old_settings,
                           uint64_t time_ms);

/* New values for a group of devices. A NULL field keeps the current value. */
struct command_device_group {
    const char *name;
    const char *defaults, *policy; /* at most META_DEVICE_SETTINGS_MAX bytes */
    /* The hash of a new enrolment code, of META_CODE_HASH bytes. The code
     * expires at @expires_ms, and can enrol @uses devices. */
    const uint8_t *code_hash;
    uint64_t expires_ms;
    uint32_t uses;
};

/* Creates or changes a group of devices. Fails with ERR_NOT_FOUND if the group
 * does not exist and cannot be created because @g has no defaults. Fails with
 * ERR_EXISTS if a group already has the same enrolment code. */
void command_device_group_put(struct buf *out,
                              const struct command_device_group *g,
                              uint64_t time_ms);
/* Like command_device_group_put, but only if the group's defaults still equal
 * @old_defaults. Fails with ERR_PRECONDITION if they have changed, and with
 * ERR_NOT_FOUND if there is no such group. */
void command_device_group_if(struct buf *out,
                             const struct command_device_group *g,
                             const char *old_defaults, uint64_t time_ms);
/* Removes a group and its enrolment code, but keeps its devices. Fails with
 * ERR_NOT_FOUND. */
void command_device_group_remove(struct buf *out, const char *name,
                                 uint64_t time_ms);

/* Creates a device and enrols it with a group's enrolment code. This consumes
 * one use of the code. The answer's @body is the device's number. The command
 * fails with:
 * - ERR_NOT_FOUND if the code is unknown;
 * - ERR_TIMEOUT if the code has expired;
 * - ERR_LIMIT if the code is used up;
 * - ERR_EXISTS if another device has the same public key;
 * - ERR_PRECONDITION if another device has the same name. */
void command_device_join(struct buf *out, const char *name, const char *policy,
                         const char *settings,
                         const uint8_t code_hash[META_CODE_HASH],
                         const uint8_t fingerprint[META_FINGERPRINT],
                         uint64_t time_ms);

#endif
