/* godwit diagnose: what has happened to a server, and what to do next. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/decimal.h"
#include "base/fs.h"
#include "base/json_write.h"
#include "base/mem.h"
#include "cli/admin/follow.h"
#include "cli/admin/older_status.h"
#include "cli/admin/running_state.h"
#include "cli/frame/answer.h"
#include "cli/frame/cli.h"
#include "meta/meta_rebuild.h"
#include "store/follow/piece.h"
#include "store/mirror/plan.h"
#include "store/open/folders.h"
#include "store/open/stopped.h"
#include "store/options.h"

#define NAME_OTHERS                                                        \
    "If they have lost their data folders too, stop them, and name those " \
    "with --other-data, and their drives with --other-drive."
#define CORRECT_OWNER \
    "Mount its disk, or correct the owner and the permissions."
#define USUAL_FOLDERS                                                         \
    "Pass the server's usual --data and --drive options, with an empty "      \
    "folder for each lost drive. If a start with the wrong options has made " \
    "the data folder, move that folder away."

struct seen {
    const char *data;
    struct sight sight;
    struct answer status; /* if it runs, and answers */
    bool is_ignored;      /* it is no further server of this cluster */
};

struct findings {
    struct server_options server; /* first, for the rows of server_table */
    struct cli_options common;
    struct config_list other_data, other_drive;
    char *from;
    struct meta_backup_info copy; /* where @from ends */
    int copy_status;              /* of store_check_copy */
    struct seen *seen;            /* this server, and then the others */
    const struct seen *led;       /* another one that runs and has a leader */
    const struct seen *best; /* the newest sound catalogue of a stopped one */
    bool others_run, has_majority;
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

static bool has_alarm(const struct json_node *status, const char *name)
{
    return answer_find(status, "alarms?", "name", name) != NULL;
}

static bool is_further(const struct survivor_end *a,
                       const struct survivor_end *b)
{
    return a->era != b->era               ? a->era > b->era
           : a->last.term != b->last.term ? a->last.term > b->last.term
                                          : a->last.index > b->last.index;
}

static bool may_vote(const struct findings *f, const struct seen *s,
                     uint64_t era)
{
    const struct survivor_end *own = &s->sight.own;
    bool listed = s->sight.server == 0;

    if (s->status.root != NULL) {
        ANSWER_EACH (row, s->status.root, "cluster.servers?") {
            if (answer_u64(row, "id") == s->sight.server &&
                answer_is(row, "catalogue", "stands by")) {
                return false;
            }
        }
        return !has_alarm(s->status.root, "catalogue-needs-voter") ||
               f->best != NULL;
    }
    for (size_t i = 0; i < SURVIVOR_VOTERS_MAX; i++) {
        listed |= own->voter[i] == s->sight.server;
    }
    return s->sight.state == SIGHT_SOUND
               ? own->voters > 0 && listed && own->era == era
               : s->sight.state <= SIGHT_UNREADABLE;
}

/* A server that is not named, or not seen, may have a sound catalogue. */
static void count_voters(struct findings *f)
{
    const struct sight *own = &f->seen->sight;
    const struct survivor_end *best =
        f->best != NULL ? &f->best->sight.own : &own->own;
    uint64_t named = 0, able = 0;
    uint64_t servers =
        best->voters > 0 ? best->servers : own->mirror.server.index;
    uint64_t voters =
        best->voters > 0 ? best->voters : own->mirror.server.applied;

    for (size_t i = 0; i <= f->other_data.count; i++) {
        named += !f->seen[i].is_ignored;
        able += !f->seen[i].is_ignored && may_vote(f, &f->seen[i], best->era);
    }
    /* Who names only the others' drives has no better catalogue either. */
    if (servers > named && (named > 1 || f->other_drive.count == 0 ||
                            f->others_run || own->state == SIGHT_SOUND)) {
        able += servers - named;
    }
    if (voters == 1 && best->voter[0] == own->mirror.server.server) {
        able = own->state == SIGHT_SOUND;
    }
    f->has_majority =
        f->led != NULL || able > (voters > 0 ? voters : named) / 2;
}

static bool is_further_server(const struct findings *f, struct seen *s)
{
    if (s->sight.state >= SIGHT_BEHIND && f->seen->sight.has_drives &&
        store_ids_differ(f->seen->sight.cluster, s->sight.cluster)) {
        err_set(&s->sight.why, ERR_MISMATCH,
                "it belongs to another store than %s", f->seen->data);
        return false;
    }
    for (const struct seen *t = f->seen; t < s; t++) {
        if (!t->is_ignored && s->sight.server != 0 &&
            t->sight.server == s->sight.server) {
            err_set(&s->sight.why, ERR_MISMATCH, "it is the same server as %s",
                    t->data);
            return false;
        }
    }
    return true;
}

static void look_at(struct findings *f, const char *data, struct seen *s)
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
    s->is_ignored = !is_further_server(f, s);
    if (s->is_ignored) {
        s->sight.state = SIGHT_UNREADABLE;
        return;
    }
    if (s->sight.state == SIGHT_RUNNING) {
        cli_ask(&(struct cli_options){.data = o.data}, "GET", "/-/status", NULL,
                &s->status, &s->sight.why);
    }
    f->others_run |=
        s == f->seen ? s->sight.others_run : s->sight.state == SIGHT_RUNNING;
    if (s != f->seen && s->status.root != NULL &&
        answer_u64(s->status.root, "catalogue.leader") != 0) {
        f->led = s;
    }
    if (s->sight.state == SIGHT_SOUND && s->sight.own.voters > 0 &&
        !s->sight.diverged &&
        (f->best == NULL || is_further(&s->sight.own, &f->best->sight.own))) {
        f->best = s;
    }
}

