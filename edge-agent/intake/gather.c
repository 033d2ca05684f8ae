#include "edge-agent/intake/gather.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/decimal.h"
#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/rng.h"
#include "base/text.h"
#include "base/wire.h"
#include "crypto/base64.h"
#include "edge-agent/intake/gather_group.h"
#include "edge-agent/intake/intake_internal.h"
#include "edge-agent/intake/intake_live.h"
#include "edge-agent/intake/redact.h"
#include "edge-agent/spool/spool_lane.h"
#include "fleet/edge_policy.h"
#include "fleet/live.h"
#include "fleet/readings_name.h"

/* Bytes of lines for each entry of the index. */
#define INDEX_STEP (16U * 1024)
/* A withheld piece holds back the floor, and the cluster accepts no id that is
 * 2^20 above that. */
#define ID_DISTANCE_MAX ((uint64_t)1 << 18)
#define MARK_BITS 48
#define OWN_META 3                      /* fields that pieces have too */
#define LABEL_MAX (INTAKE_META_MAX + 2) /* with the subject and sorted-by */
/* An object is sparse if its wait ends with so few readings. The status names a
 * rule after so many of them in a row. */
#define SPARSE_READINGS 2
#define SPARSE_OBJECTS 10
#define KEPT_LANE 1 /* the ring tells groups apart by their tags */
/* Groups close early when their pieces fill such a part of a rule's space. */
#define KEPT_PIECES_PARTS 8

/* ---- lines ---- */

static bool is_json(const struct buf *text)
{
    struct json_tree *tree = redact_parse(text);
    bool parsed = tree != NULL;

    json_tree_free(tree);
    return parsed;
}

static void put_string(struct buf *out, const void *p, size_t len)
{
    struct buf copy = {0};

    buf_append(&copy, p, len);
    json_write_quoted(out, (const char *)copy.data);
    buf_wipe(&copy);
}

static void put_content(struct buf *out, const struct gather_reading *r)
{
    const struct buf *text = r->text;

    if (text == NULL) {
        buf_printf(out, ",\"" EDGE_LEFT_OUT "\":%llu",
                   (unsigned long long)r->size);
    } else if (is_json(text)) {
        buf_str(out, ",\"value\":");
        for (size_t i = redact_mark_len(text->data, text->len); i < text->len;
             i++) {
            /* These can only stand between tokens, or after the last. */
            if (text->data[i] != '\n' && text->data[i] != '\r' &&
                text->data[i] != '\0') {
                buf_char(out, (char)text->data[i]);
            }
        }
    } else if (text->len == 0 || (text_utf8(text->data, text->len) &&
                                  memchr(text->data, 0, text->len) == NULL)) {
        buf_str(out, ",\"text\":");
        put_string(out, text->data, text->len);
    } else {
        buf_str(out, ",\"base64\":\"");
        buf_reserve(out, BASE64_MAX(text->len));
        out->len += strlen(
            base64_write(text->data, text->len, (char *)out->data + out->len));
        buf_char(out, '"');
    }
}

/* Appends the member "meta" if there is metadata. Returns false, and appends
 * nothing, if it is too much or has a name twice. */
static bool put_metadata(struct buf *out, const struct intake_meta *m)
{
    struct buf json = {0};
    struct json_writer w;
    bool fits;

    if (m->count == 0) {
        return true;
    }
    w = json_write_start(&json);
    for (size_t i = 0; i < 2 * m->count; i += 2) {
        json_write_text(&w, m->pairs[i], m->pairs[i + 1]);
    }
    json_write_finish(&w);
    fits = m->count <= GATHER_META_MAX && json.len <= GATHER_META_BYTES_MAX &&
           is_json(&json);
    if (fits) {
        buf_printf(out, ",\"meta\":%s", (char *)json.data);
    }
    buf_wipe(&json);
    return fits;
}

bool gather_needs_object(struct gather_reading *r)
{
    bool is_large = r->text == NULL || r->text->len > GATHER_SMALL;
    struct buf meta = {0};
    bool fits = put_metadata(&meta, &r->meta);

    buf_wipe(&meta);
    if (r->text != NULL && r->size > GATHER_OTHER_MAX && !is_json(r->text)) {
        r->text = NULL;
    }
    return is_large || !fits || r->meta.header_count > 0;
}

