/* test_command.c: what a decoded command says, and the table of commands.
 *
 * Goal: fields, items and roles come back as they were encoded, and every list
 * of fields is one that the encoder and the decoder can work with. The golden
 * tests have a sample of each command.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "meta/command/partition.h"
#include "tests/lib/command_samples.h"
#include "tests/lib/commands.h"

static void decode_kind(int type, struct buf *b, struct command *c)
{
    buf_clear(b);
    encode(type, b);
    must_decode(b, c);
    assert_int_equal(c->type, type);
}

static void every_field_of_a_put_comes_back(void **state)
{
    struct buf b = {0};
    struct command c;
    const struct command_object_put *put = &c.as_OBJECT_PUT;

    (void)state;
    decode_kind(COMMAND_OBJECT_PUT, &b, &c);
    assert_bytes(&put->key, "key");
    assert_bytes(&put->condition.if_match, "*");
    assert_bytes(&put->condition.if_none_match, "abc");
    assert_int_equal(put->content.kind, COMMAND_INLINE);
    assert_int_equal(put->content.size_bytes, 3);
    assert_bytes(&put->content.bytes, "abc");
    assert_bytes(&put->etag, "etag");
    assert_bytes(&put->attrs, "attrs");
    buf_free(&b);
}

static void an_empty_text_is_not_a_missing_one(void **state)
{
    struct buf b = {0};
    struct command c;

    (void)state;
    decode_kind(COMMAND_SERVER_UPDATE, &b, &c);
    assert_non_null(c.as_SERVER_UPDATE.endpoint.p);
    assert_int_equal(c.as_SERVER_UPDATE.endpoint.len, 0);
    assert_null(c.as_SERVER_UPDATE.zone.p);
    buf_free(&b);
}

static void items_come_back_in_order(void **state)
{
    struct command_deleted item;
    struct command_list rest;
    struct buf b = {0};
    struct command c;

    (void)state;
    decode_kind(COMMAND_OBJECTS_DELETE, &b, &c);
    rest = c.as_OBJECTS_DELETE.keys;
    assert_int_equal(rest.count, 2);
    assert_true(COMMAND_NEXT(&rest, &item));
    assert_bytes(&item.key, "a");
    assert_null(item.etag.p);
    assert_true(COMMAND_NEXT(&rest, &item));
    assert_bytes(&item.key, "b/\xc3\xa4");
    assert_bytes(&item.etag, "e2");
    assert_false(COMMAND_NEXT(&rest, &item));
    buf_free(&b);
}

static void a_bad_item_spoils_its_command(void **state)
{
    struct command_due late = {BYTES("a"), UINT64_MAX};
    struct buf b = {0};
    struct command c;

    (void)state;
    COMMAND(&b, DUE_TIMES, .bucket = bytes_of("bucket"),
            .items = COMMAND_LIST(&late, 1));
    assert_int_equal(command_decode(b.data, b.len, &c, NULL), ERR_BAD_INPUT);
    buf_free(&b);
}

static void roles_are_found_in_a_copy_and_not_in_items(void **state)
{
    struct buf b = {0};
    struct command c, copy;

    (void)state;
    decode_kind(COMMAND_ERASE_BEGIN, &b, &c);
    copy = c;
    memset(&c, 0, sizeof c);
    assert_bytes(&copy.bucket, "bucket");
    assert_bytes(&copy.key, "key");
    assert_int_equal(copy.time_ms, 21);
    assert_ptr_equal(command_field(&copy, AS_VERSION),
                     &copy.as_ERASE_BEGIN.erase.version);
    assert_null(command_field(&copy, AS_NAME));
    decode_kind(COMMAND_EXPIRE, &b, &c);
    assert_null(c.key.p);
    buf_free(&b);
}

static void assert_sound(const struct field *fields, bool roles[FIELD_ROLES])
{
    for (const struct field *f = fields; f->kind != FIELD_IS_END; f++) {
        size_t narrowest = f->size < f->width ? f->size : f->width;
        assert_true(f->role == AS_NOTHING || !roles[f->role]);
        roles[f->role] = true;
        assert_true(f->kind == FIELD_IS_IF ? f[1].kind != FIELD_IS_END
                                           : f->min <= f->max);
        if (f->kind == FIELD_IS_NUMBER) {
            assert_true(f->size <= 8 && f->max > 0);
            assert_true(narrowest == 8 || f->max >> (8 * narrowest) == 0);
        } else if (f->kind == FIELD_IS_ITEMS) {
            assert_true(f->size <= FIELD_ITEM_MAX);
            assert_sound(f->fields(), (bool[FIELD_ROLES]){false});
        } else if (f->kind == FIELD_IS_STRUCT) {
            assert_sound(f->fields(), roles);
        }
    }
}

/* Each number fits its member and its room in the log, and no role is twice. */
static void every_list_of_fields_is_sound(void **state)
{
    (void)state;
    for (int type = 0; type <= UINT8_MAX; type++) {
        if (command_row(type)->fields != NULL) {
            assert_sound(command_row(type)->fields(),
                         (bool[FIELD_ROLES]){false});
        }
    }
}

