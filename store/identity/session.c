#include "store/identity/session.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/mem.h"
#include "base/rng.h"
#include "base/text.h"
#include "base/wire.h"
#include "crypto/prim.h"
#include "store/identity/minio_policy.h"
#include "store/identity/person.h"
#include "store/identity/sign_out.h"
#include "store/identity/user_policy.h"
#include "store/keys/master_keys.h"
#include "store/store.h"

/* A session has one; another that has it too is opened again. */
#define PLACES 256

struct place {
    uint8_t sha256[PRIM_SHA256]; /* of the token */
    struct session *it;          /* NULL: none */
};

struct sessions {
    pthread_mutex_t mutex; /* guards the places */
    struct place places[PLACES];
};

struct sessions *sessions_new(void)
{
    struct sessions *s = mem_alloc(sizeof *s);

    CHECK(pthread_mutex_init(&s->mutex, NULL) == 0);
    return s;
}

void sessions_free(struct sessions *s)
{
    if (s != NULL) {
        for (size_t i = 0; i < PLACES; i++) {
            session_free(s->places[i].it);
        }
        pthread_mutex_destroy(&s->mutex);
        free(s);
    }
}

void session_free(struct session *s)
{
    if (s != NULL && atomic_fetch_sub(&s->counted.refs, 1) == 1) {
        access_user_free(s->person);
        iam_free(s->policy);
        iam_list_free(&s->context);
        mem_wipe(s, sizeof *s);
        free(s);
    }
}

static int no_root(struct err *err)
{
    return err_set(
        err, ERR_UNAVAILABLE,
        "this server has no root key, which temporary credentials require");
}

int session_read_context(const struct session_claims *c, struct iam_list *out,
                         struct err *err)
{
    struct wire_reader r;

    wire_init(&r, c->context, c->context_len);
    while (r.left > 0 && wire_ok(&r)) {
        char *name = get_text(&r, sizeof c->context);
        char *value = get_text(&r, sizeof c->context);
        if (name == NULL || value == NULL || !iam_list_put(out, name, value)) {
            wire_fail(&r);
        }
        free(name);
        free(value);
    }
    return wire_ok(&r) ? 0
                       : err_set(err, ERR_BAD_INPUT,
                                 "the session's context is damaged");
}

void session_log_word(struct buf *out, const char *text)
{
    for (const uint8_t *p = (const uint8_t *)text; *p != '\0'; p++) {
        if (*p <= ' ' || *p > '~' || *p == '"' || *p == '%') {
            buf_printf(out, "%%%02X", *p);
        } else {
            buf_char(out, (char)*p);
        }
    }
}

/* web_token_context puts the subject first, under the name ADDRESS:sub. */
static void put_subject(struct buf *out, const struct session_claims *c)
{
    struct wire_reader r;
    char *name, *subject;

    wire_init(&r, c->context, c->context_len);
    name = get_text(&r, sizeof c->context);
    subject = get_text(&r, sizeof c->context);
    if (name != NULL && subject != NULL) {
        session_log_word(out, name);
        buf_char(out, ':');
        session_log_word(out, subject);
    }
    free(name);
    free(subject);
}

static void name_person(struct session *s)
{
    struct buf words = {0};

    buf_str(&words, "assumed_by=");
    if (s->claims.kind == SESSION_WEB) {
        put_subject(&words, &s->claims);
    } else {
        session_log_word(&words, s->claims.user);
    }
    buf_str(&words, " session=");
    session_log_word(&words, s->claims.name);
    snprintf(s->assumed_by, sizeof s->assumed_by, "%.*s", (int)words.len,
             (const char *)words.data);
    buf_free(&words);
}

/* A token has no room for a translation, so it holds the policy as it was
 * written. */
int session_read_policy(const struct store *store, struct session *s,
                        struct err *err)
{
    const struct session_claims *c = &s->claims;
    struct json_tree *tree = NULL;
    struct buf text = {0};
    int rc;

    if (!server_is_minio(store->options)) {
        return iam_read(IAM_IDENTITY, NULL, c->policy, c->policy_len,
                        &s->policy, err);
    }
    rc = json_tree_read(c->policy, c->policy_len, &tree, err);
    if (rc != 0) {
        return rc;
    }
    rc = minio_policy_rewrite(json_tree_root(tree), &text, err);
    json_tree_free(tree);
    if (rc != 0) {
        return rc;
    }
    rc = iam_read(IAM_IDENTITY, NULL, text.data, text.len, &s->policy, err);
    buf_free(&text);
    return rc;
}

static int open_token(const struct store *store, const uint8_t root[ROOT_KEY],
                      const char *token, struct session **out, struct err *err)
{
    struct session *s = mem_alloc(sizeof *s);
    int rc = session_token_open(root, token, s->id, &s->claims, err);

    atomic_store(&s->counted.refs, 1);
    if (rc == 0 && s->claims.policy_len > 0) {
        rc = session_read_policy(store, s, err);
    }
    if (rc == 0) {
        rc = session_read_context(&s->claims, &s->context, err);
    }
    if (rc != 0) { /* never as if it had no policy */
        session_free(s);
        return ERR_BAD_INPUT;
    }
    if (s->claims.role[0] != '\0') {
        name_person(s);
    }
    session_keys(root, s->id, &s->keys);
    *out = s;
    return 0;
}

