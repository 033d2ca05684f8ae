/* Goal: a text or a label that nobody has allowed stays out of a bug report. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/buf.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "gateway/admin/status/support_filter.h"

static void only_listed_paths_keep_their_text(void **state)
{
    struct json_tree *tree = json_tree_of(
        "{\"version\":\"1\",\"new\":[\"a\",7,\"\",{\"version\":\"b\"}],"
        "\"jobs\":[{\"task\":\"c\",\"name\":\"mender\"}],"
        "\"follow\":{\"url\":\"http://d:e@f\",\"on\":true},\"versio\":\"g\"}");
    struct buf out = {0};
    struct json_writer w = {.out = &out};

    (void)state;
    support_filter_status(&w, NULL, json_tree_root(tree));
    assert_string_equal(
        (char *)out.data,
        "{\"version\":\"1\","
        "\"new\":[\"(withheld)\",7,\"\",{\"version\":\"(withheld)\"}],"
        "\"jobs\":[{\"task\":\"(withheld)\",\"name\":\"mender\"}],"
        "\"follow\":{\"url\":\"(withheld)\",\"on\":true},"
        "\"versio\":\"(withheld)\"}");
    json_tree_free(tree);
    buf_free(&out);
}

static void every_label_of_a_metric_must_be_listed(void **state)
{
    struct buf out = {0};

    (void)state;
    support_filter_metrics(
        "# HELP a b\na 1\nb{op=\"x\",le=\"1\"} 2\n"
        "c{op=\"x\",device=\"y\"} 3\nd{group=\"z\"} 4\n"
        "e{\nf 5",
        &out);
    assert_string_equal((char *)out.data,
                        "# HELP a b\na 1\nb{op=\"x\",le=\"1\"} 2\nf 5");
    buf_free(&out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_listed_paths_keep_their_text),
        cmocka_unit_test(every_label_of_a_metric_must_be_listed),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
