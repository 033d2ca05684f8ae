/* spool_world.h: a spool on a disk in memory, for tests.
 *
 * The disk stands behind the spool's seam and knows which 512-byte sectors were
 * synced: when its power is cut, in any call, unsynced ones are kept or lost by
 * a seed, as are unsynced sizes and names. Objects have contents that follow
 * from their key.
 *
 * In a header, because only tests that link edge-agent/ may have it; include it
 * after cmocka.h.
 * Threads: one.
 */
#ifndef GODWIT_TESTS_SPOOL_WORLD_H
#define GODWIT_TESTS_SPOOL_WORLD_H

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"
#include "crypto/digest.h"
#include "edge-agent/spool/spool.h"
#include "edge-agent/spool/spool_doubt.h"
#include "edge-agent/spool/spool_index.h"

#define SECTOR 512
#ifndef FILES
#define FILES 12 /* segments 0 to 10, and the cursor */
#endif
#define FILE_SIZE SPOOL_SEGMENT
#define NUMBERS 4000 /* keys of the torture */

/* ---- the disk in memory ---- */

/* Of a sector that was written: the next sync brings it to the disk; or a sync
 * failed, and as on Linux no other does, though it can be read. */
enum { DIRTY = 1, LOST };

struct sim_file {
    bool exists, name_safe;
    uint64_t size, safe_size;
    uint8_t *now, *safe;
    uint8_t dirty[FILE_SIZE / SECTOR];
};

struct sim {
    struct sim_file files[FILES + 2]; /* the notes and the witness come last */
    uint64_t random;
    long calls, cut_at, fail_at;
    long footers; /* to be written until the power is cut, unsynced; or -1 */
    bool cut;
    bool read_only;
    bool garbles; /* a torn write may destroy its whole block, as on flash */
    uint64_t size_max; /* of all files: then ERR_FULL */
};

static uint64_t draw(struct sim *m)
{
    m->random ^= m->random << 13;
    m->random ^= m->random >> 7;
    m->random ^= m->random << 17;
    return m->random * 0x2545f4914f6cdd1dull;
}

static inline int sim_call(struct sim *m, struct err *err)
{
    if (m->cut || m->calls == m->cut_at) {
        m->cut = true;
        return err_set(err, ERR_IO, "the power is cut");
    }
    return m->calls++ == m->fail_at ? err_set(err, ERR_IO, "once") : 0;
}

static inline uint32_t sim_place(uint32_t number)
{
    assert_true(number < FILES || number >= SPOOL_WITNESS_FILE);
    return number == SPOOL_NOTES_FILE     ? FILES
           : number == SPOOL_WITNESS_FILE ? FILES + 1
           : number == SPOOL_CURSOR_FILE  ? FILES - 1
                                          : number;
}

static inline int sim_open(void *data, uint32_t number, bool create, int *file,
                           struct err *err)
{
    struct sim *m = data;
    uint32_t i = sim_place(number);
    int code = sim_call(m, err);

    if (code != 0) {
        return code;
    }
    if (create && m->read_only) {
        return err_set(err, ERR_READ_ONLY, "read-only");
    }
    if (!m->files[i].exists) {
        if (!create) {
            return err_set(err, ERR_NOT_FOUND, "no file %u", number);
        }
        m->files[i].exists = true;
    }
    *file = (int)i;
    return 0;
}

static inline int sim_remove(void *data, uint32_t number, struct err *err)
{
    struct sim *m = data;
    struct sim_file *f = &m->files[sim_place(number)];
    int code = sim_call(m, err);

    if (code == 0) {
        memset(f->now, 0, FILE_SIZE);
        memset(f->safe, 0, FILE_SIZE);
        *f = (struct sim_file){.now = f->now, .safe = f->safe};
    }
    return code;
}

static inline void sim_close(void *data, int file)
{
    (void)data;
    (void)file;
}

static inline int sim_size(void *data, int file, uint64_t *out, struct err *err)
{
    struct sim *m = data;

    (void)err;
    *out = m->files[file].size;
    return 0;
}

static inline int sim_read(void *data, int file, uint64_t at, void *p,
                           size_t len, struct err *err)
{
    struct sim *m = data;

    if (m->cut || at + len > m->files[file].size) {
        return err_set(err, m->cut ? ERR_IO : ERR_CORRUPT, "read");
    }
    memcpy(p, m->files[file].now + at, len);
    return 0;
}

