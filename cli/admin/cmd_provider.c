/* godwit provider: identity providers, and the rules that give people policies.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/files/text_file.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/admin/ready_policy.h"
#include "cli/frame/answer.h"
#include "cli/frame/cli.h"
#include "cli/frame/table.h"
#include "store/identity/issuer.h"
#include "store/identity/provider.h"

#define FILE_MAX 20000 /* a token; the server has lower limits for the rest */

struct options {
    struct cli_options common;
    char *oidc, *clients, *secret_file, *jwks, *hosts, *policy_claim, *scopes;
    char *ldap, *base, *bind_dn, *bind_password_file, *user_filter, *group_base;
    bool console, starttls, nested, keys;
    uint64_t timeout_ms, recheck_ms;
    char *claim, *group, *user, *attach;
    char *token_file, *password_file, *remote_ca;
};

static const struct config_row table[] = {
    CLI_ROW_DATA(struct options),
    CLI_TEXT("oidc", oidc, "URL",
             "add, set: the issuer of an OpenID Connect provider, or the URL "
             "of its discovery document."),
    CLI_NAMES(
        "client-id", clients, "LIST",
        "add, set: the accepted audiences (aud) of the provider's tokens, "
        "separated by commas. The console uses the first."),
    CLI_TEXT("client-secret-file", secret_file, "FILE",
             "add, set: file with the client secret that the console uses."),
    CLI_TEXT("jwks", jwks, "FILE|URL",
             "add, set: the issuer's signing keys (JWKS), if OpenID Connect "
             "discovery cannot find them."),
    CLI_NAMES("hosts", hosts, "LIST",
              "add, set: other hosts than the issuer's on which the provider "
              "has its keys or its token endpoint, separated by commas."),
    CLI_TEXT("policy-claim", policy_claim, "CLAIM",
             "add, set: also grant the policies whose names are listed in this "
             "claim of the token."),
    CLI_TEXT("scopes", scopes, "TEXT",
             "add, set: scopes that the console requests. Default: \"openid "
             "profile email\"."),
    CLI_FLAG(
        "console", console,
        "add, set: show a sign-in button in the console. A new provider gets a "
        "button by default, unless it is Google or --jwks is given."),
    CLI_TEXT("remote-ca", remote_ca, "FILE",
             "add, set: the CA certificates (PEM) that the servers trust for "
             "the provider, instead of the system's. Without this option, --ca "
             "means the same; name Godwit's own CA in $GODWIT_CA_BUNDLE then."),
    CLI_TEXT("ldap", ldap, "URL",
             "add, set: the address of an LDAP directory."),
    CLI_FLAG("starttls", starttls,
             "add, set: use StartTLS with an ldap:// address."),
    CLI_TEXT(
        "base", base, "DN",
        "add, set: the base DN below which to search for people and groups."),
    CLI_TEXT("bind-dn", bind_dn, "DN",
             "add, set: the DN that Godwit binds as to search the directory. "
             "Default: anonymous."),
    CLI_TEXT("bind-password-file", bind_password_file, "FILE",
             "add, set: file with the password of --bind-dn."),
    CLI_TEXT("user-filter", user_filter, "FILTER",
             "add, set: LDAP filter that finds a person; %s is the login name. "
             "Default: a filter that matches uid, sAMAccountName or "
             "userPrincipalName."),
    CLI_TEXT("group-base", group_base, "DN",
             "add, set: the base DN for groups, if it differs from --base."),
    CLI_FLAG("nested", nested, "add, set: also count nested groups."),
    CLI_FLAG(
        "keys", keys,
        "add, set: let people who sign in through this provider create access "
        "keys for themselves. --no-keys suspends the existing keys."),
    CLI_ROW(struct options, "timeout", DURATION, timeout_ms, NULL, 1000, 60000,
            "TIME",
            "add, set: how long to wait for the provider to answer. Default: "
            "4s, or 10s for an LDAP directory."),
    CLI_ROW(struct options, "recheck", DURATION, recheck_ms, NULL, 1000, 300000,
            "TIME",
            "add, set: how often to check that signed-in people still exist in "
            "the LDAP directory. Default: 5m."),
    CLI_TEXT(
        "claim", claim, "CLAIM=VALUE",
        "map, unmap: match the tokens in which CLAIM equals VALUE. VALUE may "
        "end in the wildcard *."),
    CLI_TEXT("group", group, "DN",
             "map, unmap: match the members of this LDAP group."),
    CLI_TEXT("user", user, "DN|NAME",
             "map, unmap: match the person with this DN.\n"
             "test: a login name.\n"
             "sign-out: a login name, a verified address, a token's sub or "
             "oid, or the audit log's name."),
    CLI_NAMES(
        "attach", attach, "LIST",
        "map: the policies to grant. Name managed policies of root's account, "
        "or " READY_POLICY_NAMES "."),
    CLI_TEXT("token-file", token_file, "FILE", "test: the token."),
    CLI_TEXT("password-file", password_file, "FILE",
             "test: the user's password."),
    CLI_ROW_JSON(struct options),
    CLI_ROWS(struct options),
    CLI_ROWS_END,
};

