/* Putting: an object is judged, shrunk, sealed and spooled as it comes. */
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/number.h"
#include "base/settings/config.h"
#include "base/text.h"
#include "crypto/seal/age.h"
#include "edge-agent/intake/gather.h"
#include "edge-agent/intake/intake_internal.h"
#include "fleet/edge_policy.h"
#include "fleet/init_segment.h"

#define PART INTAKE_SMALL
#define CHUNK_OVERHEAD 32 /* its tag, and the head of a block of zstd */

_Static_assert(PART == RING_RUN, "a part is a run of the ring");
_Static_assert(INTAKE_SMALL + SEAL_SALT + PRIM_TAG <= SPOOL_PAYLOAD_MAX,
               "a small object is one record");

struct intake_put {
    struct intake *in;
    char *key;
    size_t key_len;
    struct buf meta;
    uint8_t class_id;
    struct intake_route route;
    size_t name_len; /* 0: it is never gathered */
    uint64_t mark;
    uint64_t size, to_reserve;
    uint64_t time_ms;
    bool direct;
    struct prim_hash md5;
    uint8_t digest[PRIM_MD5];
    bool digested;
    bool large;
    uint8_t head[INIT_SEGMENT_HEAD];
    bool needs_init;
    struct shrink *stream;        /* of a large one that pays */
    struct buf shrunk;            /* secret */
    struct redact_stream *redact; /* NULL: no fields are to be left out */
    struct buf redacted;          /* secret */
    struct prim_hash kept_md5;    /* of what redaction leaves */
    struct buf text; /* secret; of a large one only while it may fit a line */
    struct seal_writer *writer; /* of a large envelope */
    struct age_writer *age;     /* of a large age file */
    struct buf sealed;
    struct spool_upload upload;
    struct ring_upload *kept; /* in its place, if the object is kept */
    struct intake_duration duration;
    struct intake_arrival arrival;
};

static bool is_kept(const struct intake_put *p)
{
    return p->route.keep_rule >= 0;
}

/* ---- beginning ---- */

uint64_t intake_sealed_max(uint64_t size)
{
    return size + size / PART * CHUNK_OVERHEAD + SPOOL_BLOCK;
}

static int describe(struct intake_put *p, struct intake_what what,
                    struct err *err)
{
    /* The type is not sealed, so it would give away a part of the name. */
    what.content_type =
        p->in->names ? what.content_type : intake_meta_type(&what);
    return intake_meta_write(&p->meta, &what, &p->in->rules, err);
}

/* Refuses an object before others give way to it in vain. */
static int check_route(struct intake *in, const struct intake_what *what,
                       int keep_rule, struct err *err)
{
    if (keep_rule >= 0 && what->direct) {
        return err_set(err, ERR_DENIED, "a kept object is not sent unasked");
    }
    if (keep_rule >= 0) {
        return keeping_check_size(in, keep_rule, what->size, true, err);
    }
    if (!what->direct && what->size > spool_object_max(in->spool)) {
        return err_set(err, ERR_FULL, "the object is larger than the spool");
    }
    return 0;
}

static int open_put(struct intake *in, const struct intake_what *what,
                    struct intake_route route, struct intake_put **out,
                    struct err *err)
{
    struct intake_put *p;
    int code = intake_validate_key(in, what, err);

    if (code != 0) {
        return code;
    }
    if (what->class_id >= SPOOL_CLASSES) {
        return err_set(err, ERR_BAD_INPUT, "the class must be 0 to %d",
                       SPOOL_CLASSES - 1);
    }
    code = check_route(in, what, route.keep_rule, err);
    if (code == 0 && !what->direct) {
        code = intake_judge_budget(in, what->class_id, err);
    }
    if (code != 0) {
        return code;
    }
    p = mem_alloc(sizeof *p);
    p->in = in;
    code = describe(p, *what, err);
    if (code != 0) {
        buf_free(&p->meta);
        free(p);
        return code;
    }
    p->to_reserve = what->has_room ? 0 : what->size;
    p->time_ms = what->time_ms;
    p->direct = what->direct;
    p->key = mem_dup(what->key, what->key_len);
    p->key_len = what->key_len;
    p->class_id = what->class_id;
    p->name_len = what->name_len;
    p->mark = what->mark;
    p->upload.unsized = what->size == 0;
    p->redact = intake_redaction(in, what);
    if (p->redact != NULL) {
        prim_hash_init(&p->kept_md5, PRIM_HASH_MD5);
    }
    prim_hash_init(&p->md5, PRIM_HASH_MD5);
    p->route = route;
    p->duration = what->duration;
    if (is_kept(p)) {
        intake_arrival_begin(in, &p->arrival, p->key, p->key_len, false);
        p->arrival.since_ms -= (int64_t)what->duration.ms;
    }
    *out = p;
    return 0;
}

