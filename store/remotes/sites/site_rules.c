#include "store/remotes/sites/site_rules.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/json/json_merge.h"
#include "base/json/json_tree.h"
#include "base/mem.h"
#include "base/monitor/alarm.h"
#include "client/s3_client.h"
#include "meta/meta.h"
#include "meta/tables/buckets/command_bucket.h"
#include "meta/tables/buckets/command_record.h"
#include "policy/kept_locks.h"
#include "policy/store_policy.h"
#include "store/objects/bucket_rules.h"
#include "store/open/layout.h"
#include "store/open/open.h"
#include "store/remotes/sites/site_group.h"
#include "store/remotes/sites/site_upgrade.h"
#include "store/rewrite/recode.h"
#include "store/store.h"

#define DIGEST_TEXT 9

static const struct alarm_kind differ_alarm = {
    "site-rules-differ",
    "The sites had different rules for a bucket before their upgrade.",
    "Apply the policy that all sites are to have, without the "
    "rule " SITE_UNSETTLED_RULE
    ". Until then, a rule that only some sites had deletes nothing (godwit "
    "policy show BUCKET)."};

static const struct alarm_kind refused_alarm = {
    "site-rules-refused",
    "This site cannot apply the rules that the other sites have for a bucket.",
    "Apply a policy that all sites can keep. Until then, the bucket has its "
    "earlier rules here."};

bool site_rules_are_shared(const struct site_items *items)
{
    return site_exists(site_find_note(items, SITE_SHARING, ""));
}

void site_rules_note_sharing(struct site_items *out)
{
    site_make_note(SITE_SHARING, "", "rules", 1, out);
}

static int bucket_length(const struct site_item *rules)
{
    return (int)strcspn(site_subject(rules), "\n");
}

/* ---- replaced policies ---- */

/* A policy names its bucket, so its digest alone names the note. */
static const struct site_item *find_replaced(const struct site_state *s,
                                             uint64_t digest,
                                             char id[DIGEST_TEXT])
{
    snprintf(id, DIGEST_TEXT, "%08" PRIx32, (uint32_t)digest);
    return site_find_note(&s->stored, SITE_REPLACED, id);
}

static void note_replaced(const struct site_state *s, uint64_t digest,
                          bool replaced, uint64_t now_ms,
                          struct site_items *out)
{
    char id[DIGEST_TEXT];
    const struct site_item *note = find_replaced(s, digest, id);

    if (digest != 0 && site_exists(note) != replaced) {
        site_make_note(SITE_REPLACED, id, replaced ? "1" : "",
                       site_stamp_after(note, now_ms), out);
    }
}

void site_rules_note_change(const struct site_state *s, uint64_t replaced,
                            const struct site_item *next, uint64_t now_ms,
                            struct site_items *out)
{
    if ((uint32_t)replaced != (uint32_t)site_digest(next)) {
        note_replaced(s, replaced, true, now_ms, out);
    }
    note_replaced(s, site_digest(next), false, now_ms, out);
}

bool site_rules_merge_locks(const struct site_state *s,
                            const struct site_item *item, struct buf *value)
{
    const struct site_item *present = site_find(&s->present, item->name);
    struct buf text = {0}, kept = {0};
    struct json_tree *next;
    char id[DIGEST_TEXT];

    if (present == NULL ||
        site_exists(find_replaced(s, site_digest(present), id))) {
        return false;
    }
    next = json_tree_of(site_text(item));
    kept_locks_add(site_text(present),
                   site_exists(item) ? json_tree_root(next) : NULL, &text,
                   &kept);
    if (kept.len > 0) {
        buf_printf(value, "+%s", (const char *)text.data);
    }
    buf_free(&text);
    buf_free(&kept);
    json_tree_free(next);
    return value->len > 0;
}

/* ---- joining ---- */

static char *without_spaces(const struct site_item *rules)
{
    struct json_tree *tree = json_tree_of(site_text(rules));
    const struct json_node *root = json_tree_root(tree);
    char *text = root != NULL ? json_merge_text(root) : mem_strdup("");

    json_tree_free(tree);
    return text;
}

bool site_rules_are_equal(const struct site_item *a, const struct site_item *b)
{
    char *first = without_spaces(a), *second = without_spaces(b);
    bool same = strcmp(first, second) == 0;

    free(first);
    free(second);
    return same;
}

/* Refuses if a bucket of both has a policy in @a, and another or none in @b. A
 * maximum would delete what it was never meant for. */
static int check_alike(const struct site_items *a, const struct site_items *b,
                       struct err *err)
{
    for (size_t i = 0; i < a->count; i++) {
        const struct site_item *rules = &a->list[i];
        if (site_kind_of(rules->name) == SITE_RULES &&
            site_find_note(b, SITE_BUCKET, site_subject(rules)) != NULL &&
            !site_rules_are_equal(rules, site_find(b, rules->name))) {
            return err_set(err, ERR_PRECONDITION,
                           "bucket %.*s: its rules differ between the sites; "
                           "first apply the same policy file at each, or, if "
                           "one has none, run godwit policy rm at the other",
                           bucket_length(rules), site_subject(rules));
        }
    }
    return 0;
}

