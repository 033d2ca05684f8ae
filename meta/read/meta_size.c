#include "meta/read/meta_size.h"

#include "meta/read/meta_internal.h"

int meta_size_local(struct meta *m, uint64_t *bytes, struct err *err)
{
    return meta_sum(m, READ_LOCAL, err, bytes,
                    SQL("SELECT page_count * page_size FROM pragma_page_count, "
                        "pragma_page_size"));
}
