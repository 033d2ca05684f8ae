/* godwit catalogue: a copy of the catalogue kept elsewhere, and a catalogue
 * made from one, or from the one server that is left. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/files/fs.h"
#include "base/mem.h"
#include "cli/admin/backup_part.h"
#include "cli/admin/follow.h"
#include "cli/frame/answer.h"
#include "cli/frame/cli.h"
#include "cli/frame/moment.h"
#include "cli/frame/progress.h"
#include "cli/frame/result.h"
#include "cli/frame/warnings.h"
#include "client/catalogue_backup.h"
#include "meta/backup/meta_backup.h"
#include "meta/db/meta_db.h"
#include "meta/db/stage.h"
#include "meta/restore/meta_rebuild.h"
#include "store/open/stopped.h"
#include "store/options.h"

#define PATIENCE_MS ((uint64_t)3600000) /* while the server makes its copy */

struct options {
    struct cli_options common;
    char *output, *from;
    char *master_key, *master_key_passphrase, *master_key_command;
    char *until;
    bool incomplete, revive_users, stop, drill, live;
    struct config_list drive, other_drive;
    bool from_drives, force, yes, dry_run, accept_loss;
    struct sight sight; /* before a restore or a recovery */
};

static const struct config_row table[] = {
    CLI_TEXT("data", common.data, "DIR",
             "backup, follow, shrink, rehearse, resume: use the local server "
             "whose data folder is DIR, instead of the one at --endpoint.\n"
             "restore, recover, rejoin: the stopped server's data folder."),
    CLI_TEXT("output", output, "FILE",
             "backup: write the backup to this new file."),
    CLI_TEXT("from", from, "FILE",
             "restore: the backup, or s3://BUCKET[/PREFIX] for a continuous "
             "backup in the store at --endpoint."),
    CLI_TEXT("until", until, "TIME",
             "restore: recover to this point in time, such as \"10m ago\" or "
             "\"2026-11-23 14:05\". A time without UTC or an offset is local."),
    CLI_FLAG("incomplete", incomplete,
             "restore: with --until, go back even if data of that time is "
             "gone, or the copy does not cover that time. With --from-drives, "
             "go on although mirrors are missing."),
    CLI_FLAG("revive-users", revive_users,
             "restore: take users, keys, devices and all other access from the "
             "backup too. Removed keys and former secrets then work again."),
    CLI_FLAG("stop", stop, "follow: stop the continuous backup."),
    CLI_FLAG("drill", drill,
             "resume: run as a test restore (a drill), which changes no remote "
             "and sends no event until resume --live."),
    CLI_FLAG("live", live,
             "resume: declare this the live store, even if it is a drill."),
    CLI_FLAG("from-drives", from_drives,
             "restore: use the catalogue's mirror on the drives. --until "
             "without --from does so, too."),
    CLI_LIST("drive", drive, "DIR",
             "restore, recover: a drive of this server. "
             "Default: those of its last start."),
    CLI_LIST("other-drive", other_drive, "DIR",
             "restore, recover: a drive of another server, or a copy of that "
             "drive's folder \"catalogue\"."),
    CLI_TEXT(
        "master-key", master_key, "FILE|none",
        "backup, restore, recover: the root key file. It is needed to restore "
        "a backup, and to back up a stopped server. Default: DIR/master.key. A "
        "backup can be restored only with the root key that it was made with."),
    CLI_TEXT("master-key-passphrase", master_key_passphrase, "FILE",
             "backup, restore, recover: derive the root key from the "
             "passphrase in FILE."),
    CLI_TEXT(
        "master-key-command", master_key_command, "CMD",
        "backup, restore, recover: read the root key from the output of CMD."),
    CLI_FLAG("force", force,
             "restore: move an existing catalogue in DIR aside.\n"
             "resume: give up small objects that have not been found again."),
    CLI_FLAG("yes", yes,
             "restore: confirm a restore from a cluster's drives.\n"
             "recover, rejoin, resume: confirm that you want to proceed."),
    CLI_FLAG("accept-loss", accept_loss,
             "recover: go on although the mirror on the drives is newer."),
    CLI_FLAG("dry-run", dry_run,
             "restore: only say what the restore would undo."),
    CLI_ROW_JSON(struct options),
    CLI_ROWS(struct options),
    CLI_ROWS_END,
};

