#include "gateway/access/policy_door.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/json/json_tree.h"
#include "base/mem.h"
#include "base/text.h"
#include "gateway/access/policy_lint.h"
#include "gateway/access/s3_access.h"
#include "gateway/http/dialect.h"
#include "gateway/http/request.h"
#include "meta/tables/objects/meta_cursor.h"
#include "store/identity/minio_policy.h"
#include "store/identity/principals.h"
#include "store/store.h"

int policy_door_has_folder(struct store *store, const char *bucket, bool *has,
                           struct err *err)
{
    char *folder = mem_printf("%s/", bucket);
    struct meta_cursor c = meta_cursor_versions(store->meta, bucket, folder);
    bool found;
    int rc;

    c.query.max = 1;
    found = meta_cursor_next(&c) != nullptr;
    meta_cursor_skip_rest(&c);
    rc = meta_cursor_close(&c, 0, err);
    free(folder);
    if (rc != 0 && rc != ERR_NO_BUCKET) {
        return rc;
    }
    *has = found;
    return 0;
}

/* A tenant must not learn who else exists. */
static bool may_know_of(const struct request *r, const char *principal)
{
    return r->user != nullptr &&
           (!r->user->confined ||
            strstr(principal, r->user->account) != nullptr);
}

struct door {
    struct request *r;
    const struct new_policy *policy;
    bool reads_old;
    struct buf old; /* the old document's mistakes, each between two '\n' */
    int rc;
    struct err *err;
};

/* Returns true if the mistake @text is one that the old document did not have.
 * Statements may have moved, so their numbers do not count. */
static bool is_new_mistake(struct door *d, const char *text)
{
    const char *rest = strchr(text, ':');
    char *line;
    bool is_new;

    CHECK(rest != nullptr);
    line = mem_printf("\n%s\n", rest);
    if (d->reads_old) {
        buf_str(&d->old, line);
    }
    is_new = d->rc == 0 &&
             (d->old.len == 0 ||
              memmem(d->old.data, d->old.len, line, strlen(line)) == nullptr);
    free(line);
    return is_new;
}

/* Neither may a tenant learn what the buckets of others hold. */
static bool may_look_into(struct request *r, const char *bucket)
{
    const enum audit_rule rule = r->rule; /* that of the operation itself */
    char *folder = mem_printf("%s/", bucket);
    const bool may = r->user != nullptr &&
                     (!r->user->confined || s3_may_list_key(r, bucket, folder));

    r->rule = rule;
    free(folder);
    return may;
}

static void take_finding(void *door, const struct policy_finding *f)
{
    struct door *d = door;
    bool is_meant = false;

    if (f->kind == LINT_IDLE ||
        (f->kind == LINT_GRAVE_CLAUSE && d->policy->for_minio) ||
        !is_new_mistake(d, f->text)) {
        return;
    }
    if (f->repeated != nullptr && may_look_into(d->r, f->repeated)) {
        d->rc =
            policy_door_has_folder(d->r->store, f->repeated, &is_meant, d->err);
    }
    if (d->rc == 0 && !is_meant) {
        d->rc = err_set(d->err, ERR_BAD_INPUT, "%s", f->text);
    }
}

/* Terraform knows AWS's words, and tries again while it creates the user. */
static void take_unknown(void *door, const struct principal_unknown *unknown)
{
    struct door *d = door;

    if (unknown->denied && may_know_of(d->r, unknown->principal) &&
        is_new_mistake(d, unknown->warning)) {
        d->rc = err_set(
            d->err, ERR_BAD_INPUT, "Invalid principal in policy: %s",
            d->r->user->confined ? unknown->principal : unknown->warning);
    }
}

static void examine(struct door *d, struct principals *all, const void *p,
                    size_t len)
{
    int rc = 0;

    policy_lint(p, len, take_finding, d);
    if (!d->policy->is_planned && !d->policy->for_minio && d->rc == 0) {
        rc = principals_check(all, p, len, take_unknown, d, d->err);
    }
    d->rc = rc != 0 ? rc : d->rc;
}

int policy_door_validate(struct request *r, const struct new_policy *policy,
                         struct err *err)
{
    [[gnu::cleanup(principals_free)]] struct principals all = {.store =
                                                                   r->store};
    struct door d = {.r = r, .policy = policy, .reads_old = true, .err = err};

    if (policy->was != nullptr) {
        examine(&d, &all, policy->was, policy->was_len);
    }
    d.reads_old = false;
    examine(&d, &all, policy->p, policy->len);
    buf_free(&d.old);
    return d.rc;
}

int policy_door_validate_text(struct request *r, const char *text,
                              struct err *err)
{
    return policy_door_validate(
        r, &(struct new_policy){.p = text, .len = strlen(text)}, err);
}

int policy_door_validate_minio(struct request *r,
                               const struct json_node *policy, struct err *err)
{
    const struct new_policy text = {
        .p = policy->raw, .len = policy->raw_len, .for_minio = true};
    int rc = policy_door_validate(r, &text, err);

    if (rc != 0 || !dialect_is_minio(r)) {
        return rc;
    }
    return minio_policy_refuse_misspelt(policy, err);
}

/* A name of any length must not make the reply's headers too large. */
static void keep_first(struct buf *out, const char *text)
{
    if (out->len == 0) {
        text = strlen(text) < ERR_TEXT_SIZE ? text : "a very long name";
        text_uri_encode(out, text, strlen(text), true);
    }
}

static void keep_finding(void *out, const struct policy_finding *f)
{
    if (f->repeated == nullptr) {
        keep_first(out, f->text);
    }
}

static void keep_unknown(void *out, const struct principal_unknown *unknown)
{
    keep_first(out, unknown->warning);
}

void policy_door_warn(struct request *r, const void *p, size_t len)
{
    [[gnu::cleanup(principals_free)]] struct principals all = {.store =
                                                                   r->store};
    [[gnu::cleanup(buf_free)]] struct buf text = {};

    policy_lint(p, len, keep_finding, &text);
    if (r->user != nullptr && !r->user->confined) {
        principals_check(&all, p, len, keep_unknown, &text, nullptr);
    }
    if (text.len > 0) {
        reply_header_text(r, "x-godwit-warning", (const char *)text.data);
    }
}
