#include "fleet/keep_state.h"

#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/text.h"

#define ESTIMATED_MAX 16 /* keeps a report within KEEP_PROGRESS_BYTES_MAX */
#define PENDING_MAX 8    /* leaves most of a set to what was delivered */
#define UTF8_MAX 4       /* bytes of a character */

static const char *const clocks[] = {[KEEP_CLOCK_UNKNOWN] = "unknown",
                                     [KEEP_CLOCK_DEVICE] = "device",
                                     [KEEP_CLOCK_CONFIRMED] = "confirmed"};

static void subtract(struct periods *s, const struct periods *other)
{
    for (size_t i = 0; i < other->count; i++) {
        periods_remove(s, other->at[i].from_ms, other->at[i].to_ms,
                       PERIODS_INWARD);
    }
}

void keep_progress_partition(struct keep_progress *p,
                             const struct periods *exact)
{
    const struct periods outside = {
        2, {{0, p->since_ms, 0}, {p->until_ms, UINT64_MAX, 0}}};

    subtract(&p->pending, &outside);
    periods_reduce(&p->pending, PENDING_MAX, PERIODS_OUTWARD);
    subtract(&p->delivered, &outside);
    /* Each pending period may divide a delivered one. N periods leave up to
     * N + 1 gaps, and those must fit exactly. */
    periods_reduce(&p->delivered, PERIODS_MAX - 1 - 2 * p->pending.count,
                   PERIODS_OUTWARD);
    subtract(&p->delivered, &p->pending);
    p->estimated = p->delivered;
    for (size_t i = 0; i < exact->count; i++) {
        periods_remove(&p->estimated, exact->at[i].from_ms, exact->at[i].to_ms,
                       PERIODS_OUTWARD);
    }
    periods_reduce(&p->estimated, ESTIMATED_MAX, PERIODS_OUTWARD);
    p->missing.count = 0;
    periods_add(&p->missing, (struct period){p->since_ms, p->until_ms, 0},
                PERIODS_OUTWARD);
    subtract(&p->missing, &p->pending);
    subtract(&p->missing, &p->delivered);
}

/* ---- values from a device ---- */

static uint64_t read_count(const struct json_node *n, const char *name)
{
    uint64_t value = json_u64_or(n, name, 0);

    return value < KEEP_COUNT_MAX ? value : KEEP_COUNT_MAX;
}

/* Returns the length of the printable character at @s, or 0. */
static size_t printable_len(const char *s)
{
    if (text_control_len(s) > 0) {
        return 0;
    }
    for (size_t len = 1; len <= UTF8_MAX && s[len - 1] != '\0'; len++) {
        if (text_utf8(s, len)) {
            return len;
        }
    }
    return 0;
}

static void read_text(const struct json_node *n, const char *name, char *out,
                      size_t size)
{
    json_copy_text(n, name, out, size);
    while (*out != '\0') {
        size_t len = printable_len(out);

        if (len == 0) {
            *out++ = '?';
        }
        out += len;
    }
}

static int read_periods(const struct json_node *n, const char *name,
                        struct periods *out, struct err *err)
{
    if (!periods_read(json_at(n, name), out)) {
        return err_set(err, ERR_BAD_INPUT,
                       "%s: must be a list of at most %d periods [from, to]",
                       name, PERIODS_MAX);
    }
    return 0;
}

/* ---- holdings ---- */

static void write_rule(struct json_writer *w, const struct keep_holding *r)
{
    json_write_object(w, NULL);
    json_write_text(w, "prefix", r->prefix);
    json_write_u64(w, "size", r->size);
    json_write_u64(w, "objects", r->objects);
    json_write_u64(w, "bytes", r->bytes);
    json_write_u64(w, "asked_bytes", r->asked_bytes);
    json_write_u64(w, "uncertain_objects", r->uncertain_objects);
    json_write_bool(w, "recording", r->recording);
    json_write_bool(w, "ended", r->ended);
    json_write_bool(w, "disk_limited", r->disk_limited);
    periods_write(w, "periods", &r->periods, true);
    json_write_end(w);
}

void keep_holdings_write(struct json_writer *w, const struct keep_holdings *h)
{
    CHECK(h->count <= KEEP_RULES_MAX);
    CHECK(h->clock <= KEEP_CLOCK_CONFIRMED);
    json_write_text(w, "clock", clocks[h->clock]);
    json_write_u64(w, "triggers_refused", h->triggers_refused);
    json_write_bool(w, "trigger_endless", h->trigger_endless);
    json_write_u64(w, "damaged_objects", h->damaged_objects);
    json_write_u64(w, "fetch_limit", h->fetch_limit);
    json_write_array(w, "rules");
    for (size_t i = 0; i < h->count; i++) {
        write_rule(w, &h->rules[i]);
    }
    json_write_end(w);
}

static int read_rule(const struct json_node *n, struct keep_holding *r,
                     struct err *err)
{
    read_text(n, "prefix", r->prefix, sizeof r->prefix);
    r->size = read_count(n, "size");
    r->objects = read_count(n, "objects");
    r->bytes = read_count(n, "bytes");
    r->asked_bytes = read_count(n, "asked_bytes");
    r->uncertain_objects = read_count(n, "uncertain_objects");
    r->recording = json_is_true(n, "recording");
    r->ended = json_is_true(n, "ended");
    r->disk_limited = json_is_true(n, "disk_limited");
    return read_periods(n, "periods", &r->periods, err);
}

