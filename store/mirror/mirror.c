#include "store/mirror/mirror.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/mem.h"
#include "base/monitor/alarm.h"
#include "base/monitor/deletion.h"
#include "base/monitor/metrics.h"
#include "base/threads/latch.h"
#include "cluster/key_shares.h"
#include "meta/meta.h"
#include "meta/tables/erasures/meta_erase.h"
#include "object/drives.h"
#include "store/keys/master_keys.h"
#include "store/keys/root_source.h"
#include "store/mirror/mirror_private.h"
#include "store/store.h"

#define GLANCE_MS 200
#define LOOK_MS 1000
#define SYNC_MS 500

static const struct alarm_kind mirror_alarm = {
    "catalogue-mirror",
    "The drives lack a complete mirror of the catalogue, so they could not "
    "replace a lost data folder.",
    "If the mirror is being written, wait. Otherwise free some space, or "
    "replace the drive that is named. Until then, keep a backup of the "
    "catalogue. godwit diagnose says what to do next."};

/* ---- making and ending ---- */

struct mirror *mirror_new(struct store *store)
{
    struct mirror *m = mem_alloc(sizeof *m);

    m->store = store;
    mirror_option_parse(store->options->catalogue_mirror, &m->option);
    m->status = (struct mirror_status){.state = "writing", .why = ""};
    CHECK(pthread_mutex_init(&m->mutex, NULL) == 0);
    CHECK(pthread_mutex_init(&m->files_mutex, NULL) == 0);
    latch_cond_init(&m->stop);
    return m;
}

/* A round may be busy with a base for long, so this has a thread of its own. */
static void *syncer_main(void *arg)
{
    struct mirror *m = arg;

    pthread_setname_np(pthread_self(), "mirror-sync");
    pthread_mutex_lock(&m->mutex);
    while (!m->stopping) {
        latch_cond_wait(&m->stop, &m->mutex, SYNC_MS);
        for (unsigned i = 0; i < m->part_count; i++) {
            journal_sync(m->parts[i].journal);
        }
    }
    pthread_mutex_unlock(&m->mutex);
    return NULL;
}

void mirror_free(struct mirror *m)
{
    if (m == NULL) {
        return;
    }
    if (m->begun) {
        pthread_mutex_lock(&m->mutex);
        m->stopping = true;
        pthread_cond_signal(&m->stop);
        pthread_mutex_unlock(&m->mutex);
        pthread_join(m->syncer, NULL);
    }
    for (unsigned i = 0; i < m->part_count; i++) {
        journal_free(m->parts[i].journal);
    }
    for (size_t i = 0; i < m->drive_count; i++) {
        mirror_drive_stop(m->drives[i]);
    }
    for (size_t i = 0; i < m->drive_count; i++) {
        mirror_drive_free(m->drives[i]);
    }
    alarm_clear(&mirror_alarm, 0);
    listing_free(&m->listing);
    buf_wipe(&m->files);
    mem_wipe(m->root, sizeof m->root);
    pthread_cond_destroy(&m->stop);
    pthread_mutex_destroy(&m->files_mutex);
    pthread_mutex_destroy(&m->mutex);
    free(m->parts);
    free(m);
}

