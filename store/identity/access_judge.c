#include "store/identity/access_judge.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/mem.h"
#include "base/text.h"
#include "store/identity/access.h"
#include "store/identity/session.h"
#include "store/identity/web_token.h"
#include "store/store.h"

#define ARN_MAX (sizeof "arn:aws:s3:::/" + META_BUCKET_MAX + META_KEY_MAX)

/* What policies see of a question, and the strings that were made for it. */
struct context {
    struct iam_request request;
    struct access_keys own; /* used if the question has none */
    struct access_keys *keys;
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
    access_keys_add(c->keys, "aws:principaltype",
                    u->root           ? "Account"
                    : role || u->role ? "AssumedRole"
                                      : "User");
    access_keys_add(c->keys, "aws:username", u->role ? NULL : u->short_name);
    access_keys_add(c->keys, "aws:userid", role ? c->role.id : u->id);
    access_keys_add(c->keys, "aws:principalarn", u->arn);
    access_keys_add(c->keys, "aws:principalaccount", u->account);
    add_list(c->keys, &u->tags);
}

/* Of two keys with one name the first counts, so the tags of a session come
 * before those of its role. */
static void add_principal(struct context *c, const struct access_question *q)
{
    if (q->session != NULL) {
        add_list(c->keys, &q->session->context);
        access_keys_add(c->keys, "aws:tokenissuetime",
                        text_iso8601(q->session->claims.made_ms, c->issued));
    }
    for (size_t i = 0; q->web != NULL && i < q->web->key_count; i++) {
        add_key(c->keys, q->web->keys[i]);
    }
    c->request.federated = q->web != NULL ? q->web->provider : NULL;
    if (q->user != NULL) {
        add_user(c, q);
    } else {
        access_keys_add(c->keys, "aws:principaltype", "Anonymous");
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
    c->own.count = 0;
    c->keys = q->keys != NULL ? q->keys : &c->own;
    c->request = (struct iam_request){
        .resource = q->arn != NULL
                        ? q->arn
                        : s3_arn(c->resource, q->bucket_name, q->key),
        .all_keys = q->all_keys,
        .any_key = q->any_key,
        .hopeful = q->hopeful,
        .open_keys = q->open_keys};
    snprintf(c->epoch, sizeof c->epoch, "%" PRIu64, q->time_ms / 1000);
    access_keys_add(c->keys, "aws:currenttime",
                    text_iso8601(q->time_ms, c->now));
    access_keys_add(c->keys, "aws:epochtime", c->epoch);
    access_keys_add(c->keys, "aws:requestedregion", store->region);
    access_keys_add(c->keys, ACCESS_INCIDENTAL, q->incidental ? "true" : NULL);
    if (q->bucket != NULL) {
        access_keys_add(c->keys, "s3:resourceaccount", q->bucket->account);
        access_keys_add(c->keys, "aws:resourceaccount", q->bucket->account);
    }
    add_principal(c, q);
    c->request.keys = c->keys->keys;
    c->request.key_count = c->keys->count;
}

static struct decision_principal principal_of(const struct access_question *q)
{
    const struct access_user *u = q->user;

    if (u == NULL) {
        return (struct decision_principal){.name = NULL};
    }
    return (struct decision_principal){
        .name = u->name,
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
        .policy = b->policy,
        .unreadable = b->unreadable,
        .policy_public = b->policy_public,
        .block = b->block,
        .acl = b->ownership != ACCESS_OWNER_ENFORCED ? &b->acl : NULL,
        .rules = b->demands,
        .key = q->key,
        .object_acl = q->object_acl};
}

struct decision access_judge(const struct store *store,
                             const struct access_question *q)
{
    const struct decision_principal who = principal_of(q);
    const struct decision_resource what = resource_of(q);
    size_t given = q->keys != NULL ? q->keys->count : 0;
    struct decision d;
    MEM_UNZEROED struct context c;

    if (!decision_needs_context(&who, &what) && !q->all_keys) {
        return decide(&who, &q->action, &what, NULL);
    }
    make_context(store, q, &c);
    d = decide(&who, &q->action, &what, &c.request);
    c.keys->count = given;
    return d;
}

bool access_needs_keys(const struct access_question *q)
{
    const struct decision_principal who = principal_of(q);
    const struct decision_resource what = resource_of(q);

    return decision_needs_context(&who, &what);
}

bool access_needs_tags(const struct access_question *q)
{
    const struct decision_principal who = principal_of(q);
    const struct decision_resource what = resource_of(q);

    return decision_needs_tags(&who, &what);
}
