#include "store/keys/key_command.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "crypto/root_key.h"

#define OUTPUT_MAX 4096 /* eight times what ROOT_KEYS_MAX keys need */
#define POLL_MS 20

struct run {
    const struct key_command *command;
    pid_t pid;
    uint64_t start_ms;
    bool is_logged;
    size_t len;
    char output[OUTPUT_MAX];
};

static int spawn(struct run *run, int output_fd, struct err *err)
{
    char *const arguments[] = {(char *)"sh", (char *)"-c",
                               (char *)run->command->text, NULL};
    short flags = POSIX_SPAWN_SETSIGMASK;
    posix_spawn_file_actions_t files;
    posix_spawnattr_t how;
    sigset_t none;
    int number;

    CHECK(posix_spawn_file_actions_init(&files) == 0);
    CHECK(posix_spawn_file_actions_adddup2(&files, output_fd, STDOUT_FILENO) ==
          0);
    if (run->command->unattended) {
        flags |= POSIX_SPAWN_SETSID;
        CHECK(posix_spawn_file_actions_addopen(&files, STDIN_FILENO,
                                               "/dev/null", O_RDONLY, 0) == 0);
    }
    /* The server blocks the signals that should end a prompt. */
    sigemptyset(&none);
    CHECK(posix_spawnattr_init(&how) == 0);
    CHECK(posix_spawnattr_setsigmask(&how, &none) == 0);
    CHECK(posix_spawnattr_setflags(&how, flags) == 0);
    number =
        posix_spawn(&run->pid, "/bin/sh", &files, &how, arguments, environ);
    posix_spawnattr_destroy(&how);
    posix_spawn_file_actions_destroy(&files);
    if (number != 0) {
        errno = number;
        err_errno(err, KEY_COMMAND_NAME ": /bin/sh");
        return ERR_IO;
    }
    return 0;
}

/* Returns 0 if the wait for the command may go on. */
static int keep_waiting(struct run *run, struct err *err)
{
    const struct key_command *c = run->command;
    uint64_t waited_ms = clock_mono_ms() - run->start_ms;

    if (c->cancel != NULL && atomic_load(c->cancel)) {
        return err_set(err, ERR_CLOSED, "the server is stopping");
    }
    if (!run->is_logged && waited_ms >= c->notice_ms) {
        log_line(LOG_WARN,
                 "waiting for " KEY_COMMAND_NAME " to print the root key",
                 NULL);
        run->is_logged = true;
    }
    if (c->timeout_ms != 0 && waited_ms >= c->timeout_ms) {
        return err_set(err, ERR_IO,
                       KEY_COMMAND_NAME ": did not end within %g seconds",
                       (double)c->timeout_ms / 1000);
    }
    return 0;
}

static int read_output(struct run *run, int fd, struct err *err)
{
    struct pollfd readable = {.fd = fd, .events = POLLIN};
    int rc;

    while ((rc = keep_waiting(run, err)) == 0) {
        size_t len = run->len; /* gcc 14 forgets a field's bound at poll */
        ssize_t n;
        if (len >= OUTPUT_MAX) {
            return err_set(err, ERR_CORRUPT,
                           KEY_COMMAND_NAME ": printed %d bytes or more",
                           OUTPUT_MAX);
        }
        if (poll(&readable, 1, POLL_MS) <= 0) {
            continue;
        }
        n = read(fd, run->output + len, OUTPUT_MAX - len);
        if (n == 0) {
            return 0;
        }
        if (n < 0) {
            return err_errno(err, KEY_COMMAND_NAME ": read");
        }
        run->len += (size_t)n;
    }
    return rc;
}

static void kill_command(const struct run *run)
{
    CHECK(run->pid > 0);
    /* One that has become another user cannot be killed, and might never end.
     */
    if (kill(run->command->unattended ? -run->pid : run->pid, SIGKILL) == 0) {
        waitpid(run->pid, NULL, 0);
    }
}

/* A command may close its output long before it ends. */
static int await_exit(struct run *run, struct err *err)
{
    pid_t ended;
    int status;

    while ((ended = waitpid(run->pid, &status, WNOHANG)) == 0) {
        int rc = keep_waiting(run, err);
        if (rc != 0) {
            kill_command(run);
            return rc;
        }
        clock_sleep_ms(POLL_MS);
    }
    if (ended < 0) {
        return err_errno(err, KEY_COMMAND_NAME ": waitpid");
    }
    if (WIFSIGNALED(status)) {
        return err_set(err, ERR_IO, KEY_COMMAND_NAME ": was ended by signal %d",
                       WTERMSIG(status));
    }
    if (WEXITSTATUS(status) != 0) {
        return err_set(err, ERR_IO, KEY_COMMAND_NAME ": exited with status %d",
                       WEXITSTATUS(status));
    }
    return 0;
}

static int collect(struct run *run, int fd, struct err *err)
{
    int rc = read_output(run, fd, err);

    if (rc != 0) {
        kill_command(run);
        return rc;
    }
    return await_exit(run, err);
}

int key_command_run(const struct key_command *command, struct root_keys *out,
                    struct err *err)
{
    struct run run = {.command = command, .start_ms = clock_mono_ms()};
    int ends[2], rc;

    CHECK(command->text != NULL);
    if (pipe2(ends, O_CLOEXEC) != 0) {
        return err_errno(err, KEY_COMMAND_NAME ": pipe");
    }
    rc = spawn(&run, ends[1], err);
    close(ends[1]);
    if (rc == 0) {
        rc = collect(&run, ends[0], err);
    }
    close(ends[0]);
    if (rc == 0) {
        rc = root_keys_parse(KEY_COMMAND_NAME, run.output, run.len, NULL, out,
                             err);
    }
    mem_wipe(run.output, sizeof run.output);
    return rc;
}
