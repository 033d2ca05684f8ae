/* godwit link: links buckets to other stores, and shows their backlog. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/backoff.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/frame/answer.h"
#include "cli/frame/cli.h"
#include "cli/frame/result.h"
#include "cli/frame/summary.h"
#include "cli/frame/table.h"
#include "cli/frame/warnings.h"
#include "client/s3_client.h"
#include "store/documents/replica_name.h"
#include "store/documents/s3_replication.h"
#include "store/remotes/links/link_check.h"
#include "store/remotes/links/link_receipt.h"
#include "store/remotes/links/link_rights.h"
#include "store/remotes/links/link_sharing.h"

#define LOOK_MIN_MS 50 /* between looks at a running check; it doubles */
#define LOOK_MAX_MS 1000

struct options {
    struct cli_options common;
    char *prefix;
    bool removals;
    bool expiry;
    bool both;
    bool shared;
    uint64_t rate;
    char *hours;
    bool force;
};

static const struct config_row table[] = {
    CLI_ROW_DATA(struct options),
    CLI_TEXT("prefix", prefix, "PREFIX",
             "add: replicate only the keys with this prefix; '' means all."),
    CLI_FLAG("removals", removals,
             "add: also replicate the permanent deletion of versions."),
    CLI_FLAG("expiry", expiry,
             "add: also delete the replicas of what the bucket's policy "
             "expires. A new link does so unless you give --no-expiry."),
    CLI_FLAG(
        "both", both,
        "add: replicate in both directions, including permanent deletions. The "
        "other store must run Godwit, and must have this store as a remote."),
    CLI_FLAG("shared", shared,
             "add: accept a destination to which another bucket sends the same "
             "keys, although the objects of one then replace the other's."),
    CLI_ROW(struct options, "rate", SIZE, rate, NULL, 0, INT64_MAX, "SIZE",
            "add: send at most this many bytes a second, such as 10MiB; "
            "0 means no limit."),
    CLI_TEXT(
        "hours", hours, "FROM-TO",
        "add: start transfers only between these hours (UTC), such as 22-6; "
        "'' means always."),
    CLI_FLAG("force", force,
             "check: also send what the check would withhold. This can undo "
             "deletions at the remote, but no erasure at a Godwit."),
    CLI_ROW_JSON(struct options),
    CLI_ROWS(struct options),
    CLI_ROWS_END,
};

static unsigned long long unmended(const struct json_node *link)
{
    return answer_u64(link, "check.different") +
           answer_u64(link, "check.withheld") + answer_u64(link, "check.lost?");
}

/* Returns the column CHECK, which the caller frees. */
static char *check_text(const struct json_node *link)
{
    uint64_t ended_ms = answer_u64(link, "check.ended_ms?");
    uint64_t now_ms = clock_real_ms();
    unsigned long long minutes =
        (now_ms > ended_ms ? now_ms - ended_ms : 0) / 60000;

    if (answer_u64(link, "check.number?") == 0 ||
        answer_bool(link, "disabled")) {
        return mem_strdup("-");
    }
    if (!answer_is(link, "check.state", "idle")) {
        return mem_strdup(answer_is(link, "check.trouble", "") ? "running"
                                                               : "stuck");
    }
    if (unmended(link) > 0) {
        return mem_printf("%llu differ", unmended(link));
    }
    if (answer_u64(link, "check.superseded?") > 0) {
        return mem_printf("%llu superseded",
                          answer_u64(link, "check.superseded"));
    }
    if (answer_u64(link, "check.hidden") > 0) {
        return mem_printf("%llu hidden", answer_u64(link, "check.hidden"));
    }
    return mem_printf("%s %llu%s ago",
                      answer_u64(link, "check.uncompared") > 0 ||
                              answer_u64(link, "check.pending") > 0
                          ? "partial"
                          : "ok",
                      minutes < 60 ? minutes : minutes / 60,
                      minutes < 60 ? "m" : "h");
}

