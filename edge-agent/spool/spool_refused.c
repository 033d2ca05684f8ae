#include "edge-agent/spool/spool_refused.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/mem.h"
#include "base/number.h"
#include "base/wire.h"
#include "crypto/digest.h"
#include "edge-agent/spool/spool_state.h"

#define LIST_HEAD 32U
#define LIST_RUN 8U

/* ---- refusals ---- */

size_t spool_refused_count(const struct spool *s)
{
    size_t count = 0;

    for (uint8_t c = 0; c < SPOOL_INDEX_CLASSES; c++) {
        count += s->refused[c].count;
    }
    return count;
}

/* Returns the number of a reason, from 1. It is beyond the table if that is
 * full. */
static uint8_t number_reason(struct spool *s, const char *why)
{
    uint8_t i = 0;

    if (spool_refused_count(s) == 0) {
        memset(s->reasons, 0, sizeof s->reasons);
    }
    while (i < SPOOL_REASONS && s->reasons[i][0] != '\0' &&
           strncmp(s->reasons[i], why, sizeof s->reasons[i] - 1) != 0) {
        i++;
    }
    if (i < SPOOL_REASONS) {
        snprintf(s->reasons[i], sizeof s->reasons[i], "%s", why);
    }
    return (uint8_t)(i + 1);
}

void spool_refuse(struct spool *s, uint64_t id, const char *why)
{
    struct index_entry *e = spool_index_get(s->index, id);
    uint8_t reason = number_reason(s, why);
    struct spool_refused *r;

    CHECK(e != NULL);
    r = &s->refused[e->class_id];
    /* Later objects may have been delivered already, and only a list tells. */
    s->cursor_moved |= spool_refused_count(s) == 0;
    if (e->refusal == 0 && (r->count++ == 0 || id <= r->after)) {
        r->after = id - 1;
    }
    e->refusal = reason;
    e->resting = true;
    e->overdue = false;
}

const char *spool_refusal(const struct spool *s, const struct index_entry *e)
{
    CHECK(e->refusal != 0);
    return e->refusal <= SPOOL_REASONS ? s->reasons[e->refusal - 1]
                                       : "the store refused the object";
}

struct index_entry *spool_refused_after(struct spool *s, uint64_t id)
{
    struct index_entry *e = spool_index_after(s->index, id);

    while (e != NULL && e->refusal == 0) {
        e = spool_index_after(s->index, e->id);
    }
    return e;
}

struct blocker {
    uint32_t hash;
    uint64_t id;
};

static int by_hash(const void *a, const void *b)
{
    const struct blocker *x = a, *y = b;

    return (x->hash > y->hash) - (x->hash < y->hash);
}

static int by_hash_and_id(const void *a, const void *b)
{
    const struct blocker *x = a, *y = b;

    return x->hash != y->hash ? by_hash(a, b)
                              : (x->id > y->id) - (x->id < y->id);
}

/* Returns the oldest refused object of each key, ordered by_hash. */
static struct blocker *list_blockers(struct spool *s, size_t *count)
{
    size_t room = spool_refused_count(s), n = 0;
    struct blocker *list = mem_alloc((room + 1) * sizeof *list);
    const struct index_entry *e;
    uint32_t step = 0;

    while (n < room && (e = spool_index_walk(s->index, &step)) != NULL) {
        if (e->refusal != 0 && !e->stranded) {
            list[n++] = (struct blocker){.hash = e->hash, .id = e->id};
        }
    }
    qsort(list, n, sizeof *list, by_hash_and_id);
    *count = 0;
    for (size_t i = 0; i < n; i++) {
        if (*count == 0 || list[*count - 1].hash != list[i].hash) {
            list[(*count)++] = list[i];
        }
    }
    return list;
}

/* The flag "resting" does not tell, because only the plan of a delivery sets
 * it, and every probe clears it. */
