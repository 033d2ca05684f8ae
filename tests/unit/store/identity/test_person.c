/* test_person.c: the rows of people who sign in.
 *
 * Goal: removing an expired row never ends a new session. A person's keys stop
 * when the provider has not confirmed the person for too long (M6).
 * Method: a catalogue of its own, and sign-ins at times that the test chooses.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/clock.h"
#include "client/credentials.h"
#include "meta/tables/users/command_user.h"
#include "store/identity/access.h"
#include "store/identity/person.h"
#include "store/identity/person_keys.h"
#include "store/store.h"
#include "tests/lib/meta_store.h"
#include "tests/lib/temp_dir.h"

#define HOUR_MS ((uint64_t)3600 * 1000)
#define DAY_MS (24 * HOUR_MS)
#define RULE "#00000001"
#define DN "uid=ann"

struct world {
    char *dir;
    struct store store;
    struct record_row provider;
};

static int tell(struct world *w, struct buf *command)
{
    int rc = meta_propose_wait(w->store.meta, command, NULL, NULL);

    buf_free(command);
    return rc;
}

static int setup(void **state)
{
    struct credentials root = {.access_key = (char *)"ROOT",
                               .secret_key = (char *)"root-secret"};
    struct world *w = mem_alloc(sizeof *w);

    w->dir = temp_dir_new();
    w->store.meta = must_open(w->dir);
    w->store.access = access_new();
    access_set_root(w->store.access, &root, 1);
    atomic_store(&w->store.ready, true);
    *state = w;
    return 0;
}

static int teardown(void **state)
{
    struct world *w = *state;

    record_row_free(&w->provider);
    access_free(w->store.access);
    meta_close(w->store.meta);
    temp_dir_free(w->dir);
    free(w);
    return 0;
}

static void add_provider(struct world *w, const char *row)
{
    struct buf command = {0};

    record_row_init(&w->provider, row);
    strcpy(w->provider.record.id, "1");
    record_row_set(&w->provider, PROVIDER_NAME, "office");
    record_row_set(&w->provider, PROVIDER_KEYS, "true");
    record_row_set(&w->provider, PROVIDER_RULE "user=" DN, RULE ",readonly");
    assert_int_equal(record_row_command(&w->provider, 1, &command, NULL), 0);
    assert_int_equal(tell(w, &command), 0);
}

static void sign_in(struct world *w, uint64_t now_ms, struct session_claims *c)
{
    *c = (struct session_claims){.made_ms = now_ms,
                                 .expires_ms = now_ms + HOUR_MS};
    assert_int_equal(person_claims(&w->provider, DN, "ann", RULE, c, NULL), 0);
    if (provider_is_directory(&w->provider)) {
        assert_int_equal(
            person_record(&w->store, &w->provider, DN, "ann", c, NULL), 0);
    }
}

static void read_only_row(struct world *w, const char *prefix,
                          struct record_row *out)
{
    struct record_row *rows;
    size_t count;

    assert_int_equal(record_rows_read(&w->store, prefix, &rows, &count, NULL),
                     0);
    assert_int_equal(count, 1);
    *out = rows[0];
    free(rows);
}

static void a_sign_in_overtakes_the_removal_of_its_row(void **state)
{
    struct world *w = *state;
    struct session_claims c;
    struct record_row expired;
    struct access_user *u = NULL;
    struct buf removal = {0};
    bool lasting;

    add_provider(w, PROVIDER_DIRECTORY_ROWS "office");
    sign_in(w, DAY_MS, &c);
    read_only_row(w, PERSON_ROWS, &expired);
    record_row_removal(&expired, &removal);
    record_row_free(&expired);
    sign_in(w, 2 * DAY_MS, &c);
    tell(w, &removal);
    assert_int_equal(
        person_of_session(&w->store, &c, c.expires_ms - 1, &u, &lasting, NULL),
        0);
    assert_true(lasting);
    access_user_free(u);
}

static int use_key(struct world *w)
{
    struct access_user *u = NULL;
    struct err err;
    int rc = access_user(&w->store, "KEY", &u, &err);

    access_user_free(u);
    return rc;
}

static void confirm(struct world *w, struct session_claims *c, uint64_t ms)
{
    const struct person_sign_in in = {
        DN, "ann", provider_is_directory(&w->provider) ? 0 : ms, ms};

    assert_int_equal(person_keys_confirm(&w->store, &w->provider, &in, c, NULL),
                     0);
}

static void a_record_is_idle_once_its_sessions_have_expired(void **state)
{
    struct world *w = *state;
    struct session_claims c;
    struct record_row row;

    add_provider(w, PROVIDER_DIRECTORY_ROWS "office");
    sign_in(w, DAY_MS, &c);
    confirm(w, &c, DAY_MS);
    read_only_row(w, PERSON_KEY_ROWS, &row);
    assert_false(person_keys_is_idle(&row, c.expires_ms));
    assert_true(person_keys_is_idle(&row, c.expires_ms + 2 * HOUR_MS));
    record_row_free(&row);
}

/* Confirmations are dated back, so the test never waits. */
static void expect_keys_to_last(struct world *w, uint64_t lasts_ms)
{
    uint64_t now_ms = clock_real_ms();
    struct session_claims c;
    struct record_row row;
    struct buf command = {0}, terms = {0};

    sign_in(w, now_ms - lasts_ms, &c);
    assert_int_equal(person_keys_begin(&w->store, &c, NULL), 0);
    read_only_row(w, PERSON_KEY_ROWS, &row);
    buf_printf(&terms, "{\"expires_ms\":%llu}",
               (unsigned long long)(now_ms + DAY_MS));
    COMMAND(&command, KEY_SET, .user = bytes_of(row.stored.name),
            .access_key = bytes_of("KEY"), .create = true,
            .secret = bytes_of("secret-key"), .terms = bytes_of_buf(&terms),
            .time_ms = 1);
    assert_int_equal(tell(w, &command), 0);
    assert_int_equal(use_key(w), ERR_NOT_FOUND);
    confirm(w, &c, now_ms - lasts_ms + HOUR_MS);
    assert_int_equal(use_key(w), 0);
    confirm(w, NULL, now_ms);
    assert_int_equal(person_keys_begin(&w->store, &c, NULL), 0);
    assert_int_equal(use_key(w), ERR_NOT_FOUND);
    confirm(w, &c, now_ms);
    assert_int_equal(use_key(w), 0);
    assert_false(person_keys_are_abandoned(&row, now_ms));
    assert_true(person_keys_are_abandoned(&row, now_ms + 365 * DAY_MS));
    record_row_free(&row);
    buf_free(&terms);
}

static void keys_stop_a_day_after_the_directory_last_answered(void **state)
{
    add_provider(*state, PROVIDER_DIRECTORY_ROWS "office");
    expect_keys_to_last(*state, DAY_MS);
}

static void keys_stop_30_days_after_the_last_token(void **state)
{
    add_provider(*state, PROVIDER_ROWS "0");
    expect_keys_to_last(*state, 30 * DAY_MS);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(a_sign_in_overtakes_the_removal_of_its_row),
        TEST(a_record_is_idle_once_its_sessions_have_expired),
        TEST(keys_stop_a_day_after_the_directory_last_answered),
        TEST(keys_stop_30_days_after_the_last_token),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
