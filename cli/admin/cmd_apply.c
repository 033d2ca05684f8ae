/* godwit apply: buckets and users that a file declares.
 *
 * The same walk goes over the file three times: without a server, then against
 * the store without changing it, and then to change it. So nothing changes
 * until every part is known to be valid.
 */
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/files/special.h"
#include "base/files/text_file.h"
#include "base/json/json_write.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/admin/apply_syntax.h"
#include "cli/admin/cmd_apply.h"
#include "cli/admin/ready_policy.h"
#include "cli/buckets/bucket_change.h"
#include "cli/buckets/policy_diff.h"
#include "cli/buckets/policy_words.h"
#include "cli/frame/answer.h"
#include "cli/frame/cli.h"
#include "cli/frame/result.h"
#include "cli/frame/warnings.h"
#include "cli/transfer/buckets.h"
#include "client/s3_client.h"
#include "client/s3_trial.h"
#include "gateway/access/policy_lint.h"
#include "policy/decision.h"
#include "policy/iam_check.h"
#include "policy/kept_locks.h"
#include "policy/policy_text.h"
#include "policy/store_policy.h"
#include "store/documents/rules_json.h"
#include "store/documents/s3_names.h"
#include "store/identity/ready_policies.h"

/* The versions of one request, which may have to change each of them. */
#define RETAIN_SLICE "1000"
#define SECRET_FILE_MAX 4096

struct declaration {
    const char *path;
    struct answer file;
    struct s3_client *client; /* NULL in the first walk */
    bool writes;
    bool as_minio;                    /* the server runs under that name */
    const char *kind, *name;          /* of the item at hand */
    struct buf changes, warnings;     /* lines, from the second walk */
    struct buf notices;               /* the server's, about the item at hand */
    const struct json_node *repeated; /* the members that it has had before */
    bool lacks_note; /* the server has yet to note a value as applied */
};

/* ---- the file ---- */

/* Adds the line to an error about @n or one of its members. */
static int locate(const struct declaration *d, const struct json_node *n,
                  int rc, struct err *err)
{
    size_t line = 1, code = strcspn(err->text, " ");

    if (isupper((unsigned char)err->text[0]) &&
        text_starts(err->text + code - 1, ": ")) {
        memmove(err->text, err->text + code + 1,
                strlen(err->text) - code);     /* S3's */
    } else if (text_starts(err->text, "--")) { /* an option of godwit bucket */
        memmove(err->text, err->text + 2, strlen(err->text) - 1);
        for (char *p = err->text; *p != '\0' && *p != ' '; p++) {
            *p = *p == '-' ? '_' : *p;
        }
    }
    for (const char *p = apply_follow(n, err->text)->raw;
         p > (char *)d->file.text.data;) {
        line += *--p == '\n';
    }
    if (n != d->file.root) {
        err_wrap(err, rc, "%s %.64s", d->kind, n->name);
    }
    return err_wrap(err, rc, "%s: line %zu", d->path, line);
}

static char *next_line(char **rest)
{
    return *rest != NULL && **rest != '\0' ? strsep(rest, "\n") : NULL;
}

/* Appends each of the @lines, which may be NULL, as one about the item. */
static void say(struct declaration *d, struct buf *to, const char *lead,
                const void *lines)
{
    char *copy = mem_strdup(lines != NULL ? lines : ""), *rest = copy, *line;

    while (d->client != NULL && !d->writes &&
           (line = next_line(&rest)) != NULL) {
        buf_printf(to, "%s %s: %s%s\n", d->kind, d->name, lead, line);
    }
    free(copy);
}

/* The store refuses the grave ones. */
static void say_finding(void *arg, const struct policy_finding *f)
{
    struct declaration *d = arg;

    say(d, &d->warnings, "", f->kind == LINT_IDLE ? f->text : nullptr);
}

/* Call it if the store has another value for @member than the file. */
static bool stays(struct declaration *d, const char *member)
{
    const bool is_repeated = json_is_true(d->repeated, member);

    say(d, &d->warnings, member,
        is_repeated ? " was changed in the store, and stays so until the file "
                      "has another value for it"
                    : nullptr);
    return is_repeated;
}

