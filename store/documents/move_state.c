#include "store/documents/move_state.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/text.h"
#include "meta/tables/replication/command_link.h"

#define KEY_SHOWN 200 /* bytes, so that several problems fit */
/* Between passes a move rests some times as long as the last one took. */
#define REST_FACTOR 4
#define REST_MIN_MS ((uint64_t)30000)
/* Between the passes of a cut-over, so that a forgotten writer shows even in a
 * bucket that is listed in no time. */
#define QUIET_MS 2000

static const char *const count_names[MOVE_COUNT_KINDS] = {
#define X(name, text) text,
    MOVE_COUNTS(X)
#undef X
};
static const char *const order_names[] = {"",       "catch-up", "confirm",
                                          "switch", "end",      "ending"};

/* ---- tallies ---- */

/* Makes @line printable. It may have been cut within a character. */
static void clean(char *line)
{
    bool valid = text_utf8(line, strlen(line));

    for (unsigned char *p = (unsigned char *)line; *p != '\0'; p++) {
        if (*p < ' ' || *p == 0x7f || (*p > 0x7f && !valid)) {
            *p = '?';
        }
    }
}

static bool has_line(const char *lines, const char *line)
{
    const char *at = strstr(lines, line);

    while (at != NULL && at != lines && at[-1] != '\n') {
        at = strstr(at + 1, line);
    }
    return at != NULL;
}

void move_lines_add(char lines[MOVE_PROBLEMS_SIZE], const char *format, ...)
{
    char line[MOVE_PROBLEMS_SIZE];
    va_list args;

    va_start(args, format);
    vsnprintf(line, sizeof line - 1, format, args);
    va_end(args);
    clean(line);
    strcat(line, "\n");
    if (strlen(lines) + strlen(line) < MOVE_PROBLEMS_SIZE &&
        !has_line(lines, line)) {
        strcat(lines, line);
    }
}

void move_lines_merge(char lines[MOVE_PROBLEMS_SIZE], const char *more)
{
    while (*more != '\0') {
        size_t len = strcspn(more, "\n");
        move_lines_add(lines, "%.*s", (int)len, more);
        more += len + (more[len] == '\n');
    }
}

void move_lines_remove(char lines[MOVE_PROBLEMS_SIZE], const char *start)
{
    for (char *line = lines; *line != '\0';) {
        char *next = line + strcspn(line, "\n");
        next += *next == '\n';
        if (text_starts(line, start)) {
            memmove(line, next, strlen(next) + 1);
        } else {
            line = next;
        }
    }
}

void move_tally_note(struct move_tally *t, const char *key, const char *why)
{
    move_lines_add(t->problems, "%.*s: %s", KEY_SHOWN, key, why);
}

void move_tally_problem(struct move_tally *t, enum move_count kind,
                        const char *key, const char *why)
{
    CHECK(kind < MOVE_COUNT_KINDS);
    move_tally_note(t, key, why);
    t->count[kind]++;
}

void move_tally_add(struct move_tally *sum, const struct move_tally *t)
{
    for (unsigned i = 0; i < MOVE_COUNT_KINDS; i++) {
        sum->count[i] += t->count[i];
    }
    move_lines_merge(sum->problems, t->problems);
    move_lines_merge(sum->notes, t->notes);
    if (t->newest_ms > sum->newest_ms) {
        sum->newest_ms = t->newest_ms;
    }
}

/* ---- JSON ---- */

void move_tally_members(const struct move_tally *t, struct json_writer *w)
{
    for (unsigned i = 0; i < MOVE_COUNT_KINDS; i++) {
        json_write_u64(w, count_names[i], t->count[i]);
    }
    json_write_u64(w, "newest_ms", t->newest_ms);
    json_write_text(w, "notes", t->notes);
    json_write_text(w, "problems", t->problems);
}

static void put_walk(const char *name, const struct move_walk *walk,
                     struct json_writer *w)
{
    char trouble[sizeof walk->trouble];

    strcpy(trouble, walk->trouble);
    clean(trouble);
    json_write_object(w, name);
    json_write_u64(w, "number", walk->number);
    json_write_u64(w, "began_ms", walk->began_ms);
    json_write_u64(w, "done_ms", walk->done_ms);
    json_write_u64(w, "due_ms", walk->due_ms);
    json_write_text(w, "reached", walk->reached);
    json_write_text(w, "trouble", trouble);
    move_tally_members(&walk->tally, w);
    json_write_end(w);
}

