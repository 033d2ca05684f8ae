#include "gateway/signin/recheck.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "gateway/signin/directory.h"
#include "store/identity/person.h"
#include "store/identity/sign_out.h"
#include "store/jobs/job.h"
#include "store/store.h"

#define LOOK_MS 2000   /* between looks for changed settings */
#define RETRY_MS 30000 /* after a directory has failed */
/* A person's row is kept this much longer, because clocks differ. */
#define SLACK_MS ((uint64_t)60 * 60 * 1000)

struct recheck {
    struct store *store;
    struct job *job;
    atomic_bool stop;
    uint64_t looked_at; /* 1 + the revision at which @every_ms was read */
    uint64_t every_ms;
    uint64_t began_ms; /* of the last pass, on the elapsed clock; 0: none */
    bool failed;       /* in that pass */
};

/* All rows of providers, people and sign-outs. */
struct rows {
    struct record_row *list;
    size_t count;
};

/* A conflict means that the row has changed, and the next pass sees that. */
static void propose(struct recheck *c, struct buf *command)
{
    c->failed |= meta_propose_wait(c->store->meta, command, NULL, NULL) != 0;
    buf_free(command);
}

/* ---- asking ---- */

static int check_person(struct recheck *c, struct directory *d,
                        const struct record_row *p, struct record_row *person,
                        struct err *err)
{
    struct directory_person who;
    struct buf grant = {0}, command = {0};
    int rc = directory_find(d, record_row_text(person, PERSON_LOGIN), NULL,
                            &who, err);

    if (rc == 0 && strcmp(who.dn, record_row_text(person, PERSON_DN)) == 0 &&
        directory_fit(p, &who, &grant, NULL) != 0) {
        buf_free(&grant);
    }
    if ((rc == 0 || rc == ERR_NOT_FOUND) &&
        person_revise(p, person, (const char *)grant.data) &&
        record_row_command(person, clock_real_ms(), &command, NULL) == 0) {
        log_line(LOG_INFO, "ending the sessions of a person", "provider",
                 provider_label(p), "subject",
                 record_row_text(person, PERSON_DN), "reason",
                 rc == 0 ? "a rule no longer matches" : err->text, NULL);
        propose(c, &command);
    }
    buf_free(&grant);
    directory_person_free(&who);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

static bool has_sessions(const struct record_row *person,
                         const struct record_row *p)
{
    return text_starts(person->stored.name, PERSON_ROWS) &&
           record_row_has(person, PERSON_GRANT) &&
           strcmp(record_row_text(person, PERSON_DIRECTORY), p->record.id) == 0;
}

static void note_failure(struct recheck *c, const struct record_row *p,
                         const struct err *err)
{
    log_errf(LOG_WARN, "cannot check people in the directory", "%s: %s",
             provider_label(p), err->text);
    c->failed = true;
}

/* A search that fails for one person does not keep the others unchecked. */
static void check_directory(struct recheck *c, const struct record_row *p,
                            const struct rows *rows)
{
    struct directory *d = NULL;
    struct err err = {{0}};

    for (size_t i = 0; i < rows->count && job_goes_on(c->job); i++) {
        if (!has_sessions(&rows->list[i], p)) {
            continue;
        }
        if (d == NULL && directory_open(c->store, p, &c->stop, &d, &err) != 0) {
            note_failure(c, p, &err);
            return;
        }
        if (check_person(c, d, p, &rows->list[i], &err) != 0) {
            note_failure(c, p, &err);
            directory_close(d);
            d = NULL;
        }
    }
    directory_close(d);
}

/* ---- rounds ---- */

static bool is_over(const struct record_row *row, uint64_t now_ms)
{
    return text_starts(row->stored.name, PERSON_ROWS)
               ? record_row_u64(row, PERSON_UNTIL) + SLACK_MS < now_ms
               : sign_out_is_over(row->stored.name, now_ms);
}

static void run_pass(struct recheck *c, const struct rows *rows)
{
    c->began_ms = clock_elapsed_ms() + 1;
    c->failed = false;
    for (size_t i = 0; i < rows->count && job_goes_on(c->job); i++) {
        if (is_over(&rows->list[i], clock_vouch_ms())) {
            struct buf command = {0};
            record_row_removal(&rows->list[i], &command);
            propose(c, &command);
            record_row_set(&rows->list[i], PERSON_GRANT, "");
        }
    }
    for (size_t i = 0; i < rows->count; i++) {
        if (provider_is_directory(&rows->list[i])) {
            check_directory(c, &rows->list[i], rows);
        }
    }
}

static uint64_t shortest_interval(const struct rows *rows)
{
    uint64_t shortest = DIRECTORY_RECHECK_MS;

    for (size_t i = 0; i < rows->count; i++) {
        uint64_t ms = record_row_u64(&rows->list[i], PROVIDER_RECHECK);
        shortest = ms > 0 && ms < shortest ? ms : shortest;
    }
    return shortest;
}

static bool is_due(const struct recheck *c)
{
    uint64_t pause_ms =
        c->failed && c->every_ms > RETRY_MS ? RETRY_MS : c->every_ms;

    return c->began_ms == 0 || clock_elapsed_ms() >= c->began_ms + pause_ms;
}

static uint64_t recheck_round(void *state)
{
    struct recheck *c = state;
    uint64_t stamp = meta_access_revision(c->store->meta) + 1;
    struct rows rows = {NULL, 0};

    if ((stamp != c->looked_at || is_due(c)) &&
        record_rows_read(c->store, PROVIDER_ROWS, &rows.list, &rows.count,
                         NULL) == 0) {
        c->looked_at = stamp;
        c->every_ms = shortest_interval(&rows);
        if (is_due(c)) {
            run_pass(c, &rows);
        }
        record_rows_free(rows.list, rows.count);
    }
    return c->every_ms < LOOK_MS ? c->every_ms : LOOK_MS;
}

static void *recheck_open(void *store, struct job *job)
{
    struct recheck *c = mem_alloc(sizeof *c);

    c->store = store;
    c->job = job;
    c->every_ms = DIRECTORY_RECHECK_MS;
    return c;
}

static void recheck_leave(void *state)
{
    atomic_store(&((struct recheck *)state)->stop, true);
}

static bool leads(void *arg)
{
    struct store *store = arg;

    return atomic_load(&store->ready) && store_leads(store);
}

static const struct job_kind recheck_job = {
    JOB_NAME("recheck"),
    .purpose = "ends the sessions of people whom their directory has dropped",
    .place = JOB_LEADER,
    .always = true,
    .open = recheck_open,
    .round = recheck_round,
    .leave = recheck_leave,
    .close = free,
};

struct job *recheck_start(struct store *store)
{
    return job_start(&recheck_job, store, leads);
}
