/* godwit diagnose: what has happened to a server, and what to do next. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/decimal.h"
#include "base/files/fs.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/names.h"
#include "cli/admin/diagnosis.h"
#include "cli/admin/follow.h"
#include "cli/frame/answer.h"
#include "cli/frame/cli.h"
#include "cli/frame/help.h"
#include "meta/restore/meta_aside.h"
#include "meta/restore/meta_rebuild.h"
#include "store/follow/piece.h"
#include "store/open/folders.h"
#include "store/open/stopped.h"
#include "store/options.h"

#define NAME_OTHERS                                                        \
    "If they have lost their data folders too, stop them, and name those " \
    "with --other-data, and their drives with --other-drive."
#define CORRECT_OWNER \
    "Mount its disk, or correct the owner and the permissions."

struct findings {
    struct server_options server; /* first, for the rows of server_table */
    struct cli_options common;
    struct config_list other_data, other_drive;
    char *from;
    struct meta_backup_info copy; /* where @from ends */
    struct copy_reach copy_others[META_PARTITIONS_MAX - 1];
    struct err copy_refusal;
    struct inspected_server *seen; /* this server, and then the others */
    struct answer *statuses;       /* one for each of them */
    struct err obstacle;           /* what a start would refuse */
    struct evidence evidence;
    struct diagnosis diagnosis;
    struct json_writer *w;
};

static const struct config_row table[] = {
    CLI_ROW(struct findings, "data", STRING, server.data, NULL, 0, 0, "DIR",
            "The server's data folder, even if it is lost."),
    CLI_ROW(struct findings, "other-data", LIST, other_data, NULL, 0, 0, "DIR",
            "The data folder of each other server, or a copy; empty if lost."),
    CLI_ROW(struct findings, "other-drive", LIST, other_drive, NULL, 0, 0,
            "DIR",
            "Each of their drives, or a copy of its folder \"catalogue\"."),
    CLI_ROW(struct findings, "from", STRING, from, NULL, 0, 0, "FILE",
            "A backup, or s3://BUCKET[/PREFIX] for a continuous backup."),
    CLI_ROW_JSON(struct findings),
    CLI_ROWS(struct findings),
    CLI_ROWS_END,
};

/* ---- looking ---- */

static bool is_further_server(const struct findings *f,
                              struct inspected_server *s)
{
    if (s->sight.state >= SIGHT_BEHIND && f->seen->sight.has_drives &&
        store_ids_differ(f->seen->sight.cluster, s->sight.cluster)) {
        err_set(&s->sight.why, ERR_MISMATCH,
                "it belongs to another store than %s", f->seen->data);
        return false;
    }
    for (const struct inspected_server *t = f->seen; t < s; t++) {
        if (!t->is_ignored && s->sight.server != 0 &&
            t->sight.server == s->sight.server) {
            err_set(&s->sight.why, ERR_MISMATCH, "it is the same server as %s",
                    t->data);
            return false;
        }
    }
    return true;
}

static void look_at(struct findings *f, const char *data,
                    struct inspected_server *s, struct answer *status)
{
    struct server_options o = f->server;
    struct buf dirs = {0};

    /* Every server sees the same drives, so all come to the same advice. */
    buf_append(&dirs, f->other_drive.items,
               f->other_drive.count * sizeof(char *));
    if (s != f->seen) {
        buf_append(&dirs, o.drive.items, o.drive.count * sizeof(char *));
        o.drive.count = 0;
    }
    s->data = o.data = (char *)data;
    store_sight(
        &o, &(struct config_list){(void *)dirs.data, dirs.len / sizeof(char *)},
        &s->sight);
    buf_free(&dirs);
    s->has_files = fs_has(data, "meta") || fs_has(data, "home");
    s->is_ignored = !is_further_server(f, s);
    if (s->is_ignored) {
        s->sight.state = SIGHT_UNREADABLE;
        return;
    }
    if (s->sight.state == SIGHT_RUNNING) {
        cli_ask(&(struct cli_options){.data = o.data}, "GET", "/-/status", NULL,
                status, &s->sight.why);
        s->status = status->root;
    }
}

