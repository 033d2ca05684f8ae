/* godwit readings: what devices have gathered and logged, as a table. */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/text.h"
#include "cli/frame/cli.h"
#include "cli/frame/moment.h"
#include "cli/frame/warnings.h"
#include "cli/readings/readings_follow.h"
#include "cli/readings/readings_latest.h"
#include "cli/readings/readings_rows.h"
#include "cli/readings/readings_run.h"
#include "cli/readings/readings_serve.h"
#include "client/s3_client.h"

#define EVERY_MIN_MS 1000

struct options {
    struct cli_options common;
    struct config_list identity;
    char *names;
    char *since;
    char *until;
    struct config_list where;
    char *output;
    bool bare;
    char *format;
    struct config_list columns;
    struct readings_shape shape;
    uint64_t every_ms;
    bool follow, latest;
    char *place;
    struct readings_address serve;
    bool skip_unreadable;
    bool quiet;
};

static const struct config_row table[] = {
    CLI_LIST("identity", identity, "FILE",
             "Open sealed objects with the identities in FILE. Omit it for "
             "devices that were enrolled with --seal cluster."),
    CLI_TEXT("names", names, "FILE",
             "Decrypt sealed object names with the first identity in FILE. A "
             "prefix must end in '/'."),
    CLI_TEXT(
        "since", since, "TIME",
        "Begin at this age, day or time, such as 24h, 2026-11-23 or "
        "\"2026-11-23 14:00\", in the local time zone unless it names one. "
        "Default: the oldest reading."),
    CLI_TEXT("until", until, "TIME",
             "End before this age or time. Default: no end."),
    CLI_LIST("where", where, "NAME=VALUE",
             "Take only readings whose device, key, member or metadata field "
             "NAME has this value. If it is repeated, all must hold."),
    CLI_TEXT(
        "output", output, "DIR",
        "Keep one Parquet file for each hour in the local folder DIR, and "
        "remove those of other hours. The period is widened to whole hours."),
    CLI_FLAG("bare", bare,
             "Record the columns beside the folder, so that polars can read it "
             "without a pattern."),
    CLI_TEXT(
        "format", format, "NAME",
        "Print jsonl (the default) or csv, or with --follow, jsonl or influx "
        "(InfluxDB's line protocol). With --output, the format is parquet."),
    CLI_LIST("column", columns, "NAME:TYPE",
             "Add a column for the member NAME, or change its type: double, "
             "integer, text or boolean."),
    CLI_FLAG("flatten", shape.flatten,
             "Make columns of nested members, such as ENERGY_Power."),
    CLI_TEXT("time", shape.time, "MEMBER",
             "Fill the column time from this member, such as "
             "uplink_message.received_at."),
    CLI_FLAG("senml", shape.senml,
             "Make a row of each record of a SenML pack, with its base fields "
             "and its time resolved."),
    CLI_ROW(struct options, "every", DURATION, every_ms, NULL, 0, 0, "TIME",
            "Keep running, and update the folder again after each such pause."),
    CLI_FLAG("follow", follow,
             "Keep running, and print each new reading once. The same command "
             "goes on where it has stopped."),
    CLI_TEXT("place", place, "FILE",
             "Keep the place of --follow in FILE. Default: a file in "
             "~/.local/state/godwit/follow."),
    CLI_FLAG("latest", latest,
             "Print the newest reading of each device and key, with its age."),
    CLI_TEXT(
        "serve", serve.listen, "[ADDR:]PORT",
        "Keep running, and serve a page with the latest values and charts, "
        "metrics for Prometheus, and a query for Grafana. The default ADDR "
        "is 127.0.0.1. Any but the loopback needs --credentials and "
        "--tls-cert."),
    CLI_TEXT("credentials", serve.credentials, "FILE",
             "Let --serve ask for the access key and secret key in FILE, as "
             "user name and password. If FILE is missing, it is created with a "
             "new key."),
    CLI_TEXT("tls-cert", serve.tls_cert, "FILE",
             "Let --serve use HTTPS with this certificate chain (PEM). It is "
             "reloaded when it changes."),
    CLI_TEXT("tls-key", serve.tls_key, "FILE",
             "The private key of --tls-cert (PEM)."),
    CLI_FLAG("skip-unreadable", skip_unreadable,
             "Omit and count objects that cannot be opened, instead of failing "
             "their hour, and succeed although readings were left out."),
    CLI_FLAG("quiet", quiet, "Show no progress and no summary."),
    CLI_ROW_JSON_AS(struct options,
                    "With --output, print one line of JSON after each update. "
                    "With --serve, print the address as JSON. "
                    "Otherwise the same as --format jsonl."),
    CLI_ROWS(struct options),
    CLI_ROWS_END,
};

