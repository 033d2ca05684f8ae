/* test_command_bounds.c: bytes that are no command.
 *
 * Goal: nothing that was cut short, lengthened or out of bounds is taken for a
 * command, and who is refused hears over which field.
 * Method: one of each kind, cut at every length and with every byte changed;
 * then each field out of its bounds.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/mem.h"
#include "base/wire.h"
#include "tests/lib/command_samples.h"
#include "tests/lib/commands.h"

static void a_command_cut_short_or_lengthened_is_refused(void **state)
{
    (void)state;
    for (int type = 1; type <= KINDS; type++) {
        struct buf b = {0};
        struct command c;
        encode(type, &b);
        for (size_t len = 0; len < b.len; len++) {
            struct err err = {0};
            /* A copy of just that length, for the address sanitizer. */
            uint8_t *p = mem_dup(b.data, len + 1);
            p = mem_realloc(p, len > 0 ? len : 1);
            assert_int_equal(command_decode(p, len, &c, &err), ERR_BAD_INPUT);
            assert_true(strlen(err.text) > 0);
            free(p);
        }
        buf_append(&b, "", 1);
        assert_int_equal(command_decode(b.data, b.len, &c, NULL),
                         ERR_BAD_INPUT);
        buf_free(&b);
    }
}

static void assert_items_end(const struct command_list *items)
{
    struct command_list rest =
        items != NULL ? *items : (struct command_list){0};

    while (rest.count > 0) {
        field_next_encoded(&rest);
    }
    assert_int_equal(rest.encoded.len, 0);
}

static void any_changed_byte_is_decoded_or_refused_within_bounds(void **state)
{
    (void)state;
    for (int type = 1; type <= KINDS; type++) {
        struct buf b = {0};
        encode(type, &b);
        for (size_t i = 0; i < b.len; i++) {
            for (unsigned v = 0; v < 256; v += 5) {
                struct command c;
                uint8_t was = b.data[i];
                b.data[i] = (uint8_t)v;
                if (command_decode(b.data, b.len, &c, NULL) == 0) {
                    assert_items_end(command_field(&c, AS_ITEMS));
                }
                b.data[i] = was;
            }
        }
        buf_free(&b);
    }
}

/* Encode a put with these and expect to be refused over @field. */
static void refuse_put(const char *bucket, const char *key, size_t attrs_len,
                       const char *etag, const char *field)
{
    struct buf b = {0};
    struct command c;
    struct err err = {0};
    struct meta_content none = {0};
    uint8_t *attrs = mem_alloc(attrs_len + 1);

    COMMAND(&b, OBJECT_PUT, .bucket = bytes_of(bucket), .key = bytes_of(key),
            .content = command_content(&none), .etag = bytes_of(etag),
            .attrs = bytes_at(attrs, attrs_len), .time_ms = 1);
    assert_int_equal(command_decode(b.data, b.len, &c, &err), ERR_BAD_INPUT);
    if (strstr(err.text, field) == NULL) {
        fail_msg("%s: %s", field, err.text);
    }
    free(attrs);
    buf_free(&b);
}

static void fields_over_their_bounds_are_refused_by_name(void **state)
{
    char longer[META_KEY_MAX + 2];

    (void)state;
    memset(longer, 'x', sizeof longer);
    longer[sizeof longer - 1] = '\0';
    refuse_put("", "k", 0, "e", "bucket");
    refuse_put("b", "", 0, "e", "key");
    refuse_put("b", longer, 0, "e", "key");
    refuse_put("b", "k", META_ATTRS_MAX + 1, "e", "attrs");
    refuse_put(longer + META_KEY_MAX - META_BUCKET_MAX, "k", 0, "e", "bucket");
    refuse_put("b", "k", 0, longer, "etag");
    refuse_put("b", "k", 0, NULL, "etag");
}

/* What was encoded into @b is refused over @field. */
static void refuse(struct buf *b, const char *field)
{
    struct command c;
    struct err err = {0};
    char want[64];

    snprintf(want, sizeof want, "bad %s near", field);
    assert_int_equal(command_decode(b->data, b->len, &c, &err), ERR_BAD_INPUT);
    if (strstr(err.text, want) == NULL) {
        fail_msg("%s: %s", field, err.text);
    }
    buf_clear(b);
}