static int need(const char *value, const char *option, struct err *err)
{
    return value != NULL && value[0] != '\0'
               ? 0
               : err_set(err, ERR_BAD_INPUT, "%s is required", option);
}

static struct server_options of_server(const struct options *o)
{
    return (struct server_options){
        .data = o->common.data,
        .drive = o->drive,
        .master_key = o->master_key,
        .master_key_passphrase = o->master_key_passphrase,
        .master_key_command = o->master_key_command,
    };
}

/* ---- backup ---- */

struct sink {
    int fd;
    const char *path;
};

static int write_out(void *arg, const void *p, size_t len, struct err *err)
{
    const struct sink *s = arg;

    progress_wipe();
    stage_count(len);
    return fs_write_all(s->fd, p, len) == 0
               ? 0
               : err_errno(err, "%s: write", s->path);
}

static int fetch(const struct options *o, struct sink *s, char **mark,
                 struct err *err)
{
    struct cli_options common = o->common;
    struct s3_client *c;
    int rc;

    if (common.answer_timeout_ms == 0) {
        common.answer_timeout_ms = PATIENCE_MS;
    }
    rc = cli_open_admin(&common, &c, err);
    if (rc != 0) {
        return rc;
    }
    progress_note("the server is making a copy of its catalogue");
    stage_begin("fetching the backup");
    rc = catalogue_backup_fetch(c, write_out, s, mark, err);
    progress_if_slow("flushing the backup to the disk");
    if (rc == 0 && fsync(s->fd) != 0) {
        rc = err_errno(err, "%s: fsync", s->path);
    }
    progress_wipe();
    s3_client_free(c);
    return rc;
}

/* A failure is only a warning, because the backup itself is good. */
static void confirm_backup(const struct options *o, const char *mark)
{
    struct err why = {{0}};
    struct s3_client *c = NULL;

    if (cli_open_admin(&o->common, &c, &why) != 0 ||
        catalogue_backup_confirm(c, mark, &why) != 0) {
        progress_wipe();
        warnings_print(
            "the backup is intact, but the store may not know of "
            "it: %s",
            why.text);
    }
    s3_client_free(c);
}

/* Fills @part, which gets the backup's name only when it is whole. */
static int keep_backup(const struct options *o, struct sink *part, char **mark,
                       struct meta_backup_info *info, struct err *err)
{
    int rc = fetch(o, part, mark, err);

    if (rc == 0) {
        stage_begin("checking the backup");
        rc = meta_backup_check_bytes(part->path, info, err);
    }
    if (rc == ERR_VERSION) {
        return err_wrap(err, rc, "the backup is kept, but cannot be checked");
    }
    if (rc != 0) {
        unlink(part->path);
        return rc;
    }
    rc = meta_backup_name(part->path, o->output, err);
    if (rc == 0 && info->format > DB_FORMAT) {
        warnings_print(
            "the backup is intact, but only a newer Godwit can restore it");
    }
    return rc;
}

/* From a running server. */
static int ask_backup(const struct options *o, struct meta_backup_info *info,
                      struct err *err)
{
    struct sink part = {.fd = -1};
    char *path, *mark = NULL;
    int rc;

    if (access(o->output, F_OK) == 0) {
        return err_set(err, ERR_EXISTS, "%s: already exists", o->output);
    }
    part.path = path = mem_printf("%s.part", o->output);
    rc = backup_part_claim(path, &part.fd, err);
    if (rc == 0) {
        rc = keep_backup(o, &part, &mark, info, err);
        close(part.fd);
    }
    if (rc == 0) {
        confirm_backup(o, mark);
    }
    free(mark);
    free(path);
    return rc;
}

static void note_key_option(const struct options *o, bool was_running)
{
    if (o->master_key == NULL && o->master_key_passphrase == NULL &&
        o->master_key_command == NULL) {
        return;
    }
    if (was_running) {
        fputs(
            "note: the key that you gave was not used, because a running "
            "server encrypts the backup with its own root key\n",
            stderr);
    } else if (o->master_key != NULL && strcmp(o->master_key, "none") == 0) {
        warnings_print(
            "the backup is not encrypted, so anyone who has the file "
            "can read its names and small objects");
    }
}

