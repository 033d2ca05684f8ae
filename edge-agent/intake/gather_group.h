/* gather_group.h: the groups of gather.h, for gather*.c alone.
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_GATHER_GROUP_H
#define GODWIT_EDGE_GATHER_GROUP_H

#include "base/buf.h"
#include "edge-agent/intake/gather.h"
#include "edge-agent/intake/intake_keep.h"
#include "fleet/edge_policy.h"

/* The last slot takes the labels that find no other, and ends with each write.
 * To close a waiting group instead would thrash when subjects take turns. */
#define SLOTS (GATHER_GROUPS_MAX + 1)

/* Where a run of a group's readings begins. */
struct start {
    size_t at; /* in the text */
    uint64_t count;
    uint64_t marks; /* how many all groups had before */
    uint64_t time_ms;
    uint64_t earliest_ms, latest_ms; /* of a log: its lines' members "time" */
};

struct group {
    const struct edge_gather *rule; /* only compared; NULL: not in use */
    int keep_rule;                  /* -1: none */
    struct intake_arrival arrival;
    uint8_t class_id;
    bool is_log;      /* it has the lines of one source (gather_log.c) */
    char *folder;     /* "BUCKET/" and the prefixes, or the source's */
    struct buf label; /* names and values, each with its NUL */
    struct buf text;  /* secret */
    struct buf index;
    size_t indexed; /* the place of its last entry */
    uint64_t count, last_ms, tag;
    struct start first, unwritten;
    /* Followers may get the lines between these two (intake_live.h). */
    struct start untaken, uncommitted;
    struct start recap;          /* where its last recap began */
    size_t ever_taken;           /* bytes */
    struct list_node waiters;    /* for the readings not yet written */
    uint64_t write_ms, close_ms; /* deadlines, monotonic */
    uint8_t lane;                /* 0: it has no pieces */
    uint64_t first_id, pieces;
};

struct gather {
    struct intake *in;
    struct group groups[SLOTS];
    size_t unwritten;   /* readings */
    size_t since_write; /* readings since all were written */
    uint64_t taken;
    uint64_t sparse[EDGE_GATHER_MAX]; /* objects in a row, for each rule */
    /* A ring of the latest marks, each with its group's number above it. */
    uint64_t marks[INTAKE_MARKS_MAX];
    uint64_t mark_count;
    size_t live_turn;    /* the group whose lines are taken next */
    unsigned new_pieces; /* since the last recap */
    uint64_t flushed_ms; /* clock_elapsed_ms when all groups were last closed */
};

/* Opens the unused @group for the rules and the class of @r, and takes @folder.
 * Returns false if the names of its objects would be refused. */
[[nodiscard]] bool gather_group_open(struct gather *g, struct group *group,
                                     const struct gather_reading *r,
                                     char *folder);
/* Adds the group's unwritten lines to the spool's round, as its last object.
 * The group has ended afterwards if that fails, or if no lane is free. */
int gather_group_write(struct gather *g, struct group *group, struct err *err);
/* Both accept an unused group. The second leaves the pieces as they are. */
void gather_group_close(struct gather *g, struct group *group);
void gather_group_abandon(struct gather *g, struct group *group);
/* Closes groups that take too much memory, or too much of @keep_rule's space.
 */
void gather_bound(struct gather *g, int keep_rule);

#endif
