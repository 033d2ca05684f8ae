/* test_apply_claim.c: claims to the names of devices.
 *
 * Goal: only an approval gives a name away, only to the key that it names, and
 * the claims are bounded. Method: commands on a database in memory.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "meta/tables/devices/command_claim.h"
#include "meta/tables/devices/command_device.h"
#include "tests/lib/apply_base.h"
#include "tests/lib/commands.h"

constexpr uint64_t EXPIRES_MS = 10 * META_CLAIM_LAPSE_MS;
#define KEY(n) ((const uint8_t[META_FINGERPRINT]){(n) & 0xff, (n) >> 8 & 0xff})
#define CODE(n) ((const uint8_t[META_CODE_HASH]){n})

static void give_code(struct base *b, const char *group, uint8_t code,
                      uint32_t uses)
{
    const struct command_device_group g = {.name = bytes_of(group),
                                           .defaults = BYTES("{}"),
                                           .policy = BYTES("{}"),
                                           .code_hash = CODE(code),
                                           .expires_ms = EXPIRES_MS,
                                           .uses = uses};

    COMMAND(&b->command, DEVICE_GROUP_PUT, .group = g, .time_ms = 1);
    assert_int_equal(go(b), 0);
}

static uint64_t join(struct base *b, const char *name, unsigned key)
{
    COMMAND(&b->command, DEVICE_JOIN, .name = bytes_of(name),
            .policy = bytes_of("policy"), .settings = bytes_of("settings"),
            .code_hash = CODE(1), .fingerprint = KEY(key), .time_ms = 1);
    assert_int_equal(go(b), 0);
    return b->body;
}

/* The device "dev" has key 1, and has used up code 1. Returns its number. */
static uint64_t begin(struct base *b)
{
    base_init(b);
    give_code(b, "g", 1, 1);
    return join(b, "dev", 1);
}

static int claim(struct base *b, const char *name, uint8_t code, unsigned key,
                 uint64_t time_ms)
{
    COMMAND(&b->command, DEVICE_CLAIM, .name = bytes_of(name),
            .address = bytes_of("::1"), .code_hash = CODE(code),
            .fingerprint = KEY(key), .time_ms = time_ms);
    return go(b);
}

static int approve(struct base *b, unsigned key, uint64_t time_ms)
{
    COMMAND(&b->command, DEVICE_APPROVE, .name = bytes_of("dev"),
            .fingerprint = KEY(key), .time_ms = time_ms);
    return go(b);
}

static int tell(struct base *b, uint64_t device, uint64_t time_ms)
{
    COMMAND(&b->command, DEVICE_REPORT, .number = device,
            .report = bytes_of("{}"), .time_ms = time_ms);
    return go(b);
}

static void an_approval_replaces_the_key_and_ends_other_claims(void **)
{
    struct base b;
    const uint64_t old = begin(&b);

    assert_int_equal(tell(&b, old, 2), 0);
    assert_int_equal(approve(&b, 2, 3), ERR_NOT_FOUND);
    assert_int_equal(claim(&b, "dev", 1, 2, 3), 0);
    assert_int_equal(claim(&b, "dev", 1, 3, 3), 0);
    assert_int_equal(number(&b, "SELECT number FROM device"), old);
    assert_int_equal(approve(&b, 4, 4), ERR_NOT_FOUND);
    assert_int_equal(approve(&b, 2, 4), 0);
    const uint64_t fresh = b.body;

    assert_int_equal(approve(&b, 3, 5), ERR_NOT_FOUND);
    assert_int_equal(tell(&b, old, 5), ERR_DENIED);
    assert_int_equal(tell(&b, fresh, 5), 0);
    assert_int_equal(number(&b, "SELECT length(settings) FROM device"), 8);
    base_close(&b);
}

static void a_claim_needs_a_valid_code_a_device_and_a_free_key(void **)
{
    struct base b;

    begin(&b);
    assert_int_equal(claim(&b, "dev", 2, 2, 2), ERR_NOT_FOUND);
    assert_int_equal(claim(&b, "other", 1, 2, 2), ERR_NOT_FOUND);
    assert_int_equal(claim(&b, "dev", 1, 1, 2), ERR_EXISTS);
    assert_int_equal(claim(&b, "dev", 1, 2, EXPIRES_MS), ERR_TIMEOUT);
    assert_int_equal(number(&b, "SELECT count(*) FROM device_claim"), 0);
    base_close(&b);
}

