/* test_meta_apply.c: commands to rows.
 *
 * Goal: each command does what its contract says and a refused one nothing;
 * bytes live exactly as long as something names them.
 * Method: databases in memory; meta_verify after each test, which checks that
 * every reference and count holds.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/mem.h"
#include "meta/apply/meta_apply.h"
#include "meta/command/command.h"
#include "meta/read/meta_internal.h"
#include "tests/lib/apply_base.h"
#include "tests/lib/commands.h"
#include "tests/lib/random_command.h"

static const uint8_t up1[META_UPLOAD_ID] = "upload-number-1";
static const uint8_t up2[META_UPLOAD_ID] = "upload-number-2";

static struct meta_content run_content(uint64_t run, uint8_t *manifest)
{
    random_manifest(run, manifest);
    return (struct meta_content){.size_bytes = 1000,
                                 .manifest = manifest,
                                 .manifest_len = RANDOM_MANIFEST_SIZE};
}

static int bucket_create(struct base *b, const char *name)
{
    COMMAND(&b->command, BUCKET_CREATE, .bucket = bytes_of(name),
            .owner = bytes_of("me"), .time_ms = 1);
    return go(b);
}

static int put_if(struct base *b, const char *key, uint64_t run,
                  const char *etag, const char *if_match, const char *if_none)
{
    uint8_t manifest[RANDOM_MANIFEST_SIZE];
    struct meta_condition c = {.if_match = if_match, .if_none_match = if_none};
    struct meta_content content = run_content(run, manifest);

    COMMAND(&b->command, OBJECT_PUT, .bucket = bytes_of("b"),
            .key = bytes_of(key), .condition = command_condition(&c),
            .content = command_content(&content), .etag = bytes_of(etag),
            .attrs = bytes_of("at"), .time_ms = 2);
    return go(b);
}

static int put(struct base *b, const char *key, uint64_t run)
{
    return put_if(b, key, run, "e", NULL, NULL);
}

static int delete_key(struct base *b, const char *key)
{
    COMMAND(&b->command, OBJECT_DELETE, .bucket = bytes_of("b"),
            .key = bytes_of(key), .time_ms = 3);
    return go(b);
}

static int copy(struct base *b, const char *from, uint64_t body, const char *to)
{
    COMMAND(&b->command, OBJECT_COPY, .src_bucket = bytes_of("b"),
            .src_key = bytes_of(from), .body = body, .bucket = bytes_of("b"),
            .key = bytes_of(to), .etag = bytes_of("e"), .attrs = bytes_of("at"),
            .time_ms = 4);
    return go(b);
}

static int part(struct base *b, const uint8_t *upload, uint32_t number,
                uint64_t run, uint64_t size, const char *etag)
{
    uint8_t manifest[RANDOM_MANIFEST_SIZE];
    struct meta_content c = run_content(run, manifest);

    c.size_bytes = size;
    COMMAND(&b->command, PART_PUT, .upload = upload, .number = number,
            .content = command_content(&c), .etag = bytes_of(etag),
            .time_ms = 5);
    return go(b);
}

static int complete(struct base *b, const uint8_t *upload,
                    const struct command_part *parts, size_t n,
                    const struct meta_condition *c)
{
    COMMAND(&b->command, UPLOAD_COMPLETE, .bucket = bytes_of("b"),
            .key = bytes_of("k"), .upload = upload,
            .parts = COMMAND_LIST(parts, n), .part_min = 100,
            .condition = command_condition(c), .etag = bytes_of("multi"),
            .attrs = bytes_of("at"), .time_ms = 6);
    return go(b);
}

static int upload_create(struct base *b, const uint8_t *upload)
{
    COMMAND(&b->command, UPLOAD_CREATE, .bucket = bytes_of("b"),
            .key = bytes_of("k"), .upload = upload, .attrs = bytes_of("at"),
            .time_ms = 7);
    return go(b);
}

static uint64_t garbage(struct base *b)
{
    return number(b, "SELECT count(*) FROM garbage");
}

/* ---- buckets ---- */

