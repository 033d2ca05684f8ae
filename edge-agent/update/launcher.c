#include "edge-agent/update/launcher.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/files/folder_lock.h"
#include "base/files/fs.h"
#include "base/list.h"
#include "base/log.h"
#include "base/mem.h"
#include "edge-agent/update/supervisor.h"
#include "edge-agent/update/update_state.h"

#define PAUSE_MS 500 /* before a kept update is started again */

struct launcher {
    const struct update_options *o;
    struct update_state state;
    struct supervisor supervisor;
    struct folder_lock lock;
    uint64_t started_ms;
    unsigned crashes; /* of the kept update, in a row and soon after a start */
    bool on_kept;     /* the running agent is the kept update */
    bool on_trial;    /* the running agent was started on trial */
    bool no_trial;    /* one has just failed, which the disk may not show */
};

/* ---- which program ---- */

static int check(const struct launcher *l, const struct release *r,
                 struct err *err)
{
    int code = update_judge(l->o, r, GODWIT_VERSION, err);

    return code == 0 ? update_program_check(l->o->data, r, err) : code;
}

static bool begin_trial(struct launcher *l)
{
    struct update_state *s = &l->state;
    struct err err = {{0}};
    int code = check(l, &s->next, &err);

    if (code == 0) {
        code = supervisor_count_start(&l->supervisor, &s->starts, &err);
    }
    if (code == 0) {
        code = update_state_save(l->o->data, s, &err);
    }
    if (code != 0) {
        update_state_fail(l->o->data, s, err.text);
    }
    return code == 0;
}

/* Returns NULL for the installed program. */
static const struct release *choose(struct launcher *l)
{
    const struct release *current = &l->state.current;
    struct err err = {{0}};

    update_state_load(l->o->data, &l->state);
    l->on_trial =
        l->state.phase == UPDATE_TRIAL && !l->no_trial && begin_trial(l);
    l->on_kept = false;
    l->started_ms = clock_mono_ms();
    if (l->on_trial) {
        l->crashes = 0;
        return &l->state.next;
    }
    if (!release_is_newer(current->version, GODWIT_VERSION) ||
        l->state.given_up || l->crashes >= SUPERVISOR_STARTS_MAX) {
        return NULL;
    }
    if (check(l, current, &err) != 0) {
        log_line(LOG_ERROR,
                 "the downloaded update failed verification; running the "
                 "originally installed agent instead",
                 "version", current->version, "err", err.text, NULL);
        return NULL;
    }
    l->on_kept = true;
    return current;
}

/* ---- the child ---- */

/* Returns only if @r is NULL. */
static void become_agent(struct launcher *l, const struct release *r,
                         char *const *argv)
{
    char *path;

    folder_lock_close(&l->lock);
    if (r == NULL) {
        return;
    }
    log_line(LOG_INFO,
             l->on_trial ? "starting an update for its trial run"
                         : "starting an update",
             "version", r->version, NULL);
    path = update_program_path(l->o->data, r);
    setenv(UPDATE_VARIABLE, r->version, 1);
    execv(path, argv);
    log_line(LOG_ERROR, "could not execute the update", "path", path, "err",
             strerror(errno), NULL);
    free(path);
    unsetenv(UPDATE_VARIABLE);
    if (l->on_trial) {
        _exit(SUPERVISOR_CANNOT_EXEC);
    }
}

/* ---- waiting ---- */

/* An agent that has passed its trial may already have fetched the next update,
 * which has no starts yet. */
static bool is_unproven(struct supervisor *s)
{
    struct launcher *l = LIST_OF(s, struct launcher, supervisor);

    update_state_load(l->o->data, &l->state);
    return l->on_trial && l->state.phase == UPDATE_TRIAL && l->state.starts > 0;
}

static void roll_back(struct launcher *l, int status)
{
    struct err why;

    supervisor_explain(&l->supervisor, status, &why);
    update_state_fail(l->o->data, &l->state, why.text);
}

static void give_up(struct launcher *l)
{
    struct update_state *s = &l->state;

    s->given_up = true;
    if (s->phase != UPDATE_NONE) { /* a later offer, which may be the repair */
        (void)update_state_save(l->o->data, s, NULL);
        return;
    }
    s->next = s->current;
    update_state_fail(
        l->o->data, s,
        "rolled back: the update passed its trial, but then kept failing");
}

