/* godwit status: how the server, its drives and its catalogue are. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/text.h"
#include "cli/admin/follow.h"
#include "cli/frame/answer.h"
#include "cli/frame/cli.h"
#include "cli/frame/table.h"

/* A small store checks its shards in less time, so a script that runs the
 * command right after a start need not repeat it. */
#define CHECK_WAIT_MS 2000
#define CHECK_POLL_MS 50

struct options {
    struct cli_options common;
    bool ready;
};

static const struct config_row table[] = {
    CLI_FLAG("ready", ready,
             "Only check whether this server accepts requests, as a health "
             "check should. Alarms and other servers do not count."),
    CLI_ADMIN_ROWS(struct options),
    CLI_ROWS_END,
};

static void print_uptime(uint64_t s)
{
    unsigned long long v = s;

    if (v >= 86400) {
        printf("%llud %lluh", v / 86400, v / 3600 % 24);
    } else if (v >= 3600) {
        printf("%lluh %llum", v / 3600, v / 60 % 60);
    } else {
        printf("%llum %llus", v / 60, v % 60);
    }
}

static void print_drives(const struct json_node *json)
{
    static const struct column columns[] = {{"DRIVE", -6, "{id:n}"},
                                            {"STATE", -7, "{state}"},
                                            {"USED", 10, "{used_bytes:size}"},
                                            {"FREE", 10, "{free_bytes:size}"},
                                            {"SIZE", 10, "{size_bytes:size}"},
                                            {"SHARDS", 8, "{shards:n}"},
                                            {"CORRUPT", 8, "{corrupt:n}"},
                                            COLUMN_GAP,
                                            {"PATH", 0, "{path}"},
                                            COLUMNS_END};

    putchar('\n');
    table_head(columns);
    ANSWER_EACH (d, json, "drives") {
        table_row(columns, d, NULL);
        if (!answer_is(d, "state", "up") && !answer_is(d, "state", "removed")) {
            answer_print_set(d, "       {reason}\n");
        }
    }
}

static void print_labels(const struct json_node *json)
{
    ANSWER_EACH (label, json, "labels?") {
        answer_print(label, "Label      {name}: drive");
        fputs(answer_list(label, "drives")->count > 1 ? "s" : "", stdout);
        ANSWER_EACH (id, label, "drives") {
            printf(" %llu", answer_u64(id, ""));
        }
        puts(answer_bool(label, "reserved") ? ", reserved by a storage class"
                                            : "");
    }
}

static void print_moves(const struct json_node *layout)
{
    if (answer_u64(layout, "moves_left?") == 0) {
        return;
    }
    answer_print(layout,
                 "Moving     {moves_left:n} slots are left to move (a slot is "
                 "one drive's share of a placement group)");
    answer_print_set(layout, ", about {eta_s?:n} s left");
    answer_print_set(layout,
                     "; {moves_held?:n} of them wait until the data of a new "
                     "residency rule has moved, and --gc-delay has passed");
    putchar('\n');
}

static void print_servers(const struct json_node *json)
{
    const struct column columns[] = {
        {"SERVER", -7, "{id:n}"},
        {"NAME", -20, "{name}"},
        {"ZONE", table_fit(json, "cluster.servers", "zone", 10), "{zone}"},
        {"STATE", -9, NULL},
        {"CATALOGUE", -10, NULL},
        {"ADDRESS", table_fit(json, "cluster.servers", "address", 22),
         "{address}"},
        {"ENDPOINT", 0, "{endpoint}"},
        COLUMNS_END};

    putchar('\n');
    table_head(columns);
    ANSWER_EACH (s, json, "cluster.servers") {
        bool heard = answer_bool(s, "heard");
        bool leads =
            answer_u64(s, "id") == answer_u64(json, "catalogue.leader");
        const char *state = heard ? answer_text(s, "state")
                            : answer_bool(s, "awaited?") ? "awaited"
                                                         : "SILENT";
        table_row(
            columns, s,
            STRINGS(state, leads ? "leads" : answer_text(s, "catalogue")));
    }
}

