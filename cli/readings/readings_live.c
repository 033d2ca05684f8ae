#include "cli/readings/readings_live.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/decimal.h"
#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/names.h"
#include "base/text.h"
#include "base/wire.h"
#include "cli/readings/readings_fetch.h"
#include "cli/readings/readings_output.h"
#include "cli/readings/readings_single.h"
#include "client/s3_client.h"
#include "crypto/digest.h"
#include "crypto/seal/seal_name.h"
#include "fleet/live.h"
#include "fleet/readings_name.h"

/* Behind a load balancer with more servers, pieces come again and are dropped.
 */
constexpr size_t SERVERS_MAX = 64;
constexpr size_t PAGE_NODES_MAX = 100'000;
constexpr uint64_t SKIPS_NAMED = 10;

struct readings_live {
    const struct readings_job *job;
    struct s3_client *client;
    struct readings_taker taker;
    struct readings_fetcher *fetcher;
    struct live_answer last[SERVERS_MAX]; /* of each server that has answered */
    size_t servers;                       /* ever */
    uint64_t skipped;
    uint64_t begun_ms; /* monotonic */
    /* During a fetch: the objects that have failed, and why the last did. */
    struct readings_arrivals failed;
    struct err failure;
};

/* ---- rows ---- */

struct giving {
    const struct readings_job *job;
    const struct readings_lines *lines;
    uint32_t number, row;
    reading_sink_f sink;
    void *arg;
};

static int give_row(void *arg, const struct reading *r, struct err *err)
{
    struct giving *g = arg;
    struct reading row = *r;
    char id[sizeof "0123456789abcdef-4294967295.4294967295"];
    int len = snprintf(id, sizeof id, "%016" PRIx64 "-%" PRIu32,
                       g->lines->stream, g->number);

    if (g->job->shape.senml) {
        snprintf(id + len, sizeof id - (size_t)len, ".%" PRIu32, g->row++);
    }
    if (!reading_matches(r, &g->job->where) ||
        r->time_ms < g->job->source.period.since_ms) {
        return 0;
    }
    if (r->left_out) {
        readings_say_left_out(r);
        return 0;
    }
    row.id = id;
    row.stream = g->lines->stream;
    row.line = g->number;
    for (size_t i = 0; g->job->shape.senml && i < r->count; i++) {
        if (strcmp(r->members[i].name, "n") == 0) {
            row.record = r->members[i].value->text;
        }
    }
    return g->sink(g->arg, &row, err);
}

static int give_reading(void *arg, const struct reading *r, struct err *err)
{
    struct giving *g = arg;
    uint64_t untimed = 0;

    return readings_shape_apply(&g->job->shape, r, &untimed, give_row, g, err);
}

int readings_lines_give(const struct readings_job *job,
                        const struct readings_lines *lines, uint32_t number,
                        const char *line, size_t len, reading_sink_f sink,
                        void *arg, struct err *err)
{
    struct giving g = {job, lines, number, 0, sink, arg};

    CHECK(number >= lines->first);
    return readings_parse(lines->origin, line, len, give_reading, &g, err);
}

/* ---- names ---- */

/* A message's name is its own, whereas other keys may be used again. */
static void identify_single(struct readings_lines *lines)
{
    const char *name = lines->origin->name;
    struct readings_name n;
    uint8_t sum[DIGEST_MAX];

    digest_of(DIGEST_XXHASH128, name, strlen(name), sum);
    lines->is_whole = true;
    lines->stream = load_u64(sum);
    if (!readings_name_parse_message(name, &n)) {
        lines->stream ^= lines->origin->mark;
    }
}

