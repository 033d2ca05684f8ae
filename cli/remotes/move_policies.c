#include "cli/remotes/move_policies.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "cli/frame/answer.h"
#include "cli/frame/cli.h"
#include "cli/frame/result.h"
#include "cli/frame/summary.h"
#include "cli/remotes/move_report.h"
#include "cli/remotes/move_users.h"
#include "policy/narrow.h"
#include "store/identity/minio_policy.h"
#include "store/identity/ready_policies.h"

/* Whoever has both in MinIO can do everything there. */
#define ADMINISTRATOR                                                         \
    "{\"Version\":\"2012-10-17\",\"Statement\":["                             \
    "{\"Effect\":\"Allow\",\"Action\":\"admin:*\",\"Resource\":\"*\"},"       \
    "{\"Effect\":\"Allow\",\"Action\":\"s3:*\",\"Resource\":\"arn:aws:s3:::*" \
    "\"}]}"

/* Beyond this, Godwit's policy writeonly allows only what needs the id of an
 * upload. Who has no other right learns no ids but those of its own uploads. */
#define UPLOADER                                         \
    "{\"Version\":\"2012-10-17\",\"Statement\":["        \
    "{\"Effect\":\"Allow\",\"Action\":\"s3:PutObject\"," \
    "\"Resource\":\"arn:aws:s3:::*\"}]}"

/* ---- comparing ---- */

static void add_one(const struct json_node *policy, struct buf *set)
{
    struct err err = {{0}};
    struct buf text = {0};

    /* Only a statement about administration can make the first one fail alone,
     * and without a translation the holder is not imported at all. */
    if ((minio_policy_rewrite(policy, &text, &err) == 0 ||
         minio_policy_as_imported(policy, &text, &err) == 0) &&
        strstr((const char *)text.data, MINIO_POLICY_NOTHING) == NULL) {
        narrow_add(set, (const char *)text.data);
    }
    buf_free(&text);
}

void move_policies_add(const struct json_node *policies, const char *names,
                       struct buf *set)
{
    char *copy = mem_strdup(names), *rest = copy;

    for (char *name; (name = strtok_r(rest, ", ", &rest)) != NULL;) {
        add_one(json_tree_member(policies, name), set);
    }
    free(copy);
}

/* Appends how the set @a exceeds the set @b, and returns true if it does. */
static bool exceeds(const struct buf *a, const char *of_a, const struct buf *b,
                    const char *of_b, bool of_user, struct buf *words)
{
    struct buf grant = {0};
    const enum narrow_excess excess = narrow_find_excess(a, b, of_user, &grant);

    if (excess == NARROW_UNREADABLE) {
        buf_str(words, "a policy cannot be read");
    } else if (excess == NARROW_ALLOWS_MORE) {
        buf_printf(words, "%s is allowed %s, but not on the same terms %s",
                   (const char *)grant.data, of_a, of_b);
    } else if (excess == NARROW_DENIES_LESS) {
        buf_printf(words, "%s is denied %s, but not on the same terms %s",
                   (const char *)grant.data, of_b, of_a);
    }
    buf_free(&grant);
    return excess != NARROW_NO_EXCESS;
}

static bool only_uploads(const struct buf *rights)
{
    struct buf writeonly = {0};
    bool only;

    narrow_add(&writeonly, ready_policies_find("writeonly"));
    only = narrow_is_within(rights, &writeonly);
    buf_free(&writeonly);
    return only;
}

enum move_rights move_policies_compare(const struct buf *here,
                                       const struct buf *minio, bool of_user,
                                       struct buf *words)
{
    enum move_rights outcome = MOVE_RIGHTS_SAME;
    struct buf widest = {0};

    if (minio->len > 0) {
        buf_append(&widest, minio->data, minio->len);
    }
    if (narrow_allows_no_more(ADMINISTRATOR, minio)) {
        narrow_add(&widest, ready_policies_find("consoleAdmin"));
    }
    if (only_uploads(here) && narrow_allows_no_more(UPLOADER, minio)) {
        narrow_add(&widest, ready_policies_find("writeonly"));
    }
    if (exceeds(here, "here", &widest, "in MinIO", of_user, words)) {
        outcome = MOVE_RIGHTS_MORE;
    } else if (exceeds(minio, "in MinIO", here, "here", of_user, words)) {
        outcome = MOVE_RIGHTS_FEWER;
    }
    buf_free(&widest);
    return outcome;
}