static void buckets_are_made_once_and_deleted_when_empty(void **state)
{
    struct base b;

    (void)state;
    base_init(&b);
    assert_int_equal(bucket_create(&b, "b"), 0);
    assert_int_equal(bucket_create(&b, "b"), ERR_BUCKET_EXISTS);
    assert_int_equal(put(&b, "k", 1), 0);
    COMMAND(&b.command, BUCKET_DELETE, .bucket = bytes_of("b"));
    assert_int_equal(go(&b), ERR_BUCKET_NOT_EMPTY);
    assert_int_equal(delete_key(&b, "k"), 0);
    assert_int_equal(upload_create(&b, up1), 0);
    COMMAND(&b.command, BUCKET_DELETE, .bucket = bytes_of("b"));
    assert_int_equal(go(&b), ERR_BUCKET_NOT_EMPTY);
    COMMAND(&b.command, UPLOAD_ABORT, .bucket = bytes_of("b"),
            .key = bytes_of("k"), .upload = up1, .time_ms = 9);
    assert_int_equal(go(&b), 0);
    COMMAND(&b.command, BUCKET_DELETE, .bucket = bytes_of("b"));
    assert_int_equal(go(&b), 0);
    COMMAND(&b.command, BUCKET_DELETE, .bucket = bytes_of("b"));
    assert_int_equal(go(&b), ERR_NO_BUCKET);
    assert_int_equal(put(&b, "k", 2), ERR_NO_BUCKET);
    base_close(&b);
}

/* ---- objects and conditions ---- */

static void conditions_are_judged_on_what_the_key_names_now(void **state)
{
    struct base b;

    (void)state;
    base_init(&b);
    bucket_create(&b, "b");
    assert_int_equal(put_if(&b, "k", 1, "e1", "*", NULL), ERR_NO_KEY);
    assert_int_equal(put_if(&b, "k", 1, "e1", "e1", NULL), ERR_NO_KEY);
    assert_int_equal(put_if(&b, "k", 1, "e1", NULL, "*"), 0);
    assert_int_equal(put_if(&b, "k", 2, "e2", NULL, "*"), ERR_PRECONDITION);
    assert_int_equal(put_if(&b, "k", 2, "e2", NULL, "e1"), ERR_PRECONDITION);
    assert_int_equal(put_if(&b, "k", 2, "e2", "e9", NULL), ERR_PRECONDITION);
    assert_int_equal(put_if(&b, "k", 2, "e2", "e1", NULL), 0);
    assert_int_equal(put_if(&b, "k", 3, "e3", "e1", NULL), ERR_PRECONDITION);
    assert_int_equal(put_if(&b, "k", 3, "e3", "*", "e9"), 0);
    assert_int_equal(number(&b, "SELECT objects FROM state"), 1);
    assert_int_equal(garbage(&b), 2); /* runs 1 and 2 */
    base_close(&b);
}

static void deleting_what_is_missing_is_no_error_unless_it_must_match(
    void **state)
{
    struct base b;
    struct meta_condition c = {.if_match = "x"};

    (void)state;
    base_init(&b);
    bucket_create(&b, "b");
    assert_int_equal(delete_key(&b, "k"), 0);
    COMMAND(&b.command, OBJECT_DELETE, .bucket = bytes_of("b"),
            .key = bytes_of("k"), .condition = command_condition(&c),
            .time_ms = 3);
    assert_int_equal(go(&b), ERR_NO_KEY);
    put(&b, "k", 1);
    COMMAND(&b.command, OBJECT_DELETE, .bucket = bytes_of("b"),
            .key = bytes_of("k"), .condition = command_condition(&c),
            .time_ms = 3);
    assert_int_equal(go(&b), ERR_PRECONDITION);
    c.if_match = "e";
    COMMAND(&b.command, OBJECT_DELETE, .bucket = bytes_of("b"),
            .key = bytes_of("k"), .condition = command_condition(&c),
            .time_ms = 3);
    assert_int_equal(go(&b), 0);
    COMMAND(&b.command, OBJECT_DELETE, .bucket = bytes_of("none"),
            .key = bytes_of("k"), .time_ms = 3);
    assert_int_equal(go(&b), ERR_NO_BUCKET);
    base_close(&b);
}

