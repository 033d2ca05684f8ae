/* godwit bucket: buckets and their settings. */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "cli/buckets/bucket_change.h"
#include "cli/frame/answer.h"
#include "cli/frame/cli.h"
#include "cli/frame/result.h"
#include "cli/frame/warnings.h"
#include "cli/transfer/buckets.h"
#include "client/s3_client.h"

#define PATH "/-/buckets"

struct options {
    struct cli_options common;
    struct bucket_words words;
    char *compression;
    char *ec;
    bool yes, force, versions;
};

static const struct config_row table[] = {
    CLI_TEXT("versioning", words.versioning, "on|off",
             "add, set: keep the old versions of objects. off suspends this, "
             "and deletes no version."),
    CLI_TEXT("object-lock", words.object_lock, "on|off",
             "add, set: allow retention and legal holds. This also switches "
             "versioning on, and cannot be undone."),
    CLI_TEXT("retention", words.retention, "MODE:TIME",
             "add, set: retain each new version, such as governance:30d or "
             "compliance:7y; or off. In compliance mode, nobody can delete a "
             "version early. This also switches Object Lock on."),
    CLI_TEXT(
        "encryption", words.encryption, "on|off",
        "add, set: encrypt new objects that do not ask for it themselves. A "
        "sealing rule (see godwit policy) encrypts them even if this is off."),
    CLI_TEXT("kms-key", words.kms_key, "NAME",
             "add, set: encrypt them with this key (see godwit kms)."),
    CLI_TEXT("public-read", words.public_read, "on|off",
             "add, set: let anyone download the objects, but not list them. "
             "off also voids public ACLs. The other statements of the "
             "bucket's policy stay."),
    CLI_TEXT("compression", compression, "zstd|off",
             "add, set: compress what is put from now on, where it pays, or do "
             "not. \"default\" returns to the store's choice."),
    CLI_TEXT("ec", ec, "K+M",
             "add, set: the bucket's erasure code, K+M or K+L+G, such as 1+2, "
             "4+2 or 6+2+2; or \"default\"."),
    CLI_FLAG("yes", yes,
             "add, set: on a terminal, do not ask before switching on Object "
             "Lock or compliance mode."),
    CLI_FLAG("force", force,
             "rm: remove the bucket's objects first, as godwit rb does."),
    CLI_FLAG("versions", versions,
             "rm: with --force, permanently remove every version."),
    CLI_ADMIN_ROWS(struct options),
    CLI_ROWS_END,
};

/* ---- showing ---- */

static void print_setting(const struct json_node *json, const char *name,
                          const char *set)
{
    printf("%-12s %s%s\n", name, json_text_or(json, name, "unknown"),
           json_at(json, set) == NULL || answer_bool(json, set) ? ""
                                                                : " (default)");
}

static void print_recoding(const struct json_node *json)
{
    if (!answer_bool(json, "recoding.wanted?")) {
        return;
    }
    if (answer_at(json, "recoding.waiting?") != NULL) {
        answer_print(
            json, "recoding     waits for space: {recoding.waiting.reason}\n");
        return;
    }
    if (!answer_bool(json, "recoding.here")) {
        printf(
            "recoding     pending; the catalogue's leader shows the progress "
            "while it works, and logs what stops it\n");
        return;
    }
    answer_print(json,
                 "recoding     {recoding.objects_done:n} of "
                 "{recoding.objects:n} objects, "
                 "{recoding.bytes_done:n} of {recoding.bytes:n} bytes");
    answer_print_if(json, "recoding.bytes_done",
                    ", about {recoding.eta_s:n} s left");
    answer_print_set(json, "; {recoding.failed:n} failed and will be retried");
    putchar('\n');
}

static void print_bucket(const struct json_node *json)
{
    print_setting(json, "ec", "ec_set");
    print_setting(json, "compression", "compression_set");
    print_recoding(json);
    answer_print(json,
                 "versioning   {versioning?|unknown}\n"
                 "object-lock  {object_lock?|unknown}\n"
                 "retention    {retention?|unknown}\n"
                 "encryption   {encryption?|unknown}");
    answer_print_set(json, ", with the key {kms_key?}");
    answer_print(json, "\npublic-read  {public_read?|unknown}");
    answer_print_if(
        json, "public_otherwise?",
        "; another statement of the policy, or the ACL, gives everyone access");
    putchar('\n');
}

