#include "meta/tables/objects/meta_attrs.h"

#include "meta/read/meta_internal.h"

int meta_attrs_count(struct meta *m, const void *bytes, size_t len,
                     uint64_t *count, struct err *err)
{
    return meta_sum(
        m, false, err, count,
        SQL("SELECT (SELECT count(*) FROM version WHERE instr(attrs, ?1))"
            " + (SELECT count(*) FROM history WHERE instr(attrs, ?1))"
            " + (SELECT count(*) FROM upload WHERE instr(attrs, ?1))",
            BLOB_OF(bytes, len)));
}
