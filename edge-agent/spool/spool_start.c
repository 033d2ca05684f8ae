#include <stdlib.h>
#include <string.h>

#include "base/decimal.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/number.h"
#include "edge-agent/spool/spool_state.h"

#define SEGMENT_IDS (SPOOL_SEGMENT / SPOOL_RECORD) /* at most */
#define BLOCK_IDS (SPOOL_BLOCK / SPOOL_RECORD + 1)

/* A segment with a valid head, in the order of sequences. */
struct found {
    uint64_t sequence;
    uint32_t slot;
    uint32_t first_at; /* of its first record */
    bool moved;        /* it begins with moved objects */
    bool tails;
    bool newest;
    bool cut; /* its file was shorter than it had been made */
};

/* What the segments read so far have shown. */
struct scan {
    uint64_t last; /* the highest id taken */
    bool disorder; /* moved objects were taken out of order */
    /* Ids below this were acknowledged. Later ones may be of a torn round. */
    uint64_t whole;
    bool cursor_lost;   /* a slot of the cursor that was written is not valid */
    bool newest_cut;    /* nothing tells what the newest segment's end held */
    bool cursor_unread; /* a block of the cursor could not be read */
    bool headless;      /* the head of a segment is flawed */
    unsigned newest_flaws; /* blocks of the newest segment that may hide ids */
    bool again;            /* it is no start: only hidden ids are taken */
};

/* Sets a segment aside for another reading (spool_doubt.h). */
static void note_flaw(struct spool *s, uint32_t slot)
{
    s->slots[slot].flawed = true;
    spool_distrust(s, slot);
    (void)spool_read_afresh(s, slot);
}

static void damaged(struct spool *s, uint32_t slot, const char *what)
{
    s->cursor.damaged_objects++;
    s->found_damaged++;
    log_line(LOG_ERROR, "the spool is damaged", "segment", DECIMAL(slot),
             "what", what, NULL);
}

/* ---- cursor ---- */

static int read_cursor(struct spool *s, struct scan *scan, uint8_t *blocks,
                       size_t len, struct err *err)
{
    uint64_t size;
    int file;
    int code = s->disk.open(s->disk.data, SPOOL_CURSOR_FILE, false, &file, err);

    if (code != 0) {
        return code == ERR_NOT_FOUND ? 0 : code;
    }
    code = s->disk.size(s->disk.data, file, &size, err);
    if (code == 0) {
        scan->cursor_unread =
            spool_disk_salvage(&s->disk, file, 0, blocks,
                               size < len ? (size_t)size : len) > 0;
    }
    s->disk.close(s->disk.data, file);
    return code;
}

static int load_cursor(struct spool *s, struct scan *scan, struct err *err)
{
    uint8_t blocks[2 * SPOOL_BLOCK] = {0};
    unsigned valid = 0;
    int code = read_cursor(s, scan, blocks, sizeof blocks, err);

    for (int i = 0; i < 2 && code == 0; i++) {
        struct spool_cursor c;
        /* Without its second part, a slot lacks the marks of the classes. */
        if (spool_cursor_read(blocks + i * SPOOL_BLOCK, &c) &&
            (c.more || !c.guarded || !s->options.stores_repeats)) {
            valid++;
            s->cursor = c.generation > s->cursor.generation ? c : s->cursor;
        }
    }
    scan->cursor_lost = valid < 2 && s->cursor.generation != 1;
    if (s->cursor.next_id > s->next_id) {
        s->next_id = s->cursor.next_id;
    }
    if (s->cursor.done >= s->next_id) {
        s->next_id = s->cursor.done + 1;
    }
    return code;
}

/* ---- segments ---- */

static int by_sequence(const void *a, const void *b)
{
    const struct found *x = a, *y = b;

    return (x->sequence > y->sequence) - (x->sequence < y->sequence);
}

/* All segments have the size that the first valid head names. If the cursor
 * knows of segments, but no head can be read, the size of a file tells. */
