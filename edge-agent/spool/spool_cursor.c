/* spool_cursor.c: saves which objects are done, and the counters.
 *
 * Slot N is at N * 4096; the valid one of the higher generation counts.
 *
 *      0  4  "GWSC"
 *      4  4  CRC32C of 8 to 95
 *      8  1  version, 1
 *      9  1  1 if the slot is valid only with its bytes from 232 on
 *     10  1  how often flawed segments have failed (spool_doubt.h)
 *     11  1  1 if the newest segment was among them
 *     12  2  a mark that tells those segments from others
 *     14  1  how often the object at 104 was misread
 *     15  1  1 if the slot is valid only with its bytes from 3944 on, plus 2
 *            if it needs its list of held ids (spool_refused.h)
 *     16  8  generation
 *     24  8  done: no id up to this is held
 *     32  8  the next id
 *     40     u64 each, since the spool was made: objects and bytes accepted,
 *            objects delivered, objects and bytes shed, objects damaged, bytes
 *            written to the disk
 *     96  4  "GWSX", or zeros from here on
 *    100  4  CRC32C, begun with the CRC at 4, of 104 to 231
 *    104  8  the id of a misread object, or 0
 *    112     u64 each: objects held or missing; the sequence of the newest
 * segment, or 0; the next id when a cursor was last found damaged; objects
 *            rejected; objects sealed without redaction; done for each of the
 *            ten classes
 *    232  8  CRC32C, begun with the CRC at 4, of 240 to 3943; 0 if byte 9 is
 *    240     u64 for each of the lanes 1 to 127: the id of its last whole
 *   1256     the marks of the last 448 MQTT messages, oldest first: u32, u16
 *            identifier
 *   3944  8  CRC32C, begun with the generation's low half, of 3952 to 3975
 *   3952     u64 each: the highest sequence that a segment may have; the id
 *            after the last that was ever hidden; the id after the last unsure
 *            one (spool_overtaken.c)
 *
 * A start counts as damaged the objects that are missing from the number held,
 * and the gaps in the ids after the next id. The cursor is also written with
 * the first round of each segment. So a start notices that the newest segment
 * is gone or cut short, and counts at least one object for it.
 */
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/number.h"
#include "edge-agent/spool/spool_reference.h"
#include "edge-agent/spool/spool_state.h"

#define SLOT_FAILURES_MAX 2 /* in a row; then the other slot serves alone */

/* Objects that wait for their commit are not in the index yet. The cursor must
 * leave out their ids, too, or a start could not count them if they are lost.
 */
static uint64_t durable_end(const struct spool *s)
{
    return s->pending_count > 0 ? s->pending[0].id : s->next_id;
}

/* All below the oldest that is held or @hidden, durable or not, is done. */
static uint64_t done_before(const struct spool *s,
                            const struct index_entry *oldest, uint64_t hidden)
{
    return smaller_u64(oldest != NULL ? oldest->id : durable_end(s), hidden) -
           1;
}

/* Passes over a slot that seems to be in a bad block. If a write to the other
 * one is then torn, a start finds a damaged cursor, and repeats deliveries. */
static uint64_t next_generation(const struct spool *s)
{
    uint64_t next = s->cursor.generation + 1;
    unsigned own = s->cursor_failures[next & 1];

    return next +
           (own >= SLOT_FAILURES_MAX && own > s->cursor_failures[~next & 1]);
}

bool spool_moved(const struct spool *s)
{
    return s->cursor_moved;
}

/* Opens the cursor for writing; makes both slots if they are not there. */
static int open_cursor(struct spool *s, struct err *err)
{
    uint64_t size;
    int file;
    int code = s->disk.open(s->disk.data, SPOOL_CURSOR_FILE, true, &file, err);

    if (code != 0) {
        return code;
    }
    code = s->disk.size(s->disk.data, file, &size, err);
    if (code == 0 && size < 2 * SPOOL_BLOCK) {
        code = spool_zero(s, file, size, 2 * SPOOL_BLOCK, err);
    } else if (code ==
               0) { /* an earlier process may have left names unsynced */
        code = s->disk.sync_dir(s->disk.data, err);
    }
    if (code != 0) {
        s->disk.close(s->disk.data, file);
        return code;
    }
    s->cursor_file = file;
    return 0;
}

