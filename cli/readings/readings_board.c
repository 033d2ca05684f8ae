#include "cli/readings/readings_board.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/check.h"
#include "base/json/json_tree.h"
#include "base/names.h"
#include "base/number.h"
#include "base/wire.h"
#include "crypto/digest.h"
#include "fleet/readings_name.h"

constexpr size_t TAIL_MAX = 16'384; /* an hour of four readings a second */
constexpr size_t FOLDERS_MAX = 16;  /* each costs a chart one listing */
constexpr uint64_t STALE_MIN_MS = 60'000;
constexpr uint64_t STALE_UNKNOWN_MS = 15 * 60'000;
constexpr uint64_t STALE_FACTOR = 3;
constexpr uint64_t AHEAD_MS =
    60'000; /* A clock that is further ahead is wrong. */
/* A mark has these bits of its line's hash, and the others of its key's. */
constexpr uint64_t LINE_BITS = 0xffff;

static_assert(READINGS_POINTS_MAX / READINGS_SERIES_MAX >= READINGS_TAIL_MIN);

#define NARROW "; choose a longer prefix, or use --where"
static const char many_devices[] =
    "There are more than 20,000 devices, so the new ones are left out" NARROW;
static const char many_series[] =
    "There are more than 100,000 series, so the new ones are left out" NARROW;
static const char many_members[] =
    "A device has more than 1,000 series, so its new ones are left out" NARROW;
static const char many_keys[] =
    "A device has more than 256 keys, so its oldest are left out" NARROW;
static const char long_name[] =
    "A device, key or member with a name of more than 200 bytes is left out";

uint64_t readings_hash(const char *text, size_t len)
{
    uint8_t sum[DIGEST_MAX];

    digest_of(DIGEST_XXHASH128, text, len, sum);
    return load_u64(sum);
}

static void leave_out(struct readings_board *b, const char *bound, size_t count)
{
    b->bound = bound;
    b->left_out += count;
}

/* Returns @array with a gap for one more item at @at. */
static void *open_gap(void *array, size_t count, size_t size, size_t at)
{
    char *grown = array_grow(array, count, size);

    memmove(grown + (at + 1) * size, grown + at * size, (count - at) * size);
    return grown;
}

/* ---- measures ---- */

/* Only the rows of a SenML pack come from an array and have the member "n". */
static const char *record_of(const struct reading *r)
{
    if (r->value == nullptr || r->value->kind != JSON_ARRAY) {
        return nullptr;
    }
    for (size_t i = 0; i < r->count; i++) {
        if (strcmp(r->members[i].name, "n") == 0) {
            return r->members[i].value->text;
        }
    }
    return nullptr;
}

bool readings_measure_of(const struct reading *r, size_t index,
                         struct readings_measure *out)
{
    const char *name = r->members[index].name, *record = record_of(r);
    const struct json_node *value = r->members[index].value;
    bool is_string = value->kind == JSON_STRING;

    /* A heartbeat has only its time, and needs a series to fall silent. */
    if (value == r->own_time && r->count > 1) {
        return false;
    }
    if (value->kind == JSON_NULL ||
        (record != nullptr &&
         !names_have(STRINGS("v", "vb", "vs", "vd", "s"), name))) {
        return false;
    }
    snprintf(out->member, sizeof out->member, "%s%s",
             record != nullptr ? record : name,
             record != nullptr && *name == 's' ? "_sum" : "");
    out->text = is_string ? value->text : value->raw;
    out->len = is_string ? strlen(value->text) : value->raw_len;
    out->type = READINGS_TEXT;
    if (value->kind == JSON_NUMBER &&
        reading_double(value->text, &out->number)) {
        out->type = READINGS_NUMBER;
        return true;
    }
    out->number = value->kind == JSON_TRUE;
    if (value->kind == JSON_TRUE || value->kind == JSON_FALSE) {
        out->type = READINGS_BOOLEAN;
    }
    return true;
}

/* ---- series ---- */

uint64_t readings_series_time_ms(const struct readings_series *s)
{
    return smaller_u64(s->time_ms, s->received_ms);
}

