/* godwit status: how the server, its drives and its catalogue are. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/json.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/cli.h"
#include "cli/follow.h"

/* An election takes less when a majority is there. */
#define ELECTION_MS 5000
/* A small store checks its shards in less time, so a script that runs the
 * command right after a start need not repeat it. */
#define CHECK_WAIT_MS 2000
#define CHECK_POLL_MS 50

/* The bucket that this server stores anew, if any. */
static void print_recoding(const char *json)
{
    char *bucket = json_text(json, "recoding.bucket");

    if (bucket != NULL && bucket[0] != '\0') {
        printf("Recoding   %s: %llu of %llu objects, about %llu s left\n",
               bucket,
               (unsigned long long)json_u64(json, "recoding.objects_done"),
               (unsigned long long)json_u64(json, "recoding.objects"),
               (unsigned long long)json_u64(json, "recoding.eta_s"));
    }
    free(bucket);
}

static char *human(const char *json, const char *path, char out[24])
{
    return cli_size(json_u64(json, path), true, out);
}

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

/* One line for each drive; gives how many are not up. */
static size_t print_drives(const char *json)
{
    size_t count = json_count(json, "drives");
    size_t bad = 0;

    printf("\n%-6s %-7s %10s %10s %10s %8s %8s  %s\n", "DRIVE", "STATE", "USED",
           "FREE", "SIZE", "SHARDS", "CORRUPT", "PATH");
    for (size_t i = 0; i < count; i++) {
        const char *drive = json_item(json, "drives", i);
        char *state = json_text(drive, "state");
        char *reason = json_text(drive, "reason");
        char *path = json_text(drive, "path");
        char used[24], free_text[24], size[24];
        printf("%-6llu %-7s %10s %10s %10s %8llu %8llu  ",
               (unsigned long long)json_u64(drive, "id"), state,
               human(drive, "used_bytes", used),
               human(drive, "free_bytes", free_text),
               human(drive, "size_bytes", size),
               (unsigned long long)json_u64(drive, "shards"),
               (unsigned long long)json_u64(drive, "corrupt"));
        cli_print_name(path);
        putchar('\n');
        if (strcmp(state, "up") != 0 && strcmp(state, "removed") != 0) {
            bad++;
            printf("       %s\n", reason);
        }
        free(state);
        free(reason);
        free(path);
    }
    return bad;
}

static void print_labels(const char *json)
{
    for (const char *label = json_item(json, "labels", 0); label != NULL;
         label = json_next(label)) {
        char *name = json_text(label, "name");
        const char *first = json_item(label, "drives", 0);
        printf("Label      %s: %s", name,
               json_count(label, "drives") > 1 ? "drives" : "drive");
        for (const char *id = first; id != NULL; id = json_next(id)) {
            printf(" %lu", strtoul(id, NULL, 10));
        }
        puts(json_true(label, "reserved") ? ", reserved by a storage class"
                                          : "");
        free(name);
    }
}

/* Returns false if slots must still move. */
static bool print_moves(uint64_t moves, uint64_t eta_s)
{
    if (moves > 0) {
        printf(
            "Moving     %llu slots are left to move (a slot is one drive's "
            "share of a placement group)",
            (unsigned long long)moves);
        if (eta_s > 0) {
            printf(", about %llu s left", (unsigned long long)eta_s);
        }
        putchar('\n');
    }
    return moves == 0;
}

/* Returns the width of the servers' column @member. */
static int column_width(const char *json, const char *member, size_t least)
{
    size_t count = json_count(json, "cluster.servers");

    for (size_t i = 0; i < count; i++) {
        char *text = json_text(json_item(json, "cluster.servers", i), member);
        size_t len = text != NULL ? strlen(text) : 0;
        least = len > least ? len : least;
        free(text);
    }
    return (int)least;
}