static const char *remark(const struct json_node *link)
{
    const char *trouble = answer_text(
        link, answer_u64(link, "failed") > 0 ? "trouble" : "check.trouble?");

    return !answer_is(link, "forbidden?", "") ? answer_text(link, "forbidden")
           : answer_bool(link, "disabled?") && trouble[0] == '\0'
               ? "all rules are disabled"
           : answer_bool(link, "paused") ? "outside its hours"
                                         : trouble;
}

static const char *kind_of_row(const struct json_node *link)
{
    if (answer_u64(link, "failed") > 0 || remark(link)[0] != '\0') {
        return "links that fail or rest";
    }
    return answer_u64(link, "owed") > 0 ? "links with a backlog"
                                        : "other links";
}

static void print_links(const struct json_node *json)
{
    static const struct column columns[] = {{"BUCKET", -24, "{bucket}"},
                                            {"TO", -32, "{remote}/{target}"},
                                            {"OWED", 10, "{owed:n}"},
                                            {"BYTES", 10, "{owed_bytes:size}"},
                                            {"OLDEST", 8, NULL},
                                            {"FAILED", 8, "{failed:n}"},
                                            COLUMN_GAP,
                                            {"EXISTING", -8, "{existing}"},
                                            COLUMN_GAP,
                                            {"CHECK", -15, NULL},
                                            COLUMN_GAP,
                                            {"", 0, NULL},
                                            COLUMNS_END};

    table_head(columns);
    ANSWER_EACH (link, json, "links") {
        unsigned long long oldest = answer_u64(link, "oldest_ms"),
                           now = clock_real_ms();
        char *check = check_text(link), age[24] = "-";
        if (oldest != 0) {
            snprintf(age, sizeof age, "%llus",
                     (now > oldest ? now - oldest : 0) / 1000);
        }
        if (summary_shows(kind_of_row(link))) {
            table_row(columns, link, STRINGS(age, check, remark(link)));
        }
        free(check);
    }
    summary_end();
}

/* ---- check ---- */

static void show_counts(const struct json_node *link)
{
#define X(constant, name, words)                                       \
    if (answer_u64(link, "check." name "?") > 0 ||                     \
        LINK_##constant == LINK_COMPARED) {                            \
        printf("%10llu %s\n", answer_u64(link, "check." name), words); \
    }
    LINK_COUNTS(X)
#undef X
    puts("Sizes and ETags were compared, but not bytes or metadata.");
    if (answer_is(link, "check.store", "S3")) {
        puts(
            "The remote keeps no version ids, so noncurrent delete markers "
            "and versions that were noncurrent before the link were not "
            "compared.");
    }
}

static int judge_check(const struct json_node *link, struct err *err)
{
    if (unmended(link) > 0) {
        return err_set(
            err, ERR_MISMATCH,
            "differences are left: %llu; the server's log names them",
            unmended(link));
    }
    if (answer_u64(link, "failed") > 0) {
        return err_set(err, ERR_MISMATCH, "changes have failed: %llu; %s",
                       answer_u64(link, "failed"),
                       answer_text(link, "trouble"));
    }
    return 0;
}

/* After a success, *@link is that of @bucket in @links. */
static int await_check(struct s3_client *client, const char *bucket,
                       uint64_t number, struct answer *links,
                       const struct json_node **link, struct err *err)
{
    uint64_t pause_ms = LOOK_MIN_MS;
    int rc;

    while ((rc = answer_ask(client, "GET", "/-/links", NULL, links, err)) ==
           0) {
        *link = answer_find(links->root, "links", "bucket", bucket);
        if (*link == NULL || answer_u64(*link, "check.number") < number) {
            return err_set(err, ERR_NOT_FOUND,
                           "the link was removed meanwhile");
        }
        if (!answer_is(*link, "check.trouble", "")) {
            return err_set(err, ERR_UNAVAILABLE, "%s; the server keeps trying",
                           answer_text(*link, "check.trouble"));
        }
        if (answer_is(*link, "check.state", "idle")) {
            break;
        }
        clock_sleep_ms(pause_ms);
        pause_ms = backoff_next_ms(pause_ms, LOOK_MIN_MS, LOOK_MAX_MS);
    }
    return rc;
}

