#include "meta/restore/provider_rules.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/buf.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/text.h"
#include "crypto/digest.h"
#include "meta/restore/narrow.h"
#include "meta/restore/rights.h"

#define RULE "rule:"
#define POLICY_ROWS "/policy:"
#define POLICY_ITEMS "user\n" POLICY_ROWS
#define SETTINGS_MAX 100 /* IAM_LIST_MAX: a longer record cannot be read */

struct merge {
    const struct rule_policies *policies;
    provider_needs_f *needs;
    void *arg;
};

/* One state of a rule. */
struct side {
    const struct site_items *all;
    const char *names; /* each after a comma */
    /* JSON arrays: all its policies, and those that cannot stay whole. */
    struct buf whole, rest;
};

/* ---- policies ---- */

static const struct site_item *find_managed(const struct site_items *all,
                                            const char *name)
{
    for (size_t i = 0; i < all->count; i++) {
        const char *item = all->list[i].name;
        if (text_starts(item, POLICY_ITEMS) &&
            strcasecmp(item + strlen(POLICY_ITEMS), name) == 0) {
            return &all->list[i];
        }
    }
    return NULL;
}

/* Returns a copy of the document of the policy @name, or NULL. */
static char *document_of(const struct merge *m, const struct site_items *all,
                         const char *name)
{
    const struct site_item *managed = find_managed(all, name);
    const char *built_in = m->policies->built_in(name);

    if (managed != NULL) {
        return rights_document(managed);
    }
    return built_in != NULL ? mem_strdup(built_in) : NULL;
}

/* Returns a copy of the next name in *@list, or NULL. */
static char *next_name(const char **list)
{
    const char *name = *list + strspn(*list, ", ");
    const size_t len = strcspn(name, ",");

    *list = name + len;
    return len > 0 ? mem_strndup(name, len) : NULL;
}

static bool lists(const char *list, const char *name)
{
    bool found = false;

    for (char *one; !found && (one = next_name(&list)) != NULL; free(one)) {
        found = strcmp(one, name) == 0;
    }
    return found;
}

/* The array is complete after each call. */
static void add_document(struct buf *array, const char *document)
{
    array->len--;
    buf_printf(array, "%s%s]", array->len > 1 ? "," : "", document);
}

/* ---- one rule, which is its id and then its policies ---- */

static struct side open_side(const struct merge *m,
                             const struct site_items *all,
                             const struct json_node *rule)
{
    struct side s = {
        .all = all,
        .names = rule != NULL ? rule->text + strcspn(rule->text, ",") : ""};
    const char *list = s.names;

    buf_str(&s.whole, "[]");
    buf_str(&s.rest, "[]");
    for (char *name; (name = next_name(&list)) != NULL; free(name)) {
        char *document = document_of(m, all, name);
        if (document != NULL) {
            add_document(&s.whole, document);
        }
        free(document);
    }
    return s;
}

/* Returns true if the restored rule can name this policy, which only @own has.
 * The name of an edited or removed policy would mean something else. */
static bool stays_whole(const struct merge *m, const struct side *own,
                        const struct side *other, const char *name,
                        const char *document)
{
    char *twin = document_of(m, other->all, name);
    const bool is_new = twin == NULL && own->all == m->policies->now;
    const bool stays =
        (is_new || (twin != NULL && strcmp(twin, document) == 0)) &&
        narrow_allows_no_more(document, &other->whole);

    if (stays && is_new) {
        m->needs(m->arg, site_subject(find_managed(own->all, name)), NULL);
    }
    free(twin);
    return stays;
}

/* Appends the policies of @own that stay to @rule, and the others to its rest.
 */
static void sort_policies(const struct merge *m, struct side *own,
                          const struct side *other, struct buf *rule)
{
    const bool is_later = own->all == m->policies->now;
    const char *list = own->names;

    for (char *name; (name = next_name(&list)) != NULL; free(name)) {
        char *document = document_of(m, own->all, name);
        bool stays;
        if (lists(other->names, name)) {
            stays = !is_later;
        } else if (document == NULL) { /* which denies everything */
            stays = is_later;
        } else if (!(stays = stays_whole(m, own, other, name, document))) {
            add_document(&own->rest, document);
        }
        if (stays) {
            buf_printf(rule, ",%s", name);
        }
        free(document);
    }
}

/* store/identity/iam_record.h describes the record. */
static void add_new_policy(const struct merge *m, const struct buf *document,
                           struct buf *rule)
{
    const unsigned sum = crc32c(0, document->data, document->len);
    char *row = mem_printf(POLICY_ROWS "restored-%zu-%08x", document->len, sum);
    char *id = mem_printf("ANPA%09zu%08X", document->len, sum);
    struct buf record = {0};
    struct json_writer w = json_write_start(&record);

