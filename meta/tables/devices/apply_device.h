/* apply_device.h: what the commands that enrol a device share.
 *
 * Threads: the apply thread.
 */
#ifndef GODWIT_META_APPLY_DEVICE_H
#define GODWIT_META_APPLY_DEVICE_H

#include "meta/command/command.h"

struct step;

/* Ends the number @old of the device @name, and gives it a new one for the key
 * @fingerprint, which no device may have. The answer gets both numbers. */
[[nodiscard]] int device_enrol_anew(struct step *s, struct command_bytes name,
                                    uint64_t old, const uint8_t *fingerprint);

#endif
