/* command_device.h: commands on devices and their groups.
 *
 * A device is identified by its public key. Each enrolment gives it a new
 * number, because its sequence numbers then restart at 1.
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

struct command_device {
    struct command_bytes name, policy, settings;
    /* The hash of a new enrolment code, or NULL to keep the current code. */
    const uint8_t *code_hash;
    uint64_t expires_ms;
};
FIELD_LIST(device, FIELD_TEXT(name, 1, META_DEVICE_MAX, .role = AS_NAME),
           FIELD_BLOB(policy, 0, META_USER_POLICY_MAX, .role = AS_VALUE),
           FIELD_BLOB(settings, 0, META_DEVICE_SETTINGS_MAX,
                      .role = AS_SETTINGS),
           FIELD_DIGEST(code_hash, META_CODE_HASH, .optional = true),
           FIELD_U64(expires_ms, FIELD_ANY))

/* Creates a device, or replaces its IAM policy and settings. @code_hash is the
 * hash of a new enrolment code, with which the device can enrol (or enrol
 * again) until @expires_ms. If @code_hash is NULL, any pending code stays
 * valid. The device's state does not change until the device enrols. Fails with
 * ERR_EXISTS if another device has the same code. */
struct command_device_put {
    struct command_device device;
    uint64_t time_ms;
};
FIELD_LIST(device_put, FIELD_STRUCT(device, device), FIELD_TIME(time_ms))

/* Enrols a device, and returns its new number in the answer's @body. Fails with
 * ERR_NOT_FOUND if the code is unknown or already used; with ERR_TIMEOUT if the
 * code has expired; with ERR_EXISTS if another device has the same public key.
 *
 * Enrolling, revoking or removing a device invalidates its previous number. The
 * commands for these three actions return the invalidated number in the
 * answer's @version, or 0 if the device had no number. */
struct command_device_enroll {
    const uint8_t *code_hash, *fingerprint;
    uint64_t time_ms;
};
FIELD_LIST(device_enroll, FIELD_DIGEST(code_hash, META_CODE_HASH),
           FIELD_DIGEST(fingerprint, META_FINGERPRINT), FIELD_TIME(time_ms))

/* Replaces a device's public key. Fails with ERR_DENIED if the device is not
 * enrolled or was revoked, and with ERR_EXISTS if another device has the same
 * key. */
struct command_device_key {
    uint64_t number, time_ms;
    const uint8_t *fingerprint;
};
FIELD_LIST(device_key, FIELD_U64(number, 1, UINT64_MAX, .role = AS_DEVICE),
           FIELD_DIGEST(fingerprint, META_FINGERPRINT), FIELD_TIME(time_ms))

/* Denies the device access until it enrols again. Fails with ERR_NOT_FOUND. */
struct command_device_revoke {
    struct command_bytes name;
    uint64_t time_ms;
};
FIELD_LIST(device_revoke, FIELD_TEXT(name, 1, META_DEVICE_MAX, .role = AS_NAME),
           FIELD_TIME(time_ms))

/* Removes a device, but not its delivered objects. Fails with ERR_NOT_FOUND. */
struct command_device_remove {
    struct command_bytes name;
};
FIELD_LIST(device_remove, FIELD_TEXT(name, 1, META_DEVICE_MAX, .role = AS_NAME))

/* Replaces the device's last status report. Fails with ERR_DENIED if the device
 * is not enrolled or was revoked. */
struct command_device_report {
    uint64_t number, time_ms;
    struct command_bytes report;
};
FIELD_LIST(device_report, FIELD_U64(number, 1, UINT64_MAX, .role = AS_DEVICE),
           FIELD_BLOB(report, 0, META_DEVICE_REPORT_MAX), FIELD_TIME(time_ms))

/* Makes one partition refuse further uploads that carry the device number
 * @number, because that number is no longer valid. Only the first partition
 * stores the device records, so propose this command to each of the other
 * partitions. */
struct command_device_end {
    uint64_t number;
};
FIELD_LIST(device_end, FIELD_U64(number, 1, UINT64_MAX, .role = AS_DEVICE))