/* Undoes give_up. */
static void take_back(struct launcher *l)
{
    struct update_state *s = &l->state;

    log_line(LOG_WARN,
             "the originally installed agent fails too, so the update is kept",
             "version", s->current.version, NULL);
    s->given_up = false;
    if (s->phase == UPDATE_FAILED &&
        strcmp(s->next.version, s->current.version) == 0) {
        *s = (struct update_state){.current = s->current, .offer = s->offer};
    }
    (void)update_state_save(l->o->data, s, NULL);
}

static bool has_failed_soon(const struct launcher *l)
{
    return clock_mono_ms() - l->started_ms < l->o->trial_ms;
}

/* Counts a failure of the kept update. If it keeps failing it could never fetch
 * its own repair, so the installed agent takes over. */
static void note_crash(struct launcher *l)
{
    l->crashes = has_failed_soon(l) ? l->crashes + 1 : 1;
    if (l->crashes == SUPERVISOR_STARTS_MAX) {
        give_up(l);
        return; /* without a pause, so that both meet the same conditions */
    }
    clock_sleep_ms(PAUSE_MS);
}

/* Exits unless an agent is to be started again. */
static void after_agent(struct launcher *l, int status)
{
    struct supervisor *s = &l->supervisor;
    bool killed = WIFSIGNALED(status);

    l->no_trial = is_unproven(s);
    if (l->no_trial && (s->timed_out || !s->stopping)) {
        roll_back(l, status);
    }
    if (s->stopping) {
        /* An agent that is still starting does not handle the signal. */
        status = killed ? 0 : status;
        killed = false;
    } else if (l->no_trial || s->timed_out ||
               (status == 0 && l->state.phase == UPDATE_TRIAL &&
                l->state.starts == 0)) {
        return;
    } else if (status != 0 && (l->on_kept || l->on_trial)) {
        note_crash(l);
        return;
    }
    if (status != 0 && l->crashes == SUPERVISOR_STARTS_MAX &&
        has_failed_soon(l)) {
        take_back(l);
    }
    exit(killed ? 128 + WTERMSIG(status) : WEXITSTATUS(status));
}

/* ---- the whole ---- */

static int check_options(const struct update_options *o, struct err *err)
{
    uint8_t point[PKI_POINT];

    if (release_own_arch() == NULL) {
        return err_set(err, ERR_BAD_INPUT,
                       "--update-key: updates exist only for x86_64, arm64 "
                       "and armhf");
    }
    for (size_t i = 0; i < o->keys->count; i++) {
        if (!release_key_parse(o->keys->items[i], point)) {
            return err_set(err, ERR_BAD_INPUT,
                           "--update-key: must be a public key as godwit edge "
                           "keygen prints it (gwu1...)");
        }
    }
    return 0;
}

/* A disk that takes no writes must not keep the agent from delivering. */
static int take_lock(struct launcher *l, struct err *err)
{
    char *folder = mem_printf("%s/update", l->o->data);
    int code = fs_mkdirs(folder, err);

    if (code == 0) {
        code = folder_lock_take(&l->lock, folder, err);
    }
    free(folder);
    return err_is_no_room(code) ? 0 : code;
}

int launcher_run(const struct update_options *o, char *const *argv,
                 struct err *err)
{
    struct launcher l = {.o = o,
                         .supervisor = {.subject = "the update",
                                        .trial_ms = o->trial_ms,
                                        .is_unproven = is_unproven}};
    int code = check_options(o, err);

    if (code != 0 || getenv(UPDATE_VARIABLE) != NULL) {
        return code; /* a launcher has started this program */
    }
    code = take_lock(&l, err);
    if (code != 0) {
        return code;
    }
    supervisor_begin(&l.supervisor);
    for (;;) {
        const struct release *r = choose(&l);
        pid_t child = supervisor_fork(&l.supervisor);
        if (child < 0) {
            return err_errno(err, "fork");
        }
        if (child == 0) {
            become_agent(&l, r, argv);
            return 0;
        }
        after_agent(&l, supervisor_wait(&l.supervisor, child, l.on_trial));
    }
}
