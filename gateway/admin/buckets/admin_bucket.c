/* /-/buckets?bucket=B: how a bucket stores its bytes; shown, and set. */
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/json/json_write.h"
#include "base/text.h"
#include "gateway/admin/admin.h"
#include "gateway/admin/buckets/policy_notices.h"
#include "gateway/http/admin_input.h"
#include "gateway/http/notices.h"
#include "gateway/http/request.h"
#include "meta/meta.h"
#include "meta/tables/usage/meta_usage.h"
#include "object/object_space.h"
#include "policy/store_policy.h"
#include "store/documents/bucket_policy.h"
#include "store/jobs/policy_walk.h"
#include "store/objects/bucket_rules.h"
#include "store/open/layout.h"
#include "store/open/open.h"
#include "store/rewrite/recode.h"
#include "store/store.h"

static int get_bucket(struct request *r, struct meta_bucket *out,
                      struct err *err)
{
    return meta_bucket_get(r->store->meta, admin_param(r, "bucket"), out, err);
}

static void progress_json(struct json_writer *w,
                          const struct recode_progress *p)
{
    json_write_u64(w, "objects_done", p->objects_done);
    json_write_u64(w, "objects", p->objects);
    json_write_u64(w, "bytes_done", p->bytes_done);
    json_write_u64(w, "bytes", p->bytes);
    json_write_u64(w, "runs_recoded", p->runs_recoded);
    json_write_u64(w, "failed", p->runs_failed);
    json_write_u64(w, "eta_s", p->eta_s);
}

static void waiting_json(struct json_writer *w, const struct recode_progress *p)
{
    json_write_object(w, "waiting");
    json_write_text(w, "bucket", p->waiting_bucket);
    json_write_text(w, "reason", p->waiting_reason.text);
    json_write_end(w);
}

void admin_recode_json(struct store *store, struct json_writer *w)
{
    struct recode_progress p = {0};

    if (atomic_load(&store->ready)) {
        recode_look(store->recode, &p);
    }
    json_write_object(w, "recoding");
    json_write_text(w, "bucket", p.bucket);
    progress_json(w, &p);
    if (p.waiting_bucket[0] != '\0') {
        waiting_json(w, &p);
    }
    json_write_end(w);
}

/* Whether it is gone through is known to all; how far, to who does it. */
static void recode_json(struct store *store, const struct meta_bucket *bucket,
                        const struct bucket_rule *rule, struct json_writer *w)
{
    bool wanted = recode_wanted(store, bucket, rule);
    struct recode_progress p = {0};
    bool here;

    recode_look(store->recode, &p);
    here = wanted && strcmp(p.bucket, bucket->name) == 0;
    json_write_object(w, "recoding");
    if (wanted && strcmp(p.waiting_bucket, bucket->name) == 0) {
        waiting_json(w, &p);
    }
    if (!here) {
        p = (struct recode_progress){0};
    }
    json_write_bool(w, "wanted", wanted);
    json_write_bool(w, "here", here);
    progress_json(w, &p);
    json_write_end(w);
}

/* Which sub-resources of S3 the bucket has, so that nobody need ask for those
 * that it has not. */
static void configured_json(const struct meta_bucket *bucket,
                            struct json_writer *w)
{
    static const struct {
        enum meta_config_kind kind;
        const char *name;
    } rows[] = {
        {META_CONFIG_VERSIONING, "versioning"},
        {META_CONFIG_OBJECT_LOCK, "object-lock"},
        {META_CONFIG_POLICY, "policy"},
        {META_CONFIG_ACL, "acl"},
        {META_CONFIG_OWNERSHIP, "ownershipControls"},
        {META_CONFIG_PUBLIC_ACCESS, "publicAccessBlock"},
        {META_CONFIG_CORS, "cors"},
        {META_CONFIG_LIFECYCLE, "lifecycle"},
        {META_CONFIG_TAGGING, "tagging"},
        {META_CONFIG_ENCRYPTION, "encryption"},
        {META_CONFIG_LOGGING, "logging"},
        {META_CONFIG_NOTIFICATION, "notification"},
        {META_CONFIG_WEBSITE, "website"},
    };

    json_write_array(w, "configured");
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        if (bucket->config[rows[i].kind].len > 0) {
            json_write_text(w, NULL, rows[i].name);
        }
    }
    json_write_end(w);
}

static void bucket_json(struct store *store, const struct meta_bucket *bucket,
                        struct json_writer *w)
{
    char policy[EC_POLICY_TEXT_MAX];
    struct bucket_rule rule;

    bucket_rule_of(store, bucket, &rule);
    json_write_text(w, "bucket", bucket->name);
    json_write_u64(w, "created_ms", bucket->created_ms);
    json_write_text(w, "compression", bucket_compression_text(rule.compress));
    json_write_bool(w, "compression_set", rule.compress_set);
    json_write_text(w, "ec", ec_policy_text(rule.policy, policy));
    json_write_bool(w, "ec_set", rule.policy_set);
    configured_json(bucket, w);
    recode_json(store, bucket, &rule, w);
}

int admin_bucket(struct request *r, struct err *err)
{
    struct meta_bucket bucket = {0};
    int rc = get_bucket(r, &bucket, err);

    if (rc == 0) {
        bucket_json(r->store, &bucket, r->json);
    }
    meta_bucket_free(&bucket);
    return rc;
}

