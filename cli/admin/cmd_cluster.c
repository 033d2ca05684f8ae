/* godwit cluster: what concerns all servers at once. */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/err.h"
#include "cli/frame/answer.h"
#include "cli/frame/cli.h"
#include "cli/frame/result.h"
#include "cli/frame/warnings.h"

#define POLL_MS 500
#define SAY_MS 5000  /* when there is no terminal */
#define PLAN_MS 3000 /* the mover has planned by then */
/* A drive that is being emptied, and loses no shard for this long, is stuck. */
#define STILL_MS 300000
/* A server that cannot open the catalogue stays in its start for ever. */
#define START_MS 300000

struct options {
    struct cli_options common;
    bool wait;
};

static const struct config_row table[] = {
    CLI_ROW(struct options, "wait", BOOL, wait, "true", 0, 0, NULL,
            "rebalance: wait and show progress until all data has moved; "
            "--no-wait returns at once."),
    CLI_ROW_DATA(struct options),
    CLI_ROW_JSON(struct options),
    CLI_ROWS(struct options),
    CLI_ROWS_END,
};

struct progress {
    uint64_t left, held, homeless, degraded;
    uint64_t to_drain; /* slots on drives that are being emptied */
    uint64_t behind;   /* shards on those of them that answer */
    uint64_t silent;   /* those of them that do not */
    uint64_t starting; /* the id of a server that has not finished its start */
    bool incomplete; /* shards are missing, or the servers are still checking */
    struct answer status;
};

static bool is_draining(const struct json_node *status,
                        const struct json_node *drive)
{
    ANSWER_EACH (s, status, "cluster.servers?") {
        if (answer_u64(s, "id") == answer_u64(drive, "server") &&
            answer_is(s, "state", "draining")) {
            return true;
        }
    }
    return answer_bool(drive, "draining?");
}

static bool is_starting(const struct json_node *record)
{
    return answer_bool(record, "starting?") ||
           answer_is(record, "state", "awaited");
}

/* No plan counts the drives of a server before it has started. Returns the id
 * of a server that is starting, or 0. One that is down or stale may stay so,
 * and is not waited for. */
static uint64_t find_starting(const struct json_node *status)
{
    ANSWER_EACH (r, status, "records?") {
        if (is_starting(r)) {
            return answer_u64(r, "server");
        }
    }
    return 0;
}

static const char *name_of(const struct json_node *status, uint64_t server)
{
    ANSWER_EACH (s, status, "cluster.servers?") {
        if (answer_u64(s, "id") == server) {
            return answer_text(s, "name");
        }
    }
    return "unnamed";
}

static void warn_of_servers(const struct json_node *status)
{
    ANSWER_EACH (r, status, "records?") {
        uint64_t id = answer_u64(r, "server");

        if (is_starting(r) || answer_is(r, "state", "stale")) {
            warnings_print(
                "server %llu (%s) %s, so more data may move "
                "later; see godwit status",
                (unsigned long long)id, name_of(status, id),
                is_starting(r) ? "has not finished its start"
                               : "sends no health report");
        }
    }
}

/* The layout is empty until the server knows its cluster. The caller frees the
 * last @p->status. */
static int look(const struct options *o, struct progress *p, struct err *err)
{
    struct answer a = {0};
    int rc = cli_ask(&o->common, "GET", "/-/status", NULL, &a, err);

    p->left = answer_u64(a.root, "cluster.layout.moves_left?");
    p->held = answer_u64(a.root, "cluster.layout.moves_held?");
    p->homeless = answer_u64(a.root, "cluster.layout.homeless?");
    p->degraded = answer_u64(a.root, "cluster.layout.degraded?");
    p->incomplete = *answer_text(a.root, "redundancy.state?") != '\0' &&
                    !answer_is(a.root, "redundancy.state", "complete");
    p->starting = find_starting(a.root);
    p->to_drain = p->behind = p->silent = 0;
    ANSWER_EACH (d, a.root, "cluster.drives?") {
        if (is_draining(a.root, d)) {
            bool answers = answer_is(d, "state", "draining") ||
                           answer_is(d, "state", "full");

            p->to_drain += answer_u64(d, "slots");
            p->behind += answers ? answer_u64(d, "shards") : 0;
            p->silent += !answers;
        }
    }
    answer_free(&p->status);
    p->status = a;
    return rc;
}

/* Moves from such a drive wait until it is back, removed or given up. */
static void show_absent_drive(const struct json_node *status)
{
    ANSWER_EACH (d, status, "cluster.drives?") {
        if (answer_u64(d, "slots") > 0 && (answer_is(d, "state", "failed") ||
                                           answer_is(d, "state", "silent"))) {
            answer_print(d, "; drive {id:n} is down: see godwit status");
            return;
        }
    }
}

