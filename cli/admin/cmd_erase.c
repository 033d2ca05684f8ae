/* godwit erase and godwit receipt: what is to be unreadable for ever, and the
 * proof that it is. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/decimal.h"
#include "base/err.h"
#include "base/files/text_file.h"
#include "base/mem.h"
#include "base/number.h"
#include "base/text.h"
#include "base/wire.h"
#include "cli/admin/erase_copies.h"
#include "cli/admin/erase_preview.h"
#include "cli/admin/erase_print.h"
#include "cli/frame/answer.h"
#include "cli/frame/cli.h"
#include "cli/frame/pager.h"
#include "cli/frame/progress.h"
#include "cli/frame/result.h"
#include "cli/frame/warnings.h"
#include "cli/transfer/unseal.h"
#include "client/http_client.h"
#include "crypto/digest.h"
#include "crypto/jws.h"
#include "meta/tables/erasures/command_erase.h"

#define PATH "/-/erasures"
#define UNCHECKED "could not check what is not erased"
#define GLANCE_MS 20 /* the versions of one key go within moments */
#define LOOK_MS 500
#define DEVICES_LOOK_MAX_MS 60000 /* a device may stay away for days */
#define USUAL_MS 5000
/* Scripts count on the failure of a blocked erasure, even if a server is down.
 */
#define INTERIM_WAIT_MS 30000
#define DIGEST 32

struct options {
    struct cli_options common;
    char *version, *subject, *device, *reason, *key, *names;
    bool hide_older, recursive, pattern, dry_run, wait, wait_for_devices;
};

static const struct config_row table[] = {
    CLI_ROW(struct options, "version-id", STRING, version, NULL, 0, 0, "ID",
            "Erase only this version of the key. Default: all versions."),
    CLI_FLAG(
        "hide-older", hide_older,
        "With --version-id: leave a delete marker if an older version would "
        "become the current one. All other erasures do that anyway."),
    CLI_FLAG(
        "recursive", recursive,
        "Erase all keys with this prefix: ann also takes anna/, and ann/ does "
        "not. If you give only s3://BUCKET, erase everything in the bucket."),
    CLI_FLAG(
        "pattern", pattern,
        "Erase all keys in the folders that match, where each * stands for "
        "any one folder, as in 's3://BUCKET/fleet/*/cam/'."),
    CLI_ROW(struct options, "subject", STRING, subject, NULL, 0, 0,
            "[FIELD=]VALUE",
            "Erase all objects of the bucket whose metadata header "
            "x-amz-meta-FIELD equals VALUE. If you omit FIELD, it is taken "
            "from the setting \"subject\" in the bucket's policy. A VALUE that "
            "contains = needs its FIELD."),
    CLI_ROW(struct options, "device", STRING, device, NULL, 0, 0, "NAME",
            "Erase every object that this device delivered to the bucket."),
    CLI_TEXT("names", names, "FILE",
             "The names of the objects are sealed with the identity in FILE. "
             "Give a plain key or folder. The store and the receipt get only "
             "its sealed form."),
    CLI_TEXT("reason", reason, "TEXT",
             "The reason, which appears in the receipt."),
    CLI_FLAG("dry-run", dry_run,
             "Show what would be erased, and what is under legal hold or "
             "retention; erase nothing."),
    CLI_FLAG("wait", wait,
             "Remove the traces at once, even in a large store, and wait until "
             "every server has finished; fail if a hold or retention blocks "
             "the erasure. Without it, wait only until the versions are gone.\n"
             "start: wait until every server has finished."),
    CLI_FLAG("wait-for-devices", wait_for_devices,
             "Like --wait, with --recursive, --pattern, --subject or --device. "
             "Then wait "
             "until the bucket's devices have delivered what they held, and "
             "erase again if more objects have arrived."),
    CLI_ADMIN_ROWS(struct options),
    CLI_ROWS_END,
};

