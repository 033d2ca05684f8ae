/* test_meta_cursor.c: walks of a bucket.
 *
 * Goal: a walk shows each entry once across pages, and only a complete walk
 * ends with 0. Method: a real catalogue, and a first page of each size.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "meta/tables/erasures/command_erase.h"
#include "meta/tables/objects/meta_arrivals.h"
#include "meta/tables/objects/meta_cursor.h"
#include "meta/tables/replication/meta_link.h"
#include "tests/lib/partitions.h"
#include "tests/lib/random_scope.h"

#define KEYS "aabbbc" /* a version for each letter */

static struct store store;

static int set_up(void **state)
{
    (void)state;
    store = store_new(2);
    assert_int_equal(bucket_create(store.m, "b"), 0);
    assert_int_equal(bucket_create(store.m, "empty"), 0);
    assert_int_equal(keep_versions(store.m), 0);
    for (const char *k = KEYS; *k != '\0'; k++) {
        assert_int_equal(put(store.m, (char[]){*k, '\0'}, "text"), 0);
    }
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    store_free(&store);
    return 0;
}

static struct meta_cursor versions(size_t first_page)
{
    struct meta_cursor c = meta_cursor_versions(store.m, "b", "");

    c.query.max = first_page;
    return c;
}

static void a_walk_goes_on_where_a_page_ends(void **state)
{
    (void)state;
    for (size_t size = 1; size <= strlen(KEYS) + 1; size++) {
        struct meta_cursor c = versions(size);
        struct meta_list all = {0};
        while (meta_cursor_move_to(&c, &all)) {
        }
        assert_int_equal(meta_cursor_close(&c, 0, NULL), 0);
        assert_int_equal(all.count, strlen(KEYS));
        for (size_t i = 0; i < all.count; i++) {
            assert_int_equal(all.entries[i].name[0], KEYS[i]);
        }
        meta_list_free(&all);
    }
}

static void a_stopped_walk_is_not_complete(void **state)
{
    (void)state;
    for (size_t taken = 0; taken <= strlen(KEYS); taken++) {
        struct meta_cursor c = versions(2);
        for (size_t i = 0; i < taken; i++) {
            assert_non_null(meta_cursor_next(&c));
        }
        assert_int_equal(meta_cursor_close(&c, 0, NULL),
                         taken < strlen(KEYS) ? ERR_BUSY : 0);
    }
}

static int refuse(void *arg, struct err *err)
{
    (void)arg;
    return err_set(err, ERR_CLOSED, "enough");
}

static void a_failure_is_not_the_end(void **state)
{
    struct meta_cursor c = versions(2);
    struct meta_list page;
    struct err err = {{0}};

    (void)state;
    assert_true(meta_cursor_next_page(&c, &page));
    assert_int_equal(page.count, 2);
    c.before_page = refuse;
    assert_null(meta_cursor_next(&c));
    c.before_page = NULL;
    assert_null(meta_cursor_next(&c));
    meta_cursor_skip_rest(&c);
    assert_false(meta_cursor_at_end(&c));
    assert_int_equal(meta_cursor_close(&c, 0, &err), ERR_CLOSED);
    assert_string_equal(err.text, "enough");
}

static void only_a_bucket_that_was_read_is_empty(void **state)
{
    bool empty;

    (void)state;
    assert_int_equal(meta_bucket_is_empty(store.m, "empty", &empty, NULL), 0);
    assert_true(empty);
    assert_int_equal(meta_bucket_is_empty(store.m, "b", &empty, NULL), 0);
    assert_false(empty);
    assert_int_equal(meta_bucket_is_empty(store.m, "none", &empty, NULL),
                     ERR_NO_BUCKET);
    assert_false(empty);
}

/* ---- patterns ---- */

struct tally {
    regex_t model;
    size_t found, pages;
};

static bool count_arrival(void *arg, const struct meta_arrival *row,
                          struct buf *)
{
    struct tally *t = arg;

    assert_true(model_has(&t->model, row->key));
    t->found++;
    return true;
}

/* A page has one row, so the pages count the rows that were read. */
static void walk_arrivals(struct meta *m, const char *pattern, struct tally *t)
{
    const struct meta_arrivals asked = {.bucket = "b",
                                        .prefix = "",
                                        .pattern = pattern,
                                        .rows_max = 1,
                                        .visit = count_arrival,
                                        .arg = t};
    struct buf after = {};

    for (unsigned i = 0; i < meta_partitions(m); i++) {
        do {
            assert_int_equal(
                meta_arrivals_walk(meta_partition(m, i), &asked, &after, NULL),
                0);
            t->pages++;
        } while (after.len > 0);
    }
    buf_free(&after);
}

