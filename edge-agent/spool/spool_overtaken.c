/* spool_overtaken.c: keeps a hidden object from replacing a newer one.
 *
 * Nothing tells the keys of hidden objects (spool_doubt.h), so later objects of
 * those keys are delivered. The store may have an object as soon as it is sent,
 * whether or not an answer comes. So each is noted before that, and an older
 * object of its key that comes to light afterwards is given up.
 *
 * A note stays true for ever, so none is replaced. The file "notes" is removed
 * once the cursor has passed them all. Each pair of its blocks has up to 204
 * notes, which are written to the two in turn, so that a torn write leaves the
 * earlier ones. Notes that the disk does not take wait in memory, because
 * getting the backlog off such a disk matters more.
 *
 *      0  4  CRC32C of 4 to 19
 *      4  4  the hash of the key
 *      8  8  the id
 *     16  4  the first bytes of the key's SHA-256; 0 if it could not be read
 */
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/decimal.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/number.h"
#include "base/wire.h"
#include "crypto/digest.h"
#include "crypto/prim.h"
#include "edge-agent/spool/spool_doubt.h"
#include "edge-agent/spool/spool_state.h"

#define NOTE 20U
#define BLOCK_NOTES (SPOOL_BLOCK / NOTE * NOTE) /* their bytes */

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

/* Returns 0 if the key cannot be read. */
static uint32_t digest_of_object(struct spool *s, uint64_t id)
{
    struct buf text = {0};
    struct spool_object o;
    uint32_t digest = spool_get_checked(s, id, &o, &text, NULL) == 0
                          ? digest_of_key(o.key, o.key_len)
                          : 0;

    buf_free(&text);
    return digest;
}

/* ---- applying ---- */

static bool may_have_key(struct spool *s, uint64_t id, uint32_t noted)
{
    uint32_t own = digest_of_object(s, id);

    return own == noted || own == 0 || noted == 0;
}

static void apply_note(struct spool *s, const uint8_t *note)
{
    uint64_t id = load_u64(note + 8);
    const struct index_entry *e;

    if (load_u32(note) != crc32c(0, note + 4, NOTE - 4)) {
        return;
    }
    while ((e = spool_index_find(s->index, load_u32(note + 4), id)) != NULL) {
        id = e->id;
        if (is_plain(e) && may_have_key(s, id, load_u32(note + 16))) {
            log_line(LOG_ERROR,
                     "dropped an object that could not be read until a newer "
                     "one of its key was sent",
                     "id", DECIMAL(id), NULL);
            spool_drop(s, id, SPOOL_DAMAGED);
        }
    }
}

static void apply_notes(struct spool *s, const uint8_t *notes, size_t len)
{
    for (size_t at = 0; at + NOTE <= len; at += NOTE) {
        apply_note(s, notes + at);
    }
}

void spool_drop_overtaken(struct spool *s)
{
    uint8_t block[SPOOL_BLOCK];
    uint64_t size = 0;
    int file;

    apply_notes(s, s->notes.tail.data, s->notes.tail.len);
    if (s->options.look_only ||
        s->disk.open(s->disk.data, SPOOL_NOTES_FILE, false, &file, NULL) != 0) {
        return;
    }
    s->notes.end_id = s->next_id;
    (void)s->disk.size(s->disk.data, file, &size, NULL);
    for (uint64_t at = 0; at + sizeof block <= size; at += sizeof block) {
        (void)spool_disk_salvage(&s->disk, file, at, block, sizeof block);
        apply_notes(s, block, sizeof block);
    }
    s->disk.close(s->disk.data, file);
}

/* ---- saving ---- */

