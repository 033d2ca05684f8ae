/* test_pager.c: reading a list of the admin API to its end.
 *
 * Goal: each item comes once, and no server keeps the pager busy for ever.
 * Method: a function stands in for the server.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/err.h"
#include "cli/frame/pager.h"

#define PAGE 1000

struct server {
    long items;
    bool ignores_cursor;
};

static int serve(const struct pager *p, const char *const *query,
                 struct answer *out, struct err *err)
{
    const struct server *s = p->arg;
    long after = 0;

    (void)err;
    if (query[0] != NULL && !s->ignores_cursor) {
        assert_string_equal(query[0], "after");
        after = strtol(query[1], NULL, 10);
    }
    answer_free(out);
    buf_printf(&out->text, "{\"%s\":[", p->list->items);
    for (long id = after + 1; id <= s->items && id <= after + PAGE; id++) {
        buf_printf(&out->text, "%s{\"id\":%ld}", id > after + 1 ? "," : "", id);
    }
    buf_str(&out->text, "]}");
    answer_parse(out);
    return 0;
}

static void expect(const struct pager_list *list, struct server s, size_t pages,
                   long items, int rc)
{
    struct pager p = {.list = list, .ask = serve, .arg = &s};
    long seen = 0;

    while (pager_next(&p, NULL)) {
        ANSWER_EACH (item, p.page.root, list->items) {
            assert_int_equal(answer_u64(item, "id"), ++seen);
        }
    }
    assert_int_equal(p.pages, pages);
    assert_int_equal(seen, items);
    assert_int_equal(pager_close(&p), rc);
}

static void a_list_ends_with_the_first_page_that_is_not_full(void **state)
{
    (void)state;
    expect(&pager_erasures, (struct server){.items = 0}, 1, 0, 0);
    expect(&pager_erasures, (struct server){.items = 999}, 1, 999, 0);
    expect(&pager_erasures, (struct server){.items = 1000}, 2, 1000, 0);
    expect(&pager_erasures, (struct server){.items = 2001}, 3, 2001, 0);
}

static void a_list_without_a_cursor_has_one_page(void **state)
{
    (void)state;
    expect(&pager_groups, (struct server){.items = PAGE}, 1, PAGE, 0);
}

static void a_page_that_comes_again_is_an_error(void **state)
{
    (void)state;
    expect(&pager_erasures, (struct server){2001, .ignores_cursor = true}, 1,
           PAGE, ERR_CORRUPT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_list_ends_with_the_first_page_that_is_not_full),
        cmocka_unit_test(a_list_without_a_cursor_has_one_page),
        cmocka_unit_test(a_page_that_comes_again_is_an_error),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
