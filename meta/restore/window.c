#include "meta/restore/window.h"

#include <stdlib.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/number.h"
#include "base/text.h"
#include "meta/db/db_files.h"
#include "meta/db/meta_db.h"
#include "meta/db/query.h"
#include "meta/meta_groups.h"
#include "meta/restore/cutoff.h"
#include "meta/restore/source.h"
#include "meta/restore/survivor.h"

/* No source that works is further behind its server than this. */
#define SOURCE_DELAY_MS 10000

/* ---- the date of a base ---- */

uint64_t window_date_of(uint64_t made_ms, uint64_t latest_ms)
{
    return latest_ms > made_ms + REPLAY_SLACK_MS ? latest_ms + REPLAY_UNTOLD_MS
                                                 : made_ms;
}

bool window_is_void(uint64_t date_ms, uint64_t now_ms)
{
    return date_ms > now_ms + WINDOW_MAX_MS;
}

enum base_fit window_fit_of(uint64_t made_ms, uint64_t latest_ms,
                            uint64_t until_ms, uint64_t now_ms)
{
    if (window_date_of(made_ms, latest_ms) <= until_ms ||
        window_is_void(latest_ms, now_ms)) {
        return BASE_FITS;
    }
    return latest_ms > now_ms + REPLAY_SLACK_MS ? BASE_SEEMS_EARLIER
                                                : BASE_SEEMS_LATER;
}

/* Only a writer can open a database of an earlier format. */
static int read_state(const char *path, struct meta_state *out, struct err *err)
{
    struct meta_db db;
    int rc = meta_db_open(&db, path, META_DB_WRITER, err);

    if (rc != 0) {
        return rc;
    }
    rc = meta_state_get(&db, out, err);
    if (rc != 0) {
        meta_db_close(&db);
        return rc;
    }
    return meta_db_finish(&db, err);
}

int window_take_base(const struct meta_source *source, unsigned partition,
                     uint64_t until_ms, const char *path, uint64_t *made_ms,
                     bool *doubts, struct err *err)
{
    for (;;) {
        struct meta_state state = {0};
        enum base_fit fit;
        int rc =
            source->base(source->arg, partition, until_ms, path, made_ms, err);
        if (rc != 0 || until_ms == UINT64_MAX ||
            (rc = read_state(path, &state, err)) != 0) {
            return rc;
        }
        fit =
            window_fit_of(*made_ms, state.latest_ms, until_ms, clock_real_ms());
        *doubts |= fit != BASE_FITS;
        if (fit != BASE_SEEMS_LATER ||
            !source->pass_over(source->arg, partition, until_ms)) {
            return 0;
        }
        db_files_remove(path);
    }
}

/* ---- gaps ---- */

/* A member that was down at the moment has either not returned, or may have got
 * a whole copy in place of the entries that it missed. */
static bool has_lagged(const struct window_facts *f)
{
    if (f->end == REPLAY_UNSURE || !f->any_passed) {
        return true;
    }
    return f->end == REPLAY_EXHAUSTED && f->source_goes_on;
}

enum window_verdict window_judge(const struct window_facts *f)
{
    if (f->end == REPLAY_REPEATED) {
        return WINDOW_CLOCK_DIFFERS;
    }
    if (f->is_member) {
        return has_lagged(f) ? WINDOW_MEMBER_LAGGED : WINDOW_COVERS;
    }
    if (f->end != REPLAY_EXHAUSTED || (f->has_one_log && f->any_passed) ||
        f->is_continued || f->next_is_later) {
        return WINDOW_COVERS;
    }
    if (f->source_shows_loss || (f->present_shows_loss && f->was_overdue)) {
        return WINDOW_HAS_GAP;
    }
    return WINDOW_COVERS;
}

/* What a later catalogue says of a partition. One that cannot be read says
 * nothing, and the survey reports it. */
struct testimony {
    bool shows_loss;
    uint64_t clock_ms;
};

