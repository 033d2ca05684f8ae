/* A large object that a device sealed to the cluster: its parts are the slices
 * of one envelope. When all are there they are read once, opened, and stored
 * anew as one object; then the upload goes.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "crypto/seal/seal.h"
#include "fleet/sealed_to.h"
#include "gateway/http/request.h"
#include "gateway/http/same_bucket.h"
#include "gateway/s3/s3_sse.h"
#include "gateway/s3/sealed/edge_open.h"
#include "gateway/s3/sealed/edge_seal_mode.h"
#include "gateway/s3/upload/s3_upload.h"
#include "meta/tables/objects/command_object.h"
#include "meta/tables/objects/version_order.h"
#include "meta/tables/usage/meta_limit.h"
#include "policy/object_facts.h"
#include "policy/store_policy.h"
#include "store/documents/s3_attrs.h"
#include "store/identity/access.h"
#include "store/jobs/policy_walk.h"
#include "store/objects/s3_move.h"
#include "store/objects/store_get.h"
#include "store/store.h"

#define RUN ((size_t)256 << 10)

struct source {
    struct request *r;
    const struct edge_whole *w;
    size_t next; /* part */
    bool sealed; /* by the store, with: */
    uint8_t upload_key[AEAD_KEY], part_key[AEAD_KEY];
    struct meta_part part;  /* the one at hand, */
    struct meta_object run; /* as an object */
    struct store_get reader;
    struct seal_opener *opener;
    struct buf first; /* bytes of the envelope that were read ahead */
    struct buf text;
    size_t text_at;
    bool may_stay_sealed; /* it is known not to be meant for a cluster */
};

/* ---- the envelope ---- */

static int open_part(struct source *s, struct err *err)
{
    struct meta_part *parts = NULL;
    size_t count = 0;
    int rc = meta_upload_parts(s->r->store->meta, s->w->upload->id,
                               (uint32_t)s->w->parts[s->next].number - 1, 1,
                               true, &parts, &count, err);

    if (rc != 0) {
        return rc;
    }
    store_get_close(&s->reader);
    meta_part_free(&s->part);
    if (count > 0) {
        s->part = parts[0];
    }
    free(parts);
    if (count == 0 || s->part.number != s->w->parts[s->next].number) {
        return err_set(err, ERR_NO_UPLOAD,
                       "a part of the multipart upload no longer exists");
    }
    if (s->sealed && !sse_part_key(s->upload_key, s->part.check, s->part_key)) {
        return err_set(err, ERR_CORRUPT,
                       "the salt of an encrypted part is missing");
    }
    s->run = (struct meta_object){.size_bytes = s->part.size_bytes,
                                  .inline_bytes = s->part.inline_bytes,
                                  .manifest = s->part.manifest,
                                  .manifest_len = s->part.manifest_len};
    s->reader = (struct store_get){.store = s->r->store,
                                   .object = &s->run,
                                   .left = s->part.size_bytes,
                                   .key = s->sealed ? s->part_key : NULL};
    s->next++;
    return 0;
}

/* Append the next bytes of the envelope; none at its end. */
static int take_sealed(struct source *s, struct buf *out, struct err *err)
{
    struct object_bytes b;
    int rc = 0;

    if (s->first.len > 0) {
        buf_append(out, s->first.data, s->first.len);
        buf_free(&s->first);
        return 0;
    }
    while (rc == 0 && s->reader.left == 0 && s->next < s->w->count) {
        rc = open_part(s, err);
    }
    if (rc != 0 || s->reader.left == 0) {
        return rc;
    }
    rc = store_get_take(&s->reader, RUN, &b, err);
    if (rc == 0) {
        buf_append(out, b.p, b.len);
        object_bytes_free(s->r->store->objects, &b);
    }
    return rc;
}

/* ---- the text ---- */

static int open_more(struct source *s, struct err *err)
{
    struct buf sealed = {0};
    size_t made = 0;
    int rc = take_sealed(s, &sealed, err);

    if (rc != 0) {
        buf_free(&sealed);
        return rc;
    }
    buf_clear(&s->text);
    s->text_at = 0;
    buf_reserve(&s->text, SEAL_OPEN_UPDATE_MAX(sealed.len) + SEAL_CHUNK);
    if (sealed.len > 0) {
        rc = seal_opener_update(s->opener, sealed.data, sealed.len,
                                s->text.data, &made, err);
    } else {
        rc = seal_opener_final(s->opener, s->text.data, &made, err);
        if (rc == 0 && made == 0) {
            rc = err_set(err, ERR_MISMATCH, "the sealed data is too short");
        }
    }
    s->text.len = rc == 0 ? made : 0;
    buf_free(&sealed);
    return rc == 0 ? 0 : err_wrap(err, ERR_MISMATCH, "the envelope");
}

