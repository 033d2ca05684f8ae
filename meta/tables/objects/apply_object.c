#include "base/err.h"
#include "base/mem.h"
#include "base/wire.h"
#include "meta/tables/classes/apply_away.h"
#include "meta/tables/moves/apply_move.h"
#include "meta/tables/replication/apply_lock_setter.h"

int apply_object_put(struct step *s, const struct command_object_put *c)
{
    uint64_t bucket, ended[META_QUOTAS] = {0};
    struct version_row old;
    int rc = step_place(s, &c->attrs, &c->condition, &bucket, &old);

    if (rc == 0 && s->status == 0) {
        rc = policy_judge_content(s, &c->content, bucket);
    }
    if (rc == 0 && s->status == 0) {
        rc = apply_content_check(s, &c->content);
    }
    if (rc == 0 && s->status == 0 && s->c->more.upload != NULL) {
        rc = upload_usage(s, ended);
    }
    if (rc == 0 && s->status == 0) {
        rc = version_judge_room(s, bucket, &old, c->content.size_bytes, ended);
    }
    if (rc != 0 || s->status != 0) {
        return rc;
    }
    rc = apply_body_make(s, &c->content);
    if (rc == 0) {
        rc = step_version_put(s, &c->etag, bucket, &old, c->content.size_bytes,
                              s->id, &c->attrs);
    }
    return rc == 0 && s->c->more.upload != NULL
               ? apply_upload_abort(s,
                                    &(struct command_upload_abort){
                                        .bucket = c->bucket,
                                        .key = c->key,
                                        .upload = s->c->more.upload})
               : rc;
}

/* One key or version; *@code is what becomes of it. */
static int delete_one(struct step *s, uint64_t bucket,
                      const struct command_bytes *key, uint64_t which,
                      const struct command_bytes *if_match,
                      const struct command_bytes *if_none_match, uint32_t i)
{
    struct version_row v;
    int rc = version_find(s, bucket, key, which, &v);

    if (rc != 0) {
        return rc;
    }
    s->status = step_judge(if_match, if_none_match, &v);
    if (s->status == 0 && which == META_VERSION_CURRENT) {
        rc = version_judge_delete(s, bucket, key, &v);
    } else if (s->status == 0) {
        version_judge_retained(s, &v, s->c->more.bypass);
    }
    if (rc != 0 || s->status != 0) {
        return rc;
    }
    if (which == META_VERSION_CURRENT) {
        return version_delete_newest(s, bucket, key, &v, i);
    }
    s->version = which;
    if (!v.there) {
        return move_note_gone(s, bucket, key, which, 0);
    }
    if ((v.flags & VERSION_IS_MARKER) != 0) {
        s->version |= META_VERSION_MARKER;
    }
    return version_remove(s, bucket, key, &v);
}

/* Another site has removed a version. */
static int remove_replica(struct step *s, uint64_t bucket)
{
    struct version_row v;
    bool bypass = false;
    int rc = replica_find(s, bucket, &v);

    if (rc != 0 || !v.there) {
        return rc == 0 && s->body == 0 ? replica_note_unknown(s, bucket) : rc;
    }
    rc = lock_setter_may_bypass(s, bucket, &v, &bypass);
    if (rc != 0) {
        return rc;
    }
    version_judge_retained(s, &v, bypass);
    s->erases = s->c->more.replica.how == REPLICA_ERASE;
    return s->status == 0 ? version_remove(s, bucket, &s->c->key, &v) : 0;
}

int apply_object_delete(struct step *s, const struct command_object_delete *c)
{
    uint64_t bucket;
    int rc = step_bucket(s, &c->bucket, &bucket);

    s->audit.skip = !s->c->more.bypass;
    if (rc != 0 || s->status != 0) {
        return rc;
    }
    if (s->c->more.replica.site != 0 &&
        s->c->more.replica.how != REPLICA_MARKER) {
        return remove_replica(s, bucket);
    }
    return delete_one(s, bucket, &c->key, s->c->more.version,
                      &c->condition.if_match, &c->condition.if_none_match, 0);
}

/* What the answer has of one of many. */
static uint8_t code_of(const struct step *s, uint64_t which)
{
    bool marker = s->status == 0 && (s->version & META_VERSION_MARKER) != 0;

    if (!marker) {
        return (uint8_t)s->status;
    }
    return which == META_VERSION_CURRENT ? META_CODE_MADE_MARKER
                                         : META_CODE_WAS_MARKER;
}

