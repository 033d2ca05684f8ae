#include "cli/readings/readings_latest.h"

#include <search.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/number.h"
#include "base/text.h"
#include "cli/readings/readings_output.h"

/* Devices that nobody has followed get so long to send their pieces. The wait
 * goes on while more come, but not for ever. */
constexpr uint64_t WAKING_MS = 600;
constexpr uint64_t WAKING_MORE_MS = 100;
constexpr uint64_t WAKING_MAX_MS = 3000;
/* Earlier objects may have further keys. All folders share about so many of
 * them, which take a fraction of a second. */
constexpr uint64_t EARLIER_OBJECTS = 1000;
constexpr uint64_t EARLIER_BYTES = 8 << 20;
constexpr uint64_t DEPTH_MAX = 32; /* over a day of hourly objects */

/* ---- the newest lines of an object ---- */

struct picking {
    const struct readings_job *job;
    reading_sink_f sink;
    void *arg;
    bool shows_repeats; /* as readings_latest_read does */
    bool has_given;     /* a row of the present line */
};

struct line {
    char *key; /* first, for text_order */
    const char *text;
    size_t len;
    uint32_t number;
    bool has_repeat; /* An earlier line of its key has been passed on. */
};

static int give(void *arg, const struct reading *r, struct err *err)
{
    struct picking *p = arg;

    p->has_given = true;
    return p->sink(p->arg, r, err);
}

/* Appends the key of a gathered line as it is written there, which spares the
 * parsing of all older lines. A log's lines have one key, and get "". */
static void put_key(const struct readings_lines *lines, const char *line,
                    size_t len, struct buf *out)
{
    static const char member[] = ",\"key\":\"";
    const char *start = memmem(line, len, member, strlen(member));
    const char *end = line + len, *p;

    buf_str(out, "");
    if (lines->origin->is_log || start == nullptr) {
        return;
    }
    start += strlen(member);
    for (p = start; p < end && *p != '"'; p++) {
        p += *p == '\\' && p + 1 < end;
    }
    buf_append(out, start, (size_t)(p - start));
}

static uint32_t count_breaks(const struct readings_lines *lines)
{
    uint32_t count = 0;

    for (size_t at = 0; at < lines->len; at++, count++) {
        const char *found = memchr(lines->text + at, '\n', lines->len - at);

        if (found == nullptr) {
            break;
        }
        at = (size_t)(found - lines->text);
    }
    return count;
}

static void line_free(void *item)
{
    struct line *l = item;

    free(l->key);
    free(l);
}

static int give_line(struct picking *p, const struct readings_lines *lines,
                     const struct line *l, struct err *err)
{
    p->has_given = false;
    return readings_lines_give(p->job, lines, l->number, l->text, l->len, give,
                               p, err);
}

/* *@given has the newest line of each key that has been passed on. */
static int pick_line(struct picking *p, const struct readings_lines *lines,
                     struct line l, void **given, struct err *err)
{
    struct line **newest = tfind(&l, given, text_order);
    int rc;

    if (newest != nullptr && (!p->shows_repeats || (*newest)->has_repeat)) {
        return 0;
    }
    rc = give_line(p, lines, &l, err);
    if (rc != 0 || !p->has_given || p->job->shape.senml) {
        return rc;
    }
    if (newest != nullptr) {
        (*newest)->has_repeat = true;
        return give_line(p, lines, *newest, err);
    }
    l.key = mem_strdup(l.key);
    newest = tsearch(mem_dup(&l, sizeof l), given, text_order);
    CHECK(newest != nullptr);
    return 0;
}

/* Goes backwards. The records of SenML packs may differ from pack to pack, so
 * all of those are read. */
static int pick(void *arg, const struct readings_lines *lines, struct err *err)
{
    struct picking *p = arg;
    uint32_t number = lines->first + count_breaks(lines);
    struct buf key = {};
    void *given = nullptr;
    int rc = 0;

    for (size_t end = lines->len; end > 0 && rc == 0; number--) {
        const char *before = memrchr(lines->text, '\n', end);
        size_t at = before != nullptr ? (size_t)(before - lines->text) + 1 : 0;
        size_t len = end - at;

        end = at > 0 ? at - 1 : 0;
        buf_clear(&key);
        put_key(lines, lines->text + at, len, &key);
        if (len > 0) {
            const struct line l = {(char *)key.data, lines->text + at, len,
                                   number, false};

            rc = pick_line(p, lines, l, &given, err);
        }
    }
    tdestroy(given, line_free);
    buf_free(&key);
    return rc;
}

/* ---- the store ---- */

struct pass {
    size_t depth;
    uint64_t objects, bytes; /* that were listed */
    struct readings_arrivals failed;
    struct err failure; /* of the last of those */
};

static int fetch_page(struct readings_live *live,
                      struct readings_arrivals *page, struct pass *pass,
                      struct err *err)
{
    int rc;

    for (size_t i = 0; i < page->count; i++) {
        pass->objects++;
        pass->bytes += page->items[i].size;
    }
    rc = readings_live_fetch(live, page, err);
    if (rc != ERR_UNAVAILABLE) {
        return rc;
    }
    pass->failure = *err;
    readings_arrivals_move(page, &pass->failed);
    return 0;
}

static int read_stored(struct readings_live *live, struct pass *pass,
                       struct err *err)
{
    struct readings_listing listing = {.depth = pass->depth};
    struct readings_arrivals page = {};
    int rc;

    do {
        rc = readings_live_list(live, READINGS_NEWEST, &listing, &page, err);
        if (rc == 0) {
            rc = fetch_page(live, &page, pass, err);
        }
    } while (rc == 0 && listing.until != nullptr);
    readings_arrivals_free(&page);
    readings_listing_free(&listing);
    return rc;
}