static void find_size(struct spool *s, uint32_t files, uint8_t *block)
{
    uint64_t largest = 0;

    for (uint32_t i = 0; i < files && s->sequence == 0; i++) {
        struct spool_head head;
        uint64_t size = 0;
        int file;
        int code = s->disk.open(s->disk.data, i, false, &file, NULL);
        if (code == 0) {
            (void)s->disk.size(s->disk.data, file, &size, NULL);
            code =
                s->disk.read(s->disk.data, file, 0, block, SPOOL_BLOCK, NULL);
            s->disk.close(s->disk.data, file);
        }
        largest = larger_u64(largest, size);
        if (code == 0 && spool_head_read(block, &head, NULL) == 0) {
            s->sequence = head.sequence;
            s->segment = (head.features & SPOOL_FEATURE_HALF) != 0
                             ? SPOOL_SEGMENT / 2
                             : SPOOL_SEGMENT;
        }
    }
    if (s->sequence == 0 && s->cursor.sequence != 0 &&
        (largest == SPOOL_SEGMENT || largest == SPOOL_SEGMENT / 2)) {
        s->sequence = s->cursor.sequence;
        s->segment = (uint32_t)largest;
    }
    spool_set_size(s);
}

/* A segment with a head was whole once: what is left of it can be read when it
 * has its length again. Returns false if it stays short. */
static bool lengthen(struct spool *s, uint32_t slot, int file, uint64_t size,
                     uint8_t *block)
{
    struct spool_head head;
    int writable;
    bool done;

    if (s->options.look_only || size < SPOOL_BLOCK ||
        s->disk.read(s->disk.data, file, 0, block, SPOOL_BLOCK, NULL) != 0 ||
        spool_head_read(block, &head, NULL) != 0 ||
        s->disk.open(s->disk.data, slot, true, &writable, NULL) != 0) {
        return false;
    }
    done = spool_zero(s, writable, size, s->segment, NULL) == 0;
    s->disk.close(s->disk.data, writable);
    return done;
}

/* Reads the head of @slot. Returns ERR_NOT_FOUND if it holds nothing. */
static int read_head(struct spool *s, uint32_t slot, uint8_t *block,
                     struct found *f, struct err *err)
{
    struct spool_head head;
    uint64_t size = 0;
    bool cut = false;
    int file;
    int code = s->disk.open(s->disk.data, slot, false, &file, err);

    if (code != 0) {
        return code;
    }
    code = s->disk.size(s->disk.data, file, &size, err);
    if (code == 0 && size < s->segment &&
        lengthen(s, slot, file, size, block)) {
        size = s->segment;
        cut = true;
    }
    if (code == 0 && size < s->segment) {
        code = ERR_NOT_FOUND;
        f->cut = true;
    }
    if (code == 0) {
        code = s->disk.read(s->disk.data, file, 0, block, SPOOL_BLOCK, err);
    }
    s->disk.close(s->disk.data, file);
    if (code == 0) {
        code = spool_head_read(block, &head, err);
    }
    if (code == 0) {
        s->slots[slot].sequence = f->sequence = head.sequence;
        s->slots[slot].salt = head.salt;
        f->slot = slot;
        s->slots[slot].moved = f->moved = head.moved;
        f->cut = cut;
        f->tails = (head.features & SPOOL_FEATURE_TAILS) != 0;
        f->first_at = (uint32_t)spool_head_size(head.header_len);
    }
    return code;
}

/* @f->sequence stays 0 if the segment has no valid head. Fails only for one of
 * a newer agent or of another user, because those are not damaged. */
static int look(struct spool *s, uint32_t slot, uint8_t *block, struct found *f,
                struct scan *scan, struct err *err)
{
    int code;

    *f = (struct found){0};
    code = read_head(s, slot, block, f, err);
    if (code == ERR_VERSION || (code == ERR_DENIED && !scan->again)) {
        return err_wrap(err, code, "segment %u", slot);
    }
    if (code == ERR_NOT_FOUND && f->cut && !scan->again &&
        slot + 1 == s->slot_count) {
        s->slot_count--; /* the disk was full as it was made: it is none yet */
    }
    /* The power went while its first round was written, or the disk fails. */
    if (code != 0 && code != ERR_NOT_FOUND) {
        log_line(scan->again ? LOG_DEBUG : LOG_WARN,
                 "a segment has no valid header", "segment", DECIMAL(slot),
                 NULL);
        note_flaw(s, slot);
        scan->headless = true;
    }
    return 0;
}

/* ---- objects ---- */

