/* godwit reseal: seals stored objects to other recipients.
 *
 * A run keeps no state: each version's header says whether it is done. The
 * first pass reseals what it lists. The second lists again, and reads the
 * header of every version that the first has not settled: those that it has
 * resealed, and those that have changed or arrived since. The replicas are
 * compared between the passes, so that the second also sees what a two-way link
 * has brought while the run waited.
 */
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/number.h"
#include "base/text.h"
#include "base/wire.h"
#include "cli/frame/answer.h"
#include "cli/frame/cli.h"
#include "cli/frame/parallel.h"
#include "cli/frame/progress.h"
#include "cli/frame/result.h"
#include "cli/sealed/reseal_choice.h"
#include "cli/sealed/reseal_replicas.h"
#include "cli/sealed/reseal_version.h"
#include "cli/transfer/objects.h"
#include "client/s3_client.h"
#include "crypto/digest.h"

struct options {
    struct cli_options common;
    struct config_list identity, recipient, replace, keep;
    char *names;
    uint64_t parallel; /* each thread holds up to three parts in memory */
    bool dry_run, bypass, drop_others;
};

static const struct config_row table[] = {
    CLI_LIST(
        "identity", identity, "FILE",
        "A file with identities (private keys). Give the old one, and that of "
        "at least one new recipient, with which each result is checked."),
    CLI_LIST(
        "recipient", recipient, "age1...",
        "A public key that is to open the objects; -r for short. Without "
        "--replace, these keys replace the present recipients whose identities "
        "you give, and you must name every other one."),
    CLI_LIST("replace", replace, "age1...",
             "Replace only this recipient, in the versions that have it, and "
             "keep their other recipients. Give its public key, or the id that "
             "this command lists."),
    CLI_LIST(
        "keep", keep, "age1...",
        "With --replace: the public key of a recipient that stays where it "
        "is. You need not name one whose identity you give."),
    CLI_FLAG("drop-others", drop_others,
             "Drop the recipients that you have not named in any way. Without "
             "this option, a version that has one is left."),
    CLI_TEXT(
        "names", names, "FILE",
        "The names of the objects are sealed with the identity in FILE. They "
        "stay so."),
    CLI_FLAG("dry-run", dry_run,
             "List the versions that would be resealed or left, and change "
             "nothing."),
    CLI_FLAG(
        "bypass-governance", bypass,
        "Also reseal versions that are retained in governance mode. They keep "
        "their retention."),
    CLI_ROW(struct options, "parallel", UINT, parallel, "8", 1, PARALLEL_MAX,
            "N", "How many versions to reseal at once."),
    CLI_ROW_JSON_AS(struct options,
                    "Print one line of JSON for each listed version, and one "
                    "with the totals."),
    CLI_ROWS(struct options),
    CLI_ROWS_END,
};

static atomic_bool stop; /* set by a signal, or by an error that ends the run */

struct run {
    const struct options *o;
    struct reseal_how how;
    struct seal_names names; /* with --names */
    char *prefix;            /* as the store has it */
    bool exact;              /* @prefix is a whole key */
    bool second;             /* which pass it is */
    struct s3_versions page;
    struct reseal_replicas replicas;

    pthread_mutex_t lock; /* for the rest, and for printing */
    struct buf settled;   /* of u64 fingerprints; sorted for the second pass */
    uint64_t count[RESEAL_RESULTS];
    uint64_t bytes;    /* of the resealed versions */
    uint64_t arrived;  /* versions that only the second pass has resealed */
    bool sealed_names; /* some key has the form of a sealed name */
    struct err why_stopped;
};

/* ---- one version ---- */

static uint64_t fingerprint(const struct s3_version *v)
{
    char *text = mem_printf("%s %s %s", v->version, v->etag, v->key);
    uint8_t sum[DIGEST_MAX];

    digest_of(DIGEST_SHA256, text, strlen(text), sum);
    free(text);
    return load_u64(sum);
}

static bool is_settled(const struct run *r, const struct s3_version *v)
{
    uint64_t print = fingerprint(v);

    return r->settled.len > 0 &&
           bsearch(&print, r->settled.data, r->settled.len / sizeof print,
                   sizeof print, order_u64) != NULL;
}

/* @why may be NULL. */
static void print_version(const struct run *r, const char *verb,
                          const struct s3_version *v, const char *why)
{
    char *plain =
        objects_plain_key(r->o->names != NULL ? &r->names : NULL, v->key);
    const char *key = plain != NULL ? plain : v->key;

    if (!result_texts(r->o->common.json,
                      STRINGS("state", verb, "bucket", r->how.bucket, "key",
                              key, "version_id", v->version, "reason", why))) {
        free(plain);
        return;
    }
    printf("%s s3://%s/", verb, r->how.bucket);
    cli_print_name(key);
    if (strcmp(v->version, "null") != 0) {
        fputs(", version ", stdout);
        cli_print_name(v->version);
    }
    if (why != NULL) {
        fputs(": ", stdout);
        cli_print_name(why);
    }
    putchar('\n');
    free(plain);
}

