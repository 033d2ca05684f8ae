/* godwit erase and godwit receipt: what is to be unreadable for ever, and the
 * proof that it is. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/json.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/text_file.h"
#include "base/wire.h"
#include "cli/cli.h"
#include "crypto/digest.h"
#include "crypto/jws.h"
#include "meta/command/command.h"
#include "meta/command/command_erase.h"

#define PATH "/-/erasures"
#define LOOK_MS 500
#define USUAL_MS 5000
#define SHARED "shared with a copy" /* how a version was erased */
#define RECEIPT_MAX ((size_t)64 << 20)
#define DIGEST 32

struct options {
    struct cli_options common;
    char *data;
    char *version, *subject, *device, *reason, *key;
    bool recursive, dry_run, wait, json;
};

static const struct config_row table[] = {
    CLI_ROW(struct options, "version", STRING, version, NULL, 0, 0, "ID",
            "Erase only this version of the key. Default: all versions."),
    CLI_ROW(struct options, "recursive", BOOL, recursive, NULL, 0, 0, NULL,
            "Erase all keys with this prefix. If you give only s3://BUCKET, "
            "erase everything in the bucket."),
    CLI_ROW(struct options, "subject", STRING, subject, NULL, 0, 0,
            "[FIELD=]VALUE",
            "Erase all objects of the bucket whose metadata header "
            "x-amz-meta-FIELD equals VALUE. If you omit FIELD, it is taken "
            "from the setting \"subject\" in the bucket's policy."),
    CLI_ROW(struct options, "device", STRING, device, NULL, 0, 0, "NAME",
            "Erase every object that this device delivered to the bucket."),
    CLI_ROW(struct options, "reason", STRING, reason, NULL, 0, 0, "TEXT",
            "The reason, which appears in the receipt."),
    CLI_ROW(struct options, "dry-run", BOOL, dry_run, NULL, 0, 0, NULL,
            "Show what would be erased, and what is under legal hold or "
            "retention; erase nothing."),
    CLI_ROW(struct options, "wait", BOOL, wait, NULL, 0, 0, NULL,
            "Wait until every server has finished; fail if a hold or retention "
            "blocks the erasure."),
    CLI_ROW(struct options, "json", BOOL, json, NULL, 0, 0, NULL,
            "Print the server's JSON response."),
    CLI_ROW_DATA(struct options),
    CLI_ROWS(struct options),
    CLI_ROWS_END,
};

static const struct config_row receipt_table[] = {
    CLI_ROW(
        struct options, "key", STRING, key, NULL, 0, 0, "KEY",
        "verify: require a signature by this key (see godwit receipt key)."),
    CLI_ROW(struct options, "json", BOOL, json, NULL, 0, 0, NULL,
            "verify: print what was signed, as JSON."),
    CLI_ROW_DATA(struct options),
    CLI_ROWS(struct options),
    CLI_ROWS_END,
};

/* ---- asking for one ---- */

/* name and value pairs; values borrowed from @o and @t but for @field. */
struct asked {
    const char *pairs[16];
    size_t count;
    char *field;
};

static void add(struct asked *a, const char *name, const char *value)
{
    a->pairs[a->count++] = name;
    a->pairs[a->count++] = value;
}

static int read_asked(const struct options *o, const struct cli_target *t,
                      struct asked *a, struct err *err)
{
    unsigned ways = o->recursive + (o->subject != NULL) + (o->device != NULL);
    const char *equals = o->subject != NULL ? strchr(o->subject, '=') : NULL;

