/* The catalogue of a stopped server: backed up, restored, recovered. */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/files/fs.h"
#include "base/mem.h"
#include "base/number.h"
#include "base/text.h"
#include "base/units.h"
#include "cluster/identity.h"
#include "cluster/rival.h"
#include "crypto/root_key.h"
#include "fleet/edge_policy.h"
#include "fleet/readings_name.h"
#include "meta/command/partition.h"
#include "meta/restore/backup_root.h"
#include "meta/restore/meta_rebuild.h"
#include "object/drives.h"
#include "store/documents/s3_attrs.h"
#include "store/keys/master_keys.h"
#include "store/keys/root_source.h"
#include "store/open/drive_set.h"
#include "store/open/folders.h"
#include "store/open/from_drives.h"
#include "store/open/marks.h"
#include "store/open/open.h"
#include "store/open/owner.h"
#include "store/open/stopped.h"
#include "store/open/stopped_backup.h"
#include "store/store.h"

struct stopped {
    struct server_options options;
    struct store *store;
    char *dir;       /* DATA/meta */
    bool known;      /* DATA/cluster is there */
    uint32_t server; /* 0: alone, or has yet to join */
};

static void leave(struct stopped *s)
{
    folder_lock_close(&s->store->lock);
    store_free(s->store);
    free(s->dir);
}

/* Take the folder; leave() it in any case. */
static int enter(struct stopped *s, const struct server_options *o, bool make,
                 struct err *err)
{
    const char *data = o->data;
    struct identity id;
    int rc = root_source_check(o, err);

    *s = (struct stopped){.options = *o};
    s->store = store_new(&s->options);
    s->dir = mem_printf("%s/meta", data);
    rc = rc == 0 ? folders_check(o, err) : rc;
    if (rc == 0 && !make && access(data, F_OK) != 0) {
        rc = err_errno(err, "%s", data);
    }
    rc = rc == 0 ? owner_assume(s->store, err) : rc;
    if (rc == 0 && (rc = drive_set_check_readable(data, err)) == 0) {
        rc = store_lock(s->store, err);
    }
    if (rc == 0) {
        rc = store_read_cluster(s->store, err);
        s->known = rc == 0;
        rc = rc == ERR_NOT_FOUND && make ? 0 : rc;
    }
    if (rc == 0) {
        rc = identity_load(data, &id, err);
    }
    if (rc == 0) {
        s->server = id.server;
        if (id.server != 0 && !s->known) {
            memcpy(s->store->cluster_id, id.cluster, sizeof id.cluster);
        }
        if (id.server != 0 && memcmp(id.cluster, s->store->cluster_id,
                                     sizeof s->store->cluster_id) != 0) {
            rc = err_set(err, ERR_MISMATCH,
                         "%s: its entries \"cluster\" and \"identity\" belong "
                         "to different clusters",
                         data);
        }
        identity_free(&id);
    }
    return rc;
}

/* ---- the root key that seals a backup ---- */

/* What is said of it; none is no error. */
static int read_roots(const struct stopped *s, struct root_keys *out,
                      struct err *err)
{
    char *own = root_source_own(s->store);
    int rc = 0;

    out->count = 0;
    if (!root_source_is_none(s->store)) {
        rc = root_source_read(s->store, out, err);
        rc = rc == ERR_NOT_FOUND && own != NULL ? 0 : rc;
    }
    free(own);
    return rc;
}

static bool wraps(const uint8_t *root, const struct meta_master_key *master)
{
    struct root_keys one = {.count = 0};
    uint8_t derived[MASTER_KEY];
    bool opens;

    root_keys_add(&one, root);
    opens = master_key_derive_row(&one, master, "", derived);
    mem_wipe(derived, sizeof derived);
    mem_wipe(&one, sizeof one);
    return opens;
}

static int open_backup(const struct stopped *s, struct meta_backup **out,
                       struct err *err)
{
    struct meta_backup_info who = {.server = s->server != 0 ? s->server : 1};
    char *source = root_source_text(s->store);
    struct root_keys roots;
    struct backup_root root = {
        .given = &roots, .source = source, .wraps = wraps};
    int rc = read_roots(s, &roots, err);

