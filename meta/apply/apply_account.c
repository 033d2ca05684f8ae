/* The names of accounts (meta/command/command_account.h). */
#include "base/err.h"
#include "meta/apply/apply_step.h"
#include "meta/command/command_account.h"

int apply_account_terms(struct step *s)
{
    const struct command *c = s->c;
    bool taken = false;
    int rc = c->flags == COMMAND_ACCOUNT_NEW
                 ? principal_exists(s, PRINCIPAL_USER, &c->name, &taken)
                 : 0;

    if (rc != 0 || taken) {
        s->status = rc == 0 ? ERR_EXISTS : 0;
        return rc;
    }
    s->a->access_changes++;
    return step_run(
        s, SQL("INSERT INTO account_terms VALUES (?1, ?2, ?3) ON CONFLICT"
               " DO UPDATE SET kind = ?2, epoch = ?3 WHERE ?4",
               TEXT(c->name), U64(c->number), U64(c->revision),
               U64(c->flags != COMMAND_ACCOUNT_KEEP)));
}