    add(a, "bucket", t->bucket);
    if (ways > 1 || (o->version != NULL && ways > 0)) {
        return err_set(
            err, ERR_BAD_INPUT,
            "use only one of --version, --recursive, --subject and --device");
    }
    if ((o->subject != NULL || o->device != NULL) && t->key[0] != '\0') {
        return err_set(err, ERR_BAD_INPUT,
                       "--subject and --device apply to a whole bucket; give "
                       "s3://%s without a key",
                       t->bucket);
    }
    if (o->subject != NULL && (equals == o->subject || *o->subject == '\0')) {
        return err_set(err, ERR_BAD_INPUT, "--subject: [FIELD=]VALUE");
    }
    if (ways == 0 && t->key[0] == '\0') {
        return err_set(err, ERR_BAD_INPUT,
                       "to erase a whole bucket, add --recursive");
    }
    if (o->subject != NULL && equals == NULL) {
        add(a, "subject", o->subject);
    } else if (o->subject != NULL) {
        a->field = mem_strndup(o->subject, (size_t)(equals - o->subject));
        add(a, "field", a->field);
        add(a, "value", equals + 1);
    } else if (o->device != NULL) {
        add(a, "device", o->device);
    } else {
        add(a, o->recursive ? "prefix" : "key", t->key);
    }
    if (o->version != NULL) {
        add(a, "version", o->version);
    }
    if (o->reason != NULL) {
        add(a, "reason", o->reason);
    }
    if (o->dry_run) {
        add(a, "dry-run", "");
    }
    return 0;
}

static void print_dry_run(const char *json)
{
    char bytes[24];

    printf(
        "would erase %llu versions (%s), destroy %llu encryption keys (except "
        "those that a copy of an object still uses), and remove %llu "
        "unfinished uploads\n",
        (unsigned long long)json_u64(json, "versions"),
        cli_size(json_u64(json, "bytes"), true, bytes),
        (unsigned long long)json_u64(json, "keys_destroyed"),
        (unsigned long long)json_u64(json, "uploads"));
    if (json_u64(json, "held") + json_u64(json, "retained") > 0) {
        printf(
            "would wait for %llu versions under legal hold and %llu under "
            "retention\n",
            (unsigned long long)json_u64(json, "held"),
            (unsigned long long)json_u64(json, "retained"));
    }
    if (json_u64(json, "moves") > 0) {
        printf(
            "would also prevent `godwit move` from copying these objects' "
            "versions from the old store\n");
    }
}

/* ---- showing ---- */

static void print_target(const char *e)
{
    char *selector = json_text(e, "selector"), *bucket = json_text(e, "bucket");
    char *key = json_text(e, "key"), *field = json_text(e, "field");
    char *value = json_text(e, "value"), *version = json_text(e, "version");

    printf("s3://%s", bucket);
    if (strcmp(selector, "subject") == 0) {
        printf(" with %s=%s", field, value);
    } else if (strcmp(selector, "device") == 0) {
        printf(" of device %s", value);
    } else {
        printf("/%s%s", key, strcmp(selector, "prefix") == 0 ? "*" : "");
    }
    printf("%s%s", version[0] != '\0' ? " version " : "", version);
    free(selector);
    free(bucket);
    free(key);
    free(field);
    free(value);
    free(version);
}

static const char *what_waits(const char *e)
{
    return json_is(e, "drives", "pending") ? "the drives are not yet wiped"
                                           : "the receipt waits";
}

static void print_unclean(const char *e)
{
    char *aside = json_text(e, "aside"), *waiting = json_text(e, "waiting");
    size_t servers = json_count(e, "unclean");

    if (servers > 0) {
        printf(", but traces of the erased objects remain on server");
    }
    for (size_t i = 0; i < servers; i++) {
        printf(" %llu", strtoull(json_item(e, "unclean", i), NULL, 10));
    }
    if (aside[0] != '\0') {
        printf("; remove the old catalogue %s", aside);
    }
    if (waiting[0] != '\0') {
        printf("%s %s (%s)", servers > 0 ? ";" : ", but", what_waits(e),
               waiting);
    }
    free(waiting);
    free(aside);
}

/* How many were shared is told of one request alone. */
static void print_clean(const char *e)
{
    uint64_t shared = json_u64(e, "shared");

    printf(json_is(e, "drives", "wiped")
               ? ", no traces remain on any server"
               : ", no traces remain in any server's catalogue, but the drives "
                 "were not wiped");
    if (shared > 0) {
        printf(
            ", but the data of %llu versions was kept, because copies of these "
            "objects still use it",
            (unsigned long long)shared);
    }
    printf(json_true(e, "in_backups")
               ? "; earlier backups still reveal the erased data until you run "
                 "`godwit kms root rotate`"
               : "; earlier backups can no longer be decrypted");
}

