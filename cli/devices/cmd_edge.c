/* godwit edge: the devices that deliver to the store. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "cli/devices/edge_fetch.h"
#include "cli/devices/edge_gather.h"
#include "cli/devices/edge_groups.h"
#include "cli/devices/edge_move.h"
#include "cli/devices/edge_rollouts.h"
#include "cli/devices/edge_send.h"
#include "cli/devices/edge_set_policy.h"
#include "cli/devices/edge_update.h"
#include "cli/devices/edge_waiting.h"
#include "cli/frame/answer.h"
#include "cli/frame/cli.h"
#include "cli/frame/link.h"
#include "cli/frame/pager.h"
#include "cli/frame/summary.h"
#include "cli/frame/table.h"
#include "cli/transfer/unseal.h"

#define ROW(...) CLI_ROW(struct edge_options, __VA_ARGS__)

static const struct config_row table[] = {
    ROW("bucket", STRING, bucket, NULL, 0, 0, "NAME",
        "enroll, group: the bucket that devices deliver to."),
    ROW("prefix", STRING, prefix, NULL, 0, 0, "TEXT",
        "enroll, group: the prefix of all keys. Default: NAME/. In a group, "
        "each device writes below PREFIX/DEVICE/.\n"
        "fetch: take only the keys that begin with TEXT after the device's own "
        "prefix."),
    ROW("recipient", LIST, recipient, NULL, 0, 0, "age1...",
        "enroll, group, move, send: encrypt for this public key, so that no "
        "server can read the objects. `godwit identity add` makes a key pair. "
        "Required "
        "except with --seal cluster. Give a second one as a spare: without a "
        "key, the objects are lost."),
    ROW("seal", STRING, seal, "end-to-end", 0, 0, "end-to-end|age|cluster",
        "enroll, group: who can decrypt the objects. With \"end-to-end\" or "
        "\"age\", only the owners of the --recipient keys can; \"age\" stores "
        "standard age files. With \"cluster\", the servers decrypt the objects "
        "for any user with read permission."),
    ROW("names", STRING, names, NULL, 0, 0, "FILE",
        "enroll, group: also encrypt the names of objects. To list the names "
        "in plain text, you need the identity (private key) in FILE; see "
        "godwit ls --names. If a group has this option, each enroll --group "
        "needs it too.\n"
        "fetch: with --objects or --playlist, the identity that seals the "
        "device's names."),
    ROW("gather", LIST, gather, NULL, 0, 0, "PREFIX",
        "enroll: gather the readings and log lines below PREFIX, which follows "
        "the device's "
        "own prefix, into one object an hour. With --uses, this applies to the "
        "whole group."),
    ROW("read", BOOL, read, NULL, 0, 0, NULL,
        "enroll, group: let a device read the objects below its prefix."),
    ROW("write-only", BOOL, write_only, NULL, 0, 0, NULL,
        "enroll, group: let a device delete nothing, so that a stolen one "
        "cannot destroy its history. The bucket needs versioning."),
    ROW("expires", DURATION, expires_ms, "1h", 1000,
        (uint64_t)365 * 86400 * 1000, "TIME",
        "enroll: how long the code is valid."),
    ROW("group", STRING, group, NULL, 0, 0, "NAME",
        "enroll, move: put the device in this group.\n"
        "ls, policy, rm, update, send, rollouts, fetch, fetches: act on this "
        "group."),
    ROW("uses", STRING, limit, NULL, 0, 0, "N",
        "enroll: create one enrolment code that up to N devices can use. Give "
        "--group and no device name. The new code replaces the group's "
        "previous one. With 0, the previous code is cancelled and no new one "
        "is made."),
    ROW("fingerprint", STRING, fingerprint, NULL, 0, 0, "HEX",
        "approve: approve only the machine that has this fingerprint in its "
        "log. This is required if several wait for the name."),
    ROW("merge", STRING, merge, NULL, 0, 0, "FILE",
        "policy, group, enroll: change only the fields in this JSON object, "
        "and keep the rest ('-' is standard input). A list is replaced whole, "
        "and null removes a field."),
    ROW("set", STRING, set, NULL, 0, 0, "FILE",
        "policy: replace the whole policy by FILE ('-' is standard input)."),
    ROW("all", BOOL, all, NULL, 0, 0, NULL, "policy: act on every device."),
    ROW("key", STRING, key, NULL, 0, 0, "FILE",
        "move, sign, send: the file with the signing key, made by keygen."),
    ROW("version", STRING, version, NULL, 0, 0, "N.N.N",
        "sign: the release's version. A device installs a release only if it "
        "is newer than the version that the device runs."),
    ROW("output", STRING, output, NULL, 0, 0, "FILE",
        "sign: the release file to create."),
    ROW("release", STRING, release, NULL, 0, 0, "s3://BUCKET/KEY",
        "update: the object that holds the release file."),
    ROW("share", STRING, share, NULL, 0, 0, "PERCENT",
        "update: offer the release to this percentage of the group's devices. "
        "0 withdraws the offer, or all releases if you give no --release.\n"
        "send: offer the parcel to this percentage of the group's devices; for "
        "a new parcel, the default is 100. 0 withdraws the offer.\n"
        "policy: roll the policy out to this percentage of the group's "
        "devices. "
        "Without a file, it is the present one. 0 returns all devices to the "
        "earlier policy."),
    ROW("tolerate", STRING, tolerate, NULL, 0, 0, "PERCENT",
        "policy, send, update: with --share, halt the rollout if a higher "
        "percentage of the devices that it has reached fail or fall silent. "
        "Default: 10."),
    ROW("folder", STRING, folder, NULL, 0, 0, "DIR",
        "send: the folder whose files the devices get."),
    ROW("sources", STRING, sources, NULL, 0, 0, "FILE",
        "send: the devices' topics, followed logs and watched folders, written "
        "like the agent's settings. Watched files stay unless FILE says "
        "watch-leave = no."),
    ROW("store", STRING, store, NULL, 0, 0, "s3://BUCKET/PREFIX",
        "send: where to keep the parcel and its files. Default: where the "
        "previous parcel is."),
    ROW("since", STRING, since, NULL, 0, 0, "TIME",
        "fetch: the period's beginning, such as 14:02 (the last time it was "
        "that), \"2026-11-23 14:02\" or \"10m ago\", in the local time zone "
        "unless it names one."),
    ROW("until", STRING, until, NULL, 0, 0, "TIME",
        "fetch: the period's end. Default: now."),
    ROW("urgent", BOOL, urgent, NULL, 0, 0, NULL,
        "fetch: ignore the device's budgets, hours and metered links."),
    ROW("uncertain", BOOL, uncertain, NULL, 0, 0, NULL,
        "fetch: also take objects whose date is unknown or unconfirmed."),
    ROW("again", BOOL, again, NULL, 0, 0, NULL,
        "fetch: also send what was delivered before, such as objects that you "
        "have deleted."),
    ROW("wait", BOOL, wait, NULL, 0, 0, NULL,
        "fetch: wait until nothing is on its way, and fail unless the whole "
        "period was delivered."),
    ROW("objects", BOOL, objects, NULL, 0, 0, NULL,
        "fetch: print the period's delivered objects, oldest first. All else "
        "goes to standard error."),
    ROW("playlist", STRING, playlist, NULL, 0, 0, "FILE",
        "fetch: print a playlist of the period's videos instead. Its links "
        "lead "
        "to the proxy whose --credentials are FILE, and last for a day."),
    ROW("proxy", STRING, proxy, NULL, 0, 0, "URL",
        "fetch: that proxy's address. Default: http://" CLI_PROXY_ADDRESS "."),
    ROW("id", STRING, id, NULL, 0, 0, "ID",
        "fetch: show this request or trigger instead of making a request."),
    ROW("cancel", BOOL, cancel, NULL, 0, 0, NULL,
        "fetch: cancel the request that --id names."),
    CLI_ADMIN_ROWS(struct edge_options),
    CLI_ROWS_END,
};

/* ---- enroll ---- */