static void refuse_server(struct command_server s, const char *field)
{
    struct buf b = {0};

    COMMAND(&b, SERVER_JOIN, .token = token, .server = s, .time_ms = 1);
    refuse(&b, field);
    buf_free(&b);
}

/* @s but for one field. */
#define BUT(s, member, value, field)  \
    do {                              \
        struct command_server x_ = s; \
        x_.member = value;            \
        refuse_server(x_, field);     \
    } while (0)

static void fields_of_a_server_out_of_bounds_are_refused_by_name(void **state)
{
    char longer[META_ADDRESS_MAX + 2];
    struct command_drive same[] = {{1, "u"}, {1, "v"}, {2, "u"}};
    struct command_drive none[] = {{1, "u"}, {0, "v"}};

    (void)state;
    memset(longer, 'x', sizeof longer);
    longer[sizeof longer - 1] = '\0';
    BUT(server, name, bytes_of(""), "name");
    BUT(server, name, bytes_of("two words"), "name");
    BUT(server, name, bytes_of("a/b"), "name");
    BUT(server, name, bytes_of(longer + sizeof longer - 65), "name");
    BUT(server, address, bytes_of(""), "address");
    BUT(server, address, bytes_of("a b"), "address");
    BUT(server, address, bytes_of("a\n"), "address");
    BUT(server, address, bytes_of("\xc3\xa4"), "address");
    BUT(server, address, bytes_of(longer), "address");
    BUT(server, endpoint, bytes_of(NULL), "endpoint");
    BUT(server, endpoint, bytes_of(longer), "endpoint");
    BUT(server, zone, bytes_of(""), "zone");
    BUT(server, zone, bytes_of("Hall"), "zone");
    BUT(server, zone, bytes_of("a.b"), "zone");
    BUT(server, zone, bytes_of(longer + sizeof longer - 65), "zone");
    BUT(server, roles, 0, "roles");
    BUT(server, roles, META_SERVER_ROLES + 1, "roles");
    BUT(server, roles, META_SERVER_META, "drives"); /* of no node */
    BUT(server, format, 0, "format");
    BUT(server, drives, COMMAND_LIST(none, 2), "weight");
    BUT(server, drives, COMMAND_LIST(same, 3), "drives");
}

