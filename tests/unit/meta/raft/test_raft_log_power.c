/* test_raft_log_power.c: a Raft log whose power is cut, or whose disk fails.
 *
 * Goal: what was acknowledged is there after any power cut, in order and byte
 * for byte; what was cut off never comes back. Method: a model of what was
 * acknowledged beside the log. Power cuts at every call of random histories,
 * over files that forget unsynced sectors.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "tests/lib/power_files.h"
#include "tests/lib/raft_log_model.h"
#include "tests/lib/temp_dir.h"

static void a_failing_call_is_an_error_and_loses_nothing(void **state)
{
    (void)state;
    for (long n = 0;; n++) {
        char *dir = temp_dir_new();
        struct power_files *p = power_files_new((uint64_t)n);
        struct model *m = model_new();
        struct raft_log *l = NULL;
        struct seen s;
        struct err err = {0};
        bool failed = false;
        int rc;

        power_files_fail_at(p, n);
        rc = open_log(dir, power_files_ops(p), m, 0, &s, &l, &err);
        for (unsigned i = 0; i < 20 && rc == 0; i++) {
            rc = append(l, m, 1, 4000, i, &err);
        }
        failed = rc != 0;
        if (failed) {
            assert_int_equal(rc, ERR_IO);
            assert_true(strlen(err.text) > 0);
        }
        raft_log_close(l);
        /* What was acknowledged is there; one more may be. */
        rc = open_log(dir, NULL, m, 0, &s, &l, &err);
        assert_int_equal(rc, 0);
        assert_true(s.last >= m->last && s.last <= m->last + 1);
        raft_log_close(l);
        power_files_free(p);
        free(m);
        temp_dir_free(dir);
        if (!failed) {
            assert_true(n > 20);
            break;
        }
    }
}

/* One step of a random history; the model knows what was acknowledged. */
static int random_step(struct raft_log *l, struct model *m, uint64_t r)
{
    uint64_t index;
    int rc;

    switch (r % 16) {
        case 0:
            if (m->last == m->after) {
                return 0;
            }
            index = m->after + 1 + r / 16 % (m->last - m->after);
            m->first = index; /* may be gone from here on, whatever comes */
            rc = raft_log_truncate(l, index, NULL);
            if (rc == 0) {
                m->last = index - 1;
                m->first = UINT64_MAX;
            }
            return rc;
        case 1:
            /* A snapshot stands already when its entries are cut. */
            m->after += (m->last - m->after) / 2;
            return raft_log_cut(l, m->after, NULL);
        case 2:
            return raft_log_prepare(l, NULL);
        case 3:
            return raft_log_forget(l, NULL);
        default:
            return append(l, m, 1 + r / 16 % 3, r / 64 % 12000, r, NULL);
    }
}

static void check_after_cut(const char *dir, struct model *m, uint64_t seed,
                            long n)
{
    struct raft_log *l;
    struct seen s;
    struct err err = {0};
    uint64_t must = m->last < m->first ? m->last : m->first - 1;
    int rc = open_log(dir, NULL, m, m->after, &s, &l, &err);

    if (rc != 0) {
        fail_msg("seed %llu call %ld: %s", (unsigned long long)seed, n,
                 err.text);
    }
    if (s.last < must || s.last > m->last + 3) {
        fail_msg("seed %llu call %ld: %llu of %llu", (unsigned long long)seed,
                 n, (unsigned long long)s.last, (unsigned long long)must);
    }
    m->last = s.last;
    m->first = UINT64_MAX;
    raft_log_close(l);
}

/* A history of up to @steps steps with the power cut in call @n; false when
 * it ended before. Then a second life without cuts on what is left. */
static bool cut_once(uint64_t seed, long n, unsigned steps)
{
    char *dir = temp_dir_new();
    struct power_files *p = power_files_new(seed * 1000 + (uint64_t)n);
    struct model *m = model_new();
    struct raft_log *l;
    struct seen s;
    uint64_t r = mix(seed + 1);
    bool cut;
    int rc;

    m->first = UINT64_MAX;
    power_files_cut_at(p, n);
    rc = open_log(dir, power_files_ops(p), m, 0, &s, &l, NULL);
    if (rc == 0) {
        for (unsigned i = 0; i < steps && rc == 0; i++) {
            rc = random_step(l, m, r = mix(r));
        }
        raft_log_close(l);
    }
    cut = power_files_is_cut(p);
    power_files_power_on(p);
    power_files_free(p);
    check_after_cut(dir, m, seed, n);
    l = must_open(dir, m);
    for (unsigned i = 0; i < 5; i++) {
        assert_int_equal(random_step(l, m, r = mix(r)), 0);
    }
    raft_log_close(l);
    raft_log_close(must_open(dir, m));
    free(m);
    temp_dir_free(dir);
    return cut;
}