static void a_delete_of_many_has_a_code_for_each(void **state)
{
    struct base b;
    const char *keys[] = {"a", "b", "c", "d", "a"};
    const char *etags[] = {NULL, "x", "e", "e", NULL};

    (void)state;
    base_init(&b);
    bucket_create(&b, "b");
    put(&b, "a", 1);
    put(&b, "b", 2);
    put(&b, "c", 3);
    encode_objects_delete(&b.command, "b", keys, etags, 5, 4);
    assert_int_equal(go(&b), 0);
    assert_int_equal(b.codes[0], 0);
    assert_int_equal(b.codes[1], ERR_PRECONDITION);
    assert_int_equal(b.codes[2], 0);
    assert_int_equal(b.codes[3], ERR_NO_KEY);
    assert_int_equal(b.codes[4], 0); /* gone by now */
    assert_int_equal(number(&b, "SELECT objects FROM state"), 1);
    encode_objects_delete(&b.command, "none", keys, etags, 5, 4);
    assert_int_equal(go(&b), ERR_NO_BUCKET);
    base_close(&b);
}

static void a_refused_command_changes_nothing(void **state)
{
    struct base b;
    struct buf before = {0}, after = {0};
    struct command_part parts[] = {{1, BYTES("p")}, {2, BYTES("wrong")}};
    struct meta_condition c = {.if_none_match = "*"};

    (void)state;
    base_init(&b);
    bucket_create(&b, "b");
    put(&b, "k", 1);
    upload_create(&b, up1);
    part(&b, up1, 1, 5, 500, "p");
    part(&b, up1, 2, 6, 500, "p");
    for (int i = 0; i < 4; i++) {
        uint64_t at = b.next;
        dump(&b, &before);
        switch (i) {
            case 0:
                assert_int_equal(put_if(&b, "k", 9, "e", NULL, "*"),
                                 ERR_PRECONDITION);
                break;
            case 1:
                assert_int_equal(complete(&b, up1, parts, 2, NULL),
                                 ERR_BAD_PART);
                break;
            case 2:
                parts[1].etag = bytes_of("p");
                assert_int_equal(complete(&b, up1, parts, 2, &c),
                                 ERR_PRECONDITION);
                break;
            default:
                assert_int_equal(copy(&b, "k", 12345, "z"), ERR_PRECONDITION);
        }
        assert_int_equal(b.next, at + 1);
        dump(&b, &after);
        /* All but the first line, which has the applied index. */
        assert_string_equal(strchr((char *)before.data, '\n'),
                            strchr((char *)after.data, '\n'));
    }
    buf_free(&before);
    buf_free(&after);
    base_close(&b);
}

/* ---- bytes and who names them ---- */

static void bytes_live_until_the_last_copy_is_gone(void **state)
{
    struct base b;
    uint64_t body;

    (void)state;
    base_init(&b);
    bucket_create(&b, "b");
    assert_int_equal(put(&b, "k", 1), 0);
    body = b.body;
    assert_int_not_equal(body, 0);
    assert_int_equal(copy(&b, "k", body, "c1"), 0);
    assert_int_equal(b.body, body);
    assert_int_equal(copy(&b, "k", body, "c2"), 0);
    assert_int_equal(copy(&b, "k", body, "k"), 0); /* onto itself */
    assert_int_equal(copy(&b, "none", body, "z"), ERR_NO_KEY);
    assert_int_equal(delete_key(&b, "k"), 0);
    assert_int_equal(copy(&b, "k", body, "z"), ERR_NO_KEY);
    assert_int_equal(delete_key(&b, "c1"), 0);
    assert_int_equal(garbage(&b), 0);
    assert_int_equal(delete_key(&b, "c2"), 0);
    assert_int_equal(garbage(&b), 1);
    assert_int_equal(number(&b, "SELECT count(*) FROM body"), 0);
    base_close(&b);
}

static void a_put_made_twice_does_not_lose_its_run(void **state)
{
    struct base b;

    (void)state;
    base_init(&b);
    bucket_create(&b, "b");
    /* The outcome of the first was unknown to the proposer: it asks again. */
    assert_int_equal(put(&b, "k", 1), 0);
    assert_int_equal(put(&b, "k", 1), 0);
    assert_int_equal(garbage(&b), 0);
    assert_int_equal(delete_key(&b, "k"), 0);
    assert_int_equal(garbage(&b), 1);
    base_close(&b);
}

