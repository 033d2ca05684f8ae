/* godwit policy: what a bucket demands of the store, as a document. */
#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/decimal.h"
#include "base/err.h"
#include "base/files/text_file.h"
#include "cli/buckets/policy_diff.h"
#include "cli/buckets/policy_template.h"
#include "cli/buckets/policy_words.h"
#include "cli/frame/answer.h"
#include "cli/frame/cli.h"
#include "cli/frame/pager.h"
#include "cli/frame/progress.h"
#include "cli/frame/result.h"
#include "cli/frame/slices.h"
#include "cli/frame/summary.h"
#include "cli/frame/warnings.h"
#include "client/s3_client.h"
#include "gateway/admin/buckets/policy_notices.h"
#include "gateway/admin/buckets/redact_names.h"
#include "policy/policy_slips.h"
#include "policy/policy_text.h"
#include "policy/store_policy.h"

#define PATH "/-/policy"

/* ---- what a policy means for versions ---- */

static void print_kept(const struct json_node *v)
{
    answer_print(v, answer_is(v, "kept", "hold")
                        ? "      on hold: nobody can remove this version"
                        : "      retained until {until_ms:time} ({mode})");
    answer_print(v, answer_is(v, "kept_by", "")
                        ? ", by this version's Object Lock setting\n"
                        : ", by rule {kept_by}\n");
}

static void print_end(const struct json_node *v)
{
    printf("      %s ", answer_is(v, "at_end", "erase") ? "erased" : "deleted");
    answer_print(v, answer_bool(v, "due") ? "at the next lifecycle run"
                    : answer_is(v, "kept", "hold")
                        ? "when the legal hold has ended"
                    : answer_u64(v, "ends_ms") > answer_u64(v, "until_ms")
                        ? "after {ends_ms:time}"
                        : "after {until_ms:time}");
    answer_print(v, ", by rule {ended_by}\n");
}

static void print_version(const struct json_node *v)
{
    bool kept = !answer_is(v, "kept", ""), ends = answer_u64(v, "ends_ms") > 0;
    const struct json_node *lifecycle = answer_at(v, "lifecycle?");
    bool hidden = lifecycle != NULL && answer_is(lifecycle, "at_end", "hide");

    answer_print(v, "  {key}  version {version}");
    fputs(answer_bool(v, "marker")   ? " (a delete marker)"
          : answer_bool(v, "latest") ? " (the latest)"
                                     : "",
          stdout);
    answer_print(v, ", written {modified_ms:time}, {bytes:size}\n");
    if (kept) {
        print_kept(v);
    }
    if (lifecycle != NULL) {
        printf("      %s ", hidden ? "hidden by a delete marker" : "deleted");
        answer_print(lifecycle,
                     answer_u64(lifecycle, "ends_ms") > clock_real_ms()
                         ? "after {ends_ms:time}"
                         : "at the next lifecycle run");
        answer_print(lifecycle, ", by lifecycle rule {rule}\n");
    }
    if (ends && (lifecycle == NULL || hidden)) {
        print_end(v);
    }
    answer_print_set(v, "      not sealed as rule {unsealed_by} requires\n");
    answer_print_set(v,
                     "      rewritten with the erasure code {recode} after "
                     "{recode_ms:time}, by rule {recoded_by}\n");
    answer_print_if(
        v, "elsewhere",
        "      stored outside the allowed zones, and will be moved\n");
    if (!kept && !ends && lifecycle == NULL &&
        answer_is(v, "unsealed_by", "")) {
        printf("      not retained, and never expires\n");
    }
}

static void print_versions(const struct json_node *json)
{
    ANSWER_EACH (v, json, "listed") {
        print_version(v);
    }
}

static const char *kind_of_version(const struct json_node *v)
{
    return !answer_is(v, "kept", "") ? "protected versions"
           : answer_u64(v, "ends_ms") > 0 || answer_at(v, "lifecycle?") != NULL
               ? "versions that expire"
               : "other versions";
}

static void print_explained(const struct json_node *json)
{
    bool has_lifecycle = false;

    ANSWER_EACH (v, json, "listed") {
        has_lifecycle |= answer_at(v, "lifecycle?") != NULL;
    }
    printf(answer_list(json, "rules")->count > 0 ? "rules:"
           : has_lifecycle ? "only lifecycle rules apply to this object"
                           : "no rule applies to this object");
    ANSWER_EACH (r, json, "rules") {
        answer_print(r, " {name}");
        answer_print_set(r, " (pattern {pattern?})");
        if (!answer_is(r, "sealing", "none")) {
            answer_print(r, " (sealing {sealing})");
        }
    }
    putchar('\n');
    ANSWER_EACH (v, json, "listed") {
        if (summary_shows(kind_of_version(v))) {
            print_version(v);
        }
    }
    summary_end();
    if (answer_list(json, "listed")->count == 0 &&
        !json_is_true(json, "versions_hidden")) {
        printf("there is no object with this key\n");
    }
}

