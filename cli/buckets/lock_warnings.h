/* lock_warnings.h: what a command says before it changes what is kept.
 *
 * Each function appends whole lines to @lines. Threads: one.
 */
#ifndef GODWIT_CLI_LOCK_WARNINGS_H
#define GODWIT_CLI_LOCK_WARNINGS_H

struct buf;
struct s3_client;
struct store_policy;

/* Names the holds and minimums of @bucket that end with the policy @new, which
 * is NULL for none. */
void lock_warnings_ended(struct s3_client *c, const char *bucket,
                         const struct store_policy *new, struct buf *lines);
/* Says if @new enables Object Lock. */
void lock_warnings_enabled(struct s3_client *c, const struct store_policy *new,
                           struct buf *lines);
/* Says if a rule of @new erases, which ends the whole store's history. */
void lock_warnings_erasing(const struct store_policy *new, struct buf *lines);
/* Says if the residency of @new leaves ways out open. */
void lock_warnings_residency(const struct store_policy *new, struct buf *lines);
/* Says if @new has locks, and its bucket's link cannot replicate them. */
void lock_warnings_link(struct s3_client *c, const struct store_policy *new,
                        struct buf *lines);
/* Says if @bucket of @remote is not known to have Object Lock. */
void lock_warnings_destination(struct s3_client *c, const char *remote,
                               const char *bucket, struct buf *lines);
/* Prints @lines as warnings, and frees them. */
void lock_warnings_print(struct buf *lines);

#endif
