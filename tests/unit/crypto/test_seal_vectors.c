/* test_seal_vectors.c: the valid and damaged files that all readers share.
 *
 * Goal: the openers of envelopes and age files give each vector its outcome.
 * Method: tests/golden/seal-vectors-v1.txt explains the vectors. This layer
 * does not decompress, so a compressed text only has to be authentic here.
 * Linked twice, see test_prim.c.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/files/fs.h"
#include "base/mem.h"
#include "base/text.h"
#include "crypto/seal/age.h"
#include "crypto/seal/seal.h"

#define VECTORS "tests/golden/seal-vectors-v1"
#define FILE_MAX ((size_t)1 << 20)

static void add_part(const char *part, const struct buf *pool, struct buf *file)
{
    const char *dash = strchr(part, '-');
    uint8_t bytes[32];
    size_t len = strlen(part) / 2;

    if (dash != NULL) {
        size_t from = strtoul(part, NULL, 10), to = strtoul(dash + 1, NULL, 10);
        assert_true(from < to && to <= pool->len);
        buf_append(file, pool->data + from, to - from);
    } else {
        assert_true(len <= sizeof bytes);
        assert_true(text_unhex(part, strlen(part), bytes, len));
        buf_append(file, bytes, len);
    }
}

static int open_file(const struct buf *file, uint8_t *out, size_t *len,
                     bool *compressed)
{
    struct seal_identity own;
    uint8_t secret[PRIM_X25519];
    size_t last = 0;
    int rc;

    for (size_t i = 0; i < sizeof secret; i++) {
        secret[i] = (uint8_t)i;
    }
    seal_identity_from(secret, &own);
    if (age_is_file(file->data, file->len)) {
        struct age_reader *r = age_reader_new(&own, 1);
        rc = age_reader_update(r, file->data, file->len, out, len, NULL);
        if (rc == 0) {
            rc = age_reader_final(r, out + *len, &last, NULL);
        }
        age_reader_free(r);
    } else {
        struct seal_opener *o = seal_opener_new(&own, 1);
        rc = seal_opener_update(o, file->data, file->len, out, len, NULL);
        if (rc == 0) {
            rc = seal_opener_final(o, out + *len, &last, NULL);
        }
        *compressed = (seal_opener_flags(o) & SEAL_FLAG_ZSTD) != 0;
        seal_opener_free(o);
    }
    *len += last;
    return rc;
}

static bool has_outcome(const struct buf *file, const char *outcome)
{
    uint8_t *text = mem_alloc(SEAL_OPEN_UPDATE_MAX(file->len) + CHUNK);
    uint8_t digest[PRIM_SHA256];
    char hex[2 * PRIM_SHA256 + 1];
    bool compressed = false;
    size_t len = 0;
    int rc = open_file(file, text, &len, &compressed);

    prim_sha256(text, len, digest);
    free(text);
    if (strcmp(outcome, "unsealed") == 0) {
        return rc != 0 && !seal_is_envelope(file->data, file->len) &&
               !age_is_file(file->data, file->len);
    }
    if (strcmp(outcome, "damaged") == 0) {
        return rc == ERR_CORRUPT || rc == ERR_MISMATCH;
    }
    if (strcmp(outcome, "unsupported") == 0) {
        return rc == ERR_VERSION || rc == ERR_UNSUPPORTED;
    }
    if (strcmp(outcome, "foreign") == 0) {
        return rc == ERR_DENIED;
    }
    text_hex(digest, sizeof digest, hex);
    return rc == 0 && (compressed || strcmp(hex, outcome) == 0);
}

static void check_line(char *line, const struct buf *pool)
{
    const char *name = strsep(&line, " "), *outcome = strsep(&line, " ");
    struct buf file = {0};

    while (line != NULL) {
        add_part(strsep(&line, " "), pool, &file);
    }
    if (!has_outcome(&file, outcome)) {
        fail_msg("%s: the outcome is not %s", name, outcome);
    }
    buf_free(&file);
}

static void each_vector_has_its_outcome(void **state)
{
    struct buf list = {0}, pool = {0};
    size_t count = 0;

    (void)state;
    assert_int_equal(fs_read(VECTORS ".txt", FILE_MAX, &list, NULL), 0);
    assert_int_equal(fs_read(VECTORS ".bin", FILE_MAX, &pool, NULL), 0);
    buf_char(&list, '\0');
    for (char *rest = (char *)list.data; rest != NULL;) {
        char *line = strsep(&rest, "\n");
        if (*line != '\0' && *line != '#') {
            check_line(line, &pool);
            count++;
        }
    }
    assert_true(count > 100);
    buf_free(&list);
    buf_free(&pool);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_vector_has_its_outcome),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
