/* link_check.h: compares a linked bucket with its remote, and has what is
 * missing or different replicated again.
 *
 * The job link_checks does the work on the leader. It deletes only what was
 * erased here or has outlived its maximum, and sends no bytes itself: it only
 * adds rows to the link's queue. A check goes through the stages below, and
 * keeps its state in a record of the bucket. The record holds no key, because
 * no erasure would wipe it. A check also heals lost data (link_heal.h).
 *
 * The record has u8 1; as u64 the link's time, number, step, token, begun,
 * compared, era, settled era and ended; as u8 stage, force, way back and kind
 * of remote; nine pairs of u64 counts (running, last); and text trouble.
 * Release 0.4.0 adds two more pairs. Release 0.5.0 adds the u64 time up to
 * which erasures are resolved at the remote, and the u64 time of the last doubt
 * about one. Format 12 adds the u64 number of the check that a new link still
 * requires, or 0. The pair of "superseded" may follow.
 *
 * Threads: any that is allowed to block.
 */
#ifndef GODWIT_STORE_LINK_CHECK_H
#define GODWIT_STORE_LINK_CHECK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "meta/tables/replication/command_link.h"

struct buf;
struct err;
struct store;

/* Well within the time for which a Godwit remembers removals. */
#define LINK_CHECK_EVERY_MS ((uint64_t)86400000)
#define LINK_CHECK_DISABLED \
    "all rules of the link are disabled, so nothing can be compared"

enum link_stage {
    LINK_IDLE,
    LINK_COMPARING,  /* and queueing what the remote lacks */
    LINK_SENDING,    /* it waits for the queue */
    LINK_WAITING,    /* for the check of the way back */
    LINK_CONFIRMING, /* it compares again, and queues nothing */
    LINK_STAGES
};

/* What a check counts: X(constant, name in JSON, words for people). All but
 * HIDDEN and ONLY_THERE count versions of this bucket. */
#define LINK_COUNTS(X)                                                        \
    X(COMPARED, "compared", "compared")                                       \
    X(SENT, "sent", "missing or different, and sent again")                   \
    X(DIFFERENT, "different", "still missing or different")                   \
    X(WITHHELD, "withheld",                                                   \
      "not sent, because that might undo a deletion or a later change")       \
    X(ENDED, "ended",                                                         \
      "not sent, because the remote has erased, expired or "                  \
      "deleted them")                                                         \
    X(PENDING, "pending", "not compared, because they are in the backlog")    \
    X(UNCOMPARED, "uncompared",                                               \
      "not compared in full, because their rule is disabled or for a "        \
      "reason in the server's log")                                           \
    X(HIDDEN, "hidden", "hidden by a delete marker that only the remote has") \
    X(ONLY_THERE, "only_there", "only at the remote")                         \
    X(HEALED, "healed", "lost here, and fetched from the remote")             \
    X(LOST, "lost", "unreadable here, and not fetched")                       \
    X(SUPERSEDED, "superseded",                                               \
      "current here, but the remote serves another version")

enum link_count {
#define X(constant, name, words) LINK_##constant,
    LINK_COUNTS(X)
#undef X
        LINK_COUNT_KINDS
};

struct link_check {
    uint64_t since_ms; /* of the link that the record is about */
    uint64_t number;   /* of the latest check; it rises at each start */
    uint64_t step;     /* rises with each change of the record */
    enum link_stage stage;
    bool force;    /* it also sends what it would withhold */
    bool and_back; /* it has the other side of a two-way link check too */
    /* The other side has asked for a check with this token. */
    uint64_t token;
    uint64_t began_ms, compared_ms;
    /* The catalogue's era (meta/db/meta_era.h) when the latest check began, and
     * when the latest one began that had nothing to withhold. */
    uint64_t era, settled_era;
    uint64_t counts[LINK_COUNT_KINDS]; /* of the running check */
    /* Why the running check cannot go on at present, or "". */
    char trouble[META_OWED_TROUBLE_MAX + 1];

    /* Of the last check that has ended; all are 0 before that. */
    uint64_t ended_ms;
    uint64_t found[LINK_COUNT_KINDS];
    uint8_t kind; /* enum remote_kind */
    /* The erasures that had ended by then are resolved at the remote. */
    uint64_t resolved_ms;
    /* When a check last left a version there that an erasure may cover. */
    uint64_t doubted_ms;

    /* Unless this is 0, the link is not up to date before a check with at least
     * this number has ended. */
    uint64_t required;
};

/* Decodes the record of the link that was made at @since_ms. Without such a
 * record, @out says that no check has run. */
void link_check_decode(const void *p, size_t len, uint64_t since_ms,
                       struct link_check *out);
/* Reads that record of @bucket. */
int link_check_get(struct store *store, const char *bucket, uint64_t since_ms,
                   struct link_check *out, struct err *err);
/* Returns the number of differences that the last check has left. */
uint64_t link_check_unmended(const struct link_check *c);

struct link_check_order {
    const char *bucket;
    uint64_t since_ms;
    bool force, and_back;
    bool by_job; /* a job starts it, and must not wake one that may end */
    /* If this is not 0, the other side asks. It starts one check for each
     * token, however often it asks. */
    uint64_t token;
};
/* Starts a check, in place of one that is running. Sets @out, which may be
 * NULL, to the new state. */
int link_check_start(struct store *store, const struct link_check_order *o,
                     struct link_check *out, struct err *err);
/* Requires a check of a link that is new, or has changed its kind. The remote
 * may have some versions already, with other tags or locks, and the scan passes
 * over those. The job starts the check once the scan's versions are sent. An
 * empty bucket needs none, unless it @receives the other side's versions. */
int link_check_require(struct store *store, const char *bucket,
                       uint64_t since_ms, bool receives, struct err *err);
/* Sets or clears the flag LINK_REPLACED, if @bucket still has that link. The
 * job clears it once no check is running or required. */
[[nodiscard]] int link_check_set_replaced(struct store *store,
                                          const char *bucket, uint64_t since_ms,
                                          bool is_replaced, struct err *err);
/* Call it before @bucket gets a link that is made at @since_ms. If the bucket
 * has had a link before, the new one begins with a check, because the scan of
 * existing objects passes over what a Godwit has seen once. So it does if the
 * bucket has had erasures, and only then if it is the way @back that the other
 * side asks for. */
int link_check_new_link(struct store *store, const char *bucket,
                        uint64_t since_ms, bool back, struct err *err);
/* Stores @c with the next step. Returns ERR_PRECONDITION if the record has
 * changed since @c was read. */
int link_check_save(struct store *store, const char *bucket,
                    struct link_check *c, struct err *err);

#endif
