/* test_iam_record.c: what is kept of a user of an account.
 *
 * Goal: a record reads back as it was written, its lists are in order and
 * bounded, and none that is damaged allows anything. Method: records with all
 * that they may have, and each of them cut at each byte.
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
#include "policy/iam.h"
#include "policy/iam_record.h"

#define READ_ONLY "arn:aws:iam::aws:policy/AmazonS3ReadOnlyAccess"
#define DENY                                                           \
    "{\"Statement\":{\"Effect\":\"Deny\",\"Action\":\"s3:GetObject\"," \
    "\"Resource\":\"*\"}}"

static void fill(struct iam_record *u)
{
    *u = (struct iam_record){.path = "/a \"b\"/", .id = "AIDAX"};
    assert_true(iam_list_put(&u->policies, "z", DENY));
    assert_true(iam_list_put(&u->policies, "a", "old"));
    assert_true(iam_list_put(&u->policies, "a", DENY));
    assert_true(iam_list_put(&u->attached, READ_ONLY, ""));
    assert_true(iam_list_put(&u->inactive, "KEY", ""));
}

static void a_record_reads_back(void **state)
{
    struct buf once = {0}, twice = {0};
    struct iam_record u, v;

    (void)state;
    fill(&u);
    iam_record_write(&u, &once);
    assert_int_equal(iam_record_read(once.data, once.len, &v, NULL), 0);
    assert_string_equal(v.path, u.path);
    assert_int_equal(v.policies.count, 2);
    assert_string_equal(v.policies.entries[0].name, "a");
    assert_string_equal(iam_list_find(&v.policies, "a"), DENY);
    assert_non_null(iam_list_find(&v.inactive, "KEY"));
    iam_record_write(&v, &twice);
    assert_int_equal(once.len, twice.len);
    assert_memory_equal(once.data, twice.data, once.len);
    iam_record_free(&u);
    iam_record_free(&v);
    for (size_t len = 0; len < once.len; len++) {
        assert_int_equal(iam_record_read(once.data, len, &v, NULL),
                         ERR_BAD_INPUT);
        iam_record_free(&v);
    }
    buf_free(&once);
    buf_free(&twice);
}

static void lists_are_bounded_and_entries_go(void **state)
{
    struct iam_list l = {0};
    struct iam_record u = {.path = ""};
    char name[16];

    (void)state;
    for (int i = 0; i < IAM_LIST_MAX; i++) {
        snprintf(name, sizeof name, "%d", i);
        assert_true(iam_list_put(&l, name, ""));
    }
    assert_false(iam_list_put(&l, "x", ""));
    assert_true(iam_list_put(&l, "7", "new"));
    assert_true(iam_list_remove(&l, "7"));
    assert_false(iam_list_remove(&l, "7"));
    assert_null(iam_list_find(&l, "7"));
    u.policies = l;
    iam_record_free(&u);
}

static int compile(const struct iam_record *u, struct iam_policy **out)
{
    struct iam_text texts[IAM_TEXTS_MAX];
    size_t count = 0;
    int rc = iam_record_texts(u, texts, &count, NULL);

    return rc == 0 ? iam_read_all(IAM_IDENTITY, NULL, texts, count, out, NULL)
                   : rc;
}

static enum iam_effect judge(const struct iam_record *u, const char *action)
{
    struct iam_request q = {.action = action, .resource = "arn:aws:s3:::b/k"};
    struct iam_policy *p = NULL;
    enum iam_effect e;

    assert_int_equal(compile(u, &p), 0);
    e = iam_explain(p, &q).effect;
    iam_free(p);
    return e;
}

static void all_its_policies_are_judged(void **state)
{
    struct iam_policy *p = NULL;
    struct iam_record u;

    (void)state;
    fill(&u);
    assert_int_equal(judge(&u, "s3:getobject"), IAM_DENY);
    assert_int_equal(judge(&u, "s3:listbucket"), IAM_ALLOW);
    assert_int_equal(judge(&u, "s3:putobject"), IAM_NOTHING);
    iam_list_put(&u.attached, "arn:aws:iam::aws:policy/Gone", "");
    assert_int_equal(compile(&u, &p), ERR_BAD_INPUT);
    iam_record_free(&u);
    u = (struct iam_record){.path = "/"};
    assert_int_equal(judge(&u, "s3:getobject"), IAM_NOTHING);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_record_reads_back),
        cmocka_unit_test(lists_are_bounded_and_entries_go),
        cmocka_unit_test(all_its_policies_are_judged),
    };

    return cmocka_run_group_tests_name("iam_record", tests, NULL, NULL);
}
