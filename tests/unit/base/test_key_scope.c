/* test_key_scope.c: prefixes and patterns.
 *
 * Goal: a pattern matches one whole folder for each star and nothing else, in
 * every way in which it is applied, and no skip passes a key that matches.
 * Method: seeded scopes and keys are compared with regular expressions.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/err.h"
#include "tests/lib/random_scope.h"

constexpr size_t KEYS = 400;
constexpr unsigned SEEDS = 300;

static int by_name(const void *a, const void *b)
{
    return strcmp(a, b);
}

static char keys[KEYS][RANDOM_NAME_MAX];

static void draw_keys(unsigned *seed)
{
    for (size_t i = 0; i < KEYS; i++) {
        random_path(seed, keys[i]);
    }
    qsort(keys, KEYS, sizeof keys[0], by_name);
}

static struct key_scope draw_scope(unsigned *seed, char text[RANDOM_NAME_MAX])
{
    if (rand_r(seed) % 3 == 0) {
        random_path(seed, text);
        text[strcspn(text, "b")] = '\0'; /* short ones overlap more often */
        return key_prefix(text);
    }
    random_pattern(seed, text);
    assert_int_equal(key_pattern_validate(text, nullptr), 0);
    return key_pattern(text);
}

static void what_is_no_pattern_is_refused_with_the_reason(void **)
{
    static const char *const rows[][2] = {
        {"", "must end in /"},
        {"fleet/*", "must end in /"},
        {"fleet/*/cam", "must end in /"},
        {"fleet/cam/", "has no *"},
        {"fleet/dev*/", "one whole folder"},
        {"fleet/**/", "one whole folder"},
        {"*/*.jpg/", "one whole folder"},
        {"/fleet/*/", "without a name"},
        {"s3://b/*/", "without a name"},
        {"\xff/*/", "UTF-8"},
        {"*/a/a/a/a/a/a/a/a/a/a/a/a/a/a/a/", "at most 15 folders"},
    };

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct err err = {};

        assert_int_equal(key_pattern_validate(rows[i][0], &err), ERR_BAD_INPUT);
        assert_non_null(strstr(err.text, rows[i][1]));
    }
    assert_int_equal(key_pattern_shape("*/a/a/a/a/a/a/a/a/a/a/a/a/a/*/"),
                     0xc001);
}

static bool has_by_shape(const char *pattern, const char *key)
{
    struct buf made = {};
    bool has =
        key_pattern_of(key, strlen(key), key_pattern_shape(pattern), &made) &&
        strcmp((char *)made.data, pattern) == 0;

    buf_free(&made);
    return has;
}

static void a_scope_has_what_the_model_has(void **)
{
    size_t matches = 0;

    for (unsigned n = 0; n < SEEDS; n++) {
        unsigned seed = n;
        char text[RANDOM_NAME_MAX];
        const struct key_scope s = draw_scope(&seed, text);
        char *head = key_scope_head(s);
        regex_t model;

        model_compile(s, &model);
        draw_keys(&seed);
        for (size_t i = 0; i < KEYS; i++) {
            bool has = model_has(&model, keys[i]);

            if (key_scope_has(s, keys[i]) != has ||
                (s.is_pattern && has_by_shape(text, keys[i]) != has) ||
                (has && !key_scope_has(key_prefix(head), keys[i]))) {
                fail_msg("seed %u: %s and %s", n, text, keys[i]);
            }
            matches += has;
        }
        regfree(&model);
        free(head);
    }
    assert_in_range(matches, SEEDS * KEYS / 20, SEEDS * KEYS / 2);
}

static void check_skips(const char *pattern, size_t at)
{
    const struct key_scope s = key_pattern(pattern);
    const char *key = keys[at];
    struct buf next = {};
    bool goes_on = key_pattern_seek(pattern, key, strlen(key), &next);
    char *after = key_scope_skip(s, key);

    assert_true(!goes_on || strcmp((char *)next.data, key) > 0);
    assert_true(after == nullptr || strcmp(after, key) > 0);
    while (at < KEYS && !key_scope_has(s, keys[at])) {
        at++;
    }
    if (at < KEYS && (!goes_on || strcmp(keys[at], (char *)next.data) < 0 ||
                      (after != nullptr && strcmp(keys[at], after) <= 0))) {
        fail_msg("%s skips from %s past %s", pattern, key, keys[at]);
    }
    free(after);
    buf_free(&next);
}

static void no_skip_passes_a_match(void **)
{
    for (unsigned n = 0; n < SEEDS; n++) {
        unsigned seed = n;
        char pattern[RANDOM_NAME_MAX];

        random_pattern(&seed, pattern);
        draw_keys(&seed);
        for (size_t i = 0; i < KEYS; i++) {
            if (!key_scope_has(key_pattern(pattern), keys[i])) {
                check_skips(pattern, i);
            }
        }
    }
}

static void no_skip_leads_to_a_name_that_is_too_long(void **)
{
    char key[KEY_SCOPE_MAX + 1] = {};

    memset(key, 'd', KEY_SCOPE_MAX - 2);
    strcat(key, "/a");
    char *after = key_scope_skip(key_pattern("*/cam/"), key);

    strcpy(key + KEY_SCOPE_MAX - 2, "0");
    assert_string_equal(after, key);
    free(after);
}

/* The sample is a key of both, so it also proves that they overlap. */
static void a_sample_stands_for_all_keys_of_two_scopes(void **)
{
    for (unsigned n = 0; n < 10 * SEEDS; n++) {
        unsigned seed = n;
        char texts[3][RANDOM_NAME_MAX];
        const struct key_scope a = draw_scope(&seed, texts[0]);
        const struct key_scope b = draw_scope(&seed, texts[1]);
        const struct key_scope third = draw_scope(&seed, texts[2]);
        char *sample = key_scope_sample(a, b);
        bool overlap = sample != nullptr;
        bool is_prefix = overlap && strchr(sample, KEY_SAMPLE_ANY) == nullptr;

        assert_int_equal(key_scope_overlaps(b, a), overlap);
        assert_true(!overlap ||
                    (key_scope_has(a, sample) && key_scope_has(b, sample)));
        if (n % 100 == 0) {
            draw_keys(&seed);
        }
        for (size_t i = 0; i < KEYS; i++) {
            const char *key = keys[i];
            bool both = key_scope_has(a, key) && key_scope_has(b, key);

            if ((both && !overlap) ||
                (is_prefix && both != key_scope_has(key_prefix(sample), key)) ||
                (both && key_scope_has(third, sample) &&
                 !key_scope_has(third, key))) {
                fail_msg("seed %u: %s, %s and %s", n, a.text, b.text, key);
            }
        }
        free(sample);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_is_no_pattern_is_refused_with_the_reason),
        cmocka_unit_test(a_scope_has_what_the_model_has),
        cmocka_unit_test(no_skip_passes_a_match),
        cmocka_unit_test(no_skip_leads_to_a_name_that_is_too_long),
        cmocka_unit_test(a_sample_stands_for_all_keys_of_two_scopes),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
