/* test_hello.c: an agent is told from other clients.
 *
 * Goal: only the list of suites that released agents send counts. Method: that
 * list byte by byte, cut at each length and changed in each byte.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "fleet/hello.h"

#define SUITES_AT 37

static void only_the_whole_list_is_an_agent(void **state)
{
    uint8_t hello[] = {3,    3,    [34] = 2, 7,    7,    0,    14,
                       0xc0, 0x2b, 0xc0,     0x2c, 0xcc, 0xa9, 0xc0,
                       0x2f, 0xc0, 0x30,     0xcc, 0xa8, 0,    0xff};

    (void)state;
    assert_true(hello_is_agent(hello, sizeof hello));
    for (size_t len = 0; len < sizeof hello; len++) {
        assert_false(hello_is_agent(hello, len));
    }
    for (size_t i = SUITES_AT; i < sizeof hello; i++) {
        hello[i] ^= 1;
        assert_false(hello_is_agent(hello, sizeof hello));
        hello[i] ^= 1;
    }
    hello[34] = 255; /* a session id that leads beyond the end */
    assert_false(hello_is_agent(hello, sizeof hello));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_the_whole_list_is_an_agent),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