int site_rules_offer(struct store *store, struct buf *out, struct err *err)
{
    struct site_state s = {.own = NULL};
    int rc = site_state_read(store, true, &s, err);

    for (size_t i = 0; i < s.present.count && rc == 0; i++) {
        enum site_kind kind = site_kind_of(s.present.list[i].name);
        if (kind == SITE_BUCKET || kind == SITE_RULES) {
            site_item_encode(&s.present.list[i], out);
        }
    }
    site_state_free(&s);
    return rc;
}

int site_rules_fetch(struct s3_client *client, struct site_items *out,
                     struct err *err)
{
    struct buf body = {0};
    int rc = s3_client_ask(client, "GET", SITE_RULES_PATH, NULL, &body, err);

    if (rc == 0) {
        rc = site_decode(body.data, body.len, out, err);
        site_sort(out);
    }
    buf_free(&body);
    return rc;
}

static bool is_group(const struct site_items *items)
{
    for (size_t i = 0; i < items->count; i++) {
        if (site_kind_of(items->list[i].name) == SITE_SITE) {
            return true;
        }
    }
    return false;
}

int site_rules_join(const struct site_state *here, struct s3_client *client,
                    const struct site_items *there, struct err *err)
{
    [[gnu::cleanup(site_items_free)]] struct site_items theirs = {};

    if (is_group(there) && !site_rules_are_shared(there)) {
        return err_set(err, ERR_PRECONDITION,
                       "the site group does not share its rules yet; upgrade "
                       "one of its sites, and wait until all are synced");
    }
    if (site_rules_fetch(client, &theirs, err) != 0) {
        return err_wrap(err, ERR_PRECONDITION, "the other cluster");
    }
    int rc = check_alike(&here->present, &theirs, err);

    return rc != 0 ? rc : check_alike(&theirs, &here->present, err);
}

/* ---- applying ---- */

/* A missing master key is no obstacle: the rule then refuses uploads. */
static int prepare(struct store *store, const struct buf *text, struct err *err)
{
    struct store_policy *policy = NULL;
    int rc = store_policy_read(text->data, text->len, &policy, err);

    if (rc == 0 && policy->realm != 0) {
        rc = err_set(err, ERR_PRECONDITION, "sites cannot share a residency");
    }
    for (size_t i = 0; rc == 0 && i < policy->count; i++) {
        const struct store_rule *rule = &policy->rules[i];
        if (rule->recode_ms > 0) {
            rc = store_check_segments(store, rule->recode, err);
        }
        if (rc == 0 && rule->recode_ms > 0) {
            rc = layout_add_policy(store, rule->recode, policy, false, err);
        }
    }
    store_policy_free(policy);
    return rc;
}

int site_rules_apply(struct store *store, const struct meta_bucket *bucket,
                     const struct site_item *item, struct err *err)
{
    const struct meta_config *read = &bucket->config[META_CONFIG_STORE_POLICY];
    struct buf text = {0}, command = {0};
    int rc = recode_keep_wanted(store, bucket->name, err);

    buf_str(&text, site_text(item));
    if (rc == 0 && text.len > 0) {
        rc = prepare(store, &text, err);
    }
    if (rc == 0) {
        COMMAND(&command, BUCKET_CONFIG, .bucket = bytes_of(bucket->name),
                .kind = META_CONFIG_STORE_POLICY, .value = bytes_of_buf(&text));
        command_add_more(&command, 0,
                         &(struct command_more){.keeps_link = true});
        command_config_replaces(&command, bytes_at(read->value, read->len));
        rc = site_propose(store, &command, err);
        bucket_rules_forget(store, bucket->name);
    }
    buf_free(&text);
    return rc;
}

/* ---- alarms ---- */

static bool is_unsettled(const struct site_item *rules)
{
    struct json_tree *tree = json_tree_of(site_text(rules));
    bool is = false;

    JSON_EACH (rule, json_tree_root(tree), "rules") {
        is = is || json_is_text(rule, "name", SITE_UNSETTLED_RULE);
    }
    json_tree_free(tree);
    return is;
}

void site_rules_report(const struct site_state *s, const char *obstacle)
{
    const struct site_item *refused = nullptr, *unsettled = nullptr;

    for (size_t i = s != nullptr ? s->stored.count : 0; i-- > 0;) {
        const struct site_item *item = &s->stored.list[i];
        if (site_kind_of(item->name) == SITE_RULES && site_exists(item)) {
            refused = item->trouble != nullptr ? item : refused;
            unsettled = is_unsettled(item) ? item : unsettled;
        }
    }
    if (refused != nullptr) {
        alarm_raise(&refused_alarm, 0, "Bucket %.*s: %s.",
                    bucket_length(refused), site_subject(refused),
                    refused->trouble);
    } else {
        alarm_clear(&refused_alarm, 0);
    }
    if (obstacle != nullptr) {
        alarm_raise(&differ_alarm, 0,
                    "No rules are shared until each site has the same policy "
                    "for %s.",
                    obstacle);
    } else if (unsettled != nullptr) {
        alarm_raise(&differ_alarm, 0, "The first such bucket is %.*s.",
                    bucket_length(unsettled), site_subject(unsettled));
    } else {
        alarm_clear(&differ_alarm, 0);
    }
}
