#include "edge-agent/source/lines.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/number.h"
#include "base/rng.h"
#include "base/text.h"
#include "base/threads/loop.h"
#include "edge-agent/intake/accounts.h"
#include "edge-agent/intake/gather_log.h"
#include "edge-agent/intake/intake_keep.h"
#include "edge-agent/intake/redact.h"
#include "edge-agent/intake/redact_line.h"
#include "edge-agent/intake/unspooled.h"
#include "edge-agent/source/line_nesting.h"
#include "edge-agent/source/line_run.h"
#include "fleet/edge_policy.h"
#include "fleet/live.h"
#include "fleet/readings_name.h"

#define WRAPPING_MAX 512 /* the time, and the names of members */

#define STRAY                                                                 \
    "a line cannot be redacted: it is a piece of a value whose beginning is " \
    "missing"

_Static_assert(3 * LINES_TEXT_MAX + WRAPPING_MAX <= INTAKE_SMALL,
               "any line fits into an object of one record");

struct lines {
    struct lines_options o;
    char *folder;    /* "BUCKET/PREFIXNAME/" */
    struct buf text; /* secret */
    uint64_t count;
    struct account *account;
    struct account_held held;
    uint64_t left_count; /* see lines_left_behind */
    struct account_held left;
    uint64_t first_ms;               /* when the oldest line came */
    uint64_t earliest_ms, latest_ms; /* of the lines' members "time" */
    bool blocked;     /* the spool refused them; the timer tries again */
    uint64_t nesting; /* unless the source keeps it; see redact() */
    struct line_run run;
    struct buf run_starts; /* of its waiting lines in @text, each a size_t */
    bool is_in_run;        /* the line that is being added */
    struct intake_arrival arrival;
    struct loop_timer timer;
    void (*on_store)(void *arg, uint64_t id);
    void *arg;
};

/* ---- pure helpers ---- */

static bool continues_character(char c)
{
    return ((unsigned char)c & 0xc0) == 0x80;
}

size_t lines_cut(const char *p, size_t len, bool at_end, struct line *out)
{
    size_t look = len > LINES_TEXT_MAX ? LINES_TEXT_MAX + 1 : len;
    const char *end = len > 0 ? memchr(p, '\n', look) : NULL;

    *out = (struct line){.text = p, .len = len};
    if (end != NULL) {
        out->len = (size_t)(end - p) - (end > p && end[-1] == '\r');
        return (size_t)(end - p) + 1;
    }
    if (len <= LINES_TEXT_MAX) {
        return at_end ? len : 0;
    }
    out->len = LINES_TEXT_MAX;
    out->split = true;
    for (int i = 0; i < 3 && continues_character(p[out->len]); i++) {
        out->len--;
    }
    return out->len;
}

static bool is_control(unsigned char c)
{
    return c < ' ' && c != '\n' && c != '\t';
}

/* JSON needs six bytes for a control character. With a quarter of them, a text
 * still grows at most threefold. */
bool lines_need_percent(const char *p, size_t len)
{
    size_t controls = 0;

    for (size_t i = 0; i < len; i++) {
        if (p[i] == '\0') {
            return true; /* many parsers refuse it, and so does redaction */
        }
        controls += is_control((unsigned char)p[i]);
    }
    return controls > len / 4 || !text_utf8(p, len);
}

void lines_put_string(struct buf *out, const char *p, size_t len, bool percent)
{
    buf_char(out, '"');
    for (size_t at = 0, n; at < len; at += n) {
        unsigned char c = (unsigned char)p[at];
        n = c < 0xc0 ? 1 : c < 0xe0 ? 2 : c < 0xf0 ? 3 : 4;
        if (c == '\n' || c == '\t') {
            buf_str(out, c == '\n' ? "\\n" : "\\t");
        } else if (c == '"' || c == '\\') {
            buf_char(out, '\\');
            buf_char(out, (char)c);
        } else if (c >= ' ' && c < 0x80 && !(percent && c == '%')) {
            buf_char(out, (char)c);
        } else if (c >= 0x80 && n <= len - at && text_utf8(p + at, n)) {
            buf_append(out, p + at, n);
        } else {
            buf_printf(out, percent ? "%%%02X" : "\\u%04x", c);
            n = 1;
        }
    }
    buf_char(out, '"');
}

/* ---- storing ---- */

static void update_account(struct lines *l)
{
    if (l->account->kind != SOURCE_TAIL) {
        l->held.check = l->nesting;
    }
    account_set_waiting(l->account, l->count);
    account_set_held(l->account, l->held);
}

