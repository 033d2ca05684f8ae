/* test_lifecycle_walk.c: what the rules of a bucket end, goes; all else stays.
 *
 * Goal: nothing is forgotten, whatever happens to keys, rules and the bucket
 * before, between and within walks, also when two servers walk at once.
 * Method: a catalogue alone, and random commands from a seed, some of them in
 * the middle of a walk, where that asks whether to stop. Then walks go on until
 * nothing changes, each compared with version_end for every version there is.
 * GODWIT_SEED=N runs that seed, GODWIT_SEEDS=N so many from there on.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "tests/lib/lifecycle_world.h"

/* Is something of the key due that is older than its @i-th version? */
static bool hides_due(const struct sight *s, size_t i)
{
    for (size_t j = i + 1; j < s->count && !s->all[j].is_latest; j++) {
        if (s->all[j].due) {
            return true;
        }
    }
    return false;
}

/* What is not due stays, and what the key names is not hidden. But where a
 * newer version goes, an older one may follow, for it counts from the one
 * before it; and a marker when all that it hides has gone. */
static void compare(const struct sight *before, const struct sight *after)
{
    bool newer = false;

    for (size_t i = 0; i < before->count; i++) {
        const struct seen *was = &before->all[i];
        const struct seen *is = find(after, was);
        bool marker = was->is_latest && !was->names;
        newer = was->due || (newer && !was->is_latest);
        if (!newer && !(marker && hides_due(before, i)) &&
            (is == NULL || (was->names && !is->names))) {
            fail_msg("%s %llx went early", was->name,
                     (unsigned long long)was->version);
        }
    }
}

static void settle(struct world *w)
{
    struct sight *s = look(w);

    w->calm = true;
    pass_time(w, 1);
    for (int i = 0; i < ROUNDS_MAX; i++) {
        struct sight *after;
        int rc = walk(w);
        if (rc != 0 && rc != ERR_NO_BUCKET) {
            fail_msg("walk: %s", err_text(rc));
        }
        after = look(w);
        compare(s, after);
        free(s);
        s = after;
    }
    for (size_t i = 0; i < s->count; i++) {
        if (s->all[i].due) {
            fail_msg("%s %llx was forgotten", s->all[i].name,
                     (unsigned long long)s->all[i].version);
        }
    }
    free(s);
    w->calm = false;
}

static void run_seed(uint64_t seed)
{
    struct world w;

    print_message("seed %llu\n", (unsigned long long)seed);
    world_new(&w, seed, seed % 3 == 0 ? 3 : 1);
    set_lifecycle(&w);
    for (int i = 0; i < 4; i++) {
        for (int j = 0; j < 40; j++) {
            something(&w);
        }
        if (draw(&w, 3) == 0) {
            meta_close(w.g.meta);
            world_open(&w);
        }
        settle(&w);
        pass_time(&w, DAY * (1 + draw(&w, 3)));
        settle(&w);
    }
    world_free(&w);
}

static void nothing_is_forgotten(void **state)
{
    const char *first = getenv("GODWIT_SEED"), *more = getenv("GODWIT_SEEDS");
    uint64_t from = first != NULL ? strtoull(first, NULL, 10) : 1;
    uint64_t count = more != NULL    ? strtoull(more, NULL, 10)
                     : first != NULL ? 1
                                     : 6;

    (void)state;
    for (uint64_t i = 0; i < count; i++) {
        run_seed(from + i);
    }
}

/* Its leader is lost just when the tags are read: the key would never go. */
static void what_cannot_be_read_is_not_forgotten(void **state)
{
    static const char rules[] =
        "<LifecycleConfiguration><Rule><Status>Enabled</Status>"
        "<Filter><Tag><Key>t</Key><Value>1</Value></Tag></Filter>"
        "<Expiration><Days>1</Days></Expiration></Rule>"
        "</LifecycleConfiguration>";
    const struct meta_content none = {.size_bytes = 0};
    const struct command_more tags = {.tags = bytes_of("t=1")};
    struct buf b = {0};
    struct world w, empty;

    (void)state;
    world_new(&w, 1, 1);
    world_new(&empty, 1, 1);
    COMMAND(&b, BUCKET_DELETE, .bucket = bytes_of("b"));
    propose(&empty, &b);
    w.calm = true;
    config(&w, META_CONFIG_LIFECYCLE, rules, strlen(rules));
    assert_int_equal(walk(&w), 0);
    COMMAND(&b, OBJECT_PUT, .bucket = bytes_of("b"), .key = bytes_of("k"),
            .content = command_content(&none), .etag = bytes_of("e"),
            .time_ms = w.now_ms);
    command_add_more(&b, 0, &tags);
    propose(&w, &b);
    w.instead = empty.g.meta;
    assert_int_not_equal(walk(&w), 0);
    assert_null(w.instead);
    assert_int_equal(walk(&w), 0);
    pass_time(&w, 3 * DAY);
    assert_int_equal(walk(&w), 0);
    assert_int_equal(meta_object_get(w.g.meta, "b", "k", false,
                                     &(struct meta_object){0}, NULL),
                     ERR_NO_KEY);
    world_free(&empty);
    world_free(&w);
}

