#include "base/log_writer.h"

#include <inttypes.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/files/fs.h"
#include "base/log.h"
#include "base/text.h"
#include "base/threads/latch.h"

static struct {
    pthread_mutex_t mutex; /* guards all below */
    pthread_cond_t queued, written;
    struct buf lines; /* not yet taken by the thread */
    uint64_t dropped; /* after those */
    bool is_idle;     /* all lines are written */
    bool is_behind;   /* a line was late, and the thread has not caught up */
} writer = {.mutex = PTHREAD_MUTEX_INITIALIZER, .is_idle = true};

/* Each line is one write, so that it does not mix with those of other processes
 * that share the pipe. */
static void write_lines(const struct buf *lines)
{
    for (size_t at = 0, len; at < lines->len; at += len) {
        const char *line = (const char *)lines->data + at;
        len = strcspn(line, "\n") + 1;
        (void)fs_write_all(STDERR_FILENO, line, len);
    }
}

static void add_warning(struct buf *lines, uint64_t dropped)
{
    char time[TEXT_TIME_MAX];

    buf_printf(lines,
               "time=%s level=warn msg=\"lines were dropped, because standard "
               "error was blocked\" lines=%" PRIu64 "\n",
               text_iso8601(clock_real_ms(), time), dropped);
}

static void *writer_main(void *arg)
{
    pthread_setname_np(pthread_self(), "log");
    pthread_mutex_lock(&writer.mutex);
    for (;;) {
        struct buf lines;
        while (writer.lines.len == 0) {
            writer.is_idle = true;
            writer.is_behind = false;
            pthread_cond_signal(&writer.written);
            pthread_cond_wait(&writer.queued, &writer.mutex);
        }
        lines = writer.lines;
        writer.lines = (struct buf){0};
        if (writer.dropped > 0) {
            add_warning(&lines, writer.dropped);
            writer.dropped = 0;
        }
        pthread_mutex_unlock(&writer.mutex);
        write_lines(&lines);
        buf_free(&lines);
        pthread_mutex_lock(&writer.mutex);
    }
    return arg;
}

/* There is a debug line for each request, so waiting for a slow reader would
 * slow the requests down to its pace. */
static bool is_worth_a_wait(const char *line)
{
    struct pollfd out = {.fd = STDERR_FILENO, .events = POLLOUT};

    return strstr(line, " level=debug ") == NULL || poll(&out, 1, 0) != 0;
}

/* log.h calls this for one line at a time. */
static void take_line(const char *line, void *arg)
{
    bool waits = is_worth_a_wait(line);

    (void)arg;
    pthread_mutex_lock(&writer.mutex);
    if (writer.lines.len >= LOG_WRITER_QUEUE_MAX) {
        writer.dropped++;
    } else {
        buf_printf(&writer.lines, "%s\n", line);
        writer.is_idle = false;
        pthread_cond_signal(&writer.queued);
    }
    while (waits && !writer.is_idle && !writer.is_behind) {
        if (!latch_cond_wait(&writer.written, &writer.mutex,
                             LOG_WRITER_WAIT_MS)) {
            writer.is_behind = !writer.is_idle;
        }
    }
    pthread_mutex_unlock(&writer.mutex);
}

void log_writer_start(void)
{
    sigset_t all, before;
    pthread_t thread;

    latch_cond_init(&writer.queued);
    latch_cond_init(&writer.written);
    /* The signals that stop or reload the server are for its main thread. */
    sigfillset(&all);
    pthread_sigmask(SIG_BLOCK, &all, &before);
    CHECK(pthread_create(&thread, NULL, writer_main, NULL) == 0);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    pthread_detach(thread);
    log_capture(take_line, NULL);
}
