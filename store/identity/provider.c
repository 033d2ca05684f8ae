#include "store/identity/provider.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/mem.h"
#include "base/text.h"
#include "crypto/base64.h"
#include "store/identity/web_token.h"
#include "store/keys/secret.h"
#include "store/store.h"

#define SECRET_INFO "godwit provider secret 1"
#define SEALED_MAX SECRET_SEALED(PROVIDER_SECRET_MAX)
#define GITHUB "token.actions.githubusercontent.com"

/* ---- settings ---- */

bool provider_is_name(const char *name)
{
    size_t len = strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789-");

    return len > 0 && len <= PROVIDER_NAME_MAX && name[len] == '\0';
}

bool provider_is_internal(const char *row_name)
{
    return text_starts(row_name, PROVIDER_ROWS) &&
           strchr(row_name + strlen(PROVIDER_ROWS), ':') != NULL;
}

bool provider_is_directory(const struct record_row *p)
{
    return text_starts(p->stored.name, PROVIDER_DIRECTORY_ROWS);
}

const char *provider_url(const struct record_row *p)
{
    return record_row_text(p,
                           provider_is_directory(p) ? PROVIDER_LDAP : WEB_URL);
}

const char *provider_label(const struct record_row *p)
{
    return record_row_has(p, PROVIDER_NAME) ? record_row_text(p, PROVIDER_NAME)
                                            : web_address(provider_url(p));
}

static bool is_at(const struct record_row *p, const char *host)
{
    const char *address = web_address(provider_url(p));

    return strncasecmp(address, host, strlen(host)) == 0 &&
           strchr("/:", address[strlen(host)]) != NULL; /* or its end */
}

bool provider_is_public(const struct record_row *p)
{
    return is_at(p, GITHUB) || is_at(p, WEB_GOOGLE);
}

bool provider_serves_people(const struct record_row *p)
{
    return !is_at(p, GITHUB);
}

int provider_find(const struct store *store, const char *which,
                  struct record_row *out, struct err *err)
{
    struct record_row *rows = NULL;
    size_t count = 0;
    int rc = record_rows_read(store, PROVIDER_ROWS, &rows, &count, err);

    record_row_init(out, "");
    if (rc != 0) {
        return rc;
    }
    rc = ERR_NOT_FOUND;
    for (size_t i = 0; i < count && rc != 0; i++) {
        const char *url = provider_url(&rows[i]);
        if (url[0] != '\0' &&
            (strcmp(provider_label(&rows[i]), which) == 0 ||
             (!provider_is_directory(&rows[i]) && strcmp(url, which) == 0))) {
            *out = rows[i];
            record_row_init(&rows[i], "");
            rc = 0;
        }
    }
    record_rows_free(rows, count);
    return rc == 0 ? 0 : err_set(err, rc, "there is no provider %.200s", which);
}

int provider_seal_secret(struct store *store, struct record_row *p,
                         const char *secret, struct err *err)
{
    struct buf sealed = {0};
    char text[BASE64_MAX(SEALED_MAX)];
    size_t len = strlen(secret);
    int rc;

    if (len == 0 || len > PROVIDER_SECRET_MAX) {
        return err_set(err, ERR_BAD_INPUT, "a secret must have 1 to %d bytes",
                       PROVIDER_SECRET_MAX);
    }
    rc = secret_seal(store, SECRET_INFO, provider_url(p), secret, &sealed, err);
    if (rc != 0) {
        return rc;
    }
    base64_write(sealed.data, sealed.len, text);
    buf_free(&sealed);
    return record_row_set(p, PROVIDER_SECRET, text)
               ? 0
               : err_set(err, ERR_BAD_INPUT,
                         "the provider has too many settings");
}

int provider_open_secret(struct store *store, const struct record_row *p,
                         char out[PROVIDER_SECRET_MAX + 1], struct err *err)
{
    const char *text = record_row_text(p, PROVIDER_SECRET);
    uint8_t sealed[SEALED_MAX + 2];
    size_t len = 0;
    int rc;

    out[0] = '\0';
    if (text[0] == '\0') {
        return 0;
    }
    if (strlen(text) >= BASE64_MAX(SEALED_MAX) ||
        !base64_read(text, strlen(text), sealed, &len)) {
        return err_set(err, ERR_UNAVAILABLE, "its stored secret is damaged");
    }
    rc = secret_open(store, SECRET_INFO, provider_url(p), sealed, len, out,
                     PROVIDER_SECRET_MAX, err);
    return rc == 0 ? 0
                   : err_wrap(err, ERR_UNAVAILABLE,
                              "its stored secret cannot be decrypted");
}

int provider_ca_open(const struct record_row *p, struct provider_ca *out,
                     struct err *err)
{
    const char *pem = record_row_text(p, PROVIDER_CA);

    *out = (struct provider_ca){.fd = -1};
    if (pem[0] == '\0') {
        return 0;
    }
    out->fd = memfd_create("provider-ca", MFD_CLOEXEC);
    if (out->fd < 0 ||
        write(out->fd, pem, strlen(pem)) != (ssize_t)strlen(pem)) {
        err_errno(err, "cannot load its certificates");
        return ERR_UNAVAILABLE;
    }
    snprintf(out->name, sizeof out->name, "/proc/self/fd/%d", out->fd);
    out->path = out->name;
    return 0;
}

void provider_ca_close(struct provider_ca *ca)
{
    if (ca->fd >= 0) {
        close(ca->fd);
    }
}

/* ---- rules ---- */