/* Parts stand in the object's segment or in earlier ones. When one of those was
 * begun anew since, the object was held no longer; the cursor does not tell, as
 * an older one is. */
static bool was_let_go(struct spool *s, const struct index_entry *e)
{
    uint64_t own = s->slots[e->slot].sequence;
    uint64_t left = (uint64_t)s->slot_count * (SPOOL_SEGMENT / SPOOL_RECORD);
    struct spool_record r = {.prev_slot = e->slot, .prev_at = e->at};

    while (left-- > 0 && spool_peek(s, r.prev_slot, r.prev_at, &r, NULL) == 0) {
        if (r.prev_slot < s->slot_count &&
            s->slots[r.prev_slot].sequence > own) {
            return true;
        }
    }
    return false;
}

/* The chain of an object's parts is broken, so their segments are not known.
 * Those are set aside that could hold twice its size. */
static void hide(struct spool *s, const struct index_entry *e)
{
    uint64_t own = s->slots[e->slot].sequence;

    for (uint32_t i = 0; i < s->slot_count; i++) {
        uint64_t sequence = s->slots[i].sequence;

        if (sequence != 0 && sequence <= own && i != s->active &&
            own - sequence <= e->stored_size / (s->segment / 2) + 1) {
            note_flaw(s, i);
        }
    }
    spool_doubt_mark(s, e->id, false);
    s->doubt.missing++;
}

/* Holds the records of an object, and its parts. Returns false if the object
 * does not count, or not yet. */
static bool adopt(struct spool *s, const struct index_entry *e)
{
    struct spool_part *parts = NULL;
    size_t count = 0;

    if (!spool_lane_adopt(s, e)) {
        return false;
    }
    if (e->parts && spool_parts(s, e->slot, e->at, &parts, &count, NULL) != 0) {
        if (!was_let_go(s, e)) {
            hide(s, e);
        }
        spool_lane_count(s, e, -1);
        return false;
    }
    for (size_t i = 0; i < count; i++) {
        spool_hold(s, parts[i].slot,
                   spool_part_weight(&parts[i], e->stored_size));
    }
    spool_hold(s, e->slot, spool_weight(e));
    free(parts);
    return true;
}

static bool is_done(const struct spool *s, const struct spool_entry *e)
{
    return e->id <= s->cursor.done ||
           e->id <= s->cursor.class_done[e->class_id] ||
           (e->lane < SPOOL_LANES && e->id <= s->cursor.lane_done[e->lane]);
}

static void recover(struct spool *s, const struct index_entry *e,
                    struct scan *scan)
{
    uint64_t missing = s->doubt.missing;

    spool_doubt_mark(s, e->id, true);
    if (adopt(s, e)) {
        spool_index_append(s->index, e);
        scan->disorder = true;
        missing -= missing > 0;
    }
    s->doubt.missing = missing; /* the start has counted what stays hidden */
}

/* One more object, unless the cursor says that it is done. */
static void take(struct spool *s, const struct found *f,
                 const struct spool_entry *e, struct scan *scan)
{
    struct index_entry x = {
        .id = e->id,
        .hash = e->hash,
        .at = e->at,
        .stored_size = e->stored_size,
        .slot = (uint16_t)f->slot,
        .kind = e->kind & 3u,
        .class_id = e->class_id,
        .lane = e->lane,
        .parts = e->parts,
    };

    if (scan->again) {
        if (spool_is_hidden(s, e->id) && !is_done(s, e)) {
            recover(s, &x, scan);
        }
        return;
    }
    if (e->id >= s->next_id) {
        s->next_id = e->id + 1;
    }
    if (is_done(s, e)) {
        return;
    }
    if (e->id > scan->last) {
        scan->last = e->id;
    } else if (f->moved) {
        scan->disorder = true;
    } else {
        damaged(s, f->slot, "object ids are not in ascending order");
        return;
    }
    spool_index_append(s->index, &x);
}

/* Chooses between two copies of a moved object. The newer one counts once a
 * later round shows that it was synced; a damaged one never does. */
static bool prefer(void *arg, const struct index_entry *first,
                   const struct index_entry *second)
{
    struct spool *s = arg;
    const struct spool_slot *a = &s->slots[first->slot];
    const struct spool_slot *b = &s->slots[second->slot];

    return (a->sequence > b->sequence ? a->confirmed : !b->confirmed)
               ? spool_is_sound(s, first)
               : !spool_is_sound(s, second);
}

