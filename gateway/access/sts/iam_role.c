#include "gateway/access/sts/iam_role.h"

#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/text.h"
#include "gateway/access/iam_call.h"
#include "gateway/access/s3_context.h"
#include "gateway/access/sts/sts_form.h"
#include "gateway/http/dialect.h"
#include "gateway/http/request.h"
#include "meta/tables/users/user_row.h"
#include "store/identity/access.h"
#include "store/identity/accounts.h"
#include "store/identity/web_token.h"
#include "store/store.h"

/* Fills @out if @row is the role that @arn names. */
static bool take_if_named(const struct store *store,
                          const struct meta_user *row, const char *arn,
                          struct iam_role *out)
{
    const char *name = strstr(row->name, "/" IAM_ROLE),
               *last = strrchr(arn, '/');
    struct iam_record record = {.path = ""};
    char account[13], own[ACCESS_ARN_MAX] = "";

    if (name == NULL || last == NULL ||
        strcmp(name + strlen("/" IAM_ROLE), last + 1) != 0) {
        return false;
    }
    if (accounts_owner(store, row->name, out->owner, NULL) == 0 &&
        iam_record_read(row->policy, row->policy_len, &record, NULL) == 0) {
        access_account(out->owner, account);
        access_arn(account, "role", record.path, last + 1, own);
    }
    if (strcmp(own, arn) == 0) {
        const char *trust = iam_list_find(&record.about, IAM_TRUST_POLICY);
        const char *seconds = iam_list_find(&record.about, IAM_SECONDS);
        strcpy(out->row, row->name);
        strcpy(out->account, account);
        if (seconds == NULL || !text_u64(seconds, &out->seconds_max)) {
            out->seconds_max = IAM_SECONDS_DEFAULT;
        }
        if (trust != NULL) {
            iam_read(IAM_TRUST, NULL, trust, strlen(trust), &out->trust, NULL);
        }
        out->about = record.about;
        record.about = (struct iam_list){0};
    }
    iam_record_free(&record);
    return out->row[0] != '\0';
}

/* Does @arn have the id of the account @name? "" is root's. The id counts in
 * any place, so that a mistyped ARN is not taken for a placeholder. */
static bool is_in_account(const struct store *store, const char *name,
                          const char *arn)
{
    char owner[OWNER_NAME_SIZE], account[13];

    accounts_owner(store, name, owner, NULL);
    access_account(owner, account);
    return strstr(arn, account) != NULL;
}

int iam_role_find(struct store *store, const char *arn, struct iam_role *out,
                  struct err *err)
{
    struct meta_user *rows = NULL;
    size_t count = 0;
    bool found = false;
    int rc = meta_users(store->meta, &rows, &count, err);

    *out = (struct iam_role){.of_this_store = is_in_account(store, "", arn)};
    for (size_t i = 0; i < count && !found; i++) {
        found = take_if_named(store, &rows[i], arn, out);
    }
    for (size_t i = 0; i < count && !found && !out->of_this_store; i++) {
        out->of_this_store = user_row_is_account(rows[i].name) &&
                             is_in_account(store, rows[i].name, arn);
    }
    iam_call_free_rows(rows, count);
    return rc != 0 || found ? rc
                            : err_set(err, ERR_NOT_FOUND,
                                      "%.200s: there is no such role", arn);
}

void iam_role_free(struct iam_role *role)
{
    iam_free(role->trust);
    role->trust = NULL;
    iam_list_free(&role->about);
}

