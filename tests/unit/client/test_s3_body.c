/* test_s3_body.c: how often the client reads the body of an upload.
 *
 * Goal: a body with a known checksum is read only to be sent, unless the
 * request needs another digest. Method: canned answers, and a counting reader.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "client/s3_client.h"
#include "tests/lib/canned_server.h"

#define SIGNED_BYTES ((uint64_t)1 << 20) /* the largest that gets a SHA-256 */
#define LARGE_BYTES (SIGNED_BYTES + 1)
#define STORED "HTTP/1.1 200 OK\r\nETag: \"e\"\r\nContent-Length: 0\r\n\r\n"
#define NO_CHECKSUMS "HTTP/1.1 501 No\r\nContent-Length: 0\r\n\r\n"

static const uint64_t known = 0xae8b14860a799888; /* rosUhgp5mIg= in base64 */

static int read_letters(void *passes, uint64_t at, void *p, size_t max,
                        size_t *len, struct err *err)
{
    (void)err;
    *(unsigned *)passes += at == 0;
    memset(p, 'x', max);
    *len = max;
    return 0;
}

/* Returns the number of passes over the body. */
static unsigned upload(struct canned_server *s, uint64_t size,
                       const uint64_t *crc64)
{
    const struct s3_client_options o = {
        .endpoint = canned_endpoint(s), .access_key = "A", .secret_key = "S"};
    unsigned passes = 0;
    const struct s3_put p = {.bucket = "b",
                             .key = "k",
                             .body = {.size = size,
                                      .read = read_letters,
                                      .read_arg = &passes,
                                      .crc64 = crc64}};
    struct s3_client *c;

    assert_int_equal(s3_client_new(&o, &c, NULL), 0);
    assert_int_equal(s3_client_put_object(c, &p, NULL, NULL), 0);
    s3_client_free(c);
    return passes;
}

static void a_known_checksum_saves_a_pass(void **state)
{
    const struct canned_reply replies[] = {{.text = STORED, .go_on = true},
                                           {.text = STORED, .go_on = true}};
    struct canned_server *s = canned_start(replies, 2);

    (void)state;
    assert_int_equal(upload(s, LARGE_BYTES, &known), 1);
    assert_non_null(strstr(canned_request(s, 0),
                           "x-amz-checksum-crc64nvme: rosUhgp5mIg=\r\n"));
    assert_int_equal(upload(s, LARGE_BYTES, NULL), 2);
    canned_stop(s);
}

static void other_digests_are_still_computed(void **state)
{
    const struct canned_reply replies[] = {
        {.text = STORED, .go_on = true},
        {.text = NO_CHECKSUMS, .go_on = true},
        {.text = STORED, .go_on = true}};
    struct canned_server *s = canned_start(replies, 3);

    (void)state;
    /* The expected digests come from Python's hashlib. */
    assert_int_equal(upload(s, SIGNED_BYTES, &known), 2);
    assert_non_null(
        strstr(canned_request(s, 0), "x-amz-content-sha256: 8f990ba0b577b51c"));
    assert_int_equal(upload(s, LARGE_BYTES, &known), 3);
    assert_non_null(strstr(canned_request(s, 2),
                           "content-md5: Oasd/hoNDNjIB4GrxGcB9A==\r\n"));
    canned_stop(s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_known_checksum_saves_a_pass),
        cmocka_unit_test(other_digests_are_still_computed),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
