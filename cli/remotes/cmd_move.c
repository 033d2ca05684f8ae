/* godwit move: has the server move buckets in from another store. */
#include <stdio.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/files/text_file.h"
#include "base/settings/typed.h"
#include "cli/frame/cli.h"
#include "cli/frame/result.h"
#include "cli/remotes/move_all.h"
#include "cli/remotes/move_report.h"
#include "cli/remotes/move_steps.h"
#include "cli/remotes/remote_ca.h"
#include "client/s3_client.h"
#include "store/documents/move_state.h"

#define NAMED_MAX 1000               /* buckets on one command line */
#define PROOF_MAX ((size_t)64 << 10) /* one has about 12 KiB at most */

#define MOVE_TEXT(key, field, arg, help) \
    CLI_ROW(struct move_options, key, STRING, field, NULL, 0, 0, arg, help)
#define MOVE_FLAG(key, field, help) \
    CLI_ROW(struct move_options, key, BOOL, field, NULL, 0, 0, NULL, help)

static const struct config_row table[] = {
    CLI_ROW_DATA(struct move_options),
    MOVE_TEXT(
        "rate", rate, "SIZE",
        "all, start: fetch at most this many bytes a second, such as 10MiB, or "
        "0 for no limit. The limit also applies to prove --bytes, but not "
        "to clients' reads. Run start again to change the limit."),
    MOVE_FLAG(
        "keep-key", keep_key,
        "all, start: make the remote's access key also a root access key of "
        "this store. Use this option if clients sign with MinIO's root "
        "key, which MinIO's export of users does not include."),
    MOVE_FLAG("rules", rules,
              "all, start: from another Godwit, also copy the buckets' "
              "rules, the devices' policies, and the waiting erasures."),
    MOVE_TEXT(
        "remote-ca", remote_ca, "FILE",
        "all, start: first replace the CA certificates (PEM) that the servers "
        "trust for the old store, as godwit remote trust does."),
    MOVE_FLAG(
        "frozen", frozen,
        "all: nothing writes to the old store any more, so complete the "
        "migration.\n"
        "cutover: nothing writes to the old store any more, so do not ask."),
    MOVE_FLAG(
        "force", force,
        "With --users, disable the users that the export lacks, even if "
        "it lacks all of them.\n"
        "start: copy the settings again, in place of those here. Also "
        "start a bucket whose move has ended, or whose data will not fit.\n"
        "switch: proceed even if not everything could be copied.\n"
        "prove: accept this store's side of each conflict.\n"
        "end: skip the final check of the old store, and do not wait "
        "until all Expires headers and checksums have been copied. Those "
        "that have not been copied are lost."),
    MOVE_FLAG(
        "allow-wider-access", allows_wider,
        "With --users, accept the users, groups and policies that were made "
        "here "
        "and have more rights than in MinIO.\n"
        "start, cutover, switch: accept the buckets that are public only "
        "here.\n"
        "all: accept both the users with more rights and the buckets that "
        "are public only here."),
    MOVE_FLAG("bytes", bytes,
              "prove: also read and compare all bytes of both stores."),
    CLI_ROW(struct move_options, "output", STRING, proofs, ".", 0, 0, "DIR",
            "all, prove: write the files BUCKET.proof into this folder."),
    MOVE_TEXT("key", key, "HEX",
              "verify: require a signature by this public key. `godwit audit "
              "level` shows the store's key."),
    CLI_ROW_JSON(struct move_options),
    MOVE_TEXT(
        "users", users, "DIR",
        "Create MinIO's users, groups, policies and access keys here. DIR is "
        "the "
        "unzipped output of `mc admin cluster iam export`. A later import "
        "carries over what MinIO has changed or revoked since, and leaves out "
        "the users, policies and keys that were removed here. Add --root-keys "
        "if applications use keys that MinIO's root has made.\n"
        "all: import the users, groups and access keys from DIR, which is the "
        "unzipped output of `mc admin cluster iam export`."),
    MOVE_FLAG("root-keys", root_keys,
              "With --users: also import the access keys that MinIO's root has "
              "made, with their policies and with rights to S3 only. The name "
              "of MinIO's root must be an access key of root here.\n"
              "all: also import the access keys that MinIO's root has made."),
    MOVE_TEXT(
        "source", source, "NAME",
        "With --users: a name for this MinIO, if you import from several. "
        "An import revokes only what came under the same name. By "
        "default, a MinIO is recognized by its users.\n"
        "all: a name for this MinIO, if you import users from several."),
    MOVE_FLAG("check", check,
              "With --users: change nothing, but list what an import would "
              "change. Exits with 1 if there is anything.\n"
              "all: change nothing, and exit with 1 unless the migration is "
              "complete."),
    CLI_ROWS(struct move_options),
    CLI_ROWS_END,
};

static int verify(const struct move_options *o, const char *path,
                  struct err *err)
{
    struct buf token = {0};
    int rc = text_file_value(path, PROOF_MAX, &token, err);

    if (rc == 0 &&
        (rc = move_report_proof(&token, o->key, o->common.json, err)) != 0) {
        err_wrap(err, rc, "%s", path);
    }
    if (rc == 0 && o->key == NULL) {
        fprintf(stderr,
                "godwit move: the signature is valid; use --key to check who "
                "signed it\n");
    }
    buf_free(&token);
    return rc;
}

