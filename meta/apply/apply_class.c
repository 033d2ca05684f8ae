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
#include "meta/apply/apply_away.h"
#include "meta/command/event.h"

/* ---- CLASS_PUT ---- */

static int judge_class(struct step *s)
{
    const struct command *c = s->c;
    sqlite3_stmt *q = meta_db_stmt(s->db, STMT_CLASS_LIST);
    bool found = true, same = c->value.len == 0, known = true;
    size_t others = 0;
    int rc;

    while ((rc = step_find(s, q, &found)) == 0 && found) {
        if (column_is(q, 0, &c->name)) {
            same = column_is(q, 1, &c->value);
        } else {
            others++;
        }
    }
    meta_db_done(s->db, STMT_CLASS_LIST);
    if (rc == 0 && c->field.len > 0) {
        rc = step_has(s, STMT_REMOTE_GET, &c->field, &known);
    }
    s->status = !same                        ? ERR_PRECONDITION
                : !known                     ? ERR_NOT_FOUND
                : others >= META_CLASSES_MAX ? ERR_LIMIT
                                             : 0;
    return rc;
}

int apply_class_put(struct step *s)
{
    const struct command *c = s->c;
    enum meta_statement name =
        c->content.len > 0 ? STMT_CLASS_PUT : STMT_CLASS_REMOVE;
    sqlite3_stmt *q;
    int rc = judge_class(s);

    if (rc != 0 || s->status != 0) {
        return rc;
    }
    q = meta_db_stmt(s->db, name);
    bind_text(q, 1, c->name.p, c->name.len);
    if (name == STMT_CLASS_PUT) {
        bind_text(q, 2, c->field.p, c->field.len);
        bind_text(q, 3, c->content.p, c->content.len);
    }
    return step_run(s, name, q);
}

/* ---- VERSION_PLACE and MOVE_REPAIR ---- */

static sqlite3_stmt *of_version(struct step *s, enum meta_statement name,
                                uint64_t bucket)
{
    sqlite3_stmt *q = meta_db_stmt(s->db, name);

    bind_u64(q, 1, bucket);
    bind_bytes(q, 2, s->c->key.p, s->c->key.len);
    return q;
}

/* Finds the version. The status is ERR_PRECONDITION if it has changed. */
static int find_unchanged(struct step *s, uint64_t bucket,
                          struct version_row *v)
{
    enum meta_statement name;
    sqlite3_stmt *q;
    bool found = false;
    int rc = version_find(s, bucket, &s->c->key, s->c->version, v);

    s->status = ERR_PRECONDITION;
    if (rc != 0 || !v->there || (v->flags & VERSION_IS_MARKER) != 0 ||
        v->body != s->c->body) {
        return rc;
    }
    name = v->in_history ? STMT_HISTORY_GET : STMT_VERSION_GET;
    q = of_version(s, name, bucket);
    if (v->in_history) {
        bind_u64(q, 3, v->seq);
    }
    rc = step_find(s, q, &found);
    if (rc == 0 && found && column_is(q, VERSION_COLUMN_ATTRS, &s->c->value)) {
        s->status = 0;
    }
    meta_db_done(s->db, name);
    return rc;
}

/* Checks that the bytes may go from the manifest @old to the command's. */
static int judge_new_place(struct step *s, uint64_t bucket,
                           const struct version_row *v, const uint8_t *old,
                           size_t old_len)
{
    const struct command_bytes *to = &s->c->content;
    bool resident = false;
    int rc;

    if (s->c->type == COMMAND_MOVE_REPAIR && !s->c->begin) {
        version_judge_retained(s, v, false);
    }
    if (s->status != 0) {
        return 0;
    }
    if (!command_is_away(to->p, to->len)) {
        return policy_judge_content(s, bucket);
    }
    if (command_is_away(old, old_len) &&
        memcmp(old + 8, to->p + 8, META_AWAY_ID) == 0) {
        return 0; /* only the restored copy comes or goes */
    }
    rc = policy_is_resident(s, bucket, &resident);
    if (resident) {
        s->status = ERR_POLICY;
        s->refusal = COMMAND_REFUSED_ELSEWHERE;
    } else {
        version_judge_retained(s, v, false);
    }
    return rc;
}

static int clone_rows(struct step *s, enum meta_statement name, uint64_t from)
{
    sqlite3_stmt *q = meta_db_stmt(s->db, name);

    bind_u64(q, 1, from);
    bind_u64(q, 2, s->id);
    return step_run(s, name, q);
}

