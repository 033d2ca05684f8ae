#include "edge-agent/source/program.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "edge-agent/intake/tally.h"
#include "edge-agent/source/line_stream.h"

/* Between looks at a command that has closed its output. */
#define REAP_MS 100

/* When the agent ends, this pipe closes, and each guard kills its group. */
static int lifeline[2] = {-1, -1};
static char guard_script[] = "read line; kill -KILL 0";

struct program {
    struct loop *loop;
    struct lines *lines;
    char *name, *command;
    uint64_t every_ms, patience_ms, started_ms;
    uint64_t kill_ms; /* when SIGKILL is due; 0 unless this run has timed out */
    pid_t pid;        /* 0 between runs */
    pid_t guard;      /* in the command's group; 0 if it could not be started */
    struct line_stream output;
    struct loop_timer timer;
    struct tally failures;
    char failure[64]; /* of the last run, or "" */
};

/* Starts @command in the process @group (0: a new one), with @fd as its @as.
 * Returns 0 or an errno. The agent's signal settings are not inherited. */
static int spawn(char *command, pid_t group, int fd, int as, pid_t *pid)
{
    static char shell[] = "sh", flag[] = "-c";
    char *const argv[] = {shell, flag, command, NULL};
    posix_spawn_file_actions_t files;
    posix_spawnattr_t how;
    sigset_t none, ignored;
    int error;

    sigemptyset(&none);
    sigemptyset(&ignored);
    sigaddset(&ignored, SIGPIPE);
    sigaddset(&ignored, SIGHUP);
    posix_spawnattr_init(&how);
    posix_spawnattr_setpgroup(&how, group);
    posix_spawnattr_setsigmask(&how, &none);
    posix_spawnattr_setsigdefault(&how, &ignored);
    posix_spawnattr_setflags(&how, POSIX_SPAWN_SETSIGMASK |
                                       POSIX_SPAWN_SETSIGDEF |
                                       POSIX_SPAWN_SETPGROUP);
    posix_spawn_file_actions_init(&files);
    error = posix_spawn_file_actions_adddup2(&files, fd, as);
    if (error == 0 && as != STDIN_FILENO) {
        error = posix_spawn_file_actions_addopen(&files, STDIN_FILENO,
                                                 "/dev/null", O_RDONLY, 0);
    }
    if (error == 0) {
        error = posix_spawn(pid, "/bin/sh", &files, &how, argv, environ);
    }
    posix_spawn_file_actions_destroy(&files);
    posix_spawnattr_destroy(&how);
    return error;
}

static void note_failure(struct program *p, const char *why)
{
    snprintf(p->failure, sizeof p->failure, "%s", why);
    tally_add(&p->failures, p->name, strlen(p->name), why);
}

static void wait_for_next_run(struct program *p)
{
    uint64_t due =
        p->started_ms + (p->every_ms != 0 ? p->every_ms : PROGRAM_RESTART_MS);
    uint64_t now = clock_mono_ms();

    p->pid = p->guard = 0;
    p->kill_ms = 0;
    loop_timer_set(p->loop, &p->timer, due > now ? due - now : 0);
}

static void on_output_ended(struct line_stream *s)
{
    struct program *p = LIST_OF(s, struct program, output);

    loop_timer_set(p->loop, &p->timer, 0);
}

static void start_guard(struct program *p)
{
    p->guard = 0;
    if (lifeline[0] >= 0 || pipe2(lifeline, O_CLOEXEC) == 0) {
        (void)spawn(guard_script, p->pid, lifeline[0], STDIN_FILENO, &p->guard);
    }
}

static void start(struct program *p)
{
    int ends[2];
    int error = pipe2(ends, O_CLOEXEC) == 0 ? 0 : errno;

    p->started_ms = clock_mono_ms();
    if (error == 0) {
        error = spawn(p->command, 0, ends[1], STDOUT_FILENO, &p->pid);
        close(ends[1]);
        if (error != 0) {
            close(ends[0]);
        }
    }
    if (error != 0) {
        note_failure(p, strerror(error));
        wait_for_next_run(p);
        return;
    }
    start_guard(p);
    fcntl(ends[0], F_SETFL, O_NONBLOCK);
    p->output = (struct line_stream){
        .loop = p->loop,
        .lines = p->lines,
        .framing = p->every_ms != 0 ? FRAMING_DOCUMENT : FRAMING_LINES,
        .take = lines_add,
        .ended = on_output_ended};
    line_stream_open(&p->output, ends[0]);
    if (p->every_ms != 0) {
        loop_timer_set(p->loop, &p->timer, p->patience_ms);
    }
}

