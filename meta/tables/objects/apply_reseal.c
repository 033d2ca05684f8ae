/* Versions that get other bytes in place (command_reseal.h). */
#include "base/err.h"
#include "meta/apply/apply_step.h"
#include "meta/tables/history/apply_backup.h"
#include "meta/tables/objects/version_order.h"
#include "meta/tables/replication/apply_lock_setter.h"
#include "meta/tables/replication/command_link.h"

struct target {
    uint64_t bucket;
    struct version_row row;
};

/* An erasure tells the age of a late replica by the id of its body, and a new
 * body would make it seem younger than the request. */
static int judge_erasures(struct step *s, const struct version_row *v)
{
    bool open = false;
    int rc = 0;

    if (v->seq % NUMBERS_PER_COMMAND >= META_DELETE_MAX) {
        rc = step_has(
            s, &open,
            SQL("SELECT 1 FROM erasure WHERE state IN (1, 2) AND bucket = ?1",
                TEXT(s->c->bucket)));
    }
    s->status = open ? ERR_BUSY : 0;
    return rc;
}

/* Finds the version, and judges whether it may get the new @attrs. */
static int find_target(struct step *s, const struct command_resealed *old,
                       const struct command_bytes *attrs, struct target *t)
{
    bool bypass = false;
    int rc = step_bucket(s, &s->c->bucket, &t->bucket);

    if (rc == 0 && s->status == 0 && (s->bucket_flags & BUCKET_LINKED) != 0 &&
        !s->c->more.with_replicas) {
        s->status = ERR_BUCKET_STATE;
    }
    if (rc == 0 && s->status == 0) {
        rc = version_find_unchanged(s, t->bucket, old->version, old->body,
                                    &old->attrs, &t->row);
    }
    if (rc == 0 && s->status == 0) {
        rc = judge_erasures(s, &t->row);
    }
    if (rc == 0 && s->status == 0) {
        rc = lock_setter_may_bypass(s, t->bucket, &t->row, &bypass);
        version_judge_retained(s, &t->row, bypass);
    }
    return rc == 0 && s->status == 0 ? policy_judge_attrs(s, attrs, t->bucket)
                                     : rc;
}

/* Lets the version name @body, and lets go of its old one. */
static int replace(struct step *s, const struct target *t, uint64_t body,
                   uint64_t size_bytes, const struct command_bytes *etag,
                   const struct command_bytes *attrs)
{
    const struct command_bytes *key = &s->c->key;
    const struct version_row *v = &t->row;
    enum usage_row row = v->in_history ? USAGE_OLDER : USAGE_CURRENT;
    int rc = step_run(
        s,
        SQL_UPDATE_VERSION(
            v, "body = ?4, size = ?5, etag = ?6, attrs = ?7, flags = ?8", "",
            U64(t->bucket), BLOB(*key), U64(v->seq), U64(body), U64(size_bytes),
            TEXT(*etag), BLOB(*attrs), U64(v->flags | VERSION_IS_RESEALED)));

    if (rc == 0) {
        rc = usage_note(s, t->bucket, key, row, -1, v->size_bytes);
    }
    if (rc == 0) {
        rc = usage_note(s, t->bucket, key, row, 1, size_bytes);
    }
    if (rc == 0) {
        rc = apply_body_release(s, v->body);
    }
    if (rc == 0) {
        rc = backup_spoil(s, META_SPOILED_RESEAL);
    }
    if (rc == 0) {
        rc = link_note_changed(s, t->bucket, key, v, META_OWED_RESEALED);
    }
    s->body = body;
    if ((s->bucket_flags & (BUCKET_VERSIONED | BUCKET_SUSPENDED)) != 0) {
        s->version = v->name;
    }
    /* The new bytes may have to move to the version's storage class. */
    return rc == 0 ? due_note(s, t->bucket, key, true) : rc;
}

int apply_object_reseal(struct step *s, const struct command_object_reseal *c)
{
    const struct command_content *content = &c->put.content;
    struct target t;
    int rc = find_target(s, &c->old, &c->put.attrs, &t);

    if (rc == 0 && s->status == 0) {
        rc = policy_judge_content(s, content, t.bucket);
    }
    if (rc == 0 && s->status == 0) {
        rc = apply_content_check(s, content);
    }
    if (rc == 0 && s->status == 0) {
        const uint64_t adds[META_QUOTAS] = {content->size_bytes, 0};
        const uint64_t frees[META_QUOTAS] = {t.row.size_bytes, 0};
        rc = limit_judge(s, t.bucket, adds, frees);
    }
    if (rc != 0 || s->status != 0) {
        return rc;
    }
    rc = apply_body_make(s, content);
    return rc == 0 ? replace(s, &t, s->id, content->size_bytes, &c->put.etag,
                             &c->put.attrs)
                   : rc;
}

int apply_upload_reseal(struct step *s, const struct command_upload_reseal *c)
{
    struct upload_row u;
    struct target t;
    uint64_t size_bytes;
    int rc = upload_judge_parts(s, &c->complete, &u, &size_bytes);

    if (rc == 0 && s->status == 0) {
        rc = find_target(s, &c->old, &c->complete.attrs, &t);
    }
    if (rc != 0 || s->status != 0) {
        return rc;
    }
    rc = upload_make_body(s, &c->complete, &u);
    return rc == 0 ? replace(s, &t, u.body, size_bytes, &c->complete.etag,
                             &c->complete.attrs)
                   : rc;
}
