#include "store/open/open.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/files/fs.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/monitor/machine.h"
#include "base/rng.h"
#include "base/text.h"
#include "base/threads/patience.h"
#include "base/threads/pool.h"
#include "base/threads/workers.h"
#include "base/units.h"
#include "cluster/cluster.h"
#include "erasure/map_label.h"
#include "meta/command/partition.h"
#include "meta/meta.h"
#include "meta/restore/meta_rebuild.h"
#include "object/drives.h"
#include "object/object_store.h"
#include "store/jobs/needed_runs.h"
#include "store/keys/master_keys.h"
#include "store/mirror/mirror.h"
#include "store/open/drive_set.h"
#include "store/open/from_drives.h"
#include "store/open/layout.h"
#include "store/open/layout_move.h"
#include "store/open/lost_files.h"
#include "store/open/marks.h"
#include "store/open/mounts.h"
#include "store/open/parts.h"
#include "store/open/self_test.h"
#include "store/store.h"

#define CLUSTER_FILE_MAX 4096
#define WORKER_QUEUE_MAX 20000
/* Of a segment, beside a shard: headers, and the index at its end. */
#define SEGMENT_ROOM ((uint64_t)128 << 10)

/* ---- the folder ---- */

int store_lock(struct store *store, struct err *err)
{
    const char *data = store->options->data;
    /* The commands for a stopped store decode and write its data too. */
    int rc = self_test_store(err);

    if (rc != 0 || (rc = fs_mkdirs(data, err)) != 0) {
        return rc;
    }
    rc = folder_lock_take(&store->lock, data, err);
    if (rc == ERR_LOCKED) {
        err_set(err, rc, "%s: another godwit server uses this folder", data);
    }
    return rc;
}

/* "godwit 1", the id; or "godwit 2", the id, "partitions N". */
static int parse_cluster(struct store *store, const char *s)
{
    size_t head = strlen("godwit 1\n"), id = strcspn(s + head, "\n");
    const char *rest = s + head + id;
    uint64_t partitions = 1;

    if (!text_unhex(s + head, id, store->cluster_id,
                    sizeof store->cluster_id)) {
        return ERR_CORRUPT;
    }
    if (text_starts(s, "godwit 2\n")) {
        char *number =
            text_starts(rest, "\npartitions ")
                ? mem_strndup(rest + strlen("\npartitions "),
                              strcspn(rest + 1, "\n") - strlen("partitions "))
                : NULL;
        bool good = number != NULL && text_u64(number, &partitions) &&
                    partitions > 1 && partitions <= META_PARTITIONS_MAX;
        free(number);
        if (!good) {
            return ERR_CORRUPT;
        }
    }
    store->partitions = (unsigned)partitions;
    return 0;
}

int store_read_cluster(struct store *store, struct err *err)
{
    char *path = mem_printf("%s/cluster", store->options->data);
    struct buf text = {0};
    int rc = fs_read(path, CLUSTER_FILE_MAX, &text, err);

    if (rc == 0) {
        const char *s = (const char *)text.data;
        if (!text_starts(s, "godwit 1\n") && !text_starts(s, "godwit 2\n")) {
            rc = err_set(err, ERR_VERSION,
                         "%s: not a store of this version of godwit", path);
        } else if (parse_cluster(store, s) != 0) {
            rc = err_set(err, ERR_CORRUPT,
                         "%s: the cluster id in this file is not 32 hex "
                         "digits, or the number of partitions is invalid",
                         path);
        }
    }
    buf_free(&text);
    free(path);
    return rc;
}

int store_write_cluster(const struct store *store, struct err *err)
{
    char *path = mem_printf("%s/cluster", store->options->data);
    struct buf text = {0};
    char hex[33];
    int rc;

    buf_printf(&text, "godwit %d\n%s\n", store->partitions > 1 ? 2 : 1,
               text_hex(store->cluster_id, sizeof store->cluster_id, hex));
    if (store->partitions > 1) {
        buf_printf(&text, "partitions %u\n", store->partitions);
    }
    rc = fs_write(path, text.data, text.len, 0600, err);
    buf_free(&text);
    free(path);
    return rc;
}

int parts_check_partitions(const struct store *store, struct err *err)
{
    uint64_t asked = store->options->partitions;

    if (asked != 0 && asked != store->partitions) {
        return err_set(err, ERR_MISMATCH,
                       "partitions: the catalogue was made with %u, which "
                       "cannot be changed to %llu",
                       store->partitions, (unsigned long long)asked);
    }
    return 0;
}

int parts_load_cluster(struct store *store, struct err *err)
{
    int rc = store_read_cluster(store, err);

    if (rc == ERR_NOT_FOUND) {
        rng_bytes(store->cluster_id, sizeof store->cluster_id);
        store->partitions = store->options->partitions > 0
                                ? (unsigned)store->options->partitions
                                : 1;
        rc = store_write_cluster(store, err);
    }
    return rc == 0 ? parts_check_partitions(store, err) : rc;
}

