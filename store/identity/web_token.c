#include "store/identity/web_token.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/text.h"
#include "base/wire.h"
#include "crypto/prim.h"
#include "policy/iam_record.h"
#include "store/documents/s3_tags.h"

#define TAGS "https://aws.amazon.com/tags"
#define REQUEST_TAG "aws:requesttag/"
#define HASH 20 /* bytes */

const char *web_address(const char *url)
{
    const char *at = strstr(url, "://");

    return at != NULL ? at + 3 : url;
}

void web_provider_row(const char *url, char out[META_USER_MAX + 1])
{
    const char *address = web_address(url);
    uint8_t sha256[PRIM_SHA256];
    char hex[2 * HASH + 1];

    prim_sha256(address, strlen(address), sha256);
    snprintf(out, META_USER_MAX + 1, "/" IAM_PROVIDER "%s",
             text_hex(sha256, HASH, hex));
}

/* ---- reading ---- */

static int read_header(struct web_token *t, struct err *err)
{
    const char *algorithm;
    int rc =
        json_tree_read(t->jwt.header.data, t->jwt.header.len, &t->header, err);

    if (rc != 0) {
        return err_wrap(err, ERR_BAD_INPUT, "header");
    }
    algorithm = json_text_or(json_tree_root(t->header), "alg", "");
    t->key_id = json_text_or(json_tree_root(t->header), "kid", "");
    if (json_tree_member(json_tree_root(t->header), "crit") != NULL) {
        return err_set(err, ERR_BAD_INPUT, "crit: is not supported");
    }
    return strcmp(algorithm, "RS256") == 0 || strcmp(algorithm, "ES256") == 0
               ? 0
               : err_set(err, ERR_BAD_INPUT,
                         "alg: \"%.16s\" is not accepted; sign the token with "
                         "RS256 or ES256",
                         algorithm);
}

const char *web_scalar(const struct json_node *n)
{
    return n->kind == JSON_STRING || n->kind == JSON_NUMBER ? n->text
           : n->kind == JSON_TRUE                           ? "true"
           : n->kind == JSON_FALSE                          ? "false"
                                                            : NULL;
}

/* Takes @name. */
static int add_key(struct web_token *t, char *name, const char **values,
                   size_t count, struct err *err)
{
    if (t->key_count == WEB_KEYS_MAX) {
        free(name);
        free(values);
        return err_set(err, ERR_BAD_INPUT, "it has more than %d claims",
                       WEB_KEYS_MAX);
    }
    text_lower(name);
    t->keys[t->key_count++] = (struct iam_key){name, values, count};
    return 0;
}

static const char *mark_of(const struct web_token *t, const char *claim)
{
    return web_token_vouches(t, claim) ? "" : WEB_UNVERIFIED;
}

static int add_claim(struct web_token *t, const struct json_node *claim,
                     struct err *err)
{
    const struct json_node *n =
        claim->kind == JSON_ARRAY ? claim->first : claim;
    size_t count = claim->kind == JSON_ARRAY ? claim->count : 1;
    const char **values = mem_calloc(count + 1, sizeof *values);

    for (size_t i = 0; i < count; i++, n = n->next) {
        values[i] = web_scalar(n);
        if (values[i] == NULL) { /* conditions cannot ask for it */
            free(values);
            return 0;
        }
    }
    return add_key(t,
                   mem_printf("%s%s:%s", mark_of(t, claim->name),
                              web_address(t->issuer), claim->name),
                   values, count, err);
}

static int add_tag(struct web_token *t, const struct json_node *tag,
                   struct err *err)
{
    const struct json_node *n = tag->kind == JSON_ARRAY ? tag->first : tag;
    struct s3_tag one = {(char *)tag->name, NULL};
    const char **value;

    if ((tag->kind == JSON_ARRAY && tag->count != 1) ||
        n->kind != JSON_STRING) {
        return err_set(err, ERR_BAD_INPUT, "must have exactly one value");
    }
    one.value = (char *)n->text;
    if (s3_tag_judge(&one, err) != S3_OK) {
        return ERR_BAD_INPUT;
    }
    value = mem_calloc(1, sizeof *value);
    value[0] = n->text;
    t->tag_count++;
    return add_key(t, mem_printf(REQUEST_TAG "%s", tag->name), value, 1, err);
}