/* `set` must tell --no-nested from no flag, so the options are read a second
 * time, with these flags on. A flag was given if both readings agree. */
struct flags {
    bool console, starttls, nested, keys;
};
static struct flags from_on;

static void read_flags(int argc, char **argv)
{
    char **copy = mem_dup(argv, (size_t)argc * sizeof *argv);
    struct options o = {.oidc = NULL};
    int rest;

    config_init(table, &o);
    o.console = o.starttls = o.nested = o.keys = true;
    cli_flags(&cli_provider, &o, argc, copy, &rest, NULL);
    from_on = (struct flags){o.console, o.starttls, o.nested, o.keys};
    config_free(table, &o);
    free(copy);
}

/* ---- printing ---- */

static void print_providers(const struct json_node *json)
{
    static const struct column columns[] = {{"NAME", -12, "{name|-}"},
                                            {"URL", -48, "{url}"},
                                            {"CLIENTS", 0, ""},
                                            COLUMNS_END};

    table_head(columns);
    ANSWER_EACH (item, json, "providers") {
        table_cells(columns, item, NULL);
        answer_print_list(item, "clients", ",");
        ANSWER_EACH (rule, item, "rules") {
            answer_print(rule, "    {match} -> ");
            answer_print_list(rule, "policies", ",");
        }
    }
}

static void print_test(const struct json_node *json)
{
    printf("%-12s ", "passed");
    answer_print_list(json, "checks", ", ");
    ANSWER_EACH (item, json, "claims") {
        answer_print(item, "claim        {name} ");
        answer_print_list(item, "values", "; ");
    }
    if (answer_list(json, "policies?")->count > 0) {
        printf("%-12s ", "rules");
        answer_print_list(json, "rules", "; ");
        printf("%-12s ", "policies");
        answer_print_list(json, "policies", ", ");
    }
}

/* ---- bodies ---- */

/* An empty @path gives an empty text, which removes a setting. */
static int put_file(struct json_writer *w, const char *name, const char *path,
                    struct err *err)
{
    struct buf text = {0};
    int rc = path == NULL || path[0] == '\0'
                 ? 0
                 : text_file_value(path, FILE_MAX, &text, err);

    if (rc == 0 && path != NULL) {
        buf_char(&text, '\0');
        json_write_text(w, name, (const char *)text.data);
    }
    buf_wipe(&text);
    return rc;
}

static void put_list(struct json_writer *w, const char *name, const char *items)
{
    char *item;

    json_write_array(w, name);
    while ((item = provider_list_next(&items)) != NULL) {
        json_write_text(w, NULL, item);
        free(item);
    }
    json_write_end(w);
}

static void put_flag(struct json_writer *w, const char *name, bool off, bool on)
{
    if (off == on) {
        json_write_bool(w, name, on);
    }
}

static int put_settings(const struct options *o, struct json_writer *w,
                        struct err *err)
{
    bool jwks_is_url = o->jwks != NULL && strstr(o->jwks, "://") != NULL;
    const char *const files[][2] = {
        {"client_secret", o->secret_file},
        {"bind_password", o->bind_password_file},
        {"ca", o->remote_ca != NULL ? o->remote_ca : o->common.ca},
        {"jwks", jwks_is_url ? NULL : o->jwks},
    };
    int rc = 0;

