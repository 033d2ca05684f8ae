#include "gateway/live/live_memory.h"

#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "base/list.h"
#include "base/number.h"
#include "base/text.h"
#include "base/wire.h"
#include "fleet/readings_name.h"
#include "meta/meta.h"
#include "meta/tables/erasures/meta_erase.h"
#include "store/erase/erase_walk.h"

/* A prime, because devices' numbers have equal low bits. */
constexpr size_t SLOTS = 4093;
/* By then, a quiet device knows that nobody follows it. */
constexpr uint64_t UNWANTED_MS = 2 * LIVE_QUIET_MS;

struct entry {
    struct list_node in_order, in_slot;
    uint64_t sequence, added_ms;
    uint64_t wanted_ms; /* when an interest was last seen to cover it */
    bool is_own;
    struct live_piece piece; /* It points into the bytes below. */
    size_t size;
    uint8_t bytes[];
};

struct live_memory {
    struct live_interest *interests;
    size_t interest_count;
    struct list_node entries; /* oldest first */
    struct list_node *slots;  /* by device; nullptr until the first piece */
    uint64_t sequence;
    size_t bytes;
};

/* ---- interests ---- */

int live_memory_follow(struct live_memory *m, const struct live_interest *i,
                       bool *is_new)
{
    for (size_t at = 0; at < m->interest_count; at++) {
        struct live_interest *old = &m->interests[at];

        if (old->server == i->server && strcmp(old->bucket, i->bucket) == 0 &&
            strcmp(old->prefix, i->prefix) == 0) {
            old->until_ms = i->until_ms;
            *is_new = false;
            return 0;
        }
    }
    if (m->interest_count == LIVE_INTERESTS_MAX) {
        return ERR_BUSY;
    }
    m->interests =
        mem_realloc(m->interests, (m->interest_count + 1) * sizeof *i);
    m->interests[m->interest_count++] =
        (struct live_interest){.server = i->server,
                               .bucket = mem_strdup(i->bucket),
                               .prefix = mem_strdup(i->prefix),
                               .until_ms = i->until_ms,
                               .is_new = true};
    *is_new = true;
    return 0;
}

const struct live_interest *live_memory_interests(const struct live_memory *m,
                                                  size_t *count)
{
    *count = m->interest_count;
    return m->interests;
}

const struct live_interest *live_memory_take_new(struct live_memory *m)
{
    for (size_t at = 0; at < m->interest_count; at++) {
        struct live_interest *i = &m->interests[at];

        if (i->is_new && i->server != LIVE_SELF) {
            i->is_new = false;
            return i;
        }
    }
    return nullptr;
}

bool live_interest_covers(const struct live_interest *i,
                          const struct live_piece *p)
{
    return strcmp(i->bucket, p->bucket) == 0 && text_starts(p->key, i->prefix);
}

void live_memory_note_deletion(struct live_memory *m, const char *bucket,
                               const char *key)
{
    const struct live_piece p = {.bucket = bucket, .key = key};

    for (size_t at = 0; at < m->interest_count; at++) {
        struct live_interest *i = &m->interests[at];

        i->has_deletion |= live_interest_covers(i, &p);
    }
}

const struct live_interest *live_memory_take_deletion(struct live_memory *m)
{
    for (size_t at = 0; at < m->interest_count; at++) {
        if (m->interests[at].has_deletion) {
            m->interests[at].has_deletion = false;
            return &m->interests[at];
        }
    }
    return nullptr;
}

bool live_memory_is_followed(const struct live_memory *m, const char *bucket,
                             const char *prefix)
{
    for (size_t at = 0; at < m->interest_count; at++) {
        const struct live_interest *i = &m->interests[at];

        if (strcmp(i->bucket, bucket) == 0 &&
            (text_starts(prefix, i->prefix) ||
             text_starts(i->prefix, prefix))) {
            return true;
        }
    }
    return false;
}

/* Another server keeps its own pieces for the interests of third ones. */
static bool is_wanted(const struct live_memory *m, const struct live_piece *p,
                      bool is_own)
{
    for (size_t at = 0; at < m->interest_count; at++) {
        const struct live_interest *i = &m->interests[at];

        if ((is_own || i->server == LIVE_SELF) && live_interest_covers(i, p)) {
            return true;
        }
    }
    return false;
}

/* ---- pieces ---- */

static void drop(struct live_memory *m, struct entry *e)
{
    CHECK(m->bytes >= e->size);
    m->bytes -= e->size;
    list_remove(&e->in_order);
    list_remove(&e->in_slot);
    free(e);
}

