/* pager.h: reads a list of the admin API page by page, to its end.
 *
 *     struct pager p = {.list = &pager_devices, .options = o};
 *
 *     while (pager_next(&p, err)) {
 *         use(p.page.root);
 *     }
 *     return pager_close(&p);
 *
 * Threads: the main thread.
 */
#ifndef GODWIT_CLI_PAGER_H
#define GODWIT_CLI_PAGER_H

#include "cli/frame/answer.h"

#define PAGER_CURSORS_MAX 2

struct pager_list {
    const char *path;
    const char *items; /* the member that holds them */
    /* If set, the cursor is in the last item of a full page. Otherwise it is in
     * the page itself, unless that is the last. */
    bool by_last_item;
    struct pager_cursor {
        const char *parameter, *member;
    } cursors[PAGER_CURSORS_MAX]; /* none if the list has only one page */
};

/* These are the routes that answer in pages of JSON. */
extern const struct pager_list pager_devices, pager_groups, pager_parcels,
    pager_erasures, pager_refused_events, pager_lost, pager_subject,
    pager_policy_dry_run, pager_fetches, pager_fetch_devices;

struct pager {
    const struct pager_list *list;
    const struct cli_options *options; /* is used if @client is NULL */
    struct s3_client *client;
    const char *const *query; /* as for answer_ask, without the cursor */
    const struct buf *body;   /* makes the requests POSTs */
    struct answer page;       /* The caller may put the first one here. */
    size_t pages;             /* that pager_next has read */
    /* If set, it is called in place of a GET, and works as answer_ask does. */
    int (*ask)(const struct pager *p, const char *const *query,
               struct answer *out, struct err *err);
    const void *arg; /* for @ask */
    struct s3_client *own_client;
    int rc; /* The caller may set an error of its own, to stop. */
};

/* Returns true unless @p->page is the last page. */
bool pager_has_more(const struct pager *p);
/* Replaces @p->page by the next. Returns false at the end or on an error. */
bool pager_next(struct pager *p, struct err *err);
/* Frees what @p holds, and returns the error that ended it, or 0. */
int pager_close(struct pager *p);

/* Like cli_show, for one answer that has the items of all pages, and the other
 * members of the last page. */
int pager_show_all(const struct cli_options *o, const struct pager_list *list,
                   const char *const *query, answer_printer *print,
                   struct err *err);

/* Replaces *@out by that answer instead. @query may point into *@out. */
int pager_read_all(const struct cli_options *o, const struct pager_list *list,
                   const char *const *query, struct answer *out,
                   struct err *err);

#endif
