#include "cli/files/move_links.h"

#include <limits.h>
#include <search.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/array.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/text.h"
#include "cli/frame/outcome.h"

#define HOPS_MAX 40 /* Linux follows no longer chain */

/* Returns NULL if the folder of @path is missing. The caller frees it. */
static char *place_of(const char *path)
{
    const char *name = name_last(path);
    char *folder = mem_printf("%.*s.", (int)(name - path), path);
    char *real = realpath(folder, NULL), *place = NULL;

    if (real != NULL) {
        place = mem_printf("%s/%s", real[1] != '\0' ? real : "", name);
    }
    free(real);
    free(folder);
    return place;
}

/* Returns the place that the link at @place names, or NULL. */
static char *next_place(const char *place)
{
    char text[PATH_MAX];
    ssize_t len = readlink(place, text, sizeof text);
    char *path, *next;

    if (len <= 0) {
        return NULL;
    }
    path = mem_printf("%.*s%.*s",
                      text[0] == '/' ? 0 : (int)(name_last(place) - place),
                      place, (int)len, text);
    next = place_of(path);
    free(path);
    return next;
}

/* Returns the number of links between @path and its file. Adds each place after
 * the first to *@set, unless @set is NULL. */
static unsigned follow(const char *path, void **set)
{
    char *place = place_of(path), *next;
    unsigned hops = 0;

    while (place != NULL && hops < HOPS_MAX &&
           (next = next_place(place)) != NULL) {
        free(place);
        place = next;
        hops++;
        if (set != NULL) {
            folder_set_add(set, mem_strdup(place));
        }
    }
    free(place);
    return hops;
}

/* Counts how many of @place and the folders above it are in @set. */
static unsigned count_above(void *const *set, const char *place)
{
    char *path = mem_strdup(place);
    unsigned count = 0;

    for (char *end = path + strlen(path); end != NULL;
         end = strrchr(path, '/')) {
        *end = '\0';
        count += folder_set_has(set, path);
    }
    free(path);
    return count;
}

struct survey {
    struct move_links *m;
    const char *root;
};

static void survey_entry(void *arg, const char *name,
                         const struct folder_file *f)
{
    const struct survey *s = arg;

    if (f->is_link && f->regular) {
        char *path = mem_printf("%s%s", s->root, name);
        follow(path, &s->m->shared);
        free(path);
    }
}

void move_links_survey(struct move_links *m, const char *source, bool recursive,
                       const struct filter *filter)
{
    struct stat st;
    char *place;

    if (stat(source, &st) != 0 || (S_ISDIR(st.st_mode) && !recursive)) {
        return; /* the move will tell */
    }
    if (S_ISDIR(st.st_mode)) {
        char *root = mem_printf("%s/", source);
        struct survey s = {m, root};
        struct folder_walk w = {
            .filter = filter, .found = survey_entry, .arg = &s};
        (void)folder_walk(&w, root, &(struct err){{0}});
        free(root);
        place = realpath(source, NULL);
    } else {
        follow(source, &m->shared);
        place = place_of(source);
    }
    if (place != NULL && !folder_set_add(&m->roots, mem_strdup(place))) {
        folder_set_add(&m->shared, mem_strdup(place));
    }
    free(place);
}

static bool is_reached_twice(const struct move_links *m, const char *place)
{
    return count_above(&m->shared, place) > 0 ||
           count_above(&m->roots, place) > 1;
}

bool move_links_hold(struct move_links *m, struct move_held file)
{
    file.place = place_of(file.path);
    if (file.place == NULL || !is_reached_twice(m, file.place)) {
        free(file.place);
        return false;
    }
    file.hops = follow(file.path, NULL);
    file.path = mem_strdup(file.path);
    file.target = mem_strdup(file.target);
    pthread_mutex_lock(&m->mutex);
    m->held = array_grow(m->held, m->count, sizeof *m->held);
    m->held[m->count++] = file;
    pthread_mutex_unlock(&m->mutex);
    return true;
}

void move_links_fail(struct move_links *m, const char *path)
{
    char *place = place_of(path);

    if (place == NULL) {
        return;
    }
    pthread_mutex_lock(&m->mutex);
    folder_set_add(&m->failed, place);
    follow(path, &m->failed);
    pthread_mutex_unlock(&m->mutex);
}

/* A link is checked through its file, so it is removed before that. */
static int longest_chain_first(const void *a, const void *b)
{
    const struct move_held *x = a, *y = b;

    if (x->hops != y->hops) {
        return x->hops > y->hops ? -1 : 1;
    }
    return strcmp(x->path, y->path);
}

static int remove_held(const struct move_links *m, const struct move_held *h,
                       void **removed, struct err *err)
{
    int rc;

    if (folder_set_has(&m->failed, h->place)) {
        return err_set(err, ERR_IO,
                       "%s: another source that leads to it was not copied",
                       h->path);
    }
    if (folder_set_has(removed, h->place)) {
        return 0;
    }
    rc = folder_remove(h->path, &h->seen, err);
    if (rc == 0) {
        folder_set_add(removed, mem_strdup(h->place));
    }
    return rc;
}

bool move_links_finish(struct move_links *m, struct outcome *outcome)
{
    void *removed = NULL;
    bool all = true;

    if (m->count > 0) {
        qsort(m->held, m->count, sizeof *m->held, longest_chain_first);
    }
    for (size_t i = 0; i < m->count; i++) {
        struct move_held *h = &m->held[i];
        struct err err = {{0}};
        if (remove_held(m, h, &removed, &err) != 0) {
            outcome_failed(outcome,
                           err_wrap(&err, ERR_IO, "copied, but not removed"),
                           &err);
            all = false;
        } else {
            outcome_copied(outcome, "move", h->path, h->target, &h->seen.size);
        }
        if (h->root_len > 0) {
            folder_prune(h->path, h->root_len);
        }
        free(h->path);
        free(h->target);
        free(h->place);
    }
    free(m->held);
    tdestroy(removed, free);
    tdestroy(m->roots, free);
    tdestroy(m->shared, free);
    tdestroy(m->failed, free);
    return all;
}