static void only_what_adds_is_refused_when_space_is_short(void **state)
{
    (void)state;
    assert_true(command_row(COMMAND_OBJECT_PUT)->space == COMMAND_ADDS);
    assert_true(command_row(COMMAND_BUCKET_CREATE)->space == COMMAND_ADDS);
    assert_true(command_row(COMMAND_OBJECT_COPY)->space == COMMAND_ADDS);
    assert_true(command_row(COMMAND_UPLOAD_CREATE)->space == COMMAND_ADDS);
    assert_true(command_row(COMMAND_PART_PUT)->space == COMMAND_ADDS);
    assert_true(command_row(COMMAND_UPLOAD_COMPLETE)->space == COMMAND_ADDS);
    assert_false(command_row(COMMAND_OBJECT_DELETE)->space == COMMAND_ADDS);
    assert_false(command_row(COMMAND_OBJECTS_DELETE)->space == COMMAND_ADDS);
    assert_false(command_row(COMMAND_UPLOAD_ABORT)->space == COMMAND_ADDS);
    assert_false(command_row(COMMAND_GARBAGE_DONE)->space == COMMAND_ADDS);
    assert_false(command_row(COMMAND_BUCKET_DELETE)->space == COMMAND_ADDS);
    assert_false(command_row(COMMAND_LAYOUT_SET)->space == COMMAND_ADDS);
    /* How one gets out of it. */
    assert_false(command_row(COMMAND_SERVER_JOIN)->space == COMMAND_ADDS);
    assert_false(command_row(COMMAND_DRIVE_ADD)->space == COMMAND_ADDS);
    assert_string_equal(command_row(COMMAND_PART_PUT)->name, "PART_PUT");
    assert_string_equal(command_row(0)->name, "?");
    assert_int_equal(command_peek("\x03", 1), COMMAND_OBJECT_PUT);
    assert_int_equal(command_peek(NULL, 0), 0);
}

static void every_change_of_access_is_audited(void **state)
{
    (void)state;
    assert_int_equal(command_row(COMMAND_KEY_REMOVE)->effect,
                     COMMAND_ON_ACCESS);
    assert_int_equal(command_row(COMMAND_OBJECT_PUT)->effect, COMMAND_ON_OTHER);
    assert_int_equal(command_row(0)->effect, COMMAND_ON_OTHER);
    for (int type = 1; type <= UINT8_MAX; type++) {
        const struct command_row *row = command_row(type);

        if (row->effect == COMMAND_ON_ACCESS &&
            row->kind != COMMAND_IS_AUDITED) {
            fail_msg("%s is not audited", row->name);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_field_of_a_put_comes_back),
        cmocka_unit_test(an_empty_text_is_not_a_missing_one),
        cmocka_unit_test(items_come_back_in_order),
        cmocka_unit_test(a_bad_item_spoils_its_command),
        cmocka_unit_test(roles_are_found_in_a_copy_and_not_in_items),
        cmocka_unit_test(every_list_of_fields_is_sound),
        cmocka_unit_test(only_what_adds_is_refused_when_space_is_short),
        cmocka_unit_test(every_change_of_access_is_audited),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
