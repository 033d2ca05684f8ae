/* The names of accounts (meta/tables/users/command_account.h). */
#include "base/err.h"
#include "meta/apply/apply_step.h"
#include "meta/tables/users/command_account.h"

int apply_account_terms(struct step *s, const struct command_account_terms *c)
{
    bool taken = false;
    int rc = c->mode == COMMAND_ACCOUNT_NEW
                 ? principal_exists(s, PRINCIPAL_USER, &c->name, &taken)
                 : 0;

    /* The other modes come with a change of a user, which is logged. */
    s->audit.skip = c->mode != COMMAND_ACCOUNT_SET;
    if (rc != 0 || taken) {
        s->status = rc == 0 ? ERR_EXISTS : 0;
        return rc;
    }
    s->a->access_changes++;
    return step_run(
        s, SQL("INSERT INTO account_terms VALUES (?1, ?2, ?3) ON CONFLICT"
               " DO UPDATE SET kind = ?2, epoch = ?3 WHERE ?4",
               TEXT(c->name), U64(c->kind), U64(c->epoch),
               U64(c->mode != COMMAND_ACCOUNT_KEEP)));
}
