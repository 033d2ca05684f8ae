/* test_apply_bundle.c: bodies that share a chunk.
 *
 * Goal: a chunk is garbage when nobody has a slice of it, and not before; what
 * of it is nobody's is counted, also what was refused; moving takes exactly the
 * bodies that are as they were; something erased makes a chunk the first to be
 * looked at; a rewritten chunk is kept for backups exactly while a moved body
 * needs it and nothing in it was erased. Method: commands applied to a database
 * in memory; meta_verify after each test.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/wire.h"
#include "meta/db/meta_sql.h"
#include "meta/format.h"
#include "meta/tables/erasures/meta_erase.h"
#include "meta/tables/history/command_backup.h"
#include "meta/tables/objects/command_bundle.h"
#include "tests/lib/apply_base.h"
#include "tests/lib/commands.h"
#include "tests/lib/random_command.h"

#define CHUNK (RANDOM_SHARED + 1) /* random_slice: ten slices of 100 bytes */

static struct meta_content slice(uint64_t run, uint32_t at, uint8_t *manifest)
{
    random_slice(run, at, manifest);
    return (struct meta_content){.size_bytes = 100,
                                 .manifest = manifest,
                                 .manifest_len = RANDOM_SLICE_SIZE};
}

/* Put @key with slice @at of @run; gives the body. */
static uint64_t put(struct base *b, const char *key, uint64_t run, uint32_t at)
{
    uint8_t manifest[RANDOM_SLICE_SIZE];
    struct meta_content c = slice(run, at, manifest);

    COMMAND(&b->command, OBJECT_PUT, .bucket = bytes_of("b"),
            .key = bytes_of(key), .content = command_content(&c),
            .etag = bytes_of("e"), .attrs = bytes_of("at"), .time_ms = 2);
    assert_int_equal(go(b), 0);
    return number(b, "SELECT max(id) FROM body");
}

static int drop(struct base *b, const char *key)
{
    COMMAND(&b->command, OBJECT_DELETE, .bucket = bytes_of("b"),
            .key = bytes_of(key), .time_ms = 3);
    return go(b);
}

static struct command_bundled item(uint64_t body, uint64_t from, uint32_t at)
{
    uint8_t manifest[RANDOM_SLICE_SIZE];

    random_slice(from, 0, manifest);
    return (struct command_bundled){
        .body = body,
        .run_hi = load_u64(manifest + 8),
        .run_lo = load_u64(manifest + 16) & ~(uint64_t)0xffffff,
        .slice = {at * 100, 100, at}};
}

static int move(struct base *b, const struct command_bundled *bodies,
                size_t count, uint64_t to)
{
    uint8_t manifest[RANDOM_SLICE_SIZE];
    struct meta_content c = slice(to, 0, manifest);

    COMMAND(&b->command, BUNDLE_MOVE, .content = command_content(&c),
            .bodies = COMMAND_LIST(bodies, count), .time_ms = 5);
    return go(b);
}

static void begin(struct base *b)
{
    base_init(b);
    COMMAND(&b->command, BUCKET_CREATE, .bucket = bytes_of("b"),
            .owner = bytes_of("me"), .time_ms = 1);
    assert_int_equal(go(b), 0);
}

#define DEAD "SELECT ifnull(sum(dead), 0) FROM hollow"
#define SHARE "SELECT ifnull(max(share), 0) FROM hollow"
#define GARBAGE "SELECT count(*) FROM garbage"