static int check(const struct options *o, struct s3_client *client,
                 const char *bucket, struct err *err)
{
    struct answer a = {0};
    const struct json_node *link = NULL;
    int rc = answer_ask(
        client, "POST", "/-/links/check",
        STRINGS("bucket", bucket, "force", o->force ? "true" : NULL), &a, err);
    if (rc == 0) {
        rc = await_check(client, bucket, answer_u64(a.root, "number"), &a,
                         &link, err);
    }
    if (rc == 0 && o->common.json) {
        answer_print_raw(answer_at(link, "check"));
    } else if (rc == 0) {
        show_counts(link);
    }
    fflush(stdout);
    rc = rc == 0 ? judge_check(link, err) : rc;
    answer_free(&a);
    return rc;
}

/* ---- add and rm ---- */

/* Sets *@is_linked if the bucket has a link of its own. A user may be allowed
 * to put rules but not to read them, and must then say what is to be sent. */
[[nodiscard]] static int read_link(const struct options *o,
                                   struct s3_client *client, const char *bucket,
                                   struct s3_replication *out, bool *is_linked,
                                   struct err *err)
{
    [[gnu::cleanup(buf_free)]] struct buf value = {};
    char *xml = nullptr;
    int rc = s3_client_get_document(client, bucket, "replication", &xml, err);
    bool is_valid;

    if (rc == ERR_NOT_FOUND || (rc == ERR_DENIED && o->prefix != nullptr)) {
        return 0;
    }
    if (rc == ERR_DENIED) {
        return err_wrap(err, rc,
                        "the bucket may have a link with a filter, so give "
                        "--prefix, which may be ''");
    }
    if (rc != 0) {
        return rc;
    }
    is_valid = s3_replication_judge(xml, strlen(xml), &value, err) == S3_OK &&
               s3_replication_read(value.data, value.len, out);
    free(xml);
    if (!is_valid) {
        return err_set(err, ERR_CORRUPT,
                       "the bucket's replication rules cannot be understood");
    }
    *is_linked = !out->options.group;
    return 0;
}

/* The plan has one enabled rule, with a prefix and nothing about encryption. */
[[nodiscard]] static int check_rules_fit(const struct options *o,
                                         const struct s3_replication *was,
                                         struct err *err)
{
    for (size_t i = 0; i < was->count; i++) {
        const struct s3_replication_rule *rule = &was->rules[i];

        if (rule->kms_key != nullptr || rule->skips_kms) {
            return err_set(err, ERR_PRECONDITION,
                           "this would drop what the link's rules say about "
                           "SSE-KMS; change them with PutBucketReplication");
        }
        if (o->prefix == nullptr && !rule->enabled) {
            return err_set(err, ERR_PRECONDITION,
                           "this would enable a disabled rule; change it with "
                           "PutBucketReplication, or replace it with --prefix");
        }
        if (o->prefix == nullptr && (i > 0 || rule->tags.count > 0)) {
            return err_set(err, ERR_PRECONDITION,
                           "this would drop the link's filters; change them "
                           "with PutBucketReplication, or replace them with "
                           "--prefix");
        }
    }
    return 0;
}

/* Gives @plan the settings of the link @was that the options do not name. */
[[nodiscard]] static int keep_settings(const struct options *o,
                                       const struct s3_replication *was,
                                       struct s3_link_plan *plan,
                                       struct err *err)
{
    bool removals = true;