static int put_enrolment(const struct edge_options *o, const char *name,
                         struct json_writer *w, struct err *err)
{
    char *prefix;
    int rc;

    cli_write_texts(w, STRINGS("name", name, "group", o->group));
    json_write_u64(w, "expires_ms", o->expires_ms);
    if (o->merge != NULL) {
        rc = edge_check_names(o, name, err);
        return rc == 0 ? edge_put_patch(o, w, err) : rc;
    }
    rc = o->bucket != NULL ? edge_prefix(o, name, &prefix, err)
                           : edge_group_prefix(o, name, &prefix, err);
    if (rc != 0) {
        return rc;
    }
    if (o->bucket != NULL) {
        edge_put_terms(o, prefix, w);
    } else {
        cli_write_texts(w, STRINGS("sealed_prefix", prefix));
    }
    free(prefix);
    return 0;
}

/* Where devices reach the server, as far as is known here. */
static void print_next(const struct edge_options *o, const char *code)
{
    char *endpoint = cli_admin_endpoint(&o->common);

    printf(
        "On the device:\n\n    godwit-edge enroll --gateway %s --code "
        "CODE\n\nThe code, valid for one device and %llu minutes:\n%s\n",
        endpoint, (unsigned long long)(o->expires_ms + 59999) / 60000, code);
    free(endpoint);
}