/* When the power goes in a write, any part of it may have been done. */
static inline int sim_write(void *data, int file, uint64_t at, const void *p,
                            size_t len, struct err *err)
{
    struct sim *m = data;
    struct sim_file *f = &m->files[file];
    bool before = m->cut;
    int code = sim_call(m, err);
    uint64_t all = 0;

    if (code != 0 && (before || !m->cut)) {
        return code;
    }
    if (m->read_only) {
        return err_set(err, ERR_READ_ONLY, "read-only");
    }
    for (int i = 0; i < FILES + 2; i++) {
        all += m->files[i].size;
    }
    if (m->size_max > 0 && at + len > f->size && all + len > m->size_max) {
        return err_set(err, ERR_FULL, "no space left");
    }
    assert_true(at % SECTOR == 0 && at + len <= FILE_SIZE);
    memcpy(f->now + at, p, len);
    for (uint64_t i = at / SECTOR; i < (at + len + SECTOR - 1) / SECTOR; i++) {
        f->dirty[i] = DIRTY;
    }
    if (f->size == FILE_SIZE && at + len == FILE_SIZE && m->footers >= 0 &&
        m->footers-- == 0) {
        m->cut = true;
    }
    f->size = f->size > at + len ? f->size : at + len;
    return code;
}

static inline int sim_sync(void *data, int file, struct err *err)
{
    struct sim *m = data;
    struct sim_file *f = &m->files[file];
    int code = sim_call(m, err);

    for (size_t i = 0; i < FILE_SIZE / SECTOR; i++) {
        if (f->dirty[i] == DIRTY && code == 0) {
            memcpy(f->safe + i * SECTOR, f->now + i * SECTOR, SECTOR);
            f->dirty[i] = 0;
        } else if (f->dirty[i] == DIRTY && !m->cut) {
            f->dirty[i] = LOST;
        }
    }
    f->safe_size = code == 0 ? f->size : f->safe_size;
    return code;
}

static inline int sim_sync_dir(void *data, struct err *err)
{
    struct sim *m = data;
    int code = sim_call(m, err);

    for (int i = 0; code == 0 && i < FILES + 2; i++) {
        m->files[i].name_safe = m->files[i].exists;
    }
    return code;
}

static inline int sim_segments(void *data, uint32_t *count, struct err *err)
{
    struct sim *m = data;

    (void)err;
    *count = 0;
    for (uint32_t i = 0; i < FILES - 1; i++) {
        if (m->files[i].exists) {
            *count = i + 1;
        }
    }
    return 0;
}

static inline struct sim *sim_new(uint64_t seed)
{
    struct sim *m = mem_alloc(sizeof *m);

    m->random = seed * 0x9e3779b97f4a7c15ull + 1;
    m->cut_at = m->fail_at = m->footers = -1;
    for (int i = 0; i < FILES + 2; i++) {
        m->files[i].now = mem_calloc(1, FILE_SIZE);
        m->files[i].safe = mem_calloc(1, FILE_SIZE);
    }
    return m;
}

static inline void sim_free(struct sim *m)
{
    for (int i = 0; i < FILES + 2; i++) {
        free(m->files[i].now);
        free(m->files[i].safe);
    }
    free(m);
}

/* Each unsynced sector is kept or lost; so are sizes and names. */
static inline void sim_power_on(struct sim *m)
{
    for (int n = 0; n < FILES + 2; n++) {
        struct sim_file *f = &m->files[n];
        /* all lost, all kept, each by chance */
        unsigned mode = n < FILES || f->exists ? draw(m) % 4 : 0;
        if (f->exists && !f->name_safe && mode != 1) {
            f->exists = f->name_safe = false;
            f->size = f->safe_size = 0;
            memset(f->now, 0, FILE_SIZE);
            memset(f->safe, 0, FILE_SIZE);
            memset(f->dirty, 0, sizeof f->dirty);
            continue;
        }
        for (size_t i = 0; i < FILE_SIZE / SECTOR; i++) {
            if (f->dirty[i] && (mode == 0 || (mode > 1 && draw(m) % 2 == 0))) {
                memcpy(f->now + i * SECTOR, f->safe + i * SECTOR, SECTOR);
            }
        }
        for (size_t at = 0; m->garbles && at < f->size; at += SPOOL_BLOCK) {
            if (f->dirty[at / SECTOR] && draw(m) % 3 == 0) {
                memset(f->now + at, 0xff, SPOOL_BLOCK);
            }
        }
        if (mode == 0 || (mode > 1 && draw(m) % 2 == 0)) {
            f->size = f->safe_size;
            memset(f->now + f->size, 0, FILE_SIZE - f->size);
        }
        memcpy(f->safe, f->now, FILE_SIZE);
        memset(f->dirty, 0, sizeof f->dirty);
        f->safe_size = f->size;
        f->name_safe = f->exists;
    }
    m->cut = false;
    m->cut_at = m->fail_at = m->footers = -1;
    m->calls = 0;
}

static inline struct spool_disk sim_disk(struct sim *m)
{
    return (struct spool_disk){
        .data = m,
        .open = sim_open,
        .close = sim_close,
        .size = sim_size,
        .read = sim_read,
        .write = sim_write,
        .sync = sim_sync,
        .sync_dir = sim_sync_dir,
        .remove = sim_remove,
        .segments = sim_segments,
    };
}