static int backup(const struct options *o, struct err *err)
{
    const struct server_options server = of_server(o);
    struct meta_backup_info info = {.format = 0};
    int rc = need(o->output, "--output FILE", err);
    bool is_running;

    if (rc == 0 && (strcmp(o->output, "-") == 0 || cli_is_remote(o->output))) {
        return err_set(err, ERR_BAD_INPUT, "--output: must be a local file");
    }
    if (rc == 0 && o->common.data != NULL) {
        stage_begin("writing the backup");
        rc = store_catalogue_backup(&server, o->output, &info, err);
    }
    is_running = rc == ERR_LOCKED || (rc == 0 && o->common.data == NULL);
    if (is_running) {
        rc = ask_backup(o, &info, err);
    }
    stage_end();
    if (rc == 0) {
        struct result r;
        struct json_writer *w = result_start(&r, STRINGS("file", o->output));

        note_key_option(o, is_running);
        json_write_u64(w, "applied", info.applied);
        json_write_u64(w, "bytes", info.size_bytes);
        result_finish(&r, o->common.json);
        printf("%s: backed up the catalogue up to log entry %llu, %llu bytes\n",
               o->output, (unsigned long long)info.applied,
               (unsigned long long)info.size_bytes);
    }
    return rc;
}

/* ---- shrink, rehearse ---- */

static int ask_shrink(const struct options *o, struct err *err)
{
    int rc = cli_show(&o->common, "POST", "/-/catalogue", NULL, NULL, err);

    if (rc == 0) {
        printf(
            "the database is shrinking, or will be once its disk has free "
            "space for a copy and 64 MiB more; godwit status shows its size\n");
    }
    return rc;
}

static void print_rehearsed(const struct options *o, const char *untested)
{
    if (untested[0] == '\0') {
        result_texts(o->common.json, STRINGS("rehearsal", "succeeded"));
        puts("this server could read all that a recovery needs of it");
        return;
    }
    result_texts(o->common.json,
                 STRINGS("rehearsal", "succeeded", "untested", untested));
    puts("this server could read the stored data that a recovery needs of it");
    cli_print_line("", untested);
}

static int rehearse(const struct options *o, struct err *err)
{
    struct answer a = {0};
    int rc =
        cli_ask(&o->common, "POST", "/-/catalogue/rehearse", NULL, &a, err);
    uint64_t process = answer_u64(a.root, "rehearsal.process?");

    while (rc == 0 && answer_bool(a.root, "rehearsal.running")) {
        clock_sleep_ms(200);
        rc = cli_ask(&o->common, "GET", "/-/status", NULL, &a, err);
        if (rc == 0 && answer_u64(a.root, "rehearsal.process?") != process) {
            rc = err_set(err, ERR_PRECONDITION,
                         "the result is unknown, because the server has "
                         "restarted, or another server has answered; use "
                         "--data, or an address without a load balancer");
        }
    }
    if (rc == 0 && !answer_is(a.root, "rehearsal.failure", "")) {
        rc = err_set(err, ERR_IO, "%s",
                     answer_text(a.root, "rehearsal.failure"));
    } else if (rc == 0) {
        print_rehearsed(o, answer_text(a.root, "rehearsal.untested?"));
    }
    answer_free(&a);
    return rc;
}

/* ---- restore, recover, rejoin, resume ---- */

#define PAUSED_TEXT \
    "deletion stays paused until you run godwit catalogue resume\n"

static void print_report(const char *report)
{
    while (*report != '\0') {
        char *line = mem_strndup(report, strcspn(report, "\n"));
        cli_print_line("", line);
        report += strlen(line) + (report[strlen(line)] != '\0');
        free(line);
    }
    fflush(stdout);
}

static void print_rebuild(const struct options *o, const struct meta_rebuild *r)
{
    struct result result;
    struct json_writer *w = result_start(&result, STRINGS("aside", r->aside));

    json_write_u64(w, "applied", r->applied);
    json_write_u64(w, "made_ms", r->made_ms);
    json_write_bool(w, "member", r->member);
    json_write_bool(w, "dry_run", o->dry_run);
    result_finish(&result, o->common.json);
}

