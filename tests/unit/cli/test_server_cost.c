/* test_server_cost.c: what servers say that they have used.
 *
 * Goal: the figures of several servers are added up; what one of them does not
 * tell is not known; names that only begin alike are not mixed up.
 * Method: pages of metrics that the test wrote down, alone and over HTTP.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/err.h"
#include "base/mem.h"
#include "cli/bench/server_cost.h"
#include "tests/lib/canned_server.h"

#define PAGE                                   \
    "# HELP process_cpu_seconds_total Time.\n" \
    "process_cpu_seconds_total_else 99\n"      \
    "process_cpu_seconds_total 1.25\n"         \
    "process_resident_memory_bytes 4096\n"
#define WRITTEN "godwit_written_bytes_total 5000000000\n"
#define SENT "godwit_peers_sent_bytes_total 1.5e+10\n"

static const struct server_cost all_known = {
    .known = true, .written_known = true, .sent_known = true};

static void figures_are_added_up(void **state)
{
    struct server_cost sum = all_known;

    (void)state;
    server_cost_add(PAGE WRITTEN SENT, &sum);
    server_cost_add(PAGE WRITTEN SENT, &sum);
    assert_true(sum.known && sum.written_known && sum.sent_known);
    assert_true(sum.cpu_s > 2.49 && sum.cpu_s < 2.51);
    assert_int_equal(sum.rss_bytes, 8192);
    assert_int_equal(sum.written_bytes, 10000000000);
    assert_int_equal(sum.sent_bytes, 30000000000);
}

static void what_one_does_not_tell_is_not_known(void **state)
{
    struct server_cost sum = all_known;

    (void)state;
    server_cost_add(PAGE, &sum);
    assert_true(sum.known);
    assert_false(sum.written_known || sum.sent_known);
    server_cost_add(PAGE WRITTEN, &sum);
    assert_false(sum.written_known);
    server_cost_add(NULL, &sum); /* it answered no page */
    assert_false(sum.known);
}

static char *answer(const char *status, const char *page)
{
    return mem_printf("HTTP/1.1 %s\r\nContent-Length: %zu\r\n\r\n%s", status,
                      strlen(page), page);
}

static void each_server_of_a_list_is_asked(void **state)
{
    char *good = answer("200 OK", PAGE WRITTEN SENT);
    char *none = answer("404 Not Found", PAGE);
    const struct canned_reply first[] = {{.text = good, .close = true},
                                         {.text = good, .close = true}};
    const struct canned_reply second[] = {{.text = good, .close = true},
                                          {.text = none, .close = true}};
    struct canned_server *a = canned_start(first, 2);
    struct canned_server *b = canned_start(second, 2);
    char *urls = mem_printf("%s,%s", canned_endpoint(a), canned_endpoint(b));
    struct server_cost sum = {0};

    (void)state;
    assert_int_equal(server_cost_ask(urls, NULL, &sum, NULL), 0);
    assert_true(sum.known);
    assert_int_equal(sum.rss_bytes, 8192);
    assert_non_null(strstr(canned_request(b, 0), "GET /-/metrics "));
    assert_int_equal(server_cost_ask(urls, NULL, &sum, NULL), 0);
    assert_false(sum.known);
    canned_stop(a);
    canned_stop(b);
    free(urls);
    free(good);
    free(none);
}

static void bad_lists_say_what_is_wrong(void **state)
{
    struct server_cost sum = {.rss_bytes = 7};
    char many[SERVER_COST_MAX * 2 + 2];
    struct err err = {{0}};

    (void)state;
    assert_int_equal(server_cost_ask("here:9000", NULL, &sum, &err),
                     ERR_BAD_INPUT);
    assert_non_null(strstr(err.text, "here:9000"));
    memset(many, ',', sizeof many - 1);
    many[sizeof many - 1] = '\0';
    assert_int_equal(server_cost_ask(many, NULL, &sum, &err), ERR_BAD_INPUT);
    assert_int_equal(sum.rss_bytes, 7);
}

static void a_process_that_is_not_there_is_named(void **state)
{
    struct server_cost c = {0};
    struct err err = {{0}};

    (void)state;
    assert_int_equal(server_cost_of_process(4194304, &c, &err), ERR_NOT_FOUND);
    assert_non_null(strstr(err.text, "4194304"));
    assert_int_equal(server_cost_of_process(1, &c, &err), 0);
    assert_true(c.known);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(figures_are_added_up),
        cmocka_unit_test(what_one_does_not_tell_is_not_known),
        cmocka_unit_test(each_server_of_a_list_is_asked),
        cmocka_unit_test(bad_lists_say_what_is_wrong),
        cmocka_unit_test(a_process_that_is_not_there_is_named),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
