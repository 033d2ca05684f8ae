/* upload_end.h: when an unfinished multipart upload is aborted. The date that
 * an upload announces, and the jobs that abort it, all go by these functions.
 *
 * Threads: any; upload_end_by_expiry may block.
 */
#ifndef GODWIT_STORE_UPLOAD_END_H
#define GODWIT_STORE_UPLOAD_END_H

#include <stdbool.h>
#include <stdint.h>

struct err;
struct meta_upload;
struct s3_lifecycle;
struct s3_lifecycle_rule;
struct store;

struct upload_end {
    uint64_t at_ms; /* by the rule, counted from the upload's creation */
    const struct s3_lifecycle_rule *rule; /* NULL if none selects the upload */
};

/* @rules may be NULL. */
struct upload_end upload_end_of(const struct s3_lifecycle *rules,
                                const char *key, uint64_t begun_ms);

/* Returns true if one of @rules aborts uploads. */
bool upload_end_has_rule(const struct s3_lifecycle *rules);
/* Sets *@at_ms to when --upload-expiry ends @upload, counted from its last
 * part. That is UINT64_MAX if a rule of its bucket selects it, or after an
 * error. */
[[nodiscard]] int upload_end_by_expiry(struct store *store,
                                       const struct meta_upload *upload,
                                       uint64_t *at_ms, struct err *err);

#endif
