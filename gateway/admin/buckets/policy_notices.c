#include "gateway/admin/buckets/policy_notices.h"

#include <string.h>

#include "base/json/json_tree.h"
#include "base/text.h"
#include "base/units.h"
#include "gateway/access/s3_access.h"
#include "gateway/admin/buckets/pattern_guard.h"
#include "gateway/admin/buckets/redact_names.h"
#include "gateway/http/notices.h"
#include "gateway/http/request.h"
#include "meta/tables/objects/meta_cursor.h"
#include "meta/tables/users/command_user.h"
#include "meta/tables/users/user_row.h"
#include "policy/store_policy.h"
#include "store/documents/bucket_policy.h"
#include "store/documents/s3_lifecycle.h"
#include "store/identity/access.h"
#include "store/identity/user_names.h"
#include "store/store.h"

/* ---- what the documents show ---- */

#define GO_AHEAD "deletions and erasures that wait for it go ahead"

static void say_end(const char *what, const struct store_rule *rule,
                    const char *effect, struct buf *lines)
{
    buf_printf(lines, "this %s: rule ", what);
    json_write_quoted(lines, rule->name);
    buf_printf(lines, ", %s ", key_scope_kind(rule->keys));
    json_write_quoted(lines, rule->keys.text);
    buf_printf(lines, "; %s\n", effect);
}

static bool keeps_sealing(const struct store_rule *rule,
                          const struct store_policy *new)
{
    size_t count = new != NULL ? new->count : 0;

    for (size_t i = 0; i < count; i++) {
        const struct store_rule *r = &new->rules[i];
        if (key_scope_has(r->keys, rule->sample) &&
            r->sealing != STORE_SEALING_NONE &&
            (r->sealing == rule->sealing ||
             rule->sealing == STORE_SEALING_AT_REST)) {
            return true;
        }
    }
    return rule->sealing == STORE_SEALING_NONE;
}

/* An empty list allows every zone. */
static bool adds_zones(const struct store_zones *old,
                       const struct store_zones *new)
{
    size_t common = 0;

    for (size_t i = 0; i < old->count; i++) {
        for (size_t k = 0; k < new->count; k++) {
            common += strcmp(old->names[i], new->names[k]) == 0;
        }
    }
    return old->count > 0 && (new->count == 0 || common < new->count);
}

static void say_widened(const struct store_policy *old,
                        const struct store_policy *new, struct buf *lines)
{
    if (new == NULL ? old->data.count + old->servers.count > 0
                    : adds_zones(&old->data, &new->data) ||
                          adds_zones(&old->servers, &new->servers)) {
        buf_str(lines,
                "this ends or widens the residency; the bucket may be stored "
                "in other zones\n");
    }
    for (size_t i = 0; i < old->count; i++) {
        const struct store_rule *rule = &old->rules[i];
        if (store_policy_opens_more(rule, old, new)) {
            say_end("ends or widens may_open", rule,
                    "more users may read the objects", lines);
        }
        if (!keeps_sealing(rule, new)) {
            say_end("ends or changes the sealing", rule,
                    "uploads no longer need that encryption", lines);
        }
        if (store_policy_telling(new, rule->sample) < rule->telling) {
            say_end("ends or lowers access_log", rule,
                    "fewer requests may be logged", lines);
        }
    }
}

static void say_ends(const struct store_policy *old,
                     const struct store_policy *new, struct buf *lines)
{
    if (store_policy_weakens(old, new) != NULL) {
        return; /* it is refused, and ends nothing */
    }
    say_widened(old, new, lines);
    for (size_t i = 0; i < old->count; i++) {
        const struct store_rule *rule = &old->rules[i];
        struct version_lock ended = store_policy_unlocks(rule, new);
        if (ended.hold) {
            say_end("ends a hold", rule, GO_AHEAD, lines);
        }
        if (ended.governance_ms != 0) {
            say_end(
                "ends or shortens a minimum for the versions that are older "
                "than it",
                rule,
                GO_AHEAD
                ", but versions that were uploaded under the rule keep their "
                "retention",
                lines);
        }
    }
}

