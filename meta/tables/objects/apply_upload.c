#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "meta/apply/apply_step.h"

/* ---- uploads ---- */

/* What was said when the upload was created is of the object. */
static void take_made(struct step *s, sqlite3_stmt *q)
{
    s->made.given = true;
    s->made.hold = (column_u64(q, 3) & VERSION_HELD) != 0;
    s->made.lock = (uint8_t)sqlite3_column_int(q, 4);
    s->made.retain_ms = column_u64(q, 5);
    s->made.tags_len = (size_t)sqlite3_column_bytes(q, 6);
    if (s->made.tags_len > 0) {
        s->made.tags = mem_dup(sqlite3_column_blob(q, 6), s->made.tags_len);
    }
}

/* The upload, or status ERR_NO_UPLOAD; with @named also when the command's
 * bucket or key are not the upload's. */
static int upload_find(struct step *s, const uint8_t *upload, bool named,
                       struct upload_row *u)
{
    uint64_t bucket = 0;
    struct query q;

    if (named) {
        int rc = step_bucket(s, &s->c->bucket, &bucket);
        if (rc != 0 || s->status != 0) {
            return rc;
        }
    }
    q = step_query(s, SQL("SELECT bucket, key, body, flags, lock, retain, tags"
                          " FROM upload WHERE id = ?1",
                          BLOB_OF(upload, META_UPLOAD_ID)));
    if (query_next(&q) && (!named || (column_u64(q.row, 0) == bucket &&
                                      column_is(q.row, 1, &s->c->key)))) {
        u->bucket = column_u64(q.row, 0);
        u->body = column_u64(q.row, 2);
        u->key_len = (size_t)sqlite3_column_bytes(q.row, 1);
        CHECK(u->key_len > 0 && u->key_len <= sizeof u->key);
        memcpy(u->key, sqlite3_column_blob(q.row, 1), u->key_len);
        if (s->c->type == COMMAND_UPLOAD_COMPLETE) {
            take_made(s, q.row);
        }
    } else {
        s->status = ERR_NO_UPLOAD;
    }
    return query_close(&q);
}

/* Sums the sizes of the parts with numbers @first to @last. */
static int parts_bytes(struct step *s, const struct upload_row *u,
                       uint32_t first, uint32_t last, uint64_t *out)
{
    return step_number(
        s, out,
        SQL(PARTS_BYTES " WHERE body = ?1 AND number BETWEEN ?2 AND ?3",
            U64(u->body), U64(first), U64(last)));
}

int upload_usage(struct step *s, uint64_t out[META_QUOTAS])
{
    struct upload_row u;
    int rc = upload_find(s, s->c->more.upload, true, &u);

    out[META_COUNT_OBJECTS] = 1;
    return rc == 0 && s->status == 0
               ? parts_bytes(s, &u, 1, META_PARTS_MAX, &out[META_COUNT_BYTES])
               : rc;
}

/* Call it while the upload still has all its parts: they stop counting. */
static int upload_remove(struct step *s, const uint8_t *upload,
                         const struct upload_row *u)
{
    uint64_t bytes;
    int rc = parts_bytes(s, u, 1, META_PARTS_MAX, &bytes);

    if (rc == 0) {
        rc = usage_note(s, u->bucket, &s->c->key, USAGE_UPLOAD, -1, bytes);
    }
    if (rc != 0) {
        return rc;
    }
    s->a->state.uploads--;
    return step_run(s, SQL("DELETE FROM upload WHERE id = ?1",
                           BLOB_OF(upload, META_UPLOAD_ID)));
}

int apply_upload_create(struct step *s, const struct command_upload_create *c)
{
    static const uint64_t adds[META_QUOTAS] = {0, 1}, frees[META_QUOTAS];
    uint64_t bucket;
    struct upload_row u;
    int rc = step_bucket(s, &c->bucket, &bucket);

    if (rc != 0 || s->status != 0) {
        return rc;
    }
    rc = upload_find(s, c->upload, false, &u);
    if (rc != 0) {
        return rc;
    }
    if (s->status == 0) {
        /* Ids are random: this is the same proposal made twice. */
        s->status = ERR_EXISTS;
        return 0;
    }
    s->status = 0;
    if ((s->c->more.lock != META_LOCK_NONE || s->c->more.hold) &&
        (s->bucket_flags & BUCKET_LOCKED) == 0) {
        s->status = ERR_NO_LOCK;
        return 0;
    }
    rc = policy_judge_name(s, bucket, &c->key);
    if (rc == 0 && s->status == 0) {
        rc = limit_judge(s, bucket, adds, frees);
    }
    if (rc != 0 || s->status != 0) {
        return rc;
    }
    s->a->state.uploads++;
    rc = step_run(
        s, SQL("INSERT INTO upload (id, bucket, key, created, body, attrs,"
               " flags, lock, retain, tags) VALUES (?1, ?2, ?3, ?4, ?5, ?6,"
               " ?7, ?8, ?9, ?10)",
               BLOB_OF(c->upload, META_UPLOAD_ID), U64(bucket), BLOB(c->key),
               U64(c->time_ms), U64(s->id), BLOB(c->attrs),
               U64(s->c->more.hold ? VERSION_HELD : 0), U64(s->c->more.lock),
               U64(s->c->more.retain_ms), BLOB(s->c->more.tags)));
    return rc == 0 ? usage_note(s, bucket, &c->key, USAGE_UPLOAD, 1, 0) : rc;
}