/* Returns true if the document @member is to change, and says in what. */
static bool differs(struct declaration *d, const char *member, const char *old,
                    const char *new)
{
    struct json_tree *a = json_tree_of(old), *b = json_tree_of(new);
    struct buf lines = {0};
    char lead[sizeof "bucket_policy "];
    bool any;

    policy_diff(json_tree_root(a), json_tree_root(b), &lines);
    any = lines.len > 0 && !stays(d, member);
    snprintf(lead, sizeof lead, "%s ", member);
    say(d, &d->changes, lead, any ? lines.data : nullptr);
    buf_free(&lines);
    json_tree_free(a);
    json_tree_free(b);
    return any;
}

/* Asks /-/apply, unless there is no server. */
static int ask(struct declaration *d, const char *const *pairs,
               const void *body, size_t len, struct answer *out,
               struct err *err)
{
    int rc = d->client == NULL
                 ? 0
                 : answer_post(d->client, "/-/apply", pairs,
                               &(struct buf){.data = (void *)body, .len = len},
                               out, err);

    say(d, &d->changes, "",
        json_is_true(out->root, "exists") ? NULL : "create");
    say(d, &d->warnings, "", d->notices.data);
    buf_free(&d->notices);
    d->repeated = json_at(out->root, "repeated");
    d->lacks_note |= json_is_true(out->root, "unnoted");
    return rc;
}

/* ---- buckets ---- */

/* YAML turns on and off into booleans. `bucket show` has "" for no key. */
static char *word(const struct json_node *bucket, const char *name)
{
    const struct json_node *n = json_at(bucket, name);

    return n == NULL               ? NULL
           : n->kind == JSON_TRUE  ? (char *)"on"
           : n->kind == JSON_FALSE ? (char *)"off"
           : n->text[0] == '\0' && strcmp(name, "kms_key") == 0
               ? NULL
               : (char *)n->text;
}

/* Returns the word @name if it is not the one in @now, and says so. */
static const char *new_word(struct declaration *d, const struct json_node *n,
                            const struct json_node *now, const char *name)
{
    const char *wanted = word(n, name), *was = json_text_or(now, name, "");
    char *line;

    if (wanted == NULL || strcmp(wanted, was) == 0) {
        return NULL;
    }
    line =
        mem_printf("%s: %s -> %s", name, was[0] != '\0' ? was : "none", wanted);
    say(d, &d->changes, "", line);
    free(line);
    return wanted;
}

/* Gives up the wishes that would undo a later change. One that only protects
 * the bucket is always carried out. */
static int heed_changes(struct declaration *d, const struct bucket *b,
                        struct bucket_wishes *w, struct err *err)
{
    const struct {
        const char *member;
        enum wish *wish;
        bool may_lift;
        struct bucket_wishes alone;
    } parts[] = {
        {"public_read", &w->public_read, w->public_read == WISH_ON,
         (struct bucket_wishes){.public_read = WISH_ON, .keeps_reach = true}},
        {"encryption", &w->encryption, w->encryption == WISH_OFF,
         (struct bucket_wishes){.encryption = WISH_OFF}},
        {"versioning", &w->versioning, w->versioning == WISH_OFF,
         (struct bucket_wishes){.versioning = WISH_OFF}},
        {"retention", &w->retention, true,
         (struct bucket_wishes){.retention = w->retention, .lock = w->lock}}};

    for (size_t i = 0; i < sizeof parts / sizeof *parts; i++) {
        if (!parts[i].may_lift || !json_is_true(d->repeated, parts[i].member)) {
            continue;
        }
        [[gnu::cleanup(bucket_plan_free)]] struct bucket_plan plan = {};
        int rc = bucket_plan_make(b, &parts[i].alone, false, &plan, err);

        /* A public access block, a lock or a link may forbid it by now. */
        if (rc != 0 && rc != ERR_DENIED && rc != ERR_PRECONDITION) {
            return rc;
        }
        if ((rc != 0 || plan.count > 0) && stays(d, parts[i].member)) {
            *parts[i].wish = WISH_KEEP;
        }
    }
    return 0;
}

