#include "store/events/event_process.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/mem.h"
#include "events/protocol.h"
#include "store/events/event_password.h"

#define PROGRAM "godwit-send-"
#define PACKAGE_FOLDER "/usr/lib/godwit"
#define GOODBYE_MS 200 /* for a sender to disconnect from its broker */

struct event_process {
    pid_t pid; /* 0 after it was reaped */
    int fd;
    const char *scheme;
    uint64_t answer_ms; /* a sender that is silent for so long hangs */
    struct protocol_wait wait;
    struct buf hello; /* until the first batch takes it along */
};

/* ---- starting ---- */

/* Sets *@path, which the caller frees. */
static int find_program(enum broker_kind kind, char **path, struct err *err)
{
    const char *scheme = broker_url_scheme(kind);
    char own[PATH_MAX] = "";
    ssize_t len = readlink("/proc/self/exe", own, sizeof own - 1);
    char *slash = len > 0 ? strrchr(own, '/') : NULL;
    const char *const places[][2] = {
        {own, ""}, {own, "/../lib/godwit"}, {PACKAGE_FOLDER, ""}};
    const size_t count = sizeof places / sizeof *places;

    if (slash != NULL) {
        *slash = '\0';
    }
    for (size_t i = slash != NULL ? 0 : count - 1; i < count; i++) {
        char *candidate = mem_printf("%s%s/" PROGRAM "%s", places[i][0],
                                     places[i][1], scheme);
        if (access(candidate, X_OK) == 0) {
            *path = candidate;
            return 0;
        }
        free(candidate);
    }
    return err_set(err, ERR_NOT_FOUND,
                   PROGRAM
                   "%s was not found in the folder of the godwit executable or "
                   "in " PACKAGE_FOLDER
                   "; install the package godwit-events on "
                   "every server, or run make events",
                   scheme);
}

int event_process_check(enum broker_kind kind, struct err *err)
{
    char *path = NULL;
    int rc = find_program(kind, &path, err);

    free(path);
    return rc;
}

/* Runs @path with @input as its standard input. Returns 0 or an errno. */
static int spawn(char *path, int input, pid_t *pid)
{
    const char *ca = getenv("SSL_CERT_FILE");
    char *const arguments[] = {path, NULL};
    char *const environment[] = {
        ca != NULL ? mem_printf("SSL_CERT_FILE=%s", ca) : NULL, NULL};
    posix_spawn_file_actions_t files;
    posix_spawnattr_t attributes;
    sigset_t none;
    int number;

    CHECK(posix_spawn_file_actions_init(&files) == 0 &&
          posix_spawn_file_actions_adddup2(&files, input, STDIN_FILENO) == 0 &&
          posix_spawn_file_actions_addopen(&files, STDOUT_FILENO, "/dev/null",
                                           O_WRONLY, 0) == 0 &&
          posix_spawn_file_actions_addclosefrom_np(&files, STDERR_FILENO + 1) ==
              0);
    /* The server's threads block signals. In a process group of its own, the
     * sender does not get the Ctrl-C that is meant for the server. */
    sigemptyset(&none);
    CHECK(posix_spawnattr_init(&attributes) == 0 &&
          posix_spawnattr_setsigmask(&attributes, &none) == 0 &&
          posix_spawnattr_setflags(
              &attributes, POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETPGROUP) ==
              0);
    number =
        posix_spawn(pid, path, &files, &attributes, arguments, environment);
    posix_spawnattr_destroy(&attributes);
    posix_spawn_file_actions_destroy(&files);
    free(environment[0]);
    return number;
}

static int run_program(struct event_process *p, enum broker_kind kind,
                       struct err *err)
{
    char *path = NULL;
    int pair[2];
    int rc = find_program(kind, &path, err);

