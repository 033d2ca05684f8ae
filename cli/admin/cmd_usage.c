/* godwit usage and godwit limit: what buckets and accounts hold, and may. */
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/settings/typed.h"
#include "base/text.h"
#include "cli/frame/answer.h"
#include "cli/frame/cli.h"
#include "cli/frame/summary.h"
#include "cli/frame/table.h"

#define ACCOUNT "account/"
#define NUMBER_MAX 24

/* How a limit is written on the command line. */
enum unit { UNIT_BYTES, UNIT_COUNT, UNIT_PERCENT };

static const struct kind {
    const char *flag, *name; /* name: in the admin API */
    enum unit unit;
    const char *suffix; /* may be left out */
    const char *example;
} kinds[] = {
    {"bytes", "bytes", UNIT_BYTES, "", "500GiB"},
    {"objects", "objects", UNIT_COUNT, "", "10M"},
    {"warn-at", "warn_at", UNIT_PERCENT, "%", "80%"},
    {"requests", "requests", UNIT_COUNT, "/s", "500/s"},
    {"upload", "upload", UNIT_BYTES, "/s", "100MiB/s"},
    {"download", "download", UNIT_BYTES, "/s", "100MiB/s"},
};
#define KINDS (sizeof kinds / sizeof kinds[0])

struct limit_options {
    struct cli_options common;
    char *value[KINDS];
};

#define ROW(key, i, arg, help) \
    CLI_ROW(struct limit_options, key, STRING, value[i], NULL, 0, 0, arg, help)

static const struct config_row limit_table[] = {
    ROW("bytes", 0, "SIZE",
        "set: maximum size of all versions and unfinished uploads."),
    ROW("objects", 1, "N",
        "set: maximum number of current objects and unfinished uploads; K, M "
        "and G are powers of 1000."),
    ROW("warn-at", 2, "PERCENT",
        "set: warn when usage reaches this percentage of the --bytes or "
        "--objects limit."),
    ROW("requests", 3, "N/s",
        "set: maximum requests per second, over the whole cluster."),
    ROW("upload", 4, "SIZE/s",
        "set: maximum bytes received per second, over the whole cluster."),
    ROW("download", 5, "SIZE/s",
        "set: maximum bytes sent per second, over the whole cluster."),
    CLI_ADMIN_ROWS(struct limit_options),
    CLI_ROWS_END,
};

/* ---- showing ---- */

/* Appends "bytes 1 TiB" and so on; with @quotas_only "1 TiB, 9 objects".
 */
static void put_limits(struct buf *b, const struct json_node *line,
                       bool quotas_only)
{
    const struct json_node *limits = answer_at(line, "limits");

    for (size_t k = 0; k < KINDS; k++) {
        uint64_t value = json_u64_or(limits, kinds[k].name, 0);
        char text[NUMBER_MAX];
        if (value == 0 || (quotas_only && kinds[k].suffix[0] != '\0')) {
            continue;
        }
        buf_str(b, b->len > 0 ? ", " : "");
        cli_size(value, kinds[k].unit == UNIT_BYTES, text);
        if (quotas_only) {
            buf_printf(b, "%s%s", text,
                       kinds[k].unit == UNIT_COUNT ? " objects" : "");
        } else {
            buf_printf(b, "%s %s%s", kinds[k].flag, text, kinds[k].suffix);
        }
    }
}

/* Appends how much of the limits is used. */
static void put_state(struct buf *b, const struct json_node *line)
{
    if (!answer_bool(line, "counted")) {
        buf_str(b, b->len > 0 ? " (counting)" : "counting");
    } else if (answer_at(line, "percent?") != NULL) {
        answer_format(line, " ({percent:n}% used)", b);
        buf_str(b, answer_bool(line, "warning") ? " WARNING" : "");
    }
}

static const char *const lists[] = {"buckets", "accounts"};

static const char *kind_of_row(const struct json_node *line, const char *list)
{
    return answer_bool(line, "warning?") ? "buckets and accounts near a limit"
                                         : list;
}

