#include "gateway/admin/buckets/policy_notices.h"

#include <string.h>

#include "base/json/json_tree.h"
#include "base/text.h"
#include "gateway/access/s3_access.h"
#include "gateway/admin/buckets/redact_warnings.h"
#include "gateway/http/notices.h"
#include "gateway/http/request.h"
#include "meta/tables/users/command_user.h"
#include "meta/tables/users/user_row.h"
#include "policy/store_policy.h"
#include "store/documents/bucket_policy.h"
#include "store/documents/s3_replication.h"
#include "store/identity/access.h"
#include "store/identity/user_names.h"
#include "store/remotes/links/link_backlog.h"
#include "store/remotes/links/link_locks.h"
#include "store/remotes/sites/site_rules.h"
#include "store/remotes/sites/site_state.h"

/* ---- what the documents show ---- */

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

static void say_rule(const struct store_rule *rule, struct buf *lines)
{
    if (rule->at_end == STORE_END_ERASE) {
        buf_str(lines, "whenever the rule ");
        json_write_quoted(lines, rule->name);
        buf_str(lines,
                " erases, it wipes the deleted data of all buckets, and "
                "point-in-time recovery cannot go back before that; "
                "\"at_end\": \"delete\" keeps both\n");
    }
    if (strchr(rule->prefix, '*') != NULL) {
        buf_str(lines, "prefix: ");
        json_write_quoted(lines, rule->prefix);
        buf_str(lines, " takes its * literally\n");
    }
}

void policy_warnings(const struct store_policy *old,
                     const struct store_policy *new, struct buf *lines)
{
    if (old != NULL) {
        say_ends(old, new, lines);
    }
    if (new == NULL) {
        return;
    }
    for (size_t i = 0; i < new->count; i++) {
        say_rule(&new->rules[i], lines);
    }
    if (new->redact != NULL) {
        struct json_tree *names = json_tree_of(new->redact);

        redact_warnings_add(lines, json_tree_root(names));
        json_tree_free(names);
    }
    if (store_policy_weakens(new, old) != NULL) { /* there is no way back */
        buf_str(lines,
                "nobody can shorten or remove a rule in compliance mode, not "
                "even root\n");
    }
    if (!new->strict && (new->catalogue_confined || new->keys_confined)) {
        buf_str(lines,
                "without \"strict\": true, residency does not keep names and "
                "keys from remotes and event targets\n");
    }
}

bool policy_name_is_listed(const char *name)
{
    return strcmp(name, USER_NAMES_ROOT) != 0 &&
           !text_starts(name, ACCESS_DEVICE_PREFIX) &&
           name[strcspn(name, "/:")] != ':';
}

/* A stored list holds full names, so that no later user changes its meaning. */
void policy_name_warning(const char *what, const char *name, const char *meant,
                         bool imported, struct buf *lines)
{
    if (meant != NULL &&
        (strcmp(name, meant) == 0 || (imported && user_row_is_account(name)))) {
        return;
    }
    buf_printf(lines, "%s: ", what);
    json_write_quoted(lines, name);
    if (meant != NULL) {
        buf_printf(lines, " is no full name, and grants nothing; write %s\n",
                   meant);
    } else {
        buf_str(lines,
                " is no account, user or role; whoever gets that name will "
                "have the right\n");
    }
}

/* ---- what only the store knows ---- */

/* A warning must not reveal what the caller may not read. */
static bool may(struct request *r, const char *action)
{
    enum audit_rule rule = r->rule;
    bool allowed = s3_may_administer(r, action);

    r->rule = rule;
    return allowed;
}

static void check_destination(void *request, const struct link_backlog *l)
{
    const char *remote = l->rules->remote, *bucket = l->rules->bucket;
    struct request *r = request;
    bool has_lock = false;
    int rc;

    if (text_starts(remote, SITE_REMOTE_PREFIX)) {
        return; /* the sites of a group share Object Lock */
    }
    rc = link_locks_ask(r->store, l->rules, &has_lock);
    if (!has_lock) {
        notices_add(r,
                    "the destination %s Object Lock, so locked versions can "
                    "fail or arrive unlocked; enable it on %s/%s",
                    rc == 0 ? "lacks" : "may lack", remote, bucket);
    }
}

void policy_notices_link(struct request *r, const char *bucket)
{
    struct err err = {{0}};

    if (may(r, "godwit:AdminLinks")) {
        (void)link_backlog_each(r->store, bucket, check_destination, r, &err);
    }
}

static void check_opener(struct request *r, const char *name, struct buf *lines)
{
    struct user_name found = {.row = ""};
    struct err err = {{0}};
    bool has_alias = false;
    int rc;

    if (!policy_name_is_listed(name)) {
        return;
    }
    rc = user_names_resolve(r->store, name, USER_NAMES_ACCOUNT_FIRST, &found,
                            &err);
    if (rc == ERR_NOT_FOUND) {
        policy_name_warning("may_open", name, NULL, false, lines);
    } else if (rc == 0 && user_names_has_alias(r->store, found.row, &has_alias,
                                               &err) == 0) {
        bool is_root = strcmp(found.row, META_ROOT_USER) == 0;
        policy_name_warning("may_open", name,
                            is_root ? USER_NAMES_ROOT : found.row, has_alias,
                            lines);
    }
}

/* Warns of what the policy @new means for the store, however it is applied. */
static void check_sites(struct request *r)
{
    struct buf urls = {0};

    if (site_rules_unbound(r->store, &urls, NULL) == 0 && urls.len > 0) {
        notices_add(r,
                    "these rules bind only this site, and not %s; apply the "
                    "same file there",
                    (const char *)urls.data);
    }
    buf_free(&urls);
}

static void check_store(struct request *r, const struct meta_bucket *bucket,
                        const struct store_policy *new)
{
    bool locks = store_policy_locks(new);

    if (locks && bucket->config[META_CONFIG_OBJECT_LOCK].value == NULL) {
        notices_add(
            r, "the policy enables versioning and Object Lock permanently");
    }
    if (locks && bucket->config[META_CONFIG_REPLICATION].value != NULL) {
        policy_notices_link(r, bucket->name);
    }
    if (new != NULL) {
        check_sites(r);
    }
}

void policy_notices_declared(struct request *r,
                             const struct meta_bucket *bucket,
                             const struct store_policy *new)
{
    struct buf lines = {0};

    policy_warnings(NULL, new, &lines);
    notices_take_lines(r, &lines);
    check_store(r, bucket, new);
}

void policy_notices(struct request *r, const struct meta_bucket *bucket,
                    const struct store_policy *new)
{
    struct store_policy *old = policy_of_bucket(bucket);
    bool reads_old = may(r, "godwit:AdminPolicy");
    bool reads_users = may(r, "godwit:AdminUsers");
    struct buf lines = {0};

    if (!reads_old && store_policy_locks(old)) {
        notices_add(r,
                    "you may not read the present policy; this ends any hold "
                    "or minimum that only it has");
    }
    policy_warnings(reads_old ? old : NULL, new, &lines);
    store_policy_free(old);
    for (size_t i = 0; reads_users && new != NULL &&i < new->count; i++) {
        for (size_t k = 0; k < new->rules[i].openers.count; k++) {
            check_opener(r, new->rules[i].openers.items[k], &lines);
        }
    }
    notices_take_lines(r, &lines);
    if (new != NULL) {
        check_store(r, bucket, new);
    }
}
