#include "gateway/signin/recheck.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "base/names.h"
#include "base/text.h"
#include "gateway/signin/directory.h"
#include "store/health/frontend.h"
#include "store/identity/person.h"
#include "store/identity/person_keys.h"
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
    uint64_t began_ms;  /* of the last pass, on the elapsed clock; 0: none */
    bool failed;        /* in that pass */
    uint64_t probed_ms; /* on the same clock */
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

static void remove_row(struct recheck *c, const struct record_row *row)
{
    struct buf command = {0};

    record_row_removal(row, &command);
    propose(c, &command);
}

static void store_row(struct recheck *c, const struct record_row *row)
{
    struct buf command = {0};

    if (record_row_command(row, clock_real_ms(), &command, NULL) == 0) {
        propose(c, &command);
    }
}

static void log_end(const char *what, const struct record_row *p,
                    const struct record_row *person, const char *reason)
{
    log_line(LOG_INFO, what, "provider", provider_label(p), "subject",
             record_row_text(person, PERSON_DN), "reason", reason, NULL);
}

/* Returns the person's DN as the directory spelled it at the last check. */
static const char *entry_of(const struct record_row *row)
{
    return record_row_text(row, record_row_has(row, PERSON_KEYS_ENTRY)
                                    ? PERSON_KEYS_ENTRY
                                    : PERSON_DN);
}

/* Gives the person's record the rights that a sign-in would now get. */
static void confirm_keys(struct recheck *c, const struct record_row *p,
                         struct record_row *row,
                         const struct directory_person *who, const char *grant)
{
    struct session_claims claims = {.made_ms = 0};
    struct buf context = {0};
    const bool respelled = strcmp(entry_of(row), who->entry) != 0 &&
                           record_row_set(row, PERSON_KEYS_ENTRY, who->entry);
    bool fits;

    directory_context(who, &context);
    fits = context.len <= sizeof claims.context &&
           person_claims(p, who->dn, who->name, grant, &claims, NULL) == 0;
    if (fits) {
        memcpy(claims.context, context.data, context.len);
        claims.context_len = context.len;
    }
    if (person_keys_revise(row, fits ? &claims : NULL, clock_real_ms()) ||
        respelled) {
        store_row(c, row);
    }
    buf_free(&context);
}

/* The keys of a deleted or disabled person are removed, because a later entry
 * with this DN may be somebody else. If the person was not found for another
 * reason, such as a mistyped setting, they only pause. */
static void end_keys(struct recheck *c, struct directory *d,
                     const struct record_row *p, struct record_row *row,
                     const char *reason)
{
    if (directory_has_dropped(d, record_row_text(row, PERSON_DN),
                              entry_of(row))) {
        log_end("removing a person's record and access keys", p, row, reason);
        remove_row(c, row);
    } else if (person_keys_revise(row, NULL, clock_real_ms())) {
        log_end("suspending the access keys of a person", p, row, reason);
        store_row(c, row);
    }
}

/* @person is the row of a person's sessions, or of a person's keys. */
static int check_person(struct recheck *c, struct directory *d,
                        const struct record_row *p, struct record_row *person,
                        struct err *err)
{
    struct directory_person who;
    struct buf grant = {0};
    bool keys = person_keys_is_row(person->stored.name);
    int rc = directory_find(d, record_row_text(person, PERSON_LOGIN), NULL,
                            &who, err);