static void say_purposes(const struct store_words *words, struct buf *lines)
{
    for (size_t i = 0; i < words->count; i++) {
        if (strchr(words->items[i], ',') != NULL) {
            buf_str(lines, "purpose: ");
            json_write_quoted(lines, words->items[i]);
            buf_str(lines, " is one value; write several as [\"a\", \"b\"]\n");
        }
    }
}

static void say_rule(const struct store_rule *rule, struct buf *lines)
{
    say_purposes(&rule->purposes, lines);
    for (size_t i = 0; i < rule->openers.count; i++) {
        if (text_starts(rule->openers.items[i], "arn:")) {
            buf_str(lines, "may_open: ");
            json_write_quoted(lines, rule->openers.items[i]);
            buf_str(lines,
                    " is an ARN, and grants nothing; write the name as godwit "
                    "audit ls does, such as /ann\n");
        }
    }
    if (rule->at_end == STORE_END_ERASE) {
        buf_str(lines, "whenever the rule ");
        json_write_quoted(lines, rule->name);
        buf_str(lines,
                " erases, it wipes the deleted data of all buckets, and "
                "point-in-time recovery cannot go back before that; "
                "\"at_end\": \"delete\" keeps both\n");
    }
}

/* ---- rules that overlap ---- */

/* An empty list allows everything. */
static bool share_no_word(const struct store_words *a,
                          const struct store_words *b)
{
    for (size_t i = 0; i < a->count; i++) {
        for (size_t k = 0; k < b->count; k++) {
            if (strcmp(a->items[i], b->items[k]) == 0) {
                return false;
            }
        }
    }
    return a->count > 0 && b->count > 0;
}

static bool share_no_recipient(const struct store_rule *a,
                               const struct store_rule *b)
{
    for (size_t i = 0; i < a->recipient_count; i++) {
        for (size_t k = 0; k < b->recipient_count; k++) {
            if (memcmp(a->recipients[i], b->recipients[k], OBJECT_RECIPIENT) ==
                0) {
                return false;
            }
        }
    }
    return a->recipient_count > 0 && b->recipient_count > 0;
}

/* Returns what goes wrong where both rules apply, or NULL. */
static const char *conflict_of(const struct store_rule *a,
                               const struct store_rule *b)
{
    if (a->key != NULL && b->key != NULL && strcmp(a->key, b->key) != 0) {
        return "demand different keys, so every upload is refused";
    }
    if (share_no_recipient(a, b)) {
        return "have no recipient in common, so every upload is refused";
    }
    if (share_no_word(&a->purposes, &b->purposes)) {
        return "have no purpose in common, so every upload is refused";
    }
    if (share_no_word(&a->openers, &b->openers)) {
        return "have no user of may_open in common, so nobody can read";
    }
    return NULL;
}