static void a_run_that_is_garbage_is_not_named_again(void **state)
{
    struct base b;
    uint64_t id;

    (void)state;
    base_init(&b);
    bucket_create(&b, "b");
    put(&b, "k", 1);
    put(&b, "k", 2);
    /* Its chunks may be gone from the drives already. */
    assert_int_equal(put(&b, "k", 1), ERR_BUSY);
    upload_create(&b, up1);
    assert_int_equal(part(&b, up1, 1, 1, 10, "p"), ERR_BUSY);
    id = number(&b, "SELECT id FROM garbage");
    COMMAND(&b.command, GARBAGE_DONE, .ids = COMMAND_LIST(&id, 1));
    assert_int_equal(go(&b), 0);
    assert_int_equal(garbage(&b), 0);
    COMMAND(&b.command, GARBAGE_DONE,
            .ids = COMMAND_LIST(&id, 1)); /* once more is no error */
    assert_int_equal(go(&b), 0);
    assert_int_equal(number(&b, "SELECT count(*) FROM run"), 1);
    base_close(&b);
}

/* Break the catalogue by @sql, which is undone afterwards; applying b->command
 * must find it, and say @want. */
static void finds_damage(struct base *b, const char *sql, const char *want)
{
    size_t len = command_batch_size(1, b->command.len);
    uint8_t *p = mem_alloc(len);
    struct err err = {0};

    command_batch_put(command_batch_head(p, 1), b->command.data,
                      b->command.len);
    assert_int_equal(meta_apply_begin(&b->apply, NULL), 0);
    assert_int_equal(meta_db_exec(&b->db, sql, NULL), 0);
    assert_int_equal(meta_apply_entry(&b->apply, b->next, p, len, NULL, &err),
                     ERR_CORRUPT);
    if (strstr(err.text, want) == NULL) {
        fail_msg("%s: said %s", sql, err.text);
    }
    assert_int_equal(meta_apply_rollback(&b->apply, NULL), 0);
    free(p);
}

/* To go on would delete chunks that an object has. */
static void a_run_is_garbage_exactly_when_nothing_names_it(void **state)
{
    uint8_t manifest[RANDOM_MANIFEST_SIZE];
    struct meta_content content = run_content(1, manifest);
    struct base b;
    uint64_t id;

    (void)state;
    base_init(&b);
    bucket_create(&b, "b");
    put(&b, "k", 1);
    put(&b, "gone", 2);
    delete_key(&b, "gone");
    buf_clear(&b.command);
    COMMAND(&b.command, OBJECT_PUT, .bucket = bytes_of("b"),
            .key = bytes_of("again"), .content = command_content(&content),
            .etag = bytes_of("e"), .attrs = bytes_of("at"), .time_ms = 2);
    finds_damage(&b, "UPDATE run SET garbage = 9 WHERE refs = 1",
                 "1 references, but is marked as garbage");
    finds_damage(&b, "UPDATE run SET refs = 0", "0 references, but is not");
    id = number(&b, "SELECT id FROM garbage");
    buf_clear(&b.command);
    COMMAND(&b.command, GARBAGE_DONE, .ids = COMMAND_LIST(&id, 1));
    finds_damage(&b, "UPDATE run SET refs = 1, garbage = 0",
                 "cannot be deleted");
    buf_clear(&b.command);
    base_close(&b);
}

/* Let @body (its part @number) have run @to in the place of run @from. */
static int recode(struct base *b, uint64_t body, uint32_t part, uint64_t from,
                  uint64_t to)
{
    uint8_t old[RANDOM_MANIFEST_SIZE], manifest[RANDOM_MANIFEST_SIZE];
    struct meta_content content = run_content(to, manifest);

    random_manifest(from, old);
    COMMAND(&b->command, BODY_RECODE, .body = body, .part = part,
            .run_hi = load_u64(old + 8),
            .run_lo = load_u64(old + 16) & ~(uint64_t)0xffffff,
            .content = command_content(&content), .time_ms = 8);
    return go(b);
}