void move_state_members(const struct move_state *s, struct json_writer *w)
{
    json_write_text(w, "remote", s->remote);
    json_write_u64(w, "started_ms", s->started_ms);
    json_write_u64(w, "switched_ms", s->switched_ms);
    json_write_bool(w, "mirrors", s->mirrors);
    json_write_u64(w, "first_erasure", s->first_erasure);
    json_write_u64(w, "rate", s->rate);
    json_write_text(w, "order", order_names[s->order]);
    json_write_bool(w, "force", s->force);
    json_write_bool(w, "caught_up", s->caught_up);
    json_write_bool(w, "conflicts_accepted", s->conflicts_accepted);
    put_walk("pass", &s->pass, w);
    put_walk("last", &s->last, w);
    put_walk("proof", &s->proof, w);
    json_write_bool(w, "proof_bytes", s->proof_bytes);
    json_write_text(w, "start_url", s->start_url);
    json_write_text(w, "proof_url", s->proof_url);
    json_write_text(w, "left_out", s->left_out);
    json_write_text(w, "read_trouble", s->read_trouble);
    json_write_bool(w, "all_buckets", s->all_buckets);
    json_write_bool(w, "copies_rules", s->copies_rules);
    json_write_u64(w, "rules", s->rules);
    json_write_bool(w, "keeps_setters", s->keeps_setters);
    json_write_bool(w, "no_events", s->no_events);
    json_write_bool(w, "unordered", s->unordered);
    json_write_array(w, "settings");
    for (size_t i = 0; i < MOVE_SETTINGS; i++) {
        json_write_u64(w, NULL, s->settings[i]);
    }
    json_write_end(w);
    json_write_object(w, "fetched");
    move_tally_members(&s->fetched, w);
    json_write_end(w);
}

/* The record begins like a link's, so that apply finds the remote in it. */
void move_state_write(const struct move_state *s, struct buf *out)
{
    struct json_writer w;

    command_link_begin(out, s->remote);
    w = json_write_start(out);
    move_state_members(s, &w);
    json_write_finish(&w);
}

static void take_tally(const struct json_node *json, struct move_tally *out)
{
    for (unsigned i = 0; i < MOVE_COUNT_KINDS; i++) {
        out->count[i] = json_u64_or(json, count_names[i], 0);
    }
    out->newest_ms = json_u64_or(json, "newest_ms", 0);
    json_copy_text(json, "notes", out->notes, sizeof out->notes);
    json_copy_text(json, "problems", out->problems, sizeof out->problems);
}

static void take_walk(const struct json_node *json, struct move_walk *out)
{
    out->number = json_u64_or(json, "number", 0);
    out->began_ms = json_u64_or(json, "began_ms", 0);
    out->done_ms = json_u64_or(json, "done_ms", 0);
    out->due_ms = json_u64_or(json, "due_ms", 0);
    json_copy_text(json, "reached", out->reached, sizeof out->reached);
    json_copy_text(json, "trouble", out->trouble, sizeof out->trouble);
    take_tally(json, &out->tally);
}