static int enroll(const struct edge_options *o, const char *name,
                  struct err *err)
{
    struct buf body = {0};
    struct answer a = {0};
    struct json_writer w;
    int rc;

    if (o->bucket == NULL && o->merge == NULL &&
        (o->group == NULL || edge_has_terms(o))) {
        return err_set(err, ERR_BAD_INPUT,
                       "--bucket is required, unless the device takes all its "
                       "settings from a --group; a known device keeps its own "
                       "with: echo {} | godwit edge enroll NAME --merge -");
    }
    if (o->limit != NULL) {
        return err_set(err, ERR_BAD_INPUT,
                       "--uses applies only to a group's enrolment code: omit "
                       "the device's name");
    }
    w = json_write_start(&body);
    rc = put_enrolment(o, name, &w, err);
    json_write_finish(&w);
    if (rc == 0) {
        rc = cli_post(&o->common, "/-/devices", NULL, &body, &a, err);
    }
    answer_warn(&a);
    if (rc == 0) {
        rc = edge_gather_apply(o, name, err);
    }
    if (rc == 0 && o->group != NULL && o->bucket != NULL) {
        fputs(
            "Parcels reach only devices below the group's bucket and prefix. "
            "Without --bucket, the device takes those.\n",
            stderr);
    }
    if (rc == 0) {
        char *code = NULL;
        edge_recommend_spare(o);
        rc = edge_code(o, &a, &code, err);
        if (rc == 0 && answer_bool(a.root, "enrolled?")) {
            fprintf(stderr,
                    "%s is enrolled already, and has the new rights from now "
                    "on. If the code is for another machine, run godwit edge "
                    "revoke %s, and then this command again.\n",
                    name, name);
        }
        if (rc == 0 && edge_code_show(o, &a, code)) {
            print_next(o, code);
        }
        edge_code_free(code);
    }
    buf_free(&body);
    answer_free(&a);
    return rc;
}

/* ---- ls and show ----
 *
 * A device's report has whatever members its agent sends. */

/* How long ago, in the largest unit that fits: "12s", "3d". */
static const char *ago(uint64_t now_ms, uint64_t then_ms, char out[24])
{
    uint64_t s = now_ms > then_ms ? (now_ms - then_ms) / 1000 : 0;

    if (then_ms == 0) {
        return "-";
    }
    snprintf(out, 24, "%llu%s",
             (unsigned long long)(s < 120      ? s
                                  : s < 7200   ? s / 60
                                  : s < 172800 ? s / 3600
                                               : s / 86400),
             s < 120      ? "s"
             : s < 7200   ? "m"
             : s < 172800 ? "h"
                          : "d");
    return out;
}

