/* Which drives serve the mirror, and what they hold. */
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/mem.h"
#include "base/number.h"
#include "base/rng.h"
#include "cluster/cluster.h"
#include "meta/command/partition.h"
#include "meta/meta.h"
#include "meta/restore/window.h"
#include "object/drives.h"
#include "store/keys/master_keys.h"
#include "store/mirror/mirror_private.h"
#include "store/store.h"

#define ASSESS_MS 60000

_Static_assert(DRIVES_MAX <= MIRROR_FOLDERS_MAX, "each drive has a bit");

static bool is_below(const char *dir, const char *top)
{
    char *a = realpath(dir, NULL), *b = realpath(top, NULL);
    bool is = a == NULL || b == NULL ||
              (strncmp(a, b, strlen(b)) == 0 && strchr("/", a[strlen(b)]));

    free(a);
    free(b);
    return is;
}

static void choose_pace(struct mirror *m, uint64_t serving)
{
    struct disk disks[MIRROR_FOLDERS_MAX] = {{0}};
    struct disk data = drives_measure(m->store->options->data);
    size_t count = 0;

    m->inside = 0;
    for (size_t i = 0; i < m->drive_count; i++) {
        if (serving >> i & 1) {
            const char *path = drives_path(m->store->drives, i);
            disks[count] = drives_measure(path);
            if (disk_is_same(&disks[count++], &data) &&
                is_below(path, m->store->options->data)) {
                m->inside |= (uint64_t)1 << i;
            }
        }
    }
    m->pace = plan_pace(m->option, data, disks, count);
}

static void note_drives(struct mirror *m, uint64_t full)
{
    uint64_t serving = m->listed & m->met & ~m->removed;
    unsigned count = (unsigned)m->drive_count - count_bits(m->removed);

    if (serving != m->serving || m->pace.why == NULL) {
        choose_pace(m, serving);
        for (unsigned i = 0; i < m->part_count; i++) {
            m->parts[i].retry_ms = 0;
        }
    }
    pthread_mutex_lock(&m->mutex);
    m->serving = serving;
    m->full = full;
    m->shape = count > 0 ? plan_shape(m->store->policy, count)
                         : (struct mirror_shape){0};
    for (size_t i = 0; i < m->listing.count; i++) {
        const struct stream_name *name = &m->listing.items[i].name;
        if (name->kind != STREAM_KEY && name->sequence > m->sequence) {
            m->sequence = name->sequence;
        }
    }
    pthread_mutex_unlock(&m->mutex);
}

/* A journal stays open until another replaces it, which takes enough drives. */
static void leave_drive(struct mirror *m, size_t drive)
{
    for (unsigned i = 0; i < m->part_count; i++) {
        if (m->parts[i].journal != NULL) { /* the start looks first */
            journal_leave_drive(m->parts[i].journal, m->drives[drive]);
        }
    }
}

/* A failed drive is left alone: its folder may be a bare mount point. */
void mirror_look(struct mirror *m,
                 void (*visit)(struct mirror *m, size_t drive,
                               struct mirror_visit *out, void *arg),
                 void *arg)
{
    struct drives *drives = m->store->drives;
    uint64_t working = 0, full = 0;

    m->removed = m->listed = 0;
    for (size_t i = 0; i < m->drive_count; i++) {
        struct mirror_visit v = {.key = NULL};
        struct shard_store_stats stats;
        drives_stats(drives, i, &stats);
        m->attachments[i] = stats.attachment;
        m->removed |= (uint64_t)drives_removed(drives, i) << i;
        full |= (uint64_t)(stats.state == DRIVE_FULL) << i;
        if (stats.state != DRIVE_FAILED) {
            working |= (uint64_t)1 << i;
            if (visit != NULL) {
                visit(m, i, &v, arg);
            }
            mirror_drive_visit(m->drives[i], &v);
            mem_wipe(&v, sizeof v);
        } else {
            leave_drive(m, i);
        }
    }
    listing_free(&m->listing);
    for (size_t i = 0; i < m->drive_count; i++) {
        if (working >> i & 1 &&
            mirror_drive_visited(
                m->drives[i], &m->listing,
                m->removed >> i & 1 ? NULL : &m->drive_trouble)) {
            m->listed |= (uint64_t)1 << i;
        }
    }
    m->working = working;
    m->looked_ms = clock_mono_ms();
    note_drives(m, full);
}

