#include "meta/tables/registry/meta_clock.h"

#include "meta/meta.h"
#include "meta/tables/registry/command_clock.h"

static bool has_gone_back(struct meta *m)
{
    for (unsigned i = 0; i < meta_partitions(m); i++) {
        struct meta *one = meta_partition(m, i);

        if (meta_latest_ms(one) > meta_clock_ms(one)) {
            return true;
        }
    }
    return false;
}

void meta_clock_follow(struct meta *m, const struct command_clock *votes,
                       size_t count, struct buf *out)
{
    COMMAND(out, CLOCK_FOLLOW, .votes = COMMAND_LIST(votes, count));
    if (has_gone_back(m)) {
        command_add_more(out, 0, &(struct command_more){.keeps_ages = true});
    }
}