/* Without a catalogue, only the mirror knows the later erasures and locks. */
static int point_to_mirror(const struct meta_rebuild *r,
                           const struct options *o, struct err *err)
{
    const struct prospect *mirror = &o->sight.mirror;
    char made[40];

    if (o->from == NULL || mirror->status == ERR_NOT_FOUND) {
        return 0;
    }
    if (r->until_ms != 0 && (!r->exists || mirror->newer)) {
        return err_set(err, ERR_PRECONDITION,
                       "--until: the drives have a mirror of the catalogue, "
                       "which may know later erasures and locks: restore with "
                       "--from-drives first");
    }
    if (o->sight.state != SIGHT_SOUND && mirror->status == 0 &&
        mirror->entry >= r->applied) {
        printf(
            "The drives have a mirror of the catalogue up to log entry %llu, "
            "of %s UTC. To use it instead, run this command with --from-drives "
            "--force before you start the server.\n",
            (unsigned long long)mirror->entry,
            cli_time(mirror->as_of_ms, made));
    }
    return 0;
}

static int confirm_restore(const struct meta_rebuild *r, const char *report,
                           struct err *err)
{
    const struct options *o = r->arg;
    bool behind = o->from != NULL && r->exists && o->sight.mirror.newer &&
                  !r->mirror_read;
    char made[40];

    if (r->until_ms != 0) {
        printf("Going back to %s UTC.\n", cli_time(r->until_ms, made));
    }
    printf("The %s is of %s UTC, log entry %llu.\n",
           o->from == NULL          ? "mirror"
           : cli_is_remote(o->from) ? "copy"
                                    : "backup",
           cli_time(r->made_ms, made), (unsigned long long)r->applied);
    print_report(*report != '\0' || behind ? report
                                           : "No later change is known here.");
    if (behind) {
        puts(
            "The mirror is newer. Erasures and locks that only it knows are "
            "undone. Restore with --from-drives first to keep the erasures.");
    }
    if (o->sight.state == SIGHT_SOUND && o->sight.own.last.index > r->applied) {
        printf("The catalogue that this replaces reaches log entry %llu.\n",
               (unsigned long long)o->sight.own.last.index);
    }
    if (point_to_mirror(r, o, err) != 0) {
        return ERR_PRECONDITION;
    }
    if (r->member && (o->from != NULL || r->exists)) {
        printf(
            "Other servers may know of later changes, such as legal holds. "
            "Run this with --dry-run on each of them before you resume.\n");
    }
    if (o->from == NULL && r->member && !o->yes && !o->dry_run) {
        return err_set(err, ERR_BAD_INPUT,
                       "this makes the server the only voter, and replaces the "
                       "catalogue of the whole cluster. If only this server "
                       "has lost its folder, start it with --join and a new "
                       "token instead. Add --yes to confirm");
    }
    return o->dry_run ? ERR_CLOSED : 0;
}

static int read_until(const struct options *o, struct meta_rebuild *r,
                      struct err *err)
{
    r->incomplete = o->incomplete;
    if (o->until == NULL) {
        return o->incomplete && !o->from_drives
                   ? err_set(err, ERR_BAD_INPUT,
                             "--incomplete: needs --until or --from-drives")
                   : 0;
    }
    if (o->from != NULL && !cli_is_remote(o->from)) {
        return err_set(err, ERR_BAD_INPUT,
                       "--until: a backup file holds only one moment");
    }
    return moment_parse(o->until, clock_real_ms(), &r->until_ms, err) == 0
               ? 0
               : err_wrap(err, ERR_BAD_INPUT, "--until");
}

static int check_origin(const struct options *o, struct err *err)
{
    if (o->from == NULL && (o->from_drives || o->until != NULL)) {
        return 0;
    }
    if (o->from != NULL && (o->from_drives || o->other_drive.count > 0)) {
        return err_set(err, ERR_BAD_INPUT, "--from: cannot be used with %s",
                       o->from_drives ? "--from-drives" : "--other-drive");
    }
    return need(o->from, "--from FILE", err) == 0
               ? 0
               : err_set(err, ERR_BAD_INPUT,
                         "--from FILE is required, or --from-drives");
}

