#include "cli/remotes/move_all.h"

#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "cli/frame/answer.h"
#include "cli/frame/result.h"
#include "cli/frame/warnings.h"
#include "cli/remotes/move_steps.h"
#include "cli/remotes/move_wait.h"

#define THEN_AGAIN ", and then run this command again"

bool move_all_needs(enum move_all_step step, struct move_all_facts f)
{
    CHECK(step < MOVE_ALL_STEPS);
    switch (step) {
        case MOVE_ALL_SPACE:
        case MOVE_ALL_START:
        case MOVE_ALL_COPY:
            /* A start would begin the moves anew that have ended. */
            return !f.is_proved;
        case MOVE_ALL_USERS:
            /* After the switch, the users here are the operator's own. */
            return f.has_users && !f.is_proved && !f.is_switched;
        case MOVE_ALL_USERS_CHECK:
            /* But the old store may have served again since an earlier run. */
            return f.has_users && (f.is_proved || f.is_switched);
        case MOVE_ALL_USERS_AGAIN:
            return f.is_frozen && f.has_users && !f.is_proved && !f.is_switched;
        case MOVE_ALL_CUT_OVER:
            return f.is_frozen && f.has_moves && !f.is_switched;
        case MOVE_ALL_RECORD:
            return f.is_frozen;
        default:
            return f.is_frozen && f.has_moves;
    }
}

struct migration {
    const struct move_options *o;
    struct s3_client *client;
    const char *remote;
    struct answer now; /* /-/moves before the current step */
};

static int read_state(struct migration *m, struct err *err)
{
    return answer_ask(m->client, "GET", "/-/moves",
                      STRINGS("migration", m->remote), &m->now, err);
}

static struct move_all_facts facts_of(const struct migration *m)
{
    struct move_all_facts f = {
        .has_users = m->o->users != NULL,
        .is_frozen = m->o->frozen,
        .is_proved = answer_is(m->now.root, "migration.stage", "proved")};
    bool has_unswitched = false;

    ANSWER_EACH (move, m->now.root, "moves") {
        if (answer_is(move, "remote", m->remote)) {
            f.has_moves = true;
            has_unswitched |= answer_u64(move, "switched_ms") == 0;
        }
    }
    f.is_switched = f.has_moves && !has_unswitched;
    return f;
}

/* ---- the steps ---- */

/* Returns the options that all actions share. The others belong to one. */
static struct move_options shared_options(const struct migration *m)
{
    return (struct move_options){.common = m->o->common,
                                 .proofs = m->o->proofs,
                                 .allows_wider = m->o->allows_wider,
                                 .resumes = true};
}

static int act(const struct migration *m, const struct move_options *o,
               const char *action, struct err *err)
{
    const struct move_step step = {.action = action, .remote = m->remote};

    return move_steps_act(o, m->client, &step, err);
}

static int record(const struct migration *m, const char *stage, struct err *err)
{
    return answer_ask(
        m->client, "POST", "/-/moves",
        STRINGS("action", "record", "remote", m->remote, "stage", stage), NULL,
        err);
}

static int check_buckets(const struct migration *m, struct err *err)
{
    return move_steps_validate_all(m->client, m->remote, err);
}

static int import_users(const struct migration *m, struct err *err)
{
    /* The service accounts of MinIO's root need root's key to be here. */
    int rc =
        m->o->keep_key ? move_steps_keep_key(m->client, m->remote, err) : 0;

    return rc == 0 ? move_steps_users(m->o, m->client, err) : rc;
}

static int check_users(const struct migration *m, struct err *err)
{
    struct move_options o = *m->o;

    o.check = true;
    return move_steps_users(&o, m->client, err);
}

static int start(const struct migration *m, struct err *err)
{
    struct move_options o = shared_options(m);

    o.keep_key = m->o->keep_key;
    o.rules = m->o->rules;
    memcpy(o.rate_bytes, m->o->rate_bytes, sizeof o.rate_bytes);
    return act(m, &o, "start", err);
}

static int await_copy(const struct migration *m, struct err *err)
{
    return move_wait_for_copy(m->client, m->remote, true, err);
}

static int cut_over(const struct migration *m, struct err *err)
{
    struct move_options o = shared_options(m);

    o.frozen = true;
    return act(m, &o, "cutover", err);
}

static int await_last_bytes(const struct migration *m, struct err *err)
{
    return move_wait_for_copy(m->client, m->remote, false, err);
}

static int await_count(const struct migration *m, struct err *err)
{
    return move_wait_for_count(m->client, m->remote, err);
}

/* The record comes before any move ends, because an ended move leaves no proof
 * in the store. */
