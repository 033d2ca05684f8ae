/* test_gunzip.c: no damage to a gzip file goes unnoticed.
 *
 * Method: a file that zlib made is cut at each byte, and each bit is flipped.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "edge-agent/source/gunzip.h"

static const char text[] =
    "0 1 4 9 16 25 36 49 64 81 100 121 144 169 196 225 256 289 324 361 400 441 "
    "484 529 576 625 676 729 784 841 100 121 144";
/* It has one block with dynamic codes. */
static const uint8_t packed[] = {
    0x1f, 0x8b, 0x08, 0x00, 0x00, 0x00, 0x00, 0x00, 0x02, 0x03, 0x55,
    0xcc, 0xc1, 0x11, 0x00, 0x21, 0x08, 0x04, 0xc1, 0x54, 0x26, 0x04,
    0xc1, 0x05, 0x21, 0xff, 0xc4, 0x6e, 0xbf, 0xf7, 0x9a, 0x42, 0x1a,
    0x0f, 0x81, 0x58, 0xa2, 0xc9, 0xe2, 0x36, 0x5a, 0x5a, 0x4c, 0x10,
    0xe7, 0x10, 0xe9, 0x4a, 0xde, 0x5a, 0xac, 0x89, 0x4d, 0x96, 0x3b,
    0xcb, 0x4d, 0xd9, 0xfb, 0xda, 0x4e, 0x72, 0x47, 0x54, 0x2e, 0xf5,
    0x9a, 0xb6, 0x6b, 0xf7, 0x79, 0x7e, 0x7e, 0x1f, 0xfd, 0xfe, 0xfb,
    0x00, 0x11, 0x20, 0x6b, 0x8c, 0x75, 0x00, 0x00, 0x00};

/* Returns false if the file is damaged. Otherwise it must hold the text. */
static bool decodes(const uint8_t *bytes, size_t len)
{
    static char out[GUNZIP_WINDOW_BYTES];
    int fd = memfd_create("gzip", 0);
    struct gunzip *z = gunzip_new(fd);
    ssize_t n;
    bool sound;

    assert_int_equal(write(fd, bytes, len), len);
    n = gunzip_read(z, out, sizeof out, 0);
    sound = !gunzip_is_damaged(z);
    if (sound) {
        assert_int_equal(n, strlen(text));
        assert_memory_equal(out, text, strlen(text));
    }
    gunzip_free(z);
    close(fd);
    return sound;
}

static void only_the_whole_file_is_sound(void **state)
{
    (void)state;
    for (size_t len = 0; len <= sizeof packed; len++) {
        assert_int_equal(decodes(packed, len), len == sizeof packed);
    }
}

static void a_flipped_bit_is_noticed_or_harmless(void **state)
{
    size_t noticed = 0;

    (void)state;
    for (size_t bit = 0; bit < 8 * sizeof packed; bit++) {
        uint8_t bytes[sizeof packed];
        memcpy(bytes, packed, sizeof bytes);
        bytes[bit / 8] ^= (uint8_t)(1U << bit % 8);
        noticed += !decodes(bytes, sizeof bytes);
    }
    assert_true(noticed > 6 * sizeof packed);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_the_whole_file_is_sound),
        cmocka_unit_test(a_flipped_bit_is_noticed_or_harmless),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
