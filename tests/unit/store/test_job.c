/* test_job.c: threads that do background jobs.
 *
 * Goal: a round runs when it is due, woken, requested or led here, never when
 * the job is paused or another server leads, and a stop ends whatever a round
 * waits for. Method: a job whose round counts, and tells each count by a latch.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/clock.h"
#include "base/threads/latch.h"
#include "store/jobs/job.h"
#include "store/jobs/job_steps.h"

#define LONG_MS 60000 /* reached only when the test fails */

struct work {
    struct latch rounds;
    atomic_bool leads;
    atomic_bool rests; /* each round does, for LONG_MS */
    bool is_held;      /* each round is, until it is released */
    struct latch releases;
    _Atomic uint64_t due_rounds; /* that found due what was planned for never */
    uint64_t begun;
    uint64_t pause_ms;
    struct job *job;
};

static void *open_work(void *store, struct job *job)
{
    struct work *w = store;

    w->job = job;
    return w;
}

static void close_work(void *state)
{
    struct work *w = state;

    latch_close(&w->rounds);
}

static uint64_t round_of(void *state)
{
    struct work *w = state;

    job_begin(w->job, 4, "counting");
    job_did(w->job, 1);
    w->due_rounds += job_is_due(w->job, UINT64_MAX);
    latch_signal(&w->rounds);
    if (w->is_held) {
        latch_wait(&w->releases, ++w->begun, LONG_MS);
    }
    if (atomic_load(&w->rests)) {
        job_rest(w->job, LONG_MS);
    }
    return w->pause_ms;
}

static bool leads(void *arg)
{
    struct work *w = arg;

    return atomic_load(&w->leads);
}

static const struct job_kind every = {
    JOB_NAME("every"), .purpose = "counts", .place = JOB_EVERY_SERVER,
    .open = open_work, .round = round_of,   .close = close_work};
static const struct job_kind of_leader = {
    JOB_NAME("leader"), .purpose = "counts", .place = JOB_LEADER,
    .open = open_work,  .round = round_of,   .close = close_work};

static struct job *start(const struct job_kind *kind, struct work *w,
                         uint64_t pause_ms)
{
    latch_init(&w->rounds);
    w->pause_ms = pause_ms;
    return job_start(kind, w, leads);
}

static void rounds_follow_each_other(void **state)
{
    struct work w = {.pause_ms = 0};
    struct job *job = start(&every, &w, 1);

    (void)state;
    assert_true(latch_wait(&w.rounds, 5, LONG_MS));
    job_stop(job);
}

static void a_wake_begins_the_next_round(void **state)
{
    struct work w = {.pause_ms = 0};
    struct job *job = start(&every, &w, LONG_MS);

    (void)state;
    for (uint64_t i = 1; i <= 3; i++) {
        assert_true(latch_wait(&w.rounds, i, LONG_MS / 2));
        job_wake(job);
    }
    assert_true(latch_wait(&w.rounds, 4, LONG_MS / 2));
    job_stop(job);
}

static void a_stop_ends_what_a_round_waits_for(void **state)
{
    struct work w = {.rests = true};
    struct job *job = start(&every, &w, LONG_MS);
    uint64_t began = clock_mono_ms();

    (void)state;
    assert_true(latch_wait(&w.rounds, 1, LONG_MS));
    job_stop(job);
    assert_true(clock_mono_ms() - began < LONG_MS / 2);
}

static void only_the_leader_runs_the_leaders_jobs(void **state)
{
    struct work w = {.pause_ms = 0};
    struct job *job = start(&of_leader, &w, 1);
    struct job_progress p;

    (void)state;
    assert_false(latch_wait(&w.rounds, 1, 50));
    job_look(job, &p);
    assert_int_equal(p.state, JOB_ELSEWHERE);
    assert_int_equal(p.rounds, 0);
    atomic_store(&w.leads, true);
    assert_true(latch_wait(&w.rounds, 2, LONG_MS));
    job_stop(job);
}