/* "running", "blocked: 2 held", "done, not clean on server 3" */
static void print_state(const char *e)
{
    char *state = json_text(e, "state");
    uint64_t held = json_u64(e, "held"), retained = json_u64(e, "retained");
    uint64_t until = json_u64(e, "until_ms");
    char time[40];

    printf("%s", state);
    if (strcmp(state, "blocked") == 0 && held + retained == 0) {
        printf(": it goes on when deletion is not paused");
    } else if (strcmp(state, "blocked") == 0) {
        printf(": %llu on hold, %llu retained", (unsigned long long)held,
               (unsigned long long)retained);
        if (until > 0) {
            printf(" (the earliest retention ends %s)", cli_time(until, time));
        }
    } else if (strcmp(state, "done") == 0 && !json_true(e, "clean")) {
        print_unclean(e);
    } else if (strcmp(state, "done") == 0) {
        print_clean(e);
    }
    free(state);
}

static void print_row(const char *e)
{
    char created[40], bytes[24];

    printf("%6llu  %-19s  %10llu %10s  ", (unsigned long long)json_u64(e, "id"),
           cli_time(json_u64(e, "created_ms"), created),
           (unsigned long long)json_u64(e, "versions"),
           cli_size(json_u64(e, "bytes"), true, bytes));
    print_target(e);
    printf("  ");
    print_state(e);
    printf("\n");
}

static int list(const struct options *o, const char *id, struct err *err)
{
    const char *pairs[] = {"id", id, NULL};
    struct buf json = {0};
    int rc = cli_ask(&o->common, o->data, "GET", PATH,
                     id != NULL ? pairs : NULL, &json, err);
    size_t count = rc == 0 ? json_count((char *)json.data, "erasures") : 0;

    if (rc == 0 && o->json) {
        fputs((char *)json.data, stdout);
        count = 0;
    } else if (rc == 0) {
        printf("%6s  %-19s  %10s %10s  %s\n", "ID", "ASKED", "ERASED", "BYTES",
               "OF, STATE");
    }
    for (size_t i = 0; i < count; i++) {
        print_row(json_item((char *)json.data, "erasures", i));
    }
    buf_free(&json);
    return rc;
}

/* ---- waiting ---- */

/* Prints the reason in @e if it is another than *@shown, once the erasure has
 * taken longer than usual. */
static void print_waiting(const char *e, uint64_t began_ms, char **shown)
{
    char *waiting = json_text(e, "waiting");

    if (waiting[0] != '\0' && clock_mono_ms() - began_ms >= USUAL_MS &&
        (*shown == NULL || strcmp(*shown, waiting) != 0)) {
        fprintf(stderr, "%s (%s)\n", what_waits(e), waiting);
        free(*shown);
        *shown = waiting;
    } else {
        free(waiting);
    }
}

static int await(const struct options *o, uint64_t id, struct err *err)
{
    char text[24];
    const char *pairs[] = {"id", text, NULL};
    uint64_t shown = UINT64_MAX, began_ms = clock_mono_ms();
    char *waiting = NULL;
    bool ended = false;
    int rc = 0;

    snprintf(text, sizeof text, "%llu", (unsigned long long)id);
    while (rc == 0 && !ended) {
        struct buf json = {0};
        rc = cli_ask(&o->common, o->data, "GET", PATH, pairs, &json, err);
        if (rc == 0) {
            const char *e = json_item((char *)json.data, "erasures", 0);
            char *state = json_text(e, "state"), *aside = json_text(e, "aside");
            uint64_t versions = json_u64(e, "versions");
            ended = json_true(e, "clean");
            if (versions != shown || ended) {
                fprintf(stderr, "%llu versions erased\n",
                        (unsigned long long)versions);
                shown = versions;
            }
            print_waiting(e, began_ms, &waiting);
            if (strcmp(state, "blocked") == 0 ||
                strcmp(state, "cancelled") == 0) {
                rc = err_set(err, ERR_RETAINED,
                             "erasure %s is %s; see godwit erase show %s", text,
                             state, text);
            } else if (strcmp(state, "done") == 0 && aside[0] != '\0') {
                rc = err_set(err, ERR_PRECONDITION,
                             "erasure %s is done, but the old catalogue %s "
                             "still contains the data: remove that folder",
                             text, aside);
            }
            free(aside);
            free(state);
        }
        buf_free(&json);
        if (rc == 0 && !ended) {
            clock_sleep_ms(LOOK_MS);
        }
    }
    free(waiting);
    return rc;
}

