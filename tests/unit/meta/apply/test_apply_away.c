/* test_apply_away.c: bytes that are stored at a remote.
 *
 * Goal: remote bytes are released with their last version and never before;
 * bytes that may be deleted can never be used; their key goes with the version;
 * and nothing that is retained leaves the drives.
 * Method: commands applied to a database in memory; meta_verify after each
 * test.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/wire.h"
#include "meta/format.h"
#include "meta/tables/moves/command_move.h"
#include "tests/lib/apply_base.h"
#include "tests/lib/commands.h"
#include "tests/lib/golden.h"

#define KEY "the wrapped data key"
#define STATE "SELECT state FROM away"
#define GARBAGE "SELECT count(*) FROM garbage"
#define AWAY_BYTES "SELECT sum(bytes) FROM away_count"
#define REPAIRED "SELECT count(*) FROM version WHERE attrs = x'6e6577'"
#define LOCAL 40 /* bytes of a manifest of one chunk */

static const struct command_bytes attrs = {(const uint8_t *)"at", 2};

static struct command_bytes local(uint8_t run, uint8_t out[LOCAL])
{
    memset(out, 0, LOCAL);
    out[0] = 1;
    out[8] = run;
    return (struct command_bytes){out, LOCAL};
}

static struct meta_away sealed(uint8_t id)
{
    return (struct meta_away){.id = {id},
                              .bytes = 100,
                              .place = "VAULT",
                              .remote = "far",
                              .bucket = "vault",
                              .key = "p/",
                              .sealed = true,
                              .piece_shift = 20};
}

/* The manifest is valid until @out is cleared. */
static struct command_bytes with_key(struct meta_away a, struct buf *out)
{
    a.wrapped = (struct command_bytes){(const uint8_t *)KEY, sizeof KEY};
    buf_clear(out);
    command_away_encode(&a, out);
    return (struct command_bytes){out->data, out->len};
}

static int put(struct base *b, const char *key, struct command_bytes manifest)
{
    struct meta_content c = {.size_bytes = 100,
                             .manifest = manifest.p,
                             .manifest_len = manifest.len};

    COMMAND(&b->command, OBJECT_PUT, .bucket = bytes_of("b"),
            .key = bytes_of(key), .content = command_content(&c),
            .etag = bytes_of("e"), .attrs = attrs, .time_ms = 2);
    return go(b);
}

static int drop(struct base *b, const char *key)
{
    COMMAND(&b->command, OBJECT_DELETE, .bucket = bytes_of("b"),
            .key = bytes_of(key), .time_ms = 3);
    return go(b);
}

static int place(struct base *b, uint64_t body, struct command_bytes from,
                 struct command_bytes to)
{
    struct command_version_place p = {.bucket = BYTES("b"),
                                      .key = BYTES("k"),
                                      .time_ms = 4,
                                      .body = body,
                                      .read_attrs = attrs,
                                      .attrs = attrs};

    command_place_swap(&p, from, to);
    command_encode(&b->command, COMMAND_VERSION_PLACE, &p);
    return go(b);
}

static void change(struct base *b, enum meta_away_change what, uint8_t id)
{
    COMMAND(&b->command, AWAY_CHANGE, .place = bytes_of("VAULT"),
            .change = what, .ids = bytes_at(sealed(id).id, META_AWAY_ID));
    assert_int_equal(go(b), 0);
}

/* "k" is on the drives, and the upload of the bytes 1 has begun. */
struct scene {
    struct base b;
    uint8_t bytes[LOCAL];
    struct buf buf;
    struct command_bytes here, there;
    uint64_t body;
};

static void begin(struct scene *s, bool locked)
{
    struct meta_away a = sealed(1);

    base_init(&s->b);
    s->buf = (struct buf){0};
    s->here = local(1, s->bytes);
    s->there = with_key(a, &s->buf);
    COMMAND(&s->b.command, BUCKET_CREATE, .bucket = bytes_of("b"),
            .owner = bytes_of("me"), .time_ms = 1);
    command_add_more(&s->b.command, 0,
                     &(struct command_more){.locked = locked});
    assert_int_equal(go(&s->b), 0);
    assert_int_equal(put(&s->b, "k", s->here), 0);
    s->body = s->b.body;
    command_away_begin(&s->b.command, &a, 2);
    assert_int_equal(go(&s->b), 0);
}

