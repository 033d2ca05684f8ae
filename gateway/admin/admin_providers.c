/* Identity providers below /-/: GET, POST and DELETE of /-/providers, which
 * include those that the IAM API makes (iam_provider.c); POST of
 * /-/providers/rules; and POST of /-/providers/test, which checks a token or a
 * person as a sign-in does.
 */
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/json.h"
#include "base/json_tree.h"
#include "gateway/access/sts_person.h"
#include "gateway/access/sts_web.h"
#include "gateway/admin/admin.h"
#include "gateway/gateway_internal.h"
#include "gateway/http/request.h"
#include "gateway/signin/directory.h"
#include "gateway/signin/provider_settings.h"
#include "gateway/signin/signin.h"
#include "meta/command/command_user.h"
#include "store/identity/person.h"
#include "store/identity/web_token.h"

#define TRIES 16 /* a script may set many rules of one provider at once */

static const char *text_of(const struct json_node *body, const char *name)
{
    const struct json_node *n = json_tree_member(body, name);

    return n != NULL && n->kind == JSON_STRING ? n->text : "";
}

/* Returns NULL if an error reply was sent. */
static struct json_tree *read_body(struct request *r)
{
    struct json_tree *tree = NULL;
    struct err err = {{0}};

    if (admin_is_ready(r) &&
        json_tree_read(r->document.data, r->document.len, &tree, &err) != 0) {
        reply_error(r, S3_InvalidArgument, "%s", err.text);
    }
    return tree;
}

static void answer(struct request *r, int rc, const struct err *err)
{
    if (rc == 0) {
        reply_json(r);
        buf_str(&r->reply_body, "{}\n");
    } else if (rc == ERR_BAD_INPUT) {
        reply_error(r, S3_InvalidArgument, "%s", err->text);
    } else if (rc == ERR_NOT_FOUND) {
        reply_error(r, S3_NotFound, "%s", err->text);
    } else if (rc == ERR_EXISTS) {
        reply_error(r, S3_PreconditionFailed, "%s", err->text);
    } else {
        reply_err(r, rc, err);
    }
}

