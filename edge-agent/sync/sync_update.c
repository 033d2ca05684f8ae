#include "edge-agent/sync/sync_update.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/json/json_write.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "edge-agent/intake/intake_keep.h"
#include "edge-agent/spool/spool_doubt.h"
#include "edge-agent/sync/sync_internal.h"
#include "edge-agent/update/sent_sources.h"
#include "edge-agent/update/update_state.h"
#include "fleet/keep_orders.h"

struct sync_update {
    struct update_options o;
    struct update_state state;
    const char *version;

    const struct sent_sources *sources;
    bool on_trial, reported; /* of this update, or of new sources */
    uint64_t started_ms, delivered_before;

    bool offered;   /* the cluster has confirmed its offer of state.next */
    bool restarted; /* the download, because its digest was wrong */
    uint64_t have;  /* bytes of the program on the disk */
};

struct sync_update *sync_update_new(struct sync *s,
                                    const struct agent_config *c)
{
    struct sync_update *u = mem_alloc(sizeof *u);
    const char *launched = getenv(UPDATE_VARIABLE);
    struct spool_status st;

    u->o = (struct update_options){c->data, &c->update_key, c->update_trial};
    u->version = launched != NULL ? launched : GODWIT_VERSION;
    update_state_load(c->data, &u->state);
    u->sources = c->sent;
    u->on_trial = c->are_sources_on_trial ||
                  (launched != NULL && u->state.phase == UPDATE_TRIAL &&
                   strcmp(launched, u->state.next.version) == 0);
    spool_status(s->spool, &st);
    u->delivered_before = st.counters.delivered_objects;
    u->started_ms = clock_mono_ms();
    return u;
}

const char *sync_update_version(const struct sync *s)
{
    return s->update != NULL ? s->update->version : GODWIT_VERSION;
}

bool sync_update_is_on_trial(const struct sync *s)
{
    return s->update != NULL && s->update->state.phase == UPDATE_TRIAL;
}

bool sync_update_may_keep(const struct sync *s)
{
    return !sync_update_is_on_trial(s) || ring_in_use(intake_ring(s->intake));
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

/* Readings that are still being gathered, and objects that are set aside, do
 * not count. Nor do references, which may wait for the next day's limit. */
static bool has_deliverable(const struct sync *s)
{
    struct spool_index *held = spool_held(s->spool);
    const struct index_entry *e = spool_index_after(held, 0);

    while (e != NULL && (e->withheld || e->resting ||
                         e->class_id == SPOOL_REFERENCE_CLASS)) {
        e = spool_index_after(held, e->id);
    }
    return e != NULL;
}

static void keep_sources(const struct sync_update *u)
{
    struct err err;

    if (sent_sources_pass(u->sources, &err) != 0) {
        log_line(LOG_ERROR, "could not save the sources", "err", err.text,
                 nullptr);
        return;
    }
    raise(AGENT_ENROLLED);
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
        .waiting = has_deliverable(s) && sync_download_link_free(s) &&
                   (s->large == NULL || s->failures > 0),
        .elapsed_ms = clock_mono_ms() - u->started_ms};
    if (!update_is_proven(&e, u->o.trial_ms)) {
        return;
    }
    u->on_trial = false;
    if (u->sources->phase == UPDATE_TRIAL) {
        keep_sources(u);
        return;
    }
    kept = (struct update_state){.current = u->state.next,
                                 .offer = u->state.offer};
    if (update_state_save(u->o.data, &kept, &err) != 0) {
        log_line(LOG_ERROR, "could not save the update", "err", err.text, NULL);
        return;
    }
    u->state = kept;
    s->settings_due |= keep_is_wanted((const char *)s->id.settings.data);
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

    /* If the update fails, an agent may take over that reads no notes. And one
     * trial must not be blamed for the faults of another. */
    if (spool_needs_notes(s->spool) || u->sources->phase == UPDATE_TRIAL) {
        u->offered = false; /* The next report brings it here again. */
    } else if (update_program_check(u->o.data, &u->state.next, &err) != 0) {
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

    if (update_program_write(u->o.data, &u->state.next, u->have, a->body,
                             a->body_len, &err) != 0) {
        discard(u); /* the spool needs the room more */
        fail(s, err.text);
        return;
    }
    u->have += a->body_len;
    if (u->have == u->state.next.size) {
        finish(s);
    }
}

static void on_piece(void *arg, int code, const struct uplink_answer *a,
                     const char *why)
{
    struct flight *f = arg;
    struct sync *s = f->sync;
    struct err err = {{0}};

    code = sync_download_landed(f, code, a, why, &err);
    if (code == 0) {
        take_piece(s, a);
    } else if (code == ERR_NOT_FOUND) {
        fail(s, err.text);
    } else if (code == ERR_UNAVAILABLE) {
        s->update->offered = false;
    }
    sync_pump(s);
}

bool sync_update_start(struct flight *f, bool busy)
{
    const struct sync_update *u = f->sync->update;
    char path[64], hex[2 * PRIM_SHA256 + 1];
    struct sync_piece piece = {.path = path,
                               .sha256 = hex,
                               .max = RELEASE_PIECE_MAX,
                               .done = on_piece};

    if (u == NULL || !u->offered) {
        return false;
    }
    snprintf(path, sizeof path, "/-/edge/v1/update?arch=%s&",
             u->state.next.arch);
    text_hex(u->state.next.sha256, PRIM_SHA256, hex);
    piece.offset = u->have;
    piece.size = u->state.next.size;
    return sync_download_start(f, busy, &piece);
}

uint64_t sync_update_due(const struct sync *s)
{
    const struct sync_update *u = s->update;

    if (u != NULL && u->on_trial) {
        uint64_t half = u->started_ms + u->o.trial_ms / 2;
        return clock_mono_ms() < half ? half : UINT64_MAX;
    }
    return u != NULL && u->offered ? sync_download_due(s, false) : UINT64_MAX;
}

/* ---- offers ---- */

static void resume(struct sync *s)
{
    struct sync_update *u = s->update;
    char *path = update_program_path(u->o.data, &u->state.next);
    struct stat st;

    u->have = stat(path, &st) == 0 ? (uint64_t)st.st_size : 0;
    u->offered = true;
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
    /* Another store may have given its offer the same number. */
    if (u->state.phase == UPDATE_NONE || offer != u->state.offer ||
        strcmp(r.version, u->state.next.version) != 0) {
        take_offer(s, offer, &r);
    }
    if (u->state.phase == UPDATE_DOWNLOADING) {
        resume(s);
    }
}
