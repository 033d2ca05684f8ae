#include "meta/read/meta_device.h"

#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/mem.h"
#include "meta/format.h"
#include "meta/meta_core.h"
#include "meta/read/meta_internal.h"

static char *text_of(sqlite3_stmt *s, int at, size_t *len)
{
    *len = (size_t)sqlite3_column_bytes(s, at);
    return meta_column_text(s, at);
}

/* Columns as DEVICE_SELECT has them. */
static void device_row(sqlite3_stmt *s, void *row)
{
    struct meta_device *d = row;
    size_t name_len = (size_t)sqlite3_column_bytes(s, 0);

    *d = (struct meta_device){
        .number = column_u64(s, 1),
        .state = (enum meta_device_state)column_u64(s, 2),
        .created_ms = column_u64(s, 3),
        .enrolled_ms = column_u64(s, 4),
        .code_expires_ms = column_u64(s, 7),
        .floor = column_u64(s, 9),
        .seen_ms = column_u64(s, 10),
    };
    name_len = name_len < META_DEVICE_MAX ? name_len : META_DEVICE_MAX;
    memcpy(d->name, sqlite3_column_text(s, 0), name_len);
    d->policy = text_of(s, 5, &d->policy_len);
    d->settings = text_of(s, 6, &d->settings_len);
    if (sqlite3_column_bytes(s, 8) == META_FINGERPRINT) {
        memcpy(d->fingerprint, sqlite3_column_blob(s, 8), META_FINGERPRINT);
    }
    if (sqlite3_column_type(s, 11) != SQLITE_NULL) {
        d->report = text_of(s, 11, &d->report_len);
    }
}

void meta_device_free(struct meta_device *d)
{
    free(d->policy);
    free(d->settings);
    free(d->report);
    *d = (struct meta_device){.policy = NULL};
}

/* The one row of a bound statement. */
static int only_row(struct meta_db *db, enum meta_statement name,
                    sqlite3_stmt *s, struct meta_device *out, struct err *err)
{
    int rc = 0;
    int step = meta_read_step(db, s, &rc, err);

    if (step == 1) {
        device_row(s, out);
    } else if (step == 0) {
        rc = err_set(err, ERR_NOT_FOUND, "there is no such device");
    }
    meta_db_done(db, name);
    return rc;
}

int meta_device_get(struct meta *m, const char *name, struct meta_device *out,
                    struct err *err)
{
    struct meta_db *db;
    sqlite3_stmt *s;
    int rc = meta_read_begin(m, &db, err);

    if (rc == 0) {
        s = meta_db_stmt(db, STMT_DEVICE_GET);
        bind_text(s, 1, name, strlen(name));
        rc = only_row(db, STMT_DEVICE_GET, s, out, err);
        meta_read_end(m, db);
    }
    return rc;
}

int meta_device_local(struct meta *m, uint64_t number, struct meta_device *out,
                      struct err *err)
{
    struct meta_db *db;
    sqlite3_stmt *s;
    int rc = meta_readers_take(meta_readers_of(m), &db, err);

    if (rc == 0) {
        s = meta_db_stmt(db, STMT_DEVICE_BY_NUMBER);
        bind_u64(s, 1, number);
        rc = only_row(db, STMT_DEVICE_BY_NUMBER, s, out, err);
        meta_read_end(m, db);
    }
    return rc;
}

int meta_device_by_key(struct meta *m,
                       const uint8_t fingerprint[META_FINGERPRINT],
                       struct meta_device *out, struct err *err)
{
    struct meta_db *db;
    sqlite3_stmt *s, *row;
    int rc = meta_read_begin(m, &db, err);

    if (rc != 0) {
        return rc;
    }
    s = meta_db_stmt(db, STMT_DEVICE_BY_KEY);
    bind_bytes(s, 1, fingerprint, META_FINGERPRINT);
    if (meta_read_step(db, s, &rc, err) == 1) {
        row = meta_db_stmt(db, STMT_DEVICE_GET);
        bind_text(row, 1, sqlite3_column_text(s, 0),
                  (size_t)sqlite3_column_bytes(s, 0));
        rc = only_row(db, STMT_DEVICE_GET, row, out, err);
    } else if (rc == 0) {
        rc = err_set(err, ERR_NOT_FOUND, "there is no such device");
    }
    meta_db_done(db, STMT_DEVICE_BY_KEY);
    meta_read_end(m, db);
    return rc;
}

