#include "meta/apply/apply_step.h"

#include <string.h>

#include "base/err.h"
#include "meta/command/partition.h"

uint64_t step_entry(const struct step *s)
{
    return partition_unmark(s->id) / META_IDS_PER_ENTRY;
}

int step_run(struct step *s, enum meta_statement name, sqlite3_stmt *stmt)
{
    int rc = sqlite3_step(stmt);

    if (rc != SQLITE_DONE && rc != SQLITE_ROW) {
        return meta_db_error(s->db, command_name((int)s->c->type), s->err);
    }
    meta_db_done(s->db, name);
    return 0;
}

int step_find(struct step *s, sqlite3_stmt *stmt, bool *found)
{
    int rc = sqlite3_step(stmt);

    *found = rc == SQLITE_ROW;
    if (rc != SQLITE_DONE && rc != SQLITE_ROW) {
        return meta_db_error(s->db, command_name((int)s->c->type), s->err);
    }
    return 0;
}

bool column_is(sqlite3_stmt *q, int at, const struct command_bytes *b)
{
    const void *p = sqlite3_column_blob(q, at);

    return (size_t)sqlite3_column_bytes(q, at) == b->len &&
           (b->len == 0 || memcmp(p, b->p, b->len) == 0);
}

int step_has(struct step *s, enum meta_statement name,
             const struct command_bytes *text, bool *found)
{
    sqlite3_stmt *q = meta_db_stmt(s->db, name);
    int rc;

    bind_text(q, 1, text->p, text->len);
    rc = step_find(s, q, found);
    meta_db_done(s->db, name);
    return rc;
}

/* ---- names ---- */

static int read_bucket(struct step *s, const struct command_bytes *name,
                       struct apply_bucket *b, bool *found)
{
    sqlite3_stmt *q = meta_db_stmt(s->db, STMT_BUCKET_ID);
    int rc;

    bind_text(q, 1, name->p, name->len);
    rc = step_find(s, q, found);
    if (rc == 0 && *found) {
        b->id = column_u64(q, 0);
        b->flags = column_u64(q, 1);
        b->due = column_u64(q, 2);
        b->shared = column_u64(q, 3);
    }
    meta_db_done(s->db, STMT_BUCKET_ID);
    return rc;
}

int step_bucket(struct step *s, const struct command_bytes *name, uint64_t *id)
{
    struct apply_bucket *b = &s->a->bucket;
    bool found = b->len > 0 && b->len == name->len &&
                 memcmp(b->name, name->p, name->len) == 0;

    if (!found) {
        int rc = read_bucket(s, name, b, &found);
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

void step_version_row(sqlite3_stmt *q, struct version_row *v)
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

int step_version(struct step *s, uint64_t bucket,
                 const struct command_bytes *key, struct version_row *v)
{
    sqlite3_stmt *q = meta_db_stmt(s->db, STMT_VERSION_GET);
    int rc;

    bind_u64(q, 1, bucket);
    bind_bytes(q, 2, key->p, key->len);
    v->in_history = false;
    rc = step_find(s, q, &v->there);
    if (rc != 0) {
        return rc;
    }
    if (v->there) {
        step_version_row(q, v);
    }
    meta_db_done(s->db, STMT_VERSION_GET);
    return policy_see(s, bucket, key, v);
}

static bool etag_holds(const struct command_bytes *want,
                       const struct version_row *v)
{
    if (want->len == 1 && want->p[0] == '*') {
        return true;
    }
    return want->len == v->etag_len &&
           memcmp(want->p, v->etag, v->etag_len) == 0;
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

int step_place(struct step *s, uint64_t *bucket, struct version_row *old)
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
        s->status = step_judge(&s->c->if_match, &s->c->if_none_match, old);
    }
    if (rc == 0 && s->status == 0) {
        rc = version_judge_put(s, *bucket, old);
    }
    return rc;
}

/* Inserts the command's version at s->place. */
static int insert_version(struct step *s, uint64_t bucket, uint64_t size_bytes,
                          uint64_t body, const struct command_bytes *attrs)
{
    const struct command *c = s->c;
    enum meta_statement name =
        s->place.late ? STMT_HISTORY_INSERT : STMT_VERSION_PUT;
    bool hold = s->made.given ? s->made.hold : c->hold;
    const void *tags = s->made.tags != NULL ? s->made.tags : c->tags.p;
    size_t tags_len = s->made.tags != NULL ? s->made.tags_len : c->tags.len;
    sqlite3_stmt *q;
    uint8_t lock;
    uint64_t retain_ms, governed_ms;
    int rc = version_retention(s, bucket, &lock, &retain_ms, &governed_ms);

    if (rc != 0) {
        return rc;
    }
    q = meta_db_stmt(s->db, name);
    bind_u64(q, 1, bucket);
    bind_bytes(q, 2, c->key.p, c->key.len);
    bind_u64(q, 3, s->place.number);
    bind_u64(q, 4, size_bytes);
    bind_text(q, 5, c->etag.p, c->etag.len);
    bind_u64(q, 6, s->place.modified_ms);
    bind_u64(q, 7, body);
    bind_bytes(q, 8, attrs->p, attrs->len);
    bind_u64(q, 9,
             replica_flags(s) | (hold ? VERSION_HELD | VERSION_HOLD_SAID : 0) |
                 governed_ms << VERSION_GOVERNED_SHIFT);
    bind_u64(q, 10, lock);
    bind_u64(q, 11, retain_ms);
    bind_bytes(q, 12, tags, tags_len);
    replica_bind_name(s, q, 13);
    rc = step_run(s, name, q);
    return rc == 0 ? replica_note_made(s, bucket, &c->key, size_bytes) : rc;
}

int step_version_put(struct step *s, uint64_t bucket,
                     const struct version_row *old, uint64_t size_bytes,
                     uint64_t body, const struct command_bytes *attrs)
{
    const struct command *c = s->c;
    bool late = s->place.late, kept;
    int rc = version_make_room(s, bucket, &c->key, old, &kept);

    if (rc == 0) {
        rc = insert_version(s, bucket, size_bytes, body, attrs);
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
                        size_bytes, &c->etag);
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