static const struct config_row receipt_table[] = {
    CLI_TEXT(
        "key", key, "KEY",
        "verify: require a signature by this key (see godwit receipt key)."),
    CLI_ADMIN_ROWS(struct options),
    CLI_ROWS_END,
};

/* ---- asking for one ---- */

static int check_asked(const struct options *o, const struct cli_target *t,
                       struct err *err)
{
    unsigned ways =
        o->recursive + o->pattern + (o->subject != NULL) + (o->device != NULL);

    if (ways > 1 || (o->version != NULL && ways > 0)) {
        return err_set(err, ERR_BAD_INPUT,
                       "use only one of --version-id, --recursive, --pattern, "
                       "--subject and --device");
    }
    if (o->pattern && o->names != NULL) {
        return err_set(err, ERR_BAD_INPUT,
                       "--pattern cannot match sealed names; erase each folder "
                       "with --recursive");
    }
    if ((o->subject != NULL || o->device != NULL) && t->key[0] != '\0') {
        return err_set(err, ERR_BAD_INPUT,
                       "--subject and --device apply to a whole bucket; give "
                       "s3://%s without a key",
                       t->bucket);
    }
    if (o->subject != NULL && (*o->subject == '=' || *o->subject == '\0')) {
        return err_set(err, ERR_BAD_INPUT, "--subject: [FIELD=]VALUE");
    }
    if (o->wait_for_devices && ways == 0) {
        return err_set(err, ERR_BAD_INPUT,
                       "--wait-for-devices: requires --recursive, --pattern, "
                       "--subject or --device");
    }
    if (ways == 0 && t->key[0] == '\0') {
        return err_set(err, ERR_BAD_INPUT,
                       "to erase a whole bucket, add --recursive");
    }
    if (o->subject != NULL &&
        strcmp(o->subject + strcspn(o->subject, "="), "=") == 0) {
        return err_set(err, ERR_BAD_INPUT, "--subject: the value is empty");
    }
    if (o->hide_older && o->version == NULL && ways == 0) {
        return err_set(err, ERR_BAD_INPUT,
                       "--hide-older: requires --version-id; without that, "
                       "every version of the key would be erased");
    }
    return 0;
}

/* The server takes an empty id, or 0, for none, and answers something else. */
static int check_id(const char *text, struct err *err)
{
    uint64_t id;

    if (text_u64(text, &id) && id > 0) {
        return 0;
    }
    return err_set(err, ERR_BAD_INPUT,
                   "\"%.40s\" is not the id of an erasure; see godwit erase ls",
                   text);
}

static void print_id(const struct json_node *json)
{
    answer_print(json, "erasure {id:n}\n");
}

/* ---- waiting ---- */

/* Prints the reason in @e if it is another than *@shown, once the erasure has
 * taken longer than usual. */
static void print_waiting(const struct json_node *e, uint64_t began_ms,
                          char **shown)
{
    const char *waiting = answer_text(e, "waiting?");

    if (waiting[0] != '\0' && clock_mono_ms() - began_ms >= USUAL_MS &&
        (*shown == NULL || strcmp(*shown, waiting) != 0)) {
        progress_wipe();
        fprintf(stderr, "%s (%s)\n", erase_what_waits(e), waiting);
        free(*shown);
        *shown = mem_strdup(waiting);
    }
}

static void show_step(const struct json_node *e)
{
    size_t servers = answer_list(e, "unclean")->count;

    if (!answer_is(e, "state", "done")) {
        progress_if_slow("searching for versions to erase");
    } else if (servers > 0) {
        progress_if_slow("removing the traces (servers left: %zu)", servers);
    } else {
        progress_if_slow("%s", erase_what_waits(e));
    }
}

