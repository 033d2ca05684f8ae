/* test_keep_state.c: sets of periods, and the messages about kept recordings.
 *
 * Goal: an answer never calls more delivered, or less pending, than is so; what
 * is written is read again; bad input is named.
 * Method: random periods against a table of moments; examples.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "fleet/keep_state.h"

#define MOMENTS 1000
#define LENGTH_MAX 12

static unsigned draw(uint64_t *seed, unsigned below)
{
    *seed = *seed * 6364136223846793005ULL + 1;
    return (unsigned)(*seed >> 33) % below;
}

static bool has(const struct periods *s, uint64_t moment)
{
    for (size_t i = 0; i < s->count; i++) {
        if (s->at[i].from_ms <= moment && moment < s->at[i].to_ms) {
            return true;
        }
    }
    return false;
}

static void fill(struct periods *s, bool *truth, unsigned count,
                 enum periods_rounding how, uint64_t *seed)
{
    for (unsigned i = 0; i < count; i++) {
        unsigned from = draw(seed, MOMENTS - LENGTH_MAX);
        unsigned length = draw(seed, LENGTH_MAX);

        periods_add(s, (struct period){from, from + length, 0}, how);
        memset(truth + from, true, length);
    }
    assert_true(s->count <= PERIODS_MAX);
    for (size_t i = 1; i < s->count; i++) {
        assert_true(s->at[i - 1].to_ms < s->at[i].from_ms);
    }
}

static void a_partition_denies_no_clip_and_marks_what_it_adds(void **state)
{
    uint64_t seed = 1;

    (void)state;
    for (unsigned count = 0; count < 150; count++) {
        struct keep_progress p = {.since_ms = 50, .until_ms = 950};
        bool delivered[MOMENTS] = {0}, pending[MOMENTS] = {0};
        struct periods exact = {0};
        uint64_t same_seed = seed;

        fill(&exact, delivered, count, PERIODS_INWARD, &same_seed);
        fill(&p.delivered, delivered, count, PERIODS_OUTWARD, &seed);
        fill(&p.pending, pending, count % 50, PERIODS_OUTWARD, &seed);
        keep_progress_partition(&p, &exact);
        for (uint64_t t = 0; t < MOMENTS; t++) {
            bool asked = t >= p.since_ms && t < p.until_ms;
            bool arrived = asked && delivered[t] && !pending[t];

            assert_int_equal(
                has(&p.delivered, t) + has(&p.pending, t) + has(&p.missing, t),
                asked);
            assert_false(delivered[t] && has(&p.missing, t));
            assert_true(has(&p.delivered, t) <=
                        (arrived || has(&p.estimated, t)));
            assert_true(count > 8 || !has(&p.estimated, t));
            assert_true(has(&p.pending, t) >= (asked && pending[t]));
            assert_true(count > 8 || has(&p.delivered, t) == arrived);
        }
    }
}

static void rounding_outward_loses_no_bytes(void **state)
{
    struct periods s = {0};

    (void)state;
    for (uint64_t i = 0; i < 100; i++) {
        periods_add(&s, (struct period){10 * i, 10 * i + 5, 7},
                    PERIODS_OUTWARD);
    }
    periods_reduce(&s, 1, PERIODS_OUTWARD);
    assert_memory_equal(&s.at[0], (&(struct period){0, 995, 700}),
                        sizeof s.at[0]);
}

static void orders_are_read_only_by_their_device(void **state)
{
    const struct keep_orders sent = {
        7, 3, 1, {{UINT64_MAX, 1, 2, "a\"/", true, false, true, true}}};
    struct keep_orders got = {0};
    struct buf text = {0};
    struct json_writer w = json_write_start(&text);
    struct json_tree *tree;

    (void)state;
    keep_orders_write(&w, "car", &sent);
    json_write_finish(&w);
    tree = json_tree_of((const char *)text.data);
    assert_int_equal(keep_orders_read(json_tree_root(tree), "car", &got, NULL),
                     0);
    assert_true(got.number == 7 && got.count == 1);
    assert_true(got.requests[0].id == UINT64_MAX && got.requests[0].cancelled);
    assert_string_equal(got.requests[0].prefix, "a\"/");
    assert_int_equal(keep_orders_read(json_tree_root(tree), "van", &got, NULL),
                     ERR_DENIED);
    assert_int_equal(got.count, 0);
    json_tree_free(tree);
    buf_free(&text);
}

static void a_device_s_text_becomes_printable(void **state)
{
    struct json_tree *tree = json_tree_of(
        "{\"id\":\"000000000000000a\",\"pending_bytes\":9000000000000000000,"
        "\"reason\":\"\\u001b[2J\\n\xc3\xa9\xc3\"}");
    struct keep_progress p = {0};

    (void)state;
    assert_int_equal(keep_progress_read(json_tree_root(tree), &p, NULL), 0);
    assert_string_equal(p.reason, "?[2J?\xc3\xa9?");
    assert_true(p.pending_bytes == KEEP_COUNT_MAX);
    json_tree_free(tree);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_partition_denies_no_clip_and_marks_what_it_adds),
        cmocka_unit_test(rounding_outward_loses_no_bytes),
        cmocka_unit_test(orders_are_read_only_by_their_device),
        cmocka_unit_test(a_device_s_text_becomes_printable),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
