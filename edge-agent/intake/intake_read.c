/* intake_read.c: what an intake holds, looked at. */
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/number.h"
#include "base/wire.h"
#include "edge-agent/intake/intake_internal.h"
#include "policy/metadata.h"

/* Takes both texts, unless it returns false. */
static bool add_pair(struct intake_meta *m, char *name, char *value)
{
    bool header = name != NULL && *name == INTAKE_HEADER_MARK;
    size_t *count = header ? &m->header_count : &m->count;
    char **pairs = header ? m->headers : m->pairs;

    if (name == NULL ||
        *count == (header ? INTAKE_HEADERS_MAX : INTAKE_META_MAX + 1)) {
        return false;
    }
    if (header) {
        memmove(name, name + 1, strlen(name));
    }
    pairs[2 * *count] = name;
    pairs[2 * *count + 1] = value;
    ++*count;
    return true;
}

int intake_meta_read(const struct spool_object *o, struct intake_meta *out,
                     struct err *err)
{
    struct wire_reader r;
    struct intake_meta m = {0};

    if (o->meta_len == 0) {
        *out = m;
        return 0;
    }
    wire_init(&r, o->meta, o->meta_len);
    m.content_type = get_text(&r, SPOOL_META_MAX);
    for (size_t left = get_u16(&r); left > 0; left--) {
        char *name = get_text(&r, SPOOL_META_MAX);
        char *value = get_text(&r, SPOOL_META_MAX);
        if (!add_pair(&m, name, value)) {
            free(name);
            free(value);
            wire_fail(&r);
            break;
        }
    }
    if (!wire_ok(&r)) {
        intake_meta_free(&m);
        return err_set(err, ERR_CORRUPT,
                       "the object's metadata cannot be read");
    }
    m.marks = r.p;
    m.marks_len = r.left;
    *out = m;
    return 0;
}

/* Marks come in runs: u8 count, u16 number of the first, and a u32 each. */
void intake_marks(const struct spool_object *o,
                  void (*fn)(void *arg, uint64_t mark), void *arg)
{
    struct intake_meta m;
    struct wire_reader r;

    if (intake_meta_read(o, &m, NULL) != 0) {
        return;
    }
    wire_init(&r, m.marks, m.marks_len);
    for (size_t count; (count = get_u8(&r)) > 0;) {
        for (uint64_t number = get_u16(&r); count-- > 0; number++) {
            fn(arg, number << 32 | get_u32(&r));
        }
    }
    intake_meta_free(&m);
}

static bool read_origin(const struct spool_object *o, struct intake_origin *out,
                        uint64_t *nonce)
{
    struct intake_meta m;
    struct wire_reader r;
    bool has_marks;

    if (intake_meta_read(o, &m, NULL) != 0) {
        return false;
    }
    wire_init(&r, m.marks, m.marks_len);
    has_marks = get_u8(&r) != 0;
    out->identity = get_u64(&r);
    out->size = get_u64(&r);
    out->changed_ns = get_u64(&r);
    *nonce = r.left >= sizeof *nonce ? get_u64(&r) : 0;
    intake_meta_free(&m);
    return !has_marks && wire_ok(&r);
}

bool intake_origin_read(const struct spool_object *o, struct intake_origin *out)
{
    uint64_t nonce;

    return read_origin(o, out, &nonce);
}

uint64_t intake_nonce(const struct spool_object *o)
{
    struct intake_origin origin;
    uint64_t nonce;

    return read_origin(o, &origin, &nonce) ? nonce : 0;
}

void intake_meta_fields(const struct intake_meta *m, struct buf *out)
{
    for (size_t i = 0; i < m->count; i++) {
        buf_printf(out, METADATA_HEADER "%s: %s\r\n", m->pairs[2 * i],
                   m->pairs[2 * i + 1]);
    }
    for (size_t i = 0; i < m->header_count; i++) {
        buf_printf(out, "%s: %s\r\n", m->headers[2 * i], m->headers[2 * i + 1]);
    }
}

void intake_meta_free(struct intake_meta *m)
{
    free(m->content_type);
    names_free_each(m->pairs, 2 * m->count);
    names_free_each(m->headers, 2 * m->header_count);
    *m = (struct intake_meta){0};
}

struct intake_envelope {
    struct spool_stream *stream; /* NULL: it is read from the ring */
    struct ring *ring;
    uint64_t id, at;
    struct buf opening; /* head and header of a small one */
};

int intake_envelope_open(struct intake *in, uint64_t id,
                         struct intake_envelope **out, uint64_t *size,
                         struct err *err)
{
    struct intake_envelope *e = mem_alloc(sizeof *e);
    struct buf text = {0}, header = {0};
    struct spool_object o;
    uint64_t sequence;
    int code = id < RING_ID_MIN
                   ? spool_get_checked(in->spool, id, &o, &text, err)
                   : intake_get(in, id, &o, &text, err);