static int keep_parts(struct step *s)
{
    sqlite3_stmt *q = meta_db_stmt(s->db, STMT_PART_RUNS);
    bool found;
    int rc;

    bind_u64(q, 1, s->id);
    bind_u64(q, 2, 0);
    bind_u64(q, 3, META_PARTS_MAX);
    while ((rc = step_find(s, q, &found)) == 0 && found) {
        const uint8_t *manifest = sqlite3_column_blob(q, 1);
        if (sqlite3_column_int(q, 0) == COMMAND_MANIFEST) {
            rc = apply_manifest_keep(s, manifest,
                                     (size_t)sqlite3_column_bytes(q, 1));
        }
        if (rc != 0) {
            break;
        }
    }
    meta_db_done(s->db, STMT_PART_RUNS);
    return rc;
}

/* A copy of the version may be under way with the data key that the old attrs
 * have. It names the body, so a new body makes the catalogue refuse it. */
static bool changes_key(const struct command *c)
{
    return c->type == COMMAND_MOVE_REPAIR &&
           (c->attrs.len != c->value.len ||
            memcmp(c->attrs.p, c->value.p, c->attrs.len) != 0);
}

/* If a copy shares *@body, makes an equal body for the version alone, and sets
 * *@body to it. @old is the manifest that the command replaces. The two bodies
 * are recorded as twins, because an erasure must know that they still have the
 * same data and key. */
static int unshare(struct step *s, uint64_t *body, const uint8_t *old,
                   size_t old_len)
{
    sqlite3_stmt *q = meta_db_stmt(s->db, STMT_BODY_HEAD);
    bool found, shared;
    int rc;

    bind_u64(q, 1, *body);
    rc = step_find(s, q, &found);
    shared = rc == 0 && found && column_u64(q, 2) > 1;
    meta_db_done(s->db, STMT_BODY_HEAD);
    if (rc != 0 || (!shared && !changes_key(s->c))) {
        return rc;
    }
    rc = clone_rows(s, STMT_BODY_CLONE, *body);
    rc = rc == 0 && shared ? clone_rows(s, STMT_TWIN_INSERT, *body) : rc;
    if (rc == 0 && s->c->number > 0) {
        rc = clone_rows(s, STMT_PARTS_CLONE, *body);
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

static int replace_run(struct step *s, uint64_t bucket,
                       const struct version_row *v, uint64_t *body)
{
    uint8_t *old = NULL;
    size_t len = 0;
    int rc = apply_recoded_row(s, &old, &len);

    if (rc == 0 && s->status == 0) {
        rc = judge_new_place(s, bucket, v, old, len);
    }
    if (rc == 0 && s->status == 0) {
        rc = apply_content_check(s);
    }
    if (rc == 0 && s->status == 0) {
        rc = unshare(s, body, old, len);
    }
    if (rc == 0 && s->status == 0) {
        /* A slice that the copy still uses must not count as dead space. */
        rc = apply_content_replace(s, *body, old, len, *body == v->body);
    }
    if (old != NULL) {
        mem_wipe(old, len);
    }
    free(old);
    return rc;
}

static int note_event(struct step *s, uint64_t bucket,
                      const struct version_row *v)
{
    bool versioned =
        (s->bucket_flags & (BUCKET_VERSIONED | BUCKET_SUSPENDED)) != 0;

    s->version = versioned ? v->name : META_VERSION_CURRENT;
    s->version_id = (struct command_bytes){(const uint8_t *)v->id, v->id_len};
    return event_note_set(s, bucket, (enum event_type)s->c->state, v);
}

int apply_version_place(struct step *s)
{
    const struct command *c = s->c;
    uint64_t bucket, body = c->body;
    enum meta_statement name;
    struct version_row v = {.there = false};
    sqlite3_stmt *q;
    int rc = step_bucket(s, &c->bucket, &bucket);

    if (rc == 0 && s->status == 0) {
        rc = find_unchanged(s, bucket, &v);
    }
    if (rc == 0 && s->status == 0 && c->kind == COMMAND_MANIFEST) {
        rc = replace_run(s, bucket, &v, &body);
    }
    if (rc != 0 || s->status != 0) {
        return rc;
    }
    name = v.in_history ? STMT_HISTORY_PLACE : STMT_VERSION_PLACE;
    q = of_version(s, name, bucket);
    bind_u64(q, 3, v.seq);
    bind_u64(q, 4, body);
    bind_bytes(q, 5, c->attrs.p, c->attrs.len);
    s->body = body;
    rc = step_run(s, name, q);
    if (rc == 0 && event_is_of_class(c->state)) {
        rc = note_event(s, bucket, &v);
    }
    return rc == 0 ? due_note(s, bucket, &c->key, true) : rc;
}
