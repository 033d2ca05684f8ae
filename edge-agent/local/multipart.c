#include "edge-agent/local/multipart.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/number.h"
#include "base/text.h"
#include "edge-agent/intake/intake_keep.h"
#include "edge-agent/intake/stage.h"
#include "edge-agent/spool/spool_rewrite.h"

/* Parts are released a little after their bytes were sealed and written. */
#define LAG (2 * INTAKE_SMALL)
#define SORTED_LEAD (3 * SPOOL_SEGMENT) /* sorting gives no smaller one */

struct part {
    unsigned number;
    bool chosen;
    struct stage *stage;
    uint64_t size;
    uint8_t md5[PRIM_MD5];
};

struct multipart {
    struct intake *in;
    struct intake_what what; /* its texts are those below */
    char *key, *content_type;
    char *texts[2 * (INTAKE_META_MAX + INTAKE_HEADERS_MAX)];
    struct part *parts; /* in the order of their numbers */
    size_t count;
    uint64_t size; /* of all */
    size_t at;     /* the part that is read, and its next run */
    uint32_t run;
    bool spent, sorting;
    uint64_t lead;            /* the bytes that the completion needs */
    struct spool_upload room; /* has no parts, and only reserves them */
    struct intake_arrival arrival;
};

int multipart_new(struct intake *in, const struct intake_what *what,
                  struct multipart **out, struct err *err)
{
    size_t meta = 2 * what->meta_count;
    struct intake_put *trial;
    struct multipart *m;
    int code = intake_put_open(in, what, &trial, err);

    if (code != 0) {
        return code;
    }
    intake_put_abort(trial);
    m = mem_alloc(sizeof *m);
    m->in = in;
    m->what = *what;
    m->what.key = m->key = mem_strndup(what->key, what->key_len);
    m->content_type =
        what->content_type != NULL ? mem_strdup(what->content_type) : NULL;
    m->what.content_type = m->content_type;
    for (size_t i = 0; i < meta + 2 * what->header_count; i++) {
        m->texts[i] =
            mem_strdup(i < meta ? what->meta[i] : what->headers[i - meta]);
    }
    m->what.meta = (const char *const *)m->texts;
    m->what.headers = m->what.meta + meta;
    intake_arrival_begin(in, &m->arrival, m->key, what->key_len, false);
    *out = m;
    return 0;
}

void multipart_free(struct multipart *m)
{
    for (size_t i = 0; i < m->count; i++) {
        stage_free(m->parts[i].stage);
    }
    names_free_each(m->texts, sizeof m->texts / sizeof m->texts[0]);
    multipart_pause(m);
    intake_arrival_end(&m->arrival);
    free(m->parts);
    free(m->key);
    free(m->content_type);
    free(m);
}

bool multipart_is_of(const struct multipart *m, const void *key, size_t len)
{
    return len == m->what.key_len && memcmp(m->key, key, len) == 0;
}

int multipart_stage(struct multipart *m, uint64_t size, struct stage **out,
                    struct err *err)
{
    uint64_t max = spool_object_max(intake_spool(m->in));

    if (intake_keep_rule(m->in, m->key, m->what.key_len) >= 0) {
        return stage_open_kept(m->in, &m->what, m->size, size, out, err);
    }
    if (size > max - smaller_u64(max, m->size)) {
        return err_set(err, ERR_FULL,
                       "the spool is full: with this part, the upload is "
                       "larger than the whole spool");
    }
    return stage_open(m->in, m->what.class_id,
                      size > 0 && m->size + size <= max / 2, out, err);
}