/* ---- objects ---- */

enum fate { NEVER, SENT, ACKED, DROPPED, SAVED };

/* What must be there. */
struct world {
    struct sim *sim;
    struct spool *spool;
    struct spool_options options;
    enum fate fates[NUMBERS];
    uint64_t ids[NUMBERS];
    uint32_t next;
    uint32_t waiting[1024];
    size_t waiting_count;
    unsigned sheds;
};

static uint8_t byte_of(uint32_t number, size_t i)
{
    return (uint8_t)((number * 2654435761u + i * 40503u) >> 7);
}

static inline bool in_parts(uint32_t number)
{
    return number % 13 == 5;
}

static inline size_t size_of(uint32_t number)
{
    return in_parts(number) ? 100000 + number * 31 % 90000
                            : number * 7919 % 3000;
}

static inline void fill(uint32_t number, size_t from, uint8_t *p, size_t len)
{
    for (size_t i = 0; i < len; i++) {
        p[i] = byte_of(number, from + i);
    }
}

static inline void committed(void *arg, int code, const char *why)
{
    struct world *w = arg;

    assert_true(code == 0 || *why != '\0');
    for (size_t i = 0; i < w->waiting_count; i++) {
        w->fates[w->waiting[i]] = code == 0 ? ACKED : SENT;
    }
    w->waiting_count = 0;
}

static inline void shed(void *arg, const struct spool_object *o,
                        const char *why)
{
    struct world *w = arg;

    assert_string_equal(why, "room");
    assert_true(o->id > 0);
    w->sheds++;
    for (uint32_t i = 0; i < NUMBERS; i++) {
        if (w->ids[i] == o->id && w->fates[i] == ACKED) {
            w->fates[i] = DROPPED;
        }
    }
}

static inline int new_segment(void *arg, uint64_t sequence, uint8_t *header,
                              size_t *len, struct err *err)
{
    (void)arg;
    (void)err;
    *len = (size_t)snprintf((char *)header, SPOOL_HEADER_MAX, "seal %llu",
                            (unsigned long long)sequence);
    return 0;
}

static inline struct spool_object object_of(uint32_t number, char *key)
{
    int len = snprintf(key, 32, "obj/%u", number);

    return (struct spool_object){
        .kind = SPOOL_OBJECT,
        .class_id = (uint8_t)(number % SPOOL_CLASSES),
        .time_ms = 1000 + number,
        .plain_size = size_of(number),
        .link = number,
        .key = key,
        .key_len = (uint16_t)len,
        .meta = (const uint8_t *)"meta",
        .meta_len = 4,
    };
}

static inline bool note_file(struct world *w, const char *key, bool may_note)
{
    const struct spool_object file = {.key = key,
                                      .key_len = (uint16_t)strlen(key)};

    return spool_note_file(w->spool, &file, may_note);
}

static inline int put_parts(struct world *w, uint32_t number, uint64_t *id,
                            struct err *err)
{
    struct spool_upload u = {0};
    char key[32];
    struct spool_object o = object_of(number, key);
    size_t size = size_of(number);
    int code = 0;

    for (size_t at = 0; at < size && code == 0;) {
        size_t len = size - at < 65000 ? size - at : 65000;
        uint8_t *p;
        code = spool_part_begin(w->spool, &u, len, o.class_id, &p, err);
        if (code == 0) {
            fill(number, at, p, len);
            spool_part_end(w->spool, &u);
            at += len;
        }
    }
    if (code == 0) {
        code = spool_finish(w->spool, &u, &o, id, err);
    }
    if (code != 0) {
        spool_abort(w->spool, &u);
    }
    return code;
}

static inline int put(struct world *w, uint32_t number, struct err *err)
{
    char key[32];
    struct spool_object o = object_of(number, key);
    uint64_t id;
    uint8_t *p;
    int code;

    if (in_parts(number)) {
        code = put_parts(w, number, &id, err);
    } else {
        code = spool_begin(w->spool, o.key_len, o.meta_len, size_of(number),
                           o.class_id, &p, err);
        if (code == 0) {
            fill(number, 0, p, size_of(number));
            spool_end(w->spool, &o, &id);
        }
    }
    if (code == 0) {
        w->fates[number] = SENT;
        w->ids[number] = id;
        w->waiting[w->waiting_count++] = number;
    }
    return code;
}

/* Appends the whole payload of @id. */
static inline int spool_payload(struct spool *s, uint64_t id, struct buf *out,
                                struct err *err)
{
    struct spool_stream *r;
    bool more = true;
    int code = spool_stream_open(s, id, &r, err);

