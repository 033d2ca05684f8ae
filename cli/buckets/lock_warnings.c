#include "cli/buckets/lock_warnings.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/json_write.h"
#include "base/text.h"
#include "cli/frame/answer.h"
#include "cli/frame/cli.h"
#include "client/s3_client.h"
#include "policy/store_policy.h"
#include "store/sites/site_state.h"

static void say_end(const char *what, const struct store_rule *rule,
                    struct buf *lines)
{
    buf_printf(lines, "this %s: rule ", what);
    json_write_quoted(lines, rule->name);
    buf_str(lines, ", prefix ");
    json_write_quoted(lines, rule->prefix);
    buf_str(lines, "; deletions and erasures that wait for it go ahead\n");
}

static void say_ends(const struct store_policy *old,
                     const struct store_policy *new, struct buf *lines)
{
    if (store_policy_weakens(old, new) != NULL) {
        return; /* it is refused, and ends nothing */
    }
    for (size_t i = 0; i < old->count; i++) {
        const struct store_rule *rule = &old->rules[i];
        struct version_lock ended = store_policy_unlocks(rule, new);
        if (ended.hold) {
            say_end("ends a hold", rule, lines);
        }
        if (ended.governance_ms != 0) {
            say_end(
                "ends or shortens a minimum for the versions that are older "
                "than it",
                rule, lines);
        }
    }
}

void lock_warnings_ended(struct s3_client *c, const char *bucket,
                         const struct store_policy *new, struct buf *lines)
{
    struct store_policy *old = NULL;
    struct answer a = {0};
    struct err err = {{0}};
    int rc =
        answer_ask(c, "GET", "/-/policy", STRINGS("bucket", bucket), &a, &err);
    const struct json_node *n = json_at(a.root, "policy");

    if (rc == ERR_DENIED) {
        buf_str(lines,
                "you may not read the present policy; this would end any hold "
                "or minimum that only it has\n");
    } else if (n != NULL &&
               store_policy_read(n->raw, n->raw_len, &old, NULL) == 0) {
        say_ends(old, new, lines);
    }
    store_policy_free(old);
    answer_free(&a);
}

void lock_warnings_enabled(struct s3_client *c, const struct store_policy *new,
                           struct buf *lines)
{
    struct err err = {{0}};
    char *document = NULL;
    int rc;

    if (!store_policy_locks(new)) {
        return;
    }
    rc = s3_client_get_document(c, new->bucket, "object-lock", &document, &err);
    if (rc == ERR_NOT_FOUND || rc == ERR_DENIED) {
        buf_str(lines,
                "the policy enables versioning and Object Lock permanently\n");
    }
    free(document);
}

void lock_warnings_erasing(const struct store_policy *new, struct buf *lines)
{
    for (size_t i = 0; new != NULL &&i < new->count; i++) {
        if (new->rules[i].at_end == STORE_END_ERASE) {
            buf_str(lines, "whenever the rule ");
            json_write_quoted(lines, new->rules[i].name);
            buf_str(lines,
                    " erases, it wipes the deleted data of all buckets, and "
                    "point-in-time recovery cannot go back before that; "
                    "\"at_end\": \"delete\" keeps both\n");
        }
    }
}

void lock_warnings_residency(const struct store_policy *new, struct buf *lines)
{
    if (new == NULL || new->strict) {
        return;
    }
    if (new->catalogue_confined || new->keys_confined) {
        buf_str(lines,
                "without \"strict\": true, residency does not keep names and "
                "keys from remotes and event targets\n");
    }
}

void lock_warnings_link(struct s3_client *c, const struct store_policy *new,
                        struct buf *lines)
{
    const struct json_node *link = NULL;
    struct answer a = {0};
    struct err err = {{0}};

    if (store_policy_locks(new) &&
        answer_ask(c, "GET", "/-/links", NULL, &a, &err) == 0) {
        link = answer_find(a.root, "links", "bucket", new->bucket);
    }
    /* The sites of a group share Object Lock. */
    if (link != NULL &&
        !text_starts(answer_text(link, "remote"), SITE_REMOTE_PREFIX)) {
        lock_warnings_destination(c, answer_text(link, "remote"),
                                  answer_text(link, "target"), lines);
    }
    answer_free(&a);
}

void lock_warnings_destination(struct s3_client *c, const char *remote,
                               const char *bucket, struct buf *lines)
{
    struct answer a = {0};
    struct err err = {{0}};
    int rc = answer_ask(
        c, "GET", "/-/moves/source",
        STRINGS("remote", remote, "bucket", bucket, "setting", "object-lock"),
        &a, &err);

    if (rc != 0 ||
        strstr(answer_text(a.root, "document"), ">Enabled<") == NULL) {
        buf_printf(lines,
                   "the destination %s Object Lock, so locked versions can "
                   "fail or arrive unlocked; enable it on %s/%s\n",
                   rc == 0 ? "lacks" : "may lack", remote, bucket);
    }
    answer_free(&a);
}

void lock_warnings_print(struct buf *lines)
{
    char *rest = (char *)lines->data, *line;

    while ((line = strsep(&rest, "\n")) != NULL && *line != '\0') {
        fprintf(stderr, "warning: %s\n", line);
    }
    buf_free(lines);
}