static void a_paused_job_begins_no_round(void **state)
{
    struct work w = {.pause_ms = 0};
    struct job *job = start(&every, &w, LONG_MS);
    struct job_progress p;

    (void)state;
    assert_true(latch_wait(&w.rounds, 1, LONG_MS));
    job_pause(job, true);
    job_wake(job);
    assert_false(latch_wait(&w.rounds, 2, 50));
    job_look(job, &p);
    assert_int_equal(p.state, JOB_PAUSED);
    job_pause(job, false);
    assert_true(latch_wait(&w.rounds, 2, LONG_MS));
    job_stop(job);
}

static void progress_tells_how_much_is_left(void **state)
{
    struct work w = {.rests = true};
    struct job *job = start(&every, &w, LONG_MS);
    struct job_progress p;

    (void)state;
    assert_true(latch_wait(&w.rounds, 1, LONG_MS));
    job_look(job, &p);
    assert_int_equal(p.state, JOB_RUNNING);
    assert_string_equal(p.task, "counting");
    assert_int_equal(p.done, 1);
    assert_int_equal(p.total, 4);
    assert_true(p.left_ms < LONG_MS);
    job_stop(job);
}

static void await_request(struct job *job, uint64_t id)
{
    while (job_request(job, id) == JOB_PENDING) {
        clock_sleep_ms(1);
    }
    assert_int_equal(job_request(job, id), JOB_DONE);
}

static void a_request_gets_one_round_however_often_it_is_repeated(void **state)
{
    struct work w = {.pause_ms = 0};
    struct job *job = start(&every, &w, LONG_MS);

    (void)state;
    assert_true(latch_wait(&w.rounds, 1, LONG_MS));
    for (uint64_t id = 1; id <= 2 * JOB_REQUESTS_MAX; id++) {
        await_request(job, id);
        assert_int_equal(atomic_load(&w.due_rounds), id);
    }
    job_stop(job);
}

static void a_round_that_has_begun_does_not_serve_a_request(void **state)
{
    struct work w = {.is_held = true};
    struct job *job;

    (void)state;
    latch_init(&w.releases);
    job = start(&every, &w, LONG_MS);
    assert_true(latch_wait(&w.rounds, 1, LONG_MS));
    assert_int_equal(job_request(job, 7), JOB_PENDING);
    latch_signal(&w.releases);
    assert_true(latch_wait(&w.rounds, 2, LONG_MS));
    assert_int_equal(job_request(job, 7), JOB_PENDING);
    latch_signal(&w.releases);
    await_request(job, 7);
    assert_int_equal(atomic_load(&w.due_rounds), 1);
    job_stop(job);
    latch_close(&w.releases);
}

static void a_round_that_a_stop_cuts_short_serves_no_request(void **state)
{
    struct work w = {.rests = true};
    struct job *job;

    (void)state;
    latch_init(&w.rounds);
    job = job_new(&every, &w, leads);
    assert_int_equal(job_request(job, 7), JOB_PENDING);
    job_run(job);
    assert_true(latch_wait(&w.rounds, 1, LONG_MS));
    job_join(job);
    assert_int_equal(job_request(job, 7), JOB_PENDING);
    job_close(job);
    job_free(job);
}

static void a_paused_job_refuses_a_request(void **state)
{
    struct work w = {.pause_ms = 0};
    struct job *job = start(&every, &w, LONG_MS);

    (void)state;
    await_request(job, 1);
    assert_int_equal(job_request_peek(job, 1), JOB_DONE);
    assert_int_equal(job_request_peek(job, 2), JOB_PENDING);
    job_pause(job, true);
    assert_int_equal(job_request(job, 1), JOB_DONE);
    assert_int_equal(job_request(job, 2), JOB_REFUSED_PAUSED);
    job_pause(job, false);
    await_request(job, 2);
    job_stop(job);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(rounds_follow_each_other),
        cmocka_unit_test(a_wake_begins_the_next_round),
        cmocka_unit_test(a_stop_ends_what_a_round_waits_for),
        cmocka_unit_test(only_the_leader_runs_the_leaders_jobs),
        cmocka_unit_test(a_paused_job_begins_no_round),
        cmocka_unit_test(progress_tells_how_much_is_left),
        cmocka_unit_test(a_request_gets_one_round_however_often_it_is_repeated),
        cmocka_unit_test(a_round_that_has_begun_does_not_serve_a_request),
        cmocka_unit_test(a_round_that_a_stop_cuts_short_serves_no_request),
        cmocka_unit_test(a_paused_job_refuses_a_request),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