int intake_put_open(struct intake *in, const struct intake_what *what,
                    struct intake_put **out, struct err *err)
{
    int rule = intake_keep_rule(in, what->key, what->key_len);
    int code = intake_validate_metadata(in, what, err);

    if (code != 0) {
        return code;
    }
    return open_put(in, what, (struct intake_route){.keep_rule = rule}, out,
                    err);
}

static void put_free(struct intake_put *p)
{
    if (p->large) {
        p->in->large--;
    }
    if (p->stream != NULL) {
        p->in->streams--;
        shrink_free(p->stream);
    }
    intake_arrival_end(&p->arrival);
    ring_upload_free(p->kept);
    seal_writer_free(p->writer);
    age_writer_free(p->age);
    buf_wipe(&p->shrunk);
    prim_hash_free(&p->md5);
    redact_stream_free(p->redact);
    buf_wipe(&p->redacted);
    prim_hash_free(&p->kept_md5);
    buf_wipe(&p->text);
    buf_free(&p->sealed);
    buf_free(&p->meta);
    free(p->key);
    free(p);
}

void intake_put_abort(struct intake_put *p)
{
    if (p != NULL) {
        spool_abort(p->in->spool, &p->upload);
        put_free(p);
    }
}

/* ---- sealing ---- */

static int write_part(struct intake_put *p, const uint8_t *part, size_t len,
                      struct err *err)
{
    uint8_t *payload;
    int code;

    if (is_kept(p)) {
        code = keeping_check_size(p->in, p->route.keep_rule, p->size,
                                  !p->upload.unsized, err);
        if (code != 0) {
            return code;
        }
        return ring_upload_write(p->kept, part, len, err);
    }
    code = spool_part_begin(p->in->spool, &p->upload, len, p->class_id,
                            &payload, err);
    if (code == 0) {
        memcpy(payload, part, len);
        spool_part_end(p->in->spool, &p->upload);
    }
    return code;
}

/* Spool whole parts of what is sealed, at the end the rest, too. */
static int spool_parts_of(struct intake_put *p, bool rest, struct err *err)
{
    size_t at = 0;
    int code = 0;

    while (code == 0 && p->large && !p->direct &&
           (p->sealed.len - at >= PART || (rest && p->sealed.len > at))) {
        size_t len = p->sealed.len - at < PART ? p->sealed.len - at : PART;
        code = write_part(p, p->sealed.data + at, len, err);
        at += code == 0 ? len : 0;
    }
    if (at > 0) {
        memmove(p->sealed.data, p->sealed.data + at, p->sealed.len - at);
        p->sealed.len -= at;
    }
    return code;
}

/* Room that sealing @len bytes, or ending, may take of either form. */
static size_t room_for(size_t len)
{
    size_t seal = SEAL_UPDATE_MAX(len) + SEAL_FINAL_MAX;
    size_t age = AGE_UPDATE_MAX(len) + AGE_FINAL_MAX;

    return seal > age ? seal : age;
}

static int seal_more(struct intake_put *p, const uint8_t *bytes, size_t len,
                     struct err *err)
{
    int code = 0;

