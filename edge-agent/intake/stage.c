#include "edge-agent/intake/stage.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/number.h"
#include "base/rng.h"
#include "base/wire.h"
#include "edge-agent/intake/intake_internal.h"
#include "edge-agent/spool/spool_rewrite.h"

#define RUN INTAKE_SMALL

struct stage {
    struct intake *in;
    uint8_t class_id;
    uint8_t key[PRIM_KEY]; /* the nonce is the number of the run */
    uint8_t *text;         /* secret; NULL after the end */
    size_t len;
    size_t run_len; /* of the text in a full run */
    uint32_t runs;
    struct spool_upload upload;
    struct spool_upload sorted; /* has taken over the first runs */
    struct ring_upload *kept;   /* in their place, or NULL */
    int keep_rule;
    uint64_t staged; /* by the whole upload, if it is kept */
};

int stage_open(struct intake *in, uint8_t class_id, bool may_shed,
               struct stage **out, struct err *err)
{
    struct stage *s;
    int code = intake_judge_large(in, err);

    if (code == 0) {
        code = intake_judge_budget(in, class_id, err);
    }
    if (code != 0) {
        return code;
    }
    s = mem_alloc(sizeof *s);
    s->in = in;
    s->class_id = class_id;
    s->text = mem_alloc(RUN);
    s->run_len = RUN;
    s->upload.unsized = !may_shed;
    s->sorted.unsized = true;
    rng_bytes(s->key, sizeof s->key);
    in->large++;
    *out = s;
    return 0;
}

int stage_open_kept(struct intake *in, const struct intake_what *what,
                    uint64_t staged, uint64_t size, struct stage **out,
                    struct err *err)
{
    int rule = intake_keep_rule(in, what->key, what->key_len);
    struct stage *s = NULL;
    int code = keeping_check_size(in, rule, staged + size, false, err);

    if (code == 0) {
        code = stage_open(in, what->class_id, false, &s, err);
    }
    if (code != 0) {
        return code;
    }
    s->run_len = RING_RUN - PRIM_TAG;
    s->keep_rule = rule;
    s->staged = staged;
    code = ring_upload_open(intake_ring(in), (unsigned)rule, &s->kept, err);
    if (code != 0) {
        stage_free(s);
        return code;
    }
    *out = s;
    return 0;
}

static void seal_run(struct stage *s, uint8_t *out)
{
    uint8_t nonce[PRIM_NONCE] = {0};

    store_u32(nonce, s->runs++);
    prim_seal(s->in->algorithm, s->key, nonce, "", 0, s->text, s->len, out);
    s->staged += s->len;
    s->len = 0;
}

static int write_kept_run(struct stage *s, struct err *err)
{
    size_t len = s->len + PRIM_TAG;
    uint8_t *sealed = mem_alloc(len);
    int code;

    seal_run(s, sealed);
    code = keeping_check_size(s->in, s->keep_rule, s->staged, false, err);
    if (code == 0) {
        code = ring_upload_write(s->kept, sealed, len, err);
    }
    free(sealed);
    return code;
}

static int write_run(struct stage *s, struct err *err)
{
    uint8_t *payload;
    int code;

    if (s->kept != NULL) {
        return write_kept_run(s, err);
    }
    code = spool_part_begin(s->in->spool, &s->upload, s->len + PRIM_TAG,
                            s->class_id, &payload, err);
    if (code == 0) {
        seal_run(s, payload);
        spool_part_end(s->in->spool, &s->upload);
    }
    return code;
}

int stage_write(struct stage *s, const void *p, size_t len, struct err *err)
{
    int code = 0;

    for (size_t at = 0; code == 0 && at < len;) {
        size_t n = (size_t)smaller_u64(len - at, s->run_len - s->len);
        memcpy(s->text + s->len, (const uint8_t *)p + at, n);
        s->len += n;
        at += n;
        code = s->len == s->run_len ? write_run(s, err) : 0;
    }
    return code;
}

static void drop_text(struct stage *s)
{
    if (s->text != NULL) {
        mem_wipe(s->text, RUN);
        free(s->text);
        s->text = NULL;
        s->in->large--;
    }
}

int stage_end(struct stage *s, struct err *err)
{
    int code = s->len > 0 || s->runs == 0 ? write_run(s, err) : 0;

    drop_text(s);
    if (s->kept != NULL) {
        ring_upload_park(s->kept);
    }
    return code;
}

int stage_read(struct stage *s, uint32_t number, struct buf *out, bool *more,
               struct err *err)
{
    uint8_t nonce[PRIM_NONCE] = {0};
    struct buf sealed = {0};
    const struct spool_upload *u =
        number < s->sorted.count ? &s->sorted : &s->upload;
    int code = s->kept != NULL
                   ? ring_upload_read(s->kept, number, &sealed, err)
                   : spool_part_read(s->in->spool, u, number, &sealed, err);

    if (code == 0) {
        store_u32(nonce, number);
        buf_reserve(out, sealed.len);
        code = prim_open(s->in->algorithm, s->key, nonce, "", 0, sealed.data,
                         sealed.len, out->data + out->len, err);
    }
    if (code == 0) {
        out->len += sealed.len - PRIM_TAG;
        *more = number + 1 < s->runs;
    }
    buf_free(&sealed);
    return code;
}

void stage_release(struct stage *s, uint32_t number)
{
    if (s->kept == NULL) {
        spool_rewrite_release(s->in->spool, &s->sorted,
                              (uint32_t)smaller_u64(number, s->sorted.count));
        spool_rewrite_release(s->in->spool, &s->upload, number);
    }
}

bool stage_uploads(const struct stage *s, const struct spool_upload *out[2])
{
    out[0] = &s->sorted;
    out[1] = &s->upload;
    return s->kept == NULL;
}

int stage_sort(struct stage *s, struct err *err)
{
    int code = intake_judge_budget(s->in, s->class_id, err);

    if (code != 0) {
        return code;
    }
    return spool_rewrite_copy(s->in->spool, &s->upload, &s->sorted, s->class_id,
                              err);
}

uint64_t stage_age(const struct stage *s)
{
    return spool_rewrite_age(s->in->spool, &s->upload);
}

void stage_free(struct stage *s)
{
    if (s != NULL) {
        drop_text(s);
        ring_upload_free(s->kept);
        spool_abort(s->in->spool, &s->upload);
        spool_abort(s->in->spool, &s->sorted);
        mem_wipe(s->key, sizeof s->key);
        free(s);
    }
}
