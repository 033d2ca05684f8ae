#include "store/identity/accounts.h"

#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/text.h"
#include "meta/tables/users/meta_account.h"
#include "meta/tables/users/user_row.h"
#include "policy/iam_record.h"
#include "store/identity/access.h"
#include "store/store.h"

static void account_of(const struct store *store, const char *name,
                       char out[META_USER_MAX + 1])
{
    int len = (int)strcspn(name, "/");

    snprintf(out, META_USER_MAX + 1, "%.*s", len > 0 ? len : META_USER_MAX,
             len > 0 ? name : access_root_name(store));
}

int accounts_read(const struct store *store, const char *name,
                  struct meta_account *out, struct err *err)
{
    char account[META_USER_MAX + 1];
    int rc = 0;

    *out = (struct meta_account){.epoch = 0};
    account_of(store, name, account);
    if (strcmp(account, access_root_name(store)) != 0) {
        rc = meta_account_local(store->meta, account, out, err);
    }
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

int accounts_owner(const struct store *store, const char *name,
                   char owner[OWNER_NAME_SIZE], struct err *err)
{
    char account[META_USER_MAX + 1];
    struct meta_account terms;
    int rc = accounts_read(store, name, &terms, err);

    account_of(store, name, account);
    owner_name(account, terms.epoch, owner);
    return rc;
}

void accounts_arns(const char *owner, const char *row, const char *path,
                   char *arn, char *sessions)
{
    const char *name = user_row_within(row);
    char account[13];

    access_account(owner, account);
    sessions[0] = '\0';
    if (name == NULL) {
        access_arn("", "user", "/", row, arn);
    } else if (text_starts(name, IAM_ROLE)) {
        name += strlen(IAM_ROLE);
        access_arn(account, "role", path, name, arn);
        snprintf(sessions, ACCESS_ARN_MAX, "arn:aws:sts::%s:assumed-role/%s/",
                 account, name);
    } else {
        access_arn(account, "user", path, name, arn);
    }
}

const char *accounts_kind_name(enum meta_account_kind kind)
{
    return kind == META_ACCOUNT_TENANT      ? "tenant"
           : kind == META_ACCOUNT_COLLEAGUE ? "colleague"
                                            : "unknown";
}

enum meta_account_kind accounts_kind_of(const char *text)
{
    enum meta_account_kind kind = META_ACCOUNT_KINDS - 1;

    while (kind > META_ACCOUNT_UNKNOWN &&
           strcmp(accounts_kind_name(kind), text) != 0) {
        kind--;
    }
    return kind;
}