/* It refuses what is due by the first one's clock alone. */
static void a_partition_whose_clock_lags_lets_go_later(void **state)
{
    static const char rules[] =
        "<LifecycleConfiguration><Rule><Status>Enabled</Status><Filter/>"
        "<Expiration><Days>1</Days></Expiration></Rule>"
        "</LifecycleConfiguration>";
    const struct meta_content none = {.size_bytes = 0};
    struct buf b = {0};
    struct sight *s;
    struct world w;
    char key[16];

    (void)state;
    world_new(&w, 1, 3);
    w.calm = true;
    config(&w, META_CONFIG_LIFECYCLE, rules, strlen(rules));
    assert_int_equal(walk(&w), 0);
    for (int i = 0; i < 20; i++) {
        snprintf(key, sizeof key, "%d", i);
        COMMAND(&b, OBJECT_PUT, .bucket = bytes_of("b"), .key = bytes_of(key),
                .content = command_content(&none), .etag = bytes_of("e"),
                .time_ms = w.now_ms);
        propose(&w, &b);
    }
    pass_time_in_first(&w, 3 * DAY);
    assert_int_equal(walk(&w), 0);
    pass_time(&w, 1);
    assert_int_equal(walk(&w), 0);
    s = look(&w);
    assert_int_equal(s->count, 0);
    free(s);
    world_free(&w);
}

#define MANY 3000
#define KEPT 100 /* no more may be asked for */

/* A log that is written every minute, and keeps some of its versions: when the
 * others go, each has changed the key. */
static void a_key_with_many_versions_is_looked_at_few_times(void **state)
{
    static const uint8_t enabled = META_VERSIONING_ENABLED;
    static const char rules[] =
        "<LifecycleConfiguration><Rule><Status>Enabled</Status><Filter/>"
        "<NoncurrentVersionExpiration><NoncurrentDays>1</NoncurrentDays>"
        "<NewerNoncurrentVersions>100</NewerNoncurrentVersions>"
        "</NoncurrentVersionExpiration></Rule></LifecycleConfiguration>";
    const struct meta_content none = {.size_bytes = 0};
    struct buf *commands = mem_calloc(MANY, sizeof *commands);
    uint64_t looked, expired;
    bool counted;
    struct world w;

    (void)state;
    world_new(&w, 1, 1);
    looked = metric_value(w.looked);
    expired = metric_value(w.expired);
    w.calm = true;
    assert_int_equal(meta_count_usage(w.g.meta, 1, &counted, NULL), 0);
    config(&w, META_CONFIG_VERSIONING, &enabled, 1);
    for (int i = 0; i < MANY; i++) {
        COMMAND(&commands[i], OBJECT_PUT, .bucket = bytes_of("b"),
                .key = bytes_of("log"), .content = command_content(&none),
                .etag = bytes_of("e"), .time_ms = w.now_ms);
    }
    assert_int_equal(propose_all(w.g.meta, commands, MANY), 0);
    config(&w, META_CONFIG_LIFECYCLE, rules, strlen(rules));
    assert_int_equal(walk(&w), 0);
    assert_int_equal(metric_value(w.expired), expired);
    assert_int_equal(metric_value(w.looked) - looked, MANY);
    pass_time(&w, 3 * DAY);
    for (int i = 0; i < 3; i++) {
        assert_int_equal(walk(&w), 0);
    }
    assert_int_equal(metric_value(w.expired) - expired, MANY - KEPT - 1);
    assert_in_range(metric_value(w.looked) - looked, 2 * MANY, 3 * MANY);
    for (int i = 0; i < MANY; i++) {
        buf_free(&commands[i]);
    }
    free(commands);
    world_free(&w);
}

static void put_keys(struct world *w, const char *prefix, int count)
{
    const struct meta_content none = {.size_bytes = 0};
    struct buf *commands = mem_calloc(count, sizeof *commands);
    char key[32];

    for (int i = 0; i < count; i++) {
        snprintf(key, sizeof key, "%s%04d", prefix, i);
        COMMAND(&commands[i], OBJECT_PUT, .bucket = bytes_of("b"),
                .key = bytes_of(key), .content = command_content(&none),
                .etag = bytes_of("e"), .time_ms = w->now_ms);
    }
    assert_int_equal(propose_all(w->g.meta, commands, count), 0);
    for (int i = 0; i < count; i++) {
        buf_free(&commands[i]);
    }
    free(commands);
}