static void gather_evidence(struct findings *f)
{
    const struct server_options *o = &f->server;
    struct evidence *e = &f->evidence;

    *e = (struct evidence){
        .servers = f->seen,
        .server_count = f->other_data.count + 1,
        .address = o->advertise != NULL ? o->advertise : o->cluster,
        .has_peers = o->peer.count > 0,
        .other_drive_count = f->other_drive.count};
    for (size_t i = 0; i < e->server_count; i++) {
        look_at(f, i == 0 ? o->data : f->other_data.items[i - 1], &f->seen[i],
                &f->statuses[i]);
    }
    if (f->seen->status != NULL) {
        e->findings = answer_list(f->seen->status, "findings");
    }
    if (f->seen->sight.state == SIGHT_SOUND) {
        e->obstacle = store_obstacle(o, &f->seen->sight, &f->obstacle);
    }
    if (f->from != NULL) {
        e->backup = &f->copy;
        memcpy(e->backup_others, f->copy_others, sizeof f->copy_others);
        e->backup_status =
            store_check_copy(o, &f->seen->sight, &f->copy, &f->copy_refusal);
    }
}

static int look_at_copy(struct findings *f, struct err *err)
{
    struct meta_rebuild r = {.from = f->from};
    struct piece_label last = {.era = 0};
    int rc;

    if (!cli_is_remote(f->from)) {
        return meta_backup_check_reach(f->from, &f->copy, f->copy_others, err);
    }
    rc = follow_restore(&f->common, &f->server, &r, &last, err);
    if (rc != 0) {
        return rc;
    }
    f->copy = (struct meta_backup_info){.era = last.era,
                                        .applied = last.points[0].index,
                                        .made_ms = last.written_ms};
    memcpy(f->copy.cluster, last.cluster, sizeof last.cluster);
    for (unsigned i = 1; i < last.partitions; i++) {
        f->copy_others[i - 1] =
            (struct copy_reach){.era = last.era, .index = last.points[i].index};
    }
    return 0;
}

/* ---- writing ---- */

/* @why says why it brings nothing back, or is NULL. */
static void way(struct findings *f, const char *name, const char *why,
                uint64_t entry, uint64_t as_of_ms)
{
    json_write_object(f->w, NULL);
    cli_write_texts(f->w, STRINGS("way", name, "why_not", why));
    json_write_u64(f->w, "entry", why == NULL ? entry : 0);
    json_write_u64(f->w, "as_of_ms", why == NULL ? as_of_ms : 0);
    json_write_end(f->w);
}

static void words(struct findings *f, const char *const *list)
{
    for (; *list != NULL; list++) {
        json_write_text(f->w, NULL, *list);
    }
}

static void option(struct findings *f, const char *name, const char *value)
{
    words(f, STRINGS(value != NULL ? name : NULL, value));
}

/* @flag is "start" or "stop". @list is a command, or a start's options. */
static void step(struct findings *f, const char *say, const char *flag,
                 const char *const *list)
{
    json_write_object(f->w, NULL);
    json_write_text(f->w, "say", say);
    if (flag != NULL) {
        json_write_bool(f->w, flag, true);
    }
    if (list != NULL) {
        json_write_array(f->w, flag != NULL ? "options" : "run");
        words(f, list);
        json_write_end(f->w);
    }
    json_write_end(f->w);
}

static void say(struct findings *f, const char *text)
{
    step(f, text, NULL, NULL);
}

static void start(struct findings *f)
{
    step(f, "Mount all disks that are left, and start the server as usual.",
         "start", NULL);
}

/* A start refuses empty drives, because their disks may only be unmounted. */
static void start_restored(struct findings *f)
{
    if (f->seen->sight.has_drives) {
        start(f);
        return;
    }
    step(f,
         "Mount all disks that are left, and start the server with its usual "
         "options. If its drives are lost, give it empty folders in their "
         "place, and add --accept-new-drives to this one start.",
         "start", NULL);
}

