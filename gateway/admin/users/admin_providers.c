/* Identity providers below /-/: GET, POST and DELETE of /-/providers, which
 * include those that the IAM API makes (iam_provider.c); POST of
 * /-/providers/rules; and POST of /-/providers/test, which checks a token or a
 * person as a sign-in does.
 */
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "gateway/access/sts/sts_person.h"
#include "gateway/access/sts/sts_web.h"
#include "gateway/admin/admin.h"
#include "gateway/admin/users/admin_sign_out.h"
#include "gateway/gateway_internal.h"
#include "gateway/http/admin_input.h"
#include "gateway/http/request.h"
#include "gateway/signin/directory.h"
#include "gateway/signin/provider_settings.h"
#include "gateway/signin/signin.h"
#include "meta/command/revision.h"
#include "meta/tables/users/command_user.h"
#include "store/identity/person.h"
#include "store/identity/web_token.h"
#include "store/store.h"

static int show_error(struct request *r, int rc, const struct err *err)
{
    return admin_show_error(r, rc == ERR_EXISTS ? ERR_PRECONDITION : rc, err);
}

int admin_providers(struct request *r, struct err *err)
{
    struct record_row *rows = NULL;
    size_t count = 0;
    int rc = record_rows_read(r->store, PROVIDER_ROWS, &rows, &count, err);

    json_write_array(r->json, "providers");
    for (size_t i = 0; i < count; i++) {
        if (provider_url(&rows[i])[0] != '\0') {
            provider_settings_show(&rows[i], r->json);
        }
    }
    record_rows_free(rows, count);
    return rc;
}

/* ---- adding, changing and removing ---- */

static int store_row(struct request *r, const struct record_row *p,
                     struct err *err)
{
    int rc;

    buf_clear(&r->command);
    rc = record_row_command(p, r->time_ms, &r->command, err);
    return rc == 0 ? request_propose_wait(r, NULL, err) : rc;
}

static int check_name_is_free(struct request *r, const struct record_row *p,
                              struct err *err)
{
    struct record_row other;
    int rc = provider_find(r->store, provider_label(p), &other, err);

    if (rc == 0 && strcmp(other.stored.name, p->stored.name) != 0) {
        rc = err_set(err, ERR_EXISTS, "a provider %.200s already exists",
                     provider_label(p));
    }
    record_row_free(&other);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

static int apply_settings(struct request *r, struct record_row *p,
                          struct err *err)
{
    int rc = provider_settings_apply(r->store, r->body, p, err);

    return rc == 0 ? check_name_is_free(r, p, err) : rc;
}

static int apply_rule(struct request *r, struct record_row *p, struct err *err)
{
    [[gnu::cleanup(buf_free)]] struct buf list = {};

    buf_str(&list, "");
    JSON_EACH (policy, admin_member(r, "policies"), "") {
        buf_printf(&list, "%s,", policy->text);
    }
    return provider_settings_map(r->store, p, admin_member_text(r, "match", ""),
                                 (const char *)list.data, err);
}

static int add(struct request *r, struct err *err)
{
    struct record_row p;
    int rc = provider_settings_begin(r->body, &p, err);

    if (rc == 0) {
        rc = apply_settings(r, &p, err);
    }
    if (rc == 0 && (rc = store_row(r, &p, err)) == ERR_EXISTS) {
        err_set(
            err, rc, "a provider %.255s already exists",
            provider_is_directory(&p) ? provider_label(&p) : provider_url(&p));
    }
    record_row_free(&p);
    return rc;
}

static int change(struct request *r, const char *which,
                  int (*apply)(struct request *r, struct record_row *p,
                               struct err *err),
                  struct err *err)
{
    bool again = false;
    int rc = 0;

    for (unsigned i = 0; revision_retry_if(i, again, &rc, err); i++) {
        struct record_row p;
        rc = provider_find(r->store, which, &p, err);
        again = false;
        if (rc == 0) {
            rc = apply(r, &p, err);
        }
        if (rc == 0) {
            rc = store_row(r, &p, err);
            again = record_row_is_conflict(rc);
        }
        record_row_free(&p);
    }
    return rc;
}

static int sign_out(struct request *r, struct err *err)
{
    const char *which = admin_member_text(r, "provider", "");
    const char *user = admin_member_text(r, "sign_out", "");
    struct record_row p;
    int rc = provider_find(r->store, which, &p, err);

    if (rc == 0) {
        rc = admin_sign_out(r, &p, user, err);
    }
    record_row_free(&p);
    return rc;
}

/* Adds a provider; or, with ?provider=, changes its settings. */
int admin_provider_put(struct request *r, struct err *err)
{
    const char *which = admin_param(r, "provider");
    int rc;

    if (admin_member(r, "sign_out") != NULL) {
        rc = sign_out(r, err);
    } else if (which != NULL) {
        rc = change(r, which, apply_settings, err);
    } else {
        rc = add(r, err);
    }
    return show_error(r, rc, err);
}

int admin_provider_map(struct request *r, struct err *err)
{
    int rc = change(r, admin_member_text(r, "provider", ""), apply_rule, err);

    return show_error(r, rc, err);
}

int admin_provider_remove(struct request *r, struct err *err)
{
    const char *which = admin_param_text(r, "provider");
    struct record_row p;
    int rc;

    rc = provider_find(r->store, which, &p, err);
    if (rc == 0) {
        COMMAND(&r->command, USER_REMOVE, .name = bytes_of(p.stored.name));
        rc = request_propose_wait(r, NULL, err);
    }
    record_row_free(&p);
    return show_error(r, rc, err);
}

/* ---- testing ---- */

static void put_claim(struct json_writer *w, const char *name,
                      const char *const *values, size_t count)
{
    json_write_object(w, NULL);
    json_write_text(w, "name", name);
    json_write_array(w, "values");
    for (size_t i = 0; i < count; i++) {
        json_write_text(w, NULL, values[i]);
    }
    json_write_end(w);
    json_write_end(w);
}

/* Appends the rules that fit, their policies, and why they would not let the
 * person in. @rc and @err are the result of finding @grant. */
static void put_verdict(struct request *r, const struct record_row *p,
                        const char *login, const struct buf *grant, int rc,
                        struct err *err)
{
    const char *items = rc == 0 ? (const char *)grant->data : NULL;
    struct json_writer *w = r->json;
    struct buf policies = {0};
    struct session_claims c = {0};
    struct access_user *u = NULL;
    struct provider_rule rule;
    size_t at = 0;

