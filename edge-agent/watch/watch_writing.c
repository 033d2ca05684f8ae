#include "edge-agent/watch/watch_writing.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/threads/loop.h"
#include "base/wire.h"
#include "edge-agent/intake/intake_keep.h"
#include "edge-agent/link/file_times.h"
#include "edge-agent/link/small_file.h"
#include "edge-agent/watch/watch_file.h"
#include "edge-agent/watch/watch_growth.h"
#include "edge-agent/watch/watch_origin.h"

#define ENTRY_BYTES 29

static const struct small_format format = {
    .damage =
        "the list of files that are being recorded is damaged; their own "
        "times date them",
    .bytes_max = 12 + WATCH_WRITING_MAX * ENTRY_BYTES,
    .magic = 0x57575747u, /* "GWWW" */
    .sum = SMALL_FILE_SUM_LAST,
    .entry_bytes = ENTRY_BYTES};

struct writing {
    uint64_t identity;   /* of its origin, which includes its name */
    struct stamp period; /* it ends where it begins until the file is closed */
    bool is_closed;
    /* These are not saved. The two numbers follow a file that is renamed. */
    bool is_saved;
    dev_t device;
    ino_t inode; /* 0 if an earlier run has seen it */
    char *path;  /* NULL unless the agent looks whether it grows */
    struct watch_growth growth;
    uint64_t first_size;
    bool is_old;       /* The file was not created, but used again. */
    uint64_t slept_ms; /* by the device, before the beginning */
};

struct watch_writing {
    struct loop *loop;
    struct intake *intake;
    const char *data;
    char *path;
    struct loop_timer timer;
    bool is_timed;
    struct writing *files; /* the oldest first; NULL until there is one */
    size_t count;
};

static struct timebase *times_of(const struct watch_writing *w)
{
    return ring_timebase(intake_ring(w->intake));
}

static uint64_t slept_ms(void)
{
    uint64_t mono_ms = clock_mono_ms();

    return clock_elapsed_ms() - mono_ms;
}

/* ---- the list ---- */

static void set_path(struct writing *f, char *path)
{
    free(f->path);
    f->path = path;
}

static void remove_file(struct watch_writing *w, struct writing *f)
{
    free(f->path);
    memmove(f, f + 1, (size_t)(w->files + --w->count - f) * sizeof *f);
}

static void add_file(struct watch_writing *w, struct writing f)
{
    if (w->files == NULL) {
        w->files = mem_calloc(WATCH_WRITING_MAX, sizeof f);
    }
    if (w->count == WATCH_WRITING_MAX) {
        remove_file(w, w->files);
    }
    w->files[w->count++] = f;
}

static struct writing *find_inode(struct watch_writing *w,
                                  const struct stat *st)
{
    for (size_t i = 0; i < w->count; i++) {
        if (w->files[i].inode == st->st_ino &&
            w->files[i].device == st->st_dev) {
            return &w->files[i];
        }
    }
    return NULL;
}

/* Returns 0 if the file cannot be opened. */
static uint64_t identity_of(const char *root, const char *name,
                            const struct stat *st)
{
    int fd = watch_file_open(root, name);
    uint64_t identity;

    if (fd < 0) {
        return 0;
    }
    identity = watch_origin_of(fd, root, name, st).identity;
    close(fd);
    return identity;
}

static struct writing *find(struct watch_writing *w, const char *root,
                            const char *name, const struct stat *st)
{
    uint64_t identity = w->count > 0 ? identity_of(root, name, st) : 0;

    for (size_t i = w->count; identity != 0 && i-- > 0;) {
        if (w->files[i].identity == identity) {
            return &w->files[i];
        }
    }
    return NULL;
}

/* ---- the file ---- */

static bool has_lasted(const struct writing *f)
{
    return f->is_closed || f->is_saved ||
           (int64_t)clock_elapsed_ms() - f->period.begin_ms >=
               WATCH_WRITING_MIN_MS;
}

