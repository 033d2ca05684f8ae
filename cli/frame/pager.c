#include "cli/frame/pager.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "cli/frame/cli.h"
#include "cli/frame/result.h"
#include "client/s3_client.h"

#define PAGE_ITEMS 1000 /* Every release has this default for ?max. */
#define QUERY_MAX 16    /* names and values that a command passes */

const struct pager_list pager_devices = {"/-/devices", "devices", true,
                                         .cursors = {{"after", "name"}}};
const struct pager_list pager_groups = {.path = "/-/devices/groups",
                                        .items = "groups"};
const struct pager_list pager_parcels = {"/-/devices/groups/parcels", "devices",
                                         true, .cursors = {{"after", "name"}}};
const struct pager_list pager_erasures = {"/-/erasures", "erasures", true,
                                          .cursors = {{"after", "id"}}};
const struct pager_list pager_refused_events = {
    "/-/events/refused", "refused", .cursors = {{"after", "next?"}}};
const struct pager_list pager_lost = {
    "/-/lost", "lost",
    .cursors = {{"key", "next.key?"}, {"version", "next.version?"}}};
const struct pager_list pager_subject = {
    "/-/subject", "versions", .cursors = {{"continuation-token", "next?"}}};
const struct pager_list pager_policy_dry_run = {"/-/policy", "listed",
                                                .cursors = {{"after", "next"}}};
const struct pager_list pager_fetches = {"/-/devices/fetches", "fetches",
                                         .cursors = {{"after", "next?"}}};
const struct pager_list pager_fetch_devices = {"/-/devices/fetches", "devices",
                                               .cursors = {{"after", "next?"}}};

/* Returns "" if the page is the last. */
static const char *cursor_value(const struct pager *p,
                                const struct pager_cursor *c)
{
    const struct json_node *items, *last;

    if (c->member == NULL) {
        return "";
    }
    if (!p->list->by_last_item) {
        return answer_text(p->page.root, c->member);
    }
    items = answer_list(p->page.root, p->list->items);
    if (items->count < PAGE_ITEMS) {
        return "";
    }
    last = items->first;
    while (last->next != NULL) {
        last = last->next;
    }
    return answer_at(last, c->member)->text;
}

static bool has_page(const struct pager *p)
{
    return p->pages > 0 || p->page.root != NULL;
}

static int fetch_page(struct pager *p, struct err *err)
{
    const char *query[QUERY_MAX + 2 * PAGER_CURSORS_MAX + 1] = {NULL};
    size_t n = 0;

    for (; p->query != NULL && p->query[n] != NULL; n += 2) {
        CHECK(n < QUERY_MAX);
        query[n] = p->query[n];
        query[n + 1] = p->query[n + 1];
    }
    for (size_t i = 0; i < PAGER_CURSORS_MAX && has_page(p); i++) {
        const struct pager_cursor *c = &p->list->cursors[i];

        if (c->parameter != NULL) {
            query[n++] = c->parameter;
            query[n++] = cursor_value(p, c);
        }
    }
    if (p->ask != NULL) {
        return p->ask(p, query, &p->page, err);
    }
    if (p->body != NULL) {
        return answer_post(p->client, p->list->path, query, p->body, &p->page,
                           err);
    }
    return answer_ask(p->client, "GET", p->list->path, query, &p->page, err);
}

/* A server that ignores the cursor would send the same items for ever. */
static int advance(struct pager *p, struct err *err)
{
    char *before;
    int rc;

    if (!p->list->by_last_item || !has_page(p)) {
        return fetch_page(p, err);
    }
    before = mem_strdup(cursor_value(p, p->list->cursors));
    rc = fetch_page(p, err);
    if (rc == 0 && strcmp(before, cursor_value(p, p->list->cursors)) == 0) {
        rc = err_set(err, ERR_CORRUPT, "the list makes no progress");
    }
    free(before);
    return rc;
}

bool pager_has_more(const struct pager *p)
{
    return !has_page(p) || cursor_value(p, p->list->cursors)[0] != '\0';
}

bool pager_next(struct pager *p, struct err *err)
{
    if (p->rc != 0 || !pager_has_more(p)) {
        return false;
    }
    if (p->client == NULL && p->ask == NULL) {
        p->rc = cli_open_admin(p->options, &p->client, err);
        if (p->rc != 0) {
            return false;
        }
        p->own_client = p->client;
    }
    p->rc = advance(p, err);
    if (p->rc != 0) {
        return false;
    }
    p->pages++;
    return true;
}

int pager_close(struct pager *p)
{
    answer_free(&p->page);
    s3_client_free(p->own_client);
    return p->rc;
}

int pager_read_all(const struct cli_options *o, const struct pager_list *list,
                   const char *const *query, struct answer *out,
                   struct err *err)
{
    struct pager p = {.list = list, .options = o, .query = query};
    struct answer all = {0};
    struct json_writer w = json_write_start(&all.text);

    json_write_array(&w, list->items);
    while (pager_next(&p, err)) {
        ANSWER_EACH (item, p.page.root, list->items) {
            buf_append(json_write_value(&w, NULL), item->raw, item->raw_len);
        }
    }
    json_write_end(&w);
    result_members(&w, p.page.root, list->items);
    json_write_finish(&w);
    /* Each page was bounded, so their sum needs no limit of its own. */
    json_tree_read_lax(all.text.data, all.text.len, all.text.len, &all.tree,
                       NULL);
    all.root = json_tree_root(all.tree);
    if (pager_close(&p) != 0) {
        answer_free(&all);
        return p.rc;
    }
    answer_free(out);
    *out = all;
    return 0;
}

int pager_show_all(const struct cli_options *o, const struct pager_list *list,
                   const char *const *query, answer_printer *print,
                   struct err *err)
{
    struct answer all = {0};
    int rc = pager_read_all(o, list, query, &all, err);

    return answer_end(o, &all, print, rc);
}