static int apply_settings(struct declaration *d, const struct bucket *b,
                          const struct json_node *n,
                          const struct bucket_wishes *w, struct err *err)
{
    const char *const *name = STRINGS("versioning", "object_lock", "retention",
                                      "encryption", "kms_key", "public_read");
    struct bucket_plan plan = {.count = 0};
    struct answer now = {0};
    struct json_writer json = json_write_start(&now.text);
    int rc = bucket_plan_make(b, w, true, &plan, err);

    if (rc == 0 && plan.still_public != NULL) {
        rc = err_set(err, ERR_PRECONDITION, BUCKET_STILL_PUBLIC,
                     plan.still_public, b->name);
    }
    if (rc == 0 && plan.count > 0 && d->client != NULL) {
        rc = d->writes ? bucket_plan_apply(b, &plan, err)
                       : bucket_wishes_check(b, w, err);
        rc = rc == 0 && !d->writes ? bucket_settings_json(b, &json, err) : rc;
    }
    json_write_finish(&json);
    answer_parse(&now);
    for (; plan.count > 0 && *name != NULL; name++) {
        new_word(d, n, now.root, *name);
    }
    for (size_t i = 0; i < plan.count; i++) {
        const bool closes = strcmp(plan.steps[i].sub, "publicAccessBlock") == 0;
        say(d, &d->changes, "", closes ? "public ACLs: ignore" : nullptr);
    }
    say(d, &d->warnings, "", plan.warnings.data);
    bucket_plan_free(&plan);
    answer_free(&now);
    return rc;
}

/* Lets all versions keep the retention that the policy @next would end. */
static int retain_versions(struct declaration *d, const struct buf *next,
                           struct err *err)
{
    struct answer slice = {0};
    const char *after = NULL;
    int rc = 0;

    do {
        rc = answer_post(d->client, "/-/apply",
                         STRINGS("bucket", d->name, "retain", "", "slice",
                                 RETAIN_SLICE, "slice-after", after),
                         next, &slice, err);
        after = rc == 0 ? answer_text(slice.root, "slice_next") : "";
    } while (after[0] != '\0');
    answer_free(&slice);
    return rc;
}

static int send_rules(struct declaration *d, const struct buf *stored,
                      struct err *err)
{
    [[gnu::cleanup(buf_free)]] struct buf written = {};

    policy_text_to_written(stored->data, stored->len, &written);
    return answer_post(d->client, "/-/policy", NULL, &written, NULL, err);
}

static int apply_stored_rules(struct declaration *d, const struct json_node *n,
                              const struct bucket_wishes *w,
                              const struct json_node *now, struct err *err)
{
    const char *was = json_text_or(now, "document", "");
    bool lowers = false;
    struct store_policy *policy = NULL;
    struct buf text = {0}, periods = {0}, locks = {0};
    int rc = store_policy_read(n->raw, n->raw_len, &policy, err);

    if (json_is_true(now, "can_retain")) {
        lowers = kept_locks_add_declared(was, n, &text, &locks);
    } else {
        kept_locks_add(was, n, &text, &locks);
    }
    if (lowers) {
        buf_str(&locks,
                "the lower minimum applies to new objects; existing versions "
                "keep their retention\n");
    }
    if (rc == 0 && strcmp(policy->bucket, d->name) != 0) {
        rc = err_set(err, ERR_BAD_INPUT, "bucket: must be %s", d->name);
    } else if (rc == 0 && store_policy_locks(policy) &&
               (w->versioning == WISH_OFF || w->object_lock == WISH_OFF)) {
        rc = err_set(err, ERR_BAD_INPUT, "needs versioning and Object Lock");
    } else if (rc == 0 && differs(d, "policy", was, (char *)text.data)) {
        policy_words(policy, clock_real_ms() / 1000 * 1000, &periods);
        say(d, &d->warnings, "", periods.data);
        if (d->writes && lowers) {
            rc = retain_versions(d, &text, err);
        }
        if (rc == 0 && d->writes) {
            rc = send_rules(d, &text, err);
        }
    }
    say(d, &d->warnings, "", locks.data);
    store_policy_free(policy);
    buf_free(&locks);
    buf_free(&periods);
    buf_free(&text);
    return err_wrap(err, rc, "policy");
}

