/* test_apply_revision.c: of two writers of one record, neither undoes the
 * other.
 *
 * Goal: for each kind of record, a command is applied exactly if the record is
 * still as its proposer has read it, and a refused one changes nothing.
 * Method: two writers read and propose in a seeded order. Each value that is
 * written is new, and a number stands for it; 0 stands for the first state.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/decimal.h"
#include "meta/command/revision.h"
#include "meta/tables/events/meta_event.h"
#include "tests/lib/apply_base.h"

static constexpr unsigned SEEDS = 4;
static constexpr unsigned STEPS = 40;
static const uint8_t upload[META_UPLOAD_ID] = {1};

#define NAME bytes_of("one")
#define URL "https://example.test"
#define SECRET "0123456789abcdef"
#define VALUE(n) bytes_of((n) > 0 ? DECIMAL(n) : "")

static void name(struct buf *out, struct revision read)
{
    revision_add(out, 15, read);
}

static void setting(struct buf *out, unsigned read, unsigned value)
{
    COMMAND(out, BUCKET_CONFIG, .bucket = NAME, .kind = META_CONFIG_TAGGING,
            .value = VALUE(value));
    command_config_replaces(out, VALUE(read));
}

static void record(struct buf *out, unsigned read, unsigned value)
{
    COMMAND(out, BUCKET_RECORD, .bucket = NAME, .kind = META_RECORD_CHECK,
            .read = REVISION_OF(VALUE(read)).bytes, .value = VALUE(value),
            .note = bytes_of(""));
}

static void user(struct buf *out, unsigned read, unsigned value)
{
    COMMAND(out, USER_PUT, .name = NAME, .mode = COMMAND_PUT_REPLACE,
            .read = VALUE(read), .policy = VALUE(value));
}

static void group(struct buf *out, unsigned read, unsigned value)
{
    COMMAND(out, GROUP_PUT, .name = NAME, .mode = COMMAND_PUT_REPLACE,
            .read = VALUE(read), .policy = VALUE(value));
}

static void key(struct buf *out, unsigned read, unsigned value)
{
    COMMAND(out, KEY_SET, .access_key = NAME, .user = NAME,
            .secret = bytes_of(""), .read = VALUE(read), .terms = VALUE(value));
}

static void account(struct buf *out, unsigned read, unsigned value)
{
    COMMAND(out, ACCOUNT_TERMS, .name = NAME, .epoch = value);
    name(out, REVISION_OF(VALUE(read)));
}

static void class(struct buf *out, unsigned read, unsigned value)
{
    COMMAND(out, CLASS_PUT, .name = NAME, .remote = bytes_of(""),
            .read = VALUE(read), .document = VALUE(value));
}

static void device(struct buf *out, unsigned read, unsigned value)
{
    const struct command_device d = {
        .name = NAME, .policy = VALUE(value), .settings = VALUE(value)};
    const struct revision r = REVISION_OF(VALUE(read), VALUE(read));

    if (read > 0) {
        COMMAND(out, DEVICE_PUT_IF, .device = d, .read = r.bytes);
        return;
    }
    COMMAND(out, DEVICE_PUT, .device = d);
    name(out, r);
}

static void group_defaults(struct buf *out, unsigned read, unsigned value)
{
    const struct command_device_group g = {.name = bytes_of("new"),
                                           .defaults = VALUE(value)};
    const struct revision r = REVISION_OF(VALUE(read), {});

    if (read > 0) {
        COMMAND(out, DEVICE_GROUP_IF, .group = g, .read = r.bytes);
        return;
    }
    COMMAND(out, DEVICE_GROUP_PUT, .group = g);
    name(out, r);
}

static void group_policy(struct buf *out, unsigned read, unsigned value)
{
    COMMAND(out, DEVICE_GROUP_POLICY_IF,
            .group = {.name = NAME, .policy = VALUE(value)},
            .read = REVISION_OF(VALUE(read), {}).bytes);
}

static void group_both(struct buf *out, unsigned read, unsigned value)
{
    COMMAND(
        out, DEVICE_GROUP_BOTH_IF,
        .group = {.name = NAME,
                  .defaults = VALUE(value),
                  .policy = VALUE(value)},
        .read = REVISION_OF(read > 0 ? VALUE(read) : NAME, VALUE(read)).bytes);
}

static void target(struct buf *out, unsigned read, unsigned value)
{
    const struct meta_event_target old = {
        .url = (char[]){URL}, .secret = (char[]){SECRET}, .room = 100 + read};

    COMMAND(out, EVENT_TARGET, .name = NAME, .url = bytes_of(URL),
            .secret = bytes_of(SECRET), .room = 100 + value);
    name(out, meta_event_target_revision(read > 0 ? &old : nullptr));
}

static void follow(struct buf *out, unsigned read, unsigned value)
{
    COMMAND(out, FOLLOW_SET, .remote = NAME, .url = bytes_of(URL),
            .path = VALUE(value), .author = VALUE(value));
    name(out,
         REVISION_OF(bytes_of(read > 0 ? URL : ""), VALUE(read), VALUE(read)));
}

static struct command_remote remote_with(struct command_bytes users)
{
    return (struct command_remote){NAME, bytes_of(URL),    NAME,
                                   NAME, bytes_of(SECRET), users};
}

static void remote(struct buf *out, unsigned read, unsigned value)
{
    const struct command_remote old = remote_with(VALUE(read));
    struct revision r;

    command_remote_basis(&old, bytes_of(""), r.bytes);
    COMMAND(out, REMOTE_PUT, .remote = remote_with(VALUE(value)));
    command_add_more(out, 0, &(struct command_more){.basis = r.bytes});
}

static void marks(struct buf *out, unsigned read, unsigned value)
{
    struct revision r;

    command_marks_basis(bytes_of(URL), bytes_of(""),
                        bytes_at(&read, sizeof read), sizeof value, r.bytes);
    COMMAND(out, REMOTE_IDENTITY, .name = NAME, .bucket = NAME,
            .marks = bytes_at(&value, sizeof value));
    command_add_more(out, 0, &(struct command_more){.basis = r.bytes});
}

static void audit(struct buf *out, unsigned read, unsigned value)
{
    struct revision r;

    command_audit_digest(&(struct audit_settings){.keep_ms = read}, r.bytes);
    COMMAND(out, AUDIT_APPEND, .set = true, .settings = {.keep_ms = value});
    command_add_more(out, 0, &(struct command_more){.replaces = r.bytes});
}

static void put_part(struct buf *out, unsigned value)
{
    COMMAND(out, PART_PUT, .upload = upload, .number = 1,
            .content = command_content(&(struct meta_content){}),
            .etag = bytes_of(DECIMAL(value)));
}

static void part(struct buf *out, unsigned read, unsigned value)
{
    put_part(out, value);
    command_config_replaces(out, bytes_of(DECIMAL(read)));
}

#define MAKE(b, ...) (COMMAND(&(b)->command, __VA_ARGS__), go(b))

static void make_first_state(struct base *b)
{
    base_init(b);
    assert_int_equal(
        MAKE(b, BUCKET_CREATE, .bucket = NAME, .owner = bytes_of("")), 0);
    assert_int_equal(
        MAKE(b, USER_PUT, .name = NAME, .mode = COMMAND_PUT_CREATE), 0);
    assert_int_equal(
        MAKE(b, GROUP_PUT, .name = NAME, .mode = COMMAND_PUT_CREATE), 0);
    assert_int_equal(MAKE(b, KEY_PUT, .user = NAME, .access_key = NAME,
                          .secret = bytes_of(SECRET)),
                     0);
    assert_int_equal(
        MAKE(b, DEVICE_GROUP_PUT, .group = {.name = NAME, .defaults = NAME}),
        0);
    assert_int_equal(MAKE(b, REMOTE_PUT, .remote = remote_with(bytes_of(""))),
                     0);
    assert_int_equal(MAKE(b, AUDIT_APPEND, .set = true), 0);
    assert_int_equal(
        MAKE(b, UPLOAD_CREATE, .bucket = NAME, .key = NAME, .upload = upload),
        0);
    put_part(&b->command, 0);
    assert_int_equal(go(b), 0);
}

struct kind {
    const char *name;
    void (*write)(struct buf *out, unsigned read, unsigned value);
};

/* Returns how many commands were refused. */
static unsigned race(const struct kind *kind, unsigned seed)
{
    unsigned stored = 0, read[2] = {}, refused = 0;
    struct base b;

    make_first_state(&b);
    for (unsigned value = 1; value <= STEPS; value++) {
        const unsigned draw = (unsigned)rand_r(&seed) >> 8, writer = draw % 2;
        /* Both begin with a write, as two who create a record do. */
        if (value > 2 && draw / 2 % 2 == 0) {
            read[writer] = stored;
            continue;
        }
        const int wanted = read[writer] == stored ? 0 : ERR_PRECONDITION;

        kind->write(&b.command, read[writer], value);
        const int status = go(&b);

        if (status != wanted) {
            fail_msg("%s: read %u, stored %u: status %d", kind->name,
                     read[writer], stored, status);
        }
        stored = status == 0 ? value : stored;
        refused += status != 0;
    }
    base_close(&b);
    return refused;
}

