#include "store/open/from_drives.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/files/fs.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/threads/patience.h"
#include "base/wire.h"
#include "meta/restore/meta_rebuild.h"
#include "object/drives.h"
#include "store/keys/root_source.h"
#include "store/mirror/census.h"
#include "store/mirror/data_files.h"
#include "store/mirror/mirror_reader.h"
#include "store/mirror/plan.h"
#include "store/open/drive_set.h"
#include "store/open/mounts.h"
#include "store/open/open.h"
#include "store/open/stopped.h"
#include "store/store.h"

/* ---- the root keys ---- */

/* Gets the keys that the options or DATA/master.key give, and those that the
 * drives yield. */
static int gather_keys(const struct store *store,
                       const struct mirror_reader *found,
                       struct root_keys *keys, struct err *err)
{
    int rc = 0;

    keys->count = 0;
    if (root_source_is_none(store)) {
        return err_set(err, ERR_DENIED,
                       "master-key: the mirror cannot be read with \"none\"");
    }
    rc = root_source_read(store, keys, err);
    if (rc == ERR_NOT_FOUND && !root_source_is_provided(store)) {
        rc = 0;
    }
    mirror_reader_add_keys(found, keys);
    return rc;
}

/* DATA/master.key gets the saved keys in their order, and then all others. */
static int save_keys(const struct store *store, const struct buf *files,
                     const struct root_keys *more, struct err *err)
{
    char *path = root_source_own(store);
    struct root_keys keys = {.count = 0};
    int rc = 0;

    data_files_keys(files, &keys);
    for (size_t i = 0; i < more->count; i++) {
        root_keys_add(&keys, more->key[i]);
    }
    if (path != NULL) {
        rc = root_keys_save(path, &keys, err);
    }
    mem_wipe(&keys, sizeof keys);
    free(path);
    return rc;
}

/* ---- a rebuild ---- */

static const struct config_list no_others;

static int try_lock(const char *dir, void *state, struct buf *out,
                    struct err *err)
{
    (void)state;
    (void)out;
    return fs_is_locked(dir, "drive")
               ? err_set(err, ERR_LOCKED,
                         "%s: a running server uses this drive", dir)
               : 0;
}

static int check_unused(const char *dir, struct err *err)
{
    int rc = patience_call(dir, try_lock, NULL, 0, NULL, err);

    return rc == ERR_TIMEOUT ? 0 : rc;
}

/* The list of the drives is lost with the data folder. Whoever then reads that
 * there is no mirror would go back to an older backup. */
static int open_mirrors(const char *const *dirs, size_t own_count, size_t count,
                        struct mirror_reader **out, struct err *err)
{
    if (count == 0) {
        return err_set(err, ERR_NOT_FOUND,
                       "this server's drives are not known, so no mirror was "
                       "looked for: give each of them with --drive");
    }
    return mirror_reader_open(dirs, own_count, count, out, err);
}

static int find_mirrors(const struct drive_paths *own,
                        const struct config_list *others,
                        struct mirror_reader **out, struct err *err)
{
    size_t count = own->count + others->count;
    const char **dirs = mem_calloc(count + 1, sizeof *dirs);
    int rc = 0;

    for (size_t i = 0; i < count && rc == 0; i++) {
        dirs[i] =
            i < own->count ? own->items[i] : others->items[i - own->count];
        rc = i < own->count || access(dirs[i], F_OK) == 0
                 ? check_unused(dirs[i], err)
                 : err_errno(err, "other-drive: %s", dirs[i]);
    }
    if (rc == 0) {
        rc = open_mirrors(dirs, own->count, own->count > 0 ? count : 0, out,
                          err);
    }
    free(dirs);
    return rc;
}

struct restoring {
    struct store *store;
    struct root_keys keys;
    struct buf files;
    const struct mirror_reader *found;
    /* The caller's. */
    int (*confirm)(const struct meta_rebuild *r, const char *report,
                   struct err *err);
    void *arg;
};

