#include "store/remotes/links/link_remote.h"

#include <string.h>

#include "base/err.h"
#include "base/text.h"
#include "client/s3_abilities.h"
#include "client/s3_client.h"
#include "meta/meta.h"
#include "meta/tables/objects/version_name.h"
#include "store/documents/replica_name.h"
#include "store/documents/s3_replication.h"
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
    struct s3_peer peer = {.offer = REMOTE_PLAIN};
    struct s3_client *client;
    bool speaks = false;
    int rc =
        remote_client_to_try(store, r, REMOTE_CA_OPTION, TRY_MS, &client, err);

    if (rc != 0) {
        return rc;
    }
    rc = s3_trial_access_key(client, &peer, err);
    if (rc == 0 && peer.offer == REMOTE_PLAIN) {
        rc = s3_trial_minio(client, NULL, &speaks, err);
    }
    *kind = speaks ? REMOTE_MINIO : peer.offer;
    s3_client_free(client);
    return rc;
}

int remote_find_region(struct store *store, const struct meta_remote *r,
                       char out[S3_REGION_SIZE], struct err *err)
{
    struct s3_client *client;
    int rc =
        remote_client_to_try(store, r, REMOTE_CA_OPTION, TRY_MS, &client, err);

    if (rc == 0) {
        rc = s3_trial_region(client, out, err);
        s3_client_free(client);
    }
    return rc;
}

/* A Godwit takes replicas only where it names the bucket's site. */
static enum remote_kind kind_without_site(uint64_t mark)
{
    return mark == MARK_OF(REMOTE_MINIO) ? REMOTE_MINIO : REMOTE_PLAIN;
}

int remote_ask_bucket(struct s3_client *client, const char *bucket,
                      struct remote_bucket *out, struct err *err)
{
    const char *const pairs[] = {"versioning", "", NULL};
    const struct s3_put p = {.bucket = bucket};
    struct http_response response = {0};
    struct remote_marks known;
    int asked = s3_client_call(client, "GET", &p, pairs, &response, err), rc;

    if (asked != 0 && !s3_trial_is_refusal(asked)) {
        return asked;
    }
    rc = remote_guard_marks(client, bucket, &known, err);
    *out = (struct remote_bucket){
        .kind = kind_without_site(known.of[MARK_PROTOCOL]),
        .naming = kind_without_site(known.of[MARK_NAMING]),
        .versioned = response.body.len > 0 &&
                     s3_abilities_versioning((char *)response.body.data) ==
                         S3_VERSIONS_ENABLED};
    if (text_u64(http_response_text(&response, REPLICA_SITE_HEADER),
                 &out->site) &&
        out->site > REPLICA_SITE_FOREIGN && out->site <= INT64_MAX) {
        out->kind = out->naming = REMOTE_GODWIT;
    } else if (rc == 0 && asked == 0 && known.of[MARK_SITE] != 0) {
        rc = err_set(err, ERR_UNAVAILABLE,
                     "the answer lacks " REPLICA_SITE_HEADER
                     "; a proxy must pass that header on");
    }
    http_response_free(&response);
    return rc != 0 ? rc : asked;
}

/* Without ids of ours, only a listing finds a replica again. */
static int try_listing(struct s3_client *client, const char *bucket,
                       struct err *err)
{
    const struct s3_list_versions l = {bucket, .prefix = S3_TRIAL_NAME};
    struct s3_versions page = {.count = 0};
    int rc = s3_client_list_versions(client, &l, &page, err);

    s3_versions_free(&page);
    if (rc == ERR_UNSUPPORTED) {
        return err_wrap(err, ERR_BUCKET_STATE,
                        "a destination needs ListObjectVersions");
    }
    return rc == ERR_DENIED ? 0 : rc; /* the key may list only its own prefix */
}

/* No link is made that could only wait. */
static int validate_release(struct s3_client *client, const char *bucket,
                            struct err *err)
{
    struct remote_marks known;
    int rc = remote_guard_marks(client, bucket, &known, err);

    if (rc != 0 || known.of[MARK_PROTOCOL] != MARK_OF(REMOTE_GODWIT)) {
        return rc;
    }
    return s3_client_validate_release(client, err);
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
    if (rc == ERR_DENIED) {
        err_wrap(err, rc, "s3:GetBucketVersioning");
    } else if (rc == ERR_UNSUPPORTED || (rc == 0 && !out->versioned)) {
        rc = err_set(err, ERR_BUCKET_STATE,
                     "Destination bucket must have versioning enabled.");
    } else if (rc == 0 && out->naming == REMOTE_PLAIN) {
        rc = try_listing(client, bucket, err);
    } else if (rc == 0) {
        rc = validate_release(client, bucket, err);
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
    if (rc == 0 || *created) {
        rc = validate_release(client, bucket, err);
    }
    if (rc == 0 && *created) {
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

bool remote_may_have_key(struct store *store, const struct meta_bucket *bucket,
                         const char *key)
{
    [[gnu::cleanup(s3_replication_free)]] struct s3_replication rules = {};
    [[gnu::cleanup(s3_versions_free)]] struct s3_versions page = {};
    const struct meta_config *c = &bucket->config[META_CONFIG_REPLICATION];
    const struct s3_list_versions l = {rules.bucket, .prefix = key};
    struct s3_client *client = nullptr;
    struct err silence = {};
    bool may;

    if (!s3_replication_read(c->value, c->len, &rules) ||
        !s3_replication_removes(&rules, key, true)) {
        return false;
    }
    may = remote_connect(store, rules.remote, TRY_MS, &client, &silence) != 0 ||
          s3_client_list_versions(client, &l, &page, &silence) != 0;
    for (size_t i = 0; i < page.count && !may; i++) {
        may = strcmp(page.items[i].key, key) == 0;
    }
    s3_client_free(client);
    return may;
}