static void show(const struct progress *p, uint64_t most, bool terminal)
{
    uint64_t done = most > p->left ? most - p->left : 0;

    printf("%s%llu of %llu placement group slots moved", terminal ? "\r" : "",
           (unsigned long long)done, (unsigned long long)most);
    if (p->left == 0 && p->behind > 0) {
        printf("; %llu shards are left to drain",
               (unsigned long long)p->behind);
    }
    if (p->left > 0) {
        show_absent_drive(p->status.root);
    }
    if (p->held > 0) {
        printf("; waiting for a new residency rule's move and --gc-delay");
    }
    if (p->starting != 0) {
        printf("; waiting for server %llu to start",
               (unsigned long long)p->starting);
    }
    fputs(terminal ? "\033[K" : "\n", stdout);
    fflush(stdout);
}

/* A lost slot has its new drive long before its shards are rebuilt there. */
static void conclude(const struct options *o, const struct progress *p)
{
    struct result r;
    struct json_writer *w = result_start(&r, STRINGS("state", "done"));

    json_write_u64(w, "degraded", p->degraded);
    json_write_u64(w, "homeless", p->homeless);
    json_write_bool(w, "complete", p->degraded == 0 && !p->incomplete);
    result_finish(&r, o->common.json);
    printf("nothing is left to move; ");
    if (p->degraded == 0 && p->incomplete) {
        printf(
            "not all shards have been checked and rebuilt: see godwit status");
    } else {
        printf("%llu placement groups are missing shards",
               (unsigned long long)p->degraded);
    }
    if (p->homeless > 0) {
        printf(
            "; no drive is available for some shards: add a drive or a server");
    }
    putchar('\n');
}

/* Until nothing is left, for a time in which a plan would have been made. A
 * drive still has shards for a while after its last slot has moved. */
static int follow(const struct options *o, struct err *err)
{
    bool terminal = isatty(STDOUT_FILENO) != 0, said = false;
    uint64_t most = 0, said_ms = 0, quiet_ms = clock_mono_ms();
    uint64_t behind = 0, changed_ms = quiet_ms;
    uint64_t start_until_ms = quiet_ms + START_MS;
    struct progress p = {0};
    int rc;

    while ((rc = look(o, &p, err)) == 0) {
        uint64_t now = clock_mono_ms();
        if (now >= start_until_ms) {
            p.starting = 0;
        }
        most = p.left > most ? p.left : most;
        if (p.left > 0 || p.starting != 0) {
            quiet_ms = now;
        }
        if (p.left > 0 || p.behind != behind) {
            behind = p.behind;
            changed_ms = now;
        }
        said |= most > 0 || behind > 0 || p.starting != 0;
        if (said && (terminal || said_ms == 0 || now - said_ms > SAY_MS)) {
            show(&p, most, terminal);
            said_ms = now;
        }
        if (now - quiet_ms > PLAN_MS &&
            (behind == 0 || p.to_drain > 0 || now - changed_ms > STILL_MS)) {
            break;
        }
        clock_sleep_ms(POLL_MS);
    }
    if (terminal && said) {
        putchar('\n');
    }
    if (rc == 0) {
        warn_of_servers(p.status.root);
    }
    answer_free(&p.status);
    if (rc == 0 && p.to_drain > 0) {
        return err_set(err, ERR_FULL,
                       "the drain is stuck, because no other drive can take "
                       "the last %llu placement group slots: free some space, "
                       "or add or bring back a drive",
                       (unsigned long long)p.to_drain);
    }
    if (rc == 0 && behind > 0) {
        return err_set(err, ERR_TIMEOUT,
                       "the drain has not finished: %llu shards are left, and "
                       "none has moved for five minutes; see godwit status",
                       (unsigned long long)behind);
    }
    if (rc == 0 && p.silent > 0) {
        warnings_print(
            "a drive that is being drained does not answer, and may "
            "still hold shards; see godwit status");
    }
    if (rc == 0) {
        conclude(o, &p);
    }
    return rc;
}

static int rebalance(const struct options *o, struct err *err)
{
    int rc = cli_ask(&o->common, "POST", "/-/rebalance", NULL, NULL, err);

    if (rc == 0 && o->wait) {
        result_only(o->common.json);
        rc = follow(o, err);
    } else if (rc == 0 &&
               result_texts(o->common.json, STRINGS("state", "started"))) {
        printf("rebalancing has started; godwit status shows its progress\n");
    }
    return rc;
}

static int act(void *options, int rest, char **argv, struct err *err)
{
    return strcmp(argv[rest], "rebalance") == 0
               ? rebalance(options, err)
               : err_set(err, ERR_BAD_INPUT, "say rebalance");
}

static const struct cli_verb verbs[] = {
    {"rebalance",
     "Plan the placement of data now, and wait until it has moved."},
    {NULL, NULL},
};

const struct cli_command cli_cluster = {
    "cluster",
    NULL,
    "spread the data evenly over the drives",
    "Rebalancing starts automatically when servers or drives are added or "
    "removed.",
    table,
    CLI_ACT(act, struct options, 1, 1),
    .verbs = verbs,
};
