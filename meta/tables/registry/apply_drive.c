/* Drives, and layouts over them. */
#include "base/err.h"
#include "meta/tables/registry/apply_registry.h"

/* Is the drive there already? Then it must be this server's: the same asked
 * for twice. */
static int drive_again(struct step *s, const struct command_drive_add *c,
                       bool *again)
{
    struct query q =
        step_query(s, SQL("SELECT id, server, state FROM drive WHERE uuid = ?1",
                          BLOB_OF(c->drive.uuid, META_DRIVE_UUID)));

    *again = query_next(&q);
    if (*again) {
        s->body = column_u64(q.row, 0);
        if (column_u64(q.row, 1) != c->server ||
            column_u64(q.row, 2) == META_DRIVE_REMOVED) {
            step_refuse(s, ERR_EXISTS, COMMAND_REFUSED_DRIVE_TAKEN);
        }
    }
    return query_close(&q);
}

int apply_drive_add(struct step *s, const struct command_drive_add *c)
{
    struct registry r;
    struct server_row v;
    uint64_t drives = 0;
    bool again = false;
    int rc = registry_server_open(s, c->server, &r, &v);

    if (rc == 0 && s->status == 0) {
        rc = drive_again(s, c, &again);
    }
    if (rc != 0 || s->status != 0 || again) {
        return rc;
    }
    if ((v.roles & META_SERVER_NODE) == 0) {
        return step_refuse(s, ERR_PRECONDITION, COMMAND_REFUSED_NOT_A_NODE);
    }
    rc = registry_drives_of(s, v.id, &drives);
    if (rc == 0 && drives >= META_SERVER_DRIVES_MAX) {
        return step_refuse(s, ERR_LIMIT, COMMAND_REFUSED_DRIVES_MAX);
    }
    if (rc == 0) {
        rc = registry_judge_drives(s, &r, 1);
    }
    if (rc != 0 || s->status != 0) {
        return rc;
    }
    s->body = r.next_drive;
    rc = registry_drive_insert(s, &r, v.id, c->drive.weight, c->drive.uuid);
    return rc == 0 ? registry_write(s, &r) : rc;
}

/* The registry and the command's drive, or a status. */
static int drive_open(struct step *s, uint32_t drive, struct registry *r,
                      unsigned *state, uint64_t *weight)
{
    struct query q;
    int rc = registry_open(s, r);

    if (rc != 0 || s->status != 0) {
        return rc;
    }
    q = step_query(
        s, SQL("SELECT state, weight FROM drive WHERE id = ?1", U64(drive)));
    if (query_next(&q)) {
        READ_ROW(q.row, TO(*state), TO(*weight));
    } else {
        step_refuse(s, ERR_NOT_FOUND, COMMAND_REFUSED_DRIVE_UNKNOWN);
    }
    return query_close(&q);
}

int apply_drive_state(struct step *s, const struct command_drive_state *c)
{
    static const char *const names[] = {"up", "draining", "removed"};
    struct registry r;
    uint64_t weight, epoch = 0;
    unsigned state;
    int rc = drive_open(s, c->drive, &r, &state, &weight);

    audit_detail(s, "drive=%u state=%s", c->drive, names[c->state]);
    if (rc != 0 || s->status != 0 || state == c->state) {
        return rc;
    }
    if (state == META_DRIVE_REMOVED) {
        return step_refuse(s, ERR_PRECONDITION, COMMAND_REFUSED_DRIVE_REMOVED);
    }
    if (c->state == META_DRIVE_REMOVED && !c->force) {
        rc = apply_layout_epoch(s, &epoch);
        if (rc == 0 && epoch != c->epoch) {
            step_refuse(s, ERR_PRECONDITION, COMMAND_REFUSED_LAYOUT_CHANGED);
        }
    }
    if (rc != 0 || s->status != 0) {
        return rc;
    }
    rc = step_run(s, SQL("UPDATE drive SET state = ?2 WHERE id = ?1",
                         U64(c->drive), U64(c->state)));
    return rc == 0 ? registry_write(s, &r) : rc;
}

int apply_drive_weight(struct step *s, const struct command_drive_weight *c)
{
    struct registry r;
    uint64_t weight;
    unsigned state;
    int rc = drive_open(s, c->drive, &r, &state, &weight);

    if (rc == 0 && s->status == 0 && state == META_DRIVE_REMOVED) {
        step_refuse(s, ERR_PRECONDITION, COMMAND_REFUSED_DRIVE_REMOVED);
    }
    if (rc != 0 || s->status != 0 || weight == c->weight) {
        return rc;
    }
    rc = step_run(s, SQL("UPDATE drive SET weight = ?2 WHERE id = ?1",
                         U64(c->drive), U64(c->weight)));
    return rc == 0 ? registry_write(s, &r) : rc;
}

/* ---- the layout ---- */

int apply_layout_change(struct step *s, const struct command_layout_change *c)
{
    struct registry r;
    int rc = registry_open(s, &r);

    if (rc == 0 && s->status == 0 && r.revision != c->revision) {
        step_refuse(s, ERR_PRECONDITION, COMMAND_REFUSED_REGISTRY_CHANGED);
    }
    if (rc != 0 || s->status != 0) {
        return rc;
    }
    return apply_layout_set(s,
                            &(struct command_layout_set){c->epoch, c->layout});
}
