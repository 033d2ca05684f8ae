/* spool_overtaken.c: keeps an older version of a key from following a newer
 * one.
 *
 * The rule: an object leaves the device only if the disk shows what became of
 * the older ones of its key. Otherwise it waits.
 *
 *     the older one                      what the disk must have
 *     does not exist: SPOOL_FLAG_FIRST   nothing
 *     was given up                       a cursor that omits it
 *     went to another S3 store           a cursor that omits it
 *     may be hidden (spool_doubt.h)      a note of the newer one
 *
 * An object that comes to light behind a note is given up. It is "unsure" if a
 * newer one may have left, but is not known to replace it. So after the loss of
 * the cursor or its list, all are unsure that a newer record of their key
 * follows, or an id without a record (spool_witness.c). Unsure objects are
 * stranded (spool_index.h), and so are neither sent nor lost. An object that
 * replaces nothing at the store is never given up or unsure.
 *
 * A note stays true for ever. The file "notes" is removed once the cursor has
 * passed all ids that were hidden. Each pair of its blocks has up to 204 notes.
 * One block is synced before the other is written, so either serves alone.
 *
 *      0  4  CRC32C of 4 to 19, begun with the enum note_kind
 *      4  4  the hash of the key
 *      8  8  the id
 *     16  4  the first bytes of the key's SHA-256; 0 if it could not be read
 */
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/decimal.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/number.h"
#include "base/wire.h"
#include "crypto/digest.h"
#include "crypto/prim.h"
#include "edge-agent/spool/spool_doubt.h"
#include "edge-agent/spool/spool_refused.h"
#include "edge-agent/spool/spool_state.h"

constexpr size_t NOTE = 20;
constexpr size_t BLOCK_NOTES = SPOOL_BLOCK / NOTE * NOTE; /* their bytes */

/* What becomes of the older objects. Agents up to 0.8.0 know only the first. */
enum note_kind : uint32_t { NOTE_REPLACES, NOTE_KEEPS };

/* Pieces, wholes and references do not replace each other by their keys. */
static bool is_plain(const struct index_entry *e)
{
    return e->lane == 0 && e->class_id != SPOOL_REFERENCE_CLASS;
}

/* Among thousands of keys, two may well have the same hash. This tells them
 * apart. */
static uint32_t digest_of_key(const char *key, size_t len)
{
    uint8_t sum[PRIM_SHA256];

    prim_sha256(key, len, sum);
    return load_u32(sum);
}

static bool replaces_nothing(const struct spool *s,
                             const struct spool_object *o)
{
    return s->options.replaces_nothing != nullptr &&
           s->options.replaces_nothing(o);
}

/* All zero if the object cannot be read. */
struct traits {
    uint32_t digest;
    bool replaces_nothing;
};

static struct traits traits_of(struct spool *s, uint64_t id)
{
    [[gnu::cleanup(buf_free)]] struct buf text = {0};
    struct spool_object o;

    if (spool_get_checked(s, id, &o, &text, nullptr) != 0) {
        return (struct traits){};
    }
    return (struct traits){digest_of_key(o.key, o.key_len),
                           replaces_nothing(s, &o)};
}

/* ---- what has left since the cursor was saved ---- */

static void set_bit(uint8_t *bits, uint32_t hash)
{
    bits[hash / 8 % SPOOL_LEFT_BYTES] |= (uint8_t)(1u << hash % 8);
}

static bool has_bit(const uint8_t *bits, uint32_t hash)
{
    return (bits[hash / 8 % SPOOL_LEFT_BYTES] >> hash % 8 & 1) != 0;
}

static bool has_left(const struct spool *s, uint32_t hash)
{
    return has_bit(s->unsaved.hashes, hash);
}

void spool_note_leaving(struct spool *s, const struct index_entry *e,
                        bool given_up)
{
    const struct index_entry *newest =
        spool_index_find(s->index, e->hash, UINT64_MAX);
    struct spool_unsaved *u = &s->unsaved;
    uint64_t *last = &s->newest_given_up[e->class_id];

    set_bit(u->hashes, e->hash);
    if (newest != nullptr && newest->id > e->id) {
        set_bit(u->followed, e->hash);
    }
    if (given_up) {
        u->given_up =
            u->given_up == 0 ? e->id : smaller_u64(u->given_up, e->id);
        *last = larger_u64(*last, e->id);
    }
}

void spool_note_coming(struct spool *s, uint32_t hash)
{
    if (has_left(s, hash)) {
        set_bit(s->unsaved.followed, hash);
    }
}