static void print_capacity(const struct json_node *json)
{
    size_t count = answer_list(json, "cluster.drives")->count, bad = 0,
           awaited = 0;
    uint64_t used_bytes = 0, free_bytes = 0, shards = 0;
    char used[24], room[24];

    ANSWER_EACH (d, json, "cluster.drives") {
        const char *state = answer_text(d, "state");
        awaited += strcmp(state, "awaited") == 0;
        bad += strcmp(state, "up") != 0 && strcmp(state, "draining") != 0 &&
               strcmp(state, "awaited") != 0;
        used_bytes += answer_u64(d, "used_bytes");
        free_bytes += answer_u64(d, "room_bytes"); /* drives may share a disk */
        shards += answer_u64(d, "shards");
    }
    printf(
        "\nDrives     %zu in all, %zu of them not up; %s used, %s free, "
        "%llu shards\n",
        count, bad, cli_size(used_bytes, true, used),
        cli_size(free_bytes, true, room), (unsigned long long)shards);
    if (awaited > 0) {
        printf(
            "           %zu of them have not answered yet, because a server "
            "has just started\n",
            awaited);
    }
}

/* Says what keeps a server, or else a drive, from being removed. */
static void print_leaving(const struct json_node *json, bool server,
                          unsigned long long id)
{
    printf("Draining   %s %llu", server ? "server" : "drive", id);
    ANSWER_EACH (d, json, "cluster.drives") {
        if (answer_u64(d, server ? "server" : "id") == id &&
            !answer_is(d, "holds?", "")) {
            answer_print(d, ": drive {id:n} {holds}\n");
            return;
        }
    }
    printf(" is empty: godwit %s rm %llu\n", server ? "node" : "drive", id);
}

static void print_draining(const struct json_node *json)
{
    ANSWER_EACH (s, json, "cluster.servers") {
        if (answer_is(s, "state", "draining")) {
            print_leaving(json, true, answer_u64(s, "id"));
        }
    }
    ANSWER_EACH (d, json, "cluster.drives") {
        if (answer_bool(d, "draining?")) {
            print_leaving(json, false, answer_u64(d, "id"));
        }
    }
}

/* The layout is empty until the server knows its cluster. */
static void print_layout(const struct json_node *layout)
{
    answer_print_set(
        layout,
        "Layout     {groups?:n} placement groups; the data {survives?}\n");
    if (answer_u64(layout, "lost?") > 0) {
        answer_print(layout,
                     "           {degraded:n} placement groups are missing "
                     "shards, {lost:n} CANNOT BE READ\n");
    } else if (answer_u64(layout, "degraded?") > 0) {
        answer_print(
            layout,
            "           {degraded:n} placement groups are missing shards\n");
    }
    print_moves(layout);
}

/* While a cluster is being upgraded: who is not yet of the newest format. */
static void print_upgrade(const struct json_node *json)
{
    size_t older = 0;
    uint64_t newest = 0;

    ANSWER_EACH (s, json, "cluster.servers") {
        uint64_t format = answer_u64(s, "format");
        newest = format > newest ? format : newest;
    }
    ANSWER_EACH (s, json, "cluster.servers") {
        if (answer_u64(s, "format") < newest) {
            answer_print(
                s, older++ == 0 ? "Upgrade    to come: {name}" : ", {name}");
            answer_print_set(s, " ({version})");
        }
    }
    if (older > 0) {
        printf("; new features stay off until these servers are upgraded\n");
    }
}

static void print_cluster(const struct json_node *json)
{
    print_servers(json);
    print_capacity(json);
    print_layout(answer_at(json, "cluster.layout"));
    print_draining(json);
    print_upgrade(json);
    answer_print_set(json, "Catalogue  {catalogue_copying?}\n");
}

static size_t count_drives(const struct json_node *json)
{
    bool alone = answer_at(json, "cluster.drives?") == NULL;
    size_t count = 0;

    ANSWER_EACH (d, json, alone ? "drives" : "cluster.drives") {
        count += !answer_is(d, "state", "removed");
    }
    return count;
}