int session_find(struct store *store, const char *token, struct session **out,
                 struct err *err)
{
    uint8_t root[ROOT_KEY], sha256[PRIM_SHA256];
    struct session *s = NULL, *old;
    struct place *p;
    int rc;

    if (!master_keys_has_root(store)) {
        return no_root(err);
    }
    prim_sha256(token, strlen(token), sha256);
    p = &store->sessions->places[sha256[0]];
    pthread_mutex_lock(&store->sessions->mutex);
    if (p->it != NULL && memcmp(p->sha256, sha256, sizeof sha256) == 0) {
        s = p->it;
        atomic_fetch_add(&s->counted.refs, 1);
    }
    pthread_mutex_unlock(&store->sessions->mutex);
    if (s == NULL) {
        rc = master_keys_root(store, root)
                 ? open_token(store, root, token, &s, err)
                 : no_root(err);
        mem_wipe(root, sizeof root);
        if (rc != 0) {
            return rc;
        }
        atomic_fetch_add(&s->counted.refs, 1);
        pthread_mutex_lock(&store->sessions->mutex);
        old = p->it;
        memcpy(p->sha256, sha256, sizeof sha256);
        p->it = s;
        pthread_mutex_unlock(&store->sessions->mutex);
        session_free(old);
    }
    *out = s;
    return 0;
}

static struct access_user *share(struct access_user *u)
{
    if (u != NULL) {
        atomic_fetch_add(&u->counted.refs, 1);
    }
    return u;
}

/* Checks that @s has not ended, and gives its person if it has one. The answer
 * is kept until the catalogue changes. */
static int check_valid(struct store *store, struct session *s,
                       struct access_user **person, struct err *err)
{
    uint64_t stamp = meta_access_revision(store->meta) + 1;
    struct access_user *u, *old;
    bool known, lasting = true;
    int rc = 0;

    pthread_mutex_lock(&store->sessions->mutex);
    known = s->valid_at == stamp;
    u = known ? share(s->person) : NULL;
    pthread_mutex_unlock(&store->sessions->mutex);
    if (!known) {
        rc = sign_out_check(store, s, err);
    }
    /* In a role, the policies of the user that has assumed it do not apply. */
    if (!known && rc == 0 && s->claims.role[0] != '\0') {
        rc = user_policy_check_groups(store, s->claims.user, err);
    }
    if (!known && rc == 0 && s->claims.kind == SESSION_PERSON) {
        rc = person_of_session(store, &s->claims, clock_real_ms(), &u, &lasting,
                               err);
    }
    if (!known && rc == 0 && lasting) {
        pthread_mutex_lock(&store->sessions->mutex);
        old = s->person;
        s->person = share(u);
        s->valid_at = stamp;
        pthread_mutex_unlock(&store->sessions->mutex);
        access_user_free(old);
    }
    *person = u;
    return rc;
}

int session_asker(struct store *store, struct session *s,
                  struct access_user **out, struct err *err)
{
    int rc = check_valid(store, s, out, err);

    if (rc != 0 || s->claims.kind == SESSION_PERSON) {
        return rc;
    }
    return s->claims.kind == SESSION_WEB
               ? access_role(store, s->claims.role, out, err)
               : access_user(store, s->claims.access_key, out, err);
}

/* What the mark is of. A role has no secret, and an id that no other gets. */
static const char *secret_of(const struct access_user *u)
{
    return u->secret_key[0] != '\0' ? u->secret_key : u->id;
}

bool session_is_of(const struct store *store, const struct session *s,
                   const struct access_user *u)
{
    uint8_t root[ROOT_KEY], mark[SESSION_MARK];

    if (strcmp(s->claims.user, u->name) != 0 ||
        s->claims.made_ms < u->created_ms || !master_keys_root(store, root)) {
        return false;
    }
    session_mark(root, s->id, secret_of(u), mark);
    mem_wipe(root, sizeof root);
    return mem_diff(mark, s->claims.mark, sizeof mark) == 0;
}

void session_names(const struct access_user *u, const struct session_claims *c,
                   struct session_names *out)
{
    const char *name = c->name[0] != '\0' ? c->name : "-";

    snprintf(out->arn, sizeof out->arn, "arn:aws:sts::%s:assumed-role/%.80s/%s",
             u->account, u->short_name, name);
    snprintf(out->id, sizeof out->id, "%s:%s", u->id, name);
}

int session_make(const struct store *store, const struct access_user *u,
                 const char *access_key, struct session_claims *claims,
                 struct session_keys *keys, struct buf *token, struct err *err)
{
    uint8_t root[ROOT_KEY], id[SESSION_ID];

    if (!master_keys_root(store, root)) {
        return no_root(err);
    }
    rng_bytes(id, sizeof id);
    snprintf(claims->access_key, sizeof claims->access_key, "%s", access_key);
    snprintf(claims->user, sizeof claims->user, "%s", u->name);
    session_mark(root, id, secret_of(u), claims->mark);
    session_keys(root, id, keys);
    session_token_seal(root, id, claims, token);
    mem_wipe(root, sizeof root);
    return 0;
}
