#include "meta/tables/usage/command_usage.h"

const char *const meta_limit_names[META_LIMIT_KINDS] = {
    "bytes", "objects", "warn_at", "requests", "upload", "download"};

bool command_limits_are_valid(const void *values)
{
    for (unsigned i = 0; i < META_LIMIT_KINDS; i++) {
        uint64_t value = command_u64(values, i);
        if (value != META_LIMIT_KEEP &&
            value > (i == META_LIMIT_WARN ? 100 : META_UNLIMITED)) {
            return false;
        }
    }
    return true;
}

bool command_allowance_is_valid(const void *amounts)
{
    return command_u64(amounts, META_LIMIT_BYTES) <= META_UNLIMITED &&
           command_u64(amounts, META_LIMIT_OBJECTS) <= META_UNLIMITED;
}

uint64_t command_need_pack(const uint64_t need[META_QUOTAS])
{
    return need[META_LIMIT_BYTES] << 1 | (need[META_LIMIT_OBJECTS] > 0);
}

void command_need_unpack(uint64_t version, uint64_t need[META_QUOTAS])
{
    need[META_LIMIT_BYTES] = version >> 1;
    need[META_LIMIT_OBJECTS] = version & 1;
}
