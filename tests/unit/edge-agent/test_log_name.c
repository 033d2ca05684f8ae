/* test_log_name.c: what a file's name has to do with a log.
 *
 * Goal: the names of a rotation are recognized, and those of another log are
 * not. Method: a table of names.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "edge-agent/source/log_name.h"

static const struct {
    const char *log, *target, *model, *name;
    enum log_name wanted;
} cases[] = {
    {"app.log", NULL, "", "app.log.1", NAME_SUFFIXED},
    {"app.log", NULL, "", "app.log-2026W52", NAME_SUFFIXED},
    {"app.log", NULL, "", "app.log.2026-12-25_10:30", NAME_SUFFIXED},
    {"app.log", NULL, "", "app.log.bak", NAME_OTHER},
    {"app.log", NULL, "", "app.log", NAME_OTHER},
    {"app.log", NULL, "", "app.1.log", NAME_INFIXED},
    {"app.log", NULL, "app.9.log", "app.10.log", NAME_SERIES},
    {"app.log", NULL, "app.1.log", "app-2.log", NAME_INFIXED},
    {"app.log", NULL, "app-2026-12-25.log", "app-2027-01-01.1.log",
     NAME_SERIES},
    {"app.log", NULL, "app-2026-12-25-1.log", "app-2026-12-25-2.log",
     NAME_SERIES},
    {"app.log", NULL, "app-25-12-2026_10-30.log", "app-01-01-2027_09-00.log",
     NAME_SERIES},
    {"app.log", NULL, "app-5-Dec-2026.log", "app-15-Jan-2027.log", NAME_SERIES},
    {"app.log", NULL, "app-Dec-25-2026.log", "app-Jan-01-2027.log",
     NAME_SERIES},
    {"w1.log", NULL, "w1-20261225.log", "w1-20261226.log", NAME_SERIES},
    {"cam.log", NULL, "cam-20261225.log", "cam-2.log", NAME_INFIXED},
    {"cam.log", NULL, "cam-20261225.log", "cam-2-20261226.log", NAME_INFIXED},
    {"cam.log", "cam-1-20261227.log", "cam-1-20261225.log",
     "cam-1-20261226.log", NAME_SERIES},
    {"cam.log", "cam-1-20261227.log", "cam-1-20261225.log",
     "cam-2-20261226.log", NAME_NEIGHBOUR},
    {"app.log", NULL, "app1.log", "app2.log", NAME_RENUMBERED},
    {"app.log", NULL, "1-app.log", "12-app.log", NAME_RENUMBERED},
    {"app.0.log", NULL, "app.1.log", "app.2.log", NAME_RENUMBERED},
    {"app.log", NULL, "app25-12-2026.log", "app01-01-2027.log",
     NAME_RENUMBERED},
    {"app.log", NULL, "20261225_201530.txt", "20270101_090000.txt",
     NAME_RENUMBERED},
    {"w1.log", NULL, "old1-w1.log", "old2-w1.log", NAME_RENUMBERED},
    {"w1.log", NULL, "old1-w1.log", "old1-w2.log", NAME_OTHER},
    {"app1.log", NULL, "app11.log", "app12.log", NAME_RENUMBERED},
    {"app1.log", NULL, "app11.log", "app21.log", NAME_NEIGHBOUR},
    {"a.log", "app12.log", "app1.log", "app2.log", NAME_RENUMBERED},
    {"a.log", "app11.log", "app1.log", "app2.log", NAME_RENUMBERED},
    {"a.log", "cam1-20270111.log", "cam1-20270101.log", "cam1-20270102.log",
     NAME_RENUMBERED},
    {"a.log", "cam1-2027-02-05.log", "cam1-2027-01-05.log",
     "cam1-2027-01-06.log", NAME_RENUMBERED},
    {"a.log", "c-05-02-2027.log", "c-05-01-2027.log", "c-06-01-2027.log",
     NAME_RENUMBERED},
    {"a.log", "cam1-20270103.log", "cam1-20270101.log", "cam2-20270102.log",
     NAME_NEIGHBOUR},
    {"a.log", "cam-01-7.log", "cam-01-5.log", "cam-02-6.log", NAME_NEIGHBOUR},
    {"a.log", NULL, "cam1-20270101.log", "cam2-20270101.log", NAME_OTHER},
    {"a.log", NULL, "cam-01-20270101.log", "cam-02-20270102.log", NAME_OTHER},
    {"a.log", NULL, "20270101-cam1.log", "20270102-cam2.log", NAME_OTHER},
    {"a.log", NULL, "cam1.3.log", "cam1.4.log", NAME_RENUMBERED},
    {"a.log", NULL, "cam1.3.log", "cam2.4.log", NAME_OTHER},
    {"a.log", NULL, "cam-1.3.log", "cam-2.3.log", NAME_OTHER},
    {"a.log", NULL, "", "a-2027-01-05T10-00-00.120-size.log", NAME_INFIXED},
    {"a.log", NULL, "a-2027-01-05T10-00-00.120-size.log",
     "a-2027-01-06T00-00-00.000-time.log", NAME_SERIES},
    {"a.log", NULL, "a-2027-01-05T10-00-00.120-size.log",
     "a-admin-2027-01-06T00-00-00.000-size.log", NAME_INFIXED},
    {"a.log", NULL, "a-20270105.log", "a-20270106-error.log", NAME_INFIXED},
    {"a.log", "a-20270107-out.log", "a-20270105-out.log",
     "a-20270106-error.log", NAME_INFIXED},
    {"a.log", NULL, "", "a-error.log", NAME_OTHER},
    {"a.log", NULL, "yesterday", "yesterday", NAME_OTHER},
};

static void names_are_classified(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const char *own =
            cases[i].target != NULL ? cases[i].target : cases[i].log;
        enum log_name kind =
            log_name_classify(cases[i].name, cases[i].log, own, cases[i].model);

        if (kind != cases[i].wanted) {
            fail_msg("%s after %s is of kind %d", cases[i].name, cases[i].model,
                     kind);
        }
    }
}

static void only_numbers_that_stand_alone_may_count(void **state)
{
    (void)state;
    assert_true(log_name_may_count_on("c-2.10", "a.log", "c-1.9"));
    assert_true(log_name_may_count_on("c20270102.1", "a.log", "c20270101.2"));
    assert_false(log_name_may_count_on("c2.4", "a.log", "c1.3"));
    assert_false(log_name_may_count_on("c-2.4", "c-1.5", "c-1.3"));
    assert_false(log_name_may_count_on("c-2-4", "c-1.log", "c-1-3"));
    assert_false(log_name_may_count_on("d-1.4", "a.log", "c-1.3"));
    assert_false(log_name_may_count_on("c-1.4", "a.log", ""));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(names_are_classified),
        cmocka_unit_test(only_numbers_that_stand_alone_may_count)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
