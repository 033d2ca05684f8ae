#include "gateway/admin/privacy/kept_census.h"

#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/text.h"
#include "fleet/edge_policy.h"
#include "gateway/admin/privacy/subject_gaps.h"
#include "gateway/s3/recordings/device_erasures.h"
#include "meta/tables/devices/meta_kept_erasures.h"
#include "store/store.h"

#define LINE_NAMES_MAX 10 /* for one line of a terminal */

static const struct {
    const char *member, *line;
} gaps[KEPT_GAPS] = {
    [KEPT_UNCONFIRMED] = {"unconfirmed",
                          "Devices that have not yet confirmed the erasure of "
                          "their kept recordings"},
    [KEPT_REVOKED] = {"revoked",
                      "Revoked devices that may still keep such recordings"},
    [KEPT_LOCKED] = {"locked",
                     "Devices that may keep such recordings until a hold or "
                     "retention ends"},
    [KEPT_UNSORTED] = {"unsorted",
                       "Devices that keep gathered readings which are not "
                       "sorted by this field"},
    [KEPT_UNTOLD] = {"untold",
                     "Devices that may keep such recordings until you repeat "
                     "the erasure at their site"},
    [KEPT_UNFETCHED] = {"unfetched",
                        "Devices whose kept recordings are exported only after "
                        "godwit edge fetch"},
};

void kept_census_free(struct kept_census *c)
{
    for (size_t gap = 0; gap < KEPT_GAPS; gap++) {
        for (size_t i = 0; i < c->gaps[gap].name_count; i++) {
            free(c->gaps[gap].names[i]);
        }
        free(c->gaps[gap].names);
    }
}

/* Takes @name. */
static void add_name(struct kept_devices *d, char *name)
{
    d->names = array_grow(d->names, d->name_count, sizeof *d->names);
    d->names[d->name_count++] = name;
}

/* ---- this site ---- */

struct question {
    struct kept_census *census;
    const struct meta_erase *erase;
    uint64_t id; /* under which the devices are told of it; 0: they are not */
    bool is_export;
};

/* A policy without keep rules does not say what was kept before. */
static bool keeps_unsorted(const char *settings, const char *field)
{
    struct edge_policy p;
    bool found = false;

    if (!subject_read_policy(settings, &p)) {
        return false;
    }
    for (size_t i = 0; i < p.gather_count; i++) {
        bool is_kept = p.keep_count == 0;

        for (size_t j = 0; j < p.keep_count; j++) {
            is_kept |= text_starts(p.gather[i].prefix, p.keep[j].prefix) ||
                       text_starts(p.keep[j].prefix, p.gather[i].prefix);
        }
        found |= is_kept && !text_ieq(p.gather[i].subject, field);
    }
    edge_policy_free(&p);
    return found;
}

/* Returns KEPT_GAPS if nothing is left on the device. */
static enum kept_gap classify(const struct question *q,
                              const struct meta_keeper *k)
{
    const struct keep_mark mark = keep_mark_parse(k->mark);

    if (q->id == 0) {
        return q->is_export ? KEPT_UNFETCHED : KEPT_UNTOLD;
    }
    if (mark.upto < q->id) {
        return k->revoked ? KEPT_REVOKED : KEPT_UNCONFIRMED;
    }
    if (mark.locked_from <= q->id && q->id <= mark.locked_to) {
        return k->revoked ? KEPT_REVOKED : KEPT_LOCKED;
    }
    if (q->erase->selector == META_ERASE_SUBJECT &&
        keeps_unsorted(k->settings, q->erase->field)) {
        return KEPT_UNSORTED;
    }
    return KEPT_GAPS;
}

static void count_keeper(void *arg, const struct meta_keeper *k)
{
    const struct question *q = arg;
    enum kept_gap gap = classify(q, k);

    if (gap != KEPT_GAPS) {
        q->census->gaps[gap].count++;
        add_name(&q->census->gaps[gap], mem_strdup(k->name));
    }
}

int kept_census_count(struct kept_census *c, struct store *store,
                      const struct meta_erase *e, struct err *err)
{
    struct question q = {c, e, e->id, .is_export = e->id == 0};
    enum meta_erase_state state = e->state;

    if (e->interim_of != 0) {
        struct meta_erase request = {.id = 0};
        int rc = meta_erase_get(store->meta, e->interim_of, &request, err);

        if (rc != 0) {
            return rc;
        }
        q.id = request.id;
        state = request.state;
        meta_erase_free(&request);
    }
    /* A mark passes a cancelled erasure, whether that was applied or not. */
    if (state == META_ERASE_CANCELLED) {
        q.id = 0;
    }
    return meta_keepers_each(store->meta, e, count_keeper, &q, err);
}

