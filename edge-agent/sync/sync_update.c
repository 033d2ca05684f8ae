#include "edge-agent/sync/sync_update.h"

#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/json_write.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/rng.h"
#include "base/text.h"
#include "edge-agent/sync/enroll.h"
#include "edge-agent/sync/sync_internal.h"
#include "edge-agent/update/update_state.h"

#define PIECE_FIRST 4096 /* arrives in time at 100 bytes a second */
#define FAILURES_MAX 8   /* in a row; then it waits for the next report */
#define BUSY_TURN 4      /* while objects wait, one request in so many */

struct sync_update {
    struct update_options o;
    struct update_state state;
    const char *version;

    bool on_trial, reported;
    uint64_t started_ms, delivered_before;

    bool offered;   /* the cluster has confirmed its offer of state.next */
    bool restarted; /* the download, because its digest was wrong */
    uint64_t have;  /* bytes of the program on the disk */
    size_t piece;   /* the size that suits the link */
    size_t asked;   /* by the request under way */
    unsigned failures;
    uint64_t due_ms, last_exchange;
};

struct sync_update *sync_update_new(struct sync *s,
                                    const struct update_options *o)
{
    struct sync_update *u = mem_alloc(sizeof *u);
    const char *launched = getenv(UPDATE_VARIABLE);
    struct spool_status st;

    u->o = *o;
    u->version = launched != NULL ? launched : GODWIT_VERSION;
    update_state_load(o->data, &u->state);
    u->on_trial = launched != NULL && u->state.phase == UPDATE_TRIAL &&
                  strcmp(launched, u->state.next.version) == 0;
    spool_status(s->spool, &st);
    u->delivered_before = st.counters.delivered_objects;
    u->started_ms = clock_mono_ms();
    u->piece = PIECE_FIRST;
    return u;
}

const char *sync_update_version(const struct sync *s)
{
    return s->update != NULL ? s->update->version : GODWIT_VERSION;
}

void sync_update_put(const struct sync *s, struct json_writer *w)
{
    const struct update_state *state;

    if (s->update == NULL) {
        return;
    }
    state = &s->update->state;
    json_write_text(w, "arch", release_own_arch());
    if (state->phase != UPDATE_NONE) {
        json_write_text(w, "update_version", state->next.version);
    }
    if (state->phase == UPDATE_DOWNLOADING) {
        json_write_u64(w, "update_bytes", s->update->have);
    } else if (state->phase == UPDATE_FAILED) {
        json_write_text(w, "update_error", state->error);
    }
    json_write_text(w, "update", update_phase_name(state->phase));
}

/* ---- changes of the phase ---- */

static void fail(struct sync *s, const char *why)
{
    update_state_fail(s->update->o.data, &s->update->state, why);
    s->update->offered = false;
    s->reports.sent = false; /* so that the operator sees it */
}

/* Returns false if the state could not be saved, which fails the update. */
static bool enter(struct sync *s, enum update_phase phase)
{
    struct sync_update *u = s->update;
    struct err err = {{0}};

    u->state.phase = phase;
    u->state.starts = 0;
    s->reports.sent = false;
    if (update_state_save(u->o.data, &u->state, &err) != 0) {
        fail(s, err.text);
        return false;
    }
    return true;
}

/* ---- the trial ---- */

/* Returns true if objects of every priority may be sent now. */
static bool is_link_free(const struct sync *s)
{
    bool known;

    return s->metered_min == 0 && s->allowance.priority_min == 0 &&
           sync_hours_open(&s->hours, sync_now(s, &known));
}

/* Readings that are still being gathered, and objects that are set aside, do
 * not count. */
static bool has_deliverable(const struct sync *s)
{
    struct spool_index *held = spool_held(s->spool);
    const struct index_entry *e = spool_index_after(held, 0);

    while (e != NULL && (e->withheld || e->resting)) {
        e = spool_index_after(held, e->id);
    }
    return e != NULL;
}