/* Prints "failed 0.2.0" or the like. Returns false if no update is pending. */
static bool print_update(const char *before, const struct json_node *d)
{
    if (answer_at(d, "report.update_version?") == NULL) {
        return false;
    }
    fputs(answer_is(d, "report.update?", "") ? "" : before, stdout);
    answer_print(d, "{report.update?}");
    answer_print_if(d, "report.update_version", " {report.update_version?}");
    return true;
}

/* Returns true if the device has enrolled, but has never reported. */
static bool is_unseen(const struct json_node *d)
{
    return answer_is(d, "state", "enrolled") && answer_u64(d, "seen_ms") == 0;
}

static const struct column columns[] = {
    {"DEVICE", -24, "{name}"},
    {"STATE", -8, NULL},
    {"SEEN", 6, NULL},
    {"OBJECTS", 10, "{report.backlog_objects?:n}"},
    {"BYTES", 10, "{report.backlog_bytes?:size}"},
    {"OLDEST", 6, NULL},
    {"SHED", 8, "{report.shed?:n}"},
    COLUMN_GAP,
    {"VERSION", -8, "{report.version?|-}"},
    {"REJECTED", 8, "{report.rejected?:n}"},
    {"DAMAGED", 8, "{report.damaged?:n}"},
    COLUMN_GAP,
    {"UPDATE", 0, ""},
    COLUMNS_END};

static const char *state_of_row(const struct json_node *d)
{
    if (edge_is_waiting(d)) {
        return "waiting";
    }
    if (answer_bool(d, "overdue?")) {
        return "overdue";
    }
    return is_unseen(d) ? "unseen" : answer_text(d, "state");
}

static const char *kind_of_row(const struct json_node *d)
{
    if (answer_list(d, "waiting?")->count > 0) {
        return "devices whose name a machine asks for";
    }
    if (answer_bool(d, "overdue?")) {
        return "overdue devices";
    }
    if (edge_move_is_unconfirmed(d)) {
        return "devices that are changing hands";
    }
    if (!answer_is(d, "report.source_error?", "") ||
        !answer_is(d, "report.delivery_error?", "") ||
        !answer_is(d, "report.set_aside_reason?", "") ||
        answer_is(d, "report.update?", "failed")) {
        return "devices that report a problem";
    }
    return answer_u64(d, "seen_ms") == 0 ? "devices that have never reported"
                                         : "other devices";
}

static void print_rows(const struct json_node *page)
{
    uint64_t now_ms = answer_u64(page, "now_ms");
    char seen[24], oldest[24];

    ANSWER_EACH (d, page, "devices") {
        if (!summary_shows(kind_of_row(d))) {
            continue;
        }
        table_cells(
            columns, d,
            STRINGS(state_of_row(d),
                    ago(now_ms, answer_u64(d, "seen_ms"), seen),
                    ago(now_ms, answer_u64(d, "report.oldest_ms?"), oldest)));
        fputs(print_update("", d) ? "" : "-", stdout);
        if (edge_move_is_unconfirmed(d)) {
            fputs("  changing hands", stdout);
            answer_print_set(d, ": {report.handover_reason?}");
        }
        edge_waiting_print_note(d);
        answer_print_set(d, "  source down: {report.source_error?}");
        answer_print_set(d, "  cannot deliver: {report.delivery_error?}");
        answer_print_set(d, "  set aside: {report.set_aside_reason?}");
        putchar('\n');
    }
}

#define FOREIGN_POLICY                                                    \
    "the device follows a policy that this store does not have; set the " \
    "policy again\n"

static bool has_foreign_policy(const struct json_node *d)
{
    return answer_is(d, "policy_state?", "foreign");
}

static void print_unused_recipients(const struct json_node *d)
{
    ANSWER_EACH (wanted, d, "settings.recipients") {
        bool used = false;
        ANSWER_EACH (r, d, "report.recipients") {
            used = used || answer_is(r, "?", answer_text(wanted, "?"));
        }
        if (!used) {
            answer_print(wanted,
                         "note          the device does not use {?}: its own "
                         "settings or a parcel take precedence\n");
        }
    }
}