void admin_providers(struct request *r)
{
    struct record_row *rows = NULL;
    struct buf *b = &r->reply_body;
    size_t count = 0;
    struct err err = {{0}};
    int rc;

    if (!admin_is_ready(r)) {
        return;
    }
    rc = record_rows_read(r->store, PROVIDER_ROWS, &rows, &count, &err);
    if (rc != 0) {
        reply_err(r, rc, &err);
        return;
    }
    reply_json(r);
    buf_str(b, "{\"providers\":[");
    for (size_t i = 0; i < count; i++) {
        if (provider_url(&rows[i])[0] != '\0') {
            buf_str(b, b->data[b->len - 1] == '[' ? "" : ",");
            provider_settings_show(&rows[i], b);
        }
    }
    buf_str(b, "]}\n");
    record_rows_free(rows, count);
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

static int apply_settings(struct request *r, const struct json_node *body,
                          struct record_row *p, struct err *err)
{
    int rc = provider_settings_apply(r->store, body, p, err);

    return rc == 0 ? check_name_is_free(r, p, err) : rc;
}

static int apply_rule(struct request *r, const struct json_node *body,
                      struct record_row *p, struct err *err)
{
    const struct json_node *policies = json_tree_member(body, "policies");
    struct buf list = {0};
    bool good = policies != NULL && policies->kind == JSON_ARRAY;
    int rc;

    buf_str(&list, "");
    for (const struct json_node *n = good ? policies->first : NULL; n != NULL;
         n = n->next) {
        good = good && n->kind == JSON_STRING && n->text[0] != '\0';
        buf_printf(&list, "%s,", n->text);
    }
    rc = good
             ? provider_settings_map(r->store, p, text_of(body, "match"),
                                     (const char *)list.data, err)
             : err_set(err, ERR_BAD_INPUT, "policies: must be a list of names");
    buf_free(&list);
    return rc;
}

static int add(struct request *r, const struct json_node *body, struct err *err)
{
    struct record_row p;
    int rc = provider_settings_begin(body, &p, err);

    if (rc == 0) {
        rc = apply_settings(r, body, &p, err);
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
                  const struct json_node *body,
                  int (*apply)(struct request *r, const struct json_node *body,
                               struct record_row *p, struct err *err),
                  struct err *err)
{
    for (int i = 0; i < TRIES; i++) {
        struct record_row p;
        int rc = provider_find(r->store, which, &p, err);
        bool again = false;
        if (rc == 0) {
            rc = apply(r, body, &p, err);
        }
        if (rc == 0) {
            rc = store_row(r, &p, err);
            again = record_row_is_conflict(rc);
        }
        record_row_free(&p);
        if (!again) {
            return rc;
        }
    }
    return err_set(
        err, ERR_BUSY,
        "the provider is being changed by other requests; try again");
}

/* Adds a provider; or, with ?provider=, changes its settings. */
void admin_provider_put(struct request *r)
{
    const char *which = request_param(r, "provider");
    struct json_tree *tree = read_body(r);
    struct err err = {{0}};

    if (tree != NULL) {
        const struct json_node *body = json_tree_root(tree);
        int rc = provider_check_format(r->store, &err);
        if (rc == 0) {
            rc = which != NULL ? change(r, which, body, apply_settings, &err)
                               : add(r, body, &err);
        }
        answer(r, rc, &err);
    }
    json_tree_free(tree);
}

void admin_provider_map(struct request *r)
{
    struct json_tree *tree = read_body(r);
    struct err err = {{0}};

    if (tree != NULL) {
        const struct json_node *body = json_tree_root(tree);
        int rc = provider_check_format(r->store, &err);
        if (rc == 0) {
            rc = change(r, text_of(body, "provider"), body, apply_rule, &err);
        }
        answer(r, rc, &err);
    }
    json_tree_free(tree);
}

void admin_provider_remove(struct request *r)
{
    const char *which = request_param(r, "provider");
    struct record_row p;
    struct err err = {{0}};
    int rc;

    if (which == NULL || which[0] == '\0') {
        reply_error(r, S3_InvalidArgument, "provider: is missing");
        return;
    }
    if (!admin_is_ready(r)) {
        return;
    }
    rc = provider_find(r->store, which, &p, &err);
    if (rc == 0) {
        COMMAND(&r->command, USER_REMOVE, .name = bytes_of(p.stored.name));
        rc = request_propose_wait(r, NULL, &err);
    }
    answer(r, rc, &err);
    record_row_free(&p);
}

/* ---- testing ---- */

static void put_claim(struct buf *b, const char *name,
                      const char *const *values, size_t count)
{
    buf_str(b, b->data[b->len - 1] == '[' ? "{" : ",{");
    put_json_member(b, "name", name, false);
    buf_str(b, "\"values\":[");
    for (size_t i = 0; i < count; i++) {
        buf_str(b, i > 0 ? "," : "");
        put_json_text(b, values[i]);
    }
    buf_str(b, "]}");
}

/* Appends the rules that fit, their policies, and why they would not let the
 * person in. @rc and @err are the result of finding @grant. */
static void put_verdict(struct request *r, const struct record_row *p,
                        const char *login, const struct buf *grant, int rc,
                        struct err *err)
{
    const char *items = rc == 0 ? (const char *)grant->data : NULL;
    struct buf *b = &r->reply_body, policies = {0};
    struct session_claims c = {0};
    struct access_user *u = NULL;
    struct provider_rule rule;
    size_t at = 0;

    buf_str(b, "\"rules\":[");
    while (provider_next_rule(p, &at, &rule)) {
        if (provider_list_has(items, rule.id)) {
            buf_str(b, b->data[b->len - 1] == '[' ? "" : ",");
            put_json_text(b, rule.match);
        }
    }
    buf_str(b, "],\"policies\":");
    provider_policies(p, items, &policies);
    provider_settings_put_list(b, (const char *)policies.data);
    if (rc == 0) {
        rc = person_claims(p, login, login, items, &c, err);
    }
    if (rc == 0) {
        rc = person_user(r->store, p, &c, &u, err);
    }
    buf_char(b, ',');
    put_json_member(b, "refusal", rc != 0 ? err->text : "", true);
    access_user_free(u);
    buf_free(&policies);
}

static void test_token(struct request *r, const char *text, const char *which)
{
    struct buf *b = &r->reply_body, grant = {0};
    struct record_row p;
    struct web_token t;
    struct err err = {{0}};
    bool good = sts_web_take(r, text, &t, &p);

    if (good && which[0] != '\0' && strcmp(which, provider_label(&p)) != 0 &&
        strcmp(which, provider_url(&p)) != 0) {
        reply_error(r, S3_InvalidIdentityToken,
                    "iss: the token is from a different provider, %.200s",
                    provider_label(&p));
    } else if (good) {
        reply_json(r);
        buf_char(b, '{');
        put_json_member(b, "provider", t.provider, false);
        put_json_member(b, "subject", t.subject, false);
        put_json_member(b, "audience", t.audience, false);
        buf_str(b,
                "\"checks\":[\"signature\",\"issuer\",\"audience\","
                "\"times\"],\"claims\":[");
        for (size_t i = 0; i < t.key_count; i++) {
            put_claim(b, t.keys[i].name, t.keys[i].values, t.keys[i].count);
        }
        buf_char(b, ']');
        if (provider_rule_count(&p) > 0 ||
            record_row_has(&p, PROVIDER_POLICY_CLAIM)) { /* not only roles */
            int rc = sts_person_grant(r->store, &p, &t, &grant, &err);
            buf_char(b, ',');
            put_verdict(r, &p, t.subject, &grant, rc, &err);
        }
        buf_str(b, "}\n");
    }
    buf_free(&grant);
    web_token_free(&t);
    record_row_free(&p);
}

static void show_person(struct request *r, const struct record_row *p,
                        const struct directory_person *who, bool with_password)
{
    struct buf *b = &r->reply_body, grant = {0};
    struct err err = {{0}};

    reply_json(r);
    buf_char(b, '{');
    put_json_member(b, "provider", provider_label(p), false);
    buf_printf(b, "\"checks\":[\"connection\",\"reader\"%s%s],\"claims\":[",
               who->dn != NULL ? ",\"user\"" : "",
               with_password ? ",\"password\"" : "");
    if (who->dn != NULL) {
        int rc = directory_fit(p, who, &grant, &err);
        put_claim(b, "ldap:user", (const char *const *)&who->dn, 1);
        put_claim(b, "ldap:username", (const char *const *)&who->name, 1);
        put_claim(b, "groups", (const char *const *)who->groups,
                  who->group_count);
        buf_str(b, "],");
        put_json_member(b, "subject", who->dn, false);
        put_verdict(r, p, who->name, &grant, rc, &err);
    } else {
        buf_char(b, ']');
    }
    buf_str(b, "}\n");
    buf_free(&grant);
}

static void test_directory(struct request *r, const struct json_node *body)
{
    const char *login = text_of(body, "user");
    bool with_password =
        login[0] != '\0' && json_tree_member(body, "password") != NULL;
    struct directory_person who = {.dn = NULL};
    struct record_row p;
    struct err err = {{0}};
    int rc = provider_find(r->store, text_of(body, "provider"), &p, &err);

    if (rc == 0 && !provider_is_directory(&p)) {
        rc = err_set(&err, ERR_BAD_INPUT, "token: is missing");
    }
    if (rc == 0) {
        rc = signin_ask_directory(
            r->gateway->signin, &p, login[0] != '\0' ? login : NULL,
            with_password ? text_of(body, "password") : NULL, &who, &err);
    }
    if (rc == 0) {
        show_person(r, &p, &who, with_password);
    } else if (rc == ERR_DENIED) {
        reply_error(r, S3_InvalidArgument, "password: %s", err.text);
    } else if (rc == ERR_UNAVAILABLE) { /* as 503, clients would repeat it */
        sts_web_refuse(r, rc, &err);
    } else {
        answer(r, rc, &err);
    }
    directory_person_free(&who);
    record_row_free(&p);
}

void admin_provider_test(struct request *r)
{
    struct json_tree *tree = read_body(r);
    const struct json_node *body = tree != NULL ? json_tree_root(tree) : NULL;

    if (body != NULL && json_tree_member(body, "token") != NULL) {
        test_token(r, text_of(body, "token"), text_of(body, "provider"));
    } else if (body != NULL) {
        test_directory(r, body);
    }
    json_tree_free(tree);
}
