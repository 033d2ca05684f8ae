#include "meta/tables/buckets/command_bucket.h"

#include "meta/tables/replication/command_link.h"

#define FORMAT_REPLICATION 5 /* and of the kinds that follow it */

uint32_t command_config_format(const void *config)
{
    const struct command_bucket_config *c = config;

    if (c->kind == META_CONFIG_REPLICATION &&
        command_link_is_ordered(c->value.p, c->value.len)) {
        return META_FORMAT_REPLICAS;
    }
    return c->kind >= META_CONFIG_REPLICATION ? FORMAT_REPLICATION : 0;
}
