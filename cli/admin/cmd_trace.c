/* godwit trace: the requests of the whole cluster, as they end. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/decimal.h"
#include "base/err.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/rng.h"
#include "base/text.h"
#include "cli/frame/answer.h"
#include "cli/frame/cli.h"
#include "cli/frame/result.h"
#include "client/s3_client.h"

#define PAUSE_MS 200
/* After a round with this many requests, a pause could fill a queue. */
#define BUSY_REQUESTS 1000

struct options {
    struct cli_options common;
    char *bucket, *user, *status;
    uint64_t least_ms, for_ms;
    bool all;
};

static const struct config_row table[] = {
    CLI_TEXT("bucket", bucket, "NAME", "Only requests to this bucket."),
    CLI_TEXT("user", user, "NAME",
             "Only requests of this user, named as the trace shows it."),
    CLI_NAMES(
        "status", status, "LIST",
        "Only requests with one of these HTTP statuses, such as 403,5xx."),
    CLI_ROW(struct options, "slower-than", DURATION, least_ms, NULL, 0,
            86400000, "TIME",
            "Only requests that took at least this long, such as 250ms."),
    CLI_FLAG("all", all,
             "Also show health checks, metrics and the console's files."),
    CLI_ROW(struct options, "for", DURATION, for_ms, NULL, 0, 0, "TIME",
            "Stop after this time. Default: run until interrupted."),
    CLI_FLAG("json", common.json,
             "Print each request, and each notice, as one line of JSON."),
    CLI_ROW_DATA(struct options),
    CLI_ROWS(struct options),
    CLI_ROWS_END,
};

/* What the last round said about a server. */
struct server {
    uint64_t id;
    char queue[24]; /* "" before its first answer */
    uint64_t matched;
    struct err error; /* "" if it answered */
};

struct line {
    const struct json_node *request;
    const char *server; /* its name */
    uint64_t time_ms;
};

struct trace {
    const struct options *o;
    char watcher[17];
    struct s3_client *client; /* NULL after a failure */
    bool began, cut_off;
    struct server *servers;
    size_t server_count;
    struct line *lines; /* of this round */
    size_t line_count;
};

/* ---- printing ---- */

static void format_request(const struct line *l, struct buf *out)
{
    const struct json_node *r = l->request;
    char time[TEXT_TIME_MAX];

    buf_printf(out, "%.12s %s%s", text_iso8601(l->time_ms, time) + 11,
               l->server, l->server[0] != '\0' ? " " : "");
    answer_format(r, "{status:n} ", out);
    buf_printf(out, "%7.1fms ", (double)answer_u64(r, "duration_us") / 1000);
    answer_format(r, "{user|-} {address|-} ", out);
    answer_format(r, answer_is(r, "operation", "") ? "{method}" : "{operation}",
                  out);
    answer_format(r, " in={received_bytes:n} out={sent_bytes:n}", out);
    answer_format(r, answer_is(r, "error", "") ? "" : " {error}", out);
    answer_format(r, answer_is(r, "bucket", "") ? "" : " s3://{bucket}", out);
    answer_format(r, answer_is(r, "key", "") ? "" : "/{key}", out);
}

/* Requests of one millisecond keep their order in the answer. */
static int by_time(const void *a, const void *b)
{
    const struct line *x = a, *y = b;

    if (x->time_ms != y->time_ms) {
        return x->time_ms < y->time_ms ? -1 : 1;
    }
    return x->request->raw < y->request->raw ? -1 : 1;
}

static void print_requests(struct trace *t)
{
    qsort(t->lines, t->line_count, sizeof *t->lines, by_time);
    for (const struct line *l = t->lines; l < t->lines + t->line_count; l++) {
        struct buf text = {0};
        if (t->o->common.json) {
            buf_append(&text, l->request->raw, l->request->raw_len);
        } else {
            format_request(l, &text);
        }
        result_log_line(stdout, &text);
    }
}