/* A device keeps the recipients of its enrolment or its parcel, so its report
 * is the better source. Agents of release 0.2.0 and older report none. */
static void print_recipients(const struct json_node *d)
{
    bool reported = answer_list(d, "report.recipients?")->count > 0;

    answer_print_each(d, reported ? "report.recipients" : "settings.recipients",
                      "seals to      {?}\n");
    if (!reported) {
        printf("note          the device has not reported its recipients\n");
    } else if (answer_u64(d, "report.settings_ignored?") > 0) {
        printf("note          the settings have changed");
        answer_print_set(d, ", but {report.settings_error?}");
        printf("\n");
    } else if (!edge_move_is_unconfirmed(d)) {
        print_unused_recipients(d);
    }
}

static void print_report(const struct json_node *d)
{
    static const struct {
        const char *label, *path;
    } rows[] = {
        {"backlog", "report.backlog_objects"},
        {"bytes", "report.backlog_bytes"},
        {"delivered", "report.delivered"},
        {"refused", "report.refused"},
        {"shed", "report.shed"},
        {"rejected", "report.rejected"},
        {"damaged", "report.damaged"},
        {"unredacted", "report.unredacted"},
        {"files waiting", "report.watch_waiting"},
        {"flash bytes", "report.flash_bytes"},
        {"data today", "report.data_day"},
        {"data month", "report.data_month"},
    };
    const struct json_node *skew = answer_at(d, "report.skew_ms?");

    answer_print_set(d, "oldest        {report.oldest_ms?:time}\n");
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        const struct json_node *count = json_at(d, rows[i].path);
        if (count != NULL) {
            printf("%-13s %llu\n", rows[i].label, answer_u64(count, "?"));
        }
    }
    if (skew != NULL && skew->kind == JSON_NUMBER) {
        printf("clock skew    %s ms\n", skew->text);
    }
    answer_print_set(d, "data budget   {report.data_budget?}\n");
}

static void print_parcel(const struct json_node *d)
{
    if (!answer_is(d, "report.parcel?", "") &&
        !answer_is(d, "report.parcel?", "none")) {
        answer_print(
            d, "parcel        {report.parcel_serial?:n|none}, {report.parcel}");
        /* An agent before 0.9.0 takes a parcel, and ignores its sources. */
        if (answer_is(d, "report.parcel", "current") &&
            !json_is_true(d, "report.parcel_sources")) {
            printf(", without sources");
        }
        answer_print_set(d, ": {report.parcel_error?}");
        printf("\n");
    }
}

static void print_device(const struct json_node *d)
{
    uint64_t seen_ms = answer_u64(d, "seen_ms");
    uint64_t grace_ms = answer_u64(d, "overdue_after_ms?");
    char time[40];

    answer_print(d,
                 "device        {name}\n"
                 "state         {state}\n"
                 "puts below    s3://{settings.bucket}/{settings.prefix}\n");
    answer_print_set(d, "group         {settings.group?}\n");
    edge_move_print(d);
    edge_waiting_print(d);
    answer_print_if(d, "settings.write_only?", "rights        write-only\n");
    print_recipients(d);
    answer_print_set(d, "made          {created_ms:time}\n");
    answer_print_set(d, "enrolled      {enrolled_ms:time}\n");
    answer_print_set(d, "code until    {code_expires_ms:time}\n");
    answer_print_set(d, "last seen     {seen_ms:time}\n");
    if (is_unseen(d)) {
        printf("last seen     never: the device has not reported yet\n");
    }
    if (seen_ms != 0 && grace_ms != 0) {
        printf("%-13s %s\n",
               answer_bool(d, "overdue") ? "overdue since" : "expected by",
               cli_time(seen_ms + grace_ms, time));
    }
    answer_print_set(d, "version       {report.version?}\n");
    if (print_update("update        ", d)) {
        answer_print_set(d, ": {report.update_error?}");
        printf("\n");
    }
    print_parcel(d);
    if (answer_u64(d, "report.sources_down?") > 0) {
        answer_print(d, "sources down  {report.sources_down:n}");
        answer_print_set(d, ": {report.source_error?}");
        printf("\n");
    }
    if (answer_u64(d, "report.set_aside_objects?") > 0) {
        answer_print(d, "set aside     {report.set_aside_objects:n}");
        answer_print_set(d, ": {report.set_aside_reason?}");
        printf("\n");
    }
    answer_print_set(d, "stuck         {report.delivery_error?}\n");
    print_report(d);
    if (has_foreign_policy(d)) {
        fputs("policy        " FOREIGN_POLICY, stdout);
        return;
    }
    answer_print_set(d,
                     "policy        version {settings.policy.version?:n}; the "
                     "device has applied version {report.policy_version?:n}\n");
}

