/* test_site_state.c: what a site does with the items of its group.
 *
 * Goal: a change made here is never undone by an older item, whatever the clock
 * says, and a change from elsewhere is never mistaken for one made here. Sites
 * that store the same items in any order end equal.
 * Method: one item in every state; a catalogue in memory.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "meta/tables/replication/command_site.h"
#include "store/remotes/sites/site_state.h"
#include "tests/lib/apply_base.h"

#define NAME "user\n/alice" /* What root owns gets no note. */
#define STAMP 5000

static struct site_item *add(struct site_items *items, const char *value)
{
    struct site_item *item = site_items_add(items, NAME);

    buf_str(&item->value, value);
    item->stamp = STAMP;
    return item;
}

static uint64_t digest_of_text(const char *value)
{
    struct site_items items = {.count = 0};
    uint64_t digest = site_digest(add(&items, value));

    site_items_free(&items);
    return digest;
}

static void assert_value(const struct site_items *items, const char *value)
{
    assert_int_equal(items->count, value != NULL);
    if (value != NULL) {
        assert_int_equal(site_digest(&items->list[0]), digest_of_text(value));
    }
}

static void each_state_of_an_item_has_its_consequence(void **state)
{
    static const struct {
        const char *stored, *seen, *present; /* "": deleted; NULL: unknown */
        uint64_t now_ms;
        const char *recorded, *wanted;
        uint64_t stamp;
    } cases[] = {
        {"+a", "+a", "+a", 9000, NULL, NULL, 0},
        {NULL, "", "+a", 9000, "+a", NULL, 9000},      /* created here */
        {"+a", "+a", "+b", 9000, "+b", NULL, 9000},    /* changed here */
        {"+a", "+a", "", 100, "", NULL, STAMP + 1},    /* by a slow clock */
        {"+b", "+a", "+a", 9000, "+b", "+b", STAMP},   /* changed there */
        {"", "+a", "+a", 9000, "", "", STAMP},         /* deleted there */
        {"+b", "+a", "+b", 9000, "+b", NULL, STAMP},   /* applied; a crash */
        {"+b", "+a", "+c", 100, "+c", NULL, STAMP + 1} /* changed at both */
    };

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct site_items record = {.count = 0}, wanted = {.count = 0};
        struct site_state s = {.own = NULL};
        if (cases[i].stored != NULL) {
            add(&s.stored, cases[i].stored)->seen = site_seen(
                digest_of_text(cases[i].seen), digest_of_text(cases[i].seen));
        }
        if (cases[i].present[0] != '\0') {
            add(&s.present, cases[i].present);
        }
        site_compare(&s, cases[i].now_ms, &record, &wanted);
        assert_value(&record, cases[i].recorded);
        assert_value(&wanted, cases[i].wanted);
        if (record.count > 0) {
            assert_int_equal(record.list[0].stamp, cases[i].stamp);
            assert_int_equal(record.list[0].seen,
                             site_seen(digest_of_text(cases[i].present),
                                       digest_of_text(cases[i].recorded)));
        }
        site_items_free(&record);
        site_items_free(&wanted);
        site_state_free(&s);
    }
}

static void a_crash_while_applying_undoes_no_later_deletion(void **state)
{
    struct site_items record = {.count = 0}, wanted = {.count = 0};
    struct site_state s = {.own = NULL};

    (void)state;
    add(&s.stored, "")->seen =
        site_seen(digest_of_text("+a"), digest_of_text("+b"));
    add(&s.present, "+b");
    site_compare(&s, 9000, &record, &wanted);
    assert_value(&record, "");
    assert_value(&wanted, "");
    site_items_free(&record);
    site_items_free(&wanted);
    site_state_free(&s);
}

static void a_change_from_before_the_start_is_no_new_one(void **state)
{
    static const char name[] = "setting\nphotos\n/\n3";
    static const struct {
        const char *stored, *recorded;
        uint64_t stamp;
    } cases[] = {{NULL, "+restored", 1},
                 {"+seen", "+restored", STAMP + 1},
                 {"+arrived", "+arrived", STAMP}};

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct site_items record = {.count = 0}, wanted = {.count = 0};
        struct site_state s = {.is_first = true};
        if (cases[i].stored != NULL) {
            struct site_item *item = site_items_add(&s.stored, name);
            buf_str(&item->value, cases[i].stored);
            item->stamp = STAMP;
            item->seen =
                site_seen(digest_of_text("+seen"), digest_of_text("+seen"));
        }
        buf_str(&site_items_add(&s.present, name)->value, "+restored");
        site_compare(&s, 9000, &record, &wanted);
        assert_value(&record, cases[i].recorded);
        assert_int_equal(record.list[0].stamp, cases[i].stamp);
        site_items_free(&record);
        site_items_free(&wanted);
        site_state_free(&s);
    }
}