/* Says what the trace does not show. @server is NULL for all of them. */
static void notice(const struct trace *t, const char *kind,
                   const struct json_node *server, uint64_t lost,
                   const char *text)
{
    struct buf says = {0}, line = {0};

    if (server != NULL && answer_u64(server, "id") != 0) {
        answer_format(server, "server {id:n} ({name}): ", &says);
    }
    buf_str(&says, text);
    if (t->o->common.json) {
        struct json_writer w = json_write_start(&line);
        json_write_text(&w, "notice", kind);
        if (server != NULL) {
            json_write_u64(&w, "server", answer_u64(server, "id"));
        }
        if (lost > 0) {
            json_write_u64(&w, "lost", lost);
        }
        json_write_text(&w, "says", (const char *)says.data);
        json_write_finish(&w);
    } else {
        buf_printf(&line, "godwit trace: %s", (const char *)says.data);
    }
    result_log_line(t->o->common.json ? stdout : stderr, &line);
    buf_free(&says);
}

/* ---- a round ---- */

static struct server *server_of(struct trace *t, uint64_t id)
{
    for (size_t i = 0; i < t->server_count; i++) {
        if (t->servers[i].id == id) {
            return &t->servers[i];
        }
    }
    t->servers =
        mem_realloc(t->servers, (t->server_count + 1) * sizeof *t->servers);
    t->servers[t->server_count] = (struct server){.id = id};
    return &t->servers[t->server_count++];
}

static void note_error(struct trace *t, struct server *s,
                       const struct json_node *n)
{
    const char *error = answer_text(n, "error?");
    struct err says;

    if (strcmp(error, s->error.text) == 0) {
        return;
    }
    snprintf(s->error.text, sizeof s->error.text, "%s", error);
    if (error[0] == '\0') {
        notice(t, "back", n, 0, "its requests are shown from now on");
    } else {
        snprintf(says.text, sizeof says.text,
                 "%.200s, so its requests are not shown", error);
        notice(t, "missing", n, 0, says.text);
    }
}

/* The server's count also reveals an answer that was lost on its way. */
static void note_losses(struct trace *t, struct server *s,
                        const struct json_node *n)
{
    uint64_t matched = answer_u64(n, "matched");
    char says[96];

    if (!answer_is(n, "queue", s->queue)) {
        if (s->queue[0] != '\0') {
            notice(t, "gap", n, 0,
                   "the trace was interrupted, and an unknown number of "
                   "requests is not shown");
        }
        snprintf(s->queue, sizeof s->queue, "%s", answer_text(n, "queue"));
        s->matched = 0;
    }
    s->matched += answer_list(n, "requests")->count;
    if (matched > s->matched) {
        snprintf(says, sizeof says,
                 "the trace fell behind; requests not shown: %llu",
                 (unsigned long long)(matched - s->matched));
        notice(t, "lost", n, matched - s->matched, says);
    }
    s->matched = matched;
}

static void show_round(struct trace *t, const struct json_node *root)
{
    size_t count = 0;

    ANSWER_EACH (n, root, "servers") {
        count += answer_list(n, "requests?")->count;
    }
    t->lines = mem_calloc(count + 1, sizeof *t->lines);
    t->line_count = 0;
    ANSWER_EACH (n, root, "servers") {
        struct server *s = server_of(t, answer_u64(n, "id"));
        note_error(t, s, n);
        if (s->error.text[0] == '\0') {
            note_losses(t, s, n);
        }
        ANSWER_EACH (r, n, "requests?") {
            t->lines[t->line_count++] = (struct line){r, answer_text(n, "name"),
                                                      answer_u64(r, "time_ms")};
        }
    }
    print_requests(t);
    free(t->lines);
}

/* Connects anew after a failure, because --data has new keys after a restart.
 */
static int ask(struct trace *t, struct answer *out, struct err *err)
{
    const struct options *o = t->o;
    int rc =
        t->client == NULL ? cli_open_admin(&o->common, &t->client, err) : 0;

    if (rc == 0) {
        rc = answer_ask(
            t->client, "GET", "/-/trace",
            STRINGS("watcher", t->watcher, "bucket", o->bucket, "user", o->user,
                    "status", o->status, "least_ms", DECIMAL(o->least_ms),
                    "all", o->all ? "true" : NULL),
            out, err);
        if (rc == ERR_NOT_FOUND) {
            err_set(err, rc,
                    "this address has no trace: the server serves its "
                    "admin API at --admin-listen");
        }
    }
    if (rc != 0) {
        s3_client_free(t->client);
        t->client = NULL;
    }
    return rc;
}