static void a_chunk_goes_with_its_last_slice(void **state)
{
    struct base b;
    char key[8];

    (void)state;
    begin(&b);
    for (uint32_t i = 0; i < 10; i++) {
        snprintf(key, sizeof key, "k%u", i);
        put(&b, key, CHUNK, i);
    }
    assert_int_equal(number(&b, "SELECT refs FROM run"), 10);
    for (uint32_t i = 0; i < 9; i++) {
        snprintf(key, sizeof key, "k%u", i);
        assert_int_equal(drop(&b, key), 0);
        assert_int_equal(number(&b, DEAD), (i + 1) * 100);
        assert_int_equal(number(&b, SHARE), (i + 1) * 10);
        assert_int_equal(number(&b, GARBAGE), 0);
        assert_int_equal(number(&b, "SELECT count(*) FROM bundled"), 9 - i);
    }
    assert_int_equal(drop(&b, "k9"), 0);
    assert_int_equal(number(&b, GARBAGE), 1);
    assert_int_equal(number(&b, "SELECT count(*) FROM hollow"), 0);
    assert_int_equal(number(&b, "SELECT count(*) FROM bundled"), 0);
    base_close(&b);
}

/* Two names of one body, and a body that is replaced by another of its chunk.
 */
static void copies_and_replacements_keep_the_chunk(void **state)
{
    struct base b;
    uint64_t body;

    (void)state;
    begin(&b);
    body = put(&b, "k", CHUNK, 0);
    COMMAND(&b.command, OBJECT_COPY, .src_bucket = bytes_of("b"),
            .src_key = bytes_of("k"), .body = body, .bucket = bytes_of("b"),
            .key = bytes_of("copy"), .etag = bytes_of("e"),
            .attrs = bytes_of("at"), .time_ms = 4);
    assert_int_equal(go(&b), 0);
    assert_int_equal(drop(&b, "k"), 0);
    assert_int_equal(number(&b, DEAD), 0);
    put(&b, "copy", CHUNK, 1);
    assert_int_equal(number(&b, DEAD), 100);
    assert_int_equal(number(&b, GARBAGE), 0);
    assert_int_equal(drop(&b, "copy"), 0);
    assert_int_equal(number(&b, GARBAGE), 1);
    base_close(&b);
}

static void who_was_refused_leaves_a_hole(void **state)
{
    uint8_t manifest[RANDOM_SLICE_SIZE];
    struct meta_content c = slice(CHUNK, 3, manifest);
    struct base b;

    (void)state;
    begin(&b);
    COMMAND(&b.command, BUNDLE_HOLE, .partition_id = partition_mark(0, 0),
            .content = command_content(&c), .time_ms = 5);
    assert_int_equal(go(&b), 0); /* of a chunk that nobody got */
    assert_int_equal(number(&b, "SELECT count(*) FROM hollow"), 0);
    put(&b, "k", CHUNK, 0);
    COMMAND(&b.command, BUNDLE_HOLE, .partition_id = partition_mark(0, 0),
            .content = command_content(&c), .time_ms = 5);
    assert_int_equal(go(&b), 0);
    assert_int_equal(number(&b, DEAD), 100);
    base_close(&b);
}

static void bodies_move_if_they_are_as_they_were(void **state)
{
    struct command_bundled bodies[4];
    struct base b;

    (void)state;
    begin(&b);
    bodies[0] = item(put(&b, "a", CHUNK, 4), CHUNK, 0);
    bodies[1] = item(put(&b, "b", CHUNK, 5), CHUNK, 1);
    bodies[2] = item(put(&b, "c", CHUNK + 1, 6), CHUNK + 1, 2);
    bodies[3] = item(put(&b, "d", CHUNK, 7), CHUNK, 3);
    assert_int_equal(drop(&b, "b"), 0);
    assert_int_equal(number(&b, DEAD), 100);
    assert_int_equal(move(&b, bodies, 3, CHUNK + 2), 0);
    /* Of the new chunk what was for b is nobody's; d keeps the old one. */
    assert_int_equal(number(&b, "SELECT count(*) FROM hollow"), 2);
    assert_int_equal(number(&b, "SELECT dead FROM hollow ORDER BY hi DESC"),
                     100);
    assert_int_equal(number(&b, DEAD), 300);
    assert_int_equal(number(&b, GARBAGE), 1); /* what c had */
    assert_int_equal(number(&b, "SELECT max(refs) FROM run"), 2);
    assert_int_equal(number(&b,
                            "SELECT count(*) FROM body WHERE"
                            " hex(substr(content, 29, 4)) = 'C8000000'"),
                     1); /* c begins at 200 */
    assert_int_equal(move(&b, bodies, 3, CHUNK + 3), ERR_PRECONDITION);
    assert_int_equal(number(&b, "SELECT count(*) FROM run"), 3);
    assert_int_equal(move(&b, bodies + 3, 1, CHUNK + 2), 0);
    assert_int_equal(number(&b, GARBAGE), 2);
    bodies[3].run_hi += 2; /* that it has now */
    assert_int_equal(move(&b, bodies + 3, 1, CHUNK), ERR_BUSY); /* garbage */
    base_close(&b);
}