/* Sets the stream of @lines, which have the plain name of an agent's object. */
static void identify(struct readings_lines *lines)
{
    const char *name = lines->origin->name, *slash = strrchr(name, '/');
    uint32_t first = lines->origin->first_line;
    struct readings_name n;
    bool is_valid = readings_name_parse(name, &n);
    uint8_t sum[DIGEST_MAX];

    CHECK(is_valid != lines->origin->is_single);
    if (!is_valid) {
        identify_single(lines);
        return;
    }
    lines->is_whole = n.tag % 2 == 0 || first == LIVE_LINE_UNKNOWN;
    lines->first = lines->is_whole ? 0 : first;
    lines->stream = n.tag - n.tag % 2;
    if (n.tag == 0 || (n.tag % 2 == 1 && first == LIVE_LINE_UNKNOWN)) {
        /* With a tag, a copy of its device has the same name in another folder.
         */
        name = n.tag != 0 && slash != nullptr ? slash + 1 : name;
        digest_of(DIGEST_XXHASH128, name, strlen(name), sum);
        lines->stream = load_u64(sum);
    }
}

static int unreadable(struct readings_live *l, const char *name,
                      const char *why, struct err *err)
{
    const char *bucket = l->job->source.bucket;

    if (!l->job->skip_unreadable) {
        char *reason = mem_strdup(why); /* It may lie in @err. */

        err_set(err, ERR_CORRUPT,
                "s3://%s/%.200s: %s; --skip-unreadable omits such readings",
                bucket, name, reason);
        free(reason);
        return ERR_CORRUPT;
    }
    if (l->skipped++ < SKIPS_NAMED) {
        readings_say("skipped s3://%s/%s: %s", bucket, name, why);
    }
    return 0;
}

/* @err has the reason. A small file is no reading that could be missed. */
static int unreadable_object(struct readings_live *l,
                             const struct readings_object *o, struct err *err)
{
    return readings_name_suggests_readings(o->name)
               ? unreadable(l, o->name, err->text, err)
               : 0;
}

/* Completes @o, which has its key and size. The caller frees its name, which
 * stays nullptr if it can have no readings. */
static int open_name(struct readings_live *l, struct readings_object *o,
                     struct err *err)
{
    const struct seal_names *names = l->job->source.names;
    struct readings_name n = {.time_ms = o->received_ms};
    struct buf plain = {};

    if (names == nullptr ||
        seal_name_open(names, o->key, strlen(o->key), &plain, nullptr) != 0 ||
        plain.len == 0) {
        buf_free(&plain);
        if (seal_name_formed(o->key, strlen(o->key))) {
            return unreadable(l, o->key,
                              "its name is sealed: give its key with --names",
                              err);
        }
        buf_str(&plain, o->key);
    }
    o->kind = READINGS_PUT;
    if (readings_name_parse((const char *)plain.data, &n)) {
        o->kind = READINGS_LINES;
    } else if (!readings_single_is_small(o->size)) {
        buf_free(&plain);
        return 0;
    } else if (readings_name_parse_message((const char *)plain.data, &n)) {
        o->kind = READINGS_MESSAGE;
    }
    o->name = (char *)plain.data;
    o->time_ms = n.time_ms;
    o->needs_no_rule = o->kind != READINGS_LINES;
    return 0;
}

static bool is_unwanted(const struct readings_live *l,
                        const struct readings_lines *lines)
{
    return l->taker.has != nullptr && l->taker.has(l->taker.arg, lines);
}

/* ---- requests ---- */

/* @pairs are the parameters, of which those without a value are left out. */
static int ask(struct readings_live *l, const char *const *pairs,
               struct buf *out, struct err *err)
{
    char *path = mem_printf("/%s", l->job->source.bucket);
    int rc = s3_client_ask(l->client, "GET", path, pairs, out, err);

    free(path);
    if (rc == 0 || rc == ERR_DENIED || rc == ERR_NO_BUCKET ||
        rc == ERR_BAD_INPUT) {
        return rc;
    }
    return ERR_UNAVAILABLE;
}

static int refuse_store(struct err *err)
{
    return err_set(err, ERR_UNSUPPORTED,
                   "the store has no live readings, which need Godwit 0.9.0 or "
                   "later");
}

/* ---- pieces ---- */