void spool_refused_walk(struct spool *s, uint64_t id,
                        bool (*visit)(void *arg, const struct index_entry *e,
                                      uint64_t behind),
                        void *arg)
{
    size_t count;
    struct blocker *list = list_blockers(s, &count);
    const struct index_entry *e;

    while (spool_refused_count(s) > 0 &&
           (e = spool_index_after(s->index, id)) != NULL) {
        const struct blocker key = {.hash = e->hash};
        const struct blocker *b =
            bsearch(&key, list, count, sizeof key, by_hash);
        bool blocked = b != NULL && b->id <= e->id;

        id = e->id;
        if ((blocked || e->stranded) && !visit(arg, e, blocked ? b->id : id)) {
            break;
        }
    }
    free(list);
}

const struct index_entry *spool_refused_oldest(struct spool *s,
                                               uint8_t class_id)
{
    struct spool_refused *r = &s->refused[class_id];
    const struct index_entry *e = NULL;

    while (r->count > 0 && (e = spool_refused_after(s, r->after)) != NULL &&
           e->class_id != class_id) {
        r->after = e->id;
    }
    return e;
}

/* ---- the list of held ids ---- */

static uint64_t list_place(uint64_t generation)
{
    return 2 * SPOOL_BLOCK + (generation & 1) * SPOOL_LIST_SLOT;
}

/* Appends the runs of held and hidden ids to @out, which holds the head.
 * Returns the id up to which they are complete, which is below @next_id. */
static uint64_t put_runs(struct spool *s, uint64_t next_id, struct buf *out)
{
    uint32_t step = 0;
    const struct index_entry *e = spool_index_walk(s->index, &step);
    uint64_t first = 0, last = 0, hidden = spool_hidden_after(s, 0);

    while (e != NULL || hidden != UINT64_MAX) {
        uint64_t id = e != NULL && e->id < hidden ? e->id : hidden;

        if (e != NULL && e->id == id) {
            e = spool_index_walk(s->index, &step);
        }
        if (hidden == id) {
            hidden = spool_hidden_after(s, id);
        }
        if (first == 0 || id != last + 1) {
            if (out->len == SPOOL_LIST_SLOT ||
                (first != 0 && id - last > UINT32_MAX)) {
                return id - 1;
            }
            if (first == 0) {
                store_u64(out->data + 24, last = id - 1);
            }
            put_u32(out, (uint32_t)(id - last - 1));
            put_u32(out, 0);
            first = id;
        }
        last = id;
        store_u32(out->data + out->len - 4, (uint32_t)(last - first + 1));
    }
    return next_id - 1;
}

/* Returns true if the cursor alone might let a start hold an object again. */
static bool needs_list(const struct spool *s, const struct spool_cursor *cursor)
{
    for (uint8_t c = 0; c < SPOOL_CLASSES; c++) {
        if (s->newest_left[c] > cursor->class_done[c]) {
            return true;
        }
    }
    return spool_refused_count(s) > 0 || s->doubt.seen != NULL;
}

bool spool_list_prepare(struct spool *s)
{
    uint64_t size;

    return s->cursor_file >= 0 &&
           s->disk.size(s->disk.data, s->cursor_file, &size, NULL) == 0 &&
           (size >= SPOOL_LISTS_END ||
            spool_zero(s, s->cursor_file, size, SPOOL_LISTS_END, NULL) == 0);
}

/* The start has held objects again that such a list omits. If the cursor caught
 * up with it, an old version could be sent again without the newer one. */
static int erase_early_lists(struct spool *s, struct err *err)
{
    for (uint64_t i = 0; i < 2; i++) {
        int code = s->list_is_early[i]
                       ? spool_zero(s, s->cursor_file, list_place(i),
                                    list_place(i) + SPOOL_BLOCK, err)
                       : 0;
        if (code != 0) {
            return code;
        }
        s->list_is_early[i] = false;
    }
    return 0;
}