/* Sets *@interim to the interim receipt of a blocked erasure, or to 0. */
static int await_one(const struct options *o, const char *text,
                     uint64_t *interim, struct err *err)
{
    struct answer a = {0};
    uint64_t shown = UINT64_MAX, began_ms = clock_mono_ms();
    char *waiting = NULL;
    bool ended = false, is_interim = false;
    int rc = 0;

    while (rc == 0 && !ended) {
        rc = cli_ask(&o->common, "GET", PATH, STRINGS("id", text), &a, err);
        if (rc == 0) {
            const struct json_node *e = answer_list(a.root, "erasures")->first;
            const char *state = answer_text(e, "state");
            const char *aside = answer_text(e, "aside");
            uint64_t versions = answer_u64(e, "versions");
            ended = answer_bool(e, "clean");
            is_interim = answer_u64(e, "interim_of?") != 0;
            if (versions != shown) {
                progress_wipe();
                fprintf(stderr, "%llu versions erased\n",
                        (unsigned long long)versions);
                shown = versions;
            }
            if (answer_u64(e, "start_ms?") != 0) {
                rc = cli_ask(&o->common, "POST", PATH, STRINGS("start", text),
                             NULL, err);
            } else {
                print_waiting(e, began_ms, &waiting);
            }
            show_step(e);
            if (strcmp(state, "blocked") == 0 ||
                strcmp(state, "cancelled") == 0) {
                *interim = answer_u64(e, "interim?");
                rc = err_set(err, ERR_RETAINED,
                             "erasure %s is %s; see godwit erase show %s", text,
                             state, text);
            } else if (strcmp(state, "done") == 0 && aside[0] != '\0') {
                rc = err_set(err, ERR_PRECONDITION,
                             "erasure %s is done, but the old catalogue %s "
                             "still contains the data: remove that folder",
                             text, aside);
            }
        }
        if (rc == 0 && !ended && is_interim &&
            clock_mono_ms() - began_ms > INTERIM_WAIT_MS) {
            rc = err_set(err, ERR_BUSY,
                         "the interim receipt is not ready yet; see godwit "
                         "erase show %s",
                         text);
        }
        if (rc == 0 && !ended) {
            clock_sleep_ms(LOOK_MS);
        }
    }
    progress_wipe();
    free(waiting);
    answer_free(&a);
    return rc;
}

static int ask_left(const struct options *o, uint64_t id, const char *what,
                    bool replicas, struct answer *out, struct err *err)
{
    char text[24];

    return cli_ask(&o->common, "GET", PATH,
                   STRINGS("id", cli_size(id, false, text), "left", what,
                           "replicas", replicas ? "" : NULL),
                   out, err);
}

static bool is_running(const struct json_node *answer)
{
    return answer_is(answer_list(answer, "erasures")->first, "state",
                     "running");
}

/* Prints what the erasure has left. Returns an error if a copy still has its
 * data. The erasure stands whatever happens here. */
static int report_left(const struct options *o, uint64_t id, struct err *err)
{
    [[gnu::cleanup(answer_free)]] struct answer a = {};
    int rc = ask_left(o, id, "all", o->subject != NULL || o->wait, &a, err);

    if (rc != 0) {
        return err_wrap(err, rc, UNCHECKED);
    }
    erase_copies_warn(a.root);
    erase_print_left(a.root, stderr);
    /* A running erasure may still come to the copy. */
    if (!is_running(a.root) && erase_copies_remain(a.root)) {
        return err_set(err, ERR_PRECONDITION,
                       "the data remains in copies; erase those too");
    }
    return 0;
}

/* Only when the versions are gone is it known whether a copy has their data.
 * An operator who has paused the job does not want to wait for that. */
static int await_versions(const struct options *o, uint64_t id, struct err *err)
{
    const char *const *pairs = STRINGS("id", DECIMAL(id));
    uint64_t pause_ms = GLANCE_MS;
    [[gnu::cleanup(answer_free)]] struct answer a = {};
    int rc;

    while ((rc = cli_ask(&o->common, "GET", PATH, pairs, &a, err)) == 0 &&
           is_running(a.root)) {
        const struct json_node *e = answer_list(a.root, "erasures")->first;
        if (answer_text(e, "paused_job?")[0] != '\0') {
            fputs("The job eraser is paused, so nothing is checked\n", stderr);
            break;
        }
        show_step(e);
        clock_sleep_ms(pause_ms);
        pause_ms = smaller_u64(2 * pause_ms, LOOK_MS);
    }
    progress_wipe();
    return rc == 0 ? 0 : err_wrap(err, rc, UNCHECKED);
}

