/* godwit edge: the devices that deliver to the store. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/json.h"
#include "base/mem.h"
#include "base/text_file.h"
#include "cli/cli.h"
#include "cli/edge_groups.h"
#include "cli/edge_update.h"
#include "cli/unseal.h"
#include "crypto/pki.h"
#include "crypto/seal_name.h"
#include "fleet/edge_policy.h"

#define PAGE_TEXT "1000"
#define PAGE 1000

#define POLICY_PATIENCE_MS (30 * 60 * 1000) /* for changing many devices */

#define ROW(...) CLI_ROW(struct edge_options, __VA_ARGS__)

static const struct config_row table[] = {
    ROW("bucket", STRING, bucket, NULL, 0, 0, "NAME",
        "enroll, group: the bucket that devices deliver to."),
    ROW("prefix", STRING, prefix, NULL, 0, 0, "TEXT",
        "enroll, group: the prefix of all keys. Default: NAME/. In a group, "
        "each device writes below PREFIX/DEVICE/."),
    ROW("recipient", LIST, recipient, NULL, 0, 0, "age1...",
        "enroll, group: encrypt for this public key, so that no server can "
        "read the objects. `godwit identity create` makes a key pair. Required "
        "except with --seal cluster."),
    ROW("seal", STRING, seal, "end-to-end", 0, 0, "end-to-end|age|cluster",
        "enroll, group: who can decrypt the objects. With \"end-to-end\" or "
        "\"age\", only the owners of the --recipient keys can; \"age\" stores "
        "standard age files. With \"cluster\", the servers decrypt the objects "
        "for any user with read permission."),
    ROW("names", STRING, names, NULL, 0, 0, "FILE",
        "enroll: also encrypt the names of objects. To list the names in plain "
        "text, you need the identity (private key) in FILE; see godwit ls "
        "--names."),
    ROW("read", BOOL, read, NULL, 0, 0, NULL,
        "enroll, group: let a device read the objects below its prefix."),
    ROW("expires", DURATION, expires_ms, "1h", 1000,
        (uint64_t)365 * 86400 * 1000, "TIME",
        "enroll: how long the code is valid."),
    ROW("group", STRING, group, NULL, 0, 0, "NAME",
        "With enroll or move, put the device in this group. With ls, policy, "
        "remove or update, act on this group."),
    ROW("limit", STRING, limit, NULL, 0, 0, "N",
        "enroll: create one enrolment code that up to N devices can use. Give "
        "--group and no device name. The new code replaces the group's "
        "previous one. With 0, the previous code is cancelled and no new one "
        "is made."),
    ROW("set", STRING, set, NULL, 0, 0, "FILE",
        "policy: read the new policy from FILE ('-' is standard input)."),
    ROW("all", BOOL, all, NULL, 0, 0, NULL, "policy: act on every device."),
    ROW("key", STRING, key, NULL, 0, 0, "FILE",
        "sign: the file with the signing key, made by keygen."),
    ROW("version", STRING, version, NULL, 0, 0, "N.N.N",
        "sign: the release's version. A device installs a release only if it "
        "is newer than the version that the device runs."),
    ROW("output", STRING, output, NULL, 0, 0, "FILE",
        "sign: the release file to create."),
    ROW("release", STRING, release, NULL, 0, 0, "s3://BUCKET/KEY",
        "update: the object that holds the release file."),
    ROW("share", STRING, share, NULL, 0, 0, "PERCENT",
        "update: offer the release to this percentage of the group's devices. "
        "0 withdraws the offer of this release. If you give 0 and omit "
        "--release, all offers to the group are withdrawn."),
    CLI_ROW(struct edge_options, "json", BOOL, json, NULL, 0, 0, NULL,
            "Print the server's JSON response."),
    CLI_ROW_DATA(struct edge_options),
    CLI_ROWS(struct edge_options),
    CLI_ROWS_END,
};

/* ---- enroll ---- */

/* What its keys begin with, as the store is to see it. */
static int read_prefix(const struct edge_options *o, const char *name,
                       char **out, struct err *err)
{
    char *prefix =
        o->prefix != NULL ? mem_strdup(o->prefix) : mem_printf("%s/", name);
    size_t len = strlen(prefix);
    struct seal_names names;
    int rc = 0;

    *out = prefix;
    if (o->names == NULL) {
        return 0;
    }
    if (len > 0 && prefix[len - 1] != '/') {
        rc = err_set(err, ERR_BAD_INPUT, "--names: the prefix must end in '/'");
    }
    if (rc == 0) {
        rc = unseal_read_names(o->names, &names, err);
    }
    if (rc == 0) {
        rc = unseal_name(&names, prefix, out, err);
        mem_wipe(&names, sizeof names);
    }
    free(prefix);
    return rc;
}