int keep_holdings_read(const struct json_node *state, struct keep_holdings *out,
                       struct err *err)
{
    const struct json_node *rules = json_at(state, "rules");

    memset(out, 0, sizeof *out);
    if (rules == NULL || rules->kind != JSON_ARRAY ||
        rules->count > KEEP_RULES_MAX) {
        return err_set(err, ERR_BAD_INPUT,
                       "rules: must be a list of at most %d rules",
                       KEEP_RULES_MAX);
    }
    for (const struct json_node *n = rules->first; n != NULL; n = n->next) {
        if (read_rule(n, &out->rules[out->count], err) != 0) {
            return err_wrap(err, ERR_BAD_INPUT, "rules[%zu]", out->count);
        }
        out->count++;
    }
    for (size_t i = 0; i < sizeof clocks / sizeof clocks[0]; i++) {
        if (json_is_text(state, "clock", clocks[i])) {
            out->clock = (enum keep_clock)i;
        }
    }
    out->triggers_refused = read_count(state, "triggers_refused");
    out->trigger_endless = json_is_true(state, "trigger_endless");
    out->damaged_objects = read_count(state, "damaged_objects");
    out->fetch_limit = read_count(state, "fetch_limit");
    return 0;
}

/* ---- progress ---- */

void keep_progress_write(struct json_writer *w, const struct keep_progress *p)
{
    char id[KEEP_ID_TEXT];

    json_write_object(w, NULL);
    json_write_text(w, "id", keep_id_format(p->id, id));
    if (p->trigger) {
        json_write_bool(w, "trigger", true);
        json_write_u64(w, "since", p->since_ms);
        json_write_u64(w, "until", p->until_ms);
        json_write_text(w, "prefix", p->prefix);
        json_write_text(w, "reason", p->reason);
        json_write_bool(w, "urgent", p->urgent);
    }
    keep_progress_write_outcome(w, p);
    json_write_end(w);
}

void keep_progress_write_outcome(struct json_writer *w,
                                 const struct keep_progress *p)
{
    json_write_bool(w, "finished", p->finished);
    periods_write(w, "delivered", &p->delivered, false);
    periods_write(w, "pending", &p->pending, false);
    periods_write(w, "missing", &p->missing, false);
    json_write_u64(w, "delivered_objects", p->delivered_objects);
    json_write_u64(w, "delivered_bytes", p->delivered_bytes);
    json_write_u64(w, "pending_objects", p->pending_objects);
    json_write_u64(w, "pending_bytes", p->pending_bytes);
    json_write_u64(w, "unprotected_bytes", p->unprotected_bytes);
    json_write_u64(w, "uncertain_objects", p->uncertain_objects);
    json_write_u64(w, "unconfirmed_objects", p->unconfirmed_objects);
    json_write_text(w, "waiting_reason", p->waiting_reason);
    if (p->estimated.count > 0) {
        periods_write(w, "estimated", &p->estimated, false);
    }
    if (p->lacks_init) {
        json_write_bool(w, "lacks_init", true);
    }
    if (p->gaps_under[0] != '\0') {
        json_write_text(w, "gaps_under", p->gaps_under);
    }
}

int keep_progress_read(const struct json_node *item, struct keep_progress *out,
                       struct err *err)
{
    *out = (struct keep_progress){
        .trigger = json_is_true(item, "trigger"),
        .since_ms = json_u64_or(item, "since", 0),
        .until_ms = json_u64_or(item, "until", 0),
        .urgent = json_is_true(item, "urgent"),
        .finished = json_is_true(item, "finished"),
        .lacks_init = json_is_true(item, "lacks_init"),
        .delivered_objects = read_count(item, "delivered_objects"),
        .delivered_bytes = read_count(item, "delivered_bytes"),
        .pending_objects = read_count(item, "pending_objects"),
        .pending_bytes = read_count(item, "pending_bytes"),
        .unprotected_bytes = read_count(item, "unprotected_bytes"),
        .uncertain_objects = read_count(item, "uncertain_objects"),
        .unconfirmed_objects = read_count(item, "unconfirmed_objects")};
    if (!keep_id_parse(json_text_or(item, "id", ""), &out->id)) {
        return err_set(err, ERR_BAD_INPUT, "id: must be 16 hexadecimal digits");
    }
    if (out->since_ms > out->until_ms || out->until_ms > PERIODS_TIME_MAX) {
        return err_set(err, ERR_BAD_INPUT, "until: must be a time after since");
    }
    read_text(item, "prefix", out->prefix, sizeof out->prefix);
    read_text(item, "reason", out->reason, sizeof out->reason);
    read_text(item, "gaps_under", out->gaps_under, sizeof out->gaps_under);
    read_text(item, "waiting_reason", out->waiting_reason,
              sizeof out->waiting_reason);
    if (read_periods(item, "delivered", &out->delivered, err) != 0 ||
        read_periods(item, "estimated", &out->estimated, err) != 0 ||
        read_periods(item, "pending", &out->pending, err) != 0) {
        return ERR_BAD_INPUT;
    }
    periods_reduce(&out->estimated, ESTIMATED_MAX, PERIODS_OUTWARD);
    return read_periods(item, "missing", &out->missing, err);
}