/* The bucket's policy of godwit policy; @now is what the server says it has. */
static int apply_rules(struct declaration *d, const struct json_node *n,
                       const struct bucket_wishes *w,
                       const struct json_node *now, struct err *err)
{
    [[gnu::cleanup(buf_free)]] struct buf stored = {};

    policy_text_to_stored(n->raw, n->raw_len, &stored);
    struct json_tree *tree = json_tree_of((const char *)stored.data);

    if (tree == nullptr) {
        return err_set(err, ERR_LIMIT, "policy: is too large");
    }
    int rc = apply_stored_rules(d, json_tree_root(tree), w, now, err);

    json_tree_free(tree);
    return rc;
}

static const struct rules_kind cors_rules = {"cors", "CORSConfiguration",
                                             "CORSRules", s3_cors_judge};

static void say_new_rules(struct declaration *d, const struct rules_kind *kind,
                          bool had_rules, const struct buf *next)
{
    if (next->len == 0) {
        say(d, &d->changes, kind->sub, ": remove all rules");
        return;
    }
    say(d, &d->changes, kind->sub,
        had_rules ? ": replace all rules" : ": add the rules");
    if (strstr((const char *)next->data, "Expiration>") != NULL) {
        say(d, &d->warnings, "",
            "lifecycle rules also expire the objects that exist already");
    }
}

/* Says how the rules of @kind differ from the bucket's, and puts them. */
static int apply_s3_rules(struct declaration *d, const struct bucket *b,
                          const struct rules_kind *kind,
                          const struct json_node *bucket, struct err *err)
{
    const struct json_node *n = json_at(bucket, kind->sub);
    struct bucket_plan plan = {.steps = {{.sub = kind->sub}}, .count = 1};
    struct buf *next = &plan.steps[0].document, now = {0};
    char *was = NULL;
    int rc;

    if (n == NULL) {
        return 0;
    }
    rc = rules_json_read(kind, n, next, err);
    if (rc == 0) {
        rc = bucket_document(b, kind->sub, &was, err);
    }
    /* The stored form is the same however the rules were written. */
    if (was != NULL &&
        kind->judge(was, strlen(was), &now, &(struct err){{0}}) != S3_OK) {
        buf_str(&now, was);
    }
    if (rc == 0 &&
        (now.len != next->len ||
         (now.len > 0 && memcmp(now.data, next->data, now.len) != 0))) {
        say_new_rules(d, kind, was != NULL, next);
        if (d->writes) {
            rc = bucket_plan_apply(b, &plan, err);
        } else if (!b->absent) {
            rc = bucket_step_check(b, &plan.steps[0], err);
        }
    }
    bucket_plan_free(&plan);
    buf_free(&now);
    free(was);
    return err_wrap(err, rc, "%s", kind->sub);
}

/* The reach that "public_read" has in a bucket whose policy is @was; see
 * keeps_reach in bucket_change.h. */
static enum public_reach reach_in(const char *bucket, const char *was)
{
    struct public_read now = {.on = false};

    public_read_of(bucket, was, &now, NULL);
    return now.on && !now.any_owner ? PUBLIC_OWN_OBJECTS : PUBLIC_ALL_OBJECTS;
}

/* A user that the file declares is made after the buckets. */
[[nodiscard]] static int validate_principals(struct declaration *d,
                                             const struct json_node *answer,
                                             struct err *err)
{
    const struct json_node *users = json_at(d->file.root, "users");