static void a_device_that_still_reports_must_be_revoked_first(void **)
{
    struct base b;
    const uint64_t old = begin(&b);

    assert_int_equal(claim(&b, "dev", 1, 2, 2), 0);
    assert_int_equal(tell(&b, old, 3), 0);
    assert_int_equal(claim(&b, "dev", 1, 2, 4), 0);
    assert_int_equal(approve(&b, 2, 5), ERR_PRECONDITION);
    COMMAND(&b.command, DEVICE_REVOKE, .name = bytes_of("dev"), .time_ms = 6);
    assert_int_equal(go(&b), 0);
    assert_int_equal(approve(&b, 2, 7), 0);
    base_close(&b);
}

static void a_claim_ends_with_its_time_code_device_or_key(void **)
{
    const uint64_t later_ms = 2 + META_CLAIM_LAPSE_MS;
    struct base b;

    begin(&b);
    assert_int_equal(claim(&b, "dev", 1, 2, 2), 0);
    assert_int_equal(approve(&b, 2, later_ms), ERR_NOT_FOUND);
    assert_int_equal(claim(&b, "dev", 1, 2, later_ms), 0);
    give_code(&b, "g", 2, 0);
    assert_int_equal(approve(&b, 2, later_ms), ERR_NOT_FOUND);

    give_code(&b, "g", 1, 2);
    assert_int_equal(claim(&b, "dev", 1, 3, later_ms), 0);
    assert_int_equal(claim(&b, "dev", 1, 4, later_ms), 0);
    join(&b, "other", 3);
    assert_int_equal(approve(&b, 3, later_ms), ERR_NOT_FOUND);
    COMMAND(&b.command, DEVICE_REMOVE, .name = bytes_of("dev"));
    assert_int_equal(go(&b), 0);
    join(&b, "dev", 5);
    assert_int_equal(approve(&b, 4, later_ms), ERR_NOT_FOUND);
    base_close(&b);
}

static void claims_are_bounded_for_each_code_and_displace_none(void **)
{
    constexpr unsigned NAMES =
        META_CLAIMS_PER_CODE_MAX / META_CLAIMS_PER_NAME_MAX;
    unsigned key = 2;
    struct base b;

    begin(&b);
    give_code(&b, "g", 3, 0);
    give_code(&b, "factory", 1, NAMES);
    for (unsigned i = 0; i < NAMES; i++) {
        char name[16];

        snprintf(name, sizeof name, "d%u", i);
        join(&b, name, key);
        key++;
        for (unsigned k = 0; k <= META_CLAIMS_PER_NAME_MAX; k++, key++) {
            assert_int_equal(claim(&b, name, 1, key, 2),
                             k < META_CLAIMS_PER_NAME_MAX ? 0 : ERR_LIMIT);
        }
    }
    assert_int_equal(claim(&b, "dev", 1, key, 2), ERR_LIMIT);
    assert_int_equal(claim(&b, "d0", 1, 3, 2), 0);
    assert_int_equal(claim(&b, "dev", 3, key, 2), 0);
    assert_int_equal(number(&b, "SELECT count(*) FROM device_claim"),
                     META_CLAIMS_PER_CODE_MAX + 1);
    assert_int_equal(claim(&b, "dev", 1, key, 2 + META_CLAIM_LAPSE_MS), 0);
    assert_int_equal(number(&b, "SELECT count(*) FROM device_claim"), 1);
    base_close(&b);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_approval_replaces_the_key_and_ends_other_claims),
        cmocka_unit_test(a_claim_needs_a_valid_code_a_device_and_a_free_key),
        cmocka_unit_test(a_device_that_still_reports_must_be_revoked_first),
        cmocka_unit_test(a_claim_ends_with_its_time_code_device_or_key),
        cmocka_unit_test(claims_are_bounded_for_each_code_and_displace_none),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
