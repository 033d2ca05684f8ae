/* test_walker.c: the rules of store/jobs/walker.h.
 *
 * Method: a catalogue alone, and a job that only notes what it visits. The
 * walker's clock stands still, so steps are counted instead of seconds.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/clock.h"
#include "base/text.h"
#include "meta/tables/buckets/command_bucket.h"
#include "meta/tables/objects/command_object.h"
#include "meta/tables/objects/meta_place.h"
#include "store/jobs/job_steps.h"
#include "store/jobs/set_aside.h"
#include "store/jobs/walk_keys.h"
#include "store/store.h"
#include "tests/lib/meta_store.h"
#include "tests/lib/temp_dir.h"

#define INTERVAL_MS 3600000
#define RETRY_MS 10000
#define NO_LIMIT UINT32_MAX
#define OLD (2 * WALK_STEP_ITEMS + 20) /* keys, which take three steps */

static _Thread_local uint64_t standing_us; /* 0 on the catalogue's threads */

static uint64_t clock_us(clockid_t id)
{
    struct timespec t;

    clock_gettime(id, &t);
    return (uint64_t)t.tv_sec * 1000000 + (uint64_t)t.tv_nsec / 1000;
}

static uint64_t real_ms(void *data)
{
    (void)data;
    return clock_us(CLOCK_REALTIME) / 1000;
}

static uint64_t mono_us(void *data)
{
    (void)data;
    return standing_us != 0 ? standing_us : clock_us(CLOCK_MONOTONIC);
}

static void sleep_ms(void *data, uint64_t ms)
{
    (void)data;
    (void)ms;
}

static const struct clock_ops standing = {
    .real_ms = real_ms, .mono_us = mono_us, .sleep_ms = sleep_ms};

struct world {
    char *dir;
    unsigned partitions;
    struct store g;
    struct job *job;
    struct walker *walker;

    /* The bucket "due" always needs a walk, and the others until theirs for a
     * new rule is complete. */
    uint64_t rule, request;
    char complete[8];    /* the first letters of those buckets */
    unsigned steps_left; /* then this server loses the lead */
    unsigned uploads;    /* keys that come under each prefix after a step */
    const char *bad_key; /* it always fails */
    bool steps_fail;
    uint64_t step_ms; /* the time that a step takes */

    char turns[64]; /* the first letter of each step's bucket */
    unsigned uploaded, visits, ends;
};

/* ---- the catalogue ---- */

static void put_keys(struct world *w, const char *bucket, const char *prefix,
                     unsigned first, unsigned count)
{
    const struct meta_content none = {.size_bytes = 0};
    struct buf *commands = mem_calloc(count + 1, sizeof *commands);
    char key[32];

    for (unsigned i = 0; i < count; i++) {
        snprintf(key, sizeof key, "%s%06u", prefix, first + i);
        COMMAND(&commands[i], OBJECT_PUT, .bucket = bytes_of(bucket),
                .key = bytes_of(key), .content = command_content(&none),
                .etag = bytes_of("e"), .time_ms = 1);
    }
    assert_int_equal(propose_all(w->g.meta, commands, count), 0);
    for (unsigned i = 0; i < count; i++) {
        buf_free(&commands[i]);
    }
    free(commands);
}

static void delete_key(struct world *w, const char *key)
{
    struct buf b = {0};

    COMMAND(&b, OBJECT_DELETE, .bucket = bytes_of("a"), .key = bytes_of(key),
            .time_ms = 1);
    assert_int_equal(meta_propose_wait(w->g.meta, &b, NULL, NULL), 0);
    buf_free(&b);
}

/* @expected is NULL if the bucket "a" should have no place. */
static void assert_place(struct world *w, const char *expected)
{
    struct buf key = {0}, state = {0};

    assert_int_equal(
        meta_place_get(w->g.meta, "a", WALK_RECODE_RULE, &key, &state, NULL),
        0);
    assert_int_equal(state.len > 0, expected != NULL);
    buf_char(&key, '\0');
    assert_string_equal((char *)key.data, expected != NULL ? expected : "");
    buf_free(&key);
    buf_free(&state);
}

/* ---- the job ---- */

