/* apply_registry.h: rows of the registry, for the files that apply to it.
 *
 * Which servers, drives and join tokens there are. Rows of what was removed
 * stay, so that ids, keys and drives are known for ever; the counters in table
 * cluster say so again. Functions return as those of apply_step.h do.
 *
 * Threads: the apply thread.
 */
#ifndef GODWIT_META_APPLY_REGISTRY_H
#define GODWIT_META_APPLY_REGISTRY_H

#include "meta/apply/apply_step.h"

/* The row of table cluster, or what it becomes. */
struct registry {
    bool there;
    uint8_t id[META_CLUSTER_ID];
    uint64_t revision, next_server, next_drive, next_zone;
};

struct server_row {
    bool there;
    uint64_t id;
    unsigned state;
    unsigned roles;
};

int registry_read(struct step *s, struct registry *r);
/* The registry, or status ERR_PRECONDITION. */
int registry_open(struct step *s, struct registry *r);
/* A server or drive has changed. */
int registry_write(struct step *s, const struct registry *r);

/* SQL that is true of a living server with the role META_SERVER_META. */
#define SERVER_KEEPS_CATALOGUE "state <> 2 AND (roles & 4) <> 0"

/* Counts the drives of @server that were not removed. */
int registry_drives_of(struct step *s, uint64_t server, uint64_t *count);

/* The command's server, or status ERR_NOT_FOUND. */
int registry_server(struct step *s, uint32_t server, struct server_row *v);
/* The registry and the command's server, which was not removed; or a status. */
int registry_server_open(struct step *s, uint32_t server, struct registry *r,
                         struct server_row *v);

/* Is there a place for @more drives? Else status ERR_LIMIT. */
int registry_judge_drives(struct step *s, const struct registry *r,
                          uint64_t more);
/* Make the drive @r->next_drive; the registry is yet to be written. */
int registry_drive_insert(struct step *s, struct registry *r, uint64_t server,
                          uint32_t weight, const uint8_t *uuid);

#endif