/* The bucket may yet be made. A HEAD of it would show in the trace. */
static void warn_of_bucket(const struct trace *t)
{
    struct s3_buckets all;
    bool found = false;

    if (t->o->bucket == NULL || t->o->common.json ||
        s3_client_list_buckets(t->client, &all, NULL) != 0) {
        return;
    }
    for (size_t i = 0; i < all.count; i++) {
        found = found || strcmp(all.items[i].name, t->o->bucket) == 0;
    }
    if (!found) {
        notice(t, "", NULL, 0, "--bucket: you have no bucket of this name");
    }
    s3_buckets_free(&all);
}

/* A trace that has begun outlasts its server's restart, but not its right. */
static int one_round(struct trace *t, struct err *err)
{
    bool is_fresh = t->client == NULL;
    struct answer a = {0};
    int rc = ask(t, &a, err);

    t->line_count = 0;
    if (rc != 0 && (!t->began || (is_fresh && rc == ERR_DENIED))) {
        return rc;
    }
    if (rc != 0 && !t->cut_off) {
        err_wrap(err, rc, "no requests are shown until the server answers");
        notice(t, "missing", NULL, 0, err->text);
    } else if (rc == 0 && t->cut_off) {
        notice(t, "back", NULL, 0, "the server answers again");
    }
    if (rc == 0) {
        show_round(t, a.root);
    }
    if (!t->began) {
        warn_of_bucket(t);
        notice(t, "began", NULL, 0, "waiting for requests; times are in UTC");
    }
    t->began = true;
    t->cut_off = rc != 0;
    answer_free(&a);
    return fflush(stdout) == 0 && !ferror(stdout)
               ? 0
               : err_set(err, ERR_IO, "standard output: write failed");
}

/* ---- the command ---- */

/* An empty filter, as from an unset variable, must not mean "everything". */
static int check_filters(const struct options *o, struct err *err)
{
    const char *const filters[][2] = {
        {"bucket", o->bucket}, {"user", o->user}, {"status", o->status}};

    for (size_t i = 0; i < sizeof filters / sizeof filters[0]; i++) {
        if (filters[i][1] != NULL && filters[i][1][0] == '\0') {
            return err_set(err, ERR_BAD_INPUT, "--%s: is empty", filters[i][0]);
        }
    }
    return 0;
}

/* Takes "s3://photos/" for "photos". */
static int tidy_bucket(char *bucket, struct err *err)
{
    struct cli_target target;
    int rc = cli_target(bucket, false, &target, err);

    if (rc != 0) {
        return err_wrap(err, rc, "--bucket");
    }
    if (target.key[0] != '\0') {
        rc = err_set(err, ERR_BAD_INPUT, "--bucket: takes no key or prefix");
    }
    strcpy(bucket, target.bucket);
    cli_target_free(&target);
    return rc;
}

static int act(void *options, int rest, char **argv, struct err *err)
{
    struct options *o = options;
    struct trace t = {.o = o};
    uint64_t id = rng_u64(), start_ms = clock_mono_ms();
    int rc = o->bucket != NULL ? tidy_bucket(o->bucket, err) : 0;

    (void)rest;
    (void)argv;
    cli_tidy_list(o->status);
    text_hex(&id, sizeof id, t.watcher);
    rc = rc == 0 ? check_filters(o, err) : rc;
    while (rc == 0) {
        bool is_last = o->for_ms > 0 && clock_mono_ms() - start_ms >= o->for_ms;
        rc = one_round(&t, err);
        if (is_last) {
            break;
        }
        if (rc == 0 && t.line_count < BUSY_REQUESTS) {
            clock_sleep_ms(PAUSE_MS);
        }
    }
    s3_client_free(t.client);
    free(t.servers);
    return rc;
}

const struct cli_command cli_trace = {
    "trace",
    "[options]",
    "show the requests of the whole cluster as they happen",
    "Prints a line for each request when it ends, on whichever server: the "
    "time in UTC, the server, the status, the duration, the user, the client's "
    "address, the operation, the bytes received and sent, the error and the "
    "object. Headers, queries and bodies are never shown. A request must match "
    "every filter that is given.\n\n"
    "Requests never wait for a trace. If it falls behind, or a server does not "
    "answer, it says so on standard error.\n\n"
    "Users other than root need the right godwit:AdminTrace, which shows the "
    "requests of all accounts.",
    table,
    CLI_OTHER_NAMES("duration", "for"),
    CLI_ACT(act, struct options, 0, 0),
};
