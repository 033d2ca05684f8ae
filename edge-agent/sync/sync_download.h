/* sync_download.h: fetches updates and parcels from the cluster, in pieces.
 *
 * One piece is under way at a time, and its size suits the link. Objects go
 * first, and the hours, the rate, a metered link and the data budget apply.
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_SYNC_DOWNLOAD_H
#define GODWIT_EDGE_SYNC_DOWNLOAD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "edge-agent/link/uplink.h"

struct err;
struct flight;
struct sync;

/* It begins as all zeroes. */
struct sync_download {
    size_t piece;      /* the size that suits the link */
    size_t asked, max; /* of the request under way */
    unsigned failures; /* in a row; the answer to a report resets them */
    uint64_t due_ms, last_exchange;
};

struct sync_piece {
    const char *path;      /* up to "sha256=" in its query */
    const char *sha256;    /* in hex */
    uint64_t offset, size; /* @size is that of the whole */
    size_t max;            /* what the cluster serves at once */
    bool urgent; /* like a report, it passes at any hour and on any budget */
    uplink_done done; /* begins with sync_download_landed */
};

/* Returns true if objects of every priority may be sent now. */
bool sync_download_link_free(const struct sync *s);
/* Returns how many bytes the hours, the link and the budget allow now. */
uint64_t sync_download_allowed(const struct sync *s);
/* Returns when the next piece is due (clock_mono_ms), or UINT64_MAX. */
uint64_t sync_download_due(const struct sync *s, bool urgent);
/* Requests the piece if it is due. @busy: objects may be waiting. */
bool sync_download_start(struct flight *f, bool busy,
                         const struct sync_piece *p);
/* Returns 0 if the answer's body is the piece; ERR_BUSY if it is to be
 * requested again; ERR_UNAVAILABLE if that should wait for the next report; and
 * ERR_NOT_FOUND, with the reason, if the cluster does not have it. */
int sync_download_landed(struct flight *f, int code,
                         const struct uplink_answer *a, const char *why,
                         struct err *err);

#endif