/* ---- labels ---- */

static void label_add(struct buf *label, const char *name, const char *value)
{
    buf_append(label, name, strlen(name) + 1);
    buf_append(label, value, strlen(value) + 1);
}

/* Returns false if the label has nothing of the reading's own. A bucket's
 * policy may refuse objects without "purpose", so that stays even if the
 * metadata as a whole @fits no line. */
static bool label_make(const struct gather_reading *r, bool fits,
                       struct buf *out)
{
    const char *subject = r->rule->subject;
    bool own;

    if (r->subject.value != NULL) {
        label_add(out, subject, r->subject.value);
    }
    for (size_t i = 0; i < 2 * r->meta.count; i += 2) {
        const char *name = r->meta.pairs[i];
        if (*subject == '\0' && fits
                ? !edge_gather_owns(name)
                : strcmp(name, "purpose") == 0 && !text_ieq(name, subject)) {
            label_add(out, name, r->meta.pairs[i + 1]);
        }
    }
    own = out->len > 0;
    if (*subject != '\0' && r->subject.hidden == NULL) {
        label_add(out, EDGE_SORTED_BY, subject);
    }
    return own;
}

static bool label_equals(const struct buf *a, const struct buf *b)
{
    return a->len == b->len &&
           (a->len == 0 || memcmp(a->data, b->data, a->len) == 0);
}

/* ---- writing ---- */

/* Appends the group's marks from @from on, as intake_marks reads them. */
static void put_marks(const struct gather *g, const struct group *group,
                      uint64_t from, struct buf *out)
{
    uint64_t number = (uint64_t)(group - g->groups);
    size_t run = 0;
    uint32_t next = UINT32_MAX;

    if (g->mark_count - from > INTAKE_MARKS_MAX) {
        from = g->mark_count - INTAKE_MARKS_MAX;
    }
    for (; from < g->mark_count; from++) {
        uint64_t mark = g->marks[from % INTAKE_MARKS_MAX];
        uint16_t id = (uint16_t)(mark >> 32);
        if (mark >> MARK_BITS != number) {
            continue;
        }
        if (id != next || out->data[run] == UINT8_MAX) {
            run = out->len;
            put_u8(out, 0);
            put_u16(out, id);
        }
        put_u32(out, (uint32_t)mark);
        out->data[run]++;
        next = id + 1u;
    }
}

/* An object of a group's lines, with the texts that describe it. */
struct described {
    struct intake_what what; /* The caller frees its key. */
    const char *meta[2 * (OWN_META + 1 + LABEL_MAX)];
    char count[DECIMAL_MAX], line[DECIMAL_MAX];
    char first[TEXT_TIME_MAX], last[TEXT_TIME_MAX];
};

/* Describes the lines from @from up to @end. */
static void describe(const struct gather *g, const struct group *group,
                     const struct start *from, const struct start *end,
                     bool is_whole, struct described *d)
{
    bool has_index = from->at == 0 && end->at == group->text.len;
    const char *own[2 * (OWN_META + 1)] = {
        EDGE_READINGS,   decimal_write(end->count - from->count, d->count),
        EDGE_FIRST,      text_iso8601(from->time_ms, d->first),
        EDGE_LAST,       text_iso8601(group->last_ms, d->last),
        EDGE_FIRST_LINE, decimal_write(from->count, d->line)};
    size_t texts = sizeof own / sizeof own[0];
    char *key =
        readings_name_make(group->folder, from->time_ms, group->last_ms,
                           intake_next_number(g->in), group->tag - is_whole);

    CHECK(from->at < end->at && end->at <= group->text.len);
    memcpy(d->meta, own, sizeof own);
    if (has_index) {
        d->meta[texts - 2] = EDGE_INDEX;
        d->meta[texts - 1] = (const char *)group->index.data;
    }
    if (group->is_log) { /* Readers know a log by its lack of the others. */
        texts = 0;
        d->meta[texts++] = EDGE_FIRST;
        d->meta[texts++] = text_iso8601(from->earliest_ms, d->first);
        d->meta[texts++] = EDGE_LAST;
        d->meta[texts++] = text_iso8601(from->latest_ms, d->last);
    }
    for (size_t at = 0; at < group->label.len; texts++) {
        CHECK(texts < sizeof d->meta / sizeof d->meta[0]);
        d->meta[texts] = (const char *)group->label.data + at;
        at += strlen(d->meta[texts]) + 1;
    }
    d->what = (struct intake_what){.key = key,
                                   .key_len = strlen(key),
                                   .class_id = group->class_id,
                                   .content_type = LIVE_CONTENT_TYPE,
                                   .meta = d->meta,
                                   .meta_count = texts / 2,
                                   .size = end->at - from->at};
}