    while (len > 0 && code == 0) {
        size_t n = len < PART ? len : PART;
        size_t sealed = 0;
        buf_reserve(&p->sealed, room_for(n));
        code = p->age != NULL
                   ? age_writer_update(p->age, bytes, n,
                                       p->sealed.data + p->sealed.len, &sealed,
                                       err)
                   : seal_writer_update(p->writer, bytes, n,
                                        p->sealed.data + p->sealed.len, &sealed,
                                        err);
        p->sealed.len += sealed;
        if (code == 0) {
            code = spool_parts_of(p, false, err);
        }
        bytes += n;
        len -= n;
    }
    return code;
}

/* More of a large text. */
static int take_more(struct intake_put *p, const uint8_t *bytes, size_t len,
                     struct err *err)
{
    int code = 0;

    if (p->stream == NULL) {
        return seal_more(p, bytes, len, err);
    }
    for (size_t at = 0; code == 0 && at < len;) {
        size_t n = len - at < PART ? len - at : PART;
        shrink_update(p->stream, bytes + at, n, &p->shrunk);
        code = seal_more(p, p->shrunk.data, p->shrunk.len, err);
        buf_clear(&p->shrunk);
        at += n;
    }
    return code;
}

/* A whole text as a frame, appended to @out; false: it does not pay, or is not
 * to be. */
static bool shrink_text(struct intake *in, const void *text, size_t len,
                        struct buf *out)
{
    if (!in->rules.zstd || in->no_zstd) {
        return false;
    }
    if (in->shrink == NULL) {
        in->shrink = shrink_new();
    }
    return shrink_whole(in->shrink, text, len, out);
}

/* Does its beginning say that it is worth it? */
static void choose_stream(struct intake_put *p, const uint8_t *bytes,
                          size_t len)
{
    bool held = p->text.len > 0;
    size_t n = len < PART ? len : PART;
    struct buf trial = {0};

    if (p->in->streams < SHRINK_STREAMS_MAX &&
        shrink_text(p->in, held ? p->text.data : bytes, held ? p->text.len : n,
                    &trial)) {
        p->stream = shrink_new();
        p->in->streams++;
    }
    buf_wipe(&trial);
}

/* Begin an envelope. It holds its own header, and takes none of the links that
 * the small objects of a segment need: it may be aborted, and often. */
static int begin_envelope(struct intake_put *p, bool shrunk, struct err *err)
{
    struct intake *in = p->in;
    uint8_t flags = shrunk ? SEAL_FLAG_ZSTD : 0;
    struct seal_key key;
    const uint8_t *header;
    size_t header_len;
    int code = intake_renew_root(in, &in->apart, err);

    if (code == 0) {
        code = seal_segment_next(in->apart.segment, &key, err);
    }
    if (code != 0) {
        return code;
    }
    header = seal_segment_header(in->apart.segment, &header_len);
    buf_reserve(&p->sealed, SEAL_HEAD + header_len);
    p->sealed.len =
        seal_head_write(flags, key.link, header, header_len, p->sealed.data);
    p->writer = seal_writer_new();
    seal_writer_init(p->writer, &key, flags);
    return 0;
}

static int begin_sealing(struct intake_put *p, bool shrunk, struct err *err)
{
    return p->in->age ? age_writer_new(p->in->recipients,
                                       p->in->recipient_count, &p->age, err)
                      : begin_envelope(p, shrunk, err);
}

struct spool_object intake_put_object(const struct intake_put *p)
{
    struct spool_object o = {
        .kind = SPOOL_OBJECT,
        .time_ms = p->time_ms != 0 ? p->time_ms : clock_real_ms(),
        .plain_size = p->size,
        .class_id = p->class_id,
        .lane = p->route.lane,
        .flags = p->large || p->in->age ? SPOOL_FLAG_ENVELOPE : 0,
        .key = p->key,
        .key_len = (uint16_t)p->key_len,
        .meta = p->meta.data,
        .meta_len = (uint16_t)p->meta.len,
    };

    return o;
}

/* Makes the put's metadata that of @r, with the subject added, or with the
 * mark that it is unknown. */