    JSON_EACH (p, answer, "unknown_principals") {
        const char *warning = json_text_or(p, "warning", "");
        if (users != nullptr &&
            json_tree_member(users, json_text_or(p, "user", "")) != nullptr) {
            continue;
        }
        if (json_is_true(p, "denied")) {
            return err_set(err, ERR_BAD_INPUT, "bucket_policy: %s", warning);
        }
        say(d, &d->warnings, "", warning);
    }
    return 0;
}

/* S3's bucket policy, with the statement of @public_read if that is on. */
static int apply_access(struct declaration *d, const struct bucket *b,
                        const struct json_node *n, enum wish public_read,
                        struct err *err)
{
    char *text = mem_strndup(n->raw, n->raw_len), *was = NULL;
    struct iam_policy *policy = NULL;
    struct bucket_public p;
    struct buf next = {0};
    int rc = bucket_document(b, "policy", &was, err);

    if (rc == 0 && public_read == WISH_OFF &&
        (rc = bucket_public(b, was, &p, err)) == 0 &&
        (p.read.on || p.by_statement)) {
        d->repeated = nullptr; /* Only the file's policy closes the bucket. */
    }
    rc = rc == 0 ? bucket_public(b, text, &p, err) : rc;
    if (rc == 0 && public_read == WISH_ON) {
        rc = public_read_set(b->name, text, reach_in(b->name, was), &next, err);
    } else {
        buf_str(&next, text);
    }
    rc = rc == 0 ? iam_read_new(b->name, (struct iam_text){NULL, 0, NULL},
                                (struct iam_text){next.data, next.len, NULL},
                                &policy, err)
                 : rc;
    if (rc == 0 && public_read == WISH_OFF && (p.read.on || p.by_statement)) {
        rc = err_set(
            err, ERR_BAD_INPUT,
            "public_read is off, but this policy gives everyone access");
    } else if (rc == 0 && differs(d, "bucket_policy", was, (char *)next.data)) {
        say(d, &d->warnings, "",
            public_read == WISH_ON || p.read.on ? BUCKET_PUBLIC_WARNING : NULL);
        rc = iam_is_public(policy) && (p.block & ACCESS_BLOCK_POLICY) != 0
                 ? err_set(err, ERR_DENIED,
                           "the bucket's public access block forbids it")
             : d->writes
                 ? s3_client_put_document(d->client, b->name, NULL, NULL,
                                          "policy", (char *)next.data, err)
                 : 0;
    }
    policy_lint(n->raw, n->raw_len, say_finding, d);
    iam_free(policy);
    buf_free(&next);
    free(text);
    free(was);
    return err_wrap(err, rc, "bucket_policy");
}

static int read_bucket(const struct json_node *n, struct bucket_wishes *out,
                       struct err *err)
{
    const struct bucket_words words = {
        word(n, "versioning"), word(n, "object_lock"), word(n, "retention"),
        word(n, "encryption"), word(n, "kms_key"),     word(n, "public_read")};
    const char *why;
    int rc = apply_check_shape(
        n,
        STRINGS("?versioning", "?object_lock", "?retention", "?encryption",
                "\"kms_key", "?public_read", "?compression", "\"ec", "{policy",
                "{bucket_policy", "{cors", "{lifecycle"),
        err);

    if (!s3_bucket_name_valid(n->name, &why)) {
        return err_set(err, ERR_BAD_INPUT, "%s", why);
    }
    return rc == 0 ? bucket_wishes_read(&words, out, err) : rc;
}

/* Writes the bucket @n so that its @rules leave no default to the server. */
static void spell_out(const struct json_node *n, const struct json_node *rules,
                      struct buf *out)
{
    [[gnu::cleanup(buf_free)]] struct buf stored = {};

    if (rules == nullptr) {
        buf_append(out, n->raw, n->raw_len);
        return;
    }
    const char *rest = rules->raw + rules->raw_len;

