/* server_log.h: delivers S3's server access logs to their target buckets.
 *
 * A bucket with PutBucketLogging has a line for each request to it that was
 * answered, in the format of AWS (gateway/s3/access_line.h). They are gathered
 * here by bucket and put into the target bucket every --log-interval, or when
 * SERVER_LOG_BYTES are there:
 *
 *     PREFIX YYYY-mm-DD-HH-MM-SS-<16 hex digits>
 *     PREFIX owner/region/bucket/YYYY/MM/DD/ ...  (PartitionedPrefix)
 *
 * As on AWS this is no proof: a crash loses what was not delivered, and what
 * finds no room is dropped and counted. The audit log (audit.h) is for that.
 * The owner of both buckets must be one.
 *
 * Source: AWS S3 User Guide, "Logging requests with server access logging".
 * Threads: any; one of its own delivers.
 */
#ifndef GODWIT_STORE_SERVER_LOG_H
#define GODWIT_STORE_SERVER_LOG_H

#include <stddef.h>

struct store;
struct s3_logging;
struct server_logs;

#define SERVER_LOG_BYTES ((size_t)1 << 20)      /* of one object, about */
#define SERVER_LOG_ROOM_BYTES ((size_t)8 << 20) /* of all not delivered */
#define SERVER_LOGS_MAX 256 /* buckets that have some at one time */

struct server_logs *server_logs_new(struct store *store);
void server_logs_free(struct server_logs *l); /* accepts NULL */

/* Adds one line, including its newline, to the log of @bucket. @owner is the
 * bucket's owner and @to its logging configuration. Does not block. */
void server_logs_add(struct server_logs *l, const char *bucket,
                     const char *owner, const struct s3_logging *to,
                     const void *line, size_t len);

#endif
