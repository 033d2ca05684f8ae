#include "meta/tables/objects/meta_place.h"

#include "meta/format.h"
#include "meta/propose.h"
#include "meta/read/meta_internal.h"
#include "meta/tables/objects/command_place.h"

int meta_place_get(struct meta *one, const char *bucket, uint8_t kind,
                   struct buf *key, struct buf *state, struct err *err)
{
    struct query q = meta_query(
        one, err,
        SQL("SELECT key, state FROM walk WHERE kind = ?2 AND bucket ="
            " iif(?1 = '', 0, (SELECT id FROM bucket WHERE name = ?1))",
            STRING(bucket), U64(kind)));

    if (query_next(&q)) {
        column_append(q.row, 0, key);
        column_append(q.row, 1, state);
    }
    return query_close(&q);
}

int meta_place_set(struct meta *one, const char *bucket, uint8_t kind,
                   const char *key, const struct buf *state, struct err *err)
{
    return PROPOSE(one, err, WALK_SET, .bucket = bytes_of(bucket), .kind = kind,
                   .key = bytes_of(key), .state = bytes_of_buf(state));
}
