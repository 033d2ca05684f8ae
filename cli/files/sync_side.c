#include "cli/files/sync_side.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/array.h"
#include "base/files/fs.h"
#include "base/files/whole_file.h"
#include "base/text.h"
#include "cli/frame/outcome.h"
#include "cli/frame/progress.h"
#include "cli/transfer/download.h"
#include "cli/transfer/filter.h"
#include "cli/transfer/names_key.h"

static bool is_source(const struct sync_side *s)
{
    return s->place == &s->c->from;
}

static void add(struct sync_side *s, struct sync_entry e)
{
    s->entries = array_grow(s->entries, s->count, sizeof *s->entries);
    s->entries[s->count++] = e;
}

static void free_entry(struct sync_entry *e)
{
    free(e->name);
    free(e->key);
    free(e->etag);
}

void sync_side_leave(struct sync_side *s, enum sync_left why, const char *name)
{
    if (s->source_root != NULL && s->left[why].count++ == 0) {
        s->left[why].first = mem_strdup(name);
    }
}

void sync_side_tell_left(const struct sync_side *s)
{
    static const char *const reasons[SYNC_LEFT_REASONS] = {
        [SYNC_LEFT_FOREIGN] = "objects whose names this identity did not seal",
        [SYNC_LEFT_PREFIX] = "an object whose key is the prefix itself",
        [SYNC_LEFT_MARKER] = "the markers of folders",
        [SYNC_LEFT_PART] = "objects that are named like part files",
        [SYNC_LEFT_BELOW_LINK] =
            "what has the name of a link or special file, or lies below it",
        [SYNC_LEFT_SPECIAL] = "links and special files"};

    for (int why = 0; why < SYNC_LEFT_REASONS; why++) {
        if (s->left[why].count > 0) {
            outcome_warn(s->c->outcome, "--delete leaves %s (%llu, such as %s)",
                         reasons[why], (unsigned long long)s->left[why].count,
                         s->left[why].first);
        }
    }
}

/* A marker is left over only if the source folder lacks its folder. */
static void leave_marker(struct sync_side *s, const char *name)
{
    char *path;

    if (s->source_root == NULL || *name == '\0' ||
        !filter_selects(s->c->o->filter, name)) {
        return;
    }
    path = mem_printf("%s%s", s->source_root, name);
    if (fs_lacks(path)) {
        sync_side_leave(s, SYNC_LEFT_MARKER, name);
    }
    free(path);
}

static void add_file(void *arg, const char *name, const struct folder_file *f)
{
    struct sync_side *s = arg;
    uint64_t listed = ++*s->listed;

    add(s, (struct sync_entry){.name = mem_strdup(name), .file = *f});
    if (!s->c->o->quiet) {
        progress_if_slow("looked at %llu objects", (unsigned long long)listed);
    }
}

static int list_folder(struct sync_side *s)
{
    struct folder_walk w = {.filter = s->c->o->filter,
                            .outcome = s->c->outcome,
                            .is_source = is_source(s),
                            .found = add_file,
                            .arg = s};
    int rc;

    if (!is_source(s) && access(s->root, F_OK) != 0 && errno == ENOENT) {
        return 0;
    }
    rc = folder_walk(&w, s->root, &s->err);
    s->has_files = w.has_files;
    return rc;
}

/* Adds @o, which is called @name below the prefix. Returns why it cannot be
 * copied, or NULL. */
static const char *add_object(struct sync_side *s, const struct s3_object *o,
                              const char *name)
{
    const struct copy *c = s->c;
    struct sync_entry e = {.file = {.size = o->size, .regular = true},
                           .time_ms = o->time_ms};
    const char *why = NULL;

    /* Folders have no counterpart, and the prefix itself has no name. */
    if (objects_is_mark(o) && (c->direction != COPY_ACROSS || *name == '\0')) {
        leave_marker(s, name);
        return NULL;
    }
    s->has_files = true;
    if (!filter_selects(c->o->filter, name)) {
        return NULL;
    }
    /* A source folder's part files are left out, so their objects stay. */
    if (c->direction == COPY_UP && whole_file_is_part(name)) {
        sync_side_leave(s, SYNC_LEFT_PART, name);
        return NULL;
    }
    if (c->direction == COPY_DOWN) {
        why = download_name(name, &e.name);
    } else if (*name == '\0') {
        why = "the key is the prefix itself";
    } else {
        e.name = mem_strdup(name);
    }
    /* The file of "a//b" is "a/b", which the filter may protect. */
    if (why != NULL ||
        (strcmp(e.name, name) != 0 && !filter_selects(c->o->filter, e.name))) {
        free(e.name);
        return why;
    }
    e.key = mem_strdup(o->key);
    e.etag = mem_strdup(o->etag != NULL ? o->etag : "");
    add(s, e);
    return NULL;
}

