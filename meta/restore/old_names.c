#include "meta/restore/old_names.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "meta/apply/apply_step.h"
#include "meta/command/values.h"
#include "meta/tables/events/command_task.h"
#include "meta/tables/replication/command_site.h"
#include "meta/tables/users/command_user.h"
#include "policy/iam_record.h"
#include "policy/iam_rename.h"

static int read_arns(struct step *s, meta_arns_f arns_of,
                     const struct site_item *user, struct meta_arns *out)
{
    const char *row = site_subject(user);
    const struct command_bytes prefix = bytes_at(row, strcspn(row, "/"));
    const char *text = site_text(user);
    struct iam_record record;
    const bool is_record = iam_record_try(text, strlen(text), &record);
    char account[META_USER_MAX + 1] = "";
    uint64_t epoch = 0;
    struct query q = step_query(
        s, SQL("SELECT ifnull((SELECT name FROM account"
               " WHERE number = ?2 AND ?1 = ''), ?1),"
               " ifnull((SELECT epoch FROM account_terms WHERE name = ?1), 0)",
               TEXT(prefix), U64(META_ACCOUNT_ROOT)));
    int rc = QUERY_ROW(q, NULL, TO(account), TO(epoch));

    *out = arns_of(account, epoch, row, is_record ? record.path : "/");
    iam_record_free(&record);
    return rc;
}

static bool rewrite(int kind, struct command_bytes old,
                    const struct iam_rename *names, struct buf *out)
{
    return kind == META_CONFIG_POLICY
               ? iam_rename_in_policy(old.p, old.len, names, out)
               : iam_rename_in_openers(old.p, old.len, names, out);
}

/* SQLite may show a changed row again, which then has nothing to change. */
static int rewrite_all(struct step *s, int kind, struct iam_rename names)
{
    struct query q;

    if (names.from[0] == '\0' ||
        (names.to != NULL && strcmp(names.from, names.to) == 0)) {
        return 0;
    }
    q = step_query(
        s, SQL("SELECT bucket, value FROM bucket_config WHERE kind = ?1",
               U64(kind)));
    while (query_next(&q)) {
        struct buf text = {0};
        if (rewrite(kind, column_bytes(q.row, 1), &names, &text)) {
            q.status = step_run(s, SQL("UPDATE bucket_config SET value = ?3"
                                       " WHERE bucket = ?1 AND kind = ?2",
                                       U64(column_u64(q.row, 0)), U64(kind),
                                       BLOB_OF(text.data, text.len)));
        }
        buf_free(&text);
    }
    return query_close(&q);
}

int old_names_follow_in_buckets(struct step *s, meta_arns_f arns_of,
                                const struct site_item *from,
                                const struct site_item *to)
{
    struct iam_rename rows = {site_subject(from), NULL};
    struct meta_arns old, new = {NULL, NULL};
    int rc;

    CHECK(arns_of != NULL);
    rc = read_arns(s, arns_of, from, &old);
    if (rc == 0 && to != NULL) {
        rows.to = site_subject(to);
        rc = read_arns(s, arns_of, to, &new);
    }
    if (rc == 0) {
        rc = rewrite_all(s, META_CONFIG_POLICY,
                         (struct iam_rename){old.own, new.own});
    }
    if (rc == 0 && to == NULL) {
        rc = rewrite_all(s, META_CONFIG_POLICY,
                         (struct iam_rename){old.sessions, NULL});
    }
    if (rc == 0) {
        rc = rewrite_all(s, META_CONFIG_STORE_POLICY, rows);
    }
    free(old.own);
    free(old.sessions);
    free(new.own);
    free(new.sessions);
    return rc;
}

/* Writes the record of a role with a new trust policy to @out. Returns false if
 * the trust policy needs no change. */
static bool rename_in_role(struct command_bytes stored,
                           const struct iam_rename *names, struct buf *out)
{
    struct iam_record role;
    struct buf renamed = {0};
    const char *trust;
    bool changes;

    iam_record_try(stored.p, stored.len, &role);
    trust = iam_list_find(&role.about, IAM_TRUST_POLICY);
    changes = trust != NULL &&
              iam_rename_in_policy(trust, strlen(trust), names, &renamed);
    if (changes) {
        CHECK(iam_list_put(&role.about, IAM_TRUST_POLICY,
                           (const char *)renamed.data));
        iam_record_write(&role, out);
    }
    buf_free(&renamed);
    iam_record_free(&role);
    return changes;
}

static int rewrite_trust(struct step *s, struct iam_rename names)
{
    struct query q = step_query(
        s, SQL("SELECT name, policy FROM user WHERE name GLOB '*/role:*'"));

    while (query_next(&q)) {
        struct buf record = {0};
        if (rename_in_role(column_bytes(q.row, 1), &names, &record)) {
            q.status =
                step_run(s, SQL("UPDATE user SET policy = ?2 WHERE name = ?1",
                                TEXT(column_bytes(q.row, 0)),
                                BLOB(bytes_of_buf(&record))));
        }
        buf_free(&record);
    }
    return query_close(&q);
}

int old_names_follow_in_trust(struct step *s, meta_arns_f arns_of,
                              const struct site_item *from,
                              const struct site_item *to)
{
    struct meta_arns old, new = {NULL, NULL};
    int rc = read_arns(s, arns_of, from, &old);

    if (rc == 0 && to != NULL) {
        rc = read_arns(s, arns_of, to, &new);
    }
    if (rc == 0) {
        rc = rewrite_trust(s, (struct iam_rename){old.own, new.own});
    }
    free(old.own);
    free(old.sessions);
    free(new.own);
    free(new.sessions);
    return rc;
}

int old_names_follow_in_lists(struct step *s, const struct site_item *from,
                              const struct site_item *to)
{
    /* A list cannot hold a name with a comma. */
    bool ends = to == NULL || strchr(to->name, ',') != NULL;
    const struct command_users_follow names = {
        .from = bytes_of(site_subject(from)),
        .to = bytes_of(ends ? "" : site_subject(to))};

    if (strchr(from->name, ',') != NULL || bytes_same(names.from, names.to)) {
        return 0;
    }
    return apply_users_follow(s, &names);
}