static void a_recoded_run_takes_the_place_of_that_one_only(void **state)
{
    struct base b;
    uint64_t body;

    (void)state;
    base_init(&b);
    bucket_create(&b, "b");
    assert_int_equal(put(&b, "k", 1), 0);
    body = b.body;
    assert_int_equal(copy(&b, "k", body, "c"), 0);
    assert_int_equal(recode(&b, body, 0, 7, 2), ERR_PRECONDITION);
    assert_int_equal(recode(&b, body + 1, 0, 1, 2), ERR_PRECONDITION);
    assert_int_equal(recode(&b, body, 1, 1, 2), ERR_PRECONDITION);
    assert_int_equal(garbage(&b), 0);
    assert_int_equal(recode(&b, body, 0, 1, 2), 0);
    assert_int_equal(garbage(&b), 1); /* run 1, of both names */
    assert_int_equal(recode(&b, body, 0, 1, 3), ERR_PRECONDITION);
    assert_int_equal(recode(&b, body, 0, 2, 1), ERR_BUSY); /* garbage */
    assert_int_equal(delete_key(&b, "k"), 0);
    assert_int_equal(garbage(&b), 1);
    assert_int_equal(put(&b, "c", 4), 0); /* overwritten meanwhile */
    assert_int_equal(garbage(&b), 2);
    assert_int_equal(recode(&b, body, 0, 2, 5), ERR_PRECONDITION);
    assert_int_equal(number(&b, "SELECT count(*) FROM run"), 3);
    base_close(&b);
}

static void parts_are_recoded_each_by_itself(void **state)
{
    struct base b;
    struct command_part parts[] = {{2, BYTES("p2")}, {5, BYTES("p5")}};
    uint64_t body;

    (void)state;
    base_init(&b);
    bucket_create(&b, "b");
    assert_int_equal(upload_create(&b, up1), 0);
    assert_int_equal(part(&b, up1, 2, 12, 102, "p2"), 0);
    assert_int_equal(part(&b, up1, 5, 15, 105, "p5"), 0);
    assert_int_equal(complete(&b, up1, parts, 2, NULL), 0);
    body = number(&b, "SELECT body FROM version");
    assert_int_equal(recode(&b, body, 0, 12, 22), ERR_PRECONDITION);
    assert_int_equal(recode(&b, body, 1, 15, 22), ERR_PRECONDITION);
    assert_int_equal(recode(&b, body, 1, 12, 22), 0);
    assert_int_equal(recode(&b, body, 2, 15, 25), 0);
    assert_int_equal(garbage(&b), 2);
    assert_int_equal(number(&b, "SELECT sum(size) FROM part"), 207);
    assert_int_equal(delete_key(&b, "k"), 0);
    assert_int_equal(garbage(&b), 4);
    base_close(&b);
}

static void ids_of_garbage_are_never_used_again(void **state)
{
    struct base b;
    uint64_t first, second;

    (void)state;
    base_init(&b);
    bucket_create(&b, "b");
    put(&b, "k", 1);
    delete_key(&b, "k");
    first = number(&b, "SELECT id FROM garbage");
    COMMAND(&b.command, GARBAGE_DONE, .ids = COMMAND_LIST(&first, 1));
    assert_int_equal(go(&b), 0);
    put(&b, "k", 2);
    delete_key(&b, "k");
    second = number(&b, "SELECT id FROM garbage");
    assert_int_not_equal(first, second);
    base_close(&b);
}

static void inline_and_empty_objects_leave_no_garbage(void **state)
{
    struct base b;
    struct meta_content empty = {0};
    struct meta_content in_row = {.size_bytes = 3, .inline_bytes = "abc"};

    (void)state;
    base_init(&b);
    bucket_create(&b, "b");
    COMMAND(&b.command, OBJECT_PUT, .bucket = bytes_of("b"),
            .key = bytes_of("k"), .content = command_content(&empty),
            .etag = bytes_of("e"), .time_ms = 1);
    assert_int_equal(go(&b), 0);
    COMMAND(&b.command, OBJECT_PUT, .bucket = bytes_of("b"),
            .key = bytes_of("k"), .content = command_content(&in_row),
            .etag = bytes_of("e"), .time_ms = 1);
    assert_int_equal(go(&b), 0);
    assert_int_equal(number(&b, "SELECT length(content) FROM body"), 3);
    assert_int_equal(delete_key(&b, "k"), 0);
    assert_int_equal(garbage(&b), 0);
    base_close(&b);
}

