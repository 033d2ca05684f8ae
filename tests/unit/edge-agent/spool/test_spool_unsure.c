/* Goal: a start that has lost the cursor sends no object that a newer version
 * may have overtaken, and keeps back no other. No note costs an object that
 * replaces nothing.
 *
 * Method: the disk in memory, with objects whose keys have one letter.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/log.h"
#include "edge-agent/spool/spool_refused.h"
#include "edge-agent/spool/spool_trim.h"
#include "tests/lib/spool_world.h"

static struct world w;

static bool has_meta(const struct spool_object *o)
{
    return o->meta_len > 0;
}

static void begin(bool stores_repeats)
{
    world_init(&w, 1);
    w.options.stores_repeats = stores_repeats;
    w.options.replaces_nothing = has_meta;
    world_open(&w);
}

static void reopen(void)
{
    spool_close(w.spool);
    world_open(&w);
}

/* Stores an object for each letter. That of a capital replaces nothing. */
static void store(const char *letters)
{
    for (const char *c = letters; *c != '\0'; c++) {
        const char key = (char)(*c | 0x20);
        const struct spool_object o = {.kind = SPOOL_OBJECT,
                                       .key = &key,
                                       .key_len = 1,
                                       .meta = (const uint8_t *)c,
                                       .meta_len = key != *c};
        uint64_t id;
        uint8_t *p;

        assert_int_equal(spool_begin(w.spool, 1, o.meta_len, 0, 0, &p, nullptr),
                         0);
        spool_end(w.spool, &o, &id);
    }
    assert_int_equal(spool_end_segment(w.spool, nullptr), 0);
}

static bool deliver_one(uint64_t id)
{
    if (!spool_note_sending(w.spool, &id, 1, true)) {
        return false;
    }
    spool_drop(w.spool, id, SPOOL_DELIVERED);
    return true;
}

static void lose_cursor_from(size_t at)
{
    memset(w.sim->files[FILES - 1].now + at, 0, FILE_SIZE - at);
    reopen();
}

/* @states has a letter for each id from 1: sendable, unsure, or '-' for gone.
 */
static void expect(const char *states)
{
    char found[16] = {};

    for (size_t i = 0; states[i] != '\0'; i++) {
        const struct index_entry *e =
            spool_index_get(spool_held(w.spool), i + 1);

        found[i] = e == nullptr ? '-' : e->stranded ? 'u' : 's';
    }
    assert_string_equal(found, states);
}

static void a_cluster_gets_all_again_if_nothing_was_given_up(void **)
{
    begin(false);
    store("aab");
    assert_true(note_file(&w, "a", true));
    lose_cursor_from(0);
    expect("sss");
    world_close(&w);
}

static void a_dropped_object_does_not_follow_a_newer_one(void **)
{
    for (size_t at = 0; at <= 2 * SPOOL_BLOCK; at += 2 * SPOOL_BLOCK) {
        begin(false);
        store("baa");
        spool_drop(w.spool, 2, SPOOL_SHED);
        assert_true(deliver_one(3));
        assert_int_equal(spool_save(w.spool, nullptr), 0);
        lose_cursor_from(at);
        expect("sus");
        world_close(&w);
    }
}

static void a_repeated_version_does_not_depend_on_the_next(void **)
{
    begin(true);
    store("aabCCa");
    lose_cursor_from(0);
    expect("uussss");
    spool_drop(w.spool, 6, SPOOL_SHED);
    assert_int_equal(spool_save(w.spool, nullptr), 0);
    reopen();
    expect("uusss-");
    assert_true(spool_needs_notes(w.spool));
    spool_drop(w.spool, 1, SPOOL_SHED);
    spool_drop(w.spool, 2, SPOOL_SHED);
    assert_int_equal(spool_save(w.spool, nullptr), 0);
    assert_false(spool_needs_notes(w.spool));
    world_close(&w);
}

static void on_a_read_only_disk_only_the_next_version_waits(void **)
{
    begin(true);
    store("aab");
    w.sim->read_only = true;
    assert_true(deliver_one(1) && !deliver_one(2) && deliver_one(3));
    w.sim->read_only = false;
    assert_true(deliver_one(2));
    world_close(&w);
}

static void a_file_that_bypasses_the_spool_is_not_forgotten(void **)
{
    begin(true);
    store("a");
    assert_true(deliver_one(1) && note_file(&w, "a", true));
    lose_cursor_from(0);
    expect("u");
    world_close(&w);
}

static void a_trimmed_version_is_not_forgotten(void **)
{
    begin(true);
    assert_int_equal(spool_trim(w.spool, 0, nullptr), 0);
    for (const char *key = "abcda"; *key != '\0'; key++) {
        store((char[]){*key, '\0'});
    }
    for (uint64_t id = 1; id <= 5; id++) {
        assert_true(deliver_one(id));
    }
    for (uint64_t day = 1; day <= 2; day++) {
        assert_int_equal(spool_trim(w.spool, day * SPOOL_TRIM_MS, nullptr), 0);
    }
    lose_cursor_from(0);
    expect("uuuu-");
    assert_int_equal(spool_coming_id(w.spool), 6);
    world_close(&w);
}

static void a_note_gives_up_only_what_was_replaced(void **)
{
    begin(false);
    store("aBcD");
    store("aBCd");
    w.sim->files[0].now[20] ^= 1;
    reopen();
    for (uint64_t id = 5; id <= 8; id++) {
        assert_true(deliver_one(id));
    }
    w.sim->files[0].now[20] ^= 1;
    assert_true(spool_read_again(w.spool));
    expect("-sus");
    assert_int_equal(spool_save(w.spool, nullptr), 0);
    reopen();
    expect("-sus");
    world_close(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_cluster_gets_all_again_if_nothing_was_given_up),
        cmocka_unit_test(a_dropped_object_does_not_follow_a_newer_one),
        cmocka_unit_test(a_repeated_version_does_not_depend_on_the_next),
        cmocka_unit_test(on_a_read_only_disk_only_the_next_version_waits),
        cmocka_unit_test(a_file_that_bypasses_the_spool_is_not_forgotten),
        cmocka_unit_test(a_trimmed_version_is_not_forgotten),
        cmocka_unit_test(a_note_gives_up_only_what_was_replaced),
    };

    log_set_level(LOG_ERROR);
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
