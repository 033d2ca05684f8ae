#include "store/health/measured.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>

#include "base/clock.h"
#include "base/mem.h"
#include "base/threads/pool.h"
#include "cluster/clocks.h"
#include "cluster/cluster.h"
#include "cluster/topics.h"
#include "meta/members/meta_fitness.h"
#include "meta/meta.h"
#include "object/drives.h"
#include "object/object_put.h"
#include "object/repair/object_outage.h"
#include "store/events/event_sender.h"
#include "store/health/lateness.h"
#include "store/identity/credentials.h"
#include "store/jobs/jobs.h"
#include "store/keys/root_source.h"
#include "store/mirror/mirror.h"
#include "store/open/layout.h"
#include "store/open/layout_move.h"
#include "store/store.h"
#include "store/witness/witness.h"

/* ---- this server's record ---- */

static enum server_phase phase_of(const struct store *store)
{
    if (cluster_removed(store->cluster)) {
        return PHASE_REMOVED;
    }
    if (atomic_load(&store->leaving)) {
        return PHASE_STOPPING;
    }
    if (!atomic_load(&store->ready)) {
        return PHASE_STARTING;
    }
    if (store->options->apply != NULL && !atomic_load(&store->applied)) {
        return PHASE_APPLYING;
    }
    return PHASE_SERVING;
}

struct service_record measured_service(struct store *store)
{
    struct meta_stats meta;

    meta_stats(store->meta, &meta);
    return (struct service_record){
        .phase = phase_of(store),
        .leaderless_ms = meta.leaderless_ms,
        .fitness = meta_fitness(store->meta),
        .clock_outvoted = cluster_clock_is_outvoted(store->cluster)};
}

static enum key_source key_source_of(const struct store *store)
{
    const struct server_options *o = store->options;

    if (root_source_is_none(store)) {
        return KEY_SOURCE_NONE;
    }
    if (o->master_key_command != NULL) {
        return KEY_SOURCE_COMMAND;
    }
    if (o->master_key_passphrase != NULL) {
        return KEY_SOURCE_PASSPHRASE;
    }
    return o->master_key != NULL ? KEY_SOURCE_FILE : KEY_SOURCE_DATA_FOLDER;
}

static struct data_folder_record measure_data_folder(
    const struct store *store, const struct meta_stats *meta)
{
    /* This folder may be a link to another disk. */
    char *path = mem_printf("%s/meta", store->options->data);
    struct disk disk = drives_measure(path);

    free(path);
    return (struct data_folder_record){
        .disk = disk.id,
        .size_bytes = disk.size_bytes,
        .free_bytes = disk.free_bytes,
        .write_age_ms = meta->write_age_ms,
        .stalled_ms = meta_stalled_ms(store->meta),
        .refuses_writes = meta->room != META_ROOM,
        .refuses_deletes = meta->room == META_ROOM_NONE,
        .why = meta->room_why};
}

/* The mirror writes to every drive, so it notices one that no client uses. */
static unsigned count_hung_drives(struct store *store)
{
    struct mirror_status mirror;
    unsigned count = 0;

    mirror_status(store->mirror, &mirror);
    for (size_t i = 0; i < drives_count(store->drives); i++) {
        count += (mirror.late >> i & 1) && drives_works(store->drives, i) &&
                 !drives_removed(store->drives, i);
    }
    return count;
}

static void name_paused_jobs(const struct jobs *jobs, struct err *out)
{
    struct buf names = {0};
    struct job *job;

    for (size_t i = 0; (job = jobs_at(jobs, i)) != NULL; i++) {
        if (job_is_paused_by_operator(job)) {
            buf_printf(&names, "%s%s", names.len > 0 ? ", " : "",
                       job_kind(job)->name);
        }
    }
    if (names.len > 0) {
        err_set(out, 0, "%s", (const char *)names.data);
    }
    buf_free(&names);
}

