/* policy_units.h: lets a device's policy have sizes and durations as options
 * take them, such as "64MB" or "1h30m".
 *
 * Agents of every release read only the short forms of base/text.h, so a policy
 * is converted to these before it is checked and stored.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_FLEET_POLICY_UNITS_H
#define GODWIT_FLEET_POLICY_UNITS_H

struct buf;
struct err;

/* Converts the values of the policy or merge patch @document in place, and
 * keeps every other byte. Returns ERR_BAD_INPUT for invalid JSON or an
 * ambiguous value. */
int policy_units_shorten(struct buf *document, struct err *err);

/* Returns ERR_BAD_INPUT if @document says "6m" of how long data is kept, unless
 * the stored document @present says so too. Either may be NULL. All other
 * mistakes are left to the policy's reader. */
[[nodiscard]] int policy_units_validate_new(const char *document,
                                            const char *present,
                                            struct err *err);

#endif
