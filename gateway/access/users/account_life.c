#include "gateway/access/users/account_life.h"

#include <stdio.h>
#include <string.h>

#include "base/decimal.h"
#include "gateway/access/users/identities.h"
#include "gateway/access/users/mentions.h"
#include "gateway/access/users/removed_imports.h"
#include "gateway/http/request.h"
#include "meta/command/revision.h"
#include "meta/tables/users/command_account.h"
#include "meta/tables/users/command_user.h"
#include "meta/tables/users/meta_account.h"
#include "meta/tables/users/user_row.h"
#include "store/identity/accounts.h"
#include "store/remotes/sites/site_owners.h"
#include "store/store.h"

/* A new account's epoch is the time, because a counter would repeat after a
 * restore. The first account of a name needs one only if another site may
 * create its namesake. */
static int put_terms(struct request *r, const char *name,
                     enum meta_account_kind kind,
                     enum command_account_mode mode, struct err *err)
{
    struct meta_account terms = {};
    bool has_sites = false;
    int rc = meta_barrier(r->store->meta, err);

    if (rc == 0) {
        rc = site_owners_need_epochs(r->store, &has_sites, err);
    }
    if (rc == 0) {
        rc = meta_account_local(r->store->meta, name, &terms, err);
    }
    if (rc != 0 && rc != ERR_NOT_FOUND) {
        return rc;
    }
    if (mode == COMMAND_ACCOUNT_SET && terms.kind == kind) {
        return 0;
    }
    const char *read = rc == 0 ? DECIMAL(terms.epoch) : "";

    if (mode == COMMAND_ACCOUNT_NEW && (rc == 0 || has_sites)) {
        terms.epoch = r->time_ms > terms.epoch ? r->time_ms : terms.epoch + 1;
    }
    COMMAND(&r->command, ACCOUNT_TERMS, .name = bytes_of(name), .kind = kind,
            .epoch = terms.epoch, .mode = mode);
    revision_add(&r->command, meta_format(r->store->meta),
                 REVISION_OF(bytes_of(read)));
    return identities_propose(r, err);
}

int account_life_set_kind(struct request *r, const char *name,
                          enum meta_account_kind kind, struct err *err)
{
    return REVISION_RETRY(err,
                          put_terms(r, name, kind, COMMAND_ACCOUNT_SET, err));
}

int account_life_create(struct request *r, const char *name,
                        enum meta_account_kind kind, const char *policy,
                        struct err *err)
{
    int rc =
        REVISION_RETRY(err, put_terms(r, name, kind, COMMAND_ACCOUNT_NEW, err));

    if (rc == 0) {
        COMMAND(&r->command, USER_PUT, .name = bytes_of(name),
                .mode = COMMAND_PUT_CREATE, .policy = bytes_of(policy),
                .time_ms = r->time_ms);
        rc = identities_propose_name(r, err);
    }
    /* A request that lost the race for the name may have claimed it last. */
    return rc == 0 ? account_life_set_kind(r, name, kind, err) : rc;
}

/* Its managed policies go with an account, as its groups do. */
static int empty_account(struct request *r, const char *account,
                         struct err *err)
{
    char bucket[META_BUCKET_MAX + 1], below[META_USER_MAX + 2];
    struct meta_user *rows = NULL;
    size_t count = 0;
    int rc;

    snprintf(below, sizeof below, "%s/", account);
    rc = meta_users_in(r->store->meta, (struct meta_span){below, "", 0}, &rows,
                       &count, err);
    if (rc == 0) {
        rc = meta_account_bucket(r->store->meta, account, bucket, err);
    }
    if (rc == 0 && bucket[0] != '\0') {
        rc = err_set(err, ERR_PRECONDITION,
                     "%s: still owns buckets, such as %s", account, bucket);
    }
    for (size_t i = 0; i < count && rc == 0; i++) {
        if (strstr(rows[i].name, "/" IAM_POLICY) == NULL) {
            rc = err_set(err, ERR_PRECONDITION,
                         "%s: still has users or roles, such as %s", account,
                         rows[i].name);
        }
    }
    for (size_t i = 0; i < count && rc == 0; i++) {
        COMMAND(&r->command, USER_REMOVE, .name = bytes_of(rows[i].name));
        rc = identities_propose(r, err);
        rc = rc == ERR_NOT_FOUND ? 0 : rc;
    }
    iam_call_free_rows(rows, count);
    return rc;
}

static int retire_account(struct request *r, const char *account,
                          struct err *err)
{
    const struct meta_account unknown = {.epoch = 0};
    int rc = empty_account(r, account, err);

    if (rc == 0) {
        COMMAND(&r->command, ACCOUNT_TERMS, .name = bytes_of(account),
                .kind = unknown.kind, .epoch = unknown.epoch,
                .mode = COMMAND_ACCOUNT_KEEP);
        rc = identities_propose(r, err);
    }
    return rc;
}

/* Grants end before the row does, so that no crash can leave them behind. */
int account_life_remove(struct request *r, const char *row, struct err *err)
{
    struct meta_user found = {.policy = NULL};
    struct iam_record record = {.path = "/"};
    int rc = meta_user_get(r->store->meta, row, &found, err);

    if (rc == 0 && user_row_is_account(row)) {
        rc = retire_account(r, row, err);
    } else if (rc == 0) { /* a damaged record must not keep its user */
        iam_record_read(found.policy, found.policy_len, &record, NULL);
    }
    if (rc == 0) {
        rc = identities_check_policy_removal(r, row, err);
    }
    if (rc == 0 && strstr(row, "/" IAM_POLICY) == NULL) {
        rc = mentions_follow(r, &(struct mentioned){row, record.path}, NULL,
                             err);
    }
    if (rc == 0 && (iam_list_find(&record.about, IAM_IMPORTED) != NULL ||
                    iam_list_find(&record.about, IMPORTED_POLICY) != NULL)) {
        rc = removed_imports_note_user(r, row, err);
    }
    if (rc == 0) {
        COMMAND(&r->command, USER_REMOVE, .name = bytes_of(row));
        rc = identities_propose(r, err);
        if (rc == ERR_PRECONDITION) {
            err_set(err, rc, "%s: still owns buckets, users or roles", row);
        }
    }
    iam_record_free(&record);
    meta_user_free(&found);
    return rc == ERR_NOT_FOUND ? err_set(err, rc, "%s: does not exist", row)
                               : rc;
}