static size_t folder_len(const char *key)
{
    const char *slash = strrchr(key, '/');

    return slash != nullptr ? (size_t)(slash - key) + 1 : 0;
}

static bool share_folder(const char *a, const char *b)
{
    size_t len = folder_len(a);

    return folder_len(b) == len && memcmp(a, b, len) == 0;
}

/* Once its object is stored, a piece must not outlive that object's deletion.
 * Sealed names hide the tags, so the folder and the time must do. */
static bool replaces(const struct live_piece *p, const struct live_piece *old)
{
    if (p->kind == LIVE_DELETION) {
        return strcmp(p->bucket, old->bucket) == 0 &&
               strcmp(p->key, old->key) == 0;
    }
    return p->kind == LIVE_GATHERED && old->kind == LIVE_PIECE &&
           old->taken_ms <= p->taken_ms && share_folder(p->key, old->key);
}

static bool only_replaces(const struct live_piece *p)
{
    return p->kind == LIVE_GATHERED && p->len == 0;
}

/* Makes room for @p among the pieces of its device. Stored objects displace no
 * waiting lines, which followers find nowhere else. */
static void make_room(struct live_memory *m, const struct live_piece *p)
{
    struct entry *oldest = nullptr;
    size_t count = 0;

    LIST_EACH_SAFE (node, &m->slots[p->number % SLOTS]) {
        struct entry *e = LIST_OF(node, struct entry, in_slot);

        if (e->piece.number != p->number) {
            continue;
        }
        if (replaces(p, &e->piece)) {
            drop(m, e);
        } else if ((e->piece.kind == LIVE_PIECE) == (p->kind == LIVE_PIECE) &&
                   count++ == 0) {
            oldest = e;
        }
    }
    CHECK(count <= LIVE_DEVICE_PIECES_MAX);
    if (count == LIVE_DEVICE_PIECES_MAX && !only_replaces(p)) {
        drop(m, oldest);
    }
}

static struct entry *entry_new(const struct live_piece *p)
{
    struct buf bytes = {};
    struct wire_reader in;
    struct entry *e;
    bool is_valid;

    live_piece_write(&bytes, p);
    e = mem_alloc(sizeof *e + bytes.len);
    e->size = sizeof *e + bytes.len;
    memcpy(e->bytes, bytes.data, bytes.len);
    wire_init(&in, e->bytes, bytes.len);
    is_valid = live_piece_read(&in, &e->piece);
    CHECK(is_valid);
    buf_free(&bytes);
    return e;
}

void live_memory_add(struct live_memory *m, const struct live_piece *p,
                     bool is_own, uint64_t now_ms)
{
    struct entry *e;

    if (!is_wanted(m, p, is_own)) {
        return;
    }
    if (m->slots == nullptr) {
        m->slots = mem_calloc(SLOTS, sizeof *m->slots);
        for (size_t i = 0; i < SLOTS; i++) {
            list_init(&m->slots[i]);
        }
    }
    make_room(m, p);
    if (only_replaces(p)) {
        return;
    }
    e = entry_new(p);
    e->sequence = ++m->sequence;
    e->added_ms = e->wanted_ms = now_ms;
    e->is_own = is_own;
    while (m->bytes + e->size > LIVE_BYTES_MAX) {
        drop(m, LIST_OF(m->entries.next, struct entry, in_order));
    }
    m->bytes += e->size;
    list_push(&m->entries, &e->in_order);
    list_push(&m->slots[p->number % SLOTS], &e->in_slot);
}

static uint64_t age_of(const struct entry *e, uint64_t now_ms)
{
    CHECK(now_ms >= e->added_ms);
    return e->piece.age_ms + (now_ms - e->added_ms);
}

uint64_t live_memory_read(const struct live_memory *m,
                          const struct live_query *q, uint64_t now_ms,
                          struct buf *out)
{
    const struct live_interest asked = {.bucket = q->bucket,
                                        .prefix = q->prefix};
    const struct list_node *node = m->entries.prev;
    size_t start = out->len;

    while (node != &m->entries &&
           LIST_OF(node, struct entry, in_order)->sequence > q->after) {
        node = node->prev;
    }
    for (node = node->next; node != &m->entries; node = node->next) {
        const struct entry *e = LIST_OF(node, struct entry, in_order);
        struct live_piece p = e->piece;

        p.age_ms = age_of(e, now_ms);
        if (p.age_ms > q->age_max_ms || p.outlived < q->erasure ||
            (q->wants_own && !e->is_own) || !live_interest_covers(&asked, &p)) {
            continue;
        }
        live_piece_write(out, &p);
        if (out->len - start >= q->enough_bytes) {
            return e->sequence;
        }
    }
    return m->sequence;
}