    if (rc == 0 && roots.count == 0 && !root_source_is_none(s->store)) {
        rc = err_set(err, ERR_PRECONDITION,
                     "%s: found no root key, but encrypting the backup needs "
                     "it; pass the key's file with --master-key, or use "
                     "--master-key none for a backup that anyone can read",
                     source);
    }
    if (rc == 0) {
        memcpy(who.cluster, s->store->cluster_id, sizeof who.cluster);
        /* Of one of several it is not known which entries were committed. */
        rc = meta_rebuild_backup(s->dir, &who, s->store->partitions,
                                 s->server == 0, roots.count > 0 ? &root : NULL,
                                 out, err);
    }
    mem_wipe(&roots, sizeof roots);
    free(source);
    return rc;
}

/* If the backup's key was copied over the present one, only the drives still
 * have the key that undoing the restore needs. It goes back in front. */
static void regain_present_root(const struct store *store,
                                struct root_keys *own)
{
    struct root_keys saved;

    from_drives_keys(store, &saved);
    if (saved.count > 0 && !root_keys_has(own, saved.key[0]) &&
        saved.count + own->count < ROOT_KEYS_MAX) {
        for (size_t i = 0; i < own->count; i++) {
            root_keys_add(&saved, own->key[i]);
        }
        *own = saved;
    }
    mem_wipe(&saved, sizeof saved);
}

/* The store must open what came from the backup: the key of that day stands
 * behind the one that is there, as in a change of them (root_change.h). */
static int keep_root(const struct stopped *s, const struct root_keys *used,
                     struct err *err)
{
    char *path = mem_printf("%s/master.key", s->options.data);
    struct root_keys own;
    int rc = root_keys_load(path, NULL, &own, err);

    if (rc == 0) {
        size_t before = own.count;
        regain_present_root(s->store, &own);
        for (size_t i = 0; i < used->count; i++) {
            root_keys_add(&own, used->key[i]);
        }
        rc = own.count > before ? root_keys_save(path, &own, err) : 0;
        mem_wipe(&own, sizeof own);
    }
    free(path);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

/* Adds the keys that keep_root will leave in DATA/master.key. With those, the
 * restore can keep a rotation that followed the backup. */
static void add_stored_roots(const struct stopped *s, struct root_keys *roots)
{
    char *path = mem_printf("%s/master.key", s->options.data);
    struct root_keys own;

    /* keep_root reports a file that cannot be read. */
    if (root_keys_load(path, NULL, &own, NULL) == 0) {
        regain_present_root(s->store, &own);
        for (size_t i = 0; i < own.count; i++) {
            root_keys_add(roots, own.key[i]);
        }
    }
    mem_wipe(&own, sizeof own);
    free(path);
}

int store_catalogue_backup(const struct server_options *o, const char *output,
                           struct meta_backup_info *info, struct err *err)
{
    struct meta_backup *b = NULL;
    struct stopped s;
    int rc = enter(&s, o, false, err);