static int take_single(struct readings_live *l, const struct live_piece *p,
                       const struct readings_object *o,
                       struct reading_origin origin, const struct buf *text,
                       struct err *err)
{
    struct readings_lines lines = {.origin = &origin};
    struct readings_single single = {};
    struct buf line = {};
    int rc;

    readings_single_describe_attrs(p->attrs, p->attrs_len, p->taken_ms,
                                   &single);
    readings_single_line(&single, o, p->device, text, &line);
    origin.mark = readings_single_mark(&single, text);
    identify(&lines);
    lines.text = (const char *)line.data;
    lines.len = line.len;
    rc = l->taker.take(l->taker.arg, &lines, err);
    buf_free(&single.meta);
    buf_wipe(&line);
    return rc;
}

static int open_piece(struct readings_live *l, const struct live_piece *p,
                      const struct readings_object *o, struct err *err)
{
    const struct buf sealed = {.data = (uint8_t *)p->bytes, .len = p->len};
    const struct reading_origin origin = {
        .name = o->name,
        .key = p->key,
        .device = p->device,
        .is_log = p->kind == LIVE_STORED && o->kind == READINGS_LINES,
        .first_line = p->first_line,
        .time_ms = o->time_ms,
        .received_ms = p->received_ms,
        .is_single = o->kind != READINGS_LINES,
        .is_waiting = p->kind == LIVE_PIECE,
        .erasure = p->erasure};
    struct readings_lines lines = {.origin = &origin};
    const struct buf *text;

    identify(&lines);
    /* A piece that claimed to be whole would hide its object's other lines. */
    if ((origin.is_waiting && lines.is_whole) ||
        (!origin.is_single && is_unwanted(l, &lines))) {
        return 0;
    }
    if (readings_fetcher_open(l->fetcher, &sealed, &text, err) != 0) {
        return unreadable_object(l, o, err);
    }
    if (origin.is_single) {
        return take_single(l, p, o, origin, text, err);
    }
    lines.text = (const char *)text->data;
    lines.len = text->len;
    return l->taker.take(l->taker.arg, &lines, err);
}

static int take_piece(struct readings_live *l, const struct live_piece *p,
                      struct err *err)
{
    struct readings_object o = {
        .key = (char *)p->key, .size = p->len, .received_ms = p->received_ms};
    int rc = open_name(l, &o, err);

    if (o.name != nullptr) {
        rc = open_piece(l, p, &o, err);
    }
    free(o.name);
    return rc;
}

static void note_answer(struct readings_live *l, const struct live_answer *a)
{
    for (size_t i = 0; i < l->servers && i < SERVERS_MAX; i++) {
        if (l->last[i].memory == a->memory) {
            l->last[i] = *a;
            return;
        }
    }
    l->last[l->servers++ % SERVERS_MAX] = *a;
}

static int take_answer(struct readings_live *l, const struct buf *body,
                       struct readings_poll *p, struct err *err)
{
    uint64_t running_ms = clock_mono_ms() - l->begun_ms;
    struct live_answer answer;
    struct live_piece piece;
    struct wire_reader in;
    int rc = 0;

    wire_init(&in, body->data, body->len);
    if (!live_answer_read(&in, &answer)) {
        return refuse_store(err);
    }
    p->has_begun = answer.has_begun;
    for (; rc == 0 && live_piece_read(&in, &piece); p->pieces++) {
        p->has_deletion |= piece.kind == LIVE_DELETION;
        if (piece.kind == LIVE_PIECE ||
            (piece.kind != LIVE_DELETION && piece.age_ms <= running_ms)) {
            rc = take_piece(l, &piece, err);
        }
    }
    if (rc != 0) {
        return rc;
    }
    note_answer(l, &answer);
    if (answer.denied > 0) {
        return unreadable(l, l->job->source.prefix,
                          "AccessDenied: you may not read some of its readings",
                          err);
    }
    return 0;
}

int readings_live_poll(struct readings_live *l, struct readings_poll *p,
                       struct err *err)
{
    struct buf after = {}, body = {};
    int rc;

