#include "store/identity/user_names.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"
#include "meta/tables/users/meta_group.h"
#include "meta/tables/users/meta_user.h"
#include "meta/tables/users/user_row.h"
#include "policy/iam_record.h"
#include "store/identity/access.h"
#include "store/store.h"

#define IN_ROOT USER_NAMES_ROOT "/"
#define MEANINGS 3 /* an account, root, and a user */

static int look_up(const struct store *store, const char *row, struct err *err)
{
    struct meta_user found = {.policy = NULL};
    int rc;

    if (strcmp(row, META_ROOT_USER) == 0) {
        return 0;
    }
    rc = meta_user_get(store->meta, row, &found, err);
    meta_user_free(&found);
    return rc;
}

/* Keeps the first two of @rows that exist. A row may be NULL. */
static int choose(const struct store *store, const char *const rows[MEANINGS],
                  struct user_name *out, struct err *err)
{
    struct user_name found = {.row = ""};

    for (size_t i = 0; i < MEANINGS && found.namesake[0] == '\0'; i++) {
        int rc = rows[i] != NULL ? look_up(store, rows[i], err) : ERR_NOT_FOUND;
        if (rc == ERR_NOT_FOUND) {
            continue;
        }
        if (rc != 0) {
            return rc;
        }
        snprintf(found.row[0] == '\0' ? found.row : found.namesake,
                 sizeof found.row, "%s", rows[i]);
    }
    if (found.row[0] == '\0') {
        return ERR_NOT_FOUND;
    }
    *out = found;
    return 0;
}

/* Returns the row that @name would have as a user in root's account, or NULL.
 * The rows with a colon are not those of users. */
static char *row_in_root(const char *name)
{
    if (text_starts(name, IN_ROOT)) {
        name += strlen(IN_ROOT);
    }
    if (name[0] == '\0' || strpbrk(name, "/:") != NULL) {
        return NULL;
    }
    return mem_printf("/%s", name);
}

int user_names_resolve(const struct store *store, const char *name,
                       enum user_names_order order, struct user_name *out,
                       struct err *err)
{
    char *user = row_in_root(name);
    const char *root =
        strcmp(name, USER_NAMES_ROOT) == 0 ? META_ROOT_USER : NULL;
    const char *const meanings[][MEANINGS] = {
        [USER_NAMES_ACCOUNT_FIRST] = {name, root, user},
        [USER_NAMES_USER_FIRST] = {user, name, root},
    };
    int rc = choose(store, meanings[order], out, err);

    free(user);
    if (rc == ERR_NOT_FOUND) {
        return err_set(err, rc, "%.128s: there is no such user", name);
    }
    return rc;
}

bool user_names_is_imported(const struct meta_user *row)
{
    struct iam_record record = {.path = ""};
    bool is =
        row->name[0] == '/' &&
        iam_record_read(row->policy, row->policy_len, &record, NULL) == 0 &&
        iam_list_find(&record.about, IAM_IMPORTED) != NULL;

    iam_record_free(&record);
    return is;
}

int user_names_is_free(const struct store *store, const char *name, bool *is,
                       struct err *err)
{
    struct meta_user account = {.policy = NULL};
    int rc = meta_user_local(store->meta, name, &account, err);

    *is = rc == ERR_NOT_FOUND && strcmp(name, USER_NAMES_ROOT) != 0 &&
          strcmp(name, access_root_name(store)) != 0;
    meta_user_free(&account);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

int user_names_has_alias(const struct store *store, const char *row, bool *has,
                         struct err *err)
{
    struct meta_user user = {.policy = NULL};
    int rc = meta_user_local(store->meta, row, &user, err);

    *has = false;
    if (rc == 0 && user_names_is_imported(&user)) {
        rc = user_names_is_free(store, row + 1, has, err);
    }
    meta_user_free(&user);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

char *user_names_describe(const char *row)
{
    CHECK(row[0] != '\0');
    if (strcmp(row, META_ROOT_USER) == 0) {
        return mem_strdup("the store's root user");
    }
    return mem_printf("the %s %s",
                      user_row_is_account(row) ? "account" : "user", row);
}

char *user_names_clash(const struct store *store, const char *row)
{
    const char *bare = row + (row[0] == '/'), *other;
    struct user_name found;
    char *one, *two, *text;

    if (user_names_resolve(store, bare, USER_NAMES_ACCOUNT_FIRST, &found,
                           NULL) != 0) {
        return NULL;
    }
    other = strcmp(found.row, row) == 0 ? found.namesake : found.row;
    if (other[0] == '\0') {
        return NULL;
    }
    one = user_names_describe(row);
    two = user_names_describe(other);
    text = mem_printf("%s has the same name as %s, but other keys and policies",
                      one, two);
    free(one);
    free(two);
    return text;
}

char *user_names_group_clash(const struct store *store, const char *row)
{
    char *other = row[0] == '/' ? mem_strdup(row + 1) : row_in_root(row);
    struct meta_user group = {.policy = NULL};
    char *text = NULL;

    if (other != NULL &&
        meta_group_get(store->meta, other, &group, NULL) == 0) {
        text = mem_printf(
            "the group %s has the same name as the group %s, but "
            "other members and policies",
            row, other);
    }
    meta_user_free(&group);
    free(other);
    return text;
}
