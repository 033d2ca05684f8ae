#include "meta/tables/registry/meta_cluster.h"

#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "meta/meta_core.h"
#include "meta/read/meta_internal.h"

/* ---- columns ---- */

#define SERVERS                                                           \
    "SELECT s.id, s.name, address, endpoint, z.name, zone, roles, state," \
    " joined, fingerprint, format, generation FROM server s JOIN zone z"  \
    " ON z.id = s.zone LEFT JOIN server_key k ON k.server = s.id"

static void read_server(sqlite3_stmt *s, void *row)
{
    struct meta_server *v = row;

    READ_ROW(s, TO(v->id), TO(v->name), TO(v->address), TO(v->endpoint),
             TO(v->zone), TO(v->zone_id), TO(v->roles), TO(v->state),
             TO(v->joined_ms), TO(v->fingerprint), TO(v->format),
             TO(v->key_generation));
}

#define DRIVES                                                            \
    "SELECT d.id, d.server, d.weight, d.state, d.uuid, d.added, s.state," \
    " s.zone FROM drive d JOIN server s ON s.id = d.server ORDER BY d.id"

static void read_drive(sqlite3_stmt *s, void *row)
{
    struct meta_drive *d = row;

    READ_ROW(s, TO(d->id), TO(d->server), TO(d->weight), TO(d->state),
             TO(d->uuid), TO(d->added_ms), TO(d->server_state), TO(d->zone_id));
}

static void read_token(sqlite3_stmt *s, void *row)
{
    struct meta_token *t = row;

    READ_ROW(s, TO(t->hash), TO(t->created_ms), TO(t->expires_ms), TO(t->uses),
             TO(t->note));
}

/* ---- on a connection ---- */

static int cluster_on(struct meta_db *db, struct meta_cluster *out,
                      struct err *err)
{
    struct query q =
        sql_open(db, err, SQL("SELECT id, created, revision FROM cluster"));

    if (query_expect(&q, ERR_NOT_FOUND,
                     "this server has not created or joined a cluster yet")) {
        memset(out, 0, sizeof *out);
        READ_ROW(q.row, TO(out->id), TO(out->created_ms), TO(out->revision));
    }
    return query_close(&q);
}

static int layout_on(struct meta_db *db, struct meta_registry *r,
                     struct err *err)
{
    struct query q = lookup_layout(db, err);

    if (query_next(&q)) {
        r->epoch = (uint32_t)column_u64(q.row, 0);
        column_append(q.row, 1, &r->layout);
    }
    return query_close(&q);
}

static int get_registry(struct meta *m, bool local, struct meta_registry *out,
                        struct err *err)
{
    struct meta_registry r = {.epoch = 0};
    struct meta_db *db = NULL;
    int rc = meta_read_begin_as(m, local, &db, err);

    rc = rc == 0 ? cluster_on(db, &r.cluster, err) : rc;
    if (rc == 0) {
        rc = QUERY_ROWS(sql_open(db, err, SQL(SERVERS " ORDER BY s.id")),
                        read_server, NULL, &r.servers, &r.server_count);
    }
    if (rc == 0) {
        rc = QUERY_ROWS(sql_open(db, err, SQL(DRIVES)), read_drive, NULL,
                        &r.drives, &r.drive_count);
    }
    if (rc == 0) {
        rc = layout_on(db, &r, err);
    }
    meta_read_end(m, db);
    if (rc != 0) {
        meta_registry_free(&r);
        return rc;
    }
    *out = r;
    return 0;
}

/* ---- reads ---- */

int meta_server_get(struct meta *m, uint32_t id, struct meta_server *out,
                    struct err *err)
{
    struct query q =
        meta_query(m, err, SQL(SERVERS " WHERE s.id = ?1", U64(id)));

    if (query_expect(&q, ERR_NOT_FOUND, "there is no server %u", id)) {
        memset(out, 0, sizeof *out);
        read_server(q.row, out);
    }
    return query_close(&q);
}

int meta_servers(struct meta *m, struct meta_server **out, size_t *count,
                 struct err *err)
{
    struct query q = meta_query(m, err, SQL(SERVERS " ORDER BY s.id"));

    return QUERY_ROWS(q, read_server, NULL, out, count);
}

int meta_drives(struct meta *m, struct meta_drive **out, size_t *count,
                struct err *err)
{
    struct query q = meta_query(m, err, SQL(DRIVES));

    return QUERY_ROWS(q, read_drive, NULL, out, count);
}

int meta_token_list(struct meta *m, struct meta_token **out, size_t *count,
                    struct err *err)
{
    struct query q =
        meta_query(m, err,
                   SQL("SELECT hash, created, expires, uses, note FROM token"
                       " ORDER BY created, hash"));

    return QUERY_ROWS(q, read_token, NULL, out, count);
}

int meta_registry_get(struct meta *m, struct meta_registry *out,
                      struct err *err)
{
    return get_registry(m, !READ_LOCAL, out, err);
}

int meta_registry_local(struct meta *m, struct meta_registry *out,
                        struct err *err)
{
    return get_registry(m, READ_LOCAL, out, err);
}

int meta_layout_local(struct meta *m, uint32_t *epoch, struct buf *out,
                      struct err *err)
{
    struct meta_registry r = {.epoch = 0};
    struct meta_db *db;
    int rc = meta_readers_take(meta_readers_of(m), &db, err);

    if (rc == 0) {
        rc = layout_on(db, &r, err);
        meta_read_end(m, db);
    }
    if (rc == 0 && r.epoch == 0) {
        rc = err_set(err, ERR_NOT_FOUND, "there is no data layout yet");
    }
    if (rc == 0) {
        *epoch = r.epoch;
        buf_append(out, r.layout.data, r.layout.len);
    }
    meta_registry_free(&r);
    return rc;
}

void meta_registry_free(struct meta_registry *r)
{
    free(r->servers);
    free(r->drives);
    buf_free(&r->layout);
    memset(r, 0, sizeof *r);
}

const struct meta_server *meta_registry_server(const struct meta_registry *r,
                                               uint32_t id)
{
    for (size_t i = 0; i < r->server_count; i++) {
        if (r->servers[i].id == id) {
            return &r->servers[i];
        }
    }
    return NULL;
}

const struct meta_drive *meta_registry_drive(const struct meta_registry *r,
                                             uint32_t id)
{
    for (size_t i = 0; i < r->drive_count; i++) {
        if (r->drives[i].id == id) {
            return &r->drives[i];
        }
    }
    return NULL;
}

void meta_on_layout(struct meta *m, void (*fn)(void *arg), void *arg)
{
    struct meta *first = meta_first(m);

    meta_watch_set(first, &first->on_layout, fn, arg);
}
