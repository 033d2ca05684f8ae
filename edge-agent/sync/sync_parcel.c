#include "edge-agent/sync/sync_parcel.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/clock.h"
#include "base/decimal.h"
#include "base/files/fs.h"
#include "base/json/json_write.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/text.h"
#include "edge-agent/sync/sync_internal.h"
#include "edge-agent/sync/sync_update.h"
#include "edge-agent/update/parcel_folder.h"
#include "edge-agent/update/parcel_state.h"
#include "edge-agent/update/sent_sources.h"

#define SPARE_BYTES (1U << 20) /* for folders, and the agent's small files */
#define STEP_PAUSE_MS 1        /* in which the loop serves others */

struct offer {
    uint64_t id, size; /* 0: none */
    char sha256[PARCEL_DIGEST_TEXT];
};

struct sync_parcel {
    struct sync *sync;
    const struct config_list *keys;
    struct parcel *held;
    void (*on_taken)(void *arg);
    struct device_id_settings enrolled;

    struct offer offer;
    struct sent_sources *sent;
    const char *fetching; /* the digest of the offer or of its sources; NULL */
    uint64_t text_size;   /* of that, which goes into: */
    struct buf text;
    struct parcel_folder folder;
    struct loop_timer step;
    bool stalled;               /* by failed requests, until the next report */
    char error[SYNC_ERROR_MAX]; /* of this offer, or "" */
    bool may_retry;             /* it came before any file was fetched */
};

/* ---- the state ---- */

static bool are_held_sources(const struct sync_parcel *p, const char *text)
{
    char digest[PARCEL_DIGEST_TEXT];

    return strcmp(parcel_digest(text, strlen(text), digest),
                  p->held->sources.sha256) == 0;
}

/* A parcel without sources leaves them as they are. */
static bool has_sources(const struct sync_parcel *p)
{
    return p->held->sources.size == 0 ||
           (p->sent->phase != UPDATE_TRIAL && !p->sent->is_given_up &&
            are_held_sources(p, p->sent->current));
}

static bool is_complete(const struct sync_parcel *p)
{
    return has_sources(p) &&
           (p->held->file_count == 0 ||
            (p->folder.path != NULL && parcel_folder_has(&p->folder, p->held)));
}

static const char *state_name(const struct sync_parcel *p)
{
    bool moving = p->fetching != NULL || p->folder.need == PARCEL_NEEDS_STEP ||
                  (p->folder.need == PARCEL_NEEDS_BYTES && !p->stalled &&
                   sync_download_allowed(p->sync) > 0);

    if (*p->error == '\0' && p->sent->phase == UPDATE_TRIAL) {
        return "trial";
    }
    return *p->error != '\0'      ? "failed"
           : p->held->serial == 0 ? "none"
           : is_complete(p)       ? "current"
           : moving               ? "downloading"
                                  : "paused";
}

void sync_parcel_put(const struct sync *s, struct json_writer *w)
{
    const struct sync_parcel *p = s->parcel;

    if (p == NULL) {
        return;
    }
    json_write_text(w, "parcel", state_name(p));
    if (p->held->serial > 0) {
        json_write_u64(w, "parcel_serial", p->held->serial);
        json_write_text(w, "parcel_sha256", p->held->sha256);
    }
    if (p->held->sources.size > 0) {
        json_write_bool(w, "parcel_sources", true);
    }
    if (p->folder.path != NULL) {
        json_write_u64(w, "parcel_files", parcel_folder_serial(&p->folder));
    }
    if (*p->error != '\0') {
        json_write_u64(w, "parcel_failed", p->offer.id);
        json_write_text(w, "parcel_error", p->error);
    } else if (p->folder.path != NULL && !is_complete(p)) {
        json_write_u64(w, "parcel_missing",
                       parcel_folder_missing(&p->folder, p->held));
    }
}

static void stop(struct sync_parcel *p, bool discard)
{
    p->fetching = NULL;
    buf_free(&p->text);
    parcel_folder_end(&p->folder, discard);
    loop_timer_clear(&p->step);
}

static void set_error(struct sync_parcel *p, const char *why)
{
    snprintf(p->error, sizeof p->error, "%.255s", why);
    name_make_printable(p->error); /* a report must be UTF-8 */
}

static void fail(struct sync_parcel *p, int code, const struct err *why)
{
    if (*p->error == '\0') {
        log_line(LOG_ERROR, "a parcel failed", "err", why->text, NULL);
        p->sync->reports.sent = false; /* so that the operator sees it */
    }
    set_error(p, why->text);
    p->may_retry = false;
    stop(p, code == ERR_FULL && p->folder.path != NULL);
}

static void clear_error(struct sync_parcel *p)
{
    if (*p->error != '\0') {
        *p->error = '\0';
        p->sync->reports.sent = false;
    }
}

/* ---- the files ---- */

