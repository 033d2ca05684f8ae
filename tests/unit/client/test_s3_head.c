/* test_s3_head.c: what the headers of an answer say about an object and about
 * its bucket's address.
 *
 * Method: answers as AWS, Garage and rclone give them.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "client/http_response.h"
#include "client/s3_address.h"
#include "client/s3_head.h"

#define CRC32 "x-amz-checksum-crc32"
#define CRC64 "x-amz-checksum-crc64nvme"
#define TYPE "x-amz-checksum-type"
#define CLASS "x-amz-storage-class"
#define REGION "x-amz-bucket-region"
#define ANSWER(status, ...) answer(status, (const char *[]){__VA_ARGS__, NULL})

/* The result has a body of two bytes, and is valid until the next call. */
static const struct http_response *answer(int status, const char **pairs)
{
    static struct http_response r;

    r = (struct http_response){
        .status = status, .has_length = true, .length = 2};
    for (; pairs[0] != NULL; pairs += 2) {
        r.headers[r.header_count++] = (struct http_header){pairs[0], pairs[1]};
    }
    return &r;
}

static void a_range_counts_whatever_the_status_is(void **state)
{
    static const char *const bad[] = {"bytes */5", "bytes 1-2/*", "bytes 1-2",
                                      "lines 1-2/5",
                                      "bytes 111111111111111111111111-2/5"};
    uint64_t offset = 9, size = 9;

    (void)state;
    assert_true(s3_head_extent(ANSWER(200, "etag", "e"), &offset, &size));
    assert_true(offset == 0 && size == 2);
    assert_true(s3_head_extent(ANSWER(200, "content-range", "bytes 1-2/5"),
                               &offset, &size));
    assert_true(offset == 1 && size == 5);
    assert_false(s3_head_extent(ANSWER(206, "etag", "e"), &offset, &size));
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        assert_false(s3_head_extent(ANSWER(206, "content-range", bad[i]),
                                    &offset, &size));
    }
}

static void a_checksum_of_parts_is_none_of_the_bytes(void **state)
{
    (void)state;
    assert_string_equal(
        s3_head_checksum(ANSWER(200, "etag", "e", CRC32, "c"), CRC32), "c");
    assert_null(
        s3_head_checksum(ANSWER(200, "etag", "e-2", CRC32, "c"), CRC32));
    assert_null(s3_head_checksum(ANSWER(200, CRC32, "c-2"), CRC32));
    assert_null(
        s3_head_checksum(ANSWER(200, CRC32, "c", TYPE, "COMPOSITE"), CRC32));
    assert_non_null(s3_head_checksum(
        ANSWER(200, "etag", "e-2", CRC32, "c", TYPE, "FULL_OBJECT"), CRC32));
    assert_non_null(
        s3_head_checksum(ANSWER(200, "etag", "e-2", CRC64, "c"), CRC64));
}

static void an_object_is_archived_until_its_restore_has_ended(void **state)
{
    (void)state;
    assert_false(s3_head_is_archived(ANSWER(200, CLASS, "GLACIER_IR")));
    assert_true(s3_head_is_archived(
        ANSWER(200, "x-amz-archive-status", "ARCHIVE_ACCESS")));
    assert_true(s3_head_is_archived(ANSWER(
        200, CLASS, "GLACIER", "x-amz-restore", "ongoing-request=\"true\"")));
    assert_false(s3_head_is_archived(ANSWER(
        200, CLASS, "GLACIER", "x-amz-restore", "ongoing-request=\"false\"")));
}

static void a_virtual_host_stays_below_the_endpoint(void **state)
{
    (void)state;
    assert_true(s3_address_can_be_virtual("films-1", "s3.example"));
    assert_false(s3_address_can_be_virtual("other.example/", "s3.example"));
    assert_false(s3_address_can_be_virtual("", "s3.example"));
    assert_false(s3_address_can_be_virtual(NULL, "s3.example"));
    assert_false(s3_address_can_be_virtual("films", "127.0.0.1"));
    assert_false(s3_address_can_be_virtual("films", "::1"));
}

static void only_a_refusal_for_the_region_names_it(void **state)
{
    (void)state;
    assert_string_equal(
        s3_address_other_region(ANSWER(301, REGION, "eu"), "", "us"), "eu");
    assert_string_equal(
        s3_address_other_region(ANSWER(400, REGION, "eu"), "", "us"), "eu");
    assert_string_equal(s3_address_other_region(ANSWER(301, "date", ""),
                                                "PermanentRedirect", "us"),
                        "");
    assert_null(
        s3_address_other_region(ANSWER(301, "location", "/"), "", "us"));
    assert_null(s3_address_other_region(ANSWER(400, REGION, "us"), "", "us"));
    assert_null(s3_address_other_region(ANSWER(403, REGION, "eu"), "", "us"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_range_counts_whatever_the_status_is),
        cmocka_unit_test(a_checksum_of_parts_is_none_of_the_bytes),
        cmocka_unit_test(an_object_is_archived_until_its_restore_has_ended),
        cmocka_unit_test(a_virtual_host_stays_below_the_endpoint),
        cmocka_unit_test(only_a_refusal_for_the_region_names_it),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
