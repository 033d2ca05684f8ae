/* cleanness.h: tells which servers have removed all traces of destroyed keys,
 * that is, keys that were erased or were wrapped by an older root key
 * (meta/meta_wipe.c).
 *
 * Threads: any that may block on the catalogue.
 */
#ifndef GODWIT_STORE_CLEANNESS_H
#define GODWIT_STORE_CLEANNESS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct buf;
struct err;
struct store;
struct meta_erase_clean;

struct cleanness {
    struct meta_erase_clean *said;
    size_t count;
    uint32_t *servers; /* the servers that store the catalogue */
    size_t server_count;
    uint32_t own; /* this server */
    /* An old catalogue folder here that still has traces, or NULL. */
    char *aside;
    unsigned partitions;
    /* Log index of the last root key change. Earlier backups are unreadable. */
    uint64_t root_entry;
};

/* Reads the state of all servers. Call cleanness_free even after a failure. */
int cleanness_read(struct store *store, struct cleanness *c, struct err *err);
void cleanness_free(struct cleanness *c);

/* Returns true if all servers have wiped everything destroyed up to the log
 * index @entry. @shares, unless NULL, has the indexes for the other partitions.
 */
bool cleanness_all(const struct cleanness *c, uint64_t entry,
                   const uint64_t *shares);
/* Appends JSON members, without a final comma: "clean", which is true only if
 * @done too; "unclean", the servers that still have traces; and "aside", an old
 * catalogue that must first be removed here, or "". */
void cleanness_json(struct buf *b, const struct cleanness *c, uint64_t entry,
                    const uint64_t *shares, bool done);

#endif
