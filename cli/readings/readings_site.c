#include "cli/readings/readings_site.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/names.h"
#include "cli/frame/moment.h"
#include "cli/readings/readings_views.h"
#include "gateway/http/request.h"
#include "gateway/readonly/readonly_site.h"

constexpr size_t DEVICES_MAX = 20; /* that a request names */
constexpr uint64_t LISTED_DEFAULT = 100;
constexpr uint64_t POINTS_DEFAULT = 1000;
constexpr uint64_t TIME_END_MS = 253'402'300'800'000; /* the year 10000 */

/* ---- parameters ---- */

static int validate_params(const struct request *r, const char *const *known,
                           struct err *err)
{
    for (size_t i = 0; i < r->param_count; i++) {
        const struct request_param *p = &r->params[i];

        if (!text_utf8(p->name, strlen(p->name)) ||
            !text_utf8(p->value, strlen(p->value))) {
            return err_set(err, ERR_BAD_INPUT, "a parameter is not UTF-8");
        }
        if (!names_have(known, p->name)) {
            return err_set(err, ERR_BAD_INPUT, "%s: there is no such parameter",
                           p->name);
        }
        for (size_t k = 0; k < i && strcmp(p->name, "device") != 0; k++) {
            if (strcmp(r->params[k].name, p->name) == 0) {
                return err_set(err, ERR_BAD_INPUT, "%s: it is given twice",
                               p->name);
            }
        }
    }
    return 0;
}

struct devices {
    const char *names[DEVICES_MAX];
    size_t count;
};

static int take_devices(const struct request *r, struct devices *out,
                        struct err *err)
{
    for (size_t i = 0; i < r->param_count; i++) {
        const struct request_param *p = &r->params[i];

        if (strcmp(p->name, "device") != 0 ||
            names_include((char *const *)out->names, out->count, p->value)) {
            continue;
        }
        if (out->count == DEVICES_MAX) {
            return err_set(err, ERR_BAD_INPUT,
                           "device: at most %zu are allowed", DEVICES_MAX);
        }
        out->names[out->count++] = p->value;
    }
    return 0;
}

/* These three leave *@out alone if the parameter is missing. */
static int take_count(const struct request *r, const char *name, uint64_t min,
                      uint64_t max, size_t *out, struct err *err)
{
    const char *text = request_param(r, name);
    uint64_t count;

    if (text == nullptr) {
        return 0;
    }
    if (!text_u64(text, &count) || count < min || count > max) {
        return err_set(err, ERR_BAD_INPUT,
                       "%s: expected a number from %" PRIu64 " to %" PRIu64,
                       name, min, max);
    }
    *out = (size_t)count;
    return 0;
}

static int take_flag(const struct request *r, const char *name, bool *out,
                     struct err *err)
{
    const char *text = request_param(r, name);

    if (text == nullptr) {
        return 0;
    }
    if (!names_have(STRINGS("true", "false"), text)) {
        return err_set(err, ERR_BAD_INPUT, "%s: expected true or false", name);
    }
    *out = strcmp(text, "true") == 0;
    return 0;
}

/* Grafana gives its period in milliseconds since 1970. */
static int take_time(const struct request *r, const char *name, uint64_t *out,
                     struct err *err)
{
    const char *text = request_param(r, name);

    if (text != nullptr && !text_u64(text, out) &&
        moment_parse_bound(text, r->time_ms, out, err) != 0) {
        return err_wrap(err, ERR_BAD_INPUT, "%s", name);
    }
    if (*out >= TIME_END_MS) {
        return err_set(err, ERR_BAD_INPUT, "%s: it is after the year 9999",
                       name);
    }
    return 0;
}

/* ---- /latest and /metrics ---- */

static void write_state(const struct readings_site *s, uint64_t now_ms,
                        struct json_writer *w)
{
    json_write_text(w, "source", s->source);
    json_write_u64(w, "now_ms", now_ms);
    json_write_textf(w, "era", "%016" PRIx64, s->era);
    json_write_bool(w, "loaded", s->is_loaded);
    if (s->trouble != nullptr) {
        json_write_text(w, "trouble", s->trouble);
    }
    if (s->board.bound != nullptr) {
        json_write_text(w, "bound", s->board.bound);
    }
}

static int answer_latest(struct readings_site *s, struct request *r,
                         struct err *err)
{
    struct devices devices = {};
    struct readings_view view = {.search = request_param_text(r, "search"),
                                 .devices = devices.names,
                                 .limit = LISTED_DEFAULT,
                                 .now_ms = r->time_ms};
    struct json_writer w;

    if (validate_params(r,
                        STRINGS("device", "search", "stale", "offset", "limit"),
                        err) != 0 ||
        take_devices(r, &devices, err) != 0 ||
        take_flag(r, "stale", &view.only_stale, err) != 0 ||
        take_count(r, "offset", 0, READINGS_DEVICES_MAX, &view.offset, err) !=
            0 ||
        take_count(r, "limit", 0, READINGS_DEVICES_MAX, &view.limit, err) !=
            0) {
        return ERR_BAD_INPUT;
    }
    view.device_count = devices.count;
    w = json_write_start(&r->reply_body);
    pthread_mutex_lock(&s->lock);
    write_state(s, view.now_ms, &w);
    readings_write_latest(&s->board, &view, &w);
    pthread_mutex_unlock(&s->lock);
    reply_json_finish(r, 200, &w);
    return 0;
}

static int answer_metrics(struct readings_site *s, struct request *r,
                          struct err *err)
{
    struct buf *out;