static bool lets_in(struct request *r, const struct sts_form *f,
                    const struct iam_role *role, struct access_question q)
{
    enum audit_rule rule = r->rule;
    struct access_keys keys = {.count = 0};
    bool good;

    iam_add_key(&keys, "aws:ResourceAccount", "",
                q.kind == DECISION_SELF ? r->user->account : role->account);
    iam_add_record_keys(&keys, &role->about);
    iam_add_key(&keys, "sts:RoleSessionName", "",
                f->name[0] != '\0' ? f->name : NULL);
    iam_add_key(&keys, "sts:ExternalId", "",
                f->external_id[0] != '\0' ? f->external_id : NULL);
    q.keys = &keys;
    q.trust = role->trust;
    q.role_owner = role->owner;
    good = s3_judge(r, &q).allow;
    if (good && r->web != NULL && r->web->tag_count > 0) {
        q.action.name = "sts:TagSession";
        good = s3_judge(r, &q).allow;
    }
    if (good) { /* the audit log has no name for a trust policy */
        r->rule = r->user == NULL ? rule
                  : r->user->root ? AUDIT_BY_ROOT
                                  : AUDIT_BY_OWNER;
    }
    iam_free_keys(&keys);
    return good;
}

/* A missing role is refused like a forbidden one, which keeps names private. */
static void refuse(struct request *r, const struct access_question *q)
{
    if (r->web != NULL) {
        reply_error(r, S3_AccessDenied, "Not authorized to perform %s",
                    q->action.name);
    } else {
        reply_error(
            r, S3_AccessDenied,
            "User: %.200s is not authorized to perform: %s on resource: %.200s",
            r->user->arn, q->action.name, q->arn);
    }
}

/* Whoever names a role of the caller's own account means that role, even with
 * a wrong account id or in another case, and must not get all the caller's
 * rights instead. */
static bool names_own_role(const struct request *r, const char *arn)
{
    const char *last = strrchr(arn, '/'),
               *user = r->user->root ? "" : r->user->name;
    char row[META_USER_MAX + 1];
    int len =
        snprintf(row, sizeof row, "%.*s/" IAM_ROLE "%s",
                 (int)strcspn(user, "/"), user, last != NULL ? last + 1 : "");
    struct meta_user role = {.policy = NULL};
    bool named =
        last != NULL && len <= META_USER_MAX &&
        (meta_user_spelling(r->store->meta, false, row, NULL) != 0 ||
         meta_user_get(r->store->meta, row, &role, NULL) != ERR_NOT_FOUND);

    meta_user_free(&role);
    return named;
}

/* MinIO ignores the ARN, so its clients send any text. Under Godwit's own name,
 * an ARN of AWS's IAM always means a role. */
static bool is_placeholder(const struct request *r, const char *arn,
                           const struct iam_role *missing)
{
    const bool is_of_iam = strcasestr(arn, "arn:aws") != nullptr &&
                           (strcasestr(arn, ":iam:") != nullptr ||
                            strcasestr(arn, "role/") != nullptr);

    CHECK(missing->row[0] == '\0');
    return (!is_of_iam || dialect_is_minio(r)) && !missing->of_this_store &&
           !names_own_role(r, arn);
}

bool iam_role_take(struct request *r, const struct sts_form *f,
                   char row[META_USER_MAX + 1])
{
    bool plain = f->action == STS_GET_SESSION_TOKEN, good = false;
    struct iam_role role = {.trust = NULL};
    struct err err = {{0}};
    int rc =
        plain ? ERR_NOT_FOUND : iam_role_find(r->store, f->role, &role, &err);
    bool own = rc == ERR_NOT_FOUND && r->web == NULL &&
               (plain || is_placeholder(r, f->role, &role));
    const struct access_question q = {
        .action = {.name = plain            ? "sts:GetSessionToken"
                           : r->web != NULL ? "sts:AssumeRoleWithWebIdentity"
                                            : "sts:AssumeRole"},
        .kind = own ? DECISION_SELF : DECISION_ROLE,
        .arn = own ? r->user->arn : f->role};

    if (rc != 0 && rc != ERR_NOT_FOUND) {
        reply_err(r, rc, &err);
    } else if (!lets_in(r, f, &role, q)) {
        refuse(r, &q);
    } else if (!own && f->duration_s > role.seconds_max) {
        reply_error(r, S3_ValidationError,
                    "The requested DurationSeconds exceeds the "
                    "MaxSessionDuration set for this role.");
    } else {
        good = true;
    }
    strcpy(row, role.row);
    iam_role_free(&role);
    return good;
}
