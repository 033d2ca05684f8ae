#include "gateway/signin/provider_settings.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/rng.h"
#include "base/text.h"
#include "gateway/signin/directory.h"
#include "gateway/signin/dn.h"
#include "store/identity/issuer.h"
#include "store/identity/person.h"
#include "store/identity/web_token.h"

#define DOCUMENT_MAX 8192 /* two of them leave room for rules in a row */
#define TIME_MIN_MS 1000
#define TIMEOUT_MAX_MS 60000

enum type { TEXT, DOCUMENT, FLAG, TIME };
enum { OIDC = 1, DIRECTORY = 2 };

/* The members that are stored as they are, under their own names. */
static const struct setting {
    const char *name;
    unsigned kinds;
    enum type type;
    uint64_t max; /* bytes, or milliseconds */
} settings[] = {
    {PROVIDER_CA, OIDC | DIRECTORY, DOCUMENT, DOCUMENT_MAX},
    {PROVIDER_JWKS, OIDC, DOCUMENT, DOCUMENT_MAX},
    {PROVIDER_HOSTS, OIDC, TEXT, 1000},
    {PROVIDER_SCOPES, OIDC, TEXT, 255},
    {PROVIDER_POLICY_CLAIM, OIDC, TEXT, 255},
    {PROVIDER_STARTTLS, DIRECTORY, FLAG, 0},
    {PROVIDER_BASE, DIRECTORY, TEXT, DN_MAX},
    {PROVIDER_BIND_DN, DIRECTORY, TEXT, DN_MAX},
    {PROVIDER_USER_FILTER, DIRECTORY, TEXT, 1000},
    {PROVIDER_GROUP_BASE, DIRECTORY, TEXT, DN_MAX},
    {PROVIDER_NESTED, DIRECTORY, FLAG, 0},
    {PROVIDER_KEYS, OIDC | DIRECTORY, FLAG, 0},
    {PROVIDER_TIMEOUT, OIDC | DIRECTORY, TIME, TIMEOUT_MAX_MS},
    {PROVIDER_RECHECK, DIRECTORY, TIME, DIRECTORY_RECHECK_MS},
};
#define SETTINGS (sizeof settings / sizeof settings[0])

static unsigned kind_of(const struct record_row *p)
{
    return provider_is_directory(p) ? DIRECTORY : OIDC;
}

static int put(struct record_row *p, const char *key, const char *text,
               struct err *err)
{
    return record_row_set(p, key, text)
               ? 0
               : err_set(err, ERR_BAD_INPUT,
                         "a provider may have a total of at most %d settings, "
                         "clients and rules",
                         IAM_LIST_MAX);
}

/* Providers that the IAM API made may have no id. */
static void give_id(struct record_row *p)
{
    uint8_t random[16];

    if (p->record.id[0] == '\0') {
        rng_bytes(random, sizeof random);
        text_hex(random, sizeof random, p->record.id);
    }
}

int provider_settings_begin(const struct json_node *body,
                            struct record_row *out, struct err *err)
{
    const char *url = json_text_or(body, "url", ""),
               *name = json_text_or(body, "name", "");
    char row[META_USER_MAX + 1];
    bool is_directory = text_starts(url, "ldap");

    if (is_directory) {
        snprintf(row, sizeof row, PROVIDER_DIRECTORY_ROWS "%.64s", name);
    } else {
        web_provider_row(url, row);
    }
    record_row_init(out, row);
    if (url[0] == '\0' || strlen(url) > WEB_CLIENT_MAX) {
        return err_set(err, ERR_BAD_INPUT, "url: must have 1 to %d bytes",
                       WEB_CLIENT_MAX);
    }
    if (is_directory && name[0] == '\0') {
        return err_set(err, ERR_BAD_INPUT,
                       "name: required for an LDAP directory");
    }
    if (!is_directory && issuer_check_url(url, err) != 0) {
        return err_wrap(err, ERR_BAD_INPUT, "url");
    }
    if (text_ends(url, ISSUER_DISCOVERY)) {
        return err_set(err, ERR_BAD_INPUT,
                       "url: this is the discovery document; give the issuer, "
                       "which is the part before " ISSUER_DISCOVERY);
    }
    record_row_set(out, is_directory ? PROVIDER_LDAP : WEB_URL, url);
    if (is_directory) {
        record_row_set(out, PROVIDER_NAME, name);
    }
    return 0;
}

/* ---- members ---- */

static int take_setting(const struct setting *s, const struct json_node *n,
                        struct record_row *p, struct err *err)
{
    uint64_t ms = 0;