static int add_subject(struct intake_put *p, const struct gather_reading *r,
                       struct err *err)
{
    bool known = r->subject.hidden == NULL;
    const char *pairs[2 + sizeof r->meta.pairs / sizeof(char *)] = {
        known ? r->rule->subject : EDGE_UNSORTED_BY,
        known ? r->subject.value : r->rule->subject};
    struct intake_what what = {.content_type = r->meta.content_type,
                               .meta = pairs,
                               .meta_count = 1,
                               .headers = (const char *const *)r->meta.headers,
                               .header_count = r->meta.header_count};

    /* A store would join two fields of one name, and no erasure would match. */
    for (size_t i = 0; i < 2 * r->meta.count; i += 2) {
        if (!text_ieq(r->meta.pairs[i], pairs[0])) {
            pairs[2 * what.meta_count] = r->meta.pairs[i];
            pairs[2 * what.meta_count++ + 1] = r->meta.pairs[i + 1];
        }
    }
    buf_clear(&p->meta);
    return intake_meta_write(&p->meta, &what, &p->in->rules, err);
}

static const struct edge_gather *rule_of(const struct intake_put *p)
{
    return gather_rule(&p->in->rules, p->key, p->key_len, p->name_len);
}

/* Keeps a copy of a large text for as long as it may become a line. */
static void hold_reading(struct intake_put *p, const uint8_t *bytes, size_t len)
{
    if (p->size == p->text.len + len && p->size <= GATHER_JSON_MAX &&
        rule_of(p) != NULL) {
        buf_append(&p->text, bytes, len);
    } else {
        buf_wipe(&p->text);
    }
}

static int reserve(struct intake_put *p, struct err *err)
{
    int code;

    if (is_kept(p)) {
        return ring_upload_open(intake_ring(p->in),
                                (unsigned)p->route.keep_rule, &p->kept, err);
    }
    if (p->direct || p->to_reserve == 0) {
        return 0;
    }
    code = spool_reserve(p->in->spool, &p->upload,
                         intake_sealed_max(p->to_reserve), p->class_id, err);
    if (code == ERR_FULL && p->stream != NULL) {
        p->upload.unsized = true; /* it may fit once it is compressed */
        return 0;
    }
    return code;
}

/* More than a record holds: from here on an envelope, or a file of age, in
 * parts. */
static int become_large(struct intake_put *p, const uint8_t *bytes, size_t len,
                        struct err *err)
{
    struct intake *in = p->in;
    int code = intake_judge_large(in, err);

    if (code != 0) {
        return code;
    }
    choose_stream(p, bytes, len);
    code = reserve(p, err);
    if (code == 0) {
        code = begin_sealing(p, p->stream != NULL, err);
    }
    if (code != 0) {
        return code;
    }
    in->large++;
    p->large = true;
    return take_more(p, p->text.data, p->text.len, err);
}

/* A segment of fragmented MP4 must come after its initialization segment. */
static void read_head(struct intake_put *p, const void *bytes, size_t len)
{
    if (p->size >= sizeof p->head || len == 0) {
        return;
    }
    memcpy(p->head + p->size, bytes,
           smaller_u64(len, sizeof p->head - p->size));
    p->needs_init =
        p->size + len >= sizeof p->head && init_segment_is_needed_by(p->head);
    if (p->needs_init) {
        const struct spool_object clip = intake_put_object(p);

        keeping_repeat_inits(p->in, &clip, p->duration.ms);
    }
}

/* More of the text as it will be stored. */
static int keep(struct intake_put *p, const void *bytes, size_t len,
                struct err *err)
{
    int code = 0;

    read_head(p, bytes, len);
    p->size += len;
    if (p->size > INTAKE_OBJECT_MAX) {
        return err_set(err, ERR_LIMIT, "an object may have at most 5 GiB");
    }
    if (!p->large && p->text.len + len <= INTAKE_SMALL) {
        buf_append(&p->text, bytes, len);
        return 0;
    }
    if (!p->large) {
        code = become_large(p, bytes, len, err);
    }
    hold_reading(p, bytes, len);
    return code == 0 ? take_more(p, bytes, len, err) : code;
}

