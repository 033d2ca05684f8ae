/* erase_coverage.h: decides whether an erasure request covers a version that
 * its own walk (erase_walk.h) has not met.
 *
 * A request covers what it selects, if that existed before the request. How
 * well that can be known depends on where the version turns up, and on whose
 * clock has dated it. The ledger (meta_ledger.h) needs no such decision,
 * because it knows versions by their identity.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_STORE_ERASE_COVERAGE_H
#define GODWIT_STORE_ERASE_COVERAGE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct meta_erase;

enum erase_evidence_kind {
    /* The version is stored here, and the request may have yet to reach it. */
    EVIDENCE_STORED,
    /* The old store of a migration has it, and has dated it. */
    EVIDENCE_OLD_STORE,
    /* The site that has made it offers it. The time is by this store's clock,
     * and never too early. */
    EVIDENCE_OFFERED,

    /* Another Godwit asks about a version that is not here. The three kinds say
     * whether it has been here. */
    EVIDENCE_NEVER_HERE,
    EVIDENCE_PERHAPS_HERE,
    EVIDENCE_ONCE_HERE,

    /* A remote lists it, perhaps with the time of its arrival there. */
    EVIDENCE_LISTED,
    /* The remote refuses to show its metadata. */
    EVIDENCE_UNREADABLE,
    /* Its metadata at the remote names this store, and gives its exact time. */
    EVIDENCE_OWN_REPLICA,
    /* Only its id can show that the remote has it from this store. */
    EVIDENCE_ANY_REPLICA,

    /* An event names its key. The time is that of the event. */
    EVIDENCE_EVENT,
    EVIDENCE_KINDS
};

struct erase_evidence {
    enum erase_evidence_kind kind;
    const char *key;
    uint64_t version, time_ms;
    const void *attrs; /* they may be malformed */
    size_t attrs_len;
    bool attrs_unknown; /* as opposed to empty */
    /* EVIDENCE_OFFERED and EVIDENCE_ONCE_HERE: earlier requests do not bind the
     * other site. */
    uint64_t bound_since_ms;
    /* EVIDENCE_PERHAPS_HERE and EVIDENCE_ONCE_HERE: the version's own date. */
    uint64_t dated_ms;
    /* EVIDENCE_ANY_REPLICA: its id precedes the request in this store's log. */
    bool precedes_in_log;
};

enum erase_coverage {
    ERASE_SPARES,
    /* This is a reason to look closer or to withhold, but never to delete. */
    ERASE_MAY_COVER,
    ERASE_COVERS
};

/* The version must be of the bucket of @e. */
enum erase_coverage erase_coverage(const struct meta_erase *e,
                                   const struct erase_evidence *v);
/* Returns the strongest answer of @count requests. */
enum erase_coverage erase_coverage_of_all(const struct meta_erase *list,
                                          size_t count,
                                          const struct erase_evidence *v);

#endif
