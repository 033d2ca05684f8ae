/* prospect.h: what would these drives restore, and is it newer than this
 * catalogue? Status, every start, a drive that arrives late and the recovery
 * commands all ask here. The answer comes from the drives, not from settings.
 *
 * Threads: as for the reader; the function blocks, and changes nothing.
 */
#ifndef GODWIT_STORE_MIRROR_PROSPECT_H
#define GODWIT_STORE_MIRROR_PROSPECT_H

#include "base/err.h"
#include "meta/backup/copy_order.h"
#include "meta/command/partition.h"
#include "store/mirror/mirror_reader.h"

struct meta;
struct raft_terms;

/* A partition of the catalogue: a running one, or else how far a stopped one
 * reaches (meta/restore/survivor.h). */
struct prospect_rival {
    struct meta *running;
    uint64_t era, last, lacking;
    const struct raft_terms *terms; /* or NULL */
};

struct prospect {
    /* 0; ERR_NOT_FOUND if every folder was listed, and none has a mirror;
     * ERR_DENIED if only the root key is missing; or another error. */
    int status;
    struct err why;
    struct stream_head server; /* of the files; its k is 0 without any */
    bool yields_key; /* the shares on these drives give the root key */
    /* How many drives have the stream with the fewest to spare, and how many it
     * needs. If they are too few, only an earlier state can be restored. */
    unsigned drives, needed;
    unsigned mirrors;              /* the servers whose mirrors can be read */
    unsigned current;              /* those of them that predate no restore */
    uint64_t era, entry, as_of_ms; /* where the first partition would end */
    struct copy_reach others[META_PARTITIONS_MAX - 1]; /* and the others */
    bool newer; /* it has changes that the catalogue lacks */
    /* The mirror compared with a stopped catalogue, over all partitions. */
    enum copy_order order;
    /* If it is @newer, the first partition in which it is, and where the mirror
     * and a stopped catalogue end in that partition. */
    struct {
        unsigned partition;
        uint64_t entry, rival_entry, as_of_ms;
    } lead;
};

/* Fills the zeroed @out. @keys are those at hand, and get those of the drives.
 * @rivals has one for each partition. If it is NULL, only the heads of files
 * are read, so that the mirror's end is not found. */
void prospect_find(struct mirror_reader *r, struct root_keys *keys,
                   const struct prospect_rival *rivals, struct prospect *out);

#endif
