/* Lists of all partitions as one: each has its keys in order, so the page is a
 * merge. Keys are spread evenly; each partition is asked for its share of the
 * page and a little more, and again when that was not enough, so a page costs
 * about what it costs with one partition.
 */
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/mem.h"
#include "meta/read/meta_internal.h"

struct source {
    struct meta *m;
    struct meta_list list;
    size_t at; /* the next entry */
    bool asked;
};

struct merge {
    const struct meta_list_query *q;
    meta_list_on list;
    struct source *sources;
    unsigned count;
    size_t share;
};

static int read_page(struct meta *m, const struct meta_list_query *q,
                     meta_list_on list, struct meta_list *out, struct err *err)
{
    struct meta_db *db;
    int rc = meta_readers_take(meta_readers_of(m), &db, err);

    if (rc == 0) {
        rc = list(db, q, out, err);
        meta_read_end(m, db);
    }
    return rc;
}

/* See that the source's next entry, if any, is at hand: read on behind the last
 * one. */
static int fill(const struct merge *g, struct source *s, struct err *err)
{
    struct meta_list_query q = *g->q;
    struct meta_list before = s->list;
    int rc;

    if (s->at < s->list.count || (s->asked && !s->list.truncated)) {
        return 0;
    }
    q.max = g->share;
    if (s->asked) {
        const struct meta_list_entry *last = &before.entries[before.count - 1];
        q.after = last->name;
        q.after_upload = last->is_prefix ? NULL : last->upload;
        q.after_version = last->is_prefix ? 0 : last->version;
    }
    s->list = (struct meta_list){0};
    rc = read_page(s->m, &q, g->list, &s->list, err);
    s->asked = true;
    s->at = 0;
    meta_list_free(&before);
    return rc;
}

static struct meta_list_entry *head(const struct source *s)
{
    return s->at < s->list.count ? &s->list.entries[s->at] : NULL;
}

/* The source whose entry is next; NULL: none has one. */
static int least(const struct merge *g, struct source **out, struct err *err)
{
    *out = NULL;
    for (unsigned i = 0; i < g->count; i++) {
        struct source *s = &g->sources[i];
        int rc = fill(g, s, err);
        if (rc != 0) {
            return rc;
        }
        if (head(s) != NULL &&
            (*out == NULL || strcmp(head(s)->name, head(*out)->name) < 0)) {
            *out = s;
        }
    }
    return 0;
}

static int merge(const struct merge *g, struct meta_list *out, struct err *err)
{
    struct source *s;
    int rc;

    out->entries = mem_calloc(g->q->max, sizeof *out->entries);
    while ((rc = least(g, &s, err)) == 0 && s != NULL) {
        const struct meta_list_entry *last =
            out->count > 0 ? &out->entries[out->count - 1] : NULL;
        if (last != NULL && last->is_prefix && head(s)->is_prefix &&
            strcmp(last->name, head(s)->name) == 0) {
            s->at++; /* below it there are keys of several partitions */
            continue;
        }
        if (out->count == g->q->max) {
            out->truncated = true;
            break;
        }
        out->entries[out->count] = *head(s);
        out->entries[out->count].name = mem_strdup(head(s)->name);
        out->count++;
        head(s)->tags = NULL;
        head(s)->id = NULL;
        head(s)->attrs = NULL; /* the name stays: what follows is behind it */
        s->at++;
    }
    return rc;
}

int meta_list_all(struct meta *m, const struct meta_list_query *q,
                  meta_list_on list, struct meta_list *out, struct err *err)
{
    struct merge g = {.q = q, .list = list, .count = meta_partitions(m)};
    struct meta_list merged = {0};
    int rc = meta_barrier(m, err);

    if (rc != 0 || g.count == 1) {
        return rc == 0 ? read_page(m, q, list, out, err) : rc;
    }
    g.share = q->max / g.count;
    g.share += g.share / 4 + 2;
    g.sources = mem_calloc(g.count, sizeof *g.sources);
    for (unsigned i = 0; i < g.count; i++) {
        g.sources[i].m = meta_partition(m, i);
    }
    rc = merge(&g, &merged, err);
    for (unsigned i = 0; i < g.count; i++) {
        meta_list_free(&g.sources[i].list);
    }
    free(g.sources);
    if (rc != 0) {
        meta_list_free(&merged);
        return rc;
    }
    *out = merged;
    return 0;
}
