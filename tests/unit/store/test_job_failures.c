/* test_job_failures.c: a job that cannot list its work says so in the log.
 *
 * Method: a catalogue alone, which refuses every query while the jobs run.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <stdatomic.h>

#include "base/clock.h"
#include "base/log.h"
#include "meta/db/meta_sql.h"
#include "store/jobs/jobs.h"
#include "store/store.h"
#include "tests/lib/meta_store.h"
#include "tests/lib/temp_dir.h"

static atomic_uint warnings;
static atomic_bool refuses;

static int authorize(void *arg, int action, const char *table,
                     const char *column, const char *database,
                     const char *trigger)
{
    (void)arg;
    (void)table;
    (void)column;
    (void)database;
    (void)trigger;
    return refuses && action == SQLITE_READ ? SQLITE_DENY : SQLITE_OK;
}

static int watch(sqlite3 *db, char **error, const sqlite3_api_routines *api)
{
    (void)error;
    (void)api;
    return sqlite3_set_authorizer(db, authorize, NULL);
}

static void count_warning(const char *line, void *arg)
{
    (void)arg;
    if (strstr(line, "level=warn") != NULL &&
        strstr(line, "could not list") != NULL) {
        warnings++;
    }
}

static bool leads(void *store)
{
    (void)store;
    return true;
}

static void a_failed_listing_is_logged(void **state)
{
    const struct job_kind *kinds[] = {&eraser_job, &inventory_job,
                                      &transition_job};
    struct server_options options = {.lifecycle_interval_ms = 60000};
    char *dir = temp_dir_new();
    struct store store = {.options = &options, .meta = must_open(dir)};

    (void)state;
    refuses = true;
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
        struct job_kind kind = *kinds[i];
        struct job *job;

        kind.may_run = NULL; /* This store has no witness. */
        warnings = 0;
        job = job_start(&kind, &store, leads);
        while (job_request(job, 1) == JOB_PENDING) {
            clock_sleep_ms(1);
        }
        job_stop(job);
        if (warnings == 0) {
            fail_msg("%s has failed in silence", kind.name);
        }
    }
    refuses = false;
    meta_close(store.meta);
    temp_dir_free(dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_failed_listing_is_logged),
    };

    sqlite3_auto_extension((void (*)(void))watch);
    log_capture(count_warning, NULL);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
