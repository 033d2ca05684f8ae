#include "store/remotes/links/link_result.h"

#include <stdio.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/rng.h"
#include "meta/tables/replication/command_link.h"
#include "meta/tables/replication/meta_link.h"
#include "store/remotes/links/link_transfer.h"

/* A change that waits for another site to pass it on does so for over an hour.
 * That site may not be able to send it. */
#define LATER_MAX_MS 4000
#define LATERS_MAX 2000
#define ONE_LATER (1u << 16) /* a row's count of failures holds these, too */

bool link_result_is_outage(int rc)
{
    return rc == ERR_UNAVAILABLE || rc == ERR_BUSY || rc == ERR_DENIED ||
           rc == ERR_FULL;
}

bool link_result_waited_enough(const struct meta_owed *row)
{
    return row->fails / ONE_LATER >= LATERS_MAX;
}

void link_result_command(const struct link_result *r, struct buf *out)
{
    const struct meta_owed *row = r->row;
    char trouble[META_OWED_TROUBLE_MAX + 1];
    struct command_owed told = {
        .key = bytes_of(row->key),
        .version = row->version | (r->second ? META_OWED_SECOND : 0),
        .number = row->number,
        .trouble = bytes_of("")};

    if (r->rc == LINK_SKIPPED) {
        COMMAND(out, OWED_SKIPPED, .bucket = bytes_of(r->bucket), .owed = told);
        return;
    }
    if (r->rc == LINK_PAUSED) {
        told.fails = row->fails;
        told.again_ms = r->parked;
    } else if (r->rc == LINK_LATER) {
        told.fails =
            row->fails + (link_result_waited_enough(row) ? 0 : ONE_LATER);
        told.again_ms =
            clock_real_ms() + rng_pause_ms(row->fails / ONE_LATER,
                                           LINK_LATER_MIN_MS, LATER_MAX_MS);
    } else if (r->rc > 0) {
        snprintf(trouble, sizeof trouble, "%.*s", META_OWED_TROUBLE_MAX,
                 r->err->text[0] != '\0' ? r->err->text : err_text(r->rc));
        told.trouble = bytes_of(trouble);
        told.fails = row->fails + 1;
        told.again_ms =
            clock_real_ms() +
            rng_pause_ms(row->fails % ONE_LATER, LINK_AGAIN_MIN_MS,
                         link_result_is_outage(r->rc) ? LINK_OUTAGE_AGAIN_MAX_MS
                                                      : LINK_AGAIN_MAX_MS);
    }
    COMMAND(out, OWED_TOLD, .bucket = bytes_of(r->bucket), .owed = told);
}