static void what_cannot_be_is_refused(void **state)
{
    uint8_t manifest[RANDOM_SLICE_SIZE];
    static const uint8_t upload[META_UPLOAD_ID];
    struct meta_content c = slice(CHUNK, 0, manifest);
    struct command_bundled body;
    struct base b;

    (void)state;
    begin(&b);
    body = item(put(&b, "a", CHUNK, 4), CHUNK, 9);
    body.slice.at = 901; /* beyond the chunk's end */
    assert_int_equal(move(&b, &body, 1, CHUNK + 1), ERR_BAD_INPUT);
    body.slice = (struct command_slice){1000, 1, 0};
    assert_int_equal(move(&b, &body, 1, CHUNK + 1), ERR_BAD_INPUT);
    body.slice = (struct command_slice){0, 0, 0};
    assert_int_equal(move(&b, &body, 1, CHUNK + 1), ERR_BAD_INPUT);
    body.slice.bytes = 100;
    assert_int_equal(move(&b, &body, 1, CHUNK), ERR_BAD_INPUT); /* it has it */
    /* Parts, and what is stored anew, have chunks of their own. */
    COMMAND(&b.command, PART_PUT, .upload = upload, .number = 1,
            .content = command_content(&c), .etag = bytes_of("e"),
            .time_ms = 5);
    assert_int_equal(go(&b), ERR_BAD_INPUT);
    COMMAND(&b.command, BODY_RECODE, .body = body.body, .run_hi = 1,
            .content = command_content(&c), .time_ms = 5);
    assert_int_equal(go(&b), ERR_BAD_INPUT);
    base_close(&b);
}

static void erase(struct base *b, uint64_t request, const char *key,
                  enum meta_erased_how how)
{
    struct command_erased e = {.key = bytes_of(key),
                               .version = META_VERSION_CURRENT,
                               .modified_ms = 2,
                               .size_bytes = 100,
                               .how = how};

    COMMAND(&b->command, ERASE_SOME, .request = request,
            .flags = command_erase_flags(true, false),
            .items = COMMAND_LIST(&e, 1), .time_ms = 9);
    assert_int_equal(go(b), 0);
}

static uint64_t begin_erasure(struct base *b)
{
    const struct command_erase e = {.bucket = BYTES("b"),
                                    .selector = META_ERASE_PREFIX,
                                    .key = BYTES(""),
                                    .field = BYTES(""),
                                    .value = BYTES(""),
                                    .reason = BYTES(""),
                                    .by = BYTES("")};

    COMMAND(&b->command, ERASE_BEGIN, .erase = e, .time_ms = 8);
    assert_int_equal(go(b), 0);
    return b->body;
}

static void what_was_erased_comes_first(void **state)
{
    struct base b;
    uint64_t request;

    (void)state;
    begin(&b);
    put(&b, "a", CHUNK, 0);
    put(&b, "b", CHUNK, 1);
    put(&b, "c", CHUNK, 2);
    put(&b, "d", CHUNK, 3);
    request = begin_erasure(&b);
    erase(&b, request, "a", META_ERASED_KEY); /* its bytes can stay */
    assert_int_equal(number(&b, SHARE), 10);
    erase(&b, request, "b", META_ERASED_BYTES);
    assert_int_equal(number(&b, SHARE), META_HOLLOW_ERASED);
    assert_int_equal(drop(&b, "c"), 0);
    assert_int_equal(number(&b, SHARE), META_HOLLOW_ERASED);
    assert_int_equal(number(&b, DEAD), 300);
    base_close(&b);
}