/* For s3_move.h. The last bytes come only when all was proved genuine. */
static int read_text(void *arg, uint8_t *out, size_t len, struct err *err)
{
    struct source *s = arg;

    while (len > 0) {
        size_t n = s->text.len - s->text_at;
        if (n == 0) {
            int rc = open_more(s, err);
            if (rc != 0) {
                return rc;
            }
            continue;
        }
        n = n < len ? n : len;
        memcpy(out, s->text.data + s->text_at, n);
        s->text_at += n;
        out += n;
        len -= n;
    }
    return 0;
}

/* ---- judging ---- */

/* Sets s->may_stay_sealed. Returns ERR_DENIED if there is nothing to open. */
static int read_head(struct source *s, struct seal_head *head, struct err *err)
{
    struct key_id key = {""};
    bool is_cluster = false;
    int parsed, rc = take_sealed(s, &s->first, err);

    if (rc != 0) {
        return rc;
    }
    parsed = seal_head_parse(s->first.data, s->first.len, head, err);
    if (parsed == 0) {
        key = key_id_of_header(head->header, head->header_len);
    }
    if (seal_is_envelope(s->first.data, s->first.len) &&
        edge_seal_mode_query(s->r, key, &is_cluster, err) != 0) {
        return ERR_UNAVAILABLE;
    }
    s->may_stay_sealed = !is_cluster;
    if (parsed == 0 && !is_cluster &&
        !edge_open_names_cluster(s->r->store, head->header, head->header_len)) {
        return ERR_DENIED;
    }
    return parsed;
}

/* Agents set an object aside for InvalidRequest. For AccessDenied, the oldest
 * ones would drop it. */
static void refuse(struct request *r, const char *why)
{
    reply_error(r, S3_InvalidRequest, "%s", why);
}

/* @ids are the recipients of an envelope. In doubt, the completion decides. */
static bool lacks_key(struct request *r, const char *ids)
{
    enum edge_key_state state;
    struct key_id first = {""};
    bool is_cluster = false;

    snprintf(first.text, sizeof first.text, "%s", ids);
    if (edge_seal_mode_query(r, first, &is_cluster, NULL) != 0 || !is_cluster) {
        return false;
    }
    state = edge_open_key_state(r->store, ids);
    return state == EDGE_KEY_FOREIGN || state == EDGE_KEY_MAYBE_LOST;
}

/* Returns why the bucket's rules refuse an upload with these @attrs and the
 * recipients @ids, or NULL. The caller frees it. */
static char *find_objection(struct request *r, const struct buf *attrs,
                            const char *ids)
{
    const struct store_rule *rule;
    struct access_bucket *b = NULL;
    struct object_facts facts;
    size_t len = strlen(r->key);
    char *why = NULL;

    if (access_bucket(r->store, r->bucket, &b, NULL) != 0) {
        return NULL;
    }
    object_facts_read(attrs->data, attrs->len, &facts);
    facts.envelope = edge_open_key_state(r->store, ids) != EDGE_KEY_HELD;
    facts.recipients = ids;
    facts.recipients_len = strlen(ids);
    rule = store_policy_unsealed(b->demands, r->key, len, &facts);
    /* The store itself provides the other kinds of sealing. */
    if (rule != NULL && rule->sealing == STORE_SEALING_END_TO_END) {
        why = policy_wants_sealing(r->store, r->bucket, r->key);
    } else if (store_policy_aimless(b->demands, r->key, len, &facts) != NULL) {
        why = mem_strdup(command_refusal_text(COMMAND_REFUSED_AIMLESS));
    }
    access_bucket_free(b);
    return why;
}

bool edge_open_check_announced(struct request *r, const struct buf *attrs)
{
    const char *ids = request_header(r, SEALED_TO_HEADER);
    char *why;

    if (ids == NULL || r->user == NULL || r->user->device == 0) {
        return true;
    }
    if (strcmp(ids, OBJECT_ENVELOPE_AGE) != 0 && lacks_key(r, ids)) {
        refuse(r, KEY_ID_MISSING);
        return false;
    }
    why = find_objection(r, attrs, ids);
    if (why == NULL) {
        return true;
    }
    reply_error(r, s3_error_of(ERR_POLICY), "%s", why);
    free(why);
    return false;
}

bool edge_open_check_first_part(struct request *r)
{
    struct buf attrs = {0};
    bool refused;
    char *ids;

    if (r->user == NULL || r->user->device == 0) {
        return true;
    }
    s3_attrs_begin(&attrs);
    s3_upload_attrs(r->upload, &attrs);
    ids = s3_attrs_get(attrs.data, attrs.len, OBJECT_ENVELOPE);
    refused = ids != NULL && strcmp(ids, OBJECT_ENVELOPE_AGE) != 0 &&
              lacks_key(r, ids);
    if (refused) {
        refuse(r, KEY_ID_MISSING);
    }
    free(ids);
    buf_free(&attrs);
    return !refused;
}