/* The median of three pauses passes over one outage. */
bool readings_series_is_stale(const struct readings_series *s, uint64_t now_ms)
{
    uint64_t a = s->pauses_ms[0], b = s->pauses_ms[1], c = s->pauses_ms[2];
    uint64_t usual_ms = larger_u64(a, b), limit_ms = STALE_UNKNOWN_MS;

    if (c > 0) {
        usual_ms = larger_u64(smaller_u64(a, b), smaller_u64(usual_ms, c));
    }
    if (usual_ms > 0) {
        limit_ms = larger_u64(STALE_FACTOR * usual_ms, STALE_MIN_MS);
    }
    return now_ms > readings_series_time_ms(s) + limit_ms;
}

static void note_pause(struct readings_series *s, uint64_t time_ms)
{
    uint64_t pause_ms =
        larger_u64(time_ms, s->time_ms) - smaller_u64(time_ms, s->time_ms);

    if (pause_ms > 0 && (time_ms > s->time_ms || s->pauses_ms[0] == 0)) {
        memmove(s->pauses_ms + 1, s->pauses_ms, 2 * sizeof *s->pauses_ms);
        s->pauses_ms[0] = (uint32_t)smaller_u64(pause_ms, UINT32_MAX);
    }
}

/* A value from the future must not outlast the correction of its clock. */
static bool is_newer(const struct readings_series *fresh,
                     const struct readings_series *held)
{
    bool was_ahead = held->time_ms > held->received_ms + AHEAD_MS;
    bool is_ahead = fresh->time_ms > fresh->received_ms + AHEAD_MS;

    if (was_ahead != is_ahead && fresh->received_ms != held->received_ms) {
        return fresh->received_ms > held->received_ms;
    }
    if (fresh->time_ms != held->time_ms) {
        return fresh->time_ms > held->time_ms;
    }
    return fresh->line >= held->line;
}

static void series_free(struct readings_series *s)
{
    free(s->member);
    free(s->text);
    free(s->tail.points);
}

/* Each tail has an equal share, which changes only by a factor of two. */
static void share_points(struct readings_board *b)
{
    size_t before = b->tail_max;

    b->tail_max = TAIL_MAX;
    while (b->tail_max * b->series_count > READINGS_POINTS_MAX) {
        b->tail_max /= 2;
    }
    for (size_t i = 0; b->tail_max < before && i < b->device_count; i++) {
        const struct readings_device *d = b->devices[i];

        for (size_t k = 0; k < d->key_count; k++) {
            for (size_t n = 0; n < d->keys[k].count; n++) {
                readings_tail_fit(&d->keys[k].series[n].tail, b->tail_max);
            }
        }
    }
}

static struct readings_series *find_series(const struct readings_key *k,
                                           const char *member)
{
    for (size_t i = 0; i < k->count; i++) {
        if (strcmp(k->series[i].member, member) == 0) {
            return &k->series[i];
        }
    }
    return nullptr;
}

/* Returns nullptr at a bound. */
static struct readings_series *add_series(struct readings_board *b,
                                          struct readings_device *d,
                                          struct readings_key *k,
                                          const char *member)
{
    if (strlen(member) > READINGS_LABEL_MAX) {
        leave_out(b, long_name, 1);
        return nullptr;
    }
    if (b->series_count == READINGS_SERIES_MAX) {
        leave_out(b, many_series, 1);
        return nullptr;
    }
    if (d->series_count == READINGS_DEVICE_SERIES_MAX) {
        leave_out(b, many_members, 1);
        return nullptr;
    }
    k->series = array_grow(k->series, k->count, sizeof *k->series);
    k->series[k->count++] =
        (struct readings_series){.member = mem_strdup(member)};
    d->series_count++;
    b->series_count++;
    share_points(b);
    return &k->series[k->count - 1];
}

static void note_foreign(struct readings_series *s,
                         const struct readings_series *fresh)
{
    uint64_t time_ms = fresh->time_ms;

    if (is_newer(fresh, s)) {
        time_ms = s->time_ms;
        if (s->tail.count > 0) {
            time_ms =
                larger_u64(time_ms, s->tail.points[s->tail.count - 1].time_ms);
        }
    }
    s->foreign_ms = larger_u64(s->foreign_ms, time_ms);
}