/* ---- uploads ---- */

static void parts_are_joined_in_order_and_the_rest_is_garbage(void **state)
{
    struct base b;
    struct command_part parts[] = {
        {2, BYTES("p2")}, {5, BYTES("p5")}, {7, BYTES("p7")}};

    (void)state;
    base_init(&b);
    bucket_create(&b, "b");
    assert_int_equal(upload_create(&b, up1), 0);
    assert_int_equal(upload_create(&b, up1), ERR_EXISTS);
    for (uint32_t n = 1; n <= 9; n++) {
        char etag[8];
        snprintf(etag, sizeof etag, "p%u", n);
        assert_int_equal(part(&b, up1, n, n, 100 + n, etag), 0);
    }
    assert_int_equal(part(&b, up1, 5, 50, 205, "p5"), 0); /* replaced */
    assert_int_equal(garbage(&b), 1);
    assert_int_equal(complete(&b, up1, parts, 3, NULL), 0);
    assert_int_equal(garbage(&b), 7);
    assert_int_equal(number(&b, "SELECT size FROM version"), 102 + 205 + 107);
    assert_int_equal(number(&b, "SELECT parts FROM body"), 3);
    assert_int_equal(number(&b, "SELECT offset FROM part WHERE number = 3"),
                     102 + 205);
    assert_int_equal(number(&b, "SELECT uploads FROM state"), 0);
    assert_int_equal(complete(&b, up1, parts, 3, NULL), ERR_NO_UPLOAD);
    assert_int_equal(delete_key(&b, "k"), 0);
    assert_int_equal(garbage(&b), 10);
    assert_int_equal(number(&b, "SELECT count(*) FROM part"), 0);
    base_close(&b);
}

static int part_instead_of(struct base *b, const char *old, uint64_t run)
{
    uint8_t manifest[RANDOM_MANIFEST_SIZE];
    struct meta_content c = run_content(run, manifest);

    COMMAND(&b->command, PART_PUT, .upload = up1, .number = 1,
            .content = command_content(&c), .etag = BYTES("anew"),
            .time_ms = 5);
    command_config_replaces(&b->command, bytes_of(old));
    return go(b);
}

static void a_part_that_is_stored_anew_undoes_no_newer_one(void **state)
{
    struct base b;

    (void)state;
    base_init(&b);
    bucket_create(&b, "b");
    assert_int_equal(upload_create(&b, up1), 0);
    assert_int_equal(part_instead_of(&b, "older", 1), ERR_PRECONDITION);
    assert_int_equal(part(&b, up1, 1, 2, 500, "newer"), 0);
    assert_int_equal(part_instead_of(&b, "older", 3), ERR_PRECONDITION);
    assert_int_equal(garbage(&b), 0);
    assert_int_equal(part_instead_of(&b, "newer", 4), 0);
    assert_int_equal(garbage(&b), 1);
    base_close(&b);
}

