/* test_key_terms.c: the restrictions of an access key, as they are stored.
 *
 * Goal: terms that are not understood make the key invalid, never unrestricted.
 * Method: a table of stored texts.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/buf.h"
#include "base/err.h"
#include "store/identity/key_terms.h"

static void only_terms_that_are_understood_are_accepted(void **state)
{
    static const struct {
        const char *text;
        int rc;
    } rows[] = {
        {"{\"expires_ms\":5,\"disabled\":true,\"policy\":\"{}\"}", 0},
        {"{\"expires_ms\":5", ERR_CORRUPT},
        {"[]", ERR_CORRUPT},
        {"{\"only_from\":\"10.0.0.0/8\",\"name\":\"a\"}", ERR_CORRUPT},
        {"{\"expires_ms\":\"5\"}", ERR_CORRUPT},
        {"{\"expires_ms\":-5}", ERR_CORRUPT},
        {"{\"policy\":{}}", ERR_CORRUPT},
        {"{\"disabled\":1}", ERR_CORRUPT},
    };

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct key_terms terms;
        if (key_terms_read(rows[i].text, &terms, NULL) != rows[i].rc) {
            fail_msg("%s", rows[i].text);
        }
        key_terms_free(&terms);
    }
}

static void assert_same(const char *a, const char *b)
{
    assert_string_equal(a != NULL ? a : "(none)", b != NULL ? b : "(none)");
}

static void no_label_changes_or_forges_the_mark_of_an_import(void **state)
{
    static const struct {
        char *mark, *label;
        const char *mark_read;
    } rows[] = {
        {"K came from MinIO: 12", NULL, "K came from MinIO: 12"},
        {"K came from MinIO: 12", "a\nb", "K came from MinIO: 12"},
        {"K came from MinIO: 12", "K came from MinIO: 34",
         "K came from MinIO: 12"},
        {NULL, "K came from MinIO: 34", KEY_IMPORT_MARK},
        {NULL, "a\nK came from MinIO: 34", NULL},
        {NULL, "my laptop", NULL},
    };
    struct key_terms read;

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        const struct key_terms terms = {.imported = rows[i].mark,
                                        .description = rows[i].label};
        struct buf stored = {0};
        key_terms_write(&terms, &stored);
        assert_int_equal(key_terms_read((char *)stored.data, &read, NULL), 0);
        assert_same(read.imported, rows[i].mark_read);
        assert_same(read.description, rows[i].label);
        key_terms_free(&read);
        buf_free(&stored);
    }
    /* Release 0.7.0 has written this. */
    assert_int_equal(
        key_terms_read("{\"description\":\"K came from MinIO: 12\"}", &read,
                       NULL),
        0);
    assert_same(read.imported, "K came from MinIO: 12");
    assert_null(read.description);
    key_terms_free(&read);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_label_changes_or_forges_the_mark_of_an_import),
        cmocka_unit_test(only_terms_that_are_understood_are_accepted),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
