/* test_drive_note.c: a drive's note outlives a power cut.
 *
 * Goal: what is read is the last synced note or a later one, and never a
 * mixture. Method: a disk in memory that loses unsynced sectors, with many
 * seeds.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/buf.h"
#include "node/drive_note.h"
#include "tests/lib/fake_disk.h"

#define DIR "/drive"
#define NOTE_BYTES 3000 /* several sectors */

static int write_note(struct fake_disk *d, struct drive_note *n, uint8_t value,
                      bool sync)
{
    struct buf bytes = {0};
    int rc;

    for (int i = 0; i < NOTE_BYTES; i++) {
        buf_append(&bytes, &value, 1);
    }
    rc = drive_note_write(fake_disk_ops(d), DIR, n, &bytes, sync, NULL);
    buf_free(&bytes);
    return rc;
}

/* Returns 0 if there is none. */
static uint8_t read_note(struct fake_disk *d, struct drive_note *n)
{
    struct buf bytes = {0};
    uint8_t value;

    assert_int_equal(drive_note_read(fake_disk_ops(d), DIR, n, &bytes, NULL),
                     0);
    assert_true(bytes.len == 0 || bytes.len == NOTE_BYTES);
    value = bytes.len > 0 ? bytes.data[0] : 0;
    for (size_t i = 0; i < bytes.len; i++) {
        assert_int_equal(bytes.data[i], value);
    }
    buf_free(&bytes);
    return value;
}

static struct fake_disk *new_disk(uint64_t seed, struct drive_note *n)
{
    struct fake_disk *d = fake_disk_new(seed);
    const struct drive_ops *ops = fake_disk_ops(d);

    assert_int_equal(ops->make_dir(ops->data, DIR, NULL), 0);
    assert_int_equal(read_note(d, n), 0);
    return d;
}

static void a_power_cut_leaves_the_synced_note_or_a_later_one(void **state)
{
    (void)state;
    for (long cut = 1; cut < 60; cut++) {
        struct drive_note n;
        struct fake_disk *d = new_disk((uint64_t)cut, &n);
        uint8_t value = 1, synced = 0;
        fake_disk_cut_at(d, fake_disk_calls(d) + cut);
        for (; value < 100 && write_note(d, &n, value, value % 3 == 1) == 0;
             value++) {
            synced = value % 3 == 1 ? value : synced;
        }
        fake_disk_power_on(d);
        assert_in_range(read_note(d, &n), synced, value);
        assert_int_equal(write_note(d, &n, 200, false), 0);
        assert_int_equal(read_note(d, &n), 200);
        fake_disk_free(d);
    }
}

static void the_bytes_stay_and_a_damaged_slot_does_not_count(void **state)
{
    struct drive_note n;
    struct fake_disk *d = new_disk(1, &n);
    uint64_t len;
    uint8_t *file;

    (void)state;
    assert_int_equal(write_note(d, &n, 1, true), 0);
    assert_int_equal(write_note(d, &n, 2, true), 0);
    file = fake_disk_bytes(d, DRIVE_NOTE_NAME, &len);
    assert_int_equal(len, DRIVE_NOTE_SLOT + 24 + NOTE_BYTES);
    assert_memory_equal(file, "GWNH\1\0\0\0\1\0\0\0\0\0\0\0\xb8\x0b\0\0\1", 21);
    free(file);
    assert_true(fake_disk_flip(d, DRIVE_NOTE_NAME, DRIVE_NOTE_SLOT + 100));
    assert_int_equal(read_note(d, &n), 1);
    assert_true(fake_disk_flip(d, DRIVE_NOTE_NAME, 100));
    assert_int_equal(read_note(d, &n), 0);
    fake_disk_free(d);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_power_cut_leaves_the_synced_note_or_a_later_one),
        cmocka_unit_test(the_bytes_stay_and_a_damaged_slot_does_not_count),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