/* ---- options ---- */

static bool is_format(const struct options *o, const char *name)
{
    return o->format != NULL && strcmp(o->format, name) == 0;
}

static enum readings_format format_of(const struct options *o)
{
    if (is_format(o, "csv")) {
        return READINGS_CSV;
    }
    return is_format(o, "influx") ? READINGS_INFLUX : READINGS_JSONL;
}

static const char *serve_objection(const struct options *o)
{
    const struct readings_address *a = &o->serve;

    if ((a->tls_cert == nullptr) != (a->tls_key == nullptr)) {
        return "--tls-cert and --tls-key must be given together";
    }
    if (a->listen == nullptr) {
        return a->credentials != nullptr || a->tls_cert != nullptr
                   ? "--credentials and --tls-cert need --serve"
                   : nullptr;
    }
    if (o->follow || o->latest || o->output != nullptr ||
        o->format != nullptr) {
        return "--serve excludes --follow, --latest, --output and --format";
    }
    if (o->since != nullptr || o->until != nullptr) {
        return "--serve excludes --since and --until: each chart has its own "
               "period";
    }
    return nullptr;
}

/* Returns why the options for live readings cannot be used, or nullptr. */
static const char *live_objection(const struct options *o)
{
    bool is_live = o->follow || o->latest;

    if (o->follow + o->latest + (o->output != nullptr) > 1) {
        return "--follow, --latest and --output exclude each other";
    }
    if (!o->follow && (o->place != nullptr || is_format(o, "influx"))) {
        return o->place != nullptr ? "--place needs --follow"
                                   : "--format influx needs --follow";
    }
    if (o->place != nullptr && o->place[0] == '\0') {
        return "--place needs the name of a file";
    }
    if (o->common.json && is_format(o, "influx")) {
        return "--json and --format influx exclude each other";
    }
    if (is_live && o->until != nullptr) {
        return "--until: live readings have no end";
    }
    if (is_live && is_format(o, "csv")) {
        return "--format csv: the columns of live readings are not known in "
               "advance; use jsonl";
    }
    return nullptr;
}

/* Returns why the options cannot be used, or NULL. */
static const char *objection(const struct options *o)
{
    bool printing = o->output == NULL, parquet = is_format(o, "parquet");

    if (o->format != NULL &&
        !names_have(STRINGS("jsonl", "csv", "parquet", "influx"), o->format)) {
        return "--format: expected jsonl, csv, parquet or influx";
    }
    if (serve_objection(o) != nullptr) {
        return serve_objection(o);
    }
    if (live_objection(o) != nullptr) {
        return live_objection(o);
    }
    if (!printing && strstr(o->output, "://") != NULL) {
        return "--output must be a local folder: a store would get the "
               "plaintext, in copies that no erasure reaches";
    }
    if (!printing && (o->output[0] == '\0' || strcmp(o->output, "-") == 0)) {
        return "--output needs the name of a folder; omit it to print";
    }
    if (!printing && o->format != NULL && !parquet) {
        return "--output writes Parquet files: omit it to print CSV or JSON "
               "Lines";
    }
    if (o->common.json && is_format(o, "csv")) {
        return "--json and --format csv exclude each other";
    }
    if (printing && (parquet || o->every_ms > 0)) {
        return parquet ? "--format parquet needs --output"
                       : "--every needs --output";
    }
    if (printing && o->bare) {
        return "--bare needs --output";
    }
    if (printing && o->columns.count > 0 && !is_format(o, "csv")) {
        return "--column needs --output or --format csv";
    }
    if (o->shape.time != NULL && (o->shape.time[0] == '\0' || o->shape.senml)) {
        return o->shape.senml ? "--time and --senml exclude each other"
                              : "--time needs the name of a member";
    }
    if (o->every_ms > 0 && o->every_ms < EVERY_MIN_MS) {
        return "--every: the pause must be at least 1s";
    }
    return NULL;
}

/* Leaves *@out alone if the option is not given. */
static int take_moment(const char *option, const char *text, uint64_t now_ms,
                       uint64_t *out, struct err *err)
{
    if (text != NULL && moment_parse_bound(text, now_ms, out, err) != 0) {
        return err_wrap(err, ERR_BAD_INPUT, "--%s %s", option, text);
    }
    return 0;
}

