/* meta_away.h: reads storage classes, and what is stored at remotes.
 *
 * Bytes are *away* if they are stored at a remote instead of on the drives.
 * meta/command/command_away.h explains that, and the states of the rows that
 * track such bytes.
 *
 * Threads: any.
 */
#ifndef GODWIT_META_META_AWAY_H
#define GODWIT_META_META_AWAY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "meta/command/command_away.h"

struct err;
struct meta;

/* Counts what is stored at remotes under one place, such as a storage class. A
 * run is a body or a part. */
struct meta_away_count {
    uint64_t runs, bytes; /* runs that versions and uploads refer to */
    uint64_t unused; /* sealed runs that are being uploaded or await deletion */
    uint64_t missing; /* sealed runs that the remote has lost */
};
/* Adds up the counts of @place, or of all places if it is NULL, over all
 * partitions. With @local it reads this server's copy and does not wait. */
int meta_away_count(struct meta *m, const char *place, bool local,
                    struct meta_away_count *out, struct err *err);

/* Sets *@away to whether @body or any of its parts is stored at a remote. */
int meta_body_is_away(struct meta *m, uint64_t body, bool *away,
                      struct err *err);

struct meta_away_row {
    uint8_t id[META_AWAY_ID];
    enum meta_away_state state;
    bool missing;
    uint8_t *manifest; /* without its data key */
    size_t manifest_len;
};
/* Lists up to @max rows of @place in partition @one, in the order of their ids
 * and from the id @from on. Free them with meta_away_rows_free. */
int meta_away_rows(struct meta *one, const char *place,
                   const uint8_t from[META_AWAY_ID], size_t max,
                   struct meta_away_row **out, size_t *count, struct err *err);
/* Like meta_away_rows, but lists the rows that entered @state before
 * @before_ms, oldest first. @state must not be META_AWAY_USED. */
int meta_away_unused(struct meta *one, const char *place,
                     enum meta_away_state state, uint64_t before_ms, size_t max,
                     struct meta_away_row **out, size_t *count,
                     struct err *err);
void meta_away_rows_free(struct meta_away_row *rows, size_t count);

struct meta_class {
    char *name, *document;
};
/* Lists all storage classes in name order. With @local it reads this server's
 * copy and does not wait. Free them with meta_classes_free. */
int meta_classes(struct meta *m, bool local, struct meta_class **out,
                 size_t *count, struct err *err);
void meta_classes_free(struct meta_class *list, size_t count);

#endif