/* A bucket's owner may read only the settings of S3, and an administrator
 * perhaps only the others. @stored is the admin API's answer, or is empty. A
 * change that was made (@changed) does not fail for want of the right to read
 * it. */
static int show(const struct options *o, const struct bucket *b, bool changed,
                struct answer *stored, struct err *err)
{
    struct answer all = {0};
    struct json_writer w = json_write_start(&all.text);
    int rc = stored->root != NULL
                 ? 0
                 : answer_ask(b->client, "GET", PATH,
                              STRINGS("bucket", b->name), stored, err);

    if (rc == 0) {
        result_members(&w, stored->root, NULL);
        bucket_settings_json(b, &w, NULL);
    } else if (answer_is_out_of_reach(rc)) {
        json_write_text(&w, "bucket", b->name);
        /* MinIO answers for some settings of a bucket that it does not have. */
        rc = s3_client_head_bucket(b->client, b->name, err);
        rc = rc == ERR_NO_BUCKET ? rc : bucket_settings_json(b, &w, err);
        rc = changed && rc == ERR_DENIED ? 0 : rc;
    }
    json_write_finish(&w);
    answer_parse(&all);
    return answer_end(&o->common, &all, print_bucket, rc);
}

/* ---- changing ---- */

static bool sets_storage(const struct options *o)
{
    return o->compression != NULL || o->ec != NULL;
}

static bool sets_any(const struct options *o)
{
    const struct bucket_words none = {0};

    return sets_storage(o) || memcmp(&o->words, &none, sizeof none) != 0;
}

static int warn(const struct options *o, const struct bucket_plan *plan,
                struct err *err)
{
    warnings_show_lines(&plan->warnings);
    return plan->locks && !o->yes && isatty(STDIN_FILENO) &&
                   !cli_confirm("Go on?")
               ? err_set(err, ERR_DENIED, "no setting was changed")
               : 0;
}

/* Only the server knows whether its drives suit an erasure code, so that change
 * is the first. */
static int change(const struct options *o, const struct bucket *b,
                  const struct bucket_wishes *wishes, const char **still_public,
                  struct answer *stored, struct err *err)
{
    struct bucket_plan plan = {.count = 0};
    int rc = bucket_plan_make(b, wishes, sets_storage(o), &plan, err);

    buf_str(&plan.warnings, BUCKET_EC_WARNING(o->ec));
    rc = rc == 0 ? warn(o, &plan, err) : rc;
    if (rc == 0 && sets_storage(o)) {
        rc = answer_ask(b->client, "POST", PATH,
                        STRINGS("bucket", b->name, "compression",
                                o->compression, "ec", o->ec),
                        stored, err);
    }
    rc = rc == 0 ? bucket_plan_apply(b, &plan, err) : rc;
    if (plan.count > 0) {
        answer_free(stored); /* its list "configured" is out of date */
    }
    *still_public = plan.still_public;
    bucket_plan_free(&plan);
    return rc;
}

/* If the settings are refused, a bucket that is known to be new is removed
 * again. */
static int make(const struct options *o, const struct bucket *b,
                const struct bucket_wishes *wishes, struct answer *stored,
                struct err *err)
{
    bool is_new =
        s3_client_head_bucket(b->client, b->name, NULL) == ERR_NO_BUCKET;
    const struct bucket made = {
        .client = b->client, .name = b->name, .is_new = is_new};
    const char *still_public;
    int rc = buckets_make(b->client, b->name, err);

    if (rc != 0) {
        return err_wrap(err, rc, "s3://%s", b->name);
    }
    rc = change(o, &made, wishes, &still_public, stored, err);
    if (rc != 0) {
        bool gone =
            is_new && s3_client_delete_bucket(b->client, b->name, NULL) == 0;
        err_wrap(err, rc, "s3://%s was made, %s", b->name,
                 gone ? "and removed again" : "but lacks its settings");
    }
    return rc;
}

