#include "meta/restore/survey.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "meta/meta_groups.h"
#include "meta/restore/replay.h"
#include "meta/restore/survivor.h"

#define ERASURES_NAMED 20

/* What one survivor has shown so far. */
struct visit {
    const char *dir, *name;
    struct lost_catalogue *lost;
    struct losses losses;
    bool foreign, empty, continues;
    bool is_superseded;
    struct err trouble; /* the first */
};

static void note(struct visit *v, int rc, const struct err *err)
{
    if (rc != 0 && v->trouble.text[0] == '\0') {
        v->trouble = *err;
    }
    if (rc != 0) {
        v->lost->evidence = LOST_IN_PART;
    }
}

/* Without a timeline, as in an older release, survivor_continues guesses. */
static bool surely_descends(struct survivor *old, struct meta_db *made)
{
    struct meta_state state = {0};

    return made != NULL && meta_state_get(made, &state, NULL) == 0 &&
           state.timeline != 0 && survivor_continues(old, made);
}

/* @made is NULL if there is no new catalogue. */
static void compare(struct survey *s, struct visit *v, unsigned partition,
                    struct survivor *old, struct meta_db *made)
{
    struct err err = {{0}};
    bool continues;

    CHECK(partition < s->partitions);
    CHECK(!v->foreign);
    if (partition == 0) {
        v->foreign = made != NULL && !survivor_is_related(old, made);
        v->empty = old->apply.state.applied == 0;
    }
    if (v->foreign) {
        return;
    }
    if (partition == 0) {
        v->lost->era = old->era;
        v->lost->evidence = LOST_DESCENDS;
    }
    if (v->lost->evidence == LOST_DESCENDS && !surely_descends(old, made)) {
        v->lost->evidence = LOST_IN_FULL;
    }
    note(v, lost_erasures_find(v->lost, partition, &old->db, made, &err), &err);
    if (made == NULL) {
        return;
    }
    era_used_add(&s->used[partition], &old->db);
    continues = survivor_continues(old, made);
    note(v, undone_add(s->undone, &old->db, made, continues, &err), &err);
    /* Other partitions may lag behind the reports in the first. */
    if (s->partitions == 1 && s->undone->span != NULL &&
        v->lost->evidence == LOST_DESCENDS) {
        undone_narrow(s->undone, &old->db);
    }
    v->continues |= continues;
    if (v->is_superseded) {
        return;
    }
    note(v, losses_add_unreadable(&v->losses, partition, &old->db, made, &err),
         &err);
    if (continues) {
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

static void print_erasures(const struct lost_catalogue *lost, struct buf *out)
{
    struct buf numbers = {0};
    size_t count = 0;

    for (size_t i = 0; i < lost->request_count; i++) {
        const struct meta_erase *r = &lost->requests[i].request;
        if (r->selector != META_ERASE_INTERIM && count++ < ERASURES_NAMED) {
            buf_printf(&numbers, "%snumber %llu", count > 1 ? ", " : "",
                       (unsigned long long)r->id);
        }
    }
    if (count > 0) {
        buf_printf(
            out, "  erasures that are applied again at the start: %zu (%s%s)\n",
            count, (const char *)numbers.data,
            count > ERASURES_NAMED ? " and more" : "");
    }
    buf_free(&numbers);
}

static void report(struct survey *s, const struct visit *v)
{
    struct buf lines = {0};

    print_erasures(v->lost, &lines);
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

/* The new catalogue has got locked versions from the newest
 * survivor. Compared with an older one, these would look like changes that the
 * restore undoes. So the losses are only listed for the newest. */
static bool is_superseded(const struct survey *s, const char *dir)
{
    if (s->witness != NULL &&
        survivor_includes(s->witness, dir, s->partitions)) {
        return true;
    }
    return s->newest != NULL && dir != s->newest &&
           survivor_includes(s->newest, dir, s->partitions) &&
           !survivor_includes(dir, s->newest, s->partitions);
}

static void add(struct survey *s, const char *dir, const char *name)
{
    struct visit v = {.dir = dir,
                      .name = name,
                      .lost = lost_add_catalogue(&s->erasures),
                      .is_superseded = is_superseded(s, dir),
                      .losses.roots = s->roots};

    for (unsigned i = 0; i < s->partitions && !v.foreign; i++) {
        visit_partition(s, &v, i);
    }
    report(s, &v);
    if (s->witness == NULL && v.continues && v.trouble.text[0] == '\0') {
        s->witness = mem_strdup(dir);
    }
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
    free(s->witness);
}
