#include "store/open/marks.h"

#include <stdlib.h>

#include "base/buf.h"
#include "base/mem.h"
#include "base/wire.h"
#include "crypto/digest.h"
#include "meta/meta.h"
#include "object/object_gc.h"

#define FORMAT_VERSION 1

enum { UNPROVEN = 1, UNMIRRORED = 2 };

static void add(struct marks *m, struct mark mark)
{
    m->items = mem_realloc(m->items, (m->count + 1) * sizeof *m->items);
    m->items[m->count++] = mark;
}

void marks_decode(const struct buf *note, bool was_empty, struct marks *out)
{
    struct wire_reader in;
    uint8_t flags;

    *out = (struct marks){0};
    wire_init(&in, note->data, note->len);
    if (get_u8(&in) != FORMAT_VERSION) {
        wire_fail(&in);
    }
    flags = get_u8(&in);
    out->unproven = (flags & UNPROVEN) != 0;
    out->unmirrored = (flags & UNMIRRORED) != 0;
    out->forgotten = get_u64(&in);
    while (wire_ok(&in) && in.left > 0) {
        struct mark mark = {.point.partition = get_u8(&in)};
        mark.point.timeline = get_u64(&in);
        mark.point.index = get_u64(&in);
        mark.point.era = get_u64(&in);
        add(out, mark);
    }
    if (!wire_ok(&in)) {
        marks_free(out);
        out->unproven = !was_empty;
    }
}

static void put_point(struct buf *out, const struct meta_point *p)
{
    put_u8(out, (uint8_t)p->partition);
    put_u64(out, p->timeline);
    put_u64(out, p->index);
    put_u64(out, p->era);
}

void marks_encode(const struct marks *m, struct buf *out)
{
    put_u8(out, FORMAT_VERSION);
    put_u8(out,
           (m->unproven ? UNPROVEN : 0) | (m->unmirrored ? UNMIRRORED : 0));
    put_u64(out, m->forgotten);
    for (size_t i = 0; i < m->count; i++) {
        put_point(out, &m->items[i].point);
    }
}

void marks_free(struct marks *m)
{
    free(m->items);
    *m = (struct marks){0};
}

int marks_compare(struct marks *marks, struct meta *meta, struct err *err)
{
    int rc = 0;

    for (size_t i = 0; i < marks->count && rc == 0; i++) {
        bool passed = false;
        rc = meta_point_passed(meta, &marks->items[i].point, &passed, err);
        marks->items[i].lacking = !passed;
    }
    return rc;
}

static bool is_same(const struct meta_point *a, const struct meta_point *b)
{
    return a->partition == b->partition && a->timeline == b->timeline &&
           a->index == b->index && a->era == b->era;
}

bool marks_advance(struct marks *m, const struct meta_point *now, size_t count,
                   bool may_be_undone)
{
    struct marks next = {.unproven = m->unproven,
                         .unmirrored = m->unmirrored,
                         .forgotten = m->forgotten};
    unsigned lacking[UINT8_MAX + 1] = {0};
    bool has_earlier[UINT8_MAX + 1] = {0};
    bool changed;

    for (size_t i = 0; i < m->count; i++) {
        const struct meta_point *p = &m->items[i].point;
        if (m->items[i].lacking) {
            if (lacking[p->partition]++ < MARKS_LACKING_MAX) {
                add(&next, m->items[i]);
            }
        } else if (may_be_undone && p->partition < count &&
                   p->era < now[p->partition].era &&
                   !has_earlier[p->partition]) {
            has_earlier[p->partition] = true;
            add(&next, m->items[i]);
        }
    }
    for (size_t i = 0; i < count; i++) {
        add(&next, (struct mark){.point = now[i]});
    }
    changed = next.count != m->count;
    for (size_t i = 0; i < next.count && !changed; i++) {
        changed = !is_same(&next.items[i].point, &m->items[i].point);
    }
    free(m->items);
    *m = next;
    return changed;
}

void marks_accept(struct marks *m)
{
    for (size_t i = 0; i < m->count; i++) {
        m->items[i].lacking = false;
    }
    m->unproven = false;
}

uint64_t marks_evidence(const struct marks *m)
{
    struct buf points = {0};
    uint8_t digest[DIGEST_MAX];

    for (size_t i = 0; i < m->count; i++) {
        if (m->items[i].lacking) {
            put_point(&points, &m->items[i].point);
        }
    }
    if (points.len == 0) {
        return 0;
    }
    digest_of(DIGEST_SHA256, points.data, points.len, digest);
    buf_free(&points);
    return load_u64(digest) | 1;
}

void marks_witness(const struct marks *m, struct meta_witness *out)
{
    /* The era of an unproven drive's older shards is unknown. */
    for (size_t i = 0; i < m->count && !m->unproven; i++) {
        const struct meta_point *p = &m->items[i].point;
        struct meta_witness *w = &out[p->partition];
        if (w->index == 0 || p->era < w->era ||
            (p->era == w->era && p->index > w->index)) {
            *w = (struct meta_witness){p->era, p->index};
        }
    }
}

bool marks_show_rollback(const struct marks *m, const struct meta_point *now,
                         size_t count)
{
    for (size_t i = 0; i < m->count; i++) {
        const struct meta_point *p = &m->items[i].point;
        if (m->items[i].lacking &&
            (p->partition >= count || p->era == now[p->partition].era)) {
            return true;
        }
    }
    return false;
}

uint64_t marks_undone_era(const struct marks *m, const struct meta_point *now,
                          size_t count)
{
    uint64_t first = 0;

    for (size_t i = 0; i < m->count; i++) {
        const struct meta_point *p = &m->items[i].point;
        if (m->items[i].lacking && p->partition < count &&
            p->era > now[p->partition].era && (first == 0 || p->era < first)) {
            first = p->era;
        }
    }
    return first;
}

bool marks_explain(const struct marks *m, const struct object_orphans *found,
                   uint64_t forgotten)
{
    uint64_t missed = forgotten > m->forgotten ? forgotten - m->forgotten : 0;
    uint64_t rest = found->old_runs > missed ? found->old_runs - missed : 0;

    if (m->unproven || marks_evidence(m) != 0) {
        return found->old_runs == 0;
    }
    return rest <= MARKS_ORPHANS_USUAL || rest <= found->all_shards / 100;
}