static void end(struct scene *s)
{
    buf_free(&s->buf);
    base_close(&s->b);
}

static void bytes_are_deleted_after_their_version_and_not_before(void **state)
{
    struct scene s;

    (void)state;
    begin(&s, false);
    assert_int_equal(place(&s.b, s.body, s.here, s.there), 0);
    assert_int_equal(number(&s.b, GARBAGE), 1);
    assert_int_equal(number(&s.b, AWAY_BYTES), 100);
    change(&s.b, META_AWAY_DOOM, 1);
    change(&s.b, META_AWAY_FORGET, 1);
    change(&s.b, META_AWAY_MISS, 1);
    change(&s.b, META_AWAY_DAMAGE, 1);
    change(&s.b, META_AWAY_MISS, 1);
    assert_int_equal(number(&s.b, "SELECT missing FROM away"),
                     META_AWAY_DAMAGED);
    assert_int_equal(number(&s.b, STATE), META_AWAY_USED);
    assert_int_equal(number(&s.b, "SELECT missing FROM away_count"), 1);
    assert_int_equal(meta_verify_on(&s.b.db, report, NULL), 0);

    assert_int_equal(drop(&s.b, "k"), 0);
    change(&s.b, META_AWAY_FORGET, 1);
    assert_int_equal(number(&s.b, STATE), META_AWAY_RELEASED);
    assert_int_equal(
        number(&s.b, "SELECT instr(manifest, 'wrapped') FROM away"), 0);
    assert_int_equal(number(&s.b, GARBAGE), 1);
    assert_int_equal(number(&s.b, AWAY_BYTES), 0);
    assert_int_equal(put(&s.b, "again", s.there), ERR_BUSY);
    change(&s.b, META_AWAY_DOOM, 1);
    change(&s.b, META_AWAY_FORGET, 1);
    assert_int_equal(number(&s.b, "SELECT count(*) FROM away"), 0);
    end(&s);
}

static void an_abandoned_upload_cannot_be_used(void **state)
{
    struct scene s;

    (void)state;
    begin(&s, false);
    change(&s.b, META_AWAY_DOOM, 1);
    assert_int_equal(place(&s.b, s.body, s.here, s.there), ERR_BUSY);
    change(&s.b, META_AWAY_FORGET, 1);
    assert_int_equal(place(&s.b, s.body, s.here, s.there), ERR_BUSY);
    assert_int_equal(number(&s.b, GARBAGE), 0);
    end(&s);
}

static void a_version_that_has_changed_does_not_move(void **state)
{
    uint8_t other[LOCAL];
    struct scene s;

    (void)state;
    begin(&s, false);
    assert_int_equal(place(&s.b, s.body, local(2, other), s.there),
                     ERR_PRECONDITION);
    assert_int_equal(place(&s.b, s.body + 1, s.here, s.there),
                     ERR_PRECONDITION);
    encode_object_attrs(&s.b.command, "b", "k", 0, attrs.p, attrs.len, "acl", 3,
                        3);
    assert_int_equal(go(&s.b), 0);
    assert_int_equal(place(&s.b, s.body, s.here, s.there), ERR_PRECONDITION);
    assert_int_equal(number(&s.b, STATE), META_AWAY_BEGUN);
    end(&s);
}

static int copy(struct base *b, uint64_t body, const char *to)
{
    COMMAND(&b->command, OBJECT_COPY, .src_bucket = bytes_of("b"),
            .src_key = bytes_of("k"), .body = body, .bucket = bytes_of("b"),
            .key = bytes_of(to), .etag = bytes_of("e"), .attrs = bytes_of("at"),
            .time_ms = 4);
    return go(b);
}

