/* meta/command/command_shares.h. */
#include "meta/apply/apply_step.h"
#include "meta/db/query.h"

int apply_shares_renew(struct step *s)
{
    struct query q =
        query_open(s->db, s->err,
                   "INSERT INTO key_shares VALUES (1, 1) ON "
                   "CONFLICT DO UPDATE SET renewals = renewals + 1");

    return query_run(&q);
}