static void a_power_cut_in_any_call_loses_nothing_acknowledged(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < 6; seed++) {
        for (long n = 0; cut_once(seed, n, 14); n++) {
        }
    }
}

static void cuts_one_after_the_other_lose_nothing(void **state)
{
    (void)state;
    for (uint64_t seed = 100; seed < 130; seed++) {
        char *dir = temp_dir_new();
        struct power_files *p = power_files_new(seed);
        struct model *m = model_new();
        uint64_t r = mix(seed);

        m->first = UINT64_MAX;
        for (unsigned life = 0; life < 8; life++) {
            struct raft_log *l;
            struct seen s;
            int rc;
            power_files_cut_at(p, (long)((r = mix(r)) % 40));
            rc = open_log(dir, power_files_ops(p), m, m->after, &s, &l, NULL);
            if (rc == 0) {
                while (rc == 0) {
                    rc = random_step(l, m, r = mix(r));
                }
                raft_log_close(l);
            }
            power_files_power_on(p);
            check_after_cut(dir, m, seed, (long)life);
        }
        power_files_free(p);
        free(m);
        temp_dir_free(dir);
    }
}

/* A process that is killed between write and sync leaves a record that the
 * next one finds; from then on it counts, so it must be made durable. */
static void what_opening_found_stays_found(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < 20; seed++) {
        char *dir = temp_dir_new();
        struct power_files *p = power_files_new(seed);
        struct model *m = model_new();
        struct raft_log *l;
        struct seen s;

        assert_int_equal(open_log(dir, power_files_ops(p), m, 0, &s, &l, NULL),
                         0);
        assert_int_equal(append(l, m, 1, 3000, 1, NULL), 0);
        power_files_fail_at(p, 1); /* the sync */
        assert_int_equal(append(l, m, 1, 3000, 2, NULL), ERR_IO);
        raft_log_close(l);
        assert_int_equal(open_log(dir, power_files_ops(p), m, 0, &s, &l, NULL),
                         0);
        assert_int_equal(s.last, 2);
        raft_log_close(l);
        power_files_power_on(p);
        power_files_free(p);
        m->last = 2;
        raft_log_close(must_open(dir, m));
        free(m);
        temp_dir_free(dir);
    }
}

static void a_cut_while_voting_keeps_the_old_vote_or_the_new(void **state)
{
    (void)state;
    for (long n = 0; n < 40; n++) {
        char *dir = temp_dir_new();
        struct power_files *p = power_files_new((uint64_t)n);
        struct model *m = model_new();
        struct raft_log *l;
        struct seen s;
        struct raft_vote v = {0};
        uint64_t stored = 0;

        assert_int_equal(open_log(dir, power_files_ops(p), m, 0, &s, &l, NULL),
                         0);
        power_files_cut_at(p, n);
        for (uint64_t term = 1; term < 10; term++) {
            v = (struct raft_vote){.term = term, .vote = 1};
            if (raft_vote_store(l, &v, NULL) != 0) {
                break;
            }
            stored = term;
        }
        raft_log_close(l);
        power_files_power_on(p);
        power_files_free(p);
        l = must_open(dir, m);
        assert_int_equal(raft_vote_load(l, &v, NULL), 0);
        assert_true(v.term == stored || v.term == stored + 1);
        raft_log_close(l);
        free(m);
        temp_dir_free(dir);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_failing_call_is_an_error_and_loses_nothing),
        cmocka_unit_test(a_power_cut_in_any_call_loses_nothing_acknowledged),
        cmocka_unit_test(cuts_one_after_the_other_lose_nothing),
        cmocka_unit_test(what_opening_found_stays_found),
        cmocka_unit_test(a_cut_while_voting_keeps_the_old_vote_or_the_new),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