static int keep_redacted(struct intake_put *p, struct err *err)
{
    int code = 0;

    if (p->redacted.len > 0) {
        prim_hash_update(&p->kept_md5, p->redacted.data, p->redacted.len);
        code = keep(p, p->redacted.data, p->redacted.len, err);
        buf_clear(&p->redacted);
    }
    return code;
}

int intake_put_update(struct intake_put *p, const void *bytes, size_t len,
                      struct err *err)
{
    int code = 0;

    CHECK(!p->digested);
    prim_hash_update(&p->md5, bytes, len);
    if (p->redact == NULL) {
        return keep(p, bytes, len, err);
    }
    for (size_t at = 0; code == 0 && at < len; at += PART) {
        code = redact_stream_update(p->redact, (const uint8_t *)bytes + at,
                                    len - at < PART ? len - at : PART,
                                    &p->redacted, err);
        if (code == 0) {
            code = keep_redacted(p, err);
        }
    }
    return code;
}

void intake_put_md5(struct intake_put *p, uint8_t out[PRIM_MD5])
{
    uint8_t digest[PRIM_HASH_MAX];

    if (!p->digested) {
        prim_hash_final(&p->md5, digest);
        memcpy(p->digest, digest, sizeof p->digest);
        p->digested = true;
    }
    memcpy(out, p->digest, sizeof p->digest);
}

/* ---- ending ---- */

/* What ends the sealed bytes of a large one, or of any file of age. */
static void end_sealing(struct intake_put *p)
{
    size_t sealed = 0;

    buf_reserve(&p->sealed, room_for(0));
    if (p->age != NULL) {
        age_writer_final(p->age, p->sealed.data + p->sealed.len, &sealed);
    } else {
        seal_writer_final(p->writer, p->sealed.data + p->sealed.len, &sealed);
    }
    p->sealed.len += sealed;
}

/* Seals a small text so that it needs no segment's header. */
static int seal_whole(struct intake_put *p, struct err *err)
{
    bool shrunk = shrink_text(p->in, p->text.data, p->text.len, &p->shrunk);
    const struct buf *text = shrunk ? &p->shrunk : &p->text;
    int code = begin_sealing(p, shrunk, err);

    if (code == 0) {
        code = seal_more(p, text->data, text->len, err);
    }
    if (code == 0) {
        end_sealing(p);
    }
    return code;
}

int intake_seal_text(struct intake *in, const void *text, size_t len,
                     struct buf *out, struct err *err)
{
    struct intake_put *p = mem_alloc(sizeof *p);
    int code;

    p->in = in;
    buf_append(&p->text, text, len);
    code = seal_whole(p, err);
    if (code == 0) {
        buf_append(out, p->sealed.data, p->sealed.len);
    }
    put_free(p);
    return code;
}

/* A whole file of age in one record. */
static int finish_small_age(struct intake_put *p, struct err *err)
{
    struct intake *in = p->in;
    struct spool_object o = intake_put_object(p);
    uint8_t *payload;
    int code = seal_whole(p, err);

    if (code == 0) {
        code = spool_begin(in->spool, p->key_len, p->meta.len, p->sealed.len,
                           p->class_id, &payload, err);
    }
    if (code != 0) {
        return code;
    }
    memcpy(payload, p->sealed.data, p->sealed.len);
    intake_mask_md5(in, spool_coming_id(in->spool), p->digest, o.etag);
    spool_end(in->spool, &o, &in->last_id);
    return 0;
}

static int finish_small(struct intake_put *p, struct err *err)
{
    struct intake *in = p->in;
    struct spool_object o = intake_put_object(p);
    const struct buf *text = &p->text;
    struct seal_key key;
    uint8_t *payload;
    int code;

    if (shrink_text(in, p->text.data, p->text.len, &p->shrunk)) {
        text = &p->shrunk;
        o.seal_flags = SEAL_FLAG_ZSTD;
    }
    code = spool_begin(in->spool, p->key_len, p->meta.len,
                       (size_t)seal_body_size(text->len), p->class_id, &payload,
                       err);
    if (code != 0) {
        return code;
    }
    /* A segment has room for fewer records than a root has links. */
    CHECK(seal_segment_next(in->shared.segment, &key, err) == 0);
    o.link = key.link;
    seal_body(&key, o.seal_flags, text->data, text->len, payload);
    intake_mask_md5(in, spool_coming_id(in->spool), p->digest, o.etag);
    spool_end(in->spool, &o, &in->last_id);
    return 0;
}

