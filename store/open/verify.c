/* godwit verify: everything of a stopped store is looked at. */
#include <stdlib.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/files/fs.h"
#include "base/mem.h"
#include "base/wire.h"
#include "meta/damage/meta_damage.h"
#include "meta/db/stage.h"
#include "meta/meta.h"
#include "meta/meta_groups.h"
#include "meta/tables/history/meta_timeline.h"
#include "meta/tables/objects/command_bundle.h"
#include "object/drives.h"
#include "object/object_gc.h"
#include "store/open/drive_set.h"
#include "store/open/folders.h"
#include "store/open/marks.h"
#include "store/open/open.h"
#include "store/open/owner.h"
#include "store/open/stopped.h"
#include "store/store.h"

/* Chunks that bodies share, and that were found good: they are read once. Of
 * one with a defect each body is told. A set of run ids; 0, 0 is an empty
 * place. */
struct good {
    uint64_t (*ids)[2];
    size_t room, count; /* room: a power of two */
};

struct verify {
    struct good good;
    struct store *store;
    bool repair;
    void (*report)(void *arg, const char *line);
    void *arg;
    const char *bucket, *key;
    uint32_t part;
    uint64_t defects;
};

static void report_text(void *arg, const char *what)
{
    struct verify *v = arg;
    char *line = mem_printf("catalogue: %s", what);

    v->report(v->arg, line);
    free(line);
}

static void report_shard(void *arg, enum object_defect defect,
                         const struct shard_key *key, uint16_t drive,
                         const char *why)
{
    static const char *const names[] = {
        [OBJECT_SHARD_MISSING] = "shard missing",
        [OBJECT_SHARD_CORRUPT] = "shard corrupt",
        [OBJECT_SHARD_UNREADABLE] = "shard unreadable",
        [OBJECT_CHUNK_LOST] = "CHUNK LOST",
        [OBJECT_MANIFEST_BAD] = "manifest damaged",
        [OBJECT_SHARD_WRONG] = "shard wrong",
        [OBJECT_CHUNK_UNPROVED] = "chunk not proved",
    };
    struct verify *v = arg;
    struct buf b = {0};

    buf_printf(&b, "%s/%s", v->bucket != NULL ? v->bucket : "(upload)",
               v->key != NULL ? v->key : "-");
    if (v->part > 0) {
        buf_printf(&b, " part %u", v->part);
    }
    buf_printf(&b, ": %s", names[defect]);
    if (defect != OBJECT_MANIFEST_BAD && key != NULL) {
        buf_printf(&b, ": chunk %016llx%016llx", (unsigned long long)key->hi,
                   (unsigned long long)key->lo);
        if (defect != OBJECT_CHUNK_LOST && defect != OBJECT_CHUNK_UNPROVED) {
            buf_printf(&b, " slot %u on drive %u", key->slot, drive);
        }
    }
    if (why != NULL && why[0] != '\0') {
        buf_printf(&b, ": %s", why);
    }
    v->report(v->arg, (const char *)b.data);
    buf_free(&b);
}

/* Where the id is, or would be. */
static uint64_t *place_of(const struct good *g, uint64_t hi, uint64_t lo)
{
    size_t i = (size_t)((hi ^ lo) * 0x9e3779b97f4a7c15u >> 20);

    while (g->ids[i & (g->room - 1)][0] != 0 &&
           (g->ids[i & (g->room - 1)][0] != hi ||
            g->ids[i & (g->room - 1)][1] != lo)) {
        i++;
    }
    return g->ids[i & (g->room - 1)];
}

static void remember(struct good *g, uint64_t hi, uint64_t lo)
{
    struct good old = *g;
    uint64_t *place;

    if (g->count * 2 >= g->room) {
        g->room = g->room > 0 ? g->room * 2 : 1024;
        g->ids = mem_calloc(g->room, sizeof *g->ids);
        for (size_t i = 0; i < old.room; i++) {
            if (old.ids[i][0] != 0) {
                place = place_of(g, old.ids[i][0], old.ids[i][1]);
                place[0] = old.ids[i][0];
                place[1] = old.ids[i][1];
            }
        }
        free(old.ids);
    }
    place = place_of(g, hi, lo);
    place[0] = hi;
    place[1] = lo;
    g->count++;
}

static bool verify_manifest(void *arg, const char *bucket, const char *key,
                            uint32_t part, const void *manifest, size_t len)
{
    struct verify *v = arg;
    const struct command_bytes m = {manifest, len};
    uint64_t hi = 0, lo = 0, defects;

    if (command_is_slice(&m)) {
        hi = load_u64(m.p + 8);
        lo = load_u64(m.p + 16);
        if (v->good.count > 0 && place_of(&v->good, hi, lo)[0] != 0) {
            return true;
        }
    }
    v->bucket = bucket;
    v->key = key;
    v->part = part;
    defects = object_verify_and_compare(v->store->objects, manifest, len,
                                        v->repair, report_shard, v);
    v->defects += defects;
    if (hi != 0 && defects == 0) {
        remember(&v->good, hi, lo);
    }
    return true;
}

