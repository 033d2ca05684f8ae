/* pattern_warnings.h: finds prefixes in devices' settings that look like
 * patterns or paths, but are taken literally.
 *
 * Pure functions; those that warn append lines. Threads: any.
 */
#ifndef GODWIT_GATEWAY_PATTERN_WARNINGS_H
#define GODWIT_GATEWAY_PATTERN_WARNINGS_H

struct buf;
struct err;
struct json_node;

void pattern_warnings_prefix(const char *field, const char *prefix,
                             struct buf *lines);

/* Returns ERR_BAD_INPUT, with the right spelling, if the prefix of a gather or
 * keep rule in @policy, which may be a patch, cannot match. @settings are those
 * of a device that is to follow it, or NULL. */
[[nodiscard]] int pattern_warnings_validate(const struct json_node *policy,
                                            const struct json_node *settings,
                                            struct err *err);
/* Warns of keep rules that may be meant, but seldom are. Without a device, its
 * @name is "" and its @settings are NULL. */
void pattern_warnings_keep(const struct json_node *policy, const char *name,
                           const struct json_node *settings, struct buf *lines);

#endif
