/* site_news.h: asks the other sites what this one has yet to learn about a
 * bucket, before it deletes by that bucket's rules.
 *
 * Threads: that of @job; all calls that take one wait for other sites.
 */
#ifndef GODWIT_STORE_SITE_NEWS_H
#define GODWIT_STORE_SITE_NEWS_H

#include "store/remotes/sites/site_state.h"

struct job;

/* It begins zeroed. */
struct site_news {
    struct store *store;
    struct site_state before, after; /* the fetching of the others' items */
    struct site_items wanted;        /* what is not in force here yet */
    bool is_read;                    /* the catalogue has answered */
    bool silent[SITES_MAX - 1];      /* the next site, and the previous one */
};

/* Stores the items of each site that answers. */
void site_news_fetch(struct store *store, struct job *job,
                     struct site_news *out);
void site_news_free(struct site_news *n); /* and zeroes it */

/* Returns true if the group has rules or locks for @bucket as a whole that are
 * not in force here, or if that is unknown. */
bool site_news_changes_rules(const struct site_news *n, const char *bucket);
/* Returns true if a site has yet to send a change of @bucket that it made until
 * @before_ms. It adds to *@progress a number that grows as those are sent. */
bool site_news_has_backlog(struct site_news *n, struct job *job,
                           const char *bucket, uint64_t before_ms,
                           uint64_t *progress);
/* Returns the URL of a site that has failed to answer, or NULL. */
const char *site_news_silent(const struct site_news *n);

#endif
