/* test_person.c: the rows of people who sign in.
 *
 * Goal: removing an expired row never ends a new session.
 * Method: a catalogue of its own, and sign-ins at times that the test chooses.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "client/credentials.h"
#include "store/identity/access.h"
#include "store/identity/person.h"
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

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(a_sign_in_overtakes_the_removal_of_its_row),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
