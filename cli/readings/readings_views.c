#include "cli/readings/readings_views.h"

#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/names.h"

/* Of each device in a list. A search finds the others. */
constexpr size_t VALUES_LISTED_MAX = 24;
constexpr size_t WORDS_MAX = 8; /* The last has the rest of the search. */

void readings_put_number(struct buf *out, double number)
{
    char text[sizeof "-1.2345678901234567e-308"];

    CHECK(isfinite(number));
    snprintf(text, sizeof text, "%.15g", number);
    if (strtod(text, nullptr) != number) {
        snprintf(text, sizeof text, "%.17g", number);
    }
    buf_str(out, text);
}

/* ---- JSON ---- */

struct search {
    const struct readings_view *view;
    const char *words[WORDS_MAX];
    size_t count;
};

static void split(char *text, struct search *s)
{
    while (s->count < WORDS_MAX && text != nullptr) {
        text += strspn(text, " ");
        if (*text == '\0') {
            return;
        }
        s->words[s->count] =
            s->count + 1 < WORDS_MAX ? strsep(&text, " ") : text;
        s->count++;
    }
}

static bool matches(const struct search *search,
                    const struct readings_device *d,
                    const struct readings_key *k,
                    const struct readings_series *s)
{
    for (size_t i = 0; i < search->count; i++) {
        const char *word = search->words[i];

        if (strcasestr(d->name, word) == nullptr &&
            strcasestr(k->name, word) == nullptr &&
            strcasestr(s->member, word) == nullptr &&
            (s->text == nullptr || strcasestr(s->text, word) == nullptr)) {
            return false;
        }
    }
    return true;
}

struct summary {
    size_t matching; /* values */
    uint64_t time_ms;
    bool is_stale; /* All its values are. */
};

static struct summary summarize(const struct search *search,
                                const struct readings_device *d)
{
    struct summary sum = {.is_stale = true};

    for (size_t k = 0; k < d->key_count; k++) {
        for (size_t i = 0; i < d->keys[k].count; i++) {
            const struct readings_series *s = &d->keys[k].series[i];

            sum.matching += matches(search, d, &d->keys[k], s);
            sum.is_stale &= readings_series_is_stale(s, search->view->now_ms);
            if (readings_series_time_ms(s) > sum.time_ms) {
                sum.time_ms = readings_series_time_ms(s);
            }
        }
    }
    return sum;
}

static void write_value(const struct readings_key *k,
                        const struct readings_series *s, uint64_t now_ms,
                        struct json_writer *w)
{
    json_write_object(w, nullptr);
    json_write_text(w, "key", k->name);
    json_write_text(w, "member", s->member);
    if (s->type == READINGS_NUMBER) {
        readings_put_number(json_write_value(w, "value"), s->number);
    } else if (s->type == READINGS_BOOLEAN) {
        json_write_bool(w, "value", s->number != 0);
    } else {
        json_write_text(w, "value", s->text);
    }
    json_write_u64(w, "time_ms", readings_series_time_ms(s));
    json_write_bool(w, "stale", readings_series_is_stale(s, now_ms));
    json_write_end(w);
}

static void write_device(const struct search *search,
                         const struct readings_device *d, struct summary sum,
                         struct json_writer *w)
{
    size_t max = search->view->device_count > 0 ? SIZE_MAX : VALUES_LISTED_MAX;
    size_t count = 0;

    json_write_object(w, nullptr);
    json_write_text(w, "device", d->name);
    json_write_u64(w, "time_ms", sum.time_ms);
    json_write_bool(w, "stale", sum.is_stale);
    json_write_array(w, "values");
    for (size_t k = 0; k < d->key_count; k++) {
        const struct readings_key *key = &d->keys[k];

        for (size_t i = 0; i < key->count && count < max; i++) {
            if (matches(search, d, key, &key->series[i])) {
                write_value(key, &key->series[i], search->view->now_ms, w);
                count++;
            }
        }
    }
    json_write_end(w);
    json_write_u64(w, "more", sum.matching - count);
    json_write_end(w);
}

