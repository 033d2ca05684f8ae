#include "cli/readings/readings_feed.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/number.h"
#include "base/rng.h"
#include "cli/frame/cli.h"
#include "cli/readings/readings_output.h"
#include "cli/readings/readings_place.h"
#include "client/s3_client.h"
#include "fleet/live.h"

constexpr uint64_t WAIT_MS = 1000; /* for a piece */
/* A server that has lost its power says nothing, and another may take over. */
constexpr uint64_t STALL_MS = 10'000;
constexpr uint64_t SAVE_MS = 5000;
constexpr uint64_t ERASURES_MS = 2000; /* between two looks for them */
/* Deletions may go on for long, so a renewal for them pauses in proportion. */
constexpr uint64_t RENEWAL_PAUSE_FACTOR = 10;
/* A single reading that is younger may have replaced the one that was listed,
 * and the next listing then brings it again. */
constexpr uint64_t REPLACING_MS = 60'000;
/* A listing reads every row below the prefix. So it pauses for many times as
 * long as it took, which bounds its share of a server's processor. */
constexpr uint64_t LISTING_PAUSE_MIN_MS = 3000;
constexpr uint64_t LISTING_PAUSE_FACTOR = 30;
/* The listing waits while more objects than these cannot be fetched. */
constexpr size_t PENDING_MAX = 1000;
constexpr uint64_t RETRY_MIN_MS = 100;
constexpr uint64_t RETRY_MAX_MS = 2000;

/* Its times are monotonic. */
struct run {
    const struct readings_feed *feed;
    struct readings_job
        job; /* the feed's, with the period of its first start */
    char *source;
    struct s3_client *client; /* nullptr after a failure */
    struct readings_live *live;
    struct readings_place place;
    bool has_changed; /* since it was saved */
    uint64_t saved_ms;
    uint64_t listing_due_ms, listing_took_ms;
    size_t pruned_count;
    bool is_renewed;
    uint64_t erasures, covered_erasure, erasures_due_ms;
    bool has_deletion; /* since the last renewal */
    uint64_t deletion_due_ms;
    unsigned failures; /* in a row */
    bool was_denied;   /* the last turn */
    bool has_sink_failed;
    bool has_told_trouble, has_told_pending;
};

/* ---- lines ---- */

static bool is_surely_listed(const struct run *run,
                             const struct readings_lines *lines)
{
    return lines->is_listed && (!lines->origin->is_single ||
                                lines->origin->received_ms + REPLACING_MS <
                                    run->place.listing.time_ms);
}

static bool has_lines(void *arg, const struct readings_lines *lines)
{
    struct run *run = arg;
    struct readings_seen *seen = &run->place.seen;

    if (!readings_seen_has(seen, lines->stream, READINGS_WHOLE)) {
        /* At the limit, the listing alone brings the readings. */
        return !lines->is_listed && seen->count >= READINGS_STREAMS_MAX;
    }
    if (lines->is_listed) {
        readings_seen_add(seen, lines->stream, READINGS_WHOLE, true,
                          lines->origin->received_ms);
    }
    return true;
}

static int take_lines(void *arg, const struct readings_lines *lines,
                      struct err *err)
{
    struct run *run = arg;
    const struct readings_feed *f = run->feed;
    struct readings_range range = {lines->first, lines->first};

    for (size_t at = 0, len; at < lines->len; at += len + 1, range.to++) {
        const char *line = lines->text + at;
        const char *end = memchr(line, '\n', lines->len - at);
        const struct readings_range one = {range.to, range.to + 1};

        len = end != nullptr ? (size_t)(end - line) : lines->len - at;
        if (!readings_seen_has(&run->place.seen, lines->stream, one) &&
            readings_lines_give(&run->job, lines, one.from, line, len,
                                f->reading, f->arg, err) != 0) {
            run->has_sink_failed = true;
            return ERR_IO;
        }
    }
    if (lines->is_whole) {
        range = READINGS_WHOLE;
    }
    if (range.from < range.to) {
        readings_seen_add(&run->place.seen, lines->stream, range,
                          is_surely_listed(run, lines),
                          lines->origin->received_ms);
        run->has_changed = true;
    }
    return 0;
}

/* ---- the place ---- */

static int flush(struct run *run, bool is_durable, struct err *err)
{
    const struct readings_feed *f = run->feed;

    if (f->flush != nullptr && f->flush(f->arg, is_durable, err) != 0) {
        run->has_sink_failed = true;
        return ERR_IO;
    }
    return 0;
}

static int save(struct run *run, struct err *err)
{
    const char *path = run->feed->path;
    int rc;

    CHECK(!run->has_sink_failed);
    rc = flush(run, path != nullptr && run->has_changed, err);
    if (rc == 0 && path != nullptr && run->has_changed) {
        rc = readings_place_save(path, run->source, &run->place, err);
    }
    run->has_changed = rc != 0;
    run->saved_ms = clock_mono_ms();
    return rc == 0 ? 0 : ERR_IO;
}

