/* The commands by which a pass changes this store. */
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/mem.h"
#include "base/monitor/metrics.h"
#include "base/rng.h"
#include "base/text.h"
#include "meta/tables/erasures/meta_ledger.h"
#include "meta/tables/moves/command_move.h"
#include "meta/tables/objects/command_object.h"
#include "meta/tables/objects/meta_cursor.h"
#include "meta/tables/usage/meta_limit.h"
#include "store/documents/replica_name.h"
#include "store/keys/master_keys.h"
#include "store/objects/sse.h"
#include "store/objects/store_put.h"
#include "store/objects/tiering/away.h"
#include "store/objects/upload_abort.h"
#include "store/remotes/moves/move_page.h"
#include "store/remotes/moves/move_small.h"
#include "store/store.h"

/* The id of an upload that a move has begun has these bytes after the first. */
#define UPLOAD_MARK "\0moving"
#define UPLOAD_MARK_LEN (sizeof UPLOAD_MARK - 1)

/* One version on its way into the catalogue. */
struct taking {
    const struct move_key *key;
    const struct move_version *v;
    struct store *store;
    const char *bucket;
    struct command_more more;
    struct buf attrs;
    struct meta_away away;
};

/* Adds @more, unless it is NULL, then proposes and frees @command. */
static int propose(const struct move_key *k, struct buf *command,
                   const struct command_more *more, struct err *err)
{
    int rc;

    if (more != NULL) {
        command_add_more(command, 0, more);
    }
    if (k->page->state->no_events) {
        command_add_more(command, 0, &(struct command_more){.silent = true});
    }
    rc = meta_propose_within(k->page->store->meta, k->page->bucket, k->name,
                             command, NULL, err);
    buf_free(command);
    return rc;
}

static int name_version(const struct move_key *k, const char *id,
                        uint64_t time_ms, struct command_replica *out,
                        struct err *err)
{
    if (!replica_foreign(k->page->site, id, time_ms, out)) {
        return err_set(err, ERR_BAD_INPUT,
                       "the version's timestamp is not valid");
    }
    out->moved = true;
    return 0;
}

/* What the old store has encrypted is encrypted here too, once it is fetched.
 */
static int make_attrs(struct taking *t, struct err *err)
{
    struct sse_how how = {.kind = SSE_NONE};
    struct sse *sse = NULL;
    int rc;

    if (!sse_default(t->store, t->bucket, t->key->name, true, &how)) {
        return err_set(err, ERR_UNAVAILABLE,
                       "the bucket's encryption settings cannot be read");
    }
    if (how.kind == SSE_NONE && t->v->facts.encrypted) {
        how.kind = SSE_S3;
        strcpy(how.name, MASTER_S3);
    }
    rc = sse_make(t->store, &how, true, NULL, &sse, err);
    move_facts_attrs(&t->v->facts, &t->attrs);
    if (sse != NULL) {
        sse_attrs(sse, &t->attrs);
    }
    sse_free(sse);
    return rc;
}

int move_locate(const struct move_key *k, const struct s3_version *there,
                const struct move_version *v, struct meta_away *out,
                struct err *err)
{
    if (strlen(there->version) > META_AWAY_VERSION_MAX) {
        return err_set(err, ERR_BAD_INPUT, "its version id is too long");
    }
    move_place(k->page->bucket, out->place);
    strcpy(out->remote, k->page->state->remote);
    strcpy(out->bucket, k->page->bucket);
    strcpy(out->key, k->name);
    strcpy(out->version, there->version);
    strcpy(out->etag, v->etag);
    out->object_bytes = v->size_bytes;
    out->has_md5 =
        !v->facts.etag_is_odd &&
        text_unhex(out->etag, strlen(out->etag), out->md5, sizeof out->md5);
    return 0;
}