static void print_devices(const struct json_node *page)
{
    ANSWER_EACH (d, page, "devices") {
        print_device(d);
    }
}

/* Shows the device @name, or each page of devices if it is NULL. *@total counts
 * the devices. */
static int show_pages(const struct cli_options *o, const char *group,
                      const char *name, answer_printer *print, size_t *total,
                      struct err *err)
{
    struct pager p = {.list = &pager_devices,
                      .options = o,
                      .query = STRINGS("name", name, "group", group)};

    *total = 0;
    while (pager_next(&p, err)) {
        answer_show(o, &p.page, print);
        *total += answer_list(p.page.root, "devices")->count;
    }
    summary_end();
    return pager_close(&p);
}

static int list(const struct edge_options *o, struct err *err)
{
    size_t total;

    if (!o->common.json) {
        table_head(columns);
    }
    return show_pages(&o->common, o->group, NULL, print_rows, &total, err);
}

/* ---- policies ---- */

/* The part of a document that the operator wrote, and what the device says. */
static void print_policy(const struct json_node *d)
{
    struct json_tree *document =
        json_tree_of(answer_text(d, "settings.policy.document?"));
    const struct json_node *policy =
        json_at(json_tree_root(document), "policy");
    const struct json_node *redact =
        json_at(json_tree_root(document), "redact");
    const struct json_node *overrides = json_at(d, "settings.policy.overrides");

    if (has_foreign_policy(d)) {
        answer_print(d, "{name}: " FOREIGN_POLICY);
    } else if (policy == NULL) {
        answer_print(d, "{name}: no policy\n");
    } else {
        answer_print(d,
                     "{name}: version {settings.policy.version:n}, the device "
                     "has applied {report.policy_version?:n|none}\n");
    }
    if (policy != NULL) {
        answer_print_if(
            d, "settings.policy.inherited?",
            "{name}: this policy is inherited from the device's group\n");
        answer_print_if(d, "report.policy_error?",
                        "{name}: {report.policy_error?}\n");
        answer_print_if(d, "report.policy_unsaved_error?",
                        "{name}: a restart would undo this policy, because it "
                        "is not saved: {report.policy_unsaved_error?}\n");
        if (overrides != NULL) {
            answer_print(d, "{name}: the device's own fields are ");
            answer_print_raw(overrides);
        }
        if (redact != NULL) {
            answer_print(d,
                         "{name}: the device's bucket or group also redacts ");
            answer_print_raw(redact);
        }
        answer_print_raw(policy);
    }
    json_tree_free(document);
}

static void print_policies(const struct json_node *page)
{
    ANSWER_EACH (d, page, "devices") {
        if (summary_shows("devices")) {
            print_policy(d);
        }
    }
}

static int show_policy(const struct edge_options *o, const char *device,
                       struct err *err)
{
    size_t total;
    int rc;

    if (o->group != NULL) {
        return edge_group_show_policy(o, err);
    }
    rc = show_pages(&o->common, NULL, device, print_policies, &total, err);
    return rc == 0 && total == 0 ? edge_no_devices(err) : rc;
}

