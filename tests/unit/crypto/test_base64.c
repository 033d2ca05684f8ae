/* test_base64.c: base64 and base64url, with either crypto library.
 *
 * Goal: each value has exactly one spelling, and a refusal leaves the outputs
 * alone.
 * Method: RFC 4648's vectors, every byte through both directions, and every
 * change of one character in a text.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "crypto/base64.h"

#define COUNT(a) (sizeof(a) / sizeof(a)[0])

static void base64_agrees_with_rfc_4648(void **state)
{
    static const char *const vectors[][2] = {
        {"", ""},
        {"f", "Zg=="},
        {"fo", "Zm8="},
        {"foo", "Zm9v"},
        {"foob", "Zm9vYg=="},
        {"fooba", "Zm9vYmE="},
        {"foobar", "Zm9vYmFy"},
        {"\xfb\xff\xbf", "+/+/"},
    };

    (void)state;
    for (size_t i = 0; i < COUNT(vectors); i++) {
        const char *plain = vectors[i][0];
        const char *coded = vectors[i][1];
        char text[BASE64_MAX(8)];
        uint8_t back[9];
        size_t len = 99;
        assert_string_equal(base64_write(plain, strlen(plain), text), coded);
        assert_true(base64_read(coded, strlen(coded), back, &len));
        assert_int_equal(len, strlen(plain));
        assert_memory_equal(back, plain, len);
    }
}

static void base64_of_every_byte_comes_back(void **state)
{
    uint8_t in[256];
    uint8_t out[3 * (BASE64_MAX(256) / 4)];
    char text[BASE64_MAX(256)];
    size_t len;

    (void)state;
    for (size_t i = 0; i < sizeof in; i++) {
        in[i] = (uint8_t)(i * 167 + 13);
    }
    for (size_t n = 0; n <= sizeof in; n++) {
        base64_write(in, n, text);
        assert_true(strlen(text) < BASE64_MAX(n));
        assert_true(base64_read(text, strlen(text), out, &len));
        assert_int_equal(len, n);
        assert_memory_equal(in, out, n);
    }
}

static void base64_is_read_strictly(void **state)
{
    static const char *const bad[] = {
        "Zg",   "Zg=",   "Z===",   "====",         "Zg==Zg==", "Zm9v=",
        "Z g=", "Zm9v ", "Zm-v",   "Zm9_",         "Zh==",     "Zm9=",
        "=g==", "Z=g=",  "Zm9v\n", "Zm9vYg==\r\n",
    };
    uint8_t out[16] = {7};
    size_t len = 42;

    (void)state;
    for (size_t i = 0; i < COUNT(bad); i++) {
        if (base64_read(bad[i], strlen(bad[i]), out, &len)) {
            fail_msg("\"%s\" was taken", bad[i]);
        }
        assert_int_equal(len, 42);
        assert_int_equal(out[0], 7);
    }
    assert_false(base64_read("Zm\0v", 4, out, &len));
}

static void base64url_has_one_spelling(void **state)
{
    char text[9], again[9];
    uint8_t out[6];
    size_t len;

    (void)state;
    base64url_write(text, "\xfb\xff\xbf\xfb", 4);
    assert_string_equal(text, "-_-_-w");
    assert_false(base64url_read("-_-_-", 5, out, &len));
    for (size_t n = 1; n <= sizeof out; n++) {
        size_t text_len =
            (size_t)(base64url_write(text, "\xfb\xff\xbfxyz", n) - text);

        assert_true(base64url_read(text, text_len, out, &len));
        assert_int_equal(len, n);
        for (size_t i = 0; i < text_len * 256; i++) {
            char *c = &text[i / 256], was = *c;

            *c = (char)i;
            if (base64url_read(text, text_len, out, &len)) {
                base64url_write(again, out, len);
                assert_memory_equal(again, text, text_len + 1);
            }
            *c = was;
        }
    }
}

int main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test(base64_agrees_with_rfc_4648),
        cmocka_unit_test(base64_of_every_byte_comes_back),
        cmocka_unit_test(base64_is_read_strictly),
        cmocka_unit_test(base64url_has_one_spelling),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