/* Describes the next @bytes of the object. @out points into @manifest. */
static void next_content(struct taking *t, uint64_t bytes, struct buf *manifest,
                         struct meta_content *out)
{
    CHECK(bytes <= t->v->size_bytes);
    t->away.bytes = bytes;
    if (bytes > 0) {
        away_plain_manifest(&t->away, manifest);
    }
    t->away.offset += bytes;
    *out = (struct meta_content){.size_bytes = bytes,
                                 .manifest = manifest->data,
                                 .manifest_len = manifest->len};
}

static int put_content(struct taking *t, const struct meta_content *content,
                       struct err *err)
{
    struct buf command = {0};

    COMMAND(&command, OBJECT_PUT, .bucket = bytes_of(t->bucket),
            .key = bytes_of(t->key->name), .content = command_content(content),
            .etag = bytes_of(t->v->etag), .attrs = bytes_of_buf(&t->attrs),
            .time_ms = store_date_ms(t->store));
    return propose(t->key, &command, &t->more, err);
}

static int put_away(struct taking *t, struct err *err)
{
    struct buf manifest = {0};
    struct meta_content content;
    int rc;

    next_content(t, t->v->size_bytes, &manifest, &content);
    rc = put_content(t, &content, err);
    buf_free(&manifest);
    return rc;
}

/* Bytes that must be encrypted, or cannot be stored now, are fetched later. */
static int put_whole(struct taking *t, struct err *err)
{
    struct meta_content content = {0};
    struct store_put *put = NULL;
    int rc;

    if (t->v->bytes.len > 0 &&
        sse_kind_of(t->attrs.data, t->attrs.len) == SSE_NONE) {
        CHECK(t->v->bytes.len == t->v->size_bytes);
        put = move_small_store(t->key, &t->v->bytes, &content);
    }
    if (put == NULL) {
        return put_away(t, err);
    }
    rc = put_content(t, &content, err);
    store_put_close(put, rc == 0 || rc == ERR_UNKNOWN);
    if (rc == 0) {
        metric_add(move_fetched_metric(), t->v->size_bytes);
    }
    return rc == ERR_BUSY ? put_away(t, err) : rc;
}

static int put_part(struct taking *t, const uint8_t *upload, uint32_t number,
                    uint64_t bytes, struct err *err)
{
    struct buf manifest = {0}, command = {0};
    struct meta_content content;
    struct sse *sse = NULL;
    char *check;
    int rc = sse_make_part(t->store, t->attrs.data, t->attrs.len, NULL, true,
                           &sse, err);

    if (rc != 0) {
        return rc;
    }
    check = sse != NULL ? sse_salted(sse, "") : NULL;
    next_content(t, bytes, &manifest, &content);
    COMMAND(&command, PART_PUT, .upload = upload, .number = number,
            .content = command_content(&content), .etag = bytes_of(""),
            .check = bytes_of(check), .time_ms = store_date_ms(t->store));
    buf_free(&manifest);
    sse_free(sse);
    free(check);
    return propose(t->key, &command, NULL, err);
}

/* The version keeps its parts, so that clients can read them by number and its
 * bytes are fetched part by part. */
static int put_parts(struct taking *t, const uint64_t *sizes, unsigned count,
                     struct err *err)
{
    struct command_part *parts = mem_calloc(count, sizeof *parts);
    struct command_more begin = t->more;
    const struct command_more end = {.replica = t->more.replica,
                                     .ordered = t->more.ordered,
                                     .with_rules = t->more.with_rules,
                                     .readmitted = t->more.readmitted};
    uint8_t upload[META_UPLOAD_ID];
    struct buf command = {0};
    int rc;