/* What a blocked erasure could erase is waited for all the same. */
static int await(const struct options *o, const char *text, struct err *err)
{
    uint64_t interim = 0, none = 0;
    struct err why = {{0}};
    int rc = check_id(text, err);

    rc = rc == 0 ? await_one(o, text, &interim, err) : rc;
    if (interim == 0) {
        return rc;
    }
    if (await_one(o, DECIMAL(interim), &none, &why) != 0) {
        fprintf(stderr, "%s\n", why.text);
        return rc;
    }
    if (report_left(o, interim, &why) != 0) {
        fprintf(stderr, "%s\n", why.text);
    }
    fprintf(stderr,
            "For what is erased so far, run `godwit receipt get %llu`\n",
            (unsigned long long)interim);
    return rc;
}

/* A site that does not answer may have devices. */
static uint64_t count_awaited(const struct json_node *json)
{
    return answer_u64(json, "left.devices?") +
           answer_u64(json, "left.unreachable_sites?");
}

/* Sets *@again to whether more of the subject may have arrived by the end. */
static int await_devices(const struct options *o, uint64_t id, bool *again,
                         struct err *err)
{
    uint64_t shown = 0, began_ms = clock_mono_ms();
    struct answer a = {0};
    int rc;

    while ((rc = ask_left(o, id, "devices", false, &a, err)) == 0 &&
           count_awaited(a.root) > 0) {
        uint64_t pause_ms = LOOK_MS + (clock_mono_ms() - began_ms) / 10;
        if (count_awaited(a.root) != shown) {
            shown = count_awaited(a.root);
            erase_print_left(a.root, stderr);
        }
        clock_sleep_ms(pause_ms < DEVICES_LOOK_MAX_MS ? pause_ms
                                                      : DEVICES_LOOK_MAX_MS);
    }
    rc = rc == 0 ? ask_left(o, id, "all", false, &a, err) : rc;
    if (rc == 0 && shown > 0) {
        fputs(
            "Each of those devices has delivered what it held, or was revoked "
            "or removed\n",
            stderr);
    }
    *again = rc == 0 && (answer_u64(a.root, "left.later_versions?") > 0 ||
                         answer_bool(a.root, "left.in_transit?") ||
                         answer_u64(a.root, "left.unreachable_sites?") > 0 ||
                         answer_bool(a.root, "left.scan_cut_short?"));
    answer_free(&a);
    return rc;
}

/* Sends the request, and waits if that is wanted. */
static int order(const struct options *o, const char *const *pairs,
                 uint64_t *id, struct err *err)
{
    struct answer made = {0};
    int rc = cli_ask(&o->common, "POST", PATH, pairs, &made, err);

    if (rc == 0) {
        answer_show(&o->common, &made, print_id);
        *id = answer_u64(made.root, "id");
    }
    fflush(stdout);
    answer_free(&made);
    return rc == 0 && (o->wait || o->wait_for_devices)
               ? await(o, DECIMAL(*id), err)
               : rc;
}

static int carry_out(const struct options *o, const char *const *pairs,
                     struct err *err)
{
    uint64_t id = 0, second;
    bool again = false;
    int rc = order(o, pairs, &id, err);

    if (rc == 0 && o->wait_for_devices) {
        rc = await_devices(o, id, &again, err);
    }
    if (again) {
        rc = order(o, pairs, &second, err);
    }
    if (rc != 0) {
        return rc;
    }
    if (!o->wait && !o->wait_for_devices) {
        rc = await_versions(o, id, err);
    }
    if (rc == ERR_DENIED) { /* the right to erase is enough to erase */
        fprintf(stderr, "%s\n", err->text);
        return 0;
    }
    /* The first request is the one that the devices have answered. */
    return rc != 0 ? rc : report_left(o, id, err);
}

