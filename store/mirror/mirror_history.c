/* The bases and journals from before a partition's present base, which serve a
 * recovery to an earlier moment. They cannot be written anew from the
 * catalogue, so their missing fragments are rebuilt from the others. */
#include "base/check.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/number.h"
#include "meta/tables/erasures/meta_erase.h"
#include "store/keys/master_keys.h"
#include "store/mirror/chain.h"
#include "store/mirror/mirror_private.h"

#define RETRY_MS 60000
/* No sync may take longer than a drive is waited for. */
#define SYNC_BYTES ((uint64_t)64 << 20)

static bool is_older(const struct mirror *m, const struct listed *s)
{
    return s->name.kind <= STREAM_JOURNAL && s->finished != 0 &&
           s->name.partition < m->part_count &&
           s->name.sequence < m->parts[s->name.partition].base.name.sequence;
}

/* ---- repair ---- */

/* Gives each of the @n slots that is not in @present a drive without a
 * fragment. What an interrupted repair has left is overwritten first. Returns
 * false if there is nothing to write. */
static bool choose_drives(const struct mirror *m, const struct listed *s,
                          unsigned n, uint32_t present,
                          struct stream_drives *out)
{
    uint64_t spare = m->serving & ~m->full & ~s->finished;
    bool any = false;

    for (unsigned slot = 0; slot < n && spare != 0; slot++) {
        uint64_t best = (spare & s->unfinished) != 0 ? s->unfinished : spare;
        unsigned drive = (unsigned)__builtin_ctzll(spare & best);
        if ((present >> slot & 1) == 0) {
            out->of[slot] = m->drives[drive];
            spare &= ~((uint64_t)1 << drive);
            any = true;
        }
    }
    return any;
}

static int copy_frames(struct mirror *m, struct stream_reader *from,
                       struct stream_writer *to, struct err *err)
{
    const struct stream_head *head = stream_head_of(from);
    uint64_t bytes = 0;
    const uint8_t *frame;
    size_t len;

    while (stream_next(from, &frame, &len)) {
        int rc = m->goes_on(m->arg)
                     ? stream_wait(to, MIRROR_SLOW, err)
                     : err_set(err, ERR_CLOSED, "the server is stopping");
        if (rc != 0) {
            return rc;
        }
        stream_append(to, MIRROR_SLOW, frame, len,
                      (bytes + len) / SYNC_BYTES > bytes / SYNC_BYTES);
        bytes += len;
    }
    if (head->name.kind == STREAM_BASE && bytes != head->bytes) {
        return err_set(err, ERR_CORRUPT, "it is damaged on too many drives");
    }
    return stream_finish(to, err);
}

static int rebuild(struct mirror *m, const struct mirror_folders *folders,
                   const struct listed *s, struct err *err)
{
    const uint8_t *root = root_keys_find(folders->roots, s->name.mark);
    struct stream_drives drives = {.together = false};
    struct listed whole = *s;
    struct stream_reader *from;
    int rc;

    whole.unfinished = 0;
    rc = stream_open(folders, &whole, &from, err);
    if (rc != 0) {
        return rc;
    }
    CHECK(root != NULL);
    if (choose_drives(m, s, stream_head_of(from)->n,
                      stream_slots_in(from, m->serving), &drives)) {
        struct stream_writer *to = stream_complete(
            stream_head_of(from), root, stream_secret_of(from), &drives);
        rc = copy_frames(m, from, to, err);
        stream_writer_free(to);
    }
    stream_reader_free(from);
    return rc;
}

/* Returns true if @s is, or follows, a base that is known to begin at or after
 * the log entry @index. */
static bool begins_after(const struct mirror_folders *folders,
                         const struct listed *s, uint64_t index)
{
    for (size_t i = (size_t)(s - folders->listing.items) + 1; i-- > 0;) {
        const struct listed *base = &folders->listing.items[i];
        struct stream_head head;
        if (base->name.kind == STREAM_BASE && base->finished != 0 &&
            base->name.partition == s->name.partition) {
            return stream_peek(folders, base, &head, NULL) == 0 &&
                   head.index >= index;
        }
    }
    return false;
}

/* What has erased data must not spread. It is either about to be destroyed, or
 * on a disk that the erasure has left out, such as a removed one. */
static bool needs_repair(const struct mirror *m,
                         const struct mirror_folders *folders,
                         const struct listed *s)
{
    uint64_t clean, erased;

    if (!is_older(m, s) || mirror_is_spread(m, s) ||
        (m->serving & ~m->full & ~s->finished) == 0) {
        return false;
    }
    meta_erase_own(m->parts[s->name.partition].meta, &clean, &erased);
    return erased <= clean && begins_after(folders, s, erased);
}