static void print_usages(const struct json_node *json)
{
    const struct column columns[] = {
        {"BUCKET", table_fit(json, "buckets", "bucket", 6), "{bucket?|(all)}"},
        COLUMN_GAP,
        {"ACCOUNT", table_fit(json, "accounts", "account", 7), "{account}"},
        COLUMN_GAP,
        {"BYTES", 10, "{bytes:size}"},
        {"OBJECTS", 10, "{objects:n}"},
        {"VERSIONS", 10, "{versions:n}"},
        {"UPLOADS", 10, "{upload_bytes:size}"},
        COLUMN_GAP,
        {"LIMIT", 0, NULL},
        COLUMNS_END};

    table_head(columns);
    for (size_t i = 0; i < 2; i++) {
        ANSWER_EACH (line, json, lists[i]) {
            struct buf limit = {0};
            if (!summary_shows(kind_of_row(line, lists[i]))) {
                continue;
            }
            put_limits(&limit, line, true);
            put_state(&limit, line);
            table_row(columns, line,
                      STRINGS(limit.len > 0 ? (const char *)limit.data : "-"));
            buf_free(&limit);
        }
    }
    summary_end();
}

static void print_limits(const struct json_node *json)
{
    for (size_t i = 0; i < 2; i++) {
        ANSWER_EACH (line, json, lists[i]) {
            struct buf text = {0};
            put_limits(&text, line, false);
            if (text.len > 0) {
                put_state(&text, line);
                answer_print(
                    line, i == 0 ? "s3://{bucket}: " : ACCOUNT "{account}: ");
                puts((const char *)text.data);
            }
            buf_free(&text);
        }
    }
}

static void print_counting(const struct json_node *json)
{
    if (!answer_bool(json, "counted")) {
        printf(
            "Limits on bytes and objects apply once the store has finished "
            "counting its objects (see godwit job ls).\n");
    }
}

/* ---- setting ---- */

static bool read_count(const char *text, uint64_t *out)
{
    static const char units[] = "KMG";
    size_t len = strlen(text);
    const char *unit = len > 0 ? strchr(units, text[len - 1]) : NULL;
    uint64_t factor = 1;

    for (const char *u = units; unit != NULL && u <= unit; u++) {
        factor *= 1000;
    }
    if (!text_u64_n(text, len - (unit != NULL), out) ||
        *out > UINT64_MAX / factor) {
        return false;
    }
    *out *= factor;
    return true;
}

/* Writes the value as the admin API takes it, where 0 is no limit. */
static int read_value(const struct kind *kind, const char *given,
                      char out[NUMBER_MAX], struct err *err)
{
    size_t len = strlen(given), suffix = strlen(kind->suffix);
    uint64_t value = 0;
    char text[2 * NUMBER_MAX];
    const char *cause = NULL;
    bool good;

    if (len > suffix && strcmp(given + len - suffix, kind->suffix) == 0) {
        len -= suffix;
    }
    snprintf(text, sizeof text, "%.*s", (int)len, given);
    good =
        len < sizeof text &&
        (kind->unit == UNIT_BYTES ? (cause = typed_size(text, &value)) == NULL
                                  : read_count(text, &value)) &&
        value > 0 &&
        value <= (kind->unit == UNIT_PERCENT ? 100 : INT64_MAX - 1);
    if (value >= INT64_MAX) {
        cause = "it is too large";
    }
    if (!good && strcmp(given, "none") != 0) {
        return err_set(err, ERR_BAD_INPUT,
                       "--%s: \"%.40s\" is not a limit; give %s such as %s, or "
                       "none to remove the limit%s%s",
                       kind->flag, given,
                       kind->unit == UNIT_PERCENT ? "1 to 100 percent,"
                                                  : "a whole number above 0,",
                       kind->example, typed_colon(cause),
                       cause != NULL ? cause : "");
    }
    cli_size(good ? value : 0, false, out);
    return 0;
}

