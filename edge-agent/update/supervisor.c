#include "edge-agent/update/supervisor.h"

#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"

#define GRACE_MS 10000 /* from SIGTERM to SIGKILL when a trial is over */
#define NEVER UINT64_MAX

void supervisor_begin(struct supervisor *s)
{
    signal(SIGHUP, SIG_IGN);
    signal(SIGPIPE, SIG_IGN);
    signal(SIGCHLD, SIG_DFL);
    sigemptyset(&s->signals);
    sigaddset(&s->signals, SIGTERM);
    sigaddset(&s->signals, SIGINT);
    sigaddset(&s->signals, SIGCHLD);
    sigaddset(&s->signals, SIGUSR1); /* it means something only to the agent */
    sigprocmask(SIG_BLOCK, &s->signals, &s->old_mask);
}

void supervisor_end(const struct supervisor *s)
{
    sigprocmask(SIG_SETMASK, &s->old_mask, NULL);
}

int supervisor_count_start(const struct supervisor *s, uint64_t *starts,
                           struct err *err)
{
    if (*starts >= SUPERVISOR_STARTS_MAX) {
        return err_set(
            err, ERR_LIMIT,
            "rolled back: %s was started %u times and delivered nothing",
            s->subject, SUPERVISOR_STARTS_MAX);
    }
    ++*starts;
    return 0;
}

pid_t supervisor_fork(const struct supervisor *s)
{
    pid_t parent = getpid(), child = fork();

    if (child != 0) {
        return child;
    }
    /* Some service managers kill only the process that they started. */
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() != parent) {
        _exit(1);
    }
    supervisor_end(s);
    return 0;
}

/* Waits until a signal comes, or until @due_ms. */
static void take_signal(struct supervisor *s, pid_t child, uint64_t due_ms)
{
    uint64_t now = clock_mono_ms(), ms = due_ms > now ? due_ms - now : 0;
    struct timespec wait = {0};
    int got;

    if (due_ms != NEVER) {
        wait.tv_sec = (time_t)(ms / 1000);
        wait.tv_nsec = (long)(ms % 1000) * 1000000;
    }
    got = sigtimedwait(&s->signals, NULL, due_ms != NEVER ? &wait : NULL);
    if (got == SIGTERM || got == SIGINT) {
        s->stopping = true;
        if (child > 0) {
            kill(child, SIGTERM);
        }
    }
}

int supervisor_wait(struct supervisor *s, pid_t child, bool is_on_trial)
{
    uint64_t due = is_on_trial ? clock_mono_ms() + s->trial_ms : NEVER;
    int status = 0;

    CHECK(child > 0); /* kill would reach a whole group */
    s->timed_out = false;
    /* As a container's first process, it also inherits orphans. */
    for (pid_t ended; (ended = waitpid(-1, &status, WNOHANG)) != child;) {
        if (ended > 0) {
            continue;
        }
        if (clock_mono_ms() < due) {
            take_signal(s, child, due);
        } else if (s->timed_out) {
            kill(child, SIGKILL);
            due = NEVER;
        } else if (s->is_unproven(s)) {
            kill(child, SIGTERM);
            s->timed_out = true;
            due = clock_mono_ms() + GRACE_MS;
        } else {
            due = NEVER;
        }
    }
    take_signal(s, 0, 0); /* both may have been told to stop at once */
    return status;
}

void supervisor_explain(const struct supervisor *s, int status, struct err *why)
{
    if (s->timed_out) {
        err_set(why, 0, "rolled back: %s delivered nothing in %llu seconds",
                s->subject, (unsigned long long)(s->trial_ms / 1000));
    } else if (WIFSIGNALED(status)) {
        err_set(why, 0, "rolled back: %s was ended by signal %d", s->subject,
                WTERMSIG(status));
    } else if (WEXITSTATUS(status) == SUPERVISOR_CANNOT_EXEC) {
        err_set(why, 0, "rolled back: the device could not execute %s",
                s->subject);
    } else {
        err_set(why, 0, "rolled back: %s exited with status %d", s->subject,
                WEXITSTATUS(status));
    }
}
