#include "meta/tables/devices/meta_device.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/mem.h"
#include "meta/meta_core.h"
#include "meta/read/meta_internal.h"

#define DEVICES                                                          \
    "SELECT d.name, d.number, d.state, d.created, d.enrolled, d.policy," \
    " d.settings, d.expires, d.fingerprint, f.floor, r.seen, r.report"   \
    " FROM device d LEFT JOIN device_floor f USING (number)"             \
    " LEFT JOIN device_report r USING (number)"

/* Reads the columns of DEVICES. */
static void device_row(sqlite3_stmt *s, void *row)
{
    struct meta_device *d = row;

    *d = (struct meta_device){.number = 0};
    READ_ROW(s, TO(d->name), TO(d->number), TO(d->state), TO(d->created_ms),
             TO(d->enrolled_ms), TO_SIZED(d->policy, d->policy_len),
             TO_SIZED(d->settings, d->settings_len), TO(d->code_expires_ms),
             TO(d->fingerprint), TO(d->floor), TO(d->seen_ms),
             TO_UNLESS_NULL(d->report));
}

void meta_device_free(struct meta_device *d)
{
    free(d->policy);
    free(d->settings);
    free(d->report);
    *d = (struct meta_device){.policy = NULL};
}

/* The one row of a bound statement. */
static int read_device(struct query q, struct meta_device *out)
{
    if (query_expect(&q, ERR_NOT_FOUND, "there is no such device")) {
        device_row(q.row, out);
    }
    return query_close(&q);
}

int meta_device_get(struct meta *m, const char *name, struct meta_device *out,
                    struct err *err)
{
    return read_device(
        meta_query(m, err, SQL(DEVICES " WHERE d.name = ?1", STRING(name))),
        out);
}

int meta_device_local(struct meta *m, uint64_t number, struct meta_device *out,
                      struct err *err)
{
    struct query q = meta_query_as(
        m, READ_LOCAL, err,
        SQL(DEVICES " WHERE d.number = ?1 AND d.number <> 0", U64(number)));

    return read_device(q, out);
}

int meta_device_by_key(struct meta *m,
                       const uint8_t fingerprint[META_FINGERPRINT],
                       struct meta_device *out, struct err *err)
{
    struct query q = meta_query(
        m, err,
        SQL(DEVICES " WHERE fingerprint = ?1 AND fingerprint IS NOT NULL",
            BLOB_OF(fingerprint, META_FINGERPRINT)));

    return read_device(q, out);
}

int meta_device_code(struct meta *m, const uint8_t code_hash[META_CODE_HASH],
                     uint64_t *expires_ms, struct err *err)
{
    struct query q = meta_query(
        m, err,
        SQL("SELECT expires FROM device WHERE code = ?1 AND code IS NOT NULL",
            BLOB_OF(code_hash, META_CODE_HASH)));

    if (query_expect(&q, ERR_NOT_FOUND, "there is no such enrolment code")) {
        *expires_ms = column_u64(q.row, 0);
    }
    return query_close(&q);
}

int meta_device_by_code(struct meta *m, const uint8_t code_hash[META_CODE_HASH],
                        struct meta_device *out, struct err *err)
{
    struct query q =
        meta_query(m, err,
                   SQL(DEVICES " WHERE code = ?1 AND code IS NOT NULL",
                       BLOB_OF(code_hash, META_CODE_HASH)));

    return read_device(q, out);
}

int meta_device_other_has(struct meta *m, const char *name, const char *text,
                          bool *found, struct err *err)
{
    struct query q = meta_query(
        m, err,
        SQL("SELECT 1 FROM device WHERE name <> ?1 AND instr(policy, ?2)",
            TEXT(bytes_of(name)), BLOB(bytes_of(text))));

    return query_has(q, found);
}

/* Folders that are named after their devices and have one parent cannot
 * overlap, so the query passes over those whose IAM resource begins with ?5. */
/* clang-format off */
#define SETTING(field)                                                        \
    "iif(json_valid(said), json_extract(said, '$." field "'), NULL)"
#define SHARING(among)                                                        \
    "WITH living AS (SELECT name, CAST(settings AS TEXT) AS said"             \
    " FROM " among " name <> ?1 AND (state <> ?4 OR code NOT NULL)"           \
    " AND (?5 = '' OR NOT instr(policy, ?5 || name || '/*\"')))"              \
    " SELECT name FROM living WHERE " SETTING("bucket") " = ?2 AND"           \
    " (instr(" SETTING("prefix") ", ?3) = 1"                                  \
    " OR instr(?3, " SETTING("prefix") ") = 1) LIMIT 1"
