#include "cli/transfer/buckets.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/text.h"
#include "cli/frame/answer.h"
#include "cli/frame/cli.h"
#include "cli/frame/result.h"
#include "client/s3_abilities.h"
#include "client/s3_client.h"

int buckets_name(const char *text, struct cli_target *out, struct err *err)
{
    int rc = cli_target(text, false, out, err);

    if (rc == 0 && (out->bucket[0] == '\0' || out->key[0] != '\0')) {
        cli_target_free(out);
        rc = err_set(err, ERR_BAD_INPUT,
                     "%s is not the name of a bucket: say s3://BUCKET", text);
    }
    return rc;
}

int buckets_print(struct s3_client *c, bool json, struct err *err)
{
    struct s3_buckets b;
    char when[40];
    int rc = s3_client_list_buckets(c, &b, err);

    if (rc != 0) {
        return rc;
    }
    for (size_t i = 0; i < b.count; i++) {
        if (result_texts(json,
                         STRINGS("bucket", b.items[i].name, "created",
                                 text_iso8601(b.items[i].time_ms, when)))) {
            printf("%s  s3://", cli_time(b.items[i].time_ms, when));
            cli_print_line("", b.items[i].name);
        }
    }
    s3_buckets_free(&b);
    return 0;
}

int buckets_make(struct s3_client *c, const char *bucket, struct err *err)
{
    /* Who makes a bucket again may be answered 200, and its ACL is gone. */
    return s3_client_head_bucket(c, bucket, NULL) == 0
               ? err_set(err, ERR_BUCKET_EXISTS, "already exists")
               : s3_client_create_bucket(c, bucket, false, err);
}

static bool has_versions(const char *document)
{
    enum s3_versioning_state state = s3_abilities_versioning(document);

    return state == S3_VERSIONS_ENABLED || state == S3_VERSIONS_SUSPENDED;
}

/* Sets *@found if @holds is true of the bucket's document @sub. */
static int has_setting(struct s3_client *c, const char *bucket, const char *sub,
                       bool (*holds)(const char *), bool *found,
                       struct err *err)
{
    char *document = NULL;
    int rc = s3_client_get_document(c, bucket, sub, &document, err);

    *found = rc == 0 && holds(document);
    free(document);
    return rc == ERR_NOT_FOUND || rc == ERR_UNSUPPORTED ? 0 : rc;
}

int buckets_is_versioned(struct s3_client *c, const char *bucket, bool *found,
                         struct err *err)
{
    return has_setting(c, bucket, "versioning", has_versions, found, err);
}

int buckets_is_locked(struct s3_client *c, const char *bucket, bool *found,
                      struct err *err)
{
    return has_setting(c, bucket, "object-lock", s3_abilities_has_lock, found,
                       err);
}

int buckets_check_empty(struct s3_client *c, const char *bucket,
                        struct err *err)
{
    struct s3_list_versions l = {.bucket = bucket};
    struct s3_versions v = {0};
    int rc = s3_client_list_versions(c, &l, &v, err);

    if (rc == 0 && v.count > 0) {
        rc = err_set(err, ERR_BUCKET_NOT_EMPTY, "the bucket is not empty");
    }
    s3_versions_free(&v);
    return rc;
}