int meta_device_code(struct meta *m, const uint8_t code_hash[META_CODE_HASH],
                     uint64_t *expires_ms, struct err *err)
{
    struct meta_db *db;
    sqlite3_stmt *s;
    int rc = meta_read_begin(m, &db, err);

    if (rc != 0) {
        return rc;
    }
    s = meta_db_stmt(db, STMT_DEVICE_BY_CODE);
    bind_bytes(s, 1, code_hash, META_CODE_HASH);
    if (meta_read_step(db, s, &rc, err) == 1) {
        *expires_ms = column_u64(s, 2);
    } else if (rc == 0) {
        rc = err_set(err, ERR_NOT_FOUND, "there is no such enrolment code");
    }
    meta_db_done(db, STMT_DEVICE_BY_CODE);
    meta_read_end(m, db);
    return rc;
}

static void device_drop(void *row)
{
    meta_device_free(row);
}

int meta_fleet_local(struct meta *m, uint64_t since_ms, struct meta_fleet *out,
                     struct err *err)
{
    struct meta_db *db;
    sqlite3_stmt *s;
    int rc = meta_readers_take(meta_readers_of(m), &db, err);

    if (rc != 0) {
        return rc;
    }
    s = meta_db_stmt(db, STMT_FLEET);
    bind_u64(s, 1, since_ms);
    if (meta_read_step(db, s, &rc, err) == 1) {
        *out = (struct meta_fleet){.devices = column_u64(s, 0),
                                   .silent = column_u64(s, 1),
                                   .backlog_objects = column_u64(s, 2),
                                   .backlog_bytes = column_u64(s, 3),
                                   .shed_objects = column_u64(s, 4),
                                   .rejected_objects = column_u64(s, 5),
                                   .damaged_objects = column_u64(s, 6)};
    }
    meta_db_done(db, STMT_FLEET);
    meta_read_end(m, db);
    return rc;
}

/* Releases @db. */
static int list_devices(struct meta *m, struct meta_db *db, const char *after,
                        size_t max, struct meta_device **out, size_t *count,
                        struct err *err)
{
    sqlite3_stmt *s = meta_db_stmt(db, STMT_DEVICE_LIST);
    void *rows;
    int rc;

    bind_text(s, 1, after, strlen(after));
    bind_u64(s, 2, max);
    rc = meta_read_rows(db, STMT_DEVICE_LIST, s, sizeof **out, device_row,
                        device_drop, &rows, count, err);
    meta_read_end(m, db);
    if (rc == 0) {
        *out = rows;
    }
    return rc;
}

int meta_devices(struct meta *m, const char *after, size_t max,
                 struct meta_device **out, size_t *count, struct err *err)
{
    struct meta_db *db;
    int rc = meta_read_begin(m, &db, err);

    return rc == 0 ? list_devices(m, db, after, max, out, count, err) : rc;
}

int meta_devices_local(struct meta *m, const char *after, size_t max,
                       struct meta_device **out, size_t *count, struct err *err)
{
    struct meta_db *db;
    int rc = meta_readers_take(meta_readers_of(m), &db, err);

    return rc == 0 ? list_devices(m, db, after, max, out, count, err) : rc;
}

/* ---- groups ---- */

bool meta_knows_fleets(const struct meta *m)
{
    return meta_format(m) >= format_of_command(COMMAND_DEVICE_JOIN);
}

bool meta_knows_updates(const struct meta *m)
{
    return meta_format(m) >= format_of_command(COMMAND_DEVICE_GROUP_IF);
}

