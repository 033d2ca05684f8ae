/* What a request asks of encryption: its headers, else its bucket's default. */
#include <string.h>

#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/mem.h"
#include "base/text.h"
#include "crypto/base64.h"
#include "crypto/digest.h"
#include "gateway/http/request.h"
#include "gateway/s3/s3_sse.h"
#include "store/documents/replica_name.h"
#include "store/keys/master_keys.h"

#define SSE "x-amz-server-side-encryption"
#define KEY_ID SSE "-aws-kms-key-id"
#define BUCKET_KEY SSE "-bucket-key-enabled"
#define CONTEXT SSE "-context"
#define EMPTY_CONTEXT_MAX 64 /* in base64; leaves room for white space */
#define SOURCE "x-amz-copy-source-server-side-encryption-customer-"

enum s3_error s3_sse_judge(const struct s3_sse_headers *h,
                           uint8_t key[AEAD_KEY], struct err *err)
{
    uint8_t raw[AEAD_KEY + 16], given[24], sum[DIGEST_MAX];
    size_t len = 0, given_len = 0;
    enum s3_error e = S3_OK;

    if (h->algorithm == NULL) {
        return s3_refuse(
            err, S3_InvalidArgument,
            "Requests specifying Server Side Encryption with "
            "Customer provided keys must provide a valid encryption "
            "algorithm.");
    }
    if (strcmp(h->algorithm, "AES256") != 0) {
        return s3_refuse(err, S3_InvalidEncryptionAlgorithmError,
                         "The Encryption request you specified is not valid. "
                         "Supported value: AES256.");
    }
    if (h->key == NULL) {
        return s3_refuse(err, S3_InvalidArgument,
                         "Requests specifying Server Side Encryption with "
                         "Customer provided keys must provide an appropriate "
                         "secret key.");
    }
    if (h->md5 == NULL) {
        return s3_refuse(err, S3_InvalidArgument,
                         "Requests specifying Server Side Encryption with "
                         "Customer provided keys must provide the client "
                         "calculated MD5 of the secret key.");
    }
    if (strlen(h->key) > BASE64_MAX(AEAD_KEY) - 1 ||
        !base64_read(h->key, strlen(h->key), raw, &len) || len != AEAD_KEY) {
        e = s3_refuse(
            err, S3_InvalidArgument,
            "The secret key was invalid for the specified algorithm.");
    } else {
        digest_of(DIGEST_MD5, raw, AEAD_KEY, sum);
        if (strlen(h->md5) != SSE_MD5_TEXT - 1 ||
            !base64_read(h->md5, strlen(h->md5), given, &given_len) ||
            given_len != 16 || mem_diff(given, sum, 16) != 0) {
            e = s3_refuse(
                err, S3_InvalidArgument,
                "The calculated MD5 hash of the key did not match the "
                "hash that was provided.");
        } else {
            memcpy(key, raw, AEAD_KEY);
        }
    }
    mem_wipe(raw, sizeof raw);
    return e;
}

bool s3_sse_client(struct request *r, bool source, struct sse_how *how)
{
    struct s3_sse_headers h = {
        request_header(r,
                       source ? SOURCE "algorithm" : SSE "-customer-algorithm"),
        request_header(r, source ? SOURCE "key" : SSE "-customer-key"),
        request_header(r, source ? SOURCE "key-MD5" : SSE "-customer-key-MD5")};
    struct err err = {{0}};
    enum s3_error e;

    *how = (struct sse_how){.kind = SSE_NONE};
    if (h.algorithm == NULL && h.key == NULL && h.md5 == NULL) {
        return true;
    }
    if (!r->is_private) {
        return reply_refuse(
            r, S3_InvalidRequest,
            "Requests specifying Server Side Encryption with Customer "
            "provided keys must be made over a secure connection.");
    }
    e = s3_sse_judge(&h, how->client, &err);
    if (e != S3_OK) {
        return reply_refuse(r, e, "%s", err.text);
    }
    how->kind = SSE_C;
    memcpy(how->md5, h.md5, sizeof how->md5);
    return true;
}

/* Some clients send a context with every SSE-KMS upload, even if they have
 * none: the base64 of {}, or of null, as Go writes a map that was never made.
 */
