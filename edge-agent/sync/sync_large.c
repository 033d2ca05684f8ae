/* sync_large.c: an object too large for a batch, as an S3 multipart upload.
 *
 * Create, parts of SYNC_PART bytes (fewer over a slow link), complete; each a
 * request of its own, so that batches go on beside it. DATA/upload.json holds
 * the upload's id: after a cut or a restart the parts that the cluster has are
 * asked for, and those that are the same are not sent again. Complete carries
 * the object's sequence, so that it counts once. Source: AWS API reference,
 * CreateMultipartUpload, UploadPart, ListParts, CompleteMultipartUpload,
 * AbortMultipartUpload.
 *
 * An object from before the start may have been delivered just before a power
 * cut. So the cluster is asked first, with a Complete of no upload, which it
 * answers as a repeat if it has the object's sequence. So it is for a file,
 * once the abort of its upload has made the answer final.
 *
 * An upload whose object is given up, or whose place in upload.json another one
 * needs, is aborted: its parts would stay at the store for ever. */
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/number.h"
#include "base/text.h"
#include "crypto/base64.h"
#include "crypto/prim.h"
#include "edge-agent/sync/sync_reference.h"
#include "edge-agent/sync/sync_upload.h"
#include "fleet/batch.h"
#include "fleet/sealed_to.h"

#define UPLOAD_ID_MAX 1024
#define SKIPS_AT_ONCE 4 /* parts read to be compared, between other work */
#define STRIKES_MAX 3   /* an abort is given up after so many refusals */

#define NO_UPLOAD "00000000000000000000000000000000"

/* ---- life ---- */

static void rewind_parts(struct large *l)
{
    intake_envelope_close(l->envelope);
    l->envelope = NULL;
    buf_clear(&l->bytes);
    l->done = 0;
    l->done_bytes = 0;
    l->unconfirmed = 0;
}

void sync_large_free(struct sync *s)
{
    sync_upload_free(s->large);
    s->large = NULL;
}

bool sync_large_idle(const struct sync *s)
{
    return s->large != NULL && !s->large->flying;
}

uint8_t sync_large_class(const struct sync *s)
{
    CHECK(s->large != NULL);
    return s->large->class_id;
}

void sync_large_end(struct sync *s)
{
    sync_upload_forget(s);
    sync_large_free(s);
    sync_plan_anew(&s->plan); /* other large objects waited */
}

void sync_large_abandon(struct sync *s)
{
    if (s->large->upload == NULL) {
        sync_large_end(s);
        return;
    }
    rewind_parts(s->large);
    buf_free(&s->large->bytes);
    s->large->strikes = 0;
    s->large->step = ABORT;
}

void sync_large_close_file(struct sync *s, int code, const char *why)
{
    if (s->large->id == FILE_ID) {
        s->files.close(s->files.arg, code, why);
        sync_plan_anew(&s->plan); /* large objects waited */
    }
}

void sync_large_interrupt(struct sync *s)
{
    bool parked = sync_upload_park(s);

    if (s->large->id != FILE_ID) {
        sync_plan_put_back(&s->plan, s->large->id);
        sync_large_free(s);
    } else if (parked) {
        s->suspended = s->large;
        s->large = NULL;
    } else {
        sync_large_close_file(s, ERR_UNAVAILABLE, "");
        sync_large_abandon(s);
    }
    sync_plan_anew(&s->plan);
}

/* Abort the upload that is kept unless it is of @id, or while @id is 0 of an
 * object that is held. False: there is none such. */
static bool abandon_kept(struct sync *s, uint64_t id)
{
    struct large *kept = sync_upload_find(s, sync_upload_slot(s, id));

    if (kept == NULL || kept->id == id ||
        (id == 0 && spool_index_get(spool_held(s->spool), kept->id) != NULL)) {
        sync_upload_free(kept);
        return false;
    }
    s->large = kept;
    kept->class_id = SPOOL_CLASSES - 1;
    kept->step = ABORT;
    return true;
}

void sync_large_resume(struct sync *s)
{
    s->slots_to_check = UPLOAD_SLOTS;
    if (abandon_kept(s, 0)) {
        s->large->in_doubt = s->store == NULL && s->large->sequence != 0;
    }
}

/* A file that has no upload yet is offered again later. */
static void return_file(struct sync *s)
{
    sync_large_close_file(s, ERR_UNAVAILABLE, "");
    sync_large_end(s);
}