static int erase_selected(const struct options *o, const char *target,
                          const struct cli_target *t,
                          const struct seal_names *names, struct err *err)
{
    const char *equals = o->subject != NULL ? strchr(o->subject, '=') : NULL;
    char *field = equals != NULL
                      ? mem_strndup(o->subject, (size_t)(equals - o->subject))
                      : NULL;
    bool by_name = o->subject == NULL && o->device == NULL;
    const char *scope = o->pattern ? "pattern" : "prefix";
    bool is_prefix = o->recursive || o->pattern;
    const char *const *pairs = STRINGS(
        "bucket", t->bucket, is_prefix ? scope : "key", by_name ? t->key : NULL,
        "field", field, field != NULL ? "value" : "subject",
        field != NULL ? equals + 1 : o->subject, "device", o->device, "version",
        o->version, "reason", o->reason, META_ERASE_HIDE_OLDER,
        o->hide_older ? "" : NULL);
    const struct erase_selection s = {&o->common, pairs,      target, t->key,
                                      is_prefix,  o->pattern, field,  names};
    int rc = o->dry_run ? erase_preview(&s, err) : erase_look_first(&s, err);

    if (rc == 0 && !o->dry_run) {
        rc = carry_out(o, pairs, err);
    }
    free(field);
    return rc;
}

static int erase_sealed(const struct options *o, const char *target,
                        const struct cli_target *plain, struct err *err)
{
    struct cli_target sealed = {.bucket = plain->bucket};
    struct seal_names names = {{0}, {0}};
    int rc = unseal_read_names(o->names, &names, err);

    if (rc == 0) {
        rc = unseal_name(&names, plain->key, &sealed.key, err);
    }
    if (rc == 0) {
        rc = erase_selected(o, target, &sealed, &names, err);
    }
    mem_wipe(&names, sizeof names);
    free(sealed.key);
    return rc;
}

static int erase(const struct options *o, const char *target, struct err *err)
{
    struct cli_target t = {NULL, NULL};
    int rc = cli_target(target, true, &t, err);

    if (rc == 0 && t.bucket[0] == '\0') {
        rc = err_set(err, ERR_BAD_INPUT,
                     "the bucket name is missing; use s3://BUCKET/KEY");
    }
    rc = rc == 0 ? check_asked(o, &t, err) : rc;
    if (rc == 0) {
        rc = o->names != NULL ? erase_sealed(o, target, &t, err)
                              : erase_selected(o, target, &t, NULL, err);
    }
    cli_target_free(&t);
    return rc;
}

static int act(void *options, int rest, char **argv, struct err *err)
{
    const struct options *o = options;

    if (strcmp(argv[1], "ls") == 0 && rest == 1) {
        return pager_show_all(&o->common, &pager_erasures, NULL,
                              erase_print_list, err);
    }
    if (strcmp(argv[1], "show") == 0 && rest == 2) {
        return cli_show(&o->common, "GET", PATH,
                        STRINGS("id", argv[2], "left", "all", "replicas", ""),
                        erase_print_list, err);
    }
    if (strcmp(argv[1], "start") == 0 && rest == 2) {
        return o->wait ? await(o, argv[2], err)
                       : cli_show(&o->common, "POST", PATH,
                                  STRINGS("start", argv[2]), NULL, err);
    }
    if (strcmp(argv[1], "cancel") == 0 && rest == 2) {
        return cli_show(&o->common, "DELETE", PATH, STRINGS("id", argv[2]),
                        NULL, err);
    }
    if (rest == 1 && cli_is_remote(argv[1])) {
        return erase(o, argv[1], err);
    }
    return err_set(
        err, ERR_BAD_INPUT,
        "expected s3://BUCKET/KEY, ls, show ID, start ID or cancel ID");
}

static const struct cli_verb erase_verbs[] = {
    {"ls", "List the erasures."},
    {"show ID", "Say what an erasure is waiting for."},
    {"start ID", "Begin to wipe the traces at once, even in a large store."},
    {"cancel ID",
     "Cancel an erasure that still waits. What it has erased stays erased."},
    {NULL, NULL},
};

