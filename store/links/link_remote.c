#include "store/links/link_remote.h"

#include <string.h>

#include "base/err.h"
#include "base/text.h"
#include "client/s3_client.h"
#include "meta/tables/objects/version_name.h"
#include "store/documents/replica_name.h"
#include "store/keys/remote.h"

#define TRY_MS 5000 /* that somebody waits for an answer */

const char *remote_kind_name(enum remote_kind kind)
{
    return kind == REMOTE_GODWIT  ? "Godwit"
           : kind == REMOTE_MINIO ? "MinIO"
                                  : "S3";
}

int remote_try(struct store *store, const struct meta_remote *r,
               enum remote_kind *kind, struct err *err)
{
    const struct s3_put list = {.bucket = NULL};
    struct http_response response = {0};
    struct s3_client *client;
    int rc =
        remote_client_to_try(store, r, REMOTE_CA_OPTION, TRY_MS, &client, err);

    *kind = REMOTE_PLAIN;
    if (rc != 0) {
        return rc;
    }
    rc = s3_client_call(client, "GET", &list, NULL, &response, err);
    if (rc == 0) {
        enum s3_product product = s3_client_product(&response);
        *kind = product == S3_PRODUCT_MINIO    ? REMOTE_MINIO
                : product == S3_PRODUCT_GODWIT ? REMOTE_GODWIT
                                               : REMOTE_PLAIN;
        if (response.body.len == 0 ||
            strstr((char *)response.body.data, "ListAllMyBuckets") == NULL) {
            rc = err_set(err, ERR_CORRUPT,
                         "it does not answer like an S3 store");
        }
        http_response_free(&response);
    } else if (text_starts(err->text, "AccessDenied")) {
        rc = 0; /* a key that may not list them is good, too */
    }
    s3_client_free(client);
    return rc;
}

int remote_ask_bucket(struct s3_client *client, const char *bucket,
                      struct remote_bucket *out, struct err *err)
{
    const char *const pairs[] = {"versioning", "", NULL};
    const struct s3_put p = {.bucket = bucket};
    struct http_response response = {0};
    const char *site;
    int rc = s3_client_call(client, "GET", &p, pairs, &response, err);

    if (rc != 0) {
        return rc;
    }
    *out = (struct remote_bucket){.kind = REMOTE_PLAIN};
    site = http_response_header(&response, REPLICA_SITE_HEADER);
    if (site != NULL && text_u64(site, &out->site) &&
        out->site > REPLICA_SITE_FOREIGN && out->site <= INT64_MAX) {
        out->kind = REMOTE_GODWIT;
    } else if (s3_client_product(&response) == S3_PRODUCT_MINIO) {
        out->kind = REMOTE_MINIO;
    }
    out->versioned =
        response.body.len > 0 &&
        strstr((char *)response.body.data, "<Status>Enabled</Status>") != NULL;
    http_response_free(&response);
    return 0;
}

int remote_try_bucket(struct store *store, const struct meta_remote *r,
                      const char *bucket, struct remote_bucket *out,
                      struct err *err)
{
    struct s3_client *client;
    int rc = remote_client(store, r, TRY_MS, &client, err);

    if (rc != 0) {
        return rc;
    }
    rc = remote_ask_bucket(client, bucket, out, err);
    if (rc == 0 && !out->versioned) {
        rc = err_set(err, ERR_BUCKET_STATE,
                     "Destination bucket must have versioning enabled.");
    }
    s3_client_free(client);
    return rc;
}

int remote_prepare_bucket(struct store *store, const struct meta_remote *r,
                          const char *bucket, bool locked, bool *created,
                          struct err *err)
{
    struct remote_bucket there = {.versioned = false};
    struct s3_client *client;
    int rc = remote_client(store, r, TRY_MS, &client, err);

    if (rc != 0) {
        return rc;
    }
    rc = remote_ask_bucket(client, bucket, &there, err);
    *created = rc == ERR_NO_BUCKET;
    if (*created) {
        rc = s3_client_create_bucket(client, bucket, locked, err);
    }
    if (rc == 0 && !there.versioned) {
        rc = s3_client_put_document(client, bucket, NULL, NULL, "versioning",
                                    "<VersioningConfiguration><Status>Enabled"
                                    "</Status></VersioningConfiguration>",
                                    err);
    }
    s3_client_free(client);
    return rc;
}