/* Adds the readings from @from on to the spool's round, as one object. */
static int store(struct gather *g, struct group *group,
                 const struct start *from, uint8_t lane, struct err *err)
{
    const struct start end = {.at = group->text.len, .count = group->count};
    const struct intake_route route = {group->keep_rule, lane, group->tag};
    struct buf marks = {0};
    struct described d;
    int code;

    describe(g, group, from, &end, (lane & SPOOL_WHOLE) != 0, &d);
    if (group->keep_rule >= 0) {
        d.what.time_ms = group->last_ms;
        d.what.duration = (struct intake_duration){
            .kind = DURATION_OF_LINES, .ms = group->last_ms - from->time_ms};
    }
    put_marks(g, group, from->marks, &marks);
    code = intake_put_gathered(g->in, &d.what, group->text.data + from->at,
                               route, &marks, err);
    buf_free(&marks);
    free((char *)d.what.key);
    return code;
}

/* Writes the readings that are not written yet: as a piece if the group has a
 * lane, else as an ordinary object. */
static int write_rest(struct gather *g, struct group *group, struct err *err)
{
    struct err why = {}; /* The waiters need it, even if the caller does not. */
    int code;

    if (group->unwritten.count == group->count) {
        return 0;
    }
    code = group->keep_rule < 0 ? spool_lanes_begin(g->in->spool, &why) : 0;
    if (code == 0) {
        code = store(g, group, &group->unwritten, group->lane, &why);
    }
    intake_join(g->in, &group->waiters, code, why.text);
    g->unwritten -= (size_t)(group->count - group->unwritten.count);
    group->unwritten =
        (struct start){.at = group->text.len, .count = group->count};
    group->pieces += code == 0;
    return code == 0 ? 0 : err_set(err, code, "%s", why.text);
}

static void clear(struct group *group)
{
    intake_arrival_end(&group->arrival);
    free(group->folder);
    buf_free(&group->label);
    buf_wipe(&group->text);
    buf_free(&group->index);
    *group = (struct group){0};
    list_init(&group->waiters);
}

/* Without @replace, the pieces are delivered as they are. A single piece needs
 * no whole, but keeps its lane until it is delivered. So it gets one when lanes
 * are scarce, or a device that is offline would stop gathering. */
static void end_group(struct gather *g, struct group *group, bool replace)
{
    struct spool *s = g->in->spool;
    uint64_t id = spool_coming_id(s);

    if (group->lane != 0 && group->keep_rule >= 0) {
        if (replace) {
            (void)store(g, group, &group->first, KEPT_LANE | SPOOL_WHOLE, NULL);
        }
        ring_release_pieces(intake_ring(g->in), group->tag);
    } else if (group->lane != 0) {
        bool scarce = group->lane >= SPOOL_LANES - GATHER_GROUPS_MAX;
        replace = replace && (group->pieces > 1 || scarce) &&
                  spool_lane_intact(s, group->lane) &&
                  store(g, group, &group->first,
                        (uint8_t)(group->lane | SPOOL_WHOLE), NULL) == 0;
        spool_lane_close(s, group->lane, replace ? id : 0);
        g->in->news = true;
    }
    clear(group);
}

void gather_group_close(struct gather *g, struct group *group)
{
    end_group(g, group, write_rest(g, group, &(struct err){}) == 0);
}

void gather_group_abandon(struct gather *g, struct group *group)
{
    CHECK(group->unwritten.count == group->count);
    end_group(g, group, false);
}