static int visit(void *step, const struct walk_item *item, struct err *err)
{
    struct walk_step *s = step;
    struct world *w = s->arg;

    w->visits += !item->is_newer;
    assert_int_equal(item->is_newer, strchr(item->entry->name, '/') != NULL);
    if (w->bad_key != NULL && strcmp(item->entry->name, w->bad_key) == 0) {
        err_set(err, ERR_CORRUPT, "this key always fails");
        walk_set_aside(s, err);
    }
    return 0;
}

static int step(struct walk_step *s, struct err *err)
{
    struct world *w = s->arg;
    int rc = walk_versions(s, visit, s, err);

    assert_true(strlen(w->turns) + 1 < sizeof w->turns);
    w->turns[strlen(w->turns)] = s->bucket->name[0];
    w->steps_left--;
    standing_us += 1000 * w->step_ms;
    if (w->uploads > 0) {
        put_keys(w, "a", "k001000/", w->uploaded, w->uploads);
        put_keys(w, "a", "z/", w->uploaded, w->uploads);
        w->uploaded += w->uploads;
    }
    return w->steps_fail ? err_set(err, ERR_IO, "this step fails") : rc;
}

static int plan_rule(void *arg, const struct meta_bucket *b, uint64_t *tag,
                     struct err *err)
{
    const struct world *w = arg;

    (void)err;
    *tag = b->name[0] != 'd' && strchr(w->complete, b->name[0]) == NULL
               ? w->rule
               : 0;
    return 0;
}

static int plan_due(void *arg, const struct meta_bucket *b, uint64_t *tag,
                    struct err *err)
{
    (void)arg;
    (void)err;
    *tag = b->name[0] == 'd';
    return 0;
}

static uint64_t request_of(void *arg, const struct meta_bucket *b)
{
    (void)b;
    return ((const struct world *)arg)->request;
}

static int end_rule(struct walk_step *s, struct err *err)
{
    struct world *w = s->arg;

    (void)err;
    w->ends++;
    if (s->counts.failed == 0 && !s->is_outdated) {
        w->complete[strlen(w->complete)] = s->bucket->name[0];
    }
    return 0;
}

static const struct walk_kind rule_walk = {.name = WALK_RECODE_RULE,
                                           .is_for_new_rule = true,
                                           .plan = plan_rule,
                                           .request = request_of,
                                           .step = step,
                                           .end = end_rule};
static const struct walk_kind due_walk = {
    .name = WALK_EXPIRY, .plan = plan_due, .step = step};

static void add(struct walker *walker, const struct meta_bucket *b)
{
    walker_add(walker, &rule_walk, b);
    walker_add(walker, &due_walk, b);
}

static int find(void *arg, struct walker *walker, struct err *err)
{
    (void)arg;
    return walker_each_bucket(walker, add, err);
}

static bool may_walk(void *arg)
{
    return ((struct world *)arg)->steps_left > 0;
}

static void start(struct world *w)
{
    struct meta_options o = {.dir = w->dir,
                             .log_segment_bytes = STORE_SEGMENT,
                             .partitions = w->partitions};

    standing_us = 0;
    assert_int_equal(meta_open(&o, &w->g.meta, NULL), 0);
    standing_us = clock_mono_us();
    w->walker =
        walker_new(&(struct walker_options){.store = &w->g,
                                            .job = w->job,
                                            .arg = w,
                                            .find = find,
                                            .may_walk = may_walk,
                                            .retry_first_ms = RETRY_MS,
                                            .retry_most_ms = 4 * RETRY_MS});
}

static void stop(struct world *w)
{
    walker_free(w->walker);
    standing_us = 0;
    meta_close(w->g.meta);
}

static uint64_t round_of(struct world *w, unsigned steps)
{
    w->steps_left = steps;
    return walker_round(w->walker, INTERVAL_MS);
}

static void world_new(struct world *w, unsigned partitions)
{
    static const struct job_kind kind = {JOB_NAME("test")};

    *w = (struct world){.dir = temp_dir_new(),
                        .partitions = partitions,
                        .job = job_new(&kind, NULL, NULL),
                        .rule = 1};
    start(w);
    assert_int_equal(bucket_create(w->g.meta, "a"), 0);
    put_keys(w, "a", "k", 0, OLD * partitions);
}