static void save(struct watch_writing *w)
{
    struct buf body = {0};
    struct err err = {{0}};

    for (struct writing *f = w->files; f < w->files + w->count; f++) {
        f->is_saved = has_lasted(f);
        if (f->is_saved) {
            timebase_note_used(times_of(w), &f->period);
            put_u64(&body, f->identity);
            put_u32(&body, f->period.epoch);
            put_u64(&body, (uint64_t)f->period.begin_ms);
            put_u64(&body, (uint64_t)f->period.end_ms);
            put_u8(&body, f->is_closed && !f->growth.has_paused);
        }
    }
    /* The ring saves what the epochs mean. */
    if (ring_sync(intake_ring(w->intake), &err) != 0 ||
        small_file_save(&format, w->data, w->path, &body, &err) != 0) {
        log_line(LOG_WARN, "could not save when a recording began", "err",
                 err.text, NULL);
    }
    buf_free(&body);
}

static void load(struct watch_writing *w)
{
    struct buf body = {0};
    struct wire_reader in;

    if (small_file_load(&format, w->path, &body, NULL) != 0) {
        return;
    }
    wire_init(&in, body.data, body.len);
    while (in.left > 0 && wire_ok(&in)) {
        struct writing f = {.identity = get_u64(&in), .is_saved = true};

        f.period.epoch = get_u32(&in);
        f.period.begin_ms = timebase_get_ms(&in);
        f.period.end_ms = timebase_get_ms(&in);
        f.is_closed = get_u8(&in) != 0;
        f.growth.has_paused = !f.is_closed; /* for all that is known */
        if (wire_ok(&in)) {
            add_file(w, f);
        }
    }
    buf_free(&body);
}

static void look(struct watch_writing *w, struct writing *f)
{
    struct stat st;

    if (lstat(f->path, &st) != 0) { /* A rename may be about to be told. */
        (void)watch_growth_look(&f->growth, f->growth.size,
                                f->growth.changed_ns);
        if (f->growth.idle_looks > WATCH_PAUSE_MS / WATCH_LOOK_MS) {
            set_path(f, NULL);
        }
    } else if (watch_growth_look(&f->growth, (uint64_t)st.st_size,
                                 file_modified_ns(&st))) {
        f->period = timebase_now(times_of(w));
        f->period.begin_ms -= 2 * WATCH_LOOK_MS;
        f->is_saved = false;
        f->first_size = 0;
    }
}

/* Files that are closed sooner cost the flash nothing. */
static void on_timer(struct loop_timer *timer)
{
    struct watch_writing *w = LIST_OF(timer, struct watch_writing, timer);
    bool has_news = false;

    w->is_timed = false;
    for (size_t i = 0; i < w->count; i++) {
        struct writing *f = &w->files[i];

        if (f->path != NULL) {
            look(w, f);
        }
        has_news |= !f->is_saved && has_lasted(f);
        w->is_timed |= f->path != NULL;
    }
    if (has_news) {
        save(w);
    }
    if (w->is_timed) {
        loop_timer_set(w->loop, timer, WATCH_LOOK_MS);
    }
}

/* ---- observing ---- */

static void begin(struct watch_writing *w, const char *root, const char *name,
                  bool is_old)
{
    int fd =
        ring_in_use(intake_ring(w->intake)) ? watch_file_open(root, name) : -1;
    struct writing f, *earlier;
    uint64_t delay_ms;
    struct stat st;

    if (fd < 0) {
        return;
    }
    if (fstat(fd, &st) != 0 || !S_ISREG(st.st_mode)) {
        close(fd);
        return;
    }
    f = (struct writing){
        .identity = watch_origin_of(fd, root, name, &st).identity,
        .period = timebase_now(times_of(w)),
        .device = st.st_dev,
        .inode = st.st_ino,
        .path = mem_printf("%s/%s", root, name),
        .first_size = (uint64_t)st.st_size,
        .is_old = is_old,
        .slept_ms = slept_ms()};
    /* The loop may have been busy. Any other difference is a clock's. */
    delay_ms = clock_real_ms() - file_birth_ms(fd, "");
    f.period.begin_ms -=
        delay_ms < WATCH_WRITING_MIN_MS ? (int64_t)delay_ms : 0;
    close(fd);
    if ((earlier = find_inode(w, &st)) != NULL) {
        remove_file(w, earlier);
    }
    add_file(w, f);
    if (!w->is_timed) {
        w->is_timed = true;
        loop_timer_set(w->loop, &w->timer, WATCH_LOOK_MS);
    }
}