static void a_copy_stays_on_the_drives(void **state)
{
    struct scene s;

    (void)state;
    begin(&s, false);
    assert_int_equal(copy(&s.b, s.body, "before"), 0);
    assert_int_equal(place(&s.b, s.body, s.here, s.there), 0);
    assert_int_not_equal(s.b.body, s.body);
    assert_int_equal(copy(&s.b, s.b.body, "after"), ERR_PRECONDITION);
    assert_int_equal(number(&s.b, GARBAGE), 0);
    assert_int_equal(drop(&s.b, "before"), 0);
    assert_int_equal(number(&s.b, GARBAGE), 1);
    assert_int_equal(number(&s.b, STATE), META_AWAY_USED);
    end(&s);
}

static void a_restored_copy_is_a_second_place(void **state)
{
    struct meta_away a = sealed(1);
    struct command_bytes both;
    struct buf buf = {0};
    uint8_t bytes[LOCAL];
    struct scene s;

    (void)state;
    begin(&s, false);
    a.copy = local(2, bytes);
    both = with_key(a, &buf);
    assert_int_equal(place(&s.b, s.body, s.here, s.there), 0);
    assert_int_equal(place(&s.b, s.body, s.there, both), 0);
    assert_int_equal(number(&s.b, "SELECT sum(refs) FROM run"), 1);
    assert_int_equal(meta_verify_on(&s.b.db, report, NULL), 0);
    assert_int_equal(place(&s.b, s.body, both, s.there), 0);
    assert_int_equal(number(&s.b, GARBAGE), 2);
    assert_int_equal(number(&s.b, STATE), META_AWAY_USED);
    assert_int_equal(number(&s.b, AWAY_BYTES), 100);
    assert_int_equal(place(&s.b, s.body, s.there, both), ERR_BUSY);
    buf_free(&buf);
    end(&s);
}

static void a_held_version_does_not_leave(void **state)
{
    struct scene s;

    (void)state;
    begin(&s, true);
    command_object_set(&s.b.command, COMMAND_OBJECT_HOLD, "b", "k",
                       &(struct command_more){.hold = true}, 3);
    assert_int_equal(go(&s.b), 0);
    assert_int_equal(place(&s.b, s.body, s.here, s.there), ERR_RETAINED);
    end(&s);
}

static void plain_bytes_are_counted_and_never_deleted(void **state)
{
    const struct meta_away a = {.bytes = 100,
                                .place = "move/b",
                                .remote = "old",
                                .bucket = "b",
                                .key = "k",
                                .offset = 20,
                                .object_bytes = 120,
                                .has_md5 = true};
    struct buf manifest = {0};
    struct meta_away back;
    struct scene s;

    (void)state;
    begin(&s, false);
    command_away_encode(&a, &manifest);
    for (size_t len = COMMAND_RUN_SIZE; len < manifest.len; len++) {
        assert_false(command_away_decode(manifest.data, len, &back));
        assert_int_equal(
            put(&s.b, "p", (struct command_bytes){manifest.data, len}),
            ERR_BAD_INPUT);
    }
    assert_int_equal(
        put(&s.b, "p", (struct command_bytes){manifest.data, manifest.len}), 0);
    assert_int_equal(number(&s.b, AWAY_BYTES), 100);
    assert_int_equal(drop(&s.b, "p"), 0);
    assert_int_equal(number(&s.b, AWAY_BYTES), 0);
    assert_int_equal(number(&s.b, GARBAGE), 0);
    assert_int_equal(number(&s.b, STATE), META_AWAY_BEGUN);
    buf_free(&manifest);
    end(&s);
}

/* Gives "k" the local bytes @to, and the attrs "new". */
static int repair(struct scene *s, uint8_t to, bool proven)
{
    uint8_t bytes[LOCAL];
    struct command_version_place p = {.bucket = BYTES("b"),
                                      .key = BYTES("k"),
                                      .time_ms = 4,
                                      .body = s->body,
                                      .read_attrs = attrs,
                                      .attrs = {(const uint8_t *)"new", 3}};

    command_place_swap(&p, s->here, local(to, bytes));
    COMMAND(&s->b.command, MOVE_REPAIR, .place = p, .proven = proven);
    return go(&s->b);
}