static int seal_rest(struct intake_put *p, struct err *err)
{
    int code = 0;

    if (p->stream != NULL) {
        shrink_final(p->stream, &p->shrunk);
        code = seal_more(p, p->shrunk.data, p->shrunk.len, err);
    }
    if (code == 0) {
        end_sealing(p);
    }
    return code;
}

static int finish_large(struct intake_put *p, struct err *err)
{
    struct spool_object o = intake_put_object(p);
    int code = seal_rest(p, err);

    if (code != 0) {
        return code;
    }
    code = spool_parts_of(p, true, err);
    if (code == 0) {
        intake_mask_md5(p->in, spool_coming_id(p->in->spool), p->digest,
                        o.etag);
        code = spool_finish(p->in->spool, &p->upload, &o, &p->in->last_id, err);
    }
    return code;
}

static int finish_kept(struct intake_put *p, struct err *err)
{
    struct keeping_put put = {.object = intake_put_object(p),
                              .route = p->route,
                              .upload = p->kept,
                              .sealed = &p->sealed,
                              .text = &p->text,
                              .duration = p->duration,
                              .md5 = p->digest,
                              .needs_init = p->needs_init};
    int code = p->large ? seal_rest(p, err) : seal_whole(p, err);

    if (code == 0) {
        code = spool_parts_of(p, true, err);
    }
    if (code != 0) {
        return code;
    }
    put.object.time_ms = p->time_ms;
    /* Only an upload of unknown length can be recorded while it arrives. */
    if (p->upload.unsized && put.duration.kind == DURATION_OF_WRITING) {
        put.duration.ms = intake_arrival_ms(&p->arrival);
    }
    return keeping_put(p->in, &put, err);
}

static int finish_object(struct intake_put *p, intake_done done, void *arg,
                         struct err *err)
{
    int code;

    if (is_kept(p)) {
        code = finish_kept(p, err);
    } else if (p->large) {
        code = finish_large(p, err);
    } else {
        code = p->in->age ? finish_small_age(p, err) : finish_small(p, err);
    }
    if (code != 0) {
        return code;
    }
    if (!p->large && !p->needs_init) {
        keeping_note_init(&p->in->keeping, p->key, p->key_len, &p->text,
                          is_kept(p));
    }
    intake_wait(p->in, p->key, p->key_len, done, arg);
    return 0;
}

/* The object is durable before its line is taken, so that the line's
 * acknowledgement stands for both, and a refused object leaves no line. */
static int keep_key(struct intake_put *p, const struct gather_reading *r,
                    struct err *err)
{
    int code = r->subject.value != NULL || r->subject.hidden != NULL
                   ? add_subject(p, r, err)
                   : 0;

    code = code != 0 ? code : finish_object(p, NULL, NULL, err);
    return code != 0 ? code : intake_commit_last(p->in, err);
}

/* Every reading under a gather rule gets a line, or is refused. */
static int finish_reading(struct intake_put *p, intake_done done, void *arg,
                          struct err *err)
{
    struct intake *in = p->in;
    const struct spool_object o = intake_put_object(p);
    struct gather_reading r = {.rule = rule_of(p),
                               .keep_rule = p->route.keep_rule,
                               .key = p->key,
                               .name_len = p->name_len,
                               .class_id = p->class_id,
                               .mark = p->mark,
                               .text = p->text.len == p->size ? &p->text : NULL,
                               .size = p->size};
    int code = intake_meta_read(&o, &r.meta, err);