static int restore(struct options *o, struct err *err)
{
    const struct server_options server = of_server(o);
    struct meta_rebuild r = {.from = o->from,
                             .replace = o->force,
                             .dry_run = o->dry_run,
                             .revives_users = o->revive_users,
                             .confirm = confirm_restore,
                             .arg = (void *)o};
    char made[40];
    int rc = need(o->common.data, "--data DIR", err);

    rc = rc == 0 ? read_until(o, &r, err) : rc;
    rc = rc == 0 ? check_origin(o, err) : rc;
    if (rc == 0) {
        store_sight(&server, &o->other_drive, &o->sight);
        r.asks_mirror = o->sight.state != SIGHT_SOUND;
        rc = o->from == NULL ? store_catalogue_from_drives(
                                   &server, &o->other_drive, &r, err)
             : cli_is_remote(o->from)
                 ? follow_restore(&o->common, &server, &r, NULL, err)
                 : store_catalogue_rebuild(&server, &r, err);
        if (rc == ERR_EXISTS) {
            err_wrap(err, rc,
                     "add --force to move the existing catalogue aside");
        }
    }
    if (rc == ERR_CLOSED && o->dry_run) {
        print_rebuild(o, &r);
        printf("nothing was changed\n");
        return 0;
    }
    if (rc == 0) {
        print_rebuild(o, &r);
        printf(
            "restored as of %s UTC, log entry %llu; this server is the only "
            "voter\n",
            cli_time(r.made_ms, made), (unsigned long long)r.applied);
        if (r.aside != NULL) {
            printf("the previous catalogue was moved to %s\n", r.aside);
        }
        if (r.member) {
            printf(
                "if this restore is only a test, leave the other servers "
                "alone; otherwise:\n"
                "on each other server: stop it, run godwit catalogue rejoin "
                "--data DIR --yes, and start it; one that has lost DIR needs "
                "--join and a new token instead; leave one that joined after "
                "that time stopped, and keep its drives\n");
        }
        printf(PAUSED_TEXT);
    }
    free(r.aside);
    return rc;
}

static int sure(const struct options *o, const char *what, struct err *err)
{
    int rc = need(o->common.data, "--data DIR", err);

    if (rc == 0 && !o->yes) {
        rc = err_set(err, ERR_BAD_INPUT, "%s Add --yes to confirm", what);
    }
    return rc;
}

static void describe_lead(const struct prospect *mirror, struct err *out)
{
    const char *remedy = "restore --from-drives brings that back";
    char made[40];

    if (mirror->order == COPY_IS_NEITHER) {
        remedy =
            "in another partition this catalogue is ahead, so neither copy has "
            "all writes";
    }
    err_set(out, ERR_PRECONDITION,
            "this catalogue ends with log entry %llu, but the mirror on the "
            "drives reaches entry %llu, of %s UTC; %s",
            (unsigned long long)mirror->lead.rival_entry,
            (unsigned long long)mirror->lead.entry,
            cli_time(mirror->lead.as_of_ms, made), remedy);
    if (mirror->lead.partition > 0) {
        err_wrap(out, ERR_PRECONDITION, "partition %u", mirror->lead.partition);
    }
}

static int confirm_recovery(const struct meta_rebuild *r, const char *report,
                            struct err *err)
{
    const struct options *o = r->arg;
    const struct sight *s = &o->sight;
    struct err loss = {{0}};

    if (s->foreign.text[0] != '\0') {
        return err_set(err, ERR_MISMATCH, "%s", s->foreign.text);
    }
    if (s->mirror.newer) {
        describe_lead(&s->mirror, &loss);
    } else if (s->mirror.status != 0 &&
               (s->unseen.text[0] != '\0' ||
                (r->behind && s->mirror.status == ERR_DENIED))) {
        err_set(
            &loss, ERR_PRECONDITION, "the mirror may be newer, but %s",
            s->unseen.text[0] != '\0' ? s->unseen.text : s->mirror.why.text);
    }
    if (loss.text[0] != '\0' && !o->accept_loss) {
        return err_set(err, ERR_PRECONDITION,
                       "%s. Run godwit diagnose, or add --accept-loss",
                       loss.text);
    }
    print_report(loss.text);
    if (!r->member && !r->behind && !s->mirror.newer) {
        return err_set(
            err, ERR_PRECONDITION,
            "%s: this server is not in a cluster, so it cannot have "
            "lost a majority, and its catalogue is not older than its "
            "drives",
            o->common.data);
    }
    print_report(report);
    return 0;
}