    rng_bytes(upload, sizeof upload);
    memcpy(upload + 1, UPLOAD_MARK, UPLOAD_MARK_LEN);
    meta_mark_upload(t->store->meta, t->bucket, t->key->name, upload);
    memset(&begin.replica, 0, sizeof begin.replica);
    COMMAND(&command, UPLOAD_CREATE, .bucket = bytes_of(t->bucket),
            .key = bytes_of(t->key->name), .upload = upload,
            .attrs = bytes_of_buf(&t->attrs),
            .time_ms = store_date_ms(t->store));
    rc = propose(t->key, &command, &begin, err);
    for (unsigned i = 0; rc == 0 && i < count; i++) {
        parts[i] = (struct command_part){i + 1, bytes_of("")};
        rc = move_job_goes_on(t->key->page->job)
                 ? put_part(t, upload, i + 1, sizes[i], err)
                 : err_set(err, ERR_CLOSED, "the job was stopped");
    }
    if (rc == 0) {
        COMMAND(&command, UPLOAD_COMPLETE, .bucket = bytes_of(t->bucket),
                .key = bytes_of(t->key->name), .upload = upload,
                .parts = COMMAND_LIST(parts, count),
                .etag = bytes_of(t->v->etag), .attrs = bytes_of_buf(&t->attrs),
                .time_ms = store_date_ms(t->store));
        rc = propose(t->key, &command, &end, err);
    }
    if (rc != 0) {
        upload_abort(t->store, t->bucket, t->key->name, upload, NULL);
    }
    free(parts);
    return rc;
}

static int take_object(struct taking *t, const struct s3_version *there,
                       struct err *err)
{
    const struct move_facts *f = &t->v->facts;
    uint64_t *sizes = NULL;
    unsigned count = 0;
    int rc = move_locate(t->key, there, t->v, &t->away, err);

    t->more.tags = bytes_at(f->tags.len > 0 ? f->tags.data : NULL, f->tags.len);
    t->more.lock = f->lock;
    t->more.retain_ms = f->retain_ms;
    t->more.hold = f->hold;
    if (rc == 0) {
        rc = make_attrs(t, err);
    }
    if (rc == 0) {
        rc = move_source_parts(&t->key->page->source, there, t->v, &sizes,
                               &count, err);
    }
    if (rc == 0) {
        rc = count > 0 ? put_parts(t, sizes, count, err) : put_whole(t, err);
    }
    buf_free(&t->attrs);
    free(sizes);
    return rc;
}

/* The condition stops the marker if a client writes after the check. */
static int take_marker(struct taking *t, const struct move_pair *pair,
                       struct err *err)
{
    char etag[META_ETAG_MAX + 1];
    struct meta_condition unchanged = {NULL, "*"};
    struct buf command = {0};
    int rc = move_judge_marker(t->key, pair, etag, err);

    if (rc != 0) {
        return rc;
    }
    if (etag[0] != '\0') {
        unchanged = (struct meta_condition){etag, NULL};
    }
    t->more.replica.how = REPLICA_MARKER;
    COMMAND(&command, OBJECT_DELETE, .bucket = bytes_of(t->bucket),
            .key = bytes_of(t->key->name),
            .condition = command_condition(&unchanged),
            .time_ms = store_date_ms(t->store));
    rc = propose(t->key, &command, &t->more, err);
    return rc == ERR_PRECONDITION || rc == ERR_NO_KEY
               ? err_set(err, ERR_BUSY,
                         "the object was changed or erased while its delete "
                         "marker was being imported")
               : rc;
}

int move_take(const struct move_key *k, const struct move_pair *pair,
              const struct move_version *v, uint64_t time_ms, struct err *err)
{
    struct taking t = {
        .key = k, .v = v, .store = k->page->store, .bucket = k->page->bucket};
    int rc = name_version(k, pair->id, time_ms, &t.more.replica, err);

    CHECK(!k->page->is_proof);
    CHECK((v == NULL) == pair->there->is_marker);
    CHECK(pair->standing != MOVE_IS_CHANGED);
    CHECK(pair->standing != MOVE_IS_DELETED);
    t.more.replica.stamp = k->page->erasures.next;
    t.more.ordered = true;
    t.more.with_rules = k->page->has_copied_rules;
    if (rc == 0) {
        rc =
            meta_ledger_readmit(t.store->meta, t.bucket, k->name, &t.more, err);
    }
    if (rc == 0 && v != NULL) {
        rc = take_object(&t, pair->there, err);
    } else if (rc == 0) {
        rc = take_marker(&t, pair, err);
    }
    if (rc == ERR_PRECONDITION) {
        return err_set(err, rc,
                       "permanent erasure of data was requested while this "
                       "version was being imported");
    }
    return rc == ERR_BUCKET_STATE
               ? err_set(err, rc,
                         "the destination bucket must have versioning enabled")
               : rc;
}

