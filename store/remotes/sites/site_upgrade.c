#include "store/remotes/sites/site_upgrade.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/json/json_merge.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/names.h"
#include "client/s3_client.h"
#include "policy/store_policy.h"
#include "store/jobs/job.h"
#include "store/remotes/sites/site_group.h"
#include "store/remotes/sites/site_rules.h"

/* It beats the rules that a site had before, whose stamp is 1, and loses to any
 * that an operator applies. */
constexpr uint64_t MERGED_STAMP = 2;

/* ---- one bucket ---- */

struct merge {
    const struct json_node *roots[SITES_MAX];
    size_t count;
    struct json_writer w;
};

static bool is_equal(const struct json_node *a, const struct json_node *b)
{
    char *first = json_merge_text(a), *second = json_merge_text(b);
    bool equal = strcmp(first, second) == 0;

    free(first);
    free(second);
    return equal;
}

/* Returns how many of the first @count policies have @rule. */
static size_t count_rule(const struct merge *m, size_t count,
                         const struct json_node *rule)
{
    size_t found = 0;

    for (size_t i = 0; i < count; i++) {
        JSON_EACH (other, m->roots[i], "rules") {
            found += is_equal(rule, other);
        }
    }
    return found;
}

static void copy(struct json_writer *w, const struct json_node *from,
                 const char *const *paths)
{
    for (; *paths != nullptr; paths++) {
        const struct json_node *n = json_at(from, *paths);
        if (n != nullptr) {
            buf_append(json_write_value(w, n->name), n->raw, n->raw_len);
        }
    }
}

/* Its text stays in "about", so that the operator can see what is missing. */
static void write_restrictions(struct json_writer *w, size_t site,
                               const struct json_node *rule, size_t number)
{
    char *text = json_merge_text(rule);

    json_write_object(w, nullptr);
    json_write_textf(w, "name", "site-%zu-rule-%zu", site + 1, number);
    json_write_textf(w, "about", "Only some sites had %s", text);
    copy(w, rule, STRINGS("prefix", "pattern", "privacy"));
    json_write_object(w, "retention");
    copy(w, rule,
         STRINGS("retention.minimum", "retention.mode", "retention.hold"));
    json_write_end(w);
    json_write_end(w);
    free(text);
}

static void write_rules(struct merge *m)
{
    json_write_array(&m->w, "rules");
    for (size_t i = 0; i < m->count; i++) {
        size_t number = 0;
        JSON_EACH (rule, m->roots[i], "rules") {
            number++;
            if (count_rule(m, i, rule) > 0) {
                continue;
            }
            if (count_rule(m, m->count, rule) == m->count) {
                buf_append(json_write_value(&m->w, nullptr), rule->raw,
                           rule->raw_len);
            } else {
                write_restrictions(&m->w, i, rule, number);
            }
        }
    }
    json_write_object(&m->w, nullptr);
    json_write_text(&m->w, "name", SITE_UNSETTLED_RULE);
    json_write_finish(&m->w);
}

/* Writes a member that is for the whole bucket, if any policy has it. */
static int write_member(struct merge *m, const char *name, struct err *err)
{
    const struct json_node *first = nullptr;

    for (size_t i = 0; i < m->count; i++) {
        const struct json_node *n = json_at(m->roots[i], name);
        if (n != nullptr && first == nullptr) {
            first = n;
            copy(&m->w, m->roots[i], STRINGS(name));
        } else if (n != nullptr && !is_equal(first, n)) {
            return err_set(err, ERR_BAD_INPUT, "%s: differs", name);
        }
    }
    return 0;
}

int site_upgrade_merge(const char *const *policies, size_t count,
                       struct buf *out, struct err *err)
{
    const char *const *name =
        STRINGS("version", "bucket", "subject", "redact", "residency");
    struct merge m = {.count = count, .w = json_write_start(out)};
    struct json_tree *trees[SITES_MAX] = {};
    struct store_policy *policy = nullptr;
    int rc = 0;

