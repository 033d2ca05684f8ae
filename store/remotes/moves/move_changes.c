/* Notices what has changed in the old store besides its objects: a bucket's
 * settings, and the list of buckets (move_page.h). */
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "client/s3_abilities.h"
#include "client/s3_address.h"
#include "meta/propose.h"
#include "meta/tables/buckets/command_bucket.h"
#include "meta/tables/buckets/meta_record.h"
#include "meta/tables/moves/meta_move.h"
#include "store/identity/access.h"
#include "store/remotes/moves/move.h"
#include "store/remotes/moves/move_digest.h"
#include "store/remotes/moves/move_freeze.h"
#include "store/remotes/moves/move_page.h"
#include "store/store.h"

#define POLICY 0 /* its place among the settings */
#define OBJECT_LOCK 2

/* The state of a move has them in this order. */
static const char *const names[MOVE_SETTINGS] = {
    "policy",  "versioning", "object-lock", "cors",
    "tagging", "website",    "encryption"};

/* ---- the old store's settings ---- */

/* Some stores answer 500 for a setting that they do not implement. For the
 * policy that stays an error, because public access depends on it. */
static bool is_refusal(int rc, size_t setting)
{
    return move_source_refuses(rc) || (rc == ERR_IO && setting != POLICY);
}

static int read_setting(struct s3_client *c, const char *bucket, size_t setting,
                        uint64_t *out, struct err *err)
{
    char *text = NULL;
    int rc = move_get_document(c, bucket, names[setting], &text, err);

    if (rc == 0 && text[0] != '\0') {
        *out = move_digest(text);
    } else if (rc == 0 || rc == ERR_NOT_FOUND || rc == ERR_UNSUPPORTED) {
        *out = MOVE_SETTING_ABSENT;
    }
    free(text);
    return is_refusal(rc, setting) ? 0 : rc;
}

int move_read_settings(struct s3_client *c, const char *bucket,
                       uint64_t out[MOVE_SETTINGS], struct err *err)
{
    int rc = 0;

    for (size_t i = 0; i < MOVE_SETTINGS; i++) {
        out[i] = MOVE_SETTING_UNREADABLE;
    }
    for (size_t i = 0; i < MOVE_SETTINGS && rc == 0; i++) {
        rc = read_setting(c, bucket, i, &out[i], err);
    }
    return rc;
}

static bool has_changed(uint64_t recorded, uint64_t now)
{
    return recorded != MOVE_SETTING_UNKNOWN && recorded != now;
}

/* A setting that could not be read was not copied, and if it turns out to be
 * absent, nothing is missing. The policy is left to the operator, because
 * public access depends on it. */
static bool must_copy_again(size_t setting, uint64_t recorded, uint64_t now)
{
    if (setting != POLICY && recorded == MOVE_SETTING_UNREADABLE &&
        now == MOVE_SETTING_ABSENT) {
        return false;
    }
    return has_changed(recorded, now);
}

/* ---- a policy that freezes the bucket ---- */

/* Two digests of the policy that was copied. The first is needed if the policy
 * was translated, and the second if a script has changed its layout since. */
struct copied_policy {
    uint64_t recorded; /* of the old store's text */
    uint64_t here;     /* of this store's text, compacted */
};

static bool is_copied_policy(void *copied_policy, const char *text)
{
    const struct copied_policy *c = copied_policy;

    if (text == NULL) {
        return c->recorded == MOVE_SETTING_ABSENT;
    }
    return move_digest(text) == c->recorded ||
           move_digest_compact(text, strlen(text)) == c->here;
}

/* Returns true if the old store's policy has only gained Denies of writes. */
static bool is_only_frozen(const struct move_page *p)
{
    struct err err = {{0}};
    struct buf here = {0};
    char *there = NULL;
    bool frozen = false;

    if (move_get_document(p->source.client, p->bucket, names[POLICY], &there,
                          &err) == 0 &&
        meta_record_get(p->store->meta, p->bucket, META_RECORD_POLICY, &here,
                        &err) == 0) {
        struct copied_policy c = {
            p->state->settings[POLICY],
            move_digest_compact((const char *)here.data, here.len)};
        frozen = move_freeze_explains(there, is_copied_policy, &c);
    }
    buf_free(&here);
    free(there);
    return frozen;
}

/* ---- Object Lock ---- */