/* A line for each server; gives how many are not heard. */
static size_t print_servers(const char *json)
{
    size_t count = json_count(json, "cluster.servers");
    uint64_t leader = json_u64(json, "catalogue.leader");
    int zones = column_width(json, "zone", 10);
    int addresses = column_width(json, "address", 22);
    size_t bad = 0;

    printf("\n%-7s %-20s %-*s %-9s %-10s %-*s %s\n", "SERVER", "NAME", zones,
           "ZONE", "STATE", "CATALOGUE", addresses, "ADDRESS", "ENDPOINT");
    for (size_t i = 0; i < count; i++) {
        const char *s = json_item(json, "cluster.servers", i);
        char *name = json_text(s, "name"), *zone = json_text(s, "zone");
        char *state = json_text(s, "state"), *role = json_text(s, "catalogue");
        char *endpoint = json_text(s, "endpoint");
        char *address = json_text(s, "address");
        uint64_t id = json_u64(s, "id");
        bool heard = json_true(s, "heard");
        const char *now = heard                     ? state
                          : json_true(s, "awaited") ? "awaited"
                                                    : "SILENT";
        printf("%-7llu %-20s %-*s %-9s %-10s %-*s %s\n", (unsigned long long)id,
               name, zones, zone, now, id == leader ? "leads" : role, addresses,
               address, endpoint);
        bad += !heard;
        free(name);
        free(zone);
        free(state);
        free(role);
        free(endpoint);
        free(address);
    }
    return bad;
}