static void fields_of_the_registry_out_of_bounds_are_refused_by_name(
    void **state)
{
    struct buf b = {0};
    struct command_server no_meta = server;
    struct command_drive weightless = {0, "u"};
    struct command_server_update bad_zone = {.zone = BYTES("Z")};
    struct command_server_update no_address = {.address = BYTES("")};
    struct command_server_update roles = {.roles = 8};
    char note[META_NOTE_MAX + 2];

    (void)state;
    memset(note, 'n', sizeof note);
    note[sizeof note - 1] = '\0';
    no_meta.roles = META_SERVER_NODE;
    COMMAND(&b, CLUSTER_INIT, .cluster = cluster, .server = no_meta,
            .time_ms = 1);
    refuse(&b, "roles");
    COMMAND(&b, CLUSTER_INIT, .cluster = cluster, .server = server,
            .time_ms = UINT64_MAX);
    refuse(&b, "time_ms");
    COMMAND(&b, TOKEN_CREATE, .token = token, .uses = 1, .expires_ms = 5,
            .note = bytes_of(""), .time_ms = 5);
    refuse(&b, "expires_ms");
    COMMAND(&b, TOKEN_CREATE, .token = token, .uses = 1,
            .expires_ms = UINT64_MAX, .note = bytes_of(""), .time_ms = 5);
    refuse(&b, "expires_ms");
    COMMAND(&b, TOKEN_CREATE, .token = token, .expires_ms = 6,
            .note = bytes_of(""), .time_ms = 5);
    refuse(&b, "uses");
    COMMAND(&b, TOKEN_CREATE, .token = token, .uses = META_USES_MAX + 1,
            .expires_ms = 6, .note = bytes_of(""), .time_ms = 5);
    refuse(&b, "uses");
    COMMAND(&b, TOKEN_CREATE, .token = token, .uses = 1, .expires_ms = 6,
            .note = bytes_of(note), .time_ms = 5);
    refuse(&b, "note");
    COMMAND(&b, TOKEN_CREATE, .token = token, .uses = 1, .expires_ms = 6,
            .note = bytes_of("\xff"), .time_ms = 5);
    refuse(&b, "note");
    encode_server_update(&b, 0, &roles);
    refuse(&b, "server");
    encode_server_update(&b, META_SERVER_ID_MAX + 1, &roles);
    refuse(&b, "server");
    encode_server_update(&b, 1, &roles);
    refuse(&b, "roles");
    encode_server_update(&b, 1, &bad_zone);
    refuse(&b, "zone");
    encode_server_update(&b, 1, &no_address);
    refuse(&b, "address");
    COMMAND(&b, SERVER_STATE, .server = 1,
            .state = META_SERVER_REMOVED); /* has its own command */
    refuse(&b, "state");
    COMMAND(&b, SERVER_REMOVE, .server = 1);
    b.data[b.len - 1] = 2;
    refuse(&b, "force");
    COMMAND(&b, DRIVE_ADD, .server = 1, .drive = weightless, .time_ms = 1);
    refuse(&b, "weight");
    COMMAND(&b, DRIVE_STATE, .drive = 0xffff, .state = META_DRIVE_UP,
            .epoch = 1);
    refuse(&b, "drive");
    COMMAND(&b, DRIVE_STATE, .drive = 1, .state = META_DRIVE_REMOVED + 1,
            .epoch = 1);
    refuse(&b, "state");
    COMMAND(&b, DRIVE_WEIGHT, .drive = 1);
    refuse(&b, "weight");
    buf_free(&b);
}

static void content_that_contradicts_itself_is_refused(void **state)
{
    struct buf b = {0};
    struct command c;
    struct meta_content short_run = {
        .size_bytes = 1, .manifest = manifest, .manifest_len = 23};

    (void)state;
    COMMAND(&b, PART_PUT, .upload = upload, .number = 1,
            .content = command_content(&short_run), .etag = bytes_of("e"),
            .time_ms = 1);
    assert_int_equal(command_decode(b.data, b.len, &c, NULL), ERR_BAD_INPUT);
    buf_clear(&b);
    encode(COMMAND_OBJECT_PUT, &b);
    for (size_t i = 0; i + 9 < b.len; i++) {
        /* The inline size of 3, not equal to the bytes that follow. */
        if (b.data[i] == COMMAND_INLINE && load_u64(b.data + i + 1) == 3) {
            store_u64(b.data + i + 1, 4);
            break;
        }
    }
    assert_int_equal(command_decode(b.data, b.len, &c, NULL), ERR_BAD_INPUT);
    buf_clear(&b);
    COMMAND(&b, PART_PUT, .upload = upload,
            .content = command_content(&(struct meta_content){0}),
            .etag = bytes_of("e"), .time_ms = 1);
    assert_int_equal(command_decode(b.data, b.len, &c, NULL), ERR_BAD_INPUT);
    buf_clear(&b);
    COMMAND(&b, PART_PUT, .upload = upload, .number = META_PARTS_MAX + 1,
            .content = command_content(&(struct meta_content){0}),
            .etag = bytes_of("e"), .time_ms = 1);
    assert_int_equal(command_decode(b.data, b.len, &c, NULL), ERR_BAD_INPUT);
    buf_free(&b);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_command_cut_short_or_lengthened_is_refused),
        cmocka_unit_test(any_changed_byte_is_decoded_or_refused_within_bounds),
        cmocka_unit_test(fields_over_their_bounds_are_refused_by_name),
        cmocka_unit_test(fields_of_a_server_out_of_bounds_are_refused_by_name),
        cmocka_unit_test(
            fields_of_the_registry_out_of_bounds_are_refused_by_name),
        cmocka_unit_test(content_that_contradicts_itself_is_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
