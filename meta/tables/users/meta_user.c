#include "meta/tables/users/meta_user.h"

#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/mem.h"
#include "meta/meta_core.h"
#include "meta/read/meta_internal.h"
#include "meta/tables/users/span.h"

void meta_user_row(sqlite3_stmt *s, void *row)
{
    struct meta_user *u = row;

    *u = (struct meta_user){.created_ms = column_u64(s, 1)};
    column_text(s, 0, u->name, META_USER_MAX);
    u->policy_len = (size_t)sqlite3_column_bytes(s, 2);
    if (u->policy_len > 0) {
        u->policy = meta_column_text(s, 2);
    }
}

#define KEYS                                                 \
    "SELECT id, user, secret, created, terms, used, service" \
    " FROM access_key LEFT JOIN key_terms USING (id)"

static void key_row(sqlite3_stmt *s, void *row)
{
    struct meta_key *k = row;

    *k = (struct meta_key){.terms = NULL};
    READ_ROW(s, TO(k->access_key), TO(k->user), TO(k->stored_secret),
             TO(k->created_ms));
    if (sqlite3_column_bytes(s, 4) > 0) {
        k->terms = meta_column_text(s, 4);
    }
    k->used_ms = column_u64(s, 5);
    if (k->used_ms > 0) {
        column_text(s, 6, k->service, META_SERVICE_MAX);
    }
}

void meta_key_free(struct meta_key *k)
{
    free(k->terms);
    mem_wipe(k, sizeof *k);
}

static void key_drop(void *row)
{
    meta_key_free(row);
}

void meta_keys_free(struct meta_key *keys, size_t count)
{
    ROWS_FREE(keys, count, key_drop);
}

void meta_user_free(struct meta_user *u)
{
    free(u->policy);
    *u = (struct meta_user){.policy = NULL};
}

#define USER_NAMED(name) \
    SQL("SELECT name, created, policy FROM user WHERE name = ?1", STRING(name))
#define KEY_NAMED(id) SQL(KEYS " WHERE id = ?1", STRING(id))

static int read_user(struct query q, const char *name, struct meta_user *out)
{
    if (query_expect(&q, ERR_NOT_FOUND, "there is no user %s", name)) {
        meta_user_row(q.row, out);
    }
    return query_close(&q);
}

static int read_key(struct query q, struct meta_key *out)
{
    if (query_expect(&q, ERR_NOT_FOUND, "there is no such access key")) {
        key_row(q.row, out);
    }
    return query_close(&q);
}

int meta_user_get(struct meta *m, const char *name, struct meta_user *out,
                  struct err *err)
{
    return read_user(meta_query(m, err, USER_NAMED(name)), name, out);
}

/* The case of an account's name, which ends at the slash, does count. */
#define SPELLING(table)                                                    \
    "SELECT name FROM " table                                              \
    " WHERE name = ?1 COLLATE NOCASE"                                      \
    " AND substr(name, 1, instr(?1, '/')) = substr(?1, 1, instr(?1, '/'))" \
    " LIMIT 2"

int meta_user_spelling(struct meta *m, bool group, char name[META_USER_MAX + 1],
                       struct err *err)
{
    char found[META_USER_MAX + 1];
    struct query q =
        meta_query(m, err,
                   group ? SQL(SPELLING("user_group"), STRING(name))
                         : SQL(SPELLING("user"), STRING(name)));
    bool single = false;

    if (query_next(&q)) {
        column_text(q.row, 0, found, META_USER_MAX);
        single = !query_next(&q);
    }
    if (query_close(&q) == 0 && single) {
        strcpy(name, found);
    }
    return q.status;
}

void meta_user_drop(void *row)
{
    meta_user_free(row);
}

int meta_users_in(struct meta *m, struct meta_span span, struct meta_user **out,
                  size_t *count, struct err *err)
{
    struct query q = meta_query(
        m, err,
        SQL("SELECT name, created, policy FROM user WHERE" IN_SPAN("name"),
            SPAN_VALUES(span)));

    return QUERY_ROWS(q, meta_user_row, meta_user_drop, out, count);
}