static int put_object(struct lines *l, struct err *err)
{
    char *key = readings_name_make(l->folder, l->first_ms, clock_real_ms(),
                                   intake_next_number(l->o.intake), rng_u64());
    char first[TEXT_TIME_MAX], last[TEXT_TIME_MAX];
    /* By these, `godwit readings` finds the lines of a period. */
    const char *meta[] = {EDGE_FIRST, text_iso8601(l->earliest_ms, first),
                          EDGE_LAST, text_iso8601(l->latest_ms, last)};
    const struct intake_what what = {
        .key = key,
        .key_len = strlen(key),
        .class_id = l->o.class_id,
        .content_type = LIVE_CONTENT_TYPE,
        .meta = meta,
        .meta_count = 2,
        .has_wrapped_lines = true,
        .size = l->text.len,
        .duration = {.kind = DURATION_OF_LINES,
                     .ms = intake_arrival_ms(&l->arrival)}};
    const struct log_batch batch = {.folder = l->folder,
                                    .text = l->text.data,
                                    .count = l->count,
                                    .earliest_ms = l->earliest_ms,
                                    .latest_ms = l->latest_ms};
    int code = gather_log_put(l->o.intake, &what, &batch, err);

    free(key);
    return code;
}

/* The object is the last of its round, so no higher id can survive without it.
 */
static int store(struct lines *l, struct err *err)
{
    int code = put_object(l, err);

    if (code != 0) {
        return code;
    }
    if (l->on_store != NULL) {
        l->on_store(l->arg, intake_last_id(l->o.intake));
    }
    l->held.object_id = intake_last_id(l->o.intake);
    update_account(l);
    code = intake_commit_last(l->o.intake, err);
    l->held.object_id = 0;
    update_account(l);
    if (code == 0) {
        return 0;
    }
    if (l->on_store != NULL) {
        l->on_store(l->arg, 0);
    }
    gather_log_withdraw(l->o.intake, l->folder);
    return code;
}

static void clear(struct lines *l)
{
    buf_wipe(&l->text);
    buf_free(&l->run_starts);
    intake_arrival_end(&l->arrival);
    l->count = 0;
    l->held = (struct account_held){0};
    l->blocked = false;
    loop_timer_clear(&l->timer);
    update_account(l);
}

void lines_discard(struct lines *l)
{
    account_enter(l->account, ENTRY_VANISHED, l->held.fleeting);
    clear(l);
}

/* The intake redacts the lines once more, with their wrapping and by the rules
 * of now. A line that it refuses must not hold up the others. This also drops
 * the lines of a stray run. */
static void drop_refused(struct lines *l)
{
    const char *p = (const char *)l->text.data, *end = p + l->text.len;
    const size_t *starts = (const void *)l->run_starts.data;
    const size_t start_count = l->run_starts.len / sizeof *starts;
    struct buf kept = {0}, redacted = {0}, kept_starts = {};
    size_t next = 0;

    while (p < end) {
        const char *newline = memchr(p, '\n', (size_t)(end - p));
        struct err why;

        CHECK(newline != nullptr); /* add_record ends each line */
        const bool is_in_run = next < start_count &&
                               p == (const char *)l->text.data + starts[next];
        const struct redact_line line = {
            .text = p, .len = (size_t)(newline + 1 - p), .is_wrapped = true};
        const int code = is_in_run && l->run.is_stray
                             ? err_set(&why, ERR_BAD_INPUT, STRAY)
                             : intake_redact_line(l->o.intake, l->folder, &line,
                                                  &redacted, &why);

        next += is_in_run;
        if (code == 0) {
            buf_append(&kept_starts, &kept.len,
                       is_in_run ? sizeof kept.len : 0);
            buf_append(&kept, p, line.len);
        } else {
            lines_reject(l, why.text);
            l->count--;
        }
        p += line.len;
    }
    buf_wipe(&redacted);
    buf_wipe(&l->text);
    l->text = kept;
    buf_free(&l->run_starts);
    l->run_starts = kept_starts;
    l->held.fleeting = smaller_u64(l->held.fleeting, l->count);
    update_account(l);
}

void lines_flush(struct lines *l)
{
    struct err err = {{0}};

    if (l->count == 0) {
        return;
    }
    int code = store(l, &err);

    if (code == ERR_BAD_INPUT) {
        drop_refused(l);
        code = l->count > 0 ? store(l, &err) : 0;
    }
    if (code == 0) {
        account_enter(l->account, ENTRY_STORED, l->count);
        clear(l);
        return;
    }
    if (!l->blocked) {
        log_line(LOG_WARN,
                 "collected lines are waiting, because the spool cannot accept "
                 "them now",
                 "key", l->folder, "err", err.text, NULL);
    }
    l->blocked = true;
    loop_timer_set(l->o.loop, &l->timer, LINES_RETRY_MS);
}

