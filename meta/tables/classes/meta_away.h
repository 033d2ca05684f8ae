/* meta_away.h: reads storage classes, and the rows that track remote data.
 *
 * Bytes are *away* if they are stored in another S3 store (a *remote*) instead
 * of on the drives. meta/tables/classes/command_away.h gives the details,
 * including the states of the rows that track such bytes.
 *
 * Threads: any.
 */
#ifndef GODWIT_META_META_AWAY_H
#define GODWIT_META_META_AWAY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "meta/tables/classes/command_away.h"

struct err;
struct meta;

/* Counters for the data that is stored in remote S3 stores. The catalogue keeps
 * one set of counters for each label ("place"), such as the name of a storage
 * class. */
struct meta_away_count {
    /* These fields count the remotely stored objects and parts that are in use.
     * @runs is their number, and @bytes is their total size. Data is in use if
     * an object version or a multipart upload refers to it. */
    uint64_t runs, bytes;
    /* The number of objects and parts that this store encrypted for a remote
     * store, but that are not in use. Either their upload is unfinished, or
     * they are waiting to be deleted. */
    uint64_t unused;
    /* The number of objects and parts that this store uploaded to a remote
     * store, and that the remote store has since lost or damaged. */
    uint64_t missing;
};
/* Gets the counts of remotely stored data, summed over all partitions. @place
 * is the name under which the data is counted, such as the name of a storage
 * class, or NULL for all remote data. If @local is set, the function reads this
 * server's copy of the catalogue and does not wait. */
int meta_away_count(struct meta *m, const char *place, bool local,
                    struct meta_away_count *out, struct err *err);

/* Sets *@away to whether an object's content, or any part of that content, is
 * kept in a remote store. @body is the id of the content. */
int meta_body_is_away(struct meta *m, uint64_t body, bool *away,
                      struct err *err);

struct meta_away_row {
    uint8_t id[META_AWAY_ID];
    enum meta_away_state state;
    enum meta_away_loss loss;
    uint8_t *manifest; /* without its data key */
    size_t manifest_len;
    uint64_t since_ms; /* when it entered its state */
};
/* Lists up to @max rows of the table that tracks remotely stored data. @one is
 * the partition to read, and @place is the storage class whose rows are listed.
 * The rows are ordered by id, starting at the id @from. Free them with
 * meta_away_rows_free. */
int meta_away_rows(struct meta *one, const char *place,
                   const uint8_t from[META_AWAY_ID], size_t max,
                   struct meta_away_row **out, size_t *count, struct err *err);
/* Like meta_away_rows, but lists the rows that entered @state from
 * @from_ms on and before @before_ms, oldest first. @state must not be
 * META_AWAY_USED. */
int meta_away_unused(struct meta *one, const char *place,
                     enum meta_away_state state, uint64_t from_ms,
                     uint64_t before_ms, size_t max, struct meta_away_row **out,
                     size_t *count, struct err *err);
/* Lists the doomed rows, oldest first, that follow the one with the @id and the
 * @since_ms of @after. A zeroed row comes before all. */
int meta_away_doomed(struct meta *one, const char *place,
                     const struct meta_away_row *after, size_t max,
                     struct meta_away_row **out, size_t *count,
                     struct err *err);
void meta_away_rows_free(struct meta_away_row *rows, size_t count);

struct meta_class {
    char *name, *document;
};
/* Lists all storage classes in name order. If @local is set, the function reads
 * this server's copy of the catalogue and does not wait. Free the classes with
 * meta_classes_free. */
int meta_classes(struct meta *m, bool local, struct meta_class **out,
                 size_t *count, struct err *err);
void meta_classes_free(struct meta_class *list, size_t count);

#endif