/* The tags, and behind them the list of their keys. */
static int add_tags(struct web_token *t, struct err *err)
{
    const struct json_node *all =
        json_tree_member(json_tree_root(t->claims), TAGS);
    const struct json_node *tags =
        all != NULL ? json_tree_member(all, "principal_tags") : NULL;
    const char **names;
    size_t count = 0;

    if (tags == NULL || tags->count == 0) {
        return 0;
    }
    if (tags->kind != JSON_OBJECT || tags->count > WEB_TAGS_MAX) {
        return err_set(err, ERR_BAD_INPUT,
                       "principal_tags: is not an object with up to %d tags",
                       WEB_TAGS_MAX);
    }
    names = mem_calloc(tags->count, sizeof *names);
    for (const struct json_node *n = tags->first; n != NULL; n = n->next) {
        int rc = add_tag(t, n, err);
        if (rc != 0) {
            free(names);
            return err_wrap(err, rc, "principal_tags: %.64s", n->name);
        }
        names[count++] = n->name;
    }
    return add_key(t, mem_strdup("aws:tagkeys"), names, count, err);
}

static int read_claims(struct web_token *t, struct err *err)
{
    const struct json_node *root;
    int rc = json_tree_read(t->jwt.payload.data, t->jwt.payload.len, &t->claims,
                            err);

    if (rc != 0) {
        return err_wrap(err, ERR_BAD_INPUT, "claims");
    }
    root = json_tree_root(t->claims);
    t->issuer = json_text_or(json_tree_root(t->claims), "iss", "");
    t->subject = json_text_or(json_tree_root(t->claims), "sub", "");
    if (t->issuer[0] == '\0' || t->subject[0] == '\0') {
        return err_set(err, ERR_BAD_INPUT, "%s: is missing",
                       t->issuer[0] == '\0' ? "iss" : "sub");
    }
    if (strcmp(t->issuer, WEB_GOOGLE) == 0) { /* Google uses both forms. */
        t->issuer = "https://" WEB_GOOGLE;
    }
    for (const struct json_node *n = root->first; n != NULL && rc == 0;
         n = n->next) {
        rc = add_claim(t, n, err);
    }
    return rc == 0 ? add_tags(t, err) : rc;
}

int web_token_read(const char *text, struct web_token *out, struct err *err)
{
    int rc;

    *out = (struct web_token){.key_id = ""};
    rc = jwt_read(text, &out->jwt, err);
    if (rc == 0) {
        rc = read_header(out, err);
    }
    return rc == 0 ? read_claims(out, err) : rc;
}

void web_token_free(struct web_token *t)
{
    for (size_t i = 0; i < t->key_count; i++) {
        free((void *)t->keys[i].name);
        free((void *)t->keys[i].values);
    }
    json_tree_free(t->header);
    json_tree_free(t->claims);
    jwt_free(&t->jwt);
}

/* ---- judging ---- */

/* A time of RFC 7519, in ms. False: there is none, or it is no time. */
static bool time_of(const struct web_token *t, const char *name, double *out)
{
    const struct json_node *n =
        json_tree_member(json_tree_root(t->claims), name);

    *out =
        n != NULL && n->kind == JSON_NUMBER ? strtod(n->text, NULL) * 1000 : -1;
    return *out >= 0;
}

uint64_t web_token_issued_ms(const struct web_token *t)
{
    double ms;

    return time_of(t, "iat", &ms) ? (uint64_t)ms : 0;
}

static int judge_times(const struct web_token *t, double now_ms,
                       struct err *err)
{
    static const char *const begins[] = {"nbf", "iat"};
    const struct json_node *root = json_tree_root(t->claims);
    double ms;

    if (!time_of(t, "exp", &ms)) {
        return err_set(err, ERR_MISMATCH, "exp: is not a time");
    }
    if (now_ms >= ms + WEB_TOKEN_SKEW_MS) {
        return err_set(err, ERR_TIMEOUT, "exp: the token expired %.0f s ago",
                       (now_ms - ms) / 1000);
    }
    for (size_t i = 0; i < 2; i++) {
        if (json_tree_member(root, begins[i]) == NULL) {
            continue;
        }
        if (!time_of(t, begins[i], &ms) || ms > now_ms + WEB_TOKEN_SKEW_MS) {
            return err_set(err, ERR_MISMATCH,
                           "%s: is not a valid time, or is %.0f s ahead of "
                           "this server's clock",
                           begins[i], (ms - now_ms) / 1000);
        }
    }
    return 0;
}