void watch_writing_created(struct watch_writing *w, const char *root,
                           const char *name)
{
    begin(w, root, name, false);
}

void watch_writing_reused(struct watch_writing *w, const char *root,
                          const char *name)
{
    char *path = mem_printf("%s/%s", root, name);
    bool is_known = false;

    for (size_t i = 0; i < w->count && !is_known; i++) {
        is_known =
            w->files[i].path != NULL && strcmp(w->files[i].path, path) == 0;
    }
    free(path);
    if (!is_known) {
        begin(w, root, name, true);
    }
}

/* An old file that has kept most of its bytes was continued, not truncated. */
static bool is_new_recording(const struct writing *f, const struct stat *st)
{
    return !f->is_old || f->first_size <= (uint64_t)st->st_size / 2;
}

static void note_close(struct watch_writing *w, struct writing *f,
                       const struct stat *st)
{
    const struct stamp now = timebase_now(times_of(w));
    bool was_saved = f->is_saved;

    f->growth.has_paused |=
        slept_ms() >= f->slept_ms + WATCH_PAUSE_MS ||
        (f->is_closed && now.end_ms - f->period.end_ms >= WATCH_PAUSE_MS);
    set_path(f, NULL);
    if (now.end_ms - f->period.begin_ms >= WATCH_WRITING_MIN_MS &&
        file_modified_ms(st) + WATCH_WRITING_IDLE_MS >= clock_real_ms()) {
        f->period = (struct stamp){now.epoch, f->period.begin_ms, now.end_ms};
        f->is_closed = true;
        return;
    }
    if (f->growth.has_paused) { /* It ends with its last change. */
        f->is_closed = false;
        return;
    }
    remove_file(w, f);
    if (was_saved) { /* or the next start would believe in it */
        save(w);
    }
}

void watch_writing_note(struct watch_writing *w, const char *root,
                        const char *name, const struct stat *st,
                        enum watch_event event)
{
    struct writing *f = event != WATCH_LISTED ? find_inode(w, st) : NULL;

    if (f == NULL) {
        return;
    }
    if (event == WATCH_CLOSED) {
        note_close(w, f, st);
    } else {
        f->identity = identity_of(root, name, st);
        if (f->path != NULL) {
            set_path(f, mem_printf("%s/%s", root, name));
        }
    }
}

bool watch_writing_period(struct watch_writing *w, const char *root,
                          const char *name, const struct stat *st,
                          struct intake_duration *out)
{
    const struct writing *f = find(w, root, name, st);

    if (f == NULL || !is_new_recording(f, st)) {
        return false;
    }
    out->observed = f->period;
    out->has_paused = f->growth.has_paused;
    return f->is_closed ||
           timebase_extend(times_of(w), &out->observed, file_modified_ms(st));
}

void watch_writing_forget(struct watch_writing *w, const char *root,
                          const char *name, const struct stat *st)
{
    struct writing *f = find(w, root, name, st);

    if (f != NULL && !watch_writing_is_open(w, st)) {
        remove_file(w, f);
    }
}

bool watch_writing_is_open(struct watch_writing *w, const struct stat *st)
{
    const struct writing *f = find_inode(w, st);

    return f != NULL && f->path != NULL &&
           f->first_size < (uint64_t)st->st_size;
}

/* ---- life ---- */

struct watch_writing *watch_writing_new(struct loop *loop, struct intake *in,
                                        const char *data)
{
    struct watch_writing *w = mem_alloc(sizeof *w);

    w->loop = loop;
    w->intake = in;
    w->data = data;
    w->path = mem_printf("%s/watch-writing", data);
    loop_timer_init(&w->timer, on_timer);
    load(w);
    return w;
}

void watch_writing_free(struct watch_writing *w)
{
    if (w->files != NULL) {
        save(w);
    }
    loop_timer_clear(&w->timer);
    while (w->count > 0) {
        remove_file(w, w->files);
    }
    free(w->files);
    free(w->path);
    free(w);
}