static void put_enrolment(struct buf *b, const struct edge_options *o,
                          const char *name, const char *prefix)
{
    buf_char(b, '{');
    put_json_member(b, "name", name, false);
    if (o->group != NULL) {
        put_json_member(b, "group", o->group, false);
    }
    put_json_u64(b, "expires_ms", o->expires_ms, o->bucket == NULL);
    if (o->bucket != NULL) {
        edge_put_terms(o, prefix, b);
    } else {
        buf_char(b, '}');
    }
}

/* Returns true if an option that a group's defaults would replace was given. */
static bool has_terms(const struct edge_options *o)
{
    return o->bucket != NULL || o->prefix != NULL || o->names != NULL ||
           o->recipient.count > 0 || o->read ||
           strcmp(o->seal, "end-to-end") != 0;
}

/* Where devices reach the server, as far as is known here. */
static void print_next(const struct edge_options *o, const char *code)
{
    char *endpoint = cli_admin_endpoint(&o->common, o->data);

    printf(
        "On the device:\n\n    godwit-edge enroll --gateway %s --code "
        "CODE\n\nThe code, valid for one device and %llu minutes:\n%s\n",
        endpoint, (unsigned long long)(o->expires_ms + 59999) / 60000, code);
    free(endpoint);
}

/* The server's code, and behind it what the server does not know. */
static int add_names(const struct edge_options *o, char **code, struct err *err)
{
    uint8_t key[SEAL_NAMES_KEY];
    char text[PKI_NAMES_TEXT];
    int rc = o->names != NULL ? unseal_read_names_key(o->names, key, err) : 0;

    if (rc == 0 && o->names != NULL) {
        char *whole;
        pki_names_format(key, text);
        whole = mem_printf("%s.%s", *code, text);
        mem_wipe(*code, strlen(*code));
        free(*code);
        *code = whole;
        mem_wipe(key, sizeof key);
        mem_wipe(text, sizeof text);
    }
    return rc;
}

static int enroll(const struct edge_options *o, const char *name,
                  struct err *err)
{
    struct buf body = {0}, json = {0};
    char *prefix;
    int rc;

    if (o->bucket == NULL && (o->group == NULL || has_terms(o))) {
        return err_set(err, ERR_BAD_INPUT,
                       "--bucket is required, unless the device takes all its "
                       "settings from a --group");
    }
    if (o->limit != NULL) {
        return err_set(err, ERR_BAD_INPUT,
                       "--limit applies only to a group's enrolment code: omit "
                       "the device's name");
    }
    if (o->names != NULL && o->json) {
        return err_set(
            err, ERR_BAD_INPUT,
            "--names cannot be used with --json: the enrolment code in the "
            "server's JSON would not include the key for sealing object names");
    }
    rc = read_prefix(o, name, &prefix, err);
    if (rc != 0) {
        return rc;
    }
    put_enrolment(&body, o, name, prefix);
    free(prefix);
    rc = cli_tell(&o->common, o->data, "/-/devices", NULL, body.data, body.len,
                  &json, err);
    if (rc == 0 && o->json) {
        fputs((char *)json.data, stdout);
    } else if (rc == 0) {
        char *code = json_text((char *)json.data, "code");
        rc = add_names(o, &code, err);
        if (rc == 0 && json_true((char *)json.data, "enrolled")) {
            fprintf(stderr,
                    "%s is enrolled already, and has the new rights from now "
                    "on. If the code is for another machine, run godwit edge "
                    "revoke %s, and then this command again.\n",
                    name, name);
        }
        if (rc == 0) {
            print_next(o, code);
        }
        mem_wipe(code, strlen(code));
        free(code);
    }
    buf_free(&body);
    buf_wipe(&json);
    return rc;
}

/* ---- ls and show ---- */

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

/* Prints a text from a device's report, which may hold any bytes. */
static void print_reported(const char *before, const char *d, const char *path)
{
    char *text = json_text(d, path);

    if (*text != '\0') {
        fputs(before, stdout);
        cli_print_name(text);
    }
    free(text);
}