static int by_name(const void *name, const void *item)
{
    return strcmp(name, *(char *const *)item);
}

static bool has_name(const struct kept_devices *d, const char *name)
{
    return d->name_count > 0 && bsearch(name, d->names, d->name_count,
                                        sizeof *d->names, by_name) != NULL;
}

bool kept_census_awaits(const struct kept_census *c, const char *name)
{
    return has_name(&c->gaps[KEPT_UNCONFIRMED], name) ||
           has_name(&c->gaps[KEPT_REVOKED], name);
}

/* ---- other sites ---- */

const char *kept_census_selection(const struct meta_erase *e,
                                  char out[KEPT_SELECTION_TEXT])
{
    const struct keep_selector s = device_erasures_selector(e, "");

    return text_hex(s.digest, KEEP_DIGEST, out);
}

static bool repeats(const struct meta_erase *own, const struct meta_erase *e,
                    const char *selection)
{
    char text[KEPT_SELECTION_TEXT];

    return own->created_ms >= e->created_ms && own->selector == e->selector &&
           (e->selector != META_ERASE_DEVICE ||
            strcmp(own->value, e->value) == 0) &&
           strcmp(kept_census_selection(own, text), selection) == 0;
}

int kept_census_count_for_site(struct kept_census *c, struct store *store,
                               const struct meta_erase *e,
                               const char *selection, struct err *err)
{
    struct question q = {c, e, .is_export = selection == NULL};
    struct meta_erase *own = NULL;
    size_t count = 0;
    int rc = 0;

    if (selection != NULL) {
        rc = meta_erase_of_bucket(store->meta, e->bucket, e->created_ms, &own,
                                  &count, err);
    }
    if (rc != 0) {
        return rc;
    }
    for (size_t i = 0; i < count && q.id == 0; i++) {
        if (repeats(&own[i], e, selection)) {
            q.erase = &own[i];
            q.id = own[i].id;
        }
    }
    rc = meta_keepers_each(store->meta, e, count_keeper, &q, err);
    meta_erase_free_all(own, count);
    return rc;
}

void kept_census_add(struct kept_census *c, const struct json_node *answer,
                     const char *url)
{
    for (size_t gap = 0; gap < KEPT_GAPS; gap++) {
        const struct json_node *n =
            json_at(json_at(answer, "kept"), gaps[gap].member);

        c->gaps[gap].count += json_u64_or(n, "count", 0);
        JSON_EACH (name, n, "names") {
            add_name(&c->gaps[gap], mem_printf("%s at %s", name->text, url));
        }
    }
}

/* ---- showing ---- */

bool kept_census_is_empty(const struct kept_census *c)
{
    for (size_t gap = 0; gap < KEPT_GAPS; gap++) {
        if (c->gaps[gap].count > 0) {
            return false;
        }
    }
    return true;
}

void kept_census_write(const struct kept_census *c, struct json_writer *w)
{
    if (kept_census_is_empty(c)) {
        return;
    }
    json_write_object(w, "kept");
    for (size_t gap = 0; gap < KEPT_GAPS; gap++) {
        const struct kept_devices *d = &c->gaps[gap];

        if (d->count == 0) {
            continue;
        }
        json_write_object(w, gaps[gap].member);
        json_write_u64(w, "count", d->count);
        json_write_array(w, "names");
        for (size_t i = 0; i < d->name_count && i < META_ERASE_NAMED_MAX; i++) {
            json_write_text(w, NULL, d->names[i]);
        }
        json_write_end(w);
        json_write_end(w);
    }
    json_write_end(w);
}

void kept_census_report(const struct json_node *left, struct buf *lines)
{
    for (size_t gap = 0; gap < KEPT_GAPS; gap++) {
        const struct json_node *n =
            json_at(json_at(left, "kept"), gaps[gap].member);
        unsigned long long count = json_u64_or(n, "count", 0), shown = 0;

        if (count == 0) {
            continue;
        }
        buf_str(lines, gaps[gap].line);
        JSON_EACH (name, n, "names") {
            if (shown < LINE_NAMES_MAX) {
                buf_printf(lines, "%s%s", shown++ == 0 ? ": " : ", ",
                           name->text);
            }
        }
        if (count > shown) {
            buf_printf(lines, " and %llu more", count - shown);
        }
        buf_char(lines, '\n');
    }
}