/* Returns true if both buckets have Object Lock without a default retention.
 * A bucket's first hold or minimum switches that on, at each store by itself,
 * so there is nothing to copy. */
static bool are_both_only_locked(const struct move_page *p)
{
    struct meta_bucket bucket = {.owner = NULL};
    const struct meta_config *here = &bucket.config[META_CONFIG_OBJECT_LOCK];
    struct err err = {{0}};
    char *there = NULL;
    bool are = p->source.locked &&
               meta_bucket_get(p->store->meta, p->bucket, &bucket, &err) == 0 &&
               here->len == META_LOCK_CONFIG &&
               here->value[0] == META_LOCK_NONE &&
               move_get_document(p->source.client, p->bucket,
                                 names[OBJECT_LOCK], &there, &err) == 0 &&
               s3_abilities_has_lock(there) &&
               strstr(there, "DefaultRetention") == NULL;

    meta_bucket_free(&bucket);
    free(there);
    return are;
}

/* ---- public access ---- */

/* Sets *@revoked if the old store may no longer grant the public access that
 * was copied. @policy is the digest of its present policy. */
static int ask_revoked(const struct move_page *p, uint64_t policy,
                       bool *revoked, struct err *err)
{
    uint64_t recorded = p->state->settings[POLICY];
    char *block = NULL;
    int rc;

    *revoked =
        has_changed(recorded, policy) ||
        (recorded == MOVE_SETTING_UNKNOWN && policy == MOVE_SETTING_ABSENT);
    if (*revoked) {
        return 0;
    }
    rc = move_get_document(p->source.client, p->bucket, "publicAccessBlock",
                           &block, err);
    if (rc == 0) {
        *revoked =
            (access_block_of(block, strlen(block)) & ACCESS_RESTRICT) != 0;
    }
    free(block);
    return move_source_refuses(rc) ? 0 : rc;
}

static void put_flag(struct buf *xml, const char *name, bool on)
{
    buf_printf(xml, "<%s>%s</%s>", name, on ? "true" : "false", name);
}

int move_add_block(struct store *store, const char *bucket, unsigned flag,
                   struct err *err)
{
    [[gnu::cleanup(buf_free)]] struct buf read = {};
    struct buf xml = {0}, command = {};
    int rc = meta_record_get(store->meta, bucket,
                             (enum meta_record_kind)META_CONFIG_PUBLIC_ACCESS,
                             &read, err);
    unsigned block =
        read.len > 0 ? access_block_of((const char *)read.data, read.len) : 0;

    if (rc != 0 || (block & flag) != 0) {
        return rc;
    }
    block |= flag;
    buf_str(&xml, "<PublicAccessBlockConfiguration>");
    put_flag(&xml, "BlockPublicAcls", block & ACCESS_BLOCK_ACLS);
    put_flag(&xml, "IgnorePublicAcls", block & ACCESS_IGNORE_ACLS);
    put_flag(&xml, "BlockPublicPolicy", block & ACCESS_BLOCK_POLICY);
    put_flag(&xml, "RestrictPublicBuckets", block & ACCESS_RESTRICT);
    buf_str(&xml, "</PublicAccessBlockConfiguration>");
    COMMAND(&command, BUCKET_CONFIG, .bucket = bytes_of(bucket),
            .kind = META_CONFIG_PUBLIC_ACCESS, .value = bytes_of_buf(&xml));
    command_config_replaces(&command, bytes_of_buf(&read));
    buf_free(&xml);
    rc = propose_and_free(store->meta, &command, err);
    return rc == ERR_PRECONDITION ? ERR_BUSY : rc;
}

static int guard_public_access(const struct move_page *p, uint64_t policy,
                               struct move_tally *t, struct err *err)
{
    struct access_bucket *b = NULL;
    bool revoked = false;
    int rc = access_bucket_read(p->store, p->bucket, &b, err);

    CHECK(p->state->switched_ms == 0);
    if (rc == 0 && b->policy_public) {
        rc = ask_revoked(p, policy, &revoked, err);
    }
    if (revoked) {
        move_lines_add(
            t->notes,
            "public access: the old store may no longer grant it, "
            "so RestrictPublicBuckets was set here; to lift the "
            "bucket's whole block, run aws --endpoint-url THIS_STORE s3api "
            "delete-public-access-block --bucket %s",
            p->bucket);
        /* The policy itself stays, because it may also deny. */
        rc = move_add_block(p->store, p->bucket, ACCESS_RESTRICT, err);
    }
    access_bucket_free(b);
    return rc;
}

