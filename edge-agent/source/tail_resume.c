#include "edge-agent/source/tail_resume.h"

#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "edge-agent/link/file_times.h"
#include "edge-agent/source/lines.h"
#include "edge-agent/source/tail_trail.h"

#define ZEROS_MIN 4 /* UTF-32 has three in a row. */

struct search {
    const struct tail_resume *resume;
    struct log_file best;
    struct trail_match match;
};

/* Returns true if @f can be an earlier file of the log that is back as it was
 * left, on its card. */
static bool may_have_returned(const struct tail_resume *r,
                              const struct log_file *f,
                              const struct trail_match *m)
{
    uint64_t born_ns = file_birth_ns(f->fd, "");
    bool is_saved = f->inode == r->saved.inode && born_ns == r->saved.born_ns;

    return !m->is_short && !is_saved && born_ns <= r->known_until_ns;
}

static void consider(struct search *s, struct log_file *f, bool is_rotated)
{
    const struct tail_resume *r = s->resume;
    struct trail_match m = tail_trail_match(r->trail, r->saved.marks, f);

    if (!r->was_sudden && !may_have_returned(r, f, &m)) {
        return;
    }
    /* A rotated file grows no more, so it hides nothing if it has no more. */
    if (m.marks > s->match.marks && (m.different >= TAIL_RESUME_LINES_MIN ||
                                     (is_rotated && m.offset == f->size))) {
        log_file_close(&s->best);
        s->best = *f;
        s->match = m;
        f->fd = -1;
    }
}

static void consider_rotated(void *arg, struct log_file *f, char style)
{
    struct search *s = arg;

    (void)style;
    if (!old_files_have(s->resume->old, f)) {
        consider(s, f, true);
    }
}

/* Returns how many of the first @bytes are what is left of lost lines: a
 * beginning that zeros follow, or that ends a file which has not been written
 * since. Zeros that are too few for a hole count as well. */
static size_t count_torn_bytes(const char *bytes, size_t len, bool has_grown)
{
    static const char zero_run[ZEROS_MIN] = {0};
    size_t torn = 0;
    const char *zeros = memmem(bytes, len, zero_run, sizeof zero_run);

    if (zeros != NULL) {
        size_t start = (size_t)(zeros - bytes), end = start;

        while (end < len && bytes[end] == '\0') {
            end++;
        }
        torn = end - start < TAIL_HOLE_MIN ? end : start;
    } else if (len < LINES_TEXT_MAX && !has_grown) {
        torn = len;
    }
    return memchr(bytes, '\n', torn) == NULL ? torn : 0;
}

/* Those bytes get a mark like a line, or the next search would end at them. */
static void pass_torn_bytes(const struct tail_resume *r,
                            const struct log_file *f, struct tail_place *place)
{
    char *bytes = mem_alloc(LINES_TEXT_MAX);
    ssize_t n = log_file_read(f, bytes, LINES_TEXT_MAX, place->offset);
    size_t len = n > 0 ? (size_t)n : 0;
    size_t torn =
        count_torn_bytes(bytes, len, f->changed_ns > r->saved.changed_ns);

    if (torn > 0) {
        tail_trail_add(r->trail, place->marks++, f, place->offset, bytes, torn);
        tail_trail_sync(r->trail);
        place->offset += torn;
        place->is_torn = true;
    }
    mem_wipe(bytes, len);
    free(bytes);
}

struct log_file tail_resume_find(const struct tail_resume *r, const char *path,
                                 struct tail_place *place, bool *is_short)
{
    struct search s = {.resume = r, .best = {.fd = -1}};
    struct log_file live = log_file_open(path);

    if (live.fd >= 0) {
        consider(&s, &live, false);
    }
    log_file_close(&live);
    rotated_each(path, 0, consider_rotated, &s);
    if (s.best.fd < 0) {
        return s.best;
    }
    *place = (struct tail_place){.inode = s.best.inode,
                                 .offset = s.match.offset,
                                 .changed_ns = s.best.changed_ns,
                                 .marks = r->saved.marks};
    *is_short = s.match.is_short;
    if (s.match.is_short) {
        pass_torn_bytes(r, &s.best, place);
    }
    if (!tail_place_read_check(&s.best, place->offset, &place->check)) {
        log_file_close(&s.best);
    }
    return s.best;
}

struct lookup {
    const struct tail_place *place;
    bool found;
};

static void look_in(void *arg, struct log_file *f, char style)
{
    struct lookup *l = arg;

    (void)style;
    l->found = l->found || tail_place_is_in(l->place, f);
}

bool tail_resume_has(const char *path, const struct tail_place *place)
{
    struct log_file live = log_file_open(path);
    struct lookup l = {place, live.fd >= 0 && tail_place_is_in(place, &live)};

    log_file_close(&live);
    if (!l.found) {
        rotated_each(path, place->inode, look_in, &l);
    }
    return l.found;
}
