/* Finds what a recursive copy takes from a folder or a prefix (copy.h). */
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/files/copy.h"
#include "cli/files/export.h"
#include "cli/frame/outcome.h"
#include "cli/frame/progress.h"
#include "cli/transfer/download.h"
#include "cli/transfer/filter.h"

/* A recursive copy. Both names end in '/', or are an empty prefix. */
struct tree {
    struct copy *c;
    const char *from, *to;
    uint64_t bytes, listed;
};

static void add_file(void *arg, const char *name, const struct folder_file *f)
{
    struct tree *t = arg;
    struct copy_pair i = {.size = f->size};
    struct err err = {{0}};
    char *key;
    int rc;

    if (!f->regular) {
        return;
    }
    key = mem_printf("%s%s", t->to, name);
    i.from = mem_printf("%s%s", t->from, name);
    rc = objects_stored_key(t->c->o->names, key, &i.to, &err);
    if (rc != 0) {
        outcome_failed(t->c->outcome, err_wrap(&err, rc, "%s", i.from), &err);
        free(i.from);
    } else {
        t->bytes += i.size;
        copy_add(t->c, i);
    }
    free(key);
}

static int copy_folder(struct tree *t, struct err *err)
{
    struct copy *c = t->c;
    struct folder_walk w = {.filter = c->o->filter,
                            .outcome = c->outcome,
                            .is_source = true,
                            .found = add_file,
                            .arg = t};
    int rc = folder_walk(&w, t->from, err);

    if (rc == 0) {
        c->progress = progress_new(t->from, t->bytes, c->o->quiet);
        copy_all(c);
    }
    return rc;
}

/* Adds the object @o, which is called @name below the prefix. Returns why that
 * cannot be, or NULL. */
static const char *add_object(const struct tree *t, const struct s3_object *o,
                              const char *name)
{
    struct copy *c = t->c;
    struct copy_pair i = {.size = o->size, .time_ms = o->time_ms};
    char *path = NULL;
    const char *why =
        c->direction == COPY_DOWN ? download_name(name, &path) : NULL;

    if (why == NULL && path != NULL && strcmp(path, name) != 0) {
        char *tidy = mem_printf("%s%s", t->from, path);
        /* A key that was moved already no longer shows that it has the file. */
        if (c->o->move) {
            why =
                "the file would have another name, and might replace another "
                "object's";
        } else { /* it is shorter than the key */
            (void)objects_stored_key(c->o->names, tidy, &i.plain, NULL);
        }
        free(tidy);
    }
    i.to = mem_printf("%s%s", t->to, path != NULL ? path : name);
    free(path);
    /* What is copied later would be the copy. */
    if (copy_within_bucket(c) && text_starts(i.to, t->from)) {
        why = "the copy would overwrite another source object";
    }
    if (why != NULL) {
        free(i.to);
        free(i.plain);
        return why;
    }
    i.from = mem_strdup(o->key);
    i.is_pinned = c->o->where != NULL;
    i.etag = o->etag != NULL ? mem_strdup(o->etag) : NULL;
    copy_add(c, i);
    return NULL;
}

static void add_listed(const struct tree *t, const struct s3_object *o)
{
    const struct copy *c = t->c;
    char *key = objects_plain_key(c->o->names, o->key);
    const char *why = NULL;

    if (key == NULL) {
        why = COPY_FOREIGN_NAME;
    } else if (!text_starts(key, t->from)) {
        why = "it is not below the prefix";
    } else {
        const char *name = key + strlen(t->from);
        if (!(c->direction == COPY_DOWN && objects_is_mark(o)) &&
            (t->to[0] != '\0' || name[0] != '\0') &&
            filter_selects(c->o->filter, name)) {
            why = add_object(t, o, name);
        }
    }
    if (why != NULL) {
        copy_refuse(c, key != NULL ? key : o->key, why);
    }
    free(key);
}

/* Page by page, so that memory is bounded. */
static int copy_page(void *arg, const struct s3_page *p, struct err *err)
{
    struct tree *t = arg;

    (void)err;
    t->listed += p->object_count;
    for (size_t i = 0; i < p->object_count; i++) {
        add_listed(t, &p->objects[i]);
    }
    copy_all(t->c);
    return 0;
}

/* A prefix that a job has drained looks like a mistyped one, so with
 * --no-match-ok an empty prefix gets only a warning. */
static int judge_no_objects(const struct tree *t, const struct objects *b,
                            const char *stored, struct err *err)
{
    const struct copy *c = t->c;
    bool any = false, itself;
    int rc;

    if (!c->o->no_match_ok) {
        return err_set(err, ERR_NOT_FOUND, "%s",
                       b->where == NULL
                           ? "nothing there; for a single object, leave out -r"
                           : "nothing there matches; if that may be so, add "
                             "--no-match-ok");
    }
    if (c->o->quiet && !c->outcome->dry_run) {
        return 0;
    }
    rc = objects_peek(b, stored, &any, &itself, err);
    if (rc == 0 && !any) {
        outcome_warn(c->outcome, "s3://%s/%s: nothing there", b->bucket,
                     t->from);
    }
    return rc;
}

/* @stored is the prefix as the store has it. */
static int copy_prefix(struct tree *t, const char *stored, struct err *err)
{
    struct copy *c = t->c;
    struct objects b = copy_objects(c, &c->from);
    int rc;

    b.where = c->o->where;
    b.moves = c->o->move;
    c->progress = progress_new(b.bucket, 0, c->o->quiet);
    rc = objects_each_page(&b, stored, copy_page, t, err);
    if (rc == 0 && t->listed == 0) {
        rc = judge_no_objects(t, &b, stored, err);
    }
    return rc != 0 ? err_wrap(err, rc, "s3://%s/%s", b.bucket, t->from) : 0;
}

/* @s with a '/' at its end, unless it is empty. */
char *copy_as_folder(const char *s)
{
    return mem_printf("%s%s", s, *s == '\0' || text_ends(s, "/") ? "" : "/");
}

int copy_recursive(struct copy *c, const char *from, const char *to,
                   struct err *err)
{
    char *source = copy_as_folder(from);
    char *target = copy_as_folder(to);
    struct tree t = {.c = c, .from = source, .to = target};
    uint64_t before = c->outcome->failed;
    char *stored = NULL;
    int rc = c->o->move ? copy_check_apart(c, source, target, true, err) : 0;

    c->root_len = strlen(c->direction == COPY_UP ? source : target);
    if (rc == 0 && copy_within_bucket(c) && text_starts(target, source)) {
        /* Copies would be listed and copied again, for ever. */
        rc = err_set(err, ERR_BAD_INPUT,
                     "s3://%s/%s: would be copied into itself", c->from.bucket,
                     from);
    } else if (rc == 0 && c->direction == COPY_UP) {
        rc = copy_folder(&t, err);
    } else if (rc == 0) {
        rc = objects_stored_key(c->o->names, source, &stored, err);
        if (rc == 0) {
            rc = c->o->subject != NULL ? export_subject(c, stored, to, err)
                                       : copy_prefix(&t, stored, err);
        }
    }
    free(stored);
    free(source);
    free(target);
    if (rc == 0 && c->outcome->failed > before) {
        rc = err_set(err, ERR_IO, "%llu not %s",
                     (unsigned long long)(c->outcome->failed - before),
                     c->o->move ? "moved" : "copied");
    }
    return rc;
}
