#include "store/tasks/name_mentions.h"

#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "meta/command/revision.h"
#include "meta/meta.h"
#include "meta/tables/buckets/command_bucket.h"
#include "meta/tables/buckets/meta_record.h"
#include "meta/tables/objects/meta_cursor.h"
#include "meta/tables/users/command_user.h"
#include "meta/tables/users/meta_user.h"
#include "policy/iam.h"
#include "policy/iam_record.h"
#include "policy/iam_rename.h"
#include "store/identity/access.h"
#include "store/identity/accounts.h"
#include "store/identity/iam_merge.h"
#include "store/identity/user_names.h"
#include "store/objects/bucket_rules.h"
#include "store/store.h"
#include "store/tasks/grantees.h"

struct follow {
    const struct mention_editor *editor;
    char from[2][ACCESS_ARN_MAX], to[ACCESS_ARN_MAX];
    struct iam_rename arns[2], name;
    size_t count; /* of @arns */
};

static int arns_of(const struct store *store, const struct mentioned *who,
                   char arn[ACCESS_ARN_MAX], char sessions[ACCESS_ARN_MAX],
                   struct err *err)
{
    char owner[OWNER_NAME_SIZE];
    int rc = accounts_owner(store, who->row, owner, err);

    accounts_arns(owner, who->row, who->path, arn, sessions);
    return rc;
}

/* Returns true, with the new text in @out, if the policy names the principal.
 */
static bool rewrite(const struct follow *f, const void *p, size_t len,
                    struct buf *out)
{
    bool changed = false;

    for (size_t i = 0; i < f->count; i++) {
        struct buf next = {0};
        if (iam_rename_in_policy(p, len, &f->arns[i], &next)) {
            buf_free(out);
            *out = next;
            p = out->data;
            len = out->len;
            changed = true;
        }
    }
    return changed;
}

static int replace_policy(const struct mention_editor *e,
                          const struct meta_bucket *b, const struct buf *text,
                          struct err *err)
{
    const struct meta_config *old = &b->config[META_CONFIG_POLICY];
    const struct buf read = {.data = old->value, .len = old->len};
    struct buf command = {0};

    if (text->len > IAM_RESOURCE_BYTES_MAX) {
        return err_set(
            err, ERR_LIMIT,
            "the policy of the bucket %s names this user or role, "
            "and would exceed %d bytes if it were changed; edit it first",
            b->name, IAM_RESOURCE_BYTES_MAX);
    }
    command_bucket_record(&command, b->name, META_RECORD_POLICY, &read, text,
                          "policy/principal", e->time_ms);
    return e->propose(e, &command, err);
}

static int follow_once(struct follow *f, const struct meta_bucket *b,
                       struct err *err)
{
    const struct meta_config *policy = &b->config[META_CONFIG_POLICY];
    const struct meta_config *rules = &b->config[META_CONFIG_STORE_POLICY];
    const struct mention_editor *e = f->editor;
    struct buf text = {0}, command = {0};
    int rc = 0;

    if (!e->skips_policies && policy->len > 0 &&
        rewrite(f, policy->value, policy->len, &text)) {
        rc = replace_policy(e, b, &text, err);
    }
    buf_clear(&text);
    if (rc == 0 && !e->skips_rules && rules->len > 0 &&
        iam_rename_in_openers(rules->value, rules->len, &f->name, &text)) {
        meta_config_rewrite(&command, b, META_CONFIG_STORE_POLICY,
                            bytes_of_buf(&text));
        rc = e->propose(e, &command, err);
        bucket_rules_forget(e->store, b->name);
    }
    buf_free(&text);
    return rc;
}

/* The listing of buckets has brought the local copy up to date. */
static int follow_in_bucket(void *follow, const char *name, struct err *err)
{
    struct follow *f = follow;
    int rc = 0;

    for (unsigned i = 0; revision_retry(i, &rc, err); i++) {
        struct meta_bucket b = {0};
        rc = (i == 0 ? meta_bucket_local : meta_bucket_get)(
            f->editor->store->meta, name, &b, err);
        if (rc == 0) {
            rc = follow_once(f, &b, err);
        }
        meta_bucket_free(&b);
    }
    return rc;
}

static int replace_role(const struct mention_editor *e,
                        const struct meta_user *row, struct iam_record *role,
                        struct err *err)
{
    struct buf text = {0}, command = {0};
    int rc;