static void world_free(struct world *w)
{
    stop(w);
    job_free(w->job);
    temp_dir_free(w->dir);
}

/* ---- the rules ---- */

static void uploads_under_several_prefixes_add_no_step(void **state)
{
    struct world w;

    (void)state;
    world_new(&w, 1);
    w.uploads = WALK_STEP_ITEMS + 100;
    assert_int_equal(round_of(&w, NO_LIMIT), INTERVAL_MS);
    assert_string_equal(w.turns, "aaa");
    assert_string_equal(w.complete, "a");
    assert_int_equal(w.visits, OLD);
    assert_place(&w, NULL);
    world_free(&w);
}

static void a_restart_after_each_step_repeats_no_key(void **state)
{
    struct world w;

    (void)state;
    world_new(&w, 2);
    w.uploads = 5;
    for (int i = 0; i < 8 && w.ends == 0; i++) {
        round_of(&w, 1);
        stop(&w);
        start(&w);
    }
    assert_string_equal(w.complete, "a");
    assert_int_equal(w.visits, 2 * OLD);
    world_free(&w);
}

static void other_rules_begin_the_walk_anew(void **state)
{
    struct world w;

    (void)state;
    world_new(&w, 1);
    round_of(&w, 1);
    w.rule = 2;
    round_of(&w, NO_LIMIT);
    assert_int_equal(w.visits, WALK_STEP_ITEMS + OLD);
    assert_int_equal(w.ends, 1);
    world_free(&w);
}

static void a_request_keeps_the_place_and_makes_a_walk_follow(void **state)
{
    struct world w;

    (void)state;
    world_new(&w, 1);
    w.step_ms = INTERVAL_MS;
    for (int i = 0; i < 3; i++) {
        w.request++;
        round_of(&w, 1);
    }
    assert_int_equal(w.visits, OLD);
    assert_int_equal(w.ends, 1);
    assert_string_equal(w.complete, "");
    w.step_ms = 0;
    round_of(&w, NO_LIMIT);
    assert_int_equal(w.visits, 2 * OLD);
    assert_string_equal(w.complete, "a");
    world_free(&w);
}

/* The job has no round while the other leads, so it keeps its walks. */
static void a_place_in_memory_does_not_outlast_the_lead(void **state)
{
    struct walker *former;
    struct world w;

    (void)state;
    world_new(&w, 1);
    w.step_ms = INTERVAL_MS;
    round_of(&w, NO_LIMIT);
    w.step_ms = 0;
    former = w.walker;
    w.walker = NULL;
    stop(&w);
    start(&w);
    round_of(&w, NO_LIMIT);
    assert_string_equal(w.complete, "a");

    walker_free(w.walker);
    w.walker = former;
    w.complete[0] = '\0';
    w.visits = 0;
    round_of(&w, NO_LIMIT);
    assert_int_equal(w.visits, OLD);
    world_free(&w);
}

/* Each step takes a whole interval, so something is due in every round. */
static void what_is_due_goes_first_and_new_rules_take_turns(void **state)
{
    struct world w;

    (void)state;
    world_new(&w, 1);
    assert_int_equal(bucket_create(w.g.meta, "b"), 0);
    assert_int_equal(bucket_create(w.g.meta, "due"), 0);
    put_keys(&w, "b", "k", 0, WALK_STEP_ITEMS + 1);
    w.step_ms = INTERVAL_MS;
    for (int i = 0; i < 4; i++) {
        assert_int_equal(round_of(&w, NO_LIMIT), 0);
    }
    assert_int_equal(round_of(&w, NO_LIMIT), INTERVAL_MS);
    assert_string_equal(w.turns, "dadbdadbda");
    assert_string_equal(w.complete, "ba");
    world_free(&w);
}

