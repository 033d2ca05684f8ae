/* One partition's base and journals: when they are written anew, and how. */
#include <stdlib.h>
#include <sys/param.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/mem.h"
#include "base/rng.h"
#include "base/units.h"
#include "meta/backup/meta_backup.h"
#include "meta/meta.h"
#include "meta/tables/erasures/meta_erase.h"
#include "meta/tables/erasures/meta_purge.h"
#include "store/jobs/erase_pace.h"
#include "store/mirror/chain.h"
#include "store/mirror/mirror_private.h"
#include "store/mirror/part_action.h"
#include "store/store.h"

#define FRAME_BYTES MIB
/* A start reads the last journal, so none may grow much beyond this. */
#define JOURNAL_BYTES (64 * MIB)
/* Each start begins a journal. So many may be short. */
#define SHORT_JOURNALS_MAX 100
#define BRIEF_BYTES (64 * MIB)
#define SWITCH_LOOK_MS 100
#define SWITCH_LOOKS 200
#define RETRY_FIRST_MS 500
#define RETRY_MAX_MS ((uint64_t)5 * 60 * 1000)
/* After a base, erasures wait so many times as long as it took. A large store
 * has its own pace (erase_pace.h), so what is due there waits only briefly. */
#define REST_TIMES 4
#define REST_MAX_MS 5000
#define NO_KEY "too few drives have taken a share of the root key"

static unsigned number_of(const struct mirror *m, const struct mirror_part *p)
{
    CHECK(p >= m->parts && p < m->parts + m->part_count);
    return (unsigned)(p - m->parts);
}

/* ---- the start ---- */

static bool log_has(const struct mirror_part *p, struct raft_point point)
{
    return point.term != 0 && meta_export_find(p->meta, point) == META_LOG_HAS;
}

/* A large chain would hold the start up. It is left to the rehearsal. */
static bool is_damaged(const struct mirror_folders *folders,
                       const struct listed *base,
                       const struct stream_head *head, struct raft_point end)
{
    struct chain c = {.folders = folders, .base = base, .head = *head};
    uint64_t base_bytes, journal_bytes;
    bool damaged;

    chain_bytes(&c, &base_bytes, &journal_bytes);
    if ((base_bytes + journal_bytes) * head->k > BRIEF_BYTES) {
        return false;
    }
    chain_follow(&c);
    damaged = c.terms.last.index < end.index || !chain_is_intact(&c);
    chain_close(&c);
    return damaged;
}

void mirror_part_begin(struct mirror *m, struct mirror_part *p,
                       const struct mirror_folders *folders)
{
    const struct listing *all = &folders->listing;
    const struct listed *base =
        listing_newest(all, STREAM_BASE, number_of(m, p));
    const struct listed *last =
        listing_newest(all, STREAM_JOURNAL, number_of(m, p));
    uint64_t era = meta_export_era(p->meta);
    struct journal_end end;
    struct stream_head head;

    p->own = m->sequence + 1;
    /* One fragment shows a later recovery, even if it cannot be restored. */
    m->ahead |= last != NULL && stream_peek(folders, last, &head, NULL) == 0 &&
                head.index > era;
    p->renamed = base != NULL && stream_peek(folders, base, &head, NULL) == 0 &&
                 head.server != mirror_server(m);
    if (base == NULL || last == NULL ||
        journal_read_end(folders, last, &end, NULL) != 0 ||
        end.head.era != era) {
        return;
    }
    p->resume = log_has(p, end.last) ? end.last : end.certain;
    if (p->renamed || !log_has(p, p->resume) ||
        stream_peek(folders, base, &head, NULL) != 0 || head.era != era ||
        last->name.sequence < base->name.sequence) {
        p->resume.index = 0;
        return;
    }
    p->base = head;
    p->own = base->name.sequence;
    p->torn = !end.is_whole;
    for (const struct listed *s = base; s <= last; s++) {
        bool in_chain =
            s == base || (s->name.kind == STREAM_JOURNAL &&
                          s->name.partition == base->name.partition);
        p->torn |= in_chain && (s->uneven || !mirror_is_spread(m, s));
    }
    p->torn = p->torn || is_damaged(folders, base, &head, end.last);
}