/* Going back in time needs no proof that the latest write was found. */
static int check_majority(const struct mirror_reader *found,
                          const struct meta_rebuild *r, struct err *err)
{
    const struct stream_head *own = mirror_reader_server(found);
    size_t count = r->servers->len / 4;
    struct census_server *all;
    int rc;

    if (own->server == 0 || r->until_ms != 0 || r->incomplete) {
        return 0;
    }
    all = mem_calloc(count + 1, sizeof *all);
    for (size_t i = 0; i < count; i++) {
        uint32_t server = load_u32(r->servers->data + 4 * i);
        struct stream_head files;
        all[i].is_read = mirror_reader_has_read(found, server);
        if (mirror_reader_files_of(found, server, &files)) {
            all[i].knows = (struct census_size){files.index, files.applied};
        }
    }
    rc = census_judge((struct census_size){own->index, own->applied}, all,
                      count, err);
    free(all);
    return rc;
}

/* The mirror of the last restore is always chosen, even if that restore missed
 * changes which the mirror before it has. */
static void name_earlier_mirror(const struct mirror_reader *found,
                                struct buf *report)
{
    uint64_t until_ms = mirror_reader_earlier_ms(found);
    char when[TEXT_TIME_MAX];

    if (until_ms == 0) {
        return;
    }
    buf_printf(report,
               "The drives also keep an earlier mirror, from before the last "
               "restore. It may have changes that this one lacks, but has none "
               "made since that restore.\n"
               "To use it, run godwit catalogue restore with the same drives "
               "and --force --incomplete --until %s before you resume.\n",
               text_iso8601(until_ms, when));
}

static int judge_and_confirm(const struct meta_rebuild *r, const char *report,
                             struct err *err)
{
    const struct restoring *s = r->arg;
    struct meta_rebuild asked = *r;
    struct buf lines = {0};
    int rc = check_majority(s->found, r, err);

    if (rc == 0 && r->behind && r->until_ms == 0 && !r->incomplete) {
        rc = mirror_reader_check_listed(s->found, err);
    }
    if (rc != 0) {
        return rc;
    }
    buf_str(&lines, report);
    if (r->until_ms == 0) {
        name_earlier_mirror(s->found, &lines);
    }
    asked.arg = s->arg;
    rc = s->confirm(&asked, (const char *)lines.data, err);
    buf_free(&lines);
    return rc;
}

/* The files come before the catalogue. So if a crash comes between, the next
 * start finds no catalogue, and begins again. */
static int unpack(const struct meta_rebuild *r, struct err *err)
{
    const struct restoring *s = r->arg;
    const struct server_options *o = s->store->options;
    /* A join that failed has left a key that the certificate does not fit. */
    bool replace_identity = r->member && !store_is_member(o);
    int rc = save_keys(s->store, &s->files, &s->keys, err);

    return rc == 0 ? data_files_unpack(&s->files, o->data, NULL,
                                       replace_identity, err)
                   : rc;
}

static int take_server(struct store *store, bool known,
                       const struct stream_head *head, struct meta_rebuild *r,
                       struct err *err)
{
    const char *data = store->options->data;

    if ((known || r->member) &&
        memcmp(store->cluster_id, head->cluster, sizeof head->cluster) != 0) {
        return err_set(err, ERR_MISMATCH,
                       "%s: belongs to a different store than the drives. If a "
                       "start with the wrong options has made it, move it away",
                       data);
    }
    if (r->member && r->server != head->server) {
        return err_set(err, ERR_MISMATCH,
                       "%s: belongs to server %u, but the drives to server %u",
                       data, r->server, head->server);
    }
    memcpy(store->cluster_id, head->cluster, sizeof head->cluster);
    memcpy(r->cluster, head->cluster, sizeof head->cluster);
    r->member = head->server != 0;
    r->server = r->member ? head->server : 1;
    return 0;
}

int from_drives_rebuild(struct store *store, bool known,
                        const struct config_list *others,
                        struct meta_rebuild *r, struct err *err)
{
    struct restoring s = {.store = store, .confirm = r->confirm, .arg = r->arg};
    struct drive_paths own = drive_paths_known(store);
    struct mirror_reader *found = NULL;
    struct buf servers = {0};
    int rc = find_mirrors(&own, others, &found, err);