static void wrong_lists_of_parts_are_refused(void **state)
{
    struct base b;
    struct command_part down[] = {{2, BYTES("p")}, {1, BYTES("p")}};
    struct command_part twice[] = {{1, BYTES("p")}, {1, BYTES("p")}};
    struct command_part missing[] = {{1, BYTES("p")}, {9, BYTES("p")}};
    struct command_part changed[] = {{1, BYTES("q")}};
    struct command_part small[] = {
        {1, BYTES("p")}, {3, BYTES("s")}, {4, BYTES("p")}};
    struct command_part last_small[] = {{1, BYTES("p")}, {3, BYTES("s")}};

    (void)state;
    base_init(&b);
    bucket_create(&b, "b");
    assert_int_equal(part(&b, up1, 1, 1, 500, "p"), ERR_NO_UPLOAD);
    upload_create(&b, up1);
    part(&b, up1, 1, 1, 500, "p");
    part(&b, up1, 2, 2, 500, "p");
    part(&b, up1, 3, 3, 99, "s");
    part(&b, up1, 4, 4, 500, "p");
    assert_int_equal(complete(&b, up1, down, 2, NULL), ERR_PART_ORDER);
    assert_int_equal(complete(&b, up1, twice, 2, NULL), ERR_PART_ORDER);
    assert_int_equal(complete(&b, up1, missing, 2, NULL), ERR_BAD_PART);
    assert_int_equal(complete(&b, up1, changed, 1, NULL), ERR_BAD_PART);
    assert_int_equal(complete(&b, up1, NULL, 0, NULL), ERR_BAD_PART);
    assert_int_equal(complete(&b, up1, small, 3, NULL), ERR_PART_TOO_SMALL);
    assert_int_equal(complete(&b, up2, small, 3, NULL), ERR_NO_UPLOAD);
    COMMAND(&b.command, UPLOAD_COMPLETE, .bucket = bytes_of("b"),
            .key = bytes_of("other"), .upload = up1,
            .parts = COMMAND_LIST(last_small, 2), .part_min = 100,
            .etag = bytes_of("multi"), .attrs = bytes_of("at"), .time_ms = 6);
    assert_int_equal(go(&b), ERR_NO_UPLOAD);
    assert_int_equal(complete(&b, up1, last_small, 2, NULL), 0);
    base_close(&b);
}

static void an_aborted_upload_leaves_only_garbage(void **state)
{
    struct base b;

    (void)state;
    base_init(&b);
    bucket_create(&b, "b");
    upload_create(&b, up1);
    part(&b, up1, 1, 1, 500, "p");
    part(&b, up1, 2, 2, 500, "p");
    COMMAND(&b.command, UPLOAD_ABORT, .bucket = bytes_of("b"),
            .key = bytes_of("other"), .upload = up1, .time_ms = 9);
    assert_int_equal(go(&b), ERR_NO_UPLOAD);
    COMMAND(&b.command, UPLOAD_ABORT, .bucket = bytes_of("b"),
            .key = bytes_of("k"), .upload = up1, .time_ms = 9);
    assert_int_equal(go(&b), 0);
    assert_int_equal(garbage(&b), 2);
    assert_int_equal(number(&b, "SELECT count(*) FROM part"), 0);
    base_close(&b);
}

static void a_multipart_object_is_copied_without_its_parts(void **state)
{
    struct base b;
    struct command_part parts[] = {{1, BYTES("p")}, {2, BYTES("p")}};
    uint64_t body;

    (void)state;
    base_init(&b);
    bucket_create(&b, "b");
    upload_create(&b, up1);
    part(&b, up1, 1, 1, 500, "p");
    part(&b, up1, 2, 2, 600, "p");
    assert_int_equal(complete(&b, up1, parts, 2, NULL), 0);
    body = b.body;
    assert_int_equal(copy(&b, "k", body, "c"), 0);
    assert_int_equal(number(&b, "SELECT count(*) FROM part"), 2);
    assert_int_equal(put(&b, "k", 9), 0);
    assert_int_equal(garbage(&b), 0);
    assert_int_equal(delete_key(&b, "c"), 0);
    assert_int_equal(garbage(&b), 2);
    base_close(&b);
}

/* Steps of the database's machine that a command takes. */
static int count_step(void *arg)
{
    ++*(uint64_t *)arg;
    return 0;
}

/* Put @n parts, complete with every second one, delete: steps for each part. */
static uint64_t steps_for_parts(uint32_t n)
{
    struct base b;
    struct command_part *parts = mem_calloc(n, sizeof *parts);
    uint64_t steps = 0;

    base_init(&b);
    bucket_create(&b, "b");
    upload_create(&b, up1);
    for (uint32_t i = 1; i <= n; i++) {
        part(&b, up1, i, i, 100, "p");
    }
    for (uint32_t i = 0; i < n / 2; i++) {
        parts[i] = (struct command_part){2 * i + 1, BYTES("p")};
    }
    sqlite3_progress_handler(b.db.sqlite, 1, count_step, &steps);
    assert_int_equal(complete(&b, up1, parts, n / 2, NULL), 0);
    assert_int_equal(delete_key(&b, "k"), 0);
    sqlite3_progress_handler(b.db.sqlite, 0, NULL, NULL);
    assert_int_equal(garbage(&b), n);
    free(parts);
    base_close(&b);
    return steps / n;
}