static size_t count_matches(struct meta_cursor c, const regex_t *model)
{
    const struct meta_list_entry *e;
    size_t count = 0;

    c.query.max = 3;
    while ((e = meta_cursor_next(&c)) != NULL) {
        assert_true(c.query.pattern == NULL || model_has(model, e->name));
        count += model_has(model, e->name);
    }
    assert_int_equal(meta_cursor_close(&c, 0, NULL), 0);
    return count;
}

static void every_walk_finds_just_what_a_pattern_matches(void **)
{
    char text[RANDOM_NAME_MAX];
    struct store s = store_new(2);
    unsigned seed = 1;

    assert_int_equal(bucket_create(s.m, "b"), 0);
    for (int i = 0; i < 150; i++) {
        random_path(&seed, text);
        assert_int_equal(put(s.m, text, "text"), 0);
    }
    for (int i = 0; i < 50; i++) {
        struct meta_cursor c = meta_cursor_objects(s.m, "b", "");
        struct tally t = {};

        random_pattern(&seed, text);
        model_compile(key_pattern(text), &t.model);
        size_t all = count_matches(c, &t.model);

        meta_cursor_limit(&c, key_pattern(text));
        assert_int_equal(count_matches(c, &t.model), all);
        walk_arrivals(s.m, text, &t);
        assert_int_equal(t.found, all);
        regfree(&t.model);
    }
    store_free(&s);
}

static void arrivals_read_one_row_of_a_folder_that_is_skipped(void **)
{
    struct store s = store_new(1);
    struct tally t = {};
    char key[32];

    assert_int_equal(bucket_create(s.m, "b"), 0);
    assert_int_equal(put(s.m, "d/t/k", "text"), 0);
    for (int i = 0; i < 40; i++) {
        snprintf(key, sizeof key, "d/%s/%d", i % 2 == 0 ? "cam" : "video", i);
        assert_int_equal(put(s.m, key, "text"), 0);
    }
    model_compile(key_pattern("*/t/"), &t.model);
    walk_arrivals(s.m, "*/t/", &t);
    assert_int_equal(t.found, 1);
    assert_int_equal(t.pages, 4); /* the last one finds the end */
    regfree(&t.model);
    store_free(&s);
}

static size_t count_erasures(struct meta *m, const char *bucket,
                             const char *key)
{
    uint64_t *ids;
    size_t count;

    assert_int_equal(meta_erasures_since(m, bucket, key, 0, &ids, &count, NULL),
                     0);
    free(ids);
    return count;
}

static void a_key_finds_the_erasure_whose_pattern_matches_it(void **)
{
    const struct command_erase e = {
        bytes_of("b"), META_ERASE_PATTERN, bytes_of("f/*/cam/"), 1,
        bytes_of(""),  bytes_of(""),       bytes_of(""),         bytes_of("")};
    struct store s = store_new(1);
    struct buf command = {};

    assert_int_equal(bucket_create(s.m, "b"), 0);
    COMMAND(&command, ERASE_REQUEST, .erase = e, .time_ms = 7);
    assert_int_equal(meta_propose_wait(s.m, &command, NULL, NULL), 0);
    assert_int_equal(count_erasures(s.m, "b", "f/d/cam/1"), 1);
    assert_int_equal(count_erasures(s.m, "b", "f/d/log/1"), 0);
    assert_int_equal(count_erasures(s.m, "other", "f/d/cam/1"), 0);
    buf_free(&command);
    store_free(&s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_walk_goes_on_where_a_page_ends),
        cmocka_unit_test(every_walk_finds_just_what_a_pattern_matches),
        cmocka_unit_test(arrivals_read_one_row_of_a_folder_that_is_skipped),
        cmocka_unit_test(a_key_finds_the_erasure_whose_pattern_matches_it),
        cmocka_unit_test(a_stopped_walk_is_not_complete),
        cmocka_unit_test(a_failure_is_not_the_end),
        cmocka_unit_test(only_a_bucket_that_was_read_is_empty),
    };

    return cmocka_run_group_tests_name("meta_cursor", tests, set_up, tear_down);
}