/* Names one conflict for each rule, so that the warnings stay few. */
static void say_conflict(const struct store_policy *p,
                         const struct store_rule *rule, struct buf *lines)
{
    for (size_t i = 0; i < p->count; i++) {
        const struct store_rule *wider = &p->rules[i];
        const char *conflict = conflict_of(wider, rule);
        bool is_wider = key_scope_has(wider->keys, rule->sample);
        bool is_narrower = key_scope_has(rule->keys, wider->sample);
        /* A pair is named at its narrower rule, or else at its later one. */
        bool is_own = is_wider == is_narrower ? wider < rule : is_wider;

        if (conflict != NULL && is_own &&
            key_scope_overlaps(wider->keys, rule->keys)) {
            buf_str(lines, "the rules ");
            json_write_quoted(lines, wider->name);
            buf_str(lines, " and ");
            json_write_quoted(lines, rule->name);
            buf_printf(lines, " %s below %s %s ", conflict,
                       is_wider ? "the" : "a part of the",
                       key_scope_kind(rule->keys));
            json_write_quoted(lines, rule->keys.text);
            buf_char(lines, '\n');
            return;
        }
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
        say_conflict(new, &new->rules[i], lines);
    }
    if (new->redact != NULL) {
        struct json_tree *names = json_tree_of(new->redact);

        redact_names_warn(lines, json_tree_root(names));
        json_tree_free(names);
    }
    if (store_policy_weakens(new, old) != NULL) { /* there is no way back */
        buf_str(lines,
                "nobody can shorten or remove a rule in compliance mode, not "
                "even root\n");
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

static bool has_versions(struct request *r, const char *bucket)
{
    struct meta_cursor c = meta_cursor_versions(r->store->meta, bucket, "");
    bool has = meta_cursor_next(&c) != NULL;

    return meta_cursor_close(&c, 0, NULL) != 0 || has;
}

static void check_zones(struct request *r, const struct meta_bucket *bucket,
                        const struct store_policy *new)
{
    struct store_policy *old = policy_of_bucket(bucket);

    if (new->realm != 0 && (old == NULL || old->realm != new->realm) &&
        has_versions(r, new->bucket)) {
        notices_add(r,
                    "the existing objects can leave old copies outside the "
                    "zones for 8 days, even on servers that join later, and in "
                    "backups of the catalogue; a new bucket avoids that");
    }
    store_policy_free(old);
}

/* Warns of what the policy @new means for the store, however it is applied. */
static void check_store(struct request *r, const struct meta_bucket *bucket,
                        const struct store_policy *new)
{
    if (store_policy_locks(new) &&
        bucket->config[META_CONFIG_OBJECT_LOCK].value == NULL) {
        notices_add(
            r, "the policy enables versioning and Object Lock permanently");
    }
    if (new == nullptr) {
        return;
    }
    check_zones(r, bucket, new);
    if (store_policy_has_patterns(new)) {
        pattern_guard_notice(r, new->bucket);
    }
}

/* A hold or a minimum turns versioning on by itself. */
static void check_versioning(const struct meta_bucket *bucket,
                             const struct store_policy *new, struct buf *lines)
{
    const struct meta_config *c = &bucket->config[META_CONFIG_VERSIONING];

    if ((c->len > 0 && c->value[0] == META_VERSIONING_ENABLED) ||
        store_policy_locks(new)) {
        return;
    }
    for (size_t i = 0; i < new->count; i++) {
        if (new->rules[i].versions_said &&new->rules[i].versions > 0) {
            buf_printf(lines,
                       "versioning is off, so an overwrite keeps no older "
                       "version, whatever \"versions\" says; turn it on with "
                       "godwit bucket set %s --versioning on\n",
                       bucket->name);
            return;
        }
    }
}

static bool expires_earlier(const struct s3_lifecycle_rule *l,
                            const struct store_rule *rule)
{
    const char *prefix = l->prefix != NULL ? l->prefix : "";

    return l->enabled && l->days > 0 &&
           (uint64_t)l->days * DAY_MS < rule->maximum_ms &&
           key_scope_overlaps(key_prefix(prefix), rule->keys);
}

static void check_lifecycle(const struct meta_bucket *bucket,
                            const struct store_policy *new, struct buf *lines)
{
    const struct meta_config *c = &bucket->config[META_CONFIG_LIFECYCLE];
    struct s3_lifecycle l = {0};

    if (c->value == NULL ||
        s3_lifecycle_read(c->value, c->len, &l, NULL) != S3_OK) {
        return;
    }
    for (size_t i = 0; i < new->count; i++) {
        size_t k = 0;

        while (k < l.count && !expires_earlier(&l.rules[k], &new->rules[i])) {
            k++;
        }
        if (k < l.count) {
            buf_str(lines, "the lifecycle rule ");
            json_write_quoted(lines, l.rules[k].id);
            buf_str(lines, " expires objects before the maximum of the rule ");
            json_write_quoted(lines, new->rules[i].name);
            buf_char(lines, '\n');
        }
    }
    s3_lifecycle_free(&l);
}

void policy_notices_declared(struct request *r,
                             const struct meta_bucket *bucket,
                             const struct store_policy *new)
{
    struct store_policy *old = policy_of_bucket(bucket);
    struct buf lines = {0};

    if (old != NULL && may(r, "godwit:AdminPolicy")) {
        say_widened(old, new, &lines);
    }
    store_policy_free(old);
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
    /* The file of godwit apply may be about to change these two settings. */
    if (new != NULL) {
        check_versioning(bucket, new, &lines);
    }
    if (new != NULL &&reads_old) {
        check_lifecycle(bucket, new, &lines);
    }
    notices_take_lines(r, &lines);
    if (new != NULL) {
        check_store(r, bucket, new);
    }
}