    if (code == 0 && o.kind != SPOOL_OBJECT) {
        code = err_set(
            err, ERR_NOT_FOUND,
            "this spool entry records a deletion, so it has no content");
    }
    if (code == 0 && (o.flags & SPOOL_FLAG_ENVELOPE) == 0) {
        code = spool_segment_of(in->spool, id, &sequence, &header, err);
        if (code == 0) {
            buf_reserve(&e->opening, SEAL_HEAD + header.len);
            e->opening.len = seal_head_write(o.seal_flags, o.link, header.data,
                                             header.len, e->opening.data);
        }
    }
    e->ring = intake_ring(in);
    e->id = id;
    if (code == 0 && id < RING_ID_MIN) {
        code = spool_stream_open(in->spool, id, &e->stream, err);
    }
    buf_free(&text);
    buf_free(&header);
    if (code != 0) {
        intake_envelope_close(e);
        return code;
    }
    *size = e->opening.len + o.stored_size;
    *out = e;
    return 0;
}

int intake_envelope_next(struct intake_envelope *e, struct buf *out, bool *more,
                         struct err *err)
{
    if (e->stream == NULL) {
        return ring_read(e->ring, e->id, &e->at, out, more, err);
    }
    buf_append(out, e->opening.data, e->opening.len);
    buf_clear(&e->opening);
    return spool_stream_next(e->stream, out, more, err);
}

void intake_envelope_close(struct intake_envelope *e)
{
    if (e != NULL) {
        spool_stream_close(e->stream);
        buf_free(&e->opening);
        free(e);
    }
}

/* So many bytes of zstd unfold to a megabyte at most. */
#define UNSHRINK_STEP 64

struct intake_read {
    struct intake_envelope *envelope;
    struct seal_opener *opener;
    struct unshrink *unshrink; /* when it was shrunk */
    struct buf sealed, text;
    size_t given; /* of the text */
    bool more;    /* follows the text */
};

/* Replaces the text by that of the next run, which may be empty. */
static int open_run(struct intake_read *r, struct err *err)
{
    size_t opened = 0;
    int code;

    buf_clear(&r->sealed);
    buf_clear(&r->text);
    r->given = 0;
    code = intake_envelope_next(r->envelope, &r->sealed, &r->more, err);
    if (code != 0) {
        return code;
    }
    buf_reserve(&r->text, SEAL_OPEN_UPDATE_MAX(r->sealed.len) + SEAL_CHUNK);
    code = seal_opener_update(r->opener, r->sealed.data, r->sealed.len,
                              r->text.data, &opened, err);
    r->text.len = opened;
    if (code == 0 && !r->more) {
        code = seal_opener_final(r->opener, r->text.data + r->text.len, &opened,
                                 err);
        r->text.len += code == 0 ? opened : 0;
    }
    return code;
}

int intake_read_open(struct intake *in, uint64_t id, struct intake_read **out,
                     struct err *err)
{
    struct intake_read *r;
    uint64_t size;
    int code;

    if (!in->local_read) {
        return err_set(
            err, ERR_DENIED,
            "this device has no key to decrypt its buffered objects; enable "
            "--local-read, or local_read in its policy");
    }
    if (id < in->first_id ||
        (id >= RING_ID_MIN && keeping_md5(&in->keeping, id) == NULL)) {
        return err_set(err, ERR_DENIED,
                       "the object was sealed before the agent's last start, "
                       "so the key to read it is gone");
    }
    r = mem_alloc(sizeof *r);
    code = intake_envelope_open(in, id, &r->envelope, &size, err);
    if (code != 0) {
        free(r);
        return code;
    }
    r->opener = seal_opener_new(&in->local, 1);
    /* Only the envelope knows whether local reads were on when it was sealed.
     */
    code = open_run(r, err);
    if (code != 0) {
        intake_read_close(r);
        return code != ERR_DENIED ? code
                                  : err_set(err, ERR_DENIED,
                                            "the object was sealed before "
                                            "local reads were turned on");
    }
    *out = r;
    return 0;
}

/* Gives some of the text, as it was before it was shrunk. */
static int unfold(struct intake_read *r, struct buf *out, struct err *err)
{
    size_t enough = out->len + SEAL_CHUNK;
    int code = 0;

    if (r->unshrink == NULL) {
        r->unshrink = unshrink_new();
    }
    while (code == 0 && r->given < r->text.len && out->len < enough) {
        size_t len = (size_t)smaller_u64(r->text.len - r->given, UNSHRINK_STEP);

        code = unshrink_update(r->unshrink, r->text.data + r->given, len, out,
                               err);
        r->given += len;
    }
    return code == 0 && !r->more && r->given == r->text.len
               ? unshrink_final(r->unshrink, err)
               : code;
}

int intake_read_next(struct intake_read *r, struct buf *out, bool *more,
                     struct err *err)
{
    int code = r->more && r->given == r->text.len ? open_run(r, err) : 0;

    if (code != 0) {
        return code;
    }
    if ((r->text.len > 0 || !r->more) &&
        (seal_opener_flags(r->opener) & SEAL_FLAG_ZSTD) != 0) {
        code = unfold(r, out, err);
    } else {
        buf_append(out, r->text.data, r->text.len);
        r->given = r->text.len;
    }
    *more = r->more || r->given < r->text.len;
    return code;
}

void intake_read_close(struct intake_read *r)
{
    if (r != NULL) {
        intake_envelope_close(r->envelope);
        seal_opener_free(r->opener);
        unshrink_free(r->unshrink);
        buf_free(&r->sealed);
        buf_wipe(&r->text);
        free(r);
    }
}
