/* outage.h: the sources that are down, for the agent's status and its reports.
 *
 * Threads: any; the structs belong to their caller.
 */
#ifndef GODWIT_EDGE_OUTAGE_H
#define GODWIT_EDGE_OUTAGE_H

#include <stdbool.h>
#include <stdint.h>

struct json_writer;

#define OUTAGES_TEXT_MAX 400 /* a whole report has at most 4 KiB */
/* A source that keeps going up and down must not use up a data plan. So only a
 * burst of changes causes a report each, and then one change an hour. */
#define OUTAGE_BURST 10
#define OUTAGE_EVERY_MS ((uint64_t)3600 * 1000)

/* Starts zeroed. */
struct outages {
    unsigned count;
    uint32_t which; /* a checksum of the sources' names */
    char text[OUTAGES_TEXT_MAX + 1];
};

/* Adds a source, such as "tail" "app", unless @why is NULL or "". The cluster
 * can read these texts, so they must hold no data and no names of objects. */
void outages_add(struct outages *o, const char *kind, const char *name,
                 const char *why);
/* Writes the member "sources_down" and, unless that is 0, "source_error". */
void outages_put(const struct outages *o, struct json_writer *w);

/* What the cluster was told last. Starts zeroed. */
struct outages_told {
    uint32_t which;
    uint64_t rested_ms; /* when a whole burst is allowed again */
};

/* Returns true if @o is to cause a report now. */
bool outages_are_news(const struct outages_told *told, const struct outages *o,
                      uint64_t now_ms);
void outages_tell(struct outages_told *told, const struct outages *o,
                  uint64_t now_ms);

#endif
