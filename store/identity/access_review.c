#include "store/identity/access_review.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/mem.h"
#include "meta/tables/devices/meta_device.h"
#include "meta/tables/users/meta_user.h"
#include "store/identity/access.h"
#include "store/identity/person.h"
#include "store/store.h"

#define DEVICES_AT_ONCE 1000

const char *const access_review_request_keys[] = {
    "s3:",         "aws:sourceip",  "aws:securetransport",
    "aws:referer", "aws:useragent", "aws:tokenissuetime",
    "jwt:",        "ldap:",         NULL};

static const char *const actions[REVIEW_DEEDS][2] = {
    {"s3:GetObject", "s3:GetObjectVersion"},
    {"s3:PutObject", "s3:ReplicateObject"},
    {"s3:DeleteObject", "s3:DeleteObjectVersion"}};

struct review {
    struct store *store;
    const struct access_question *place;
    review_fn *fn;
    void *arg;
};

static struct decision judge_open(const struct store *store,
                                  struct access_question q, bool hopeful)
{
    q.open_keys = access_review_request_keys;
    q.hopeful = hopeful;
    return access_judge(store, &q);
}

bool access_review_is_conditional(const struct store *store,
                                  const struct access_question *q)
{
    return judge_open(store, *q, true).allow !=
           judge_open(store, *q, false).allow;
}

static struct review_right right_of(const struct review *r,
                                    const struct access_user *u,
                                    enum review_deed deed)
{
    struct access_question q = *r->place;

    q.user = u;
    q.keys = deed == REVIEW_READ ? q.keys : NULL;
    for (size_t i = 0; i < 2; i++) {
        struct review_right right = {.action = actions[deed][i]};
        q.action = (struct decision_action){.name = right.action,
                                            .opens = deed == REVIEW_READ};
        right.decision = judge_open(r->store, q, true);
        if (right.decision.allow) {
            right.conditional = !judge_open(r->store, q, false).allow;
            q.all_keys = q.any_key;
            q.any_key = false;
            right.some_keys = !judge_open(r->store, q, true).allow;
            return right;
        }
    }
    return (struct review_right){.action = NULL};
}

static void report(const struct review *r, const struct access_user *u,
                   const char *name, const char *kind)
{
    struct review_line line = {.principal = name, .kind = kind};
    bool any = false;

    for (int deed = 0; deed < REVIEW_DEEDS; deed++) {
        line.rights[deed] = right_of(r, u, (enum review_deed)deed);
        any = any || line.rights[deed].action != NULL;
    }
    if (any) {
        r->fn(r->arg, &line);
    }
}

/* Whoever cannot be loaded (ERR_NOT_FOUND) cannot make a request either. */
static int report_loaded(const struct review *r, int rc, struct access_user *u,
                         const char *name, const char *kind)
{
    if (rc == 0) {
        report(r, u, name,
               kind != NULL  ? kind
               : u->role     ? "role"
               : u->member   ? "user"
               : u->confined ? "tenant"
                             : "colleague");
        access_user_free(u);
    }
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

static int review_users(const struct review *r, struct err *err)
{
    struct meta_user *rows = NULL;
    size_t count = 0;
    int rc = meta_users(r->store->meta, &rows, &count, err);

    for (size_t i = 0; i < count; i++) {
        struct access_user *u = NULL;
        rc = rc == 0 ? access_named(r->store, rows[i].name, &u, err) : rc;
        rc = report_loaded(r, rc, u, rows[i].name, NULL);
        meta_user_free(&rows[i]);
    }
    free(rows);
    return rc;
}

static int review_devices(const struct review *r, struct err *err)
{
    char after[META_DEVICE_MAX + 1] = "";
    size_t count = DEVICES_AT_ONCE;
    int rc = 0;

    while (rc == 0 && count == DEVICES_AT_ONCE) {
        struct meta_device *page = NULL;
        count = 0;
        rc = meta_devices(r->store->meta, after, DEVICES_AT_ONCE, &page, &count,
                          err);
        for (size_t i = 0; i < count; i++) {
            struct access_user *u = NULL;
            rc =
                rc == 0 ? access_device(r->store, page[i].number, &u, err) : rc;
            rc = report_loaded(r, rc, u, u != NULL ? u->name : "", "device");
            strcpy(after, page[i].name);
            meta_device_free(&page[i]);
        }
        free(page);
    }
    return rc;
}

/* Reports a person of the provider @p who has nothing but @grant. */
static int review_grant(const struct review *r, const struct record_row *p,
                        const char *grant, const char *match, struct err *err)
{
    char *name = mem_printf("%s:%s", provider_label(p), match);
    struct session_claims *c = mem_alloc(sizeof *c);
    struct access_user *u = NULL;
    int rc = person_claims(p, "", "anybody", grant, c, err);

    rc = rc == 0 ? person_user(r->store, p, c, &u, err) : ERR_NOT_FOUND;
    rc = report_loaded(r, rc, u, name, "people");
    free(c);
    free(name);
    return rc;
}

/* A token's policy claim can name any policy, so it is shown with the widest.
 */
static int review_people(const struct review *r, struct err *err)
{
    struct record_row *rows = NULL;
    size_t count = 0;
    int rc = record_rows_read(r->store, PROVIDER_ROWS, &rows, &count, err);

    for (size_t i = 0; i < count && rc == 0; i++) {
        struct provider_rule rule;
        size_t at = 0;
        while (rc == 0 && provider_next_rule(&rows[i], &at, &rule)) {
            rc = review_grant(r, &rows[i], rule.id, rule.match, err);
        }
        if (rc == 0 && record_row_has(&rows[i], PROVIDER_POLICY_CLAIM)) {
            char *match = mem_printf(
                "%s=*", record_row_text(&rows[i], PROVIDER_POLICY_CLAIM));
            rc = review_grant(r, &rows[i], "consoleAdmin", match, err);
            free(match);
        }
    }
    record_rows_free(rows, count);
    return rc;
}

int access_review(struct store *store, const struct access_question *place,
                  review_fn *fn, void *arg, struct err *err)
{
    const struct review r = {store, place, fn, arg};
    int rc;

    report(&r, NULL, "anonymous", "anonymous");
    report_loaded(&r, 0, access_root(store), "root", "root");
    rc = review_users(&r, err);
    rc = rc == 0 ? review_people(&r, err) : rc;
    return rc == 0 ? review_devices(&r, err) : rc;
}