static void print_counts(const struct json_node *json)
{
    answer_print(json,
                 "of {versions:n} versions, {retained:n} would be retained and "
                 "{held:n} on hold\n"
                 "{due:n} versions would be removed at once, with a total size "
                 "of {due_bytes:size}\n"
                 "{unsealed:n} versions are not sealed (encrypted) as the "
                 "policy requires; applying the policy would not seal them\n");
    answer_print_set(json,
                     "{without_purpose?:n} versions have no allowed purpose; "
                     "they would stay readable\n");
    answer_print_set(json,
                     "{due_in_day?:n} more versions would be removed within a "
                     "day\n");
    answer_print_set(json,
                     "{due_later?:n} more versions would be removed later\n");
    answer_print_set(json,
                     "{recoded:n} versions are old enough to be rewritten with "
                     "another erasure code\n");
    answer_print_set(
        json,
        "{elsewhere:n} versions are outside the allowed zones and would be "
        "moved; godwit bucket show reports the progress\n");
}

static void print_dry_run(const struct json_node *json)
{
    if (answer_at(json, "versions?") != NULL) { /* the user may list them */
        print_counts(json);
    }
    answer_print_each(json, "outside",
                      "the policy would be refused: server {server:n} ({name}) "
                      "is in zone {zone}, and the policy does not allow the "
                      "catalogue to be stored there\n");
    answer_print_each(json, "refused", "the policy would be refused: {}\n");
    answer_print_if(
        json, "locks",
        "versioning and Object Lock would be enabled permanently\n");
    answer_print_set(json,
                     "the policy would be refused, because it weakens rule "
                     "{weakens}, which has compliance retention\n");
    print_versions(json);
}

/* ---- asking ---- */

/* Sets *@policy to the policy of @bucket, which belongs to @a, or to NULL. */
static int get_policy(const struct cli_options *o, const char *bucket,
                      struct answer *a, const struct json_node **policy,
                      struct err *err)
{
    int rc = cli_ask(o, "GET", PATH, STRINGS("bucket", bucket), a, err);
    const struct json_node *n = rc == 0 ? answer_at(a->root, "policy") : NULL;

    *policy = n != NULL && n->kind == JSON_OBJECT ? n : NULL;
    return rc;
}

static int show(const struct cli_options *o, const char *bucket,
                struct err *err)
{
    struct answer a = {0};
    const struct json_node *policy;
    int rc = get_policy(o, bucket, &a, &policy, err);

    if (policy != NULL) {
        struct buf written = {};

        policy_text_to_written(policy->raw, policy->raw_len, &written);
        result_line((char *)written.data);
        buf_free(&written);
    } else if (rc == 0) {
        rc = err_set(err, ERR_NOT_FOUND, "%s has no policy", bucket);
    }
    answer_free(&a);
    return rc;
}

static void warn_of_documents(const struct store_policy *old,
                              const struct store_policy *new)
{
    struct buf lines = {0};

    policy_warnings(old, new, &lines);
    warnings_show_lines(&lines);
    buf_free(&lines);
}

/* A file replaces the whole policy, and so can end a lock by mistake. This
 * warns before the request, also for diff and with a server that gives no
 * notices. @new is NULL for a removal. */
static void warn_of_locks(const struct cli_options *o, const char *bucket,
                          const struct store_policy *new)
{
    struct store_policy *old = NULL;
    const struct json_node *n = NULL;
    struct answer a = {0};
    struct err err = {{0}};

    if (get_policy(o, bucket, &a, &n, &err) == 0 &&
        (n == NULL || store_policy_read(n->raw, n->raw_len, &old, &err) == 0)) {
        warn_of_documents(old, new);
    }
    store_policy_free(old);
    answer_free(&a);
}

static int remove_policy(const struct cli_options *o,
                         const struct cli_target *t, struct err *err)
{
    if (t->key[0] != '\0') {
        return err_set(err, ERR_BAD_INPUT,
                       "%s/%s: rm takes only a bucket, and removes its whole "
                       "policy; to end one rule, apply the policy without it",
                       t->bucket, t->key);
    }
    warn_of_locks(o, t->bucket, NULL);
    return cli_show(o, "DELETE", PATH, STRINGS("bucket", t->bucket), NULL, err);
}