bool spool_is_first(struct spool *s, uint32_t hash)
{
    /* A cluster recognizes a delivered object that a start holds again. */
    bool may_return = s->options.stores_repeats || s->unsaved.given_up != 0;

    if (s->doubt.seen != nullptr || (may_return && has_left(s, hash))) {
        return false;
    }
    for (size_t i = 0; i < s->pending_count; i++) {
        if (s->pending[i].hash == hash) {
            return false;
        }
    }
    return spool_index_find(s->index, hash, UINT64_MAX) == nullptr;
}

/* ---- reading notes ---- */

static void set_unsure(struct spool *s, struct index_entry *e, bool unsure)
{
    /* One that the store cannot open stays stranded for that reason. */
    if (unsure == e->unsure || e->stranded != e->unsure) {
        return;
    }
    if (unsure) {
        spool_refuse(s, e->id, SPOOL_UNSURE);
        s->unsure_count++;
    } else {
        CHECK(s->refused[e->class_id].count > 0); /* it was counted there */
        s->refused[e->class_id].count--;
        s->unsure_count--;
        e->refusal = 0;
    }
    e->unsure = e->stranded = e->resting = unsure;
}

static bool is_kept(const struct spool *s, const struct index_entry *e)
{
    return e->outdated || e->id < s->cursor.unsure_end;
}

/* @e is older than the noted object, whose key has @digest. */
static void overtake(struct spool *s, struct index_entry *e, uint32_t digest,
                     enum note_kind kind)
{
    struct traits own = traits_of(s, e->id);

    if (own.replaces_nothing ||
        (own.digest != digest && own.digest != 0 && digest != 0)) {
        return;
    }
    if (kind == NOTE_KEEPS || own.digest != digest || digest == 0) {
        e->outdated = true;
        set_unsure(s, e, true);
        return;
    }
    log_line(LOG_ERROR,
             "dropped an object that could not be read until a newer "
             "one of its key was sent",
             "id", DECIMAL(e->id), nullptr);
    spool_drop(s, e->id, SPOOL_DAMAGED);
}

static void apply_note(struct spool *s, const uint8_t *note,
                       enum note_kind kind)
{
    struct index_entry *e =
        spool_index_find(s->index, load_u32(note + 4), load_u64(note + 8));

    while (e != nullptr) {
        const struct index_entry *older = spool_index_older(s->index, e);
        uint64_t next = older != nullptr ? older->id : 0;

        if (is_plain(e) && !is_kept(s, e)) {
            overtake(s, e, load_u32(note + 16), kind);
        }
        e = spool_index_get(s->index, next);
    }
}

/* Applies the valid notes. Returns false if there is anything else but zeros.
 */
static bool apply_notes(struct spool *s, const uint8_t *notes, size_t len)
{
    static const uint8_t none[NOTE];
    bool sound = true;

    for (const uint8_t *p = notes; p + NOTE <= notes + len; p += NOTE) {
        if (load_u32(p) == crc32c(NOTE_REPLACES, p + 4, NOTE - 4)) {
            apply_note(s, p, NOTE_REPLACES);
        } else if (load_u32(p) == crc32c(NOTE_KEEPS, p + 4, NOTE - 4)) {
            apply_note(s, p, NOTE_KEEPS);
        } else {
            sound &= memcmp(p, none, NOTE) == 0;
        }
    }
    return sound;
}

/* A block beyond @size is sound, because none of its pair's notes counts yet.
 */
static bool apply_block(struct spool *s, int file, uint64_t at, uint64_t size)
{
    uint8_t block[SPOOL_BLOCK];

    return at + sizeof block > size ||
           (spool_disk_salvage(&s->disk, file, at, block, sizeof block) == 0 &&
            apply_notes(s, block, sizeof block));
}

/* Returns false if some notes may have been missed. */
static bool apply_file(struct spool *s)
{
    uint64_t size = 0;
    bool whole;
    int file;
    int code =
        s->disk.open(s->disk.data, SPOOL_NOTES_FILE, false, &file, nullptr);

    s->notes.exist = code != ERR_NOT_FOUND;
    if (code != 0) {
        return !s->notes.exist;
    }
    if (s->notes.unread && s->disk.uncache != nullptr) {
        s->disk.uncache(s->disk.data, file);
    }
    whole = s->disk.size(s->disk.data, file, &size, nullptr) == 0;
    for (uint64_t at = 0; at < size; at += 2 * SPOOL_BLOCK) {
        bool first = apply_block(s, file, at, size);

        whole &= apply_block(s, file, at + SPOOL_BLOCK, size) || first;
    }
    s->disk.close(s->disk.data, file);
    return whole;
}