void multipart_add(struct multipart *m, unsigned number, struct stage *stage,
                   uint64_t size, const uint8_t md5[PRIM_MD5])
{
    size_t i = m->count;

    while (i > 0 && m->parts[i - 1].number >= number) {
        i--;
    }
    if (i < m->count && m->parts[i].number == number) {
        stage_free(m->parts[i].stage);
        m->size -= m->parts[i].size;
    } else {
        m->parts = mem_realloc(m->parts, (m->count + 1) * sizeof m->parts[0]);
        memmove(m->parts + i + 1, m->parts + i,
                (m->count++ - i) * sizeof m->parts[0]);
    }
    m->parts[i] = (struct part){.number = number, .stage = stage, .size = size};
    memcpy(m->parts[i].md5, md5, PRIM_MD5);
    m->size += size;
}

/* Returns the text after @tag, such as "<ETag>", before @end; or "". */
static const char *after(const char *from, const char *end, const char *tag)
{
    const char *at = memmem(from, (size_t)(end - from), tag, strlen(tag));

    return at != NULL ? at + strlen(tag) : "";
}

/* The quotes around an ETag may be missing, or escaped in any way. */
static bool names_md5(const char *etag, const uint8_t md5[PRIM_MD5])
{
    char hex[2 * PRIM_MD5 + 1];

    return memmem(etag, strcspn(etag, "<"), text_hex(md5, PRIM_MD5, hex),
                  2 * PRIM_MD5) != NULL;
}

static int choose(struct multipart *m, const char *xml, struct err *err)
{
    uint64_t last = 0;
    size_t i = 0;

    for (const char *at = xml; (at = strstr(at, "<Part>")) != NULL;) {
        const char *end = strstr(at, "</Part>");
        const char *text = end != NULL ? after(at, end, "<PartNumber>") : "";
        uint64_t number;
        if (end == NULL || !text_u64_n(text, strcspn(text, "<"), &number)) {
            return err_set(err, ERR_BAD_INPUT, "a Part has no PartNumber");
        }
        if (last > 0 && number <= last) {
            return err_set(err, ERR_PART_ORDER,
                           "the parts are not in ascending order");
        }
        while (i < m->count && m->parts[i].number < number) {
            i++;
        }
        if (i == m->count || m->parts[i].number != number ||
            !names_md5(after(at, end, "<ETag>"), m->parts[i].md5)) {
            return err_set(err, ERR_BAD_PART,
                           "part %llu was not uploaded, or has another ETag",
                           (unsigned long long)number);
        }
        m->parts[i].chosen = true;
        last = number;
        at = end;
    }
    return last > 0 && strstr(xml, "</CompleteMultipartUpload>") != NULL
               ? 0
               : err_set(err, ERR_BAD_INPUT,
                         "the body must be a CompleteMultipartUpload with at "
                         "least one Part");
}

/* Sets the size of the object, and writes the ETag that S3 would give it. */
static void sum_up(struct multipart *m, char etag[MULTIPART_ETAG_MAX])
{
    uint8_t digest[PRIM_HASH_MAX];
    char hex[2 * PRIM_MD5 + 1];
    struct prim_hash hash;
    uint16_t count = 0;

    prim_hash_init(&hash, PRIM_HASH_MD5);
    m->what.size = 0;
    for (size_t i = 0; i < m->count; i++) {
        if (m->parts[i].chosen) {
            prim_hash_update(&hash, m->parts[i].md5, PRIM_MD5);
            m->what.size += m->parts[i].size;
            count++;
        }
    }
    prim_hash_final(&hash, digest);
    snprintf(etag, MULTIPART_ETAG_MAX, "%.32s-%u",
             text_hex(digest, PRIM_MD5, hex), count);
}

static void skip_unchosen(struct multipart *m)
{
    while (m->at < m->count && !m->parts[m->at].chosen) {
        m->at++;
    }
}

/* The object takes the room that its parts leave, so only its lead over them is
 * reserved. That stays reserved to the end, or another large object could take
 * the freed room. Returns false if the put must find all its room itself. */