static int recover(struct options *o, struct err *err)
{
    const struct server_options server = of_server(o);
    struct meta_rebuild r = {.confirm = confirm_recovery, .arg = (void *)o};
    int rc = sure(o,
                  "recover makes this server the only voter. Writes that never "
                  "reached this server will be lost. The other voters must "
                  "never run again with their old catalogues.",
                  err);

    for (size_t i = 0; i < o->other_drive.count && rc == 0; i++) {
        if (access(o->other_drive.items[i], F_OK) != 0) {
            rc = err_errno(err, "other-drive: %s", o->other_drive.items[i]);
        }
    }
    if (rc == 0) {
        store_sight(&server, &o->other_drive, &o->sight);
        rc = store_catalogue_rebuild(&server, &r, err);
    }
    if (rc == 0) {
        print_rebuild(o, &r);
        printf(
            "recovered up to log entry %llu, including %llu entries that were "
            "not applied yet; this server is the only voter\n"
            "the previous catalogue was moved to %s\n%s" PAUSED_TEXT,
            (unsigned long long)r.applied, (unsigned long long)r.log_unread,
            r.aside,
            r.member ? "on each other remaining server: stop it, run godwit "
                       "catalogue "
                       "rejoin --data DIR --yes, and start it\n"
                     : "");
    }
    free(r.aside);
    return rc;
}

static int rejoin(const struct options *o, struct err *err)
{
    char *aside = NULL;
    int rc = sure(
        o,
        "rejoin moves this server's copy of the catalogue aside. At its next "
        "start, the server must fetch a new copy from another server.",
        err);

    if (rc == 0) {
        rc = store_catalogue_rejoin(o->common.data, &aside, err);
    }
    if (rc == 0) {
        result_texts(o->common.json, STRINGS("aside", aside));
        printf("the previous catalogue was moved to %s; start the server\n",
               aside);
    }
    free(aside);
    return rc;
}

static void print_outside(const struct json_node *json, const char *heading)
{
    if (answer_list(json, "outside?")->count > 0) {
        puts(heading);
    }
    ANSWER_EACH (place, json, "outside?") {
        answer_print(place, "    {kind} {name}");
        answer_print_set(place, " at {url}");
        putchar('\n');
    }
}

/* A drill's catalogue names servers that never join it. */
static void warn_of_silent_servers(const struct options *o)
{
    struct answer a = {0};

    if (!o->drill &&
        cli_ask(&o->common, "GET", "/-/status", NULL, &a, NULL) == 0 &&
        answer_at(a.root, "cluster?") != NULL &&
        (o->live || !answer_is(a.root, "standing?", "drill"))) {
        ANSWER_EACH (s, a.root, "cluster.servers") {
            if (!answer_bool(s, "heard") && !answer_is(s, "state", "removed")) {
                warnings_print(
                    "server %llu (%s) is down, but a restore "
                    "should be accepted while all servers are running",
                    (unsigned long long)answer_u64(s, "id"),
                    answer_text(s, "name"));
            }
        }
    }
    answer_free(&a);
}

static int explain_resume(const struct options *o, struct err *err)
{
    struct answer a = {0};

    if (!o->common.json &&
        cli_ask(&o->common, "GET", "/-/status", NULL, &a, err) == 0) {
        print_outside(
            a.root,
            o->drill || (!o->live && answer_is(a.root, "standing?", "drill"))
                ? "As a drill, this store would leave these alone:"
                : "As the live store, this one would begin to change "
                  "these. If the original still runs, add --drill.");
        fflush(stdout);
    }
    answer_free(&a);
    return err_set(err, ERR_BAD_INPUT,
                   "resume accepts the present catalogue for good. Lifecycle "
                   "rules, expiry and garbage collection run again, and the "
                   "shards that this catalogue does not know are deleted, so "
                   "no other catalogue can be put back. godwit status shows "
                   "what is kept. Add --yes to confirm");
}

static void print_resumed(const struct json_node *json)
{
    puts(answer_bool(json, "resumed")
             ? "deletion has resumed; the kept shards are freed once they "
               "are older than --orphan-age"
             : "nothing was paused or kept");
    if (answer_bool(json, "live")) {
        print_outside(json, "this is the live store, and begins to change:");
    } else {
        puts("this is a drill until you run godwit catalogue resume --live");
        print_outside(json, "it leaves these alone:");
    }
}

static int resume(const struct options *o, struct err *err)
{
    if (o->drill && o->live) {
        return err_set(err, ERR_BAD_INPUT,
                       "--drill: cannot be used with --live");
    }
    warn_of_silent_servers(o);
    if (!o->yes) {
        return explain_resume(o, err);
    }
    return cli_show(&o->common, "POST", "/-/catalogue/resume",
                    STRINGS("force", o->force ? "" : NULL, "drill",
                            o->drill ? "" : NULL, "live", o->live ? "" : NULL),
                    print_resumed, err);
}