static struct testimony ask(const struct window_query *q, const char *top,
                            unsigned partition)
{
    char *dir = meta_partition_dir(top, partition);
    struct testimony t = {.shows_loss = false};
    struct survivor later;

    if (survivor_open(&later, dir, partition, NULL, NULL) == 0) {
        sql_has(&later.db, NULL, &t.shows_loss,
                SQL("SELECT 1 FROM timeline t, state s WHERE t.begun <= ?1"
                    " AND iif(t.id = s.timeline, s.changed, t.changed) > ?2",
                    U64(q->until_ms), U64(q->reach[partition].index)));
        t.clock_ms = later.apply.state.clock_ms;
        survivor_close(&later);
    }
    free(dir);
    return t;
}

struct search {
    uint64_t until_ms, last;
    bool found_later;
};

/* It ends with the first entry that is later, is a change, or follows a gap. */
static int see_entry(void *search, const struct raft_log_entry *e,
                     struct err *err)
{
    struct search *s = search;
    struct entry_dates d;

    (void)err;
    if (e->index <= s->last) {
        return 0;
    }
    if (e->index != ++s->last) {
        return ERR_CLOSED;
    }
    d = cutoff_dates_of(e);
    s->found_later = larger_u64(d.proposed_ms, d.requested_ms) > s->until_ms;
    return s->found_later || d.has_change ? ERR_CLOSED : 0;
}

static bool is_next_later(const struct window_query *q, unsigned partition)
{
    char *dir = meta_partition_dir(q->present, partition);
    struct search s = {.until_ms = q->until_ms,
                       .last = q->reach[partition].index};

    replay_scan_log(dir, see_entry, &s, NULL);
    free(dir);
    return s.found_later;
}

static struct window_facts gather(const struct window_query *q,
                                  unsigned partition, bool any_passed)
{
    const uint64_t applied = q->reach[partition].index;
    struct window_facts f = {
        .end = q->ends[partition],
        .any_passed = any_passed,
        .has_one_log = q->source->has_one_log,
        .is_member = q->source->may_lag && q->is_clustered,
        .source_goes_on = q->newest_reach[partition].index > applied,
        .is_continued = q->next_changes[partition] <= applied};

    if (f.end == REPLAY_EXHAUSTED) {
        const struct testimony present = ask(q, q->present, partition);
        f.source_shows_loss = ask(q, q->newest, partition).shows_loss;
        f.next_is_later = is_next_later(q, partition);
        f.present_shows_loss = present.shows_loss;
        f.was_overdue = present.clock_ms > q->until_ms + SOURCE_DELAY_MS;
    }
    return f;
}

/* A member whose clock is behind the others' dates all its entries too early.
 */
static bool has_passed_moment(const struct window_query *q)
{
    return q->latest_ms > q->until_ms + REPLAY_SLACK_MS &&
           !window_is_void(q->latest_ms, clock_real_ms());
}

enum window_verdict window_find(const struct window_query *q)
{
    enum window_verdict worst = WINDOW_COVERS;
    bool any_passed = false;

    CHECK(q->until_ms != 0);
    if (q->doubts || has_passed_moment(q)) {
        return WINDOW_CLOCK_DIFFERS;
    }
    for (unsigned i = 0; i < q->source->partitions; i++) {
        any_passed |= q->ends[i] != REPLAY_EXHAUSTED;
    }
    for (unsigned i = 0; i < q->source->partitions; i++) {
        const struct window_facts f = gather(q, i, any_passed);
        enum window_verdict verdict = window_judge(&f);
        worst = verdict > worst ? verdict : worst;
    }
    return worst;
}

void window_admit(const struct meta_source *source, uint64_t *until_ms,
                  struct buf *report)
{
    const uint64_t begins_ms = source->begins_ms(source->arg);
    char asked[TEXT_TIME_MAX], oldest[TEXT_TIME_MAX];

    if (*until_ms >= begins_ms) {
        return;
    }
    buf_printf(report,
               "No state of %s is left. This is the oldest one, of %s, so the "
               "changes between these two times are NOT undone.\n",
               text_iso8601(*until_ms, asked), text_iso8601(begins_ms, oldest));
    *until_ms = begins_ms;
}
