/* meta/tables/keys/command_shares.h. */
#include "meta/apply/apply_step.h"

int apply_shares_renew(struct step *s, const struct command_shares_renew *c)
{
    (void)c;
    return step_run(
        s, SQL("INSERT INTO key_shares VALUES (1, 1) ON CONFLICT DO UPDATE"
               " SET renewals = renewals + 1"));
}