static bool has_key(struct world *w, const char *key)
{
    struct meta_object o = {.attrs = NULL};
    int rc = meta_object_get(w->g.meta, "b", key, false, &o, NULL);

    meta_object_free(&o);
    return rc == 0;
}

/* Each leader leaves after a hundred versions, or at the end of that step. */
static void a_new_rule_outlasts_its_leaders_and_holds_up_no_upload(void **state)
{
    static const char rules[] =
        "<LifecycleConfiguration><Rule><Status>Enabled</Status>"
        "<Filter><Prefix>z</Prefix></Filter>"
        "<Expiration><Date>2020-01-01T00:00:00Z</Date></Expiration></Rule>"
        "</LifecycleConfiguration>";
    uint64_t looked;
    struct world w;

    (void)state;
    world_new(&w, 1, 1);
    w.calm = true;
    put_keys(&w, "a", MANY);
    put_keys(&w, "z-old", 1);
    config(&w, META_CONFIG_LIFECYCLE, rules, strlen(rules));
    looked = metric_value(w.looked);
    for (int i = 0; i < MANY / 100 && has_key(&w, "z-old0000"); i++) {
        put_keys(&w, "z-new", 1);
        w.leaves_at = metric_value(w.looked) + 100;
        walk(&w);
        /* The first came before the index, and is left to the new rule. */
        assert_int_equal(has_key(&w, "z-new0000"), i == 0);
    }
    assert_false(has_key(&w, "z-old0000"));
    assert_in_range(metric_value(w.looked) - looked, MANY, 2 * MANY - 1);
    world_free(&w);
}

static void what_is_due_waits_for_no_backlog_of_changes(void **state)
{
    static const char rules[] =
        "<LifecycleConfiguration><Rule><Status>Enabled</Status><Filter/>"
        "<Expiration><Days>1</Days></Expiration></Rule>"
        "</LifecycleConfiguration>";
    struct world w;

    (void)state;
    world_new(&w, 1, 1);
    w.calm = true;
    put_keys(&w, "old", 1);
    config(&w, META_CONFIG_LIFECYCLE, rules, strlen(rules));
    assert_int_equal(walk(&w), 0);
    pass_time(&w, 3 * DAY);
    put_keys(&w, "new", MANY);
    w.leaves_at = metric_value(w.looked) + 1; /* after one step */
    walk(&w);
    assert_false(has_key(&w, "old0000"));
    assert_true(has_key(&w, "new0000"));
    world_free(&w);
}

static void untag_during_a_pause(struct world *w)
{
    struct buf b = {0};

    job_pause(w->job, true);
    COMMAND(&b, OBJECT_TAGS, .bucket = bytes_of("b"), .key = bytes_of("k"));
    command_add_more(&b, 0, &(struct command_more){.tags = bytes_of("t=2")});
    propose(w, &b);
    job_pause(w->job, false);
}

/* An operator pauses the job in order to save objects from a rule. */
static void what_was_judged_before_a_pause_is_judged_again(void **state)
{
    static const char rules[] =
        "<LifecycleConfiguration><Rule><Status>Enabled</Status>"
        "<Filter><Tag><Key>t</Key><Value>1</Value></Tag></Filter>"
        "<Expiration><Days>1</Days></Expiration></Rule>"
        "</LifecycleConfiguration>";
    const struct meta_content none = {.size_bytes = 0};
    struct buf b = {0};
    struct world w;

    (void)state;
    world_new(&w, 1, 1);
    w.calm = true;
    config(&w, META_CONFIG_LIFECYCLE, rules, strlen(rules));
    COMMAND(&b, OBJECT_PUT, .bucket = bytes_of("b"), .key = bytes_of("k"),
            .content = command_content(&none), .etag = bytes_of("e"),
            .time_ms = w.now_ms);
    command_add_more(&b, 0, &(struct command_more){.tags = bytes_of("t=1")});
    propose(&w, &b);
    pass_time(&w, 3 * DAY);
    w.looked_before = metric_value(w.looked);
    w.after_look = untag_during_a_pause;
    walk(&w); /* The pause wakes the job, which ends this round. */
    assert_null(w.after_look);
    assert_int_equal(walk(&w), 0);
    assert_true(has_key(&w, "k"));
    world_free(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(nothing_is_forgotten),
        cmocka_unit_test(what_cannot_be_read_is_not_forgotten),
        cmocka_unit_test(a_partition_whose_clock_lags_lets_go_later),
        cmocka_unit_test(a_key_with_many_versions_is_looked_at_few_times),
        cmocka_unit_test(
            a_new_rule_outlasts_its_leaders_and_holds_up_no_upload),
        cmocka_unit_test(what_is_due_waits_for_no_backlog_of_changes),
        cmocka_unit_test(what_was_judged_before_a_pause_is_judged_again),
    };

    clock_use(&no_rest);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
