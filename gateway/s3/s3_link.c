#include "gateway/s3/s3_link.h"

#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "gateway/http/request.h"
#include "meta/read/meta_link.h"
#include "store/documents/replica_name.h"
#include "store/documents/s3_attrs.h"
#include "store/documents/s3_replication.h"
#include "store/identity/access.h"
#include "store/jobs/link_status.h"
#include "store/keys/remote.h"
#include "store/store.h"

#define STATUS "x-amz-replication-status"

/* ---- linking ---- */

/* Is @owner among the remote's users? Root always is. */
static bool may_use(const struct store *store, const struct meta_remote *remote,
                    const char *owner)
{
    size_t len = strlen(owner);

    if (access_is_root(store, owner) || strcmp(remote->users, "*") == 0) {
        return true;
    }
    for (const char *p = remote->users; *p != '\0';) {
        size_t word = strcspn(p, ",");
        if (word == len && memcmp(p, owner, len) == 0) {
            return true;
        }
        p += word + (p[word] == ',');
    }
    return false;
}

/* Returns false if an error reply was sent. */
static bool judge_remote(struct request *r, const struct s3_replication *rules)
{
    struct meta_remote remote = {.name = NULL};
    struct err err = {{0}};
    int rc = meta_remote_get(r->store->meta, rules->remote, &remote, &err);

    if (rc == ERR_NOT_FOUND) {
        reply_error(r, S3_InvalidArgument, "%s", err.text);
    } else if (rc != 0) {
        reply_err(r, rc, &err);
    } else if (r->target == NULL ||
               !may_use(r->store, &remote, r->target->owner)) {
        reply_error(r, S3_AccessDenied,
                    "buckets of this owner may not be linked to %s",
                    rules->remote);
        rc = ERR_DENIED;
    } else {
        rc = remote_try_bucket(r->store, &remote, rules->bucket, &err);
        if (rc != 0) {
            reply_error(r, S3_InvalidRequest, "%s/%s: %s", rules->remote,
                        rules->bucket, err.text);
        }
    }
    meta_remote_free(&remote);
    return rc == 0;
}

/* Returns false if an error reply was sent. */
static bool share_names(struct request *r, const struct meta_bucket *bucket)
{
    const struct meta_config *c = &bucket->config[META_CONFIG_VERSIONING];
    struct err err = {{0}};
    int rc = 0;

    if (c->len > 0 && c->value[0] == META_VERSIONING_ENABLED) {
        rc = meta_share_names(r->store->meta, bucket->name,
                              replica_site(r->store->cluster_id, bucket), &err);
    }
    if (rc != 0) {
        reply_err(r, rc, &err);
    }
    return rc == 0;
}

bool s3_link_fits(struct request *r, struct buf *value)
{
    struct s3_replication rules, before;
    struct meta_bucket bucket = {0};
    const struct meta_config *c = &bucket.config[META_CONFIG_REPLICATION];
    struct err err = {{0}};
    uint64_t since_ms = store_date_ms(r->store);
    bool good;
    int rc = meta_bucket_get(r->store->meta, r->bucket, &bucket, &err);

    if (rc != 0) {
        reply_err(r, rc, &err);
        return false;
    }
    good = s3_replication_read(value->data, value->len, &rules) &&
           judge_remote(r, &rules) && share_names(r, &bucket);
    if (good && s3_replication_read(c->value, c->len, &before)) {
        if (strcmp(before.remote, rules.remote) == 0 &&
            strcmp(before.bucket, rules.bucket) == 0) {
            since_ms = before.since_ms;
        }
        s3_replication_free(&before);
    }
    if (good) {
        command_link_set_since(value->data, since_ms);
    }
    s3_replication_free(&rules);
    meta_bucket_free(&bucket);
    return good;
}

/* ---- telling ---- */

void s3_link_reply(struct request *r, const struct meta_object *o)
{
    const char *status =
        link_status(r->store, r->target != NULL ? r->target->links : NULL,
                    r->bucket, r->key, o);

    if (status[0] != '\0') {
        reply_header(r, STATUS, "%s", status);
    }
}