/* Like DEVICE_PUT, but only if @read is the revision of the device's policy and
 * settings. Fails with ERR_PRECONDITION if the policy or the settings have
 * changed, and with ERR_NOT_FOUND if there is no such device. */
struct command_device_put_if {
    const uint8_t *read;
    struct command_device device;
    uint64_t time_ms;
};
FIELD_LIST(device_put_if, FIELD_DIGEST(read, META_FINGERPRINT),
           FIELD_STRUCT(device, device), FIELD_TIME(time_ms))

/* New values for a group of devices. A NULL field keeps the current value. */
struct command_device_group {
    struct command_bytes name;
    struct command_bytes defaults,
        policy; /* at most META_DEVICE_SETTINGS_MAX bytes */
    /* The hash of a new enrolment code, of META_CODE_HASH bytes. The code
     * expires at @expires_ms, and can enrol @uses devices. */
    const uint8_t *code_hash;
    uint64_t expires_ms;
    uint32_t uses;
};
FIELD_LIST(device_group, FIELD_TEXT(name, 1, META_DEVICE_MAX, .role = AS_NAME),
           FIELD_BLOB(defaults, 0, META_DEVICE_SETTINGS_MAX,
                      .role = AS_SETTINGS),
           FIELD_BLOB(policy, 0, META_DEVICE_SETTINGS_MAX, .role = AS_VALUE),
           FIELD_DIGEST(code_hash, META_CODE_HASH, .optional = true),
           FIELD_U64(expires_ms, FIELD_ANY), FIELD_U32(uses, 0, UINT32_MAX))

/* Creates or changes a group of devices. Fails with ERR_NOT_FOUND if the group
 * does not exist and cannot be created because @group has no defaults. Fails
 * with ERR_EXISTS if a group already has the same enrolment code. */
struct command_device_group_put {
    struct command_device_group group;
    uint64_t time_ms;
};
FIELD_LIST(device_group_put, FIELD_STRUCT(group, device_group),
           FIELD_TIME(time_ms))

/* Like DEVICE_GROUP_PUT, but only if @read is the revision of the group's
 * defaults and an empty text. Fails with ERR_PRECONDITION if they have changed,
 * and with ERR_NOT_FOUND if there is no such group. DEVICE_GROUP_POLICY_IF does
 * the same with the group's policy, and DEVICE_GROUP_BOTH_IF with the revision
 * of its defaults and its policy. */
struct command_device_group_if {
    const uint8_t *read;
    struct command_device_group group;
    uint64_t time_ms;
};
FIELD_LIST(device_group_if, FIELD_DIGEST(read, META_FINGERPRINT),
           FIELD_STRUCT(group, device_group), FIELD_TIME(time_ms))

/* Removes a group and its enrolment code, but keeps its devices. Fails with
 * ERR_NOT_FOUND. */
struct command_device_group_remove {
    struct command_bytes name;
    uint64_t time_ms;
};
FIELD_LIST(device_group_remove,
           FIELD_TEXT(name, 1, META_DEVICE_MAX, .role = AS_NAME),
           FIELD_TIME(time_ms))

/* Creates a device and enrols it with a group's enrolment code. This consumes
 * one use of the code. The answer's @body is the device's number. The command
 * fails with:
 * - ERR_NOT_FOUND if the code is unknown;
 * - ERR_TIMEOUT if the code has expired;
 * - ERR_LIMIT if the code is used up;
 * - ERR_EXISTS if another device has the same public key;
 * - ERR_PRECONDITION if another device has the same name. */
struct command_device_join {
    struct command_bytes name, policy, settings;
    const uint8_t *code_hash, *fingerprint;
    uint64_t time_ms;
};
FIELD_LIST(device_join, FIELD_TEXT(name, 1, META_DEVICE_MAX, .role = AS_NAME),
           FIELD_BLOB(policy, 0, META_USER_POLICY_MAX, .role = AS_VALUE),
           FIELD_BLOB(settings, 0, META_DEVICE_SETTINGS_MAX,
                      .role = AS_SETTINGS),
           FIELD_DIGEST(code_hash, META_CODE_HASH),
           FIELD_DIGEST(fingerprint, META_FINGERPRINT), FIELD_TIME(time_ms))

#endif
