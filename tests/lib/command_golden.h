/* command_golden.h: collects samples of commands for a golden file. Include it
 * after cmocka.h.
 *
 * A test encodes a command into `out`, and then calls sample(). The values of
 * one sample differ from each other and fill their fields, so that a field that
 * moves or changes its width changes the bytes.
 */
#ifndef GODWIT_TESTS_COMMAND_GOLDEN_H
#define GODWIT_TESTS_COMMAND_GOLDEN_H

#include <string.h>

#include "base/err.h"
#include "base/wire.h"
#include "tests/lib/commands.h"
#include "tests/lib/golden.h"

#define U32(n) (0x21324300u + (n))
#define U64(n) (UINT64_C(0x1122334455667700) + (n))
#define TIME U64(0xa0)
#define LATER U64(0xb0)
#define NEAR_TIME UINT64_C(0x019a2b3c4d5e) /* for times of at most 46 bits */
/* An id, hash or key of up to 32 bytes. */
#define ID(name) ((const uint8_t *)name "-0123456789ABCDEFGHIJKLMNOPQRSTU")
/* A string literal as two arguments, and as a buffer. */
#define BLOB(s) s, sizeof(s) - 1
#define BUF(s) (&(const struct buf){.data = (void *)(s), .len = sizeof(s) - 1})

static struct {
    struct buf next;     /* the sample that is being encoded */
    struct buf all;      /* a blob for each sample */
    struct command last; /* points into @all */

} samples;
static struct buf *const out = &samples.next;

#define SAME(f) assert_int_equal(have->f, want->f)
#define SAME_ID(f, len) assert_memory_equal(have->f, want->f, len)

/* Different values have different encodings. So if the decoded command gives
 * the same bytes again, each field has come back as it was. */
static inline void sample(void)
{
    size_t len = out->len;
    struct buf again = {0};
    struct err err = {0};

    put_blob(&samples.all, out->data, len);
    if (command_decode(samples.all.data + samples.all.len - len, len,
                       &samples.last, &err) != 0) {
        fail_msg("%s", err.text);
    }
    command_encode_again(&again, &samples.last);
    assert_int_equal(again.len, len);
    assert_memory_equal(again.data, out->data, len);
    buf_free(&again);
    buf_free(out);
}

/* Compares the samples so far with the file at @path, and frees them. */
static inline void assert_samples(const char *path)
{
    assert_golden(path, &samples.all);
    buf_free(&samples.all);
}

#endif