#define CHANGED                                                               \
    "device WHERE name IN (SELECT name FROM device INDEXED BY device_by_code" \
    " WHERE code IS NOT NULL UNION ALL SELECT name FROM device"               \
    " INDEXED BY device_by_number WHERE number <> 0 AND number > ?6) AND"
/* clang-format on */

int meta_device_sharing(struct meta *m, const struct meta_device_place *p,
                        char out[META_DEVICE_MAX + 1], struct err *err)
{
    char *beside = p->parent != nullptr
                       ? mem_printf(":::%s/%s", p->bucket, p->parent)
                       : mem_strdup("");
    struct query q =
        p->after == 0
            ? meta_query(m, err,
                         SQL(SHARING("device WHERE"), STRING(p->name),
                             STRING(p->bucket), STRING(p->prefix),
                             U64(META_DEVICE_REVOKED), STRING(beside)))
            : meta_query(
                  m, err,
                  SQL(SHARING(CHANGED), STRING(p->name), STRING(p->bucket),
                      STRING(p->prefix), U64(META_DEVICE_REVOKED),
                      STRING(beside), U64(p->after)));
    bool found = query_next(&q);
    int rc;

    if (found) {
        snprintf(out, META_DEVICE_MAX + 1, "%s",
                 (const char *)sqlite3_column_text(q.row, 0));
    }
    rc = query_close(&q);
    free(beside);
    if (rc == 0 && !found) {
        return err_set(err, ERR_NOT_FOUND, "no device shares the prefix");
    }
    return rc;
}

int meta_device_last_number(struct meta *m, uint64_t *out, struct err *err)
{
    struct query q = meta_query(
        m, err,
        SQL("SELECT ifnull(max(number), 0) FROM device WHERE number <> 0"));

    return QUERY_ROW(q, NULL, TO(*out));
}

static void device_drop(void *row)
{
    meta_device_free(row);
}

#define SAID(field) \
    "iif(json_valid(said), json_extract(said, '$." field "'), 0)"
/* Unlike sum(), this does not fail if a device reports a huge number. */
#define SUM_SAID(field) "total(" SAID(field) ")"
/* clang-format off */
#define FLEET                                                                 \
    "WITH enrolled AS (SELECT seen, CAST(report AS TEXT) AS said"             \
    " FROM device LEFT JOIN device_report USING (number) WHERE state = 1)"    \
    " SELECT count(*), ifnull(sum(ifnull(seen, 0) < ?1), 0), "                \
    SUM_SAID("backlog_objects") ", " SUM_SAID("backlog_bytes") ","            \
    SUM_SAID("shed") ", " SUM_SAID("rejected") ", "                           \
    SUM_SAID("damaged") " FROM enrolled"
/* clang-format on */

int meta_fleet_local(struct meta *m, uint64_t since_ms, struct meta_fleet *out,
                     struct err *err)
{
    struct query q =
        meta_query_as(m, READ_LOCAL, err, SQL(FLEET, U64(since_ms)));

    return QUERY_ROW(q, NULL, TO(out->devices), TO(out->silent),
                     TO(out->backlog_objects), TO(out->backlog_bytes),
                     TO(out->shed_objects), TO(out->rejected_objects),
                     TO(out->damaged_objects));
}

/* Releases @db. */
static int list_devices(struct meta *m, bool local, const char *after,
                        size_t max, struct meta_device **out, size_t *count,
                        struct err *err)
{
    struct query q =
        meta_query_as(m, local, err,
                      SQL(DEVICES " WHERE d.name > ?1 ORDER BY d.name LIMIT ?2",
                          STRING(after), U64(max)));

    return QUERY_ROWS(q, device_row, device_drop, out, count);
}

int meta_devices(struct meta *m, const char *after, size_t max,
                 struct meta_device **out, size_t *count, struct err *err)
{
    return list_devices(m, false, after, max, out, count, err);
}

int meta_devices_local(struct meta *m, const char *after, size_t max,
                       struct meta_device **out, size_t *count, struct err *err)
{
    return list_devices(m, READ_LOCAL, after, max, out, count, err);
}

/* ---- groups ---- */

#define GROUPS "SELECT name, defaults, policy, expires, uses FROM device_group"

static void group_row(sqlite3_stmt *s, void *row)
{
    struct meta_device_group *g = row;

    *g = (struct meta_device_group){.policy = NULL};
    READ_ROW(s, TO(g->name), TO(g->defaults), TO(g->policy),
             TO(g->code_expires_ms), TO(g->code_uses));
}