    if (s->type == FLAG) {
        return n->kind == JSON_TRUE || n->kind == JSON_FALSE
                   ? put(p, s->name, n->kind == JSON_TRUE ? "true" : "", err)
                   : err_set(err, ERR_BAD_INPUT, "must be true or false");
    }
    if (s->type == TIME) {
        return n->kind == JSON_NUMBER && text_u64(n->text, &ms) &&
                       ms >= TIME_MIN_MS && ms <= s->max
                   ? put(p, s->name, n->text, err)
                   : err_set(err, ERR_BAD_INPUT, "must be from %d to %llu",
                             TIME_MIN_MS, (unsigned long long)s->max);
    }
    if (n->kind != JSON_STRING || strlen(n->text) > s->max ||
        (s->type == TEXT && text_has_control(n->text, strlen(n->text)))) {
        return err_set(err, ERR_BAD_INPUT,
                       "must be a string of at most %llu bytes",
                       (unsigned long long)s->max);
    }
    return put(p, s->name, n->text, err);
}

/* The console uses the first client, if it has a button for the provider. */
static int take_clients(const struct json_node *list, struct record_row *p,
                        struct err *err)
{
    struct iam_list *l = &p->record.about;
    int rc = 0;

    if (list->kind != JSON_ARRAY) {
        return err_set(err, ERR_BAD_INPUT, "must be a list");
    }
    for (size_t i = l->count; i > 0; i--) {
        if (text_starts(l->entries[i - 1].name, WEB_CLIENT)) {
            iam_list_remove(l, l->entries[i - 1].name);
        }
    }
    for (const struct json_node *n = list->first; n != NULL && rc == 0;
         n = n->next) {
        char *name = mem_printf(WEB_CLIENT "%s", n->text);
        if (n->kind != JSON_STRING || n->text[0] == '\0' ||
            strlen(n->text) > WEB_CLIENT_MAX || !iam_list_put(l, name, "")) {
            rc = err_set(err, ERR_BAD_INPUT,
                         "there are more than %d entries, or one is empty or "
                         "longer than %d bytes",
                         IAM_LIST_MAX, WEB_CLIENT_MAX);
        }
        free(name);
    }
    if (rc == 0 && record_row_has(p, PROVIDER_CONSOLE)) {
        rc = put(p, PROVIDER_CONSOLE,
                 list->first != NULL ? list->first->text : "", err);
    }
    return rc;
}

static int take_name(const struct json_node *n, struct record_row *p,
                     struct err *err)
{
    if (n->kind != JSON_STRING || !provider_is_name(n->text)) {
        return err_set(err, ERR_BAD_INPUT,
                       "must be 1 to %d lower-case letters, digits and hyphens",
                       PROVIDER_NAME_MAX);
    }
    if (record_row_has(p, PROVIDER_NAME) &&
        strcmp(record_row_text(p, PROVIDER_NAME), n->text) != 0) {
        return err_set(err, ERR_BAD_INPUT, "cannot be changed");
    }
    return put(p, PROVIDER_NAME, n->text, err);
}

/* A directory's password has to be given again for another address. */
static int take_url(const struct json_node *n, struct record_row *p,
                    struct err *err)
{
    if (n->kind == JSON_STRING && strcmp(n->text, provider_url(p)) == 0) {
        return 0;
    }
    if (!provider_is_directory(p)) {
        return err_set(err, ERR_BAD_INPUT,
                       "the issuer URL of a provider cannot be changed");
    }
    if (n->kind != JSON_STRING || strlen(n->text) > WEB_CLIENT_MAX) {
        return err_set(err, ERR_BAD_INPUT, "must have at most %d bytes",
                       WEB_CLIENT_MAX);
    }
    record_row_set(p, PROVIDER_SECRET, "");
    return put(p, PROVIDER_LDAP, n->text, err);
}

static const char *secret_member(const struct record_row *p)
{
    return provider_is_directory(p) ? "bind_password" : "client_secret";
}

/* The secret and "console" depend on other members, and are taken last. */
static int take_member(const struct json_node *n, struct record_row *p,
                       struct err *err)
{
    bool oidc = kind_of(p) == OIDC;