    if (rc == 0) {
        rc = open_backup(&s, &b, err);
    }
    if (rc == 0) {
        rc = meta_backup_save(b, output, err);
    }
    if (rc == 0) {
        *info = *meta_backup_info(b);
        stopped_backup_save(s.store, b);
    }
    meta_backup_free(b);
    leave(&s);
    return rc;
}

static int restore(struct stopped *s, struct meta_rebuild *r, struct err *err)
{
    struct root_keys roots = {.count = 0};
    struct meta_backup_info info;
    int rc = 0;

    /* A new folder becomes of the backup's cluster. */
    if (r->source != NULL && !s->known && s->server == 0) {
        memcpy(s->store->cluster_id, r->cluster, sizeof r->cluster);
    } else if (r->source != NULL && memcmp(s->store->cluster_id, r->cluster,
                                           sizeof r->cluster) != 0) {
        rc = err_set(err, ERR_MISMATCH,
                     "%s: belongs to a different cluster than this data folder",
                     r->from);
    } else if (!s->known && s->server == 0) {
        rc = meta_backup_check(r->from, &info, err);
        memcpy(s->store->cluster_id, info.cluster, sizeof info.cluster);
    }
    memcpy(r->cluster, s->store->cluster_id, sizeof r->cluster);
    if (rc == 0) {
        rc = read_roots(s, &roots, err); /* a passphrase needs the cluster */
    }
    if (rc == 0) {
        struct root_keys all = roots;
        add_stored_roots(s, &all);
        r->roots = &all;
        rc = from_drives_beside(s->store, r, err);
        r->roots = NULL;
        mem_wipe(&all, sizeof all);
        s->store->partitions = r->partitions;
    }
    if (rc == 0) {
        rc = keep_root(s, &roots, err);
    }
    mem_wipe(&roots, sizeof roots);
    return rc == 0 && !s->known ? store_write_cluster(s->store, err) : rc;
}

static int recover(const struct stopped *s, struct meta_rebuild *r,
                   struct err *err)
{
    uint32_t rival = rival_find(s->options.data);

    if (rival != 0) {
        return err_set(
            err, ERR_PRECONDITION,
            "the majority is not lost: server %u leads it. Start this server "
            "as usual, or run godwit diagnose. To replace the majority's "
            "catalogue by this one, stop the other servers first",
            rival);
    }
    r->replace = true;
    return meta_rebuild(r, err);
}

/* Gets the points on the drives. The caller frees them. */
static struct meta_point *read_seen(const struct store *store, size_t *count,
                                    bool *unmirrored)
{
    struct meta_point *seen = NULL;
    struct drive_paths paths = drive_paths_known(store);

    *count = 0;
    for (size_t i = 0; i < paths.count; i++) {
        struct drive_peek drive;
        struct buf note = {0};
        struct marks marks;
        drives_peek(paths.items[i], &drive, &note);
        marks_decode(&note, false, &marks);
        seen = mem_realloc(seen, (*count + marks.count + 1) * sizeof *seen);
        for (size_t n = 0; n < marks.count; n++) {
            seen[(*count)++] = marks.items[n].point;
        }
        *unmirrored |= marks.unmirrored;
        marks_free(&marks);
        buf_free(&note);
    }
    drive_paths_free(&paths);
    return seen;
}

static bool readings_span(const char *name, const void *attrs, size_t len,
                          uint64_t *first_ms, uint64_t *last_ms)
{
    char *first = s3_attrs_get(attrs, len, "x-amz-meta-" EDGE_FIRST);
    char *last = s3_attrs_get(attrs, len, "x-amz-meta-" EDGE_LAST);
    bool has = first != NULL && text_parse_iso8601(first, first_ms) &&
               last != NULL && text_parse_iso8601(last, last_ms);
    struct readings_name log;

    free(first);
    free(last);
    /* A log line may count at any time of the hour in its object's name. */
    if (!has && readings_name_parse(name, &log)) {
        *first_ms = log.time_ms - log.time_ms % HOUR_MS;
        *last_ms = larger_u64(*first_ms + HOUR_MS, log.end_ms) - 1;
        return true;
    }
    return has;
}

/* @others is NULL unless the catalogue comes from the drives. */
int store_catalogue_from_drives(const struct server_options *o,
                                const struct config_list *others,
                                struct meta_rebuild *r, struct err *err)
{
    struct meta_point *seen;
    struct stopped s;
    int rc = enter(&s, o, r->from != NULL || others != NULL, err);