    json_write_text(&w, "path", "/");
    json_write_text(&w, "id", id);
    json_write_object(&w, "policies");
    json_write_text(&w, "v1", (const char *)document->data);
    json_write_end(&w);
    buf_str(json_write_value(&w, "attached"), "{}");
    buf_str(json_write_value(&w, "inactive"), "{}");
    buf_str(json_write_value(&w, "about"),
            "{\"default\":\"v1\",\"newest\":\"1\",\"v1\":\"0\"}");
    json_write_finish(&w);
    m->needs(m->arg, row, (const char *)record.data);
    buf_printf(rule, ",%s", row + strlen(POLICY_ROWS));
    buf_free(&record);
    free(id);
    free(row);
}

/* One of @then and @now may be NULL, and @latest is the last that is not.
 * Returns false if nothing is left. */
static bool write_rule(const struct merge *m, struct json_writer *w,
                       const struct json_node *latest,
                       const struct json_node *then,
                       const struct json_node *now)
{
    const size_t id_len = strcspn(latest->text, ",");
    struct side old = open_side(m, m->policies->then, then);
    struct side new = open_side(m, m->policies->now, now);
    struct buf rule = {0}, shared = {0};
    bool is_left;

    buf_printf(&rule, "%.*s", (int)id_len, latest->text);
    sort_policies(m, &old, &new, &rule);
    sort_policies(m, &new, &old, &rule);
    narrow_identity_policies(&old.rest, &new.rest, &shared);
    if (shared.len > 0) {
        add_new_policy(m, &shared, &rule);
    }
    is_left = rule.len > id_len;
    if (is_left) {
        json_write_text(w, latest->name, (const char *)rule.data);
    }
    buf_free(&shared);
    buf_free(&rule);
    buf_free(&old.whole);
    buf_free(&old.rest);
    buf_free(&new.whole);
    buf_free(&new.rest);
    return is_left;
}

/* ---- the record ---- */

static bool admits(const char *setting)
{
    return text_starts(setting, "client:") || strcmp(setting, "keys") == 0 ||
           strcmp(setting, "policy_claim") == 0 ||
           strcmp(setting, "nested") == 0;
}

static void copy_member(struct json_writer *w, const struct json_node *n)
{
    buf_append(json_write_value(w, n->name), n->raw, n->raw_len);
}

/* Returns the number of settings. */
static size_t write_settings(const struct merge *m, struct json_writer *w,
                             const struct json_node *then,
                             const struct json_node *now)
{
    size_t count = 0;

    json_write_object(w, then->name);
    for (const struct json_node *n = then->first; n != NULL; n = n->next) {
        const struct json_node *later = json_tree_member(now, n->name);
        if (text_starts(n->name, RULE)) {
            count += write_rule(m, w, later != NULL ? later : n, n, later);
        } else if (!admits(n->name) ||
                   (later != NULL && strcmp(n->text, later->text) == 0)) {
            copy_member(w, n);
            count++;
        }
    }
    for (const struct json_node *n = now != NULL ? now->first : NULL; n != NULL;
         n = n->next) {
        if (text_starts(n->name, RULE) &&
            json_tree_member(then, n->name) == NULL) {
            count += write_rule(m, w, n, NULL, n);
        }
    }
    json_write_end(w);
    return count;
}

static void write_record(const struct merge *m, const struct json_node *then,
                         const struct json_node *now, struct buf *out)
{
    struct json_writer w = json_write_start(out);
    size_t settings = 0;

    for (const struct json_node *n = then->first; n != NULL; n = n->next) {
        if (strcmp(n->name, "about") == 0) {
            settings = write_settings(m, &w, n, json_at(now, "about"));
        } else {
            copy_member(&w, n);
        }
    }
    json_write_finish(&w);
    if (settings > SETTINGS_MAX) { /* leaving out a rule could grant */
        buf_clear(out);
    }
}

void provider_rules_narrow(const struct rule_policies *policies,
                           struct command_bytes then, struct command_bytes now,
                           struct buf *out, provider_needs_f *needs, void *arg)
{
    const struct merge m = {policies, needs, arg};
    struct json_tree *a = narrow_parse(then), *b = narrow_parse(now);
    const struct json_node *old = json_tree_root(a), *new = json_tree_root(b);

    if (old != NULL && json_is_text(new, "id", json_text_or(old, "id", ""))) {
        write_record(&m, old, new, out);
    }
    json_tree_free(a);
    json_tree_free(b);
}