    for (size_t i = 0; i < l->servers && i < SERVERS_MAX; i++) {
        buf_printf(&after, "%s%016" PRIx64 "-%" PRIu64, i > 0 ? "," : "",
                   l->last[i].memory, l->last[i].sequence);
    }
    p->pieces = 0;
    p->has_deletion = false;
    rc = ask(l,
             STRINGS("live", "", "prefix", l->job->source.prefix, "pattern",
                     l->job->source.pattern, "wait", DECIMAL(p->wait_ms), "age",
                     DECIMAL(p->age_max_ms), "after", (const char *)after.data),
             &body, err);
    if (rc == 0) {
        rc = take_answer(l, &body, p, err);
    }
    buf_free(&after);
    buf_wipe(&body);
    return rc;
}

/* ---- the listing ---- */

void readings_arrivals_add(struct readings_arrivals *all,
                           struct readings_arrival a)
{
    all->items = array_grow(all->items, all->count, sizeof a);
    all->items[all->count++] = a;
}

void readings_arrivals_move(struct readings_arrivals *from,
                            struct readings_arrivals *to)
{
    for (size_t i = 0; i < from->count; i++) {
        size_t at = 0;

        while (at < to->count &&
               strcmp(to->items[at].key, from->items[i].key) != 0) {
            at++;
        }
        if (at == to->count) {
            readings_arrivals_add(to, from->items[i]);
            from->items[i].key = nullptr;
        }
    }
    readings_arrivals_free(from);
}

void readings_arrivals_free(struct readings_arrivals *all)
{
    for (size_t i = 0; i < all->count; i++) {
        free(all->items[i].key);
    }
    free(all->items);
    *all = (struct readings_arrivals){};
}

void readings_listing_free(struct readings_listing *listing)
{
    free(listing->since);
    free(listing->until);
    free(listing->after);
    *listing = (struct readings_listing){};
}

static void take_page(const struct json_node *page,
                      struct readings_listing *listing,
                      struct readings_arrivals *out)
{
    const char *after = json_text_or(page, "after", nullptr);
    char *place = mem_strdup(json_text_or(page, "place", ""));

    JSON_EACH (o, page, "objects") {
        readings_arrivals_add(out, (struct readings_arrival){
                                       mem_strdup(json_text_or(o, "key", "")),
                                       json_u64_or(o, "size", 0),
                                       json_u64_or(o, "received_ms", 0)});
    }
    listing->time_ms = json_u64_or(page, "time_ms", 0);
    listing->erasures = json_u64_or(page, "erasures", 0);
    listing->newest_erasure = json_u64_or(page, "newest_erasure", 0);
    listing->partition = json_u64_or(page, "partition", 0);
    free(listing->until);
    free(listing->after);
    listing->until = listing->after = nullptr;
    if (after != nullptr) {
        listing->until = place;
        listing->after = mem_strdup(after);
    } else {
        free(listing->since);
        listing->since = place;
    }
}

int readings_live_list(struct readings_live *l, enum readings_which which,
                       struct readings_listing *listing,
                       struct readings_arrivals *out, struct err *err)
{
    static const char *const names[] = {[READINGS_ALL] = "all",
                                        [READINGS_NEWEST] = "newest",
                                        [READINGS_NONE] = "none"};
    struct json_tree *page = nullptr;
    struct buf body = {};
    int rc =
        ask(l,
            STRINGS("arrivals", names[which], "prefix", l->job->source.prefix,
                    "pattern", l->job->source.pattern, "since", listing->since,
                    "since-ms", DECIMAL(listing->since_ms), "until",
                    listing->until, "after", listing->after, "partition",
                    DECIMAL(listing->partition), "depth",
                    listing->depth > 0 ? DECIMAL(listing->depth) : nullptr),
            &body, err);

    if (rc == 0 && (json_tree_read_large(body.data, body.len, PAGE_NODES_MAX,
                                         &page, nullptr) != 0 ||
                    json_at(json_tree_root(page), "place") == nullptr)) {
        rc = refuse_store(err);
    }
    if (rc == 0) {
        take_page(json_tree_root(page), listing, out);
    }
    json_tree_free(page);
    buf_free(&body);
    return rc;
}

