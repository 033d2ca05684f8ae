/* meta/tables/objects/command_proof.h. */
#include "meta/apply/apply_step.h"
#include "meta/tables/objects/command_proof.h"

int apply_proof_set(struct step *s, const struct command_proof_set *c)
{
    int rc = step_run(s, SQL("INSERT OR REPLACE INTO proof VALUES (?1, ?2)",
                             U64(c->kind), BLOB(c->state)));

    /* A server without a cluster could otherwise go back to a program that
     * writes wrong parity, and the record would still vouch for it. */
    return rc == 0 ? meta_db_require_format(s->db, DB_FORMAT_PROOFS, s->err)
                   : rc;
}