    CHECK(count <= SITES_MAX);
    for (size_t i = 0; i < count; i++) {
        trees[i] = json_tree_of(policies[i]);
        m.roots[i] = json_tree_root(trees[i]);
    }
    for (; *name != nullptr && rc == 0; name++) {
        rc = write_member(&m, *name, err);
    }
    write_rules(&m);
    if (rc == 0 && store_policy_read(out->data, out->len, &policy, err) != 0) {
        rc = ERR_BAD_INPUT;
    }
    store_policy_free(policy);
    for (size_t i = 0; i < count; i++) {
        json_tree_free(trees[i]);
    }
    return rc;
}

/* ---- the group ---- */

struct offers {
    const struct site_items *of[SITES_MAX];
    size_t count;
};

/* Appends the merged item for @rules to @out, unless all sites that have their
 * bucket agree, or a site before number @at has rules for it. */
static int merge_bucket(const struct offers *o, size_t at,
                        const struct site_item *rules, struct site_items *out,
                        struct err *err)
{
    [[gnu::cleanup(buf_free)]] struct buf text = {};
    const char *id = site_subject(rules), *policies[SITES_MAX];
    bool differ = false;
    size_t count = 0;

    for (size_t i = 0; i < o->count; i++) {
        const struct site_item *other = site_find(o->of[i], rules->name);
        if (i < at && other != nullptr) {
            return 0;
        }
        if (site_find_note(o->of[i], SITE_BUCKET, id) != nullptr) {
            policies[count++] = site_text(other);
            differ = differ || !site_rules_are_equal(rules, other);
        }
    }
    if (!differ) {
        return 0;
    }
    if (site_upgrade_merge(policies, count, &text, err) != 0) {
        return err_wrap(err, ERR_BAD_INPUT, "bucket %.*s",
                        (int)strcspn(id, "\n"), id);
    }
    site_make_note(SITE_RULES, id, (const char *)text.data, MERGED_STAMP, out);
    return 0;
}

static int merge_all(struct store *store, const struct offers *o,
                     struct err *err)
{
    [[gnu::cleanup(site_items_free)]] struct site_items items = {};

    for (size_t i = 0; i < o->count; i++) {
        for (size_t n = 0; n < o->of[i]->count; n++) {
            const struct site_item *item = &o->of[i]->list[n];
            if (site_kind_of(item->name) == SITE_RULES &&
                merge_bucket(o, i, item, &items, err) != 0) {
                return ERR_BAD_INPUT;
            }
        }
    }
    /* It comes last, here and on its way to the other sites. */
    site_rules_note_sharing(&items);
    return site_store(store, &items, err);
}

/* The status is asked second, so the rules are from before any sharing. */
static int ask(struct store *store, struct job *job, const struct site *site,
               struct site_items *rules, bool *shares, struct err *err)
{
    struct s3_client *client = nullptr;
    struct json_tree *status = nullptr;
    int rc = site_client(store, site, &client, err);

    if (rc != 0) {
        return rc;
    }
    job_use_client(job, client);
    rc = site_rules_fetch(client, rules, err);
    if (rc == 0) {
        rc = site_ask_status(client, &status, err);
    }
    *shares = json_is_true(json_tree_root(status), "shares_rules");
    json_tree_free(status);
    job_use_client(job, nullptr);
    s3_client_free(client);
    return rc;
}

int site_upgrade(struct store *store, struct job *job,
                 const struct site_state *s, struct err *err)
{
    const struct site *const others[] = {s->next, s->previous, nullptr};
    struct site_items theirs[SITES_MAX - 1] = {};
    struct offers o = {.of = {&s->present}, .count = 1};
    bool shares = false;
    int rc = 0;

    CHECK(s->next != nullptr);
    for (size_t i = 0; others[i] != nullptr && rc == 0 && !shares; i++) {
        o.of[o.count++] = &theirs[i];
        if (ask(store, job, others[i], &theirs[i], &shares, err) != 0) {
            rc = err_wrap(err, ERR_UNAVAILABLE, "%s", others[i]->url);
        }
    }
    if (rc == 0 && !shares) {
        rc = merge_all(store, &o, err);
    }
    site_items_free(&theirs[0]);
    site_items_free(&theirs[1]);
    return rc;
}