/* Borrows the member, the text and the latest value of @fresh. */
static void put_value(struct readings_board *b, struct readings_device *d,
                      struct readings_key *k,
                      const struct readings_series *fresh)
{
    struct readings_series *s = find_series(k, fresh->member);
    bool is_first = s == nullptr;
    uint64_t time_ms = readings_series_time_ms(fresh);

    if (is_first && (s = add_series(b, d, k, fresh->member)) == nullptr) {
        return;
    }
    if (!is_first) {
        note_pause(s, fresh->time_ms);
    }
    if (!is_first && fresh->stream != s->stream) {
        note_foreign(s, fresh);
    }
    if (fresh->type != READINGS_TEXT) {
        /* No gather rule keeps a reading from the archive for longer. */
        readings_tail_drop(
            &s->tail, time_ms - smaller_u64(time_ms, READINGS_SPAN_MAX_MS));
        readings_tail_add(
            &s->tail, (struct readings_point){fresh->time_ms, fresh->number},
            b->tail_max);
    }
    if (is_first || is_newer(fresh, s)) {
        free(s->text);
        s->text = fresh->text != nullptr ? mem_strdup(fresh->text) : nullptr;
        s->type = fresh->type;
        s->number = fresh->number;
        s->time_ms = fresh->time_ms;
        s->received_ms = fresh->received_ms;
        s->key_hash = fresh->key_hash;
        s->stream = fresh->stream;
        s->line = fresh->line;
    }
}

/* ---- keys ---- */

static struct readings_key *find_key(const struct readings_device *d,
                                     const char *name)
{
    for (size_t i = 0; i < d->key_count; i++) {
        if (strcmp(d->keys[i].name, name) == 0) {
            return &d->keys[i];
        }
    }
    return nullptr;
}

static void key_free(struct readings_key *k)
{
    for (size_t i = 0; i < k->count; i++) {
        series_free(&k->series[i]);
    }
    free(k->series);
    free(k->name);
}

/* Gives the key, which then counts for no bound. */
static struct readings_key take_key(struct readings_board *b,
                                    struct readings_device *d, size_t index)
{
    struct readings_key k = d->keys[index];

    CHECK(k.count <= d->series_count && k.count <= b->series_count);
    d->series_count -= k.count;
    b->series_count -= k.count;
    memmove(d->keys + index, d->keys + index + 1,
            (--d->key_count - index) * sizeof k);
    return k;
}

static void drop_oldest_key(struct readings_board *b, struct readings_device *d)
{
    struct readings_key k;
    size_t oldest = 0;

    for (size_t i = 1; i < d->key_count; i++) {
        oldest = d->keys[i].turn < d->keys[oldest].turn ? i : oldest;
    }
    k = take_key(b, d, oldest);
    leave_out(b, many_keys, k.count);
    key_free(&k);
}

/* It moves the device's other keys. */
static struct readings_key *use_key(struct readings_board *b,
                                    struct readings_device *d, const char *name)
{
    struct readings_key *k = find_key(d, name);
    size_t at = 0;

    if (k == nullptr) {
        if (d->key_count == READINGS_DEVICE_KEYS_MAX) {
            drop_oldest_key(b, d);
        }
        while (at < d->key_count && strverscmp(d->keys[at].name, name) < 0) {
            at++;
        }
        d->keys = open_gap(d->keys, d->key_count++, sizeof *k, at);
        k = &d->keys[at];
        *k = (struct readings_key){.name = mem_strdup(name)};
    }
    k->turn = b->turn;
    return k;
}

static bool is_single(const struct readings_key *k)
{
    return !k->recurs && k->name[0] != '\0';
}

static void mark_shared(struct readings_device *d, uint64_t key_hash,
                        uint64_t line_hash)
{
    d->shared[d->shared_next++ % READINGS_DEVICE_KEYS_MAX] =
        (key_hash & ~LINE_BITS) | (line_hash & LINE_BITS);
}

static uint64_t *find_mark(const struct readings_device *d, uint64_t key_hash)
{
    for (size_t i = 0; d->shared != nullptr && i < READINGS_DEVICE_KEYS_MAX;
         i++) {
        if (((d->shared[i] ^ key_hash) & ~LINE_BITS) == 0) {
            return &d->shared[i];
        }
    }
    return nullptr;
}

/* Moves the values of all keys that have not recurred to the key "". */
static void share_singles(struct readings_board *b, struct readings_device *d)
{
    d->shared = mem_calloc(READINGS_DEVICE_KEYS_MAX, sizeof *d->shared);
    for (size_t i = 0; i < d->key_count;) {
        struct readings_key k;

        if (!is_single(&d->keys[i])) {
            i++;
            continue;
        }
        k = take_key(b, d, i);
        mark_shared(d, readings_hash(k.name, strlen(k.name)), k.line_hash);
        for (size_t n = 0; n < k.count; n++) {
            put_value(b, d, use_key(b, d, ""), &k.series[n]);
        }
        key_free(&k);
        i = 0; /* The keys have moved. */
    }
}