/* ---- the report ---- */

/* After the switch the old store's settings are no longer the clients'. */
static void report(const struct move_page *p, struct move_tally *t,
                   const char *what, const char *name, const char *advice)
{
    if (p->state->switched_ms != 0) {
        move_lines_add(t->notes, "the old store has %s \"%.64s\"", what, name);
        return;
    }
    t->count[p->is_proof ? MOVE_DIFFERENT : MOVE_FAILED]++;
    move_lines_add(t->problems, "the old store has %s \"%.64s\"; %s", what,
                   name, advice);
}

static bool is_moved(struct store *store, const char *bucket)
{
    struct buf moved = {0};
    bool is;

    meta_record_get(store->meta, bucket, META_RECORD_MOVED, &moved, NULL);
    is = meta_move_stands(moved.data, moved.len);
    buf_free(&moved);
    return is;
}

/* AWS lists the buckets of all regions, but a remote reaches only one. */
static bool is_in_other_region(struct s3_client *client, const char *bucket)
{
    struct err err = {{0}};
    char *document = NULL;
    int rc = move_get_document(client, bucket, "versioning", &document, &err);

    free(document);
    return rc != 0 && strstr(err.text, S3_OTHER_REGION) != NULL;
}

static int list_unmoved(const struct move_page *p, struct move_overview *o,
                        struct err *err)
{
    struct s3_buckets all = {.count = 0};
    int rc = s3_client_list_buckets(p->source.client, &all, err);

    CHECK(!o->has_buckets);
    for (size_t i = 0; i < all.count; i++) {
        const char *name = all.items[i].name;
        if (!is_moved(p->store, name)) {
            bool is_far = is_in_other_region(p->source.client, name);
            buf_append(is_far ? &o->in_other_regions : &o->unmoved, name,
                       strlen(name) + 1);
        }
    }
    o->has_buckets = rc == 0;
    s3_buckets_free(&all);
    return rc;
}

static int find_buckets(const struct move_page *p, struct move_tally *t,
                        struct err *err)
{
    struct move_overview *o = &p->job->overview;
    int rc = o->has_buckets ? 0 : list_unmoved(p, o, err);

    for (size_t at = 0; at < o->unmoved.len;) {
        const char *name = (const char *)o->unmoved.data + at;
        report(p, t, "the unmoved bucket", name, "run godwit move start again");
        at += strlen(name) + 1;
    }
    for (size_t at = 0; at < o->in_other_regions.len;) {
        const char *name = (const char *)o->in_other_regions.data + at;
        move_lines_add(
            t->problems,
            "the bucket \"%.64s\" is in another region, and is not being moved",
            name);
        at += strlen(name) + 1;
    }
    return rc;
}

int move_find_changes(const struct move_page *p, struct move_tally *t,
                      struct err *err)
{
    const struct move_state *s = p->state;
    uint64_t now[MOVE_SETTINGS];
    int rc = move_read_settings(p->source.client, p->bucket, now, err);

    if (rc != 0) {
        return rc;
    }
    if (has_changed(s->settings[POLICY], now[POLICY]) && is_only_frozen(p)) {
        move_lines_add(t->notes,
                       "policy: the old store has a new Deny of writes, which "
                       "was not copied");
        now[POLICY] = s->settings[POLICY];
    }
    if (has_changed(s->settings[OBJECT_LOCK], now[OBJECT_LOCK]) &&
        are_both_only_locked(p)) {
        now[OBJECT_LOCK] = s->settings[OBJECT_LOCK];
    }
    for (size_t i = 0; i < MOVE_SETTINGS; i++) {
        if (must_copy_again(i, s->settings[i], now[i])) {
            report(p, t, "changed the setting", names[i],
                   "godwit move start --force copies it again");
        }
    }
    if (s->switched_ms == 0) {
        rc = guard_public_access(p, now[POLICY], t, err);
    }
    if (rc == 0 && s->all_buckets &&
        (p->is_proof || move_state_is_last_pass(s) ||
         move_state_is_cutting_over(s))) {
        rc = find_buckets(p, t, err);
    }
    return rc;
}