static void ten_thousand_parts_cost_as_much_each_as_a_hundred(void **state)
{
    uint64_t few = steps_for_parts(100);
    uint64_t many = steps_for_parts(META_PARTS_MAX);

    (void)state;
    assert_true(many < few * 2);
}

/* 10,000 parts of 5 GiB, as S3 allows: 48.8 TiB. */
static void the_largest_object_has_its_size(void **state)
{
    static struct command_part parts[META_PARTS_MAX];
    const uint64_t part_bytes = (uint64_t)5 << 30;
    struct base b;

    (void)state;
    base_init(&b);
    assert_int_equal(bucket_create(&b, "b"), 0);
    assert_int_equal(upload_create(&b, up1), 0);
    for (uint32_t i = 0; i < META_PARTS_MAX; i++) {
        parts[i] = (struct command_part){i + 1, BYTES("p")};
        assert_int_equal(part(&b, up1, i + 1, i + 1, part_bytes, "p"), 0);
    }
    assert_int_equal(complete(&b, up1, parts, META_PARTS_MAX, NULL), 0);
    assert_int_equal(number(&b, "SELECT size FROM version"),
                     META_PARTS_MAX * part_bytes);
    assert_int_equal(number(&b, "SELECT max(offset) FROM part"),
                     (META_PARTS_MAX - 1) * part_bytes);
    base_close(&b);
}

/* ---- layout ---- */

static void a_layout_follows_the_one_in_place(void **state)
{
    struct base b;

    (void)state;
    base_init(&b);
    COMMAND(&b.command, LAYOUT_SET, .epoch = 2, .layout = bytes_of("x"));
    assert_int_equal(go(&b), ERR_PRECONDITION);
    COMMAND(&b.command, LAYOUT_SET, .epoch = 1, .layout = bytes_of("x"));
    assert_int_equal(go(&b), 0);
    COMMAND(&b.command, LAYOUT_SET, .epoch = 1, .layout = bytes_of("y"));
    assert_int_equal(go(&b), ERR_PRECONDITION);
    COMMAND(&b.command, LAYOUT_SET, .epoch = 2, .layout = bytes_of("y"));
    assert_int_equal(go(&b), 0);
    assert_int_equal(number(&b, "SELECT count(*) FROM layout"), 1);
    base_close(&b);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(buckets_are_made_once_and_deleted_when_empty),
        cmocka_unit_test(conditions_are_judged_on_what_the_key_names_now),
        cmocka_unit_test(
            deleting_what_is_missing_is_no_error_unless_it_must_match),
        cmocka_unit_test(a_delete_of_many_has_a_code_for_each),
        cmocka_unit_test(a_refused_command_changes_nothing),
        cmocka_unit_test(bytes_live_until_the_last_copy_is_gone),
        cmocka_unit_test(a_put_made_twice_does_not_lose_its_run),
        cmocka_unit_test(a_run_that_is_garbage_is_not_named_again),
        cmocka_unit_test(a_run_is_garbage_exactly_when_nothing_names_it),
        cmocka_unit_test(a_recoded_run_takes_the_place_of_that_one_only),
        cmocka_unit_test(parts_are_recoded_each_by_itself),
        cmocka_unit_test(ids_of_garbage_are_never_used_again),
        cmocka_unit_test(inline_and_empty_objects_leave_no_garbage),
        cmocka_unit_test(parts_are_joined_in_order_and_the_rest_is_garbage),
        cmocka_unit_test(a_part_that_is_stored_anew_undoes_no_newer_one),
        cmocka_unit_test(wrong_lists_of_parts_are_refused),
        cmocka_unit_test(an_aborted_upload_leaves_only_garbage),
        cmocka_unit_test(a_multipart_object_is_copied_without_its_parts),
        cmocka_unit_test(ten_thousand_parts_cost_as_much_each_as_a_hundred),
        cmocka_unit_test(the_largest_object_has_its_size),
        cmocka_unit_test(a_layout_follows_the_one_in_place),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
