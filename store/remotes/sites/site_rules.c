#include "store/remotes/sites/site_rules.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/json/json_merge.h"
#include "base/json/json_tree.h"
#include "base/mem.h"
#include "base/monitor/alarm.h"
#include "client/s3_client.h"
#include "meta/meta.h"
#include "meta/tables/buckets/command_bucket.h"
#include "meta/tables/replication/meta_link.h"
#include "meta/tables/replication/meta_site.h"
#include "policy/kept_locks.h"
#include "policy/store_policy.h"
#include "store/objects/bucket_rules.h"
#include "store/open/layout.h"
#include "store/open/open.h"
#include "store/remotes/sites/site_group.h"
#include "store/remotes/sites/site_preview.h"
#include "store/rewrite/recode.h"
#include "store/store.h"

#define DIGEST_TEXT 9

static const struct alarm_kind unshared_alarm ALARM_IS_ADVICE = {
    "site-rules-unshared",
    "The sites do not have the same rules for their buckets.",
    "Keep each policy in a file, and apply it at every site, unless the sites "
    "are meant to differ. The alternative, godwit site share-rules, is "
    "experimental."};

static const struct alarm_kind refused_alarm = {
    "site-rules-refused",
    "This site cannot apply the rules that the other sites have for a bucket.",
    "Apply a policy that all sites can keep. Until then, the bucket has its "
    "earlier rules here."};