const struct cli_command cli_erase = {
    "erase",
    "s3://BUCKET[/KEY]",
    "erase objects permanently, with a signed receipt",
    "Permanently destroy object versions, delete markers and unfinished "
    "uploads that exist at the time of the request. If the server encrypted an "
    "object, its encryption key is destroyed, so its bytes become unreadable "
    "wherever they are. A version under legal hold or Object Lock retention is "
    "kept until the hold or retention ends, and is then erased automatically; "
    "the rest gets an interim receipt at once. The command fails if a copy "
    "under another key still has the data. Afterwards every server wipes "
    "the traces from its catalogue, and all deleted data from its drives. In a "
    "large store, that begins within the servers' --erase-interval. Then "
    "`godwit receipt get ID` returns a signed receipt.\n\n"
    "Earlier backups of the catalogue still contain the encryption keys and "
    "the smallest objects, and copies made by clients still contain the data.",
    table,
    CLI_ACT(act, struct options, 1, 2),
    CLI_OTHER_NAMES("version", "version-id"),
    .verbs = erase_verbs,
};

/* ---- receipts ---- */

/* Prints the receipt of the erasure @id, or the signing key if that is NULL. */
static int get_receipt(const struct options *o, const char *id, struct err *err)
{
    struct answer a = {0};
    int rc =
        cli_ask(&o->common, "GET", PATH "/receipt", STRINGS("id", id), &a, err);

    if (rc == 0 && id != NULL && o->common.json) {
        a.text.data[strcspn((char *)a.text.data, "\n")] = '\0';
        result_texts(true, STRINGS("receipt", (char *)a.text.data));
    } else if (rc == 0 && id != NULL) {
        fputs((char *)a.text.data, stdout);
    } else if (rc == 0 && answer_show(&o->common, &a, NULL)) {
        answer_print(a.root, "{key}\n");
    }
    answer_free(&a);
    return rc;
}

/* One link of the digest, as meta/tables/erasures/meta_erase.h has it. */
static void link_of(uint8_t digest[DIGEST], const struct json_node *e)
{
    const char *key = answer_text(e, "key"), *how = answer_text(e, "how");
    const char *version = answer_text(e, "version");
    const char *etag = answer_text(e, "etag");
    uint8_t out[DIGEST_MAX];
    struct buf b = {0};

    buf_append(&b, digest, DIGEST);
    put_u16(&b, (uint16_t)strlen(key));
    buf_str(&b, key);
    put_u64(&b, version_name_of(version, strlen(version)));
    put_u64(&b, answer_u64(e, "size"));
    put_u16(&b, (uint16_t)strlen(etag));
    buf_str(&b, etag);
    put_u8(&b, strcmp(how, "key destroyed") == 0     ? META_ERASED_KEY
               : strcmp(how, "bytes released") == 0  ? META_ERASED_BYTES
               : strcmp(how, ERASE_COPIES_MARK) == 0 ? META_ERASED_SHARED
                                                     : META_ERASED_MARKER);
    digest_of(DIGEST_SHA256, b.data, b.len, out);
    memcpy(digest, out, DIGEST);
    buf_free(&b);
}

/* Does the list, if it is whole, give the digest? */
static int check_list(const struct json_node *json, struct err *err)
{
    uint8_t digest[DIGEST] = {0};
    char hex[2 * DIGEST + 1];

    if (answer_list(json, "erased")->count != answer_u64(json, "versions")) {
        return 0;
    }
    ANSWER_EACH (e, json, "erased") {
        link_of(digest, e);
    }
    return answer_is(json, "sha256", text_hex(digest, DIGEST, hex))
               ? 0
               : err_set(
                     err, ERR_MISMATCH,
                     "the list of erased versions does not match its digest");
}