/* The caller holds the lock. */
static void record(struct run *r, const struct s3_version *v,
                   enum reseal_result result, const struct err *err)
{
    if (result == RESEAL_CHANGED && r->second) {
        result = RESEAL_LEFT; /* nothing will look at what replaced it */
    }
    if (result == RESEAL_STOPPED && !atomic_exchange(&stop, true)) {
        r->why_stopped = *err;
    } else if (result == RESEAL_LEFT) {
        print_version(r, "left", v, err->text);
    } else if (result == RESEAL_DONE) {
        r->bytes += v->size;
        r->arrived += r->second;
        if (r->o->dry_run) {
            print_version(r, "would reseal", v, NULL);
        }
    }
    if (!r->second || result == RESEAL_DONE || result == RESEAL_LEFT) {
        r->count[result]++;
    }
    if (!r->second && (result == RESEAL_ALREADY || result == RESEAL_PLAIN ||
                       result == RESEAL_OTHER || result == RESEAL_LEFT)) {
        uint64_t print = fingerprint(v);
        buf_append(&r->settled, &print, sizeof print);
    }
    r->sealed_names |=
        result != RESEAL_PLAIN && seal_name_formed(v->key, strlen(v->key));
}

static void work(void *arg, size_t index)
{
    struct run *r = arg;
    const struct s3_version *v = &r->page.items[index];
    struct err err = {{0}};
    enum reseal_result result;

    if (atomic_load(&stop) || v->is_marker ||
        (r->exact && strcmp(v->key, r->prefix) != 0) ||
        (r->second && is_settled(r, v))) {
        return;
    }
    result = reseal_version(&r->how, v, &err);
    pthread_mutex_lock(&r->lock);
    record(r, v, result, &err);
    pthread_mutex_unlock(&r->lock);
}

/* ---- replicas ---- */

static void print_replica(void *run, const char *key, const char *version,
                          const char *why)
{
    const struct s3_version v = {.key = (char *)key,
                                 .version = (char *)version};

    print_version(run, "left", &v, why);
}

static void print_replicas(void *run, const char *destination, uint64_t count,
                           const char *why)
{
    const struct run *r = run;
    struct result result;
    struct json_writer *w =
        result_start(&result, STRINGS("state", "replicas left", "destination",
                                      destination, "reason", why));

    json_write_u64(w, "count", count);
    result_finish(&result, r->o->common.json);
    if (!r->o->common.json) {
        printf("left %llu version%s at ", (unsigned long long)count,
               count == 1 ? "" : "s");
        cli_print_name(destination);
        printf(": %s\n", why);
    }
}

/* ---- passes ---- */

static int pass(struct run *r, struct err *err)
{
    int rc;

    do {
        const struct s3_list_versions list = {
            .bucket = r->how.bucket,
            .prefix = r->prefix,
            .after_key = r->page.next_key,
            .after_version = r->page.next_version};
        struct s3_versions page = {0};
        rc = s3_client_list_versions(r->how.client, &list, &page, err);
        s3_versions_free(&r->page);
        r->page = page;
        parallel_each(page.count, (size_t)r->o->parallel, work, r);
    } while (r->page.next_key != NULL && !atomic_load(&stop) &&
             (!r->exact || s3_versions_go_on(&r->page, r->prefix)));
    s3_versions_free(&r->page);
    if (rc == 0 && atomic_load(&stop)) {
        rc = err_set(err, ERR_CLOSED, "%s",
                     r->why_stopped.text[0] != '\0' ? r->why_stopped.text
                                                    : "interrupted");
    }
    return rc;
}

static void on_signal(int number)
{
    (void)number;
    atomic_store(&stop, true);
}

static int passes(struct run *r, struct err *err)
{
    /* The first signal lets unfinished uploads be aborted; the second kills. */
    const struct sigaction once = {
        .sa_handler = on_signal, .sa_flags = (int)(SA_RESETHAND | SA_RESTART)};
    int rc;

    sigaction(SIGINT, &once, NULL);
    sigaction(SIGTERM, &once, NULL);
    r->how.progress = progress_new("reseal", 0, r->o->dry_run);
    rc = pass(r, err);
    if (rc == 0 && !r->o->dry_run && r->how.confirms_replicas) {
        rc = reseal_replicas_confirm(&r->replicas, err);
    }
    if (rc == 0 && !r->o->dry_run) {
        if (r->settled.len > 0) {
            qsort(r->settled.data, r->settled.len / sizeof(uint64_t),
                  sizeof(uint64_t), order_u64);
        }
        r->second = true;
        rc = pass(r, err);
    }
    progress_free(r->how.progress);
    if (rc != 0 || r->count[RESEAL_LEFT] + r->arrived > 0) {
        buf_clear(
            &r->replicas.confirmed); /* To be alike proves nothing then. */
    }
    return rc;
}