/* Gives how many drives do not answer as they should, or not yet. */
static size_t print_capacity(const char *json)
{
    size_t count = json_count(json, "cluster.drives"), bad = 0, awaited = 0;
    uint64_t used_bytes = 0, free_bytes = 0, shards = 0;
    char used[24], room[24];

    for (size_t i = 0; i < count; i++) {
        const char *d = json_item(json, "cluster.drives", i);
        char *state = json_text(d, "state");
        awaited += strcmp(state, "awaited") == 0;
        bad += strcmp(state, "up") != 0 && strcmp(state, "draining") != 0 &&
               strcmp(state, "awaited") != 0;
        used_bytes += json_u64(d, "used_bytes");
        free_bytes += json_u64(d, "room_bytes"); /* drives may share a disk */
        shards += json_u64(d, "shards");
        free(state);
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
    return bad + awaited;
}

/* What keeps drive @id, or a drive of @server, from being removed, as the
 * server would say it; NULL when nothing does. free(). */
static char *held_by(const char *json, uint64_t server, uint64_t id)
{
    for (size_t i = 0; i < json_count(json, "cluster.drives"); i++) {
        const char *d = json_item(json, "cluster.drives", i);
        if ((server != 0 ? json_u64(d, "server") == server
                         : json_u64(d, "id") == id) &&
            !json_is(d, "holds", "")) {
            char *holds = json_text(d, "holds");
            char *text = mem_printf(
                "drive %llu %s", (unsigned long long)json_u64(d, "id"), holds);
            free(holds);
            return text;
        }
    }
    return NULL;
}

/* Gives whether it is empty. */
static bool print_leaving(const char *json, const char *what, uint64_t server,
                          uint64_t drive)
{
    char *held = held_by(json, server, drive);
    unsigned long long id = server != 0 ? server : drive;
    bool empty = held == NULL;

    if (empty) {
        printf("Draining   %s %llu is empty: godwit %s remove %llu\n",
               server != 0 ? "server" : "drive", id, what, id);
    } else {
        printf("Draining   %s %llu: %s\n", server != 0 ? "server" : "drive", id,
               held);
    }
    free(held);
    return empty;
}

/* Servers and drives that are being emptied; false while one is not yet. */
static bool print_draining(const char *json)
{
    bool empty = true;

    for (size_t i = 0; i < json_count(json, "cluster.servers"); i++) {
        const char *s = json_item(json, "cluster.servers", i);
        if (json_is(s, "state", "draining")) {
            empty = print_leaving(json, "node", json_u64(s, "id"), 0) && empty;
        }
    }
    for (size_t i = 0; i < json_count(json, "cluster.drives"); i++) {
        const char *d = json_item(json, "cluster.drives", i);
        if (json_true(d, "draining")) {
            empty = print_leaving(json, "drive", 0, json_u64(d, "id")) && empty;
        }
    }
    return empty;
}

/* Gives false when something is lost, degraded or not where it should be. */
static bool print_layout(const char *json)
{
    char *survives = json_text(json, "cluster.layout.survives");
    uint64_t degraded = json_u64(json, "cluster.layout.degraded");
    uint64_t lost = json_u64(json, "cluster.layout.lost");
    uint64_t moves = json_u64(json, "cluster.layout.moves_left");
    uint64_t eta = json_u64(json, "cluster.layout.eta_s");

    printf("Layout     %llu placement groups; the data %s\n",
           (unsigned long long)json_u64(json, "cluster.layout.groups"),
           survives);
    if (degraded > 0 || lost > 0) {
        printf(
            "           %llu placement groups are missing shards, %llu CANNOT "
            "BE READ\n",
            (unsigned long long)degraded, (unsigned long long)lost);
    }
    free(survives);
    return print_moves(moves, eta) && degraded == 0 && lost == 0;
}

/* While a cluster is being upgraded: who is not yet of the newest format. */
static void print_upgrade(const char *json)
{
    size_t count = json_count(json, "cluster.servers"), older = 0;
    uint64_t newest = 0;

    for (size_t i = 0; i < count; i++) {
        uint64_t format =
            json_u64(json_item(json, "cluster.servers", i), "format");
        newest = format > newest ? format : newest;
    }
    for (size_t i = 0; i < count; i++) {
        const char *s = json_item(json, "cluster.servers", i);
        if (json_u64(s, "format") < newest) {
            char *name = json_text(s, "name"),
                 *version = json_text(s, "version");
            printf("%s%s", older++ == 0 ? "Upgrade    to come: " : ", ", name);
            if (*version != '\0') {
                printf(" (%s)", version);
            }
            free(name);
            free(version);
        }
    }
    if (older > 0) {
        printf("; new features stay off until these servers are upgraded\n");
    }
}

/* Gives false when not all is well. */
static bool print_cluster(const char *json)
{
    size_t silent = print_servers(json);
    size_t bad = print_capacity(json);
    bool whole = print_layout(json);
    bool empty = print_draining(json);
    bool led = json_u64(json, "catalogue.leader") != 0;

    print_upgrade(json);
    if (!led && (json_true(json, "cluster.starting") ||
                 json_u64(json, "catalogue.leaderless_ms") < ELECTION_MS)) {
        printf("Catalogue  has no leader yet\n");
    } else if (!led) {
        printf(
            "NO LEADER  a majority of the voters is unreachable: nothing can "
            "be written\n");
    }
    return silent == 0 && bad == 0 && whole && empty && led;
}

/* Gives false, and says why, when the catalogue's disk is full or read-only. */
static bool print_room(const char *json)
{
    char *why = json_text(json, "catalogue.no_room");
    bool room = *why == '\0';

    if (!room) {
        printf("NO ROOM    %s\n", why);
    }
    free(why);
    return room;
}

static void print_mirror(const char *json)
{
    char *state = json_text(json, "mirror.state");
    char *why = json_text(json, "mirror.why");
    unsigned key = (unsigned)json_u64(json, "mirror.key_drives");
    char size[TEXT_SIZE_MAX];

    if (strcmp(state, "off") == 0 || text_starts(state, "no-")) {
        printf("Mirror     none: %s\n",
               state[0] == 'o' ? "--catalogue-mirror is off, so only a backup "
                                 "can replace a lost data folder"
               : strcmp(state, "no-key") == 0 ? "this server has no root key"
                                              : "this server has no drives");
    } else if (state[0] != '\0') {
        printf(
            "Mirror     %s: %s on %llu drives, of which any %llu bring the "
            "catalogue back\n",
            state, human(json, "mirror.bytes", size),
            (unsigned long long)json_u64(json, "mirror.drives"),
            (unsigned long long)json_u64(json, "mirror.needed"));
        printf("           %s (%s)\n",
               json_true(json, "mirror.waits")
                   ? "writes wait for the drives"
                   : "the drives follow within a second",
               why);
        if (key == 0) {
            printf("           the root key is not on the drives\n");
        } else if (json_true(json, "mirror.key_shared")) {
            printf(
                "           any %u of the store's drives yield the root key\n",
                key);
        } else {
            printf(
                "           the root key may take more than %u drives: some "
                "may lack its newest shares\n",
                key);
        }
    }
    free(state);
    free(why);
}

/* What is wrong with the clocks, if anything is. */
static void print_clock(const char *json)
{
    char *says = json_text(json, "clock.says");
    char *todo = json_text(json, "clock.todo");

    if (*todo != '\0') {
        printf("CLOCK      %s\n           %s\n", says, todo);
    }
    free(says);
    free(todo);
}

/* Names the buckets and accounts that are at a soft or hard limit. */
static void print_limits(const char *json)
{
    for (const char *line = json_item(json, "limit_warnings", 0); line != NULL;
         line = json_next(line)) {
        char *bucket = json_text(line, "bucket");
        char *account = json_text(line, "account");
        printf(
            "LIMIT      %s%s is at %llu%% of its limit: delete objects, or "
            "raise it with godwit limit set\n",
            *bucket != '\0' ? "s3://" : "account/",
            *bucket != '\0' ? bucket : account,
            (unsigned long long)json_u64(line, "percent"));
        free(bucket);
        free(account);
    }
}

static void print_undecided(const char *json)
{
    uint64_t count = json_u64(json, "undecided_accounts.count");
    char *names = json_text(json, "undecided_accounts.names");

    if (count > 0) {
        printf(
            "ACCOUNTS   the policies of these %llu can grant access to other "
            "accounts: %s\n"
            "           an earlier release did not record whether that is "
            "meant; say so with "
            "godwit account kind NAME tenant|colleague\n",
            (unsigned long long)count, names);
    }
    free(names);
}

static void print_indented(const char *json, const char *path)
{
    char *text = json_text(json, path);

    printf("           ");
    cli_print_name(text);
    putchar('\n');
    free(text);
}

/* Returns false if an alarm is raised. */
static bool print_alarms(const char *json)
{
    const char *first = json_item(json, "alarms", 0);

    for (const char *a = first; a != NULL; a = json_next(a)) {
        char *name = json_text(a, "name"), *title = json_text(a, "title");
        printf("ALARM      %s", name);
        if (json_u64(a, "server") != 0) {
            printf(" on server %llu",
                   (unsigned long long)json_u64(a, "server"));
        }
        printf(": %s\n", title);
        print_indented(a, "says");
        print_indented(a, "todo");
        free(name);
        free(title);
    }
    return first == NULL;
}

/* Returns false unless every object has all its shards. Earlier releases do not
 * report on that. */
static bool print_redundancy(const char *json)
{
    char *says = json_text(json, "redundancy.says");
    char *todo = json_text(json, "redundancy.todo");
    bool complete = *todo == '\0';

    if (!complete) {
        printf("SHARDS     %s\n           %s\n", says, todo);
    }
    free(says);
    free(todo);
    return complete;
}

/* Gives false when the server serves nobody. */
static bool print_ready(const char *json)
{
    char *unready = json_text(json, "unready");
    bool ready = json_true(json, "ready");

    if (json_true(json, "removed")) {
        printf(
            "REMOVED    this server was removed from the cluster: stop it\n");
    } else if (!ready) {
        printf("NOT READY  %s\n", unready);
    }
    free(unready);
    return ready;
}

/* Gives false when a drive is not up. */
static bool print_status(const char *endpoint, const char *json)
{
    char *version = json_text(json, "version");
    char *ec = json_text(json, "ec");
    char log_size[24], db_size[24], free_size[24], used[24], budget[24];
    uint64_t lost = json_u64(json, "redundancy.chunks_lost");
    size_t bad, len;
    bool well = true;

    printf("%s  godwit %s  erasure code %s  up ", endpoint, version, ec);
    print_uptime(json_u64(json, "uptime_s"));
    putchar('\n');
    if (json_find(json, "cluster", &len) != NULL) {
        well = print_cluster(json);
    }
    well = print_ready(json) && well;
    well = print_room(json) && well;
    well = print_redundancy(json) && well;
    well = print_alarms(json) && well;
    print_clock(json);
    print_limits(json);
    print_undecided(json);
    bad = print_drives(json);
    print_labels(json);
    well = print_moves(json_u64(json, "moves_left"), 0) && well;
    printf(
        "\nCatalogue  %llu buckets, %llu objects, %llu uploads, %llu chunks "
        "awaiting garbage collection\n",
        (unsigned long long)json_u64(json, "catalogue.buckets"),
        (unsigned long long)json_u64(json, "catalogue.objects"),
        (unsigned long long)json_u64(json, "catalogue.uploads"),
        (unsigned long long)json_u64(json, "catalogue.garbage"));
    printf("           index %llu, log %s, database %s, of which %s free%s\n",
           (unsigned long long)json_u64(json, "catalogue.applied_index"),
           human(json, "catalogue.log_bytes", log_size),
           human(json, "catalogue.database_bytes", db_size),
           human(json, "catalogue.database_free_bytes", free_size),
           json_true(json, "catalogue.shrinking") ? "; shrinking" : "");
    follow_print(json);
    print_mirror(json);
    printf("Memory     %s of %s for object data in transit\n",
           human(json, "memory.pool_used", used),
           human(json, "memory.pool_budget", budget));
    printf(
        "Repair     %llu degraded reads, %llu shards repaired, %llu "
        "waiting\n",
        (unsigned long long)json_u64(json, "object.reads_degraded"),
        (unsigned long long)json_u64(json, "object.shards_repaired"),
        (unsigned long long)json_u64(json, "object.repairs_waiting"));
    lost = lost > 0 ? lost : json_u64(json, "object.chunks_lost");
    if (lost > 0) {
        printf(
            "           %llu chunks CANNOT BE READ; to list the affected "
            "objects, run godwit explain --lost s3://BUCKET\n",
            (unsigned long long)lost);
        well = false;
    }
    print_recoding(json);
    free(version);
    free(ec);
    return bad == 0 && well;
}

static int ask(const struct cli_admin_options *o, struct buf *json,
               struct err *err)
{
    uint64_t end_ms = clock_mono_ms() + CHECK_WAIT_MS;

    for (;;) {
        int rc =
            cli_ask(&o->common, o->data, "GET", "/-/status", NULL, json, err);
        if (rc != 0 || o->json || clock_mono_ms() >= end_ms ||
            !json_true((char *)json->data, "ready") ||
            !json_is((char *)json->data, "redundancy.state", "checking")) {
            return rc;
        }
        buf_clear(json);
        clock_sleep_ms(CHECK_POLL_MS);
    }
}

static int status(const struct cli_admin_options *o, bool *well,
                  struct err *err)
{
    char *endpoint = cli_admin_endpoint(&o->common, o->data);
    struct buf json = {0};
    size_t len;
    int rc = ask(o, &json, err);

    if (rc != 0) {
        goto done;
    }
    if (json_find((char *)json.data, "version", &len) == NULL) {
        rc = err_set(err, ERR_CORRUPT,
                     "%s does not answer like a Godwit server", endpoint);
    } else if (o->json) {
        fputs((char *)json.data, stdout);
    } else {
        *well = print_status(endpoint, (char *)json.data);
    }
done:
    buf_free(&json);
    free(endpoint);
    return rc;
}

static int run(int argc, char **argv)
{
    struct cli_admin_options o;
    struct err err = {{0}};
    bool well = true;
    int code = CLI_OK;
    int rest;
    int rc;

    if (!cli_args(&cli_status, &o, argc, argv, 0, 0, &rest, &code)) {
        return code;
    }
    rc = status(&o, &well, &err);
    if (rc != 0) {
        code = cli_fail(&cli_status, rc, &err);
    } else if (!well) {
        code = CLI_FAILED;
    }
    config_free(cli_admin_table, &o);
    return code;
}

const struct cli_command cli_status = {
    "status",
    "[options]",
    "show servers, drives, catalogue and repair",
    "Show a server's drives, catalogue, memory and repairs. In a cluster, also "
    "show the servers, the leader, which failures the data survives, and what "
    "is being moved. Exits with 1 if a server or drive is down, shards are "
    "missing, not checked yet or must move, an alarm is raised, there is no "
    "leader, or the "
    "server does not answer.",
    cli_admin_table,
    run,
};