/* ---- writing ---- */

static int begin_journal(struct mirror *m, struct mirror_part *p,
                         const struct raft_point *from, struct err *err)
{
    struct stream_writer *w = NULL;
    struct mirror_target t;
    int rc = mirror_aim(m, STREAM_JOURNAL, number_of(m, p), p->failures, &t)
                 ? meta_export_recovered(p->meta, &t.head.index, err)
                 : err_set(err, ERR_UNAVAILABLE, NO_KEY);

    if (rc == 0) {
        t.head.era = meta_export_era(p->meta);
        t.drives.together = m->pace.wait == JOURNAL_WRITTEN;
        w = stream_create(&t.head, t.root, &t.drives);
        rc = stream_wait(w, MIRROR_SLOW, err);
    }
    mem_wipe(&t, sizeof t);
    if (rc != 0) {
        stream_writer_free(w);
        return rc;
    }
    /* A snapshot may have cut the log since @from was found in it. */
    return journal_switch(p->journal, w, m->pace.wait, from)
               ? 0
               : err_set(err, ERR_NOT_FOUND, "the log has been cut");
}

static int await_switch(struct mirror *m, struct mirror_part *p,
                        struct err *err)
{
    for (unsigned i = 0; i < SWITCH_LOOKS && m->goes_on(m->arg); i++) {
        if (journal_switched(p->journal, SWITCH_LOOK_MS)) {
            return 0;
        }
    }
    return err_set(err, ERR_BUSY, "the catalogue's log cannot be written");
}

static int copy_base(struct mirror *m, const struct meta_base *base,
                     struct stream_writer *w, struct err *err)
{
    uint8_t *frame = mem_alloc(FRAME_BYTES);
    int rc = 0;

    for (uint64_t at = 0; at < base->file.size && rc == 0; at += FRAME_BYTES) {
        uint64_t left = base->file.size - at;
        size_t len = left < FRAME_BYTES ? left : FRAME_BYTES;
        rc = m->goes_on(m->arg)
                 ? page_file_read(&base->file, frame, len, at, err)
                 : err_set(err, ERR_CLOSED, "the server is stopping");
        rc = rc == 0 ? stream_wait(w, MIRROR_SLOW, err) : rc;
        if (rc == 0) { /* no sync may take longer than a drive is waited for */
            stream_append(w, MIRROR_SLOW, frame, len,
                          (at + len) % JOURNAL_BYTES == 0);
        }
    }
    free(frame);
    return rc;
}

static int write_base(struct mirror *m, struct mirror_part *p,
                      struct mirror_target *t, struct err *err)
{
    struct stream_writer *w;
    struct stream_state state;
    struct meta_base base;
    int rc = meta_export_base(p->meta, &base, err);

    if (rc == 0 && (base.applied < t->head.index ||
                    meta_export_era(p->meta) != t->head.era)) {
        rc = err_set(err, ERR_BUSY, "the database is being replaced");
    }
    if (rc != 0) {
        page_file_close(&base.file);
        return rc;
    }
    t->head.applied = base.applied;
    t->head.bytes = base.file.size;
    t->head.made_ms = clock_real_ms();
    w = stream_create(&t->head, t->root, &t->drives);
    rc = copy_base(m, &base, w, err);
    page_file_close(&base.file);
    /* Otherwise the journal might end with entries that the base replaced. */
    journal_sync(p->journal);
    rc = rc == 0 ? stream_finish(w, err) : rc;
    stream_state(w, &state);
    if (rc == 0) {
        p->base = t->head;
        p->torn = p->renamed = false;
        *err = state.why;
    }
    stream_writer_free(w);
    return rc;
}

