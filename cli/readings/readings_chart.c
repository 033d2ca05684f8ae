#include "cli/readings/readings_chart.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/readings/readings_views.h"

struct line {
    char *device, *key;
    struct readings_thin thin;
};

/* The only point so far of a key that may yet recur. */
struct single {
    uint64_t key_hash;
    struct readings_point point;
    bool is_used;
};

struct readings_chart {
    struct readings_choice choice;
    struct line lines[READINGS_CHART_LINES_MAX];
    size_t count;
    bool has_too_many;
    /* Of the present device: its name, its first line, and its last singles. */
    char *device;
    size_t first;
    struct single singles[READINGS_DEVICE_KEYS_MAX];
    size_t next_single;
};

struct readings_chart *readings_chart_new(const struct readings_choice *choice)
{
    struct readings_chart *c = mem_alloc(sizeof *c);

    CHECK(choice->points_max <= READINGS_CHART_POINTS_MAX);
    c->choice = *choice;
    return c;
}

void readings_chart_free(struct readings_chart *c)
{
    for (size_t i = 0; i < c->count; i++) {
        free(c->lines[i].device);
        free(c->lines[i].key);
        readings_thin_close(&c->lines[i].thin);
    }
    free(c->device);
    free(c);
}

static bool is_chosen(const struct readings_chart *c, const char *key)
{
    return c->choice.key == nullptr || strcmp(c->choice.key, key) == 0;
}

static struct line *find_line(struct readings_chart *c, const char *key)
{
    for (size_t i = c->first; i < c->count; i++) {
        if (strcmp(c->lines[i].key, key) == 0) {
            return &c->lines[i];
        }
    }
    return nullptr;
}

/* Returns nullptr at the bound. */
static struct line *use_line(struct readings_chart *c, const char *key)
{
    struct line *l = find_line(c, key);

    if (l != nullptr) {
        return l;
    }
    if (c->count == READINGS_CHART_LINES_MAX) {
        c->has_too_many = true;
        return nullptr;
    }
    l = &c->lines[c->count++];
    l->device = mem_strdup(c->device);
    l->key = mem_strdup(key);
    readings_thin_init(&l->thin, c->choice.period, c->choice.points_max);
    return l;
}

static void draw(struct readings_chart *c, const char *key,
                 struct readings_point p)
{
    struct line *l = use_line(c, key);

    if (l != nullptr) {
        readings_thin_add(&l->thin, p);
    }
}

static void settle(struct readings_chart *c, struct single *s, const char *key)
{
    if (s->is_used) {
        s->is_used = false;
        draw(c, key, s->point);
    }
}

static void settle_all(struct readings_chart *c)
{
    for (size_t i = 0; i < READINGS_DEVICE_KEYS_MAX; i++) {
        settle(c, &c->singles[i], "");
    }
}

/* A key recurs if it comes with two different points. */
static void add_unsure(struct readings_chart *c, const char *key,
                       struct readings_point p)
{
    uint64_t hash = readings_hash(key, strlen(key));
    struct single *s;

    for (size_t i = 0; i < READINGS_DEVICE_KEYS_MAX; i++) {
        s = &c->singles[i];
        if (!s->is_used || s->key_hash != hash) {
            continue;
        }
        if (s->point.time_ms != p.time_ms || s->point.value != p.value) {
            settle(c, s, key);
            draw(c, key, p);
        }
        return;
    }
    s = &c->singles[c->next_single++ % READINGS_DEVICE_KEYS_MAX];
    settle(c, s, "");
    *s = (struct single){hash, p, true};
}

static void add_point(struct readings_chart *c, const char *key,
                      struct readings_point p)
{
    if (!readings_span_has(c->choice.period, p.time_ms) || !is_chosen(c, key)) {
        return;
    }
    if (c->choice.key != nullptr || *key == '\0' ||
        find_line(c, key) != nullptr) {
        draw(c, key, p);
    } else {
        add_unsure(c, key, p);
    }
}

static void add_recent(struct readings_chart *c, const struct readings_key *k)
{
    for (size_t i = 0; i < k->count; i++) {
        const struct readings_tail *tail = &k->series[i].tail;

        if (strcmp(k->series[i].member, c->choice.member) != 0) {
            continue;
        }
        if (k->recurs && tail->count > 0 && is_chosen(c, k->name)) {
            (void)use_line(c, k->name);
        }
        for (size_t n = 0; n < tail->count; n++) {
            add_point(c, k->name, tail->points[n]);
        }
    }
}

void readings_chart_begin(struct readings_chart *c,
                          const struct readings_device *d)
{
    settle_all(c);
    free(c->device);
    c->device = mem_strdup(d->name);
    c->first = c->count;
    for (size_t i = 0; i < d->key_count; i++) {
        add_recent(c, &d->keys[i]);
    }
}

void readings_chart_add(struct readings_chart *c, const struct reading *r)
{
    struct readings_measure m;

    CHECK(c->device != nullptr);
    if (strcmp(r->device != nullptr ? r->device : "", c->device) != 0) {
        return;
    }
    for (size_t i = 0; i < r->count; i++) {
        if (readings_measure_of(r, i, &m) && m.type != READINGS_TEXT &&
            strcmp(m.member, c->choice.member) == 0) {
            add_point(c, r->key, (struct readings_point){r->time_ms, m.number});
        }
    }
}

static void write_point(const struct line *l, struct readings_point p,
                        struct json_writer *w)
{
    char time[TEXT_TIME_MAX];

    json_write_object(w, nullptr);
    json_write_text(w, "time", text_iso8601(p.time_ms, time));
    json_write_text(w, "device", l->device);
    json_write_text(w, "key", l->key);
    if (isnan(p.value)) {
        json_write_raw(w, "value", "null");
    } else {
        readings_put_number(json_write_value(w, "value"), p.value);
    }
    json_write_end(w);
}

int readings_chart_write(struct readings_chart *c, struct json_writer *w,
                         struct err *err)
{
    struct readings_point *points;

    settle_all(c);
    if (c->has_too_many) {
        return err_set(err, ERR_LIMIT,
                       "the chart would have more than %zu lines: choose one "
                       "key, or fewer devices",
                       READINGS_CHART_LINES_MAX);
    }
    points = mem_calloc(c->choice.points_max, sizeof *points);
    json_write_array(w, "points");
    for (size_t i = 0; i < c->count; i++) {
        size_t count = readings_thin_points(&c->lines[i].thin, points);

        for (size_t n = 0; n < count; n++) {
            write_point(&c->lines[i], points[n], w);
        }
    }
    json_write_end(w);
    free(points);
    return 0;
}