int apply_objects_delete(struct step *s, const struct command_objects_delete *c)
{
    static const struct command_bytes none = {0};
    uint64_t bucket;
    struct command_list rest = c->keys;
    int rc = step_bucket(s, &c->bucket, &bucket);

    s->audit.skip = !s->c->more.bypass;
    if (rc != 0 || s->status != 0) {
        return rc;
    }
    for (uint32_t i = 0; i < c->keys.count && rc == 0; i++) {
        struct command_deleted item;
        uint64_t which = META_VERSION_CURRENT;
        COMMAND_NEXT(&rest, &item);
        if (s->c->more.versions.p != NULL) {
            which = load_u64(s->c->more.versions.p + i * sizeof which);
        }
        s->version = 0;
        rc = delete_one(s, bucket, &item.key, which, &item.etag, &none, i);
        if (rc == 0 && s->status == 0 && s->c->more.itemized) {
            rc = audit_note_deletion(s, &item.key, which);
        }
        if (rc == 0 && s->codes != NULL) {
            s->codes[i] = code_of(s, which);
        }
        s->status = 0;
    }
    s->version = replica_own_name(s, 0);
    return rc;
}

/* The copy has the tags of its source. */
static int copy_tags(struct step *s, const struct command_object_copy *c,
                     uint64_t bucket, const struct version_row *src)
{
    struct query q = step_version_again(s, bucket, &c->src_key, src);

    if (query_next(&q)) {
        struct command_bytes tags = column_bytes(q.row, VERSION_COLUMN_TAGS);
        s->made.tags = tags.len > 0 ? mem_dup(tags.p, tags.len) : NULL;
        s->made.tags_len = tags.len;
    }
    return query_close(&q);
}

/* Two buckets do not share bytes when one keeps to its zones: what is stored
 * anew for the other would leave them. */
static int judge_sharing(struct step *s, bool from, uint64_t from_bucket,
                         uint64_t bucket)
{
    bool to;
    int rc = policy_is_resident(s, bucket, &to);

    if (rc == 0 && from_bucket != bucket && (from || to)) {
        step_refuse(s, ERR_POLICY, COMMAND_REFUSED_ELSEWHERE);
    }
    return rc;
}

int apply_object_copy(struct step *s, const struct command_object_copy *c)
{
    static const uint64_t nothing[META_QUOTAS];
    uint64_t src_bucket, bucket;
    struct version_row src, old;
    bool resident = false;
    int rc = step_bucket(s, &c->src_bucket, &src_bucket);

    if (rc == 0 && s->status == 0) {
        rc = policy_is_resident(s, src_bucket, &resident);
    }
    if (rc != 0 || s->status != 0) {
        return rc;
    }
    rc = version_find(s, src_bucket, &c->src_key, s->c->more.version, &src);
    if (rc != 0) {
        return rc;
    }
    if (!src.there || (src.flags & VERSION_IS_MARKER) != 0) {
        s->status = s->c->more.version == META_VERSION_CURRENT ? ERR_NO_KEY
                                                               : ERR_NO_VERSION;
        return 0;
    }
    rc = step_place(s, &c->attrs, &c->condition, &bucket, &old);
    if (rc == 0 && s->status == 0) {
        rc = judge_sharing(s, resident, src_bucket, bucket);
    }
    if (rc != 0 || s->status != 0) {
        return rc;
    }
    if (src.body != c->body) {
        s->status = ERR_PRECONDITION;
        return 0;
    }
    rc = apply_away_judge_copy(s, src.body);
    if (rc == 0 && s->status == 0) {
        rc = version_judge_room(s, bucket, &old, src.size_bytes, nothing);
    }
    if (rc != 0 || s->status != 0) {
        return rc;
    }
    if (s->c->more.tags.p == NULL) {
        rc = copy_tags(s, c, src_bucket, &src);
    }
    if (rc == 0) {
        rc = apply_body_refs(s, src.body, 1);
    }
    if (rc == 0) {
        rc = step_version_put(s, &c->etag, bucket, &old, src.size_bytes,
                              src.body, &c->attrs);
    }
    return rc;
}