static int act(void *options, int rest, char **argv, struct err *err)
{
    struct options *o = options;
    int rc;

    result_only(o->common.json);
    if (strcmp(argv[1], "follow") == 0) {
        rc = follow_run(&o->common, rest > 1 ? argv[2] : NULL, o->stop, err);
    } else if (rest > 1) {
        rc = err_set(err, ERR_BAD_INPUT,
                     "%s: only follow takes it; quote a time that has spaces",
                     argv[2]);
    } else if (strcmp(argv[1], "resume") == 0) {
        rc = resume(o, err);
    } else if (strcmp(argv[1], "backup") == 0) {
        rc = backup(o, err);
    } else if (strcmp(argv[1], "shrink") == 0) {
        rc = ask_shrink(o, err);
    } else if (strcmp(argv[1], "rehearse") == 0) {
        rc = rehearse(o, err);
    } else if (strcmp(argv[1], "restore") == 0) {
        rc = restore(o, err);
    } else if (strcmp(argv[1], "recover") == 0) {
        rc = recover(o, err);
    } else if (strcmp(argv[1], "rejoin") == 0) {
        rc = rejoin(o, err);
    } else {
        rc = err_set(
            err, ERR_BAD_INPUT,
            "expected backup, follow, shrink, rehearse, restore, recover, "
            "rejoin or resume");
    }
    return rc;
}

static const struct cli_verb verbs[] = {
    {"backup",
     "Write the whole catalogue to one file. The objects' data on the drives "
     "is not included. It works on a running server or on a stopped server's "
     "folder."},
    {"follow [REMOTE/BUCKET[/PREFIX]]",
     "Keep a continuous backup in a bucket of a remote. The copy is encrypted, "
     "and at most ten seconds behind. Without a bucket, the command shows "
     "where it is."},
    {"shrink",
     "Return the database's free space to the disk. This also happens "
     "automatically when more than half of the database is free."},
    {"rehearse",
     "Run the weekly recovery check now. A running server reads its shares of "
     "the root key, its mirror and the continuous backup as a recovery would."},
    {"restore",
     "Create a stopped server's catalogue from a backup or mirror. It first "
     "says what that undoes, as far as the catalogues in DIR show it, and "
     "their erasures are applied again. Access stays as it is. If nothing "
     "proves that it is the latest, as in a cluster, or if objects return, "
     "only root is admitted until you resume. "
     "Writes made after the backup are lost, "
     "and objects that were deleted after the backup may be listed again, "
     "although their data is gone.\n\n"
     "The mirror on the drives has every write, except that with "
     "--catalogue-mirror follow it can lack the last second. --from-drives "
     "also brings back the files that DIR lacks.\n\n"
     "--until goes back to any moment within --gc-delay (point-in-time "
     "recovery). For what a restore keeps, such as erasures and locks, see "
     "docs/reference/RESTORES.md."},
    {"recover",
     "Make a stopped server's own copy the only voter. Use it when a majority "
     "is lost or that copy was rolled back. Writes that it lacks are lost, so "
     "it is refused if the mirror on the drives is newer."},
    {"rejoin",
     "Make a stopped server fetch a new copy at its next start. Use it on the "
     "servers that exit after a restore or recovery, because their catalogue "
     "is outdated. Nothing is deleted: the old catalogue stays as "
     "DIR/meta.aside-N, and can be put back."},
    {"resume",
     "Tell a running store that its catalogue is the right one. Until then, a "
     "store that was restored or recovered, or whose drives do not fit its "
     "catalogue, deletes nothing. Such a store, and one whose data folder was "
     "copied, also changes no remote and sends no event. resume declares it "
     "the live store, and without --yes lists what it would then change."},
    {NULL, NULL},
};

const struct cli_command cli_catalogue = {
    "catalogue",
    NULL,
    "back up, restore or shrink the catalogue (the metadata)",
    "The catalogue holds buckets, object names and shard locations. After a "
    "failure, godwit diagnose says which subcommand to use, and on which "
    "server.",
    table,
    CLI_ACT(act, struct options, 1, 2),
    .verbs = verbs,
};
