/* The names of accounts (meta/command/command_account.h). */
#include "base/err.h"
#include "meta/apply/apply_step.h"
#include "meta/command/command_account.h"
#include "meta/db/query.h"

int apply_account_terms(struct step *s)
{
    const struct command *c = s->c;
    bool taken = false;
    struct query q;
    int rc = c->flags == COMMAND_ACCOUNT_NEW
                 ? step_has(s, STMT_USER_GET, &c->name, &taken)
                 : 0;

    if (rc != 0 || taken) {
        s->status = rc == 0 ? ERR_EXISTS : 0;
        return rc;
    }
    q = query_open(s->db, s->err,
                   "INSERT INTO account_terms VALUES (?1, ?2, ?3)"
                   " ON CONFLICT DO UPDATE SET kind = ?2, epoch = ?3 WHERE ?4");
    bind_text(q.row, 1, c->name.p, c->name.len);
    bind_u64(q.row, 2, c->number);
    bind_u64(q.row, 3, c->revision);
    bind_u64(q.row, 4, c->flags != COMMAND_ACCOUNT_KEEP);
    s->a->access_changes++;
    return query_run(&q);
}
