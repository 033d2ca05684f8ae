/* link_status.h: says whether a version is replicated.
 *
 * That means that the link's present destination has confirmed this version.
 * An empty backlog shows that only for a version that is known to have entered
 * the backlog, because it was written under the link or a scan has passed it,
 * and that the link has not skipped. The confirmation then stands until a check
 * disproves it, or the destination is replaced. The version's metadata is no
 * evidence.
 *
 * Threads: any. Only link_needs may block; link_status reads the local copy of
 * the catalogue without waiting.
 */
#ifndef GODWIT_STORE_LINK_STATUS_H
#define GODWIT_STORE_LINK_STATUS_H

#include <stdbool.h>

#include "meta/tables/replication/meta_link.h"

struct err;
struct meta_list_entry;
struct meta_object;
struct s3_replication;
struct store;

struct link_facts {
    /* Of the rule that covers the version; all are false if there is none. */
    bool is_wanted, is_disabled;
    bool rule_scans; /* it asks for existing objects */

    bool is_older;    /* than the link to this destination */
    bool is_replaced; /* LINK_REPLACED */
    enum meta_owed_state owed;
    bool is_unsent, is_lacking; /* as in struct meta_object */

    bool scan_runs;      /* that of the present rules */
    bool scan_has_ended; /* one of all versions, for this destination */
};

enum link_state {
    LINK_IS_UNWANTED,   /* no rule asks for it */
    LINK_IS_LEAVING,    /* nor this, but the sender has yet to see its change */
    LINK_IS_QUEUED,     /* it is in the backlog */
    LINK_IS_FAILING,    /* and the last attempt has failed */
    LINK_IS_UNSCANNED,  /* a running scan or check will queue it */
    LINK_IS_SUSPENDED,  /* a scan will do so once its rule is enabled */
    LINK_IS_LACKING,    /* a check has disproved its confirmation */
    LINK_IS_UNSENDABLE, /* the destination would take it for the newest */
    /* Its date is of the time of the link, but it may have been written just
     * before that began, so the scan must still pass it. */
    LINK_IS_PRESUMED,
    LINK_IS_PRESUMED_PAUSED, /* the same under a disabled rule */
    LINK_IS_CONFIRMED,
    LINK_IS_CONFIRMED_PAUSED,
    LINK_STATES
};
/* These three are pure. */
enum link_state link_state_of(const struct link_facts *f);
const char *link_state_status(enum link_state state); /* as link_status */
bool link_state_keeps(enum link_state state);         /* as link_needs */

/* Returns the S3 replication status of the version @o: "REPLICA", "PENDING",
 * "COMPLETED" or "FAILED". Returns "" if no replication rule covers the
 * version, or if the remote cannot take it any more. @rules may be NULL. */
const char *link_status(struct store *store, const struct s3_replication *rules,
                        const char *bucket, const char *key,
                        const struct meta_object *o);

/* Sets *@needs to whether the link may have yet to send the version @e, or a
 * change of it. Such a version must not expire. */
int link_needs(struct store *store, const struct s3_replication *rules,
               const char *bucket, const struct meta_list_entry *e, bool *needs,
               struct err *err);

#endif