static bool reserve(struct multipart *m)
{
    struct spool *spool = intake_spool(m->in);
    const struct spool_upload **uploads;
    size_t count = 0;

    m->lead = 0;
    if (m->what.size <= LAG ||
        intake_keep_rule(m->in, m->key, m->what.key_len) >= 0) {
        return false;
    }
    uploads = mem_calloc(2 * m->count, sizeof(const struct spool_upload *));
    for (size_t i = 0; i < m->count; i++) {
        const struct part *p = &m->parts[i];

        if (p->chosen && stage_uploads(p->stage, uploads + count)) {
            count += 2;
        } else if (p->chosen) { /* A part in the ring frees nothing here. */
            m->lead += p->size;
        }
    }
    m->lead += spool_rewrite_lead(spool, uploads, count) + LAG;
    free(uploads);
    return m->lead < m->what.size &&
           spool_reserve(spool, &m->room, m->lead, m->what.class_id, NULL) == 0;
}

void multipart_pause(struct multipart *m)
{
    spool_abort(intake_spool(m->in), &m->room);
}

int multipart_complete(struct multipart *m, const char *xml,
                       char etag[MULTIPART_ETAG_MAX], struct err *err)
{
    int code;

    for (size_t i = 0; i < m->count; i++) {
        m->parts[i].chosen = false;
    }
    code = choose(m, xml, err);
    if (code != 0) {
        return code;
    }
    sum_up(m, etag);
    if (m->what.duration.kind != DURATION_DECLARED) {
        m->what.duration.kind = DURATION_AT_LEAST;
        m->what.duration.ms = intake_arrival_ms(&m->arrival);
    }
    m->at = m->run = 0;
    skip_unchosen(m);
    m->sorting = false;
    return 0;
}

/* Sorts the oldest runs first, because that frees their segments soonest.
 * Returns false if no more can be sorted. */
static bool sort_some(struct multipart *m)
{
    struct stage *oldest = NULL;
    uint64_t age = UINT64_MAX;

    for (size_t i = 0; i < m->count; i++) {
        if (m->parts[i].chosen && stage_age(m->parts[i].stage) < age) {
            oldest = m->parts[i].stage;
            age = stage_age(oldest);
        }
    }
    return oldest != NULL && stage_sort(oldest, NULL) == 0;
}

int multipart_open(struct multipart *m, struct intake_put **put,
                   struct err *err)
{
    if (m->sorting && sort_some(m)) {
        return 0;
    }
    m->what.has_room = reserve(m);
    /* Sorting writes all parts once more, so it is the last resort. */
    if (!m->what.has_room && !m->sorting && m->lead > SORTED_LEAD &&
        spool_fit(intake_spool(m->in), m->what.size, m->what.class_id, true) !=
            SPOOL_FITS) {
        m->sorting = true;
        return 0;
    }
    return intake_put_open(m->in, &m->what, put, err);
}

int multipart_next(struct multipart *m, struct buf *out, bool *more,
                   struct err *err)
{
    struct part *p = &m->parts[m->at];
    int code = stage_read(p->stage, m->run++, out, more, err);

    /* A put that finds no room says so before this, and can be tried again. */
    if (code == 0 && m->run > LAG / INTAKE_SMALL) {
        stage_release(p->stage, m->run);
        m->spent = true;
    }
    if (code == 0 && !*more) {
        stage_free(p->stage);
        p->stage = NULL;
        m->spent = true;
        m->run = 0;
        m->at++;
        skip_unchosen(m);
        *more = m->at < m->count;
    }
    return code;
}

bool multipart_is_spent(const struct multipart *m)
{
    return m->spent;
}

int multipart_explain(const struct multipart *m, int code, struct err *err)
{
    if (code != ERR_FULL || m->spent || m->lead == 0) {
        return code;
    }
    return err_wrap(err, code,
                    "the completion needs %llu free bytes beside the parts; "
                    "parts that are sent one at a time need the least",
                    (unsigned long long)smaller_u64(m->lead, m->what.size));
}
