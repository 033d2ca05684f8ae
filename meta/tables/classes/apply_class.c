/* Storage classes, and the command that moves a version's bytes to one.
 *
 * Apply does not know what a class is. It stores the documents, and checks that
 * a version is still what the proposer read, and that neither a retention nor a
 * residency rule forbids its new place.
 */
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/mem.h"
#include "meta/tables/classes/apply_away.h"
#include "meta/tables/events/event.h"

/* ---- CLASS_PUT ---- */

static int judge_class(struct step *s, const struct command_class_put *c)
{
    bool known = true;
    uint64_t others = 0;
    int rc = step_number(
        s, &others,
        SQL("SELECT count(*) FROM class WHERE name <> ?1", TEXT(c->name)));

    if (rc == 0 && c->remote.len > 0) {
        rc = remote_exists(s, &c->remote, &known);
    }
    if (!known || others >= META_CLASSES_MAX) {
        s->status = known ? ERR_LIMIT : ERR_NOT_FOUND;
    }
    return rc;
}

int apply_class_put(struct step *s, const struct command_class_put *c)
{
    int rc = judge_class(s, c);

    if (rc != 0 || s->status != 0) {
        return rc;
    }
    return step_run(
        s, c->document.len > 0
               ? SQL("INSERT OR REPLACE INTO class VALUES (?1, ?2, ?3)",
                     TEXT(c->name), TEXT(c->remote), TEXT(c->document))
               : SQL("DELETE FROM class WHERE name = ?1", TEXT(c->name)));
}

/* ---- VERSION_PLACE and MOVE_REPAIR ---- */

/* Checks that the bytes may go from the manifest @old to the command's. */
static int judge_new_place(struct step *s, const struct command_move_repair *c,
                           const struct command_content *content,
                           uint64_t bucket, const struct version_row *v,
                           const uint8_t *old, size_t old_len)
{
    const struct command_bytes *to = &content->bytes;
    bool resident = false;
    int rc;

    if (s->c->type == COMMAND_MOVE_REPAIR && !c->proven) {
        version_judge_retained(s, v, false);
    }
    if (s->status != 0) {
        return 0;
    }
    if (!command_is_away(to->p, to->len)) {
        return policy_judge_content(s, content, bucket);
    }
    if (command_is_away(old, old_len) &&
        memcmp(old + 8, to->p + 8, META_AWAY_ID) == 0) {
        return 0; /* only the restored copy comes or goes */
    }
    rc = policy_is_resident(s, bucket, &resident);
    if (resident) {
        step_refuse(s, ERR_POLICY, COMMAND_REFUSED_ELSEWHERE);
    } else {
        version_judge_retained(s, v, false);
    }
    return rc;
}

static int keep_parts(struct step *s)
{
    struct query q = lookup_parts(s->db, s->err, s->id, 0, META_PARTS_MAX);

    while (query_next(&q)) {
        struct command_bytes content = column_bytes(q.row, 1);
        if (column_u64(q.row, 0) == COMMAND_MANIFEST) {
            q.status = apply_manifest_keep(s, content.p, content.len);
        }
    }
    return query_close(&q);
}

/* A copy of the version may be under way with the data key that the old attrs
 * have. It names the body, so a new body makes the catalogue refuse it. */
static bool changes_key(struct step *s, const struct command_move_repair *c)
{
    return s->c->type == COMMAND_MOVE_REPAIR &&
           !bytes_same(c->place.attrs, c->place.read_attrs);
}

/* If a copy shares *@body, makes an equal body for the version alone, and sets
 * *@body to it. @old is the manifest that the command replaces. The two bodies
 * are recorded as twins, because an erasure must know that they still have the
 * same data and key. */