static void only_proven_bytes_repair_a_held_version(void **state)
{
    struct scene s;

    (void)state;
    begin(&s, true);
    command_object_set(&s.b.command, COMMAND_OBJECT_HOLD, "b", "k",
                       &(struct command_more){.hold = true}, 3);
    assert_int_equal(go(&s.b), 0);
    assert_int_equal(repair(&s, 2, false), ERR_RETAINED);
    assert_int_equal(number(&s.b, GARBAGE), 0);
    assert_int_equal(repair(&s, 2, true), 0);
    assert_int_equal(number(&s.b, GARBAGE), 1);
    assert_int_equal(number(&s.b, REPAIRED), 1);
    assert_int_equal(repair(&s, 3, true), ERR_PRECONDITION);
    end(&s);
}

/* A copy has the data key that its proposer read, which a repair replaces. */
static void no_copy_gets_repaired_bytes_with_the_old_attrs(void **state)
{
    (void)state;
    for (int copied = 0; copied < 2; copied++) {
        struct scene s;
        begin(&s, false);
        assert_int_equal(copied ? copy(&s.b, s.body, "before") : 0, 0);
        assert_int_equal(repair(&s, 2, false), 0);
        assert_int_equal(copy(&s.b, s.body, "racing"), ERR_PRECONDITION);
        assert_int_equal(number(&s.b, GARBAGE), !copied);
        assert_int_equal(number(&s.b, REPAIRED), 1);
        assert_int_equal(number(&s.b, "SELECT count(*) FROM body"), 1 + copied);
        end(&s);
    }
}

static void a_repair_is_that_of_the_golden_file(void **state)
{
    uint8_t from[LOCAL], to[LOCAL];
    struct command_version_place p = {.bucket = BYTES("b"),
                                      .key = BYTES("k"),
                                      .time_ms = 4,
                                      .version = 5,
                                      .body = 6,
                                      .read_attrs = attrs,
                                      .attrs = attrs,
                                      .part = 7};
    struct buf all = {0};
    struct command c;

    (void)state;
    command_place_swap(&p, local(1, from), local(2, to));
    COMMAND(&all, MOVE_REPAIR, .place = p, .check = bytes_of("salt"),
            .proven = true);
    assert_int_equal(command_decode(all.data, all.len, &c, NULL), 0);
    assert_true(c.as_MOVE_REPAIR.proven && c.as_MOVE_REPAIR.place.part == 7);
    for (size_t len = 0; len < all.len; len++) {
        assert_int_not_equal(command_decode(all.data, len, &c, NULL), 0);
    }
    p.time_ms = 8;
    COMMAND(&all, MOVE_REPAIR, .place = p);
    assert_golden("tests/golden/commands/move-v9.bin", &all);
    buf_free(&all);
}

static int set_class(struct base *b, const char *read, const char *document)
{
    COMMAND(&b->command, CLASS_PUT, .name = bytes_of("VAULT"),
            .remote = bytes_of("far"), .read = bytes_of(read),
            .document = bytes_of(document), .time_ms = 1);
    return go(b);
}

static void a_class_keeps_its_remote(void **state)
{
    const struct command_remote far = {.name = BYTES("far"),
                                       .url = BYTES("u"),
                                       .region = BYTES("r"),
                                       .access_key = BYTES("k"),
                                       .secret = bytes_of("s"),
                                       .users = BYTES("")};
    struct base b;

    (void)state;
    base_init(&b);
    assert_int_equal(set_class(&b, "", "one"), ERR_NOT_FOUND);
    command_remote_put(&b.command, &far, NULL, 1);
    assert_int_equal(go(&b), 0);
    assert_int_equal(set_class(&b, "", "one"), 0);
    assert_int_equal(set_class(&b, "", "two"), ERR_PRECONDITION);
    COMMAND(&b.command, REMOTE_REMOVE, .name = bytes_of("far"));
    assert_int_equal(go(&b), ERR_PRECONDITION);
    assert_int_equal(set_class(&b, "one", ""), 0);
    COMMAND(&b.command, REMOTE_REMOVE, .name = bytes_of("far"));
    assert_int_equal(go(&b), 0);
    base_close(&b);
}