int move_update(const struct move_key *k, const struct move_pair *pair,
                const struct move_facts *there, unsigned differ,
                struct err *err)
{
    struct {
        unsigned difference;
        enum command_type type;
        struct command_more more;
    } changes[] = {
        {COPY_TAGS,
         COMMAND_OBJECT_TAGS,
         {.tags = bytes_at(there->tags.len > 0 ? there->tags.data : NULL,
                           there->tags.len)}},
        {COPY_HOLD, COMMAND_OBJECT_HOLD, {.hold = there->hold}},
        {COPY_RETENTION,
         COMMAND_OBJECT_RETAIN,
         {.lock = there->lock, .retain_ms = there->retain_ms}}};
    struct command_replica replica;
    int rc = name_version(k, pair->id, pair->here->modified_ms, &replica, err);

    /* A client's change has its time shifted left, so it is always higher. */
    replica.stamp = clock_real_ms();
    for (size_t i = 0; rc == 0 && i < sizeof changes / sizeof changes[0]; i++) {
        struct buf command = {0};
        if ((differ & changes[i].difference) != 0) {
            changes[i].more.replica = replica;
            command_object_set(&command, changes[i].type, k->page->bucket,
                               k->name, &changes[i].more,
                               store_date_ms(k->page->store));
            rc = propose(k, &command, NULL, err);
        }
    }
    return rc;
}

int move_amend(const struct move_key *k, const struct move_pair *pair,
               const struct meta_object *o, const struct move_facts *there,
               struct err *err)
{
    struct buf attrs = {0}, command = {0};
    struct command_more more = {0};
    int rc = name_version(k, pair->id, o->modified_ms, &more.replica, err);

    if (rc != 0) {
        return rc;
    }
    CHECK(o->is_moved);
    move_facts_amend(there, o, &attrs);
    COMMAND(&command, OBJECT_ATTRS, .bucket = bytes_of(k->page->bucket),
            .key = bytes_of(k->name), .read = bytes_at(o->attrs, o->attrs_len),
            .attrs = bytes_of_buf(&attrs),
            .time_ms = store_date_ms(k->page->store));
    buf_free(&attrs);
    return propose(k, &command, &more, err);
}

int move_remove(const struct move_key *k, const struct meta_list_entry *e,
                struct err *err)
{
    struct command_more more = {.version = META_VERSION_CURRENT};
    struct buf command = {0};
    char id[VERSION_ID_TEXT];
    int rc = name_version(k, version_id_shown(e->version, e->id, id),
                          e->modified_ms, &more.replica, err);

    if (rc != 0) {
        return rc;
    }
    CHECK(!k->page->is_proof);
    more.replica.how = REPLICA_REMOVE;
    COMMAND(&command, OBJECT_DELETE, .bucket = bytes_of(k->page->bucket),
            .key = bytes_of(k->name), .time_ms = store_date_ms(k->page->store));
    return propose(k, &command, &more, err);
}

int move_abort_uploads(struct store *store, const char *bucket, struct err *err)
{
    struct meta_cursor c = meta_cursor_uploads(store->meta, bucket, "");
    const struct meta_list_entry *e;
    int rc = 0;

    while (rc == 0 && (e = meta_cursor_next(&c)) != NULL) {
        if (memcmp(e->upload + 1, UPLOAD_MARK, UPLOAD_MARK_LEN) == 0) {
            rc = upload_abort(store, bucket, e->name, e->upload, err);
        }
    }
    return meta_cursor_close(&c, rc, err);
}