int move_policies_validate(const struct move_users_options *o, const char *kind,
                           const char *name, const char *rights,
                           const struct buf *minio, struct err *err)
{
    [[gnu::cleanup(buf_free)]] struct buf here = {};
    [[gnu::cleanup(buf_free)]] struct buf words = {};

    buf_str(&here, rights);
    const enum move_rights outcome =
        move_policies_compare(&here, minio, strcmp(kind, "user") == 0, &words);
    if (outcome == MOVE_RIGHTS_MORE && !o->allows_wider) {
        return err_set(err, ERR_EXISTS,
                       "the %s was made here, and has more rights: %.180s; "
                       "remove the %s and import again, or add "
                       "--allow-wider-access",
                       kind, (const char *)words.data, kind);
    }
    if (outcome != MOVE_RIGHTS_SAME) {
        move_report_warning("the %s %s was made here, and keeps %s rights: %s",
                            kind, name,
                            outcome == MOVE_RIGHTS_MORE ? "more" : "fewer",
                            (const char *)words.data);
    }
    return 0;
}

/* ---- importing ---- */

static void print_state(const struct move_users_options *o, const char *name,
                        const char *state, const char *note)
{
    char kind[64];

    snprintf(kind, sizeof kind, "policies that are %s", state);
    if ((o->json || note != nullptr || summary_shows(kind)) &&
        result_texts(o->json, STRINGS("kind", "policy", "name", name, "state",
                                      state, "note", note))) {
        fputs("policy ", stdout);
        cli_print_name(name);
        printf(": %s%s", state, note != nullptr ? ": " : "");
        cli_print_line("", note != nullptr ? note : "");
    }
}

static int send_policy(const struct move_users_options *o, const char *source,
                       const struct json_node *policy, struct s3_client *to,
                       struct answer *a, struct err *err)
{
    [[gnu::cleanup(buf_free)]] struct buf body = {};
    struct json_writer w = json_write_start(&body);
    char *text = mem_strndup(policy->raw, policy->raw_len);

    cli_write_texts(
        &w, STRINGS("source", source, "name", policy->name, "policy", text));
    json_write_finish(&w);
    free(text);
    return answer_post(
        to, "/-/users",
        STRINGS("import", "policy", "check", o->check ? "" : NULL), &body, a,
        err);
}

/* Returns false if the store does not match the export afterwards. */
static bool import_one(const struct move_users_options *o, const char *source,
                       const struct json_node *policy, struct s3_client *to)
{
    [[gnu::cleanup(answer_free)]] struct answer a = {};
    [[gnu::cleanup(buf_free)]] struct buf minio = {};
    struct err err = {};
    int rc = send_policy(o, source, policy, to, &a, &err);

    if (rc == ERR_BAD_INPUT || rc == ERR_LIMIT) {
        move_report_warning("the policy %s cannot be created here: %s",
                            policy->name, err.text);
        return true;
    }
    if (rc == 0 && answer_bool(a.root, "differs?")) {
        add_one(policy, &minio);
        /* A server of 0.8.0 sends no rights, which then count as more. */
        rc = move_policies_validate(o, "policy", policy->name,
                                    json_text_or(a.root, "rights", "?"), &minio,
                                    &err);
    }
    if (rc != 0) {
        print_state(o, policy->name, "not moved", err.text);
    } else if (answer_bool(a.root, "removed?")) {
        print_state(o, policy->name, "left out", "it was removed here");
    } else if (answer_is(a.root, "change", "created")) {
        print_state(o, policy->name, o->check ? "missing" : "moved", nullptr);
    } else if (answer_is(a.root, "change", "updated")) {
        print_state(o, policy->name, o->check ? "to be updated" : "updated",
                    nullptr);
    }
    return rc == 0 && (!o->check || answer_is(a.root, "change", "none"));
}

bool move_policies_import(const struct move_users_options *o,
                          const char *source, const struct json_node *policies,
                          struct s3_client *to)
{
    bool whole = true;

    for (const struct json_node *p = policies->first; p != NULL; p = p->next) {
        if (ready_policies_find(p->name) == NULL) {
            whole &= import_one(o, source, p, to);
        }
    }
    return whole;
}
