/* test_iam_merge.c: two copies of an IAM record that were changed apart.
 *
 * Goal: each field gets its later change, whichever copy merges.
 * Method: histories of single changes, on records as text.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/buf.h"
#include "policy/iam_record.h"
#include "store/identity/iam_merge.h"

#define RECORD(id)                     \
    "{\"path\":\"/\",\"id\":\"" id     \
    "\",\"policies\":{\"p\":\"old\"}," \
    "\"attached\":{},\"inactive\":{},\"about\":{}}"

static struct buf a, b, merged;

static int set_up(void **state)
{
    (void)state;
    buf_str(&a, RECORD("ID"));
    buf_str(&b, RECORD("ID"));
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    buf_free(&a);
    buf_free(&b);
    buf_free(&merged);
    return 0;
}

/* The @text NULL removes the policy. */
static void change(struct buf *copy, const char *name, const char *text,
                   uint64_t now_ms)
{
    struct iam_record record;
    struct buf out = {0};

    assert_int_equal(iam_record_read(copy->data, copy->len, &record, NULL), 0);
    assert_true(text != NULL ? iam_list_put(&record.policies, name, text)
                             : iam_list_remove(&record.policies, name));
    iam_merge_write(&record, (char *)copy->data, now_ms, &out);
    iam_record_free(&record);
    buf_free(copy);
    *copy = out;
}

static bool merge(const struct buf *ours, const struct buf *theirs)
{
    buf_free(&merged);
    return iam_merge((char *)ours->data, (char *)theirs->data, &merged);
}

static void changes_of_different_fields_both_stay(void **state)
{
    (void)state;
    change(&a, "p", NULL, 10);
    change(&b, "q", "new", 20);
    assert_true(merge(&b, &a));
    assert_true(merge(&a, &b));
    change(&a, "q", "new", 20);
    assert_string_equal((char *)merged.data, (char *)a.data);
    assert_false(merge(&b, &a));
}

static void a_change_follows_the_last_one_whatever_the_clock_says(void **state)
{
    (void)state;
    change(&a, "p", "new", 900);
    change(&b, "p", "new", 900);
    change(&b, "p", NULL, 10);
    assert_false(merge(&a, &b));
    assert_true(merge(&b, &a));
    assert_string_equal((char *)merged.data, (char *)b.data);
}

static void a_removal_that_is_forgotten_is_not_undone(void **state)
{
    char name[16];

    (void)state;
    change(&a, "p", "new", 10);
    change(&b, "p", NULL, 20);
    for (unsigned i = 0; i < IAM_LIST_MAX; i++) {
        snprintf(name, sizeof name, "n%u", i);
        change(&b, name, "", 30 + i);
    }
    assert_false(merge(&a, &b));
}

static void an_older_release_or_another_entity_is_taken_whole(void **state)
{
    (void)state;
    change(&a, "q", "new", 20);
    assert_false(merge(&a, &b));
    buf_clear(&b);
    buf_str(&b, RECORD("OTHER"));
    change(&b, "p", NULL, 10);
    assert_false(merge(&a, &b));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(changes_of_different_fields_both_stay),
        TEST(a_change_follows_the_last_one_whatever_the_clock_says),
        TEST(a_removal_that_is_forgotten_is_not_undone),
        TEST(an_older_release_or_another_entity_is_taken_whole),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
