/* test_meta_groups_erase.c: erasures in a catalogue in partitions.
 *
 * Goal: one is done when it is done everywhere, and a cancelled one takes
 * nothing anywhere. Method: passes over keys of all partitions, some of them
 * held.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "meta/command/command_decode.h"
#include "meta/tables/erasures/meta_erase.h"
#include "tests/lib/commands.h"
#include "tests/lib/partitions.h"

#define ERASED 30

static uint64_t ask_to_erase(struct meta *m)
{
    const struct command_erase e = {.bucket = BYTES("b"),
                                    .selector = META_ERASE_PREFIX,
                                    .key = BYTES("k"),
                                    .field = BYTES(""),
                                    .value = BYTES(""),
                                    .reason = BYTES(""),
                                    .by = BYTES("")};
    struct meta_proposal p = {0};
    struct buf b = {0};

    COMMAND(&b, ERASE_BEGIN, .erase = e, .time_ms = 5);
    assert_int_equal(ask(m, &b, &p), 0);
    buf_free(&b);
    return p.body;
}

/* A whole pass over what is there; gives what is known of the request then. */
static int pass_over(struct meta *m, uint64_t id, struct meta_erase *out)
{
    const struct meta_list_query q = {.bucket = "b",
                                      .prefix = "k",
                                      .delimiter = "",
                                      .after = "",
                                      .max = ERASED};
    struct command_erased items[ERASED];
    struct meta_list list;
    struct buf b = {0};
    int rc;

    assert_int_equal(meta_list_versions(m, &q, &list, NULL), 0);
    for (size_t i = 0; i < list.count; i++) {
        const struct meta_list_entry *e = &list.entries[i];
        items[i] = (struct command_erased){bytes_of(e->name), e->version,
                                           e->modified_ms, e->size_bytes,
                                           META_ERASED_BYTES};
    }
    COMMAND(&b, ERASE_SOME, .request = id,
            .flags = command_erase_flags(true, true),
            .items = COMMAND_LIST(items, list.count), .time_ms = 6);
    meta_list_free(&list);
    rc = ask(m, &b, NULL);
    buf_free(&b);
    assert_int_equal(meta_erase_get(m, id, out, NULL), 0);
    return rc;
}

static void hold(struct meta *m, const char *key, bool on)
{
    struct command_more more = {.hold = on};
    struct buf b = {0};

    command_object_set(&b, COMMAND_OBJECT_HOLD, "b", key, &more, 5);
    assert_int_equal(ask(m, &b, NULL), 0);
    buf_free(&b);
}

static void with_keys(struct store *s)
{
    struct command_more locked = {.locked = true};
    struct buf b = {0};
    char key[16];

    *s = store_new(PARTITIONS);
    COMMAND(&b, BUCKET_CREATE, .bucket = bytes_of("b"), .owner = bytes_of("me"),
            .time_ms = 1);
    command_add_more(&b, 0, &locked);
    assert_int_equal(ask(s->m, &b, NULL), 0);
    for (int i = 0; i < ERASED; i++) {
        snprintf(key, sizeof key, "k%d", i + 10);
        assert_int_equal(put(s->m, key, "x"), 0);
    }
    buf_free(&b);
}

static void an_erasure_is_done_when_it_is_everywhere(void **state)
{
    struct meta_erased *list;
    struct meta_erase e;
    struct store s;
    uint8_t digest[META_ERASE_DIGEST];
    uint64_t id;
    size_t count;

    (void)state;
    with_keys(&s);
    hold(s.m, "k17", true);
    hold(s.m, "k23", true);
    id = ask_to_erase(s.m);
    assert_int_equal(pass_over(s.m, id, &e), 0);
    assert_int_equal(e.state, META_ERASE_BLOCKED);
    assert_int_equal(e.held, 2);
    assert_int_equal(e.versions, ERASED - 2);
    memcpy(digest, e.digest, sizeof digest);
    meta_erase_free(&e);
    hold(s.m, "k17", false);
    hold(s.m, "k23", false);
    assert_int_equal(pass_over(s.m, id, &e), 0);
    assert_int_equal(e.state, META_ERASE_DONE);
    assert_int_equal(e.held, 0);
    assert_int_equal(e.versions, ERASED);
    assert_int_equal(e.bytes, ERASED);
    assert_memory_not_equal(digest, e.digest, sizeof digest);
    for (unsigned i = 1; i < PARTITIONS; i++) {
        assert_int_not_equal(e.shares[i - 1], 0);
        assert_in_range(e.shares[i - 1], 1, 1000); /* of its own log */
    }
    meta_erase_free(&e);
    assert_int_equal(pass_over(s.m, id, &e), ERR_PRECONDITION);
    meta_erase_free(&e);
    assert_int_equal(meta_erased_list(s.m, id, &list, &count, NULL), 0);
    assert_int_equal(count, ERASED);
    assert_string_equal(list[0].key, "k10");
    assert_string_equal(list[ERASED - 1].key, "k39");
    meta_erased_free(list, count);
    store_free(&s);
}

static void a_cancelled_erasure_takes_nothing_anywhere(void **state)
{
    struct command_erased item = {BYTES("k10"), META_VERSION_NULL, 2, 1,
                                  META_ERASED_BYTES};
    struct buf b = {0}, share = {0};
    const uint16_t of[1] = {0};
    struct meta_erase e;
    struct command c;
    struct store s;
    uint64_t id;

    (void)state;
    with_keys(&s);
    id = ask_to_erase(s.m);
    COMMAND(&b, ERASE_CANCEL, .request = id);
    assert_int_equal(ask(s.m, &b, NULL), 0);
    assert_int_equal(pass_over(s.m, id, &e), ERR_PRECONDITION);
    assert_int_equal(e.state, META_ERASE_CANCELLED);
    assert_int_equal(e.versions, 0);
    meta_erase_free(&e);
    /* Nor by a pass that was on its way. */
    COMMAND(&b, ERASE_SOME, .request = id,
            .flags = command_erase_flags(true, true),
            .items = COMMAND_LIST(&item, 1), .time_ms = 6);
    assert_int_equal(command_decode(b.data, b.len, &c, NULL), 0);
    command_erase_share(&share, &c.as_ERASE_SOME, "b", of, 0, false);
    for (unsigned i = 0; i < PARTITIONS; i++) {
        assert_int_equal(
            meta_propose_wait(meta_partition(s.m, i), &share, NULL, NULL),
            ERR_PRECONDITION);
    }
    buf_free(&share);
    buf_free(&b);
    store_free(&s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_erasure_is_done_when_it_is_everywhere),
        cmocka_unit_test(a_cancelled_erasure_takes_nothing_anywhere),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