    if (validate_params(r, (const char *const[]){nullptr}, err) != 0) {
        return ERR_BAD_INPUT;
    }
    out = reply_typed(r, 200, "text/plain; version=0.0.4; charset=utf-8");
    pthread_mutex_lock(&s->lock);
    readings_write_metrics(&s->board, s->is_loaded && s->trouble == nullptr,
                           out);
    pthread_mutex_unlock(&s->lock);
    return 0;
}

/* ---- /query ---- */

struct query {
    struct readings_choice choice;
    struct devices devices;
    bool reads_archive;
    bool is_unknown[DEVICES_MAX];
    uint64_t erasures;
    struct readings_past past;
};

static int take_query(const struct request *r, struct query *q, struct err *err)
{
    struct readings_choice *c = &q->choice;

    c->member = request_param(r, "member");
    c->key = request_param(r, "key");
    c->period =
        (struct readings_span){r->time_ms - READINGS_HOUR_MS, r->time_ms + 1};
    c->points_max = POINTS_DEFAULT;
    q->reads_archive = true;
    if (validate_params(r,
                        STRINGS("device", "member", "key", "since", "until",
                                "points", "archive"),
                        err) != 0 ||
        take_devices(r, &q->devices, err) != 0 ||
        take_time(r, "since", &c->period.since_ms, err) != 0 ||
        take_time(r, "until", &c->period.until_ms, err) != 0 ||
        take_count(r, "points", 2, READINGS_CHART_POINTS_MAX, &c->points_max,
                   err) != 0 ||
        take_flag(r, "archive", &q->reads_archive, err) != 0) {
        return ERR_BAD_INPUT;
    }
    if (c->member == nullptr || q->devices.count == 0) {
        return err_set(err, ERR_BAD_INPUT, "device and member are required");
    }
    if (c->period.since_ms >= c->period.until_ms) {
        return err_set(err, ERR_BAD_INPUT, "since: it must be before until");
    }
    return 0;
}

/* Until the board is loaded, it does not know all folders. The caller has the
 * lock. */
static int validate_board(const struct readings_site *s, const struct query *q,
                          struct err *err)
{
    if (!s->is_loaded || s->erasures != q->erasures) {
        return err_set(err, ERR_BUSY,
                       "the latest values are being loaded: try again soon");
    }
    return 0;
}

static int read_device(struct readings_site *s, struct query *q, size_t index,
                       struct err *err)
{
    const struct readings_device *d;
    char **folders = nullptr;
    size_t count = 0;
    int rc = 0;

    pthread_mutex_lock(&s->lock);
    d = readings_board_find(&s->board, q->devices.names[index]);
    q->is_unknown[index] = d == nullptr;
    if (d != nullptr) {
        CHECK(d->folder_count > 0);
        readings_chart_begin(q->past.chart, d);
        folders = mem_calloc(d->folder_count, sizeof *folders);
        for (; q->reads_archive && count < d->folder_count; count++) {
            folders[count] = mem_strdup(d->folders[count]);
        }
    }
    pthread_mutex_unlock(&s->lock);
    for (size_t i = 0; i < count && rc == 0; i++) {
        rc = readings_history_read(s->history, folders[i], &q->past, err);
    }
    names_free(folders, count);
    return rc;
}

/* An erasure may have come meanwhile, so it looks at both ends. */
static int read_devices(struct readings_site *s, struct query *q,
                        struct err *err)
{
    int rc;

    pthread_mutex_lock(&s->lock);
    q->erasures = s->erasures;
    rc = validate_board(s, q, err);
    pthread_mutex_unlock(&s->lock);
    for (size_t i = 0; i < q->devices.count && rc == 0; i++) {
        rc = read_device(s, q, i, err);
    }
    if (rc != 0) {
        return rc;
    }
    pthread_mutex_lock(&s->lock);
    rc = validate_board(s, q, err);
    pthread_mutex_unlock(&s->lock);
    return rc;
}

static void write_notices(const struct query *q, struct json_writer *w)
{
    json_write_array(w, "notices");
    for (size_t i = 0; i < q->devices.count; i++) {
        if (q->is_unknown[i]) {
            json_write_textf(w, nullptr, "No readings of %s are known.",
                             q->devices.names[i]);
        }
    }
    if (q->past.skipped > 0) {
        json_write_textf(w, nullptr,
                         "Unreadable objects are left out: %" PRIu64 ".",
                         q->past.skipped);
    }
    if (q->past.undone[0] != '\0') {
        json_write_textf(
            w, nullptr, "Readings from %s may be missing because of a restore.",
            q->past.undone);
    }
    json_write_end(w);
}

static int answer_query(struct readings_site *s, struct request *r,
                        struct err *err)
{
    struct query q = {};
    struct json_writer w;
    int rc = take_query(r, &q, err);

    if (rc != 0) {
        return rc;
    }
    q.past.period = q.choice.period;
    q.past.chart = readings_chart_new(&q.choice);
    rc = read_devices(s, &q, err);
    if (rc == 0) {
        w = json_write_start(&r->reply_body);
        write_notices(&q, &w);
        rc = readings_chart_write(q.past.chart, &w, err);
    }
    if (rc == 0) {
        reply_json_finish(r, 200, &w);
    }
    readings_chart_free(q.past.chart);
    return rc;
}

bool readings_site_answer(void *site, struct request *r)
{
    struct err err = {};
    int rc;

    if (strcmp(r->path, "/latest") == 0) {
        rc = answer_latest(site, r, &err);
    } else if (strcmp(r->path, "/query") == 0) {
        rc = answer_query(site, r, &err);
    } else if (strcmp(r->path, "/metrics") == 0) {
        rc = answer_metrics(site, r, &err);
    } else {
        return false;
    }
    if (rc != 0) {
        readonly_site_refuse(
            r, rc == ERR_BAD_INPUT || rc == ERR_LIMIT ? 400 : 503, err.text);
    }
    return true;
}