static void on_timer(struct loop_timer *t)
{
    lines_flush(LIST_OF(t, struct lines, timer));
}

/* ---- adding ---- */

bool lines_room(struct lines *l, size_t len)
{
    if (!l->blocked && l->text.len + 3 * len + WRAPPING_MAX > INTAKE_SMALL) {
        lines_flush(l);
    }
    return !l->blocked;
}

/* Adds a JSON object, of which @rest is everything after the opening brace. If
 * it has no member "time" of its own, which would be @own, it gets one first.
 */
static void add_record(struct lines *l, const struct json_node *own,
                       const void *rest, size_t len)
{
    uint64_t now = clock_real_ms(), time_ms = now;
    char time[TEXT_TIME_MAX];

    if (l->count++ == 0) {
        l->first_ms = l->earliest_ms = l->latest_ms = now;
        intake_arrival_begin(l->o.intake, &l->arrival, l->folder,
                             strlen(l->folder), true);
        loop_timer_set(l->o.loop, &l->timer, l->o.wait_ms);
    }
    if (own != nullptr && own->kind == JSON_STRING &&
        !text_parse_rfc3339(own->text, &time_ms)) {
        time_ms = now;
    }
    l->earliest_ms = smaller_u64(l->earliest_ms, time_ms);
    l->latest_ms = larger_u64(l->latest_ms, time_ms);
    account_expose(l->account);
    l->held.fleeting += l->account->kind != SOURCE_TAIL;
    update_account(l);
    if (l->is_in_run) {
        buf_append(&l->run_starts, &l->text.len, sizeof l->text.len);
        l->is_in_run = false;
    }
    buf_char(&l->text, '{');
    if (own == nullptr) {
        buf_printf(&l->text, "\"time\":\"%s\"", text_iso8601(now, time));
    }
    buf_append(&l->text, rest, len);
    buf_char(&l->text, '\n');
    CHECK(l->text.len <= INTAKE_SMALL);
    if (l->count >= l->o.count_max || l->text.len >= l->o.bytes_max) {
        lines_flush(l);
    }
}

void lines_add_members(struct lines *l, const struct buf *members, bool percent)
{
    struct buf rest = {0};

    buf_append(&rest, members->data, members->len);
    buf_str(&rest, percent ? ",\"encoding\":\"percent\"}" : "}");
    add_record(l, nullptr, rest.data, rest.len);
    buf_wipe(&rest);
}

void lines_reject(struct lines *l, const char *why)
{
    intake_discarded(l->o.intake, l->account, l->folder, strlen(l->folder),
                     why);
}

static void take_back_run(struct lines *l)
{
    const struct account_held held = l->held;

    drop_refused(l);
    if (l->count == 0) {
        clear(l);
        lines_set_place(l, held.offset, held.check);
    }
}

/* Returns where the line stands in the run of line_run.h. */
static enum line_role follow_run(struct lines *l, const struct line *line)
{
    if (line->is_aside || line->split || !intake_refuses_pieces(l->o.intake)) {
        return LINE_APART;
    }
    const enum line_role role = line_run_step(&l->run, line->text, line->len);

    if (role == LINE_BEGINS) {
        buf_clear(&l->run_starts);
    }
    if (l->run.is_stray && l->run_starts.len > 0) {
        take_back_run(l);
    }
    return role;
}

/* A nesting has the state of line_nesting.h in its low byte, and the packed
 * open value above that. It outlasts a restart, as the value's lines may. */
static bool redact(struct lines *l, const struct line *line, struct buf *out)
{
    uint64_t *nesting = line->nesting != nullptr ? line->nesting : &l->nesting;
    uint8_t state = line->is_aside ? 0 : (uint8_t)*nesting;
    struct redact_open_value open = redact_line_unpack(*nesting >> 8);
    enum line_part part = line_nesting_step(&state, line->text, line->len);
    const enum line_role role = follow_run(l, line);
    const bool is_in_run = role == LINE_BEGINS || role == LINE_JOINS;
    const struct redact_line what = {
        .text = line->text,
        .len = line->len,
        .is_piece = line->split || part == LINE_ITEM,
        .claims_json = part == LINE_MEMBER,
        .open = line->is_aside ? nullptr : &open};
    struct err why;
    int code = intake_redact_line(l->o.intake, l->folder, &what, out, &why);

    if (!line->is_aside) {
        *nesting = redact_line_pack(open) << 8 | state;
        update_account(l);
    }
    if (code == 0 && is_in_run && l->run.is_stray) {
        code = err_set(&why, ERR_BAD_INPUT, STRAY);
    }
    l->is_in_run = code == 0 && is_in_run;
    if (code != 0) {
        lines_reject(l, why.text);
        return false;
    }
    return true;
}

