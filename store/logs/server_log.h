/* server_log.h: delivers S3's server access logs to their target buckets.
 *
 * Each request to a bucket with logging enabled produces a line in AWS's format
 * (gateway/s3/access_line.h). Lines are collected for each bucket, and written
 * to its target bucket every --log-interval or as soon as they reach 1 MiB, and
 * earlier while the buffer is crowded. The log objects have these keys:
 *
 *     PREFIX YYYY-mm-DD-HH-MM-SS-<16 hex digits>
 *     PREFIX owner/region/bucket/YYYY/MM/DD/ ...  (PartitionedPrefix)
 *
 * If delivery falls behind, responses are delayed (log_pressure.h). A crash
 * loses undelivered lines, and those for a failing target are dropped and
 * counted when the buffer is full. A logged bucket and its target bucket must
 * have the same owner.
 *
 * Source: AWS S3 User Guide, "Logging requests with server access logging".
 * Threads: any; the job's own thread delivers the logs.
 */
#ifndef GODWIT_STORE_SERVER_LOG_H
#define GODWIT_STORE_SERVER_LOG_H

#include <stddef.h>
#include <stdint.h>

struct store;
struct s3_logging;
struct server_logs;

struct server_logs *server_logs_new(struct store *store);
void server_logs_free(struct server_logs *l); /* accepts NULL */

/* Adds one line, including its newline, to the log of @bucket. @owner is the
 * bucket's owner and @to its logging configuration. Does not block. */
void server_logs_add(struct server_logs *l, const char *bucket,
                     const char *owner, const struct s3_logging *to,
                     const void *line, size_t len);
/* Returns how long to delay the reply to a request that is logged for @bucket.
 */
uint64_t server_logs_delay_ms(struct server_logs *l, const char *bucket);

#endif
