/* test_apply_log.c: applies whole logs.
 *
 * Goal: the same log gives the same rows, however its entries are grouped, and
 * however often its beginning is applied again. No entry is passed over.
 * Method: random histories on databases in memory, compared by their dumps.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/mem.h"
#include "meta/apply/meta_apply.h"
#include "meta/command/command.h"
#include "meta/read/meta_internal.h"
#include "tests/lib/apply_base.h"
#include "tests/lib/commands.h"
#include "tests/lib/random_command.h"
#include "tests/lib/sweep.h"

#define ENTRIES 250

struct log {
    uint8_t *entries[ENTRIES];
    size_t lens[ENTRIES];
};

static void log_make(struct log *l, uint64_t seed)
{
    struct random_command r;

    random_command_init(&r, seed);
    for (int i = 0; i < ENTRIES; i++) {
        l->entries[i] = random_entry(&r, 1 + random_draw(&r, 8), &l->lens[i]);
    }
}

static void log_free(struct log *l)
{
    for (int i = 0; i < ENTRIES; i++) {
        free(l->entries[i]);
    }
}

/* Apply entries @from..@to, in transactions of @group. */
static void replay(struct base *b, const struct log *l, int from, int to,
                   int group)
{
    for (int i = from; i < to;) {
        assert_int_equal(meta_apply_begin(&b->apply, NULL), 0);
        for (int k = 0; k < group && i < to; k++, i++) {
            apply(b, (uint64_t)i + 1, l->entries[i], l->lens[i], NULL);
        }
        assert_int_equal(meta_apply_commit(&b->apply, NULL), 0);
    }
}

static void the_same_log_gives_the_same_rows(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 10; seed += sweep_step(3)) {
        struct log l;
        struct base one, other;
        struct buf a = {0}, c = {0};
        log_make(&l, seed);
        base_init(&one);
        base_init(&other);
        replay(&one, &l, 0, ENTRIES, 1);
        replay(&other, &l, 0, ENTRIES, 37);
        dump(&one, &a);
        dump(&other, &c);
        assert_true(a.len > 1000);
        assert_int_equal(a.len, c.len);
        assert_memory_equal(a.data, c.data, a.len);
        buf_free(&a);
        buf_free(&c);
        base_close(&one);
        base_close(&other);
        log_free(&l);
    }
}