    if (rc != 0) {
        return rc;
    }
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) != 0) {
        rc = err_errno(err, "socketpair");
    } else {
        errno = spawn(path, pair[1], &p->pid);
        if (errno != 0) {
            rc = err_errno(err, "cannot start %s", path);
            close(pair[0]);
        }
        close(pair[1]);
        p->fd = pair[0];
    }
    free(path);
    return rc;
}

int event_process_start(struct store *store, const char *url,
                        const char *secret, bool (*stops)(void *arg), void *arg,
                        struct event_process **out, struct err *err)
{
    struct event_process p = {.wait = {.stops = stops, .arg = arg}};
    char password[BROKER_PASSWORD_MAX + 1];
    struct broker_url parsed;
    int rc = broker_url_parse(url, &parsed, err);

    if (rc != 0) {
        return rc;
    }
    rc = event_password_open(store, &parsed, secret, password, err);
    if (rc == 0) {
        rc = run_program(&p, parsed.kind, err);
    }
    if (rc == 0) {
        p.scheme = broker_url_scheme(parsed.kind);
        p.answer_ms = parsed.timeout_ms + parsed.timeout_ms / 2;
        protocol_put_hello(&p.hello, url,
                           password[0] != '\0' ? password : NULL);
        *out = mem_dup(&p, sizeof p);
    }
    mem_wipe(password, sizeof password);
    broker_url_free(&parsed);
    return rc;
}

/* ---- ending ---- */

/* Kills the process unless it is exiting already, and returns its wait status.
 */
static int reap(struct event_process *p)
{
    int status = 0;

    kill(p->pid, SIGKILL);
    while (waitpid(p->pid, &status, 0) < 0 && errno == EINTR) {
    }
    p->pid = 0;
    return status;
}

void event_process_end(struct event_process *p)
{
    if (p == NULL) {
        return;
    }
    if (p->pid != 0) {
        struct pollfd closed = {.fd = p->fd, .events = POLLIN};
        shutdown(p->fd, SHUT_WR);
        poll(&closed, 1, GOODBYE_MS);
        reap(p);
    }
    close(p->fd);
    buf_wipe(&p->hello);
    free(p);
}

/* ---- a batch ---- */

/* Ends a sender that gave no valid reply, and says what became of it. */
static int blame_sender(struct event_process *p, int rc, struct err *err)
{
    int status = reap(p);

    if (rc == ERR_TIMEOUT) {
        return err_set(err, rc,
                       PROGRAM "%s did not answer in time and was killed",
                       p->scheme);
    }
    if (rc != ERR_CLOSED) {
        return err_wrap(err, rc, PROGRAM "%s", p->scheme);
    }
    return WIFSIGNALED(status)
               ? err_set(err, rc, PROGRAM "%s was ended by signal %d",
                         p->scheme, WTERMSIG(status))
               : err_set(err, rc, PROGRAM "%s exited with status %d", p->scheme,
                         WEXITSTATUS(status));
}

int event_process_send(struct event_process *p,
                       const struct protocol_batch *batch, size_t *confirmed,
                       struct err *err)
{
    struct buf frame = {0};
    int rc = 0;

    CHECK(p->pid != 0);
    *confirmed = 0;
    p->wait.deadline_ms = clock_mono_ms() + p->answer_ms;
    if (p->hello.len > 0) {
        rc = protocol_write(p->fd, &p->hello, &p->wait, err);
        buf_wipe(&p->hello);
    }
    if (rc == 0) {
        protocol_put_batch(&frame, batch);
        rc = protocol_write(p->fd, &frame, &p->wait, err);
    }
    if (rc == 0) {
        rc = protocol_read(p->fd, &frame, &p->wait, err);
    }
    if (rc == 0) {
        rc = protocol_get_reply(&frame, batch->count, confirmed, err);
    }
    buf_free(&frame);
    /* These two are the broker's errors, in the sender's reply. */
    return rc == 0 || rc == ERR_UNAVAILABLE || rc == ERR_BAD_INPUT
               ? rc
               : blame_sender(p, rc, err);
}
