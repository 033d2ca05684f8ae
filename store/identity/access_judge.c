#include "store/identity/access_judge.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/mem.h"
#include "base/text.h"
#include "policy/action_keys.h"
#include "store/identity/access.h"
#include "store/identity/session.h"
#include "store/identity/web_token.h"
#include "store/store.h"

#define ARN_MAX (sizeof "arn:aws:s3:::/" + META_BUCKET_MAX + META_KEY_MAX)

/* What policies see of a question, and the strings that were made for it. */
struct context {
    struct iam_request request;
    struct access_keys keys;
    uint64_t asks; /* no other key needs a value */
    char now[TEXT_TIME_MAX], issued[TEXT_TIME_MAX], epoch[24];
    struct session_names role;
    char root_as_user[ACCESS_ARN_MAX];
    char resource[ARN_MAX];
};

static void add_key(struct access_keys *keys, struct iam_key key)
{
    CHECK(keys->count < ACCESS_KEYS_MAX);
    keys->keys[keys->count++] = key;
}

void access_keys_add(struct access_keys *keys, const char *name,
                     const char *value)
{
    if (value != NULL) {
        const char **slot = &keys->values[keys->count];
        add_key(keys, (struct iam_key){name, slot, 1});
        *slot = value;
    }
}

static bool asks(const struct context *c, enum action_key key)
{
    return (c->asks & action_key_bit(key)) != 0;
}

static void add_list(struct access_keys *keys, const struct iam_list *l)
{
    for (size_t i = 0; i < l->count; i++) {
        access_keys_add(keys, l->entries[i].name, l->entries[i].text);
    }
}

static void add_user(struct context *c, const struct access_question *q)
{
    const struct access_user *u = q->user;
    bool role = q->session != NULL && q->session->claims.role[0] != '\0';
    bool one = q->open_principal == NULL; /* or else it stands for many */

    if (role) {
        session_names(u, &q->session->claims, &c->role);
    }
    if (u->root) {
        access_arn(u->account, "user", "/", u->name, c->root_as_user);
        c->request.root_as_user = c->root_as_user;
    }
    c->request.principal = u->arn;
    c->request.other_principal = role ? c->role.arn : u->short_arn;
    c->request.account = u->account;
    c->request.canonical = u->canonical_id;
    access_keys_add(&c->keys, "aws:principaltype",
                    u->root           ? "Account"
                    : role || u->role ? "AssumedRole"
                                      : "User");
    access_keys_add(&c->keys, "aws:principalaccount", u->account);
    access_keys_add(&c->keys, "aws:principalisawsservice", "false");
    access_keys_add(&c->keys, "aws:principalarn",
                    one || u->role ? u->arn : NULL);
    if (one) {
        access_keys_add(&c->keys, "aws:username",
                        u->role ? NULL : u->short_name);
        access_keys_add(&c->keys, "aws:userid", role ? c->role.id : u->id);
        add_list(&c->keys, &u->tags);
    }
}

/* Of two keys with one name the first counts, so the tags of a session come
 * before those of its role. */
static void add_principal(struct context *c, const struct access_question *q)
{
    if (q->session != NULL) {
        add_list(&c->keys, &q->session->context);
        access_keys_add(&c->keys, "aws:multifactorauthpresent", "false");
    }
    if (q->session != NULL && asks(c, KEY_TOKEN_TIME)) {
        access_keys_add(&c->keys, "aws:tokenissuetime",
                        text_iso8601(q->session->claims.made_ms, c->issued));
    }
    for (size_t i = 0; q->web != NULL && i < q->web->key_count; i++) {
        add_key(&c->keys, q->web->keys[i]);
    }
    c->request.federated = q->web != NULL ? q->web->provider : NULL;
    if (q->user != NULL) {
        add_user(c, q);
    } else {
        access_keys_add(&c->keys, "aws:principaltype", "Anonymous");
    }
    if (q->user == NULL && q->web == NULL) {
        access_keys_add(&c->keys, "aws:userid", "anonymous");
        access_keys_add(&c->keys, "aws:principalaccount", "anonymous");
    }
}

/* Most requests of users come here, and snprintf costs five times as much. */
static const char *s3_arn(char out[ARN_MAX], const char *bucket,
                          const char *key)
{
    const char *const parts[] = {"arn:aws:s3:::", bucket, "/", key};
    size_t len = 0;

    for (size_t i = 0; i < (key != NULL ? 4 : 2); i++) {
        size_t n = strnlen(parts[i], ARN_MAX - 1 - len);
        memcpy(out + len, parts[i], n);
        len += n;
    }
    out[len] = '\0';
    return out;
}