/* Remove a part if it is there. */
static int part_release(struct step *s, uint64_t body, uint32_t number)
{
    struct query q = step_query(
        s, SQL("SELECT kind, content FROM part WHERE body = ?1 AND number = ?2",
               U64(body), U64(number)));
    bool found = query_next(&q);

    if (found && column_u64(q.row, 0) == COMMAND_MANIFEST) {
        struct command_bytes content = column_bytes(q.row, 1);
        q.status = apply_part_manifest_release(s, content.p, content.len);
    }
    if (query_close(&q) != 0 || !found) {
        return q.status;
    }
    return step_run(s, SQL("DELETE FROM part WHERE body = ?1 AND number = ?2",
                           U64(body), U64(number)));
}

/* Counts the command's part in the place of the one with its number, or sets
 * status ERR_QUOTA. No later check may refuse the command. */
static int count_part(struct step *s, const struct command_part_put *c,
                      const struct upload_row *u)
{
    const struct command_bytes key = {u->key, u->key_len};
    const uint64_t adds[META_QUOTAS] = {c->content.size_bytes, 0};
    uint64_t frees[META_QUOTAS] = {0};
    int rc = parts_bytes(s, u, c->number, c->number, &frees[0]);

    if (rc == 0) {
        rc = limit_judge(s, u->bucket, adds, frees);
    }
    return rc == 0 && s->status == 0
               ? usage_note(s, u->bucket, &key, USAGE_PART, 1,
                            adds[0] - frees[0])
               : rc;
}

int apply_part_put(struct step *s, const struct command_part_put *c)
{
    struct upload_row u;
    int rc = upload_find(s, c->upload, false, &u);

    if (rc == 0 && s->status == 0) {
        s->bucket_flags = BUCKET_RULED; /* not read: it may be */
        rc = policy_judge_content(s, &c->content, u.bucket);
    }
    if (rc == 0 && s->status == 0) {
        rc = apply_content_check(s, &c->content);
    }
    if (rc == 0 && s->status == 0) {
        rc = count_part(s, c, &u);
    }
    if (rc != 0 || s->status != 0) {
        return rc;
    }
    rc = apply_content_keep(s, &c->content);
    if (rc == 0) {
        rc = part_release(s, u.body, c->number);
    }
    if (rc != 0) {
        return rc;
    }
    return step_run(
        s, SQL("INSERT INTO part VALUES (?1, ?2, 0, ?3, ?4, ?5, ?6, ?7, ?8)",
               U64(u.body), U64(c->number), U64(c->content.size_bytes),
               TEXT(c->etag), U64(c->time_ms),
               NULL_UNLESS(c->check.p != NULL, TEXT(c->check)),
               U64(c->content.kind), BLOB(c->content.bytes)));
}

/* Reads the size of the part that @item lists. Status ERR_BAD_PART if it is
 * missing or has another ETag. */
static int part_size(struct step *s, uint64_t body,
                     const struct command_part *item, uint64_t *size)
{
    struct query q = step_query(
        s, SQL("SELECT size, etag FROM part WHERE body = ?1 AND number = ?2",
               U64(body), U64(item->number)));

    *size = 0;
    if (query_next(&q) && column_is(q.row, 1, &item->etag)) {
        *size = column_u64(q.row, 0);
    } else {
        s->status = ERR_BAD_PART;
    }
    return query_close(&q);
}