int spool_list_save(struct spool *s, const struct spool_cursor *cursor,
                    struct err *err)
{
    static const uint8_t head[LIST_HEAD] = {'G', 'W', 'S', 'H'};
    struct buf b = {0};
    uint64_t through;
    size_t len;
    int code = erase_early_lists(s, err);

    if (code != 0 || !needs_list(s, cursor) || !spool_list_prepare(s)) {
        return code;
    }
    buf_append(&b, head, sizeof head);
    through = put_runs(s, cursor->next_id, &b);
    store_u64(b.data + 8, cursor->generation);
    store_u64(b.data + 16, through);
    len = mem_round_up(b.len + (b.len < SPOOL_LIST_SLOT), SPOOL_BLOCK);
    store_u32(b.data + 4, crc32c(0, b.data + 8, b.len - 8));
    while (b.len < len) {
        put_u64(&b, 0); /* an empty run ends the list */
    }
    code = s->disk.write(s->disk.data, s->cursor_file,
                         list_place(cursor->generation), b.data, len, err);
    s->cursor.flash_bytes += len;
    buf_free(&b);
    return code != 0 ? code : s->disk.sync(s->disk.data, s->cursor_file, err);
}

/* Returns the length of the list at @p, or 0 if it is invalid. */
static size_t check_list(const uint8_t *p)
{
    size_t len = LIST_HEAD;

    while (len < SPOOL_LIST_SLOT && load_u32(p + len + 4) != 0) {
        len += LIST_RUN;
    }
    return memcmp(p, "GWSH", 4) == 0 &&
                   load_u32(p + 4) == crc32c(0, p + 8, len - 8)
               ? len
               : 0;
}

/* Removes from the index what the list at @p shows to be done. A void whole
 * stays, because its lane must learn of it (spool_lane.h). */
static void apply_list(struct spool *s, const uint8_t *p, size_t len)
{
    uint64_t through = load_u64(p + 16), id = 0;
    uint64_t last = load_u64(p + 24), first = last + 1; /* of a run */
    const struct index_entry *e;
    size_t at = LIST_HEAD;

    while ((e = spool_index_after(s->index, id)) != NULL && e->id <= through) {
        id = e->id;
        for (; id > last && at < len; at += LIST_RUN) {
            first = last + 1 + load_u32(p + at);
            last = first + load_u32(p + at + 4) - 1;
        }
        if ((id < first || id > last) &&
            (e->lane < SPOOL_WHOLE ||
             id <= s->cursor.lane_done[e->lane - SPOOL_WHOLE])) {
            /* So each cursor has its own list, and none rests on the slot
             * that the next list overwrites. */
            s->newest_left[e->class_id] =
                larger_u64(s->newest_left[e->class_id], id);
            spool_index_remove(s->index, id);
        }
    }
}

void spool_list_load(struct spool *s)
{
    uint64_t size = 0;
    uint8_t *p;
    int file;

    if (s->disk.open(s->disk.data, SPOOL_CURSOR_FILE, false, &file, NULL) !=
        0) {
        return;
    }
    (void)s->disk.size(s->disk.data, file, &size, NULL);
    p = size >= SPOOL_LISTS_END ? mem_alloc(SPOOL_LIST_SLOT) : NULL;
    /* What a list says stays true for ever, so both count. */
    for (uint64_t i = 0; p != NULL && i < 2; i++) {
        size_t len = s->disk.read(s->disk.data, file, list_place(i), p,
                                  SPOOL_LIST_SLOT, NULL) == 0
                         ? check_list(p)
                         : 0;
        /* An older cursor would take the list's gaps for lost objects. */
        s->list_is_early[i] = len > 0 && load_u64(p + 8) > s->cursor.generation;
        if (len > 0 && !s->list_is_early[i]) {
            apply_list(s, p, len);
        }
        if (len > 0 && load_u64(p + 16) >= s->next_id) {
            s->next_id = load_u64(p + 16) + 1;
        }
    }
    free(p);
    s->disk.close(s->disk.data, file);
}