/* By the footer. Returns false if it has none of its own that can be read. */
static bool load_footer(struct spool *s, const struct found *f,
                        struct scan *scan)
{
    uint8_t trailer[SPOOL_TRAILER];
    uint32_t count;
    size_t room;
    uint8_t *p;
    bool loaded;
    int file;

    if (spool_slot_file(s, f->slot, &file, NULL) != 0 ||
        s->disk.read(s->disk.data, file, s->segment - SPOOL_TRAILER, trailer,
                     sizeof trailer, NULL) != 0 ||
        !spool_trailer_peek(trailer, f->sequence, &count)) {
        return false;
    }
    room = SPOOL_TRAILER + (size_t)count * SPOOL_ENTRY;
    p = mem_alloc(room);
    loaded = s->disk.read(s->disk.data, file, s->segment - room, p, room,
                          NULL) == 0 &&
             spool_footer_check(p + room, count);
    s->slots[f->slot].confirmed |= loaded;
    for (uint32_t i = 0; loaded && i < count; i++) {
        struct spool_entry e;
        if (spool_entry_read(p + room, count, i, &e)) {
            take(s, f, &e, scan);
        }
    }
    free(p);
    return loaded;
}

/* Copies the tails of the segment at @p to where they belong. Returns the place
 * up to which it is known to be synced: a tail is written only after the sync
 * of the one before it. */
static uint32_t load_tails(struct spool *s, struct spool_slot *slot, uint8_t *p)
{
    uint32_t synced = UINT32_MAX;

    for (unsigned i = 0; i < SPOOL_TAILS; i++) {
        const uint8_t *block = p + spool_tail_place(s, i);
        struct spool_tail t =
            spool_tail_read(block, slot->salt, spool_tail_place(s, 0));
        memcpy(p + t.at, block, t.len);
        if (t.len > 0) { /* a later reading must not lose it */
            slot->tails[i] = t;
        }
        synced = t.at + t.len < synced ? t.at + t.len : synced;
    }
    return synced;
}

/* By its records: the segment was being written when the agent ended. A round
 * that was torn is followed by none, but a flipped bit may be: so go on
 * wherever another round can begin. */
static int load_records(struct spool *s, const struct found *f,
                        struct scan *scan, struct err *err)
{
    bool unbroken = true; /* no record of this round was skipped */
    uint32_t salt = s->slots[f->slot].salt;
    uint32_t end = f->tails ? spool_tail_place(s, 0) : s->segment;
    uint32_t synced = 0;
    uint32_t expected = f->first_at; /* the end of the last valid record */
    uint32_t broken_end = 0;         /* of the last one with a wrong checksum */
    unsigned unread = s->segment / SPOOL_BLOCK, garbled = 0;
    uint8_t *p = mem_pages(s->segment);
    int file;

    if (p == NULL) {
        return err_set(err, ERR_NOMEM, "no memory to read a segment");
    }
    if (spool_slot_file(s, f->slot, &file, NULL) == 0) {
        unread = spool_disk_salvage(&s->disk, file, 0, p, s->segment);
    }
    if (f->tails) {
        synced = load_tails(s, &s->slots[f->slot], p);
    }
    for (uint32_t at = f->first_at; at + SPOOL_RECORD <= end;) {
        struct spool_record r;
        uint32_t size =
            spool_record_peek(p + at, end - at, f->sequence, &r, NULL) == 0
                ? (uint32_t)spool_record_size(r.key_len, r.meta_len,
                                              r.payload_len)
                : 0;

        if (size == 0 || spool_record_check(p + at, &r, salt, NULL) != 0) {
            broken_end = size > 0 ? at + size : broken_end;
            unbroken = false;
            garbled += spool_record_is_of(p + at, f->sequence);
            at = (uint32_t)mem_round_up(at + 1, at < synced ? 8 : SPOOL_BLOCK);
            continue;
        }
        /* Padding ends a round, so one that another follows was not torn. */
        unbroken |=
            at > broken_end && at == mem_round_up(broken_end, SPOOL_BLOCK);
        garbled += at != expected && at != mem_round_up(expected, SPOOL_BLOCK);
        if (r.kind == SPOOL_OBJECT || r.kind == SPOOL_DELETE) {
            struct spool_entry e = {
                .at = at,
                .kind = r.kind,
                .class_id = r.class_id,
                .lane = r.lane,
                .parts = (r.flags & SPOOL_FLAG_PARTS) != 0,
                .hash = spool_hash(p + at + SPOOL_RECORD, r.key_len),
                .stored_size = r.stored_size < UINT32_MAX
                                   ? (uint32_t)r.stored_size
                                   : UINT32_MAX,
                .id = r.id,
            };
            take(s, f, &e, scan);
            s->slots[f->slot].confirmed |= (r.flags & SPOOL_FLAG_MOVED) == 0;
            scan->whole = (unbroken || unread > 0) && r.id > scan->whole
                              ? r.id
                              : scan->whole;
        }
        at += size;
        expected = at;
    }
    mem_pages_free(p, s->segment);
    if (unread + garbled > 0 && !f->cut) {
        note_flaw(s, f->slot);
        scan->newest_flaws = f->newest ? unread + garbled : 0;
    }
    return 0;
}

