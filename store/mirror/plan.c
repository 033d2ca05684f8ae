#include "store/mirror/plan.h"

#include <limits.h>
#include <string.h>

#include "base/units.h"
#include "meta/command/partition.h"

/* The Raft log's own files are larger, so less is never worth a base. */
#define JOURNAL_FREE_BYTES (4 * MIB)
/* A base is written when the journals are so large, and so many times the base.
 * A growing catalogue is then written once more, and a quarter of that. */
#define REPLAY_BYTES (1024 * MIB)
#define REPLAY_TIMES 4

bool mirror_option_parse(const char *text, enum mirror_option *out)
{
    static const char *const names[] = {[MIRROR_AUTO] = "auto",
                                        [MIRROR_WAIT] = "wait",
                                        [MIRROR_FOLLOW] = "follow",
                                        [MIRROR_OFF] = "off"};

    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        if (text == NULL || strcmp(text, names[i]) == 0) {
            *out = (enum mirror_option)i;
            return true;
        }
    }
    return false;
}

struct mirror_pace plan_pace(enum mirror_option option, struct disk data,
                             const struct disk *drives, size_t count)
{
    bool one_disk = true, rotate = false;

    for (size_t i = 0; i < count; i++) {
        one_disk = one_disk && disk_is_same(&drives[i], &data);
        rotate = rotate || drives[i].rotates;
    }
    if (option == MIRROR_WAIT) {
        return (struct mirror_pace){JOURNAL_SYNCED, "--catalogue-mirror wait"};
    }
    if (option == MIRROR_FOLLOW) {
        return (struct mirror_pace){
            one_disk ? JOURNAL_WRITTEN : JOURNAL_NO_WAIT,
            "--catalogue-mirror follow"};
    }
    if (one_disk) {
        return (struct mirror_pace){JOURNAL_WRITTEN,
                                    "all folders are on one disk"};
    }
    /* Durability is given up only where waiting is known to be slow. */
    if (rotate && !data.rotates && !data.may_rotate) {
        return (struct mirror_pace){
            JOURNAL_NO_WAIT, "the drives rotate, and the data folder does not"};
    }
    return (struct mirror_pace){JOURNAL_SYNCED, "they are on other disks"};
}

struct mirror_shape plan_shape(struct ec_policy policy, unsigned drives)
{
    unsigned m = policy.m < drives ? policy.m : drives - 1;
    unsigned k = policy.k < drives - m ? policy.k : drives - m;

    return (struct mirror_shape){k, k + m};
}

unsigned plan_threshold(struct ec_policy policy, unsigned drives)
{
    unsigned k = drives > 0 ? plan_shape(policy, drives).k : 0;

    return k > 1 ? k : 2;
}

uint64_t plan_round(struct ec_policy policy, uint64_t round, unsigned threshold)
{
    return round + ((plan_threshold(policy, UINT_MAX) - threshold) << 16);
}

/* Such a write is on a majority of the voters. */
bool plan_has_every_write(uint64_t servers, uint64_t voters, unsigned seen)
{
    return servers > 0 && seen + voters / 2 >= servers;
}

bool plan_is_too_large(struct mirror_shape shape, uint64_t base_bytes,
                       uint64_t journal_bytes, uint64_t database_bytes)
{
    uint64_t fresh = database_bytes / shape.k * shape.n;
    /* Four times the database, with the next base. A code that is too wide for
     * that still gets room for a journal. */
    uint64_t room = 9 * fresh < 16 * database_bytes ? 4 * database_bytes - fresh
                                                    : fresh + fresh / 4;

    return base_bytes + journal_bytes >
               room + JOURNAL_FREE_BYTES / shape.k * shape.n ||
           (journal_bytes > REPLAY_BYTES &&
            journal_bytes > REPLAY_TIMES * base_bytes);
}

/* ---- what may be destroyed ---- */

static bool is_logged(const struct listed *s)
{
    return s->name.kind == STREAM_BASE || s->name.kind == STREAM_JOURNAL;
}

