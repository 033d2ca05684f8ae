#include "meta/tables/replication/command_folder.h"

size_t command_folder_noted_len(const void *name, size_t len)
{
    const char *bytes = name;
    size_t noted = 0;

    for (unsigned depth = 0; noted < len && depth < META_FOLDER_DEPTH_MAX;) {
        depth += bytes[noted++] == '/';
    }
    return noted;
}
