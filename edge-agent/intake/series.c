#include "edge-agent/intake/series.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "crypto/digest.h"

/* A file or an upload that took so long was written while it was recorded. */
#define LIVE_MS 2000
#define LATE_MS 2000 /* is allowed beyond two intervals */

enum likeness {
    SAME_SERIES, /* the same source, in the same folder */
    SAME_SOURCE, /* only counters and times differ, also in the folders */
    SAME_LETTERS,
    SAME_FOLDER,
};

/* Returns true for digits that probably name a source, as in "cam2", "cam_02"
 * and "cam/2/". A mistake costs little, because looser likenesses follow. */
static bool names_source(const char *name, size_t at, size_t digits)
{
    if (at > 0 && !isalpha((unsigned char)name[at - 1])) {
        at--;
    }
    return digits <= 2 && (at == 0 || (isalpha((unsigned char)name[at - 1]) &&
                                       name[at - 1] != 'T'));
}

static void hash_name(const struct series_clue *c,
                      uint32_t out[SERIES_LIKENESSES])
{
    bool had_digits = false; /* since the last slash */

    memset(out, 0, SERIES_LIKENESSES * sizeof *out);
    for (size_t at = 0; at < c->name_len;) {
        const char *p = c->name + at;
        size_t digits = 0, left = c->name_len - at;
        bool is_counter;
        while (digits < left && isdigit((unsigned char)p[digits])) {
            digits++;
        }
        is_counter = !had_digits && (digits == left || p[digits] == '.');
        if (digits == 0) {
            out[SAME_SOURCE] = crc32c(out[SAME_SOURCE], p, 1);
            out[SAME_LETTERS] = crc32c(out[SAME_LETTERS], p, 1);
        } else if (!is_counter && names_source(c->name, at, digits)) {
            out[SAME_SOURCE] = crc32c(out[SAME_SOURCE], p, digits);
        }
        at += digits > 0 ? digits : 1;
        had_digits = (had_digits || digits > 0) && *p != '/';
        if (*p == '/') {
            out[SAME_FOLDER] = crc32c(0, c->name, at);
        }
    }
    out[SAME_SERIES] = out[SAME_SOURCE] + 31 * out[SAME_FOLDER];
}

uint32_t series_source(const char *name, size_t len)
{
    uint32_t hashes[SERIES_LIKENESSES];

    hash_name(&(struct series_clue){.name = name, .name_len = len}, hashes);
    return hashes[SAME_SOURCE];
}

static const struct series *predecessor(const struct series_table *t,
                                        const struct series_clue *c)
{
    const struct series *latest = NULL;
    uint32_t hashes[SERIES_LIKENESSES];

    hash_name(c, hashes);
    for (size_t like = 0; like < SERIES_LIKENESSES && latest == NULL; like++) {
        for (const struct series *s = t->all; s < t->all + t->count; s++) {
            if (s->hashes[like] == hashes[like] && s->end_ms <= c->end_ms &&
                c->end_ms - s->end_ms <= SERIES_GAP_MAX_MS + LATE_MS &&
                (latest == NULL || s->end_ms > latest->end_ms)) {
                latest = s;
            }
        }
    }
    return latest;
}

int64_t series_begin(const struct series_table *t, const struct series_clue *c)
{
    const struct series *before = predecessor(t, c);
    int64_t own_ms = c->end_ms - c->duration_ms;

    if (before == NULL || c->kind == DURATION_DECLARED ||
        c->kind == DURATION_OF_LINES ||
        (c->kind == DURATION_OF_WRITING && c->duration_ms >= LIVE_MS)) {
        return own_ms;
    }
    return before->end_ms < own_ms ? before->end_ms : own_ms;
}

/* Names that never repeat must not push a slow camera out of the table. */
static int64_t worth(const struct series *s)
{
    return s->overdue_ms + (s->repeats ? SERIES_GAP_MAX_MS : 0);
}

static struct series *row_for(struct series_table *t,
                              const struct series_clue *c)
{
    struct series fresh = {.repeats = false}, *row = t->all;

    hash_name(c, fresh.hashes);
    for (struct series *s = t->all; s < t->all + t->count; s++) {
        if (s->hashes[SAME_SERIES] == fresh.hashes[SAME_SERIES]) {
            s->repeats = true;
            return s;
        }
        row = worth(s) < worth(row) ? s : row;
    }
    if (t->count < SERIES_MAX) {
        row = &t->all[t->count++];
    }
    *row = fresh;
    return row;
}

void series_note(struct series_table *t, const struct series_clue *c,
                 int64_t now_ms)
{
    int64_t length_ms = c->end_ms - series_begin(t, c);
    struct series *s = row_for(t, c);
    int64_t delay_ms = now_ms - c->end_ms;

    /* One short clip does not mean that the next one is short too. */
    s->interval_ms = s->interval_ms * 3 / 4;
    if (length_ms > s->interval_ms) {
        s->interval_ms = length_ms;
    }
    s->end_ms = c->end_ms;
    s->recorded_ms = c->end_ms - c->lateness_ms;
    s->overdue_ms = c->end_ms + s->interval_ms + LATE_MS;
    s->overdue_ms +=
        s->interval_ms < SERIES_GAP_MAX_MS ? s->interval_ms : SERIES_GAP_MAX_MS;
    s->overdue_ms += delay_ms < 2 * LATE_MS ? delay_ms : 2 * LATE_MS;
    snprintf(s->name, sizeof s->name, "%.*s", (int)c->name_len, c->name);
}