    if (strcmp(was->remote, plan->remote) != 0 ||
        strcmp(was->bucket, plan->bucket) != 0) {
        return err_set(err, ERR_EXISTS,
                       "the bucket has a link to %s/%s; first end it with "
                       "godwit link rm",
                       was->remote, was->bucket);
    }
    /* Rules without the way back would leave the other side's link refused. */
    if (was->options.both && cli_is_given("both") && !o->both) {
        return err_set(err, ERR_EXISTS,
                       "--no-both: first end the two-way link with godwit "
                       "link rm");
    }
    if (check_rules_fit(o, was, err) != 0) {
        return ERR_PRECONDITION;
    }
    CHECK(was->count > 0); /* a valid configuration has a rule */
    for (size_t i = 0; i < was->count; i++) {
        removals = removals && was->rules[i].removals;
        /* --both asks for every change. */
        plan->skips_markers |= !o->both && !was->rules[i].markers;
        plan->skips_existing |= !o->both && !was->rules[i].existing;
    }
    plan->options.both = o->both || was->options.both;
    plan->removals = cli_is_given("removals") ? o->removals : removals;
    if (o->prefix == nullptr) {
        plan->prefix = was->rules[0].prefix;
    }
    if (!cli_is_given("rate")) {
        plan->options.rate = was->options.rate;
    }
    if (o->hours == nullptr) {
        plan->options.from_hour = was->options.from_hour;
        plan->options.to_hour = was->options.to_hour;
    }
    return 0;
}

/* Completes @plan by the bucket's link, and appends its rules to @out. */
[[nodiscard]] static int write_rules(const struct options *o,
                                     struct s3_client *client,
                                     const char *bucket,
                                     struct s3_link_plan plan, struct buf *out,
                                     struct err *err)
{
    [[gnu::cleanup(s3_replication_free)]] struct s3_replication was = {};
    bool is_linked = false;
    int rc = read_link(o, client, bucket, &was, &is_linked, err);

    if (rc != 0 ||
        (is_linked && (rc = keep_settings(o, &was, &plan, err)) != 0)) {
        return rc;
    }
    if (plan.options.both && cli_is_given("removals") && !o->removals) {
        return err_set(err, ERR_BAD_INPUT,
                       "--no-removals: a two-way link always replicates "
                       "permanent deletions");
    }
    plan.removals = plan.removals || plan.options.both;
    s3_replication_write(&plan, out);
    return 0;
}

static int put_rules(const struct options *o, struct s3_client *client,
                     const char *bucket, const struct buf *rules,
                     struct err *err)
{
    const struct http_header headers[] = {
        {LINK_RIGHTS_TRY_HEADER, "true"},
        {LINK_SHARING_HEADER, o->shared ? "true" : "false"},
        {REPLICA_EXPIRY_HEADER, o->expiry ? "true" : "false"}};
    const struct s3_put p = {.bucket = bucket,
                             .content_type = "application/xml",
                             .headers = headers,
                             .header_count = cli_is_given("expiry") ? 3 : 2,
                             .body = {.data = rules->data, .size = rules->len}};
    struct http_response response = {0};
    const char *denied;
    int rc = s3_client_call(client, "PUT", &p, STRINGS("replication", NULL),
                            &response, err);

    if (rc != 0) {
        return rc;
    }
    denied = http_response_header(&response, LINK_RIGHTS_DENIED_HEADER);
    if (denied != NULL) {
        warnings_print_as("link", "%s", denied);
    }
    if (o->expiry &&
        http_response_header(&response, REPLICA_EXPIRY_HEADER) == nullptr) {
        rc = err_set(err, ERR_UNSUPPORTED,
                     "--expiry: the link is set, but keeps expired replicas, "
                     "because the server needs an upgrade");
    }
    http_response_free(&response);
    return rc;
}

/* @to is REMOTE/BUCKET, or REMOTE for a bucket of the same name. */
static int add_link(const struct options *o, struct s3_client *client,
                    const char *bucket, const char *to, struct err *err)
{
    size_t len = strcspn(to, "/");
    struct s3_link_plan plan = {
        .bucket = to[len] == '/' ? to + len + 1 : bucket,
        .prefix = o->prefix != NULL ? o->prefix : "",
        .removals = o->removals,
        .options = {.both = o->both, .rate = o->rate}};
    struct buf rules = {0};
    char *remote;
    int rc;

    if (o->hours != NULL && o->hours[0] != '\0' &&
        !s3_link_hours_parse(o->hours, &plan.options)) {
        return err_set(err, ERR_BAD_INPUT,
                       "--hours: must be two different hours, such as 22-6");
    }
    if (strchr(plan.bucket, '/') != NULL) {
        return err_set(err, ERR_BAD_INPUT,
                       "%s: must be REMOTE or REMOTE/BUCKET, because replicas "
                       "keep their keys",
                       to);
    }
    plan.remote = remote = mem_strndup(to, len);
    rc = write_rules(o, client, bucket, plan, &rules, err);
    if (rc == 0) {
        rc = put_rules(o, client, bucket, &rules, err);
    }
    if (rc == 0) {
        result_texts(o->common.json, STRINGS("bucket", bucket, "to", to));
    }
    buf_free(&rules);
    free(remote);
    return rc;
}