/* Adds a command that changes the catalogue, and the start that follows it. */
static void mend(struct findings *f, const char *text, const char *const *verb)
{
    const struct server_options *o = &f->server;
    bool from = verb[1] != NULL && strcmp(verb[1], "--from") == 0;
    bool reads = strcmp(*verb, "rejoin") != 0;

    json_write_object(f->w, NULL);
    json_write_text(f->w, "say", text);
    json_write_array(f->w, "run");
    words(f, STRINGS("godwit", "catalogue"));
    words(f, verb);
    words(f, STRINGS("--yes", "--data", o->data));
    for (size_t i = 0; i < o->drive.count && reads; i++) {
        option(f, "--drive", o->drive.items[i]);
    }
    for (size_t i = 0; i < f->other_drive.count && reads && !from; i++) {
        const char *dir = f->other_drive.items[i];
        option(f, "--other-drive", fs_lacks(dir) ? NULL : dir);
    }
    option(f, "--master-key", o->master_key);
    option(f, "--master-key-passphrase", o->master_key_passphrase);
    option(f, "--master-key-command", o->master_key_command);
    option(f, "--endpoint", f->common.endpoint);
    option(f, "--region", from ? f->common.region : NULL);
    option(f, "--profile", f->common.profile);
    option(f, "--ca", f->common.ca);
    json_write_end(f->w);
    json_write_end(f->w);
    (from ? start_restored : start)(f);
}

/* ---- the state ---- */

/* The other states are explained by their finding, or by an error. */
static const struct {
    const char *state, *says;
} explanations[] = {
    {"well", "The server runs, and nothing needs to be recovered."},
    {"stopped", "The server is stopped. Its catalogue is intact."},
    {"no-store", "Nothing shows that these folders have ever held a store."},
    {"catalogue-lost", "The data folder has no catalogue."},
    {"catalogue-damaged", "The catalogue is damaged."},
    {"rolled-back", "The catalogue is older than the drives."},
    {"majority-lost",
     "Too few voting servers have an intact catalogue to form a quorum."},
    {"no-leader", "The catalogue has no leader."},
    {"paused", "The store was restored or copied."},
    {"diverged",
     "This server's catalogue has diverged from the majority's (split brain). "
     "Each side may have writes that the other lacks."},
    {"outdated",
     "Another server has a restored or recovered catalogue, which may lack "
     "writes that this one has. If that was a mistake, undo it there instead, "
     "by putting its DATA/meta.aside-N back."},
};

/* Before the advice to resume, the operator must learn what that gives up. */
static void explain_restore(const struct findings *f, struct buf *out)
{
    JSON_EACH (finding, f->evidence.findings, "") {
        if (f->diagnosis.remedy == REMEDY_RESUME &&
            answer_is(finding, "name", "catalogue-restored")) {
            answer_format(finding, " {says}", out);
            return;
        }
    }
}

static void explain(const struct findings *f, struct buf *out)
{
    const struct json_node *finding = f->diagnosis.finding;
    const struct sight *s = &f->seen->sight;

    for (size_t i = 0; i < sizeof explanations / sizeof explanations[0]; i++) {
        if (strcmp(explanations[i].state, f->diagnosis.state) == 0) {
            buf_str(out, explanations[i].says);
            explain_restore(f, out);
            return;
        }
    }
    if (finding != NULL) {
        if (answer_u64(finding, "server") != 0) {
            answer_format(finding, "server {server:n}: ", out);
        }
        answer_format(
            finding, answer_bool(finding, "alarm") ? "{title}" : "{says}", out);
    } else if (s->state <= SIGHT_UNREADABLE) {
        buf_str(out, s->why.text);
    } else if (s->foreign.text[0] != '\0') {
        buf_str(out, s->foreign.text);
    } else {
        buf_str(out, f->obstacle.text);
    }
}

/* ---- the remedy ---- */

