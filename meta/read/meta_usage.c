#include "meta/read/meta_usage.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "meta/read/meta_internal.h"

static int begin(struct meta *one, bool local, struct meta_db **db,
                 struct err *err)
{
    return local ? meta_readers_take(meta_readers_of(one), db, err)
                 : meta_read_begin(one, db, err);
}

static void copy_column(sqlite3_stmt *s, int at, char *out, size_t size)
{
    snprintf(out, size, "%s", (const char *)sqlite3_column_text(s, at));
}

/* ---- usage ---- */

static void usage_row(sqlite3_stmt *s, void *row)
{
    struct meta_usage *u = row;

    copy_column(s, 0, u->bucket, sizeof u->bucket);
    copy_column(s, 1, u->owner, sizeof u->owner);
    u->counted = sqlite3_column_int(s, 2) != 0;
    for (int i = 0; i < META_COUNTS; i++) {
        u->count[i] = column_u64(s, i + 3);
    }
}

static int usage_in(struct meta *one, bool local, void **rows, size_t *count,
                    struct err *err)
{
    struct meta_db *db;
    int rc = begin(one, local, &db, err);

    if (rc == 0) {
        rc = meta_read_rows(
            db, STMT_USAGE_LIST, meta_db_stmt(db, STMT_USAGE_LIST),
            sizeof(struct meta_usage), usage_row, NULL, rows, count, err);
        meta_read_end(one, db);
    }
    return rc;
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

int meta_usage_counted(struct meta *m, bool local, bool *all, struct err *err)
{
    bool counted = true;
    int rc = 0;

    for (unsigned i = 0; i < meta_partitions(m) && rc == 0 && counted; i++) {
        struct meta *one = meta_partition(m, i);
        struct meta_db *db;
        rc = begin(one, local, &db, err);
        if (rc == 0) {
            sqlite3_stmt *s = meta_db_stmt(db, STMT_USAGE_REACHED_GET);
            counted = meta_read_step(db, s, &rc, err) == 1 &&
                      column_u64(s, 0) == META_ALL_COUNTED;
            meta_db_done(db, STMT_USAGE_REACHED_GET);
            meta_read_end(one, db);
        }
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

    copy_column(s, 0, l->subject, sizeof l->subject);
    for (int i = 1; i < sqlite3_column_count(s); i++) {
        l->value[i - 1] = column_u64(s, i);
    }
}

static int limit_rows(struct meta *one, bool local, enum meta_statement name,
                      struct meta_limit **out, size_t *count, struct err *err)
{
    struct meta_db *db;
    void *rows = NULL;
    int rc = begin(one, local, &db, err);

    if (rc == 0) {
        rc = meta_read_rows(db, name, meta_db_stmt(db, name), sizeof **out,
                            limit_row, NULL, &rows, count, err);
        meta_read_end(one, db);
    }
    if (rc == 0) {
        *out = rows;
    }
    return rc;
}

int meta_limits(struct meta *m, bool local, struct meta_limit **out,
                size_t *count, struct err *err)
{
    return limit_rows(meta_first(m), local, STMT_LIMIT_LIST, out, count, err);
}

int meta_allowed_local(struct meta *one, struct meta_limit **out, size_t *count,
                       struct err *err)
{
    return limit_rows(one, true, STMT_ALLOWANCE_ANY, out, count, err);
}

static int limit_on(struct meta_db *db, const char *subject,
                    struct meta_limit *out, struct err *err)
{
    sqlite3_stmt *s = meta_db_stmt(db, STMT_LIMIT_GET);
    int rc = 0;

    *out = (struct meta_limit){.value = {0}};
    snprintf(out->subject, sizeof out->subject, "%s", subject);
    bind_text(s, 1, subject, strlen(subject));
    if (meta_read_step(db, s, &rc, err) == 1) {
        limit_row(s, out);
    }
    meta_db_done(db, STMT_LIMIT_GET);
    return rc;
}

int meta_limit_get(struct meta *m, bool local, const char *subject,
                   struct meta_limit *out, struct err *err)
{
    struct meta_db *db;
    int rc = begin(meta_first(m), local, &db, err);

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
    sqlite3_stmt *s;
    int rc = begin(meta_first(m), local, &db, err);

    if (rc != 0) {
        return rc;
    }
    s = meta_db_stmt(db, STMT_BUCKET_GET);
    bind_text(s, 1, bucket, strlen(bucket));
    if (meta_read_step(db, s, &rc, err) == 1) {
        copy_column(s, 1, account + prefix, sizeof account - prefix);
    } else if (rc == 0) {
        rc = err_set(err, ERR_NO_BUCKET, "%s", err_text(ERR_NO_BUCKET));
    }
    meta_db_done(db, STMT_BUCKET_GET);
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
        rc = begin(one, local, &db, err);
        if (rc == 0) {
            rc = meta_share_on(db, &name, &out[i], err);
            meta_read_end(one, db);
        }
    }
    return rc;
}
