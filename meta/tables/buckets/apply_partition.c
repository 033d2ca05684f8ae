/* Buckets of a catalogue in partitions (docs/internals/ARCHITECTURE.md): their
 * shadows in other partitions than the first, and in the first the ticket of
 * who deletes one.
 *
 * Both stand in bucket_config as kind 0, which no bucket is told: the ticket
 * with its bucket, and with bucket 0 the revision that the shadows are of. In
 * the first partition bucket 0 has for each other one, as kind, up to which
 * number its audit log was taken over.
 */
#include <string.h>

#include "base/err.h"
#include "base/wire.h"
#include "meta/tables/moves/apply_move.h"

#define KIND 0u

static int number_get(struct step *s, uint64_t bucket, unsigned kind,
                      uint64_t *out)
{
    struct query q = lookup_config(s->db, s->err, bucket, kind);

    *out = query_next(&q) && sqlite3_column_bytes(q.row, 0) == sizeof *out
               ? load_u64(sqlite3_column_blob(q.row, 0))
               : 0;
    return query_close(&q);
}

static int number_set(struct step *s, uint64_t bucket, unsigned kind,
                      uint64_t number)
{
    uint8_t value[sizeof number];

    store_u64(value, number);
    return version_config_put(s, bucket, (enum meta_config_kind)kind, value,
                              sizeof value);
}

int bucket_insert(struct step *s, struct command_bytes owner,
                  uint64_t created_ms, uint64_t flags)
{
    s->a->state.buckets++;
    return step_run(
        s, SQL("INSERT INTO bucket (id, name, owner, created, flags)"
               " VALUES (?1, ?2, ?3, ?4, ?5)",
               U64(s->id), TEXT(s->c->bucket), TEXT(owner), U64(created_ms),
               U64(flags)));
}

int bucket_set_flags(struct step *s, uint64_t id, uint64_t flags)
{
    return step_run(s, SQL("UPDATE bucket SET flags = ?2 WHERE id = ?1",
                           U64(id), U64(flags)));
}

struct query bucket_configs_of_kind(struct step *s, unsigned kind)
{
    return step_query(
        s, SQL("SELECT value FROM bucket_config WHERE kind = ?1", U64(kind)));
}

int bucket_has_any(struct step *s, uint64_t id, bool *has)
{
    return step_has(s, has,
                    SQL("SELECT 1 FROM version WHERE bucket = ?1"
                        " UNION ALL SELECT 1 FROM history WHERE bucket = ?1"
                        " UNION ALL SELECT 1 FROM upload WHERE bucket = ?1",
                        U64(id)));
}

int bucket_remove(struct step *s, uint64_t id)
{
    int rc = step_run(
        s, SQL("DELETE FROM bucket_config WHERE bucket = ?1", U64(id)));

    if (rc == 0) {
        rc = due_forget(s, id);
    }
    if (rc == 0) {
        rc = step_run(s, SQL("DELETE FROM walk WHERE bucket = ?1", U64(id)));
    }
    if (rc == 0) {
        rc = link_remove(s, id);
    }
    if (rc == 0) {
        rc = usage_remove(s, id);
    }
    if (rc == 0) {
        rc = move_forget(s, id);
    }
    if (rc != 0) {
        return rc;
    }
    s->a->state.buckets--;
    return step_run(s, SQL("DELETE FROM bucket WHERE id = ?1", U64(id)));
}

/* ---- in the first partition ---- */

int bucket_judge_ticket(struct step *s, uint64_t id)
{
    uint64_t ticket;
    int rc = number_get(s, id, KIND, &ticket);

    if (rc == 0 && ticket != s->c->more.ticket) {
        s->status = ERR_BUSY;
    }
    return rc;
}

int apply_bucket_close(struct step *s, const struct command_bucket_close *c)
{
    uint64_t id, ticket = 0;
    int rc = step_bucket(s, &c->bucket, &id);

    if (rc == 0 && s->status == 0) {
        rc = number_get(s, id, KIND, &ticket);
    }
    if (rc != 0 || s->status != 0) {
        return rc;
    }
    if (c->ticket != 0) {
        return ticket == c->ticket
                   ? version_config_put(s, id, (enum meta_config_kind)KIND,
                                        NULL, 0)
                   : 0;
    }
    if (ticket != 0) {
        s->status = ERR_BUSY;
        return 0;
    }
    s->a->access_changes++; /* meta_settle_buckets is to look */
    s->body = s->id;
    return number_set(s, id, KIND, s->id);
}