/* A key that has no version is a mistake; of whole buckets, prefixes and
 * persons somebody may want a receipt that there was nothing. */
static int look_for_key(const struct options *o, struct asked *a,
                        const char *target, struct err *err)
{
    static const char *const counts[] = {"versions", "uploads", "held",
                                         "retained", "moves"};
    struct buf json = {0};
    size_t count = a->count;
    uint64_t there = 0;
    int rc;

    add(a, "dry-run", "");
    rc = cli_ask(&o->common, o->data, "POST", PATH, a->pairs, &json, err);
    a->count = count;
    a->pairs[count] = NULL;
    for (size_t i = 0; rc == 0 && i < sizeof counts / sizeof counts[0]; i++) {
        there += json_u64((char *)json.data, counts[i]);
    }
    if (rc == 0 && there == 0) {
        rc = err_set(
            err, ERR_NOT_FOUND,
            "%s: nothing there. To wipe what is left of a deleted object, "
            "erase a prefix that has no objects, with --recursive",
            target);
    }
    buf_free(&json);
    return rc;
}

static int erase(const struct options *o, const char *target, struct err *err)
{
    struct cli_target t = {NULL, NULL};
    struct asked a = {.count = 0};
    struct buf json = {0};
    uint64_t id = 0;
    int rc = cli_target(target, true, &t, err);

    if (rc == 0 && t.bucket[0] == '\0') {
        rc = err_set(err, ERR_BAD_INPUT,
                     "the bucket name is missing; use s3://BUCKET/KEY");
    }
    if (rc == 0) {
        rc = read_asked(o, &t, &a, err);
    }
    if (rc == 0 && !o->dry_run && !o->recursive && t.key[0] != '\0') {
        rc = look_for_key(o, &a, target, err);
    }
    if (rc == 0) {
        rc = cli_ask(&o->common, o->data, "POST", PATH, a.pairs, &json, err);
    }
    if (rc == 0 && o->json) {
        fputs((char *)json.data, stdout);
    } else if (rc == 0 && o->dry_run) {
        print_dry_run((char *)json.data);
    } else if (rc == 0) {
        printf("erasure %llu\n",
               (unsigned long long)json_u64((char *)json.data, "id"));
    }
    fflush(stdout);
    if (rc == 0 && o->wait && !o->dry_run) {
        id = json_u64((char *)json.data, "id");
        rc = await(o, id, err);
    }
    buf_free(&json);
    free(a.field);
    cli_target_free(&t);
    return rc;
}

static int cancel(const struct options *o, const char *id, struct err *err)
{
    const char *pairs[] = {"id", id, NULL};

    return cli_order(&o->common, o->data, "DELETE", PATH, pairs, err);
}

static int act(void *options, int rest, char **argv, struct err *err)
{
    const struct options *o = options;

    if (strcmp(argv[1], "ls") == 0 && rest == 1) {
        return list(o, NULL, err);
    }
    if (strcmp(argv[1], "show") == 0 && rest == 2) {
        return list(o, argv[2], err);
    }
    if (strcmp(argv[1], "cancel") == 0 && rest == 2) {
        return cancel(o, argv[2], err);
    }
    if (rest == 1 && cli_is_remote(argv[1])) {
        return erase(o, argv[1], err);
    }
    return err_set(err, ERR_BAD_INPUT,
                   "expected s3://BUCKET/KEY, ls, show ID or cancel ID");
}

static int run(int argc, char **argv)
{
    struct options o;

    return cli_do(&cli_erase, &o, argc, argv, 1, 2, act);
}

const struct cli_command cli_erase = {
    "erase",
    "s3://BUCKET[/KEY] | ls | show ID | cancel ID",
    "erase objects permanently, with a signed receipt",
    "Permanently destroy object versions, delete markers and unfinished "
    "uploads that exist at the time of the request. If the server encrypted an "
    "object, its encryption key is destroyed, so its bytes become unreadable "
    "wherever they are. A version under legal hold or Object Lock "
    "retention is kept until the hold or retention ends, and is then erased "
    "automatically. Afterwards every server wipes the traces from its "
    "catalogue, and all deleted data from its drives. `godwit erase show ID` "
    "says what that is waiting for. Then `godwit receipt get ID` returns a "
    "signed receipt.\n\n"
    "Earlier backups of the catalogue still contain the encryption keys, and "
    "copies made by clients still contain the data.",
    table,
    run,
};