void sync_update_prove(struct sync *s)
{
    struct sync_update *u = s->update;
    struct update_evidence e;
    struct update_state kept;
    struct spool_status st;
    struct err err = {{0}};

    if (u == NULL || !u->on_trial) {
        return;
    }
    spool_status(s->spool, &st);
    e = (struct update_evidence){
        .reported = u->reported,
        .delivered = st.counters.delivered_objects > u->delivered_before,
        /* A large object may take longer than any trial. */
        .waiting = has_deliverable(s) && is_link_free(s) &&
                   (s->large == NULL || s->failures > 0),
        .elapsed_ms = clock_mono_ms() - u->started_ms};
    if (!update_is_proven(&e, u->o.trial_ms)) {
        return;
    }
    u->on_trial = false;
    kept = (struct update_state){.current = u->state.next,
                                 .offer = u->state.offer};
    if (update_state_save(u->o.data, &kept, &err) != 0) {
        log_line(LOG_ERROR, "could not save the update", "err", err.text, NULL);
        return;
    }
    u->state = kept;
    s->reports.sent = false;
    log_line(LOG_INFO, "the update has passed its trial run and will be kept",
             "version", u->version, NULL);
}

/* ---- the download ---- */

/* The same program may have been signed with two versions. */
static void discard(struct sync_update *u)
{
    const struct update_state *state = &u->state;
    char *path = update_program_path(u->o.data, &state->next);

    if (strcmp(u->version, state->current.version) != 0 ||
        memcmp(state->next.sha256, state->current.sha256, PRIM_SHA256) != 0) {
        (void)unlink(path);
    }
    u->have = 0;
    free(path);
}

static void finish(struct sync *s)
{
    struct sync_update *u = s->update;
    struct err err = {{0}};

    if (update_program_check(u->o.data, &u->state.next, &err) != 0) {
        discard(u);
        if (u->restarted) { /* the first time, a power cut may have torn it */
            fail(s, err.text);
        }
        u->restarted = true;
    } else if (enter(s, UPDATE_TRIAL)) {
        log_line(LOG_INFO, "stopping the agent to start an update", "version",
                 u->state.next.version, NULL);
        u->offered = false;
        raise(SIGTERM);
    }
}

static void take_piece(struct sync *s, const struct uplink_answer *a)
{
    struct sync_update *u = s->update;
    struct err err = {{0}};

    sync_succeeded(s);
    if (update_program_write(u->o.data, &u->state.next, u->have, a->body,
                             a->body_len, &err) != 0) {
        discard(u); /* the spool needs the room more */
        fail(s, err.text);
        return;
    }
    u->have += a->body_len;
    u->failures = 0;
    u->due_ms = clock_mono_ms();
    if (s->rate.per_second > 0) { /* the link limits only what is sent */
        u->due_ms += a->body_len * 1000ull / s->rate.per_second;
    }
    if (u->have == u->state.next.size) {
        finish(s);
    }
}

static void on_piece(void *arg, int code, const struct uplink_answer *a,
                     const char *why)
{
    struct flight *f = arg;
    struct sync *s = f->sync;
    struct sync_update *u = s->update;
    bool answered = sync_landed(f, code, a, why);
    struct buf text = {0};

    u->piece = sync_request_size(u->piece, RELEASE_PIECE_MAX, u->asked,
                                 clock_mono_ms() - f->begun_ms, answered);
    if (code == ERR_CLOSED && u->piece >= 2 * SYNC_REQUEST_MIN) {
        u->piece /= 2; /* connections of this link may not last for a piece */
    }
    if (answered && a->status == 200 && a->body_len == u->asked) {
        take_piece(s, a);
    } else if (answered && a->status == 404) {
        enroll_answer_error(a->status, a->body, a->body_len, &text);
        fail(s, (char *)text.data);
    } else {
        if (answered) {
            sync_failed_answer(s, a);
        }
        u->due_ms =
            clock_mono_ms() + rng_pause_ms(u->failures++, SYNC_BACKOFF_MIN_MS,
                                           SYNC_BACKOFF_MAX_MS);
        u->offered = u->failures < FAILURES_MAX;
    }
    buf_free(&text);
    sync_pump(s);
}

