/* test_reseal_choice.c: which recipients an object gets from a reseal.
 *
 * Goal: no recipient goes unless the user has asked for that.
 * Method: a table of real headers in both formats. A letter stands for a key.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/settings/config.h"
#include "cli/sealed/reseal_choice.h"
#include "crypto/seal/age.h"
#include "crypto/seal/seal.h"
#include "fleet/sealed_to.h"

constexpr size_t KEYS = 10;
static struct seal_identity identities[KEYS];
static char texts[KEYS][SEAL_RECIPIENT_TEXT];

static int make_keys(void **)
{
    for (size_t i = 0; i < KEYS; i++) {
        struct seal_recipient r;

        seal_identity_new(&identities[i]);
        seal_identity_recipient(&identities[i], &r);
        seal_recipient_format(&r, texts[i]);
    }
    return 0;
}

static size_t recipients_of(const char *letters, struct seal_recipient *out)
{
    for (size_t i = 0; letters[i] != '\0'; i++) {
        seal_identity_recipient(&identities[letters[i] - 'a'], &out[i]);
    }
    return strlen(letters);
}

static void make_head(const char *letters, bool is_age, struct buf *out)
{
    static uint8_t bytes[AGE_UPDATE_MAX(1) + AGE_FINAL_MAX];
    struct seal_recipient to[SEAL_RECIPIENTS_MAX];
    size_t count = recipients_of(letters, to), len;

    if (is_age) {
        struct age_writer *w;

        assert_int_equal(age_writer_new(to, count, &w, nullptr), 0);
        age_writer_final(w, bytes, &len);
        age_writer_free(w);
    } else {
        struct seal_segment *s;

        assert_int_equal(
            seal_segment_new(to, count, PRIM_CHACHA20_POLY1305, &s, nullptr),
            0);
        const uint8_t *header = seal_segment_header(s, &len);
        len = seal_head_write(0, 0, header, len, bytes) + SEAL_SALT;
        seal_segment_free(s);
    }
    buf_append(out, bytes, len);
}

struct options {
    const char *held, *to, *replace, *keep;
    bool drops_others;
};

static struct config_list list_of(const char *letters, char *items[KEYS])
{
    for (size_t i = 0; letters[i] != '\0'; i++) {
        items[i] = texts[letters[i] - 'a'];
    }
    return (struct config_list){items, strlen(letters)};
}

static int make_wish(struct options o, struct reseal_wish *w, struct err *err)
{
    char *replaced[KEYS], *kept[KEYS];
    const struct config_list replace = list_of(o.replace, replaced);
    const struct config_list keep = list_of(o.keep, kept);

    *w = (struct reseal_wish){.drops_others = o.drops_others};
    w->keys.all = (struct unseal_identities){
        mem_calloc(UNSEAL_IDENTITIES_MAX, sizeof *identities), strlen(o.held)};
    for (size_t i = 0; o.held[i] != '\0'; i++) {
        w->keys.all.items[i] = identities[o.held[i] - 'a'];
    }
    w->keys.count = recipients_of(o.to, w->keys.to);
    assert_true(reseal_keys_finish(&w->keys));
    return reseal_wish_read(w, &replace, &keep, err);
}

/* Sets @out to the new recipients, "done", "other", or the refusal. */
static void describe(const char *present, bool is_age, struct options o,
                     struct err *out)
{
    [[gnu::cleanup(buf_free)]] struct buf head = {};
    [[gnu::cleanup(reseal_wish_free)]] struct reseal_wish w = {};
    struct reseal_keys keys;
    enum reseal_need need;

    assert_int_equal(make_wish(o, &w, nullptr), 0);
    make_head(present, is_age, &head);
    if (reseal_choose(&w, &head, nullptr, &keys, &need, out) != 0) {
        return;
    }
    *out = (struct err){};
    if (need != RESEAL_NEEDED) {
        strcpy(out->text, need == RESEAL_NOT_NEEDED ? "done" : "other");
        return;
    }
    for (size_t i = 0, len = 0; i < KEYS; i++) {
        if (memmem(keys.to, keys.count * sizeof *keys.to,
                   identities[i].public_key, PRIM_X25519) != nullptr) {
            out->text[len++] = (char)('a' + i);
        }
    }
}