static void print_receipt(const struct json_node *json, const char *key)
{
    answer_print_if(json, "interim_of?",
                    "Interim receipt of erasure {interim_of:n}\n");
    answer_print(json,
                 "Erased: {versions:n} version{versions:s}, {bytes:size}, of ");
    erase_print_target(json);
    answer_print(json,
                 "\nKeys destroyed: {keys_destroyed:n}\n"
                 "Request: {id:n}");
    answer_print_set(json, ", by {by}");
    if (answer_is(json, "selector", "policy")) {
        printf(", by the bucket's policy");
    }
    answer_print(json, ", {requested}\nDone: {done}\n");
    printf(answer_is(json, "drives?", "wiped")
               ? "Drives: the erased bytes were wiped\n"
               : "Drives: not wiped, so unencrypted bytes may remain\n");
    if (answer_bool(json, "in_backups?")) {
        printf(
            "Backups: earlier ones of the catalogue can still be decrypted\n");
    }
    erase_copies_print_receipt(json);
    erase_print_left(json, stdout);
    answer_print_each(json, "catalogue_copies_may_remain?",
                      "A copy of the catalogue may remain in: {}\n");
    answer_print_set(json, "Reason: {reason}\n");
    printf("Signed by: %s\n", key);
}

static int verify(const struct options *o, const char *path, struct err *err)
{
    struct buf token = {0};
    struct answer receipt = {0};
    uint8_t key[JWS_KEY];
    char text[JWS_KEY_TEXT];
    int rc = text_file_value(path, HTTP_GATHER_LARGE_MAX, &token, err);

    if (rc != 0) {
        return rc;
    }
    rc = jws_open((char *)token.data, token.len, &receipt.text, key, err);
    answer_parse(&receipt);
    if (rc == 0) {
        jws_key_text(key, text);
        if (!answer_is(receipt.root, "godwit?", "erasure receipt")) {
            rc = err_set(err, ERR_BAD_INPUT,
                         "the file is not an erasure receipt");
        } else if (o->key != NULL && strcmp(o->key, text) != 0) {
            rc = err_set(err, ERR_MISMATCH,
                         "the receipt is signed by %s, which is not the key "
                         "given with --key",
                         text);
        }
    }
    if (rc == 0) {
        rc = check_list(receipt.root, err);
    }
    if (rc == 0 && o->common.json) {
        printf("%s\n", (char *)receipt.text.data);
    } else if (rc == 0) {
        print_receipt(receipt.root, text);
    }
    if (rc == 0 && o->key == NULL) {
        fprintf(stderr,
                "godwit receipt: the signature is valid; use --key to check "
                "who signed it\n");
    }
    buf_free(&token);
    answer_free(&receipt);
    return rc == 0 ? 0 : err_wrap(err, rc, "%s", path);
}

static int act_receipt(void *options, int rest, char **argv, struct err *err)
{
    const struct options *o = options;

    if (strcmp(argv[1], "get") == 0 && rest == 2) {
        int rc = check_id(argv[2], err);
        return rc == 0 ? get_receipt(o, argv[2], err) : rc;
    }
    if (strcmp(argv[1], "key") == 0 && rest == 1) {
        return get_receipt(o, NULL, err);
    }
    if (strcmp(argv[1], "verify") == 0 && rest == 2) {
        return verify(o, argv[2], err);
    }
    return err_set(err, ERR_BAD_INPUT, "expected get ID, verify FILE or key");
}

static const struct cli_verb receipt_verbs[] = {
    {"get ID",
     "Print the receipt of an erasure that all servers have finished."},
    {"verify FILE", "Check a receipt without a server."},
    {"key", "Print the store's public key. Keep a copy outside the store."},
    {NULL, NULL},
};

const struct cli_command cli_receipt = {
    "receipt",
    NULL,
    "get and check the receipts of erasures",
    "A receipt says what was erased, when, why and for whom, and is signed by "
    "the store (JSON Web Signature, Ed25519).",
    receipt_table,
    CLI_ACT(act_receipt, struct options, 1, 2),
    .verbs = receipt_verbs,
};