bool mirror_begin(struct mirror *m)
{
    struct store *store = m->store;
    struct mirror_folders folders;
    struct master_roots roots;
    bool resumes = true;

    if (m->begun && m->ahead) { /* no round follows that would clear it */
        alarm_clear(&mirror_alarm, 0);
    }
    if (m->begun) {
        return m->ahead;
    }
    m->begun = true;
    m->drive_count = drives_count(store->drives);
    m->part_count = meta_partitions(store->meta);
    m->parts = mem_calloc(m->part_count, sizeof *m->parts);
    for (size_t i = 0; i < m->drive_count; i++) {
        m->drives[i] =
            mirror_drive_new(drives_path(store->drives, i), (unsigned)i);
        folders.dirs[i] = mirror_drive_dir(m->drives[i]);
    }
    m->met = UINT64_MAX;
    mirror_look(m, NULL, NULL);
    m->met = m->listed;
    m->files_own = m->sequence + 1;
    master_keys_roots(store, &roots);
    folders.count = m->drive_count;
    folders.listing = m->listing;
    folders.roots = &roots.keys;
    for (unsigned i = 0; i < m->part_count; i++) {
        m->parts[i].meta = meta_partition(store->meta, i);
        m->parts[i].journal = journal_new(m->parts[i].meta);
        mirror_part_begin(m, &m->parts[i], &folders);
        resumes = resumes && m->parts[i].resume.index != 0;
    }
    mem_wipe(&roots, sizeof roots);
    mirror_assess(m, !resumes); /* a log that continues it is not older */
    m->looked_ms = 0;
    m->threshold = plan_threshold(store->policy, (unsigned)m->drive_count);
    CHECK(pthread_create(&m->syncer, NULL, syncer_main, m) == 0);
    return m->ahead;
}

/* ---- destroying ---- */

static bool is_kept(const struct mirror *m)
{
    return m->option != MIRROR_OFF && m->shape.n > 0 &&
           master_keys_has_root(m->store);
}

static bool are_enough(const struct mirror *m, uint64_t drives)
{
    return (unsigned)__builtin_popcountll(drives) >= m->shape.k;
}

static bool is_shared(const struct mirror *m)
{
    return m->shared != 0 && (m->serving & ~m->shared) == 0 &&
           are_enough(m, m->shared) &&
           (m->store->cluster == NULL ||
            stream_name_order(&m->agreed, &m->shares) == 0);
}

static enum key_shares_state state_of_shares(const struct mirror *m)
{
    if (m->option == MIRROR_OFF || m->shape.n == 0 ||
        root_source_is_provided(m->store)) {
        return KEY_SHARES_UNWANTED;
    }
    return (size_t)__builtin_popcountll(m->shared | m->removed) ==
                   m->drive_count
               ? KEY_SHARES_HELD
               : KEY_SHARES_LACKING;
}

/* In a cluster it takes the drives of several servers to yield the root key, so
 * the old shares are needed until all have the new ones. A start does not wait
 * for the others' answers. */
static void compare_shares(struct mirror *m, bool brief)
{
    struct key_shares own = {.state = state_of_shares(m),
                             .round = m->shares.sequence};

    memcpy(own.mark, m->shares.mark, ROOT_MARK);
    cluster_tell_shares(m->store->cluster, &own);
    if (!brief && own.state == KEY_SHARES_HELD &&
        stream_name_order(&m->agreed, &m->shares) != 0 &&
        cluster_all_have_shares(m->store->cluster, &own)) {
        m->agreed = m->shares;
    }
}

/* After a clock was ahead, the sequences stay ahead. So the age of a base is
 * also measured by a clock that cannot be set. */
static void note_age(struct mirror_part *p, uint64_t delay_ms)
{
    const uint64_t now_ms = clock_mono_ms();

    if (now_ms >= p->aged_ms) {
        CHECK(p->ageing <= p->base.name.sequence);
        p->aged = p->ageing;
        p->ageing = p->base.name.sequence;
        p->aged_ms = now_ms + delay_ms;
    }
}

static struct mirror_line line_of(const struct mirror_part *p)
{
    struct journal_state journal;
    uint64_t clean, erased;

    journal_state(p->journal, &journal);
    meta_erase_own(p->meta, &clean, &erased);
    if (p->torn) { /* an older base may be the better one */
        return (struct mirror_line){.own = UINT64_MAX,
                                    .erasing = erased > clean};
    }
    return (struct mirror_line){.base = p->base.name.sequence,
                                .k = p->base.k,
                                .own = p->own,
                                .journal = journal.stream.name.sequence,
                                .aged = p->aged,
                                .erasing = erased > clean};
}

struct doom {
    struct listing streams;
    struct listing on_removed_drives;
};