#define KEPT "SELECT count(*) FROM garbage WHERE since >= " META_SQL_KEPT

/* Puts "a" and "b" into CHUNK, and moves both to the next run. */
static void put_and_move_two(struct base *b, struct command_bundled bodies[2])
{
    begin(b);
    bodies[0] = item(put(b, "a", CHUNK, 0), CHUNK, 0);
    bodies[1] = item(put(b, "b", CHUNK, 1), CHUNK, 1);
    assert_int_equal(move(b, bodies, 2, CHUNK + 1), 0);
    assert_int_equal(number(b, KEPT), 1);
}

static void a_chunk_is_kept_while_a_moved_body_lives(void **state)
{
    struct command_bundled bodies[2];
    struct base b;

    (void)state;
    put_and_move_two(&b, bodies);
    assert_int_equal(drop(&b, "a"), 0);
    assert_int_equal(number(&b, KEPT), 1);
    assert_int_equal(drop(&b, "b"), 0);
    assert_int_equal(number(&b, KEPT), 0);
    assert_int_equal(number(&b, "SELECT since FROM garbage ORDER BY id"), 5);
    assert_int_equal(number(&b, "SELECT count(*) FROM bundle_left"), 0);
    base_close(&b);
}

/* The chunk is left at the time 5. With @made_ms 0, backups are not recorded,
 * as in a cluster with older servers. */
static uint64_t spoiled_by_deleting_a_kept_chunk(uint64_t made_ms)
{
    struct command_bundled bodies[2];
    struct base b;
    uint64_t id, spoiled;

    put_and_move_two(&b, bodies);
    if (made_ms > 0) {
        COMMAND(&b.command, BACKUP_MADE, .entry = 1, .made_ms = made_ms);
        assert_int_equal(go(&b), 0);
    }
    id = number(&b, "SELECT id FROM garbage");
    COMMAND(&b.command, GARBAGE_DONE, .ids = COMMAND_LIST(&id, 1));
    assert_int_equal(go(&b), 0);
    spoiled = number(&b, "SELECT count(*) FROM spoiled");
    base_close(&b);
    return spoiled;
}

static void deleting_a_kept_chunk_spoils_the_backups_that_name_it(void **state)
{
    (void)state;
    assert_int_equal(spoiled_by_deleting_a_kept_chunk(4), 1);
    assert_int_equal(spoiled_by_deleting_a_kept_chunk(6), 0);
    assert_int_equal(spoiled_by_deleting_a_kept_chunk(0), 0);
}

static void no_chunk_is_kept_after_a_move_with_an_index(void **state)
{
    uint8_t manifest[RANDOM_SLICE_SIZE];
    const struct meta_content to = slice(CHUNK + 1, 0, manifest);
    struct command_bundled body;
    struct base b;

    (void)state;
    begin(&b);
    body = item(put(&b, "k", CHUNK, 3), CHUNK, 0);
    COMMAND(&b.command, BUNDLE_REWRITE, .content = command_content(&to),
            .bodies = COMMAND_LIST(&body, 1), .time_ms = 5);
    assert_int_equal(go(&b), 0);
    assert_int_equal(number(&b, GARBAGE), 1);
    assert_int_equal(number(&b, KEPT), 0);
    base_close(&b);
}