/* Asks for the present place, and so for the mark of erasures. */
static int ask_present(struct run *run, struct readings_listing *out,
                       struct err *err)
{
    struct readings_arrivals none = {};
    int rc = readings_live_list(run->live, READINGS_NONE, out, &none, err);

    readings_arrivals_free(&none);
    return rc;
}

static int begin(struct run *run, struct err *err)
{
    struct readings_listing *listing = &run->place.listing;
    int rc = ask_present(run, listing, err);

    if (rc != 0) {
        return rc;
    }
    listing->since_ms = run->job.source.period.since_ms;
    if (listing->since_ms > 0) {
        free(listing->since);
        listing->since = nullptr;
    }
    run->place.started_ms = clock_real_ms();
    run->has_changed = true;
    return save(run, err);
}

/* ---- turns ---- */

static int renew(struct run *run, bool is_for_erasure, struct err *err)
{
    const struct readings_renewal renewal = {
        .client = run->client,
        .is_for_erasure = is_for_erasure,
        .covered_erasure = run->covered_erasure,
        .pending = &run->place.pending};
    uint64_t begun_ms = clock_mono_ms(), now_ms;
    int rc;

    readings_seen_free(&run->place.seen);
    rc = run->feed->renew(run->feed->arg, &renewal, err);
    now_ms = clock_mono_ms();
    if (rc == 0 && run->has_deletion) {
        run->has_deletion = false;
        run->deletion_due_ms =
            now_ms + RENEWAL_PAUSE_FACTOR * (now_ms - begun_ms);
    }
    return rc;
}

static int look_for_removals(struct run *run, struct err *err)
{
    struct readings_listing present = {};
    bool has_erasure;
    int rc;

    if (run->feed->renew == nullptr || clock_mono_ms() < run->erasures_due_ms) {
        return 0;
    }
    rc = ask_present(run, &present, err);
    has_erasure = !run->is_renewed || present.erasures != run->erasures;
    if (rc == 0 && (has_erasure || (run->has_deletion &&
                                    clock_mono_ms() >= run->deletion_due_ms))) {
        rc = renew(run, has_erasure, err);
    }
    if (rc == 0) {
        run->is_renewed = true;
        run->erasures = present.erasures;
        run->covered_erasure = present.newest_erasure;
        run->erasures_due_ms = clock_mono_ms() + ERASURES_MS;
    }
    readings_listing_free(&present);
    return rc;
}

static int poll_pieces(struct run *run, struct err *err)
{
    uint64_t now = clock_mono_ms(), real = clock_real_ms();
    uint64_t running_ms = real - smaller_u64(real, run->place.started_ms);
    struct readings_poll poll = {
        .wait_ms =
            smaller_u64(larger_u64(run->listing_due_ms, now) - now, WAIT_MS)};
    int rc;

    /* A piece ages while the request is on its way, and while it waits. */
    poll.age_max_ms = smaller_u64(running_ms + WAIT_MS, LIVE_JOIN_MS);
    if (run->feed->takes_earlier) {
        poll.age_max_ms = INT64_MAX;
    }
    rc = readings_live_poll(run->live, &poll, err);
    run->has_deletion |= poll.has_deletion;
    return rc;
}

/* An object that cannot be fetched stays pending, and holds up no other. */
static int fetch_pending(struct run *run, struct err *err)
{
    int rc = readings_live_fetch(run->live, &run->place.pending, err);

    if (rc == ERR_UNAVAILABLE && !run->has_told_pending) {
        readings_say("will try again: %s", err->text);
    }
    run->has_told_pending = rc == ERR_UNAVAILABLE;
    return rc == ERR_UNAVAILABLE ? 0 : rc;
}

static int list_page(struct run *run, struct err *err)
{
    struct readings_place *p = &run->place;
    size_t failed = p->pending.count;
    uint64_t begun = clock_mono_ms();
    bool has_ended = failed >= PENDING_MAX;
    int rc = 0;

    if (!has_ended) {
        rc = readings_live_list(run->live, READINGS_ALL, &p->listing,
                                &p->pending, err);
        has_ended = p->listing.until == nullptr;
    }
    run->listing_took_ms += clock_mono_ms() - begun;
    run->has_changed |= p->pending.count > 0;
    /* Until they are fetched, the pending objects of a saved place may have
     * lines that were given, and must be remembered. */
    if (rc != 0 || (!has_ended && p->pending.count == failed)) {
        return rc;
    }
    if ((rc = fetch_pending(run, err)) != 0) {
        return rc;
    }
    /* A follower that catches up must not remember all that it has missed. */
    if (has_ended || p->seen.count > 2 * run->pruned_count) {
        readings_seen_prune(
            &p->seen, p->listing.time_ms,
            p->listing.until == nullptr && p->pending.count == 0);
        run->pruned_count = p->seen.count;
    }
    if (has_ended) {
        run->listing_due_ms =
            clock_mono_ms() +
            larger_u64(LISTING_PAUSE_MIN_MS,
                       LISTING_PAUSE_FACTOR * run->listing_took_ms);
        run->listing_took_ms = 0;
    }
    return 0;
}

