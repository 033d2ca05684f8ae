/* readings_site.h: answers the requests for /latest, /query and /metrics.
 *
 * docs/reference/READINGS.md has their parameters.
 *
 * Threads: many answer at once, while the feed's changes the site.
 */
#ifndef GODWIT_CLI_READINGS_SITE_H
#define GODWIT_CLI_READINGS_SITE_H

#include <pthread.h>

#include "cli/readings/readings_history.h"

struct request;

struct readings_site {
    char *source; /* as the page shows it */
    struct readings_history *history;
    pthread_mutex_t lock; /* guards what follows */
    struct readings_board board;
    /* It changes whenever the board is replaced, and a page then forgets all.
     */
    uint64_t era;
    uint64_t erasures; /* how many of those changes were for an erasure */
    bool is_loaded;
    char *trouble; /* why the store cannot be followed, or nullptr */
};

/* The function `answer` of a struct readonly_site, whose argument is the site.
 */
[[nodiscard]] bool readings_site_answer(void *site, struct request *r);

#endif