void spool_drop_overtaken(struct spool *s, bool knows_hidden_end)
{
    struct spool_cursor *c = &s->cursor;
    struct index_entry *e;
    uint32_t step = 0;
    uint64_t end;

    if (s->options.look_only) {
        return;
    }
    s->notes.unread = !apply_file(s);
    if (s->notes.exist && !knows_hidden_end) {
        c->hidden_end = s->next_id;
    }
    end = larger_u64(c->unsure_end, s->notes.unread ? c->hidden_end : 0);
    while ((e = spool_index_walk(s->index, &step)) != nullptr) {
        set_unsure(s, e,
                   is_plain(e) && (e->id < end || e->outdated) &&
                       !traits_of(s, e->id).replaces_nothing);
    }
}

/* ---- writing notes ---- */

static bool write_pair(struct spool *s, int file)
{
    const struct spool_notes *n = &s->notes;
    uint8_t block[SPOOL_BLOCK] = {0};

    CHECK(n->pair.len <= BLOCK_NOTES); /* append_notes takes no more */
    memcpy(block, n->pair.data, n->pair.len);
    for (uint64_t at = n->at; at <= n->at + SPOOL_BLOCK; at += SPOOL_BLOCK) {
        s->cursor.flash_bytes += sizeof block;
        if (s->disk.write(s->disk.data, file, at, block, sizeof block,
                          nullptr) != 0 ||
            s->disk.sync(s->disk.data, file, nullptr) != 0) {
            return false;
        }
    }
    return true;
}

static bool append_notes(struct spool *s, int file, const struct buf *notes)
{
    struct spool_notes *n = &s->notes;

    for (size_t at = 0, len; at < notes->len; at += len) {
        uint64_t size;

        if (n->pair.len % BLOCK_NOTES == 0) {
            if (s->disk.size(s->disk.data, file, &size, nullptr) != 0 ||
                s->disk.sync_dir(s->disk.data, nullptr) != 0) {
                return false;
            }
            n->at = mem_round_up((size_t)size, 2 * SPOOL_BLOCK);
            buf_clear(&n->pair);
        }
        len = (size_t)smaller_u64(notes->len - at, BLOCK_NOTES - n->pair.len);
        buf_append(&n->pair, notes->data + at, len);
        if (!write_pair(s, file)) {
            buf_clear(&n->pair); /* The next attempt takes other blocks. */
            return false;
        }
    }
    return true;
}

/* Makes @notes durable, and applies them. */
static bool save_notes(struct spool *s, const struct buf *notes)
{
    bool saved;
    int file;

    /* The cursor says which ids the notes may concern. */
    if ((s->unwritable && spool_save(s, nullptr) != 0) ||
        s->disk.open(s->disk.data, SPOOL_NOTES_FILE, true, &file, nullptr) !=
            0) {
        return false;
    }
    s->notes.exist = true;
    saved = append_notes(s, file, notes);
    s->disk.close(s->disk.data, file);
    return saved && apply_notes(s, notes->data, notes->len);
}

static void put_note(struct buf *notes, uint32_t hash, uint64_t id,
                     struct traits newer)
{
    enum note_kind kind = newer.replaces_nothing ? NOTE_KEEPS : NOTE_REPLACES;
    uint8_t note[NOTE];

    store_u32(note + 4, hash);
    store_u64(note + 8, id);
    store_u32(note + 16, newer.digest);
    store_u32(note, crc32c(kind, note + 4, NOTE - 4));
    buf_append(notes, note, sizeof note);
}

void spool_note_superseded(struct spool *s)
{
    [[gnu::cleanup(buf_free)]] struct buf notes = {0};
    const struct index_entry *e;
    uint32_t step = 0;

    while ((e = spool_index_walk(s->index, &step)) != nullptr) {
        const struct index_entry *older = spool_index_older(s->index, e);

        if (older != nullptr && older->id >= s->cursor.unsure_end &&
            spool_index_find(s->index, e->hash, UINT64_MAX) == e) {
            put_note(&notes, e->hash, e->id,
                     (struct traits){.replaces_nothing = true});
        }
    }
    if (notes.len == 0) {
        return;
    }
    s->cursor.hidden_end = s->next_id; /* The notes stay for so long. */
    if (!save_notes(s, &notes)) {
        s->cursor.unsure_end = s->next_id;
        spool_drop_overtaken(s, true);
    }
}

void spool_notes_remove(struct spool *s)
{
    struct spool_notes *n = &s->notes;

    if (n->exist && s->cursor.hidden_end <= spool_floor(s) &&
        s->disk.remove(s->disk.data, SPOOL_NOTES_FILE, nullptr) == 0) {
        buf_free(&n->pair);
        *n = (struct spool_notes){0};
    }
}

bool spool_needs_notes(const struct spool *s)
{
    return s->unsure_count > 0 ||
           (s->notes.exist && (s->doubt.seen != nullptr || s->notes.unread ||
                               s->unsaved.given_up != 0));
}

