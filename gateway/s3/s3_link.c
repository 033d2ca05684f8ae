#include "gateway/s3/s3_link.h"

#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "gateway/http/request.h"
#include "meta/read/meta_link.h"
#include "store/documents/s3_attrs.h"
#include "store/documents/s3_replication.h"
#include "store/identity/access.h"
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
           judge_remote(r, &rules);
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

static const char *status_of(struct request *r, const struct meta_object *o,
                             const struct s3_replication *rules)
{
    const struct s3_replication_rule *rule =
        s3_replication_rule_of(rules, r->key, o->tags, o->tags_len);
    bool before = o->modified_ms < rules->since_ms;
    uint64_t walked;

    if (rule == NULL || (before && !rule->existing)) {
        return NULL;
    }
    switch (
        meta_owed_of(r->store->meta, r->bucket, r->key, o->version, &walked)) {
        case META_OWED_FAILED:
            return "FAILED";
        case META_OWED_PENDING:
            return "PENDING";
        default:
            return before && walked != rules->walk ? "PENDING" : "COMPLETED";
    }
}

void s3_link_reply(struct request *r, const struct meta_object *o)
{
    const char *status = o->is_replica ? "REPLICA" : NULL;

    if (status == NULL && r->target != NULL && r->target->links != NULL) {
        status = status_of(r, o, r->target->links);
    }
    if (status != NULL) {
        reply_header(r, STATUS, "%s", status);
    }
}
