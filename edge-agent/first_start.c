#include "edge-agent/first_start.h"

#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/files/fs.h"
#include "base/log.h"
#include "base/rng.h"
#include "edge-agent/agent.h"
#include "edge-agent/enroll.h"
#include "edge-agent/sources_trial.h"
#include "edge-agent/sync/sync_plan.h"

static bool must_enroll(const struct agent_config *c)
{
    return c->code != NULL && c->gateway != NULL && c->s3_endpoint == NULL &&
           !fs_has(c->data, "identity");
}

static int try_once(const struct agent_config *c, enum enroll_mode mode,
                    struct err *err)
{
    struct buf name = {0};
    int code = enroll(c, mode, &name, err);

    if (code != 0) {
        log_line(LOG_WARN, "could not enrol; trying again later", "err",
                 err->text, NULL);
    } else if (mode != ENROLL_ONLY_ASK) {
        log_line(LOG_INFO, "enrolled", "device", (char *)name.data, NULL);
    }
    buf_free(&name);
    return code;
}

/* In the child: returns once the cluster has agreed. */
static void keep_asking(const struct agent_config *c, unsigned failures)
{
    struct err err = {{0}};

    do {
        clock_sleep_ms(
            rng_pause_ms(failures++, SYNC_BACKOFF_MIN_MS, SYNC_BACKOFF_MAX_MS));
    } while (must_enroll(c) && try_once(c, ENROLL_ONLY_ASK, &err) != 0);
}

/* Sets *@signo to the signal that ended the wait. */
static int wait_for_cluster(const struct agent_config *c, unsigned failures,
                            int *signo, struct err *err)
{
    pid_t parent = getpid(), child;
    sigset_t signals;
    int code = 0;

    agent_block_signals(&signals);
    child = fork();
    if (child < 0) {
        return err_errno(err, "fork");
    }
    if (child == 0) {
        if (prctl(PR_SET_PDEATHSIG, SIGKILL) == 0 && getppid() == parent) {
            keep_asking(c, failures);
            kill(parent, AGENT_ENROLLED);
        }
        _exit(0);
    }
    if (c->recipient.count > 0) {
        code = agent_run(c, signo, err);
    } else {
        sigwait(&signals, signo);
    }
    kill(child, SIGKILL);
    waitpid(child, NULL, 0);
    return code;
}

int first_start_run(const struct agent_config *c, struct err *err)
{
    int signo = AGENT_ENROLLED;
    int code = 0;

    /* Many take SIGHUP for "load your files anew", and a terminal that closes
     * sends it; the agent has nothing to load, and goes on. */
    signal(SIGHUP, SIG_IGN);
    signal(SIGPIPE, SIG_IGN);
    if (must_enroll(c)) {
        code = enroll_check(c, err);
    }
    for (unsigned failures = 0;
         code == 0 && signo == AGENT_ENROLLED && must_enroll(c); failures++) {
        code = try_once(c, ENROLL_BY_ITSELF, err);
        if (code != 0 && code != ERR_LOCKED) {
            code = wait_for_cluster(c, failures, &signo, err);
        }
    }
    /* If another program sends that signal, the agent only starts anew. A
     * service manager would not restart one that ends without an error. */
    while (code == 0 && signo == AGENT_ENROLLED) {
        code = sources_trial_run(c, &signo, err);
    }
    return code;
}