/* The present state comes first. */
static bool must_yield(struct mirror *m)
{
    bool yields = !m->goes_on(m->arg);

    for (unsigned i = 0; i < m->part_count && !yields; i++) {
        yields = mirror_part_is_urgent(&m->parts[i]);
    }
    return yields;
}

/* Returns true if it may have changed the drives. */
static bool repair(struct mirror *m, const struct mirror_folders *folders)
{
    bool tried = false;

    m->history.retry_ms = UINT64_MAX;
    for (size_t i = folders->listing.count; i-- > 0;) {
        const struct listed *s = &folders->listing.items[i];
        struct err why;
        if (!needs_repair(m, folders, s)) {
            continue;
        }
        if (must_yield(m)) {
            m->history.retry_ms = 0;
            break;
        }
        tried = true;
        if (rebuild(m, folders, s, &why) != 0) {
            log_errf(LOG_DEBUG, "an earlier state of the mirror is not rebuilt",
                     "%s", why.text);
        }
        m->history.retry_ms = clock_mono_ms() + RETRY_MS;
    }
    return tried;
}

/* ---- the window ---- */

static bool is_readable(const struct mirror *m,
                        const struct mirror_folders *folders,
                        const struct listed *s, struct stream_head *head)
{
    return stream_peek(folders, s, head, NULL) == 0 &&
           count_bits(s->finished & m->serving) >= head->k &&
           root_keys_find(folders->roots, s->name.mark) != NULL;
}

/* A flaw in a journal always leads to a new base. So only the last journal
 * before each base is read. */
static bool leads_to(const struct mirror_folders *folders,
                     const struct listed *journal,
                     const struct stream_head *base)
{
    struct journal_end end;

    return journal_read_end(folders, journal, &end, NULL) == 0 &&
           end.head.era == base->era && end.head.server == base->server &&
           !end.has_jump && end.last.index >= base->index;
}

/* Goes back from the present base, one stream at a time. */
static struct recovery_window window_of(const struct mirror *m,
                                        const struct mirror_folders *folders,
                                        unsigned partition)
{
    struct stream_head later = m->parts[partition].base, head;
    struct recovery_window w = {later.made_ms, later.made_ms};
    bool unbroken = true, has_journal = false;

    for (size_t i = folders->listing.count; i-- > 0;) {
        const struct listed *s = &folders->listing.items[i];
        bool readable;
        if (s->name.partition != partition || !is_older(m, s)) {
            continue;
        }
        readable = is_readable(m, folders, s, &head);
        if (s->name.kind == STREAM_JOURNAL) {
            unbroken = unbroken && readable &&
                       (has_journal || leads_to(folders, s, &later));
            has_journal = true;
        } else if (readable) {
            unbroken = unbroken && has_journal;
            w.oldest_ms = head.made_ms;
            w.unbroken_ms = unbroken ? head.made_ms : w.unbroken_ms;
            later = head;
            has_journal = false;
        }
    }
    return w;
}

static struct recovery_window find_window(const struct mirror *m,
                                          const struct mirror_folders *folders)
{
    struct recovery_window all = {0, 0};

    for (unsigned i = 0; i < m->part_count; i++) {
        const struct recovery_window w = window_of(m, folders, i);
        if (w.oldest_ms == 0) { /* the partition has no base yet */
            return w;
        }
        all.oldest_ms = larger_u64(all.oldest_ms, w.oldest_ms);
        all.unbroken_ms = larger_u64(all.unbroken_ms, w.unbroken_ms);
    }
    return all;
}

/* ---- a round ---- */

/* Returns a number that changes with the drives, the bases and the older
 * streams. */
static uint64_t sum_up(const struct mirror *m)
{
    uint64_t sum = m->serving * 31 + m->full;

    for (unsigned i = 0; i < m->part_count; i++) {
        sum = sum * 31 + m->parts[i].base.name.sequence;
    }
    for (size_t i = 0; i < m->listing.count; i++) {
        const struct listed *s = &m->listing.items[i];
        if (is_older(m, s)) {
            sum = sum * 31 + (s->name.sequence ^ s->finished);
        }
    }
    return sum;
}

void mirror_keep_history(struct mirror *m)
{
    struct mirror_folders folders = {.count = m->drive_count,
                                     .listing = m->listing};
    struct master_roots roots;

    if (sum_up(m) == m->history.sum && clock_mono_ms() < m->history.retry_ms) {
        return;
    }
    master_keys_roots(m->store, &roots);
    folders.roots = &roots.keys;
    for (size_t i = 0; i < m->drive_count; i++) {
        folders.dirs[i] = mirror_drive_dir(m->drives[i]);
    }
    if (repair(m, &folders)) {
        mirror_look(m, NULL, NULL);
        folders.listing = m->listing;
    }
    if (sum_up(m) != m->history.sum) {
        m->history.sum = sum_up(m);
        m->history.window = find_window(m, &folders);
    }
    mem_wipe(&roots, sizeof roots);
}