bool store_is_member(const struct server_options *o)
{
    return fs_has(o->data, "identity/server.crt");
}

/* ---- drives ---- */

/* That is some ten thousand segments on flash, and 200 on a rotating drive. */
#define CONFIRM_MS 5000

struct shard_store_options parts_drive_options(const struct store *store)
{
    const struct server_options *o = store->options;
    struct shard_store_options shared = {
        .segment_bytes = o->segment_bytes,
        .reserve_bytes = o->reserve_bytes,
        .scrub_interval_ms = o->scrub_interval_ms,
        .confirm_ms = CONFIRM_MS,
        .patience_steps = PATIENCE_STEPS,
        .may_make = mounts_judge,
        .arg = o->data,
    };

    memcpy(shared.cluster, store->cluster_id, sizeof shared.cluster);
    return shared;
}

struct shard_store_stats *parts_look_at_drives(struct store *store)
{
    size_t count = drives_count(store->drives);
    struct shard_store_stats *all = mem_calloc(count + 1, sizeof *all);

    for (size_t i = 0; i < count; i++) {
        drives_stats(store->drives, i, &all[i]);
    }
    return all;
}

/* Returns the label of @drive if a storage class reserves it; otherwise "". */
static const char *reserved_for(const struct map_list *maps, uint16_t drive)
{
    const char *label = map_label_of(maps, drive);

    return map_label_is_reserved(maps, label) ? label : "";
}

void parts_warn_of_empty_drives(struct store *store,
                                const struct shard_store_stats *all)
{
    size_t count = drives_count(store->drives);
    struct map_list maps = {0};

    layout_read_local(store, &maps);
    for (size_t i = 0; i < count; i++) {
        const char *label = reserved_for(&maps, all[i].drive);
        bool others = false;
        for (size_t n = 0; n < count && !others; n++) {
            others = all[n].shards > 1 &&
                     strcmp(reserved_for(&maps, all[n].drive), label) == 0;
        }
        if (all[i].state != DRIVE_FAILED && all[i].shards == 0 && others) {
            log_line(LOG_WARN,
                     "drive is empty although other drives hold data; its "
                     "shards will be rebuilt",
                     "path", drives_path(store->drives, i), NULL);
        }
    }
    map_list_free(&maps);
}

int parts_open_drives(struct store *store, const uint16_t *ids, bool ask,
                      struct err *err)
{
    struct drive_paths p = drive_paths(store);
    struct shard_store_options shared = parts_drive_options(store);
    int rc = ids == NULL ? layout_check_drives(store, p.count, err) : 0;

    if (ids == NULL) {
        shared.may_make = drive_set_judge_alone;
    }
    if (rc == 0) {
        rc = drives_open((const char *const *)p.items, ids, p.count, ask,
                         &shared, &store->drives, err);
    }
    if (rc == 0 && store->meta != NULL) { /* otherwise the caller warns */
        struct shard_store_stats *found = parts_look_at_drives(store);
        parts_warn_of_empty_drives(store, found);
        free(found);
    }
    if (rc == 0) {
        rc = mounts_note(store->options->data, (const char *const *)p.items,
                         p.count, err);
    }
    drive_paths_free(&p);
    return rc;
}

/* ---- parts ---- */

int store_check_segments(const struct store *store, struct ec_policy policy,
                         struct err *err)
{
    struct chunk_shape shape = geometry_shape(policy, GEOMETRY_CHUNK_MAX);
    uint64_t need = shape.piece_bytes + SEGMENT_ROOM;
    char text[EC_POLICY_TEXT_MAX];

    if (store->options->segment_bytes != 0 &&
        store->options->segment_bytes < need) {
        return err_set(err, ERR_BAD_INPUT,
                       "segment-bytes: must be at least %llu bytes for --ec %s",
                       (unsigned long long)need, ec_policy_text(policy, text));
    }
    return 0;
}

void parts_start_workers(struct store *store)
{
    const struct server_options *o = store->options;

    store->pool = pool_new(server_memory_bytes(o, machine_memory_bytes()));
    store->workers =
        workers_new("worker", (unsigned)o->workers, WORKER_QUEUE_MAX);
    store->chunk_workers =
        workers_new("chunk", (unsigned)o->workers, WORKER_QUEUE_MAX);
}

int parts_choose_policy(struct store *store, struct err *err)
{
    const char *text =
        store->options->ec != NULL ? store->options->ec : LAYOUT_POLICY;
    int rc = ec_policy_parse(text, &store->policy, err);

    return rc == 0 ? store_check_segments(store, store->policy, err)
                   : err_wrap(err, rc, "ec");
}