/* ---- the summary ---- */

static void print_totals_json(const struct run *r)
{
    const struct buf *confirmed = &r->replicas.confirmed;
    struct result result;
    struct json_writer *w = result_start(&result, NULL);

    json_write_u64(w, "resealed", r->count[RESEAL_DONE]);
    json_write_u64(w, "bytes", r->bytes);
    json_write_u64(w, "already", r->count[RESEAL_ALREADY]);
    json_write_u64(w, "not_sealed", r->count[RESEAL_PLAIN]);
    json_write_u64(w, "left", r->count[RESEAL_LEFT]);
    json_write_u64(w, "other_keys", r->count[RESEAL_OTHER]);
    json_write_u64(w, "replicas_left", r->replicas.left);
    json_write_array(w, "replicas_confirmed");
    for (size_t at = 0; at < confirmed->len;) {
        const char *name = (const char *)confirmed->data + at;

        json_write_text(w, nullptr, name);
        at += strlen(name) + 1;
    }
    json_write_end(w);
    json_write_bool(w, "dry_run", r->o->dry_run);
    result_finish(&result, r->o->common.json);
}

static void print_totals(const struct run *r)
{
    char size[24];

    result_only(r->o->common.json);
    print_totals_json(r);
    printf(
        "Versions: %llu %s (%s), %llu had these recipients, %llu not "
        "sealed, %llu left\n",
        (unsigned long long)r->count[RESEAL_DONE],
        r->o->dry_run ? "to reseal" : "resealed",
        cli_size(r->bytes, true, size),
        (unsigned long long)r->count[RESEAL_ALREADY],
        (unsigned long long)r->count[RESEAL_PLAIN],
        (unsigned long long)r->count[RESEAL_LEFT]);
    if (r->count[RESEAL_OTHER] > 0) {
        printf("Versions without a replaced recipient: %llu\n",
               (unsigned long long)r->count[RESEAL_OTHER]);
    }
    if (r->o->names != NULL || r->sealed_names) {
        puts(
            "The names stay sealed as they were. Keep the identity that you "
            "give to --names.");
    }
}

static void print_success(const struct run *r, const char *place)
{
    const struct buf *confirmed = &r->replicas.confirmed;

    fputs("Every sealed version at ", stdout);
    cli_print_name(place);
    printf("%s now has the new recipients.\n",
           r->o->replace.count > 0 ? " that had a replaced recipient" : "");
    for (size_t at = 0; at < confirmed->len;) {
        const char *name = (const char *)confirmed->data + at;

        fputs("So have the replicas at ", stdout);
        cli_print_name(name);
        puts(".");
        at += strlen(name) + 1;
    }
    printf(
        "The old key is still needed for objects elsewhere: in other folders, "
        "in %sreplicas and backups, and on devices that have yet to deliver "
        "them.\n",
        confirmed->len > 0 ? "other " : "");
}

/* @rc is the result of the passes. Returns 0 only if every sealed version and
 * its replicas have the new recipients, or with --dry-run would get them. */
static int conclude(const struct run *r, const char *place, int rc,
                    struct err *err)
{
    const uint64_t found = r->count[RESEAL_DONE] + r->count[RESEAL_ALREADY];

    print_totals(r);
    fflush(stdout);
    if (rc != 0) {
        return err_wrap(err, ERR_IO, "not finished, so keep the old key");
    }
    if (r->count[RESEAL_LEFT] + r->replicas.left > 0) {
        return err_set(
            err, ERR_IO,
            "keep the old keys: the versions that are listed as left still "
            "need theirs, which may be one that you did not give");
    }
    if (r->arrived > 0) {
        return err_set(
            err, ERR_IO,
            "keep the old key: %llu of the resealed versions arrived "
            "or changed during the run, and more may follow. Give "
            "the devices the new recipients, and run this again",
            (unsigned long long)r->arrived);
    }
    if (found == 0 && r->count[RESEAL_OTHER] > 0) {
        return err_set(err, ERR_NOT_FOUND,
                       "%s: found no version with a recipient that --replace "
                       "names",
                       place);
    }
    if (found == 0) {
        return err_set(err, ERR_NOT_FOUND,
                       "%s: found no sealed object. A folder must end in '/', "
                       "and sealed names need --names",
                       place);
    }
    if (!r->o->dry_run) {
        print_success(r, place);
    }
    return 0;
}