static void an_item_that_fails_holds_up_no_other_and_is_retried(void **state)
{
    struct world w;

    (void)state;
    world_new(&w, 1);
    w.bad_key = "k000000";
    round_of(&w, 1);
    stop(&w); /* The place remembers the failure. */
    start(&w);
    assert_int_equal(round_of(&w, NO_LIMIT), RETRY_MS);
    assert_int_equal(w.visits, OLD);
    assert_int_equal(w.ends, 1);
    assert_string_equal(w.complete, "");

    assert_int_equal(round_of(&w, NO_LIMIT), RETRY_MS);
    assert_int_equal(w.visits, OLD);
    standing_us += 1000 * RETRY_MS;
    assert_int_equal(round_of(&w, NO_LIMIT), 2 * RETRY_MS);
    w.bad_key = NULL;
    walker_retry_now(w.walker);
    assert_int_equal(round_of(&w, NO_LIMIT), INTERVAL_MS);
    assert_string_equal(w.complete, "a");
    world_free(&w);
}

static void a_step_that_fails_is_repeated_and_ends_nothing(void **state)
{
    struct world w;

    (void)state;
    world_new(&w, 1);
    round_of(&w, 2);
    w.steps_fail = true;
    w.visits = 0;
    assert_int_equal(round_of(&w, NO_LIMIT), RETRY_MS);
    assert_int_equal(w.ends, 0);
    w.steps_fail = false;
    w.visits = 0;
    standing_us += 1000 * RETRY_MS;
    round_of(&w, NO_LIMIT);
    /* The second step came too soon after the first to be saved. */
    assert_int_equal(w.visits, OLD - WALK_STEP_ITEMS);
    assert_string_equal(w.complete, "a");
    world_free(&w);
}

static void a_place_keeps_no_key_that_is_gone(void **state)
{
    const struct buf any = {.data = (uint8_t *)"x", .len = 1};
    struct world w;

    (void)state;
    world_new(&w, 1);
    round_of(&w, 1);
    assert_place(&w, "k000989");
    delete_key(&w, "k000988");
    delete_key(&w, "k000989");
    assert_place(&w, "k000987");
    round_of(&w, NO_LIMIT);
    assert_int_equal(w.visits, OLD);

    assert_int_equal(
        meta_place_set(w.g.meta, "a", WALK_RECODE_RULE, "k000989", &any, NULL),
        0);
    assert_place(&w, "k000987");
    assert_int_equal(
        meta_place_set(w.g.meta, "a", WALK_RECODE_RULE, "erased", &any, NULL),
        0);
    assert_place(&w, "");
    world_free(&w);
}

static void each_item_that_is_set_aside_has_its_own_pause(void **state)
{
    struct set_aside s = {.first_ms = 10, .most_ms = 25};
    const uint64_t many = 20000;

    (void)state;
    assert_false(set_aside_rests(&s, 0, 0));
    for (uint64_t id = 0; id < many; id++) {
        set_aside_add(&s, id, 100);
    }
    for (uint64_t id = 0; id <= many; id++) {
        assert_int_equal(set_aside_rests(&s, id, 109), id < many);
        assert_false(set_aside_rests(&s, id, 110));
    }
    set_aside_add(&s, 7, 110);
    assert_true(set_aside_rests(&s, 7, 129));
    assert_false(set_aside_rests(&s, 7, 130));
    set_aside_add(&s, 7, 130);
    assert_true(set_aside_rests(&s, 7, 154));
    assert_false(set_aside_rests(&s, 7, 155));
    set_aside_add(&s, 7, 155); /* The others have not failed again. */
    assert_int_equal(s.count, 1);
    set_aside_free(&s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(uploads_under_several_prefixes_add_no_step),
        cmocka_unit_test(a_restart_after_each_step_repeats_no_key),
        cmocka_unit_test(other_rules_begin_the_walk_anew),
        cmocka_unit_test(a_request_keeps_the_place_and_makes_a_walk_follow),
        cmocka_unit_test(a_place_in_memory_does_not_outlast_the_lead),
        cmocka_unit_test(what_is_due_goes_first_and_new_rules_take_turns),
        cmocka_unit_test(an_item_that_fails_holds_up_no_other_and_is_retried),
        cmocka_unit_test(a_step_that_fails_is_repeated_and_ends_nothing),
        cmocka_unit_test(a_place_keeps_no_key_that_is_gone),
        cmocka_unit_test(each_item_that_is_set_aside_has_its_own_pause),
    };

    clock_use(&standing);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