/* True when the answer shows what was @expected. */
static bool landed(struct flight *f, int code, const struct uplink_answer *a,
                   const char *why, struct s3_expected expected)
{
    struct sync *s = f->sync;
    struct s3_outcome o;

    s->large->flying = false;
    if (!sync_landed(f, code, a, why)) {
        return false;
    }
    o = sync_s3_classify(a, &expected);
    if (o.verdict != S3_VERDICT_DONE) {
        sync_large_refused(s, a, &o);
    } else {
        s->large->strikes = 0;
    }
    return o.verdict == S3_VERDICT_DONE;
}

/* ---- create ---- */

static void on_created(void *arg, int code, const struct uplink_answer *a,
                       const char *why)
{
    struct flight *f = arg;
    struct sync *s = f->sync;
    const char *id;
    size_t len = 0;

    if (landed(f, code, a, why, (struct s3_expected){0})) {
        id = s3_answer_element((const char *)a->body,
                               (const char *)a->body + a->body_len, "UploadId",
                               &len);
        if (id == NULL || len == 0 || len > UPLOAD_ID_MAX ||
            memchr(id, '&', len) != NULL) {
            sync_failed(s, "the gateway's answer has no valid upload id");
        } else {
            sync_succeeded(s);
            s->large->upload = mem_strndup(id, len);
            s->large->step = PART;
            sync_upload_keep(s);
        }
    }
    if (s->large != NULL && s->large->id == FILE_ID &&
        s->large->step == CREATE) {
        return_file(s); /* an offline device holds no file open */
    }
    sync_pump(s);
}

static int send_create(struct flight *f, const struct spool_object *o,
                       struct err *err)
{
    struct sync *s = f->sync;
    struct buf fields = {0};
    struct uplink_request r = {.method = "POST"};
    struct sealed_to ids = {""};
    int code = s->store == NULL ? sync_upload_recipients(s, &ids, err) : 0;
    char *path;

    if (code != 0) {
        return code;
    }
    if (ids.text[0] != '\0') {
        buf_printf(&fields, SEALED_TO_HEADER ": %s\r\n%s", ids.text,
                   sync_key_headers(s));
    }
    r.path = path = mem_printf("%s?uploads", s->large->path);
    sync_put_meta(s, o, &fields);
    sync_own_key_put_fields(s, o, OWN_KEY_CREATE, &fields);
    if (s->large->is_conditional) {
        sync_upload_put_number(s, &fields);
    }
    r.fields = (char *)fields.data;
    sync_send(f, FLIGHT_LARGE, &r, on_created);
    buf_free(&fields);
    free(path);
    return 0;
}

static char *upload_path(const struct large *l, const char *more)
{
    struct buf b = {0};
    size_t len;

    buf_printf(&b, "%s?%suploadId=", l->path, more);
    text_uri_encode(&b, l->upload, strlen(l->upload), false);
    return (char *)buf_take(&b, &len);
}

/* ---- what the cluster has ---- */

static bool says(const struct uplink_answer *a, const char *text)
{
    return memmem(a->body, a->body_len, text, strlen(text)) != NULL;
}

static void on_listed(void *arg, int code, const struct uplink_answer *a,
                      const char *why)
{
    struct flight *f = arg;
    struct sync *s = f->sync;

    if (landed(f, code, a, why,
               (struct s3_expected){.result = "ListPartsResult"})) {
        size_t before = s->large->listed;
        sync_upload_read_list(s->large, a);
        sync_succeeded(s);
        if (!says(a, "<IsTruncated>true</IsTruncated>") ||
            s->large->listed == before) {
            s->large->step = PART;
        }
    }
    sync_pump(s);
}

static void send_list(struct flight *f)
{
    struct large *l = f->sync->large;
    char *more = mem_printf("max-parts=%d&part-number-marker=%zu&", PARTS_PAGE,
                            l->listed);
    char *path = upload_path(l, more);
    struct uplink_request r = {.method = "GET", .path = path};

    sync_send(f, FLIGHT_LARGE, &r, on_listed);
    free(path);
    free(more);
}

/* ---- parts ---- */

/* As the cluster has it, or as the link allows, in PARTS_MAX parts at most. */
static size_t part_size(const struct sync *s)
{
    const struct large *l = s->large;
    uint64_t left = l->size - l->done_bytes;
    uint64_t size = l->part_max, least;

    if (l->done < l->listed) {
        size = l->parts[l->done].size;
    } else if (s->store == NULL) {
        least = left / (PARTS_MAX - l->done) + 1;
        size = sync_reference_request_max(
            s, l->id, sync_is_slow(s) ? s->request_max : l->part_max);
        size = smaller_u64(size, sync_reference_allowance(s, l->id));
        size = size > least ? size : least;
    }
    return left < size ? (size_t)left : (size_t)size;
}

