#include "meta/restore/survey.h"

#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/mem.h"
#include "meta/meta_groups.h"
#include "meta/restore/replay.h"
#include "meta/restore/survivor.h"

#define ERASURES_NAMED 20

/* What one survivor has shown so far. */
struct visit {
    const char *dir, *name;
    size_t first_erasure;
    uint64_t by_policy, still_locked;
    struct losses losses;
    bool foreign, empty, continues;
    struct err trouble; /* the first */
};

static void note(struct visit *v, int rc, const struct err *err)
{
    if (rc != 0 && v->trouble.text[0] == '\0') {
        v->trouble = *err;
    }
}

/* An erasure by subject or device has the whole bucket searched, for which the
 * first one of each bucket will do. */
static bool is_searched(const struct lost_erasure *first,
                        const struct lost_erasure *e)
{
    for (; first < e && !lost_erasure_is_by_name(e); first++) {
        if (lost_erasure_is_whole(first) && !lost_erasure_is_by_name(first) &&
            strcmp(first->request.bucket, e->request.bucket) == 0) {
            return true;
        }
    }
    return false;
}

static void find_deleted(struct survey *s, struct visit *v, struct meta_db *old,
                         struct meta_db *made, bool continues)
{
    struct meta_state state = {0};
    struct err err = {{0}};
    /* Without a timeline, as in an older release, @continues is a guess. */
    bool descends = continues && !s->goes_back &&
                    meta_state_get(made, &state, NULL) == 0 &&
                    state.timeline != 0;

    for (size_t i = v->first_erasure; i < s->erasures.count; i++) {
        struct lost_erasure *e = &s->erasures.items[i];
        if (lost_erasure_is_whole(e) &&
            !is_searched(&s->erasures.items[v->first_erasure], e)) {
            note(v,
                 lost_erasure_add_deleted(e, old, made, descends,
                                          &v->still_locked, &err),
                 &err);
        }
    }
}

/* @made is NULL if there is no new catalogue. */
static void compare(struct survey *s, struct visit *v, unsigned partition,
                    struct survivor *old, struct meta_db *made)
{
    struct err err = {{0}};
    bool continues;

    if (partition == 0) {
        v->foreign = made != NULL && !survivor_is_related(old, made);
        v->empty = old->apply.state.applied == 0;
    }
    if (v->foreign) {
        return;
    }
    if (partition == 0) {
        note(v,
             lost_erasures_find(&s->erasures, &old->db, old->era, made,
                                s->newest == NULL ? &v->by_policy : NULL, &err),
             &err);
    }
    note(v, lost_erasures_list(&s->erasures, v->first_erasure, &old->db, &err),
         &err);
    if (made == NULL) {
        return;
    }
    era_used_add(&s->used[partition], &old->db);
    continues = survivor_continues(old, made);
    find_deleted(s, v, &old->db, made, continues);
    note(v, undone_add(s->undone, &old->db, made, continues, &err), &err);
    if (continues) {
        v->continues = true;
        note(v, losses_add(&v->losses, partition, &old->db, made, &err), &err);
    }
}

static void visit_partition(struct survey *s, struct visit *v,
                            unsigned partition)
{
    char *dir = meta_partition_dir(v->dir, partition);
    char *made_dir =
        s->made != NULL ? meta_partition_dir(s->made, partition) : NULL;
    char *path =
        s->made != NULL ? mem_printf("%s/" CATALOGUE_FILE, made_dir) : NULL;
    struct meta_db made = {0};
    struct survivor old;
    struct err err = {{0}};
    int rc = survivor_open(&old, dir, partition, path, &err);

    if (rc == 0) {
        rc = path != NULL ? meta_db_open(&made, path, META_DB_READER, &err) : 0;
        if (rc == 0) {
            compare(s, v, partition, &old, path != NULL ? &made : NULL);
        }
        meta_db_close(&made);
        survivor_close(&old);
    }
    note(v, rc, &err);
    /* Without its first partition, nothing shows whose catalogue it is. */
    v->foreign = v->foreign || (rc != 0 && partition == 0);
    free(path);
    free(made_dir);
    free(dir);
}

static void print_erasures(const struct survey *s, const struct visit *v,
                           struct buf *out)
{
    size_t count = s->erasures.count - v->first_erasure;

    for (size_t i = 0; i < count && i < ERASURES_NAMED; i++) {
        if (i == 0) {
            buf_printf(out,
                       "  erasures that are applied again at the start: %zu (",
                       count);
        }
        buf_printf(out, "%snumber %llu", i > 0 ? ", " : "",
                   (unsigned long long)s->erasures.items[v->first_erasure + i]
                       .request.id);
    }
    if (count > 0) {
        buf_str(out, count > ERASURES_NAMED ? " and more)\n" : ")\n");
    }
    if (v->still_locked > 0) {
        buf_printf(out,
                   "  locked versions that may come back and be readable, "
                   "although their erasure had finished: %llu\n",
                   (unsigned long long)v->still_locked);
    }
    if (v->by_policy > 0) {
        buf_printf(out,
                   "  erasures by a bucket's policy, which that policy repeats "
                   "when deletion resumes: %llu\n",
                   (unsigned long long)v->by_policy);
    }
}

static void report(struct survey *s, const struct visit *v)
{
    struct buf lines = {0};

    print_erasures(s, v, &lines);
    losses_print(&v->losses, &lines);
    if (lines.len > 0 &&
        (v->dir != s->newest || s->report.len == 0 ||
         strstr((char *)s->report.data, (char *)lines.data) == NULL)) {
        buf_printf(&s->report, "%s has changes that this undoes:\n%s", v->name,
                   (const char *)lines.data);
    }
    if (v->trouble.text[0] != '\0') {
        buf_printf(&s->report, "%s cannot be read in full: %s\n", v->name,
                   v->trouble.text);
    } else if (v->foreign) {
        buf_printf(&s->report, "%s is %s\n", v->name,
                   v->empty ? "empty" : "the catalogue of another store");
    } else if (v->dir != s->newest) {
        s->found_current = s->found_current || v->continues;
    }
    buf_free(&lines);
}

static void add(struct survey *s, const char *dir, const char *name)
{
    struct visit v = {.dir = dir,
                      .name = name,
                      .first_erasure = s->erasures.count,
                      .losses.keys = s->keys};

    for (unsigned i = 0; i < s->partitions && !v.foreign; i++) {
        visit_partition(s, &v, i);
    }
    report(s, &v);
    losses_free(&v.losses);
}

void survey_add(struct survey *s, const char *dir)
{
    add(s, dir, dir);
}

void survey_add_newest(struct survey *s, const char *name)
{
    add(s, s->newest, name);
}

void survey_free(struct survey *s)
{
    lost_erasures_free(&s->erasures);
    buf_free(&s->report);
}
