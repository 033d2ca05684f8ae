#include "meta/tables/objects/meta_proof.h"

#include "meta/format.h"
#include "meta/propose.h"
#include "meta/read/meta_internal.h"
#include "meta/tables/objects/command_proof.h"

int meta_proof_get(struct meta *one, uint8_t kind, bool current,
                   struct buf *out, struct err *err)
{
    struct query q = meta_query_as(
        one, !current, err,
        SQL("SELECT state FROM proof WHERE kind = ?1", U64(kind)));

    if (query_next(&q)) {
        column_append(q.row, 0, out);
    }
    return query_close(&q);
}

int meta_proof_set(struct meta *one, uint8_t kind, const struct buf *state,
                   struct err *err)
{
    return PROPOSE(one, err, PROOF_SET, .kind = kind,
                   .state = bytes_of_buf(state));
}
