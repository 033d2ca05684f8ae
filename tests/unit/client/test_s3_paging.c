/* test_s3_paging.c: a listing gives each entry once, or fails, whatever the
 * store's markers are. Its ETags equal those of a HEAD.
 *
 * Method: canned pages, as Ceph 16.2, MinIO and rclone give them.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/buf.h"
#include "base/err.h"
#include "client/s3_client.h"
#include "tests/lib/canned_server.h"

#define CLOSING "HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n"
#define V(key, id) \
    "<Version><Key>" key "</Key><VersionId>" id "</VersionId></Version>"
#define NEXT(key, id)                                    \
    "<IsTruncated>true</IsTruncated><NextKeyMarker>" key \
    "</NextKeyMarker><NextVersionIdMarker>" id "</NextVersionIdMarker>"
#define PAGE(body)                                                      \
    {                                                                   \
        .text = CLOSING                                                 \
            "<ListVersionsResult><EncodingType>url</EncodingType>" body \
            "</ListVersionsResult>",                                    \
        .close = true                                                   \
    }
#define OBJECTS(body)                                                    \
    {                                                                    \
        .text = CLOSING "<ListBucketResult>" body "</ListBucketResult>", \
        .close = true                                                    \
    }
#define START(...)                                              \
    do {                                                        \
        static const struct canned_reply all[] = {__VA_ARGS__}; \
        start(all, sizeof all / sizeof all[0]);                 \
    } while (0)

static struct canned_server *server;
static struct s3_client *client;

static void start(const struct canned_reply *replies, size_t count)
{
    struct s3_client_options o = {.access_key = "a", .secret_key = "s"};

    server = canned_start(replies, count);
    o.endpoint = canned_endpoint(server);
    assert_int_equal(s3_client_new(&o, &client, NULL), 0);
}

static void stop(void)
{
    s3_client_free(client);
    canned_stop(server);
}

/* @expected has the entries of all pages, and the key marker of each. */
static void expect_listing(const char *after, int rc, const char *expected)
{
    struct s3_list_versions l = {.bucket = "b", .after_key = after};
    struct s3_versions page = {0};
    struct buf seen = {0};
    int result;

    do {
        struct s3_versions next = {0};
        result = s3_client_list_versions(client, &l, &next, NULL);
        s3_versions_free(&page);
        page = next;
        for (size_t i = 0; i < page.count; i++) {
            buf_printf(&seen, "%s=%s ", page.items[i].key,
                       page.items[i].version);
        }
        buf_printf(&seen, "(%s)", page.next_key != NULL ? page.next_key : "");
        l.after_key = page.next_key;
        l.after_version = page.next_version;
    } while (page.next_key != NULL);
    assert_int_equal(result, rc);
    assert_string_equal((char *)seen.data, expected);
    s3_versions_free(&page);
    buf_free(&seen);
    stop();
}

static void a_marker_may_be_encoded_or_not(void **state)
{
    (void)state;
    START(PAGE(V("a%2Bb", "1") NEXT("a+b", "1")),
          PAGE(V("b%257E", "2") NEXT("b%7E", "2")),
          PAGE(V("c%25z", "3") NEXT("c%z", "3")),
          PAGE(V("d%2B", "4") NEXT("d%2B", "4")),
          PAGE(V("e", "5") NEXT("e%7Eunlisted", "6")), PAGE(V("f", "7")));
    expect_listing(NULL, 0,
                   "a+b=1 (a+b)b%7E=2 (b%7E)c%z=3 (c%z)d+=4 (d+)e=5 (e)f=7 ()");
}

static void a_marker_of_minio_keeps_its_suffix(void **state)
{
    (void)state;
    START(PAGE(V("a", "1") NEXT("a%5Bminio_cache%3Av2%5D", "1")),
          PAGE(V("a", "2") V("a0", "3") NEXT("a0[minio_cache:v2]", "3")),
          PAGE(""));
    expect_listing(NULL, 0,
                   "a=1 (a[minio_cache:v2])a=2 a0=3 (a0[minio_cache:v2])()");
}

static void repeats_are_dropped_even_over_several_pages(void **state)
{
    (void)state;
    START(PAGE(V("a", "1") NEXT("a", "1")),
          PAGE(V("a", "2") V("b", "3") V("b", "4") NEXT("b", "4")),
          PAGE(V("b", "3") V("b", "4") V("b", "5")));
    expect_listing("a", 0, "b=3 b=4 (b)b=5 ()");
}

static void markers_that_stand_or_go_back_fail(void **state)
{
    (void)state;
    START(PAGE(V("a", "1") NEXT("a", "1")), PAGE(V("a", "1") NEXT("a", "1")));
    expect_listing(NULL, ERR_CORRUPT, "a=1 (a)()");
    START(PAGE(V("b", "1") NEXT("b", "1")), PAGE(V("a", "2") NEXT("a", "2")));
    expect_listing(NULL, ERR_CORRUPT, "b=1 (b)()");
}

static void a_token_that_stands_fails(void **state)
{
    const struct s3_list l = {.bucket = "b", .token = "t"};
    struct s3_page page;

    (void)state;
    START(
        OBJECTS("<Contents><Key>a</Key></Contents><NextContinuationToken>t"
                "</NextContinuationToken>"));
    assert_int_equal(s3_client_list_objects(client, &l, &page, NULL),
                     ERR_CORRUPT);
    stop();
}

static void etags_get_their_quotes(void **state)
{
    const struct s3_list l = {.bucket = "b"};
    struct s3_page page;
    struct s3_info info;

    (void)state;
    START(
        OBJECTS("<Contents><Key>a</Key><ETag>e1</ETag></Contents>"
                "<Contents><Key>b</Key><ETag>&quot;e2&quot;</ETag></Contents>"),
        {.text = "HTTP/1.1 200 OK\r\nETag: e1\r\nContent-Length: 0\r\n\r\n"});
    assert_int_equal(s3_client_list_objects(client, &l, &page, NULL), 0);
    assert_int_equal(s3_client_head_object(client, "b", "a", &info, NULL), 0);
    assert_string_equal(page.objects[0].etag, "\"e1\"");
    assert_string_equal(page.objects[1].etag, "\"e2\"");
    assert_string_equal(info.etag, "\"e1\"");
    s3_info_free(&info);
    s3_page_free(&page);
    stop();
}

static void a_gateway_may_lack_websites(void **state)
{
    char *document = NULL;

    (void)state;
    START({.text = "HTTP/1.1 405 No\r\nConnection: close\r\n\r\n"
                   "<Error><Code>MethodNotAllowed</Code></Error>",
           .close = true});
    assert_int_equal(
        s3_client_get_document(client, "b", "website", &document, NULL),
        ERR_UNSUPPORTED);
    stop();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_marker_may_be_encoded_or_not),
        cmocka_unit_test(a_marker_of_minio_keeps_its_suffix),
        cmocka_unit_test(repeats_are_dropped_even_over_several_pages),
        cmocka_unit_test(markers_that_stand_or_go_back_fail),
        cmocka_unit_test(a_token_that_stands_fails),
        cmocka_unit_test(etags_get_their_quotes),
        cmocka_unit_test(a_gateway_may_lack_websites),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
