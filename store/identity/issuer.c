#include "store/identity/issuer.h"

#include <pthread.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "client/http_client.h"
#include "client/http_endpoint.h"
#include "crypto/jwt.h"
#include "policy/json_tree.h"

#define WHOLE_MS 4000
#define DOCUMENT_MAX ((size_t)256 << 10)
#define KEYS_MAX 64
#define REFRESH_MS ((uint64_t)60 * 60 * 1000)
#define GOOD_MS ((uint64_t)24 * 60 * 60 * 1000)
#define DISCOVERY "/.well-known/openid-configuration"

struct named_key {
    char *id; /* "" for none */
    struct jwt_key *key;
};

struct key_set {
    struct named_key keys[KEYS_MAX];
    size_t count;
};

struct issuer {
    char *url; /* NULL: this place is free */
    struct key_set *set;
    uint64_t fetched_ms; /* when @set was */
    uint64_t asked_ms;   /* for a key that was not known, or in vain; or 0 */
    bool fetching;
    struct err trouble; /* of the last time; "" when that went well */
};

struct issuers {
    pthread_mutex_t mutex; /* guards all */
    pthread_cond_t fetched;
    unsigned waiting;
    struct issuer list[ISSUERS_MAX];
};

/* ---- key sets ---- */

static void key_set_free(struct key_set *s)
{
    if (s != NULL) {
        for (size_t i = 0; i < s->count; i++) {
            free(s->keys[i].id);
            jwt_key_free(s->keys[i].key);
        }
        free(s);
    }
}

static const char *member(const struct json_node *n, const char *name)
{
    const struct json_node *m = json_tree_member(n, name);

    return m != NULL && m->kind == JSON_STRING ? m->text : "";
}

/* Those of other kinds, or for other uses, are left out. */
static void add_key(struct key_set *s, const struct json_node *n)
{
    const char *kind = member(n, "kty");
    struct jwt_key *key = NULL;

    if (s->count == KEYS_MAX || strcmp(member(n, "use"), "enc") == 0) {
        return;
    }
    if ((strcmp(kind, "RSA") == 0 &&
         jwt_key_rsa(member(n, "n"), member(n, "e"), &key, NULL) == 0) ||
        (strcmp(kind, "EC") == 0 && strcmp(member(n, "crv"), "P-256") == 0 &&
         jwt_key_p256(member(n, "x"), member(n, "y"), &key, NULL) == 0)) {
        s->keys[s->count++] =
            (struct named_key){mem_strdup(member(n, "kid")), key};
    }
}

static int read_set(const struct json_node *root, struct key_set **out,
                    struct err *err)
{
    const struct json_node *keys = json_tree_member(root, "keys");
    struct key_set *s = mem_alloc(sizeof *s);

    for (const struct json_node *n = keys != NULL ? keys->first : NULL;
         n != NULL; n = n->next) {
        add_key(s, n);
    }
    if (s->count == 0) {
        key_set_free(s);
        return err_set(err, ERR_UNAVAILABLE,
                       "its key set has no key for RS256 or ES256");
    }
    *out = s;
    return 0;
}

/* ---- asking ---- */

int issuer_check_url(const char *url, struct err *err)
{
    struct http_endpoint e;
    int rc;

    for (const char *p = url; *p != '\0'; p++) {
        if (*p <= ' ' || *p > '~' || strchr("?#@\\\"<>", *p) != NULL) {
            return err_set(
                err, ERR_BAD_INPUT,
                "it has a character that is not valid in an issuer's URL");
        }
    }
    rc = http_url_endpoint(url, &e, err);
    if (rc == 0) {
        if (!e.tls && !http_endpoint_is_loopback(&e)) {
            rc = err_set(err, ERR_BAD_INPUT, "it must begin with https://");
        }
        http_endpoint_free(&e);
    }
    return rc;
}

static int take(void *arg, const struct http_response *r, const void *p,
                size_t len, struct err *err)
{
    struct buf *out = arg;

    (void)r;
    if (len > DOCUMENT_MAX - out->len) {
        return err_set(err, ERR_LIMIT, "its document is over %zu KiB",
                       DOCUMENT_MAX >> 10);
    }
    buf_append(out, p, len);
    return 0;
}