/* Sets, for each partition, the sequence of the oldest base that is needed. */
static void find_oldest(const struct listing *all, const struct mirror_facts *f,
                        uint64_t *oldest)
{
    for (unsigned i = 0; i < f->partition_count; i++) {
        const struct mirror_line *p = &f->partitions[i];
        oldest[i] = f->window_ms == 0 || p->erasing ? p->base : p->aged;
    }
    for (size_t i = 0; i < all->count; i++) {
        const struct stream_name *n = &all->items[i].name;
        uint64_t made_ms = stream_sequence_ms(n->sequence);
        if (n->kind == STREAM_BASE && n->partition < f->partition_count &&
            all->items[i].finished != 0 &&
            n->sequence <= f->partitions[n->partition].base &&
            n->sequence > oldest[n->partition] &&
            made_ms + f->window_ms <= f->now_ms) {
            oldest[n->partition] = n->sequence;
        }
    }
}

static bool is_superseded(const struct listed *s, const struct mirror_line *l,
                          uint64_t oldest, bool may_delete)
{
    uint64_t sequence = s->name.sequence;

    if (s->finished == 0) { /* unless it was finished since it was listed */
        return sequence != l->base;
    }
    if (sequence < l->own) {
        return may_delete && sequence < oldest;
    }
    /* Without a base, the journals are of no use. */
    return sequence < (l->base != 0 ? oldest : l->journal);
}

static bool encrypts_any(const struct listing *all, const uint8_t *mark)
{
    for (size_t i = 0; i < all->count; i++) {
        if (all->items[i].name.kind != STREAM_KEY &&
            memcmp(all->items[i].name.mark, mark, ROOT_MARK) == 0) {
            return true;
        }
    }
    return false;
}

static bool is_old_share(const struct listing *all, const struct listed *s,
                         const struct mirror_facts *f)
{
    if (!f->may_delete || !f->stores_key) {
        return f->may_delete;
    }
    if (f->shares == NULL || stream_name_order(&s->name, f->shares) == 0) {
        return false;
    }
    return memcmp(s->name.mark, f->shares->mark, ROOT_MARK) == 0 ||
           !encrypts_any(all, s->name.mark);
}

static bool is_doomed(const struct listing *all, const struct listed *s,
                      const struct mirror_facts *f, const uint64_t *oldest)
{
    unsigned number = s->name.partition;

    if (f->option == MIRROR_OFF || number >= f->partition_count) {
        return f->may_delete;
    }
    if (!f->has_key) { /* it cannot be replaced, so only an erasure ends it */
        return f->may_delete && is_logged(s) && f->partitions[number].erasing;
    }
    if (s->name.kind == STREAM_KEY) {
        return is_old_share(all, s, f);
    }
    return is_logged(s)
               ? is_superseded(s, &f->partitions[number], oldest[number],
                               f->may_delete)
               : is_superseded(s, &f->files, f->files.base, f->may_delete);
}

void plan_doomed(const struct listing *all, const struct mirror_facts *facts,
                 struct listing *out)
{
    uint64_t oldest[META_PARTITIONS_MAX];

    find_oldest(all, facts, oldest);
    for (size_t i = 0; i < all->count; i++) {
        if (is_doomed(all, &all->items[i], facts, oldest)) {
            listing_merge(out, &(struct listing){&all->items[i], 1});
        }
    }
}

bool plan_is_unreplaced(const struct listing *all,
                        const struct mirror_facts *facts, uint64_t removed,
                        const struct listed *s)
{
    const struct mirror_line *line;

    if (s->finished == 0 || s->name.kind == STREAM_KEY ||
        s->name.partition >= facts->partition_count) {
        return false;
    }
    line = is_logged(s) ? &facts->partitions[s->name.partition] : &facts->files;
    for (size_t i = 0; i < all->count; i++) {
        const struct listed *base = &all->items[i];
        if (base->name.sequence == line->base &&
            base->name.partition == s->name.partition &&
            (unsigned)__builtin_popcountll(base->finished & ~removed) >=
                line->k) {
            return false;
        }
    }
    return s->name.sequence < line->base;
}