static int set(const struct options *o, const struct bucket *b,
               const struct bucket_wishes *wishes, bool is_new, struct err *err)
{
    struct answer stored = {0};
    const char *still_public = NULL;
    bool shows = sets_any(o) || o->common.json;
    int rc = shows ? s3_client_validate_release(b->client, err) : 0;

    if (rc == 0) {
        rc = bucket_wishes_check(b, wishes, err);
    }
    if (rc == 0) {
        rc = is_new ? make(o, b, wishes, &stored, err)
                    : change(o, b, wishes, &still_public, &stored, err);
    }
    if (rc == 0 && shows) {
        rc = show(o, b, true, &stored, err);
    }
    if (rc == 0 && still_public != NULL) {
        rc = err_set(err, ERR_PRECONDITION, BUCKET_STILL_PUBLIC, still_public,
                     b->name);
    }
    answer_free(&stored);
    return rc;
}

/* ---- the command ---- */

static int act_on(const struct options *o, const char *verb,
                  const struct bucket *b, const struct bucket_wishes *wishes,
                  struct err *err)
{
    struct answer stored = {0};
    int rc;

    if (strcmp(verb, "ls") == 0) {
        return buckets_print(b->client, o->common.json, err);
    }
    if (strcmp(verb, "rm") == 0) {
        const struct buckets_removal how = {o->force, o->versions,
                                            o->common.json, false};
        return buckets_remove(b->client, b->name, &how, err);
    }
    if (strcmp(verb, "show") != 0) {
        return set(o, b, wishes, strcmp(verb, "add") == 0, err);
    }
    rc = show(o, b, false, &stored, err);
    answer_free(&stored);
    return rc;
}

static int check_form(const struct options *o, int rest, const char *verb,
                      struct err *err)
{
    bool is_set = strcmp(verb, "set") == 0, is_add = strcmp(verb, "add") == 0;
    bool named = is_set || is_add || strcmp(verb, "show") == 0 ||
                 strcmp(verb, "rm") == 0;

    if (rest != 1 + named || (!named && strcmp(verb, "ls") != 0) ||
        (is_set && !sets_any(o))) {
        return err_set(err, ERR_BAD_INPUT,
                       "expected show BUCKET, ls, add BUCKET, rm BUCKET, or "
                       "set BUCKET with at least one option");
    }
    return o->versions && !o->force
               ? err_set(err, ERR_BAD_INPUT,
                         "--versions: works only with rm --force")
               : 0;
}

static int act(void *options, int rest, char **argv, struct err *err)
{
    const struct options *o = options;
    struct cli_target t = {NULL, NULL};
    struct bucket_wishes wishes;
    struct bucket b = {.client = NULL};
    int rc = check_form(o, rest, argv[1], err);

    rc = rc == 0 ? bucket_wishes_read(&o->words, &wishes, err) : rc;
    rc = rc == 0 && rest == 2 ? buckets_name(argv[2], &t, err) : rc;
    if (rc == 0) {
        rc = o->force ? cli_open_root(&o->common, &b.client, err)
                      : cli_open_admin(&o->common, &b.client, err);
    }
    if (rc == 0) {
        b.name = t.bucket;
        rc = act_on(o, argv[1], &b, &wishes, err);
    }
    s3_client_free(b.client);
    cli_target_free(&t);
    return rc;
}

static const struct cli_verb verbs[] = {
    {"ls", "List the buckets."},
    {"add BUCKET", "Create a bucket with the settings that you give."},
    {"show BUCKET",
     "Print a bucket's settings. Those that you may not read are \"unknown\"."},
    {"set BUCKET",
     "Change the settings that you give. Retention and encryption apply to new "
     "objects. For a new erasure code or compression, existing objects are "
     "rewritten in the background, and show reports the progress."},
    {"rm BUCKET", "Remove a bucket."},
    {NULL, NULL},
};

const struct cli_command cli_bucket = {
    "bucket",
    NULL,
    "manage buckets and their settings",
    "add and set check all settings before they change any, and warn of what "
    "cannot be undone.",
    table,
    CLI_ACT(act, struct options, 1, 2),
    .verbs = verbs,
};
