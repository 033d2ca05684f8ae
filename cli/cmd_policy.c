/* godwit policy: what a bucket demands of the store, as a document. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/json.h"
#include "base/json_tree.h"
#include "base/text_file.h"
#include "cli/cli.h"
#include "cli/policy_diff.h"
#include "cli/policy_template.h"
#include "policy/store_policy.h"

#define PATH "/-/policy"

/* ---- what a policy means for versions ---- */

static void print_kept(const char *v, const char *kept)
{
    char *by = json_text(v, "kept_by"), *mode = json_text(v, "mode");
    char until[40];

    if (strcmp(kept, "hold") == 0) {
        printf("      on hold: nobody can remove this version");
    } else {
        printf("      retained until %s (%s)",
               cli_time(json_u64(v, "until_ms"), until), mode);
    }
    if (by[0] != '\0') {
        printf(", by rule %s\n", by);
    } else {
        printf(", by this version's Object Lock setting\n");
    }
    free(by);
    free(mode);
}

static void print_end(const char *v, const char *kept)
{
    char *by = json_text(v, "ended_by"), *how = json_text(v, "at_end");
    uint64_t ends = json_u64(v, "ends_ms"), until = json_u64(v, "until_ms");
    char time[40];

    printf("      %s ", strcmp(how, "erase") == 0 ? "erased" : "deleted");
    if (json_true(v, "due")) {
        printf("at the next lifecycle run");
    } else if (strcmp(kept, "hold") == 0) {
        printf("when the legal hold has ended");
    } else {
        printf("after %s", cli_time(ends > until ? ends : until, time));
    }
    printf(", by rule %s\n", by);
    free(by);
    free(how);
}

static void print_recode(const char *v)
{
    char *code = json_text(v, "recode"), *by = json_text(v, "recoded_by");
    char time[40];

    if (code[0] != '\0') {
        printf(
            "      rewritten with the erasure code %s after %s, by rule %s\n",
            code, cli_time(json_u64(v, "recode_ms"), time), by);
    }
    free(code);
    free(by);
}

static void print_version(const char *v)
{
    char *key = json_text(v, "key"), *version = json_text(v, "version");
    char *kept = json_text(v, "kept"), *broken = json_text(v, "unsealed_by");
    char time[40], bytes[24];

    printf("  ");
    cli_print_name(key);
    printf("  version %s%s, written %s, %s\n", version,
           json_true(v, "marker")   ? " (a delete marker)"
           : json_true(v, "latest") ? " (the latest)"
                                    : "",
           cli_time(json_u64(v, "modified_ms"), time),
           cli_size(json_u64(v, "bytes"), true, bytes));
    if (kept[0] != '\0') {
        print_kept(v, kept);
    }
    if (json_u64(v, "ends_ms") > 0) {
        print_end(v, kept);
    }
    if (broken[0] != '\0') {
        printf("      not sealed as rule %s requires\n", broken);
    }
    print_recode(v);
    if (json_true(v, "elsewhere")) {
        printf("      stored outside the allowed zones, and will be moved\n");
    }
    if (kept[0] == '\0' && json_u64(v, "ends_ms") == 0 && broken[0] == '\0') {
        printf("      not retained, and never expires\n");
    }
    free(key);
    free(version);
    free(kept);
    free(broken);
}

static void print_versions(const char *json)
{
    for (size_t i = 0; i < json_count(json, "listed"); i++) {
        print_version(json_item(json, "listed", i));
    }
}

static void print_explained(const char *json)
{
    size_t rules = json_count(json, "rules");

    printf(rules > 0 ? "rules:" : "no rule applies to this object\n");
    for (size_t i = 0; i < rules; i++) {
        const char *r = json_item(json, "rules", i);
        char *name = json_text(r, "name"), *sealing = json_text(r, "sealing");
        printf(" %s", name);
        if (strcmp(sealing, "none") != 0) {
            printf(" (sealing %s)", sealing);
        }
        free(name);
        free(sealing);
    }
    printf(rules > 0 ? "\n" : "");
    print_versions(json);
    if (json_count(json, "listed") == 0) {
        printf("there is no object with this key\n");
    }
}

static void print_refused(const char *json)
{
    for (size_t i = 0; i < json_count(json, "refused"); i++) {
        char *why = json_text(json_item(json, "refused", i), "");
        printf("the policy would be refused: %s\n", why);
        free(why);
    }
}

