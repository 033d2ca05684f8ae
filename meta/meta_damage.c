#include "meta/meta_damage.h"

#include "meta/db/db_damage.h"
#include "meta/meta_core.h"

bool meta_damaged(struct meta *m)
{
    for (unsigned i = 0; i < meta_partitions(m); i++) {
        if (db_watch_found(meta_partition(m, i)->damage, NULL) != 0) {
            return true;
        }
    }
    return false;
}