static void a_chunk_is_kept_though_a_delete_ends_it(void **state)
{
    struct command_bundled body;
    struct base b;
    uint64_t id;

    (void)state;
    begin(&b);
    body = item(put(&b, "a", CHUNK, 0), CHUNK, 0);
    put(&b, "b", CHUNK, 1);
    assert_int_equal(move(&b, &body, 1, CHUNK + 1), 0);
    assert_int_equal(drop(&b, "b"), 0);
    assert_int_equal(number(&b, KEPT), 1);
    id = number(&b, "SELECT id FROM garbage");
    COMMAND(&b.command, GARBAGE_DONE, .ids = COMMAND_LIST(&id, 1));
    assert_int_equal(go(&b), 0);
    assert_int_equal(number(&b, "SELECT count(*) FROM bundle_left"), 0);
    base_close(&b);
}

static void a_chunk_stays_kept_when_the_time_goes_back(void **state)
{
    struct command_bundled bodies[2];
    struct base b;
    struct query q;

    (void)state;
    put_and_move_two(&b, bodies);
    q = base_query(&b, "UPDATE garbage SET since = ?1", &U64(4));
    assert_false(query_next(&q));
    assert_int_equal(query_close(&q), 0);
    assert_int_equal(number(&b, "SELECT since FROM garbage"),
                     META_GARBAGE_KEPT + 4);
    base_close(&b);
}

static void no_chunk_is_kept_that_holds_erased_bytes(void **state)
{
    struct command_bundled bodies[2];
    struct base b;
    uint64_t request;

    (void)state;
    put_and_move_two(&b, bodies);
    for (uint32_t i = 0; i < 2; i++) {
        bodies[i] = item(bodies[i].body, CHUNK + 1, i);
    }
    assert_int_equal(move(&b, bodies, 2, CHUNK + 2), 0);
    assert_int_equal(number(&b, KEPT), 2);
    request = begin_erasure(&b);
    erase(&b, request, "a", META_ERASED_BYTES);
    assert_int_equal(number(&b, KEPT), 0);
    bodies[1] = item(bodies[1].body, CHUNK + 2, 0);
    assert_int_equal(move(&b, bodies + 1, 1, CHUNK + 3), 0);
    assert_int_equal(number(&b, GARBAGE), 3);
    assert_int_equal(number(&b, KEPT), 0);
    base_close(&b);
}

static void a_destroyed_key_leaves_a_chunk_kept(void **state)
{
    struct command_bundled bodies[2];
    struct base b;

    (void)state;
    put_and_move_two(&b, bodies);
    erase(&b, begin_erasure(&b), "a", META_ERASED_KEY);
    assert_int_equal(number(&b, KEPT), 1);
    base_close(&b);
}

/* The new chunk was written before the erasure, so it has the bytes, too. */
static void what_is_erased_during_a_move_goes_from_the_new_chunk(void **state)
{
    (void)state;
    for (uint64_t from = CHUNK; from <= CHUNK + 1; from++) {
        struct command_bundled bodies[2];
        struct base b;
        begin(&b);
        bodies[0] = item(put(&b, "a", CHUNK, 0), CHUNK, 0);
        bodies[1] = item(put(&b, "b", from, 1), from, 1);
        erase(&b, begin_erasure(&b), "b", META_ERASED_BYTES);
        assert_int_equal(move(&b, bodies, 2, CHUNK + 2), 0);
        assert_int_equal(number(&b, SHARE), META_HOLLOW_ERASED);
        base_close(&b);
    }
}

static void recode(struct base *b, const struct command_bundled *body)
{
    uint8_t manifest[RANDOM_SLICE_SIZE];
    struct meta_content c = slice(CHUNK + 9, 0, manifest);

    manifest[0] = 1; /* a chunk of its own */
    COMMAND(&b->command, BODY_RECODE, .body = body->body,
            .run_hi = body->run_hi, .run_lo = body->run_lo,
            .content = command_content(&c), .time_ms = 6);
    assert_int_equal(go(b), 0);
}