/* Each new client reads the credentials again, which may have been renewed. */
static int connect_anew(struct run *run, struct err *err)
{
    const struct readings_taker taker = {has_lines, take_lines, run};
    struct cli_options options = *run->feed->options;
    int rc;

    if (options.answer_timeout_ms == 0) {
        options.answer_timeout_ms = STALL_MS;
    }
    rc = cli_open(&options, &run->client, err);
    if (rc == 0) {
        run->live = readings_live_new(&run->job, run->client, &taker);
    }
    return rc;
}

static void disconnect(struct run *run)
{
    readings_live_free(run->live);
    run->live = nullptr;
    if (run->client != nullptr) {
        s3_client_free(run->client);
        run->client = nullptr;
    }
}

static int take_turn(struct run *run, struct err *err)
{
    int rc = run->client == nullptr ? connect_anew(run, err) : 0;

    if (rc != 0) {
        return rc;
    }
    if (run->place.started_ms == 0 && (rc = begin(run, err)) != 0) {
        return rc;
    }
    if ((rc = look_for_removals(run, err)) != 0 ||
        (rc = poll_pieces(run, err)) != 0 ||
        (rc = flush(run, false, err)) != 0) {
        return rc;
    }
    if (clock_mono_ms() >= run->listing_due_ms &&
        (rc = list_page(run, err)) != 0) {
        return rc;
    }
    return clock_mono_ms() - run->saved_ms >= SAVE_MS ? save(run, err)
                                                      : flush(run, false, err);
}

/* ---- failures ---- */

/* A server of an earlier release may answer during an upgrade. A refusal counts
 * once it has been repeated with credentials that were read anew. */
static bool may_pass(const struct run *run, int rc)
{
    if (run->place.started_ms == 0 || run->has_sink_failed) {
        return false;
    }
    return rc == ERR_UNAVAILABLE || rc == ERR_UNSUPPORTED ||
           (rc == ERR_DENIED && !run->was_denied);
}

static void tell_trouble(struct run *run, const char *why)
{
    const struct readings_feed *f = run->feed;

    if (run->has_told_trouble == (why != nullptr)) {
        return;
    }
    run->has_told_trouble = why != nullptr;
    if (why != nullptr) {
        readings_say("waiting for the store: %s", why);
    } else {
        readings_say("the store answers again");
    }
    if (f->trouble != nullptr) {
        f->trouble(f->arg, why);
    }
}

static int follow(struct run *run, struct err *err)
{
    while (!atomic_load(run->feed->must_stop)) {
        int rc = take_turn(run, err);

        if (rc != 0 && !may_pass(run, rc)) {
            return rc;
        }
        run->was_denied = rc == ERR_DENIED;
        if (rc == 0) {
            run->failures = 0;
            tell_trouble(run, nullptr);
            continue;
        }
        if (!run->was_denied) {
            tell_trouble(run, err->text);
        }
        disconnect(run);
        if ((rc = flush(run, false, err)) != 0) {
            return rc;
        }
        run->listing_due_ms = run->listing_took_ms = 0;
        clock_sleep_ms(
            rng_pause_ms(run->failures++, RETRY_MIN_MS, RETRY_MAX_MS));
    }
    return 0;
}

int readings_feed_run(const struct readings_feed *f, struct err *err)
{
    struct run run = {
        .feed = f,
        .job = *f->job,
        .source = mem_printf("s3://%s/%s", f->job->source.bucket,
                             readings_scope(&f->job->source).text)};
    struct err unsaved = {};
    int rc = 0;

    if (f->path != nullptr) {
        rc = readings_place_load(f->path, run.source, &run.place, err);
    }
    if (run.place.started_ms != 0) {
        run.job.source.period.since_ms = run.place.listing.since_ms;
    }
    if (rc == 0) {
        rc = follow(&run, err);
    }
    if (run.place.started_ms != 0 && !run.has_sink_failed &&
        save(&run, &unsaved) != 0 && rc == 0) {
        rc = err_set(err, ERR_IO, "%s", unsaved.text);
    }
    disconnect(&run);
    readings_place_free(&run.place);
    free(run.source);
    return rc;
}