/* Prints "failed 0.2.0" or the like. Returns false if no update is pending. */
static bool print_update(const char *before, const char *d)
{
    size_t len;

    if (json_find(d, "report.update_version", &len) == NULL) {
        return false;
    }
    print_reported(before, d, "report.update");
    print_reported(" ", d, "report.update_version");
    return true;
}

static void print_row(const char *d, uint64_t now_ms)
{
    char *name = json_text(d, "name"), *state = json_text(d, "state");
    char *version = json_text(d, "report.version");
    char seen[24], oldest[24], bytes[24];

    printf("%-24s %-8s %6s %10llu %10s %6s %8llu  %-8s %8llu %8llu", name,
           json_true(d, "overdue") ? "overdue" : state,
           ago(now_ms, json_u64(d, "seen_ms"), seen),
           (unsigned long long)json_u64(d, "report.backlog_objects"),
           cli_size(json_u64(d, "report.backlog_bytes"), true, bytes),
           ago(now_ms, json_u64(d, "report.oldest_ms"), oldest),
           (unsigned long long)json_u64(d, "report.shed"),
           version[0] != '\0' ? version : "-",
           (unsigned long long)json_u64(d, "report.rejected"),
           (unsigned long long)json_u64(d, "report.damaged"));
    fputs(print_update("  ", d) ? "" : "  -", stdout);
    print_reported("  source down: ", d, "report.source_error");
    print_reported("  set aside: ", d, "report.set_aside_reason");
    printf("\n");
    free(name);
    free(state);
    free(version);
}

/* A device keeps the recipients of its enrolment, so its report is the better
 * source. Agents of release 0.2.0 and older report none. */
static void print_recipients(const char *d)
{
    bool reported = json_count(d, "report.recipients") > 0;
    const char *list = reported ? "report.recipients" : "settings.recipients";
    size_t count = json_count(d, list);

    for (size_t i = 0; i < count; i++) {
        char *path = mem_printf("%s.%zu", list, i);
        print_reported("seals to      ", d, path);
        printf("\n");
        free(path);
    }
    if (!reported) {
        printf("note          the device has not reported its recipients\n");
    } else if (json_u64(d, "report.settings_ignored") > 0) {
        printf("note          the settings have changed");
        print_reported(", but ", d, "report.settings_error");
        printf("\n");
    }
}

static void print_time(const char *label, uint64_t ms)
{
    char text[40];

    if (ms != 0) {
        printf("%-13s %s\n", label, cli_time(ms, text));
    }
}

static void print_report(const char *d)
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
    size_t len;

    print_time("oldest", json_u64(d, "report.oldest_ms"));
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        if (json_find(d, rows[i].path, &len) != NULL) {
            printf("%-13s %llu\n", rows[i].label,
                   (unsigned long long)json_u64(d, rows[i].path));
        }
    }
    if (json_find(d, "report.skew_ms", &len) != NULL) {
        const char *skew = json_find(d, "report.skew_ms", &len);
        printf("clock skew    %.*s ms\n", (int)len, skew);
    }
}

static void print_device(const char *d, uint64_t now_ms)
{
    char *name = json_text(d, "name"), *state = json_text(d, "state");
    char *bucket = json_text(d, "settings.bucket");
    char *prefix = json_text(d, "settings.prefix");
    char *version = json_text(d, "report.version");
    char *group = json_text(d, "settings.group");
    char *budget = json_text(d, "report.data_budget");

    (void)now_ms;
    printf(
        "device        %s\n"
        "state         %s\n"
        "puts below    s3://%s/%s\n",
        name, state, bucket, prefix);
    if (*group != '\0') {
        printf("group         %s\n", group);
    }
    print_recipients(d);
    print_time("made", json_u64(d, "created_ms"));
    print_time("enrolled", json_u64(d, "enrolled_ms"));
    print_time("code until", json_u64(d, "code_expires_ms"));
    print_time("last seen", json_u64(d, "seen_ms"));
    if (json_u64(d, "seen_ms") != 0 && json_u64(d, "overdue_after_ms") != 0) {
        print_time(json_true(d, "overdue") ? "overdue since" : "expected by",
                   json_u64(d, "seen_ms") + json_u64(d, "overdue_after_ms"));
    }
    if (version[0] != '\0') {
        printf("version       %s\n", version);
    }
    if (print_update("update        ", d)) {
        print_reported(": ", d, "report.update_error");
        printf("\n");
    }
    if (json_u64(d, "report.sources_down") > 0) {
        printf("sources down  %llu",
               (unsigned long long)json_u64(d, "report.sources_down"));
        print_reported(": ", d, "report.source_error");
        printf("\n");
    }
    if (json_u64(d, "report.set_aside_objects") > 0) {
        printf("set aside     %llu",
               (unsigned long long)json_u64(d, "report.set_aside_objects"));
        print_reported(": ", d, "report.set_aside_reason");
        printf("\n");
    }
    print_report(d);
    if (*budget != '\0') {
        printf("data budget   %s\n", budget);
    }
    if (json_u64(d, "settings.policy.version") != 0) {
        printf(
            "policy        version %llu; the device has applied version %llu\n",
            (unsigned long long)json_u64(d, "settings.policy.version"),
            (unsigned long long)json_u64(d, "report.policy_version"));
    }
    free(name);
    free(state);
    free(bucket);
    free(prefix);
    free(version);
    free(group);
    free(budget);
}

