/* Buckets that are moved in (store/moves/move.h): GET and POST of /-/moves, the
 * signed result of a proof, and the settings that the old store has. */
#include <stdlib.h>
#include <string.h>

#include "base/json.h"
#include "gateway/admin/admin.h"
#include "gateway/http/request.h"
#include "meta/meta_record.h"
#include "store/documents/s3_names.h"
#include "store/moves/move.h"
#include "store/store.h"

#define COUNT(a) (sizeof(a) / sizeof(a)[0])

static int put_move(struct request *r, const struct meta_record *record,
                    bool *first, struct err *err)
{
    struct buf *b = &r->reply_body;
    struct meta_away_count away;
    struct move_state s;
    int rc = move_away(r->store, record->bucket, &away, err);

    if (rc == 0 && move_state_read(record->value, record->len, &s)) {
        buf_str(b, *first ? "{" : ",{");
        put_json_member(b, "bucket", record->bucket, false);
        put_json_member(b, "state", move_state_name(&s), false);
        put_json_u64(b, "away_bytes", away.bytes, false);
        move_state_members(&s, b);
        buf_char(b, '}');
        *first = false;
    }
    return rc;
}

void admin_moves(struct request *r)
{
    struct meta_record *list = NULL;
    struct err err = {{0}};
    size_t count = 0;
    bool first = true;
    int rc;

    if (!admin_is_ready(r)) {
        return;
    }
    rc = meta_records(r->store->meta, META_RECORD_MOVE, &list, &count, &err);
    reply_json(r);
    buf_str(&r->reply_body, "{\"moves\":[");
    for (size_t i = 0; i < count && rc == 0; i++) {
        rc = put_move(r, &list[i], &first, &err);
    }
    buf_str(&r->reply_body, "]}\n");
    meta_records_free(list, count);
    if (rc != 0) {
        reply_forget(r);
        reply_err(r, rc, &err);
    }
}

/* ---- parameters: these functions return false or NULL after an error reply */

static const char *bucket_of(struct request *r)
{
    const char *bucket = request_param(r, "bucket");
    const char *why = "is required";

    if (bucket == NULL || !s3_bucket_name_valid(bucket, &why)) {
        reply_error(r, S3_InvalidBucketName, "bucket: %s", why);
        return NULL;
    }
    return bucket;
}

/* Sets *@out to the place in @words of the parameter @name. */
static bool choose(struct request *r, const char *name,
                   const char *const *words, size_t count, size_t *out)
{
    const char *value = request_param(r, name);
    struct buf all = {0};

    for (*out = 0; value != NULL && *out < count; ++*out) {
        if (strcmp(value, words[*out]) == 0) {
            return true;
        }
    }
    for (size_t i = 0; i < count; i++) {
        buf_printf(&all, "%s%s", i > 0 ? ", " : "", words[i]);
    }
    reply_error(r, S3_InvalidArgument, "%s: must be one of %s", name,
                (const char *)all.data);
    buf_free(&all);
    return false;
}

static const char *remote_of(struct request *r)
{
    const char *name = request_param(r, "remote");

    if (name == NULL) {
        reply_error(r, S3_InvalidArgument, "remote: is required");
    }
    return name;
}

/* ---- requests ---- */

static void refuse(struct request *r, int rc, const struct err *err)
{
    if (rc == ERR_NOT_FOUND || rc == ERR_PRECONDITION) {
        reply_error(r,
                    rc == ERR_NOT_FOUND ? S3_NotFound : S3_PreconditionFailed,
                    "%s", err->text);
    } else {
        reply_err(r, rc, err);
    }
}

void admin_move(struct request *r)
{
    struct command_actor actor;
    struct move_request m = {.force = admin_param_is_true(r, "force"),
                             .bytes = admin_param_is_true(r, "bytes"),
                             .sets_rate = request_param(r, "rate") != NULL,
                             .actor = &actor};
    struct err err = {{0}};
    size_t verb;
    int rc;

    if (!admin_is_ready(r) || (m.bucket = bucket_of(r)) == NULL ||
        (m.remote = remote_of(r)) == NULL ||
        !choose(r, "action", move_verbs, MOVE_VERBS, &verb) ||
        !request_param_u64(r, "rate", 0, 0, MOVE_RATE_MAX, &m.rate)) {
        return;
    }
    m.verb = (enum move_verb)verb;
    if (m.sets_rate && m.verb != MOVE_DO_START) {
        reply_error(r, S3_InvalidArgument, "rate: applies only to start");
        return;
    }
    request_who(r, &actor);
    rc = move_request(r->store, &m, &err);
    if (rc != 0) {
        refuse(r, rc, &err);
        return;
    }
    reply_json(r);
    buf_str(&r->reply_body, "{}\n");
}

void admin_move_proof(struct request *r)
{
    struct err err = {{0}};
    const char *bucket;
    int rc;

    if (!admin_is_ready(r) || (bucket = bucket_of(r)) == NULL) {
        return;
    }
    rc = move_signed_proof(r->store, bucket, &r->reply_body, &err);
    if (rc != 0) {
        refuse(r, rc, &err);
        return;
    }
    reply(r, 200);
    reply_header_text(r, "Content-Type", "application/jose");
    buf_char(&r->reply_body, '\n');
}

void admin_move_source(struct request *r)
{
    static const char *const settings[] = {
        "versioning",   "object-lock", "policy",  "lifecycle",
        "cors",         "tagging",     "website", "encryption",
        "notification", "replication"};
    const char *bucket = request_param(r, "bucket");
    struct buf answer = {0};
    struct err err = {{0}};
    const char *remote;
    size_t which = 0;
    int rc;

    if (!admin_is_ready(r) || (remote = remote_of(r)) == NULL ||
        (bucket != NULL &&
         (bucket_of(r) == NULL ||
          !choose(r, "setting", settings, COUNT(settings), &which)))) {
        return;
    }
    rc = move_ask_remote(r->store, remote, bucket, settings[which], &answer,
                         &err);
    if (rc != 0) {
        refuse(r, rc, &err);
    } else {
        reply_json(r);
        buf_append(&r->reply_body, answer.data, answer.len);
    }
    buf_free(&answer);
}