/* @verb is "show", "explain" or "rm". */
static int with_target(const struct cli_options *o, const char *verb,
                       const char *name, struct err *err)
{
    bool explains = strcmp(verb, "explain") == 0;
    struct cli_target t;
    int rc = explains ? cli_object(name, false, &t, err)
                      : cli_target(name, false, &t, err);

    if (rc != 0) {
        return rc;
    }
    if (explains) {
        rc = cli_show(o, "GET", PATH, STRINGS("bucket", t.bucket, "key", t.key),
                      print_explained, err);
    } else if (strcmp(verb, "rm") == 0) {
        rc = remove_policy(o, &t, err);
    } else {
        rc = show(o, t.bucket, err);
    }
    cli_target_free(&t);
    return rc;
}

/* ---- with a file ---- */

/* Each answer lists some, and says after which key the next ones are. */
static int dry_run(const struct cli_options *o, const struct buf *file,
                   struct err *err)
{
    struct pager p = {
        .list = &pager_policy_dry_run,
        .options = o,
        .query = STRINGS("dry-run", "", "slice", DECIMAL(SLICES_VERSIONS_MAX)),
        .body = file};
    size_t listed = 0;

    p.rc =
        slices_post(o, PATH, STRINGS("dry-run", ""), file, NULL,
                    STRINGS("versions", "held", "retained", "due", "due_bytes",
                            "due_in_day", "due_later", "elsewhere", "recoded",
                            "unsealed", "without_purpose"),
                    &p.page, err);
    if (p.rc != 0) {
        return pager_close(&p);
    }
    do {
        progress_wipe();
        answer_show(o, &p.page, p.pages == 0 ? print_dry_run : print_versions);
        listed += answer_list(p.page.root, "listed")->count;
        if (!pager_has_more(&p)) {
            break;
        }
        if (!o->json && summary_is_on() && listed >= SUMMARY_ROWS_MAX) {
            printf(
                "These are the first %zu versions; the counts above cover "
                "all.\n" SUMMARY_HINT,
                listed);
            break;
        }
        progress_note("looking for more to list");
    } while (pager_next(&p, err));
    progress_wipe();
    return pager_close(&p);
}

static void print_diff_json(const struct buf *lines)
{
    char *rest = (char *)lines->data, *line;
    struct result r;
    struct json_writer *w = result_start(&r, NULL);

    json_write_array(w, "differences");
    while ((line = strsep(&rest, "\n")) != NULL && *line != '\0') {
        json_write_text(w, NULL, line);
    }
    result_finish(&r, true);
}

static int diff(const struct cli_options *o, const struct buf *file,
                const char *bucket, struct err *err)
{
    struct json_tree *new = NULL;
    struct answer a = {0};
    struct buf lines = {0};
    const struct json_node *old;
    int rc = get_policy(o, bucket, &a, &old, err);

    if (rc == 0) {
        rc = json_tree_read(file->data, file->len, &new, err);
    }
    if (rc == 0) {
        policy_diff(old, json_tree_root(new), &lines);
    }
    if (rc == 0 && o->json) {
        print_diff_json(&lines);
    } else if (rc == 0) {
        printf("%.*s", (int)lines.len, (const char *)lines.data);
        printf(lines.len > 0 ? "" : "no difference\n");
    }
    json_tree_free(new);
    buf_free(&lines);
    answer_free(&a);
    return rc;
}

static void print_periods(const struct cli_options *o,
                          const struct store_policy *policy)
{
    struct buf words = {0};

    policy_words(policy, clock_real_ms() / 1000 * 1000, &words);
    if (words.len > 0) {
        fputs((char *)words.data, o->json ? stderr : stdout);
    }
    buf_free(&words);
}

/* Only the server knows whether a bucket has a folder of its own name. */
static int refuse_slip(void *bucket, const struct policy_slip *slip,
                       struct err *err)
{
    const char *key =
        slip->unless_key.text != nullptr ? slip->unless_key.text : "";

    if (text_starts(key, bucket) && strcmp(key + strlen(bucket), "/") == 0) {
        return 0;
    }
    return err_set(err, ERR_BAD_INPUT, "%s", slip->text);
}

static int check(const struct cli_options *o, const char *path,
                 const struct buf *stored, const struct store_policy *policy,
                 struct err *err)
{
    int rc = policy_slips_each(stored->data, stored->len, nullptr, refuse_slip,
                               policy->bucket, err);

    if (rc != 0) {
        return err_wrap(err, rc, "%s", path);
    }
    warn_of_documents(NULL, policy);
    result_texts(o->json, STRINGS("file", path, "bucket", policy->bucket));
    return 0;
}

