#include "client/s3_trial.h"

#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/rng.h"
#include "base/text.h"
#include "client/s3_abilities.h"
#include "client/s3_internal.h"
#include "client/s3_trial_tags.h"
#include "crypto/base64.h"

#define BAD_REQUEST 400
#define HOST_ID_MAX 128          /* rclone's x-amz-id-2 has 88 characters */
#define NO_UPLOAD "godwit-probe" /* an id that no store has given */

bool s3_trial_is_refusal(int rc)
{
    return rc == ERR_DENIED || rc == ERR_UNSUPPORTED || rc == ERR_BAD_INPUT ||
           rc == ERR_NOT_FOUND || rc == ERR_NO_KEY || rc == ERR_LIMIT;
}

/* Godwit's own headers pass a proxy. Server is only a hint: it spares a trial,
 * and shows that a release before 0.4.0 is a Godwit, which is then refused. */
enum remote_kind s3_trial_offer(const struct http_response *r)
{
    const char *hint = http_response_text(r, "server");

    if (http_response_header(r, "x-godwit-store") != NULL ||
        http_response_header(r, "x-godwit-site") != NULL ||
        text_ieq(hint, "Godwit")) {
        return REMOTE_GODWIT;
    }
    /* A release or an edition may follow the name. */
    return text_starts(hint, "MinIO") ? REMOTE_MINIO : REMOTE_PLAIN;
}

/* Asks for an absent object, with @value in a header that takes a boolean. */
static int send_flag(struct s3_client *c, const char *bucket, const char *value,
                     bool *rejected, struct err *err)
{
    struct s3_call k = {
        .method = "HEAD", .bucket = bucket, .key = S3_TRIAL_NAME};
    int rc;

    s3_call_header(&k, "x-minio-source-deletemarker", value);
    rc = s3_call_plain(c, &k, err);
    *rejected = k.status == BAD_REQUEST;
    return s3_trial_is_refusal(rc) ? 0 : rc;
}

/* Only a store that reads the header tells a bad value from a good one. MinIO
 * does so before it looks at rights or buckets (cmd/object-api-options.go). */
int s3_trial_minio(struct s3_client *c, const char *bucket, bool *speaks,
                   struct err *err)
{
    char *unused =
        mem_printf("godwit-probe-%016llx", (unsigned long long)rng_u64());
    const char *where = bucket != NULL ? bucket : unused;
    bool rejects_bad = false, rejects_good = false;
    int rc = send_flag(c, where, "trial", &rejects_bad, err);

    if (rc == 0 && rejects_bad) {
        rc = send_flag(c, where, "false", &rejects_good, err);
    }
    free(unused);
    *speaks = rc == 0 && rejects_bad && !rejects_good;
    return rc;
}

int s3_trial_access_key(struct s3_client *c, struct s3_peer *peer,
                        struct err *err)
{
    struct s3_call k = {.method = "GET", .peer = peer};
    struct http_response r = {0};
    int rc = s3_call(c, &k, &r, err);

    if (rc != 0) {
        return text_starts(err->text, "AccessDenied") ? 0 : rc;
    }
    if (r.body.len == 0 ||
        strstr((char *)r.body.data, "ListAllMyBuckets") == NULL) {
        rc = err_set(err, ERR_CORRUPT, "it does not answer like an S3 store");
    }
    http_response_free(&r);
    return rc;
}

int s3_trial_region(struct s3_client *c, char out[S3_REGION_SIZE],
                    struct err *err)
{
    struct s3_peer peer = {};
    int rc = s3_trial_access_key(c, &peer, err);

    /* Godwit lists its buckets for us-east-1 too, wherever it is. */
    if (rc == 0 && peer.offer == REMOTE_GODWIT) {
        (void)s3_client_greet(c, "godwit-probe", &peer, &(struct err){});
    }
    memcpy(out, peer.region, S3_REGION_SIZE);
    return out[0] != '\0' ? 0 : rc;
}

static enum s3_trial_encryption encryption_named(const char *name)
{
    if (name[0] == '\0') {
        return S3_TRIAL_CLEAR;
    }
    return text_starts(name, "aws:kms") ? S3_TRIAL_SSE_KMS : S3_TRIAL_SSE_S3;
}

/* @wish is a further header of the request, or NULL. */
[[nodiscard]] static int try_key(struct s3_client *c, const char *bucket,
                                 const char *key,
                                 const struct http_header *wish,
                                 enum s3_trial_encryption *how, struct err *err)
{
    const struct s3_put put = {bucket, key, .headers = wish,
                               .header_count = wish != NULL};
    char *id, *encryption;
    int rc = s3_client_create_upload(c, &put, &id, &encryption, err);

    if (rc == 0) {
        const struct s3_client_upload u = {bucket, key, .id = id};
        *how = encryption_named(encryption);
        s3_client_abort_upload(c, &u, NULL); /* it holds no bytes */
        free(encryption);
        free(id);
    }
    return rc;
}

static int begin_and_abort(struct s3_client *c, const char *bucket,
                           const char *prefix, const struct http_header *wish,
                           enum s3_trial_encryption *how, struct err *err)
{
    char *key = mem_printf("%s" S3_TRIAL_NAME, prefix);
    int rc = try_key(c, bucket, key, wish, how, err);