/* Reads beyond the part, because only its end tells the size of a file. */
static int fill_from_file(struct sync *s, struct err *err)
{
    struct large *l = s->large;
    int code = 0;

    while (code == 0 && l->bytes.len <= l->want && l->more) {
        code = s->files.read(s->files.arg, &l->bytes, &l->more, err);
    }
    l->size = larger_u64(l->done_bytes + l->bytes.len, l->more ? l->size : 0);
    l->want = (size_t)smaller_u64(l->want, l->bytes.len);
    return code;
}

/* Read until the part is at hand. */
static int fill(struct sync *s, struct err *err)
{
    struct large *l = s->large;
    size_t want = l->want;
    uint64_t size;
    int code = 0;

    if (l->envelope == NULL) {
        code = intake_envelope_open(s->intake, l->id, &l->envelope, &size, err);
        if (code == 0 && size != l->size) {
            code = err_set(err, ERR_CORRUPT, "the object's size has changed");
        }
        l->more = true;
    }
    buf_reserve(&l->bytes, l->part_max + SPOOL_PAYLOAD_MAX - l->bytes.len);
    while (code == 0 && l->bytes.len < want && l->more) {
        code = intake_envelope_next(l->envelope, &l->bytes, &l->more, err);
    }
    if (code == 0 && l->bytes.len < want) {
        code = err_set(err, ERR_CORRUPT,
                       "the object is shorter than its recorded size");
    }
    return code;
}

static void next_part(struct large *l)
{
    size_t size = l->want;

    memmove(l->bytes.data, l->bytes.data + size, l->bytes.len - size);
    l->bytes.len -= size;
    l->done++;
    l->unconfirmed = 0;
    l->done_bytes += size;
    if (l->done_bytes == l->size) {
        l->step = COMPLETE;
    }
}

static void on_part(void *arg, int code, const struct uplink_answer *a,
                    const char *why)
{
    struct flight *f = arg;
    struct sync *s = f->sync;

    if (landed(f, code, a, why,
               (struct s3_expected){.stored = true, .md5 = f->md5})) {
        const char *text = http_field(a->head, "ETag");
        char *etag = sync_upload_etag(text, strlen(text));
        if (etag == NULL) {
            sync_failed(s, "the answer to a part has an invalid ETag");
        } else {
            sync_succeeded(s);
            sync_upload_set_part(s->large, s->large->done, etag,
                                 s->large->want);
            sync_upload_note_part(s, f->md5);
            sync_plan_note_passed(&s->plan, s->large->id);
            s->large->advanced = true;
            next_part(s->large);
        }
    }
    sync_pump(s);
}

static void send_part(struct flight *f)
{
    struct large *l = f->sync->large;
    char text[BASE64_MAX(PRIM_MD5)];
    char *more = mem_printf("partNumber=%zu&", l->done + 1);
    char *path = upload_path(l, more);
    char *fields = mem_printf("Content-MD5: %s\r\n%s",
                              base64_write(f->md5, PRIM_MD5, text),
                              sync_key_headers(f->sync));
    struct uplink_request r = {.method = "PUT",
                               .path = path,
                               .fields = fields,
                               .body = l->bytes.data,
                               .body_len = l->want};

    l->unconfirmed = l->want;
    sync_reference_charge(f->sync, l->id, l->want, false);
    sync_send(f, FLIGHT_LARGE, &r, on_part);
    free(fields);
    free(path);
    free(more);
}

/* Send the next part that the cluster does not have. False: nothing is sent
 * now. */
static bool go_on(struct flight *f, struct err *err, int *code)
{
    struct sync *s = f->sync;
    struct large *l = s->large;

    for (int i = 0; i < SKIPS_AT_ONCE; i++) {
        if (sync_traffic_invades(s, l->id, part_size(s)) &&
            sync_traffic_defer(s, part_size(s))) {
            return false;
        }
        sync_upload_pass_numbers(l, part_size(s));
        l->want = part_size(s);
        *code = l->id == FILE_ID ? fill_from_file(s, err) : fill(s, err);
        if (*code != 0) {
            return false;
        }
        prim_md5(l->bytes.data, l->want, f->md5);
        if (!sync_upload_has_part(s, f->md5)) {
            send_part(f);
            return true;
        }
        next_part(l);
        if (l->step == COMPLETE) {
            break;
        }
    }
    s->is_comparing = true; /* others first, then here again */
    return false;
}