static void what_is_erased_after_recoding_goes_from_its_old_chunk(void **state)
{
    struct command_bundled body;
    struct base b;

    (void)state;
    begin(&b);
    body = item(put(&b, "a", CHUNK, 0), CHUNK, 0);
    put(&b, "b", CHUNK, 1);
    recode(&b, &body);
    assert_int_equal(number(&b, SHARE), META_HOLLOW_RECODED);
    erase(&b, begin_erasure(&b), "a", META_ERASED_BYTES);
    assert_int_equal(number(&b, SHARE), META_HOLLOW_ERASED);
    base_close(&b);
}

/* Its old chunks may be outside the zones that it must now stay in. */
static void no_chunk_is_kept_for_a_recoded_body(void **state)
{
    struct command_bundled bodies[2];
    struct base b;

    (void)state;
    put_and_move_two(&b, bodies);
    assert_int_equal(drop(&b, "b"), 0);
    bodies[0] = item(bodies[0].body, CHUNK + 1, 0);
    recode(&b, &bodies[0]);
    assert_int_equal(number(&b, GARBAGE), 2);
    assert_int_equal(number(&b, KEPT), 0);
    base_close(&b);
}

/* Its command was on its way while all others were deleted, and the chunk with
 * them. */
static void a_chunk_that_is_gone_is_named_by_nobody(void **state)
{
    uint8_t manifest[RANDOM_SLICE_SIZE];
    struct meta_content c = slice(CHUNK, 1, manifest);
    struct base b;
    uint64_t id;

    (void)state;
    begin(&b);
    put(&b, "k0", CHUNK, 0);
    assert_int_equal(drop(&b, "k0"), 0);
    id = number(&b, "SELECT id FROM garbage");
    COMMAND(&b.command, OBJECT_PUT, .bucket = bytes_of("b"),
            .key = bytes_of("k1"), .content = command_content(&c),
            .etag = bytes_of("e"), .attrs = bytes_of("at"), .time_ms = 2);
    assert_int_equal(go(&b), ERR_BUSY);
    COMMAND(&b.command, GARBAGE_DONE, .ids = COMMAND_LIST(&id, 1));
    assert_int_equal(go(&b), 0);
    assert_int_equal(number(&b, "SELECT count(*) FROM run"), 0);
    COMMAND(&b.command, OBJECT_PUT, .bucket = bytes_of("b"),
            .key = bytes_of("k1"), .content = command_content(&c),
            .etag = bytes_of("e"), .attrs = bytes_of("at"), .time_ms = 2);
    assert_int_equal(go(&b), ERR_BUSY);
    put(&b, "k1", CHUNK + 1, 1); /* a later one */
    base_close(&b);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_chunk_goes_with_its_last_slice),
        cmocka_unit_test(copies_and_replacements_keep_the_chunk),
        cmocka_unit_test(who_was_refused_leaves_a_hole),
        cmocka_unit_test(bodies_move_if_they_are_as_they_were),
        cmocka_unit_test(what_cannot_be_is_refused),
        cmocka_unit_test(what_was_erased_comes_first),
        cmocka_unit_test(a_chunk_is_kept_while_a_moved_body_lives),
        cmocka_unit_test(deleting_a_kept_chunk_spoils_the_backups_that_name_it),
        cmocka_unit_test(no_chunk_is_kept_after_a_move_with_an_index),
        cmocka_unit_test(a_chunk_is_kept_though_a_delete_ends_it),
        cmocka_unit_test(a_chunk_stays_kept_when_the_time_goes_back),
        cmocka_unit_test(no_chunk_is_kept_that_holds_erased_bytes),
        cmocka_unit_test(a_destroyed_key_leaves_a_chunk_kept),
        cmocka_unit_test(what_is_erased_during_a_move_goes_from_the_new_chunk),
        cmocka_unit_test(what_is_erased_after_recoding_goes_from_its_old_chunk),
        cmocka_unit_test(no_chunk_is_kept_for_a_recoded_body),
        cmocka_unit_test(a_chunk_that_is_gone_is_named_by_nobody),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
