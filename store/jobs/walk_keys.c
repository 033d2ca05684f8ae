#include "store/jobs/walk_keys.h"

#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "meta/tables/objects/meta_cursor.h"
#include "store/jobs/job.h"

struct reader {
    struct walk_step *step;
    struct meta_cursor cursor;
    bool has_uploads;
    walk_visit *visit;
    void *arg;
    size_t older; /* entries so far that existed when the walk began */
};

static int go_on(void *job, struct err *err)
{
    return job_goes_on(job) ? 0 : err_set(err, ERR_CLOSED, "stopping");
}

/* Whether a marker is alone only the next entry tells, and reading that may
 * free the marker's page. */
static int visit_marker(struct reader *r, struct walk_item item,
                        struct err *err)
{
    struct meta_list one = {0};
    const struct meta_list_entry *next;
    int rc;

    meta_cursor_move_to(&r->cursor, &one);
    next = meta_cursor_peek(&r->cursor);
    item.entry = &one.entries[0];
    item.is_alone = next == NULL || next->is_latest;
    rc = meta_cursor_error(&r->cursor, err);
    if (rc == 0) {
        rc = r->visit(r->arg, &item, err);
    }
    meta_list_free(&one);
    return rc;
}

static int visit_next(struct reader *r, const struct meta_list_entry *e,
                      struct err *err)
{
    struct walk_place *place = &r->step->place;
    const struct walk_item item = {
        .entry = e,
        .is_newer = r->has_uploads ? e->modified_ms > place->began_ms
                                   : e->order >= place->position};

    if (!item.is_newer) {
        r->older++;
        place->counts.items++;
        place->counts.bytes += e->size_bytes;
    }
    if (e->is_marker && e->is_latest) {
        return visit_marker(r, item, err);
    }
    meta_cursor_next(&r->cursor);
    return r->visit(r->arg, &item, err);
}

static bool is_over(const struct reader *r, uint64_t until_ms)
{
    if (r->step->rests || r->older >= WALK_STEP_ITEMS) {
        return true;
    }
    return r->older > 0 && clock_mono_ms() >= until_ms;
}

static int read_step(struct reader *r, struct err *err)
{
    struct walk_place *place = &r->step->place;
    uint64_t until_ms = clock_mono_ms() + WALK_STEP_MS;
    const struct meta_list_entry *e = NULL;
    char key[META_KEY_MAX + 1] = "";
    int rc = 0;

    r->cursor.query.after = place->key;
    r->cursor.before_page = go_on;
    r->cursor.arg = r->step->job;
    while (rc == 0 && (e = meta_cursor_peek(&r->cursor)) != NULL) {
        if (strcmp(e->name, key) != 0 && is_over(r, until_ms)) {
            meta_cursor_skip_rest(&r->cursor);
            break;
        }
        snprintf(key, sizeof key, "%s", e->name);
        rc = visit_next(r, e, err);
    }
    rc = meta_cursor_close(&r->cursor, rc, err);
    if (rc == 0 && key[0] != '\0') {
        walk_place_move(place, key);
    }
    place->has_ended = rc == 0 && e == NULL;
    return rc;
}

int walk_versions(struct walk_step *step, walk_visit *visit, void *arg,
                  struct err *err)
{
    struct reader r = {
        .step = step,
        .cursor = meta_cursor_versions(step->part, step->bucket->name, ""),
        .visit = visit,
        .arg = arg};

    r.cursor.query.whole = true;
    return read_step(&r, err);
}

int walk_uploads(struct walk_step *step, walk_visit *visit, void *arg,
                 struct err *err)
{
    struct reader r = {
        .step = step,
        .cursor = meta_cursor_uploads(step->part, step->bucket->name, ""),
        .has_uploads = true,
        .visit = visit,
        .arg = arg};

    return read_step(&r, err);
}