static void print_mirror(const struct json_node *mirror, size_t drives)
{
    const char *state = answer_text(mirror, "state?");

    if (strcmp(state, "off") == 0 || text_starts(state, "no-")) {
        printf("Mirror     none: %s\n",
               state[0] == 'o' ? "--catalogue-mirror is off, so only a backup "
                                 "can replace a lost data folder"
               : strcmp(state, "no-key") == 0 ? "this server has no root key"
                                              : "this server has no drives");
    } else if (answer_is(mirror, "restores?", "newer")) {
        printf("Mirror     is NEWER than the catalogue: run godwit diagnose\n");
    } else if (state[0] != '\0' && answer_u64(mirror, "needed") == 0) {
        printf("Mirror     has not begun yet\n");
    } else if (state[0] != '\0') {
        answer_print(
            mirror,
            "Mirror     {state}: {bytes:size} on {drives:n} drive{drives:s}");
        if (answer_is(mirror, "restores?", "nothing")) {
            fputs(", which would NOT bring the catalogue back", stdout);
        } else if (answer_is(mirror, "restores?", "older")) {
            fputs(", which may lack the latest changes", stdout);
        }
        printf("\n           ");
        answer_print(mirror,
                     answer_bool(mirror, "waits")
                         ? "synchronous: writes wait for the drives"
                         : "asynchronous: the drives follow within a second");
        answer_print(mirror, " ({why})\n           ");
        answer_print(
            mirror,
            answer_u64(mirror, "key_drives") == 0
                ? "the root key is not on the drives\n"
            : answer_u64(mirror, "key_drives") > drives
                ? "the store has too few drives to reconstruct the root key\n"
            : answer_bool(mirror, "key_shared")
                ? "any {key_drives:n} of the store's drives can reconstruct "
                  "the root key\n"
                : "reconstructing the root key may take more than "
                  "{key_drives:n} drives: some may lack its newest shares\n");
        follow_print_window(mirror);
    }
}

static void print_rehearsal(const struct json_node *json)
{
    answer_print(json, answer_u64(json, "rehearsal.succeeded_ms?") != 0
                           ? "Rehearsed  {rehearsal.succeeded_ms:time} (the "
                             "last successful recovery check)\n"
                           : "Rehearsed  not yet: no recovery check has "
                             "succeeded; godwit catalogue rehearse runs one\n");
    answer_print_set(json, "           {rehearsal.untested?}\n");
}

static void print_proof(const struct json_node *json)
{
    const char *label = "Proof      ";

    ANSWER_EACH (sentence, json, "proof.details?") {
        fputs(label, stdout);
        answer_print(sentence, "{}\n");
        label = "           ";
    }
}

static void print_index(const struct json_node *json)
{
    const char *label = "Index      ";

    ANSWER_EACH (s, json, "index.servers?") {
        fputs(label, stdout);
        answer_print_set(s, "{name}: ");
        answer_print(s, answer_at(s, "bytes?") != NULL
                            ? "{bytes:size} of memory for {shards:n} shards\n"
                            : "unknown, because {error}\n");
        label = "           ";
    }
    answer_print_if(answer_at(json, "index?"), "todo?",
                    "           {small_shards:n} of the store's "
                    "{counted_shards:n} shards are needlessly small\n"
                    "           {todo}\n");
}

/* These do not change the exit code. */
static void print_warnings(const struct json_node *json)
{
    ANSWER_EACH (line, json, "limit_warnings?") {
        answer_print(line, answer_is(line, "bucket?", "")
                               ? "LIMIT      account/{account}"
                               : "LIMIT      s3://{bucket}");
        answer_print(line,
                     " is at {percent?:n}% of its limit: delete objects, or "
                     "raise it with godwit limit set\n");
    }
    answer_print_set(json,
                     "LIMIT      and {limit_warnings_omitted?:n} more, which "
                     "godwit usage lists\n");
    answer_print_if(answer_at(json, "undecided_accounts?"), "count?",
                    "ACCOUNTS   the policies of these {count:n} can grant "
                    "access to other accounts: {names}\n           an earlier "
                    "release did not record whether that is intended; choose "
                    "with godwit account kind NAME tenant|colleague\n");
    answer_print_each(json, "idle_denials?", "IDLE DENY  {}\n");
    answer_print_each(json, "deny_gaps.versions?", "WEAK DENY  {}\n");
    answer_print_each(json, "bad_rules?", "BAD RULE   {}\n");
    answer_print_each(json, "access_advice?", "ACCESS     {}\n");
}

