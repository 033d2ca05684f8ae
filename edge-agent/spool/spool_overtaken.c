/* spool_overtaken.c: keeps a hidden object from replacing a newer one.
 *
 * Nothing tells the keys of hidden objects (spool_doubt.h), so later objects of
 * those keys are delivered. Meanwhile, each delivery is noted. If a hidden
 * object comes to light behind such a note, it is given up.
 *
 * The notes follow the lists of held ids in the cursor's file, and become
 * durable with the cursor. A note's place is its id modulo NOTES. It stays true
 * for ever, so it is never removed.
 *
 *      0  4  CRC32C of 4 to 15
 *      4  4  the hash of the key
 *      8  4  the id divided by NOTES
 *     12  4  the first bytes of the key's SHA-256; 0 if it could not be read
 */
#include "base/buf.h"
#include "base/decimal.h"
#include "base/log.h"
#include "base/wire.h"
#include "crypto/digest.h"
#include "crypto/prim.h"
#include "edge-agent/spool/spool_state.h"

#define NOTE 16U
#define NOTES 16384U
#define NOTES_END (SPOOL_LISTS_END + NOTES * NOTE)
#define SECTOR_BYTES 512U

/* Pieces, wholes and references do not replace each other by their keys. */
static bool is_plain(const struct index_entry *e)
{
    return e->lane == 0 && e->class_id != SPOOL_REFERENCE_CLASS;
}

/* Among thousands of keys, two may well have the same hash. This tells them
 * apart. Returns 0 if the key cannot be read. */
static uint32_t digest_of_key(struct spool *s, uint64_t id)
{
    uint8_t sum[PRIM_SHA256] = {0};
    struct buf text = {0};
    struct spool_object o;

    if (spool_get_checked(s, id, &o, &text, NULL) == 0) {
        prim_sha256(o.key, o.key_len, sum);
    }
    buf_free(&text);
    return load_u32(sum);
}

static bool may_have_key(struct spool *s, uint64_t id, uint32_t noted)
{
    uint32_t own = digest_of_key(s, id);

    return own == noted || own == 0 || noted == 0;
}

void spool_note_delivery(struct spool *s, const struct index_entry *e)
{
    uint64_t size, at = SPOOL_LISTS_END + e->id % NOTES * NOTE;
    uint8_t sector[SECTOR_BYTES], *note = sector + at % SECTOR_BYTES;
    int file = s->cursor_file;

    /* An older object that is held was passed on purpose, as a stranded one. */
    if (s->doubt.seen == NULL || file < 0 || !is_plain(e) ||
        spool_index_find(s->index, e->hash, e->id) != NULL) {
        return;
    }
    at -= at % SECTOR_BYTES;
    if (s->disk.size(s->disk.data, file, &size, NULL) != 0 ||
        size < SPOOL_LISTS_END ||
        (size < NOTES_END && spool_zero(s, file, size, NOTES_END, NULL) != 0) ||
        s->disk.read(s->disk.data, file, at, sector, sizeof sector, NULL) !=
            0) {
        return;
    }
    store_u32(note + 4, e->hash);
    store_u32(note + 8, (uint32_t)(e->id / NOTES));
    store_u32(note + 12, digest_of_key(s, e->id));
    store_u32(note, crc32c(0, note + 4, NOTE - 4));
    (void)s->disk.write(s->disk.data, file, at, sector, sizeof sector, NULL);
}

static void apply_note(struct spool *s, const uint8_t *note, uint64_t place)
{
    uint64_t id = (uint64_t)load_u32(note + 8) * NOTES + place;
    const struct index_entry *e;

    /* If its own object is held, the cursor is older than the note, and the
     * earlier objects of the key may have been delivered, too. */
    if (load_u32(note) != crc32c(0, note + 4, NOTE - 4) ||
        spool_index_get(s->index, id) != NULL) {
        return;
    }
    while ((e = spool_index_find(s->index, load_u32(note + 4), id)) != NULL) {
        id = e->id;
        if (is_plain(e) && may_have_key(s, id, load_u32(note + 12))) {
            log_line(LOG_ERROR,
                     "dropped an object that could not be read until a newer "
                     "one of its key was delivered",
                     "id", DECIMAL(id), NULL);
            spool_drop(s, id, SPOOL_DAMAGED);
        }
    }
}

void spool_drop_overtaken(struct spool *s)
{
    uint8_t block[SPOOL_BLOCK];
    uint64_t size = 0;
    int file;

    if (s->options.look_only || s->disk.open(s->disk.data, SPOOL_CURSOR_FILE,
                                             false, &file, NULL) != 0) {
        return;
    }
    (void)s->disk.size(s->disk.data, file, &size, NULL);
    for (uint64_t at = SPOOL_LISTS_END; size >= NOTES_END && at < NOTES_END;
         at += sizeof block) {
        (void)spool_disk_salvage(&s->disk, file, at, block, sizeof block);
        for (size_t i = 0; i < sizeof block; i += NOTE) {
            apply_note(s, block + i, (at + i - SPOOL_LISTS_END) / NOTE);
        }
    }
    s->disk.close(s->disk.data, file);
}