static void widen_to_hours(struct readings_span *s)
{
    s->since_ms = readings_hour_of(s->since_ms);
    if (s->until_ms != UINT64_MAX) {
        s->until_ms = readings_hour_of(s->until_ms - 1) + READINGS_HOUR_MS;
    }
}

static int take_period(const struct options *o, struct readings_job *job,
                       struct err *err)
{
    struct readings_span period = {.until_ms = UINT64_MAX};
    uint64_t now = clock_real_ms();

    if (take_moment("since", o->since, now, &period.since_ms, err) != 0 ||
        take_moment("until", o->until, now, &period.until_ms, err) != 0) {
        return ERR_BAD_INPUT;
    }
    if (period.since_ms >= period.until_ms) {
        return err_set(err, ERR_BAD_INPUT, "--since must be before --until");
    }
    if (o->output != nullptr) {
        widen_to_hours(&period);
    }
    job->source.period = period;
    return 0;
}

static int take_columns(const struct options *o, struct readings_table *t,
                        struct err *err)
{
    for (size_t i = 0; i < o->columns.count; i++) {
        int rc = readings_table_set(t, o->columns.items[i], err);
        if (rc != 0) {
            return err_wrap(err, rc, "--column %s", o->columns.items[i]);
        }
    }
    return 0;
}

/* Replaces the target's prefix by its sealed form. */
static int take_names(const char *path, struct cli_target *target,
                      struct seal_names *names, struct err *err)
{
    char *sealed;
    int rc;

    if (target->key[0] != '\0' && !text_ends(target->key, "/")) {
        return err_set(err, ERR_BAD_INPUT,
                       "--names: the prefix must end in '/'");
    }
    if ((rc = unseal_read_names(path, names, err)) != 0 ||
        (rc = unseal_name(names, target->key, &sealed, err)) != 0) {
        return rc;
    }
    free(target->key);
    target->key = sealed;
    return 0;
}

/* ---- running ---- */

/* Each pass reads the credentials again, which may have been renewed. */
static int pass(const struct options *o, struct readings_job *job,
                struct err *err)
{
    struct s3_client *c;
    int rc = take_period(o, job, err);

    if (rc != 0 || (rc = cli_open(&o->common, &c, err)) != 0) {
        return rc;
    }
    rc = o->latest ? readings_latest_print(job, c, err)
                   : readings_run(job, c, err);
    s3_client_free(c);
    return rc;
}

static volatile sig_atomic_t folder_fd = -1;

static void leave_no_part(int number)
{
    unlinkat(folder_fd, READINGS_PART, 0);
    signal(number, SIG_DFL);
    raise(number);
}

static void on_signal(int number)
{
    if (signal(number, leave_no_part) == SIG_IGN) {
        signal(number, SIG_IGN);
    }
}

/* With --every, only a mistake in the command ends it. */
static int keep_folder(const struct options *o, struct readings_job *job,
                       struct err *err)
{
    char *source = mem_printf("s3://%s/%s", job->source.bucket,
                              readings_scope(&job->source).text);
    static const char *const shapes[2][2] = {{"", "flat"},
                                             {"senml", "senml flat"}};
    struct readings_folder folder = {
        .path = o->output,
        .source = source,
        .shape = shapes[o->shape.senml][o->shape.flatten],
        .bare = o->bare};
    int rc = readings_folder_open(&folder, &job->table, &job->chosen, err);

    if (rc != 0) {
        free(source);
        return rc;
    }
    if (text_ends(o->output, ".csv") || text_ends(o->output, ".jsonl") ||
        text_ends(o->output, ".parquet")) {
        warnings_print(
            "--output is a folder with a Parquet file for each hour; "
            "omit it to print CSV or JSON Lines");
    }
    job->folder = &folder;
    folder_fd = folder.fd;
    on_signal(SIGINT);
    on_signal(SIGTERM);
    rc = take_columns(o, &job->table, err);
    rc = rc != 0 ? rc : pass(o, job, err);
    while (o->every_ms > 0 && rc != ERR_BAD_INPUT) {
        if (rc != 0) {
            cli_fail(&cli_readings, rc, err);
        }
        clock_sleep_ms(o->every_ms);
        rc = pass(o, job, err);
    }
    folder_fd = -1;
    job->folder = NULL;
    readings_folder_close(&folder);
    free(source);
    return rc;
}

/* Followers that print different lines have different places. */
static int follow(const struct options *o, const struct readings_job *job,
                  struct err *err)
{
    struct buf choices = {};
    int rc;