bool move_state_read(const void *record, size_t len, struct move_state *out)
{
    struct command_bytes remote;
    size_t at = command_link_remote(record, len, &remote);
    struct json_tree *tree = NULL;
    const struct json_node *json;

    memset(out, 0, sizeof *out);
    if (at == 0) {
        return false;
    }
    json_tree_read_lax((const char *)record + at, len - at, JSON_TREE_NODES_MAX,
                       &tree, NULL);
    json = json_tree_root(tree);
    memcpy(out->remote, remote.p, remote.len);
    out->started_ms = json_u64_or(json, "started_ms", 0);
    out->switched_ms = json_u64_or(json, "switched_ms", 0);
    out->mirrors = json_is_true(json, "mirrors");
    out->first_erasure = json_u64_or(json, "first_erasure", 0);
    out->rate = json_u64_or(json, "rate", 0);
    for (unsigned i = MOVE_CATCH_UP; i <= MOVE_ENDING; i++) {
        if (json_is_text(json, "order", order_names[i])) {
            out->order = (enum move_order)i;
        }
    }
    out->force = json_is_true(json, "force");
    out->caught_up = json_is_true(json, "caught_up");
    out->conflicts_accepted = json_is_true(json, "conflicts_accepted");
    take_walk(json_at(json, "pass"), &out->pass);
    take_walk(json_at(json, "last"), &out->last);
    take_walk(json_at(json, "proof"), &out->proof);
    out->proof_bytes = json_is_true(json, "proof_bytes");
    json_copy_text(json, "start_url", out->start_url, sizeof out->start_url);
    json_copy_text(json, "proof_url", out->proof_url, sizeof out->proof_url);
    json_copy_text(json, "left_out", out->left_out, sizeof out->left_out);
    json_copy_text(json, "read_trouble", out->read_trouble,
                   sizeof out->read_trouble);
    take_tally(json_at(json, "fetched"), &out->fetched);
    out->all_buckets = json_is_true(json, "all_buckets");
    out->copies_rules = json_is_true(json, "copies_rules");
    out->rules = json_u64_or(json, "rules", 0);
    out->keeps_setters = json_is_true(json, "keeps_setters");
    out->no_events = json_is_true(json, "no_events");
    out->unordered = json_is_true(json, "unordered");
    json = json_first(json, "settings");
    for (size_t i = 0; i < MOVE_SETTINGS && json != NULL; json = json->next) {
        text_u64(json->text, &out->settings[i++]);
    }
    json_tree_free(tree);
    return out->started_ms != 0;
}

/* ---- transitions ---- */

const char *move_state_name(const struct move_state *s)
{
    bool fails = s->last.tally.count[MOVE_FAILED] > 0 ||
                 s->fetched.count[MOVE_FAILED] > 0 ||
                 s->pass.trouble[0] != '\0' || s->read_trouble[0] != '\0';

    if (s->order >= MOVE_END) {
        return "ending";
    }
    if (s->order != MOVE_NO_ORDER) {
        return "switching";
    }
    if (s->switched_ms != 0) {
        return "switched";
    }
    if (s->last.done_ms == 0) {
        return "listing";
    }
    return fails ? "incomplete" : "ready";
}

bool move_state_is_last_pass(const struct move_state *s)
{
    return s->order == MOVE_SWITCH || s->order == MOVE_CATCH_UP;
}

bool move_state_is_cutting_over(const struct move_state *s)
{
    return s->order == MOVE_CATCH_UP || s->order == MOVE_CONFIRM;
}

bool move_state_follows_deletions(const struct move_state *s)
{
    return s->mirrors && s->switched_ms == 0;
}

/* What the first pass finds here may be from a page that was interrupted. */
bool move_state_lacks_headers(const struct move_state *s)
{
    return s->last.done_ms == 0 || s->last.tally.count[MOVE_LISTED] > 0;
}

void move_walk_restart(struct move_walk *w)
{
    *w = (struct move_walk){.number = w->number + 1};
}

bool move_walk_is_due(const struct move_walk *w, uint64_t now_ms)
{
    /* A time that is too far ahead comes from a wrong clock. */
    return w->number != 0 && w->done_ms == 0 &&
           (w->due_ms <= now_ms || w->due_ms > now_ms + 2 * MOVE_REST_MAX_MS);
}

int move_state_order(struct move_state *s, enum move_order order, bool force,
                     uint64_t away, struct err *err)
{
    char size[TEXT_SIZE_MAX];

    CHECK(order == MOVE_CATCH_UP || order == MOVE_SWITCH || order == MOVE_END);
    CHECK(order != MOVE_CATCH_UP || !force);
    if (s->order == MOVE_ENDING) {
        return order == MOVE_END
                   ? 0
                   : err_set(err, ERR_PRECONDITION,
                             "the bucket's move is already ending");
    }
    if (order != MOVE_END && s->last.done_ms == 0) {
        return err_set(err, ERR_PRECONDITION,
                       "the move has not finished its first pass over the old "
                       "store's objects; see godwit move status");
    }
    if (order == MOVE_END && away > 0) {
        return err_set(err, ERR_PRECONDITION,
                       "the old store still holds %s that this store lacks",
                       text_size_human(away, size));
    }
    if (order == MOVE_END && s->switched_ms == 0 && !force) {
        return err_set(err, ERR_PRECONDITION,
                       "run godwit move switch first, or use --force");
    }
    s->order = order;
    s->force = force;
    s->caught_up = false;
    move_walk_restart(&s->pass);
    return 0;
}

