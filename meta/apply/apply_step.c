#include "meta/apply/apply_step.h"

#include <string.h>

#include "base/err.h"
#include "meta/command/partition.h"
#include "meta/tables/replication/apply_lock_setter.h"

uint64_t step_entry(const struct step *s)
{
    return partition_unmark(s->id) / META_IDS_PER_ENTRY;
}

struct query step_query(struct step *s, struct sql sql)
{
    return sql_open(s->db, s->err, sql);
}

int step_run(struct step *s, struct sql sql)
{
    return sql_run(s->db, s->err, sql);
}

int step_run_list(struct step *s, const struct sql *list)
{
    int rc = 0;

    for (; list->statement != NULL && rc == 0; list++) {
        rc = step_run(s, *list);
    }
    return rc;
}

int step_number(struct step *s, uint64_t *out, struct sql sql)
{
    return sql_number(s->db, s->err, out, sql);
}

int step_has(struct step *s, bool *found, struct sql sql)
{
    return sql_has(s->db, s->err, found, sql);
}

int step_refuse(struct step *s, int status, enum command_refusal why)
{
    s->status = status;
    s->refusal = why;
    return 0;
}

/* ---- names ---- */

int step_bucket(struct step *s, const struct command_bytes *name, uint64_t *id)
{
    struct apply_bucket *b = &s->a->bucket;
    bool found = b->len > 0 && b->len == name->len &&
                 memcmp(b->name, name->p, name->len) == 0;

    if (!found) {
        struct query q = lookup_bucket(s->db, s->err, name->p, name->len);
        int rc = QUERY_ROW(q, &found, TO(b->id), TO(b->flags), TO(b->due),
                           TO(b->shared));

        b->len = 0;
        if (rc != 0) {
            return rc;
        }
        if (found && s->c->type == COMMAND_OBJECT_PUT &&
            name->len <= sizeof b->name) {
            memcpy(b->name, name->p, name->len);
            b->len = name->len;
        }
    }
    if (!found) {
        s->status = ERR_NO_BUCKET;
        return 0;
    }
    *id = b->id;
    s->bucket_flags = b->flags;
    s->bucket_due = b->due;
    s->bucket_shared = b->shared;
    s->bucket_name = *name;
    if ((b->flags & BUCKET_CLOSED) != 0) {
        s->status = ERR_BUSY;
    }
    return 0;
}

static void read_version(sqlite3_stmt *q, struct version_row *v)
{
    v->etag_len = (size_t)sqlite3_column_bytes(q, VERSION_COLUMN_ETAG);
    if (v->etag_len > sizeof v->etag) {
        v->etag_len = sizeof v->etag;
    }
    if (v->etag_len > 0) {
        memcpy(v->etag, sqlite3_column_text(q, VERSION_COLUMN_ETAG),
               v->etag_len);
    }
    v->body = column_u64(q, VERSION_COLUMN_BODY);
    v->size_bytes = column_u64(q, VERSION_COLUMN_SIZE);
    v->modified_ms = column_u64(q, VERSION_COLUMN_MODIFIED);
    v->seq = column_u64(q, VERSION_COLUMN_SEQ);
    v->flags = column_u64(q, VERSION_COLUMN_FLAGS);
    v->lock = (uint8_t)sqlite3_column_int(q, VERSION_COLUMN_LOCK);
    v->retain_ms = column_u64(q, VERSION_COLUMN_RETAIN);
    v->name = version_name_in_row(v->flags, v->seq,
                                  column_u64(q, VERSION_COLUMN_NAME));
    v->id_len = (size_t)sqlite3_column_bytes(q, VERSION_COLUMN_ID);
    if (v->id_len > sizeof v->id) {
        v->id_len = sizeof v->id;
    }
    if (v->id_len > 0) {
        memcpy(v->id, sqlite3_column_text(q, VERSION_COLUMN_ID), v->id_len);
    }
}

int step_version_row(struct step *s, enum version_lookup which, uint64_t bucket,
                     const struct command_bytes *key, uint64_t value,
                     struct version_row *v)
{
    struct query q =
        lookup_version(s->db, s->err, which, bucket, key->p, key->len, value);

    v->in_history = which != LOOKUP_CURRENT;
    v->there = query_next(&q);
    if (v->there) {
        read_version(q.row, v);
    }
    return query_close(&q);
}

struct query step_version_again(struct step *s, uint64_t bucket,
                                const struct command_bytes *key,
                                const struct version_row *v)
{
    return lookup_version(s->db, s->err,
                          v->in_history ? LOOKUP_NUMBER : LOOKUP_CURRENT,
                          bucket, key->p, key->len, v->seq);
}

int step_version(struct step *s, uint64_t bucket,
                 const struct command_bytes *key, struct version_row *v)
{
    int rc = step_version_row(s, LOOKUP_CURRENT, bucket, key, 0, v);

    return rc == 0 ? policy_see(s, bucket, key, v) : rc;
}

