#include "gateway/access/users/user_policies.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/names.h"
#include "gateway/access/users/identities.h"
#include "gateway/http/request.h"
#include "meta/tables/users/meta_group.h"
#include "meta/tables/users/user_row.h"
#include "store/store.h"

int user_policies_set_own(struct iam_record *record, void *text,
                          struct err *err)
{
    const char *policy = text;

    iam_list_remove(&record->policies, USER_POLICIES_OWN);
    if (policy[0] != '\0' &&
        !iam_list_put(&record->policies, USER_POLICIES_OWN, policy)) {
        return err_set(err, ERR_LIMIT,
                       "policy: the limit of %d inline policies is reached",
                       IAM_LIST_MAX);
    }
    return 0;
}

int user_policies_attach(struct request *r, const char *account,
                         const char *list, struct iam_record *record,
                         struct err *err)
{
    char *names = mem_strdup(list), *rest = names, *name;
    char arn[ACCESS_ARN_MAX];
    int rc = 0;

    while (rc == 0 && (name = strtok_r(rest, ",", &rest)) != NULL) {
        rc = identities_policy_arn(r, account, name, arn, err);
        if (rc == 0 && !iam_list_put(&record->attached, arn, "")) {
            rc = err_set(err, ERR_LIMIT,
                         "attach: at most %d policies can be attached",
                         IAM_LIST_MAX);
        }
    }
    free(names);
    return rc;
}

/* @name is the name or the ARN of a policy. */
static int detach(struct iam_list *attached, const char *name, struct err *err)
{
    char arn[ACCESS_ARN_MAX];
    size_t found = 0;

    for (size_t i = 0; i < attached->count; i++) {
        const char *one = attached->entries[i].name;
        if (strcmp(one, name) == 0 || strcmp(name_last(one), name) == 0) {
            snprintf(arn, sizeof arn, "%s", one);
            found++;
        }
    }
    if (found > 1) {
        return err_set(
            err, ERR_BAD_INPUT,
            "detach: several policies are called \"%.128s\"; give the ARN",
            name);
    }
    return found == 1 && iam_list_remove(attached, arn)
               ? 0
               : err_set(err, ERR_NOT_FOUND,
                         "detach: no policy \"%.128s\" is attached to the user",
                         name);
}

int user_policies_detach(const char *list, struct iam_record *record,
                         struct err *err)
{
    char *names = mem_strdup(list), *rest = names, *name;
    int rc = 0;

    while (rc == 0 && (name = strtok_r(rest, ",", &rest)) != NULL) {
        rc = detach(&record->attached, name, err);
    }
    free(names);
    return rc;
}

static void put_other(struct buf *list, const char *what, const char *name)
{
    buf_printf(list, "%s%s %s", list->len > 0 ? ", " : "", what, name);
}

/* Names all policies of @record but its own, which it removes from @record. */
static void put_rest(struct iam_record *record, struct buf *list)
{
    for (size_t i = 0; i < record->attached.count; i++) {
        put_other(list, "the attached policy",
                  name_last(record->attached.entries[i].name));
    }
    iam_list_remove(&record->policies, USER_POLICIES_OWN);
    for (size_t i = 0; i < record->policies.count; i++) {
        put_other(list, "the inline policy", record->policies.entries[i].name);
    }
}

void user_policies_put_others_of_group(struct request *r, const char *row,
                                       struct buf *list)
{
    struct meta_user group = {.policy = NULL};
    struct iam_record record = {.path = ""};

    identities_read(r, &iam_groups, row, &group, &record, NULL);
    put_rest(&record, list);
    iam_record_free(&record);
    meta_user_free(&group);
}

void user_policies_put_others(struct request *r, const char *row,
                              struct buf *list)
{
    struct meta_user user = {.policy = NULL}, *groups = NULL;
    struct iam_record record = {.path = ""};
    size_t count = 0;

    if (!user_row_is_account(row)) {
        identities_read(r, &iam_users, row, &user, &record, NULL);
    }
    put_rest(&record, list);
    meta_groups_of(r->store->meta, row, false, &groups, &count, NULL);
    for (size_t i = 0; i < count; i++) {
        if (groups[i].policy != NULL) {
            put_other(list, "the policies of the group", groups[i].name);
        }
    }
    iam_call_free_rows(groups, count);
    iam_record_free(&record);
    meta_user_free(&user);
}
