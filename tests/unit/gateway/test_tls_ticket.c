/* Goal: the key of session tickets lasts an hour, and never comes back. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "gateway/tls_ticket.h"

static uint8_t first[TLS_TICKET_KEY_BYTES], later[TLS_TICKET_KEY_BYTES];

static void the_key_is_replaced_after_its_life(void **state)
{
    (void)state;
    tls_ticket_key(5, first);
    tls_ticket_key(5 + TLS_TICKET_LIFE_MS - 1, later);
    assert_memory_equal(first, later, sizeof first);
    tls_ticket_key(5 + TLS_TICKET_LIFE_MS, later);
    assert_memory_not_equal(first, later, sizeof first);
}

static void a_forgotten_key_is_replaced_at_once(void **state)
{
    static const uint8_t wiped[TLS_TICKET_KEY_BYTES];

    (void)state;
    tls_ticket_key(0, first);
    tls_ticket_forget();
    tls_ticket_key(0, later);
    assert_memory_not_equal(first, later, sizeof first);
    assert_memory_not_equal(wiped, later, sizeof first);
}

int main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_key_is_replaced_after_its_life),
        cmocka_unit_test(a_forgotten_key_is_replaced_at_once),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
