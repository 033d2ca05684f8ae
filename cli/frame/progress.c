#include "cli/frame/progress.h"

#include <pthread.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/mem.h"
#include "base/text.h"

#define REDRAW_MS 200
#define WIDTH 80

struct progress {
    pthread_mutex_t mutex;
    char *label;
    uint64_t total;
    int64_t done;  /* bytes that are there */
    int64_t moved; /* bytes of this run */
    uint64_t start_ms;
    uint64_t drawn_ms;
    bool shown; /* stderr is a terminal */
};

struct progress *progress_new(const char *label, uint64_t total_bytes,
                              bool quiet)
{
    struct progress *p = mem_alloc(sizeof *p);

    pthread_mutex_init(&p->mutex, NULL);
    p->label = mem_strdup(label);
    p->total = total_bytes;
    p->start_ms = clock_mono_ms();
    p->drawn_ms = p->start_ms;
    p->shown = !quiet && isatty(STDERR_FILENO) == 1;
    return p;
}

void progress_free(struct progress *p)
{
    if (p == NULL) {
        return;
    }
    if (p->shown) {
        fputs("\r\033[K", stderr);
    }
    pthread_mutex_destroy(&p->mutex);
    free(p->label);
    free(p);
}

static void print_left(uint64_t seconds, char *out, size_t size)
{
    unsigned long long s = seconds;

    if (s >= 3600) {
        snprintf(out, size, "%llu:%02llu:%02llu left", s / 3600, s / 60 % 60,
                 s % 60);
    } else {
        snprintf(out, size, "%llu:%02llu left", s / 60, s % 60);
    }
}

void progress_line(const char *label, uint64_t done, uint64_t total,
                   uint64_t moved, uint64_t elapsed_ms, unsigned width,
                   char out[PROGRESS_WIDTH_MAX])
{
    uint64_t rate = elapsed_ms > 0 ? moved * 1000 / elapsed_ms : 0;
    char done_text[TEXT_SIZE_MAX];
    char total_text[TEXT_SIZE_MAX];
    char rate_text[TEXT_SIZE_MAX];
    char left[40] = "";

    width = width > PROGRESS_WIDTH_MAX ? PROGRESS_WIDTH_MAX : width;
    text_size_human(done, done_text);
    text_size_human(rate, rate_text);
    if (total == 0) {
        snprintf(out, width, "%s  %s  %s/s", label, done_text, rate_text);
        return;
    }
    if (rate > 0 && total >= done) {
        print_left((total - done) / rate, left, sizeof left);
    }
    snprintf(out, width, "%s  %s of %s  %u%%  %s/s  %s", label, done_text,
             text_size_human(total, total_text),
             (unsigned)((double)done * 100 / (double)total), rate_text, left);
}

static void draw(struct progress *p)
{
    char line[PROGRESS_WIDTH_MAX];
    struct winsize w;
    unsigned width = WIDTH;
    uint64_t now = clock_mono_ms();

    if (!p->shown || now - p->drawn_ms < REDRAW_MS) {
        return;
    }
    p->drawn_ms = now;
    if (ioctl(STDERR_FILENO, TIOCGWINSZ, &w) == 0 && w.ws_col > 1) {
        width = w.ws_col;
    }
    progress_line(p->label, p->done > 0 ? (uint64_t)p->done : 0, p->total,
                  p->moved > 0 ? (uint64_t)p->moved : 0, now - p->start_ms,
                  width, line);
    fprintf(stderr, "\r%s\033[K", line);
}

void progress_add(struct progress *p, int64_t bytes)
{
    pthread_mutex_lock(&p->mutex);
    p->done += bytes;
    p->moved += bytes;
    draw(p);
    pthread_mutex_unlock(&p->mutex);
}

void progress_skip(struct progress *p, uint64_t bytes)
{
    pthread_mutex_lock(&p->mutex);
    p->done += (int64_t)bytes;
    draw(p);
    pthread_mutex_unlock(&p->mutex);
}

/* ---- notes ---- */

#define TICK_MS 1000
#define LONG_WORK_MS 2000 /* shorter work gets no clock */
#define CLOCK_WIDTH 10    /* as in "1440:00  " */

static pthread_once_t note_once = PTHREAD_ONCE_INIT;
static bool has_terminal;
static pthread_mutex_t note_mutex = PTHREAD_MUTEX_INITIALIZER;
static struct {
    char text[WIDTH - CLOCK_WIDTH]; /* "": there is no note */
    uint64_t began_ms, drawn_ms;
    bool shown;
} note;

static void draw_note(uint64_t now_ms)
{
    unsigned long long seconds = (now_ms - note.began_ms) / 1000;

    if (now_ms - note.began_ms < LONG_WORK_MS) {
        fprintf(stderr, "\r%s\033[K", note.text);
    } else {
        fprintf(stderr, "\r%llu:%02llu  %s\033[K", seconds / 60, seconds % 60,
                note.text);
    }
    note.drawn_ms = now_ms;
    note.shown = true;
}

/* Keeps the note moving while the command waits or computes. */
static void *tick(void *unused)
{
    (void)unused;
    pthread_setname_np(pthread_self(), "progress");
    for (;;) {
        clock_sleep_ms(TICK_MS);
        flockfile(stdout);
        pthread_mutex_lock(&note_mutex);
        if (note.text[0] != '\0' &&
            clock_mono_ms() - note.began_ms >= LONG_WORK_MS) {
            draw_note(clock_mono_ms());
        }
        pthread_mutex_unlock(&note_mutex);
        funlockfile(stdout);
    }
    return NULL;
}

/* A command that gets no thread merely shows less. */
static void start_ticking(void)
{
    pthread_t thread;

    has_terminal = isatty(STDERR_FILENO) == 1;
    if (has_terminal && pthread_create(&thread, NULL, tick, NULL) == 0) {
        pthread_detach(thread);
    }
}

__attribute__((format(printf, 2, 0))) static void set_note(bool at_once,
                                                           const char *fmt,
                                                           va_list ap)
{
    uint64_t now_ms;

    pthread_once(&note_once, start_ticking);
    if (!has_terminal) {
        return;
    }
    pthread_mutex_lock(&note_mutex);
    now_ms = clock_mono_ms();
    if (note.text[0] == '\0') {
        note.began_ms = now_ms;
    }
    vsnprintf(note.text, sizeof note.text, fmt, ap);
    if (at_once && (!note.shown || now_ms - note.drawn_ms >= REDRAW_MS)) {
        draw_note(now_ms);
    }
    pthread_mutex_unlock(&note_mutex);
}

void progress_note(const char *fmt, ...)
{
    va_list ap;

    va_start(ap, fmt);
    set_note(true, fmt, ap);
    va_end(ap);
}

void progress_if_slow(const char *fmt, ...)
{
    va_list ap;

    va_start(ap, fmt);
    set_note(false, fmt, ap);
    va_end(ap);
}

void progress_looked(uint64_t versions)
{
    progress_note("looked at %llu objects", (unsigned long long)versions);
}

void progress_hide(void)
{
    pthread_mutex_lock(&note_mutex);
    if (note.shown) {
        fputs("\r\033[K", stderr);
    }
    note.shown = false;
    pthread_mutex_unlock(&note_mutex);
}

void progress_wipe(void)
{
    pthread_mutex_lock(&note_mutex);
    note.text[0] = '\0';
    pthread_mutex_unlock(&note_mutex);
    progress_hide();
}