static void ask_drives(struct drives *drives, struct meta_witness *out)
{
    for (size_t i = 0; i < drives_count(drives); i++) {
        struct shard_note note;
        struct buf bytes = {0};
        struct marks marks;
        drives_note(drives, i, &note, &bytes);
        marks_decode(&bytes, true, &marks);
        marks_witness(&marks, out);
        marks_free(&marks);
        buf_free(&bytes);
    }
}

int parts_open_meta(struct store *store, struct err *err)
{
    char *dir = mem_printf("%s/meta", store->options->data);
    struct meta_options mo = {.dir = dir,
                              .reserve_bytes = store->options->reserve_bytes,
                              .partitions = store->partitions,
                              .look_only = store->look_only,
                              .exports = store->mirror != NULL};
    int rc;

    if (store->cluster != NULL) {
        mo.net = cluster_net(store->cluster);
        mo.server = cluster_server(store->cluster);
        mo.address = cluster_address(store->cluster);
        mo.join = !cluster_founds(store->cluster);
        ask_drives(store->drives, mo.witnessed);
    }
    meta_remove_trials(dir);
    rc = meta_open(&mo, &store->meta, err);
    free(dir);
    return rc == 0 ? 0 : err_wrap(err, rc, "catalogue");
}

int parts_open_objects(struct store *store, const struct map_list *maps,
                       struct err *err)
{
    struct placement_group *groups = map_list_flat(maps);
    struct object_store_options oo = {
        .peers = drives_peers(store->drives),
        .pool = store->pool,
        .policy = maps->maps[0].policy,
        .groups = groups,
        .group_count = map_list_groups(maps),
        .put_timeout_ms = store->options->put_timeout_ms,
        .get_timeout_ms = store->options->put_timeout_ms,
        .hedge_ms = store->options->hedge_ms,
        .orphan_age_ms = store->options->orphan_age_ms,
        .repair_rate = store->options->repair_rate_mib * MIB,
        .repair_within_ms = store->options->repair_within_ms,
        .is_wanted = needed_runs_is_live,
        .find_need = needed_runs_find,
        .arg = store,
        .only_own = store->look_only,
    };
    int rc;

    store->policy = maps->maps[0].policy;
    rc = store_check_segments(store, store->policy, err);
    if (rc == 0) {
        rc = object_store_open(&oo, &store->objects, err);
    }
    free(groups);
    return rc;
}

/* ---- alone ---- */

int store_open_alone(struct store *store, struct err *err)
{
    const struct server_options *o = store->options;
    struct map_list maps = {0};
    int rc;

    store->roles = CLUSTER_ROLES_ALL;
    if (store_is_member(o)) {
        return err_set(err, ERR_BAD_INPUT,
                       "cluster: %s belongs to a server of a cluster; start it "
                       "with --cluster ADDR:PORT",
                       o->data);
    }
    if ((rc = parts_choose_policy(store, err)) != 0 ||
        (rc = from_drives_at_start(store, err)) != 0 ||
        (rc = drive_set_check_catalogue(store, err)) != 0 ||
        (rc = store_lock(store, err)) != 0 ||
        (rc = drive_set_arrange(store, err)) != 0 ||
        (rc = parts_load_cluster(store, err)) != 0) {
        return rc;
    }
    parts_start_workers(store);
    if ((rc = parts_open_meta(store, err)) != 0 ||
        (rc = parts_open_drives(store, NULL, false, err)) != 0 ||
        (rc = drive_paths_record(store, err)) != 0 ||
        (((rc = master_keys_load(store, false, err)) != 0 ||
          (rc = master_keys_begin(store, err)) != 0) &&
         (rc = lost_files_root_key(store, rc, err)) != 0) ||
        (rc = lost_files_credentials(store, err)) != 0 ||
        (rc = layout_load(store, &maps, err)) != 0) {
        return rc;
    }
    layout_load_removals(store);
    rc = parts_open_objects(store, &maps, err);
    map_list_free(&maps);
    return rc;
}

void store_close(struct store *store)
{
    workers_free(store->chunk_workers); /* first: jobs use all the rest */
    workers_free(store->workers);
    if (store->cluster != NULL) {
        cluster_use_objects(store->cluster, NULL);
    }
    if (store->objects != NULL) {
        object_store_close(store->objects);
    }
    drives_stop(store->drives);
    cluster_stop(store->cluster);
    workers_free(store->cluster_workers);
    if (store->meta != NULL) {
        meta_close(store->meta);
    }
    mirror_free(store->mirror);
    store->mirror = NULL;
    cluster_close(store->cluster);
    drives_close(store->drives);
    free(store->drive_order);
    pool_free(store->pool);
    folder_lock_close(&store->lock);
}