static bool is_empty_context(const char *base64)
{
    size_t len = strlen(base64), json_len = 0;
    char json[EMPTY_CONTEXT_MAX];
    struct json_tree *tree = NULL;
    const struct json_node *root;
    bool is_empty;

    if (len == 0) {
        return true;
    }
    if (len > sizeof json || !base64_read(base64, len, json, &json_len) ||
        json_tree_read(json, json_len, &tree, NULL) != 0) {
        return false;
    }
    root = json_tree_root(tree);
    is_empty = root->kind == JSON_NULL ||
               (root->kind == JSON_OBJECT && root->count == 0);
    json_tree_free(tree);
    return is_empty;
}

bool s3_sse_is_empty_context(const char *header, const char *value)
{
    return text_ieq(header, CONTEXT) && is_empty_context(value);
}

/* x-amz-server-side-encryption and what goes with it. False: a reply was
 * made. */
static bool by_server(struct request *r, struct sse_how *how)
{
    const char *sse = request_header(r, SSE);
    const char *id = request_header(r, KEY_ID);
    const char *bucket_key = request_header(r, BUCKET_KEY);

    if (sse == NULL && id == NULL) {
        return true; /* the bucket key alone is of the default */
    }
    if (how->kind == SSE_C) {
        return reply_refuse(
            r, S3_InvalidArgument,
            "Server Side Encryption with Customer provided key is "
            "incompatible with the encryption method specified");
    }
    if (sse != NULL && strcmp(sse, "aws:kms:dsse") == 0) {
        return reply_refuse(r, S3_NotImplemented,
                            "aws:kms:dsse is not implemented");
    }
    if (sse != NULL && strcmp(sse, "AES256") != 0 &&
        strcmp(sse, "aws:kms") != 0) {
        return reply_refuse(r, S3_InvalidArgument,
                            "The encryption method specified is not supported");
    }
    if (id != NULL && (sse == NULL || strcmp(sse, "aws:kms") != 0)) {
        return reply_refuse(
            r, S3_InvalidArgument,
            "Server Side Encryption with AWS KMS managed key requires "
            "HTTP header x-amz-server-side-encryption : aws:kms");
    }
    how->kind = sse[0] == 'A' ? SSE_S3 : SSE_KMS;
    memcpy(how->name, MASTER_S3, sizeof MASTER_S3);
    if (id != NULL && !s3_sse_key_name(id, how->name)) {
        return reply_refuse(r, S3_KMS_NotFoundException,
                            "Invalid keyId '%.128s'", id);
    }
    how->bucket_key = how->kind == SSE_KMS && bucket_key != NULL &&
                      text_ieq(bucket_key, "true");
    return true;
}

/* The default of @r's bucket, if it has one; false: the bucket is not known. */
static bool by_bucket(struct request *r, struct sse_how *how)
{
    const char *bucket_key = request_header(r, BUCKET_KEY);

    if (!sse_default(r->store, r->bucket, r->key != NULL ? r->key : "",
                     !request_on_loop(r), how)) {
        return false;
    }
    if (bucket_key != NULL && how->kind == SSE_KMS) {
        how->bucket_key = text_ieq(bucket_key, "true");
    }
    return true;
}

bool s3_sse_asked(struct request *r, struct sse_how *how)
{
    if (s3_sse_is_replica(r)) {
        return reply_refuse(r, S3_InvalidArgument,
                            REPLICA_SEALED_HEADER
                            ": is not supported for this operation");
    }
    if (!s3_sse_client(r, false, how) || !by_server(r, how)) {
        return false;
    }
    if (how->kind == SSE_NONE) {
        by_bucket(r, how); /* the request fails later without a bucket */
    }
    return true;
}

bool s3_sse_must_ask(struct request *r)
{
    const char *sse = request_header(r, SSE);
    struct sse_how how = {.kind = SSE_NONE};

    if (r->op == S3_OP_UploadPart || s3_sse_is_replica(r)) {
        return true;
    }
    if (sse != NULL) {
        return true;
    }
    if (request_header(r, SSE "-customer-key") != NULL) {
        return !by_bucket(r, &how); /* which may block SSE-C */
    }
    return !by_bucket(r, &how) || how.kind != SSE_NONE;
}