static void measure(struct store *store, struct server_record *r)
{
    struct meta_stats meta;

    meta_stats(store->meta, &meta);
    *r = (struct server_record){
        .service = measured_service(store),
        .has_leader = store->cluster == NULL || meta.leader_server != 0,
        .applied_index = meta.applied_index,
        .data_folder = measure_data_folder(store, &meta),
        .key_source = key_source_of(store),
        .pool_percent = pool_used(store->pool) * 100 / pool_budget(store->pool),
        .gc_delay_ms = store->options->gc_delay_ms,
        .scrub_interval_ms = store->options->scrub_interval_ms,
        .outage_chunks = atomic_load(&store->outage_chunks)};
    frontend_measure(&r->frontend);
    timekeeper_facts(store, &r->time);
    if (store->cluster != NULL) {
        struct cluster_progress moves;
        cluster_progress(store->cluster, &moves);
        r->slots_homeless = moves.homeless;
        r->certificate_until_ms = cluster_certificate_until_ms(store->cluster);
    }
    if (!atomic_load(&store->ready)) {
        return;
    }
    r->root_keys_mark = credentials_mark(store);
    name_paused_jobs(store->jobs, &r->paused_jobs);
    lateness_name_jobs(store->lateness, &r->late_jobs);
    /* A server without the role node opens none of its drives. */
    r->drives_given =
        MAX(store->options->drive.count, drives_count(store->drives));
    event_sender_look(store->events, &r->targets_failing, &r->events_lost);
    /* Beside a catalogue that was rolled back, no mirror is written. */
    if (!witness_refuses_changes(store->witness)) {
        r->unmirrored_drives = mirror_unseen_drives(store->mirror);
        r->hung_drives = count_hung_drives(store);
    }
}

static int answer(void *store, const uint8_t *question, size_t len,
                  struct buf *out, struct err *err)
{
    struct server_record own;

    (void)question, (void)len, (void)err;
    measure(store, &own);
    record_encode(&own, out);
    return 0;
}

const struct topic measured_topic = {TOPIC_RECORD, SURVEY_WAIT_MS, answer};

/* ---- the records of all ---- */

static enum record_state take_record(struct cluster *c,
                                     const struct topic_answer *a,
                                     struct server_record *out)
{
    if (a->status == 0 && record_decode(a->bytes.data, a->bytes.len, out)) {
        return RECORD_FRESH;
    }
    if (cluster_awaits(c, a->server)) {
        return RECORD_AWAITED;
    }
    return cluster_hears(c, a->server) ? RECORD_STALE : RECORD_SILENT;
}

static void gather_servers(struct store *store, struct measured *m)
{
    struct topic_answers all;

    topic_ask(store->cluster, &measured_topic, store, &(struct buf){0}, &all);
    m->servers = mem_calloc(all.count, sizeof *m->servers);
    m->server_count = all.count;
    for (size_t i = 0; i < all.count; i++) {
        struct measured_server *s = &m->servers[i];
        s->id = all.items[i].server;
        snprintf(s->name, sizeof s->name, "%s", all.items[i].name);
        s->state = take_record(store->cluster, &all.items[i], &s->record);
    }
    topic_answers_free(&all);
}

static enum drive_condition condition_of(const struct shard_store_stats *s)
{
    if (s->state == DRIVE_FULL) {
        return s->unwritable ? CONDITION_UNWRITABLE : CONDITION_FULL;
    }
    return s->state == DRIVE_UP ? CONDITION_UP : CONDITION_FAILED;
}

/* Most drives have shards, which spares the look through the layout. */
static bool is_unassigned(const struct measured *m,
                          const struct measured_drive *d)
{
    return d->stats.shards == 0 && m->maps.count > 0 &&
           map_list_slots_on(&m->maps, d->stats.drive) == 0;
}