    if (code != 0) {
        return code;
    }
    while (code == 0 && more) {
        code = spool_stream_next(r, out, &more, err);
    }
    spool_stream_close(r);
    return code;
}

static inline void check_object(struct world *w, uint64_t id, uint32_t *number)
{
    struct spool_object o;
    struct buf text = {0}, payload = {0}, header = {0};
    struct err err = {{0}};
    uint64_t n, sequence;
    char want[32];

    if (spool_get(w->spool, id, &o, &text, &err) != 0 ||
        spool_payload(w->spool, id, &payload, &err) != 0 ||
        spool_segment_of(w->spool, id, &sequence, &header, &err) != 0) {
        fail_msg("%s", err.text);
    }
    assert_true(text_u64_n(o.key + 4, o.key_len - 4u, &n) && n < NUMBERS);
    assert_int_equal(payload.len, size_of((uint32_t)n));
    assert_int_equal(o.stored_size, payload.len);
    assert_int_equal(o.meta_len, 4);
    assert_memory_equal(o.meta, "meta", 4);
    for (size_t i = 0; i < payload.len; i++) {
        if (payload.data[i] != byte_of((uint32_t)n, i)) {
            fail_msg("object %u differs at %zu", (unsigned)n, i);
        }
    }
    snprintf(want, sizeof want, "seal %llu", (unsigned long long)sequence);
    assert_string_equal((char *)header.data, want);
    *number = (uint32_t)n;
    buf_free(&text);
    buf_free(&payload);
    buf_free(&header);
}

static inline void world_open(struct world *w)
{
    struct spool_disk disk = sim_disk(w->sim);
    struct err err = {{0}};

    if (spool_open(&disk, &w->options, &w->spool, &err) != 0) {
        fail_msg("a start is blocked: %s", err.text);
    }
}

static inline void world_init(struct world *w, uint64_t seed)
{
    *w = (struct world){.sim = sim_new(seed)};
    w->options = (struct spool_options){
        .max_bytes = 8 * SPOOL_SEGMENT,
        .max_objects = 100000,
        .when_full = SPOOL_REFUSE,
        .new_segment = new_segment,
        .committed = committed,
        .shed = shed,
        .arg = w,
    };
}

static inline void world_close(struct world *w)
{
    spool_close(w->spool);
    sim_free(w->sim);
}

/* All that is acknowledged and not dropped is there; what else is there is
 * whole. */
static inline void world_check(struct world *w, bool all)
{
    static bool seen[NUMBERS];
    uint32_t number;

    memset(seen, 0, sizeof seen);
    for (uint64_t id = 0; (id = spool_next(w->spool, id)) != 0;) {
        check_object(w, id, &number);
        assert_false(seen[number]);
        seen[number] = true;
        assert_int_not_equal(w->fates[number], NEVER);
        assert_int_not_equal(w->fates[number], SAVED);
        if (w->fates[number] == SENT) {
            w->fates[number] = ACKED; /* it made it; from now on it counts */
        }
        w->ids[number] = id;
    }
    for (uint32_t i = 0; all && i < NUMBERS; i++) {
        if (w->fates[i] == ACKED && !seen[i]) {
            fail_msg("acknowledged object %u is lost", i);
        }
    }
}

static inline void restart(struct world *w)
{
    spool_close(w->spool);
    w->waiting_count = 0;
    sim_power_on(w->sim);
    world_open(w);
    world_check(w, true);
}

/* Deliver the @count oldest. */
static inline void deliver(struct world *w, size_t count, bool save)
{
    for (size_t n = 0; n < count; n++) {
        uint64_t id = spool_next(w->spool, 0);
        if (id == 0) {
            break;
        }
        for (uint32_t i = 0; i < NUMBERS; i++) {
            if (w->ids[i] == id && w->fates[i] == ACKED) {
                w->fates[i] = DROPPED;
            }
        }
        spool_drop(w->spool, id, SPOOL_DELIVERED);
    }
    /* After a torn write, the list of held ids must be saved, too. */
    if (save && spool_save(w->spool, NULL) == 0 && !w->sim->cut) {
        for (uint32_t i = 0; i < NUMBERS; i++) {
            w->fates[i] = w->fates[i] == DROPPED ? SAVED : w->fates[i];
        }
    }
}

/* A round: some puts, then a commit; now and then deliveries. */
static inline void step(struct world *w)
{
    size_t puts = 1 + draw(w->sim) % 12;

    for (size_t i = 0; i < puts && w->next < NUMBERS; i++) {
        uint32_t number = w->next++;
        if (put(w, number, NULL) != 0 && w->sim->cut) {
            w->fates[number] = SENT;
            return;
        }
    }
    (void)spool_commit(w->spool, NULL);
    if (draw(w->sim) % 6 == 0) {
        deliver(w, draw(w->sim) % 60, draw(w->sim) % 4 != 0);
    }
}

#endif