static int unshare(struct step *s, const struct command_move_repair *c,
                   uint64_t *body, const uint8_t *old, size_t old_len)
{
    uint64_t names;
    int rc = apply_body_names(s, *body, &names);
    bool shared = names > 1;

    if (rc != 0 || (!shared && !changes_key(s, c))) {
        return rc;
    }
    rc = step_run(
        s, SQL("INSERT INTO body SELECT ?2, 1, kind, parts, content FROM body"
               " WHERE id = ?1",
               U64(*body), U64(s->id)));
    if (rc == 0 && shared) {
        rc = step_run(
            s,
            SQL("INSERT OR IGNORE INTO twin VALUES (?2, coalesce((SELECT family"
                " FROM twin WHERE body = ?1), ?1)), (?1, ?1)",
                U64(*body), U64(s->id)));
    }
    if (rc == 0 && c->place.part > 0) {
        rc = step_run(
            s,
            SQL("INSERT INTO part SELECT ?2, number, offset, size, etag,"
                " modified, checksum, kind, content FROM part WHERE body = ?1",
                U64(*body), U64(s->id)));
        rc = rc == 0 ? keep_parts(s) : rc;
    } else if (rc == 0 && old != NULL) {
        rc = apply_manifest_keep(s, old, old_len);
    }
    if (rc == 0) {
        rc = apply_body_release(s, *body);
    }
    *body = s->id;
    return rc;
}

static int replace_run(struct step *s, const struct command_move_repair *c,
                       uint64_t bucket, const struct version_row *v,
                       uint64_t *body)
{
    const struct command_body_recode run = {
        .body = c->place.body,
        .part = c->place.part,
        .run_hi = c->place.run_hi,
        .run_lo = c->place.run_lo,
        .content = {.kind = COMMAND_MANIFEST, .bytes = c->place.manifest}};
    uint8_t *old = NULL;
    size_t len = 0;
    int rc = apply_recoded_row(s, &run, &old, &len);

    if (rc == 0 && s->status == 0) {
        rc = judge_new_place(s, c, &run.content, bucket, v, old, len);
    }
    if (rc == 0 && s->status == 0) {
        rc = apply_content_check(s, &run.content);
    }
    if (rc == 0 && s->status == 0) {
        rc = unshare(s, c, body, old, len);
    }
    if (rc == 0 && s->status == 0) {
        /* A slice that the copy still uses must not count as dead space. */
        rc = apply_content_replace(s, &run, &c->check, *body, old, len,
                                   *body == v->body);
    }
    if (old != NULL) {
        mem_wipe(old, len);
    }
    free(old);
    return rc;
}

static int note_event(struct step *s, const struct command_move_repair *c,
                      uint64_t bucket, const struct version_row *v)
{
    bool versioned =
        (s->bucket_flags & (BUCKET_VERSIONED | BUCKET_SUSPENDED)) != 0;

    s->version = versioned ? v->name : META_VERSION_CURRENT;
    s->version_id = (struct command_bytes){(const uint8_t *)v->id, v->id_len};
    s->class_event = &c->place.event;
    return event_note_set(s, bucket, (enum event_type)s->class_event->type, v);
}

int apply_move_repair(struct step *s, const struct command_move_repair *c)
{
    uint64_t bucket, body = c->place.body;
    struct version_row v = {.there = false};
    int rc = step_bucket(s, &s->c->bucket, &bucket);

    if (rc == 0 && s->status == 0) {
        rc = version_find_unchanged(s, bucket, c->place.version, c->place.body,
                                    &c->place.read_attrs, &v);
    }
    if (rc == 0 && s->status == 0 && c->place.manifest.len > 0) {
        rc = replace_run(s, c, bucket, &v, &body);
    }
    if (rc != 0 || s->status != 0) {
        return rc;
    }
    s->body = body;
    rc =
        step_run(s, SQL_UPDATE_VERSION(&v, "body = ?4, attrs = ?5", "",
                                       U64(bucket), BLOB(s->c->key), U64(v.seq),
                                       U64(body), BLOB(c->place.attrs)));
    if (rc == 0 && c->place.flags == PLACE_HAS_EVENT) {
        rc = note_event(s, c, bucket, &v);
    }
    return rc == 0 ? due_note(s, bucket, &s->c->key, true) : rc;
}

int apply_version_place(struct step *s, const struct command_version_place *c)
{
    return apply_move_repair(s, &(struct command_move_repair){.place = *c});
}