static int look_at_copy(struct findings *f, struct err *err)
{
    struct meta_rebuild r = {.from = f->from};
    struct piece_label last = {.era = 0};
    int rc = cli_is_remote(f->from)
                 ? follow_restore(&f->common, &f->server, &r, &last, err)
                 : 0;

    f->copy = (struct meta_backup_info){.era = last.era,
                                        .applied = last.points[0].index,
                                        .made_ms = last.written_ms};
    memcpy(f->copy.cluster, last.cluster, sizeof last.cluster);
    return cli_is_remote(f->from) ? rc
                                  : meta_backup_check(f->from, &f->copy, err);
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

/* Every diagnosis has one of these, and then its steps. */
static void conclude(struct findings *f, const char *state, const char *says)
{
    cli_write_texts(f->w, STRINGS("state", state, "says", says));
    json_write_array(f->w, "next");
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
    start(f);
}

/* ---- a stopped server ---- */

static const char *const troubles[][2] = {
    [SIGHT_MISSING] = {"catalogue-lost", "The data folder has no catalogue."},
    [SIGHT_DAMAGED] = {"catalogue-damaged", "The catalogue is damaged."},
    [SIGHT_BEHIND] = {"rolled-back", "The catalogue is older than the drives."},
    [SIGHT_SOUND] = {
        "majority-lost",
        "Too few voting servers have an intact catalogue to form a quorum."}};

/* Chooses the way that loses least, when no other server can give a copy. */
static void advise_rebuild(struct findings *f)
{
    const struct sight *s = &f->seen->sight;
    const struct prospect *p = &s->mirror;
    /* A copy without entries is what a start after a rejoin has left. */
    const struct sight *kept =
        f->best != NULL                                     ? &f->best->sight
        : s->state == SIGHT_BEHIND && s->own.last.index > 0 ? s
                                                            : NULL;
    bool mirror = p->status == 0 && (kept == NULL || kept->mirror.newer);
    bool whole =
        p->server.server == 0 ||
        plan_has_every_write(p->server.index, p->server.applied, p->current);
    uint64_t era = mirror ? p->era : kept != NULL ? kept->own.era : 0;
    uint64_t entry = mirror         ? p->entry
                     : kept != NULL ? kept->own.last.index
                                    : 0;
    bool copy =
        f->copy_status != ERR_MISMATCH &&
        (f->copy.era > era || (f->copy.era == era && f->copy.applied > entry));

    if (f->others_run) {
        say(f, "Stop the other servers, and run godwit diagnose again.");
    } else if (p->status != 0 && s->unseen.text[0] != '\0') {
        say(f, CORRECT_OWNER);
        say(f, s->unseen.text);
    } else if (p->status == ERR_MISMATCH ||
               (p->status == ERR_DENIED && f->best == NULL)) {
        say(f, p->why.text);
    } else if (copy && f->copy_status != 0) {
        say(f,
            "Pass the copy's root key with --master-key, and run godwit "
            "diagnose again.");
    } else if (copy) {
        mend(f, "Restore the copy. Later changes are lost.",
             STRINGS("restore", "--from", f->from, "--force"));
    } else if (mirror ? !s->has_mirror : kept != NULL && kept != s) {
        say(f,
            "Continue on another server, which has a better copy of the "
            "catalogue.");
    } else if (mirror && !whole &&
               p->mirrors + s->others_empty < p->server.index) {
        say(f,
            "Other servers may have later writes: name all their drives with "
            "--other-drive, and an empty folder for each that is lost.");
    } else if (mirror) {
        mend(f,
             whole ? "Restore the catalogue from its mirror on the drives."
                   : "Restore the catalogue from the remaining mirrors. The "
                     "last writes may be lost.",
             STRINGS("restore", "--from-drives", "--force",
                     whole ? NULL : "--incomplete"));
    } else if (kept != NULL) {
        mend(f, "Continue with this catalogue. Changes that it lacks are lost.",
             STRINGS("recover"));
    } else {
        say(f,
            "No usable copy of the catalogue was found. Mount the disks, pass "
            "the usual options, or name a backup with --from. If some drives "
            "are older copies, try only those. If the server is new, start "
            "it.");
        if (f->server.cluster != NULL && f->server.peer.count == 0) {
            say(f,
                "If its cluster still runs, a start without --join would "
                "create a second one. If its drives are lost too, remove this "
                "server from the cluster with godwit node rm N --force on "
                "another server. Then start it with --join and a token from "
                "godwit token add.");
        }
    }
}

/* Lets a server that has lost its identity join through one that runs. */
static void advise_join(struct findings *f)
{
    const struct server_options *o = &f->server;
    const char *own = o->advertise != NULL ? o->advertise : o->cluster,
               *through = "ADDR:PORT";

    ANSWER_EACH (row, f->led->status.root, "cluster.servers") {
        if (answer_u64(row, "id") ==
            answer_u64(f->led->status.root, "cluster.server")) {
            through = answer_text(row, "address");
        } else if (!f->seen->sight.has_drives && own != NULL &&
                   answer_is(row, "address", own) &&
                   !answer_bool(row, "heard")) {
            step(f,
                 "Its drives are empty too. If they are lost, and not only "
                 "unmounted, remove this server from the cluster.",
                 NULL,
                 STRINGS("godwit", "node", "rm", DECIMAL(answer_u64(row, "id")),
                         "--force", "--data", f->led->data));
        }
    }
    step(f, "Create a join token.", NULL,
         STRINGS("godwit", "token", "add", "--data", f->led->data));
    step(f, "Start the server once with that TOKEN, and its usual options.",
         "start", STRINGS("--join", through, "--token", "TOKEN"));
}

static void advise_diverged(struct findings *f)
{
    conclude(f, "diverged",
             "This server's catalogue has diverged from the majority's (split "
             "brain). Each side may have writes that the other lacks.");
    say(f,
        "To keep this server's history, stop all servers. Then run godwit "
        "catalogue recover here, and godwit catalogue rejoin on the others.");
    mend(f,
         "To keep the majority's history, set this server's catalogue aside.",
         STRINGS("rejoin"));
}

static void advise_stopped(struct findings *f)
{
    const struct sight *s = &f->seen->sight;
    bool member =
        s->member || s->mirror.server.server != 0 || f->other_data.count > 0;
    bool outdated =
        s->member && s->state >= SIGHT_BEHIND &&
        ((f->best != NULL && f->best->sight.own.era > s->own.era) ||
         (f->others_run && s->mirror.era > s->own.era) ||
         (s->outdated && (f->others_run || f->other_data.count == 0)));
    bool helped = member ? f->has_majority : s->state == SIGHT_SOUND;
    struct err why = s->foreign;
    int obstacle = why.text[0] != '\0' ? ERR_MISMATCH
                   : !outdated && helped && s->state == SIGHT_SOUND
                       ? store_obstacle(&f->server, s, &why)
                       : 0;

    /* A start that fails sends its reader here, so "start it" is not enough. */
    if (obstacle == ERR_MISMATCH || obstacle == ERR_IO) {
        conclude(f, obstacle == ERR_IO ? "unreadable" : "wrong-folders",
                 why.text);
        say(f, obstacle == ERR_IO ? CORRECT_OWNER : USUAL_FOLDERS);
        return;
    }
    if (s->diverged && !outdated) {
        advise_diverged(f);
        return;
    }
    if (outdated) {
        conclude(
            f, "outdated",
            "Another server has a restored or recovered catalogue, which may "
            "lack writes that this one has. If that was a mistake, undo it "
            "there instead, by putting its DATA/meta.aside-N back.");
    } else if (helped && s->state == SIGHT_SOUND) {
        conclude(f, "stopped",
                 "The server is stopped. Its catalogue is intact.");
    } else {
        conclude(f, troubles[s->state][0], troubles[s->state][1]);
    }
    if (outdated || (helped && s->member && s->state == SIGHT_DAMAGED)) {
        mend(f,
             "Set its catalogue aside, so that it fetches a new copy from the "
             "cluster.",
             STRINGS("rejoin"));
    } else if (!helped) {
        advise_rebuild(f);
    } else if (member && !s->member && f->led == NULL) {
        say(f,
            "Start the other servers, and then this one with --join and a "
            "token from godwit token add, or with --peer. " NAME_OTHERS);
    } else if (member && !s->member && f->server.peer.count == 0) {
        advise_join(f);
    } else {
        if (obstacle != 0) {
            say(f, why.text);
        }
        if (s->unseen.text[0] != '\0') {
            say(f, CORRECT_OWNER);
            say(f, s->unseen.text);
        }
        start(f);
    }
}

/* ---- a running server ---- */

static void advise_stop(struct findings *f, const struct json_node *status,
                        int trouble)
{
    conclude(f, troubles[trouble][0], troubles[trouble][1]);
    step(f,
         answer_is(status, "mirror.state", "off")
             ? "Copy out the objects that no backup has, and stop the server."
             : "Stop the server.",
         "stop", NULL);
}

/* Most remedies are the finding's own. Those of a recovery need more steps. */
static void advise_on(struct findings *f, const struct json_node *status,
                      const char *state, const struct json_node *finding)
{
    if (strcmp(state, "rolled-back") == 0) {
        advise_stop(f, status, SIGHT_BEHIND);
    } else if (strcmp(state, "catalogue-damaged") == 0) {
        advise_stop(f, status, SIGHT_DAMAGED);
    } else if (strcmp(state, "no-leader") == 0 && !f->has_majority &&
               f->other_data.count > 0) {
        advise_stop(f, status, SIGHT_SOUND);
    } else if (strcmp(state, "no-leader") == 0) {
        conclude(f, state, "The catalogue has no leader.");
        say(f,
            "Start the other servers, and wait. If their addresses have "
            "changed, start this one with --join and another one's new "
            "address. " NAME_OTHERS
            " If a majority of the voters is permanently lost, with their "
            "drives, recover the quorum with godwit catalogue recover. That "
            "can lose the latest writes, so read godwit help catalogue first.");
    } else if (strcmp(state, "paused") == 0) {
        conclude(f, state, "The store was restored or copied.");
        step(f,
             "Check its contents, and then accept it permanently. If the "
             "original store still runs, add --drill for a test restore.",
             NULL,
             STRINGS("godwit", "catalogue", "resume", "--yes", "--data",
                     f->server.data));
    } else {
        struct buf says = {0};
        if (answer_u64(finding, "server") != 0) {
            answer_format(finding, "server {server:n}: ", &says);
        }
        answer_format(finding,
                      answer_bool(finding, "alarm") ? "{title}" : "{says}",
                      &says);
        conclude(f, state, (const char *)says.data);
        say(f, answer_text(finding, "todo"));
        buf_free(&says);
    }
    if (strcmp(state, "lost") == 0) {
        say(f,
            "If they are lost for good, godwit explain --lost s3://BUCKET "
            "lists the objects, and --heal fetches them from replicas. "
            "Upload the others again, and delete their lost versions. A locked "
            "version stays lost until its lock ends.");
    }
}

/* The cause comes first, but the operator must know what it costs. */
static void mention_critical(struct findings *f, const struct json_node *list)
{
    JSON_EACH (finding, list, "") {
        if (answer_is(finding, "severity", "critical")) {
            say(f, answer_text(finding, "title"));
        }
    }
}

static void advise_running(struct findings *f, const struct json_node *status)
{
    struct answer translated = {0};
    const struct json_node *list = status_findings(status, &translated);
    struct running_state first = running_state(status, list);

    if (first.finding == NULL) {
        conclude(f, first.name,
                 "The server runs, and nothing needs to be recovered.");
    } else {
        advise_on(f, status, first.name, first.finding);
        if (strcmp(first.name, "drive-down") == 0) {
            mention_critical(f, list);
        }
    }
    answer_free(&translated);
}

/* ---- the command ---- */

static void advise(struct findings *f)
{
    const struct sight *own = &f->seen->sight;

    json_write_array(f->w, "ways");
    for (size_t i = 0; i <= f->other_data.count; i++) {
        struct seen *s = &f->seen[i];
        look_at(f, i == 0 ? f->server.data : f->other_data.items[i - 1], s);
        way(f, s->data,
            s->status.root != NULL || s->sight.state >= SIGHT_BEHIND
                ? NULL
                : s->sight.why.text,
            s->status.root != NULL
                ? answer_u64(s->status.root, "catalogue.applied_index")
                : s->sight.own.last.index,
            0);
    }
    if (own->state != SIGHT_RUNNING) {
        way(f, "mirror", own->mirror.status == 0 ? NULL : own->mirror.why.text,
            own->mirror.entry, own->mirror.as_of_ms);
    }
    if (f->from != NULL) {
        struct err why;
        f->copy_status = store_check_copy(&f->server, own, &f->copy, &why);
        way(f, f->from, f->copy_status == 0 ? NULL : why.text, f->copy.applied,
            f->copy.made_ms);
    }
    json_write_end(f->w);
    count_voters(f);
    if (f->seen->status.root != NULL) {
        advise_running(f, f->seen->status.root);
    } else if (own->state > SIGHT_UNREADABLE) {
        advise_stopped(f);
    } else {
        conclude(f, own->state == SIGHT_RUNNING ? "not-ready" : "unreadable",
                 own->why.text);
        say(f, own->state == SIGHT_RUNNING ? "Wait, and read the server's log."
                                           : CORRECT_OWNER);
    }
}

static void print_advice(const struct json_node *json)
{
    answer_print(json, "{state}: {says}\n\n");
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
        cli_usage(&cli_diagnose);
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
    if (rc == 0) {
        advise(&f);
        json_write_finish(&w);
        answer_parse(&a);
        answer_show(&f.common, &a, print_advice);
    }
    for (size_t i = 0; i <= f.other_data.count; i++) {
        answer_free(&f.seen[i].status);
    }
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