static int save_slot(struct spool *s, struct err *err)
{
    uint8_t block[SPOOL_BLOCK] = {0};
    struct spool_cursor c;
    uint64_t hidden;
    uint8_t *failures;
    int code;

    code = s->cursor_file < 0 ? open_cursor(s, err) : 0;
    c = s->cursor;
    c.generation = next_generation(s);
    hidden = spool_hidden_after(s, 0);
    c.done = done_before(s, spool_index_after(s->index, 0), hidden);
    c.next_id = durable_end(s);
    c.held = spool_record_count(s) - s->replaced + s->doubt.missing;
    for (uint8_t i = 0; i < SPOOL_CLASSES; i++) {
        c.class_done[i] = done_before(s, spool_index_oldest(s->index, i),
                                      larger_u64(hidden, c.class_done[i] + 1));
    }
    if (code == 0) {
        code = spool_list_save(s, &c, err);
    }
    c.flash_bytes = s->cursor.flash_bytes + SPOOL_BLOCK;
    spool_cursor_write(&c, block);
    if (code == 0) {
        code = s->disk.write(s->disk.data, s->cursor_file,
                             (c.generation & 1) * SPOOL_BLOCK, block,
                             sizeof block, err);
    }
    if (code == 0) {
        code = s->disk.sync(s->disk.data, s->cursor_file, err);
    }
    s->unwritable = code != 0;
    failures = &s->cursor_failures[c.generation & 1];
    *failures = code == ERR_IO ? (uint8_t)(*failures + 1) : 0;
    if (code != 0) {
        s->cursor_moved = true;
        return err_wrap(err, code, "cursor");
    }
    s->cursor = c;
    s->cursor_moved = s->counted = s->gave_up = s->lost_some = false;
    return 0;
}

int spool_save(struct spool *s, struct err *err)
{
    /* The older slot must bring back no object that the store would take. */
    bool twice = s->options.stores_repeats || s->unsaved.given_up != 0;
    int code;

    if (!s->cursor_moved && !s->counted && s->unsaved.given_up == 0) {
        return 0;
    }
    if (s->options.saving != NULL) {
        s->options.saving(s->options.arg);
    }
    code = save_slot(s, err);
    if (code == 0 && twice && !s->slots_agree) {
        code = save_slot(s, err);
        s->slots_agree = code == 0;
    }
    if (code != 0) {
        return code;
    }
    if (spool_witness_create(s) ? !s->list_short : s->unsaved.given_up == 0) {
        s->unsaved = (struct spool_unsaved){0};
    }
    spool_notes_remove(s);
    return 0;
}

void spool_save_counts(struct spool *s)
{
    if (s->counted) {
        (void)spool_save(s, nullptr); /* the next save tries again */
    }
}

void spool_save_last(struct spool *s)
{
    s->cursor_moved |= s->cursor.next_id != durable_end(s);
    (void)spool_save(s, NULL);
}

int spool_take_id(struct spool *s, uint64_t *id, struct err *err)
{
    return spool_take_ids(s, 1, id, err);
}

int spool_take_ids(struct spool *s, size_t count, uint64_t *first,
                   struct err *err)
{
    int code;

    /* The cursor counts no id beyond a pending object. A commit that fails
     * tells its own waiters. */
    (void)spool_commit(s, NULL);
    CHECK(s->pending_count == 0);
    s->next_id += count;
    s->cursor_moved = true;
    code = spool_save(s, err);
    if (code == 0) {
        *first = s->next_id - count;
    }
    return code;
}

int spool_save_shed(struct spool *s, struct err *err)
{
    int code = s->gave_up || s->lost_some ? spool_save(s, err) : 0;

    return err_is_no_room(code) || !s->gave_up ? 0 : code;
}

void spool_count_rejected(struct spool *s)
{
    s->cursor.rejected_objects++;
    s->counted = true;
}

void spool_count_unredacted(struct spool *s)
{
    s->cursor.unredacted_objects++;
    s->counted = true;
}

void spool_add_mark(struct spool *s, uint64_t mark)
{
    size_t kept = sizeof s->cursor.marks - SPOOL_MARK;

    memmove(s->cursor.marks, s->cursor.marks + SPOOL_MARK, kept);
    memcpy(s->cursor.marks + kept, &mark, SPOOL_MARK); /* little-endian */
}

uint64_t spool_mark(const struct spool *s, size_t number)
{
    uint64_t mark = 0;

    memcpy(&mark, s->cursor.marks + number * SPOOL_MARK, SPOOL_MARK);
    return mark;
}
