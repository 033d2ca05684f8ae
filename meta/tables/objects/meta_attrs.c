#include "meta/tables/objects/meta_attrs.h"

#include "meta/read/meta_internal.h"

int meta_attrs_count(struct meta *m, const void *bytes, size_t len,
                     uint64_t *count, struct err *err)
{
    int rc = 0;

    *count = 0;
    for (unsigned i = 0; i < meta_partitions(m) && rc == 0; i++) {
        struct query q = meta_query(
            meta_partition(m, i), err,
            SQL("SELECT (SELECT count(*) FROM version WHERE instr(attrs, ?1))"
                " + (SELECT count(*) FROM history WHERE instr(attrs, ?1))"
                " + (SELECT count(*) FROM upload WHERE instr(attrs, ?1))",
                BLOB_OF(bytes, len)));
        uint64_t own;
        rc = query_number(q, &own);
        *count += own;
    }
    return rc;
}