static void only_a_writer_that_has_read_the_present_record_wins(void **)
{
#define KIND(f) \
    {           \
        #f, f   \
    }
    static const struct kind kinds[] = {
        KIND(setting),      KIND(record),     KIND(user),
        KIND(group),        KIND(key),        KIND(account),
        KIND(class),        KIND(device),     KIND(group_defaults),
        KIND(group_policy), KIND(group_both), KIND(target),
        KIND(follow),       KIND(remote),     KIND(marks),
        KIND(audit),        KIND(part)};

    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++) {
        for (unsigned seed = 1; seed <= SEEDS; seed++) {
            assert_in_range(race(&kinds[i], seed), 1, STEPS - 1);
        }
    }
}

static void a_stopped_copy_is_not_followed_again(void **)
{
    struct base b;

    make_first_state(&b);
    follow(&b.command, 0, 1);
    assert_int_equal(go(&b), 0);
    assert_int_equal(MAKE(&b, FOLLOW_STOP, .time_ms = 1), 0);
    follow(&b.command, 1, 2);
    assert_int_equal(go(&b), ERR_PRECONDITION);
    base_close(&b);
}

static void a_cluster_gets_only_what_all_its_servers_know(void **)
{
    for (uint32_t format = 14; format <= 15; format++) {
        [[gnu::cleanup(buf_free)]] struct buf out = {};
        struct command c;

        COMMAND(&out, ACCOUNT_TERMS, .name = NAME);
        revision_add(&out, format, REVISION_OF(NAME));
        assert_int_equal(command_decode(out.data, out.len, &c, nullptr), 0);
        assert_int_equal(c.more.revision != nullptr, format == 15);
        assert_int_equal(c.format, format == 15 ? 15 : 9);
    }
}

static void a_writer_that_keeps_losing_gives_up(void **)
{
    struct err err = {};
    unsigned tries = 0;
    int rc = 0;

    for (; revision_retry(tries, &rc, &err); tries++) {
        rc = ERR_PRECONDITION;
    }
    assert_int_equal(tries, REVISION_TRIES_MAX);
    assert_int_equal(rc, ERR_BUSY);
    assert_non_null(strstr(err.text, "keep changing"));
    rc = ERR_PRECONDITION;
    assert_false(revision_retry_if(1, false, &rc, &err));
    assert_int_equal(rc, ERR_PRECONDITION);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_a_writer_that_has_read_the_present_record_wins),
        cmocka_unit_test(a_stopped_copy_is_not_followed_again),
        cmocka_unit_test(a_cluster_gets_only_what_all_its_servers_know),
        cmocka_unit_test(a_writer_that_keeps_losing_gives_up),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