static int check_options(const struct move_options *o, struct err *err)
{
    const bool imports = o->users != NULL;
    const struct {
        bool is_refused;
        const char *why;
    } rows[] = {
        {o->root_keys && !imports, "--root-keys requires --users"},
        {o->source != NULL && !imports, "--source requires --users"},
        {o->remote_ca != NULL && o->check,
         "--remote-ca changes the remote, which --check must not"},
    };

    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        if (rows[i].is_refused) {
            return err_set(err, ERR_BAD_INPUT, "%s", rows[i].why);
        }
    }
    return 0;
}

static int read_rate(struct move_options *o, struct err *err)
{
    const char *cause;
    uint64_t rate;

    if (o->rate == NULL) {
        return 0;
    }
    cause = typed_size(o->rate, &rate);
    if (cause != NULL || rate > MOVE_RATE_MAX) {
        return err_set(
            err, ERR_BAD_INPUT,
            "--rate: expected a size of up to 1TiB, such as 10MiB%s%s",
            typed_colon(cause), cause != NULL ? cause : "");
    }
    snprintf(o->rate_bytes, sizeof o->rate_bytes, "%llu",
             (unsigned long long)rate);
    return 0;
}

static bool is_a_form(const struct move_options *o, const char *verb, int rest)
{
    if (strcmp(verb, "all") == 0) {
        return rest == 2;
    }
    if (o->users != NULL) {
        return rest == 0;
    }
    return move_steps_has(verb) && (rest > 1 || strcmp(verb, "status") == 0);
}

static int run_step(const struct move_options *o, const struct move_step *step,
                    struct err *err)
{
    struct s3_client *client = NULL;
    int rc = cli_open_admin(&o->common, &client, err);

    if (rc != 0) {
        return rc;
    }
    if (strcmp(step->action, "all") == 0) {
        rc = move_all(o, client, step->remote, err);
    } else if (o->users != NULL) {
        rc = move_steps_users(o, client, err);
    } else {
        rc = move_steps_act(o, client, step, err);
    }
    s3_client_free(client);
    return rc;
}

static int act(void *options, int rest, char **argv, struct err *err)
{
    struct move_options *o = options;
    const struct move_step step = {.action = rest > 0 ? argv[1] : "",
                                   .remote = rest > 1 ? argv[2] : NULL,
                                   .buckets = rest > 2 ? argv + 3 : NULL,
                                   .count = rest > 2 ? rest - 2 : 0};
    int rc;

    result_only(o->common.json && strcmp(step.action, "status") != 0);
    if (o->users == NULL && rest == 2 && strcmp(step.action, "verify") == 0) {
        return verify(o, argv[2], err);
    }
    if (!is_a_form(o, step.action, rest)) {
        return err_set(err, ERR_BAD_INPUT,
                       "expected start|status|cutover|switch|prove|end REMOTE "
                       "[BUCKET ...] | verify FILE | --users DIR | all REMOTE");
    }
    rc = check_options(o, err);
    if (rc == 0) {
        rc = read_rate(o, err);
    }
    if (rc == 0 && o->remote_ca != NULL) {
        struct cli_options as_text = o->common;
        as_text.json = false; /* each line of JSON is about a bucket */
        rc = remote_ca_replace(&as_text, step.remote, o->remote_ca, err);
    }
    return rc == 0 ? run_step(o, &step, err) : rc;
}

static const struct cli_verb verbs[] = {
    {"all REMOTE",
     "Take all steps of a migration, and wait for each. It checks the space, "
     "imports the users and their named policies, and copies all buckets. With "
     "--frozen, it then imports the users again, cuts over, proves all bytes, "
     "and ends the moves. It stops at a failure, and resumes when you run it "
     "again. Once the migration is complete, it imports and copies nothing."},
    {"start REMOTE [BUCKET ...]",
     "Create the buckets with their settings, and begin to copy. The command "
     "does not wait. Until it has fetched a version's bytes, the server serves "
     "that version from the old store. It keeps checking the old store for "
     "writes and deletions; run start again to make it check at once."},
    {"status REMOTE [BUCKET ...]", "Show the progress and what is not copied."},
    {"cutover REMOTE [BUCKET ...]",
     "Copy the last writes, and say when clients may be switched. It asks you "
     "to stop all writes to the old store, and checks that no more follow. It "
     "also copies the lifecycle rules. From then on, deletions in the old "
     "store are no longer applied here."},
    {"switch REMOTE [BUCKET ...]",
     "Cut over in one pass, with no check for further writes. Use it if "
     "clients already use this store."},
    {"prove REMOTE [BUCKET ...]",
     "Compare both stores, and fetch again what differs. The result goes to "
     "BUCKET.proof, signed with the audit log's key. Exits with 1 if a version "
     "is missing, is still different, or could not be compared, or if a key "
     "was changed in both stores."},
    {"end REMOTE [BUCKET ...]",
     "Stop following the old store. This is refused while bytes remain to be "
     "fetched."},
    {"verify FILE",
     "Check a proof without a server. The exit status is as for prove."},
    {NULL, NULL},
};

const struct cli_command cli_move = {
    "move",
    "--users DIR",
    "migrate buckets and users from another store",
    "The server moves the named buckets, or all buckets, from REMOTE (see "
    "godwit remote). Versions keep their ids, times, ETags, metadata, tags and "
    "locks, and their copies raise no events. The old store is never changed.",
    table,
    CLI_ACT(act, struct move_options, 0, NAMED_MAX + 2),
    CLI_OTHER_NAMES("proofs", "output"),
    .verbs = verbs,
};