/* ---- the command ---- */

static int read_keys(const struct options *o, struct reseal_wish *w,
                     struct err *err)
{
    struct reseal_keys *k = &w->keys;
    int rc;

    if (o->identity.count == 0) {
        return err_set(err, ERR_BAD_INPUT, "--identity FILE is required");
    }
    rc = unseal_read_recipients(&o->recipient, k->to, err);
    k->count = o->recipient.count;
    if (rc == 0) {
        rc = unseal_read_identity_files(&o->identity, &k->all, err);
    }
    if (rc == 0 && !reseal_keys_finish(k)) {
        rc = err_set(err, ERR_BAD_INPUT,
                     "--identity: also give the identity of a new recipient. "
                     "An object is replaced only when that key has opened it");
    }
    return rc != 0 ? rc : reseal_wish_read(w, &o->replace, &o->keep, err);
}

static int read_prefix(struct run *r, const char *key, struct err *err)
{
    const char *file = r->o->names;
    int rc = file != NULL ? unseal_read_names(file, &r->names, err) : 0;

    r->exact = key[0] != '\0' && key[strlen(key) - 1] != '/';
    return rc != 0 ? rc
                   : objects_stored_key(file != NULL ? &r->names : NULL, key,
                                        &r->prefix, err);
}

static int reseal(struct run *r, const char *place, struct err *err)
{
    r->replicas = (struct reseal_replicas){.how = &r->how,
                                           .prefix = r->prefix,
                                           .is_exact = r->exact,
                                           .on_left = print_replica,
                                           .on_others = print_replicas,
                                           .arg = r};
    int rc =
        reseal_replicas_probe(&r->replicas, &r->how.confirms_replicas, err);

    if (rc != 0) {
        return rc;
    }
    if (r->how.wish->keys.count == 1 && r->o->replace.count == 0) {
        fputs(UNSEAL_SPARE_ADVICE, stderr);
    }
    rc = conclude(r, place, passes(r, err), err);
    buf_free(&r->replicas.confirmed);
    return rc;
}

static int act(void *options, int rest, char **argv, struct err *err)
{
    const struct options *o = options;
    struct cli_target target = {0};
    struct reseal_wish wish = {.drops_others = o->drop_others};
    struct run r = {.o = o,
                    .how = {.wish = &wish,
                            .dry_run = o->dry_run,
                            .bypass = o->bypass,
                            .stop = &stop},
                    .lock = PTHREAD_MUTEX_INITIALIZER};
    int rc = cli_target(argv[rest], true, &target, err);

    if (rc == 0 && target.bucket[0] == '\0') {
        rc = err_set(err, ERR_BAD_INPUT, "%s: the bucket name is missing",
                     argv[rest]);
    }
    rc = rc == 0 ? read_keys(o, &wish, err) : rc;
    rc = rc == 0 ? read_prefix(&r, target.key, err) : rc;
    rc = rc == 0 ? cli_open(&o->common, &r.how.client, err) : rc;
    if (rc == 0) {
        r.how.bucket = target.bucket;
        rc = reseal(&r, argv[rest], err);
    }
    s3_client_free(r.how.client);
    reseal_wish_free(&wish);
    mem_wipe(&r.names, sizeof r.names);
    buf_free(&r.settled);
    free(r.prefix);
    cli_target_free(&target);
    return rc;
}

const struct cli_command cli_reseal = {
    "reseal",
    "--identity FILE --recipient age1... [options] s3://BUCKET[/FOLDER/|/KEY]",
    "seal stored objects to other recipients",
    "Open every sealed version in the bucket, in the folder or of the key, and "
    "seal it to the given recipients instead. This happens in the memory of "
    "this machine. The store replaces only the version's bytes: its id, time, "
    "metadata, tags and retention stay, and its ETag and size change.\n\n"
    "Versions under a legal hold or a retention are left as they are, and "
    "listed with the reason. So are those that would lose a recipient which "
    "you have not named. If the command is interrupted, run it again: it skips "
    "what is done.\n\n"
    "A link to another Godwit store carries the new bytes to the replicas, and "
    "the command waits for that. A link to any other store is refused.\n\n"
    "The exit status is 0 only if every sealed version at that place, and "
    "every "
    "replica, has the new recipients. Backups, sealed names and objects that "
    "are still on devices may need the old key even then "
    "(docs/internals/SEAL.md).",
    table,
    CLI_ACT(act, struct options, 1, 1),
};