static void give_doom(struct mirror *m, size_t drive, struct mirror_visit *out,
                      void *arg)
{
    struct doom *d = arg;

    if (m->met >> drive & 1) {
        out->doomed =
            m->removed >> drive & 1 ? &d->on_removed_drives : &d->streams;
    }
}

static void plan(struct mirror *m, struct mirror_facts *f, struct doom *out)
{
    plan_doomed(&m->listing, f, &out->streams);
    for (size_t i = 0; i < m->listing.count && f->may_delete; i++) {
        struct listed *s = &m->listing.items[i];
        if (((s->finished | s->unfinished) & m->removed) != 0) {
            listing_merge(&out->on_removed_drives, &(struct listing){s, 1});
        }
    }
}

static bool is_empty(const struct doom *d)
{
    return d->streams.count + d->on_removed_drives.count == 0;
}

static void doom_free(struct doom *d)
{
    listing_free(&d->streams);
    listing_free(&d->on_removed_drives);
}

/* Takes out of @doomed what the drives show no replacement for, and returns how
 * many streams that were. */
static size_t spare_unreplaced(struct mirror *m,
                               const struct mirror_facts *facts,
                               struct listing *doomed)
{
    size_t count = doomed->count;

    if (count == 0 || !is_kept(m)) { /* then nothing is meant to replace them */
        return 0;
    }
    mirror_look(m, NULL, NULL); /* another thread may have written the files */
    doomed->count = 0;
    for (size_t i = 0; i < count; i++) {
        if (!plan_is_unreplaced(&m->listing, facts, m->removed,
                                &doomed->items[i])) {
            doomed->items[doomed->count++] = doomed->items[i];
        }
    }
    return count - doomed->count;
}

static void destroy(struct mirror *m, const struct mirror_facts *facts,
                    struct doom *doom)
{
    if (spare_unreplaced(m, facts, &doom->streams) > 0) {
        deletion_refuse(DELETER_MIRROR, 0,
                        "an old copy is due to go, but too few drives show the "
                        "newer one");
    } else {
        deletion_succeed(DELETER_MIRROR, 0);
    }
    if (!is_empty(doom)) {
        mirror_look(m, give_doom, doom);
    }
}

static void destroy_old(struct mirror *m)
{
    struct mirror_line *lines = mem_calloc(m->part_count, sizeof *lines);
    struct doom doom = {{0}, {0}};
    struct mirror_facts facts = {
        .partitions = lines,
        .partition_count = m->part_count,
        .option = m->option,
        .has_key = master_keys_has_root(m->store),
        .stores_key = !root_source_is_provided(m->store),
        .shares = is_shared(m) ? &m->shares : NULL,
        .now_ms = clock_real_ms(),
        .window_ms = m->store->options->gc_delay_ms,
        .may_delete = true};

    for (unsigned i = 0; i < m->part_count; i++) {
        note_age(&m->parts[i], facts.window_ms);
        lines[i] = line_of(&m->parts[i]);
    }
    pthread_mutex_lock(&m->files_mutex);
    facts.files = (struct mirror_line){.base = m->files_head.name.sequence,
                                       .k = m->files_head.k,
                                       .own = m->files_own};
    plan(m, &facts, &doom);
    pthread_mutex_unlock(&m->files_mutex);
    if (!is_empty(&doom) && (m->unread || !store_may_delete(m->store, NULL))) {
        doom_free(&doom);
        facts.may_delete = false;
        plan(m, &facts, &doom);
    }
    m->vacated = facts.may_delete ? m->removed & m->working : 0;
    destroy(m, &facts, &doom);
    doom_free(&doom);
    free(lines);
}

/* ---- telling ---- */