int gather_group_write(struct gather *g, struct group *group, struct err *err)
{
    if (group->lane == 0 && group < &g->groups[GATHER_GROUPS_MAX]) {
        group->lane =
            group->keep_rule < 0 ? spool_lane_open(g->in->spool) : KEPT_LANE;
        group->first_id = spool_coming_id(g->in->spool);
    }
    int code = write_rest(g, group, err);

    if (code != 0 || group->lane == 0) {
        gather_group_abandon(g, group);
    }
    return code;
}

static bool has_many_pieces(struct gather *g, int keep_rule)
{
    struct ring_usage usage;

    return keep_rule >= 0 &&
           ring_usage(intake_ring(g->in), (unsigned)keep_rule, &usage) &&
           usage.piece_bytes > usage.capacity / KEPT_PIECES_PARTS;
}

/* Pieces share their files, so all groups of the rule must close to free them.
 */
static void close_kept(struct gather *g, int keep_rule)
{
    for (size_t i = 0; i < SLOTS; i++) {
        if (g->groups[i].lane != 0 && g->groups[i].keep_rule == keep_rule) {
            gather_group_close(g, &g->groups[i]);
        }
    }
}

void gather_write(struct gather *g)
{
    g->since_write = 0;
    for (size_t i = 0; i < SLOTS && g->unwritten > 0; i++) {
        struct group *group = &g->groups[i];
        if (group->unwritten.count == group->count) {
            continue;
        }
        (void)gather_group_write(g, group, &(struct err){}); /* waiters hear */
        if (group->lane != 0 && has_many_pieces(g, group->keep_rule)) {
            close_kept(g, group->keep_rule);
        }
    }
}

size_t gather_due(const struct gather *g)
{
    for (size_t i = 0; i < SLOTS && g->unwritten > 0; i++) {
        const struct group *group = &g->groups[i];
        if (group->unwritten.count < group->count &&
            group->write_ms <= clock_mono_ms()) {
            return g->unwritten;
        }
    }
    return 0;
}

/* Call when a group's wait has ended, or it has enough readings. */
static void count_sparse(struct gather *g, const struct group *group)
{
    uint64_t *sparse = &g->sparse[group->rule - g->in->rules.gather];
    bool in_vain = group->count <= SPARSE_READINGS &&
                   group->count < group->rule->count &&
                   group->rule->wait_ms < EDGE_GATHER_WAIT_AMPLE_MS;

    *sparse = in_vain ? *sparse + 1 : 0;
}

void gather_rules_changed(struct gather *g)
{
    memset(g->sparse, 0, sizeof g->sparse);
}

uint64_t gather_close(struct gather *g, bool all)
{
    uint64_t now = clock_mono_ms(), next = UINT64_MAX;

    if (all) {
        g->flushed_ms = clock_elapsed_ms();
    }
    for (size_t i = 0; i < SLOTS; i++) {
        struct group *group = &g->groups[i];
        if (group->rule == NULL) {
            continue;
        }
        if (!all && group->close_ms <= now) {
            count_sparse(g, group);
        }
        if (all || group->close_ms <= now ||
            (group->lane != 0 &&
             spool_coming_id(g->in->spool) - group->first_id >
                 ID_DISTANCE_MAX)) {
            gather_group_close(g, group);
            continue;
        }
        next = group->close_ms - now < next ? group->close_ms - now : next;
        if (group->unwritten.count < group->count && group->write_ms > now &&
            group->write_ms - now < next) {
            next = group->write_ms - now;
        }
    }
    return next;
}

/* ---- taking ---- */

const struct edge_gather *gather_rule(const struct intake_rules *rules,
                                      const char *key, size_t key_len,
                                      size_t name_len)
{
    size_t skip = rules->gather_count > 0 ? strlen(rules->gather_below) : 0;

    if (rules->gather_count == 0 || name_len <= skip ||
        memcmp(key, rules->gather_below, skip) != 0) {
        return NULL;
    }
    for (size_t i = 0; i < rules->gather_count; i++) {
        const char *prefix = rules->gather[i].prefix;
        size_t len = strlen(prefix);
        if (key_len - skip >= len && memcmp(key + skip, prefix, len) == 0) {
            return &rules->gather[i];
        }
    }
    return NULL;
}

