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
#define PAGE (32U * 1024)
#define PAGE_RUNS ((PAGE - LIST_HEAD) / LIST_RUN)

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
    e->overdue = e->rejected = false;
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

static uint64_t page_place(uint64_t generation, uint64_t page)
{
    return 2 * SPOOL_BLOCK + (2 * page + (generation & 1)) * PAGE;
}

/* Returns how many pages of each list a file of @size bytes has. */
static size_t pages_in(uint64_t size)
{
    return (size_t)((size - smaller_u64(size, 2 * SPOOL_BLOCK)) / (2 * PAGE));
}

/* Completes the page that begins at @at, and fills @out to a multiple of @unit.
 */
static void end_page(struct buf *out, size_t at, uint64_t through, size_t unit)
{
    size_t len = out->len - at;

    store_u64(out->data + at + 16, through);
    store_u32(out->data + at + 4, crc32c(0, out->data + at + 8, len - 8));
    while (out->len < at + mem_round_up(len + (len < PAGE), unit)) {
        put_u64(out, 0); /* an empty run ends the page */
    }
}

static void begin_page(struct buf *out, uint64_t generation, uint64_t before)
{
    CHECK(out->len % PAGE == 0);
    buf_append(out, "GWSH\0\0\0", 8);
    put_u64(out, generation);
    put_u64(out, 0);
    put_u64(out, before);
}

/* Fills the empty @out with the pages that have all held and hidden ids. */
static void put_list(struct spool *s, const struct spool_cursor *cursor,
                     struct buf *out)
{
    uint32_t step = 0;
    const struct index_entry *e = spool_index_walk(s->index, &step);
    uint64_t first = 0, last = 0, hidden = spool_hidden_after(s, 0);
    size_t at = 0; /* of the page */

    while (e != NULL || hidden != UINT64_MAX) {
        uint64_t id = e != NULL && e->id < hidden ? e->id : hidden;

        if (e != NULL && e->id == id) {
            e = spool_index_walk(s->index, &step);
        }
        if (hidden == id) {
            hidden = spool_hidden_after(s, id);
        }
        if (first == 0 || id != last + 1) {
            if (first != 0 &&
                (out->len == at + PAGE || id - last > UINT32_MAX)) {
                end_page(out, at, id - 1, PAGE);
                at = out->len;
            }
            if (out->len == at) {
                begin_page(out, cursor->generation, last = id - 1);
            }
            put_u32(out, (uint32_t)(id - last - 1));
            put_u32(out, 0);
            first = id;
        }
        last = id;
        store_u32(out->data + out->len - 4, (uint32_t)(last - first + 1));
    }
    if (first == 0) {
        begin_page(out, cursor->generation, 0);
    }
    end_page(out, at, cursor->next_id - 1, SPOOL_BLOCK);
}

/* Returns true if the cursor alone might let a start hold an object again. The
 * @newest of each class stands for the others. */
static bool omits_some(const uint64_t *newest,
                       const struct spool_cursor *cursor)
{
    for (uint8_t c = 0; c < SPOOL_CLASSES; c++) {
        if (newest[c] > cursor->class_done[c]) {
            return true;
        }
    }
    return false;
}

/* Makes room for *@pages of each list. On failure, it lowers that number to the
 * room that there is. */
static int make_room(struct spool *s, size_t *pages, struct err *err)
{
    uint64_t size = 0;
    int code = s->disk.size(s->disk.data, s->cursor_file, &size, err);

    if (code == 0 && pages_in(size) < *pages) {
        code = spool_zero(s, s->cursor_file, size, page_place(0, *pages), err);
    }
    *pages = code == 0 ? *pages : pages_in(size);
    return code;
}

/* The start has held objects again that such a list omits. If the cursor caught
 * up with it, an old version could be sent again without the newer one. */
static int erase_early_lists(struct spool *s, struct err *err)
{
    for (uint64_t i = 0; i < 2; i++) {
        for (; s->early_pages[i] > 0; s->early_pages[i]--) {
            uint64_t at = page_place(i, s->early_pages[i] - 1);
            int code = spool_zero(s, s->cursor_file, at, at + SPOOL_BLOCK, err);

            if (code != 0) {
                return code;
            }
        }
    }
    return 0;
}

static int write_list(struct spool *s, struct spool_cursor *cursor,
                      struct err *err)
{
    bool must_be_whole = cursor->needs_list && s->options.stores_repeats;
    struct buf b = {0};
    int code;

    put_list(s, cursor, &b);
    s->list_pages = (b.len + PAGE - 1) / PAGE;
    code = make_room(s, &s->list_pages, must_be_whole ? err : NULL);
    if (code != 0 && !must_be_whole) {
        /* The keys concerned wait, unless an earlier list has let them go. */
        s->list_short = cursor->needs_list;
        cursor->needs_list &= s->cursor.needs_list;
        code = 0;
    }
    for (size_t i = 0; code == 0 && i < s->list_pages; i++) {
        size_t len = (size_t)smaller_u64(b.len - i * PAGE, PAGE);

        code = s->disk.write(s->disk.data, s->cursor_file,
                             page_place(cursor->generation, i),
                             b.data + i * PAGE, len, err);
        s->cursor.flash_bytes += len;
    }
    buf_free(&b);
    return code != 0 ? code : s->disk.sync(s->disk.data, s->cursor_file, err);
}