    policy_text_to_stored(rules->raw, rules->raw_len, &stored);
    buf_append(out, n->raw, (size_t)(rules->raw - n->raw));
    policy_text_to_written(stored.data, stored.len, out);
    buf_append(out, rest, (size_t)(n->raw + n->raw_len - rest));
}

/* The bucket policy comes last, because it may deny the other requests. */
static int apply_bucket(struct declaration *d, const struct json_node *n,
                        struct err *err)
{
    const struct json_node *rules = json_at(n, "policy"),
                           *access = json_at(n, "bucket_policy");
    const char *ec = word(n, "ec"), *compression = word(n, "compression");
    struct bucket b = {.client = d->client, .name = n->name};
    struct bucket_wishes w = {.public_read = WISH_KEEP};
    struct answer now = {0};
    int rc = read_bucket(n, &w, err);
    [[gnu::cleanup(buf_free)]] struct buf text = {};

    spell_out(n, rules, &text);
    rc = rc == 0
             ? ask(d,
                   STRINGS("bucket", b.name, "ec", ec, "compression",
                           compression, "unversioned",
                           w.versioning == WISH_OFF ? "" : NULL, "check", ""),
                   (const char *)text.data, text.len, &now, err)
             : rc;
    b.absent = !json_is_true(now.root, "exists");
    b.settings = json_at(now.root, "settings");
    if (rc == 0 && b.absent && d->writes) {
        rc = buckets_make(d->client, b.name, err);
        b.absent = false;
    }
    ec = new_word(d, n, now.root, "ec");
    say(d, &d->warnings, "", BUCKET_EC_WARNING(ec));
    compression = new_word(d, n, now.root, "compression");
    if (rc == 0 && d->writes && (ec != NULL || compression != NULL)) {
        rc = answer_ask(
            d->client, "POST", "/-/buckets",
            STRINGS("bucket", b.name, "ec", ec, "compression", compression),
            NULL, err);
    }
    if (rc == 0) {
        rc = heed_changes(d, &b, &w, err);
    }
    w.keeps_reach = true;
    w.keeps_policy = access != NULL;
    rc = rc == 0 ? apply_settings(d, &b, n, &w, err) : rc;
    if (rc == 0 && rules != NULL) {
        rc = apply_rules(d, rules, &w, now.root, err);
    }
    if (rc == 0) {
        rc = apply_s3_rules(d, &b, &cors_rules, n, err);
    }
    if (rc == 0) {
        rc = apply_s3_rules(d, &b, &rules_json_lifecycle, n, err);
    }
    if (rc == 0 && access != NULL) {
        rc = validate_principals(d, now.root, err);
    }
    if (rc == 0 && access != NULL) {
        rc = apply_access(d, &b, access, w.public_read, err);
    }
    if (rc == 0 && d->writes && json_is_true(now.root, "unnoted")) {
        rc = answer_post(d->client, "/-/apply",
                         STRINGS("bucket", b.name, "applied", ""), &text,
                         nullptr, err);
    }
    answer_free(&now);
    return rc;
}

/* ---- users ---- */

/* An error leaves the file's name out, which may be a secret by mistake. */
static int put_key(const struct declaration *d, const struct json_node *key,
                   struct json_writer *w, struct err *err)
{
    const char *id = json_text_or(key, "access_key", ""),
               *file = json_text_or(key, "secret_key_file", "");
    const char *slash =
        file[0] != '/' && !special_is(d->path) ? strrchr(d->path, '/') : NULL;
    char *path =
        mem_printf("%.*s%s", slash != NULL ? (int)(slash + 1 - d->path) : 0,
                   d->path, file);
    struct buf secret = {0};
    int rc = apply_check_shape(
        key, STRINGS("\"access_key", "\"secret_key_file"), err);