    cli_write_texts(
        w, STRINGS("jwks", jwks_is_url ? o->jwks : NULL, "policy_claim",
                   o->policy_claim, "hosts", o->hosts, "scopes", o->scopes,
                   "base", o->base, "bind_dn", o->bind_dn, "user_filter",
                   o->user_filter, "group_base", o->group_base));
    put_flag(w, "console", o->console, from_on.console);
    put_flag(w, "starttls", o->starttls, from_on.starttls);
    put_flag(w, "nested", o->nested, from_on.nested);
    put_flag(w, "keys", o->keys, from_on.keys);
    if (o->clients != NULL) {
        put_list(w, "clients", o->clients);
    }
    if (o->timeout_ms > 0) {
        json_write_u64(w, "timeout_ms", o->timeout_ms);
    }
    if (o->recheck_ms > 0) {
        json_write_u64(w, "recheck_ms", o->recheck_ms);
    }
    for (size_t i = 0; i < sizeof files / sizeof files[0] && rc == 0; i++) {
        rc = put_file(w, files[i][0], files[i][1], err);
    }
    return rc;
}

/* ---- actions ---- */

static int check_add(const struct options *o, bool by_url, struct err *err)
{
    if (by_url + (o->oidc != NULL) + (o->ldap != NULL) != 1) {
        return err_set(err, ERR_BAD_INPUT,
                       "add needs either --oidc URL or --ldap URL");
    }
    if (o->ldap != NULL && !text_starts(o->ldap, "ldap")) {
        return err_set(err, ERR_BAD_INPUT,
                       "--ldap: must begin with ldaps:// or ldap://");
    }
    if (o->ldap != NULL ? o->base == NULL : o->clients == NULL) {
        return err_set(err, ERR_BAD_INPUT, "%s is needed",
                       o->ldap != NULL ? "--base" : "--client-id");
    }
    return 0;
}

/* `set NAME --oidc URL` names a provider that the IAM API has made. */
static int save(const struct options *o, const char *which, bool is_new,
                struct err *err)
{
    bool by_url = strstr(which, "://") != NULL;
    struct cli_options common = o->common;
    struct buf body = {0};
    struct json_writer w = json_write_start(&body);
    int rc = is_new ? check_add(o, by_url, err) : 0;

    if (o->remote_ca == NULL) {
        common.ca = NULL; /* it is the provider's */
    }
    if (o->oidc != NULL && text_ends(o->oidc, ISSUER_DISCOVERY)) {
        o->oidc[strlen(o->oidc) - strlen(ISSUER_DISCOVERY)] = '\0';
    }
    cli_write_texts(&w, STRINGS(by_url ? "url" : "name",
                                is_new || o->oidc != NULL ? which : NULL, "url",
                                o->ldap != NULL ? o->ldap : o->oidc));
    if (rc == 0) {
        rc = put_settings(o, &w, err);
    }
    json_write_finish(&w);
    if (rc == 0) {
        rc = cli_show_post(
            &common, "/-/providers",
            is_new ? NULL
                   : STRINGS("provider", o->oidc != NULL ? o->oidc : which),
            &body, NULL, err);
    }
    buf_wipe(&body);
    return rc;
}

static int map(const struct options *o, const char *which, bool removes,
               struct err *err)
{
    struct buf body = {0};
    struct json_writer w;
    char *match;
    int rc;

    if ((o->claim != NULL) + (o->group != NULL) + (o->user != NULL) != 1) {
        return err_set(err, ERR_BAD_INPUT,
                       "one of --claim, --group and --user is needed");
    }
    if (removes ? o->attach != NULL
                : o->attach == NULL || !o->attach[strspn(o->attach, ", ")]) {
        return err_set(err, ERR_BAD_INPUT, "%s",
                       removes ? "unmap does not accept --attach, because it "
                                 "always removes the whole rule"
                               : "--attach is needed");
    }
    match = o->group != NULL  ? mem_printf("group=%s", o->group)
            : o->user != NULL ? mem_printf("user=%s", o->user)
                              : mem_strdup(o->claim);
    w = json_write_start(&body);
    cli_write_texts(&w, STRINGS("provider", which, "match", match));
    put_list(&w, "policies", o->attach);
    json_write_finish(&w);
    rc =
        cli_show_post(&o->common, "/-/providers/rules", NULL, &body, NULL, err);
    free(match);
    buf_free(&body);
    return rc;
}