    json_write_array(w, "rules");
    while (provider_next_rule(&p->record, &at, &rule)) {
        if (provider_list_has(items, rule.id)) {
            json_write_text(w, NULL, rule.match);
        }
    }
    json_write_end(w);
    provider_policies(p, items, &policies);
    provider_settings_put_list(w, "policies", (const char *)policies.data);
    if (rc == 0) {
        rc = person_claims(p, login, login, items, &c, err);
    }
    if (rc == 0) {
        rc = person_user(r->store, p, &c, &u, err);
    }
    json_write_text(w, "refusal", rc != 0 ? err->text : "");
    access_user_free(u);
    buf_free(&policies);
}

static int test_token(struct request *r, const char *text, const char *which,
                      struct err *err)
{
    struct json_writer *w = r->json;
    struct buf grant = {0};
    struct record_row p;
    struct web_token t;
    int rc = sts_web_take(r, text, &t, &p) ? 0 : ADMIN_REPLIED;

    if (rc == 0 && which[0] != '\0' && strcmp(which, provider_label(&p)) != 0 &&
        strcmp(which, provider_url(&p)) != 0) {
        rc = admin_refuse(r, S3_InvalidIdentityToken,
                          "iss: the token is from a different provider, %.200s",
                          provider_label(&p));
    } else if (rc == 0) {
        json_write_text(w, "provider", t.provider);
        json_write_text(w, "subject", t.subject);
        json_write_text(w, "audience", t.audience);
        json_write_raw(w, "checks",
                       "[\"signature\",\"issuer\",\"audience\",\"times\"]");
        json_write_array(w, "claims");
        for (size_t i = 0; i < t.key_count; i++) {
            put_claim(w, t.keys[i].name, t.keys[i].values, t.keys[i].count);
        }
        json_write_end(w);
        if (provider_rule_count(&p.record) > 0 ||
            record_row_has(&p, PROVIDER_POLICY_CLAIM)) { /* not only roles */
            int granted = sts_person_grant(r->store, &p, &t, &grant, err);
            put_verdict(r, &p, t.subject, &grant, granted, err);
        }
    }
    buf_free(&grant);
    web_token_free(&t);
    record_row_free(&p);
    return rc;
}

static void show_person(struct request *r, const struct record_row *p,
                        const struct directory_person *who, bool with_password)
{
    struct json_writer *w = r->json;
    struct buf grant = {0};
    struct err err = {{0}};

    json_write_text(w, "provider", provider_label(p));
    json_write_raw(w, "checks", "[\"connection\",\"reader\"%s%s]",
                   who->dn != NULL ? ",\"user\"" : "",
                   with_password ? ",\"password\"" : "");
    json_write_array(w, "claims");
    if (who->dn != NULL) {
        int rc = directory_fit(p, who, &grant, &err);
        put_claim(w, "ldap:user", (const char *const *)&who->dn, 1);
        put_claim(w, "ldap:username", (const char *const *)&who->name, 1);
        put_claim(w, "groups", (const char *const *)who->groups,
                  who->group_count);
        json_write_end(w);
        json_write_text(w, "subject", who->dn);
        put_verdict(r, p, who->name, &grant, rc, &err);
    }
    buf_free(&grant);
}

/* If @login is "", it tests only the connection. @password may be NULL. */
static int test_directory(struct request *r, const char *which,
                          const char *login, const char *password,
                          struct err *err)
{
    struct directory_person who = {.dn = NULL};
    struct record_row p;
    int rc = provider_find(r->store, which, &p, err);

    if (login[0] == '\0') {
        login = password = NULL;
    }
    if (rc == 0 && !provider_is_directory(&p)) {
        rc = err_set(err, ERR_BAD_INPUT, "token: is missing");
    }
    if (rc == 0) {
        rc = signin_ask_directory(r->gateway->signin, &p, login, password, &who,
                                  err);
    }
    if (rc == 0) {
        show_person(r, &p, &who, password != NULL);
    } else if (rc == ERR_DENIED) {
        rc = err_wrap(err, ERR_BAD_INPUT, "password");
    } else if (rc == ERR_UNAVAILABLE) { /* as 503, clients would repeat it */
        sts_web_refuse(r, rc, err);
        rc = ADMIN_REPLIED;
    }
    directory_person_free(&who);
    record_row_free(&p);
    return show_error(r, rc, err);
}

int admin_provider_test(struct request *r, struct err *err)
{
    const char *which = admin_member_text(r, "provider", "");
    const char *token = admin_member_text(r, "token", NULL);
    const char *user = admin_member_text(r, "user", "");
    const char *password = admin_member_text(r, "password", NULL);

    return token != NULL ? test_token(r, token, which, err)
                         : test_directory(r, which, user, password, err);
}