/* Calls @print for the device @name, or for every device if it is NULL. With
 * @raw it prints the server's JSON instead. *@total counts the devices. */
static int each_device(const struct edge_options *o, const char *name, bool raw,
                       void (*print)(const char *d, uint64_t now_ms),
                       size_t *total, struct err *err)
{
    char *after = mem_strdup("");
    size_t count = PAGE;
    int rc = 0;

    for (*total = 0; rc == 0 && count == PAGE; *total += count) {
        const char *const of_one[] = {"name", name, NULL};
        const char *const of_page[] = {"after",
                                       after,
                                       "max",
                                       PAGE_TEXT,
                                       o->group != NULL ? "group" : NULL,
                                       o->group,
                                       NULL};
        struct buf json = {0};
        const char *text;
        rc = cli_ask(&o->common, o->data, "GET", "/-/devices",
                     name != NULL ? of_one : of_page, &json, err);
        text = rc == 0 ? (const char *)json.data : "";
        fputs(raw ? text : "", stdout);
        count = 0;
        for (const char *d = json_item(text, "devices", 0); d != NULL;
             d = json_next(d)) {
            if (!raw) {
                print(d, json_u64(text, "now_ms"));
            }
            if (++count == PAGE) {
                free(after);
                after = json_text(d, "name");
            }
        }
        buf_free(&json);
    }
    free(after);
    return rc;
}

static int list(const struct edge_options *o, struct err *err)
{
    size_t total;

    if (!o->json) {
        printf("%-24s %-8s %6s %10s %10s %6s %8s  %-8s %8s %8s  %s\n", "DEVICE",
               "STATE", "SEEN", "OBJECTS", "BYTES", "OLDEST", "SHED", "VERSION",
               "REJECTED", "DAMAGED", "UPDATE");
    }
    return each_device(o, NULL, o->json, print_row, &total, err);
}

static int show(const struct edge_options *o, const char *name, struct err *err)
{
    size_t total;

    return each_device(o, name, o->json, print_device, &total, err);
}

/* ---- revoke and remove ---- */

static int end(const struct edge_options *o, bool forget, const char *name,
               struct err *err)
{
    const char *const pairs[] = {"name", name, NULL};

    return cli_order(&o->common, o->data, forget ? "DELETE" : "POST",
                     forget ? "/-/devices" : "/-/devices/revoke", pairs, err);
}

static int move(const struct edge_options *o, const char *name, struct err *err)
{
    const char *const pairs[] = {"name", name, "group",
                                 o->group != NULL ? o->group : "", NULL};

    return cli_order(&o->common, o->data, "POST", "/-/devices/move", pairs,
                     err);
}

static int remove_group(const struct edge_options *o, struct err *err)
{
    const char *const pairs[] = {"name", o->group, NULL};

    return cli_order(&o->common, o->data, "DELETE", "/-/devices/groups", pairs,
                     err);
}

/* ---- policies ---- */

static int no_devices(struct err *err)
{
    return err_set(err, ERR_NOT_FOUND, "there are no devices");
}

static void print_version(const char *name, const char *json)
{
    printf("%s: version %llu\n", name,
           (unsigned long long)json_u64(json, "version"));
}