static int test(const struct options *o, const char *which, struct err *err)
{
    struct buf body = {0};
    struct json_writer w = json_write_start(&body);
    struct answer a = {0};
    int rc =
        which == NULL && o->token_file == NULL
            ? err_set(err, ERR_BAD_INPUT,
                      "give the name of an LDAP directory, or --token-file")
            : put_file(&w, "token", o->token_file, err);

    cli_write_texts(&w, STRINGS("provider", which, "user", o->user));
    if (rc == 0) {
        rc = put_file(&w, "password", o->password_file, err);
    }
    json_write_finish(&w);
    if (rc == 0) {
        rc = cli_post(&o->common, "/-/providers/test", NULL, &body, &a, err);
    }
    if (rc == 0) {
        const char *refusal = answer_text(a.root, "refusal?");
        answer_show(&o->common, &a, print_test);
        fflush(stdout);
        rc = refusal[0] != '\0' ? err_set(err, ERR_DENIED, "%s", refusal) : 0;
    }
    buf_wipe(&body);
    answer_free(&a);
    return rc;
}

static int sign_out(const struct options *o, const char *which, struct err *err)
{
    struct buf body = {0};
    struct json_writer w;
    int rc;

    if (o->user == NULL) {
        return err_set(err, ERR_BAD_INPUT, "--user is needed");
    }
    w = json_write_start(&body);
    cli_write_texts(&w, STRINGS("provider", which, "sign_out", o->user));
    json_write_finish(&w);
    rc = cli_show_post(&o->common, "/-/providers", NULL, &body, NULL, err);
    buf_free(&body);
    return rc;
}

static int act(void *options, int rest, char **argv, struct err *err)
{
    const struct options *o = options;
    const char *verb = argv[1], *which = rest == 2 ? argv[2] : NULL;

    if (which == NULL && strcmp(verb, "ls") == 0) {
        return cli_show(&o->common, "GET", "/-/providers", NULL,
                        print_providers, err);
    }
    if (strcmp(verb, "test") == 0) {
        return test(o, which, err);
    }
    if (which != NULL && (!strcmp(verb, "add") || !strcmp(verb, "set"))) {
        return save(o, which, verb[0] == 'a', err);
    }
    if (which != NULL && (!strcmp(verb, "map") || !strcmp(verb, "unmap"))) {
        return map(o, which, verb[0] == 'u', err);
    }
    if (which != NULL && strcmp(verb, "sign-out") == 0) {
        return sign_out(o, which, err);
    }
    if (which != NULL && strcmp(verb, "rm") == 0) {
        return cli_show(&o->common, "DELETE", "/-/providers",
                        STRINGS("provider", which), NULL, err);
    }
    return err_set(
        err, ERR_BAD_INPUT,
        "expected ls, or add, set, map, unmap, test, sign-out or rm with the "
        "provider's name");
}

static int run(int argc, char **argv)
{
    read_flags(argc, argv);
    return cli_do(&cli_provider, argc, argv);
}

static const struct cli_verb verbs[] = {
    {"ls", "List the providers."},
    {"add NAME",
     "Register a provider or a directory, without contacting it. A provider "
     "needs --oidc and --client-id, and a directory --ldap and --base."},
    {"set NAME",
     "Change the settings that you give. An empty value removes a setting. To "
     "give a name to a provider that was created through the IAM API, use set "
     "NAME --oidc URL."},
    {"map NAME",
     "Give policies to the people who have a claim or are in a group. People "
     "who match no rule cannot sign in, but they can still assume a role that "
     "trusts the provider."},
    {"unmap NAME", "Remove a rule that map has made."},
    {"test [NAME]",
     "Check a token, a directory, or a user of a directory. It shows the "
     "resulting claims, groups and policies, or says which check failed."},
    {"sign-out NAME",
     "End the sessions of one person, and suspend the person's access keys "
     "until the next sign-in."},
    {"rm NAME", "Remove a provider."},
    {NULL, NULL},
};

const struct cli_command cli_provider = {
    "provider",
    NULL,
    "manage OpenID Connect providers and LDAP directories",
    "People can sign in through an OpenID Connect provider or an LDAP "
    "directory. You can give an issuer's URL instead of NAME.",
    table,
    .run = run,
    CLI_ACT(act, struct options, 1, 2),
    .verbs = verbs,
};