static int load(struct spool *s, const struct found *f, struct scan *scan,
                struct err *err)
{
    bool loaded = load_footer(s, f, scan);
    int code = loaded ? 0 : load_records(s, f, scan, err);
    int file;

    if (loaded || !f->newest) {
        scan->whole = s->next_id;
    } else if (!s->options.look_only &&
               spool_slot_file(s, f->slot, &file, NULL) == 0) {
        /* The cursor is about to count its last round, which may be unsynced.
         */
        (void)s->disk.sync(s->disk.data, file, NULL);
    }
    return code == 0 ? 0 : err_wrap(err, code, "segment %u", f->slot);
}

/* Counts the objects that the cursor or a gap in the ids tells of, and that no
 * segment has. */
static void count_missing(struct spool *s, const struct scan *scan)
{
    struct spool_cursor *c = &s->cursor;
    uint64_t known = 0, later = 0, missing;
    const struct index_entry *e;
    uint32_t step = 0;

    while ((e = spool_index_walk(s->index, &step)) != NULL) {
        known += e->id < c->next_id;
        later += e->id >= c->next_id && e->id < scan->whole;
    }
    missing = c->held > known ? c->held - known : 0;
    missing += scan->whole > c->next_id ? scan->whole - c->next_id - later : 0;
    c->hides_newest &= scan->headless;
    if (c->sequence > s->sequence || scan->newest_cut) {
        /* The newest segment or its end is gone, with an unknown number of
         * objects. The cluster may know their ids, and those of one more
         * segment. */
        c->hides_newest = scan->headless;
        missing += missing == 0 && !scan->headless;
        s->next_id += 2 * SEGMENT_IDS;
        s->sequence = c->sequence > s->sequence ? c->sequence : s->sequence;
        c->sequence = scan->headless ? c->sequence : 0;
    }
    s->doubt.missing = missing;
}

/* Returns true if the record of what is done is lost or out of date, and the
 * store might take an object again. Then the objects before an id without a
 * record are unsure, because that may have been a newer version. */
static bool load_lists(struct spool *s, const struct scan *scan)
{
    struct spool_cursor *c = &s->cursor;
    bool has_list = spool_list_load(s);
    bool is_stale = s->options.stores_repeats && c->guarded &&
                    s->sequence > c->sequence_max;
    bool is_lost =
        spool_fears_repeats(s) &&
        (c->generation == 0 || (c->needs_list && !has_list) || is_stale);

    if (is_lost) {
        c->unsure_end =
            larger_u64(c->unsure_end, scan->headless || s->witness.unread
                                          ? s->next_id
                                          : spool_hidden_end(s));
    }
    c->sequence_max = larger_u64(c->sequence_max, s->sequence);
    return is_lost;
}

/* No id that a flaw may hide is used again. */
static void skip_ids(struct spool *s, const struct scan *scan)
{
    s->next_id +=
        smaller_u64((uint64_t)scan->newest_flaws * BLOCK_IDS, SEGMENT_IDS);
    if (scan->cursor_unread && (scan->headless || s->cursor.generation == 0)) {
        s->next_id += 2 * SEGMENT_IDS;
    }
}