void mirror_assess(struct mirror *m, bool compares)
{
    struct prospect_rival rivals[META_PARTITIONS_MAX] = {{0}};
    const char *dirs[MIRROR_FOLDERS_MAX];
    struct mirror_reader *reader = NULL;
    struct prospect found = {.status = 0};
    struct master_roots roots;
    /* It changes with the fragments, and in time, in case a read has failed. */
    uint64_t sum = m->serving + clock_mono_ms() / ASSESS_MS;
    size_t count = 0;

    for (size_t i = 0; i < m->listing.count; i++) {
        sum = sum * 31 + (m->listing.items[i].name.sequence ^
                          m->listing.items[i].finished);
    }
    if (!compares && sum == m->assessed) {
        return;
    }
    m->assessed = sum;
    for (uint64_t left = m->serving; left != 0; left &= left - 1) {
        dirs[count++] = mirror_drive_dir(m->drives[__builtin_ctzll(left)]);
    }
    for (unsigned i = 0; i < m->part_count; i++) {
        rivals[i].running = m->parts[i].meta;
        rivals[i].era = meta_export_era(m->parts[i].meta);
    }
    found.status = mirror_reader_open(dirs, count, count, &reader, &found.why);
    if (found.status == 0) {
        master_keys_roots(m->store, &roots);
        prospect_find(reader, &roots.keys, compares ? rivals : NULL, &found);
        mem_wipe(&roots, sizeof roots);
    }
    mirror_reader_free(reader);
    if (compares) {
        m->ahead |= found.newer;
        m->unread = found.status == ERR_UNAVAILABLE &&
                    count_bits(m->met | m->removed) < m->drive_count;
    }
    pthread_mutex_lock(&m->mutex);
    m->status.prospect = found;
    pthread_mutex_unlock(&m->mutex);
}

bool mirror_meet_drives(struct mirror *m)
{
    if ((m->listed & ~m->met) == 0) {
        return false;
    }
    m->met |= m->listed;
    m->ahead = false;
    mirror_look(m, NULL, NULL);
    m->files_own = m->sequence + 1; /* what they bring is not this process's */
    for (unsigned i = 0; i < m->part_count; i++) {
        m->parts[i].own = m->files_own;
    }
    mirror_assess(m, true);
    m->looked_ms = 0;
    return true;
}

uint32_t mirror_server(const struct mirror *m)
{
    return m->store->cluster != NULL ? cluster_server(m->store->cluster) : 0;
}

/* Full drives come last. The mutex is held. */
static void choose_drives(const struct mirror *m, unsigned attempt,
                          struct stream_drives *out)
{
    const uint64_t ranks[] = {m->serving & ~m->full, m->serving & m->full};
    unsigned count = 0;

    for (size_t rank = 0; rank < 2; rank++) {
        for (size_t n = 0; n < m->drive_count && count < m->shape.n; n++) {
            size_t i = (n + attempt) % m->drive_count;
            if (ranks[rank] >> i & 1) {
                out->of[count++] = m->drives[i];
            }
        }
    }
}

bool mirror_aim(struct mirror *m, enum stream_kind kind, unsigned partition,
                unsigned attempt, struct mirror_target *out)
{
    const uint64_t latest_ms = meta_latest_ms(m->store->meta);
    struct stream_head *h = &out->head;
    bool ready;

    *out = (struct mirror_target){
        .head = {.name = {.kind = kind, .partition = partition},
                 .server = mirror_server(m),
                 .partitions = m->store->partitions,
                 .made_ms = clock_real_ms()}};
    memcpy(h->cluster, m->store->cluster_id, sizeof h->cluster);
    pthread_mutex_lock(&m->mutex);
    h->k = m->shape.k;
    h->n = m->shape.n;
    if (kind != STREAM_KEY) {
        /* The time in a base's sequence begins the older ones' --gc-delay. */
        m->sequence = stream_sequence(
            m->sequence, window_date_of(h->made_ms, latest_ms), rng_u64());
        h->name.sequence = m->sequence;
    }
    choose_drives(m, attempt, &out->drives);
    memcpy(out->root, m->root, ROOT_KEY);
    ready = m->has_root && h->n > 0;
    pthread_mutex_unlock(&m->mutex);
    root_key_mark(out->root, h->name.mark);
    return ready;
}

unsigned mirror_missing_fragments(const struct mirror *m,
                                  const struct listed *s)
{
    unsigned wanted = smaller_u32(count_bits(m->serving), m->shape.n);
    unsigned has = s != NULL ? count_bits(s->finished & m->serving) : 0;

    return has < wanted ? wanted - has : 0;
}

bool mirror_is_spread(const struct mirror *m, const struct listed *s)
{
    return s != NULL && mirror_missing_fragments(m, s) == 0;
}

bool mirror_is_current(const struct mirror *m, const struct stream_head *head)
{
    uint8_t mark[ROOT_MARK];

    root_key_mark(m->root, mark);
    return head->k == m->shape.k && head->n == m->shape.n &&
           head->server == mirror_server(m) &&
           memcmp(head->name.mark, mark, ROOT_MARK) == 0 &&
           clock_real_ms() < head->made_ms + MIRROR_REWRITE_MS;
}
