/* Where a bucket writes its access logs.
 *
 * Source: AWS S3 API Reference, PutBucketLogging.
 */
#include <stdio.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/mem.h"
#include "store/documents/config_judge.h"
#include "store/documents/s3_names.h"
#include "store/documents/s3_tree.h"

/* ---- logging ---- */

/* <TargetObjectKeyFormat>: SimplePrefix, or PartitionedPrefix by a date. */
static int check_key_format(const struct s3_node *format, struct err *err)
{
    static const char *const forms[] = {"SimplePrefix", "PartitionedPrefix",
                                        NULL};
    static const char *const dates[] = {"PartitionDateSource", NULL};
    static const char *const nothing[] = {NULL};
    const struct s3_node *part, *date;
    const char *text = "";
    int rc = s3_node_check(format, forms, err);

    if (rc == 0 && format->children != 1) {
        rc = err_set(err, ERR_BAD_INPUT,
                     "TargetObjectKeyFormat must contain exactly one of "
                     "SimplePrefix and PartitionedPrefix");
    }
    if (rc != 0) {
        return rc;
    }
    part = format->first;
    if (strcmp(part->name, "SimplePrefix") == 0) {
        return s3_node_check(part, nothing, err);
    }
    rc = s3_node_check(part, dates, err);
    date = s3_node_child(part, "PartitionDateSource");
    if (rc == 0 && date != NULL) {
        rc = s3_node_text(date, &text, err);
        if (rc == 0 && strcmp(text, "EventTime") != 0 &&
            strcmp(text, "DeliveryTime") != 0) {
            rc = err_set(
                err, ERR_BAD_INPUT,
                "PartitionDateSource must be EventTime or DeliveryTime");
        }
    }
    return rc;
}

static enum s3_error check_enabled(const struct s3_node *enabled,
                                   struct err *err)
{
    static const char *const names[] = {"!TargetBucket", "!TargetPrefix",
                                        "TargetGrants", "TargetObjectKeyFormat",
                                        NULL};
    const struct s3_node *format, *grants;
    const char *prefix = "", *bucket = "";
    const char *why;

    if (s3_node_check(enabled, names, err) != 0 ||
        s3_node_text(s3_node_child(enabled, "TargetBucket"), &bucket, err) !=
            0 ||
        s3_node_text(s3_node_child(enabled, "TargetPrefix"), &prefix, err) !=
            0) {
        return s3_config_malformed(err);
    }
    format = s3_node_child(enabled, "TargetObjectKeyFormat");
    if (format != NULL && check_key_format(format, err) != 0) {
        return s3_config_malformed(err);
    }
    grants = s3_node_child(enabled, "TargetGrants");
    if (grants != NULL && grants->children > 0) {
        err_set(err, ERR_UNSUPPORTED,
                "TargetGrants are not implemented: use the target bucket's "
                "policy to grant access to the logs");
        return S3_NotImplemented;
    }
    if (strlen(prefix) > S3_LOGGING_PREFIX_MAX) {
        err_set(err, ERR_BAD_INPUT, "TargetPrefix has more than %d bytes",
                S3_LOGGING_PREFIX_MAX);
        return S3_InvalidArgument;
    }
    if (!s3_bucket_name_valid(bucket, &why)) {
        err_set(err, ERR_BAD_INPUT, "%s",
                s3_error_message(S3_InvalidTargetBucketForLogging));
        return S3_InvalidTargetBucketForLogging;
    }
    return S3_OK;
}

enum s3_error s3_logging_judge(const void *p, size_t len, struct buf *out,
                               struct err *err)
{
    static const char *const names[] = {"LoggingEnabled", NULL};
    const struct s3_node *enabled;
    struct s3_node *root;
    enum s3_error e = S3_OK;

    if (s3_tree_read(p, len, "BucketLoggingStatus", &root, err) != 0) {
        return s3_config_unreadable(err);
    }
    enabled = s3_node_child(root, "LoggingEnabled");
    if (s3_node_check(root, names, err) != 0) {
        e = s3_config_malformed(err);
    } else if (enabled != NULL && (e = check_enabled(enabled, err)) == S3_OK) {
        s3_tree_write(root, out);
    }
    s3_tree_free(root);
    return e;
}

struct s3_logging *s3_logging_read(const void *p, size_t len)
{
    const struct s3_node *enabled, *target, *prefix, *format;
    struct s3_logging *out = NULL;
    struct s3_node *root;

    if (s3_tree_read(p, config_document_len(p, len), "BucketLoggingStatus",
                     &root, NULL) != 0) {
        return NULL;
    }
    enabled = s3_node_child(root, "LoggingEnabled");
    target = s3_node_child(enabled, "TargetBucket");
    if (target != NULL) {
        prefix = s3_node_child(enabled, "TargetPrefix");
        format = s3_node_child(enabled, "TargetObjectKeyFormat");
        out = mem_alloc(sizeof *out + len);
        out->len = len;
        memcpy(out->value, p, len);
        snprintf(out->target, sizeof out->target, "%s", target->text);
        snprintf(out->prefix, sizeof out->prefix, "%s",
                 prefix != NULL ? prefix->text : "");
        out->partitioned = s3_node_child(format, "PartitionedPrefix") != NULL;
    }
    s3_tree_free(root);
    return out;
}