/* Lets a server that has lost its identity join through one that runs. */
static void advise_join(struct findings *f)
{
    const struct inspected_server *led = f->diagnosis.led;
    const char *own = f->evidence.address, *through = "ADDR:PORT";

    CHECK(led != NULL);
    ANSWER_EACH (row, led->status, "cluster.servers") {
        if (answer_u64(row, "id") ==
            answer_u64(led->status, "cluster.server")) {
            through = answer_text(row, "address");
        } else if (!f->seen->sight.has_drives && own != NULL &&
                   answer_is(row, "address", own) &&
                   !answer_bool(row, "heard")) {
            step(f,
                 "Its drives are empty too. If they are lost, and not only "
                 "unmounted, remove this server from the cluster.",
                 NULL,
                 STRINGS("godwit", "node", "rm", DECIMAL(answer_u64(row, "id")),
                         "--force", "--data", led->data));
        }
    }
    step(f, "Create a join token.", NULL,
         STRINGS("godwit", "token", "add", "--data", led->data));
    step(f, "Start the server once with that TOKEN, and its usual options.",
         "start", STRINGS("--join", through, "--token", "TOKEN"));
}

static void advise_mount(struct findings *f)
{
    say(f, CORRECT_OWNER);
    say(f, f->seen->sight.unseen.text);
}

/* A start that fails sends its reader here, so "start it" is not enough. */
static void advise_start(struct findings *f)
{
    if (f->evidence.obstacle != 0) {
        say(f, f->obstacle.text);
    }
    if (f->seen->sight.unseen.text[0] != '\0') {
        advise_mount(f);
    }
    if (f->evidence.obstacle != 0) {
        step(f, "Once you have dealt with that, start the server.", "start",
             NULL);
        return;
    }
    start(f);
}

static void advise_stop(struct findings *f)
{
    step(f,
         answer_is(f->seen->status, "mirror.state", "off")
             ? "Copy out the objects that no backup has, and stop the server."
             : "Stop the server.",
         "stop", NULL);
}

static void warn_of_second_cluster(struct findings *f)
{
    if (f->server.cluster != NULL && !f->evidence.has_peers) {
        say(f,
            "If it was a member of a cluster that still runs, a start without "
            "--join would create a second one. If its drives are lost too, "
            "remove this server from the cluster with godwit node rm N --force "
            "on another server. Then start it with --join and a token from "
            "godwit token add.");
    }
}

static void advise_on_finding(struct findings *f)
{
    CHECK(f->diagnosis.finding != NULL);
    say(f, answer_text(f->diagnosis.finding, "todo"));
}

/* The cause comes first, but the operator must know what it costs. */
static void advise_on_drive(struct findings *f)
{
    advise_on_finding(f);
    JSON_EACH (finding, f->evidence.findings, "") {
        if (answer_is(finding, "severity", "critical")) {
            say(f, answer_text(finding, "title"));
        }
    }
}

static void advise_heal(struct findings *f)
{
    advise_on_finding(f);
    say(f,
        "If they are lost for good, godwit explain --lost s3://BUCKET lists "
        "the objects, and --heal fetches them from replicas. Upload the others "
        "again, and delete their lost versions. A locked version stays lost "
        "until its lock ends.");
}

/* A restore into an empty data folder has set no catalogue aside. */
static void advise_undo(struct findings *f)
{
    char *dir = mem_printf("%s/meta", f->server.data);
    struct asides found = {0};

    if (meta_aside_list(dir, &found, NULL) != 0 || found.count > 0) {
        say(f,
            "The restored catalogue cannot find data that has moved since. "
            "To get it back, do not resume, and empty no drive: stop all "
            "servers, and put each one's DATA/meta.aside-N back.");
    } else {
        say(f,
            "The restored catalogue cannot find data that has moved since, or "
            "whose drives are lost. If you still have a newer copy of the "
            "catalogue, do not resume, and empty no drive, but restore that "
            "copy.");
    }
    names_free(found.paths, found.count);
    free(dir);
    advise_heal(f);
}

