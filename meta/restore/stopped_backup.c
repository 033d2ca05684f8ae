/* stopped_backup.c: backs up the catalogue of a stopped server. */
#include "meta/restore/meta_rebuild.h"

#include <stdlib.h>

#include "meta/meta_groups.h"
#include "meta/restore/stand_in.h"

static int backup_anywhere(const char *dir, const struct meta_backup_info *who,
                           bool log, struct backup_root *root,
                           struct meta_backup **out, struct err *err)
{
    char *copy;
    int rc = stand_in_make(dir, &copy, err);

    if (rc != 0) {
        return rc;
    }
    rc = meta_rebuild_backup_one(copy != NULL ? copy : dir, who, log, root, out,
                                 err);
    stand_in_remove(copy);
    return rc;
}

int meta_rebuild_backup(const char *dir, const struct meta_backup_info *who,
                        unsigned partitions, bool log, struct backup_root *root,
                        struct meta_backup **out, struct err *err)
{
    struct meta_backup *first = NULL, *b = NULL;
    struct meta_backup_info info = *who;
    int rc = 0;

    info.partitions = partitions > 1 ? (uint16_t)partitions : 0;
    for (unsigned i = 0; rc == 0 && (i == 0 || i < partitions); i++) {
        char *one = meta_partition_dir(dir, i);
        info.partition = (uint16_t)i;
        rc = backup_anywhere(one, &info, log, root, &b, err);
        if (rc == 0 && first != NULL) {
            meta_backup_add(first, b);
        } else if (rc == 0) {
            first = b;
        }
        free(one);
    }
    if (rc != 0) {
        meta_backup_free(first);
        return rc;
    }
    *out = first;
    return 0;
}