/* ---- setting ---- */

static bool is_default(const char *text)
{
    return strcmp(text, "default") == 0;
}

/* Returns 0 if the size is unknown. */
static uint64_t bytes_of_bucket(struct store *store, const char *name)
{
    struct meta_usage *all = NULL;
    uint64_t bytes = 0;
    size_t count = 0;

    if (meta_usage(store->meta, true, &all, &count, NULL) != 0) {
        return 0;
    }
    for (size_t i = 0; i < count; i++) {
        if (strcmp(all[i].bucket, name) == 0) {
            bytes = all[i].count[META_COUNT_BYTES];
        }
    }
    free(all);
    return bytes;
}

static double overhead_of(struct ec_policy policy)
{
    return (double)(policy.k + policy.m) / policy.k;
}

/* The estimate takes all objects to be on the drives, uncompressed, and in the
 * bucket's present code. */
static void warn_of_space(struct request *r, const struct meta_bucket *b,
                          struct ec_policy policy)
{
    char need_text[TEXT_SIZE_MAX], left_text[TEXT_SIZE_MAX];
    uint64_t bytes = bytes_of_bucket(r->store, b->name), left;
    struct bucket_rule now;
    double need;

    bucket_rule_of(r->store, b, &now);
    if (bytes == 0 || ec_policy_same(policy, now.policy)) {
        return;
    }
    need = (double)bytes * (overhead_of(policy) - overhead_of(now.policy));
    left = object_space_left(r->store->objects, now.realm);
    if (need > (double)left) {
        notices_add(r,
                    "with this erasure code, the bucket's objects need about "
                    "%s more, but only %s can be spared; their rewriting will "
                    "stop short of the space that uploads need, until you "
                    "delete objects or add drives",
                    text_size_human((uint64_t)need, need_text),
                    text_size_human(left, left_text));
    } else if (left == 0) {
        notices_add(r,
                    "the drives' remaining space is kept for uploads, so the "
                    "bucket's objects will not be rewritten until you delete "
                    "objects or add drives");
    }
}

/* The layout gets groups of the policy, if the drives can hold it. */
static int judge_policy(struct request *r, const struct meta_bucket *b,
                        const char *text, struct err *err)
{
    struct store *store = r->store;
    char warning[ERR_TEXT_SIZE] = "";
    struct store_policy *demands = policy_of_bucket(b);
    struct ec_policy policy = store->policy;
    int rc = is_default(text) ? 0 : ec_policy_parse(text, &policy, err);

    rc = rc == 0 ? store_check_segments(store, policy, err)
                 : err_wrap(err, rc, "ec");
    if (rc == 0) {
        rc = layout_add_policy(store, policy, demands, false, err);
    }
    if (rc == 0) {
        layout_warn_of_sharing(store, policy,
                               demands != NULL ? demands->realm : 0, warning,
                               sizeof warning);
        warn_of_space(r, b, policy);
    }
    if (warning[0] != '\0') {
        notices_add(r, "%s", warning);
    }
    store_policy_free(demands);
    return rc;
}

/* Checks both settings, which may be NULL, before either is stored. */
static int judge_settings(struct request *r, const struct meta_bucket *b,
                          const char *compression, const char *ec,
                          struct err *err)
{
    bool compress;

    if (compression == NULL && ec == NULL) {
        return err_set(err, ERR_BAD_INPUT,
                       "the request does not specify any setting to change");
    }
    if (compression != NULL && !is_default(compression) &&
        bucket_compression_parse(compression, &compress, err) != 0) {
        return ERR_BAD_INPUT;
    }
    return ec != NULL && judge_policy(r, b, ec, err) != 0 ? ERR_BAD_INPUT : 0;
}

static int propose_setting(struct request *r, const char *bucket,
                           enum meta_config_kind kind, const char *text,
                           struct err *err)
{
    size_t len = is_default(text) ? 0 : strlen(text);
    int rc = request_configure(r, bucket, kind, bytes_at(text, len), err);

    bucket_rules_forget(r->store, bucket);
    return rc;
}

int admin_bucket_set(struct request *r, struct err *err)
{
    const char *compression = admin_param(r, "compression");
    const char *ec = admin_param(r, "ec");
    struct meta_bucket bucket = {0};
    int rc = get_bucket(r, &bucket, err);

    if (rc == 0) {
        rc = judge_settings(r, &bucket, compression, ec, err);
    }
    /* Objects may have had any code since the last whole walk. */
    if (rc == 0 && ec != NULL) {
        rc = recode_again(r->store, &bucket, err);
    } else if (rc == 0 && compression != NULL) {
        rc = recode_keep_wanted(r->store, bucket.name, err);
    }
    if (rc == 0 && compression != NULL) {
        rc = propose_setting(r, bucket.name, META_CONFIG_COMPRESSION,
                             compression, err);
    }
    if (rc == 0 && ec != NULL) {
        rc = propose_setting(r, bucket.name, META_CONFIG_ERASURE, ec, err);
    }
    if (ec != NULL && text_ends(ec, "+0")) {
        notices_add(r, POLICY_NO_PARITY);
    }
    meta_bucket_free(&bucket);
    return rc == 0 ? admin_bucket(r, err) : rc;
}