    if (rc == 0) {
        rc = take_server(store, known, mirror_reader_server(found), r, err);
    }
    rc = rc == 0 ? gather_keys(store, found, &s.keys, err) : rc;
    rc = rc == 0 ? mirror_reader_unlock(found, &s.keys, &s.files, err) : rc;
    if (rc == 0) {
        data_files_keys(&s.files, &s.keys);
        r->from = "the mirror";
        r->source = mirror_reader_source(found);
        r->from_mirror = true;
        r->roots = &s.keys;
        s.found = found;
        r->confirm = judge_and_confirm;
        r->prepare = unpack;
        r->servers = &servers;
        r->arg = &s;
        rc = meta_rebuild(r, err);
        r->source = NULL;
        r->roots = NULL;
        r->confirm = s.confirm;
        r->prepare = NULL;
        r->servers = NULL;
        r->arg = s.arg;
    }
    mirror_reader_free(found);
    drive_paths_free(&own);
    buf_free(&servers);
    buf_wipe(&s.files);
    mem_wipe(&s.keys, sizeof s.keys);
    return rc;
}

int from_drives_beside(const struct store *store, struct meta_rebuild *r,
                       struct err *err)
{
    struct drive_paths own = drive_paths_known(store);
    struct mirror_reader *found = NULL;
    struct root_keys keys = {.count = 0};
    struct buf files = {0};
    int rc;

    if (r->asks_mirror && find_mirrors(&own, &no_others, &found, NULL) == 0 &&
        memcmp(mirror_reader_server(found)->cluster, r->cluster,
               sizeof r->cluster) == 0) {
        gather_keys(store, found, &keys, NULL);
        if (mirror_reader_unlock(found, &keys, &files, NULL) == 0) {
            data_files_keys(&files, &keys);
            r->mirror = mirror_reader_source(found);
        }
    }
    rc = meta_rebuild(r, err);
    r->mirror = NULL;
    mirror_reader_free(found);
    drive_paths_free(&own);
    buf_wipe(&files);
    mem_wipe(&keys, sizeof keys);
    return rc;
}

void from_drives_keys(const struct store *store, struct root_keys *out)
{
    struct drive_paths own = drive_paths_known(store);
    struct mirror_reader *found = NULL;
    struct root_keys shared = {.count = 0};
    struct buf files = {0};

    out->count = 0;
    if (find_mirrors(&own, &no_others, &found, NULL) == 0 &&
        memcmp(mirror_reader_server(found)->cluster, store->cluster_id,
               sizeof store->cluster_id) == 0) {
        mirror_reader_add_keys(found, &shared);
        if (mirror_reader_unlock(found, &shared, &files, NULL) == 0) {
            data_files_keys(&files, out);
        }
    }
    mirror_reader_free(found);
    drive_paths_free(&own);
    buf_wipe(&files);
    mem_wipe(&shared, sizeof shared);
}

void from_drives_look(struct store *store, const struct config_list *others,
                      const struct prospect_rival *rivals, struct sight *out)
{
    struct drive_paths own = drive_paths_known(store);
    size_t count = own.count + others->count;
    const char **dirs = mem_calloc(count + 1, sizeof *dirs);
    struct prospect *p = &out->mirror;
    struct mirror_reader *found = NULL;
    struct root_keys keys;
    const char *owner =
        store_read_cluster(store, NULL) == 0 ? store->options->data : NULL;

    for (size_t i = 0; i < count; i++) {
        struct drive_peek drive;
        struct err why;
        dirs[i] = i < own.count ? own.items[i] : others->items[i - own.count];
        drives_peek(dirs[i], &drive, NULL);
        if (i >= own.count) {
            out->others_empty += drive.is_empty;
            out->others_run |= check_unused(dirs[i], NULL) != 0;
        } else if (!drive.is_drive && !drive.is_empty) {
            err_set(&out->unseen, ERR_IO, "the drive %s cannot be read",
                    dirs[i]);
        } else if (drive.is_empty && mounts_judge(store->options->data, dirs[i],
                                                  NULL, &why) != 0) {
            out->unseen = why;
        } else if (drive.is_drive && owner == NULL) {
            owner = dirs[i];
            memcpy(store->cluster_id, drive.cluster, sizeof drive.cluster);
        } else if (drive.is_drive && memcmp(store->cluster_id, drive.cluster,
                                            sizeof drive.cluster) != 0) {
            err_set(&out->foreign, ERR_MISMATCH,
                    "%s and the drive %s belong to different stores", owner,
                    dirs[i]);
        }
        out->has_drives |= i < own.count && !drive.is_empty;
    }
    memcpy(out->cluster, store->cluster_id, sizeof out->cluster);
    p->status = open_mirrors(dirs, own.count, count, &found, &p->why);
    out->has_mirror = p->status == 0 && own.count > 0;
    if (p->status == ERR_NOT_FOUND) {
        p->status = open_mirrors(dirs, 0, count, &found, &p->why);
    }
    out->unseen = p->status == ERR_IO ? p->why : out->unseen;
    if (p->status == 0) { /* a passphrase gives another key for each store */
        memcpy(store->cluster_id, mirror_reader_server(found)->cluster,
               sizeof store->cluster_id);
        mirror_reader_check_listed(found, &out->unseen);
        gather_keys(store, found, &keys, NULL);
        mirror_reader_read_bases(found);
        prospect_find(found, &keys, rivals, p);
        mem_wipe(&keys, sizeof keys);
    }
    mirror_reader_free(found);
    drive_paths_free(&own);
    free(dirs);
}