static void print_dry_run(const char *json)
{
    char *weakens = json_text(json, "weakens");
    char bytes[24];

    printf("of %llu versions, %llu would be retained and %llu on hold\n",
           (unsigned long long)json_u64(json, "versions"),
           (unsigned long long)json_u64(json, "retained"),
           (unsigned long long)json_u64(json, "held"));
    printf("%llu versions would be removed at once, with a total size of %s\n",
           (unsigned long long)json_u64(json, "due"),
           cli_size(json_u64(json, "due_bytes"), true, bytes));
    printf(
        "%llu versions are not sealed (encrypted) as the policy requires; "
        "applying the policy would not seal them\n",
        (unsigned long long)json_u64(json, "unsealed"));
    if (json_u64(json, "recoded") > 0) {
        printf(
            "%llu versions are old enough to be rewritten with another erasure "
            "code\n",
            (unsigned long long)json_u64(json, "recoded"));
    }
    if (json_u64(json, "elsewhere") > 0) {
        printf(
            "%llu versions are outside the allowed zones and would be moved; "
            "godwit bucket show reports the progress\n",
            (unsigned long long)json_u64(json, "elsewhere"));
    }
    for (size_t i = 0; i < json_count(json, "outside"); i++) {
        const char *s = json_item(json, "outside", i);
        char *name = json_text(s, "name"), *zone = json_text(s, "zone");
        printf(
            "the policy would be refused: server %llu (%s) is in zone %s, and "
            "the policy does not allow the catalogue to be stored there\n",
            (unsigned long long)json_u64(s, "server"), name, zone);
        free(name);
        free(zone);
    }
    print_refused(json);
    if (json_true(json, "locks")) {
        printf("versioning and Object Lock would be enabled permanently\n");
    }
    if (weakens[0] != '\0') {
        printf(
            "the policy would be refused, because it weakens rule %s, which "
            "has compliance retention\n",
            weakens);
    }
    print_versions(json);
    free(weakens);
}

/* ---- asking ---- */

static int get(const struct cli_admin_options *o, const char *bucket,
               const char *key, struct buf *json, struct err *err)
{
    const char *pairs[] = {"bucket", bucket, key != NULL ? "key" : NULL, key,
                           NULL};

    return cli_ask(&o->common, o->data, "GET", PATH, pairs, json, err);
}

/* The policy in an answer of GET, as text; NULL: there is none. */
static const char *policy_in(const struct buf *json, size_t *len)
{
    const char *p = json_find((const char *)json->data, "policy", len);

    return p != NULL && p[0] == '{' ? p : NULL;
}

static int show(const struct cli_admin_options *o, const char *name,
                struct err *err)
{
    struct buf json = {0};
    struct cli_target t;
    size_t len = 0;
    int rc = cli_target(name, false, &t, err);
    const char *p;

    if (rc != 0) {
        return rc;
    }
    rc = get(o, t.bucket, NULL, &json, err);
    p = rc == 0 ? policy_in(&json, &len) : NULL;
    if (p != NULL) {
        printf("%.*s\n", (int)len, p);
    } else if (rc == 0) {
        rc = err_set(err, ERR_NOT_FOUND, "%s has no policy", t.bucket);
    }
    buf_free(&json);
    cli_target_free(&t);
    return rc;
}

static int explain(const struct cli_admin_options *o, const char *name,
                   struct err *err)
{
    struct buf json = {0};
    struct cli_target t;
    int rc = cli_object(name, false, &t, err);

    if (rc != 0) {
        return rc;
    }
    rc = get(o, t.bucket, t.key, &json, err);
    if (rc == 0 && o->json) {
        fputs((char *)json.data, stdout);
    } else if (rc == 0) {
        print_explained((char *)json.data);
    }
    buf_free(&json);
    cli_target_free(&t);
    return rc;
}

static int remove_it(const struct cli_admin_options *o, const char *name,
                     struct err *err)
{
    struct cli_target t;
    int rc = cli_target(name, false, &t, err);

    if (rc == 0) {
        const char *pairs[] = {"bucket", t.bucket, NULL};
        rc = cli_order(&o->common, o->data, "DELETE", PATH, pairs, err);
        cli_target_free(&t);
    }
    return rc;
}

/* ---- with a file ---- */

static int apply(const struct cli_admin_options *o, const struct buf *file,
                 struct err *err)
{
    struct buf json = {0};
    int rc = cli_tell(&o->common, o->data, PATH, NULL, file->data, file->len,
                      &json, err);

    if (rc == 0 && o->json) {
        fputs((char *)json.data, stdout);
    }
    buf_free(&json);
    return rc;
}