static void advise_resume(struct findings *f)
{
    step(f,
         "Check its contents, and then accept it permanently. If the original "
         "store still runs, add --drill for a test restore.",
         NULL,
         STRINGS("godwit", "catalogue", "resume", "--yes", "--data",
                 f->server.data));
}

static void advise_on_mirror(struct findings *f)
{
    say(f, f->seen->sight.mirror.why.text);
}

static void advise_backup(struct findings *f)
{
    mend(f, "Restore the copy. Later changes are lost.",
         STRINGS("restore", "--from", f->from, "--force"));
}

static void advise_majority_history(struct findings *f)
{
    mend(f,
         "To keep the majority's history, set this server's catalogue aside.",
         STRINGS("rejoin"));
}

/* Each part of a remedy is optional. */
static const struct wording {
    const char *say;
    const char *verb[5]; /* the words after "godwit catalogue", and a NULL */
    void (*then)(struct findings *f);
} remedies[] = {
    [REMEDY_OF_FINDING] = {.then = advise_on_finding},
    [REMEDY_FIX_DRIVE] = {.then = advise_on_drive},
    [REMEDY_HEAL] = {.then = advise_heal},
    [REMEDY_UNDO_RESTORE] = {.then = advise_undo},
    [REMEDY_RESUME] = {.then = advise_resume},
    [REMEDY_STOP] = {.then = advise_stop},
    [REMEDY_START_VOTERS] =
        {.say = "Start the other servers, and wait. If their addresses have "
                "changed, start this one with --join and another one's new "
                "address. " NAME_OTHERS
                " If a majority of the voters is permanently lost, with their "
                "drives, recover the quorum with godwit catalogue recover. "
                "That can lose the latest writes, so read godwit help "
                "catalogue first."},
    [REMEDY_WAIT] = {.say = "Wait, and read the server's log."},
    [REMEDY_FIX_ACCESS] = {.say = CORRECT_OWNER},
    [REMEDY_FIX_OPTIONS] =
        {.say = "Pass the server's usual --data and --drive options, with an "
                "empty folder for each lost drive. If a start with the wrong "
                "options has made the data folder, move that folder away."},
    [REMEDY_FIRST_START] =
        {.say = "If the server is new, correct what its start has reported, "
                "such as a port that is in use, and start it again. If it has "
                "run before, mount its disks, pass its usual options, or name "
                "a backup with --from.",
         .then = warn_of_second_cluster},
    [REMEDY_CHOOSE_HISTORY] =
        {.say = "To keep this server's history, stop all servers. Then run "
                "godwit catalogue recover here, and godwit catalogue rejoin on "
                "the others.",
         .then = advise_majority_history},
    [REMEDY_REJOIN] = {.say = "Set its catalogue aside, so that it fetches a "
                              "new copy from the cluster.",
                       .verb = {"rejoin"}},
    [REMEDY_START_OTHERS] =
        {.say = "Start the other servers, and then this one with --join and a "
                "token from godwit token add, or with --peer. " NAME_OTHERS},
    [REMEDY_JOIN] = {.then = advise_join},
    [REMEDY_START] = {.then = advise_start},
    [REMEDY_STOP_OTHERS] =
        {.say = "Stop the other servers, and run godwit diagnose again."},
    [REMEDY_MOUNT_DRIVE] = {.then = advise_mount},
    [REMEDY_FIX_MIRROR] = {.then = advise_on_mirror},
    [REMEDY_PASS_BACKUP_KEY] =
        {.say = "Pass the copy's root key with --master-key, and run godwit "
                "diagnose again."},
    [REMEDY_RESTORE_BACKUP] = {.then = advise_backup},
    [REMEDY_USE_OTHER_SERVER] = {.say = "Continue on another server, which has "
                                        "a better copy of the catalogue."},
    [REMEDY_COMBINE_MIRRORS] =
        {.say = "No catalogue is the newest, because each has writes in some "
                "partition that another lacks. Their mirrors can be combined: "
                "run godwit diagnose again, and name the other servers' drives "
                "with --other-drive."},
    [REMEDY_NAME_DRIVES] =
        {.say =
             "Other servers may have later writes: name all their drives with "
             "--other-drive, and an empty folder for each that is lost."},
    [REMEDY_RESTORE_MIRROR] =
        {.say = "Restore the catalogue from its mirror on the drives.",
         .verb = {"restore", "--from-drives", "--force"}},
    [REMEDY_RESTORE_PARTIAL_MIRROR] =
        {.say = "Restore the catalogue from the remaining mirrors. The last "
                "writes may be lost.",
         .verb = {"restore", "--from-drives", "--force", "--incomplete"}},
    [REMEDY_RECOVER] =
        {.say = "Continue with this catalogue. Changes that it lacks are lost.",
         .verb = {"recover"}},
    [REMEDY_FIND_COPY] =
        {.say = "No usable copy of the catalogue was found. Mount the disks, "
                "pass the usual options, or name a backup with --from. If some "
                "drives are older copies, try only those. If the server is "
                "new, start it.",
         .then = warn_of_second_cluster},
};

