#include "cli/remotes/move_wait.h"

#include <stdio.h>
#include <sys/param.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/text.h"
#include "cli/frame/answer.h"
#include "cli/frame/progress.h"
#include "cli/remotes/move_report.h"

#define POLL_FIRST_MS 20
#define POLL_MAX_MS 1000
#define LOG_EVERY_MS 30000 /* a container's log has no bar, and gets lines */

enum move_copy move_copy_judge(struct move_copy_facts f)
{
    /* Without a start, no pass is due, and the last one may be long ago. */
    if (f.after_start && !f.is_listing && f.pass_fails) {
        return MOVE_COPY_FAILS;
    }
    if ((f.after_start && f.is_listing) || f.has_order) {
        return MOVE_COPYING;
    }
    if (!f.has_bytes_away) {
        return MOVE_COPIED;
    }
    return f.fetch_fails && f.idle_ms >= MOVE_PATIENCE_MS ? MOVE_COPY_FAILS
                                                          : MOVE_COPYING;
}

enum move_counted move_count_judge(struct move_count_facts f)
{
    if (!f.is_late) {
        return MOVE_COUNT_AGREES;
    }
    if (f.counts >= MOVE_COUNTS_MAX) {
        return MOVE_COUNT_DISAGREES;
    }
    return f.silent_ms >= MOVE_COUNT_SILENCE_MS ? MOVE_COUNT_STOPPED
                                                : MOVE_COUNT_AWAITED;
}

static void pause_longer(uint64_t *ms)
{
    clock_sleep_ms(*ms);
    *ms = MIN(*ms + *ms / 4, POLL_MAX_MS);
}

/* ---- the copy ---- */

struct sum {
    uint64_t versions, bytes, away_bytes;
};

struct watch {
    const char *remote;
    bool after_start;
    struct sum sum;
    uint64_t changed_ms, logged_ms;
    struct progress *bar;
};

static uint64_t fetched_of(struct sum s)
{
    return s.bytes - MIN(s.away_bytes, s.bytes);
}

static struct sum add_up(const struct answer *moves, const char *remote)
{
    struct sum s = {.versions = 0};

    ANSWER_EACH (move, moves->root, "moves") {
        if (answer_is(move, "remote", remote)) {
            s.versions += MAX(answer_u64(move, "last.versions"),
                              answer_u64(move, "pass.versions"));
            s.bytes += MAX(answer_u64(move, "last.bytes"),
                           answer_u64(move, "pass.bytes"));
            s.away_bytes += answer_u64(move, "away_bytes");
        }
    }
    return s;
}

static void print_sum(const char *remote, struct sum s)
{
    char fetched[TEXT_SIZE_MAX], all[TEXT_SIZE_MAX];

    printf("%s: %llu versions are listed, and %s of %s are fetched\n", remote,
           (unsigned long long)s.versions,
           text_size_human(fetched_of(s), fetched),
           text_size_human(s.bytes, all));
    fflush(stdout);
}

static void show_progress(struct watch *w, struct sum now)
{
    const uint64_t now_ms = clock_mono_ms();

    /* The total grows until the buckets are listed. */
    if (w->bar == NULL || now.bytes != w->sum.bytes) {
        progress_free(w->bar);
        w->bar = progress_new(w->remote, now.bytes, false);
        progress_skip(w->bar, fetched_of(now));
    } else {
        progress_add(w->bar,
                     (int64_t)fetched_of(now) - (int64_t)fetched_of(w->sum));
    }
    if (now.away_bytes != w->sum.away_bytes) {
        w->changed_ms = now_ms;
    }
    w->sum = now;
    if (isatty(STDERR_FILENO) != 1 && now_ms >= w->logged_ms + LOG_EVERY_MS) {
        w->logged_ms = now_ms;
        print_sum(w->remote, now);
    }
}

static enum move_copy judge_move(const struct watch *w,
                                 const struct json_node *move)
{
    const bool has_trouble = !answer_is(move, "pass.trouble", "");

    if (!answer_is(move, "remote", w->remote)) {
        return MOVE_COPIED;
    }
    /* A start clears due_ms, and the pass sets it when it ends or fails. */
    return move_copy_judge((struct move_copy_facts){
        .after_start = w->after_start,
        .has_order = !answer_is(move, "order", "") && !has_trouble,
        .is_listing = answer_u64(move, "pass.due_ms") == 0 ||
                      (answer_u64(move, "last.done_ms") == 0 && !has_trouble),
        .pass_fails = has_trouble || answer_u64(move, "last.failed") > 0,
        .has_bytes_away = answer_u64(move, "away_bytes") > 0,
        .fetch_fails = answer_u64(move, "fetched.failed") > 0 ||
                       !answer_is(move, "read_trouble", ""),
        .idle_ms = clock_mono_ms() - w->changed_ms});
}