int audit_judge_origin(struct step *s)
{
    uint64_t taken;
    int rc;

    if (s->c->more.origin.partition == 0) {
        return 0;
    }
    rc = number_get(s, 0, (unsigned)s->c->more.origin.partition, &taken);
    if (rc == 0 && taken != s->c->more.origin.after) {
        s->status = ERR_PRECONDITION;
        return 0;
    }
    return rc == 0 ? number_set(s, 0, (unsigned)s->c->more.origin.partition,
                                s->c->more.origin.upto)
                   : rc;
}

/* ---- in the others ---- */

static int shadow_config(struct step *s, uint64_t id,
                         enum meta_config_kind kind,
                         const struct command_bytes *value)
{
    return version_config_put(s, id, kind, value->p, value->len);
}

/* The allowance of an account goes by the owner. */
static int shadow_owner(struct step *s, uint64_t id)
{
    int rc = usage_write(s->a, s->err);

    if (rc != 0) {
        return rc;
    }
    return step_run(s, SQL("UPDATE bucket SET owner = ?2 WHERE id = ?1",
                           U64(id), TEXT(s->c->more.owner)));
}

static int shadow_put(struct step *s, const struct command_bucket_shadow *c,
                      uint64_t id, bool there, uint64_t flags)
{
    int rc;

    if (there) {
        rc = bucket_set_flags(s, id, flags);
    } else {
        id = s->id;
        /* shadow_owner follows. */
        rc = bucket_insert(s, (struct command_bytes){NULL, 0}, 0, flags);
    }
    if (rc == 0) {
        rc = link_flags(s, id, flags);
    }
    if (rc == 0 && s->c->more.owner.p != NULL) {
        rc = shadow_owner(s, id);
    }
    if (rc != 0) {
        return rc;
    }
    rc = shadow_config(s, id, META_CONFIG_OBJECT_LOCK,
                       &(struct command_bytes){
                           c->lock, c->lock != NULL ? META_LOCK_CONFIG : 0});
    if (rc == 0) {
        rc = shadow_config(s, id, META_CONFIG_STORE_POLICY, &s->c->more.policy);
    }
    return rc == 0 ? shadow_config(s, id, META_CONFIG_NOTIFICATION,
                                   &s->c->more.rules)
                   : rc;
}

int apply_bucket_shadow(struct step *s, const struct command_bucket_shadow *c)
{
    uint64_t flags = c->flags & ~(uint64_t)BUCKET_CLOSED;
    uint64_t id = 0, revision = 0;
    bool there, has = false;
    int rc = step_bucket(s, &c->bucket, &id);

    there = s->status != ERR_NO_BUCKET; /* a closed one is */
    s->status = 0;
    if (rc == 0) {
        rc = number_get(s, 0, KIND, &revision);
    }
    if (rc == 0 && there) {
        rc = bucket_has_any(s, id, &has);
    }
    if (rc != 0) {
        return rc;
    }
    if (c->revision < revision) {
        s->status = ERR_PRECONDITION;
    } else if (c->state == META_SHADOW_GONE && has) {
        s->status = ERR_BUCKET_NOT_EMPTY;
    }
    if (s->status != 0) {
        return 0;
    }
    rc = number_set(s, 0, KIND, c->revision);
    if (rc != 0 || (c->state == META_SHADOW_GONE && !there)) {
        return rc;
    }
    if (c->state == META_SHADOW_GONE) {
        return bucket_remove(s, id);
    }
    if (c->state == META_SHADOW_CLOSED) {
        s->body = has;
        flags |= has ? 0 : BUCKET_CLOSED;
        /* It may be opened for a new bucket of the name, that has no rules. */
        rc = has || s->bucket_due == META_DUE_NONE ? 0 : due_forget(s, id);
    }
    if (rc != 0) {
        return rc;
    }
    return shadow_put(s, c, id, there, flags);
}