    if (rc == 0 && strcmp(who.dn, record_row_text(person, PERSON_DN)) != 0) {
        rc = err_set(err, ERR_NOT_FOUND,
                     "the login name now belongs to another directory entry");
    }
    if (rc == 0 && directory_fit(p, &who, &grant, NULL) != 0) {
        buf_free(&grant);
    }
    if (keys && rc == 0) {
        confirm_keys(c, p, person, &who, (const char *)grant.data);
    } else if (keys && rc == ERR_NOT_FOUND) {
        end_keys(c, d, p, person, err->text);
    } else if (!keys && (rc == 0 || rc == ERR_NOT_FOUND) &&
               person_revise(p, person, (const char *)grant.data)) {
        log_end("ending a person's sessions", p, person,
                rc == 0
                    ? "the person no longer matches one of the sign-in rules"
                    : err->text);
        store_row(c, person);
    }
    buf_free(&grant);
    directory_person_free(&who);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

static bool is_of(const struct record_row *person, const struct record_row *p)
{
    return strcmp(record_row_text(person, PERSON_DIRECTORY), p->record.id) == 0;
}

static bool needs_check(const struct record_row *row,
                        const struct record_row *p)
{
    return is_of(row, p) && (person_keys_is_row(row->stored.name) ||
                             (text_starts(row->stored.name, PERSON_ROWS) &&
                              record_row_has(row, PERSON_GRANT)));
}

static void note_failure(struct recheck *c, const struct record_row *p,
                         const struct err *err)
{
    log_errf(LOG_WARN,
             "cannot check whether signed-in people are still in the directory",
             "%s: %s", provider_label(p), err->text);
    c->failed = true;
}

/* A search that fails for one person does not keep the others unchecked. */
static void check_directory(struct recheck *c, const struct record_row *p,
                            const struct rows *rows)
{
    struct directory *d = NULL;
    struct err err = {{0}};

    for (size_t i = 0; i < rows->count && job_goes_on(c->job); i++) {
        if (!needs_check(&rows->list[i], p)) {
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

static bool has_provider(const struct record_row *person,
                         const struct rows *rows)
{
    for (size_t i = 0; i < rows->count; i++) {
        if (is_of(person, &rows->list[i])) {
            return true;
        }
    }
    return false;
}

/* No key can be added meanwhile, because that takes a session, and a sign-in
 * changes an idle record, so that its removal fails. */
static bool is_unused(struct recheck *c, const struct record_row *row,
                      uint64_t now_ms)
{
    struct meta_key *keys = nullptr;
    size_t count = 0;

    if (now_ms < SLACK_MS || !person_keys_is_idle(row, now_ms - SLACK_MS) ||
        meta_keys(c->store->meta, row->stored.name, &keys, &count,
                  &(struct err){}) != 0) {
        return false;
    }
    meta_keys_free(keys, count);
    return count == 0;
}

static bool is_over(struct recheck *c, const struct record_row *row,
                    const struct rows *rows, uint64_t now_ms)
{
    if (person_keys_is_row(row->stored.name)) {
        return person_keys_are_abandoned(row, now_ms) ||
               !has_provider(row, rows) || is_unused(c, row, now_ms);
    }
    return text_starts(row->stored.name, PERSON_ROWS) ||
                   text_starts(row->stored.name, SIGN_OUT_PERSON_ROWS)
               ? record_row_u64(row, PERSON_UNTIL) + SLACK_MS < now_ms
               : sign_out_is_over(row->stored.name, now_ms);
}

static void run_pass(struct recheck *c, const struct rows *rows)
{
    c->began_ms = clock_elapsed_ms() + 1;
    c->failed = false;
    for (size_t i = 0; i < rows->count && job_goes_on(c->job); i++) {
        if (is_over(c, &rows->list[i], rows, clock_vouch_ms())) {
            remove_row(c, &rows->list[i]);
            record_row_set(&rows->list[i], PERSON_DIRECTORY, "");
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

    if (!store_leads(c->store)) {
        return false;
    }
    return c->began_ms == 0 || clock_elapsed_ms() >= c->began_ms + pause_ms;
}

/* Ends the outage of a directory that was removed or, if it may @connect, that
 * answers again. */
static void probe_directory(struct recheck *c, const char *row, bool connect)
{
    struct directory *d = NULL;
    struct err err = {{0}};
    struct record_row p;
    int rc = record_row_read(c->store, row, true, &p, &err);

    if (rc == ERR_NOT_FOUND) {
        frontend_set_outage(row, NULL);
    }
    if (rc == 0 && connect &&
        directory_open(c->store, &p, &c->stop, &d, &err) == 0) {
        directory_close(d);
    }
    record_row_free(&p);
}

/* Otherwise an outage would be shown until the next sign-in at this server. */
static void probe_outages(struct recheck *c)
{
    char *rows[FRONTEND_OUTAGES_MAX];
    size_t count = frontend_list_outages(rows);
    bool connect =
        clock_elapsed_ms() >= c->probed_ms + MIN(c->every_ms, RETRY_MS);

    for (size_t i = 0; i < count && job_goes_on(c->job); i++) {
        probe_directory(c, rows[i], connect);
    }
    if (connect) {
        c->probed_ms = clock_elapsed_ms();
    }
    names_free_each(rows, count);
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
    probe_outages(c);
    return c->every_ms < LOOK_MS ? c->every_ms : LOOK_MS;
}

static void recheck_begin(void *state)
{
    struct recheck *c = state;

    c->every_ms = DIRECTORY_RECHECK_MS;
}

static void recheck_leave(void *state)
{
    atomic_store(&((struct recheck *)state)->stop, true);
}

/* Only the leader checks people, but each server probes its own outages. */
static bool has_work(void *arg)
{
    struct store *store = arg;

    return atomic_load(&store->ready) &&
           (store_leads(store) || frontend_has_outages());
}

static const struct job_kind recheck_job = {
    JOB_NAME("recheck"),
    .purpose =
        "revokes the sessions and access keys of people who were removed from "
        "their LDAP directory",
    .place = JOB_LEADER,
    .always = true,
    JOB_STATE(struct recheck),
    .begin = recheck_begin,
    .round = recheck_round,
    .leave = recheck_leave,
};

struct job *recheck_start(struct store *store)
{
    return job_start(&recheck_job, store, has_work);
}