static int prove(const struct migration *m, struct err *err)
{
    struct move_options o = shared_options(m);
    int rc;

    o.bytes = true;
    rc = act(m, &o, "prove", err);
    return rc == 0 ? record(m, "proved", err) : rc;
}

static int end(const struct migration *m, struct err *err)
{
    const struct move_options o = shared_options(m);

    return act(m, &o, "end", err);
}

static int record_completion(const struct migration *m, struct err *err)
{
    return record(m, "complete", err);
}

#define USERS_ADVICE                                                    \
    "correct or disable in MinIO each user, group or key that was not " \
    "moved, or do what its line says; export the users again"
#define COPY_ADVICE "the server keeps trying; remove the cause"

static const struct step {
    int (*take)(const struct migration *m, struct err *err);
    const char *name;
    const char *advice; /* after a failure */
} steps[MOVE_ALL_STEPS] = {
    [MOVE_ALL_SPACE] = {check_buckets, "the check of buckets and space",
                        "remove the cause"},
    [MOVE_ALL_USERS] = {import_users, "the import of users", USERS_ADVICE},
    [MOVE_ALL_USERS_CHECK] =
        {check_users, "the comparison of users",
         "they differ since the cut-over, so import them "
         "with godwit move --users, or omit that option to "
         "keep those of this store"},
    [MOVE_ALL_START] = {start, "the start",
                        "remove the cause, or set up here each setting that "
                        "was not copied, because the next run goes on without "
                        "it"},
    [MOVE_ALL_COPY] = {await_copy, "the copy", COPY_ADVICE},
    [MOVE_ALL_USERS_AGAIN] = {import_users, "the second import of users",
                              USERS_ADVICE},
    [MOVE_ALL_CUT_OVER] = {cut_over, "the cut-over", "remove the cause"},
    [MOVE_ALL_LAST_BYTES] = {await_last_bytes, "the copy of the last writes",
                             COPY_ADVICE},
    [MOVE_ALL_COUNT] = {await_count, "the wait for MinIO's count",
                        "remove the cause"},
    [MOVE_ALL_PROVE] = {prove, "the proof",
                        "keep the old store, put right what the proof names"},
    [MOVE_ALL_END] = {end, "the end", "keep the old store, remove the cause"},
    [MOVE_ALL_RECORD] = {record_completion, "the record of its completion",
                         "remove the cause"},
};

/* ---- the command ---- */

static int take_step(const struct migration *m, const struct step *step,
                     struct err *err)
{
    int rc = step->take(m, err);

    fflush(stdout);
    if (rc == 0) {
        return 0;
    }
    cli_fail(&cli_move, rc, err);
    return err_set(err, rc, "the migration has stopped at %s; %s" THEN_AGAIN,
                   step->name, step->advice);
}

static void report(const struct migration *m, const char *state,
                   const char *template)
{
    result_texts(m->o->common.json,
                 STRINGS("remote", m->remote, "state", state));
    printf("%s: ", m->remote);
    answer_print(m->now.root, template);
}

static int take_steps(struct migration *m, struct err *err)
{
    int rc = 0;

    for (enum move_all_step s = 0; rc == 0 && s < MOVE_ALL_STEPS; s++) {
        if (!move_all_needs(s, facts_of(m))) {
            continue;
        }
        rc = take_step(m, &steps[s], err);
        if (rc == 0) {
            rc = read_state(m, err);
        }
    }
    if (rc == 0 && m->o->frozen) {
        report(m, "complete",
               "the migration is complete, and the old store may be shut "
               "down\n");
    } else if (rc == 0) {
        report(m, "copied",
               "the data is copied, but the migration is not complete. Stop "
               "everything that writes to the old store, export its users "
               "again, and run this command with --frozen.\n");
    }
    return rc;
}

int move_all(const struct move_options *o, struct s3_client *client,
             const char *remote, struct err *err)
{
    struct migration m = {.o = o, .client = client, .remote = remote};
    int rc = read_state(&m, err);

    if (rc == 0 && answer_is(m.now.root, "migration.stage", "complete")) {
        report(&m, "complete",
               "the migration was completed at {migration.time_ms:time}, so "
               "nothing is imported or copied\n");
    } else if (rc == 0 && o->check) {
        rc = err_set(err, ERR_PRECONDITION,
                     "%s: the migration is not complete yet", remote);
    } else if (rc == 0) {
        if (o->users == NULL) {
            warnings_show("without --users, no users or keys are imported");
        }
        rc = take_steps(&m, err);
    }
    answer_free(&m.now);
    return rc;
}
