#include "store/health/survival_facts.h"

#include <stdlib.h>

#include "base/files/disk.h"
#include "base/mem.h"
#include "base/wire.h"
#include "cluster/topics.h"
#include "meta/meta.h"
#include "object/drives.h"
#include "object/repair/object_mend.h"
#include "store/health/health.h"
#include "store/keys/master_keys.h"
#include "store/keys/root_file.h"
#include "store/keys/root_source.h"
#include "store/mirror/mirror.h"
#include "store/store.h"

/* ---- this server's answer ---- */

static bool is_traced(uint64_t disk)
{
    return disk != 0 && disk != disk_untraced_id();
}

/* A folder whose disk is not known may lie on any of this server's disks. At
 * worst it is the one with the most drives, or else that of the @data folder.
 */
static uint64_t busiest_disk(struct drives *drives, uint64_t data)
{
    uint64_t disks[DRIVES_MAX], busiest = data;
    size_t most = 0;

    for (size_t i = 0; i < drives_count(drives); i++) {
        struct shard_store_stats s;
        size_t same = 0;
        drives_stats(drives, i, &s);
        disks[i] = s.disk;
        for (size_t n = 0; n <= i; n++) {
            same += disks[n] == s.disk;
        }
        if (is_traced(s.disk) && same > most) {
            most = same;
            busiest = s.disk;
        }
    }
    return busiest;
}

static unsigned drive_flags(const struct mirror_status *m, size_t i,
                            const struct shard_store_stats *s)
{
    bool works = (m->serving >> i & 1) && s->state != DRIVE_FAILED;

    return works * SURVIVAL_WORKS | (m->late >> i & 1) * SURVIVAL_HANGS |
           s->unwritable * SURVIVAL_READ_ONLY |
           (m->inside >> i & 1) * SURVIVAL_NESTED |
           (m->shared >> i & 1) * SURVIVAL_HAS_SHARE;
}

static unsigned key_flags(struct store *store)
{
    bool confirmed = root_file_confirmation(store, false, NULL) == 0;

    return master_keys_has_root(store) * SURVIVAL_KEY_EXISTS |
           confirmed * SURVIVAL_KEY_CONFIRMED |
           root_source_is_provided(store) * SURVIVAL_KEY_PROVIDED;
}

/* Of the mirror's drives, @unusable have failed or go with the data folder. */
static unsigned mirror_fatal_losses(const struct mirror_status *m,
                                    unsigned unusable)
{
    const struct prospect *p = &m->prospect;

    if (m->contents == 0 || p->status != 0 ||
        p->drives < p->needed + unusable) {
        return 0;
    }
    return p->drives - unusable - p->needed + 1;
}

static int answer(void *arg, const uint8_t *question, size_t len,
                  struct buf *out, struct err *err)
{
    struct store *store = arg;
    struct mirror_status m;
    uint64_t data, busiest;
    unsigned unusable = 0;

    (void)question, (void)len;
    if (!atomic_load(&store->ready)) {
        return err_set(err, ERR_BUSY, "it is not ready");
    }
    mirror_status(store->mirror, &m);
    data = drives_measure(store->options->data).id;
    busiest = busiest_disk(store->drives, data);
    put_u8(out, (uint8_t)m.key_threshold);
    put_u64(out, m.shares.sequence ^ load_u64(m.shares.mark));
    put_u8(out, (uint8_t)drives_count(store->drives));
    for (size_t i = 0; i < drives_count(store->drives); i++) {
        struct shard_store_stats s;
        unsigned flags;
        drives_stats(store->drives, i, &s);
        flags = drive_flags(&m, i, &s);
        unusable += (m.serving >> i & 1) &&
                    (flags & SURVIVAL_NESTED || !(flags & SURVIVAL_WORKS));
        put_u16(out, s.drive);
        put_u64(out, is_traced(s.disk) ? s.disk : busiest);
        put_u8(out, (uint8_t)flags);
    }
    put_u64(out, is_traced(data) ? data : busiest);
    put_u8(out, (uint8_t)mirror_fatal_losses(&m, unusable));
    put_u8(out, (uint8_t)key_flags(store));
    return 0;
}

const struct topic survival_facts_topic = {TOPIC_SURVIVAL, SURVEY_WAIT_MS,
                                           answer};