/* The object of kept readings must itself lie under their keep rule. */
static const char *prefix_of(struct gather *g, const struct gather_reading *r)
{
    struct ring_usage usage;

    if (r->keep_rule >= 0 &&
        ring_usage(intake_ring(g->in), (unsigned)r->keep_rule, &usage) &&
        text_starts(usage.rule.prefix, r->rule->prefix)) {
        return usage.rule.prefix;
    }
    return r->rule->prefix;
}

bool gather_group_open(struct gather *g, struct group *group,
                       const struct gather_reading *r, char *folder)
{
    char *longest = readings_name_make(folder, 0, 0, UINT64_MAX, 0);
    bool fits = intake_judge_key(g->in, longest, strlen(longest), NULL) == 0;

    free(longest);
    if (!fits) {
        free(folder);
        return false;
    }
    group->rule = r->rule;
    group->keep_rule = r->keep_rule;
    group->class_id = r->class_id;
    group->folder = folder;
    group->tag = rng_u64() | 1;
    group->close_ms = clock_mono_ms() + r->rule->wait_ms;
    intake_arrival_begin(g->in, &group->arrival, folder, strlen(folder), true);
    return true;
}

static void bound_memory(struct gather *g)
{
    struct group *largest = g->groups;
    size_t bytes = 0;

    for (size_t i = 0; i < SLOTS; i++) {
        struct group *group = &g->groups[i];
        bytes += group->text.len;
        largest = group->text.len > largest->text.len ? group : largest;
    }
    if (bytes > GATHER_BYTES_MAX) {
        gather_group_close(g, largest);
    }
}

void gather_bound(struct gather *g, int keep_rule)
{
    bound_memory(g);
    if (has_many_pieces(g, keep_rule)) {
        close_kept(g, keep_rule);
    }
}

/* Returns a group with room for a line of @len bytes, or NULL. Readings without
 * metadata always get a slot that waits, however many labels there are. */
static struct group *find_group(struct gather *g,
                                const struct gather_reading *r, bool fits,
                                size_t len, uint64_t time_ms)
{
    struct group *found = NULL, *earliest = g->groups;
    struct buf label = {0};
    bool labelled = label_make(r, fits, &label);

    bound_memory(g);
    for (size_t i = 0; i < SLOTS && found == NULL; i++) {
        struct group *group = &g->groups[i];
        if (group->rule == r->rule && group->keep_rule == r->keep_rule &&
            group->class_id == r->class_id && !group->is_log &&
            label_equals(&group->label, &label)) {
            found = group;
        } else if (i < GATHER_GROUPS_MAX &&
                   group->close_ms < earliest->close_ms) {
            earliest = group; /* an unused one has the earliest deadline */
        }
    }
    /* An object's name must cover its lines' times, even if the clock jumps. */
    if (found == NULL || found->text.len + len > r->rule->size ||
        time_ms < found->last_ms ||
        time_ms - found->first.time_ms >= READINGS_SPAN_MAX_MS) {
        if (found == NULL) {
            found = labelled && earliest->rule != NULL
                        ? &g->groups[GATHER_GROUPS_MAX]
                        : earliest;
        }
        gather_group_close(g, found);
        if (gather_group_open(g, found, r,
                              mem_printf("%s%s", g->in->rules.gather_below,
                                         prefix_of(g, r)))) {
            found->label = label;
            return found;
        }
        found = NULL;
    }
    buf_free(&label);
    return found;
}

static void add_line(struct gather *g, struct group *group,
                     const struct buf *line, uint64_t time_ms)
{
    struct start here = {.at = group->text.len,
                         .count = group->count,
                         .marks = g->mark_count,
                         .time_ms = time_ms};
    char time[TEXT_TIME_MAX];

    if (group->count == 0) {
        group->first = here;
    }
    if (group->count == group->unwritten.count) {
        group->unwritten = here;
        group->write_ms = clock_mono_ms() + group->rule->commit_delay_ms;
    }
    if (here.at == 0 || here.at - group->indexed >= INDEX_STEP) {
        buf_printf(&group->index, "%s%s=%zu", here.at > 0 ? "," : "",
                   text_iso8601(time_ms, time), here.at);
        group->indexed = here.at;
    }
    buf_append(&group->text, line->data, line->len);
    group->count++;
    group->last_ms = time_ms;
    g->unwritten++;
    g->taken++;
}