static void write_remedy(struct findings *f)
{
    const struct wording *r;

    CHECK(f->diagnosis.remedy < sizeof remedies / sizeof remedies[0]);
    r = &remedies[f->diagnosis.remedy];
    json_write_array(f->w, "next");
    if (r->verb[0] != NULL) {
        mend(f, r->say, r->verb);
    } else if (r->say != NULL) {
        say(f, r->say);
    }
    if (r->then != NULL) {
        r->then(f);
    }
    json_write_end(f->w);
}

/* These are the steps of docs/operate/FINISH.md. Only a person can tell which
 * server is lost for good, or that an old catalogue is no longer needed, so
 * they have no command that a script would run. */
static const char *const ending[] = {
    "Check that the buckets and objects are as you expect. godwit explain "
    "--lost s3://BUCKET lists the objects whose data is lost.",
    "Remove each server or drive that is permanently lost, with godwit node rm "
    "or godwit drive rm.",
    "Let new servers join in the place of the removed ones, and enrol each "
    "device again that godwit edge ls does not list.",
    "Accept the result with godwit catalogue resume.",
    "Take a new backup with godwit catalogue backup.",
    "Only then remove any folders DATA/meta.aside-N, on each server.",
    NULL,
};

static void write_ending(struct findings *f)
{
    json_write_array(f->w, "ending");
    if (diagnosis_needs_ending(&f->diagnosis)) {
        words(f, ending);
    }
    json_write_end(f->w);
}

/* ---- the command ---- */

static void write_ways(struct findings *f)
{
    const struct sight *own = &f->seen->sight;

    json_write_array(f->w, "ways");
    for (size_t i = 0; i < f->evidence.server_count; i++) {
        const struct inspected_server *s = &f->seen[i];
        if (s->status != NULL) {
            way(f, s->data, NULL,
                answer_u64(s->status, "catalogue.applied_index"), 0);
        } else {
            way(f, s->data,
                s->sight.state >= SIGHT_BEHIND ? NULL : s->sight.why.text,
                s->sight.own.last.index, 0);
        }
    }
    if (own->state != SIGHT_RUNNING) {
        way(f, "mirror", own->mirror.status == 0 ? NULL : own->mirror.why.text,
            own->mirror.entry, own->mirror.as_of_ms);
    }
    if (f->from != NULL) {
        way(f, f->from,
            f->evidence.backup_status == 0 ? NULL : f->copy_refusal.text,
            f->copy.applied, f->copy.made_ms);
    }
    json_write_end(f->w);
}

static void advise(struct findings *f)
{
    struct buf says = {0};

    gather_evidence(f);
    f->diagnosis = diagnosis_of(&f->evidence);
    write_ways(f);
    explain(f, &says);
    cli_write_texts(f->w, STRINGS("state", f->diagnosis.state, "says",
                                  (const char *)says.data));
    write_remedy(f);
    write_ending(f);
    buf_free(&says);
}