static void only_a_later_account_replaces_a_namesakes_setting(void **state)
{
    static const char name[] = "setting\nphotos\nfirm\n3";
    static const struct {
        const char *holder; /* The account here has the epoch 7. */
        uint64_t note_stamp;
        bool prevails;
    } cases[] = {{"0", STAMP, true},
                 {"7", STAMP, false},
                 {"8", STAMP, false},
                 {"0", STAMP - 1, false}}; /* Release 0.8.0 has changed it. */

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct site_items record = {}, wanted = {};
        struct site_state s = {};
        uint64_t own = digest_of_text("+own");
        site_make_note(SITE_ACCOUNT, "firm", "1\n7", STAMP, &s.present);
        site_make_note(SITE_ACCOUNT, "firm", "1\n7", STAMP, &s.stored);
        site_make_note(SITE_OWNERS, name, cases[i].holder, cases[i].note_stamp,
                       &s.stored);
        site_make_note(SITE_SETTING, strchr(name, '\n') + 1, "theirs", STAMP,
                       &s.stored);
        s.stored.list[2].seen = site_seen(own, own);
        buf_str(&site_items_add(&s.present, name)->value, "+own");
        site_compare(&s, 9000, &record, &wanted);
        assert_int_equal(wanted.count, !cases[i].prevails);
        assert_string_equal(site_text(site_find(&record, name)),
                            cases[i].prevails ? "own" : "theirs");
        assert_string_equal(
            site_text(site_find_note(&record, SITE_OWNERS, name)),
            cases[i].prevails ? "7" : "");
        site_items_free(&record);
        site_items_free(&wanted);
        site_state_free(&s);
    }
}

static void items_in_any_order_end_equal(void **state)
{
    struct site_items items = {.count = 0};

    (void)state;
    add(&items, "+z")->stamp = STAMP - 1;
    add(&items, "");
    add(&items, "+b");
    add(&items, "+a");
    for (size_t first = 0; first < items.count; first++) {
        struct base b;
        base_init(&b);
        for (size_t i = 0; i < items.count; i++) {
            struct buf encoded = {0};
            site_item_encode(&items.list[(first + i) % items.count], &encoded);
            COMMAND(&b.command, SITE_ITEMS, .encoded = bytes_of_buf(&encoded));
            assert_int_equal(go(&b), 0);
            buf_free(&encoded);
        }
        assert_int_equal(
            number(&b, "SELECT CAST(value AS TEXT) = '+b' FROM site_item"), 1);
        base_close(&b);
    }
    site_items_free(&items);
}

static void an_item_that_is_cut_short_is_refused(void **state)
{
    struct site_items items = {.count = 0};
    struct buf encoded = {0};
    struct site site;

    (void)state;
    site_make("cluster", "https://there", "eu", STAMP, &items);
    items.list[0].local = true;
    site_item_encode(&items.list[0], &encoded);
    for (size_t len = 1; len <= encoded.len; len++) {
        site_items_free(&items);
        assert_int_equal(site_items_decode(encoded.data, len, &items),
                         len == encoded.len);
    }
    assert_true(site_read(&items.list[0], &site));
    assert_string_equal(site.url, "https://there");
    site_fields_free(&site.fields);
    items.list[0].value.len = strlen("+cluster\nhttps://there\neu");
    assert_false(site_read(&items.list[0], &site));
    site_items_free(&items);
    buf_free(&encoded);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_state_of_an_item_has_its_consequence),
        cmocka_unit_test(a_crash_while_applying_undoes_no_later_deletion),
        cmocka_unit_test(a_change_from_before_the_start_is_no_new_one),
        cmocka_unit_test(only_a_later_account_replaces_a_namesakes_setting),
        cmocka_unit_test(items_in_any_order_end_equal),
        cmocka_unit_test(an_item_that_is_cut_short_is_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
