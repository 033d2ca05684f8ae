/* upload_end.h: when an unfinished multipart upload is aborted. The date that
 * an upload announces, and the jobs that abort it, all go by this function.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_STORE_UPLOAD_END_H
#define GODWIT_STORE_UPLOAD_END_H

#include <stdbool.h>
#include <stdint.h>

struct s3_lifecycle;
struct s3_lifecycle_rule;

struct upload_end {
    uint64_t at_ms; /* by the rule or by --upload-expiry, whichever is first */
    const struct s3_lifecycle_rule *rule; /* NULL if none selects the upload */
};

/* @rules may be NULL. @expiry_ms is the option --upload-expiry. */
struct upload_end upload_end_of(const struct s3_lifecycle *rules,
                                uint64_t expiry_ms, const char *key,
                                uint64_t begun_ms);

/* Returns true if one of @rules aborts uploads. */
bool upload_end_has_rule(const struct s3_lifecycle *rules);
/* Returns a rule that gives uploads more days than @expiry_ms, or NULL. */
const struct s3_lifecycle_rule *upload_end_rule_too_long(
    const struct s3_lifecycle *rules, uint64_t expiry_ms);

#endif
