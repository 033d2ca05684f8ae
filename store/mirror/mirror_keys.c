/* What the drives need to open the mirror and to stand in for DATA: shares of
 * the root key, and the small files. */
#include <limits.h>
#include <string.h>

#include "base/mem.h"
#include "base/number.h"
#include "meta/meta.h"
#include "meta/tables/keys/meta_shares.h"
#include "object/drives.h"
#include "store/keys/master_keys.h"
#include "store/keys/root_source.h"
#include "store/mirror/data_files.h"
#include "store/mirror/mirror_private.h"
#include "store/store.h"

/* ---- shares ---- */

static uint64_t drives_with_shares(const struct mirror *m)
{
    uint64_t drives = 0;

    for (size_t i = 0; i < m->listing.count; i++) {
        if (m->listing.items[i].name.kind == STREAM_KEY) {
            drives |= m->listing.items[i].finished;
        }
    }
    return drives;
}

/* A drive without any share may have replaced one that left with its share. The
 * new drives of a single server have not. Only a cluster's round counts removed
 * drives. */
static bool needs_renewal(const struct mirror *m)
{
    uint64_t have = drives_with_shares(m);

    return ((m->serving & ~have & ~m->renewed) != 0 &&
            (have != 0 || m->store->cluster != NULL)) ||
           (m->store->cluster == NULL && (m->removed & ~m->renewed) != 0);
}

static bool has_leader(const struct mirror *m)
{
    struct meta_stats stats;

    meta_stats(m->store->meta, &stats);
    return stats.leader || stats.leader_server != 0;
}

/* If this fails, the new drive gets a share of the old round meanwhile, and no
 * longer shows the need. Without a leader, each try would hold the round up. */
static void renew_shares(struct mirror *m)
{
    if (needs_renewal(m) || (m->owes_renewal && has_leader(m))) {
        m->owes_renewal = meta_shares_renew(m->store->meta, NULL) != 0;
        m->renewed = m->owes_renewal ? m->renewed : m->serving | m->removed;
    }
}

static void give_share(struct mirror *m, size_t drive, struct mirror_visit *out,
                       void *target)
{
    const struct mirror_target *t = target;

    if ((m->serving & ~m->shared) >> drive & 1) {
        out->key = &t->head;
        out->share = share_of(t->root, t->head.name.sequence, t->head.k,
                              drives_id(m->store->drives, drive) + 1);
    }
}

static uint64_t drives_with(const struct mirror *m,
                            const struct stream_name *shares)
{
    const struct listed *s = listing_find(&m->listing, shares);

    return s != NULL ? s->finished : 0;
}

/* Returns true if as many drives have them as a stream needs. */
static bool keep_shares(struct mirror *m, struct mirror_target *t)
{
    uint64_t round;
    unsigned drives;

    renew_shares(m);
    if (meta_shares_round(m->store->meta, &round, &drives, NULL) != 0) {
        return false;
    }
    if (drives == 0) {
        drives = (unsigned)m->drive_count - __builtin_popcountll(m->removed);
    }
    root_key_mark(t->root, t->head.name.mark);
    t->head.k = m->threshold = plan_threshold(m->store->policy, drives);
    t->head.name.sequence = plan_round(m->store->policy, round, t->head.k);
    t->head.n = 0;
    m->shared &= stream_name_order(&m->shares, &t->head.name) == 0
                     ? drives_with(m, &t->head.name)
                     : 0;
    m->shares = t->head.name;
    if ((m->serving & ~m->shared) != 0) {
        mirror_look(m, give_share, t);
        m->shared = drives_with(m, &m->shares);
    }
    m->renewed &= ~m->shared;
    return __builtin_popcountll(m->shared) >= (int)m->shape.k;
}

void mirror_keep_key(struct mirror *m)
{
    struct mirror_target t;

    mirror_aim(m, STREAM_KEY, 0, 0, &t);
    if (master_keys_root(m->store, t.root) &&
        (root_source_is_provided(m->store) || keep_shares(m, &t))) {
        pthread_mutex_lock(&m->mutex);
        memcpy(m->root, t.root, ROOT_KEY);
        m->has_root = true;
        pthread_mutex_unlock(&m->mutex);
    }
    mem_wipe(&t, sizeof t);
}

unsigned mirror_missing_shares(const struct mirror *m)
{
    return root_source_is_provided(m->store)
               ? 0
               : count_bits(m->serving & ~drives_with(m, &m->shares));
}

/* ---- files ---- */

/* A list of members that lacks this server is from before it joined. */
static void count_servers(const struct mirror *m, struct stream_head *head)
{
    struct meta_member members[META_MEMBERS_MAX];
    size_t count = meta_members(m->store->meta, members);

    head->index = head->applied = 0;
    for (size_t i = 0; i < count; i++) {
        head->index = members[i].server == head->server ? count : head->index;
        head->applied += members[i].role == META_VOTER;
    }
}

static bool has_counts(const struct mirror *m, const struct stream_head *head)
{
    struct stream_head now = *head;

    count_servers(m, &now);
    return now.index == head->index && now.applied == head->applied;
}

static int pack(const struct mirror *m, struct buf *out, struct err *err)
{
    struct master_roots roots;
    int rc;

    master_keys_roots(m->store, &roots);
    rc = data_files_pack(m->store->options->data,
                         root_source_is_provided(m->store) ? NULL : &roots.keys,
                         &m->files, out, err);
    mem_wipe(&roots, sizeof roots);
    return rc;
}

/* The caller holds files_mutex. Takes @frame if it succeeds. */
static int write_files(struct mirror *m, struct buf *frame, struct err *err)
{
    struct stream_writer *w;
    struct mirror_target t;
    int rc;

    if (!mirror_aim(m, STREAM_FILES, 0, 0, &t)) {
        return 0;
    }
    count_servers(m, &t.head);
    t.head.bytes = frame->len;
    w = stream_create(&t.head, t.root, &t.drives);
    stream_append(w, MIRROR_SLOW, frame->data, frame->len, false);
    rc = stream_finish(w, err);
    stream_writer_free(w);
    if (rc == 0) {
        struct buf old = m->files;
        m->files = *frame;
        *frame = old;
        m->files_head = t.head;
    }
    mem_wipe(&t, sizeof t);
    return rc;
}

/* Writes them if they have changed, or if @anyway. The caller holds
 * files_mutex. */
static bool save(struct mirror *m, bool anyway)
{
    struct buf frame = {0};
    struct err err = {{0}};
    int rc = pack(m, &frame, &err);
    bool due = rc == 0 && (anyway || frame.len != m->files.len ||
                           memcmp(frame.data, m->files.data, frame.len) != 0);

    if (due) {
        rc = write_files(m, &frame, &err);
    }
    m->files_trouble = rc != 0 ? err : (struct err){{0}};
    buf_wipe(&frame);
    return due;
}

bool mirror_keep_files(struct mirror *m, bool damaged)
{
    const struct stream_head *head = &m->files_head;
    bool written;

    pthread_mutex_lock(&m->files_mutex);
    written = save(
        m, damaged ||
               !mirror_is_spread(m, listing_find(&m->listing, &head->name)) ||
               !mirror_is_current(m, head) || !has_counts(m, head));
    pthread_mutex_unlock(&m->files_mutex);
    return written;
}

void mirror_save_files(struct mirror *m)
{
    pthread_mutex_lock(&m->files_mutex);
    if (m->files.len > 0) { /* otherwise the mirror is not kept, or not yet */
        save(m, false);
    }
    pthread_mutex_unlock(&m->files_mutex);
}