/* ---- complete ---- */

static bool is_repeat(const struct uplink_answer *a)
{
    const char *repeated = http_field(a->head, "x-godwit-repeated");

    return a->status == 200 && repeated != NULL &&
           strcmp(repeated, "true") == 0;
}

static void on_completed(void *arg, int code, const struct uplink_answer *a,
                         const char *why)
{
    struct flight *f = arg;
    struct sync *s = f->sync;
    bool again = code == 0 && s->store == NULL && is_repeat(a);
    const struct s3_expected expected = {
        .result = again ? NULL : "CompleteMultipartUploadResult"};

    if (landed(f, code, a, why, expected)) {
        /* One that was shed meanwhile may be called repeated, as in a batch. */
        bool held = s->large->id == FILE_ID ||
                    spool_index_get(spool_held(s->spool), s->large->id) != NULL;
        s->file_was_lost &= s->large->id != FILE_ID;
        s->slots_to_check = UPLOAD_SLOTS; /* a parked object may be gone */
        if (again && held && (s->overtaken || (s->large->fresh && !a->again))) {
            sync_copied(s, s->large->sequence);
        } else if (s->large->id == FILE_ID) {
            sync_succeeded(s);
            s->repeated += again;
            spool_count(s->spool, SPOOL_DELIVERED, s->large->size);
            sync_large_close_file(s, 0, "");
            sync_large_end(s);
        } else {
            uint64_t id = s->large->id;
            sync_succeeded(s);
            s->repeated += again;
            sync_large_end(s);
            sync_delivered(s, id);
        }
    }
    sync_pump(s);
}

/* A file is deleted on this evidence. Below the floor, a repeat is none. */
static bool has_arrived(const struct large *l, const struct uplink_answer *a)
{
    const char *text = http_field(a->head, "x-godwit-floor");
    uint64_t floor;

    return is_repeat(a) && text != NULL && text_u64(text, &floor) &&
           floor <= l->sequence;
}

static void settle_doubt(struct sync *s, const struct uplink_answer *a)
{
    struct s3_outcome o = sync_s3_classify(a, &(struct s3_expected){0});
    bool arrived = has_arrived(s->large, a);

    if (o.verdict == S3_VERDICT_RETRY && strcmp(o.code, "NoSuchUpload") != 0) {
        sync_s3_failed(s, a, &o);
        return;
    }
    sync_succeeded(s);
    if (arrived) {
        spool_count(s->spool, SPOOL_DELIVERED, 0);
    }
    if (s->files.settle != NULL) { /* or the file may be delivered again */
        s->files.settle(s->files.arg, arrived);
    }
    sync_large_end(s);
}

static void on_asked(void *arg, int code, const struct uplink_answer *a,
                     const char *why)
{
    struct flight *f = arg;
    struct large *l = f->sync->large;

    if (l->in_doubt) {
        l->flying = false;
        if (sync_landed(f, code, a, why)) {
            settle_doubt(f->sync, a);
        }
        sync_pump(f->sync);
        return;
    }
    if (code != 0 || a->status >= 500 || is_repeat(a) ||
        sync_conflict(a) != 0) {
        on_completed(arg, code, a, why);
        return;
    }
    l->flying = false;
    l->step = l->upload != NULL ? LIST : CREATE;
    (void)sync_landed(f, code, a, why);
    sync_pump(f->sync);
}

static void prepare_complete(struct sync *s)
{
    struct large *l = s->large;

    if (l->id != FILE_ID) {
        l->fresh =
            l->id >= s->first_id && l->id > s->completed && l->id > s->resized;
        s->completed = larger_u64(l->id, s->completed);
        return;
    }
    l->fresh = l->sequence == 0;
    if (l->fresh && s->store == NULL) {
        sync_upload_number(s);
    }
}