/* Too few fragments on drives that cannot be reached give nothing away. */
static void tell_clean(struct mirror *m, const struct mirror_part *p)
{
    unsigned absent = (unsigned)m->drive_count -
                      (unsigned)__builtin_popcountll(m->listed | m->removed);
    uint64_t base = is_kept(m) ? p->base.name.sequence : UINT64_MAX;
    bool has_older = is_kept(m) && (base == 0 || absent >= m->shape.k);

    for (size_t i = 0; i < m->listing.count; i++) {
        const struct stream_name *name = &m->listing.items[i].name;
        has_older |= name->kind <= STREAM_JOURNAL && name->sequence < base &&
                     name->partition == (unsigned)(p - m->parts);
    }
    meta_export_clean(p->meta, has_older    ? 0
                               : is_kept(m) ? p->base.index
                                            : UINT64_MAX);
}

/* Returns "" if all is well. */
static struct err find_trouble(struct mirror *m, bool *is_writing)
{
    struct err trouble;

    pthread_mutex_lock(&m->files_mutex);
    trouble = m->files_trouble;
    pthread_mutex_unlock(&m->files_mutex);
    if (!are_enough(m, m->serving)) {
        err_set(&trouble, ERR_UNAVAILABLE,
                "%u drives are needed, but only %d are in service", m->shape.k,
                __builtin_popcountll(m->serving));
    }
    if (m->drive_trouble.text[0] != '\0') {
        trouble = m->drive_trouble;
    }
    for (unsigned i = 0; i < m->part_count; i++) {
        const struct mirror_part *p = &m->parts[i];
        struct journal_state journal;
        journal_state(p->journal, &journal);
        if (journal.flawed > p->base.name.sequence &&
            journal.flaw.text[0] != '\0') {
            trouble = journal.flaw;
        }
        trouble = p->trouble.text[0] != '\0' ? p->trouble : trouble;
        *is_writing |= p->base.name.sequence == 0 || p->torn;
    }
    return trouble;
}

/* A round without trouble can still leave a drive out: the drive may arrive in
 * the middle of it, or the repair may be pausing after an earlier one. */
static unsigned count_lacking(const struct mirror *m)
{
    unsigned most = mirror_missing_shares(m);

    for (unsigned i = 0; i < m->part_count; i++) {
        most = MAX(most, mirror_part_missing(m, &m->parts[i]));
    }
    return most;
}

static void show(struct mirror *m)
{
    bool is_writing = false, kept = is_kept(m);
    struct err trouble = find_trouble(m, &is_writing);
    struct mirror_status s = {
        .state = m->option == MIRROR_OFF   ? "off"
                 : m->shape.n == 0         ? "no-drives"
                 : !kept                   ? "no-key"
                 : trouble.text[0] != '\0' ? "failing"
                 : is_writing              ? "writing"
                                           : "kept",
        .waits = m->pace.wait == JOURNAL_SYNCED,
        .why = m->pace.why,
        .prospect = m->status.prospect,
        .window = m->history.window,
        .key_shared = is_shared(m),
        .unwanted = !kept,
        .serving = m->serving,
        .late = m->working & ~m->listed,
        .shared = m->shared & m->serving,
        .inside = m->inside,
        .vacated = m->vacated,
        .shares = m->shares,
        .looked_ms = m->looked_ms,
        .k = m->shape.k,
        .key_threshold = root_source_is_provided(m->store) ? 0 : m->threshold};

    for (size_t i = 0; i < m->listing.count; i++) {
        const struct stream_name *name = &m->listing.items[i].name;
        s.bytes += m->listing.items[i].bytes;
        s.setup += name->kind >= STREAM_FILES ? name->sequence : 0;
        s.contents += name->kind != STREAM_JOURNAL ? name->sequence : 0;
    }
    s.setup = s.setup * 31 + m->serving;
    s.contents =
        strcmp(s.state, "kept") == 0 ? (s.contents + s.setup) * 2 + 1 : 0;
    s.lacking = s.contents != 0 ? count_lacking(m) : 0;
    memcpy(s.attachments, m->attachments, sizeof s.attachments);
    if (kept && (is_writing || trouble.text[0] != '\0')) {
        alarm_raise(
            &mirror_alarm, 0, "%s",
            trouble.text[0] != '\0' ? trouble.text : "It is being written.");
    } else {
        alarm_clear(&mirror_alarm, 0);
    }
    metric_set(metric_gauge("godwit_catalogue_mirror_bytes", NULL,
                            "The size of the catalogue's mirror on this "
                            "server's drives."),
               (int64_t)s.bytes);
    pthread_mutex_lock(&m->mutex);
    m->status = s;
    pthread_mutex_unlock(&m->mutex);
}

