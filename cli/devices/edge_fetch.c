#include "cli/devices/edge_fetch.h"

#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/json/json_write.h"
#include "cli/devices/edge_groups.h"
#include "cli/devices/kept_print.h"
#include "cli/frame/moment.h"
#include "cli/frame/pager.h"
#include "cli/frame/result.h"
#include "cli/frame/summary.h"
#include "cli/frame/warnings.h"
#include "client/s3_client.h"

#define ROUTE "/-/devices/fetches"
/* A short fetch ends promptly, and one that takes days costs little. */
#define POLL_FIRST_MS 200
#define POLL_LAST_MS 3000

static bool lists_objects(const struct edge_options *o)
{
    return o->objects || o->playlist != NULL;
}

static int check_options(const struct edge_options *o, const char *device,
                         struct err *err)
{
    if ((device != NULL) + (o->group != NULL) + (o->id != NULL) != 1) {
        return err_set(
            err, ERR_BAD_INPUT,
            "fetch needs exactly one of DEVICE, --group NAME and --id ID");
    }
    if (o->cancel && (o->id == NULL || o->wait)) {
        return err_set(err, ERR_BAD_INPUT,
                       "--cancel needs --id, and cannot be combined with "
                       "--wait; godwit edge fetches lists the ids");
    }
    if (o->playlist != NULL &&
        (o->objects || o->common.json || o->group != NULL)) {
        return err_set(err, ERR_BAD_INPUT,
                       "--playlist cannot be combined with --objects, --json "
                       "or --group");
    }
    if (o->proxy != NULL && o->playlist == NULL) {
        return err_set(err, ERR_BAD_INPUT, "--proxy needs --playlist");
    }
    if (o->id == NULL && o->since == NULL) {
        return err_set(err, ERR_BAD_INPUT,
                       "--since is required, such as --since 14:02 or --since "
                       "\"10m ago\"");
    }
    if (o->id != NULL && o->prefix != NULL && !lists_objects(o)) {
        return err_set(
            err, ERR_BAD_INPUT,
            "--id: a request cannot be changed, so --prefix needs --objects or "
            "--playlist; "
            "to see one camera's gaps, make a request with its --prefix");
    }
    if (o->id != NULL && (o->since != NULL || o->until != NULL || o->urgent ||
                          o->uncertain || o->again)) {
        return err_set(err, ERR_BAD_INPUT,
                       "--id: a request cannot be changed; make another one");
    }
    return 0;
}

static int create(const struct edge_options *o, const char *device,
                  struct answer *out, struct err *err)
{
    const char *until = o->until != NULL ? o->until : "now";
    struct moment_period period = {0};
    struct buf body = {0};
    struct json_writer w;
    int rc =
        moment_parse_period(o->since, until, clock_real_ms(), &period, err);

    if (rc != 0) {
        return rc;
    }
    /* A name may contain a star, so this is no error. */
    if (o->prefix != NULL && strchr(o->prefix, '*') != NULL) {
        warnings_print(
            "a request's --prefix is no pattern, so it finds only "
            "names that contain the * itself");
    }
    w = json_write_start(&body);
    cli_write_texts(
        &w, STRINGS("device", device, "group", o->group, "prefix", o->prefix));
    json_write_u64(&w, "since_ms", period.since_ms);
    json_write_u64(&w, "until_ms", period.until_ms);
    json_write_bool(&w, "urgent", o->urgent);
    json_write_bool(&w, "uncertain", o->uncertain);
    json_write_bool(&w, "again", o->again);
    json_write_finish(&w);
    rc = cli_post(&o->common, ROUTE, NULL, &body, out, err);
    buf_free(&body);
    return rc;
}

static bool is_unfinished(const struct answer *request)
{
    return answer_is(request->root, "state", "waiting") ||
           answer_is(request->root, "state", "delivering");
}

/* Reads the request again if the answer has only the first of its devices. */
static int complete(const struct cli_options *o, struct answer *request,
                    struct err *err)
{
    if (answer_is(request->root, "next?", "")) {
        return 0;
    }
    return pager_read_all(
        o, &pager_fetch_devices,
        STRINGS("id", answer_text(request->root, "id"), "max", "1000"), request,
        err);
}

/* ---- waiting ---- */

/* Connects anew, because a restart changes the key of --data. *@refused says
 * that a server has answered, and will not show the request. */
static int poll_once(const struct cli_options *o, struct answer *request,
                     bool *refused, struct err *err)
{
    struct s3_client *client = NULL;
    int rc = cli_open_admin(o, &client, err);

    *refused = false;
    if (rc != 0) {
        return rc;
    }
    rc = answer_ask(client, "GET", ROUTE,
                    STRINGS("id", answer_text(request->root, "id"), "max", "1"),
                    request, err);
    s3_client_free(client);
    *refused = rc == ERR_DENIED || rc == ERR_NOT_FOUND || rc == ERR_BAD_INPUT;
    if (rc != 0 || is_unfinished(request)) {
        return rc;
    }
    return complete(o, request, err);
}

/* Prints the progress on standard error, unless it is the same as @last. */
static void report_progress(const struct answer *request, struct buf *last)
{
    struct buf line = {0};

    kept_format_progress(request->root, &line);
    if (last->len == line.len && memcmp(last->data, line.data, line.len) == 0) {
        buf_free(&line);
        return;
    }
    buf_clear(last);
    buf_append(last, line.data, line.len);
    result_log_line(stderr, &line);
}

static int wait_for(const struct cli_options *o, struct answer *request,
                    struct err *err)
{
    uint64_t pause_ms = POLL_FIRST_MS;
    struct buf last = {0};
    bool refused = false;
    int rc = 0;