int meta_users(struct meta *m, struct meta_user **out, size_t *count,
               struct err *err)
{
    return meta_users_in(m, (struct meta_span){"", "", 0}, out, count, err);
}

int meta_keys(struct meta *m, const char *user, struct meta_key **out,
              size_t *count, struct err *err)
{
    struct query q = meta_query(
        m, err, SQL(KEYS " WHERE user = ?1 ORDER BY id", STRING(user)));

    return QUERY_ROWS(q, key_row, key_drop, out, count);
}

int meta_key_get(struct meta *m, const char *access_key, struct meta_key *out,
                 struct err *err)
{
    return read_key(meta_query(m, err, KEY_NAMED(access_key)), out);
}

int meta_user_local(struct meta *m, const char *name, struct meta_user *out,
                    struct err *err)
{
    return read_user(meta_query_as(m, READ_LOCAL, err, USER_NAMED(name)), name,
                     out);
}

int meta_key_local(struct meta *m, const char *access_key, struct meta_key *key,
                   struct meta_user *user, struct err *err)
{
    struct meta_db *db;
    int rc = meta_readers_take(meta_readers_of(m), &db, err);

    if (rc == 0) {
        rc = read_key(sql_open(db, err, KEY_NAMED(access_key)), key);
        if (rc == 0 && strcmp(key->user, META_ROOT_USER) != 0) {
            rc = read_user(sql_open(db, err, USER_NAMED(key->user)), key->user,
                           user);
            if (rc != 0) {
                meta_key_free(key);
            }
        }
        meta_read_end(m, db);
    }
    return rc;
}

int meta_root_account_local(struct meta *m, char name[META_USER_MAX + 1],
                            struct err *err)
{
    struct query q =
        meta_query_as(m, READ_LOCAL, err,
                      SQL("SELECT name FROM account WHERE number = ?1",
                          U64(META_ACCOUNT_ROOT)));

    if (query_expect(&q, ERR_NOT_FOUND,
                     "the root user's account has no name yet")) {
        column_text(q.row, 0, name, META_USER_MAX);
    }
    return query_close(&q);
}

void meta_master_key_row(sqlite3_stmt *s, void *row)
{
    struct meta_master_key *k = row;
    size_t len = (size_t)sqlite3_column_bytes(s, 4);

    *k = (struct meta_master_key){.number = 0};
    READ_ROW(s, TO(k->name), TO(k->number), TO(k->created_ms), TO(k->disabled));
    k->wrapped_len =
        len < META_MASTER_WRAPPED_MAX ? len : META_MASTER_WRAPPED_MAX;
    if (k->wrapped_len > 0) {
        memcpy(k->wrapped, sqlite3_column_blob(s, 4), k->wrapped_len);
    }
}

int meta_master_keys(struct meta *m, bool local, struct meta_master_key **out,
                     size_t *count, struct err *err)
{
    struct query q =
        meta_query_as(m, local, err,
                      SQL("SELECT name, number, created, disabled, wrapped"
                          " FROM master_key ORDER BY name, number"));

    return QUERY_ROWS(q, meta_master_key_row, NULL, out, count);
}

int meta_root_key(struct meta *m, struct meta_root_key *out, struct err *err)
{
    struct query q = meta_query(
        m, err,
        SQL("SELECT mark, changed, entry FROM root_key WHERE length(mark) = ?1",
            U64(META_ROOT_MARK)));

    if (query_expect(&q, ERR_NOT_FOUND,
                     "no change of the root key has been recorded")) {
        READ_ROW(q.row, TO(out->mark), TO(out->changed_ms), TO(out->entry));
    }
    return query_close(&q);
}

uint64_t meta_access_revision(struct meta *m)
{
    return atomic_load(&meta_first(m)->access_revision);
}