/* Returns ERR_FULL unless the missing bytes fit beside a full spool. */
static int check_room(const struct sync_parcel *p, struct err *err)
{
    uint64_t missing = parcel_folder_missing(&p->folder, p->held);
    uint64_t free_bytes, size, reserve = SPARE_BYTES;
    char texts[3][TEXT_SIZE_MAX];
    struct spool_status st;
    struct stat folder, data;
    int code = fs_space(p->folder.path, &free_bytes, &size, err);

    spool_status(p->sync->spool, &st);
    if (st.segments < st.segments_max &&
        (stat(p->folder.path, &folder) != 0 ||
         stat(p->sync->data, &data) != 0 || folder.st_dev == data.st_dev)) {
        reserve += (uint64_t)(st.segments_max - st.segments) * SPOOL_SEGMENT;
    }
    if (code != 0 || missing == 0 || missing + reserve <= free_bytes) {
        return code;
    }
    return err_set(err, ERR_FULL,
                   "the files need %s, but the disk has %s free, and must keep "
                   "%s for the agent and its spool",
                   text_size_human(missing, texts[0]),
                   text_size_human(free_bytes, texts[1]),
                   text_size_human(reserve, texts[2]));
}

/* Goes on after a call of the folder that returned @code. */
static void proceed(struct sync_parcel *p, int code, const struct err *why)
{
    if (code != 0) {
        fail(p, code, why);
    } else if (p->folder.need == PARCEL_NEEDS_STEP) {
        loop_timer_set(p->sync->loop, &p->step, STEP_PAUSE_MS);
    }
}

static void on_step(struct loop_timer *t)
{
    struct sync_parcel *p = LIST_OF(t, struct sync_parcel, step);
    struct err err = {{0}};
    int code = parcel_folder_step(&p->folder, &err);

    if (code == 0 && p->folder.need == PARCEL_NEEDS_NOTHING) {
        log_line(LOG_INFO, "received the files of a parcel", "folder",
                 p->folder.path, NULL);
        p->sync->reports.sent = false;
    }
    proceed(p, code, &err);
    sync_pump(p->sync);
}

static void begin_files(struct sync_parcel *p)
{
    struct err err = {{0}};
    int code;

    if (p->held->file_count == 0) {
        return;
    }
    code = p->folder.path != NULL
               ? parcel_folder_begin(&p->folder, p->held, &err)
               : err_set(&err, ERR_UNSUPPORTED,
                         "the parcel has files, but the agent runs without "
                         "--receive");
    if (code == 0 && p->folder.need != PARCEL_NEEDS_NOTHING) {
        code = check_room(p, &err);
    }
    if (code == 0) {
        clear_error(p);
    }
    proceed(p, code, &err);
    p->may_retry = code != 0;
}

static void take_bytes(struct sync_parcel *p, const struct uplink_answer *a)
{
    struct err err = {{0}};
    int code = check_room(p, &err); /* others write to the disk, too */

    if (code == 0) {
        code = parcel_folder_write(&p->folder, a->body, a->body_len, &err);
    }
    report_plan_news(&p->sync->reports, clock_elapsed_ms());
    proceed(p, code, &err);
}

/* ---- the sources ---- */

/* The files follow when the agent has started anew with the sources. */
static void begin_content(struct sync_parcel *p)
{
    if (has_sources(p)) {
        begin_files(p);
    } else if (p->sent->phase != UPDATE_TRIAL &&
               !sync_update_is_on_trial(p->sync)) {
        p->fetching = p->held->sources.sha256;
        p->text_size = p->held->sources.size;
    }
}

static int try_sources(struct sync_parcel *p, struct err *err)
{
    buf_char(&p->text, '\0');
    const char *text = (const char *)p->text.data;

    if (!are_held_sources(p, text)) {
        return err_set(err, ERR_MISMATCH,
                       "the sources do not match their signed digest");
    }
    if (sync_update_is_on_trial(p->sync)) {
        return 0; /* A report after that trial brings it here again. */
    }
    int code = sent_sources_try(p->sent, text, p->offer.id, err);

    if (code == 0) {
        raise(AGENT_ENROLLED);
    }
    return code;
}

static void take_sources(struct sync_parcel *p)
{
    struct err err = {};
    int code = try_sources(p, &err);

    stop(p, false);
    proceed(p, code, &err);
}

/* Sources that have failed are not tried again for the same offer. */
static void recall_failure(struct sync_parcel *p)
{
    if (p->sent->phase == UPDATE_FAILED && !has_sources(p) &&
        are_held_sources(p, p->sent->next)) {
        p->offer = (struct offer){.id = p->sent->offer, .size = p->held->len};
        memcpy(p->offer.sha256, p->held->sha256, sizeof p->offer.sha256);
        set_error(p, p->sent->error);
    }
}

/* ---- the parcel ---- */

static void take_parcel(struct sync_parcel *p)
{
    struct sync *s = p->sync;
    struct parcel next = {.serial = 0};
    struct err err = {{0}};
    int code = parcel_parse(p->text.data, p->text.len, &next, &err);

    if (code == 0 && strcmp(next.sha256, p->offer.sha256) != 0) {
        code = err_set(&err, ERR_MISMATCH, "the parcel is not the offered one");
    }
    if (code == 0) {
        code = parcel_state_judge(&next, p->held, p->keys, s->id.device,
                                  &p->enrolled, &err);
    }
    if (code == 0) {
        code = parcel_state_save(s->data, s->id.number, &next, &err);
    }
    if (code != 0) {
        parcel_free(&next);
        fail(p, code, &err);
        return;
    }
    stop(p, false);
    parcel_free(p->held);
    *p->held = next;
    p->on_taken(s->arg);
    log_line(LOG_INFO, "accepted a parcel", "serial", DECIMAL(next.serial),
             NULL);
    s->reports.sent = false;
    begin_content(p);
}

