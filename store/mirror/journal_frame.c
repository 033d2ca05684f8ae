#include "store/mirror/journal_frame.h"

#include <stdlib.h>

#include "base/array.h"
#include "base/mem.h"
#include "base/number.h"

void journal_frame_encode(struct buf *out, uint64_t time_ms,
                          struct raft_point before,
                          const struct raft_log_entry *entries, size_t count)
{
    put_u64(out, time_ms);
    put_u64(out, before.index);
    put_u64(out, before.term);
    for (size_t i = 0; i < count; i++) {
        put_u64(out, entries[i].term);
        put_u16(out, entries[i].type);
        put_blob(out, entries[i].data, entries[i].len);
    }
}

bool journal_frame_open(struct journal_frame *f, const void *p, size_t len)
{
    wire_init(&f->rest, p, len);
    f->time_ms = get_u64(&f->rest);
    f->at.index = get_u64(&f->rest);
    f->at.term = get_u64(&f->rest);
    return wire_ok(&f->rest);
}

bool journal_frame_next(struct journal_frame *f, struct raft_log_entry *out)
{
    out->index = f->at.index + 1;
    out->term = get_u64(&f->rest);
    out->type = get_u16(&f->rest);
    out->data = get_blob(&f->rest, RAFT_LOG_RECORD_MAX, &out->len);
    if (wire_ok(&f->rest)) {
        f->at = (struct raft_point){out->index, out->term};
    }
    return wire_ok(&f->rest);
}

uint64_t journal_term_at(const struct journal_terms *t, uint64_t index)
{
    size_t i = t->count;

    while (i > 0 && t->runs[i - 1].index > index) {
        i--;
    }
    return i > 0 && index <= t->last.index ? t->runs[i - 1].term : 0;
}

/* @at becomes the last entry, unless the log has it already. */
static void add(struct journal_terms *t, struct raft_point at)
{
    if (journal_term_at(t, at.index) == at.term) {
        return;
    }
    while (t->count > 0 && t->runs[t->count - 1].index >= at.index) {
        t->count--;
    }
    if (t->count == 0 || t->runs[t->count - 1].term != at.term) {
        t->runs = mem_realloc(t->runs, (t->count + 1) * sizeof *t->runs);
        t->runs[t->count++] = at;
    }
    t->last = at;
}

bool journal_is_void(const struct journal_terms *t, uint64_t index)
{
    return t->void_count > 0 && bsearch(&index, t->voids, t->void_count,
                                        sizeof index, order_u64) != NULL;
}

bool journal_terms_add(struct journal_terms *t, struct journal_frame *f)
{
    uint64_t known = journal_term_at(t, f->at.index);
    struct raft_log_entry e;

    if (f->at.index > t->last.index ||
        (known != 0 && f->at.term != 0 && known != f->at.term)) {
        return false;
    }
    if (t->count == 0 && f->at.index == t->last.index) {
        add(t, f->at);
    }
    while (journal_frame_next(f, &e)) {
        /* What is before the log's beginning cannot replace anything. */
        uint64_t first = t->count > 0 ? t->runs[0].index : t->last.index;
        if (e.type == JOURNAL_VOID) {
            t->voids = array_grow(t->voids, t->void_count, sizeof *t->voids);
            t->voids[t->void_count++] = e.index;
        } else if (e.index >= first) {
            add(t, f->at);
        }
    }
    return true;
}

void journal_terms_free(struct journal_terms *t)
{
    free(t->runs);
    free(t->voids);
    *t = (struct journal_terms){.last = t->last};
}
