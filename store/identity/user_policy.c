#include "store/identity/user_policy.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/names.h"
#include "meta/tables/users/meta_group.h"
#include "meta/tables/users/meta_user.h"
#include "meta/tables/users/user_row.h"
#include "policy/iam.h"
#include "policy/iam_record.h"
#include "policy/narrow.h"
#include "store/store.h"

/* Documents, of which some stand in records, and others are copies. */
struct texts {
    const struct store *store;
    struct iam_text *items;
    size_t count;
    struct iam_record *records;
    size_t record_count;
    char **copies;
    size_t copy_count;
    struct meta_user *groups;
    size_t group_count;
    const char *shut_out_by; /* the name of one of @groups, or NULL */
};

/* What the policy says. One that is gone is an error, and not as if it had
 * never been: it may deny. */
static int add_managed(struct texts *t, const char *row, const char *arn,
                       struct err *err)
{
    char *name = iam_policy_row(row, arn);
    struct meta_user policy = {.policy = NULL};
    struct iam_record record = {.path = ""};
    const char *text = NULL;
    int rc = strchr(arn, '/') != NULL && strlen(name) <= META_USER_MAX
                 ? meta_user_local(t->store->meta, name, &policy, err)
                 : ERR_NOT_FOUND;

    free(name);
    if (rc == ERR_IO) {
        return rc;
    }
    if (rc == 0 &&
        iam_record_read(policy.policy, policy.policy_len, &record, err) == 0) {
        text = iam_record_document(&record);
    }
    if (text != NULL) {
        char *copy = mem_strdup(text);
        t->copies[t->copy_count++] = copy;
        t->items[t->count++] =
            (struct iam_text){copy, strlen(copy), strrchr(arn, '/') + 1};
    }
    iam_record_free(&record);
    meta_user_free(&policy);
    return text != NULL
               ? 0
               : err_set(err, ERR_BAD_INPUT,
                         "the attached policy %s no longer exists", arn);
}

/* All that the record of @row says, and what is attached to it. */
static int add_record(struct texts *t, const char *row,
                      const struct iam_record *record, struct err *err)
{
    int rc = iam_record_texts(record, t->items, &t->count, err);

    for (size_t i = 0; i < record->attached.count && rc == 0; i++) {
        const char *arn = record->attached.entries[i].name;
        if (!iam_is_of_aws(arn)) {
            rc = add_managed(t, row, arn, err);
        }
    }
    return rc;
}

static int add(struct texts *t, const struct meta_user *row, struct err *err)
{
    struct iam_record *record = &t->records[t->record_count];
    int rc = 0;

    if (row->policy != NULL && !user_row_is_account(row->name)) {
        t->record_count++;
        rc = iam_record_read(row->policy, row->policy_len, record, err);
        if (rc == 0) {
            rc = add_record(t, row->name, record, err);
        }
        if (rc == 0 && iam_record_is_disabled(record)) {
            t->shut_out_by = row->name;
        }
    } else if (row->policy != NULL) {
        t->items[t->count++] =
            (struct iam_text){row->policy, row->policy_len, row->name};
    }
    return rc;
}

/* Fills @t, which texts_free frees even after a failure. */
static int gather(struct texts *t, const struct meta_user *holder,
                  const struct iam_record *record, struct err *err)
{
    const size_t holders = t->group_count + 1;
    int rc;

    t->items = mem_calloc(holders * IAM_TEXTS_MAX, sizeof *t->items);
    t->records = mem_calloc(holders, sizeof *t->records);
    t->copies = mem_calloc(holders * IAM_LIST_MAX, sizeof *t->copies);
    rc = record != NULL ? add_record(t, holder->name, record, err)
                        : add(t, holder, err);
    for (size_t i = 0; i < t->group_count && rc == 0; i++) {
        rc = add(t, &t->groups[i], err);
    }
    return rc;
}

static int gather_of_user(struct texts *t, const struct meta_user *user,
                          const struct iam_record *record, struct err *err)
{
    int rc = meta_groups_of(t->store->meta, user->name, true, &t->groups,
                            &t->group_count, err);

    if (rc != 0) {
        *t = (struct texts){.store = t->store};
        return rc;
    }
    return gather(t, user, record, err);
}

static void texts_free(struct texts *t)
{
    for (size_t i = 0; i < t->record_count; i++) {
        iam_record_free(&t->records[i]);
    }
    names_free_each(t->copies, t->copy_count);
    for (size_t i = 0; i < t->group_count; i++) {
        meta_user_free(&t->groups[i]);
    }
    free(t->groups);
    free(t->copies);
    free(t->records);
    free(t->items);
}

int user_policy_read(const struct store *store, const struct meta_user *user,
                     const struct iam_record *record, struct iam_policy **out,
                     struct err *err)
{
    static const char nothing[] =
        "{\"Version\":\"2012-10-17\",\"Statement\":[{"
        "\"Sid\":\"TheGroupIsDisabled\",\"Effect\":\"Deny\","
        "\"Action\":\"*\",\"Resource\":\"*\"}]}";
    struct texts t = {.store = store};
    int rc = gather_of_user(&t, user, record, err);

    if (rc == 0 && t.shut_out_by != NULL) {
        t.items[0] =
            (struct iam_text){nothing, sizeof nothing - 1, t.shut_out_by};
        t.count = 1;
    }
    if (rc == 0 && (t.count > 0 || record != NULL)) {
        rc = iam_read_all(IAM_IDENTITY, NULL, t.items, t.count, out, err);
    }
    texts_free(&t);
    return rc;
}

int user_policy_list(const struct store *store, const struct meta_user *holder,
                     const struct iam_record *of_user, struct buf *set,
                     struct err *err)
{
    struct texts t = {.store = store};
    int rc = of_user != NULL ? gather_of_user(&t, holder, of_user, err)
                             : gather(&t, holder, NULL, err);

    for (size_t i = 0; i < t.count && rc == 0; i++) {
        char *text = mem_strndup(t.items[i].p, t.items[i].len);
        narrow_add(set, text);
        free(text);
    }
    texts_free(&t);
    return rc;
}

int user_policy_check_groups(const struct store *store, const char *user,
                             struct err *err)
{
    struct meta_user *groups = NULL;
    size_t count = 0;
    int rc = meta_groups_of(store->meta, user, true, &groups, &count, err);

    for (size_t i = 0; i < count; i++) {
        struct iam_record record = {.path = ""};
        if (groups[i].policy != NULL &&
            iam_record_try(groups[i].policy, groups[i].policy_len, &record) &&
            iam_record_is_disabled(&record)) {
            rc = err_set(err, ERR_NOT_FOUND, "the user is in a disabled group");
        }
        iam_record_free(&record);
        meta_user_free(&groups[i]);
    }
    free(groups);
    return rc;
}
