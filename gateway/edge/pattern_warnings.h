/* pattern_warnings.h: warns of devices' settings that look like patterns, but
 * are taken literally.
 *
 * Pure functions, which append lines. Threads: any.
 */
#ifndef GODWIT_GATEWAY_PATTERN_WARNINGS_H
#define GODWIT_GATEWAY_PATTERN_WARNINGS_H

struct buf;
struct json_node;

void pattern_warnings_prefix(const char *field, const char *prefix,
                             struct buf *lines);
/* Checks the gather and redact rules of a device's @policy, or of a patch. */
void pattern_warnings_policy(const struct json_node *policy, struct buf *lines);

#endif