/* ---- requests ---- */

static void on_piece(void *arg, int code, const struct uplink_answer *a,
                     const char *why)
{
    struct flight *f = arg;
    struct sync_parcel *p = f->sync->parcel;
    struct err err = {{0}};

    code = sync_download_landed(f, code, a, why, &err);
    p->stalled = code == ERR_UNAVAILABLE;
    if (code == ERR_NOT_FOUND) {
        fail(p, code, &err);
    } else if (code == 0 && p->fetching == NULL) {
        take_bytes(p, a);
    } else if (code == 0) {
        buf_append(&p->text, a->body, a->body_len);
        if (p->text.len == p->text_size) {
            (p->fetching == p->offer.sha256 ? take_parcel : take_sources)(p);
        }
    }
    if (p->stalled) {
        report_plan_news(&f->sync->reports, clock_elapsed_ms());
    }
    sync_pump(f->sync);
}

static bool wants_piece(const struct sync_parcel *p)
{
    return p != NULL && !p->stalled &&
           (p->fetching != NULL || p->folder.need == PARCEL_NEEDS_BYTES);
}

bool sync_parcel_start(struct flight *f, bool busy)
{
    const struct sync_parcel *p = f->sync->parcel;
    struct sync_piece piece = {.path = "/-/edge/v1/parcel?",
                               .max = PARCEL_PIECE_MAX,
                               .done = on_piece};

    if (!wants_piece(p)) {
        return false;
    }
    piece.urgent =
        p->fetching != NULL; /* keys must not wait for a cheap link */
    piece.sha256 = piece.urgent ? p->fetching : p->folder.file->sha256;
    piece.offset = piece.urgent ? p->text.len : p->folder.have;
    piece.size = piece.urgent ? p->text_size : p->folder.file->size;
    return sync_download_start(f, busy, &piece);
}

uint64_t sync_parcel_due(const struct sync *s)
{
    return wants_piece(s->parcel)
               ? sync_download_due(s, s->parcel->fetching != NULL)
               : UINT64_MAX;
}

/* ---- offers ---- */

/* Anything but "OFFER SIZE SHA256" is no offer. */
static struct offer read_offer(const char *text)
{
    const char *size = strchr(text, ' '), *sha256 = strrchr(text, ' ');
    struct offer o = {.id = 0};

    if (size == sha256 || !text_u64_n(text, (size_t)(size - text), &o.id) ||
        !text_u64_n(size + 1, (size_t)(sha256 - size - 1), &o.size) ||
        o.size == 0 || o.size > PARCEL_TEXT_MAX ||
        !parcel_is_digest(sha256 + 1)) {
        return (struct offer){.id = 0};
    }
    memcpy(o.sha256, sha256 + 1, sizeof o.sha256);
    return o;
}

void sync_parcel_reported(struct sync *s, const struct http_head *head)
{
    struct sync_parcel *p = s->parcel;
    const char *text = http_field(head, "x-godwit-parcel");
    struct offer o;
    bool changed, held;

    if (p == NULL) {
        return;
    }
    p->stalled = false;
    if (text == NULL) {
        return;
    }
    o = read_offer(text);
    changed = o.id != p->offer.id || strcmp(o.sha256, p->offer.sha256) != 0;
    held = o.size > 0 && strcmp(o.sha256, p->held->sha256) == 0;
    if (changed) {
        if (p->folder.need != PARCEL_NEEDS_NOTHING) {
            s->reports.sent = false; /* the download has stopped */
        }
        stop(p, false);
        clear_error(p);
        p->offer = o;
        p->fetching = o.size > 0 && !held ? p->offer.sha256 : NULL;
        p->text_size = o.size;
    }
    if (held && p->fetching == NULL && p->folder.need == PARCEL_NEEDS_NOTHING &&
        (changed || (*p->error != '\0' ? p->may_retry : !is_complete(p)))) {
        begin_content(p);
    }
}

/* ---- life ---- */

struct sync_parcel *sync_parcel_new(struct sync *s,
                                    const struct sync_options *o)
{
    struct sync_parcel *p = mem_alloc(sizeof *p);

    p->sync = s;
    p->keys = &o->config->update_key;
    p->held = o->parcel;
    p->on_taken = o->parcel_taken;
    p->folder.path = o->config->receive;
    (void)device_id_settings_read(&s->id.settings, &p->enrolled, NULL);
    loop_timer_init(&p->step, on_step);
    p->sent = o->config->sent;
    recall_failure(p);
    return p;
}

void sync_parcel_free(struct sync_parcel *p)
{
    if (p != NULL) {
        stop(p, false);
        device_id_settings_free(&p->enrolled);
        free(p);
    }
}
