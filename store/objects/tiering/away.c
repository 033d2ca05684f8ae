#include "store/objects/tiering/away.h"

#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/rng.h"
#include "base/text.h"
#include "base/wire.h"
#include "meta/propose.h"
#include "meta/tables/classes/command_away.h"
#include "meta/tables/moves/command_move.h"
#include "meta/tables/objects/command_object.h"
#include "object/object_put.h"
#include "store/documents/s3_attrs.h"
#include "store/objects/bucket_rules.h"
#include "store/objects/run_copy.h"
#include "store/objects/sse.h"
#include "store/store.h"

void away_choose_id(struct meta_away *a)
{
    rng_bytes(a->id, sizeof a->id);
    memset(a->id + 8, 0, 3);
}

void away_plain_manifest(struct meta_away *a, struct buf *out)
{
    a->sealed = false;
    away_choose_id(a);
    command_away_encode(a, out);
}

/* ---- encrypting ---- */

/* The remote may send other bytes at each attempt, and those of a failed one
 * stay on the drives for a while. They must never share a key and nonces. So a
 * part gets a new salt, and a version without parts a new data key. */
static int make_sealer(struct store *store, const struct meta_object *o,
                       struct sse **out, struct err *err)
{
    struct sse_how how;

    sse_how_of(o->attrs, o->attrs_len, &how);
    return o->parts > 0 ? sse_make_part(store, o->attrs, o->attrs_len, NULL,
                                        true, out, err)
                        : sse_make(store, &how, true, NULL, out, err);
}

static bool keep_unless_sse(void *out, const char *name, const char *value)
{
    if (!text_starts(name, "x-amz-server-side-encryption") &&
        !text_starts(name, S3_ATTRS_HIDDEN "sse-")) {
        s3_attrs_add(out, name, value);
    }
    return true;
}

/* Appends the attrs that @o has once @sse has encrypted one of its runs. */
static void put_attrs(const struct meta_object *o, const struct sse *sse,
                      struct buf *out)
{
    if (sse == NULL || o->parts > 0) {
        buf_append(out, o->attrs, o->attrs_len);
        return;
    }
    s3_attrs_begin(out);
    s3_attrs_each(o->attrs, o->attrs_len, keep_unless_sse, out);
    sse_attrs(sse, out);
}

/* ---- fetching ---- */

static int copy_run(const struct away_fetch *f, const struct meta_part *from,
                    struct sse *sse, struct store_put **put,
                    struct meta_content *content, struct err *err)
{
    struct object_put_how as;
    const struct store_put_how how = {
        .bucket = f->bucket, .sse = sse, .as = &as};
    struct bucket_rule rule;
    int rc = bucket_rules_get(f->store, f->bucket, &rule, err);

    if (rc != 0) {
        return rc;
    }
    as = (struct object_put_how){.compress = rule.compress && sse == NULL,
                                 .policy = rule.policy,
                                 .realm = rule.realm};
    return run_copy(f->store, from, how, f->pace, put, content, err);
}

/* The attrs are read again, so that a change during a long transfer does not
 * waste it. */
static int commit_run(struct away_fetch *f, const struct meta_part *run,
                      const struct sse *sse, const struct meta_content *content,
                      bool proven, struct err *err)
{
    struct command_version_place place = {
        .bucket = bytes_of(f->bucket),
        .key = bytes_of(f->key),
        .version = f->o->version != 0 ? f->o->version : META_VERSION_NULL,
        .body = f->body,
        .part = run->number,
        .time_ms = store_date_ms(f->store)};
    struct buf attrs = {0}, command = {0};
    struct meta_proposal answer = {.body = 0};
    struct meta_object now = {0};
    char *check;
    int rc = meta_version_get_whole(f->store->meta, f->bucket, f->key,
                                    place.version, false, &now, err);

    if (rc != 0) {
        return rc == ERR_NO_KEY || rc == ERR_NO_VERSION ? ERR_PRECONDITION : rc;
    }
    put_attrs(&now, sse, &attrs);
    place.read_attrs = bytes_at(now.attrs, now.attrs_len);
    place.attrs = bytes_of_buf(&attrs);
    command_place_swap(&place, bytes_at(run->manifest, run->manifest_len),
                       bytes_at(content->manifest, content->manifest_len));
    check = sse != NULL && run->number > 0 ? sse_salted(sse, "") : NULL;
    COMMAND(&command, MOVE_REPAIR, .place = place, .check = bytes_of(check),
            .proven = proven);
    rc = meta_propose_wait(f->store->meta, &command, &answer, err);
    f->body = rc == 0 ? answer.body : f->body;
    meta_object_free(&now);
    buf_free(&attrs);
    buf_free(&command);
    free(check);
    return rc;
}

int away_replace_run(struct away_fetch *f, const struct meta_part *run,
                     const struct meta_part *from, bool proven, struct err *err)
{
    struct store_put *put = NULL;
    struct meta_content content;
    struct sse *sse = NULL;
    int rc = make_sealer(f->store, f->o, &sse, err);

    if (rc == 0) {
        rc = copy_run(f, from, sse, &put, &content, err);
    }
    if (rc == 0) {
        rc = commit_run(f, run, sse, &content, proven, err);
        store_put_close(put, rc == 0 || rc == ERR_UNKNOWN);
    }
    sse_free(sse);
    return rc;
}

static int bring_unencrypted(const struct away_fetch *f,
                             const struct meta_part *run, struct err *err)
{
    struct store_put *put = NULL;
    struct meta_content content;
    int rc = copy_run(f, run, NULL, &put, &content, err);

    if (rc == 0) {
        rc = PROPOSE(f->store->meta, err, BODY_RECODE, .body = f->body,
                     .part = run->number, .run_hi = load_u64(run->manifest + 8),
                     .run_lo = load_u64(run->manifest + 16),
                     .content = command_content(&content),
                     .time_ms = clock_real_ms());
        store_put_close(put, rc == 0 || rc == ERR_UNKNOWN);
    }
    return rc;
}

static int bring_run(struct away_fetch *f, const struct meta_part *run,
                     struct err *err)
{
    /* No lock forbids this, because the version's bytes stay the same. */
    int rc = sse_kind_of(f->o->attrs, f->o->attrs_len) != SSE_NONE
                 ? away_replace_run(f, run, run, true, err)
                 : bring_unencrypted(f, run, err);

    /* It was deleted or changed, or another server has brought it back. */
    return rc == ERR_PRECONDITION ? 0 : rc;
}

int away_bring_back(struct away_fetch *f, struct err *err)
{
    int rc = 0;

    for (uint32_t i = 0; i < run_count(f->o) && rc == 0; i++) {
        struct meta_part run = {0};
        struct meta_away a;
        rc = run_get(f->store, f->o, i, &run, err);
        if (rc == ERR_NOT_FOUND) {
            return 0;
        }
        if (rc == 0 &&
            command_away_decode(run.manifest, run.manifest_len, &a) &&
            !a.sealed) {
            rc = bring_run(f, &run, err);
        }
        meta_part_free(&run);
    }
    return rc;
}