static void group_row(sqlite3_stmt *s, void *row)
{
    struct meta_device_group *g = row;
    size_t name_len = (size_t)sqlite3_column_bytes(s, 0);

    *g = (struct meta_device_group){.defaults = meta_column_text(s, 1),
                                    .policy = meta_column_text(s, 2),
                                    .code_expires_ms = column_u64(s, 3),
                                    .code_uses = column_u64(s, 4)};
    memcpy(g->name, sqlite3_column_text(s, 0),
           name_len < META_DEVICE_MAX ? name_len : META_DEVICE_MAX);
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

/* Finds a group by @name, or by @code_hash if @name is NULL. */
static int find_group(struct meta *m, const char *name,
                      const uint8_t *code_hash, struct meta_device_group *out,
                      struct err *err)
{
    enum meta_statement which =
        name != NULL ? STMT_DEVICE_GROUP_GET : STMT_DEVICE_GROUP_BY_CODE;
    struct meta_db *db;
    sqlite3_stmt *s;
    int rc = meta_read_begin(m, &db, err);

    if (rc != 0) {
        return rc;
    }
    s = meta_db_stmt(db, which);
    if (name != NULL) {
        bind_text(s, 1, name, strlen(name));
    } else {
        bind_bytes(s, 1, code_hash, META_CODE_HASH);
    }
    if (meta_read_step(db, s, &rc, err) == 1) {
        group_row(s, out);
    } else if (rc == 0) {
        rc = err_set(err, ERR_NOT_FOUND, "there is no such group");
    }
    meta_db_done(db, which);
    meta_read_end(m, db);
    return rc;
}

int meta_device_group_get(struct meta *m, const char *name,
                          struct meta_device_group *out, struct err *err)
{
    return find_group(m, name, NULL, out, err);
}

int meta_device_group_by_code(struct meta *m,
                              const uint8_t code_hash[META_CODE_HASH],
                              struct meta_device_group *out, struct err *err)
{
    return find_group(m, NULL, code_hash, out, err);
}

int meta_device_groups(struct meta *m, struct meta_device_group **out,
                       size_t *count, struct err *err)
{
    struct meta_db *db;
    void *rows;
    int rc = meta_read_begin(m, &db, err);

    if (rc != 0) {
        return rc;
    }
    rc = meta_read_rows(db, STMT_DEVICE_GROUP_LIST,
                        meta_db_stmt(db, STMT_DEVICE_GROUP_LIST), sizeof **out,
                        group_row, group_drop, &rows, count, err);
    meta_read_end(m, db);
    if (rc == 0) {
        *out = rows;
    }
    return rc;
}

/* ---- deliveries ---- */

/* 0: none is known, or it has ended. */
static uint64_t floor_on(struct meta_db *db, uint64_t number, int *rc,
                         struct err *err)
{
    sqlite3_stmt *s = meta_db_stmt(db, STMT_FLOOR_GET);
    uint64_t floor = 0;

    bind_u64(s, 1, number);
    if (meta_read_step(db, s, rc, err) == 1) {
        floor = column_u64(s, 0);
    }
    meta_db_done(db, STMT_FLOOR_GET);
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
    sqlite3_stmt *s = meta_db_stmt(db, STMT_MARK_GET);
    int rc = 0;

    bind_u64(s, 1, delivery->device);
    bind_u64(s, 2, delivery->sequence);
    if (meta_read_step(db, s, &rc, err) == 1 &&
        column_u64(s, 0) != delivery->mark) {
        rc = err_set(err, ERR_MISMATCH,
                     "the device has already delivered a different object with "
                     "this sequence number");
    }
    meta_db_done(db, STMT_MARK_GET);
    return rc;
}

int meta_delivered(struct meta *m, const char *bucket, const char *key,
                   const struct command_more *delivery, bool *yes,
                   struct err *err)
{
    struct meta *one = meta_at_key(m, bucket, key);
    struct meta_db *db;
    sqlite3_stmt *s;
    uint64_t floor;
    int rc = meta_read_begin(one, &db, err);

    if (rc != 0) {
        return rc;
    }
    floor = floor_on(db, delivery->device, &rc, err);
    *yes = delivery->sequence < floor || delivery->sequence < delivery->floor;
    if (rc == 0 && !*yes) {
        s = meta_db_stmt(db, STMT_DELIVERED_GET);
        bind_u64(s, 1, delivery->device);
        bind_u64(s, 2, delivery->sequence);
        *yes = meta_read_step(db, s, &rc, err) == 1;
        meta_db_done(db, STMT_DELIVERED_GET);
    }
    if (rc == 0 && *yes && delivery->mark != 0) {
        rc = check_mark(db, delivery, err);
        *yes = rc == 0;
    }
    meta_read_end(one, db);
    return rc;
}