/* Prints a line for each device with --all, and their number for a group. */
static void print_changed(const struct edge_options *o, const char *json)
{
    size_t count = 0;

    for (const char *d = json_item(json, "devices", 0); d != NULL;
         d = json_next(d)) {
        if (o->all) {
            char *name = json_text(d, "name");
            print_version(name, d);
            free(name);
        }
        count++;
    }
    if (!o->all) {
        printf("%s: the policy was updated for %zu devices\n", o->group, count);
    }
}

/* Sets the policy of @device; if that is NULL, of --group or of all devices. */
static int tell_policy(const struct edge_options *o, const char *device,
                       const char *policy, size_t len, struct err *err)
{
    const char *const pairs[] = {device != NULL ? "name"
                                 : o->all       ? "all"
                                                : "group",
                                 device != NULL ? device
                                 : o->all       ? "true"
                                                : o->group,
                                 NULL};
    struct cli_options common = o->common;
    struct buf json = {0};
    const char *text;
    int rc;

    if (device == NULL && common.answer_timeout_ms == 0) {
        common.answer_timeout_ms = POLICY_PATIENCE_MS;
    }
    rc = cli_tell(&common, o->data, "/-/devices/policy", pairs, policy, len,
                  &json, err);
    text = (const char *)json.data;
    if (rc == 0 && device != NULL) {
        print_version(device, text);
    } else if (rc == 0) {
        print_changed(o, text);
    }
    buf_free(&json);
    return rc;
}

/* The part of a document that the operator wrote, and what the device says. */
static void print_policy(const char *d, uint64_t now_ms)
{
    char *name = json_text(d, "name");
    char *document = json_text(d, "settings.policy.document");
    char *refused = json_text(d, "report.policy_error");
    size_t len = 0, redact_len = 0;
    const char *policy = json_find(document, "policy", &len);
    const char *redact = json_find(document, "redact", &redact_len);

    (void)now_ms;
    if (policy == NULL) {
        printf("%s: no policy\n", name);
    } else {
        uint64_t version = json_u64(d, "settings.policy.version");
        uint64_t obeyed = json_u64(d, "report.policy_version");
        printf("%s: version %llu, the device has applied ", name,
               (unsigned long long)version);
        if (obeyed == 0) {
            printf("none\n");
        } else {
            printf("%llu\n", (unsigned long long)obeyed);
        }
        if (json_true(d, "settings.policy.inherited")) {
            printf("%s: this policy is inherited from the device's group\n",
                   name);
        }
        if (refused[0] != '\0') {
            printf("%s: %s\n", name, refused);
        }
        if (redact != NULL) {
            printf("%s: the policy of the device's bucket also redacts %.*s\n",
                   name, (int)redact_len, redact);
        }
        printf("%.*s\n", (int)len, policy);
    }
    free(name);
    free(document);
    free(refused);
}

static int show_policy(const struct edge_options *o, const char *device,
                       struct err *err)
{
    size_t total;
    int rc;

    if (o->group != NULL) {
        return edge_group_show_policy(o, err);
    }
    rc = each_device(o, device, false, print_policy, &total, err);
    return rc == 0 && total == 0 ? no_devices(err) : rc;
}

/* Returns ERR_NOT_FOUND if the store has no device. */
static int check_any(const struct edge_options *o, struct err *err)
{
    const char *const pairs[] = {"max", "1", NULL};
    struct buf json = {0};
    int rc =
        cli_ask(&o->common, o->data, "GET", "/-/devices", pairs, &json, err);

    if (rc == 0 && json_count((char *)json.data, "devices") == 0) {
        rc = no_devices(err);
    }
    buf_free(&json);
    return rc;
}

/* Sets the policy of --set, or an empty one. */
static int set_policy(const struct edge_options *o, const char *device,
                      struct err *err)
{
    struct buf policy = {0};
    int rc = 0;

    if (o->set != NULL) {
        rc = text_file_value(strcmp(o->set, "-") == 0 ? "/dev/stdin" : o->set,
                             EDGE_POLICY_MAX, &policy, err);
    } else {
        buf_str(&policy, "{}");
    }
    if (rc == 0 && o->all) {
        rc = check_any(o, err);
    }
    if (rc == 0) {
        rc = tell_policy(o, device, (char *)policy.data, policy.len, err);
    }
    buf_free(&policy);
    return rc;
}

static int act_policy(const struct edge_options *o, int rest, char **argv,
                      struct err *err)
{
    bool many = o->all || o->group != NULL;
    const char *device = many ? NULL : argv[2];
    const char *verb = o->set != NULL ? "clear" : argv[rest];