static bool is_asked_for(const struct readings_view *v, const char *name)
{
    return v->device_count == 0 ||
           names_include((char *const *)v->devices, v->device_count, name);
}

void readings_write_latest(const struct readings_board *b,
                           const struct readings_view *v, struct json_writer *w)
{
    struct search search = {.view = v};
    char *words = mem_strdup(v->search);
    size_t matching = 0, total = 0, stale = 0;

    split(words, &search);
    json_write_array(w, "devices");
    for (size_t i = 0; i < b->device_count; i++) {
        const struct readings_device *d = b->devices[i];
        struct summary sum;

        if (d->series_count == 0 || !is_asked_for(v, d->name)) {
            continue;
        }
        sum = summarize(&search, d);
        total++;
        stale += sum.is_stale;
        if (sum.matching == 0 || (v->only_stale && !sum.is_stale)) {
            continue;
        }
        if (matching >= v->offset && matching - v->offset < v->limit) {
            write_device(&search, d, sum, w);
        }
        matching++;
    }
    json_write_end(w);
    json_write_u64(w, "matching", matching);
    json_write_u64(w, "total", total);
    json_write_u64(w, "stale", stale);
    free(words);
}

/* ---- Prometheus ---- */

static void put_label(struct buf *out, const char *before, const char *value)
{
    buf_printf(out, "%s=\"", before);
    for (const char *p = value; *p != '\0'; p++) {
        if (strchr("\\\"\n", *p) != nullptr) {
            buf_char(out, '\\');
        }
        buf_char(out, *p == '\n' ? 'n' : *p);
    }
    buf_char(out, '"');
}

static void put_head(struct buf *out, const char *name, const char *type,
                     const char *help)
{
    buf_printf(out, "# HELP %s %s\n# TYPE %s %s\n", name, help, name, type);
}

/* Texts have only their times, so that a device of texts can be silent too. */
static void put_samples(const struct readings_device *d, const char *name,
                        bool are_times, struct buf *out)
{
    for (size_t k = 0; k < d->key_count; k++) {
        for (size_t i = 0; i < d->keys[k].count; i++) {
            const struct readings_series *s = &d->keys[k].series[i];

            if (s->type == READINGS_TEXT && !are_times) {
                continue;
            }
            buf_str(out, name);
            put_label(out, "{device", d->name);
            put_label(out, ",key", d->keys[k].name);
            put_label(out, ",member", s->member);
            buf_str(out, "} ");
            readings_put_number(
                out, are_times ? (double)readings_series_time_ms(s) / 1000
                               : s->number);
            buf_char(out, '\n');
        }
    }
}

static void put_family(const struct readings_board *b, const char *name,
                       bool are_times, const char *help, struct buf *out)
{
    put_head(out, name, "gauge", help);
    for (size_t i = 0; i < b->device_count; i++) {
        put_samples(b->devices[i], name, are_times, out);
    }
}

static void put_gauge(struct buf *out, const char *name, uint64_t value,
                      const char *help)
{
    put_head(out, name, "gauge", help);
    buf_printf(out, "%s %" PRIu64 "\n", name, value);
}

void readings_write_metrics(const struct readings_board *b, bool is_following,
                            struct buf *out)
{
    put_gauge(out, "godwit_readings_following", is_following,
              "1 if the latest values are loaded, and the store answers.");
    put_gauge(out, "godwit_readings_series", b->series_count,
              "Series in memory.");
    put_head(out, "godwit_readings_left_out_total", "counter",
             "Values that were left out at a bound.");
    buf_printf(out, "godwit_readings_left_out_total %" PRIu64 "\n",
               b->left_out);
    put_family(b, "godwit_reading", false,
               "The latest number of a member. A boolean is 0 or 1.", out);
    put_family(b, "godwit_reading_timestamp_seconds", true,
               "The time of a member's latest value.", out);
}