/* The journal comes first, so that it has all that the base will lack. */
static int renew(struct mirror *m, struct mirror_part *p, struct err *err)
{
    struct journal_state journal;
    struct mirror_target t;
    int rc = meta_backup_check_room(p->meta, err);

    if (!mirror_aim(m, STREAM_BASE, number_of(m, p), p->failures, &t)) {
        rc = err_set(err, ERR_UNAVAILABLE, NO_KEY);
    }
    t.head.era = meta_export_era(p->meta);
    rc = rc == 0 ? begin_journal(m, p, NULL, err) : rc;
    rc = rc == 0 ? await_switch(m, p, err) : rc;
    if (rc == 0) {
        journal_state(p->journal, &journal);
        t.head.index = journal.first;
        rc = write_base(m, p, &t, err);
    }
    mem_wipe(&t, sizeof t);
    return rc;
}

/* ---- deciding ---- */

static bool is_flawed(const struct mirror_part *p,
                      const struct journal_state *journal)
{
    return p->base.name.sequence == 0 || p->torn || !journal->is_open ||
           journal->flawed > p->base.name.sequence ||
           p->base.era != meta_export_era(p->meta);
}

static bool has_erased_data(const struct mirror_part *p)
{
    uint64_t clean, erased;

    meta_erase_own(p->meta, &clean, &erased);
    return p->base.index < erased || p->base.index < meta_moved_upto(p->meta);
}

/* Returns true if a new base for the erased data can wait (erase_pace.h). An
 * erasure that is blocked gets no receipt, so in a large store it waits for the
 * next base. */
static bool erasure_waits(const struct mirror *m, const struct mirror_part *p)
{
    uint64_t due;
    struct erase_pace pace;

    if (erase_pace_read(m->store, &pace, NULL) != 0 || pace.period_ms == 0 ||
        meta_traces_upto(p->meta, pace.id, &due, NULL) != 0) {
        return false;
    }
    return p->base.index >= due;
}

bool mirror_part_is_urgent(struct mirror_part *p)
{
    uint64_t now = clock_mono_ms();
    struct journal_state journal;

    journal_state(p->journal, &journal);
    return now >= p->retry_ms &&
           (is_flawed(p, &journal) || journal.stream.bytes > JOURNAL_BYTES ||
            (has_erased_data(p) && !p->erasure_waits && now >= p->rested_ms));
}

/* What the drives have of a partition. */
struct holdings {
    uint64_t base_bytes, journal_bytes, journals;
    bool lacks_fragments, has_older;
};

static struct holdings find_holdings(const struct mirror *m,
                                     const struct mirror_part *p,
                                     const struct journal_state *journal)
{
    struct holdings h = {.lacks_fragments =
                             listing_find(&m->listing, &p->base.name) == NULL ||
                             listing_find(&m->listing, &journal->stream.name) ==
                                 NULL};

    for (size_t i = 0; i < m->listing.count; i++) {
        const struct listed *s = &m->listing.items[i];
        bool is_base = s->name.sequence == p->base.name.sequence;
        if (s->name.partition != number_of(m, p) ||
            s->name.kind > STREAM_JOURNAL) {
            continue;
        }
        if (s->name.sequence < p->base.name.sequence) {
            h.has_older |= s->name.sequence >= p->own;
        } else if (is_base || s->name.kind == STREAM_JOURNAL) {
            h.lacks_fragments |= !mirror_is_spread(m, s);
            h.journals += !is_base;
            *(is_base ? &h.base_bytes : &h.journal_bytes) += s->bytes;
        }
    }
    return h;
}

unsigned mirror_part_missing(const struct mirror *m,
                             const struct mirror_part *p)
{
    unsigned most =
        mirror_missing_fragments(m, listing_find(&m->listing, &p->base.name));

    for (size_t i = 0; i < m->listing.count; i++) {
        const struct listed *s = &m->listing.items[i];
        if (s->name.kind == STREAM_JOURNAL &&
            s->name.partition == number_of(m, p) &&
            s->name.sequence > p->base.name.sequence) {
            most = MAX(most, mirror_missing_fragments(m, s));
        }
    }
    return most;
}

static bool is_outgrown(const struct mirror *m, const struct mirror_part *p,
                        const struct holdings *h, uint64_t database_bytes)
{
    /* While an older base is kept, another would only add to the size. */
    return !mirror_is_current(m, &p->base) ||
           (!h->has_older &&
            (plan_is_too_large(m->shape, h->base_bytes, h->journal_bytes,
                               database_bytes) ||
             h->journals >
                 SHORT_JOURNALS_MAX + h->journal_bytes / JOURNAL_BYTES));
}