/* An earlier object may be sealed to a key that its owner has retired. So those
 * that cannot be read are only named. */
static int read_earlier(struct picking *p, struct s3_client *c,
                        const struct pass *newest, struct err *err)
{
    struct readings_job job = *p->job;
    struct readings_live *live;
    struct pass earlier = {};
    int rc;

    if (newest->bytes > 0) {
        earlier.depth = smaller_u64(
            DEPTH_MAX, smaller_u64(EARLIER_OBJECTS / newest->objects,
                                   EARLIER_BYTES / newest->bytes));
    }
    if (earlier.depth < 2) {
        return 0;
    }
    job.skip_unreadable = true;
    live = readings_live_new(&job, c,
                             &(struct readings_taker){.take = pick, .arg = p});
    rc = read_stored(live, &earlier, err);
    if (earlier.failed.count > newest->failed.count) {
        readings_say("skipped %s", earlier.failure.text);
    }
    readings_arrivals_free(&earlier.failed);
    readings_live_free(live);
    return rc;
}

/* Reads what the servers have, and what comes until @until_ms. */
static int read_pieces(struct readings_live *live, uint64_t until_ms,
                       struct err *err)
{
    uint64_t last_ms = clock_mono_ms() + WAKING_MAX_MS;
    struct readings_poll poll = {.age_max_ms = INT64_MAX};
    bool is_waking = until_ms > 0;

    for (;;) {
        int rc = readings_live_poll(live, &poll, err);
        uint64_t now = clock_mono_ms();

        if (is_waking && poll.pieces > 0) {
            until_ms = larger_u64(until_ms, now + WAKING_MORE_MS);
        }
        if (rc != 0 || (poll.pieces == 0 && now >= until_ms) ||
            now >= last_ms) {
            return rc;
        }
        poll.wait_ms = larger_u64(until_ms, now) - now;
    }
}

static int read_all(struct picking *p, struct s3_client *c, struct pass *newest,
                    struct err *err)
{
    struct readings_live *live = readings_live_new(
        p->job, c, &(struct readings_taker){.take = pick, .arg = p});
    struct readings_poll first = {.age_max_ms = INT64_MAX};
    uint64_t begun_ms = clock_mono_ms();
    /* The devices wake while the objects are read. */
    int rc = readings_live_poll(live, &first, err);

    if (rc == 0 && (rc = read_stored(live, newest, err)) == 0 &&
        (rc = read_earlier(p, c, newest, err)) == 0) {
        rc = read_pieces(live, first.has_begun ? begun_ms + WAKING_MS : 0, err);
    }
    readings_live_free(live);
    return rc;
}

int readings_latest_read(const struct readings_job *job, struct s3_client *c,
                         struct readings_arrivals *failed, reading_sink_f sink,
                         void *arg, struct err *err)
{
    struct picking p = {
        .job = job, .sink = sink, .arg = arg, .shows_repeats = true};
    struct pass newest = {};
    int rc = read_all(&p, c, &newest, err);

    if (rc == 0) {
        readings_arrivals_move(&newest.failed, failed);
    }
    readings_arrivals_free(&newest.failed);
    return rc;
}

/* ---- printing ---- */

struct latest {
    char *name; /* its device, key and SenML record */
    uint64_t time_ms;
    uint32_t number; /* of its line, which orders those of one millisecond */
    struct buf line;
};

struct all_latest {
    void *tree;
    struct buf text;
};

static int by_name(const void *a, const void *b)
{
    const struct latest *x = a, *y = b;

    return strverscmp(x->name, y->name);
}

static void latest_free(void *item)
{
    struct latest *l = item;

    free(l->name);
    buf_wipe(&l->line);
    free(l);
}

static int keep_newest(void *arg, const struct reading *r, struct err *)
{
    struct all_latest *all = arg;
    struct latest *fresh = mem_alloc(sizeof *fresh), **node, *kept;
    struct reading shown = *r;

    fresh->name =
        mem_printf("%s\1%s\1%s", r->device != nullptr ? r->device : "", r->key,
                   r->record != nullptr ? r->record : "");
    node = tsearch(fresh, &all->tree, by_name);
    CHECK(node != nullptr);
    kept = *node;
    if (kept != fresh) {
        latest_free(fresh);
    }
    if (r->time_ms < kept->time_ms ||
        (r->time_ms == kept->time_ms && r->line < kept->number)) {
        return 0;
    }
    kept->time_ms = r->time_ms;
    kept->number = r->line;
    shown.id = nullptr;
    shown.now_ms = clock_real_ms();
    buf_clear(&kept->line);
    readings_line(READINGS_JSONL, &shown, &kept->line);
    return 0;
}

static void put_latest(const void *node, VISIT which, void *arg)
{
    const struct latest *l = *(struct latest *const *)node;
    struct all_latest *all = arg;

    if (which == postorder || which == leaf) {
        buf_append(&all->text, l->line.data, l->line.len);
    }
}

int readings_latest_print(const struct readings_job *job, struct s3_client *c,
                          struct err *err)
{
    struct all_latest all = {};
    struct picking p = {.job = job, .sink = keep_newest, .arg = &all};
    struct pass newest = {};
    int rc = read_all(&p, c, &newest, err);

    if (rc == 0 && newest.failed.count > 0) {
        rc = err_set(err, ERR_UNAVAILABLE, "%s", newest.failure.text);
    }
    if (rc == 0) {
        twalk_r(all.tree, put_latest, &all);
        if (all.text.len == 0 && !job->quiet) {
            readings_say(
                "found no readings and no log lines for this prefix and these "
                "filters");
        }
        rc = readings_print(&all.text, err);
    }
    buf_wipe(&all.text);
    tdestroy(all.tree, latest_free);
    readings_arrivals_free(&newest.failed);
    return rc;
}