/* Opening would make one. */
static int check_store(struct store *store, struct err *err)
{
    int rc = store_read_cluster(store, err);

    return rc == ERR_NOT_FOUND
               ? err_set(err, rc, "%s: there is no store", store->options->data)
               : rc;
}

/* This comes first, because a damaged catalogue may not open. */
static int verify_pages(struct verify *v, struct err *err)
{
    struct store *store = v->store;
    char *dir = mem_printf("%s/meta", store->options->data);
    int rc = store_lock(store, err);

    if (rc == 0) {
        stage_begin("checking the catalogue's pages");
        v->defects = meta_verify_pages(dir, store->partitions, report_text, v);
        folder_lock_close(&store->lock);
    }
    if (v->defects > 0) {
        v->report(v->arg,
                  store_is_member(store->options)
                      ? "the shards were not checked; start this server, and "
                        "it will replace its copy of the catalogue"
                      : "the shards were not checked; see the alarm "
                        "catalogue-damaged in the manual");
    }
    free(dir);
    return rc;
}

/* Opening would make an empty partition, in which nothing is wrong. If only its
 * database is gone, the opening rebuilds that from the log, or fails. */
static int check_partitions(const struct store *store, struct err *err)
{
    char *top = mem_printf("%s/meta", store->options->data);
    int rc = 0;

    for (unsigned i = 1; i < store->partitions && rc == 0; i++) {
        char *dir = meta_partition_dir(top, i);
        if (!fs_has(dir, "catalogue.db") && !fs_has(dir, "vote")) {
            rc = err_set(err, ERR_NOT_FOUND,
                         "%s/catalogue.db: the database is missing, and so is "
                         "its log: run \"godwit catalogue restore\" with "
                         "--from-drives or a backup",
                         dir);
        }
        free(dir);
    }
    free(top);
    return rc;
}

static int open_store(struct verify *v, struct err *err)
{
    struct store *store = v->store;

    if (!store_is_member(store->options)) {
        int rc = drive_set_has_catalogue(store->options->data)
                     ? check_partitions(store, err)
                     : 0;
        return rc == 0 ? store_open_alone(store, err) : rc;
    }
    if (v->repair) {
        return err_set(err, ERR_BAD_INPUT,
                       "repair: %s belongs to a cluster member, which repairs "
                       "its drives automatically when it is running",
                       store->options->data);
    }
    v->report(v->arg,
              "this server is in a cluster: only its own drives and its copy "
              "of the catalogue are checked");
    return store_open_stopped(store, err);
}

/* An old copy of the catalogue is sound in itself, and so are its objects. A
 * member gets the missing changes from the others, so there it is no defect. */
static int verify_history(struct verify *v, struct err *err)
{
    struct store *store = v->store;
    struct meta_point now[META_PARTITIONS_MAX];
    unsigned partitions = meta_partitions(store->meta);
    bool is_old = false;
    int rc = 0;

    if (store_is_member(store->options)) {
        return 0;
    }
    for (unsigned i = 0; i < partitions; i++) {
        now[i] = meta_point_now(store->meta, i);
    }
    for (size_t i = 0; i < drives_count(store->drives) && rc == 0; i++) {
        struct shard_note note;
        struct buf bytes = {0};
        struct marks marks;
        drives_note(store->drives, i, &note, &bytes);
        marks_decode(&bytes, true, &marks);
        rc = marks_compare(&marks, store->meta, err);
        is_old |= rc == 0 && marks_show_rollback(&marks, now, partitions);
        marks_free(&marks);
        buf_free(&bytes);
    }
    if (is_old) {
        report_text(v,
                    "it lacks changes that the drives have seen; see the "
                    "alarm catalogue-rolled-back in the manual");
        v->defects++;
    }
    return rc;
}

int store_verify(const struct server_options *options, bool repair,
                 void (*report)(void *arg, const char *line), void *arg,
                 uint64_t *defects, struct err *err)
{
    struct store *store = store_new(options);
    struct verify v = {
        .store = store, .repair = repair, .report = report, .arg = arg};
    int rc = options_check(options, err);

    if (rc == 0 && (rc = folders_check(options, err)) == 0) {
        rc = check_store(store, err);
    }
    rc = rc == 0 ? owner_assume(store, err) : rc;
    if (rc == 0) {
        rc = verify_pages(&v, err);
    }
    if (rc == 0 && v.defects == 0 && (rc = open_store(&v, err)) == 0) {
        v.defects += meta_verify(store->meta, report_text, &v);
        stage_begin("checking the shards");
        rc = meta_each_manifest(store->meta, verify_manifest, &v, err);
        rc = rc == 0 ? verify_history(&v, err) : rc;
    }
    stage_end();
    *defects = v.defects;
    free(v.good.ids);
    store_close(store);
    store_free(store);
    return rc;
}