/* ---- the answers of all ---- */

static void decode_answer(const struct buf *bytes, uint16_t index,
                          struct survival_facts *f)
{
    struct survival_server *s = &f->servers[index];
    struct wire_reader in;
    size_t count;

    wire_init(&in, bytes->data, bytes->len);
    s->share_threshold = get_u8(&in);
    s->share_round = get_u64(&in);
    count = get_u8(&in);
    f->drives = mem_realloc(f->drives,
                            (f->drive_count + count + 1) * sizeof *f->drives);
    for (size_t i = 0; i < count; i++) {
        struct survival_drive *d = &f->drives[f->drive_count++];
        d->server = index;
        d->id = get_u16(&in);
        d->disk = get_u64(&in);
        d->flags = get_u8(&in);
    }
    s->data_disk = get_u64(&in);
    s->mirror_fatal_losses = get_u8(&in);
    s->key_flags = get_u8(&in);
    s->answered = wire_ok(&in);
}

static bool is_voter(struct meta *meta, uint32_t server)
{
    struct meta_member members[META_MEMBERS_MAX];
    size_t count = meta_members(meta, members);

    for (size_t i = 0; i < count; i++) {
        if (members[i].server == server && members[i].role == META_VOTER) {
            return true;
        }
    }
    return false;
}

static void add_registration(const struct meta_server *row,
                             struct survival_server *s)
{
    if (row == NULL) {
        return;
    }
    s->name = row->name;
    s->zone = row->zone_id;
    s->zone_name = row->zone;
    s->lacks_gateway_role = !(row->roles & META_SERVER_GATEWAY);
    /* A server that is being drained gets no vote. */
    s->lacks_meta_role =
        !(row->roles & META_SERVER_META) || row->state == META_SERVER_DRAINING;
}

static void add_lack_of_space(const struct measured *m,
                              struct survival_facts *f)
{
    for (size_t i = 0; i < m->server_count; i++) {
        f->catalogue_is_full |= m->servers[i].record.data_folder.refuses_writes;
    }
    for (size_t i = 0; i < m->drive_count; i++) {
        if (m->drives[i].condition != CONDITION_FULL) {
            continue;
        }
        for (size_t n = 0; n < f->drive_count; n++) {
            if (f->drives[n].id == m->drives[i].stats.drive) {
                f->drives[n].flags |= SURVIVAL_FULL;
            }
        }
    }
}

/* A drive's own server may not have noticed that writes to it never end. */
static void discount_hung_drives(struct object_store *objects,
                                 struct survival_facts *f)
{
    for (size_t i = 0; i < f->drive_count; i++) {
        struct survival_drive *d = &f->drives[i];
        if (d->flags & SURVIVAL_WORKS && object_drive_hangs(objects, d->id)) {
            d->flags = (d->flags & ~SURVIVAL_WORKS) | SURVIVAL_HANGS;
        }
    }
}

void survival_facts_gather(struct store *store, const struct health *health,
                           struct survival_facts *out)
{
    const struct measured *m = &health->measured;
    struct topic_answers all;

    topic_ask(store->cluster, &survival_facts_topic, store, &(struct buf){0},
              &all);
    *out = (struct survival_facts){
        .servers = mem_calloc(all.count, sizeof *out->servers),
        .server_count = all.count,
        .drives_expected = m->drive_count,
        .maps = &m->maps,
        .shards = m->shards,
        .doubts_global_parity = m->proof.doubts_global_parity,
        .slots_are_moving = m->layout.moves_left > 0,
        .groups_lost = m->layout.groups_lost};
    out->shards.chunks_lost = health->found.chunks_lost;
    for (size_t i = 0; i < all.count; i++) {
        decode_answer(&all.items[i].bytes, (uint16_t)i, out);
        out->servers[i].id = all.items[i].server;
        out->servers[i].votes = is_voter(store->meta, all.items[i].server);
        add_registration(
            meta_registry_server(&m->registry, all.items[i].server),
            &out->servers[i]);
    }
    add_lack_of_space(m, out);
    if (atomic_load(&store->ready)) {
        discount_hung_drives(store->objects, out);
    }
    topic_answers_free(&all);
}

void survival_facts_free(struct survival_facts *f)
{
    free(f->servers);
    free(f->drives);
}