/* The first of its audiences that is a client of the provider, or NULL. */
static const char *find_client(const struct web_token *t,
                               const struct iam_record *provider)
{
    const struct json_node *n =
        json_tree_member(json_tree_root(t->claims), "aud");
    const char *found = NULL;

    for (n = n != NULL && n->kind == JSON_ARRAY ? n->first : n;
         n != NULL && found == NULL; n = n->next) {
        char *name = mem_printf(WEB_CLIENT "%s", n->text);
        if (n->kind == JSON_STRING &&
            iam_list_find(&provider->about, name) != NULL) {
            found = n->text;
        }
        free(name);
        if (n->name != NULL) { /* the claim itself: others follow */
            break;
        }
    }
    return found;
}

int web_token_judge(struct web_token *t, const struct iam_record *provider,
                    uint64_t now_ms, struct err *err)
{
    const char *url = iam_list_find(&provider->about, WEB_URL);

    if (url == NULL || strcmp(url, t->issuer) != 0) {
        return err_set(err, ERR_MISMATCH,
                       "iss: is not the provider's issuer \"%.200s\"",
                       url != NULL ? url : "");
    }
    t->audience = find_client(t, provider);
    if (t->audience == NULL) {
        return err_set(err, ERR_MISMATCH,
                       "aud: Incorrect token audience: it names none of the "
                       "provider's client ids");
    }
    return judge_times(t, (double)now_ms, err);
}

const char *web_token_text(const struct web_token *t, const char *claim)
{
    return json_text_or(json_tree_root(t->claims), claim, "");
}

/* Returns true if the token has one of the @flags, and all that it has are set.
 */
static bool affirms(const struct web_token *t, const char *const *flags)
{
    bool has_one = false;

    for (; *flags != nullptr; flags++) {
        const struct json_node *n =
            json_tree_member(json_tree_root(t->claims), *flags);
        if (n == nullptr) {
            continue;
        }
        const char *text = web_scalar(n);
        if (text == nullptr || !names_have(STRINGS("true", "1"), text)) {
            return false;
        }
        has_one = true;
    }
    return has_one;
}

/* A private Google account can be opened with any address, and stays verified
 * after its holder has lost that mailbox. Google knows the present holder only
 * for Gmail and for Workspace accounts, which have the claim "hd". */
static bool knows_holder(const struct web_token *t)
{
    return strcmp(web_address(t->issuer), WEB_GOOGLE) != 0 ||
           web_token_text(t, "hd")[0] != '\0' ||
           text_ends(web_token_text(t, "email"), "@gmail.com");
}

bool web_token_vouches(const struct web_token *t, const char *claim)
{
    if (text_ieq(claim, "phone_number")) {
        return affirms(t, STRINGS("phone_number_verified"));
    }
    /* Entra never sends email_verified, and has xms_edov in its place. */
    return !text_ieq(claim, "email") ||
           (affirms(t, STRINGS("email_verified", "xms_edov")) &&
            knows_holder(t));
}

/* ---- the session ---- */

void web_token_person_context(const struct web_token *t, struct buf *out)
{
    static const char *const kept[] = {"iss",   "sub", "preferred_username",
                                       "email", "upn", "oid"};

    for (size_t i = 0; i < sizeof kept / sizeof kept[0]; i++) {
        const char *value =
            json_text_or(json_tree_root(t->claims), kept[i], "");
        char name[32];
        if (value[0] != '\0') {
            snprintf(name, sizeof name, "%sjwt:%s", mark_of(t, kept[i]),
                     kept[i]);
            put_text(out, name);
            put_text(out, value);
        }
    }
    put_text(out, "jwt:aud");
    put_text(out, t->audience);
    put_text(out, "aws:federatedprovider");
    put_text(out, t->provider);
}

void web_token_context(const struct web_token *t, struct buf *out)
{
    const char *address = web_address(t->issuer);
    const char *const names[] = {"sub", "aud"};
    const char *const values[] = {t->subject, t->audience};

    for (size_t i = 0; i < 2; i++) {
        char *name = mem_printf("%s:%s", address, names[i]);
        text_lower(name);
        put_text(out, name);
        put_text(out, values[i]);
        free(name);
    }
    put_text(out, "aws:federatedprovider");
    put_text(out, t->provider);
    for (size_t i = 0; i < t->key_count; i++) {
        if (text_starts(t->keys[i].name, REQUEST_TAG)) {
            char *name = mem_printf("aws:principaltag/%s",
                                    t->keys[i].name + strlen(REQUEST_TAG));
            put_text(out, name);
            put_text(out, t->keys[i].values[0]);
            free(name);
        }
    }
}