void mirror_status(struct mirror *m, struct mirror_status *out)
{
    pthread_mutex_lock(&m->mutex);
    *out = m->status;
    pthread_mutex_unlock(&m->mutex);
}

unsigned mirror_unseen_drives(struct mirror *m)
{
    struct drives *drives = m->store->drives;
    struct mirror_status s;
    unsigned unseen = 0;

    mirror_status(m, &s);
    if (s.unwanted) {
        return 0;
    }
    for (size_t i = 0; i < drives_count(drives); i++) {
        bool in_service = drives_works(drives, i) && !drives_removed(drives, i);
        struct shard_store_stats now;
        bool seen;
        drives_stats(drives, i, &now);
        /* The disk may have been replaced since the round. */
        seen = ((s.serving | s.late) >> i & 1) &&
               now.attachment == s.attachments[i];
        unseen += in_service && !seen;
    }
    return MAX(unseen, s.lacking);
}

/* ---- rounds ---- */

static bool is_due(struct mirror *m)
{
    bool due = m->looked_ms == 0 || clock_mono_ms() >= m->looked_ms + LOOK_MS;

    for (size_t i = 0; i < m->drive_count && !due; i++) {
        due = drives_works(m->store->drives, i) != (m->working >> i & 1);
    }
    for (unsigned i = 0; i < m->part_count && !due && is_kept(m); i++) {
        due = mirror_part_is_urgent(&m->parts[i]);
    }
    return due;
}

static bool is_renamed(const struct mirror *m)
{
    bool renamed = false;

    for (unsigned i = 0; i < m->part_count; i++) {
        renamed |= m->parts[i].renamed;
    }
    return renamed;
}

/* The shares come first, so that nothing is written that they cannot open. The
 * files of a cluster's server do not fit the bases of the single server that it
 * was, so they wait for its own. */
static void keep(struct mirror *m, bool brief)
{
    bool files_wait = is_renamed(m), damaged = false, changed;

    for (unsigned i = 0; i < m->part_count; i++) {
        if (atomic_exchange(&m->damaged[i], false)) {
            m->parts[i].torn = damaged = true;
            m->shared = 0;
        }
    }
    mirror_keep_key(m);
    changed = !files_wait && mirror_keep_files(m, damaged);
    for (unsigned i = 0; i < m->part_count && m->goes_on(m->arg); i++) {
        changed |= mirror_part_keep(m, &m->parts[i], brief);
    }
    if (files_wait && !is_renamed(m)) {
        changed |= mirror_keep_files(m, false);
    }
    if (changed) {
        mirror_look(m, NULL, NULL);
    }
}

uint64_t mirror_round(struct mirror *m, bool brief, bool (*goes_on)(void *arg),
                      void *arg)
{
    if (!is_due(m)) {
        return GLANCE_MS;
    }
    m->goes_on = goes_on;
    m->arg = arg;
    m->drive_trouble.text[0] = '\0';
    mirror_look(m, NULL, NULL);
    if (is_kept(m)) {
        keep(m, brief);
    }
    if (m->store->cluster != NULL && goes_on(arg)) {
        compare_shares(m, brief);
    }
    if (goes_on(arg)) {
        destroy_old(m);
        if (is_kept(m) && !brief) {
            mirror_keep_history(m);
        }
        for (unsigned i = 0; i < m->part_count; i++) {
            tell_clean(m, &m->parts[i]);
        }
        mirror_assess(m, false);
        show(m);
    }
    return GLANCE_MS;
}