int move_state_cut_over(struct move_state *s, uint64_t now_ms, struct err *err)
{
    if (!s->caught_up) {
        return err_set(err, ERR_PRECONDITION,
                       "the move has not caught up with the old store");
    }
    if (s->switched_ms == 0) {
        s->switched_ms = now_ms;
    }
    s->caught_up = false;
    return 0;
}

/* A proof accepts no more conflicts than it has counted, and none with a
 * version that the old store got later. */
bool move_state_has_open_conflicts(const struct move_state *s)
{
    bool accepted = s->conflicts_accepted && s->proof.done_ms != 0 &&
                    s->last.tally.newest_ms <= s->proof.tally.newest_ms &&
                    s->last.tally.count[MOVE_CONFLICTS] <=
                        s->proof.tally.count[MOVE_CONFLICTS];

    return s->last.tally.count[MOVE_CONFLICTS] > 0 && !accepted;
}

bool move_state_is_proved(const struct move_state *s)
{
    const struct move_tally *proof = &s->proof.tally, *last = &s->last.tally;
    const uint64_t *count = proof->count;
    bool is_timely = s->switched_ms != 0 && s->proof.done_ms != 0 &&
                     s->proof.began_ms >= s->switched_ms;
    bool has_all_bytes = s->proof_bytes && count[MOVE_AWAY] == 0;
    bool is_faultless =
        count[MOVE_MISSING] + count[MOVE_DIFFERENT] + count[MOVE_FAILED] == 0 &&
        (count[MOVE_CONFLICTS] == 0 || s->conflicts_accepted);
    bool is_outdated = s->last.done_ms > s->proof.done_ms &&
                       (last->newest_ms > proof->newest_ms ||
                        last->count[MOVE_VERSIONS] > count[MOVE_VERSIONS]);

    return is_timely && has_all_bytes && is_faultless && !is_outdated;
}

/* Carries out or drops the order for which the pass s->last was made. */
static void follow_order(struct move_state *s, uint64_t away, uint64_t now_ms)
{
    const uint64_t *count = s->last.tally.count;
    enum move_order order = s->order;
    bool good = s->force || count[MOVE_FAILED] == 0;
    bool current = count[MOVE_FAILED] + count[MOVE_DIFFERENT] == 0 &&
                   !move_state_has_open_conflicts(s);
    bool quiet = count[MOVE_TAKEN] + count[MOVE_REMOVED] == 0;

    s->order = MOVE_NO_ORDER;
    s->caught_up = (s->caught_up || order == MOVE_CONFIRM) && current && quiet;
    if (order == MOVE_CATCH_UP && current) {
        s->order = MOVE_CONFIRM;
        s->pass.due_ms = now_ms + QUIET_MS;
    } else if (order == MOVE_SWITCH && good && s->switched_ms == 0) {
        s->switched_ms = now_ms;
    } else if (order == MOVE_END && good && away == 0 &&
               (s->force || !move_state_has_open_conflicts(s))) {
        s->order = MOVE_ENDING;
    }
    s->force = false;
}

void move_state_passed(struct move_state *s, uint64_t away, uint64_t now_ms)
{
    bool at_once = s->last.done_ms == 0 && s->pass.tally.count[MOVE_LISTED] > 0;
    uint64_t began_ms = s->pass.began_ms;
    uint64_t rest_ms =
        now_ms > began_ms ? (now_ms - began_ms) * REST_FACTOR : 0;

    s->last = s->pass;
    s->last.done_ms = now_ms;
    s->last.reached[0] = '\0';
    move_walk_restart(&s->pass);
    rest_ms = rest_ms < REST_MIN_MS ? REST_MIN_MS : rest_ms;
    rest_ms = rest_ms < MOVE_REST_MAX_MS ? rest_ms : MOVE_REST_MAX_MS;
    s->pass.due_ms = at_once ? 0 : now_ms + rest_ms;
    follow_order(s, away, now_ms);
}