    free(key);
    return rc;
}

int s3_trial_upload(struct s3_client *c, const char *bucket, const char *prefix,
                    enum s3_trial_encryption *how, struct err *err)
{
    return begin_and_abort(c, bucket, prefix, NULL, how, err);
}

int s3_trial_encrypted_upload(struct s3_client *c, const char *bucket,
                              const char *key, enum s3_trial_encryption *how,
                              struct err *err)
{
    const struct http_header wish = {"x-amz-server-side-encryption", "AES256"};
    const struct http_header bad = {wish.name, "trial"};
    int rc = try_key(c, bucket, key, &wish, how, err);
    enum s3_trial_encryption unused;

    if (rc != 0 || *how != S3_TRIAL_CLEAR) {
        return rc;
    }
    /* MinIO names no encryption in that answer. But only a store that reads the
     * header tells a bad value from a good one, perhaps by a bucket policy. */
    rc = try_key(c, bucket, key, &bad, &unused, err);
    if (rc == ERR_BAD_INPUT || rc == ERR_DENIED) {
        *how = S3_TRIAL_SSE_S3;
        return 0;
    }
    return rc;
}

static bool may_abort(struct s3_client *c, const char *bucket,
                      const char *prefix)
{
    char *key = mem_printf("%s" S3_TRIAL_NAME, prefix);
    const struct s3_client_upload u = {bucket, key, .id = NO_UPLOAD};
    int rc = s3_client_abort_upload(c, &u, NULL);

    free(key);
    return rc != ERR_DENIED;
}

/* B2's code, InvalidArgument, is also that for a malformed tag. */
bool s3_trial_may_refuse_tags(int rc, const struct err *why)
{
    return rc == ERR_UNSUPPORTED ||
           (rc == ERR_BAD_INPUT &&
            strstr(why->text, "Unsupported header 'x-amz-tagging'") != NULL);
}

int s3_trial_tags(struct s3_client *c, const char *bucket, const char *prefix,
                  bool *lacks, struct err *err)
{
    const struct http_header tag = {"x-amz-tagging", "godwit=probe"};
    enum s3_trial_encryption unused = S3_TRIAL_CLEAR;
    unsigned found = 0;
    int rc = s3_abilities_probe(c, bucket, S3_LACKS_TAGS, &found, err);

    *lacks = found != 0;
    if (rc != 0 || *lacks || !may_abort(c, bucket, prefix)) {
        return rc;
    }
    rc = begin_and_abort(c, bucket, prefix, &tag, &unused, err);
    if (s3_trial_may_refuse_tags(rc, err)) {
        rc = s3_trial_upload(c, bucket, prefix, &unused, err);
        *lacks = rc == 0;
    }
    return rc;
}

/* A part of an upload that does not exist needs the same right as a new upload.
 * It is only the second choice, because a store may look for the upload first.
 */
int s3_trial_write(struct s3_client *c, const char *bucket, const char *prefix,
                   struct err *err)
{
    char *key = mem_printf("%s" S3_TRIAL_NAME, prefix);
    const struct s3_body empty = {.data = ""};
    struct s3_call part = {
        .method = "PUT", .bucket = bucket, .key = key, .body = &empty};
    enum s3_trial_encryption how;
    int rc;

    if (!may_abort(c, bucket, prefix)) {
        s3_query(&part, "partNumber", "1");
        s3_query(&part, "uploadId", NO_UPLOAD);
        rc = s3_call_plain(c, &part, err);
    } else {
        rc = s3_trial_upload(c, bucket, prefix, &how, err);
    }
    free(key);
    return rc;
}

/* rclone calls itself AmazonS3, which a proxy may replace by its own name. But
 * a proxy passes on x-amz-id-2, which rclone makes by repeating the id of the
 * request, in base64. */
static bool looks_like_rclone(const struct http_response *r)
{
    const char *request = http_response_text(r, "x-amz-request-id");
    const char *host = http_response_text(r, "x-amz-id-2");
    size_t request_len = strlen(request), host_len = strlen(host), len = 0;
    char decoded[HOST_ID_MAX];

    if (strcmp(http_response_text(r, "server"), "AmazonS3") == 0) {
        return true;
    }
    return request_len > 0 && host_len <= sizeof decoded &&
           base64_read(host, host_len, decoded, &len) && len > request_len &&
           memcmp(decoded, request, request_len) == 0;
}

/* Unlike Amazon's store, rclone cannot list versions. */
int s3_trial_rclone(struct s3_client *c, const char *bucket, bool *is_rclone,
                    struct err *err)
{
    const char *const objects[] = {"list-type", "2", "max-keys", "1", NULL};
    const char *const versions[] = {"max-keys", "1", "versions", "", NULL};
    const struct s3_put at = {.bucket = bucket};
    struct http_response named = {0}, listed = {0};
    int rc = s3_client_call(c, "GET", &at, objects, &named, err);

    *is_rclone = false;
    if (rc == 0 && looks_like_rclone(&named)) {
        rc = s3_client_call(c, "GET", &at, versions, &listed, err);
        *is_rclone = rc == ERR_UNSUPPORTED;
    }
    http_response_free(&named);
    http_response_free(&listed);
    return s3_trial_is_refusal(rc) || rc == ERR_NO_BUCKET ? 0 : rc;
}