static void the_commands_are_those_of_the_golden_file(void **state)
{
    const struct meta_away plain = {.id = {2},
                                    .bytes = 100,
                                    .place = "move/b",
                                    .remote = "old",
                                    .bucket = "b",
                                    .key = "k",
                                    .version = "v",
                                    .etag = "e",
                                    .offset = 20,
                                    .object_bytes = 120,
                                    .has_md5 = true,
                                    .md5 = {3}};
    struct buf all = {0}, manifest = {0};
    struct meta_away a = sealed(1);
    uint8_t bytes[LOCAL];
    struct command_version_place p = {.bucket = BYTES("b"),
                                      .key = BYTES("k"),
                                      .time_ms = 4,
                                      .version = 5,
                                      .body = 6,
                                      .read_attrs = attrs,
                                      .attrs = attrs,
                                      .part = 7};

    (void)state;
    command_away_begin(&all, &a, 2);
    COMMAND(&all, AWAY_CHANGE, .place = bytes_of("VAULT"),
            .change = META_AWAY_MISS, .ids = bytes_at(a.id, META_AWAY_ID));
    a.copy = local(1, bytes);
    command_place_swap(&p, a.copy, with_key(a, &manifest));
    command_encode(&all, COMMAND_VERSION_PLACE, &p);
    COMMAND(&all, CLASS_PUT, .name = bytes_of("VAULT"),
            .remote = bytes_of("far"), .read = bytes_of("one"),
            .document = bytes_of("two"), .time_ms = 8);
    command_away_encode(&plain, &all);
    assert_golden("tests/golden/commands/away-v8.bin", &all);
    buf_free(&all);
    buf_free(&manifest);
}

static void joined_bytes_are_released_with_their_last_slice(void **state)
{
    struct meta_away slice = sealed(1);
    struct scene s;

    (void)state;
    begin(&s, false);
    slice.object_bytes = 200;
    assert_int_equal(put(&s.b, "first", with_key(slice, &s.buf)), 0);
    slice.offset = 100;
    assert_int_equal(put(&s.b, "second", with_key(slice, &s.buf)), 0);
    assert_golden("tests/golden/manifest-away-slice-v12.bin", &s.buf);
    assert_int_equal(drop(&s.b, "first"), 0);
    assert_int_equal(number(&s.b, STATE), META_AWAY_USED);
    assert_int_equal(drop(&s.b, "second"), 0);
    assert_int_equal(number(&s.b, STATE), META_AWAY_RELEASED);
    end(&s);
}

static void a_slice_lies_within_one_piece(void **state)
{
    static const struct {
        uint64_t offset, whole;
        bool valid;
    } rows[] = {{1, 101, true},
                {2, 101, false},
                {UINT64_MAX, 101, false},
                {0, 1 << 20, true},
                {0, (1 << 20) + 1, false}};
    struct meta_away slice = sealed(1), read;
    struct buf b = {0};

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        slice.offset = rows[i].offset;
        slice.object_bytes = rows[i].whole;
        with_key(slice, &b);
        assert_int_equal(command_away_decode(b.data, b.len, &read),
                         rows[i].valid);
    }
    buf_free(&b);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(bytes_are_deleted_after_their_version_and_not_before),
        cmocka_unit_test(an_abandoned_upload_cannot_be_used),
        cmocka_unit_test(a_version_that_has_changed_does_not_move),
        cmocka_unit_test(a_copy_stays_on_the_drives),
        cmocka_unit_test(a_restored_copy_is_a_second_place),
        cmocka_unit_test(a_held_version_does_not_leave),
        cmocka_unit_test(plain_bytes_are_counted_and_never_deleted),
        cmocka_unit_test(only_proven_bytes_repair_a_held_version),
        cmocka_unit_test(no_copy_gets_repaired_bytes_with_the_old_attrs),
        cmocka_unit_test(a_repair_is_that_of_the_golden_file),
        cmocka_unit_test(joined_bytes_are_released_with_their_last_slice),
        cmocka_unit_test(a_slice_lies_within_one_piece),
        cmocka_unit_test(a_class_keeps_its_remote),
        cmocka_unit_test(the_commands_are_those_of_the_golden_file),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