    if (rc == 0 && (id[0] == '\0' || file[0] == '\0')) {
        rc =
            err_set(err, ERR_BAD_INPUT, "needs access_key and secret_key_file");
    } else if (rc == 0 && (rc = text_file_value(path, SECRET_FILE_MAX, &secret,
                                                NULL)) != 0) {
        err_set(err, rc, "secret_key_file: cannot be read, or is empty: %s",
                err_text(rc));
    }
    EACH(user, json_at(d->file.root, "users"))
    {
        JSON_EACH (other, user, "keys") {
            if (rc == 0 && other->raw < key->raw &&
                json_is_text(other, "access_key", id)) {
                rc = err_set(err, ERR_BAD_INPUT,
                             "access_key: is declared twice");
            }
        }
    }
    json_write_object(w, NULL);
    cli_write_texts(
        w, STRINGS("access_key", id, "secret_key", (char *)secret.data));
    json_write_end(w);
    buf_wipe(&secret);
    free(path);
    return rc;
}

static int apply_user(struct declaration *d, const struct json_node *n,
                      struct err *err)
{
    const struct json_node *p = json_at(n, "policy");
    const char *ready =
        p != NULL ? ready_policies_find_as(d->as_minio, p->text) : NULL;
    char *text = p == NULL ? NULL
                 : p->kind == JSON_OBJECT
                     ? mem_strndup(p->raw, p->raw_len)
                     : mem_strdup(ready != NULL ? ready : p->text);
    struct buf body = {0};
    struct json_writer w = json_write_start(&body);
    struct answer a = {0};
    size_t i = 0;
    int rc = apply_check_shape(n, STRINGS("{policy", "\"policy", "[keys"), err);

    if (rc == 0 && text != NULL && *text != '\0' && ready == NULL) {
        rc = p->kind == JSON_OBJECT
                 ? iam_check_arns(text, p->raw_len, err)
                 : err_set(err, ERR_BAD_INPUT,
                           "must be a document, or " READY_POLICY_NAMES);
        err_wrap(err, rc, "policy");
        policy_lint(p->raw, p->raw_len, say_finding, d);
    }
    cli_write_texts(&w, STRINGS("policy", text));
    json_write_array(&w, "keys");
    JSON_EACH (k, n, "keys") {
        rc = rc != 0 ? rc
                     : err_wrap(err, put_key(d, k, &w, err), "keys[%zu]", i++);
    }
    json_write_finish(&w);
    rc = rc == 0 ? ask(d,
                       STRINGS("user", n->name, "check", d->writes ? NULL : "",
                               "more", n->next != NULL ? "" : NULL),
                       body.data, body.len, &a, err)
                 : rc;
    if (rc == 0 && text != NULL) {
        differs(d, "policy", json_text_or(a.root, "document", ""), text);
    }
    say(d, &d->changes, "", json_text_or(a.root, "changes", ""));
    say(d, &d->warnings, "", json_text_or(a.root, "warnings", ""));
    answer_free(&a);
    buf_wipe(&body);
    free(text);
    return rc;
}

/* ---- the walks ---- */

static int walk_items(struct declaration *d, const char *member,
                      const char *kind,
                      int (*apply)(struct declaration *,
                                   const struct json_node *, struct err *),
                      struct err *err)
{
    const struct json_node *all = json_at(d->file.root, member);

    EACH(n, all)
    {
        const struct json_node *same = all->first;
        int rc;
        while (!text_ieq(same->name, n->name)) {
            same = same->next;
        }
        d->kind = kind;
        d->name = n->name;
        rc = same == n ? apply(d, n, err)
                       : err_set(err, ERR_BAD_INPUT,
                                 "differs only in case from %s", same->name);
        if (rc != 0) {
            return locate(d, n, rc, err);
        }
    }
    return 0;
}

/* Users come last, so that a key works only when its buckets are there. */
static int walk(struct declaration *d, struct err *err)
{
    int rc = walk_items(d, "buckets", "bucket", apply_bucket, err);

    return rc == 0 ? walk_items(d, "users", "user", apply_user, err) : rc;
}

static int parse_file(struct declaration *d, struct err *err)
{
    struct answer *f = &d->file;
    int rc = json_tree_read(f->text.data, f->text.len, &f->tree, err);
    const char *other = rc != 0 && f->text.len > 0
                            ? apply_other_syntax((const char *)f->text.data)
                            : NULL;

    if (other != NULL) {
        err_wrap(err, rc, "%s", other);
    }
    return err_wrap(err, rc, "%s", d->path);
}