static int act_policy(const struct edge_options *o, int rest, char **argv,
                      struct err *err)
{
    bool many = o->all || o->group != NULL;
    const char *device = many ? NULL : argv[2];
    bool has_file = o->set != NULL || o->merge != NULL;
    bool is_step = o->share != NULL && !has_file && rest == 1;
    const char *verb = has_file || is_step ? "clear" : argv[rest];

    if (o->share != NULL && (o->group == NULL || strcmp(verb, "show") == 0)) {
        return err_set(err, ERR_BAD_INPUT,
                       "--share applies only to a change of a --group");
    }
    if (rest != 1 + !many + !(has_file || is_step) ||
        (o->all && o->group != NULL) ||
        (strcmp(verb, "show") != 0 && strcmp(verb, "clear") != 0)) {
        return err_set(err, ERR_BAD_INPUT,
                       "usage: godwit edge policy DEVICE|--group NAME|--all "
                       "show|clear|--set FILE|--merge FILE");
    }
    return strcmp(verb, "show") == 0 ? show_policy(o, device, err)
                                     : edge_set_policy(o, device, is_step, err);
}

/* ---- the command ---- */

static int usage(struct err *err)
{
    return err_set(err, ERR_BAD_INPUT,
                   "expected ls, groups, group NAME, keygen FILE, sign "
                   "PROGRAM, update, send, rollouts, fetch, fetches, or "
                   "(enroll|approve|show|policy|move|revoke|rm) DEVICE");
}

/* The verbs that take no name. */
static int act_alone(const struct edge_options *o, const char *verb,
                     struct err *err)
{
    if (strcmp(verb, "ls") == 0) {
        return list(o, err);
    }
    if (strcmp(verb, "groups") == 0) {
        return edge_groups_list(o, err);
    }
    if (strcmp(verb, "update") == 0) {
        return edge_update_offer(o, err);
    }
    if (strcmp(verb, "send") == 0) {
        return edge_send(o, err);
    }
    if (strcmp(verb, "rollouts") == 0) {
        return edge_rollouts(o, err);
    }
    if (o->group != NULL && strcmp(verb, "enroll") == 0) {
        return edge_has_terms(o) || o->merge != NULL
                   ? err_set(err, ERR_BAD_INPUT,
                             "devices that enrol with a group's code get the "
                             "group's bucket, prefix and recipients; set these "
                             "with godwit edge group instead")
                   : edge_group_code(o, err);
    }
    if (o->group != NULL && strcmp(verb, "rm") == 0) {
        return cli_show(&o->common, "DELETE", "/-/devices/groups",
                        STRINGS("name", o->group), NULL, err);
    }
    return usage(err);
}

static int act(void *options, int rest, char **argv, struct err *err)
{
    const struct edge_options *o = options;
    const char *verb = argv[1];

    if (unseal_refuse_identities(&o->recipient, err) != 0 ||
        edge_gather_check(o, err) != 0 || edge_rollout_validate(o, err) != 0) {
        return ERR_BAD_INPUT;
    }
    if (o->merge != NULL &&
        (o->set != NULL || edge_has_terms(o) ||
         (o->names != NULL && strcmp(verb, "enroll") != 0))) {
        return err_set(err, ERR_BAD_INPUT,
                       "--merge cannot be combined with --set or with options "
                       "for single settings");
    }
    if (strcmp(verb, "policy") == 0) {
        return act_policy(o, rest, argv, err);
    }
    if (rest <= 2 && strcmp(verb, "fetch") == 0) {
        return edge_fetch(o, rest == 2 ? argv[2] : NULL, err);
    }
    if (rest <= 2 && strcmp(verb, "fetches") == 0) {
        return edge_fetch_list(o, rest == 2 ? argv[2] : NULL, err);
    }
    if (rest != 2) {
        return rest == 1 ? act_alone(o, verb, err) : usage(err);
    }
    if (strcmp(verb, "enroll") == 0) {
        return enroll(o, argv[2], err);
    }
    if (strcmp(verb, "approve") == 0) {
        return edge_approve(o, argv[2], err);
    }
    if (strcmp(verb, "group") == 0) {
        return edge_group_put(o, argv[2], err);
    }
    if (strcmp(verb, "keygen") == 0) {
        return edge_update_keygen(o, argv[2], err);
    }
    if (strcmp(verb, "sign") == 0) {
        return edge_update_sign(o, argv[2], err);
    }
    if (strcmp(verb, "move") == 0) {
        return edge_move(o, argv[2], err);
    }
    if (strcmp(verb, "show") == 0) {
        return edge_fetch_show_device(&o->common, argv[2], print_devices, err);
    }
    if (strcmp(verb, "revoke") == 0) {
        return cli_show(&o->common, "POST", "/-/devices/revoke",
                        STRINGS("name", argv[2]), NULL, err);
    }
    if (strcmp(verb, "rm") == 0) {
        return edge_group_remove_device(o, argv[2], err);
    }
    return usage(err);
}

