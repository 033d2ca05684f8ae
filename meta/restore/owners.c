#include "meta/restore/owners.h"

#include <stdlib.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/mem.h"
#include "meta/apply/apply_step.h"
#include "meta/restore/survivor.h"
#include "meta/tables/users/command_user.h"

/* Removes a setting as its command does, so that the flags follow. */
static int remove_setting(struct step *s, uint64_t id,
                          enum meta_config_kind kind)
{
    const struct command_bucket_config c = {.bucket = s->c->bucket,
                                            .kind = kind};
    bool has = false;
    int rc = step_has(
        s, &has,
        SQL("SELECT 1 FROM bucket_config WHERE bucket = ?1 AND kind = ?2",
            U64(id), U64(kind)));

    if (rc != 0 || !has) {
        return rc;
    }
    rc = step_bucket(s, &c.bucket, &id); /* The flags may have changed. */
    rc = rc == 0 ? version_config(s, &c, id) : rc;
    return rc == 0 ? version_config_put(s, id, kind, NULL, 0) : rc;
}

int owners_give_to_root(struct step *s, uint64_t id)
{
    static const enum meta_config_kind kinds[] = {
        META_CONFIG_POLICY,  META_CONFIG_ACL,          META_CONFIG_LIFECYCLE,
        META_CONFIG_LOGGING, META_CONFIG_NOTIFICATION, META_CONFIG_REPLICATION,
        META_CONFIG_WEBSITE};
    int rc = step_run(s, SQL("UPDATE bucket SET owner = ?2 WHERE id = ?1",
                             U64(id), STRING(META_ROOT_USER)));

    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0] && rc == 0; i++) {
        rc = remove_setting(s, id, kinds[i]);
    }
    return rc;
}

/* Sets *@has if the shadow in @other holds anything of somebody but @owner. A
 * shadow of an old format does not know its owner. */
static int has_strangers(struct meta_db *other, struct command_bytes name,
                         struct command_bytes owner, bool *has, struct err *err)
{
    return sql_has(
        other, err, has,
        SQL("SELECT 1 FROM bucket b WHERE name = ?1 AND owner NOT IN ('', ?2)"
            " AND (EXISTS (SELECT 1 FROM version WHERE bucket = b.id)"
            " OR EXISTS (SELECT 1 FROM history WHERE bucket = b.id)"
            " OR EXISTS (SELECT 1 FROM upload WHERE bucket = b.id))",
            TEXT(name), TEXT(owner)));
}

/* @row has the bucket's id, its name and its owner in the first partition. */
static int settle_bucket(struct survivor *first, struct survivor *others,
                         unsigned count, sqlite3_stmt *row, struct buf *report,
                         struct err *err)
{
    const struct command c = {.type = COMMAND_BUCKET_CONFIG,
                              .bucket = column_bytes(row, 1)};
    struct step s = {.a = &first->apply, .db = &first->db, .c = &c, .err = err};
    bool has = false;
    int rc = 0;

    for (unsigned i = 0; i < count && rc == 0 && !has; i++) {
        rc = has_strangers(&others[i].db, c.bucket, column_bytes(row, 2), &has,
                           err);
    }
    if (rc != 0 || !has) {
        return rc;
    }
    buf_printf(report,
               "The bucket %.*s goes to root, because it had two owners. It "
               "loses the settings that grant, send or delete anything.\n",
               (int)c.bucket.len, (const char *)c.bucket.p);
    return owners_give_to_root(&s, column_u64(row, 0));
}

static int settle_buckets(const char *made, struct survivor *others,
                          unsigned count, struct buf *report, struct err *err)
{
    struct survivor first;
    struct query q;
    int rc = survivor_edit(&first, made, 0, err);

    if (rc != 0) {
        return rc;
    }
    /* The sort reads all rows before the first is changed. */
    q = sql_open(&first.db, err,
                 SQL("SELECT id, name, owner FROM bucket ORDER BY +name"));
    while (query_next(&q)) {
        q.status = settle_bucket(&first, others, count, q.row, report, err);
    }
    rc = query_close(&q);
    rc = rc == 0 ? survivor_finish(&first, err) : rc;
    survivor_close(&first);
    return rc;
}

int owners_settle(const char *made, unsigned partitions, struct buf *report,
                  struct err *err)
{
    struct survivor *others;
    unsigned count = 0;
    int rc = 0;

    if (partitions < 2) {
        return 0;
    }
    others = mem_calloc(partitions - 1, sizeof *others);
    while (rc == 0 && count + 1 < partitions) {
        rc = survivor_open_in(&others[count], made, count + 1, err);
        count += rc == 0;
    }
    rc = rc == 0 ? settle_buckets(made, others, count, report, err) : rc;
    while (count > 0) {
        survivor_close(&others[--count]);
    }
    free(others);
    return rc;
}
