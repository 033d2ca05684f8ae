/* gather.h: collects small readings into objects of JSON Lines, by policy.
 *
 * A reading's label is the metadata that its object must have: its subject and
 * its purpose if the rule names a subject, and otherwise all of its metadata.
 * The readings of one rule, class and label form a group, which is kept in
 * memory, because a device cannot open what it has sealed. A reading is
 * acknowledged only when it is durable: each commit writes the group's new
 * lines as a piece (edge-agent/spool/spool_lane.h). When the group is old or
 * large enough, one object with all its lines replaces the pieces. A piece has
 * the same format as that object, so after a crash the pieces are simply
 * delivered. Readings under a keep rule form groups of their own, whose pieces
 * and objects go to the ring. The lines of each log form a group too
 * (gather_log.h).
 *
 * For intake*.c alone. Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_GATHER_H
#define GODWIT_EDGE_GATHER_H

#include "edge-agent/intake/intake.h"
#include "edge-agent/intake/subject.h"
#include "fleet/reading_line.h"

/* Groups that wait for more readings. Each needs a lane, and half of the lanes
 * are left to pieces that wait for their delivery. */
#define GATHER_GROUPS_MAX 64
/* Of all groups; then the largest closes. */
#define GATHER_BYTES_MAX (4U << 20)

struct gather;
struct json_writer;

struct gather_reading {
    const struct edge_gather *rule;
    int keep_rule;   /* -1: none */
    const char *key; /* "BUCKET/KEY" */
    size_t name_len; /* as in struct intake_what */
    uint8_t class_id;
    uint64_t mark;
    const struct buf *text; /* redacted; NULL if it fits into no line */
    uint64_t size;
    bool keeps_key;          /* it is an object of its own as well */
    struct intake_meta meta; /* redacted */
    struct subject subject;
};

struct gather *gather_new(struct intake *in);
/* Wipes the open groups, and calls nobody back. Accepts NULL. */
void gather_free(struct gather *g);

/* Returns the first rule that applies to a reading, or NULL. */
const struct edge_gather *gather_rule(const struct intake_rules *rules,
                                      const char *key, size_t key_len,
                                      size_t name_len);
/* Returns true if a line cannot stand for all of @r, and sets its text to NULL
 * if a line cannot even hold that. */
bool gather_needs_object(struct gather_reading *r);
/* Returns false if the name of the line's object would be too long. Otherwise
 * @done will be called as for intake_put_finish. */
bool gather_take(struct gather *g, const struct gather_reading *r,
                 intake_done done, void *arg);
void gather_forget(struct gather *g, const void *arg);

/* Returns how many readings are not written yet, if one of them may wait no
 * longer; otherwise 0. */
size_t gather_due(const struct gather *g);
/* Adds all readings that are not written yet to the spool's round. */
void gather_write(struct gather *g);
/* Notes that the spool's round has become durable. */
void gather_committed(struct gather *g);
/* Closes the groups whose time is up, or @all. Returns the milliseconds until a
 * group or a reading is next due, or UINT64_MAX. */
uint64_t gather_close(struct gather *g, bool all);
/* Forgets how well the rules have gathered, because there are new ones. */
void gather_rules_changed(struct gather *g);
/* Writes members of the status. */
void gather_status(const struct gather *g, struct json_writer *w);

#endif