/* Returns how many bytes may be fetched now. */
static uint64_t bytes_allowed(const struct sync *s)
{
    return s->update->offered && is_link_free(s) && list_empty(&s->waiters)
               ? data_budget_spare(&s->budget, &s->memory.data)
               : 0;
}

static uint64_t smaller(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

bool sync_update_start(struct flight *f, bool busy)
{
    struct sync *s = f->sync;
    struct sync_update *u = s->update;
    struct uplink_request r = {.method = "GET"};
    char hex[2 * PRIM_SHA256 + 1];

    if (u == NULL || bytes_allowed(s) == 0 || clock_mono_ms() < u->due_ms ||
        (busy && s->exchanges + 1 < u->last_exchange + BUSY_TURN)) {
        return false;
    }
    u->asked = (size_t)smaller(
        smaller(u->piece, s->request_max),
        smaller(u->state.next.size - u->have, bytes_allowed(s)));
    buf_clear(&f->body);
    buf_printf(
        &f->body, "/-/edge/v1/update?arch=%s&sha256=%s&offset=%llu&bytes=%zu",
        u->state.next.arch, text_hex(u->state.next.sha256, PRIM_SHA256, hex),
        (unsigned long long)u->have, u->asked);
    r.path = (char *)f->body.data;
    sync_send(f, FLIGHT_CARE, &r, on_piece);
    u->last_exchange = s->exchanges;
    return true;
}

uint64_t sync_update_due(const struct sync *s)
{
    const struct sync_update *u = s->update;

    if (u != NULL && u->on_trial) {
        uint64_t half = u->started_ms + u->o.trial_ms / 2;
        return clock_mono_ms() < half ? half : UINT64_MAX;
    }
    return u != NULL && bytes_allowed(s) > 0 ? u->due_ms : UINT64_MAX;
}

/* ---- offers ---- */

static void resume(struct sync *s)
{
    struct sync_update *u = s->update;
    char *path = update_program_path(u->o.data, &u->state.next);
    struct stat st;

    u->have = stat(path, &st) == 0 ? (uint64_t)st.st_size : 0;
    u->offered = true;
    u->failures = 0;
    free(path);
    if (u->have >= u->state.next.size) {
        finish(s);
    }
}

static void take_offer(struct sync *s, uint64_t offer, const struct release *r)
{
    struct sync_update *u = s->update;
    const char *kept = u->state.current.version;
    struct err err = {{0}};
    int code = update_judge(&u->o, r, u->version, &err);

    /* The kept update does not run if it is damaged or was given up. */
    if (code == 0 && release_is_newer(kept, r->version)) {
        code = err_set(&err, ERR_DENIED, "the release is older than %s", kept);
    }
    u->state.next = *r;
    u->state.offer = offer;
    u->offered = u->restarted = false;
    if (code != 0) {
        fail(s, err.text);
    } else if (enter(s, UPDATE_DOWNLOADING)) {
        log_line(LOG_INFO, "downloading an update", "version", r->version,
                 NULL);
    }
}

void sync_update_reported(struct sync *s, const struct http_head *head)
{
    struct sync_update *u = s->update;
    const char *text = http_field(head, "x-godwit-update");
    const char *line = text != NULL ? strchr(text, ' ') : NULL;
    struct release r;
    uint64_t offer;

    if (u == NULL) {
        return;
    }
    u->reported = true;
    if (text == NULL || u->state.phase == UPDATE_TRIAL) {
        return;
    }
    if (line == NULL || !text_u64_n(text, (size_t)(line - text), &offer) ||
        release_parse(line + 1, &r, NULL) != 0 ||
        strcmp(r.version, u->version) == 0) {
        u->offered = false;
        if (u->state.phase != UPDATE_NONE) { /* the offer was withdrawn */
            u->state.phase = UPDATE_NONE;
            s->reports.sent = false;
            (void)update_state_save(u->o.data, &u->state, NULL);
        }
        return;
    }
    if (u->state.phase == UPDATE_NONE || offer != u->state.offer) {
        take_offer(s, offer, &r);
    }
    if (u->state.phase == UPDATE_DOWNLOADING) {
        resume(s);
    }
}