static void only_what_the_user_names_is_dropped(void **)
{
    static const struct {
        const char *present;
        struct options o;
        const char *envelope, *age; /* A result with a space is a part. */
    } rows[] = {
        {"a", {"ab", "bc", "", "", false}, "bc", "bc"},
        {"ab", {"aab", "b", "", "", false}, "b", "b"},
        {"ab", {"ab", "ab", "", "", false}, "done", "done"},
        {"ad", {"a", "ab", "", "", false}, "would lose", "an age file"},
        {"ad", {"a", "ab", "", "", true}, "ab", "ab"},
        {"ac", {"ab", "bc", "", "", false}, "bc", "an age file"},
        {"d", {"ab", "b", "", "", false}, "to none", "to none"},
        {"ac", {"abc", "b", "c", "", false}, "ab", "ab"},
        {"ac", {"ab", "b", "c", "", false}, "ab", "an age file"},
        {"ac", {"ab", "b", "c", "", true}, "ab", "ab"},
        {"acd", {"abc", "b", "c", "", false}, "with --keep", "an age file"},
        {"acd", {"abc", "b", "c", "de", false}, "abd", "an age file"},
        {"ad", {"abc", "b", "c", "", true}, "other", "other"},
        {"ab", {"ab", "b", "c", "", false}, "done", "done"},
        {"d", {"ab", "b", "c", "", false}, "other", "to none"},
        {"acdefghi", {"abcdefghi", "bj", "c", "", false}, "than 8", "than 8"},
    };

    for (size_t i = 0; i < 2 * sizeof rows / sizeof rows[0]; i++) {
        const char *wanted = i % 2 ? rows[i / 2].age : rows[i / 2].envelope;
        struct err got = {};

        describe(rows[i / 2].present, i % 2, rows[i / 2].o, &got);
        if (strchr(wanted, ' ') != nullptr ? strstr(got.text, wanted) == nullptr
                                           : strcmp(got.text, wanted) != 0) {
            fail_msg("row %zu, format %zu: %s", i / 2, i % 2, got.text);
        }
    }
}

static void contradicting_options_are_refused(void **)
{
    static const struct {
        struct options o;
        const char *why;
    } rows[] = {{{"a", "a", "a", "", false}, "is also a --recipient"},
                {{"a", "a", "", "b", false}, "needs --replace"},
                {{"a", "a", "b", "b", false}, "also given to --replace"}};

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        [[gnu::cleanup(reseal_wish_free)]] struct reseal_wish w = {};
        struct err err = {};

        assert_int_equal(make_wish(rows[i].o, &w, &err), ERR_BAD_INPUT);
        assert_non_null(strstr(err.text, rows[i].why));
    }
}

static bool is_met(const char *present, bool is_age, const char *replace)
{
    [[gnu::cleanup(buf_free)]] struct buf head = {};
    [[gnu::cleanup(reseal_wish_free)]] struct reseal_wish w = {};

    assert_int_equal(
        make_wish((struct options){"a", "ab", replace, "", false}, &w, nullptr),
        0);
    make_head(present, is_age, &head);
    return reseal_wish_is_met(&w, sealed_to_read(head.data, head.len).text);
}

static void a_replica_counts_only_if_its_header_is_proof(void **)
{
    assert_true(is_met("ba", false, ""));
    assert_false(is_met("abc", false, ""));
    assert_false(is_met("a", false, ""));
    assert_false(is_met("ab", true, ""));
    assert_true(is_met("d", false, "c"));
    assert_false(is_met("abc", false, "c"));
    assert_false(is_met("d", true, "c"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_what_the_user_names_is_dropped),
        cmocka_unit_test(contradicting_options_are_refused),
        cmocka_unit_test(a_replica_counts_only_if_its_header_is_proof),
    };

    return cmocka_run_group_tests(tests, make_keys, nullptr);
}