/* ---- receipts ---- */

static int get_receipt(const struct options *o, const char *id, struct err *err)
{
    const char *pairs[] = {"id", id, NULL};
    struct buf token = {0};
    int rc = cli_ask(&o->common, o->data, "GET", PATH "/receipt", pairs, &token,
                     err);

    if (rc == 0) {
        fputs((char *)token.data, stdout);
    }
    buf_free(&token);
    return rc;
}

static int show_key(const struct options *o, struct err *err)
{
    struct buf json = {0};
    int rc =
        cli_ask(&o->common, o->data, "GET", PATH "/receipt", NULL, &json, err);

    if (rc == 0) {
        char *key = json_text((char *)json.data, "key");
        printf("%s\n", key);
        free(key);
    }
    buf_free(&json);
    return rc;
}

static size_t count_shared(const char *json)
{
    size_t count = 0;

    for (size_t i = 0; i < json_count(json, "erased"); i++) {
        char *how = json_text(json_item(json, "erased", i), "how");
        count += strcmp(how, SHARED) == 0;
        free(how);
    }
    return count;
}

/* One link of the digest, as meta/read/meta_erase.h has it. */
static void link_of(uint8_t digest[DIGEST], const char *e)
{
    char *key = json_text(e, "key"), *version = json_text(e, "version");
    char *etag = json_text(e, "etag"), *how = json_text(e, "how");
    uint8_t out[DIGEST_MAX];
    struct buf b = {0};

    buf_append(&b, digest, DIGEST);
    put_u16(&b, (uint16_t)strlen(key));
    buf_str(&b, key);
    put_u64(&b, version_name_of(version, strlen(version)));
    put_u64(&b, json_u64(e, "size"));
    put_u16(&b, (uint16_t)strlen(etag));
    buf_str(&b, etag);
    put_u8(&b, strcmp(how, "key destroyed") == 0    ? META_ERASED_KEY
               : strcmp(how, "bytes released") == 0 ? META_ERASED_BYTES
               : strcmp(how, SHARED) == 0           ? META_ERASED_SHARED
                                                    : META_ERASED_MARKER);
    digest_of(DIGEST_SHA256, b.data, b.len, out);
    memcpy(digest, out, DIGEST);
    buf_free(&b);
    free(key);
    free(version);
    free(etag);
    free(how);
}

/* Does the list, if it is whole, give the digest? */
static int check_list(const char *json, struct err *err)
{
    size_t count = json_count(json, "erased");
    char *want = json_text(json, "sha256");
    uint8_t digest[DIGEST] = {0};
    char hex[2 * DIGEST + 1];
    int rc = 0;

    if (count == json_u64(json, "versions")) {
        for (size_t i = 0; i < count; i++) {
            link_of(digest, json_item(json, "erased", i));
        }
        if (strcmp(text_hex(digest, DIGEST, hex), want) != 0) {
            rc = err_set(
                err, ERR_MISMATCH,
                "the list of erased versions does not match its digest");
        }
    }
    free(want);
    return rc;
}

static void print_places(const char *json, const char *list, const char *lead)
{
    for (const char *item = json_item(json, list, 0); item != NULL;
         item = json_next(item)) {
        char *name = json_text(item, "");
        fputs(lead, stdout);
        cli_print_name(name);
        putchar('\n');
        free(name);
    }
}

static void print_replicas(const char *json)
{
    char *replicas = json_text(json, "replicas");

    if (replicas[0] != '\0' && strcmp(replicas, "none") != 0) {
        fputs("Erasure of replicas: ", stdout);
        cli_print_name(replicas);
        putchar('\n');
    }
    print_places(json, "replicas_may_remain", "Replicas may remain in: ");
    print_places(json, "catalogue_copies_may_remain",
                 "A copy of the catalogue may remain in: ");
    free(replicas);
}