/* Are the listed parts there as listed? Sums their sizes. */
static int parts_check(struct step *s, const struct command_upload_complete *c,
                       uint64_t body, uint64_t *size_bytes)
{
    uint32_t last = 0;
    bool small = false;
    struct command_list rest = c->parts;
    struct command_part item;

    *size_bytes = 0;
    if (c->parts.count == 0) {
        s->status = ERR_BAD_PART;
    }
    while (s->status == 0 && COMMAND_NEXT(&rest, &item)) {
        if (item.number <= last) {
            s->status = ERR_PART_ORDER;
        }
        last = item.number;
    }
    rest = c->parts;
    for (uint32_t i = 0; i < c->parts.count && s->status == 0; i++) {
        uint64_t size;
        int rc;
        COMMAND_NEXT(&rest, &item);
        rc = part_size(s, body, &item, &size);
        if (rc != 0 || s->status != 0) {
            return rc;
        }
        if (*size_bytes + size > (uint64_t)INT64_MAX) {
            s->status = ERR_LIMIT;
        }
        *size_bytes += size;
        small = small || (i + 1 < c->parts.count && size < c->part_min);
    }
    if (s->status == 0 && small) {
        s->status = ERR_PART_TOO_SMALL;
    }
    return 0;
}

/* Release the parts with numbers above @number; only what is there is
 * visited. */
static int parts_drop_after(struct step *s, uint64_t body, uint32_t number)
{
    for (;;) {
        struct query q = lookup_parts(s->db, s->err, body, number, 1);
        bool found = query_next(&q);
        int rc;

        number = found ? (uint32_t)column_u64(q.row, 2) : 0;
        rc = query_close(&q);
        if (!found || (rc = part_release(s, body, number)) != 0) {
            return rc;
        }
    }
}

/* Number the listed parts 1, 2, ... and give each its offset; drop the rest.
 * Numbers only go down and are walked upwards, so that none is taken. */
static int parts_place(struct step *s, const struct command_upload_complete *c,
                       uint64_t body)
{
    uint32_t seen = 0; /* the highest number dealt with */
    uint64_t offset = 0;
    struct command_list rest = c->parts;

    for (uint32_t i = 0; i < c->parts.count; i++) {
        struct command_part item;
        uint64_t size;
        int rc = 0;
        COMMAND_NEXT(&rest, &item);
        for (uint32_t n = seen + 1; n < item.number && rc == 0; n++) {
            rc = part_release(s, body, n);
        }
        if (rc != 0) {
            return rc;
        }
        seen = item.number;
        rc = part_size(s, body, &item, &size);
        if (rc != 0) {
            return rc;
        }
        CHECK(s->status == 0); /* parts_check saw it in this transaction */
        rc = step_run(
            s, SQL("UPDATE part SET number = ?3, offset = ?4 WHERE body = ?1"
                   " AND number = ?2",
                   U64(body), U64(item.number), U64(i + 1), U64(offset)));
        if (rc != 0) {
            return rc;
        }
        offset += size;
    }
    return parts_drop_after(s, body, seen);
}

int upload_judge_parts(struct step *s, const struct command_upload_complete *c,
                       struct upload_row *u, uint64_t *size_bytes)
{
    int rc = upload_find(s, c->upload, true, u);

    return rc == 0 && s->status == 0 ? parts_check(s, c, u->body, size_bytes)
                                     : rc;
}

int upload_make_body(struct step *s, const struct command_upload_complete *c,
                     const struct upload_row *u)
{
    static const struct command_bytes none = {0};
    int rc = upload_remove(s, c->upload, u);

    if (rc == 0) {
        rc = parts_place(s, c, u->body);
    }
    return rc == 0 ? apply_body_insert(s, u->body, APPLY_BODY_PARTS,
                                       c->parts.count, &none)
                   : rc;
}

int apply_upload_complete(struct step *s,
                          const struct command_upload_complete *c)
{
    struct upload_row u;
    struct version_row old;
    uint64_t bucket, size_bytes;
    int rc = upload_judge_parts(s, c, &u, &size_bytes);

    if (rc == 0 && s->status == 0) {
        rc = step_place(s, &c->attrs, &c->condition, &bucket, &old);
    }
    if (rc != 0 || s->status != 0) {
        return rc;
    }
    rc = upload_make_body(s, c, &u);
    if (rc == 0) {
        rc = step_version_put(s, &c->etag, bucket, &old, size_bytes, u.body,
                              &c->attrs);
    }
    return rc;
}

int apply_upload_abort(struct step *s, const struct command_upload_abort *c)
{
    struct upload_row u;
    int rc = upload_find(s, c->upload, true, &u);

    if (rc != 0 || s->status != 0) {
        return rc;
    }
    rc = upload_remove(s, c->upload, &u);
    return rc == 0 ? apply_parts_release(s, u.body) : rc;
}
