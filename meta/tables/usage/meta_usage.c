#include "meta/tables/usage/meta_usage.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "meta/read/meta_internal.h"

/* ---- usage ---- */

static void usage_row(sqlite3_stmt *s, void *row)
{
    struct meta_usage *u = row;

    READ_ROW(s, TO(u->bucket), TO(u->owner), TO(u->counted));
    for (int i = 0; i < META_COUNTS; i++) {
        u->count[i] = column_u64(s, i + 3);
    }
}

static int usage_in(struct meta *one, bool local, void **rows, size_t *count,
                    struct err *err)
{
    struct query q = meta_query_as(
        one, local, err,
        SQL("SELECT name, owner, b.id < ifnull((SELECT bucket"
            " FROM usage_reached), 0), " USAGE_COLUMNS
            " FROM bucket b LEFT JOIN usage ON bucket = b.id ORDER BY name"));

    return query_rows(q, sizeof(struct meta_usage), usage_row, NULL, rows,
                      count);
}

/* Both lists are sorted. A bucket that has no shadow yet is empty there. */
static void add_partition(struct meta_usage *all, size_t count,
                          const struct meta_usage *part, size_t part_count)
{
    size_t at = 0;

    for (size_t i = 0; i < count; i++) {
        while (at < part_count && strcmp(part[at].bucket, all[i].bucket) < 0) {
            at++;
        }
        if (at < part_count && strcmp(part[at].bucket, all[i].bucket) == 0) {
            all[i].counted = all[i].counted && part[at].counted;
            for (int c = 0; c < META_COUNTS; c++) {
                all[i].count[c] += part[at].count[c];
            }
        }
    }
}

int meta_usage(struct meta *m, bool local, struct meta_usage **out,
               size_t *count, struct err *err)
{
    void *all = NULL;
    size_t buckets = 0;
    int rc = usage_in(meta_first(m), local, &all, &buckets, err);

    for (unsigned i = 1; i < meta_partitions(m) && rc == 0; i++) {
        void *part = NULL;
        size_t part_count = 0;
        rc = usage_in(meta_partition(m, i), local, &part, &part_count, err);
        if (rc == 0) {
            add_partition(all, buckets, part, part_count);
            free(part);
        }
    }
    if (rc != 0) {
        free(all);
        return rc;
    }
    *out = all;
    *count = buckets;
    return 0;
}

int meta_usage_versions(struct meta *one, const char *bucket, uint64_t *count,
                        struct err *err)
{
    return query_number(meta_query(one, err,
                                   SQL("SELECT versions + markers FROM bucket "
                                       "b JOIN usage ON bucket = b.id"
                                       " WHERE name = ?1 AND b.id < (SELECT "
                                       "bucket FROM usage_reached)",
                                       STRING(bucket))),
                        count);
}

int meta_usage_counted(struct meta *m, bool local, bool *all, struct err *err)
{
    bool counted = true;
    int rc = 0;

    for (unsigned i = 0; i < meta_partitions(m) && rc == 0 && counted; i++) {
        struct query q = meta_query_as(meta_partition(m, i), local, err,
                                       SQL("SELECT bucket FROM usage_reached"));
        uint64_t reached;
        rc = query_number(q, &reached);
        counted = reached == META_ALL_COUNTED;
    }
    if (rc == 0) {
        *all = counted;
    }
    return rc;
}

/* ---- limits ---- */

static void limit_row(sqlite3_stmt *s, void *row)
{
    struct meta_limit *l = row;

    column_text(s, 0, l->subject, sizeof l->subject - 1);
    for (int i = 1; i < sqlite3_column_count(s); i++) {
        l->value[i - 1] = column_u64(s, i);
    }
}

int meta_limits(struct meta *m, bool local, struct meta_limit **out,
                size_t *count, struct err *err)
{
    struct query q =
        meta_query_as(meta_first(m), local, err,
                      SQL("SELECT * FROM limits ORDER BY subject"));

    return QUERY_ROWS(q, limit_row, NULL, out, count);
}

int meta_allowed_local(struct meta *one, struct meta_limit **out, size_t *count,
                       struct err *err)
{
    struct query q =
        meta_query_as(one, READ_LOCAL, err,
                      SQL("SELECT subject FROM allowance a WHERE " IS_LIMITED));

    return QUERY_ROWS(q, limit_row, NULL, out, count);
}

static int limit_on(struct meta_db *db, const char *subject,
                    struct meta_limit *out, struct err *err)
{
    struct query q = sql_open(
        db, err,
        SQL("SELECT * FROM limits WHERE subject = ?1", STRING(subject)));

    *out = (struct meta_limit){.value = {0}};
    snprintf(out->subject, sizeof out->subject, "%s", subject);
    if (query_next(&q)) {
        limit_row(q.row, out);
    }
    return query_close(&q);
}

int meta_limit_get(struct meta *m, bool local, const char *subject,
                   struct meta_limit *out, struct err *err)
{
    struct meta_db *db;
    int rc = meta_read_begin_as(meta_first(m), local, &db, err);

    if (rc == 0) {
        rc = limit_on(db, subject, out, err);
        meta_read_end(meta_first(m), db);
    }
    return rc;
}

int meta_limits_of_bucket(struct meta *m, bool local, const char *bucket,
                          struct meta_limit out[2], struct err *err)
{
    char account[META_SUBJECT_MAX + 1] = META_ACCOUNT_PREFIX;
    size_t prefix = strlen(account);
    struct meta_db *db;
    struct query q;
    int rc = meta_read_begin_as(meta_first(m), local, &db, err);

    if (rc != 0) {
        return rc;
    }
    q = sql_open(
        db, err,
        SQL("SELECT owner FROM bucket WHERE name = ?1", STRING(bucket)));
    if (query_expect(&q, ERR_NO_BUCKET, "%s", err_text(ERR_NO_BUCKET))) {
        column_text(q.row, 0, account + prefix, META_SUBJECT_MAX - prefix);
    }
    rc = query_close(&q);
    if (rc == 0) {
        rc = limit_on(db, bucket, &out[0], err);
    }
    if (rc == 0) {
        rc = limit_on(db, account, &out[1], err);
    }
    meta_read_end(meta_first(m), db);
    return rc;
}

int meta_shares(struct meta *m, bool local, const char *subject,
                struct meta_share *out, struct err *err)
{
    const struct command_bytes name = {(const uint8_t *)subject,
                                       strlen(subject)};
    int rc = 0;

    for (unsigned i = 0; i < meta_partitions(m) && rc == 0; i++) {
        struct meta *one = meta_partition(m, i);
        struct meta_db *db;
        rc = meta_read_begin_as(one, local, &db, err);
        if (rc == 0) {
            rc = meta_share_on(db, &name, &out[i], err);
            meta_read_end(one, db);
        }
    }
    return rc;
}