int spool_list_save(struct spool *s, struct spool_cursor *cursor,
                    struct err *err)
{
    bool omits = omits_some(s->newest_left, cursor);
    int code = erase_early_lists(s, err);

    cursor->needs_list = s->options.stores_repeats
                             ? omits
                             : omits_some(s->newest_given_up, cursor);
    /* The list is then the only record. If it is lost, the marks of the classes
     * alone could omit a newer version, and leave the older one. */
    for (uint8_t c = 0; omits && s->options.stores_repeats && c < SPOOL_CLASSES;
         c++) {
        cursor->class_done[c] = cursor->done;
    }
    /* Each object can become a run of its own when the disk is already full. */
    if (code == 0 && (s->options.stores_repeats || spool_sheds(s))) {
        size_t pages = spool_index_count(s->index) / PAGE_RUNS + 1;

        (void)make_room(s, &pages, NULL);
    }
    s->list_pages = 0;
    s->list_short = false;
    if (code != 0 ||
        (!omits && spool_refused_count(s) == 0 && s->doubt.seen == NULL)) {
        return code;
    }
    return write_list(s, cursor, err);
}

size_t spool_list_pages(const struct spool *s)
{
    return s->list_pages;
}

/* Returns the length of the page at @p, or 0 if it is invalid. */
static size_t check_page(const uint8_t *p)
{
    size_t len = LIST_HEAD;

    while (len < PAGE && load_u32(p + len + 4) != 0) {
        len += LIST_RUN;
    }
    return memcmp(p, "GWSH", 4) == 0 &&
                   load_u32(p + 4) == crc32c(0, p + 8, len - 8)
               ? len
               : 0;
}

/* The ids after @id up to @through are done, so they are neither held nor
 * hidden. A void whole stays, because its lane must learn of it (spool_lane.h).
 */
static void apply_gap(struct spool *s, uint64_t id, uint64_t through)
{
    const struct index_entry *e;

    for (uint64_t i = larger_u64(id + 1, s->doubt.first);
         i <= through && i < s->doubt.end; i++) {
        spool_doubt_mark(s, i, true);
    }
    while ((e = spool_index_after(s->index, id)) != NULL && e->id <= through) {
        id = e->id;
        if (e->lane < SPOOL_WHOLE ||
            id <= s->cursor.lane_done[e->lane - SPOOL_WHOLE]) {
            /* So each cursor has its own list, and none rests on the slot
             * that the next list overwrites. */
            s->newest_left[e->class_id] =
                larger_u64(s->newest_left[e->class_id], id);
            if (s->cursor.needs_list) {
                s->newest_given_up[e->class_id] = s->newest_left[e->class_id];
            }
            spool_index_remove(s->index, id);
        }
    }
}

static void apply_page(struct spool *s, const uint8_t *p, size_t len,
                       bool is_first)
{
    uint64_t last = load_u64(p + 24); /* of a run */

    if (is_first) {
        apply_gap(s, 0, last);
    }
    for (size_t at = LIST_HEAD; at < len; at += LIST_RUN) {
        apply_gap(s, last, last + load_u32(p + at));
        last += (uint64_t)load_u32(p + at) + load_u32(p + at + 4);
    }
    apply_gap(s, last, load_u64(p + 16));
}

bool spool_list_load(struct spool *s)
{
    /* Of each list: the generation of its pages, until one is missing. */
    uint64_t unbroken[2] = {0}, size = 0;
    bool whole = false;
    uint8_t *p;
    int file;

    if (s->disk.open(s->disk.data, SPOOL_CURSOR_FILE, false, &file, NULL) !=
        0) {
        return false;
    }
    (void)s->disk.size(s->disk.data, file, &size, NULL);
    p = mem_alloc(PAGE);
    /* What a page says stays true for ever, so those of both lists count. */
    for (size_t i = 0; i < 2 * pages_in(size); i++) {
        size_t len = s->disk.read(s->disk.data, file, page_place(i, i / 2), p,
                                  PAGE, NULL) == 0
                         ? check_page(p)
                         : 0;
        uint64_t generation = len > 0 ? load_u64(p + 8) : 0;

        unbroken[i & 1] =
            i < 2 || unbroken[i & 1] == generation ? generation : 0;
        if (len == 0) {
            continue;
        }
        /* An older cursor would take the list's gaps for lost objects. */
        if (generation > s->cursor.generation) {
            s->early_pages[i & 1] = i / 2 + 1;
        } else if (unbroken[i & 1] != 0 || !s->options.stores_repeats) {
            apply_page(s, p, len, i < 2);
            /* Nothing was sent in reliance on one copy alone. */
            whole |= unbroken[i & 1] != 0 &&
                     unbroken[i & 1] + 1 >= s->cursor.generation &&
                     load_u64(p + 16) + 1 == s->cursor.next_id;
        }
        s->next_id = larger_u64(s->next_id, load_u64(p + 16) + 1);
    }
    free(p);
    s->disk.close(s->disk.data, file);
    return whole;
}