static int add_page(void *arg, const struct s3_page *p, struct err *err)
{
    struct sync_side *s = arg;
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < p->object_count; i++) {
        const struct s3_object *o = &p->objects[i];
        char *key = objects_plain_key(s->c->o->names, o->key);
        const char *why = COPY_FOREIGN_NAME;
        if (key != NULL && !text_starts(key, s->root)) {
            rc = err_set(err, ERR_CORRUPT,
                         "the store listed a key that is not below the prefix");
        } else if (key != NULL) {
            why = add_object(s, o, key + strlen(s->root));
        }
        if (rc == 0 && why != NULL && is_source(s)) {
            copy_refuse(s->c, key != NULL ? key : o->key, why);
        } else if (rc == 0 && why != NULL) {
            sync_side_leave(
                s, key != NULL ? SYNC_LEFT_PREFIX : SYNC_LEFT_FOREIGN, o->key);
        }
        free(key);
    }
    *s->listed += p->object_count;
    if (p->next != NULL && !s->c->o->quiet) {
        progress_looked(*s->listed);
    }
    return rc;
}

static int list_prefix(struct sync_side *s)
{
    struct objects b = copy_objects(s->c, s->place);
    char *stored = NULL;
    int rc = objects_stored_key(b.names, s->root, &stored, &s->err);

    rc = rc != 0 ? rc : objects_each_page(&b, stored, add_page, s, &s->err);
    free(stored);
    if (rc == 0 && b.names != NULL && is_source(s) && s->count == 0) {
        rc = names_key_check(b.client, b.bucket, b.names, &s->err);
    }
    return rc != 0 ? err_wrap(&s->err, rc, "s3://%s/%s", b.bucket, s->root) : 0;
}

static int by_name(const void *a, const void *b)
{
    const struct sync_entry *x = a, *y = b;

    return strcmp(x->name, y->name);
}

/* Of the keys that map to one file, the shortest is the one called so. */
static int by_name_and_key(const void *a, const void *b)
{
    const struct sync_entry *x = a, *y = b;
    int order = by_name(a, b);

    if (order == 0 && x->key != NULL && y->key != NULL) {
        order = (int)strlen(x->key) - (int)strlen(y->key);
        order = order != 0 ? order : strcmp(x->key, y->key);
    }
    return order;
}

void sync_side_list(struct sync_side *s)
{
    size_t kept = 1;

    s->rc = s->place->bucket != NULL ? list_prefix(s) : list_folder(s);
    if (s->count == 0) {
        return;
    }
    qsort(s->entries, s->count, sizeof *s->entries, by_name_and_key);
    for (size_t i = 1; i < s->count; i++) {
        struct sync_entry *e = &s->entries[i];
        if (by_name(e, &s->entries[kept - 1]) != 0) {
            s->entries[kept++] = *e;
            continue;
        }
        if (is_source(s) && e->key != NULL) {
            copy_refuse(s->c, e->key, COPY_SAME_FILE);
        }
        free_entry(e);
    }
    s->count = kept;
}

void sync_side_free(struct sync_side *s)
{
    for (size_t i = 0; i < s->count; i++) {
        free_entry(&s->entries[i]);
    }
    for (int why = 0; why < SYNC_LEFT_REASONS; why++) {
        free(s->left[why].first);
    }
    free(s->entries);
    free(s->root);
}

const struct sync_entry *sync_side_find(const struct sync_side *s,
                                        const char *name)
{
    struct sync_entry wanted = {.name = (char *)name};

    return s->count > 0
               ? bsearch(&wanted, s->entries, s->count, sizeof wanted, by_name)
               : NULL;
}

bool sync_side_has_above(const struct sync_side *s, const char *name,
                         bool regular)
{
    char *above = mem_strdup(name);
    char *end = above + strlen(above);
    bool found = false;

    for (; end != NULL && !found; end = strrchr(above, '/')) {
        const struct sync_entry *e;
        *end = '\0';
        e = sync_side_find(s, above);
        found = e != NULL && e->file.regular == regular;
    }
    free(above);
    return found;
}