    if (code != 0) {
        return code;
    }
    r.keeps_key = gather_needs_object(&r);
    if (r.rule->subject[0] != '\0') {
        r.subject = subject_find(&in->rules, r.rule->subject, &r.meta, r.text);
    }
    if (r.subject.hidden != NULL) {
        tally_add(&in->tallies[INTAKE_UNSORTED], p->key, p->key_len,
                  r.subject.hidden);
    }
    code = r.keeps_key ? keep_key(p, &r, err) : 0;
    spool_abort(in->spool, &p->upload); /* parts that a line replaces */
    if (code == 0 && !gather_take(in->gather, &r, done, arg)) {
        code = err_set(err, ERR_LIMIT,
                       "the prefixes of the device and of its gather rule "
                       "leave no room for an object's name");
    }
    free(r.subject.value);
    intake_meta_free(&r.meta);
    return code;
}

/* Keeps the last record. The stored MD5 is that of what redaction leaves. */
static int end_redaction(struct intake_put *p, struct err *err)
{
    uint8_t digest[PRIM_HASH_MAX];
    int code = redact_stream_final(p->redact, &p->redacted, err);

    if (code == 0) {
        code = keep_redacted(p, err);
    }
    if (code == 0) {
        prim_hash_final(&p->kept_md5, digest);
        memcpy(p->digest, digest, sizeof p->digest);
    }
    return code;
}

int intake_put_finish(struct intake_put *p, intake_done done, void *arg,
                      struct err *err)
{
    uint8_t digest[PRIM_MD5];
    int code;

    CHECK(!p->direct);
    intake_put_md5(p, digest);
    code = p->redact != NULL ? end_redaction(p, err) : 0;
    if (code == 0) {
        code = rule_of(p) != NULL ? finish_reading(p, done, arg, err)
                                  : finish_object(p, done, arg, err);
    }
    if (code != 0) {
        return code;
    }
    intake_note_unredacted(p->in, p->redact, p->key, p->key_len);
    put_free(p);
    return 0;
}

static int end_direct(struct intake_put *p, struct err *err)
{
    struct intake *in = p->in;
    int code = p->redact != NULL ? end_redaction(p, err) : 0;

    if (code == 0 && !p->large) {
        code = become_large(p, NULL, 0, err);
    }
    if (code != 0) {
        return code;
    }
    intake_note_unredacted(in, p->redact, p->key, p->key_len);
    if (in->changed != NULL) {
        in->changed(in->changed_arg, p->key, p->key_len);
    }
    return seal_rest(p, err);
}

int intake_put_drain(struct intake_put *p, bool last, struct buf *out,
                     struct err *err)
{
    int code;

    CHECK(p->direct);
    code = last ? end_direct(p, err) : 0;
    if (code == 0 && p->sealed.len > 0) {
        buf_append(out, p->sealed.data, p->sealed.len);
        buf_clear(&p->sealed);
    }
    return code;
}

/* Releases @p, also on failure. */
static int put_all(struct intake_put *p, const void *bytes, uint64_t size,
                   intake_done done, void *arg, struct err *err)
{
    int code = intake_put_update(p, bytes, (size_t)size, err);

    if (code == 0) {
        code = intake_put_finish(p, done, arg, err);
    }
    if (code != 0) {
        intake_put_abort(p);
    }
    return code;
}

int intake_put_whole(struct intake *in, const struct intake_what *what,
                     const void *bytes, intake_done done, void *arg,
                     struct err *err)
{
    struct intake_put *p;
    int code = intake_put_open(in, what, &p, err);

    return code == 0 ? put_all(p, bytes, what->size, done, arg, err) : code;
}

int intake_put_gathered(struct intake *in, const struct intake_what *what,
                        const void *text, struct intake_route route,
                        const struct buf *marks, struct err *err)
{
    struct intake_put *p = NULL;
    int code = open_put(in, what, route, &p, err);

    if (code != 0) {
        return code;
    }
    /* Lines and labels were redacted when they came. A later policy must not
     * take the subject from an object that says it is sorted by it. */
    redact_stream_free(p->redact);
    p->redact = NULL;
    buf_clear(&p->meta);
    code = intake_meta_write(&p->meta, what, &(struct intake_rules){0}, err);
    if (code != 0) {
        intake_put_abort(p);
        return code;
    }
    buf_append(&p->meta, marks->data, marks->len);
    return put_all(p, text, what->size, NULL, NULL, err);
}