static void print_ways(const struct json_node *json)
{
    putchar('\n');
    ANSWER_EACH (w, json, "ways") {
        answer_print(w, answer_is(w, "way", "mirror") ? "The copy in the mirror"
                                                      : "The copy in {way}");
        answer_print(
            w, answer_is(w, "why_not?", "")
                   ? " has the catalogue's changes up to log entry {entry:n}"
                   : " cannot be used: {why_not}");
        answer_print_set(w, ", as of {as_of_ms:time} UTC");
        putchar('\n');
    }
}

static void print_ending(const struct json_node *json, const char *heading)
{
    unsigned number = 0;

    ANSWER_EACH (sentence, json, "ending") {
        if (number == 0) {
            printf("\n%s\n", heading);
        }
        printf("  %u. %s\n", ++number, answer_text(sentence, ""));
    }
}

static void print_advice(const struct json_node *json)
{
    /* The command to resume must not come before the steps that precede it. */
    const bool is_paused = answer_is(json, "state", "paused");

    answer_print(json, "{state}: {says}\n");
    if (!answer_is(json, "state", "no-store")) {
        print_ways(json);
    }
    if (is_paused) {
        print_ending(json, "These steps finish the recovery:");
    }
    ANSWER_EACH (s, json, "next") {
        const char *before = "\n    ";
        answer_print(s, "\n{say}");
        ANSWER_EACH (word, s,
                     answer_at(s, "run?") != NULL ? "run" : "options?") {
            cli_print_word(before, answer_text(word, ""));
            before = " ";
        }
        putchar('\n');
    }
    if (!is_paused) {
        print_ending(json, "After that, these steps finish the recovery:");
    }
}

static int run(int argc, char **argv)
{
    struct answer a = {0};
    struct json_writer w;
    struct findings f = {.w = &w};
    struct buf rows = {0};
    struct err err = {{0}};
    int rc;

    if (cli_wants_help(argc, argv)) {
        help_print(&cli_diagnose, NULL);
        return CLI_OK;
    }
    w = json_write_start(&a.text);
    for (const struct config_row *r = server_table; r->key != NULL; r++) {
        buf_append(&rows, r,
                   cli_option(&cli_diagnose, r->key) == NULL ? sizeof *r : 0);
    }
    buf_append(&rows, table, sizeof table);
    rc = cli_server_options((const void *)rows.data, argc, argv, &f, &err);
    if (rc == 0 && (f.server.data == NULL || f.server.data[0] == '\0')) {
        rc = err_set(&err, ERR_BAD_INPUT, "--data DIR is required");
    }
    rc = rc == 0 ? folders_check(&f.server, &err) : rc;
    rc = rc == 0 && f.from != NULL ? look_at_copy(&f, &err) : rc;
    f.seen = mem_calloc(f.other_data.count + 1, sizeof *f.seen);
    f.statuses = mem_calloc(f.other_data.count + 1, sizeof *f.statuses);
    if (rc == 0) {
        advise(&f);
        json_write_finish(&w);
        answer_parse(&a);
        answer_show(&f.common, &a, print_advice);
    }
    for (size_t i = 0; i <= f.other_data.count; i++) {
        answer_free(&f.statuses[i]);
    }
    free(f.statuses);
    free(f.seen);
    answer_free(&a);
    config_free((const void *)rows.data, &f);
    buf_free(&rows);
    return rc == 0 ? CLI_OK : cli_fail(&cli_diagnose, rc, &err);
}

const struct cli_command cli_diagnose = {
    "diagnose",
    "--data DIR [options] [options of godwit server]",
    "identify a server's failure, and recommend a recovery",
    "Examine a running or stopped server without changing it. Identify the "
    "failure, compare the available copies of the catalogue, and recommend the "
    "recovery that loses the least data. Pass the server's usual options, or "
    "its --config. Follow the steps and repeat this command, on each server, "
    "until the state is \"well\" (healthy).",
    table,
    .run = run,
};