/* Is it sealed to the cluster? Then an opener is ready, and *@size known. */
static int begin(struct source *s, uint64_t *size, struct err *err)
{
    struct meta_object upload = {.attrs = s->w->upload->attrs,
                                 .attrs_len = s->w->upload->attrs_len};
    struct seal_identity own;
    struct seal_head head;
    int rc;

    if (!s3_sse_open(s->r, &upload, &s->sealed, s->upload_key)) {
        return ERR_PRECONDITION; /* replied */
    }
    rc = read_head(s, &head, err);
    if (rc == 0 && (head.flags != 0 || head.size > s->w->size_bytes)) {
        rc = err_set(err, ERR_CORRUPT,
                     "the cluster cannot decrypt this envelope format");
    }
    if (rc == 0) {
        rc = seal_text_size(s->w->size_bytes - head.size, size, err);
    }
    if (rc == 0) {
        rc = edge_open_identity(s->r->store, head.header, head.header_len, &own,
                                err);
    }
    if (rc == 0) {
        s->opener = seal_opener_new(&own, 1);
        mem_wipe(&own, sizeof own);
    }
    return rc;
}

static void source_free(struct source *s)
{
    store_get_close(&s->reader);
    meta_part_free(&s->part);
    seal_opener_free(s->opener);
    buf_free(&s->first);
    buf_wipe(&s->text);
    mem_wipe(s, sizeof *s);
}

/* ---- the object ---- */

static int name_it(struct request *r, struct edge_whole *w,
                   const struct s3_move *m, struct err *err)
{
    const struct meta_upload *u = w->upload;
    struct buf attrs = {0};
    int rc;

    s3_attrs_begin(&attrs);
    s3_attrs_copy_acl(u->attrs, u->attrs_len, &attrs);
    s3_attrs_copy_plain(u->attrs, u->attrs_len, false, &attrs);
    sse_attrs(m->sse, &attrs);
    s3_attrs_add(&attrs, s3_checksum_header(m->kind), m->value);
    s3_attrs_add(&attrs, "x-amz-checksum-type", "FULL_OBJECT");
    buf_clear(&r->command);
    COMMAND(&r->command, OBJECT_PUT, .bucket = bytes_of(r->bucket),
            .key = bytes_of(r->key),
            .condition = command_condition(w->condition),
            .content = command_content(&m->content), .etag = bytes_of(m->etag),
            .attrs = bytes_of_buf(&attrs), .time_ms = r->date_ms);
    command_add_more(&r->command, 0, w->more);
    /* A limit must not count the parts and the object together. */
    command_add_more(&r->command, 0, &(struct command_more){.upload = u->id});
    version_order_add_option(&r->command);
    rc = same_target_wait(r, err);
    if (rc == 0) {
        rc = meta_propose_within(r->store->meta, r->bucket, r->key, &r->command,
                                 &r->proposal, err);
    }
    buf_free(&attrs);
    if (rc == 0) {
        memcpy(w->etag, m->etag, sizeof w->etag);
        memcpy(w->check, m->value, sizeof w->check);
    }
    return rc;
}

int edge_open_upload(struct request *r, struct edge_whole *w, bool *opened,
                     struct err *err)
{
    struct source s = {.r = r, .w = w};
    struct s3_move m = {.store = r->store,
                        .bucket = r->bucket,
                        .kind = DIGEST_CRC64NVME,
                        .read = read_text,
                        .arg = &s};
    int rc;

    *opened = false;
    if (r->user == NULL || r->user->device == 0) {
        return 0;
    }
    rc = begin(&s, &m.reader.left, err);
    if (s.may_stay_sealed && edge_open_is_hopeless(rc)) {
        source_free(&s);
        return 0;
    }
    if (rc == 0 && !edge_open_sse(r, &m.sse)) {
        rc = ERR_PRECONDITION; /* replied */
    }
    if (rc == 0) {
        rc = s3_move_bytes(&m, err);
    }
    *opened = !(s.may_stay_sealed && edge_open_is_hopeless(rc));
    if (rc == 0) {
        rc = name_it(r, w, &m, err);
    } else if (!*opened) {
        log_line(
            LOG_WARN, "could not decrypt a sealed object; stored as received",
            "device", r->user->name, "key", r->key, "reason", err->text, NULL);
        rc = 0;
    } else if (edge_open_is_hopeless(rc) && r->status == 0) {
        refuse(r, err->text);
    }
    s3_move_close(&m, rc == 0 || rc == ERR_UNKNOWN);
    sse_free(m.sse);
    source_free(&s);
    return rc;
}
