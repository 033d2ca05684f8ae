#include "gateway/access/mentions.h"

#include <string.h>

#include "gateway/access/identities.h"
#include "gateway/http/request.h"
#include "meta/tables/buckets/command_bucket.h"
#include "meta/tables/buckets/command_record.h"
#include "meta/tables/objects/meta_cursor.h"
#include "policy/iam_rename.h"
#include "store/identity/accounts.h"
#include "store/identity/user_names.h"
#include "store/objects/bucket_rules.h"
#include "store/store.h"
#include "store/tasks/grantees.h"

#define TRIES 16 /* when other requests change the same policy */

struct follow {
    struct request *request;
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

/* A cluster that is not upgraded yet cannot compare before it replaces. */
static int replace_policy(struct request *r, const struct meta_bucket *b,
                          const struct buf *text, struct err *err)
{
    const struct meta_config *old = &b->config[META_CONFIG_POLICY];
    const struct buf read = {.data = old->value, .len = old->len};

    if (text->len > IAM_RESOURCE_BYTES_MAX) {
        return err_set(
            err, ERR_LIMIT,
            "the policy of the bucket %s names this user or role, "
            "and would exceed %d bytes if it were changed; edit it first",
            b->name, IAM_RESOURCE_BYTES_MAX);
    }
    if (meta_format(r->store->meta) < META_FORMAT_ACCOUNTS) {
        COMMAND(&r->command, BUCKET_CONFIG, .bucket = bytes_of(b->name),
                .kind = META_CONFIG_POLICY, .value = bytes_of_buf(text));
    } else {
        command_bucket_record(&r->command, b->name, META_RECORD_POLICY, &read,
                              text, "policy/principal", r->time_ms);
    }
    return identities_propose(r, err);
}

static int follow_once(struct follow *f, const struct meta_bucket *b,
                       struct err *err)
{
    const struct meta_config *policy = &b->config[META_CONFIG_POLICY];
    const struct meta_config *rules = &b->config[META_CONFIG_STORE_POLICY];
    struct request *r = f->request;
    struct buf text = {0};
    int rc = 0;

    if (policy->len > 0 && rewrite(f, policy->value, policy->len, &text)) {
        rc = replace_policy(r, b, &text, err);
    }
    buf_clear(&text);
    if (rc == 0 && rules->len > 0 &&
        iam_rename_in_openers(rules->value, rules->len, &f->name, &text)) {
        COMMAND(&r->command, BUCKET_CONFIG, .bucket = bytes_of(b->name),
                .kind = META_CONFIG_STORE_POLICY, .value = bytes_of_buf(&text));
        rc = identities_propose(r, err);
        bucket_rules_forget(r->store, b->name);
    }
    buf_free(&text);
    return rc;
}

/* The listing of buckets has brought the local copy up to date. */
static int follow_in_bucket(void *follow, const char *name, struct err *err)
{
    struct follow *f = follow;
    int rc = ERR_PRECONDITION;

    for (int i = 0; i < TRIES && rc == ERR_PRECONDITION; i++) {
        struct meta_bucket b = {0};
        rc = (i == 0 ? meta_bucket_local : meta_bucket_get)(
            f->request->store->meta, name, &b, err);
        rc = rc == 0 ? follow_once(f, &b, err) : rc;
        meta_bucket_free(&b);
    }
    return rc == ERR_PRECONDITION
               ? err_set(err, ERR_BUSY,
                         "the policy of the bucket %s is being changed by "
                         "other requests; try again",
                         name)
               : rc;
}

/* Returns ERR_NOT_FOUND if there is nothing to change. */
static int change_trust(struct iam_record *role, void *follow, struct err *err)
{
    const char *trust = iam_list_find(&role->about, "trust");
    struct buf text = {0};
    bool changed =
        trust != NULL && rewrite(follow, trust, strlen(trust), &text);

    (void)err;
    if (changed) {
        buf_char(&text, '\0');
        iam_list_put(&role->about, "trust", (const char *)text.data);
    }
    buf_free(&text);
    return changed ? 0 : ERR_NOT_FOUND;
}

static int follow_in_roles(struct follow *f, const char *own, struct err *err)
{
    struct meta_user *rows = NULL;
    size_t count = 0;
    int rc = meta_users(f->request->store->meta, &rows, &count, err);

    for (size_t i = 0; i < count && rc == 0; i++) {
        struct iam_record role = {.path = ""};
        if (strstr(rows[i].name, "/" IAM_ROLE) != NULL &&
            strcmp(rows[i].name, own) != 0 &&
            iam_record_read(rows[i].policy, rows[i].policy_len, &role, NULL) ==
                0 &&
            change_trust(&role, f, NULL) == 0) {
            rc = identities_change(f->request, &iam_roles, rows[i].name,
                                   change_trust, f, err);
            rc = rc == ERR_NOT_FOUND ? 0 : rc;
        }
        iam_record_free(&role);
    }
    iam_call_free_rows(rows, count);
    return rc;
}

static int follow_name(struct request *r, const struct mentioned *from,
                       const struct mentioned *to, struct err *err)
{
    struct follow f = {.request = r,
                       .name = {from->row, to != NULL ? to->row : NULL}};
    char unused[ACCESS_ARN_MAX];
    int rc = arns_of(r->store, from, f.from[0], f.from[1], err);

    if (rc == 0 && to != NULL) { /* a role cannot be renamed */
        rc = arns_of(r->store, to, f.to, unused, err);
    }
    f.arns[0] = (struct iam_rename){f.from[0], to != NULL ? f.to : NULL};
    f.arns[1] = (struct iam_rename){f.from[1], NULL};
    f.count = f.from[1][0] != '\0' && to == NULL ? 2 : 1;
    if (rc == 0) {
        rc = grantees_follow(r->store, from->row, f.name.to, err);
    }
    if (rc == 0) {
        rc = meta_each_bucket(r->store->meta, follow_in_bucket, &f, err);
    }
    return rc == 0 ? follow_in_roles(&f, from->row, err) : rc;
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

int mentions_follow(struct request *r, const struct mentioned *from,
                    const struct mentioned *to, struct err *err)
{
    bool has_alias = false;
    int rc = had_alias(r->store, from, to, &has_alias, err);

    if (rc == 0 && has_alias) {
        rc = follow_name(r, &(struct mentioned){from->row + 1, "/"}, to, err);
    }
    return rc == 0 ? follow_name(r, from, to, err) : rc;
}