static int read_file(struct declaration *d, struct err *err)
{
    struct answer *f = &d->file;
    int rc = text_file_read(d->path, JSON_TREE_BYTES_MAX, &f->text, err);

    if (rc == 0) {
        rc = parse_file(d, err);
    }
    f->root = json_tree_root(f->tree);
    if (rc == 0 &&
        apply_check_shape(f->root, STRINGS("\"$schema", "{buckets", "{users"),
                          err) != 0) {
        return locate(d, f->root, ERR_BAD_INPUT, err);
    }
    return rc == 0 ? walk(d, err) : rc;
}

static void report(struct declaration *d, bool json, bool to_log)
{
    char *changes = (char *)d->changes.data,
         *warnings = (char *)d->warnings.data, *line;
    struct result r;
    struct json_writer *w = result_start(&r, NULL);

    json_write_array(w, "differences");
    while ((line = next_line(&changes)) != NULL) {
        json_write_text(w, NULL, line);
        if (to_log) {
            log_line(LOG_INFO, "--apply", "change", line, NULL);
        } else if (!json) {
            cli_print_line("", line);
        }
    }
    fputs(d->changes.len > 0 || json || to_log ? "" : "no difference\n",
          stdout);
    result_finish(&r, json);
    while ((line = next_line(&warnings)) != NULL) {
        if (to_log) {
            log_line(LOG_WARN, "--apply", "warning", line, NULL);
        } else {
            warnings_print("%s", line);
        }
    }
}

static int open_server(struct declaration *d, const struct cli_options *o,
                       struct err *err)
{
    int rc = cli_open_admin(o, &d->client, err);

    if (rc != 0 || json_at(d->file.root, "users") == nullptr) {
        return rc;
    }
    return s3_client_ask_as_minio(d->client, &d->as_minio, err);
}

int cli_apply_file(const char *path, const struct cli_options *o,
                   enum cli_applying how, struct err *err)
{
    struct declaration d = {.path = path};
    int rc = read_file(&d, err);

    warnings_collect(&d.notices);
    if (rc == 0 && o != NULL && (rc = open_server(&d, o, err)) == 0 &&
        (rc = walk(&d, err)) == 0) {
        report(&d, o->json, how == APPLY_AND_LOG);
        d.writes = how != APPLY_NOTHING && (d.changes.len > 0 || d.lacks_note);
        rc = d.writes ? walk(&d, err) : 0;
        err_wrap(err, rc, "perhaps only a part was applied");
    }
    warnings_collect(NULL);
    buf_free(&d.notices);
    s3_client_free(d.client);
    answer_free(&d.file);
    buf_free(&d.changes);
    buf_free(&d.warnings);
    return rc;
}

/* ---- the command ---- */

struct options {
    struct cli_options common;
    bool check;
};

static const struct config_row table[] = {
    CLI_FLAG("check", check, "Show the differences, and change nothing."),
    CLI_ADMIN_ROWS(struct options),
    CLI_ROWS_END,
};

static int act(void *options, int rest, char **argv, struct err *err)
{
    const struct options *o = options;

    return cli_apply_file(
        strcmp(argv[rest], "-") == 0 ? "/dev/stdin" : argv[rest], &o->common,
        o->check ? APPLY_NOTHING : APPLY_AND_PRINT, err);
}

const struct cli_command cli_apply = {
    "apply",
    "FILE",
    "create and update the buckets and users of a file",
    "FILE is a JSON document ('-' is standard input); docs/reference/APPLY.md "
    "describes it. apply prints "
    "how the store differs from it, and then makes those changes. It deletes "
    "no bucket, user or key, and changes nothing if any part is invalid. It "
    "needs --data, or a permanent key of root.",
    table,
    CLI_ACT(act, struct options, 1, 1),
    CLI_OTHER_NAMES("dry-run", "check"),
};