static void send_complete(struct flight *f, const struct spool_object *o)
{
    struct sync *s = f->sync;
    struct large *l = s->large;
    char *path = l->step == ASK ? mem_printf("%s?uploadId=" NO_UPLOAD, l->path)
                                : upload_path(l, "");
    [[gnu::cleanup(buf_free)]] struct buf fields = {};
    struct uplink_request r = {.method = "POST", .path = path};

    buf_printf(&fields, "Content-Type: application/xml\r\n%s",
               sync_key_headers(s));
    sync_upload_put_number(s, &fields);
    sync_own_key_put_fields(s, o, OWN_KEY_COMPLETE, &fields);
    r.fields = (const char *)fields.data;
    buf_clear(&f->body);
    buf_str(&f->body, "<CompleteMultipartUpload>");
    for (size_t i = 0; i < l->done; i++) {
        if (l->parts[i].size > 0) {
            buf_printf(
                &f->body,
                "<Part><PartNumber>%zu</PartNumber><ETag>%s</ETag></Part>",
                i + 1, l->parts[i].etag);
        }
    }
    buf_str(&f->body, "</CompleteMultipartUpload>");
    r.body = f->body.data;
    r.body_len = f->body.len;
    sync_reference_charge(s, l->id, r.body_len, l->step != ASK);
    sync_send(f, FLIGHT_LARGE, &r, l->step == ASK ? on_asked : on_completed);
    free(path);
}

/* ---- the look before a file goes to another store ---- */

static void on_looked(void *arg, int code, const struct uplink_answer *a,
                      const char *why)
{
    struct flight *f = arg;
    struct sync *s = f->sync;

    s->large->flying = false;
    if (sync_landed(f, code, a, why) &&
        sync_own_key_looked(s, FILE_ID, intake_nonce(&s->large->file), a) ==
            OWN_KEY_FREE) {
        s->large->step = CREATE;
    } else {
        return_file(s);
    }
    sync_pump(s);
}

/* ---- abort ---- */

static void on_aborted(void *arg, int code, const struct uplink_answer *a,
                       const char *why)
{
    struct flight *f = arg;
    struct sync *s = f->sync;

    s->large->flying = false;
    if (sync_landed(f, code, a, why)) {
        bool gone = a->status == 200 || a->status == 204 || a->status == 404;
        bool over =
            gone || (a->status < 500 && ++s->large->strikes >= STRIKES_MAX);
        if (gone) {
            sync_succeeded(s);
        } else {
            sync_failed_answer(s, a);
        }
        if (over && s->large->in_doubt) {
            s->large->step = ASK;
        } else if (over) {
            sync_large_end(s);
        }
    }
    sync_pump(s);
}

static void send_abort(struct flight *f)
{
    char *path = upload_path(f->sync->large, "");
    struct uplink_request r = {.method = "DELETE", .path = path};

    f->sync->large->flying = true;
    sync_send(f, FLIGHT_LARGE, &r, on_aborted);
    free(path);
}

/* ---- steps ---- */

void sync_large_put_off(struct sync *s)
{
    (void)sync_upload_park(s);
    sync_large_free(s);
    sync_plan_anew(&s->plan);
}

/* The object cannot be read. If it is gone for good, so is its upload. */
static void drop_large(struct sync *s, int code, const struct err *why)
{
    uint64_t id = s->large->id;

    if (id == FILE_ID) {
        sync_large_close_file(s, code, why->text);
        sync_large_abandon(s);
        return;
    }
    if (code == ERR_NOT_FOUND) {
        sync_plan_end(&s->plan, id, false);
    } else {
        sync_unreadable(s, id, why);
    }
    if (spool_index_get(spool_held(s->spool), id) == NULL ||
        code == ERR_NOT_FOUND) {
        sync_large_abandon(s);
    } else {
        sync_large_put_off(s);
    }
}

void sync_large_step(struct flight *f)
{
    struct sync *s = f->sync;
    struct large *l = s->large;
    struct buf text = {0};
    struct spool_object o = l->file;
    struct err err = {{0}};
    int code;

    if (l->step == ABORT) {
        send_abort(f);
        return;
    }
    if (l->must_wait) {
        sync_large_put_off(s);
        return;
    }
    code = l->id == FILE_ID
               ? 0
               : spool_get_checked(s->spool, l->id, &o, &text, &err);

    if (code == 0) {
        l->flying = true;
        if (l->step == CREATE) {
            code = send_create(f, &o, &err);
        } else if (l->step == ASK && s->store != NULL) {
            sync_send(
                f, FLIGHT_LARGE,
                &(struct uplink_request){.method = "HEAD", .path = l->path},
                on_looked);
        } else if (l->step == LIST) {
            send_list(f);
        } else if (l->step == PART) {
            l->flying = go_on(f, &err, &code);
        } else if (spool_save_shed(s->spool, &err) != 0) {
            l->flying = false; /* once more, after a pause */
            sync_failed(s, "the spool: %s", err.text);
        } else {
            prepare_complete(s);
            send_complete(f, &o);
        }
    }
    buf_free(&text);
    if (code != 0) {
        drop_large(s, code, &err);
        if (s->large != NULL) {
            send_abort(f);
        }
    }
}