    r->dir = s.dir;
    r->server = s.server != 0 ? s.server : 1;
    r->member = s.server != 0;
    r->readings_span = readings_span;
    r->partitions = s.known ? s.store->partitions : 0;
    r->seen = seen =
        rc == 0 ? read_seen(s.store, &r->seen_count, &r->unmirrored) : NULL;
    if (rc == 0 && others != NULL) {
        rc = from_drives_rebuild(s.store, s.known, others, r, err);
    } else if (rc == 0 && r->from != NULL) {
        rc = restore(&s, r, err);
    } else if (rc == 0) {
        rc = recover(&s, r, err);
    }
    free(seen);
    r->seen = NULL;
    r->dir = NULL;
    leave(&s);
    return rc;
}

int store_catalogue_rebuild(const struct server_options *o,
                            struct meta_rebuild *r, struct err *err)
{
    return store_catalogue_from_drives(o, NULL, r, err);
}

int store_catalogue_rejoin(const char *data, char **aside, struct err *err)
{
    const struct server_options o = {.data = (char *)data};
    struct stopped s;
    int rc = enter(&s, &o, false, err);

    if (rc == 0 && s.server == 0) {
        rc = err_set(err, ERR_PRECONDITION,
                     "%s: this server is not in a cluster, so there is no "
                     "other server to copy from",
                     data);
    }
    if (rc == 0) {
        rc = meta_set_aside(s.dir, s.store->partitions, aside, err);
    }
    leave(&s);
    return rc;
}

/* ---- looking ---- */

static struct copy_reach reach_of(const struct survivor_end *end)
{
    return (struct copy_reach){end->era, end->last.term, end->last.index};
}

enum copy_order store_sight_order(const struct sight *a, const struct sight *b)
{
    const struct copy_reach one = reach_of(&a->own), other = reach_of(&b->own);

    return copy_order_join(
        copy_order_of(&one, &other, 1),
        copy_order_of(a->others, b->others, META_PARTITIONS_MAX - 1));
}

static int peek(const struct store *store, struct prospect_rival *rivals,
                struct raft_terms *terms, struct sight *out)
{
    char *dir = mem_printf("%s/meta", store->options->data);
    size_t count;
    struct meta_point *seen = read_seen(store, &count, &(bool){false});
    int rc = 0;

    for (unsigned i = store->partitions; rc == 0 && i-- > 0;) {
        rc = survivor_peek(dir, i, seen, count, &out->own, &out->why);
        terms[i] = out->own.terms;
        if (i > 0) {
            out->others[i - 1] = reach_of(&out->own);
        }
        rivals[i] =
            (struct prospect_rival){NULL, out->own.era, out->own.last.index,
                                    out->own.lacking, &terms[i]};
        out->diverged |= out->own.diverged;
        out->outdated |= out->own.outdated;
        out->state = out->own.lacking != 0 ? SIGHT_BEHIND : out->state;
    }
    free(seen);
    free(dir);
    return rc;
}

void store_sight(const struct server_options *o,
                 const struct config_list *others, struct sight *out)
{
    struct prospect_rival rivals[META_PARTITIONS_MAX] = {{0}};
    struct store store = {.options = o, .partitions = 1};
    struct raft_terms *terms;
    struct identity id;
    int rc;

    *out = (struct sight){.state = SIGHT_SOUND, .member = store_is_member(o)};
    if (out->member && identity_load(o->data, &id, NULL) == 0) {
        out->server = id.server;
        identity_free(&id);
    }
    store_read_cluster(&store, NULL);
    memcpy(out->cluster, store.cluster_id, sizeof out->cluster);
    if (folder_is_locked(o->data)) {
        out->state = SIGHT_RUNNING;
        return;
    }
    terms = mem_calloc(store.partitions, sizeof *terms);
    rc = drive_set_check_readable(o->data, &out->why);
    rc = rc == 0 ? peek(&store, rivals, terms, out) : rc;
    from_drives_look(&store, others, rivals, out);
    free(terms);
    out->state = rc == ERR_NOT_FOUND                       ? SIGHT_MISSING
                 : rc == ERR_CORRUPT                       ? SIGHT_DAMAGED
                 : rc != 0                                 ? SIGHT_UNREADABLE
                 : out->mirror.newer && others->count == 0 ? SIGHT_BEHIND
                                                           : out->state;
}