/* ---- objects ---- */

static int take_text(void *arg, const struct reading_origin *origin,
                     const struct buf *text, struct err *err)
{
    struct readings_live *l = arg;
    struct readings_lines lines = {.origin = origin,
                                   .is_listed = true,
                                   .text = (const char *)text->data,
                                   .len = text->len};

    identify(&lines);
    return l->taker.take(l->taker.arg, &lines, err);
}

static int after_object(void *arg, const struct readings_object *o,
                        enum readings_outcome outcome, struct err *err)
{
    struct readings_live *l = arg;

    if (outcome == READINGS_UNREADABLE || outcome == READINGS_DENIED) {
        return unreadable_object(l, o, err);
    }
    if (outcome == READINGS_FAILED) {
        err_set(&l->failure, ERR_UNAVAILABLE, "s3://%s/%.200s: %s",
                l->job->source.bucket, o->name, err->text);
        readings_arrivals_add(
            &l->failed, (struct readings_arrival){mem_strdup(o->key), o->size,
                                                  o->received_ms});
    }
    return 0;
}

/* Leaves o->name nullptr if @a need not be fetched. */
static int plan_object(struct readings_live *l,
                       const struct readings_arrival *a,
                       struct readings_object *o, struct err *err)
{
    struct reading_origin origin = {.first_line = LIVE_LINE_UNKNOWN,
                                    .received_ms = a->received_ms};
    struct readings_lines lines = {.origin = &origin, .is_listed = true};
    int rc;

    *o = (struct readings_object){
        .key = a->key, .size = a->size, .received_ms = a->received_ms};
    rc = open_name(l, o, err);
    /* Only its content tells which reading a key of a program's choice has. */
    if (o->name == nullptr || o->kind == READINGS_PUT) {
        return rc;
    }
    origin.name = o->name;
    origin.is_single = o->kind == READINGS_MESSAGE;
    identify(&lines);
    if (is_unwanted(l, &lines)) {
        free(o->name);
        o->name = nullptr;
    }
    return 0;
}

int readings_live_fetch(struct readings_live *l, struct readings_arrivals *all,
                        struct err *err)
{
    const struct readings_visitor v = {
        .text = take_text, .object = after_object, .arg = l};
    struct readings_object *objects =
        mem_calloc(all->count + 1, sizeof *objects);
    struct readings_hour wanted = {.objects = objects};
    int rc = 0;

    CHECK(l->failed.count == 0);
    for (size_t i = 0; i < all->count && rc == 0; i++) {
        rc = plan_object(l, &all->items[i], &objects[wanted.count], err);
        wanted.count += objects[wanted.count].name != nullptr;
    }
    if (rc == 0) {
        rc = readings_fetch(l->fetcher, &wanted, &v, err);
    }
    for (size_t i = 0; i < wanted.count; i++) {
        free(objects[i].name);
    }
    free(objects);
    if (rc != 0) {
        readings_arrivals_free(&l->failed);
        return rc;
    }
    readings_arrivals_free(all);
    *all = l->failed;
    l->failed = (struct readings_arrivals){};
    return all->count == 0
               ? 0
               : err_set(err, ERR_UNAVAILABLE, "%s", l->failure.text);
}

/* ---- life ---- */

struct readings_live *readings_live_new(const struct readings_job *job,
                                        struct s3_client *c,
                                        const struct readings_taker *taker)
{
    struct readings_live *l = mem_alloc(sizeof *l);

    l->job = job;
    l->client = c;
    l->taker = *taker;
    l->begun_ms = clock_mono_ms();
    l->fetcher = readings_fetcher_new(c, job->source.bucket, &job->identities);
    return l;
}

void readings_live_free(struct readings_live *l)
{
    if (l != nullptr) {
        readings_fetcher_free(l->fetcher);
        free(l);
    }
}