/* Prepares s->large, whose size is set, for the object @o. */
static int address(struct sync *s, const struct spool_object *o,
                   struct err *err)
{
    struct large *l = s->large;
    struct buf path = {0}, name = {0};
    size_t len;
    int code = sync_object_name(s, o, &name, err);

    l->class_id = o->class_id;
    l->is_conditional = sync_own_key_is_conditional(s, o);
    if (code == 0) {
        buf_char(&path, '/');
        text_uri_encode(&path, (char *)name.data, name.len, true);
        l->path = (char *)buf_take(&path, &len);
        code = sync_object_mark(s, o, l->size, &l->mark, err);
        l->part_max = s->store != NULL ? SYNC_STORE_PART : SYNC_PART;
    }
    buf_free(&name);
    return code;
}

bool sync_large_start_file(struct flight *f, uint64_t rival_ms)
{
    struct sync *s = f->sync;
    struct large l = {.id = FILE_ID,
                      .more = true,
                      .was_lost = s->file_was_lost,
                      .strikes = s->file_strikes};
    struct err err = {{0}};
    int code;

    CHECK(s->large == NULL);
    if (s->suspended != NULL) {
        if (abandon_kept(s, FILE_ID)) {
            send_abort(f);
            return true;
        }
        sync_upload_unpark(s);
        sync_large_step(f);
        return true;
    }
    if (s->files.open == NULL ||
        !s->files.open(s->files.arg, rival_ms, &l.file, &l.identity)) {
        return false;
    }
    if (abandon_kept(s, FILE_ID)) {
        free(l.identity);
        s->files.close(s->files.arg, ERR_UNAVAILABLE, "");
        send_abort(f);
        return true;
    }
    s->file_strikes = 0;
    l.size = l.file.stored_size;
    l.file.id = FILE_ID;
    sync_own_key_open_file(s, l.identity);
    l.step = sync_own_key_needs_look(s, &l.file) ? ASK : CREATE;
    s->large = mem_dup(&l, sizeof l);
    code = address(s, &l.file, &err);
    if (code != 0) {
        drop_large(s, code, &err);
        return false;
    }
    sync_large_step(f);
    return true;
}

void sync_large_start(struct flight *f, uint64_t id)
{
    struct sync *s = f->sync;
    struct large *l;
    struct buf text = {0};
    struct intake_envelope *e = NULL;
    struct spool_object o;
    struct err err = {{0}};
    int code;

    CHECK(s->large == NULL);
    if (abandon_kept(s, id)) {
        sync_plan_put_back(&s->plan, id);
        send_abort(f);
        return;
    }
    s->large = l = mem_alloc(sizeof *l);
    l->id = l->sequence = id;
    l->slot = sync_upload_slot(s, id);
    l->is_reference = sync_upload_is_of_reference(l->slot);
    code = spool_get_checked(s->spool, id, &o, &text, &err);
    if (code == 0) {
        code = intake_envelope_open(s->intake, id, &e, &l->size, &err);
    }
    if (code == 0) {
        intake_envelope_close(e);
        sync_own_key_resume(s, &o, l->slot);
        code = address(s, &o, &err);
    }
    if (code == 0) {
        struct large *kept = sync_upload_find(s, l->slot);
        /* A reference may have been renamed. */
        if (kept != NULL && kept->id == id &&
            (!l->is_reference || strcmp(kept->path, l->path) == 0)) {
            l->upload = mem_strdup(kept->upload);
            l->was_lost = kept->was_lost;
        }
        sync_upload_free(kept);
        l->was_lost |= sync_plan_suspect(&s->plan, id).was_lost;
        l->step = l->upload != NULL ? LIST : CREATE;
        if (s->store == NULL && id < s->first_id &&
            l->size > SYNC_BATCH_BYTES) {
            l->step = ASK;
        }
        sync_used(s, id);
        if (l->is_reference || (id <= s->sent && l->size <= BATCH_OBJECT_MAX) ||
            spool_index_get(spool_held(s->spool), id)->refusal != 0) {
            s->resized =
                larger_u64(s->resized, id); /* a batch may have had it */
        }
    }
    buf_free(&text);
    if (code != 0) {
        drop_large(s, code, &err);
    } else {
        sync_large_step(f);
    }
}