/* Returns the label that scripts know a kind of finding by, or NULL. */
static const char *label_of(const struct json_node *finding)
{
    static const struct {
        const char *name, *label;
    } labels[] = {
        {"no-quorum", "NO LEADER"},      {"no-leader-yet", "Catalogue"},
        {"server-removed", "REMOVED"},   {"server-not-ready", "NOT READY"},
        {"drive-full", "NO ROOM"},       {"drive-unwritable", "NO ROOM"},
        {"data-folder-full", "NO ROOM"}, {"data-unreadable", "SHARDS"},
        {"shards-missing", "SHARDS"},    {"shards-rebuilding", "SHARDS"},
        {"shards-unchecked", "SHARDS"},  {"clock-wrong", "CLOCK"}};

    for (size_t i = 0; i < sizeof labels / sizeof labels[0]; i++) {
        if (answer_is(finding, "name", labels[i].name)) {
            return labels[i].label;
        }
    }
    return NULL;
}

static const char *severity_label(const struct json_node *finding)
{
    if (answer_is(finding, "severity", "advice")) {
        return "ADVICE";
    }
    return answer_is(finding, "severity", "critical") ? "CRITICAL" : "DEGRADED";
}

static void print_finding(const struct json_node *f)
{
    const char *label = label_of(f);

    if (answer_bool(f, "alarm")) {
        answer_print(f, "ALARM      {name}");
        answer_print_set(f, " on server {server:n}");
        answer_print(f, ": {title}\n           {says}\n           {todo}\n");
        return;
    }
    printf("%-11s", label != NULL ? label : severity_label(f));
    if (label == NULL) {
        answer_print_set(f, "{title}\n           ");
    }
    answer_print(f, "{says}");
    answer_print_set(f, " (server {server:n})");
    putchar('\n');
    /* A hundred full drives need their remedy only once. */
    if (f->next == NULL ||
        !answer_is(f->next, "todo", answer_text(f, "todo"))) {
        answer_print(f, "           {todo}\n");
    }
}

/* Returns the first of the most severe findings, or NULL if all are advice. */
static const struct json_node *worst_finding(const struct json_node *findings)
{
    const struct json_node *worst = NULL;

    JSON_EACH (f, findings, "") {
        if (answer_is(f, "severity", "critical")) {
            return f;
        }
        if (worst == NULL && !answer_is(f, "severity", "advice")) {
            worst = f;
        }
    }
    return worst;
}

static void print_verdict(const struct json_node *json,
                          const struct json_node *worst)
{
    const struct json_node *survival = answer_at(json, "survives");

    if (worst == NULL) {
        puts("Health     The store is healthy.");
    } else {
        answer_print(worst, "Health     The store is NOT healthy ({severity})");
        answer_print_if(json, "serves?", ", but reads and writes go on");
        putchar('.');
        answer_print_set(worst, " {title}");
        putchar('\n');
    }
    answer_print(survival, "Survives   {summary}\n");
    answer_print_each(survival, "details", "           {}\n");
    answer_print_each(survival, "service?", "           {}\n");
}

/* Returns true if there is nothing but advice. */
static bool print_health(const struct json_node *json)
{
    const struct json_node *findings = answer_list(json, "findings");
    const struct json_node *worst = worst_finding(findings);
    bool healthy = worst == NULL;

    print_verdict(json, worst);
    if (answer_at(json, "cluster?") != NULL) {
        print_cluster(json);
    }
    JSON_EACH (f, findings, "") {
        print_finding(f);
    }
    return healthy;
}