static int set_limits(const struct limit_options *o, const char *subject,
                      bool remove, struct err *err)
{
    bool bucket = cli_is_remote(subject);
    const char *pairs[2 * KINDS + 3] = {bucket ? "bucket" : "account"};
    char values[KINDS][NUMBER_MAX];
    size_t n = 2;
    int rc = 0;

    if (!bucket && !text_starts(subject, ACCOUNT)) {
        return err_set(err, ERR_BAD_INPUT,
                       "\"%.80s\" is neither s3://BUCKET nor account/NAME",
                       subject);
    }
    pairs[1] = subject + strlen(bucket ? "s3://" : ACCOUNT);
    for (size_t k = 0; k < KINDS && rc == 0; k++) {
        if (remove || o->value[k] != NULL) {
            rc = read_value(&kinds[k], remove ? "none" : o->value[k], values[k],
                            err);
            pairs[n++] = kinds[k].name;
            pairs[n++] = values[k];
        }
    }
    return rc != 0 ? rc
                   : cli_show(&o->common, "POST", "/-/limits", pairs,
                              remove ? NULL : print_counting, err);
}

/* ---- the commands ---- */

static int act_limit(void *options, int rest, char **argv, struct err *err)
{
    const struct limit_options *o = options;
    bool set = rest == 2 && strcmp(argv[1], "set") == 0;
    bool remove = rest == 2 && strcmp(argv[1], "rm") == 0;
    bool given = false;

    if (!set && !remove && (rest != 1 || strcmp(argv[1], "ls") != 0)) {
        return err_set(err, ERR_BAD_INPUT,
                       "expected ls, set SUBJECT or rm SUBJECT");
    }
    for (size_t k = 0; k < KINDS; k++) {
        given = given || o->value[k] != NULL;
    }
    if (set && !given) {
        return err_set(err, ERR_BAD_INPUT,
                       "set needs a limit, such as --bytes 500GiB");
    }
    return set || remove ? set_limits(o, argv[2], remove, err)
                         : cli_show(&o->common, "GET", "/-/usage", NULL,
                                    print_limits, err);
}

static int act_usage(void *options, int rest, char **argv, struct err *err)
{
    (void)rest;
    (void)argv;
    return cli_show(options, "GET", "/-/usage", NULL, print_usages, err);
}

const struct cli_command cli_usage_command = {
    "usage",
    "[options]",
    "show what each bucket and account holds",
    "Show each bucket, then the total for each account. The numbers are exact "
    "and include every acknowledged write.\n\n"
    "BYTES is the size, as clients see it, of all versions and unfinished "
    "uploads; UPLOADS is the size of the uploads alone. OBJECTS counts current "
    "objects and unfinished uploads. VERSIONS counts current and older "
    "versions, without delete markers. After an upgrade, LIMIT says "
    "\"counting\" until the existing objects are counted.",
    cli_admin_table,
    CLI_ACT(act_usage, struct cli_options, 0, 0),
};

static const struct cli_verb limit_verbs[] = {
    {"ls", "List the limits."},
    {"set SUBJECT",
     "Change the limits that you give, and keep the others. SUBJECT is "
     "s3://BUCKET or account/NAME. The value none removes a limit.\n\n"
     "A write that would exceed --bytes or --objects gets 403 QuotaExceeded; "
     "deletes always work. Requests above --requests get 503 SlowDown. "
     "Transfers above --upload or --download are slowed."},
    {"rm SUBJECT", "Remove all limits of s3://BUCKET or account/NAME."},
    {NULL, NULL},
};

const struct cli_command cli_limit = {
    "limit",
    NULL,
    "set the quotas and rate limits of a bucket or account",
    "SUBJECT is s3://BUCKET, or account/NAME for all buckets of that owner "
    "together; root's account is account/root.",
    limit_table,
    CLI_ACT(act_limit, struct limit_options, 1, 2),
    .verbs = limit_verbs,
};