    buf_printf(&choices, "%d %d %d\n%s\n%s", job->format, o->shape.flatten,
               o->shape.senml, o->shape.time != nullptr ? o->shape.time : "",
               o->since != nullptr ? o->since : "");
    for (size_t i = 0; i < o->where.count; i++) {
        buf_printf(&choices, "\n%s", o->where.items[i]);
    }
    rc = readings_follow(job, &o->common, o->place, (const char *)choices.data,
                         err);
    buf_free(&choices);
    return rc;
}

static int run(const struct options *o, struct readings_job *job,
               struct err *err)
{
    if (o->serve.listen != nullptr) {
        return readings_serve(job, &o->common, &o->serve, err);
    }
    if (o->follow) {
        return follow(o, job, err);
    }
    return o->output != nullptr ? keep_folder(o, job, err) : pass(o, job, err);
}

/* A lone * at the end is a pattern too, which lacks its slash. */
static bool is_pattern(const char *key)
{
    return key_pattern_has_star(key) || strcmp(name_last(key), "*") == 0;
}

/* Finds every mistake that it can before a folder is created. */
static int check(const struct options *o, const char *place,
                 const struct cli_target *target, struct readings_job *job,
                 struct err *err)
{
    int rc;

    if (target->bucket[0] == '\0') {
        return err_set(err, ERR_BAD_INPUT, "%s: the bucket name is missing",
                       place);
    }
    if (!text_utf8(target->key, strlen(target->key))) {
        return err_set(err, ERR_BAD_INPUT, "the prefix is not valid UTF-8");
    }
    if (is_pattern(target->key) &&
        key_pattern_validate(target->key, err) != 0) {
        return err_wrap(err, ERR_BAD_INPUT, "the pattern %s", target->key);
    }
    if (is_pattern(target->key) && o->names != nullptr) {
        return err_set(err, ERR_BAD_INPUT,
                       "--names: a pattern cannot match sealed names; give the "
                       "folder above its *, and choose with --where");
    }
    if (objection(o) != NULL) {
        return err_set(err, ERR_BAD_INPUT, "%s", objection(o));
    }
    rc = reading_check_where(&o->where, err);
    rc = rc != 0 ? rc : take_period(o, job, err);
    rc = rc != 0 ? rc : take_columns(o, &job->table, err);
    if (o->output != NULL) { /* its recorded columns must come first */
        readings_table_free(&job->table);
    }
    return rc;
}

static int act(void *options, int rest, char **argv, struct err *err)
{
    const struct options *o = options;
    struct readings_job job = {
        .source = {.has_own_times = o->shape.time != nullptr || o->shape.senml,
                   .is_for_folder = o->output != nullptr},
        .where = o->where,
        .shape = o->shape,
        .skip_unreadable = o->skip_unreadable,
        .quiet = o->quiet,
        .json = o->common.json,
        .format = format_of(o)};
    struct cli_target target = {0};
    struct seal_names names;
    int rc = cli_target(argv[rest], false, &target, err);

    readings_table_init(&job.table);
    rc = rc != 0 ? rc : check(o, argv[rest], &target, &job, err);
    if (rc == 0 && o->identity.count > 0) {
        rc = unseal_read_identity_files(&o->identity, &job.identities, err);
    }
    if (rc == 0 && o->names != NULL) {
        rc = take_names(o->names, &target, &names, err);
        job.source.names = &names;
    }
    if (rc == 0) {
        const struct key_scope keys = {target.key, is_pattern(target.key)};
        char *head = key_scope_head(keys);

        job.source.bucket = target.bucket;
        job.source.prefix = head;
        job.source.pattern = keys.is_pattern ? keys.text : nullptr;
        rc = run(o, &job, err);
        free(head);
    }
    mem_wipe(&names, sizeof names);
    unseal_identities_free(&job.identities);
    readings_table_free(&job.table);
    cli_target_free(&target);
    return rc;
}

const struct cli_command cli_readings = {
    "readings",
    "[options] s3://BUCKET[/PREFIX]",
    "turn devices' readings into Parquet, CSV or JSON Lines",
    "Fetch the readings and log lines that devices have stored in objects "
    "named TIME-ID.jsonl, open them on this machine, and print them. No key "
    "and no plaintext reaches a server. A * in place of a folder stands for "
    "any one folder, as in 's3://sensors/fleet/*/temp/'.\n\n"
    "With --output, keep a folder of hourly Parquet files instead, for DuckDB, "
    "pandas and the like. A repeated run fetches only the hours that have "
    "changed. The output is not encrypted.\n\n"
    "With --follow, --latest or --serve, it also gets the readings that "
    "devices have not delivered yet, which are sealed in the same way.",
    table,
    CLI_ACT(act, struct options, 1, 1),
};