    for (size_t i = 0; i < SETTINGS; i++) {
        if (strcmp(n->name, settings[i].name) == 0 &&
            (settings[i].kinds & kind_of(p)) != 0) {
            return take_setting(&settings[i], n, p, err);
        }
    }
    if (strcmp(n->name, "name") == 0) {
        return take_name(n, p, err);
    }
    if (strcmp(n->name, "url") == 0) {
        return take_url(n, p, err);
    }
    if (oidc && strcmp(n->name, "clients") == 0) {
        return take_clients(n, p, err);
    }
    if (oidc && strcmp(n->name, PROVIDER_CONSOLE) == 0) {
        return n->kind == JSON_TRUE || n->kind == JSON_FALSE
                   ? 0
                   : err_set(err, ERR_BAD_INPUT, "must be true or false");
    }
    if (strcmp(n->name, secret_member(p)) == 0) {
        return n->kind == JSON_STRING
                   ? 0
                   : err_set(err, ERR_BAD_INPUT, "must be a string");
    }
    return err_set(err, ERR_BAD_INPUT, "is not a setting of %s",
                   oidc ? "an OpenID Connect provider" : "a directory");
}

static int take_secret(struct store *store, const struct json_node *body,
                       struct record_row *p, struct err *err)
{
    const struct json_node *n = json_tree_member(body, secret_member(p));
    int rc = n == NULL ? 0
             : n->text[0] == '\0'
                 ? put(p, PROVIDER_SECRET, "", err)
                 : provider_seal_secret(store, p, n->text, err);

    return rc == 0 ? 0 : err_wrap(err, rc, "%s", secret_member(p));
}

static const char *first_client(const struct json_node *body,
                                const struct record_row *p)
{
    const struct json_node *given = json_tree_member(body, "clients");
    const struct iam_list *l = &p->record.about;

    if (given != NULL && given->first != NULL) {
        return given->first->text;
    }
    for (size_t i = 0; i < l->count; i++) {
        if (text_starts(l->entries[i].name, WEB_CLIENT)) {
            return l->entries[i].name + strlen(WEB_CLIENT);
        }
    }
    return "";
}

/* Says whether a provider has a button if the request does not say so. A button
 * needs the discovery document, which an issuer may lack if its keys have to be
 * given. Public issuers mostly serve programs, not people. */
static bool has_console_by_default(const struct record_row *p, bool had_keys)
{
    if (!had_keys && record_row_has(p, PROVIDER_JWKS)) {
        return false;
    }
    if (p->stored.policy != NULL) {
        return record_row_has(p, PROVIDER_CONSOLE);
    }
    return !provider_is_public(p);
}

static int take_console(const struct json_node *body, struct record_row *p,
                        bool had_keys, struct err *err)
{
    const struct json_node *n = json_tree_member(body, PROVIDER_CONSOLE);
    const char *client = first_client(body, p);
    bool possible = record_row_has(p, PROVIDER_NAME) && client[0] != '\0' &&
                    provider_serves_people(p);
    bool had = record_row_has(p, PROVIDER_CONSOLE);
    bool wanted =
        n != NULL ? n->kind == JSON_TRUE : has_console_by_default(p, had_keys);

    if (n != NULL && wanted && !possible) {
        return err_set(
            err, ERR_BAD_INPUT,
            "console: sign-in to the console requires a provider with a name "
            "and a client id. GitHub cannot be used for it");
    }
    if (wanted && possible) {
        return had ? 0 : put(p, PROVIDER_CONSOLE, client, err);
    }
    return put(p, PROVIDER_CONSOLE, "", err);
}

static int check_oidc(const struct record_row *p, struct err *err)
{
    const char *jwks = record_row_text(p, PROVIDER_JWKS);
    int rc = jwks[0] == '\0'  ? 0
             : jwks[0] == '{' ? issuer_check_keys(jwks, strlen(jwks), err)
                              : issuer_check_url(jwks, err);

    if (rc != 0) {
        return err_wrap(err, ERR_BAD_INPUT, PROVIDER_JWKS);
    }
    if (issuer_check_hosts(record_row_text(p, PROVIDER_HOSTS), err) != 0) {
        return err_wrap(err, ERR_BAD_INPUT, PROVIDER_HOSTS);
    }
    if (record_row_has(p, PROVIDER_POLICY_CLAIM) && provider_is_public(p)) {
        return err_set(
            err, ERR_BAD_INPUT,
            PROVIDER_POLICY_CLAIM
            ": not allowed, because anybody can get a token from this issuer");
    }
    return 0;
}

/* Returns true if the search for a person's groups can find @group. */
static bool can_find(const struct record_row *p, const char *group)
{
    char *dn = dn_canonical(group);
    char *base = dn_canonical(record_row_text(
        p, record_row_has(p, PROVIDER_GROUP_BASE) ? PROVIDER_GROUP_BASE
                                                  : PROVIDER_BASE));
    const bool is_within = dn != nullptr && base != nullptr &&
                           text_ends(dn, base) &&
                           (strlen(dn) == strlen(base) ||
                            dn[strlen(dn) - strlen(base) - 1] == ',');

    free(dn);
    free(base);
    return is_within;
}