/* Returns false if the command is still running. Its group is killed while its
 * pid is still reserved, so that the signal cannot reach a stranger. */
static bool reap(struct program *p)
{
    siginfo_t info = {0};
    char why[64];

    (void)waitid(P_PID, (id_t)p->pid, &info, WEXITED | WNOHANG | WNOWAIT);
    if (info.si_pid == 0) {
        return false;
    }
    kill(-p->pid, SIGKILL);
    waitpid(p->pid, NULL, 0);
    if (p->guard != 0) {
        waitpid(p->guard, NULL, 0);
    }
    p->failure[0] = '\0';
    if (info.si_status != 0) {
        snprintf(
            why, sizeof why, "%s %d",
            info.si_code == CLD_EXITED ? "exit status" : "killed by signal",
            info.si_status);
        note_failure(p, why);
    } else if (p->kill_ms != 0) {
        note_failure(p, "timed out");
    }
    return true;
}

/* The signal reaches the guard too, so the group needs a new one. */
static void terminate(struct program *p)
{
    p->kill_ms = clock_mono_ms() + PROGRAM_GRACE_MS;
    kill(-p->pid, SIGTERM);
    if (p->guard != 0) {
        kill(p->guard, SIGKILL);
        waitpid(p->guard, NULL, 0);
    }
    start_guard(p);
}

static void on_timer(struct loop_timer *t)
{
    struct program *p = LIST_OF(t, struct program, timer);

    (void)tally_tick(&p->failures);
    if (p->pid == 0) {
        start(p);
        return;
    }
    if (p->output.paused) { /* the spool is to blame for the delay */
        p->started_ms = clock_mono_ms();
        loop_timer_set(p->loop, &p->timer, p->patience_ms);
        return;
    }
    if (p->kill_ms != 0 && clock_mono_ms() >= p->kill_ms) {
        kill(-p->pid, SIGKILL);
        line_stream_close(&p->output);
    }
    if (!p->output.open && reap(p)) {
        wait_for_next_run(p);
        return;
    }
    if (p->kill_ms == 0 && p->every_ms != 0 &&
        clock_mono_ms() - p->started_ms >= p->patience_ms) {
        terminate(p);
    }
    loop_timer_set(p->loop, &p->timer, REAP_MS);
}

struct program *program_new(struct loop *loop, struct lines *lines,
                            const char *name, const char *command,
                            uint64_t every_ms)
{
    struct program *p = mem_alloc(sizeof *p);

    signal(SIGCHLD, SIG_DFL); /* if it is ignored, no exit can be seen */
    p->loop = loop;
    p->lines = lines;
    p->name = mem_strdup(name);
    p->command = mem_strdup(command);
    p->every_ms = every_ms;
    p->patience_ms =
        every_ms > PROGRAM_PATIENCE_MS ? every_ms : PROGRAM_PATIENCE_MS;
    p->failures =
        (struct tally){.level = LOG_WARN, .message = "a command failed"};
    loop_timer_init(&p->timer, on_timer);
    loop_timer_set(loop, &p->timer, 0);
    return p;
}

struct line_stream *program_output(struct program *p)
{
    return &p->output;
}

void program_stop(struct program *p)
{
    if (p->pid != 0) {
        kill(-p->pid, SIGTERM);
    }
}

void program_free(struct program *p)
{
    if (p == NULL) {
        return;
    }
    if (p->output.open) {
        log_line(LOG_WARN,
                 "a command has not ended after SIGTERM; anything that it "
                 "still prints is lost",
                 "name", p->name, NULL);
        CHECK(p->pid > 0);
        kill(-p->pid, SIGKILL); /* SIGTERM has ended its guard. */
    }
    line_stream_close(&p->output);
    loop_timer_clear(&p->timer);
    tally_flush(&p->failures);
    free(p->name);
    free(p->command);
    free(p);
}

const char *program_outage(const struct program *p)
{
    bool recovered = p->every_ms == 0 && p->output.open &&
                     (p->output.has_lines ||
                      clock_mono_ms() - p->started_ms >= PROGRAM_PATIENCE_MS);

    return p->failure[0] != '\0' && !recovered ? p->failure : NULL;
}