static const struct cli_verb verbs[] = {
    {"ls",
     "Show each device's last report, backlog and losses. A device is overdue "
     "if it has been silent for much longer than usual."},
    {"show DEVICE",
     "Describe a device, with the periods of recordings that it holds."},
    {"enroll [DEVICE]",
     "Print a code with which a device gets its certificate. The code is on "
     "the last line. Enrolling a device again replaces its identity."},
    {"approve DEVICE",
     "Give a device's name and settings to the machine that waits for them, "
     "such as the same device after it was reflashed."},
    {"revoke DEVICE",
     "Shut a device out at once. It keeps its backlog and can be enrolled "
     "again."},
    {"rm [DEVICE]", "Forget a device or a group, but keep its objects."},
    {"groups", "List the groups."},
    {"group NAME",
     "Create a group, or replace the defaults for its new devices."},
    {"move DEVICE",
     "Change a device's group. With --key and --recipient, the device changes "
     "hands, and gets the group's bucket, prefix and keys "
     "(docs/operate/HANDOVER.md). Otherwise it keeps its own, so the group "
     "must have its keys. Without --group, the device leaves its group."},
    {"policy [DEVICE] [show|clear]",
     "Control buffering, delivery and redaction. A policy "
     "(docs/operate/SETTINGS.md) "
     "is signed by the cluster's CA, and reaches a device with its next "
     "report. show says which version the device follows, or why it refused "
     "one. After clear, a device follows its group's policy, or its own "
     "options. Every change lists the settings that it ends."},
    {"fetch [DEVICE]",
     "Ask for recordings that a policy keeps on the device. The command says "
     "which part was delivered, is on its way, or is not there."},
    {"fetches [DEVICE]", "List the requests and triggers for recordings."},
    {"keygen FILE",
     "Create a key that signs updates, parcels and handovers. This prints the "
     "public key for the devices' --update-key, and needs no server."},
    {"sign PROGRAM", "Make a release file of the agent, without a server."},
    {"update --group NAME",
     "Offer an uploaded release to a group, and show the progress. See "
     "docs/reference/UPDATES.md."},
    {"send --group NAME",
     "Give a group's devices files, sources or new keys, in a signed parcel. "
     "An omitted "
     "part is kept from the previous parcel. Without --key, it shows which "
     "device has what; with only --share, it repeats the offer "
     "(docs/reference/PARCELS.md)."},
    {"rollouts --group NAME",
     "Show how far a group's policy, parcel and updates have got, and which "
     "devices have failed (docs/operate/ROLLOUTS.md)."},
    {NULL, NULL},
};

const struct cli_command cli_edge = {
    "edge",
    NULL,
    "enrol and manage devices",
    "Devices run godwit-edge, which accepts objects, encrypts them and "
    "delivers each exactly once. The server must run with --tls auto.",
    table,
    CLI_ACT(act, struct edge_options, 1, 3),
    CLI_OTHER_NAMES("limit", "uses"),
    .verbs = verbs,
};