bool site_rules_are_shared(const struct site_items *items)
{
    return site_exists(site_find_note(items, SITE_SHARING, ""));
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

/* ---- beginning to share ---- */

static char *without_spaces(const struct site_item *rules)
{
    struct json_tree *tree = json_tree_of(site_text(rules));
    const struct json_node *root = json_tree_root(tree);
    char *text = root != NULL ? json_merge_text(root) : mem_strdup("");

    json_tree_free(tree);
    return text;
}

static bool is_same_policy(const struct site_item *a, const struct site_item *b)
{
    char *first = without_spaces(a), *second = without_spaces(b);
    bool same = strcmp(first, second) == 0;

    free(first);
    free(second);
    return same;
}

/* Refuses if a bucket has one policy in @a and another in @b. If the two have
 * yet to merge their objects, no policy counts as another: a maximum would
 * delete what it was never meant for. */
static int check_alike(const struct site_items *a, const struct site_items *b,
                       bool merges, struct err *err)
{
    for (size_t i = 0; i < a->count; i++) {
        const struct site_item *rules = &a->list[i], *other;
        if (site_kind_of(rules->name) != SITE_RULES) {
            continue;
        }
        other = site_find(b, rules->name);
        if (!is_same_policy(rules, other) &&
            (other != NULL ||
             (merges &&
              site_find_note(b, SITE_BUCKET, site_subject(rules)) != NULL))) {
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

static int read_offer(struct s3_client *client, struct site_items *out,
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

static int fetch_from(struct store *store, const struct site *site,
                      struct site_items *out, struct err *err)
{
    struct s3_client *client = NULL;
    int rc = site_client(store, site, &client, err);

    if (rc == 0) {
        rc = read_offer(client, out, err);
    }
    s3_client_free(client);
    return rc == 0 ? 0 : err_wrap(err, ERR_PRECONDITION, "%s", site->url);
}

/* Says what each site will delete by the rules that only others have. */
static void foresee(struct store *store, const struct site_state *s,
                    const struct site_items *const ring[SITES_MAX],
                    struct buf *lines)
{
    const struct site *sites[SITES_MAX] = {s->own, s->next, s->previous};
    struct site_preview p = {.store = store,
                             .own = s->own,
                             .began_ms = clock_mono_ms(),
                             .lines = lines};

    for (size_t i = 0; i < SITES_MAX; i++) {
        const struct site_items *first = ring[(i + 1) % SITES_MAX];
        for (size_t n = 1; n < SITES_MAX && sites[i] != NULL; n++) {
            const struct site_items *from = ring[(i + n) % SITES_MAX];
            for (size_t k = 0; k < from->count; k++) {
                const struct site_item *rules = &from->list[k];
                if (site_kind_of(rules->name) == SITE_RULES &&
                    site_find(ring[i], rules->name) == NULL &&
                    (from == first || site_find(first, rules->name) == NULL)) {
                    site_preview_rules(&p, sites[i], site_text(rules));
                }
            }
        }
    }
}

static int check_group(struct store *store, const struct site_state *s,
                       struct buf *lines, struct err *err)
{
    struct site_items next = {.count = 0}, previous = {.count = 0};
    const struct site_items *ring[SITES_MAX] = {&s->present, &next, &previous};
    int rc;

    if (s->next == NULL) {
        return err_set(err, ERR_PRECONDITION, SITE_NO_GROUP);
    }
    rc = fetch_from(store, s->next, &next, err);
    if (rc == 0 && s->previous != NULL) {
        rc = fetch_from(store, s->previous, &previous, err);
    }
    for (size_t i = 0; i < SITES_MAX && rc == 0; i++) {
        rc = check_alike(ring[i], ring[(i + 1) % SITES_MAX], false, err);
    }
    if (rc == 0) {
        foresee(store, s, ring, lines);
    }
    site_items_free(&next);
    site_items_free(&previous);
    return rc;
}

int site_rules_share(struct store *store, struct buf *lines, struct err *err)
{
    struct site_state s = {.own = NULL};
    int rc = site_state_read(store, false, &s, err);

    if (rc == 0 && !site_rules_are_shared(&s.stored)) {
        rc = check_group(store, &s, lines, err);
    }
    site_state_free(&s);
    if (rc != 0) {
        return rc;
    }
    return site_set_note(store, SITE_SHARING, "", "rules", err);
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

int site_rules_join(struct store *store, const struct site_state *here,
                    struct s3_client *client, const struct site_items *there,
                    struct site_items *first, struct err *err)
{
    struct site_items theirs = {.count = 0};
    int rc = 0;

    if (is_group(there) && !site_rules_are_shared(there)) {
        return err_set(err, ERR_PRECONDITION,
                       "the site group does not share rules yet; first run "
                       "godwit site share-rules at one of its sites");
    }
    if (read_offer(client, &theirs, err) != 0) {
        rc = err_wrap(err, ERR_PRECONDITION, "the other cluster");
    }
    if (rc == 0) {
        rc = check_alike(&here->present, &theirs, true, err);
    }
    if (rc == 0) {
        rc = check_alike(&theirs, &here->present, true, err);
    }
    site_make_note(SITE_SHARING, "", "rules", store_date_ms(store), first);
    site_items_free(&theirs);
    return rc;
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

int site_rules_apply(struct store *store, const char *bucket,
                     const struct site_item *item, struct err *err)
{
    struct buf text = {0}, command = {0};
    int rc = recode_keep_wanted(store, bucket, err);

    buf_str(&text, site_text(item));
    if (rc == 0 && text.len > 0) {
        rc = prepare(store, &text, err);
    }
    if (rc == 0) {
        COMMAND(&command, BUCKET_CONFIG, .bucket = bytes_of(bucket),
                .kind = META_CONFIG_STORE_POLICY, .value = bytes_of_buf(&text));
        command_add_more(&command, 0,
                         &(struct command_more){.keeps_link = true});
        rc = site_propose(store, &command, err);
        bucket_rules_forget(store, bucket);
    }
    buf_free(&text);
    return rc;
}

/* ---- warnings ---- */

int site_rules_unbound(struct store *store, struct buf *urls, struct err *err)
{
    struct meta_remote *remotes = NULL;
    size_t count = 0;
    bool shared = false;
    int rc = meta_site_has(store->meta, SITE_SHARING_NAME, &shared, err);

    if (rc != 0 || shared) {
        return rc;
    }
    rc = meta_remotes(store->meta, &remotes, &count, err);
    for (size_t i = 0; i < count; i++) {
        if (site_owns_remote(&remotes[i])) {
            buf_printf(urls, "%s%s", urls->len > 0 ? " and " : "",
                       remotes[i].url);
        }
    }
    meta_remotes_free(remotes, count);
    return rc;
}

uint64_t site_rules_digest(const struct site_items *items)
{
    uint64_t sum = 0;

    for (size_t i = 0; i < items->count; i++) {
        if (site_kind_of(items->list[i].name) == SITE_RULES) {
            sum += site_digest(&items->list[i]);
        }
    }
    return sum;
}

/* Returns the first rules in @a that @b does not have, or NULL. */
static const struct site_item *find_unmatched(const struct site_items *a,
                                              const struct site_items *b)
{
    for (size_t i = 0; i < a->count; i++) {
        const struct site_item *rules = &a->list[i];
        if (site_kind_of(rules->name) == SITE_RULES &&
            !is_same_policy(rules, site_find(b, rules->name))) {
            return rules;
        }
    }
    return NULL;
}

void site_rules_compare(const struct site_state *s, const struct site *site,
                        struct s3_client *client, struct buf *differences)
{
    struct site_items theirs = {.count = 0};
    bool is_read =
        client != NULL && read_offer(client, &theirs, &(struct err){{0}}) == 0;
    const struct site_item *rules = find_unmatched(&s->present, &theirs);

    if (rules == NULL) {
        rules = find_unmatched(&theirs, &s->present);
    }
    if (rules != NULL) {
        buf_printf(differences, "%s%s %s, first for bucket %.*s.",
                   differences->len > 0 ? " " : "", site->url,
                   is_read ? "has other rules"
                           : "cannot be asked, and may have other rules",
                   bucket_length(rules), site_subject(rules));
    }
    site_items_free(&theirs);
}

void site_rules_advise(const struct buf *differences)
{
    if (differences->len > 0) {
        alarm_raise(&unshared_alarm, 0, "%s", (const char *)differences->data);
    } else {
        alarm_clear(&unshared_alarm, 0);
    }
}

void site_rules_report(const struct site_state *s)
{
    bool shared = s != NULL && site_rules_are_shared(&s->stored);

    if (s == NULL || shared) {
        alarm_clear(&unshared_alarm, 0);
    }
    for (size_t i = 0; shared && i < s->stored.count; i++) {
        const struct site_item *item = &s->stored.list[i];
        if (site_kind_of(item->name) == SITE_RULES && site_exists(item) &&
            item->trouble != NULL) {
            alarm_raise(&refused_alarm, 0, "Bucket %.*s: %s.",
                        bucket_length(item), site_subject(item), item->trouble);
            return;
        }
    }
    alarm_clear(&refused_alarm, 0);
}
