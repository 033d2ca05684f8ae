#include "store/identity/principals.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/text.h"
#include "meta/tables/users/meta_account.h"
#include "meta/tables/users/meta_user.h"
#include "meta/tables/users/user_row.h"
#include "policy/iam_rename.h"
#include "policy/iam_statement.h"
#include "store/identity/accounts.h"
#include "store/identity/user_names.h"
#include "store/store.h"

#define NAMES_OF_ROW_MAX 5 /* an account has two ids and three ARNs */

/* ---- who exists ---- */

static int member_arn(const struct store *store, const struct meta_user *member,
                      char arn[ACCESS_ARN_MAX], struct err *err)
{
    const char *name = name_last(member->name);
    bool is_role = text_starts(name, IAM_ROLE);
    char owner[OWNER_NAME_SIZE], account[PRINCIPALS_ACCOUNT_SIZE];
    struct iam_record record = {.path = ""};
    int rc;

    if (!is_role && strchr(member->name, ':') != NULL) {
        return err_set(err, ERR_NOT_FOUND, "%s: is no user or role",
                       member->name);
    }
    rc = iam_record_read(member->policy, member->policy_len, &record, err);
    if (rc == 0) {
        rc = accounts_owner(store, member->name, owner, err);
    }
    if (rc == 0) {
        access_account(owner, account);
        access_arn(account, is_role ? "role" : "user", record.path,
                   is_role ? name + strlen(IAM_ROLE) : name, arn);
    }
    iam_record_free(&record);
    return rc;
}

int principals_arn(const struct store *store, const char *row,
                   char arn[ACCESS_ARN_MAX], struct err *err)
{
    struct meta_user found = {.policy = NULL};
    int rc;

    if (strcmp(row, META_ROOT_USER) == 0) {
        access_arn("", "user", "/", access_root_name(store), arn);
        return 0;
    }
    rc = meta_user_local(store->meta, row, &found, err);
    if (rc == 0 && user_row_is_account(row)) {
        access_arn("", "user", "/", row, arn);
    } else if (rc == 0) {
        rc = member_arn(store, &found, arn, err);
    }
    meta_user_free(&found);
    return rc;
}

static void add(struct principals *all, const char *text)
{
    all->texts[all->count++] = mem_strdup(text);
}

static int add_account(struct principals *all, const char *name,
                       struct err *err)
{
    char owner[OWNER_NAME_SIZE], account[PRINCIPALS_ACCOUNT_SIZE],
        text[ACCESS_ARN_MAX];
    int rc = accounts_owner(all->store, name, owner, err);

    if (rc != 0) {
        return rc;
    }
    access_account(owner, account);
    add(all, account);
    owner_id(owner, text);
    add(all, text);
    access_arn(account, "root", "", "", text);
    add(all, text);
    access_arn(account, "user", "/", name, text);
    add(all, text);
    access_arn("", "user", "/", name, text);
    add(all, text);
    return 0;
}

static int add_row(struct principals *all, const struct meta_user *row,
                   struct err *err)
{
    char arn[ACCESS_ARN_MAX];
    int rc;

    if (user_row_is_account(row->name)) {
        all->account_count++;
        return add_account(all, row->name, err);
    }
    rc = member_arn(all->store, row, arn, err);
    if (rc == 0) {
        add(all, arn);
    }
    if (rc == 0 && user_names_is_imported(row)) {
        access_arn("", "user", "/", name_last(row->name), arn);
        add(all, arn);
    }
    /* Nobody can act as a managed policy, or as a damaged record. */
    return rc == ERR_NOT_FOUND || rc == ERR_BAD_INPUT ? 0 : rc;
}

int principals_load(struct principals *all, struct err *err)
{
    struct meta_user *rows = NULL;
    size_t count = 0;
    int rc;

    if (all->texts != NULL) {
        return 0;
    }
    rc = meta_account_rows(all->store->meta, &rows, &count, err);
    if (rc != 0) {
        return rc;
    }
    all->texts = mem_calloc((count + 1) * NAMES_OF_ROW_MAX, sizeof *all->texts);
    rc = add_account(all, access_root_name(all->store), err);
    for (size_t i = 0; i < count; i++) {
        if (rc == 0) {
            rc = add_row(all, &rows[i], err);
        }
        meta_user_free(&rows[i]);
    }
    free(rows);
    CHECK(all->count <= (count + 1) * NAMES_OF_ROW_MAX);
    qsort(all->texts, all->count, sizeof *all->texts, text_order);
    if (rc != 0) {
        principals_free(all);
    }
    return rc;
}

void principals_free(struct principals *all)
{
    names_free(all->texts, all->count);
    *all = (struct principals){.store = all->store};
}

static bool exists(const struct principals *all, const char *text)
{
    return bsearch(&text, all->texts, all->count, sizeof *all->texts,
                   text_order) != NULL;
}

/* ---- whom a policy names ---- */

struct statement {
    struct principals *all;
    size_t number;
    bool deny;
    principals_fn *fn;
    void *arg;
    int rc;
    struct err *err;
};

static bool can_be_examined(const char *text)
{
    return strcmp(text, "*") != 0 && !text_starts(text, "arn:aws:sts:") &&
           strstr(text, ":user/" ACCESS_DEVICE_PREFIX) == NULL &&
           !text_ends(text, IAM_REMOVED);
}

static void report(const struct statement *s, const char *text)
{
    char account[PRINCIPALS_ACCOUNT_SIZE], in_root[ACCESS_ARN_MAX];
    struct principal_unknown unknown = {
        .denied = s->deny, .principal = text, .user = ""};
    const char *name = name_last(text);
    struct buf warning = {0};

    access_account(access_root_name(s->all->store), account);
    access_arn(account, "user", "/", name, in_root);
    buf_printf(&warning, "statement %zu: the principal ", s->number);
    json_write_quoted(&warning, text);
    buf_str(&warning, " names nobody");
    if (strcmp(text, in_root) == 0) {
        unknown.user = name;
    } else if (text_starts(text, PRINCIPALS_SHORT_ARN) ||
               exists(s->all, in_root)) {
        buf_str(&warning, "; a user of that name has the ARN ");
        json_write_quoted(&warning, in_root);
    }
    buf_char(&warning, '\0');
    unknown.warning = (const char *)warning.data;
    s->fn(s->arg, &unknown);
    buf_free(&warning);
}

static void check_list(struct statement *s, const struct json_node *list)
{
    for (const struct json_node *n = json_tree_first(list);
         n != NULL && s->rc == 0; n = json_tree_next(list, n)) {
        if (!can_be_examined(n->text)) {
            continue;
        }
        s->rc = principals_load(s->all, s->err);
        if (s->rc == 0 && !exists(s->all, n->text)) {
            report(s, n->text);
        }
    }
}

int principals_check(struct principals *all, const void *p, size_t len,
                     principals_fn *fn, void *arg, struct err *err)
{
    struct statement s = {.all = all, .fn = fn, .arg = arg, .err = err};
    struct json_tree *tree;

    if (json_tree_read(p, len, &tree, &(struct err){{0}}) != 0) {
        return 0;
    }
    IAM_EACH_STATEMENT (n, json_tree_root(tree)) {
        s.number++;
        s.deny = iam_statement_denies(n);
        check_list(&s, json_at(n, "Principal.AWS"));
        check_list(&s, json_at(n, "Principal.CanonicalUser"));
    }
    json_tree_free(tree);
    return s.rc;
}