/* A drive that fails again and again is not tried with every round. */
static void note_attempt(struct mirror_part *p, uint64_t began_ms,
                         bool was_faulty)
{
    uint64_t now = clock_mono_ms(), rest_ms = REST_TIMES * (now - began_ms);

    p->rested_ms = now + (rest_ms < REST_MAX_MS ? rest_ms : REST_MAX_MS);
    if (was_faulty || p->trouble.text[0] != '\0') {
        p->retry_ms =
            now + rng_pause_ms(p->failures++, RETRY_FIRST_MS, RETRY_MAX_MS);
    }
}

static struct part_facts find_facts(struct mirror *m, struct mirror_part *p,
                                    bool brief, uint64_t now_ms,
                                    struct journal_state *journal)
{
    /* This comes first: once the switch is seen, the state is the new one's. */
    bool switching = !journal_switched(p->journal, 0);
    bool has_erased = has_erased_data(p);
    struct meta_stats stats;
    struct holdings h;

    journal_state(p->journal, journal);
    meta_stats(p->meta, &stats);
    h = find_holdings(m, p, journal);
    p->erasure_waits = has_erased && erasure_waits(m, p);
    return (struct part_facts){
        .resumes = p->resume.index != 0,
        .switching = switching,
        .faulty = is_flawed(p, journal) || h.lacks_fragments,
        .outgrown = is_outgrown(m, p, &h, stats.database_bytes),
        .erased = has_erased && !p->erasure_waits && now_ms >= p->rested_ms,
        .large = stats.database_bytes > BRIEF_BYTES,
        .announced = p->torn,
        .brief = brief,
        .backs_off = p->retry_ms > now_ms,
        .journal_full = journal->stream.bytes > JOURNAL_BYTES};
}

/* ---- acting ---- */

/* Returns false if the chain is torn, and needs a new base after all. */
static bool resume(struct mirror *m, struct mirror_part *p)
{
    CHECK(p->base.name.sequence != 0);
    p->torn |= begin_journal(m, p, &p->resume, NULL) != 0;
    p->resume.index = 0;
    if (p->torn) {
        await_switch(m, p, NULL);
        return false;
    }
    journal_switched(p->journal, SWITCH_LOOK_MS);
    return true;
}

/* An attempt may succeed, and its journal fail only afterwards. */
static void explain_delay(struct mirror_part *p, const struct part_facts *f,
                          const struct journal_state *journal)
{
    if (f->faulty && p->failures > 0 && p->trouble.text[0] == '\0' &&
        journal->flawed > p->base.name.sequence) {
        p->trouble = journal->flaw;
    }
}

static void forget_failures(struct mirror_part *p)
{
    p->failures = 0;
    p->retry_ms = 0;
    p->trouble.text[0] = '\0';
}

bool mirror_part_keep(struct mirror *m, struct mirror_part *p, bool brief)
{
    uint64_t now_ms = clock_mono_ms();
    struct journal_state journal;
    const struct part_facts f = find_facts(m, p, brief, now_ms, &journal);

    switch (part_action_of(&f)) {
        case PART_RESUME:
            return resume(m, p) || mirror_part_keep(m, p, brief);
        case PART_AWAIT_JOURNAL:
            return false;
        case PART_ANNOUNCE:
            p->torn = true;
            return true;
        case PART_RENEW:
            p->trouble.text[0] = '\0';
            renew(m, p, &p->trouble);
            note_attempt(p, now_ms, f.faulty && p->base.name.sequence != 0);
            return true;
        case PART_POSTPONE:
            explain_delay(p, &f, &journal);
            return false;
        case PART_BRIDGE_JOURNAL:
            explain_delay(p, &f, &journal);
            return begin_journal(m, p, NULL, NULL) == 0;
        case PART_NEXT_JOURNAL:
            forget_failures(p);
            return begin_journal(m, p, NULL, NULL) == 0;
        case PART_REST:
            forget_failures(p);
            break;
    }
    return false;
}