static void print_receipt(const char *json, const char *key)
{
    char *requested = json_text(json, "requested");
    char *done = json_text(json, "done"), *by = json_text(json, "by");
    char *reason = json_text(json, "reason");
    size_t shared = count_shared(json);
    char bytes[24];

    printf("Erased: %llu versions, %s, of ",
           (unsigned long long)json_u64(json, "versions"),
           cli_size(json_u64(json, "bytes"), true, bytes));
    print_target(json);
    printf("\nKeys destroyed: %llu\nRequest: %llu, by %s, %s\nDone: %s\n",
           (unsigned long long)json_u64(json, "keys_destroyed"),
           (unsigned long long)json_u64(json, "id"), by, requested, done);
    printf(json_is(json, "drives", "wiped")
               ? "Drives: the erased bytes were wiped\n"
               : "Drives: not wiped, so unencrypted bytes may remain\n");
    if (shared > 0) {
        printf(
            "Versions whose data and encryption key were kept, because a copy "
            "of the object still uses them: %zu\n",
            shared);
    }
    print_replicas(json);
    if (json_is(json, "old_store", "not erased")) {
        printf(
            "The bucket was moved here from another store. The objects were "
            "not erased in that store.\n");
    }
    if (reason[0] != '\0') {
        printf("Reason: %s\n", reason);
    }
    printf("Signed by: %s\n", key);
    free(requested);
    free(done);
    free(by);
    free(reason);
}

static int verify(const struct options *o, const char *path, struct err *err)
{
    struct buf token = {0}, payload = {0};
    uint8_t key[JWS_KEY];
    char text[JWS_KEY_TEXT];
    int rc = text_file_value(path, RECEIPT_MAX, &token, err);

    if (rc != 0) {
        return rc;
    }
    rc = jws_open((char *)token.data, token.len, &payload, key, err);
    buf_char(&payload, '\0');
    if (rc == 0) {
        char *kind = json_text((char *)payload.data, "godwit");
        jws_key_text(key, text);
        if (strcmp(kind, "erasure receipt") != 0) {
            rc = err_set(err, ERR_BAD_INPUT,
                         "the file is not an erasure receipt");
        } else if (o->key != NULL && strcmp(o->key, text) != 0) {
            rc = err_set(err, ERR_MISMATCH,
                         "the receipt is signed by %s, which is not the key "
                         "given with --key",
                         text);
        }
        free(kind);
    }
    if (rc == 0) {
        rc = check_list((char *)payload.data, err);
    }
    if (rc == 0 && o->json) {
        printf("%s\n", (char *)payload.data);
    } else if (rc == 0) {
        print_receipt((char *)payload.data, text);
    }
    if (rc == 0 && o->key == NULL) {
        fprintf(stderr,
                "godwit receipt: the signature is valid; use --key to check "
                "who signed it\n");
    }
    buf_free(&token);
    buf_free(&payload);
    return rc == 0 ? 0 : err_wrap(err, rc, "%s", path);
}

static int act_receipt(void *options, int rest, char **argv, struct err *err)
{
    const struct options *o = options;

    if (strcmp(argv[1], "get") == 0 && rest == 2) {
        return get_receipt(o, argv[2], err);
    }
    if (strcmp(argv[1], "key") == 0 && rest == 1) {
        return show_key(o, err);
    }
    if (strcmp(argv[1], "verify") == 0 && rest == 2) {
        return verify(o, argv[2], err);
    }
    return err_set(err, ERR_BAD_INPUT, "expected get ID, verify FILE or key");
}

static int run_receipt(int argc, char **argv)
{
    struct options o;

    return cli_do(&cli_receipt, &o, argc, argv, 1, 2, act_receipt);
}

const struct cli_command cli_receipt = {
    "receipt",
    "get ID | verify FILE | key",
    "get and check the receipts of erasures",
    "A receipt says what was erased, when, why and for whom, and is signed by "
    "the store (JSON Web Signature, Ed25519). get prints the receipt of an "
    "erasure that all servers have finished. verify checks a receipt without a "
    "server; with --key it also checks that the receipt was signed by that "
    "key. `godwit receipt key` prints the store's public key; keep a copy "
    "outside the store.",
    receipt_table,
    run_receipt,
};
