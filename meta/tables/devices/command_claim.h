/* command_claim.h: commands on claims to the names of devices.
 *
 * A machine that has a group's code and asks for the name of a known device,
 * as one does after it was reflashed, leaves a claim. A claim gives no rights.
 * Its approval enrols the device anew with the claim's key, and keeps all of
 * the device's settings.
 *
 * A claim is open while all of these hold:
 * 1. its code is still that of its group;
 * 2. the device is still the one that was claimed, and has not enrolled anew;
 * 3. no device has its key;
 * 4. it was repeated within META_CLAIM_LAPSE_MS.
 *
 * Threads: any.
 */
#ifndef GODWIT_META_COMMAND_CLAIM_H
#define GODWIT_META_COMMAND_CLAIM_H

#include "meta/command/command.h"

/* An agent asks every few minutes, and is recorded once an hour. */
constexpr uint64_t META_CLAIM_REPEAT_MS = 3'600'000;
constexpr uint64_t META_CLAIM_LAPSE_MS = 24 * META_CLAIM_REPEAT_MS;
/* Both limits are for one code, so a leaked code hinders no other group. No
 * claim displaces another, which an operator may be about to approve. */
constexpr uint64_t META_CLAIMS_PER_CODE_MAX = 1000; /* a page of devices */
constexpr uint64_t META_CLAIMS_PER_NAME_MAX = 4;    /* a few failed attempts */
#define META_CLAIM_ADDRESS_MAX 45                   /* IPv6 as text */

/* The claims c that are open at the time ?1, with their devices d, the groups g
 * of their codes, and the devices' reports r. ?2 is META_CLAIM_LAPSE_MS. */
#define SQL_OPEN_CLAIMS                                               \
    "device_claim c CROSS JOIN device d ON d.name = c.name"           \
    " AND d.number = c.number AND d.created = c.created"              \
    " CROSS JOIN device_group g ON g.code = c.code"                   \
    " LEFT JOIN device_report r ON r.number = d.number"               \
    " WHERE c.asked + ?2 > ?1 AND NOT EXISTS (SELECT 1 FROM device o" \
    " WHERE o.fingerprint = c.fingerprint AND o.fingerprint IS NOT NULL)"
/* The device has reported since the claim began, so two machines exist. */
#define SQL_CLAIM_IS_CONTESTED "(d.state = 1 AND ifnull(r.seen, 0) <> c.seen)"

/* Opens or repeats a claim. The code need not have a use left, and loses none.
 * The command fails with:
 * - ERR_NOT_FOUND if the code or the device is unknown;
 * - ERR_TIMEOUT if the code has expired;
 * - ERR_EXISTS if a device has the public key;
 * - ERR_LIMIT if the code has too many open claims. */
struct command_device_claim {
    struct command_bytes name, address;
    const uint8_t *code_hash, *fingerprint;
    uint64_t time_ms;
};
FIELD_LIST(device_claim, FIELD_TEXT(name, 1, META_DEVICE_MAX),
           FIELD_TEXT(address, 0, META_CLAIM_ADDRESS_MAX),
           FIELD_DIGEST(code_hash, META_CODE_HASH),
           FIELD_DIGEST(fingerprint, META_FINGERPRINT), FIELD_TIME(time_ms))

/* Approves a claim, and answers as DEVICE_ENROLL does. Fails with ERR_NOT_FOUND
 * if the claim is not open, and with ERR_PRECONDITION if it is contested. */
struct command_device_approve {
    struct command_bytes name;
    const uint8_t *fingerprint;
    uint64_t time_ms;
};
FIELD_LIST(device_approve,
           FIELD_TEXT(name, 1, META_DEVICE_MAX, .role = AS_NAME),
           FIELD_DIGEST(fingerprint, META_FINGERPRINT), FIELD_TIME(time_ms))

#endif