static void random_histories_reach_every_kind_of_outcome(void **state)
{
    unsigned seen[64] = {0}, refusals[64] = {0};
    unsigned copies = 0, copied = 0; /* also counts completed uploads */

    (void)state;
    for (uint64_t seed = 1; seed <= 14; seed++) {
        struct random_command r;
        struct base b;
        random_command_init(&r, seed);
        base_init(&b);
        for (int i = 0; i < 4000; i++) {
            int status;
            r.index = b.next;
            random_command_next(&r, &b.command);
            copies += command_peek(b.command.data, 1) == COMMAND_OBJECT_COPY;
            status = go(&b);
            if (status != 0) {
                refusals[b.body]++;
            }
            copied += b.body != 0 && b.body < (b.next - 1) * 1024;
            assert_in_range(status, 0, 63);
            seen[status]++;
        }
        base_close(&b);
    }
/* No server returns in these histories; test_apply_cluster.c has KEY_TAKEN. */
#define X(name, value, text)                                           \
    if (refusals[value] == 0 && value != COMMAND_REFUSED_TOKENS_MAX && \
        value != COMMAND_REFUSED_SERVERS_MAX &&                        \
        value != COMMAND_REFUSED_DRIVES_MAX &&                         \
        value != COMMAND_REFUSED_KEY_TAKEN &&                          \
        value != COMMAND_REFUSED_ZONES_MAX) {                          \
        fail_msg("no %s", #name);                                      \
    }
    COMMAND_REFUSAL_TABLE(X)
#undef X
    assert_true(copies > 100);
    assert_true(copied > 100);
    assert_true(seen[0] > 1000);
    assert_true(seen[ERR_NO_BUCKET] > 0);
    assert_true(seen[ERR_NO_KEY] > 0);
    assert_true(seen[ERR_PRECONDITION] > 0);
    assert_true(seen[ERR_NO_UPLOAD] > 0);
    assert_true(seen[ERR_BAD_PART] > 0);
    assert_true(seen[ERR_PART_TOO_SMALL] > 0);
    assert_true(seen[ERR_BUCKET_EXISTS] > 0);
    assert_true(seen[ERR_BUCKET_NOT_EMPTY] > 0);
    assert_true(seen[ERR_BUSY] > 0);
    assert_true(seen[ERR_NO_VERSION] > 0);
    assert_true(seen[ERR_NO_LOCK] > 0);
    assert_true(seen[ERR_RETAINED] > 0);
    assert_true(seen[ERR_BUCKET_STATE] > 0);
    assert_int_equal(seen[ERR_CORRUPT], 0);
}

static void a_replay_from_any_earlier_point_changes_nothing(void **state)
{
    struct log l;
    struct base whole;
    struct buf want = {0}, have = {0};

    (void)state;
    log_make(&l, 77);
    base_init(&whole);
    replay(&whole, &l, 0, ENTRIES, 10);
    dump(&whole, &want);
    for (int crash = 0; crash <= ENTRIES; crash += 13 * sweep_step(3)) {
        struct base b;
        base_init(&b);
        replay(&b, &l, 0, crash, 5);
        /* A transaction that the crash takes with it. */
        assert_int_equal(meta_apply_begin(&b.apply, NULL), 0);
        for (int i = crash; i < ENTRIES && i < crash + 3; i++) {
            apply(&b, (uint64_t)i + 1, l.entries[i], l.lens[i], NULL);
        }
        assert_int_equal(meta_apply_rollback(&b.apply, NULL), 0);
        assert_int_equal(b.apply.state.applied, crash);
        /* The log is longer than what the database lacks. */
        replay(&b, &l, crash > 20 ? crash - 20 : 0, ENTRIES, 7);
        dump(&b, &have);
        assert_int_equal(have.len, want.len);
        assert_memory_equal(have.data, want.data, want.len);
        base_close(&b);
    }
    buf_free(&want);
    buf_free(&have);
    base_close(&whole);
    log_free(&l);
}

static void an_entry_that_is_no_batch_is_corrupt(void **state)
{
    struct base b;
    struct err err = {0};
    uint8_t junk[16] = {1, 2, 3};

    (void)state;
    base_init(&b);
    assert_int_equal(meta_apply_begin(&b.apply, NULL), 0);
    assert_int_equal(
        meta_apply_entry(&b.apply, 5, junk, sizeof junk, NULL, &err),
        ERR_CORRUPT);
    assert_non_null(strstr(err.text, "entry 5"));
    assert_int_equal(meta_apply_rollback(&b.apply, NULL), 0);
    meta_apply_empty(&b.apply, 6);
    assert_int_equal(b.apply.state.applied, 6);
    meta_apply_empty(&b.apply, 2);
    assert_int_equal(b.apply.state.applied, 6);
    base_close(&b);
}

/* Passed over, it would make of this copy another catalogue than the others. */
static void a_command_of_a_newer_version_is_not_passed_over(void **state)
{
    struct base b;
    struct err err = {0};
    uint8_t newer[] = {250, 1, 7}, entry[64];
    size_t len = command_batch_size(1, sizeof newer);

    (void)state;
    base_init(&b);
    memset(entry, 0, sizeof entry);
    command_batch_put(command_batch_head(entry, 1), newer, sizeof newer);
    assert_int_equal(meta_apply_begin(&b.apply, NULL), 0);
    assert_int_equal(meta_apply_entry(&b.apply, 5, entry, len, NULL, &err),
                     ERR_VERSION);
    assert_non_null(strstr(err.text, "this version does not know"));
    assert_int_equal(meta_apply_rollback(&b.apply, NULL), 0);
    assert_int_equal(b.apply.state.applied, 0);
    base_close(&b);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_same_log_gives_the_same_rows),
        cmocka_unit_test(random_histories_reach_every_kind_of_outcome),
        cmocka_unit_test(a_replay_from_any_earlier_point_changes_nothing),
        cmocka_unit_test(an_entry_that_is_no_batch_is_corrupt),
        cmocka_unit_test(a_command_of_a_newer_version_is_not_passed_over),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
