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

/* Validates the configuration document of @len bytes at @p. If it is valid, the
 * function returns S3_OK and writes the form to store, without an XML
 * declaration, to @out. An empty @out means that the bucket's setting is to be
 * removed. If the document is invalid, the function returns the S3 error and
 * puts its message in @err. */
typedef enum s3_error s3_config_judge(const void *p, size_t len,
                                      struct buf *out, struct err *err);

s3_config_judge s3_tagging_judge;      /* <Tagging> */
s3_config_judge s3_cors_judge;         /* <CORSConfiguration> */
s3_config_judge s3_lifecycle_judge;    /* <LifecycleConfiguration> */
s3_config_judge s3_logging_judge;      /* <BucketLoggingStatus> */
s3_config_judge s3_notification_judge; /* <NotificationConfiguration> */

s3_config_judge s3_website_judge; /* <WebsiteConfiguration> */

s3_config_judge s3_encryption_judge; /* <ServerSideEncryptionConfiguration> */

s3_config_judge s3_public_access_judge;
s3_config_judge s3_ownership_judge;

/* Returns MalformedXML, and replaces the text of @err by S3's standard message.
 */
enum s3_error s3_config_malformed(struct err *err);

s3_config_judge s3_accelerate_judge;
s3_config_judge s3_request_payment_judge;

/* Returns the target bucket of a <BucketLoggingStatus>, or NULL. The caller
 * frees it. */
char *s3_logging_target(const void *p, size_t len);

/* The longest key prefix for access logs. It leaves room for the rest of a log
 * object's key. */
#define S3_LOGGING_PREFIX_MAX 800

struct s3_logging {
    char target[META_BUCKET_MAX + 1];
    char prefix[S3_LOGGING_PREFIX_MAX + 1];
    /* The keys of log objects use the format PartitionedPrefix. The date in
     * them is always the time of delivery, never that of the event. */
    bool partitioned;
};
/* Parses a <BucketLoggingStatus>. Returns NULL if logging is off. The caller
 * frees the result. */
struct s3_logging *s3_logging_read(const void *p, size_t len);

#endif