/* Refuses a rule that denies, but can never match. With @match, only that rule
 * is validated. */
static int validate_denials(const struct store *store,
                            const struct record_row *p, const char *match,
                            struct err *err)
{
    struct provider_rule rule;

    for (size_t at = 0; provider_is_directory(p) &&
                        provider_next_rule(&p->record, &at, &rule);) {
        if (strcmp(rule.claim, "group") != 0 || can_find(p, rule.value) ||
            (match != nullptr && strcmp(rule.match, match) != 0)) {
            continue;
        }
        bool denies = false;
        int rc = person_policies_deny(store, rule.policies, &denies, err);
        if (rc != 0) {
            return rc;
        }
        if (denies) {
            return err_set(err, ERR_BAD_INPUT,
                           "the rule %.200s would deny nothing, because its "
                           "group lies outside the group base",
                           rule.match);
        }
    }
    return 0;
}

int provider_settings_apply(struct store *store, const struct json_node *body,
                            struct record_row *p, struct err *err)
{
    const bool had_keys = record_row_has(p, PROVIDER_JWKS);
    int rc = 0;

    if (body->kind != JSON_OBJECT) {
        return err_set(err, ERR_BAD_INPUT, "the body must be an object");
    }
    for (const struct json_node *n = body->first; n != NULL; n = n->next) {
        if (take_member(n, p, err) != 0) {
            return err_wrap(err, ERR_BAD_INPUT, "%.64s", n->name);
        }
    }
    if (record_row_has(p, PROVIDER_CA) &&
        !strstr(record_row_text(p, PROVIDER_CA), "-BEGIN CERTIFICATE-")) {
        return err_set(err, ERR_BAD_INPUT,
                       "ca: has no certificate in PEM form");
    }
    if (strstr(record_row_text(p, PROVIDER_CA), "PRIVATE KEY-") != NULL) {
        return err_set(err, ERR_BAD_INPUT, "ca: must not hold a private key");
    }
    give_id(p);
    if (kind_of(p) == OIDC) {
        rc = take_console(body, p, had_keys, err);
    }
    if (rc == 0) {
        rc = take_secret(store, body, p, err);
    }
    if (rc == 0) {
        rc = kind_of(p) == OIDC ? check_oidc(p, err) : directory_check(p, err);
    }
    if (rc != 0 || (json_at(body, PROVIDER_BASE) == nullptr &&
                    json_at(body, PROVIDER_GROUP_BASE) == nullptr)) {
        return rc;
    }
    return validate_denials(store, p, nullptr, err);
}

/* ---- rules ---- */

/* Returns CLAIM=VALUE in canonical form, or NULL if it is no directory's. */
static char *canonical_match(const char *match)
{
    bool known = text_starts(match, "group=") || text_starts(match, "user=");
    char *dn = known ? dn_canonical(strchr(match, '=') + 1) : NULL;
    char *out = dn != NULL ? mem_printf("%c=%s", match[0], dn) : NULL;

    free(dn);
    return out;
}

/* Returns the entry's name for @match; an existing rule keeps its spelling. */
static char *entry_of(const struct record_row *p, const char *match)
{
    char *wanted = provider_is_directory(p) ? canonical_match(match) : NULL;
    struct provider_rule rule;
    size_t at = 0;

    while (wanted != NULL && provider_next_rule(&p->record, &at, &rule)) {
        char *other = canonical_match(rule.match);
        if (other != NULL && strcmp(other, wanted) == 0) {
            match = rule.match;
        }
        free(other);
    }
    free(wanted);
    return mem_printf(PROVIDER_RULE "%s", match);
}

static int check_match(const struct record_row *p, const char *match,
                       struct err *err)
{
    char *canonical;
    bool good;

    if (strlen(match) > PROVIDER_RULE_MAX ||
        text_has_control(match, strlen(match))) {
        return err_set(err, ERR_BAD_INPUT,
                       "must be a string of at most %d bytes",
                       PROVIDER_RULE_MAX);
    }
    if (!provider_is_directory(p)) {
        return provider_check_claim(p, match, err);
    }
    canonical = canonical_match(match);
    good = canonical != NULL;
    free(canonical);
    return good ? 0
                : err_set(err, ERR_BAD_INPUT,
                          "a rule for an LDAP directory must name a group or a "
                          "user by its full DN");
}