/* Returns true if the store is healthy. */
static bool print_status(const char *endpoint, const struct json_node *json)
{
    unsigned long long lost = answer_u64(json, "redundancy.chunks_lost?");
    bool healthy;

    fputs(endpoint, stdout);
    answer_print(json, "  godwit {version}  erasure code {ec}  up ");
    print_uptime(answer_u64(json, "uptime_s"));
    putchar('\n');
    if (answer_is(json, "standing?", "drill")) {
        puts(
            "Drill      This is a test restore (a drill), not the live store.");
    }
    healthy = print_health(json);
    print_warnings(json);
    print_drives(json);
    print_labels(json);
    print_moves(json);
    answer_print(
        answer_at(json, "catalogue"),
        "\nCatalogue  {buckets:n} bucket{buckets:s}, {objects:n} "
        "object{objects:s}, {uploads:n} upload{uploads:s}, {garbage:n} "
        "chunk{garbage:s} awaiting garbage collection\n"
        "           index {applied_index:n}, log {log_bytes:size}, database "
        "{database_bytes:size}, of which {database_free_bytes?:size} free");
    puts(answer_bool(json, "catalogue.shrinking?") ? "; shrinking" : "");
    follow_print(json);
    print_mirror(answer_at(json, "mirror?"), count_drives(json));
    print_rehearsal(json);
    print_proof(json);
    answer_print(json,
                 "Memory     {memory.pool_used:size} of "
                 "{memory.pool_budget:size} for object data in transit\n");
    print_index(json);
    answer_print(json,
                 "Repair     {object.reads_degraded:n} degraded "
                 "read{object.reads_degraded:s}, {object.shards_repaired:n} "
                 "shard{object.shards_repaired:s} repaired, "
                 "{object.repairs_waiting:n} waiting\n");
    lost = lost > 0 ? lost : answer_u64(json, "object.chunks_lost");
    if (lost > 0) {
        printf(
            "           %llu chunk%s CANNOT BE READ; to list the affected "
            "objects, run godwit explain --lost [--heal] s3://BUCKET\n",
            lost, lost == 1 ? "" : "s");
    }
    answer_print_if(
        answer_at(json, "recoding"), "bucket",
        answer_u64(json, "recoding.eta_s?") > 0
            ? "Recoding   {bucket}: {objects_done:n} of {objects:n} objects, "
              "about {eta_s:n} s left\n"
            : "Recoding   {bucket}: {objects_done:n} of {objects:n} objects\n");
    answer_print_if(json, "recoding.waiting.bucket?",
                    "Recoding   {recoding.waiting.bucket} waits for space: "
                    "{recoding.waiting.reason}\n");
    return healthy;
}

static int ask(const struct cli_options *o, struct answer *a, struct err *err)
{
    uint64_t end_ms = clock_mono_ms() + CHECK_WAIT_MS;

    for (;;) {
        int rc = cli_ask(o, "GET", "/-/status", NULL, a, err);
        if (rc != 0 || o->json || clock_mono_ms() >= end_ms ||
            !answer_bool(a->root, "ready?") ||
            !answer_is(a->root, "redundancy.state?", "checking")) {
            return rc;
        }
        clock_sleep_ms(CHECK_POLL_MS);
    }
}

static int status(const struct cli_options *o, bool *well, struct err *err)
{
    char *endpoint = cli_admin_endpoint(o);
    struct answer a = {0};
    int rc = ask(o, &a, err);

    if (rc == 0 && answer_at(a.root, "version?") == NULL) {
        rc = err_set(err, ERR_CORRUPT,
                     "%s does not answer like a Godwit server", endpoint);
    } else if (rc == 0 && answer_show(o, &a, NULL)) {
        *well = print_status(endpoint, a.root);
    }
    answer_free(&a);
    free(endpoint);
    return rc;
}

static int ask_ready(const struct cli_options *o, struct err *err)
{
    int rc = cli_ask(o, "GET", "/-/ready", NULL, NULL, err);

    if (rc == 0) {
        puts(o->json ? "{\"ready\":true}" : "ready");
    }
    return rc == 0 ? 0 : err_wrap(err, rc, "not ready");
}

static int run(int argc, char **argv)
{
    struct options o;
    struct err err = {{0}};
    bool well = true;
    int code = CLI_OK;
    int rest;
    int rc;

    if (!cli_args(&cli_status, &o, argc, argv, 0, 0, &rest, &code)) {
        return code;
    }
    rc = o.ready ? ask_ready(&o.common, &err) : status(&o.common, &well, &err);
    if (rc != 0) {
        code = cli_fail(&cli_status, rc, &err);
    } else if (!well) {
        code = CLI_FAILED;
    }
    config_free(table, &o);
    return code;
}

const struct cli_command cli_status = {
    "status",
    "[options]",
    "show the health of servers, drives and data",
    "Show a server's drives, catalogue, memory and repairs. In a cluster, also "
    "show the servers, the leader, which failures the data survives, and what "
    "is being moved. Exits with 1 if a server or drive is down, shards are "
    "missing, not checked yet or must move, an alarm is raised, the "
    "catalogue's disk is full, there is no leader, or the server does not "
    "answer.",
    table,
    .run = run,
};
