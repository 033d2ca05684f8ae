/* follower.h: the job "follow", which keeps a copy of the catalogue in another
 * S3 store up to date (meta/tables/history/command_follow.h,
 * store/follow/piece.h).
 *
 * The leader uploads all partitions. It begins a chain when it starts to lead,
 * when the log has outgrown the bases, when an erasure is due, and for a new
 * root key, and when the remote has lost a piece. The last chain goes on until
 * the next is complete. No chain is begun while deletion is paused, because a
 * restore takes the newest one, and this catalogue may be the wrong one.
 *
 * Threads: any; follower_try blocks.
 */
#ifndef GODWIT_STORE_FOLLOWER_H
#define GODWIT_STORE_FOLLOWER_H

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"
#include "meta/restore/source.h"
#include "store/follow/place.h"

struct buf;
struct store;

/* The copy is at most this much behind, while all is well. */
#define FOLLOWER_AGE_MS 10000

struct follower_state {
    bool uploads;      /* this server does; otherwise the rest is zero */
    bool is_whole;     /* it has completed a chain, and keeps that up to date */
    uint64_t since_ms; /* of the setting that it follows */
    /* The copy has all changes that are older than this. */
    uint64_t age_ms;
    struct err trouble; /* of the last upload, or empty */
    /* The chain in use, or "" while there is trouble or a new one is due. */
    char chain[CHAIN_ID_LEN + 1];
    uint64_t bases, logs;          /* its pieces */
    struct recovery_window window; /* known after a sweep, while it is whole */
};
void follower_look(struct follower_state *out);
/* Reports that @chain lacks a piece, or has a damaged one. If it is in use, it
 * no longer counts as whole, and a new one replaces it. */
void follower_report_loss(const char *chain);
/* Opens the place of the copy. Free it and its client even after a failure. */
int follower_place(struct store *store, struct place *out, struct err *err);

struct follower_trial {
    bool soft_deletes; /* the remote may keep what is deleted */
    bool is_shared;    /* the place has the copy of another store */
};
/* Checks that @author (store/tasks/author.h) may use @remote, and writes, lists
 * and deletes an object at @path there. Sets *@url to the remote's address,
 * which the caller frees. Returns ERR_DENIED only for the author. */
int follower_try(struct store *store, const char *remote, const char *path,
                 const struct buf *author, char **url,
                 struct follower_trial *out, struct err *err);

#endif