static int take_policies(const struct store *store, const char *policies,
                         struct buf *out, struct err *err)
{
    char *name;
    int rc =
        strlen(policies) > PROVIDER_RULE_MAX
            ? err_set(err, ERR_BAD_INPUT, "the list is longer than %d bytes",
                      PROVIDER_RULE_MAX)
            : 0;

    buf_str(out, "");
    while (rc == 0 && (name = provider_list_next(&policies)) != NULL) {
        char *document = NULL;
        rc = person_policy(store, name, &document, err);
        provider_list_add(out, name);
        free(document);
        free(name);
    }
    return rc == 0 ? 0
                   : err_wrap(err, rc == ERR_NOT_FOUND ? ERR_BAD_INPUT : rc,
                              "policies");
}

/* Sets the policies of a rule, which keeps its id. None removes the rule. */
static int put_rule(struct record_row *p, const char *entry,
                    const char *policies, struct err *err)
{
    char id[PROVIDER_RULE_ID + 1];
    char *text;
    int rc;

    if (record_row_has(p, entry)) {
        snprintf(id, sizeof id, "%.*s", PROVIDER_RULE_ID,
                 record_row_text(p, entry));
    } else {
        snprintf(id, sizeof id, "#%08x", (unsigned)(uint32_t)rng_u64());
    }
    text = mem_printf("%s,%s", id, policies);
    rc = put(p, entry, policies[0] != '\0' ? text : "", err);
    free(text);
    return rc;
}

int provider_settings_map(const struct store *store, struct record_row *p,
                          const char *match, const char *policies,
                          struct err *err)
{
    struct buf names = {0};
    char *entry;
    int rc;

    if (check_match(p, match, err) != 0) {
        return err_wrap(err, ERR_BAD_INPUT, "match");
    }
    entry = entry_of(p, match);
    rc = take_policies(store, policies, &names, err);
    if (rc == 0 && !record_row_has(p, entry) && names.len == 0) {
        rc = err_set(err, ERR_NOT_FOUND, "there is no rule %.200s", match);
    }
    if (rc == 0) {
        give_id(p);
        rc = put_rule(p, entry, (const char *)names.data, err);
    }
    if (rc == 0 && provider_rule_count(&p->record) > PROVIDER_RULES_MAX) {
        rc = err_set(err, ERR_BAD_INPUT, "a provider has at most %d rules",
                     PROVIDER_RULES_MAX);
    }
    if (rc == 0) {
        rc = validate_denials(store, p, entry + strlen(PROVIDER_RULE), err);
    }
    buf_free(&names);
    free(entry);
    return rc;
}

/* ---- showing ---- */

void provider_settings_put_list(struct json_writer *w, const char *name,
                                const char *list)
{
    char *item;

    json_write_array(w, name);
    while ((item = provider_list_next(&list)) != NULL) {
        json_write_text(w, NULL, item);
        free(item);
    }
    json_write_end(w);
}

static void show_lists(const struct record_row *p, struct json_writer *w)
{
    const struct iam_list *l = &p->record.about;
    struct provider_rule rule;
    size_t at = 0;

    json_write_array(w, "clients");
    for (size_t i = 0; i < l->count; i++) {
        if (text_starts(l->entries[i].name, WEB_CLIENT)) {
            json_write_text(w, NULL, l->entries[i].name + strlen(WEB_CLIENT));
        }
    }
    json_write_end(w);
    json_write_array(w, "rules");
    while (provider_next_rule(&p->record, &at, &rule)) {
        json_write_object(w, NULL);
        json_write_text(w, "match", rule.match);
        provider_settings_put_list(w, "policies", rule.policies);
        json_write_end(w);
    }
    json_write_end(w);
}

void provider_settings_show(const struct record_row *p, struct json_writer *w)
{
    json_write_object(w, NULL);
    json_write_text(w, "name", record_row_text(p, PROVIDER_NAME));
    json_write_text(w, "url", provider_url(p));
    json_write_u64(w, "created_ms", p->stored.created_ms);
    json_write_bool(w, "has_secret", record_row_has(p, PROVIDER_SECRET));
    if (kind_of(p) == OIDC) {
        json_write_bool(w, PROVIDER_CONSOLE,
                        record_row_has(p, PROVIDER_CONSOLE));
    }
    for (size_t i = 0; i < SETTINGS; i++) {
        const struct setting *s = &settings[i];
        const char *text = record_row_text(p, s->name);
        if (text[0] != '\0' && (s->type == FLAG || s->type == TIME)) {
            json_write_raw(w, s->name, "%s", text);
        } else if (text[0] != '\0') {
            json_write_text(w, s->name, text);
        }
    }
    show_lists(p, w);
    json_write_end(w);
}
