#include "cli/remotes/move_godwit.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "store/remotes/moves/move_rules.h"

void move_godwit_free(struct old_godwit *old)
{
    answer_free(&old->usage);
    answer_free(&old->erasures.items);
    answer_free(&old->devices.items);
    answer_free(&old->groups.items);
    answer_free(&old->erasures_here.items);
    answer_free(&old->groups_here.items);
}

/* ---- reading ---- */

int move_godwit_ask(const struct move_bucket *b, const char *path,
                    const char *after, const char *id, struct answer *out,
                    struct err *err)
{
    struct answer relayed = {0};
    int rc = answer_ask(
        b->client, "GET", "/-/moves/source",
        STRINGS("remote", b->remote, "list", path, "after", after, "id", id),
        &relayed, err);

    if (rc == 0) {
        buf_str(&out->text, answer_text(relayed.root, "document?"));
        answer_parse(out);
    }
    answer_free(&relayed);
    return rc;
}

/* A list that cannot be read is named, and must not end the whole command. */
static int check_page(const struct pager *p, const struct answer *page,
                      struct err *err)
{
    const struct json_node *items = json_at(page->root, p->list->items);

    if (items == NULL || items->kind != JSON_ARRAY) {
        return err_set(err, ERR_CORRUPT, "the answer lists no %s",
                       p->list->items);
    }
    return 0;
}

static int ask_here(const struct pager *p, const char *const *query,
                    struct answer *out, struct err *err)
{
    int rc = answer_ask(p->client, "GET", p->list->path, query, out, err);

    return rc == 0 ? check_page(p, out, err) : rc;
}

static int ask_there(const struct pager *p, const char *const *query,
                     struct answer *out, struct err *err)
{
    const char *after = query[0] != NULL ? query[1] : NULL;
    struct answer page = {0};
    int rc = move_godwit_ask(p->arg, p->list->path + strlen("/-/"), after, NULL,
                             &page, err);

    answer_free(out); /* only now, because @after points into it */
    *out = page;
    return rc == 0 ? check_page(p, out, err) : rc;
}

static int read_list(const struct move_bucket *b, struct list_query q,
                     struct answer *out, struct err *err)
{
    struct pager p = {.list = q.list,
                      .client = b->client,
                      .ask = q.is_here ? ask_here : ask_there,
                      .arg = b};
    int rc;

    buf_char(&out->text, '[');
    while (pager_next(&p, err)) {
        JSON_EACH (item, p.page.root, q.list->items) {
            if (q.keeps == NULL || q.keeps(item)) {
                buf_str(&out->text, out->text.len > 1 ? "," : "");
                buf_append(&out->text, item->raw, item->raw_len);
            }
        }
    }
    rc = pager_close(&p);
    buf_char(&out->text, ']');
    answer_parse(out);
    if (rc == 0 && out->root == NULL) {
        return err_set(err, ERR_LIMIT, "there are too many %s", q.list->items);
    }
    return rc;
}

int move_godwit_list(const struct move_bucket *b, struct list_query q,
                     struct store_list *list, struct err *err)
{
    if (!list->is_read) {
        list->rc = read_list(b, q, &list->items, &list->err);
        list->is_read = true;
    }
    *err = list->err;
    return list->rc;
}

const struct json_node *move_godwit_usage(struct old_godwit *old,
                                          const struct move_bucket *b)
{
    if (old->is_godwit && old->usage.text.len == 0) {
        move_godwit_ask(b, "usage", NULL, NULL, &old->usage,
                        &(struct err){{0}});
    }
    return old->usage.root;
}

/* ---- the bucket's rules ---- */

static int put_rules(const struct move_bucket *b, const struct json_node *rules,
                     struct err *err)
{
    struct buf body = {0};
    int rc;

    buf_append(&body, rules->raw, rules->raw_len);
    rc = answer_post(b->client, "/-/policy", STRINGS("copied", ""), &body, NULL,
                     err);
    if (rc == 0) {
        printf("%s: its rules were copied\n", b->name);
    }
    buf_free(&body);
    return rc;
}

/* @there is the old store's answer, and has rules. */
static int bring_rules(const struct move_bucket *b,
                       const struct json_node *there,
                       struct move_godwit_how how, struct err *err)
{
    struct answer a = {0};
    int rc = answer_ask(b->client, "GET", "/-/policy",
                        STRINGS("bucket", b->name), &a, err);
    bool has_own = move_rules_in(a.root) != NULL;
    bool is_copied =
        move_rules_digest_in(a.root) == move_rules_digest_in(there);

    answer_free(&a);
    if (rc != 0 || is_copied) {
        return rc;
    }
    if (how.copies && (!has_own || how.replaces)) {
        return put_rules(b, move_rules_in(there), err);
    }
    move_leave_out(b, MOVE_OF_GODWIT "rules for the bucket%s: %s%s",
                   has_own ? ", which differ from those here" : "",
                   MOVE_RULES_ADVICE, has_own ? " --force" : "");
    return 0;
}

static int replace_rules(const struct move_bucket *b,
                         const struct json_node *rules, struct err *err)
{
    struct answer a = {0};
    int rc;

    if (rules != NULL) {
        return put_rules(b, rules, err);
    }
    rc = answer_ask(b->client, "DELETE", "/-/policy",
                    STRINGS("bucket", b->name), &a, err);
    if (rc == 0) {
        printf("%s: its rules were removed, as in the old store\n", b->name);
    }
    answer_free(&a);
    return rc;
}

int move_godwit_renew_rules(const struct move_bucket *b, uint64_t copied,
                            struct err *err)
{
    struct json_tree *there = NULL;
    struct answer here = {0};
    char *document = NULL;
    int rc = answer_ask(b->client, "GET", "/-/policy",
                        STRINGS("bucket", b->name), &here, err);

    if (rc == 0 && move_rules_digest_in(here.root) == copied) {
        rc = move_read_setting(b, "rules", &document, NULL, err);
        there = json_tree_of(document);
    }
    if (there != NULL &&
        move_rules_digest_in(json_tree_root(there)) != copied) {
        rc = replace_rules(b, move_rules_in(json_tree_root(there)), err);
    }
    json_tree_free(there);
    answer_free(&here);
    free(document);
    return err_wrap(err, rc, "its rules were not copied");
}

static void name_unread(struct old_godwit *old, const struct move_bucket *b,
                        bool copies, const char *what, const struct err *why)
{
    move_leave_out(b, MOVE_OF_GODWIT "%s, if any: %s", what, why->text);
    old->has_failed |= copies;
}

int move_godwit_bring(struct old_godwit *old, const struct move_bucket *b,
                      struct move_godwit_how how, struct err *err)
{
    char *document = NULL;
    int rc = move_read_setting(b, "rules", &document, NULL, err);
    struct json_tree *tree = json_tree_of(document);

    old->is_godwit = tree != NULL;
    if (move_rules_in(json_tree_root(tree)) != NULL) {
        rc = bring_rules(b, json_tree_root(tree), how, err);
    }
    json_tree_free(tree);
    free(document);
    if (rc != 0 && how.copies) {
        return err_wrap(err, rc, "its rules were not copied");
    }
    if (rc != 0) {
        name_unread(old, b, false, "rules, erasures and device policies", err);
    }
    if (rc != 0 || !old->is_godwit) {
        return 0;
    }
    if (move_erasures_bring(old, b, how, err) != 0) {
        name_unread(old, b, how.copies, "waiting erasures", err);
    }
    if (move_devices_bring(old, b, how.copies, err) != 0) {
        name_unread(old, b, how.copies, "device policies", err);
    }
    return 0;
}
