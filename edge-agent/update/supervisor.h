/* supervisor.h: runs an agent as a child, and ends a trial whose time is up.
 *
 * Updates (launcher.h) and sources (edge-agent/sources_trial.h) are tried
 * alike. A trial fails if the agent exits, has not proven itself when the time
 * is up, or was started SUPERVISOR_STARTS_MAX times. Each start is counted on
 * the disk first, because the agent might bring the whole device down.
 *
 * Threads: the process's main one, while no agent runs in it.
 */
#ifndef GODWIT_EDGE_SUPERVISOR_H
#define GODWIT_EDGE_SUPERVISOR_H

#include <signal.h>
#include <stdint.h>
#include <sys/types.h>

struct err;

constexpr unsigned SUPERVISOR_STARTS_MAX = 5;
constexpr int SUPERVISOR_CANNOT_EXEC = 126; /* the exit status, as in a shell */

/* Set the first three members, and zero the rest. */
struct supervisor {
    const char *subject; /* of a trial, such as "the update" */
    uint64_t trial_ms;
    /* Returns true if the disk shows that the child has not passed. */
    bool (*is_unproven)(struct supervisor *s);

    sigset_t signals, old_mask;
    bool timed_out; /* it has ended the last child's trial */
    bool stopping;  /* it was told to stop */
};

/* Between these two, signals reach the process only in supervisor_wait. */
void supervisor_begin(struct supervisor *s);
void supervisor_end(const struct supervisor *s);

/* Adds 1 to the @starts of a trial, or returns ERR_LIMIT with the reason. */
[[nodiscard]] int supervisor_count_start(const struct supervisor *s,
                                         uint64_t *starts, struct err *err);
/* Like fork. The child does not outlive its parent, and has the old signals. */
[[nodiscard]] pid_t supervisor_fork(const struct supervisor *s);
/* Returns the child's wait status. */
int supervisor_wait(struct supervisor *s, pid_t child, bool is_on_trial);
/* Says why a trial has failed whose child ended with @status. */
void supervisor_explain(const struct supervisor *s, int status,
                        struct err *why);

#endif