static int remove_link(const struct options *o, struct s3_client *client,
                       const char *bucket, struct err *err)
{
    const struct s3_put p = {.bucket = bucket};
    struct http_response response = {0};
    const char *kept;
    int rc = s3_client_call(client, "DELETE", &p, STRINGS("replication", NULL),
                            &response, err);

    kept = rc == 0 ? http_response_header(&response, REPLICA_WAY_BACK_HEADER)
                   : NULL;
    if (kept != NULL) {
        fprintf(stderr,
                "godwit link: the link is removed here, but its other half "
                "may still be in place (%s). This store refuses its changes; "
                "unless this store is a copy, run godwit link rm there too\n",
                kept);
    }
    if (rc == 0) {
        const char *abandoned =
            http_response_header(&response, LINK_ABANDONED_HEADER);

        warnings_show(abandoned != nullptr ? abandoned : "");
        result_texts(o->common.json,
                     STRINGS("bucket", bucket, "other_half", kept));
    }
    http_response_free(&response);
    return rc;
}

static int act(void *options, int rest, char **argv, struct err *err)
{
    const char *bucket = rest > 1 ? argv[2] : "";
    bool adds = rest == 3 && strcmp(argv[1], "add") == 0;
    struct s3_client *client = NULL;
    int rc;

    if (rest == 1 && strcmp(argv[1], "ls") == 0) {
        return cli_show(options, "GET", "/-/links", NULL, print_links, err);
    }
    if (!adds && (rest != 2 || !names_have(STRINGS("check", "rm"), argv[1]))) {
        return err_set(err, ERR_BAD_INPUT,
                       "expected ls, add BUCKET REMOTE[/BUCKET], check BUCKET, "
                       "or rm BUCKET");
    }
    bucket += text_starts(bucket, "s3://") ? strlen("s3://") : 0;
    rc = cli_open_admin(options, &client, err);
    if (rc == 0 && adds) {
        rc = add_link(options, client, bucket, argv[3], err);
    } else if (rc == 0) {
        rc = strcmp(argv[1], "rm") == 0
                 ? remove_link(options, client, bucket, err)
                 : check(options, client, bucket, err);
    }
    s3_client_free(client);
    return rc;
}

static const struct cli_verb verbs[] = {
    {"ls",
     "Show each link's waiting and failed changes. The column EXISTING says "
     "\"walking\" while the objects that predate the link are being scanned, "
     "and \"done\" afterwards. The column CHECK has the result of the last "
     "check."},
    {"add BUCKET REMOTE[/BUCKET]",
     "Replicate a bucket's existing objects and all later changes. Both "
     "buckets must be versioned. If the bucket has this link already, add "
     "changes only the settings that you name."},
    {"check BUCKET",
     "Compare a bucket with its remote, and repair both. It sends what is "
     "missing or different there, heals what is lost here, and waits for the "
     "result. It deletes only what was erased here, and fails if differences "
     "are left. The server also runs it once a day, and after a restore."},
    {"rm BUCKET",
     "End the replication and discard its backlog. It deletes no object. If "
     "the link was made with --both, rm also removes the other store's half, "
     "or warns that it could not."},
    {NULL, NULL},
};

const struct cli_command cli_link = {
    "link",
    NULL,
    "replicate buckets to other stores",
    "A link replicates a bucket to a bucket in another store (see godwit "
    "remote).",
    table,
    CLI_ACT(act, struct options, 1, 3),
    .verbs = verbs,
};
