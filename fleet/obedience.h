/* obedience.h: whether a device follows the policy that the store has for it.
 *
 * A version alone does not tell, because a restored store has forgotten which
 * ones it gave out. So a device also reports a mark of the signed document.
 * Agents of release 0.3.0 and older report only the version.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_FLEET_OBEDIENCE_H
#define GODWIT_FLEET_OBEDIENCE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct json_node;

#define OBEDIENCE_MARK_BYTES 16 /* of a SHA-256; every report carries them */
#define OBEDIENCE_MARK_TEXT (2 * OBEDIENCE_MARK_BYTES + 1)

enum obedience {
    OBEDIENCE_CURRENT,
    OBEDIENCE_BEHIND,  /* it will take the store's policy */
    OBEDIENCE_FOREIGN, /* it will not: its own has the same version or more */
};

/* Writes the mark of @text in hex, and returns @out. */
const char *obedience_mark(const char *text, char out[OBEDIENCE_MARK_TEXT]);

/* @policy is that member of the device's settings. Both may be NULL. */
enum obedience obedience_of(const struct json_node *policy,
                            const struct json_node *report);

/* Returns a version above those of @policy and @report, and at least @least. */
uint64_t obedience_next_version(const struct json_node *policy,
                                const struct json_node *report, uint64_t least);

#endif