uint64_t live_memory_sequence(const struct live_memory *m)
{
    return m->sequence;
}

size_t live_memory_bytes(const struct live_memory *m)
{
    return m->bytes;
}

/* ---- clearing ---- */

static void drop_interests(struct live_memory *m, uint64_t now_ms)
{
    size_t kept = 0;

    for (size_t at = 0; at < m->interest_count; at++) {
        if (m->interests[at].until_ms > now_ms) {
            m->interests[kept++] = m->interests[at];
        } else {
            free((char *)m->interests[at].bucket);
            free((char *)m->interests[at].prefix);
        }
    }
    m->interest_count = kept;
}

uint64_t live_memory_outlived(const struct live_memory *m)
{
    uint64_t least = UINT64_MAX;

    LIST_EACH (node, &m->entries) {
        least = smaller_u64(
            least, LIST_OF(node, struct entry, in_order)->piece.outlived);
    }
    return least;
}

/* A piece's object gets another name, in the same folder. A bucket's policy
 * erases only what the store has had for long. */
static bool selects(const struct meta_erase *e, const struct live_piece *p)
{
    const struct meta_list_entry entry = {.name = (char *)p->key,
                                          .attrs = (uint8_t *)p->attrs,
                                          .attrs_len = p->attrs_len};

    if (strcmp(e->bucket, p->bucket) != 0 || e->selector == META_ERASE_POLICY ||
        e->selector == META_ERASE_INTERIM) {
        return false;
    }
    return erase_selects(e, &entry) ||
           (e->selector <= META_ERASE_PREFIX && share_folder(e->key, p->key));
}

void live_memory_erase(struct live_memory *m, uint64_t after,
                       const struct meta_erase *erasures, size_t count)
{
    LIST_EACH_SAFE (node, &m->entries) {
        struct entry *e = LIST_OF(node, struct entry, in_order);

        for (size_t i = 0; i < count && e->piece.outlived >= after; i++) {
            if (erasures[i].id <= e->piece.outlived) {
                continue;
            }
            if (selects(&erasures[i], &e->piece)) {
                drop(m, e);
                break;
            }
            e->piece.outlived = erasures[i].id;
        }
    }
}

void live_memory_sweep(struct live_memory *m, uint64_t erasure, uint64_t now_ms)
{
    drop_interests(m, now_ms);
    LIST_EACH_SAFE (node, &m->entries) {
        struct entry *e = LIST_OF(node, struct entry, in_order);
        /* A piece has its device's latest values until its group ends. */
        uint64_t age_max_ms =
            e->piece.kind == LIVE_PIECE ? READINGS_SPAN_MAX_MS : LIVE_JOIN_MS;

        if (is_wanted(m, &e->piece, e->is_own)) {
            e->wanted_ms = now_ms;
        }
        if (age_of(e, now_ms) > age_max_ms || e->piece.outlived < erasure ||
            now_ms > e->wanted_ms + UNWANTED_MS) {
            drop(m, e);
        }
    }
}

uint64_t *live_memory_devices(const struct live_memory *m, size_t *count)
{
    uint64_t *numbers = nullptr;

    *count = 0;
    for (size_t i = 0; m->slots != nullptr && i < SLOTS; i++) {
        size_t first = *count;

        LIST_EACH (node, &m->slots[i]) {
            uint64_t number =
                LIST_OF(node, struct entry, in_slot)->piece.number;
            size_t at = first;

            while (at < *count && numbers[at] != number) {
                at++;
            }
            if (at == *count && number != 0) {
                numbers = array_grow(numbers, *count, sizeof *numbers);
                numbers[(*count)++] = number;
            }
        }
    }
    return numbers;
}

void live_memory_drop_device(struct live_memory *m, uint64_t number)
{
    if (m->slots == nullptr) {
        return;
    }
    LIST_EACH_SAFE (node, &m->slots[number % SLOTS]) {
        struct entry *e = LIST_OF(node, struct entry, in_slot);

        if (e->piece.number == number) {
            drop(m, e);
        }
    }
}

/* ---- life ---- */

struct live_memory *live_memory_new(void)
{
    struct live_memory *m = mem_alloc(sizeof *m);

    list_init(&m->entries);
    return m;
}

void live_memory_free(struct live_memory *m)
{
    drop_interests(m, UINT64_MAX);
    LIST_EACH_SAFE (node, &m->entries) {
        drop(m, LIST_OF(node, struct entry, in_order));
    }
    CHECK(m->bytes == 0 && m->interest_count == 0);
    free(m->interests);
    free(m->slots);
    free(m);
}