static enum move_copy judge_moves(const struct watch *w,
                                  const struct answer *moves)
{
    enum move_copy all = MOVE_COPIED;

    ANSWER_EACH (move, moves->root, "moves") {
        const enum move_copy one = judge_move(w, move);
        all = MAX(all, one);
    }
    return all;
}

static int refuse_copy(const struct watch *w, const struct answer *moves,
                       struct err *err)
{
    move_report_head();
    ANSWER_EACH (move, moves->root, "moves") {
        if (judge_move(w, move) == MOVE_COPY_FAILS) {
            move_report_row(move);
        }
    }
    return err_set(err, ERR_IO, "not everything can be copied, as shown");
}

int move_wait_for_copy(struct s3_client *client, const char *remote,
                       bool after_start, struct err *err)
{
    struct watch w = {.remote = remote,
                      .after_start = after_start,
                      .changed_ms = clock_mono_ms(),
                      .logged_ms = clock_mono_ms()};
    enum move_copy state = MOVE_COPYING;
    struct answer moves = {0};
    int rc;

    for (uint64_t ms = POLL_FIRST_MS;; pause_longer(&ms)) {
        rc = answer_ask(client, "GET", "/-/moves", NULL, &moves, err);
        if (rc == 0) {
            show_progress(&w, add_up(&moves, remote));
            state = judge_moves(&w, &moves);
        }
        if (rc != 0 || state != MOVE_COPYING) {
            break;
        }
    }
    progress_free(w.bar);
    if (rc == 0 && state == MOVE_COPY_FAILS) {
        rc = refuse_copy(&w, &moves, err);
    } else if (rc == 0 && after_start) {
        print_sum(remote, w.sum);
    }
    answer_free(&moves);
    return rc;
}

/* ---- MinIO's count ---- */

/* MinIO counts all buckets together, so they share the limits of the wait. */
struct counts {
    struct move_count_facts facts;
    uint64_t counted_ms; /* the latest, by MinIO's clock */
    uint64_t seen_ms;    /* when that one was first seen here */
};

static int ask_count(struct s3_client *client, const char *bucket,
                     struct counts *c, struct err *err)
{
    struct answer a = {0};
    int rc = answer_ask(client, "GET", "/-/moves/source",
                        STRINGS("bucket", bucket, "count", "true"), &a, err);

    if (rc != 0) {
        return rc;
    }
    if (answer_u64(a.root, "counted_ms") > c->counted_ms) {
        c->counted_ms = answer_u64(a.root, "counted_ms");
        c->seen_ms = clock_mono_ms();
        c->facts.counts++;
    }
    c->facts.is_late = answer_bool(a.root, "late");
    c->facts.silent_ms = clock_mono_ms() - c->seen_ms;
    answer_free(&a);
    return 0;
}

static int await_count(struct s3_client *client, const char *bucket,
                       struct counts *c, struct err *err)
{
    for (uint64_t ms = POLL_FIRST_MS;; pause_longer(&ms)) {
        int rc = ask_count(client, bucket, c, err);
        if (rc != 0 || move_count_judge(c->facts) != MOVE_COUNT_AWAITED) {
            return rc;
        }
        if (ms == POLL_FIRST_MS) {
            printf(
                "%s: waiting until MinIO has counted its objects, which can "
                "take some minutes\n",
                bucket);
            fflush(stdout);
        }
    }
}

int move_wait_for_count(struct s3_client *client, const char *remote,
                        struct err *err)
{
    struct counts c = {.seen_ms = clock_mono_ms()};
    struct answer moves = {0};
    int rc = answer_ask(client, "GET", "/-/moves", NULL, &moves, err);

    if (rc != 0) {
        return rc;
    }
    ANSWER_EACH (move, moves.root, "moves") {
        if (rc == 0 && answer_is(move, "remote", remote) &&
            !answer_bool(move, "proved")) {
            rc = await_count(client, answer_text(move, "bucket"), &c, err);
        }
    }
    answer_free(&moves);
    return rc;
}