    iam_merge_write(role, row->policy, e->time_ms, &text);
    if (text.len > META_USER_POLICY_MAX) {
        rc = err_set(err, ERR_LIMIT,
                     "the trust policy of %s names this user or role, and is "
                     "too long to be changed; edit it first",
                     row->name);
    } else {
        COMMAND(&command, USER_PUT, .name = bytes_of(row->name),
                .mode = COMMAND_PUT_REPLACE,
                .read = bytes_at(row->policy, row->policy_len),
                .policy = bytes_of_buf(&text), .time_ms = e->time_ms);
        rc = e->propose(e, &command, err);
    }
    buf_free(&text);
    return rc;
}

static int change_trust(const struct follow *f, const struct meta_user *row,
                        struct err *err)
{
    struct iam_record role = {.path = ""};
    struct buf text = {0};
    const char *trust = NULL;
    int rc = 0;

    if (iam_record_read(row->policy, row->policy_len, &role, NULL) == 0) {
        trust = iam_list_find(&role.about, IAM_TRUST_POLICY);
    }
    if (trust != NULL && rewrite(f, trust, strlen(trust), &text)) {
        buf_char(&text, '\0');
        iam_list_put(&role.about, IAM_TRUST_POLICY, (const char *)text.data);
        rc = replace_role(f->editor, row, &role, err);
    }
    buf_free(&text);
    iam_record_free(&role);
    return rc;
}

static int follow_in_role(const struct follow *f, const struct meta_user *row,
                          struct err *err)
{
    int rc = change_trust(f, row, err);

    for (unsigned i = 1; revision_retry(i, &rc, err); i++) {
        struct meta_user changed = {.policy = NULL};
        rc = meta_user_get(f->editor->store->meta, row->name, &changed, err);
        if (rc == 0) {
            rc = change_trust(f, &changed, err);
        }
        meta_user_free(&changed);
    }
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

static int follow_in_roles(const struct follow *f, const char *own,
                           struct err *err)
{
    struct meta_user *rows = NULL;
    size_t count = 0;
    int rc = meta_users(f->editor->store->meta, &rows, &count, err);

    for (size_t i = 0; i < count; i++) {
        if (rc == 0 && strstr(rows[i].name, "/" IAM_ROLE) != NULL &&
            strcmp(rows[i].name, own) != 0) {
            rc = follow_in_role(f, &rows[i], err);
        }
        meta_user_free(&rows[i]);
    }
    free(rows);
    return rc;
}

static int follow_name(const struct mention_editor *e,
                       const struct mentioned *from, const struct mentioned *to,
                       struct err *err)
{
    struct follow f = {.editor = e,
                       .name = {from->row, to != NULL ? to->row : NULL}};
    char unused[ACCESS_ARN_MAX];
    int rc = arns_of(e->store, from, f.from[0], f.from[1], err);

    if (rc == 0 && to != NULL) { /* a role cannot be renamed */
        rc = arns_of(e->store, to, f.to, unused, err);
    }
    f.arns[0] = (struct iam_rename){f.from[0], to != NULL ? f.to : NULL};
    f.arns[1] = (struct iam_rename){f.from[1], NULL};
    f.count = f.from[1][0] != '\0' && to == NULL ? 2 : 1;
    if (rc == 0) {
        rc = grantees_follow(e->store, from->row, f.name.to, err);
    }
    if (rc == 0) {
        rc = meta_each_bucket(e->store->meta, follow_in_bucket, &f, err);
    }
    if (rc != 0 || e->skips_policies) {
        return rc;
    }
    return follow_in_roles(&f, from->row, err);
}

/* After a rename, only the new row shows that the user was imported. */
static int had_alias(const struct store *store, const struct mentioned *from,
                     const struct mentioned *to, bool *had, struct err *err)
{
    struct meta_user renamed = {.policy = NULL};
    int rc = user_names_has_alias(store, from->row, had, err);

    if (rc != 0 || *had || to == NULL) {
        return rc;
    }
    rc = meta_user_get(store->meta, to->row, &renamed, err);
    if (rc == 0 && user_names_is_imported(&renamed)) {
        rc = user_names_is_free(store, from->row + 1, had, err);
    }
    meta_user_free(&renamed);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

int name_mentions_follow(const struct mention_editor *e,
                         const struct mentioned *from,
                         const struct mentioned *to, struct err *err)
{
    bool has_alias = false;
    int rc = had_alias(e->store, from, to, &has_alias, err);

    if (rc == 0 && has_alias) {
        rc = follow_name(e, &(struct mentioned){from->row + 1, "/"}, to, err);
    }
    if (rc != 0) {
        return rc;
    }
    return follow_name(e, from, to, err);
}