int provider_check_claim(const struct record_row *p, const char *match,
                         struct err *err)
{
    const char *equals = strchr(match, '='), *star;

    if (equals == NULL || equals == match || equals[1] == '\0') {
        return err_set(err, ERR_BAD_INPUT, "must be CLAIM=VALUE");
    }
    star = strchr(equals, '*');
    if (star != NULL && star[1] != '\0') {
        return err_set(
            err, ERR_BAD_INPUT,
            "the wildcard * is allowed only at the end of the value");
    }
    if (is_at(p, WEB_GOOGLE) &&
        (star != NULL ||
         !(text_starts(match, "sub=") || text_starts(match, "email=") ||
           text_starts(match, "hd=")))) {
        return err_set(err, ERR_BAD_INPUT,
                       "anybody can get a token from this issuer, so the rule "
                       "must name a subject, an address or a Workspace domain "
                       "in full: sub=ID, email=ADDRESS or hd=DOMAIN");
    }
    /* A prefix must contain the whole name of the repository's owner. */
    if (is_at(p, GITHUB) && (!text_starts(match, "sub=") ||
                             (star != NULL && !strchr(equals, '/')))) {
        return err_set(err, ERR_BAD_INPUT,
                       "anybody can get a token from this issuer, so the rule "
                       "must name a subject, such as sub=repo:OWNER/*");
    }
    return 0;
}

/* Finds a claim by a path such as realm_access.roles. A name on the way may
 * contain dots itself, as kubernetes.io does. */
static const struct json_node *find_claim(const struct json_node *n,
                                          const char *path)
{
    const struct json_node *found = json_tree_member(n, path);

    if (n->kind != JSON_OBJECT) {
        return NULL;
    }
    for (n = n->first; n != NULL && found == NULL; n = n->next) {
        if (text_starts(path, n->name) && path[strlen(n->name)] == '.') {
            found = find_claim(n, path + strlen(n->name) + 1);
        }
    }
    return found;
}

/* Entra replaces a long list of groups by a pointer to it (OpenID Connect Core,
 * section 5.6.2), or by "hasgroups". */
static int check_present(const struct json_node *claims, const char *name,
                         struct err *err)
{
    const struct json_node *moved = json_tree_member(claims, "_claim_names");

    if (find_claim(claims, name) == NULL &&
        ((moved != NULL && json_tree_member(moved, name) != NULL) ||
         (strcmp(name, "groups") == 0 &&
          json_tree_member(claims, "hasgroups") != NULL))) {
        return err_set(err, ERR_DENIED,
                       "%.64s: a sign-in rule needs this claim, but the "
                       "provider left it out of the token because the claim is "
                       "too long",
                       name);
    }
    return 0;
}

static bool is_value(const struct json_node *n, const char *want)
{
    const char *text = web_scalar(n);
    size_t len = strlen(want);

    return text != NULL &&
           (len > 0 && want[len - 1] == '*' ? strncmp(text, want, len - 1) == 0
                                            : strcmp(text, want) == 0);
}

static bool has_value(const struct json_node *claim, const char *want)
{
    for (const struct json_node *n = json_tree_first(claim); n != NULL;
         n = json_tree_next(claim, n)) {
        if (is_value(n, want)) {
            return true;
        }
    }
    return false;
}

static void add_names(const struct json_node *claim, struct buf *named)
{
    for (const struct json_node *n = json_tree_first(claim); n != NULL;
         n = json_tree_next(claim, n)) {
        provider_list_add_all(named, n->kind == JSON_STRING ? n->text : "");
    }
}

static bool has_claim_of(const struct web_token *t,
                         const struct provider_rule *rule)
{
    const struct json_node *claim =
        find_claim(json_tree_root(t->claims), rule->claim);

    return claim != nullptr && has_value(claim, rule->value);
}

void provider_doubtful_rules(const struct record_row *p,
                             const struct web_token *t, struct buf *out)
{
    struct provider_rule rule;

    for (size_t at = 0; provider_next_rule(&p->record, &at, &rule);) {
        if (has_claim_of(t, &rule) && !web_token_vouches(t, rule.claim)) {
            provider_list_add(out, rule.id);
        }
    }
}

int provider_fit_token(const struct record_row *p, const struct web_token *t,
                       struct buf *grant, struct buf *named, struct err *err)
{
    const struct json_node *claims = json_tree_root(t->claims), *claim;
    const char *policy_claim = record_row_text(p, PROVIDER_POLICY_CLAIM);
    struct provider_rule rule;
    size_t at = 0;

    while (provider_next_rule(&p->record, &at, &rule)) {
        if (check_present(claims, rule.claim, err) != 0) {
            return ERR_DENIED;
        }
        if (has_claim_of(t, &rule) && web_token_vouches(t, rule.claim)) {
            provider_list_add(grant, rule.id);
        }
    }
    if (policy_claim[0] == '\0') {
        return 0;
    }
    claim = find_claim(claims, policy_claim);
    if (claim != NULL) {
        add_names(claim, named);
    }
    return check_present(claims, policy_claim, err);
}

void provider_policies(const struct record_row *p, const char *grant,
                       struct buf *out)
{
    struct provider_rule rule;
    size_t at = 0;
    char *item;

    while (provider_next_rule(&p->record, &at, &rule)) {
        if (provider_list_has(grant, rule.id)) {
            provider_list_add_all(out, rule.policies);
        }
    }
    while ((item = provider_list_next(&grant)) != NULL) {
        if (item[0] != '#' && record_row_has(p, PROVIDER_POLICY_CLAIM)) {
            provider_list_add(out, item);
        }
        free(item);
    }
}
