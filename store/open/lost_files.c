#include "store/open/lost_files.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/files/fs.h"
#include "base/log.h"
#include "base/mem.h"
#include "store/keys/master_keys.h"
#include "store/keys/root_source.h"
#include "store/mirror/data_files.h"
#include "store/mirror/mirror_reader.h"
#include "store/mirror/plan.h"
#include "store/open/drive_set.h"
#include "store/store.h"

/* Returns NULL if the mirror is off, or the drives have none. */
static struct mirror_reader *open_mirror(const struct store *store,
                                         const struct drive_paths *own)
{
    struct mirror_reader *found = NULL;
    enum mirror_option option;

    if (mirror_option_parse(store->options->catalogue_mirror, &option) &&
        option != MIRROR_OFF) {
        mirror_reader_open((const char *const *)own->items, own->count,
                           own->count, &found, NULL);
    }
    return found;
}

/* Leaves @files empty unless @keys or the drives' shares open them. */
static void read_files(const struct store *store, struct root_keys *keys,
                       struct buf *files)
{
    struct drive_paths own = drive_paths(store);
    struct mirror_reader *found = open_mirror(store, &own);

    if (found != NULL) {
        mirror_reader_add_keys(found, keys);
        mirror_reader_unlock(found, keys, files, NULL);
    }
    mirror_reader_free(found);
    drive_paths_free(&own);
}

int lost_files_root_key(struct store *store, int status, struct err *err)
{
    char *path = root_source_own(store), *aside;
    struct root_keys shared = {.count = 0}, keys = {.count = 0};
    struct buf files = {0};
    int rc = path != NULL ? root_keys_load(path, NULL, &shared, NULL)
                          : ERR_NOT_FOUND;

    aside = mem_printf("%s/master.key.damaged-%llu", store->options->data,
                       (unsigned long long)clock_real_ms());
    if (rc == 0 || rc == ERR_CORRUPT || rc == ERR_BAD_INPUT) {
        shared.count = 0;
        read_files(store, &shared, &files);
        data_files_keys(&files, &keys);
        /* After a restore is undone, the saved files are not this catalogue's.
         */
        for (size_t i = 0; i < shared.count && files.len > 0; i++) {
            root_keys_add(&keys, shared.key[i]);
        }
        master_keys_use(store, &keys);
        /* A single server tries the keys on its catalogue. A member has none
         * yet, but its file holds no key at all, and other servers can give it
         * one. */
        if (store->cluster != NULL
                ? rc != 0
                : keys.count > 0 && master_keys_begin(store, NULL) == 0) {
            status = rename(path, aside) == 0
                         ? 0
                         : err_errno(err, "%s: rename", path);
        }
    }
    if (status == 0) {
        log_line(LOG_WARN,
                 "the root key's file was damaged or held another key, and is "
                 "replaced",
                 "kept_as", aside, NULL);
        status = keys.count > 0 ? root_keys_save(path, &keys, err) : 0;
    }
    buf_wipe(&files);
    mem_wipe(&shared, sizeof shared);
    mem_wipe(&keys, sizeof keys);
    free(aside);
    free(path);
    return status;
}

int lost_files_credentials(struct store *store, struct err *err)
{
    const char *data = store->options->data;
    struct root_keys keys = {.count = 0};
    const char *said = getenv("GODWIT_ACCESS_KEY_ID");
    struct buf files = {0};
    int rc = 0;

    if ((said == NULL || *said == '\0') && !fs_has(data, "credentials")) {
        if (!root_source_is_none(store)) {
            root_source_read(store, &keys, NULL);
        }
        read_files(store, &keys, &files);
        rc = files.len > 0
                 ? data_files_unpack(&files, data, "credentials", false, err)
                 : 0;
        if (fs_has(data, "credentials")) {
            log_line(
                LOG_WARN,
                "root's credentials were missing; the drives gave them back",
                NULL);
        }
        buf_wipe(&files);
        mem_wipe(&keys, sizeof keys);
    }
    return rc;
}

bool lost_files_have_root_key(const struct store *store,
                              const uint8_t mark[ROOT_MARK])
{
    struct root_keys keys = {.count = 0};
    struct buf files = {0};
    bool have;

    read_files(store, &keys, &files);
    have = files.len > 0 && root_keys_find(&keys, mark) != NULL;
    buf_wipe(&files);
    mem_wipe(&keys, sizeof keys);
    return have;
}

void lost_files_list_shares(void *store, struct buf *list)
{
    struct drive_paths own = drive_paths(store);
    struct mirror_reader *found = open_mirror(store, &own);

    if (found != NULL) {
        mirror_reader_list_shares(found, list);
    }
    mirror_reader_free(found);
    drive_paths_free(&own);
}