static void make_context(const struct store *store,
                         const struct access_question *q, struct context *c)
{
    const char *account = q->bucket != NULL ? q->bucket->account
                          : q->user != NULL && (q->kind == DECISION_ACCOUNT ||
                                                q->action.with_upload)
                              ? q->user->account
                              : NULL;

    c->keys.count = 0;
    for (size_t i = 0; q->keys != NULL && i < q->keys->count; i++) {
        if (action_has_key(q->action.name, q->keys->keys[i].name)) {
            add_key(&c->keys, q->keys->keys[i]);
        }
    }
    c->request = (struct iam_request){
        .resource = q->arn != NULL
                        ? q->arn
                        : s3_arn(c->resource, q->bucket_name, q->key),
        .all_keys = q->all_keys,
        .any_key = q->any_key,
        .hopeful = q->hopeful,
        .open_keys = q->open_keys,
        .open_principal = q->open_principal};
    if (asks(c, KEY_CURRENT_TIME) || asks(c, KEY_EPOCH_TIME)) {
        snprintf(c->epoch, sizeof c->epoch, "%" PRIu64, q->time_ms / 1000);
        access_keys_add(&c->keys, "aws:currenttime",
                        text_iso8601(q->time_ms, c->now));
        access_keys_add(&c->keys, "aws:epochtime", c->epoch);
    }
    access_keys_add(&c->keys, "aws:viaawsservice", "false");
    access_keys_add(&c->keys, "aws:requestedregion", store->region);
    access_keys_add(&c->keys, ACCESS_INCIDENTAL, q->incidental ? "true" : NULL);
    access_keys_add(&c->keys, "aws:resourceaccount", account);
    if (asks(c, KEY_S3_ACCOUNT) && text_starts(q->action.name, "s3:")) {
        access_keys_add(&c->keys, "s3:resourceaccount", account);
    }
    if (asks(c, KEY_CREATES) && strcmp(q->action.name, "s3:PutObject") == 0) {
        /* A request that only prepares an object has said so above. */
        access_keys_add(&c->keys, "s3:objectcreationoperation", "true");
    }
    add_principal(c, q);
    c->request.keys = c->keys.keys;
    c->request.key_count = c->keys.count;
}

static struct decision_principal principal_of(const struct access_question *q)
{
    const struct access_user *u = q->user;

    if (u == NULL) {
        return (struct decision_principal){.name = NULL};
    }
    return (struct decision_principal){
        .name = u->name,
        .alias = u->has_alias ? u->short_name : NULL,
        .owner = u->owner,
        .root = u->root,
        .member = u->member,
        .confined = u->confined,
        .identity = u->policy,
        .account = u->account_policy,
        .key = u->key_policy,
        .session = q->session != NULL ? q->session->policy : NULL};
}

static struct decision_resource resource_of(const struct access_question *q)
{
    const struct access_bucket *b = q->bucket;

    if (b == NULL) {
        return (struct decision_resource){.kind = q->kind,
                                          .owner = q->role_owner,
                                          .policy = q->trust,
                                          .key = q->key};
    }
    return (struct decision_resource){
        .kind = q->kind,
        .owner = b->owner,
        .tenants_bucket = b->of_tenant ? q->bucket_name : nullptr,
        .policy = b->policy,
        .unreadable = b->unreadable,
        .policy_public = b->policy_public,
        .block = b->block,
        .acl = b->ownership != ACCESS_OWNER_ENFORCED ? &b->acl : NULL,
        .rules = b->demands,
        .key = q->key,
        .object_acl = q->object_acl};
}

/* Gives the unverified keys their plain names. Returns false if there is none.
 */
static bool believe_unverified(struct access_keys *keys)
{
    bool has_one = false;

    for (size_t i = 0; i < keys->count; i++) {
        if (keys->keys[i].name[0] == WEB_UNVERIFIED[0]) {
            keys->keys[i].name += strlen(WEB_UNVERIFIED);
            has_one = true;
        }
    }
    return has_one;
}

struct decision access_judge(const struct store *store,
                             const struct access_question *q)
{
    const struct decision_principal who = principal_of(q);
    const struct decision_resource what = resource_of(q);
    MEM_UNZEROED struct context c;

    if (!decision_needs_context(&who, &what) && !q->all_keys) {
        return decide(&who, &q->action, &what, NULL);
    }
    c.asks = decision_asks(&who, &what);
    make_context(store, q, &c);
    const struct decision d = decide(&who, &q->action, &what, &c.request);
    if (!d.allow || !believe_unverified(&c.keys)) {
        return d;
    }
    const struct decision believed =
        decide(&who, &q->action, &what, &c.request);
    return believed.allow ? d : believed;
}

uint64_t access_asks(const struct access_question *q)
{
    const struct decision_principal who = principal_of(q);
    const struct decision_resource what = resource_of(q);

    return decision_asks(&who, &what);
}

bool access_needs_tags(const struct access_question *q)
{
    return (access_asks(q) & action_key_bit(KEY_EXISTING_TAG)) != 0;
}