static int get(struct http_client *c, const char *path, struct json_tree **out,
               struct err *err)
{
    const struct http_header accept = {"accept", "application/json"};
    struct http_response response = {0};
    struct buf body = {0};
    int rc = http_client_request(c,
                                 &(struct http_request){
                                     .method = "GET",
                                     .target = path,
                                     .headers = &accept,
                                     .header_count = 1,
                                     .sink = take,
                                     .sink_arg = &body,
                                 },
                                 &response, err);

    if (rc == 0 && response.status != 200) {
        rc = err_set(err, ERR_UNAVAILABLE, "it answered %d", response.status);
    }
    if (rc == 0) {
        rc = json_tree_read(body.data != NULL ? body.data : (uint8_t *)"",
                            body.len, out, err);
    }
    http_response_free(&response);
    buf_free(&body);
    return rc == 0 ? 0 : err_wrap(err, ERR_UNAVAILABLE, "%.200s", path);
}

/* The path of the key set, which @endpoint must have; free(). */
static int find_set(struct http_client *c, const char *endpoint,
                    const char *url, const char *path, char **out,
                    struct err *err)
{
    size_t len = strlen(path);
    char *target = mem_printf(
        "%.*s" DISCOVERY,
        (int)(len > 0 && path[len - 1] == '/' ? len - 1 : len), path);
    struct json_tree *tree = NULL;
    int rc = get(c, target, &tree, err);

    free(target);
    if (rc == 0) {
        const struct json_node *root = json_tree_root(tree);
        const char *at;
        char *where;
        http_url_split(member(root, "jwks_uri"), &where, &at);
        if (strcmp(member(root, "issuer"), url) != 0) {
            rc = err_set(err, ERR_UNAVAILABLE, "it calls itself \"%.200s\"",
                         member(root, "issuer"));
        } else if (!text_ieq(where, endpoint) || at[0] != '/') {
            rc = err_set(err, ERR_UNAVAILABLE,
                         "its keys are at another host, \"%.200s\"",
                         member(root, "jwks_uri"));
        } else {
            *out = mem_strdup(at);
        }
        free(where);
        json_tree_free(tree);
    }
    return rc;
}

static int fetch(const char *url, struct key_set **out, struct err *err)
{
    struct http_client_options options = {.connect_timeout_ms = WHOLE_MS,
                                          .stall_timeout_ms = WHOLE_MS,
                                          .whole_timeout_ms = WHOLE_MS};
    struct http_client *c = NULL;
    struct json_tree *tree = NULL;
    char *endpoint, *set = NULL;
    const char *path;
    int rc;

    http_url_split(url, &endpoint, &path);
    options.endpoint = endpoint;
    rc = http_client_new(&options, &c, err);
    if (rc == 0) {
        rc = find_set(c, endpoint, url, path, &set, err);
    }
    if (rc == 0) {
        rc = get(c, set, &tree, err);
    }
    if (rc == 0) {
        rc = read_set(json_tree_root(tree), out, err);
        json_tree_free(tree);
    }
    http_client_free(c);
    free(set);
    free(endpoint);
    return rc;
}

/* ---- what is known ---- */

struct issuers *issuers_new(void)
{
    struct issuers *s = mem_alloc(sizeof *s);

    CHECK(pthread_mutex_init(&s->mutex, NULL) == 0);
    CHECK(pthread_cond_init(&s->fetched, NULL) == 0);
    return s;
}

static void forget(struct issuer *i)
{
    free(i->url);
    key_set_free(i->set);
    *i = (struct issuer){.url = NULL};
}

void issuers_free(struct issuers *s)
{
    if (s != NULL) {
        for (size_t i = 0; i < ISSUERS_MAX; i++) {
            forget(&s->list[i]);
        }
        pthread_cond_destroy(&s->fetched);
        pthread_mutex_destroy(&s->mutex);
        free(s);
    }
}

/* Its place, or a free one, or that of whose keys are the oldest. NULL: all are
 * being asked. */
static struct issuer *place_of(struct issuers *s, const char *url)
{
    struct issuer *best = NULL;