    fflush(stdout);
    while (rc != 0 || is_unfinished(request)) {
        bool was_refused = refused, had_failed = rc != 0;

        if (rc == 0) {
            report_progress(request, &last);
        }
        clock_sleep_ms(refused ? POLL_LAST_MS : pause_ms);
        pause_ms += pause_ms < POLL_LAST_MS ? pause_ms / 8 : 0;
        rc = poll_once(o, request, &refused, err);
        /* One poll may bring the old key of --data to a restarted server. */
        if (refused && was_refused) {
            break;
        }
        if (rc != 0 && !refused && !had_failed) {
            fprintf(stderr, "waiting for the server: %s\n", err->text);
            buf_clear(&last);
        }
    }
    buf_free(&last);
    return rc;
}

/* ---- the verbs ---- */

static int check_done(const struct json_node *request, struct err *err)
{
    if (!answer_is(request, "state", "done")) {
        return err_set(err, ERR_PRECONDITION,
                       "the request %s before everything was delivered",
                       answer_is(request, "state", "cancelled")
                           ? "was cancelled"
                           : "failed");
    }
    ANSWER_EACH (d, request, "devices") {
        if (json_is_true(d, "lacks_init")) {
            return err_set(err, ERR_PRECONDITION, "%s: " KEPT_LACKS_INIT,
                           answer_text(d, "name"));
        }
    }
    if (answer_u64(request, "totals.incomplete") > 0) {
        return err_set(err, ERR_PRECONDITION,
                       "a part of the period is not there; all other parts "
                       "were delivered");
    }
    return 0;
}

/* The first device stands for its group. Whoever may not see it cannot use
 * --objects anyway. */
static bool seals_names(const struct cli_options *o,
                        const struct answer *request)
{
    const char *name =
        json_text_or(json_first(request->root, "devices"), "name", "");
    struct answer a = {0};
    struct err why = {{0}};
    bool seals =
        cli_ask(o, "GET", "/-/devices", STRINGS("name", name), &a, &why) == 0 &&
        json_is_true(json_first(a.root, "devices"), "settings.names");

    answer_free(&a);
    return seals;
}

static void print_next_step(const struct cli_options *o,
                            const struct answer *request)
{
    if (is_unfinished(request)) {
        answer_print(request->root,
                     "\nTo follow it: godwit edge fetch --id {id} --wait\n");
    } else if (answer_u64(request->root, "totals.delivered_objects") > 0) {
        answer_print(
            request->root,
            "\nTo list the objects: godwit edge fetch --id {id} --objects");
        puts(seals_names(o, request) ? " --names FILE" : "");
    }
}

static int show(const struct edge_options *o, struct answer *request,
                struct err *err)
{
    const struct cli_options *common = &o->common;
    int rc;

    /* Whoever interrupts the wait needs the id. */
    if (!common->json || o->wait) {
        kept_print_request(request->root);
    }
    rc = o->wait && is_unfinished(request) ? wait_for(common, request, err)
                                           : complete(common, request, err);
    if (rc != 0) {
        return rc;
    }
    if (lists_objects(o)) {
        kept_print_outcome(request->root);
        rc = edge_fetch_objects(o, request->root, err);
    } else if (answer_show(common, request, kept_print_outcome)) {
        print_next_step(common, request);
    }
    fflush(stdout);
    if (rc != 0 || !o->wait) {
        return rc;
    }
    return check_done(request->root, err);
}

int edge_fetch(const struct edge_options *o, const char *device,
               struct err *err)
{
    struct answer request = {0};
    int rc = check_options(o, device, err);

    if (rc != 0) {
        return rc;
    }
    result_only(o->common.json || lists_objects(o));
    if (o->id == NULL) {
        rc = create(o, device, &request, err);
    } else {
        rc = cli_ask(&o->common, o->cancel ? "DELETE" : "GET", ROUTE,
                     STRINGS("id", o->id), &request, err);
    }
    if (rc == 0) {
        rc = show(o, &request, err);
    }
    answer_free(&request);
    return rc;
}

int edge_fetch_list(const struct edge_options *o, const char *device,
                    struct err *err)
{
    struct pager p = {.list = &pager_fetches,
                      .options = &o->common,
                      .query = STRINGS("device", device, "group", o->group)};

    while (pager_next(&p, err)) {
        if (p.pages == 1 && !o->common.json) {
            kept_print_list_head();
        }
        answer_show(&o->common, &p.page, kept_print_list);
    }
    summary_end();
    return pager_close(&p);
}

int edge_fetch_show_device(const struct cli_options *o, const char *device,
                           answer_printer *print, struct err *err)
{
    struct answer a = {0}, kept = {0};
    struct err why = {{0}};
    int rc = cli_ask(o, "GET", "/-/devices", STRINGS("name", device), &a, err);
    const struct json_node *d = json_first(a.root, "devices");

    if (rc != 0) {
        return rc;
    }
    /* Recordings outlast their rule, so any device with a policy may hold some.
     */
    if (json_at(d, "settings.policy") != NULL &&
        cli_ask(o, "GET", "/-/devices/kept", STRINGS("name", device), &kept,
                &why) != 0 &&
        json_is_true(d, "settings.policy.keeps")) {
        fprintf(stderr, "The kept recordings are not shown: %s\n", why.text);
    }
    if (!json_is_true(kept.root, "keeps") &&
        json_first(kept.root, "rules") == NULL) {
        answer_show(o, &a, print);
    } else if (o->json) {
        struct result r;
        struct json_writer *w = result_start(&r, NULL);

        result_members(w, a.root, NULL);
        buf_append(json_write_value(w, "kept"), kept.root->raw,
                   kept.root->raw_len);
        result_finish(&r, true);
    } else {
        print(a.root);
        kept_print_holdings(kept.root);
    }
    answer_free(&kept);
    answer_free(&a);
    return 0;
}
