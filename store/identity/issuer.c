#include "store/identity/issuer.h"

#include <pthread.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/buf.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "client/http_client.h"
#include "client/http_endpoint.h"
#include "crypto/base64.h"
#include "crypto/jwt.h"
#include "store/identity/provider.h"

#define WHOLE_MS 4000
#define DOCUMENT_MAX ((size_t)256 << 10)
#define REFRESH_MS ((uint64_t)60 * 60 * 1000)
#define GOOD_MS ((uint64_t)24 * 60 * 60 * 1000)

struct named_key {
    char *id; /* "" for none */
    struct jwt_key *key;
};

struct key_set {
    struct named_key *keys; /* DOCUMENT_MAX bounds their number. */
    size_t count;
    /* From the discovery document, unchecked; NULL if that was not read. */
    char *sign_in_page, *token_endpoint;
};

struct issuer {
    char *source; /* a hash of its settings; NULL: this place is free */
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
        free(s->keys);
        free(s->sign_in_page);
        free(s->token_endpoint);
        free(s);
    }
}

/* Those of other kinds, or for other uses, are left out. */
static void add_key(struct key_set *s, const struct json_node *n)
{
    const char *kind = json_text_or(n, "kty", "");
    struct jwt_key *key = NULL;

    if (strcmp(json_text_or(n, "use", ""), "enc") == 0) {
        return;
    }
    if ((strcmp(kind, "RSA") == 0 &&
         jwt_key_rsa(json_text_or(n, "n", ""), json_text_or(n, "e", ""), &key,
                     NULL) == 0) ||
        (strcmp(kind, "EC") == 0 &&
         strcmp(json_text_or(n, "crv", ""), "P-256") == 0 &&
         jwt_key_p256(json_text_or(n, "x", ""), json_text_or(n, "y", ""), &key,
                      NULL) == 0)) {
        s->keys = array_grow(s->keys, s->count, sizeof *s->keys);
        s->keys[s->count++] =
            (struct named_key){mem_strdup(json_text_or(n, "kid", "")), key};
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

static int parse_set(const void *text, size_t len, struct key_set **out,
                     struct err *err)
{
    struct json_tree *tree = NULL;
    int rc = json_tree_read(text, len, &tree, err);

    if (rc == 0) {
        rc = read_set(json_tree_root(tree), out, err);
        json_tree_free(tree);
    }
    return rc;
}

int issuer_check_keys(const void *text, size_t len, struct err *err)
{
    struct key_set *set = NULL;
    int rc = parse_set(text, len, &set, err);

    key_set_free(set);
    return rc == 0 ? 0 : ERR_BAD_INPUT;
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

int issuer_check_hosts(const char *list, struct err *err)
{
    char *host;
    int rc = 0;

    while (rc == 0 && (host = provider_list_next(&list)) != NULL) {
        char *url = mem_printf("https://%s", host);
        if (strpbrk(host, "/*;'") != NULL || issuer_check_url(url, NULL) != 0) {
            rc = err_set(err, ERR_BAD_INPUT,
                         "\"%.100s\" is not HOST or HOST:PORT; separate "
                         "several with commas",
                         host);
        }
        free(url);
        free(host);
    }
    return rc;
}

static int take(void *arg, const struct http_response *r, const void *p,
                size_t len, struct err *err)
{
    struct buf *out = arg;

    (void)r;
    if (len > DOCUMENT_MAX - out->len) {
        return err_set(err, ERR_LIMIT, "its response is larger than %zu KiB",
                       DOCUMENT_MAX >> 10);
    }
    buf_append(out, p, len);
    return 0;
}

/* The caller frees @response and @body in any case. */
static int fetch(struct http_client *c, const char *path,
                 struct http_response *response, struct buf *body,
                 struct err *err)
{
    const struct http_header accept = {"accept", "application/json"};
    int rc = http_client_request(c,
                                 &(struct http_request){
                                     .method = "GET",
                                     .target = path,
                                     .headers = &accept,
                                     .header_count = 1,
                                     .sink = take,
                                     .sink_arg = body,
                                 },
                                 response, err);

    if (rc == 0 && response->status != 200) {
        rc = err_set(err, ERR_UNAVAILABLE, "it answered %d", response->status);
    }
    return rc;
}

static int get(struct http_client *c, const char *path, struct json_tree **out,
               struct err *err)
{
    struct http_response response = {0};
    struct buf body = {0};
    int rc = fetch(c, path, &response, &body, err);

    if (rc == 0) {
        rc = json_tree_read(body.data != NULL ? body.data : (uint8_t *)"",
                            body.len, out, err);
    }
    http_response_free(&response);
    buf_free(&body);
    return rc == 0 ? 0 : err_wrap(err, ERR_UNAVAILABLE, "%.200s", path);
}

/* Connects to the host of @url, and points *@path at the rest of it. */
static int open_client(const struct record_row *p, const char *url,
                       struct http_client **out, const char **path,
                       struct err *err)
{
    uint64_t ms = record_row_has(p, PROVIDER_TIMEOUT)
                      ? record_row_u64(p, PROVIDER_TIMEOUT)
                      : WHOLE_MS;
    struct http_client_options options = {.connect_timeout_ms = ms,
                                          .stall_timeout_ms = ms,
                                          .whole_timeout_ms = ms};
    struct provider_ca ca;
    char *endpoint;
    int rc = provider_ca_open(p, &ca, err);

    http_url_split(url, &endpoint, path);
    if (**path == '\0') {
        *path = "/";
    }
    options.endpoint = endpoint;
    options.ca_file = ca.path;
    if (rc == 0) {
        rc = http_client_new(&options, out, err);
    }
    provider_ca_close(&ca);
    free(endpoint);
    return rc == 0 ? 0 : ERR_UNAVAILABLE;
}

static int get_url(const struct record_row *p, const char *url,
                   struct json_tree **out, struct err *err)
{
    struct http_client *c = NULL;
    const char *path = NULL;
    int rc = open_client(p, url, &c, &path, err);

    if (rc == 0) {
        rc = get(c, path, out, err);
    }
    http_client_free(c);
    return rc;
}

static int get_set(const struct record_row *p, const char *url,
                   struct key_set **out, struct err *err)
{
    struct json_tree *tree = NULL;
    int rc = get_url(p, url, &tree, err);

    if (rc == 0) {
        rc = read_set(json_tree_root(tree), out, err);
        json_tree_free(tree);
    }
    return rc;
}

/* ---- discovery ---- */

static bool has_same_origin(const char *a, const char *b)
{
    const char *ignored;
    char *here, *there;
    bool same;

    http_url_split(a, &here, &ignored);
    http_url_split(b, &there, &ignored);
    same = text_ieq(here, there);
    free(here);
    free(there);
    return same;
}

/* The operator names a host in the list, or in the URL of the key set. */
static bool is_named(const struct record_row *p, const struct http_endpoint *e)
{
    const char *list = record_row_text(p, PROVIDER_HOSTS);
    const char *jwks = record_row_text(p, PROVIDER_JWKS);
    struct http_endpoint keys;
    bool named = false;
    char *host;

    if (jwks[0] != '{' && http_url_endpoint(jwks, &keys, NULL) == 0) {
        named = text_ieq(keys.host, e->host);
        http_endpoint_free(&keys);
    }
    while (!named && (host = provider_list_next(&list)) != NULL) {
        named = text_ieq(host, e->host) || text_ieq(host, e->authority);
        free(host);
    }
    return named;
}

/* Checks the @url that is the @member of a discovery document. */
static int check_address(const char *member, const char *url, struct err *err)
{
    char *bare = mem_strndup(url, strcspn(url, "?"));
    int rc = issuer_check_url(bare, err);

    free(bare);
    if (rc != 0) {
        return err_wrap(err, ERR_UNAVAILABLE,
                        "its discovery document has no usable %s", member);
    }
    return 0;
}

/* Like check_address, for a URL that the server itself would call. */
static int check_callable(const struct record_row *p, const char *member,
                          const char *url, struct err *err)
{
    struct http_endpoint e;
    int rc = 0;

    if (has_same_origin(provider_url(p), url)) {
        return 0;
    }
    if (check_address(member, url, err) != 0 ||
        http_url_endpoint(url, &e, err) != 0) {
        return ERR_UNAVAILABLE;
    }
    if (!is_named(p, &e)) {
        rc = err_set(err, ERR_UNAVAILABLE,
                     "its %s is on a different host; to trust that host, add "
                     "%.100s to --hosts of `godwit provider set`",
                     member, e.authority);
    }
    http_endpoint_free(&e);
    return rc;
}

/* Gets the keys that the provider's settings contain or point to. */
static int get_given_set(const struct record_row *p, struct key_set **out,
                         struct err *err)
{
    const char *jwks = record_row_text(p, PROVIDER_JWKS);

    return jwks[0] == '{' ? parse_set(jwks, strlen(jwks), out, err)
                          : get_set(p, jwks, out, err);
}

static int get_discovered_set(const struct record_row *p,
                              const struct json_node *document,
                              struct key_set **out, struct err *err)
{
    const char *issuer = json_text_or(document, "issuer", "");
    const char *keys = json_text_or(document, "jwks_uri", "");

    if (strcmp(issuer, provider_url(p)) != 0) {
        return err_set(
            err, ERR_UNAVAILABLE,
            "its discovery document names a different issuer, \"%.200s\"",
            issuer);
    }
    if (record_row_has(p, PROVIDER_JWKS)) {
        return get_given_set(p, out, err);
    }
    if (check_callable(p, "jwks_uri", keys, err) != 0) {
        return ERR_UNAVAILABLE;
    }
    return get_set(p, keys, out, err);
}

/* The caller frees the result. */
static char *discovery_url(const struct record_row *p)
{
    const char *issuer = provider_url(p);

    return mem_printf("%.*s" ISSUER_DISCOVERY,
                      (int)strlen(issuer) - text_ends(issuer, "/"), issuer);
}

static int discover(const struct record_row *p, struct key_set **out,
                    struct err *err)
{
    char *url = discovery_url(p);
    struct json_tree *tree = NULL;
    const struct json_node *document;
    int rc = get_url(p, url, &tree, err);

    free(url);
    if (rc != 0) {
        return rc;
    }
    document = json_tree_root(tree);
    rc = get_discovered_set(p, document, out, err);
    if (rc == 0) {
        (*out)->sign_in_page =
            mem_strdup(json_text_or(document, "authorization_endpoint", ""));
        (*out)->token_endpoint =
            mem_strdup(json_text_or(document, "token_endpoint", ""));
    }
    json_tree_free(tree);
    return rc;
}

/* An issuer whose keys are given may have no discovery document at all. */
static bool needs_discovery(const struct record_row *p)
{
    return !record_row_has(p, PROVIDER_JWKS) ||
           record_row_has(p, PROVIDER_CONSOLE);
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
    free(i->source);
    key_set_free(i->set);
    *i = (struct issuer){.source = NULL};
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
static struct issuer *place_of(struct issuers *s, const char *source)
{
    struct issuer *best = NULL;

    for (size_t i = 0; i < ISSUERS_MAX; i++) {
        struct issuer *one = &s->list[i];
        if (one->source != NULL && strcmp(one->source, source) == 0) {
            return one;
        }
        if (!one->fetching &&
            (best == NULL ||
             (best->source != NULL &&
              (one->source == NULL || one->fetched_ms < best->fetched_ms)))) {
            best = one;
        }
    }
    if (best != NULL) {
        forget(best);
        best->source = mem_strdup(source);
    }
    return best;
}

/* By what is known at @now_ms: 0, ERR_MISMATCH, or ERR_NOT_FOUND when there is
 * no such key. Without a token, any fresh key set will do. */
static int judge(const struct issuer *i, const char *key_id,
                 const struct jwt *t, uint64_t now_ms)
{
    int rc = ERR_NOT_FOUND;

    if (i->set == NULL || now_ms - i->fetched_ms > GOOD_MS) {
        return rc;
    }
    if (t == NULL) {
        return 0;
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

/* Asks the provider, without the mutex. A pause follows if that fails, or if an
 * @unknown_key was the reason. */
static void renew(struct issuers *s, struct issuer *i,
                  const struct record_row *p, bool unknown_key)
{
    struct key_set *set = NULL;
    struct err err = {{0}};
    int rc;

    i->fetching = true; /* keeps the place */
    pthread_mutex_unlock(&s->mutex);
    rc = needs_discovery(p) ? discover(p, &set, &err)
                            : get_given_set(p, &set, &err);
    if (rc != 0) {
        log_errf(LOG_WARN, "identity provider", "%s: %s", provider_url(p),
                 err.text);
    }
    pthread_mutex_lock(&s->mutex);
    i->fetching = false;
    i->trouble = err;
    i->asked_ms = unknown_key || rc != 0 ? clock_elapsed_ms() + 1 : 0;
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
            ? "signature: the issuer does not publish the key that the token "
              "names"
            : "signature: does not verify with the key that the token names");
}

/* Changed settings get a new place, so they take effect at once. */
static void source_of(const struct record_row *p, char out[RECORD_ROW_HASH + 1])
{
    char trust[RECORD_ROW_HASH + 1];
    char *who =
        mem_printf("%s %s %llu %d %s", provider_url(p), p->record.id,
                   (unsigned long long)p->stored.created_ms, needs_discovery(p),
                   record_row_text(p, PROVIDER_HOSTS));

    record_row_hash(record_row_text(p, PROVIDER_CA),
                    record_row_text(p, PROVIDER_JWKS), trust);
    record_row_hash(who, trust, out);
    free(who);
}

/* Judges @t, which may be NULL, and fetches the keys first if that is needed.
 * The mutex is held, and *@out is valid until it is released. */
static int consult(struct issuers *s, const struct record_row *p,
                   const char *key_id, const struct jwt *t,
                   const struct key_set **out, struct err *err)
{
    char source[RECORD_ROW_HASH + 1];
    struct issuer *i;
    bool asked = false;
    int rc = 0;

    source_of(p, source);
    while ((i = place_of(s, source)) != NULL) {
        uint64_t now_ms = clock_elapsed_ms();
        bool old = i->set == NULL || now_ms - i->fetched_ms > REFRESH_MS;
        rc = judge(i, key_id, t, now_ms);
        /* A provider may have put another key under a known id. */
        if (asked || (rc != ERR_NOT_FOUND && !old) ||
            (rc == 0 && i->fetching)) {
            break;
        }
        if (i->fetching && s->waiting == ISSUER_WAITING_MAX) {
            return err_set(err, ERR_BUSY,
                           "the issuer's signing keys are still being fetched");
        }
        if (i->fetching) {
            s->waiting++;
            pthread_cond_wait(&s->fetched, &s->mutex);
            s->waiting--;
            continue;
        }
        if (i->asked_ms != 0 && now_ms + 1 - i->asked_ms < ISSUER_PAUSE_MS) {
            break;
        }
        renew(s, i, p, i->set != NULL && rc != 0);
        asked = true;
    }
    if (i == NULL) {
        return err_set(err, ERR_BUSY,
                       "signing keys are being fetched from too many identity "
                       "providers at once");
    }
    *out = i->set;
    return rc == 0 ? 0 : refuse(i, rc, err);
}

int issuer_verify(struct issuers *s, const struct record_row *p,
                  const char *key_id, const struct jwt *t, struct err *err)
{
    const struct key_set *set;
    int rc;

    pthread_mutex_lock(&s->mutex);
    rc = consult(s, p, key_id, t, &set, err);
    pthread_mutex_unlock(&s->mutex);
    return rc;
}

/* ---- the authorization code flow ---- */

/* A browser is sent to the sign-in page, so it must be a web address. */
static int check_endpoints(const struct record_row *p,
                           const struct key_set *set, struct err *err)
{
    if (set->sign_in_page == NULL) {
        return err_set(err, ERR_UNAVAILABLE,
                       "its console sign-in is turned off");
    }
    if (check_address("authorization_endpoint", set->sign_in_page, err) != 0) {
        return ERR_UNAVAILABLE;
    }
    return check_callable(p, "token_endpoint", set->token_endpoint, err);
}

/* Gives the sign-in page if @page is set, and otherwise the token endpoint. */
static int endpoint_of(struct issuers *s, const struct record_row *p, bool page,
                       char **out, struct err *err)
{
    const struct key_set *set = NULL;
    int rc;

    pthread_mutex_lock(&s->mutex);
    rc = consult(s, p, "", NULL, &set, err);
    if (rc == 0) {
        rc = check_endpoints(p, set, err);
    }
    if (rc == 0) {
        *out = mem_strdup(page ? set->sign_in_page : set->token_endpoint);
    }
    pthread_mutex_unlock(&s->mutex);
    return rc;
}

int issuer_sign_in_page(struct issuers *s, const struct record_row *p,
                        char **out, struct err *err)
{
    return endpoint_of(s, p, true, out, err);
}

static void put_field(struct buf *b, const char *prefix, const char *value)
{
    buf_str(b, prefix);
    text_uri_encode(b, value, strlen(value), false);
}

/* RFC 6749, section 2.3.1. */
static void put_basic(struct buf *b, const struct issuer_code *c)
{
    struct buf pair = {0};

    put_field(&pair, "", c->client_id);
    put_field(&pair, ":", c->secret);
    buf_str(b, "Basic ");
    buf_reserve(b, BASE64_MAX(pair.len));
    b->len +=
        strlen(base64_write(pair.data, pair.len, (char *)b->data + b->len));
    buf_wipe(&pair);
}

static int take_token(const struct http_response *r, const struct buf *body,
                      struct buf *out, struct err *err)
{
    struct json_tree *tree = NULL;
    const struct json_node *root;
    int rc = 0;

    if (r->status >= 500 || body->len == 0 ||
        json_tree_read(body->data, body->len, &tree, NULL) != 0) {
        return err_set(
            err, ERR_UNAVAILABLE,
            "its token endpoint returned HTTP status %d and no token",
            r->status);
    }
    root = json_tree_root(tree);
    if (r->status != 200) {
        rc = err_set(err, ERR_MISMATCH,
                     "the provider refused the authorization code: %s %s",
                     json_text_or(root, "error", ""),
                     json_text_or(root, "error_description", ""));
    } else if (json_text_or(root, "id_token", "")[0] == '\0') {
        rc = err_set(err, ERR_MISMATCH, "the provider sent no id_token");
    } else {
        buf_str(out, json_text_or(root, "id_token", ""));
    }
    json_tree_free(tree);
    return rc;
}

static int post_code(struct http_client *client, const char *path,
                     const struct issuer_code *c, struct buf *out,
                     struct err *err)
{
    struct buf form = {0}, basic = {0}, body = {0};
    struct http_header headers[] = {
        {"accept", "application/json"},
        {"content-type", "application/x-www-form-urlencoded"},
        {"authorization", NULL}};
    struct http_response response = {0};
    int rc;

    put_field(&form, "grant_type=authorization_code&code=", c->code);
    put_field(&form, "&code_verifier=", c->verifier);
    put_field(&form, "&redirect_uri=", c->redirect_uri);
    /* Okta refuses a client that names itself in both ways. */
    if (c->secret[0] != '\0') {
        put_basic(&basic, c);
    } else {
        put_field(&form, "&client_id=", c->client_id);
    }
    headers[2].value = (char *)basic.data;
    rc = http_client_request(client,
                             &(struct http_request){
                                 .method = "POST",
                                 .target = path,
                                 .headers = headers,
                                 .header_count = basic.len > 0 ? 3 : 2,
                                 .body = form.data,
                                 .body_len = form.len,
                                 .sink = take,
                                 .sink_arg = &body,
                             },
                             &response, err);
    rc = rc != 0 ? err_wrap(err, ERR_UNAVAILABLE, "%.200s", path)
                 : take_token(&response, body.len > 0 ? &body : &response.body,
                              out, err);
    http_response_free(&response);
    buf_wipe(&form);
    buf_wipe(&basic);
    buf_wipe(&body);
    return rc;
}

int issuer_redeem(struct issuers *s, const struct record_row *p,
                  const struct issuer_code *c, struct buf *out, struct err *err)
{
    struct http_client *client = NULL;
    const char *path = NULL;
    char *url = NULL;
    int rc = endpoint_of(s, p, false, &url, err);

    if (rc == 0) {
        rc = open_client(p, url, &client, &path, err);
    }
    if (rc == 0) {
        rc = post_code(client, path, c, out, err);
    }
    http_client_free(client);
    free(url);
    return rc;
}