void meta_device_group_free(struct meta_device_group *g)
{
    free(g->defaults);
    free(g->policy);
    *g = (struct meta_device_group){.policy = NULL};
}

static void group_drop(void *row)
{
    meta_device_group_free(row);
}

static int read_group(struct query q, struct meta_device_group *out)
{
    if (query_expect(&q, ERR_NOT_FOUND, "there is no such group")) {
        group_row(q.row, out);
    }
    return query_close(&q);
}

int meta_device_group_get(struct meta *m, const char *name,
                          struct meta_device_group *out, struct err *err)
{
    return read_group(
        meta_query(m, err, SQL(GROUPS " WHERE name = ?1", STRING(name))), out);
}

int meta_device_group_local(struct meta *m, const char *name,
                            struct meta_device_group *out, struct err *err)
{
    struct query q = meta_query_as(
        m, READ_LOCAL, err, SQL(GROUPS " WHERE name = ?1", STRING(name)));

    return read_group(q, out);
}

int meta_device_group_by_code(struct meta *m,
                              const uint8_t code_hash[META_CODE_HASH],
                              struct meta_device_group *out, struct err *err)
{
    struct query q = meta_query(
        m, err,
        SQL(GROUPS " WHERE code = ?1", BLOB_OF(code_hash, META_CODE_HASH)));

    return read_group(q, out);
}

int meta_device_groups(struct meta *m, struct meta_device_group **out,
                       size_t *count, struct err *err)
{
    struct query q = meta_query(m, err, SQL(GROUPS " ORDER BY name"));

    return QUERY_ROWS(q, group_row, group_drop, out, count);
}

int meta_device_groups_local(struct meta *m, struct meta_device_group **out,
                             size_t *count, struct err *err)
{
    struct query q =
        meta_query_as(m, READ_LOCAL, err, SQL(GROUPS " ORDER BY name"));

    return QUERY_ROWS(q, group_row, group_drop, out, count);
}

/* ---- deliveries ---- */

/* 0: none is known, or it has ended. */
static uint64_t floor_on(struct meta_db *db, uint64_t number, int *rc,
                         struct err *err)
{
    uint64_t floor;

    *rc = sql_number(
        db, err, &floor,
        SQL("SELECT floor FROM device_floor WHERE number = ?1", U64(number)));
    return floor == META_FLOOR_ENDED ? 0 : floor;
}

uint64_t meta_device_floor(struct meta *m, uint64_t number, uint64_t told)
{
    unsigned count = meta_partitions(m);

    for (unsigned i = 0; i < count && count > 1; i++) {
        struct meta *one = meta_partition(m, i);
        struct meta_db *db;
        int rc = meta_readers_take(meta_readers_of(one), &db, NULL);
        if (rc == 0) {
            uint64_t floor = floor_on(db, number, &rc, NULL);
            told = floor > told ? floor : told;
            meta_read_end(one, db);
        }
    }
    return told;
}

static int check_mark(struct meta_db *db, const struct command_more *delivery,
                      struct err *err)
{
    struct query q =
        sql_open(db, err,
                 SQL("SELECT mark FROM delivered_mark WHERE device = ?1"
                     " AND sequence = ?2",
                     U64(delivery->device), U64(delivery->sequence)));

    if (query_next(&q) && column_u64(q.row, 0) != delivery->mark) {
        q.status =
            err_set(err, ERR_MISMATCH,
                    "the device has already delivered a different object with "
                    "this sequence number");
    }
    return query_close(&q);
}

int meta_delivered(struct meta *m, const char *bucket, const char *key,
                   const struct command_more *delivery, bool *yes,
                   struct err *err)
{
    struct meta *one = meta_at_key(m, bucket, key);
    struct meta_db *db;
    uint64_t floor;
    int rc = meta_read_begin(one, &db, err);

    if (rc != 0) {
        return rc;
    }
    floor = floor_on(db, delivery->device, &rc, err);
    *yes = delivery->sequence < floor || delivery->sequence < delivery->floor;
    if (rc == 0 && !*yes) {
        rc = sql_has(
            db, err, yes,
            SQL("SELECT 1 FROM delivered WHERE device = ?1 AND sequence = ?2",
                U64(delivery->device), U64(delivery->sequence)));
    }
    if (rc == 0 && *yes && delivery->mark != 0) {
        rc = check_mark(db, delivery, err);
        *yes = rc == 0;
    }
    meta_read_end(one, db);
    return rc;
}

bool meta_device_history_is_kept(const struct meta_bucket *b)
{
    const struct meta_config *c = &b->config[META_CONFIG_VERSIONING];

    return c->len > 0 && c->value[0] == META_VERSIONING_ENABLED;
}