/* What is sent leaves no default to the server, whose release may differ. */
static int ask_server(const struct cli_options *o, const char *verb,
                      const struct buf *stored,
                      const struct store_policy *policy, struct err *err)
{
    [[gnu::cleanup(buf_free)]] struct buf written = {};

    warn_of_locks(o, policy->bucket, policy);
    if (strcmp(verb, "diff") == 0) {
        return diff(o, stored, policy->bucket, err);
    }
    policy_text_to_written(stored->data, stored->len, &written);
    return strcmp(verb, "dry-run") == 0
               ? dry_run(o, &written, err)
               : cli_show_post(o, PATH, NULL, &written, NULL, err);
}

/* Read here first: an error names the file. */
static int with_file(const struct cli_options *o, const char *verb,
                     const char *path, struct err *err)
{
    [[gnu::cleanup(buf_free)]] struct buf file = {};
    [[gnu::cleanup(buf_free)]] struct buf stored = {};
    struct store_policy *policy = NULL;
    int rc = text_file_value(strcmp(path, "-") == 0 ? "/dev/stdin" : path,
                             STORE_POLICY_BYTES_MAX, &file, err);

    if (rc != 0) {
        return rc;
    }
    policy_text_to_stored(file.data, file.len, &stored);
    rc = store_policy_read(stored.data, stored.len, &policy, err);
    if (rc != 0) {
        return err_wrap(err, rc, "%s", path);
    }
    rc = err_wrap(err, redact_names_validate_bucket(policy, err), "%s", path);
    if (rc == 0) {
        rc = strcmp(verb, "check") == 0
                 ? check(o, path, &stored, policy, err)
                 : ask_server(o, verb, &stored, policy, err);
    }
    if (rc == 0 && strcmp(verb, "diff") != 0) {
        print_periods(o, policy);
    }
    store_policy_free(policy);
    return rc;
}

static int print_template(const char *name, const char *bucket, struct err *err)
{
    struct buf text = {0};
    int rc = policy_template(name, bucket, &text, err);

    if (rc == 0) {
        fputs((char *)text.data, stdout);
    }
    buf_free(&text);
    return rc;
}

static int act(void *options, int rest, char **argv, struct err *err)
{
    const struct cli_options *o = options;
    const char *verb = argv[1];

    if (strcmp(verb, "template") == 0) {
        return rest == 3 ? print_template(argv[2], argv[3], err)
                         : err_set(err, ERR_BAD_INPUT,
                                   "template needs two arguments: a template "
                                   "name and a bucket");
    }
    if (rest > 2) {
        return err_set(err, ERR_BAD_INPUT, "too many arguments for %s", verb);
    }
    if (names_have(STRINGS("apply", "dry-run", "diff", "check"), verb)) {
        return with_file(o, verb, argv[2], err);
    }
    if (names_have(STRINGS("show", "explain", "rm"), verb)) {
        return with_target(o, verb, argv[2], err);
    }
    return err_set(err, ERR_BAD_INPUT,
                   "%s: expected apply, dry-run, diff, check, show, explain, "
                   "rm or template",
                   verb);
}

static const struct cli_verb verbs[] = {
    {"apply FILE", "Put a policy in force."},
    {"dry-run FILE",
     "Show a file's effect on existing objects, and change nothing. Exits with "
     "0 even if apply would refuse it."},
    {"diff FILE", "Compare a file with the current policy."},
    {"check FILE", "Validate a file without a server."},
    {"show BUCKET", "Print a bucket's policy."},
    {"rm BUCKET", "Remove a bucket's policy."},
    {"explain s3://BUCKET/KEY",
     "Show what will happen to an object, and by which rule."},
    {"template " POLICY_TEMPLATE_NAMES " BUCKET",
     "Print a ready-made policy to edit and apply. \"records\" keeps every "
     "version for seven years, in governance mode. \"encrypted\" encrypts "
     "every upload. \"expiring\" also erases objects after 30 days. "
     "\"personal\" encrypts, logs every access, and lets godwit erase "
     "--subject find a person's objects by x-amz-meta-person."},
    {NULL, NULL},
};

const struct cli_command cli_policy = {
    "policy",
    NULL,
    "manage a bucket's rules for retention, sealing and residency",
    "A policy is a JSON document that names its bucket; docs/operate/POLICY.md "
    "describes it. The store enforces it against every client. A FILE of '-' "
    "is standard input.",
    cli_admin_table,
    CLI_ACT(act, struct cli_options, 2, 3),
    .verbs = verbs,
};