static void gather_own_drives(struct store *store, struct measured *m)
{
    m->drives = mem_calloc(drives_count(store->drives) + 1, sizeof *m->drives);
    for (size_t i = 0; i < drives_count(store->drives); i++) {
        if (!drives_removed(store->drives, i)) {
            struct measured_drive *d = &m->drives[m->drive_count++];
            drives_stats(store->drives, i, &d->stats);
            d->condition = condition_of(&d->stats);
            d->unassigned = is_unassigned(m, d);
            d->emptying = drives_draining(store->drives, i) && !d->unassigned;
        }
    }
    m->layout.moves_left = layout_moves_left(store, &m->maps);
    m->layout.lacking_bytes = layout_lacking_bytes(store, &m->maps);
    if (atomic_load(&store->ready)) {
        m->layout.groups_lost = object_outage_now(store->objects).groups;
    }
}

static struct measured_drive drive_of(struct cluster *c,
                                      const struct measured *m, size_t i)
{
    static const struct map_list no_maps;
    const struct meta_drive *row = &m->registry.drives[i];
    bool draining = row->state == META_DRIVE_DRAINING ||
                    row->server_state == META_SERVER_DRAINING;
    struct cluster_drive seen;
    struct measured_drive d;

    /* Counting a drive's slots reads the whole layout. */
    cluster_drive_look(c, &m->registry, draining ? &m->maps : &no_maps, i,
                       &seen);
    d = (struct measured_drive){
        .server = row->server,
        .condition = condition_of(&seen.stats),
        .emptying = draining && (seen.slots > 0 || seen.stats.shards > 0),
        .stats = seen.stats};
    d.stats.drive = row->id;
    d.unassigned = is_unassigned(m, &d);
    if (!seen.reached) {
        d.condition = seen.awaited ? CONDITION_AWAITED : CONDITION_UNREACHABLE;
    }
    return d;
}

static void gather_cluster_drives(struct cluster *c, struct measured *m)
{
    const struct meta_registry *r = &m->registry;

    m->drives = mem_calloc(r->drive_count + 1, sizeof *m->drives);
    for (size_t i = 0; i < r->drive_count; i++) {
        if (r->drives[i].state != META_DRIVE_REMOVED &&
            r->drives[i].server_state != META_SERVER_REMOVED) {
            m->drives[m->drive_count++] = drive_of(c, m, i);
        }
    }
    cluster_layout_look(c, r, &m->maps, &m->layout);
}

static void gather_drives(struct store *store, struct measured *m)
{
    if (store->cluster == NULL) {
        layout_read_local(store, &m->maps);
        gather_own_drives(store, m);
        return;
    }
    m->starting = cluster_is_starting(store->cluster);
    if (meta_registry_local(store->meta, &m->registry, NULL) != 0) {
        meta_registry_free(&m->registry); /* no cluster is known here yet */
        return;
    }
    cluster_layout_read(&m->registry, &m->maps, NULL);
    gather_cluster_drives(store->cluster, m);
}

void measured_gather(struct store *store, struct measured *out)
{
    struct meta_stats meta;

    *out = (struct measured){.shards.unchecked.count = 1};
    /* A slot that has moved may lack shards, so the survey comes after the
     * count of the moves. */
    gather_drives(store, out);
    if (atomic_load(&store->ready)) {
        out->lacks_write_quorum = object_put_lacks_quorum(store->objects);
        cluster_survey(store->cluster, store->objects, &out->shards);
    }
    gather_servers(store, out);
    cluster_alarms(store->cluster, &out->alarms);
    meta_stats(store->meta, &meta);
    out->garbage = meta.garbage;
    out->proof = proof_state_look(store->meta, &out->maps);
    out->now_ms = clock_real_ms();
}

void measured_free(struct measured *m)
{
    free(m->servers);
    free(m->drives);
    alarms_free(&m->alarms);
    map_list_free(&m->maps);
    meta_registry_free(&m->registry);
}

const char *measured_server_text(const struct measured *m, uint32_t id,
                                 char out[MEASURED_SERVER_TEXT])
{
    snprintf(out, MEASURED_SERVER_TEXT, "server %u", id);
    for (size_t i = 0; i < m->server_count; i++) {
        const struct measured_server *s = &m->servers[i];
        if (s->id == id && s->name[0] != '\0') {
            snprintf(out, MEASURED_SERVER_TEXT, "server %s", s->name);
        }
    }
    return out;
}