/* Each answer lists some, and says after which key the next ones are. */
static int dry_run(const struct cli_admin_options *o, const struct buf *file,
                   struct err *err)
{
    char *after = NULL;
    int rc;

    do {
        const char *pairs[] = {"dry-run", "", after != NULL ? "after" : NULL,
                               after, NULL};
        struct buf json = {0};
        rc = cli_tell(&o->common, o->data, PATH, pairs, file->data, file->len,
                      &json, err);
        if (rc == 0 && o->json) {
            fputs((char *)json.data, stdout);
        } else if (rc == 0 && after == NULL) {
            print_dry_run((char *)json.data);
        } else if (rc == 0) {
            print_versions((char *)json.data);
        }
        free(after);
        after = rc == 0 ? json_text((char *)json.data, "next") : NULL;
        buf_free(&json);
    } while (after != NULL && after[0] != '\0');
    free(after);
    return rc;
}

static int diff(const struct cli_admin_options *o, const struct buf *file,
                const char *bucket, struct err *err)
{
    struct json_tree *old = NULL, *new = NULL;
    struct buf json = {0}, lines = {0};
    size_t len = 0;
    const char *p;
    int rc = get(o, bucket, NULL, &json, err);

    if (rc == 0) {
        rc = json_tree_read(file->data, file->len, &new, err);
    }
    p = rc == 0 ? policy_in(&json, &len) : NULL;
    if (p != NULL) {
        rc = json_tree_read(p, len, &old, err);
    }
    if (rc == 0) {
        policy_diff(old != NULL ? json_tree_root(old) : NULL,
                    json_tree_root(new), &lines);
        printf("%.*s", (int)lines.len, (const char *)lines.data);
        printf(lines.len > 0 ? "" : "no difference\n");
    }
    json_tree_free(old);
    json_tree_free(new);
    buf_free(&lines);
    buf_free(&json);
    return rc;
}

/* Read here first: an error names the file. */
static int with_file(const struct cli_admin_options *o, const char *verb,
                     const char *path, struct err *err)
{
    struct store_policy *policy = NULL;
    struct buf file = {0};
    int rc = text_file_value(path, STORE_POLICY_BYTES_MAX, &file, err);

    if (rc == 0) {
        rc = store_policy_read(file.data, file.len, &policy, err);
        err_wrap(err, rc, "%s", path);
    }
    if (rc == 0 && strcmp(verb, "check") != 0) {
        rc = strcmp(verb, "diff") == 0 ? diff(o, &file, policy->bucket, err)
             : strcmp(verb, "dry-run") == 0 ? dry_run(o, &file, err)
                                            : apply(o, &file, err);
    }
    store_policy_free(policy);
    buf_free(&file);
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
    const struct cli_admin_options *o = options;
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
    if (strcmp(verb, "apply") == 0 || strcmp(verb, "dry-run") == 0 ||
        strcmp(verb, "diff") == 0 || strcmp(verb, "check") == 0) {
        return with_file(o, verb, argv[2], err);
    }
    if (strcmp(verb, "show") == 0) {
        return show(o, argv[2], err);
    }
    if (strcmp(verb, "explain") == 0) {
        return explain(o, argv[2], err);
    }
    if (strcmp(verb, "remove") == 0) {
        return remove_it(o, argv[2], err);
    }
    return err_set(err, ERR_BAD_INPUT,
                   "%s: expected apply, dry-run, diff, check, show, explain, "
                   "remove or template",
                   verb);
}

static int run(int argc, char **argv)
{
    struct cli_admin_options o;

    return cli_do(&cli_policy, &o, argc, argv, 2, 3, act);
}

const struct cli_command cli_policy = {
    "policy",
    "apply|dry-run|diff|check FILE | show|remove BUCKET | explain "
    "s3://BUCKET/KEY | template " POLICY_TEMPLATE_NAMES " BUCKET",
    "manage a bucket's rules for retention, sealing and residency",
    "A policy is a JSON document that names its bucket; docs/POLICY.md "
    "describes it. The store enforces it against every client. check validates "
    "a file without a server. dry-run shows the file's effect on existing "
    "objects and changes nothing. diff compares the file with the current "
    "policy. explain shows what will happen to an object, and by which "
    "rule.\n\n"
    "template prints a ready-made policy to edit and apply. \"records\" keeps "
    "every version for seven years, in governance mode. \"encrypted\" encrypts "
    "every upload. \"expiring\" also erases objects after 30 days. "
    "\"personal\" encrypts, logs every access, and lets godwit erase --subject "
    "find a person's objects by x-amz-meta-person.",
    cli_admin_table,
    run,
};
