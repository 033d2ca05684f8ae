/* upload_end.h: when an unfinished multipart upload is aborted. The date that
 * an upload announces, and the jobs that abort it, all go by this function.
 *
 * Threads: any; upload_end_is_ruled may block.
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
    uint64_t at_ms; /* by the rule, or without one by --upload-expiry */
    const struct s3_lifecycle_rule *rule; /* NULL if none selects the upload */
};

/* @rules may be NULL. @expiry_ms is the option --upload-expiry. */
struct upload_end upload_end_of(const struct s3_lifecycle *rules,
                                uint64_t expiry_ms, const char *key,
                                uint64_t begun_ms);

/* Returns true if one of @rules aborts uploads. */
bool upload_end_has_rule(const struct s3_lifecycle *rules);
/* Sets *@is to whether a rule of its bucket selects @upload, so that
 * --upload-expiry does not apply to it. */
[[nodiscard]] int upload_end_is_ruled(struct store *store,
                                      const struct meta_upload *upload,
                                      bool *is, struct err *err);

#endif