static void adopt_all(struct spool *s)
{
    uint64_t id = 0;

    for (struct index_entry *e;
         (e = spool_index_after(s->index, id)) != NULL;) {
        id = e->id;
        if (!adopt(s, e)) {
            spool_index_remove(s->index, id);
        }
    }
}

/* What a process wrote last before it ended may be in memory alone: its files'
 * names, the cursor, and the last round, whose ids may be told to the cluster
 * before the power goes. The cursor is written again, with those ids: if its
 * sync had failed, another would not write it. */
static void make_safe(struct spool *s, const struct scan *scan)
{
    struct err why = {{0}};

    /* Both slots are replaced, or one that could not be read might come back.
     */
    if (scan->cursor_unread) {
        s->cursor_moved = true;
        (void)spool_save(s, NULL);
    }
    s->cursor_moved = true;
    if (spool_save(s, &why) != 0) { /* tried again before a segment begins */
        log_line(LOG_ERROR, "the spool's disk failed", "err", why.text, NULL);
    }
}

int spool_start(struct spool *s, struct err *err)
{
    uint8_t *block = mem_alloc(SPOOL_BLOCK);
    struct found *found = NULL;
    size_t count = 0;
    struct scan scan = {0};
    uint32_t files = 0;
    bool is_lost = false;
    int code = load_cursor(s, &scan, err);

    if (code == 0) {
        code = s->disk.segments(s->disk.data, &files, err);
    }
    if (code == 0) {
        find_size(s, files, block);
        s->sequence = 0;
        s->slots = mem_calloc(files + 1, sizeof s->slots[0]);
        s->slot_count = files;
        found = mem_calloc(files + 1, sizeof found[0]);
    }
    for (uint32_t i = 0; i < files && code == 0; i++) {
        code = look(s, i, block, &found[count], &scan, err);
        count += found[count].sequence != 0;
    }
    if (count > 0) {
        qsort(found, count, sizeof found[0], by_sequence);
        s->sequence = found[count - 1].sequence;
        found[count - 1].newest = true;
        scan.newest_cut = found[count - 1].cut;
    }
    for (size_t i = 0; i < count && code == 0; i++) {
        code = load(s, &found[i], &scan, err);
    }
    if (code == 0 && scan.disorder) {
        spool_index_sort(s->index, prefer, s);
    }
    if (code == 0) {
        spool_witness_load(s);
        s->next_id = larger_u64(s->next_id, s->witness.next_id);
        spool_doubt_prepare(s);
        is_lost = load_lists(s, &scan);
    }
    if (code == 0 && s->cursor.more) {
        count_missing(s, &scan);
    }
    if (code == 0 && scan.cursor_lost) {
        spool_lanes_recover(s);
    }
    if (code == 0) {
        skip_ids(s, &scan);
        adopt_all(s);
        spool_doubt_begin(s);
        spool_drop_overtaken(s, s->cursor.guarded && !scan.cursor_lost);
    }
    if (code == 0 && is_lost && !s->options.look_only) {
        spool_note_superseded(s);
    }
    if (scan.cursor_lost) {
        s->cursor.floor_max = s->next_id;
    }
    if (code == 0 && !s->options.look_only) {
        make_safe(s, &scan);
    }
    free(found);
    free(block);
    return code;
}

void spool_scan_again(struct spool *s)
{
    uint8_t *block = mem_alloc(SPOOL_BLOCK);
    struct found *found = mem_calloc(s->slot_count + 1, sizeof found[0]);
    struct scan scan = {.again = true};

    /* All heads come first, because an object may have parts behind any. */
    for (uint32_t i = 0; i < s->slot_count; i++) {
        if (s->slots[i].flawed) {
            s->slots[i].flawed = false;
            (void)spool_read_afresh(s, i);
            (void)look(s, i, block, &found[i], &scan, NULL);
        }
    }
    for (uint32_t i = 0; i < s->slot_count; i++) {
        if (found[i].sequence != 0 && load(s, &found[i], &scan, NULL) != 0) {
            note_flaw(s, i);
        }
    }
    if (scan.disorder) {
        spool_index_sort(s->index, prefer, s);
        s->notes.some_found = true;
        spool_drop_overtaken(s, true);
    }
    s->cursor.hides_newest &= scan.headless;
    free(found);
    free(block);
}