    if (rest != 1 + !many + (o->set == NULL) || (o->all && o->group != NULL) ||
        (strcmp(verb, "show") != 0 && strcmp(verb, "clear") != 0)) {
        return err_set(err, ERR_BAD_INPUT,
                       "usage: godwit edge policy DEVICE|--group NAME|--all "
                       "show|clear|--set FILE");
    }
    return o->set == NULL && strcmp(verb, "show") == 0
               ? show_policy(o, device, err)
               : set_policy(o, device, err);
}

/* ---- the command ---- */

static int usage(struct err *err)
{
    return err_set(err, ERR_BAD_INPUT,
                   "expected ls, groups, group NAME, keygen FILE, sign "
                   "PROGRAM, update, or "
                   "(enroll|show|policy|move|revoke|remove) DEVICE");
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
    if (o->group != NULL && strcmp(verb, "enroll") == 0) {
        return has_terms(o)
                   ? err_set(err, ERR_BAD_INPUT,
                             "devices that enrol with a group's code get the "
                             "group's bucket, prefix and recipients; set these "
                             "with godwit edge group instead")
                   : edge_group_code(o, err);
    }
    if (o->group != NULL && strcmp(verb, "remove") == 0) {
        return remove_group(o, err);
    }
    return usage(err);
}

static int act(void *options, int rest, char **argv, struct err *err)
{
    const struct edge_options *o = options;
    const char *verb = argv[1];

    if (strcmp(verb, "policy") == 0) {
        return act_policy(o, rest, argv, err);
    }
    if (rest != 2) {
        return rest == 1 ? act_alone(o, verb, err) : usage(err);
    }
    if (strcmp(verb, "enroll") == 0) {
        return enroll(o, argv[2], err);
    }
    if (strcmp(verb, "group") == 0) {
        return edge_group_put(o, argv[2], err);
    }
    if (strcmp(verb, "keygen") == 0) {
        return edge_update_keygen(argv[2], err);
    }
    if (strcmp(verb, "sign") == 0) {
        return edge_update_sign(o, argv[2], err);
    }
    if (strcmp(verb, "move") == 0) {
        return move(o, argv[2], err);
    }
    if (strcmp(verb, "show") == 0) {
        return show(o, argv[2], err);
    }
    if (strcmp(verb, "revoke") == 0 || strcmp(verb, "remove") == 0) {
        return end(o, strcmp(verb, "remove") == 0, argv[2], err);
    }
    return usage(err);
}

static int run(int argc, char **argv)
{
    struct edge_options o;

    return cli_do(&cli_edge, &o, argc, argv, 1, 3, act);
}

const struct cli_command cli_edge = {
    "edge",
    "ls|groups | enroll|remove [DEVICE] | show|revoke|move DEVICE | "
    "policy [DEVICE] [show|clear] | group NAME | keygen FILE | "
    "sign PROGRAM | update --group NAME",
    "enrol and manage devices",
    "Devices run godwit-edge, which accepts objects, encrypts them and "
    "delivers each exactly once. The server must run with --tls auto.\n\n"
    "enroll prints a code on its last line, with which the device gets its "
    "certificate. Enrolling a device again replaces its identity.\n\n"
    "ls shows when each device last reported, its backlog, and how many "
    "objects it dropped, rejected or lost to damage. A device is overdue if it "
    "has been silent for much longer than usual. revoke takes effect at once; "
    "the device keeps its backlog and can be enrolled again. remove forgets a "
    "device, but keeps its objects.\n\n"
    "group NAME --bucket ... creates a group, or replaces the defaults for its "
    "new devices. enroll --group NAME --limit N makes one code for N devices. "
    "groups lists the groups. move DEVICE --group NAME changes a device's "
    "group and keeps its prefix; without --group, it takes the device out of "
    "its group.\n\n"
    "policy DEVICE --set FILE (or --group NAME, or --all) controls buffering, "
    "delivery and redaction (docs/EDGE.md). The policy is signed by the "
    "cluster's CA, and reaches a device with its next report. show says which "
    "version the device follows, or why it refused one. After clear, a device "
    "follows its group's policy, or its own options.\n\n"
    "keygen FILE creates a key that signs updates of the agent, and prints the "
    "public key for the devices' --update-key. sign PROGRAM makes a release "
    "file. Neither needs a server. update --group NAME offers an uploaded "
    "release to a --share of the group, and shows the progress "
    "(docs/UPDATES.md).",
    table,
    run,
};
