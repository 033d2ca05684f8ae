#include "meta/tables/registry/apply_registry.h"

#include <string.h>

#include "base/err.h"

int registry_read(struct step *s, struct registry *r)
{
    struct query q = step_query(
        s, SQL("SELECT id, revision, next_server, next_drive, next_zone"
               " FROM cluster"));

    r->there = query_next(&q);
    if (r->there && sqlite3_column_bytes(q.row, 0) != META_CLUSTER_ID) {
        q.status = err_set(s->err, ERR_CORRUPT, "cluster: its id is damaged");
    } else if (r->there) {
        READ_ROW(q.row, TO(r->id), TO(r->revision), TO(r->next_server),
                 TO(r->next_drive), TO(r->next_zone));
    }
    return query_close(&q);
}

int registry_open(struct step *s, struct registry *r)
{
    int rc = registry_read(s, r);

    if (rc == 0 && !r->there) {
        step_refuse(s, ERR_PRECONDITION, COMMAND_REFUSED_NO_CLUSTER);
    }
    return rc;
}

int registry_write(struct step *s, const struct registry *r)
{
    return step_run(s, SQL("UPDATE cluster SET revision = ?1, next_server = ?2,"
                           " next_drive = ?3, next_zone = ?4",
                           U64(r->revision + 1), U64(r->next_server),
                           U64(r->next_drive), U64(r->next_zone)));
}

int registry_drives_of(struct step *s, uint64_t server, uint64_t *count)
{
    return step_number(
        s, count,
        SQL("SELECT count(*) FROM drive WHERE server = ?1 AND state <> 2",
            U64(server)));
}

int registry_server(struct step *s, uint32_t server, struct server_row *v)
{
    struct query q = step_query(
        s, SQL("SELECT state, roles FROM server WHERE id = ?1", U64(server)));

    v->id = server;
    v->there = query_next(&q);
    if (v->there) {
        READ_ROW(q.row, TO(v->state), TO(v->roles));
    } else {
        step_refuse(s, ERR_NOT_FOUND, COMMAND_REFUSED_SERVER_UNKNOWN);
    }
    return query_close(&q);
}

int registry_server_open(struct step *s, uint32_t server, struct registry *r,
                         struct server_row *v)
{
    int rc = registry_open(s, r);

    if (rc == 0 && s->status == 0) {
        rc = registry_server(s, server, v);
    }
    if (rc == 0 && s->status == 0 && v->state == META_SERVER_REMOVED) {
        step_refuse(s, ERR_PRECONDITION, COMMAND_REFUSED_SERVER_REMOVED);
    }
    return rc;
}

int registry_judge_drives(struct step *s, const struct registry *r,
                          uint64_t more)
{
    uint64_t living;
    int rc = step_number(s, &living,
                         SQL("SELECT count(*) FROM drive WHERE state <> 2"));

    if (rc == 0 && (living + more > META_DRIVES_MAX ||
                    r->next_drive + more > META_DRIVE_ID_MAX + 1)) {
        step_refuse(s, ERR_LIMIT, COMMAND_REFUSED_DRIVES_MAX);
    }
    return rc;
}

int registry_drive_insert(struct step *s, struct registry *r, uint64_t server,
                          uint32_t weight, const uint8_t *uuid)
{
    return step_run(s, SQL("INSERT INTO drive VALUES (?1, ?2, ?3, 0, ?4, ?5)",
                           U64(r->next_drive++), U64(server), U64(weight),
                           BLOB_OF(uuid, META_DRIVE_UUID), U64(s->c->time_ms)));
}
