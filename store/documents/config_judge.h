/* config_judge.h: validates the documents of a bucket's configuration.
 *
 * A judge is a pure function that checks a document against AWS's rules and
 * converts it to its stored form.
 *
 * Threads: any.
 */
#ifndef GODWIT_STORE_CONFIG_JUDGE_H
#define GODWIT_STORE_CONFIG_JUDGE_H

#include <stdbool.h>
#include <stddef.h>

#include "meta/command/command.h"
#include "store/documents/s3_error.h"

struct buf;
struct err;
struct s3_node;

/* Validates the configuration document of @len bytes at @p. If the document is
 * valid, the function returns S3_OK and writes the document to @out in its
 * stored form, without an XML declaration. If @out stays empty, the caller must
 * remove the setting from the bucket. If the document is invalid, the function
 * returns the S3 error and puts its message in @err. */
typedef enum s3_error s3_config_judge(const void *p, size_t len,
                                      struct buf *out, struct err *err);

/* The stored document of a task (store/tasks/task.h) may be followed by a NUL
 * and its author. These return the author, which is empty if there is none, and
 * the length of the document alone. */
struct command_bytes config_author(const void *p, size_t len);
size_t config_document_len(const void *p, size_t len);

s3_config_judge s3_tagging_judge;      /* <Tagging> */
s3_config_judge s3_cors_judge;         /* <CORSConfiguration> */
s3_config_judge s3_lifecycle_judge;    /* <LifecycleConfiguration> */
s3_config_judge s3_logging_judge;      /* <BucketLoggingStatus> */
s3_config_judge s3_notification_judge; /* <NotificationConfiguration> */
/* The same, but it also takes MinIO's events of reads, which match nothing, and
 * drops a rule without an id that repeats an earlier one. */
s3_config_judge s3_notification_judge_minio;
#define S3_EVENTS_OF_READS "s3:ObjectAccessed:"

s3_config_judge s3_website_judge; /* <WebsiteConfiguration> */

s3_config_judge s3_encryption_judge; /* <ServerSideEncryptionConfiguration> */

s3_config_judge s3_public_access_judge;
s3_config_judge s3_ownership_judge;

/* Returns MalformedXML, and replaces the text of @err by S3's standard message.
 */
enum s3_error s3_config_malformed(struct err *err);
/* The same after s3_tree_read has failed. It keeps the reason, such as a limit.
 */
enum s3_error s3_config_unreadable(struct err *err);
/* Copies the text of a rule's <Prefix>, or "" if @n is NULL. */
enum s3_error s3_prefix_read(const struct s3_node *n, char **out,
                             struct err *err);

s3_config_judge s3_accelerate_judge;
s3_config_judge s3_request_payment_judge;

/* The longest key prefix for access logs. It leaves room for the rest of a log
 * object's key. */
#define S3_LOGGING_PREFIX_MAX 800

struct s3_logging {
    char target[META_BUCKET_MAX + 1];
    char prefix[S3_LOGGING_PREFIX_MAX + 1];
    /* True if the keys of log objects use S3's format PartitionedPrefix. The
     * date in such a key is always the date on which the log was delivered,
     * never the date of the logged request. */
    bool partitioned;
    size_t len; /* of the stored value that was parsed, which follows */
    uint8_t value[];
};
/* Parses a stored <BucketLoggingStatus>. Returns NULL if logging is off. The
 * caller frees the result. */
struct s3_logging *s3_logging_read(const void *p, size_t len);

#endif