static bool etag_holds(const struct command_bytes *want,
                       const struct version_row *v)
{
    if (want->len == 1 && want->p[0] == '*') {
        return true;
    }
    return bytes_same(*want, bytes_at(v->etag, v->etag_len));
}

int step_judge(const struct command_bytes *if_match,
               const struct command_bytes *if_none_match,
               const struct version_row *v)
{
    if (if_match->p != NULL) {
        if (!v->there) {
            return ERR_NO_KEY;
        }
        if (!etag_holds(if_match, v)) {
            return ERR_PRECONDITION;
        }
    }
    if (if_none_match->p != NULL && v->there && etag_holds(if_none_match, v)) {
        return ERR_PRECONDITION;
    }
    return 0;
}

int step_place(struct step *s, const struct command_bytes *attrs,
               const struct command_condition *condition, uint64_t *bucket,
               struct version_row *old)
{
    int rc = step_bucket(s, &s->c->bucket, bucket);

    if (rc != 0 || s->status != 0) {
        return rc;
    }
    rc = step_version(s, *bucket, &s->c->key, old);
    if (rc == 0) {
        rc = replica_place(s, *bucket, &s->c->key, old, 0);
    }
    if (rc == 0 && s->status == 0) {
        s->status =
            step_judge(&condition->if_match, &condition->if_none_match, old);
    }
    if (rc == 0 && s->status == 0) {
        rc = version_judge_put(s, attrs, *bucket, old);
    }
    return rc;
}

#define VERSION_VALUES \
    "?1, ?2, ?3, ?4, ?5, ?6, ?7, ?8, ?9, ?10, ?11, ?12, ?13, ?14)"
#define SQL_INSERT_VERSION(late, ...)                                         \
    ((late) ? SQL("INSERT INTO history (" VERSION_COLUMNS                     \
                  ") VALUES (" VERSION_VALUES,                                \
                  __VA_ARGS__)                                                \
            : SQL("INSERT OR REPLACE INTO version (version, " VERSION_COLUMNS \
                  ") VALUES (0, " VERSION_VALUES,                             \
                  __VA_ARGS__))

/* Inserts the command's version at s->place. */
static int insert_version(struct step *s, const struct command_bytes *etag,
                          uint64_t bucket, uint64_t size_bytes, uint64_t body,
                          const struct command_bytes *attrs)
{
    const struct command *c = s->c;
    bool hold = s->made.given ? s->made.hold : c->more.hold;
    const void *tags = s->made.tags != NULL ? s->made.tags : c->more.tags.p;
    size_t tags_len =
        s->made.tags != NULL ? s->made.tags_len : c->more.tags.len;
    uint8_t lock;
    uint64_t retain_ms, governed_ms, flags, name;
    int rc = version_retention(s, bucket, &lock, &retain_ms, &governed_ms);

    if (rc != 0) {
        return rc;
    }
    flags = replica_flags(s) | (hold ? VERSION_HELD | VERSION_HOLD_SAID : 0) |
            governed_ms << VERSION_GOVERNED_SHIFT;
    name = replica_stored_name(s);
    rc = lock_setter_note_default(s, bucket, lock, retain_ms, &flags);
    if (rc != 0) {
        return rc;
    }
    rc = step_run(
        s, SQL_INSERT_VERSION(
               s->place.late, U64(bucket), BLOB(c->key), U64(s->place.number),
               U64(size_bytes), TEXT(*etag), U64(s->place.modified_ms),
               U64(body), BLOB(*attrs), U64(flags), U64(lock), U64(retain_ms),
               BLOB_OF(tags, tags_len), U64(name), TEXT(s->version_id)));
    return rc == 0 ? replica_note_made(s, bucket, &c->key, size_bytes) : rc;
}

int step_version_put(struct step *s, const struct command_bytes *etag,
                     uint64_t bucket, const struct version_row *old,
                     uint64_t size_bytes, uint64_t body,
                     const struct command_bytes *attrs)
{
    const struct command *c = s->c;
    bool late = s->place.late, kept;
    int rc = version_make_room(s, bucket, &c->key, old, &kept);

    if (rc == 0) {
        rc = insert_version(s, etag, bucket, size_bytes, body, attrs);
    }
    if (rc != 0) {
        return rc;
    }
    s->body = body;
    if ((s->bucket_flags & (BUCKET_VERSIONED | BUCKET_SUSPENDED)) != 0) {
        s->version = s->place.name;
    }
    rc = usage_note(s, bucket, &c->key, late ? USAGE_OLDER : USAGE_CURRENT, 1,
                    size_bytes);
    if (rc == 0) {
        rc = due_note(s, bucket, &c->key, true);
    }
    if (rc == 0) {
        rc = event_note(s, bucket, event_of_put(c), &c->key, s->version,
                        size_bytes, etag);
    }
    if (rc != 0) {
        return rc;
    }
    if (old->there && !kept) {
        rc = usage_note(s, bucket, &c->key, USAGE_CURRENT, -1, old->size_bytes);
        return rc == 0 ? apply_body_release(s, old->body) : rc;
    }
    s->a->state.objects += !late;
    return 0;
}