bool gather_take(struct gather *g, const struct gather_reading *r,
                 intake_done done, void *arg)
{
    size_t skip = strlen(g->in->rules.gather_below);
    uint64_t now = clock_real_ms();
    char time[TEXT_TIME_MAX];
    struct buf line = {0};
    struct group *group;
    bool fits;

    buf_printf(&line, "{\"time\":\"%s\",\"key\":", text_iso8601(now, time));
    put_string(&line, r->key + skip, r->name_len - skip);
    put_content(&line, r);
    fits = put_metadata(&line, &r->meta);
    buf_str(&line, "}\n");
    group = find_group(g, r, fits, line.len, now);
    if (group != NULL) {
        add_line(g, group, &line, now);
        intake_wait_in(&group->waiters, done, arg);
        if (r->keeps_key) {
            group->write_ms = 0; /* a delay would save no write */
        }
        if (r->mark != 0) {
            g->marks[g->mark_count++ % INTAKE_MARKS_MAX] =
                r->mark | (uint64_t)(group - g->groups) << MARK_BITS;
        }
        if (group->count >= r->rule->count) {
            count_sparse(g, group);
            gather_group_close(g, group);
        }
    }
    if (++g->since_write >= INTAKE_MARKS_MAX) { /* before the ring loses one */
        gather_write(g);
    }
    buf_wipe(&line);
    return group != NULL;
}

/* ---- for followers ---- */

void gather_committed(struct gather *g)
{
    for (size_t i = 0; i < GATHER_GROUPS_MAX; i++) {
        struct group *group = &g->groups[i];

        /* The senders of a lost piece repeat its lines under other numbers. */
        if (group->lane != 0 && group->keep_rule < 0 && !group->is_log &&
            spool_lane_intact(g->in->spool, group->lane)) {
            group->uncommitted = group->unwritten;
        }
    }
}

bool intake_live_is_possible(const struct intake *in)
{
    return in->rules.gather_count > 0;
}

void intake_live_rewind(struct intake *in)
{
    for (size_t i = 0; i < GATHER_GROUPS_MAX; i++) {
        in->gather->groups[i].untaken = (struct start){};
    }
}

static struct start next_line(const struct group *group, struct start line)
{
    const uint8_t *text = group->text.data;
    const uint8_t *end =
        memchr(text + line.at, '\n', group->text.len - line.at);

    CHECK(end != nullptr);
    return (struct start){.at = (size_t)(end - text) + 1,
                          .count = line.count + 1};
}

/* Moves group->untaken past the lines of the next piece, and returns where that
 * begins. The piece may be empty. */
static struct start cut_piece(struct group *group)
{
    size_t end = group->uncommitted.at;
    struct start from = group->untaken;

    while (from.at < end &&
           (end - from.at > INTAKE_LIVE_LAG_MAX ||
            next_line(group, from).at - from.at > INTAKE_LIVE_PIECE_MAX)) {
        from = next_line(group, from);
    }
    group->untaken = from;
    while (group->untaken.at < end &&
           next_line(group, group->untaken).at - from.at <=
               INTAKE_LIVE_PIECE_MAX) {
        group->untaken = next_line(group, group->untaken);
    }
    from.time_ms = group->first.time_ms;
    return from;
}

/* Returns false if @fn has no room for another piece. */
static bool give_piece(struct gather *g, struct group *group,
                       intake_live_fn *fn, void *arg)
{
    const struct start from = cut_piece(group);
    struct buf sealed = {};
    struct described d;
    bool has_room = true;

    CHECK(group->keep_rule < 0);
    if (group->untaken.at > group->ever_taken) {
        group->ever_taken = group->untaken.at;
        g->new_pieces++;
    }
    if (from.at == group->untaken.at) {
        return true;
    }
    describe(g, group, &from, &group->untaken, false, &d);
    d.what.time_ms = group->last_ms;
    if (intake_seal_text(g->in, group->text.data + from.at, (size_t)d.what.size,
                         &sealed, nullptr) == 0) {
        has_room = fn(arg, &d.what, &sealed);
    }
    buf_free(&sealed);
    free((char *)d.what.key);
    return has_room;
}