/* A key that has come again takes its latest values away from the key "". */
static void stop_sharing(struct readings_board *b, struct readings_device *d,
                         uint64_t key_hash)
{
    struct readings_key *k = find_key(d, "");
    size_t kept = 0;

    if (k == nullptr) {
        return;
    }
    for (size_t i = 0; i < k->count; i++) {
        if (k->series[i].key_hash != key_hash) {
            k->series[kept++] = k->series[i];
            continue;
        }
        series_free(&k->series[i]);
        d->series_count--;
        b->series_count--;
    }
    k->count = kept;
}

static size_t count_singles(const struct readings_device *d)
{
    size_t count = 0;

    for (size_t i = 0; i < d->key_count; i++) {
        count += is_single(&d->keys[i]);
    }
    return count;
}

/* The rows of one line share their id up to the dot. */
static struct readings_key *choose_key(struct readings_board *b,
                                       struct readings_device *d,
                                       const struct reading *r,
                                       uint64_t key_hash)
{
    uint64_t line_hash = readings_hash(r->id, strcspn(r->id, "."));
    struct readings_key *k = find_key(d, r->key);
    uint64_t *mark;

    if (k != nullptr) {
        k->recurs |= k->line_hash != line_hash;
        k->turn = b->turn;
        return k;
    }
    if (d->shared == nullptr && count_singles(d) == READINGS_SINGLE_KEYS_MAX) {
        share_singles(b, d);
    }
    if (d->shared == nullptr) {
        k = use_key(b, d, r->key);
        k->line_hash = line_hash;
        return k;
    }
    mark = find_mark(d, key_hash);
    if (mark == nullptr) {
        mark_shared(d, key_hash, line_hash);
    }
    if (mark == nullptr || ((*mark ^ line_hash) & LINE_BITS) == 0) {
        return use_key(b, d, "");
    }
    stop_sharing(b, d, key_hash);
    k = use_key(b, d, r->key);
    k->recurs = true;
    return k;
}

/* A key without a series would take memory that no bound counts. */
static void drop_empty_keys(struct readings_board *b, struct readings_device *d)
{
    for (size_t i = d->key_count; i-- > 0;) {
        if (d->keys[i].count == 0) {
            struct readings_key k = take_key(b, d, i);

            key_free(&k);
        }
    }
}

/* ---- devices ---- */

