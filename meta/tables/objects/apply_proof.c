/* meta/tables/objects/command_proof.h. */
#include "meta/apply/apply_step.h"
#include "meta/tables/objects/command_proof.h"

int apply_proof_set(struct step *s, const struct command_proof_set *c)
{
    return step_run(s, SQL("INSERT OR REPLACE INTO proof VALUES (?1, ?2)",
                           U64(c->kind), BLOB(c->state)));
}