static void put_member(struct buf *members, const char *name,
                       const struct buf *text, bool split, bool percent)
{
    buf_printf(members, ",\"%s\":", name);
    lines_put_string(members, (const char *)text->data, text->len, percent);
    buf_str(members, split ? ",\"split\":true" : "");
}

bool lines_put_text(struct lines *l, const char *name, const struct line *text,
                    bool percent, struct buf *members)
{
    struct buf kept = {0};
    bool allowed = redact(l, text, &kept);

    if (allowed) {
        put_member(members, name, &kept, text->split, percent);
    }
    buf_wipe(&kept);
    return allowed;
}

/* Returns false if @text is not a JSON object. */
static bool add_object(struct lines *l, const struct buf *text)
{
    const char *brace =
        text->len > 0 ? memchr(text->data, '{', text->len) : NULL;
    const struct json_node *root, *own;
    struct json_tree *tree;
    struct buf rest = {0};
    bool is_object;

    if (brace == NULL || (tree = redact_parse(text)) == NULL) {
        return false;
    }
    root = json_tree_root(tree);
    is_object = root->kind == JSON_OBJECT;
    own = json_tree_member(root, "time");
    if (is_object) {
        buf_str(&rest, own == nullptr && root->count > 0 ? "," : "");
        buf_str(&rest, brace + 1); /* up to any final NUL */
        add_record(l, own, rest.data, rest.len);
    }
    buf_wipe(&rest);
    json_tree_free(tree);
    return is_object;
}

void lines_add(struct lines *l, const struct line *line)
{
    struct buf kept = {0}, members = {0};

    if (line->len > 0 && redact(l, line, &kept) &&
        (line->split || !add_object(l, &kept))) {
        bool percent = lines_need_percent((const char *)kept.data, kept.len);
        put_member(&members, "line", &kept, line->split, percent);
        lines_add_members(l, &members, percent);
    }
    buf_wipe(&kept);
    buf_wipe(&members);
}

/* ---- life ---- */

static void settle_previous_run(struct lines *l)
{
    const struct account_state *s = &l->account->now;

    l->nesting = l->account->kind != SOURCE_TAIL ? s->held.check : 0;
    if (s->held.object_id != 0 &&
        intake_was_stored(l->o.intake, s->held.object_id)) {
        account_enter(l->account, ENTRY_STORED, s->waiting);
    } else {
        account_enter(l->account, ENTRY_VANISHED, s->held.fleeting);
        l->left_count = s->waiting - smaller_u64(s->waiting, s->held.fleeting);
        l->left = s->held;
    }
    update_account(l);
}

struct lines *lines_new(const struct lines_options *o, enum source_kind kind,
                        const char *name)
{
    struct lines *l = mem_alloc(sizeof *l);

    l->o = *o;
    l->o.place = NULL;
    l->folder = mem_printf("%s%s/", o->place, name);
    loop_timer_init(&l->timer, on_timer);
    l->account = accounts_open(intake_accounts(o->intake), kind, name);
    settle_previous_run(l);
    return l;
}

struct account *lines_account(const struct lines *l)
{
    return l->account;
}

uint64_t lines_left_behind(const struct lines *l, struct account_held *held)
{
    *held = l->left;
    return l->left_count;
}

void lines_set_place(struct lines *l, uint64_t offset, uint64_t check)
{
    l->held.offset = offset;
    l->held.check = check;
}

void lines_orphan(struct lines *l)
{
    l->held.fleeting = l->count;
    update_account(l);
}

bool lines_has_orphans(const struct lines *l)
{
    return l->held.fleeting > 0;
}

void lines_on_store(struct lines *l, void (*fn)(void *arg, uint64_t id),
                    void *arg)
{
    l->on_store = fn;
    l->arg = arg;
}

uint64_t lines_waiting(const struct lines *l)
{
    return l->count;
}

bool lines_blocked(const struct lines *l)
{
    return l->blocked;
}

void lines_backlog(const struct lines *l, struct unspooled *sum)
{
    if (l->count > 0) {
        unspooled_add(sum, (struct unspooled){1, l->text.len, l->first_ms});
    }
}

void lines_free(struct lines *l)
{
    if (l == NULL) {
        return;
    }
    lines_flush(l);
    for (uint64_t i = 0; i < l->count; i++) {
        lines_reject(l, "the agent stopped before a line could be stored");
    }
    clear(l);
    free(l->folder);
    free(l);
}