    for (size_t i = 0; i < ISSUERS_MAX; i++) {
        struct issuer *one = &s->list[i];
        if (one->url != NULL && strcmp(one->url, url) == 0) {
            return one;
        }
        if (!one->fetching &&
            (best == NULL ||
             (best->url != NULL &&
              (one->url == NULL || one->fetched_ms < best->fetched_ms)))) {
            best = one;
        }
    }
    if (best != NULL) {
        forget(best);
        best->url = mem_strdup(url);
    }
    return best;
}

/* By what is known at @now_ms: 0, ERR_MISMATCH, or ERR_NOT_FOUND when there is
 * no such key. */
static int judge(const struct issuer *i, const char *key_id,
                 const struct jwt *t, uint64_t now_ms)
{
    int rc = ERR_NOT_FOUND;

    if (i->set == NULL || now_ms - i->fetched_ms > GOOD_MS) {
        return rc;
    }
    for (size_t k = 0; k < i->set->count; k++) {
        const struct named_key *key = &i->set->keys[k];
        if (key_id[0] != '\0' && strcmp(key->id, key_id) != 0) {
            continue;
        }
        if (jwt_is_by(t, key->key)) {
            return 0;
        }
        rc = key_id[0] != '\0' ? ERR_MISMATCH : rc;
    }
    return rc;
}

/* Ask the provider of @i, without the mutex. */
static void renew(struct issuers *s, struct issuer *i, bool had_keys)
{
    struct key_set *set = NULL;
    struct err err = {{0}};
    int rc;

    i->fetching = true; /* keeps the place */
    pthread_mutex_unlock(&s->mutex);
    rc = fetch(i->url, &set, &err);
    if (rc != 0) {
        log_errf(LOG_WARN, "identity provider", "%s: %s", i->url, err.text);
    }
    pthread_mutex_lock(&s->mutex);
    i->fetching = false;
    i->trouble = err;
    i->asked_ms = had_keys || rc != 0 ? clock_elapsed_ms() + 1 : 0;
    if (rc == 0) {
        key_set_free(i->set);
        i->set = set;
        i->fetched_ms = clock_elapsed_ms();
        i->trouble.text[0] = '\0';
    }
    pthread_cond_broadcast(&s->fetched);
}

static int refuse(const struct issuer *i, int rc, struct err *err)
{
    if (rc == ERR_NOT_FOUND && i->trouble.text[0] != '\0') {
        return err_set(err, ERR_UNAVAILABLE, "%s", i->trouble.text);
    }
    return err_set(
        err, ERR_MISMATCH,
        rc == ERR_NOT_FOUND
            ? "signature: the issuer has no such key"
            : "signature: it does not match the key that the token names");
}

int issuer_verify(struct issuers *s, const char *url, const char *key_id,
                  const struct jwt *t, struct err *err)
{
    struct issuer *i;
    bool asked = false;
    int rc;

    pthread_mutex_lock(&s->mutex);
    while ((i = place_of(s, url)) != NULL) {
        uint64_t now_ms = clock_elapsed_ms();
        bool old = i->set == NULL || now_ms - i->fetched_ms > REFRESH_MS;
        rc = judge(i, key_id, t, now_ms);
        if (rc == ERR_MISMATCH || (rc == 0 && (!old || i->fetching)) || asked) {
            break;
        }
        if (i->fetching && s->waiting == ISSUER_WAITING_MAX) {
            pthread_mutex_unlock(&s->mutex);
            return err_set(err, ERR_BUSY, "its keys are being fetched");
        }
        if (i->fetching) {
            s->waiting++;
            pthread_cond_wait(&s->fetched, &s->mutex);
            s->waiting--;
            continue;
        }
        if (i->asked_ms != 0 && now_ms - i->asked_ms < ISSUER_PAUSE_MS) {
            break;
        }
        renew(s, i, i->set != NULL);
        asked = true;
    }
    if (i == NULL) {
        rc = err_set(err, ERR_BUSY,
                     "too many providers' keys are being fetched");
    } else if (rc != 0) {
        rc = refuse(i, rc, err);
    }
    pthread_mutex_unlock(&s->mutex);
    return rc;
}