bool spool_stays_unsure(const struct spool *s)
{
    return s->unsure_count > 0 && !s->notes.unread;
}

/* ---- sending ---- */

enum need { NEED_NOTHING, NEED_CURSOR, NEED_NOTE, NEED_PATIENCE };

static bool was_first(struct spool *s, const struct index_entry *e)
{
    [[gnu::cleanup(buf_free)]] struct buf record = {0};
    struct spool_record r;

    return spool_read_record(s, e->slot, e->at, &record, &r, nullptr) == 0 &&
           (r.flags & SPOOL_FLAG_FIRST) != 0;
}

/* The plan sends no object before an older one of its key. So one that is held
 * has just come to light, or is stranded. */
static enum need need_of_key(struct spool *s, const struct index_entry *e)
{
    bool hidden = s->doubt.seen != nullptr && s->doubt.first < e->id;
    bool held = false;

    if (!hidden && !s->notes.some_found && !s->notes.unread) {
        return NEED_NOTHING;
    }
    while ((e = spool_index_find(s->index, e->hash, e->id)) != nullptr) {
        /* A note would cost an object that another store may yet open. */
        if (e->stranded && !e->unsure) {
            return hidden ? NEED_PATIENCE : NEED_NOTHING;
        }
        held |= !is_kept(s, e);
    }
    return hidden || held ? NEED_NOTE : NEED_NOTHING;
}

static enum need need_of(struct spool *s, uint64_t id)
{
    const struct index_entry *e = spool_index_get(s->index, id);
    enum need need;
    bool unsaved;

    if (e == nullptr || e->noted || !is_plain(e)) {
        return NEED_NOTHING;
    }
    need = need_of_key(s, e);
    /* A start would take a delivered version behind a note for a lost one. */
    unsaved =
        has_left(s, e->hash) &&
        (need == NEED_NOTE ||
         (s->options.stores_repeats && has_bit(s->unsaved.followed, e->hash)) ||
         (s->unsaved.given_up != 0 && s->unsaved.given_up < id));
    if ((need == NEED_NOTHING && !unsaved) || was_first(s, e)) {
        return NEED_NOTHING;
    }
    return unsaved ? NEED_CURSOR : need;
}

bool spool_must_wait(struct spool *s, uint64_t id)
{
    return need_of(s, id) != NEED_NOTHING;
}

bool spool_note_sending(struct spool *s, const uint64_t *ids, size_t count,
                        bool may_note)
{
    [[gnu::cleanup(buf_free)]] struct buf notes = {0};

    for (size_t i = 0; i < count; i++) {
        enum need need = need_of(s, ids[i]);

        if (need == NEED_CURSOR && spool_save(s, nullptr) == 0) {
            need = need_of(s, ids[i]);
        }
        if (need == NEED_NOTE && may_note) {
            put_note(&notes, spool_index_get(s->index, ids[i])->hash, ids[i],
                     traits_of(s, ids[i]));
        } else if (need != NEED_NOTHING) {
            return false;
        }
    }
    if (notes.len > 0 && !save_notes(s, &notes)) {
        return false;
    }
    for (size_t at = 0; at < notes.len; at += NOTE) {
        struct index_entry *e =
            spool_index_get(s->index, load_u64(notes.data + at + 8));

        if (e != nullptr) {
            e->noted = true;
        }
    }
    return true;
}

bool spool_note_file(struct spool *s, const struct spool_object *file,
                     bool may_note)
{
    [[gnu::cleanup(buf_free)]] struct buf notes = {0};
    const struct traits traits = {digest_of_key(file->key, file->key_len),
                                  replaces_nothing(s, file)};
    uint32_t hash = spool_hash(file->key, file->key_len);
    bool may_return = s->options.stores_repeats || s->unsaved.given_up != 0;
    const struct index_entry *e;
    uint64_t gap;

    /* An id without a record shows a start that has lost the cursor that the
     * older records may be out of date. For a cluster, the file has one. */
    if (s->options.stores_repeats) {
        (void)spool_take_id(s, &gap, nullptr);
    }
    /* Where an older version was delivered, such a file finds its key taken. */
    if (spool_witness_save(s, nullptr) != 0 && !traits.replaces_nothing) {
        return false;
    }
    if (has_left(s, hash)) {
        (void)spool_save(s, nullptr); /* It forgets the hash if it succeeds. */
    }
    if (has_left(s, hash) && may_return) {
        return false;
    }
    e = spool_index_find(s->index, hash, UINT64_MAX);
    /* A held object of the key may be newer than the file. */
    if (e != nullptr ? !e->unsure || !s->notes.unread
                     : s->doubt.seen == nullptr) {
        return true;
    }
    put_note(&notes, hash, s->cursor.hidden_end, traits);
    return may_note && save_notes(s, &notes);
}
