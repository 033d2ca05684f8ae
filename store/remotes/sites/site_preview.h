/* site_preview.h: says what a site will delete by rules that it is about to
 * get from another site.
 *
 * Threads: any that may block.
 */
#ifndef GODWIT_STORE_SITE_PREVIEW_H
#define GODWIT_STORE_SITE_PREVIEW_H

#include <stdint.h>

struct buf;
struct site;
struct store;

struct site_preview {
    struct store *store;
    const struct site *own;
    uint64_t began_ms; /* of the request, by the monotonic clock */
    struct buf *lines;
};

/* Appends a line if the policy @text removes anything. The line counts what is
 * due at @site, as far as the request has time for that. */
void site_preview_rules(const struct site_preview *p, const struct site *site,
                        const char *text);

#endif