static size_t place_of(const struct readings_board *b, const char *name)
{
    size_t low = 0, high = b->device_count;

    while (low < high) {
        size_t middle = low + (high - low) / 2;

        if (strverscmp(b->devices[middle]->name, name) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

const struct readings_device *readings_board_find(
    const struct readings_board *b, const char *name)
{
    size_t at = place_of(b, name);

    return at < b->device_count && strcmp(b->devices[at]->name, name) == 0
               ? b->devices[at]
               : nullptr;
}

/* Returns nullptr at the bound. */
static struct readings_device *use_device(struct readings_board *b,
                                          const char *name)
{
    size_t at = place_of(b, name);

    if (at < b->device_count && strcmp(b->devices[at]->name, name) == 0) {
        return b->devices[at];
    }
    if (b->device_count == READINGS_DEVICES_MAX) {
        return nullptr;
    }
    b->devices =
        open_gap(b->devices, b->device_count++, sizeof *b->devices, at);
    b->devices[at] = mem_alloc(sizeof **b->devices);
    b->devices[at]->name = mem_strdup(name);
    return b->devices[at];
}

/* A sealed name shows only its folder. */
static size_t stem_len(const struct reading_origin *o)
{
    struct readings_name n;

    if (readings_name_parse(o->key, &n)) {
        return n.stem_len;
    }
    return (size_t)(name_last(o->key) - o->key);
}

/* At the bound, the last prefix is shortened until it covers the object too. */
static void note_folder(struct readings_device *d,
                        const struct reading_origin *o)
{
    char *last;
    size_t len = 0;

    for (size_t i = 0; i < d->folder_count; i++) {
        if (text_starts(o->key, d->folders[i])) {
            return;
        }
    }
    if (d->folder_count < FOLDERS_MAX) {
        d->folders =
            array_grow(d->folders, d->folder_count, sizeof *d->folders);
        d->folders[d->folder_count++] = mem_strndup(o->key, stem_len(o));
        return;
    }
    last = d->folders[FOLDERS_MAX - 1];
    for (size_t i = 0; last[i] == o->key[i]; i++) {
        len = last[i] == '/' ? i + 1 : len;
    }
    last[len] = '\0';
}

/* ---- the board ---- */

/* Cuts between two characters, and shows that it has cut. */
static char *copy_text(const struct readings_measure *m)
{
    size_t len = smaller_u64(m->len, READINGS_LABEL_MAX);

    while (len < m->len && len > 0 && (m->text[len] & 0xc0) == 0x80) {
        len--;
    }
    return mem_printf("%.*s%s", (int)len, m->text, len < m->len ? "…" : "");
}

void readings_board_add(struct readings_board *b, const struct reading *r)
{
    const char *name = r->device != nullptr ? r->device : "";
    uint64_t key_hash = readings_hash(r->key, strlen(r->key));
    struct readings_device *d;
    struct readings_key *k;

    CHECK(r->id != nullptr);
    if (larger_u64(strlen(name), strlen(r->key)) > READINGS_LABEL_MAX) {
        leave_out(b, long_name, r->count);
        return;
    }
    d = use_device(b, name);
    if (d == nullptr) {
        leave_out(b, many_devices, r->count);
        return;
    }
    b->turn++;
    note_folder(d, r->origin);
    k = choose_key(b, d, r, key_hash);
    for (size_t i = 0; i < r->count; i++) {
        struct readings_series fresh = {.time_ms = r->time_ms,
                                        .received_ms = r->received_ms,
                                        .key_hash = key_hash,
                                        .stream = r->stream,
                                        .line = r->line};
        struct readings_measure m;

        if (readings_measure_of(r, i, &m)) {
            fresh.member = m.member;
            fresh.type = m.type;
            fresh.number = m.number;
            fresh.text = m.type == READINGS_TEXT ? copy_text(&m) : nullptr;
            put_value(b, d, k, &fresh);
            free(fresh.text);
        }
    }
    drop_empty_keys(b, d);
}

static void carry_series(struct readings_board *b, struct readings_device *d,
                         const struct readings_key *from,
                         const struct readings_series *former)
{
    struct readings_series *s;
    struct readings_key *k;

    if (from->recurs) {
        stop_sharing(b, d, former->key_hash);
    }
    k = use_key(b, d, from->name);
    k->recurs |= from->recurs;
    k->line_hash = from->line_hash;
    put_value(b, d, k, former);
    s = find_series(k, former->member);
    for (size_t i = 0; s != nullptr && i < former->tail.count; i++) {
        if (former->tail.points[i].time_ms > former->foreign_ms) {
            readings_tail_add(&s->tail, former->tail.points[i], b->tail_max);
        }
    }
    if (s != nullptr && former->pauses_ms[0] > 0) {
        memcpy(s->pauses_ms, former->pauses_ms, sizeof s->pauses_ms);
    }
    drop_empty_keys(b, d);
}

/* Each of the streams has brought @b a reading, so it has their devices. */
void readings_board_carry(struct readings_board *b,
                          const struct readings_board *former,
                          const uint64_t *streams, size_t count)
{
    for (size_t i = 0; count > 0 && i < b->device_count; i++) {
        const struct readings_device *d =
            readings_board_find(former, b->devices[i]->name);

        for (size_t k = 0; d != nullptr && k < d->key_count; k++) {
            for (size_t n = 0; n < d->keys[k].count; n++) {
                const struct readings_series *s = &d->keys[k].series[n];

                if (bsearch(&s->stream, streams, count, sizeof *streams,
                            order_u64) != nullptr) {
                    carry_series(b, b->devices[i], &d->keys[k], s);
                }
            }
        }
    }
}

void readings_board_clear(struct readings_board *b)
{
    for (size_t i = 0; i < b->device_count; i++) {
        struct readings_device *d = b->devices[i];

        for (size_t k = 0; k < d->key_count; k++) {
            key_free(&d->keys[k]);
        }
        names_free(d->folders, d->folder_count);
        free(d->keys);
        free(d->shared);
        free(d->name);
        free(d);
    }
    free(b->devices);
    *b = (struct readings_board){};
}
