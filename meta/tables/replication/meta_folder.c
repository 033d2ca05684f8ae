#include "meta/tables/replication/meta_folder.h"

#include <string.h>

#include "meta/propose.h"
#include "meta/read/meta_internal.h"
#include "meta/tables/replication/command_folder.h"

static int partition_has(struct meta *one, const char *bucket,
                         const char *folder, bool *has, struct err *err)
{
    size_t len = command_folder_noted_len(folder, strlen(folder));

    return query_has(
        meta_query_as(
            one, READ_LOCAL, err,
            SQL("SELECT 1 FROM bucket b CROSS JOIN left_folder f"
                " WHERE b.name = ?1 AND f.bucket = b.id AND f.name = ?2",
                STRING(bucket), U64(command_replica_key(folder, len)))),
        has);
}

int meta_folders_note(struct meta *one, const char *bucket, struct err *err)
{
    bool notes = false;
    int rc = partition_has(one, bucket, "", &notes, err);

    if (rc != 0 || notes) {
        return rc;
    }
    return PROPOSE(one, err, FOLDERS_NOTE, .bucket = bytes_of(bucket));
}

int meta_folder_is_noted(struct meta *m, const char *bucket, const char *folder,
                         bool *is, struct err *err)
{
    int rc = 0;

    *is = false;
    for (unsigned i = 0; i < meta_partitions(m) && rc == 0 && !*is; i++) {
        rc = partition_has(meta_partition(m, i), bucket, folder, is, err);
    }
    return rc;
}