/* ---- at a start ---- */

/* Even a mirror that was kept can be behind the marks: by the last second with
 * "follow", or by a start that was cut off. That needs no operator. */
static int confirm_at_start(const struct meta_rebuild *r, const char *report,
                            struct err *err)
{
    if (r->behind && r->unmirrored) {
        return err_set(err, ERR_PRECONDITION,
                       "the mirror on the drives was not kept, and lacks later "
                       "changes: mount the data folder. If it is lost, run "
                       "\"godwit catalogue restore --from-drives\" with --data "
                       "and each --drive");
    }
    while (*report != '\0') {
        int len = (int)strcspn(report, "\n");
        log_errf(LOG_WARN, "recovering the catalogue", "%.*s", len, report);
        report += len + (report[len] != '\0');
    }
    return 0;
}

static int recover_catalogue(const struct store *store, struct err *err)
{
    struct meta_rebuild r = {.confirm = confirm_at_start};
    char when[TEXT_TIME_MAX];
    int rc;

    log_line(LOG_WARN,
             "the catalogue is missing; recovering it from the drives", "data",
             store->options->data, NULL);
    rc = store_catalogue_from_drives(store->options, &no_others, &r, err);
    if (rc == 0) {
        log_line(LOG_WARN, "the catalogue was recovered from the drives",
                 "as_of", text_iso8601(r.made_ms, when), NULL);
    }
    free(r.aside);
    return rc == 0
               ? 0
               : err_wrap(err, rc, "%s/meta is missing", store->options->data);
}

/* Without enough shares, the start goes on as it would without a mirror. */
static int recover_key(const struct store *store, struct mirror_reader *found,
                       struct err *err)
{
    struct root_keys keys = {.count = 0};
    struct buf files = {0};
    int rc = 0;

    mirror_reader_add_keys(found, &keys);
    if (mirror_reader_unlock(found, &keys, &files, NULL) == 0) {
        rc = save_keys(store, &files, &keys, err);
        log_line(LOG_WARN, "the root key was missing; the drives gave it back",
                 NULL);
    }
    buf_wipe(&files);
    mem_wipe(&keys, sizeof keys);
    return rc;
}

static bool is_its_store(const struct store *store,
                         const struct stream_head *head)
{
    struct store own = {.options = store->options};

    return store_read_cluster(&own, NULL) == 0 &&
           memcmp(own.cluster_id, head->cluster, sizeof head->cluster) == 0;
}

int from_drives_at_start(const struct store *store, struct err *err)
{
    const struct server_options *o = store->options;
    bool has_catalogue = drive_set_has_catalogue(o->data);
    bool has_key = root_source_is_provided(store) ||
                   root_source_is_none(store) || fs_has(o->data, "master.key");
    struct drive_paths own = drive_paths(store);
    struct mirror_reader *found = NULL;
    enum mirror_option option;
    int rc = 0;

    if (mirror_option_parse(o->catalogue_mirror, &option) &&
        option != MIRROR_OFF && !(has_catalogue && has_key) &&
        (rc = find_mirrors(&own, &no_others, &found, err)) == 0) {
        const struct stream_head *head = mirror_reader_server(found);
        if (has_catalogue) {
            rc = is_its_store(store, head) ? recover_key(store, found, err) : 0;
        } else if (head->server == 0 && o->cluster == NULL) {
            rc = recover_catalogue(store, err);
        }
    } else if (rc == ERR_NOT_FOUND || has_catalogue) {
        rc = 0;
    }
    mirror_reader_free(found);
    drive_paths_free(&own);
    return rc;
}