/* Makes as many notes of the tail durable as one block takes. */
static bool write_block(struct spool *s, int file)
{
    struct spool_notes *n = &s->notes;
    size_t len = (size_t)smaller_u64(n->tail.len, BLOCK_NOTES);
    uint8_t block[SPOOL_BLOCK] = {0};
    bool begins = n->saved == 0;
    uint64_t size = 0;

    CHECK(n->saved < len);
    if (begins && s->disk.size(s->disk.data, file, &size, NULL) != 0) {
        return false;
    }
    n->at = begins ? mem_round_up((size_t)size, 2 * SPOOL_BLOCK)
                   : n->at ^ SPOOL_BLOCK;
    n->saved = 0; /* After a failure, another pair of blocks is tried. */
    memcpy(block, n->tail.data, len);
    s->cursor.flash_bytes += sizeof block;
    if (s->disk.write(s->disk.data, file, n->at, block, sizeof block, NULL) !=
            0 ||
        s->disk.sync(s->disk.data, file, NULL) != 0 ||
        (begins && s->disk.sync_dir(s->disk.data, NULL) != 0)) {
        return false;
    }
    if (len == BLOCK_NOTES) { /* The last notes take the place of these. */
        size_t moved = (size_t)smaller_u64(n->tail.len - len, len);

        memcpy(n->tail.data, n->tail.data + n->tail.len - moved, moved);
        n->tail.len -= len;
    } else {
        n->saved = len;
    }
    return true;
}

void spool_notes_save(struct spool *s)
{
    struct spool_notes *n = &s->notes;
    int file;

    if (n->end_id != 0 && n->end_id <= spool_floor(s) &&
        s->disk.remove(s->disk.data, SPOOL_NOTES_FILE, NULL) == 0) {
        buf_free(&n->tail);
        n->end_id = n->saved = 0;
    }
    if (n->saved < n->tail.len &&
        s->disk.open(s->disk.data, SPOOL_NOTES_FILE, true, &file, NULL) == 0) {
        while (n->saved < n->tail.len && write_block(s, file)) {
        }
        s->disk.close(s->disk.data, file);
    }
}

/* ---- noting ---- */

/* Saves the cursor if an earlier version of a key has just left. Otherwise a
 * start would hold that again, and count it as overtaken, or send it after a
 * file that the spool knows nothing of. */
static void save_if_left(struct spool *s, uint32_t hash)
{
    if ((s->notes.left[hash / 8 % SPOOL_LEFT_BYTES] >> hash % 8 & 1) != 0) {
        (void)spool_save(s, NULL);
    }
}

static void add_note(struct spool *s, uint32_t hash, uint64_t id,
                     uint32_t digest)
{
    uint8_t note[NOTE];

    store_u32(note + 4, hash);
    store_u64(note + 8, id);
    store_u32(note + 16, digest);
    store_u32(note, crc32c(0, note + 4, NOTE - 4));
    buf_append(&s->notes.tail, note, sizeof note);
    s->notes.end_id = s->next_id;
    apply_note(s, note);
}

void spool_note_leaving(struct spool *s, uint32_t hash)
{
    s->notes.left[hash / 8 % SPOOL_LEFT_BYTES] |= (uint8_t)(1u << hash % 8);
}

/* Returns true if an older object of the key of @e may yet be sent after it:
 *
 *     an older one of its hash is stranded    no: it is passed on purpose
 *     another older one is held               yes: it has just come to light
 *     none is held                            only if ids are hidden
 */
static bool may_overtake(struct spool *s, const struct index_entry *e)
{
    bool may = s->doubt.seen != NULL;

    if (!may && !s->notes.some_found) {
        return false;
    }
    while ((e = spool_index_find(s->index, e->hash, e->id)) != NULL) {
        if (e->stranded) {
            return false;
        }
        may = true;
    }
    return may;
}

void spool_note_sending(struct spool *s, const uint64_t *ids, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        struct index_entry *e = spool_index_get(s->index, ids[i]);

        if (e != NULL && !e->noted && is_plain(e) && may_overtake(s, e)) {
            uint32_t hash = e->hash;

            e->noted = true;
            save_if_left(s, hash);
            add_note(s, hash, ids[i], digest_of_object(s, ids[i]));
        }
    }
    spool_notes_save(s);
}

void spool_note_file(struct spool *s, const char *key, size_t len)
{
    uint32_t hash = spool_hash(key, len);

    save_if_left(s, hash);
    /* A held object of the key may be newer than the file. */
    if (s->doubt.seen != NULL &&
        spool_index_find(s->index, hash, UINT64_MAX) == NULL) {
        add_note(s, hash, s->doubt.end, digest_of_key(key, len));
        spool_notes_save(s);
    }
}
