#include "gateway/s3/sealed/hidden_part.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "gateway/http/request.h"
#include "gateway/s3/sealed/envelope.h"
#include "meta/meta.h"
#include "meta/tables/buckets/command_record.h"
#include "meta/tables/objects/command_object.h"
#include "meta/tables/usage/meta_limit.h"
#include "store/documents/s3_xml.h"
#include "store/objects/s3_move.h"
#include "store/objects/sse.h"
#include "store/store.h"

/* Sets *@out to the part @number, or to NULL if the upload lacks it. */
static int read_part(struct request *r, const uint8_t id[META_UPLOAD_ID],
                     uint32_t number, bool with_content, struct meta_part **out,
                     struct err *err)
{
    struct meta_part *part = NULL;
    size_t count = 0;
    int rc = meta_upload_parts(r->store->meta, id, number - 1, 1, with_content,
                               &part, &count, err);

    if (rc != 0) {
        return rc;
    }
    if (count > 0 && part->number == number) {
        *out = part;
        return 0;
    }
    if (count > 0) {
        meta_part_free(part);
    }
    free(part);
    *out = NULL;
    return 0;
}

static void free_part(struct meta_part *part)
{
    if (part != NULL) {
        meta_part_free(part);
        free(part);
    }
}

/* ---- hiding ---- */

/* A part 1 that is stored and not hidden has been judged. */
static bool has_sealed_beginning(struct request *r,
                                 const uint8_t id[META_UPLOAD_ID])
{
    struct meta_part *first = NULL;
    bool has = read_part(r, id, 1, false, &first, NULL) == 0 && first != NULL &&
               !sse_is_hidden(first->etag);

    free_part(first);
    return has;
}

static bool is_sealed(struct request *r, const struct store_get *source)
{
    struct buf attr = {0};
    bool is;

    envelope_of_copy(r, source->object, source->key, &attr);
    is = attr.len > 0;
    buf_free(&attr);
    return is;
}

static bool can_be_judged(struct request *r, const uint8_t id[META_UPLOAD_ID],
                          uint64_t number, const struct store_get *source)
{
    if (number == 1) {
        return source == NULL || (source->offset == 0 && is_sealed(r, source));
    }
    return has_sealed_beginning(r, id) ||
           (source != NULL && is_sealed(r, source));
}

bool hidden_part_prepare(struct request *r, const struct store_get *source,
                         struct sse **sse)
{
    static const struct buf plain = {0};
    uint8_t id[META_UPLOAD_ID];
    struct err err = {{0}};
    uint64_t number;

    if (*sse != NULL || !envelope_is_refused_now(r, &plain)) {
        return true;
    }
    if (!request_upload_id(r, id) ||
        !request_param_u64(r, "partNumber", 0, 1, META_PARTS_MAX, &number)) {
        return false;
    }
    if (can_be_judged(r, id, number, source) ||
        sse_make_hidden(r->store, !request_on_loop(r), sse, &err) == 0) {
        return true;
    }
    reply_err(r, ERR_UNAVAILABLE, &err);
    return false;
}

/* ---- revealing ---- */

static int name_anew(struct request *r, const uint8_t id[META_UPLOAD_ID],
                     const struct meta_part *part, const struct s3_move *m,
                     struct err *err)
{
    struct buf command = {0};
    int rc;

    COMMAND(&command, PART_PUT, .upload = id, .number = part->number,
            .content = command_content(&m->content), .etag = bytes_of(m->etag),
            .check = bytes_of(sse_unsalted(part->check)),
            .time_ms = r->time_ms);
    command_config_replaces(&command, bytes_of(part->etag));
    rc = meta_propose_within(r->store->meta, r->bucket, r->key, &command, NULL,
                             err);
    buf_free(&command);
    return rc;
}

static int store_anew(struct request *r, const uint8_t id[META_UPLOAD_ID],
                      const struct meta_part *part, struct err *err)
{
    const struct meta_object run = {.size_bytes = part->size_bytes,
                                    .manifest = part->manifest,
                                    .manifest_len = part->manifest_len};
    uint8_t key[AEAD_KEY];
    struct s3_move m = {.store = r->store,
                        .bucket = r->bucket,
                        .kind = DIGEST_CRC64NVME,
                        .reader = {.store = r->store,
                                   .object = &run,
                                   .left = run.size_bytes,
                                   .is_copy = true,
                                   .key = key}};
    int rc;

    if (sse_hidden_key(r->store, part->etag, part->check, key, err) != 0) {
        return err_wrap(err, ERR_UNAVAILABLE, "part %u", part->number);
    }
    rc = s3_move_bytes(&m, err);
    if (rc == 0) {
        rc = name_anew(r, id, part, &m, err);
    }
    s3_move_close(&m, rc == 0 || rc == ERR_UNKNOWN);
    mem_wipe(key, sizeof key);
    return rc;
}

/* A part that is replaced before or while it is copied stays as it is then. The
 * completion's apply accepts it only if it has the wanted bytes. */
static int reveal(struct request *r, const uint8_t id[META_UPLOAD_ID],
                  const struct s3_wanted_part *wanted, struct err *err)
{
    struct meta_part *part = NULL;
    char etag[META_ETAG_MAX + 1];
    int rc = read_part(r, id, wanted->number, true, &part, err);

    if (part != NULL && sse_is_hidden(part->etag) &&
        strcmp(sse_shown_etag(part->etag, etag), wanted->etag) == 0) {
        rc = store_anew(r, id, part, err);
    }
    free_part(part);
    return rc == ERR_PRECONDITION ? 0 : rc;
}

/* The object's beginning may be missing because a completion has just ended the
 * upload. That is no refusal. */
static int refuse(struct request *r, const struct meta_upload *upload,
                  struct err *err)
{
    struct meta_part *first = NULL;
    int rc = read_part(r, upload->id, 1, false, &first, err);

    free_part(first);
    if (rc != 0) {
        return rc;
    }
    return err_set(err, ERR_POLICY, "the object is not sealed");
}

int hidden_parts_reveal(struct request *r, const struct meta_upload *upload,
                        const struct xml_complete *wanted, size_t count,
                        struct err *err)
{
    struct buf attr = {0};
    bool is_refused;
    int rc = 0;

    CHECK(count <= wanted->count);
    if (count == 0) {
        return 0;
    }
    envelope_of_upload(r, upload, &wanted->parts[0], &attr);
    is_refused = envelope_is_refused_now(r, &attr);
    buf_free(&attr);
    if (is_refused) {
        return refuse(r, upload, err);
    }
    for (size_t i = 0; i < count && rc == 0; i++) {
        rc = reveal(r, upload->id, &wanted->parts[i], err);
    }
    return rc;
}
