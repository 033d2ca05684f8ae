/* Goal: messages and members have the bytes of release 0.1, and no other bytes
 * make one.
 * Method: an example of each as that release writes it: read, written again,
 * cut off at each place, and with each bit turned.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/wire.h"
#include "meta/raft/raft_entry.h"
#include "meta/raft/raft_message.h"

static const char *const examples[] = {
    /* APPEND of entries "entry 1" and "entry 2, longer" */
    "0101050000000000000006000000000000000700000000000000080000000000000002"
    "0000000300000000000000010008000000656e747279203100"
    "0400000000000000020010000000656e74727920322c206c6f6e67657200",
    "010209000000000000000a000000000000000b00000000000000",
    "01030c000000000000000d000000000000000e000000000000000f0000000000000001",
    "01030c000000000000000d000000000000000e000000000000000f0000000000000002",
    "010410000000000000000102",
    "010410000000000000000001",
    /* SNAPSHOT, with members 1 and 7 */
    "0105110000000000000012000000000000001300000000000000140000000000000010"
    "000000656e74727920322c206c6f6e6765720002000000"
    "0100000000000000010b0000003132372e302e302e313a31"
    "0700000000000000020b0000003132372e302e302e313a32",
    "0106150000000000000016000000000000001700000000000000",
};
#define EXAMPLES (sizeof examples / sizeof examples[0])

/* An entry with the same members. */
static const char members[] =
    "01020000000000000001000000000000003132372e302e302e313a31000107"
    "000000000000003132372e302e302e313a3200020000000000";

static struct buf from_hex(const char *hex)
{
    struct buf b = {0};

    for (unsigned byte; sscanf(hex, "%2x", &byte) == 1; hex += 2) {
        put_u8(&b, (uint8_t)byte);
    }
    return b;
}

static void each_message_is_as_release_0_1_has_it(void **state)
{
    (void)state;
    for (size_t i = 0; i < EXAMPLES; i++) {
        struct buf a = from_hex(examples[i]), b = {0};
        struct raft_message m;
        assert_int_equal(raft_message_decode(a.data, a.len, &m, NULL), 0);
        raft_message_encode(&m, &b);
        assert_int_equal(a.len, b.len);
        assert_memory_equal(a.data, b.data, a.len);
        raft_message_free(&m);
        buf_free(&a);
        buf_free(&b);
    }
}

static void fields_stand_where_they_are_said_to(void **state)
{
    struct buf b = from_hex(examples[0]);
    struct raft_message m;

    (void)state;
    assert_int_equal(raft_message_decode(b.data, b.len, &m, NULL), 0);
    assert_int_equal(m.type, RAFT_APPEND);
    assert_int_equal(m.term, 5);
    assert_int_equal(m.index, 6);
    assert_int_equal(m.index_term, 7);
    assert_int_equal(m.commit, 8);
    assert_int_equal(m.count, 2);
    assert_int_equal(m.entries[1]->index, 8);
    assert_int_equal(m.entries[1]->term, 4);
    assert_int_equal(m.entries[1]->type, RAFT_ENTRY_NOTHING);
    assert_string_equal((char *)m.entries[1]->data, "entry 2, longer");
    raft_message_free(&m);
    buf_free(&b);
    b = from_hex(examples[6]);
    assert_int_equal(raft_message_decode(b.data, b.len, &m, NULL), 0);
    assert_int_equal(m.base->index, 18);
    assert_int_equal(m.base->term, 19);
    assert_int_equal(m.base->servers_index, 20);
    assert_int_equal(m.base->servers.count, 2);
    assert_int_equal(m.base->servers.list[1].id, 7);
    assert_int_equal(m.base->servers.list[1].role, RAFT_SPARE);
    assert_string_equal(m.base->servers.list[1].address, "127.0.0.1:2");
    raft_message_free(&m);
    buf_free(&b);
}

static void what_is_cut_off_or_longer_is_none(void **state)
{
    (void)state;
    for (size_t i = 0; i < EXAMPLES; i++) {
        struct buf b = from_hex(examples[i]);
        struct raft_message m;
        for (size_t n = 0; n < b.len; n++) {
            assert_int_equal(raft_message_decode(b.data, n, &m, NULL),
                             ERR_BAD_INPUT);
        }
        put_u8(&b, 0);
        assert_int_equal(raft_message_decode(b.data, b.len, &m, NULL),
                         ERR_BAD_INPUT);
        buf_free(&b);
    }
}

/* Bytes that make a message make it again. */
static void a_turned_bit_does_no_harm(void **state)
{
    (void)state;
    for (size_t i = 0; i < EXAMPLES; i++) {
        struct buf b = from_hex(examples[i]);
        for (size_t bit = 0; bit < 8 * b.len; bit++) {
            struct raft_message m;
            uint8_t *at = (uint8_t *)b.data + bit / 8;
            *at ^= (uint8_t)(1 << bit % 8);
            if (raft_message_decode(b.data, b.len, &m, NULL) == 0) {
                struct buf again = {0};
                raft_message_encode(&m, &again);
                assert_int_equal(again.len, b.len);
                buf_free(&again);
                raft_message_free(&m);
            }
            *at ^= (uint8_t)(1 << bit % 8);
        }
        buf_free(&b);
    }
}

static void members_are_as_release_0_1_has_them(void **state)
{
    struct buf b = from_hex(members);
    struct raft_servers s;
    struct raft_entry *e;

    (void)state;
    assert_true(raft_servers_decode(&s, b.data, b.len));
    assert_int_equal(s.count, 2);
    assert_true(raft_servers_vote(&s, 1));
    assert_false(raft_servers_vote(&s, 7));
    e = raft_servers_encode(&s);
    assert_int_equal(e->len, b.len);
    assert_memory_equal(e->data, b.data, b.len);
    raft_entry_free(e);
    raft_servers_close(&s);
    for (size_t n = 0; n < b.len - 5; n++) { /* zeros follow */
        assert_false(raft_servers_decode(&s, b.data, n));
    }
    buf_free(&b);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_message_is_as_release_0_1_has_it),
        cmocka_unit_test(fields_stand_where_they_are_said_to),
        cmocka_unit_test(what_is_cut_off_or_longer_is_none),
        cmocka_unit_test(a_turned_bit_does_no_harm),
        cmocka_unit_test(members_are_as_release_0_1_has_them),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