/* Returns true if a later line that followers may get has the key of @line. */
static bool is_outdated(const struct group *group, struct start line)
{
    static const char member[] = "\",\"key\":\"";
    const char *text = (const char *)group->text.data;
    size_t next = next_line(group, line).at, len = strlen(member);
    const char *key = memmem(text + line.at, next - line.at, member, len);

    CHECK(key != nullptr);
    while (key[len] != '"') {
        len += key[len] == '\\' ? 2 : 1;
    }
    return memmem(text + next, group->uncommitted.at - next, key, len + 1) !=
           nullptr;
}

/* Makes the group's next piece begin early enough for the newest line of each
 * key, as far as one piece can. */
static void recap(struct group *group)
{
    size_t end = group->uncommitted.at;

    while (group->recap.at < end &&
           (end - group->recap.at > INTAKE_LIVE_PIECE_MAX ||
            is_outdated(group, group->recap))) {
        group->recap = next_line(group, group->recap);
    }
    if (group->recap.at < group->untaken.at) {
        group->untaken = group->recap;
    }
}

/* A recap waits for a new line, whose piece it then shares. That of many groups
 * would displace the new pieces at the servers. */
static bool is_recap_due(const struct gather *g)
{
    unsigned groups = 0;
    bool has_news = false;

    for (size_t i = 0; i < GATHER_GROUPS_MAX; i++) {
        groups += g->groups[i].uncommitted.at > 0;
        has_news |= g->groups[i].ever_taken < g->groups[i].uncommitted.at;
    }
    return has_news && g->new_pieces >= LIVE_RECAP_PIECES &&
           groups <= LIVE_RECAP_PIECES / 2;
}

void intake_live_take(struct intake *in, intake_live_fn *fn, void *arg)
{
    struct gather *g = in->gather;

    if (is_recap_due(g)) {
        g->new_pieces = 0;
        for (size_t i = 0; i < GATHER_GROUPS_MAX; i++) {
            recap(&g->groups[i]);
        }
    }
    for (size_t i = 0; i < GATHER_GROUPS_MAX; i++) {
        struct group *group = &g->groups[g->live_turn++ % GATHER_GROUPS_MAX];

        while (group->untaken.at < group->uncommitted.at) {
            if (!give_piece(g, group, fn, arg)) {
                return;
            }
        }
    }
}

/* ---- life ---- */

struct gather *gather_new(struct intake *in)
{
    struct gather *g = mem_alloc(sizeof *g);

    g->in = in;
    for (size_t i = 0; i < SLOTS; i++) {
        list_init(&g->groups[i].waiters);
    }
    return g;
}

void gather_free(struct gather *g)
{
    for (size_t i = 0; g != NULL && i < SLOTS; i++) {
        intake_join(g->in, &g->groups[i].waiters, 0, NULL);
        clear(&g->groups[i]);
    }
    free(g);
}

void gather_forget(struct gather *g, const void *arg)
{
    for (size_t i = 0; i < SLOTS; i++) {
        intake_forget_in(&g->groups[i].waiters, arg);
    }
}

void gather_status(const struct gather *g, struct json_writer *w)
{
    uint64_t waiting = 0;

    for (size_t i = 0; i < SLOTS; i++) {
        waiting += g->groups[i].count;
    }
    json_write_u64(w, "gathered_readings", g->taken);
    json_write_u64(w, "readings_waiting", waiting);
    for (size_t i = 0; i < g->in->rules.gather_count; i++) {
        if (g->sparse[i] >= SPARSE_OBJECTS) {
            json_write_u64(w, "sparse_objects", g->sparse[i]);
            json_write_textf(
                w, "sparse_reason",
                "gather.%zu gathers too little: set its wait to 1h", i);
            break;
        }
    }
}
