#include "store/health/findings.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "base/check.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/settings/typed.h"
#include "base/text.h"
#include "base/units.h"
#include "store/health/finding_kinds.h"

/* An election takes less when a majority is there, so neither people nor load
 * balancers need hear of it. */
#define ELECTION_MS 5000
/* A cluster refuses a write that has waited for so long. */
#define STALLED_MS 10000
/* A change of the leader fails or holds up requests for less than this. */
#define FAILING_MS 5000
#define WAITING_MS 10000
#define FREE_LOW_PERCENT 10
/* Large uploads wait when they have nearly three quarters
 * (base/threads/pool.h). */
#define POOL_HIGH_PERCENT 70
/* Records are not taken at the same instant, but no load commits so many log
 * entries in between. */
#define LAG_ENTRIES 20000
/* Renewal begins months earlier (cluster/renew.c). */
#define CERTIFICATE_URGENT_MS (7 * DAY_MS)

/* While one of these is raised, the store refuses every change. */
static const char *const critical_alarms[] = {"catalogue-rolled-back",
                                              "catalogue-all-damaged",
                                              "catalogue-wal-damaged", NULL};

const char *severity_name(enum severity s)
{
    static const char *const names[] = {"advice", "degraded", "critical"};

    CHECK(s < SEVERITIES);
    return names[s];
}

/* The result is valid until the next call. */
static struct finding *add(struct findings *f, const struct finding *kind,
                           uint32_t server, const char *fmt, ...)
    __attribute__((format(printf, 4, 5)));

static struct finding *add(struct findings *f, const struct finding *kind,
                           uint32_t server, const char *fmt, ...)
{
    char says[ALARM_TEXT_MAX + 1];
    struct finding *added;
    va_list ap;

    va_start(ap, fmt);
    vsnprintf(says, sizeof says, fmt, ap);
    va_end(ap);
    f->items = mem_realloc(f->items, (f->count + 1) * sizeof *f->items);
    added = &f->items[f->count++];
    *added = *kind;
    added->server = server;
    added->says = mem_strdup(says);
    return added;
}

static uint64_t free_percent(uint64_t free_bytes, uint64_t size_bytes)
{
    return size_bytes > 0 ? free_bytes * 100 / size_bytes : 100;
}

/* What the servers' records say together. */
struct totals {
    size_t led;        /* servers that know a leader */
    size_t leaderless; /* for longer than an election */
    size_t full;       /* servers whose data folder refuses writes */
    uint64_t applied_index, gc_delay_ms, outage_chunks, slots_homeless;
};

static struct totals sum_up(const struct measured *m)
{
    struct totals t = {0};

    for (size_t i = 0; i < m->server_count; i++) {
        const struct server_record *r = &m->servers[i].record;
        if (m->servers[i].state != RECORD_FRESH) {
            continue;
        }
        if (r->service.leaderless_ms > ELECTION_MS) {
            t.leaderless++;
        } else if (r->has_leader) {
            t.led++;
        }
        t.full += r->data_folder.refuses_writes;
        t.applied_index = MAX(t.applied_index, r->applied_index);
        t.gc_delay_ms = MAX(t.gc_delay_ms, r->gc_delay_ms);
        t.outage_chunks = MAX(t.outage_chunks, r->outage_chunks);
        t.slots_homeless = MAX(t.slots_homeless, r->slots_homeless);
    }
    return t;
}

/* ---- servers ---- */

const char *findings_unready(const struct service_record *s)
{
    static const char *const phases[PHASES] = {
        [PHASE_STARTING] = "starting",
        [PHASE_APPLYING] =
            "the file of --apply is not applied yet; the log says why",
        [PHASE_STOPPING] = "stopping",
        [PHASE_REMOVED] = "removed from the cluster"};

    CHECK(s->phase < PHASES);
    if (s->phase != PHASE_SERVING) {
        return phases[s->phase];
    }
    if (s->leaderless_ms > ELECTION_MS) {
        return "the catalogue has no leader confirmed by a majority of the "
               "voters";
    }
    if (s->clock_outvoted) {
        return "its clock is over 15 minutes away from that of most servers, "
               "so it refuses signed requests";
    }
    if (!raft_fitness_serves(s->fitness)) {
        return raft_fitness_text(s->fitness);
    }
    return NULL;
}

static void judge_quorum(const struct measured *m, const struct totals *t,
                         struct findings *f)
{
    if (t->led > 0) {
        return;
    }
    if (t->leaderless == 0 || m->starting) {
        add(f, &no_leader_yet, 0, "has no leader yet");
        return;
    }
    add(f, &no_quorum, 0,
        "a majority of the voters is unreachable, so reads and writes fail");
}

static void judge_service(const struct measured_server *s,
                          const struct totals *t, struct findings *f)
{
    const struct server_record *r = &s->record;
    const char *unready = findings_unready(&r->service);

    if (r->service.phase == PHASE_REMOVED) {
        add(f, &server_removed, s->id,
            "this server was removed from the cluster");
    } else if (unready != NULL) {
        struct finding *added = add(f, &server_not_ready, s->id, "%s", unready);
        if (r->service.clock_outvoted) {
            added->todo = "correct that server's clock";
        } else if (r->service.fitness == RAFT_UNHEARD) {
            added->todo =
                "check the firewall and the network between that server and "
                "the others";
        } else if (r->service.fitness == RAFT_STALLED) {
            added->todo = catalogue_stalled.todo;
        }
    }
    if (!r->has_leader && t->led > 0) {
        add(f, &no_leader_yet, s->id, "has no leader yet");
    }
    if (t->applied_index - r->applied_index > LAG_ENTRIES) {
        add(f, &catalogue_lagging, s->id,
            "it is %" PRIu64 " log entries behind",
            t->applied_index - r->applied_index);
    }
}

static void judge_data_folder(const struct measured_server *s,
                              struct findings *f)
{
    const struct data_folder_record *d = &s->record.data_folder;
    uint64_t percent = free_percent(d->free_bytes, d->size_bytes);

    if (d->stalled_ms > STALLED_MS && !d->refuses_deletes) {
        struct finding *added =
            add(f, &catalogue_stalled, s->id,
                "changes have been waiting for %" PRIu64 " seconds",
                d->stalled_ms / 1000);
        /* It stays fit only if no majority can go on without it. */
        if (raft_fitness_serves(s->record.service.fitness)) {
            added->severity = SEVERITY_CRITICAL;
        }
    }
    if (d->refuses_writes) {
        add(f, &data_folder_full, s->id, "%s", d->why.text)->fails_server =
            d->refuses_deletes;
    } else if (percent < FREE_LOW_PERCENT) {
        add(f, &data_folder_low, s->id,
            "the disk of the data folder has %" PRIu64 "%% free", percent);
    }
}

static void judge_upkeep(const struct measured_server *s, struct findings *f)
{
    const struct server_record *r = &s->record;
    char says[TIME_SAYS_MAX], until[TEXT_TIME_MAX];
    const char *todo = time_advice(&r->time, says);

    if (r->hung_drives > 0) {
        add(f, &drive_hangs, s->id, "drives that do not answer: %" PRIu64,
            r->hung_drives);
    }
    if (r->unmirrored_drives > 0) {
        add(f, &mirror_pending, s->id,
            "drives that wait for their part of the mirror: %" PRIu64,
            r->unmirrored_drives);
    }
    if (todo[0] != '\0') {
        add(f, &clock_wrong, s->id, "%s", says)->todo = todo;
    }
    if (r->certificate_until_ms != 0 &&
        r->certificate_until_ms < r->time.own_ms + CERTIFICATE_URGENT_MS) {
        text_iso8601(r->certificate_until_ms, until);
        add(f, &certificate_unrenewed, s->id, "it is valid until %s", until);
    }
    if (r->pool_percent >= POOL_HIGH_PERCENT) {
        add(f, &memory_short, s->id, "%" PRIu64 "%% of --memory is in use",
            r->pool_percent);
    }
    if (r->targets_failing > 0 || r->events_lost > 0) {
        add(f, &events_undelivered, s->id,
            "failing targets: %" PRIu64 "; lost events: %" PRIu64,
            r->targets_failing, r->events_lost);
    }
    if (r->paused_jobs.text[0] != '\0') {
        add(f, &job_paused, s->id, "paused: %s", r->paused_jobs.text);
    }
    if (r->late_jobs.text[0] != '\0') {
        add(f, &job_late, s->id, "%s", r->late_jobs.text);
    }
}

static bool fails_requests(const struct findings *f, uint32_t server)
{
    for (size_t i = 0; i < f->count; i++) {
        if (f->items[i].fails_server && f->items[i].server == server) {
            return true;
        }
    }
    return false;
}

static void judge_requests(const struct measured_server *s, struct findings *f)
{
    static const char *const names[REQUEST_KINDS] = {
        [KIND_READS] = "download",
        [KIND_UPLOADS] = "upload",
        [KIND_DELETIONS] = "deletion"};
    /* Slow clients can hold the memory for which others wait. */
    bool lacks_memory = s->record.pool_percent >= POOL_HIGH_PERCENT;

    if (fails_requests(f, s->id)) {
        return; /* an earlier finding names the cause */
    }
    for (size_t i = 0; i < REQUEST_KINDS; i++) {
        const struct request_record *r = &s->record.frontend.requests[i];
        if (r->failing_ms >= FAILING_MS) {
            add(f, &requests_failing, s->id,
                "every %s has failed for %" PRIu64 " seconds", names[i],
                r->failing_ms / 1000);
        } else if (r->waiting_ms >= WAITING_MS && !lacks_memory) {
            add(f, &requests_waiting, s->id,
                "no %s has advanced for over %" PRIu64 " seconds", names[i],
                r->waiting_ms / 1000);
        }
    }
}

static void judge_frontend(const struct measured_server *s, struct findings *f)
{
    const struct frontend_record *r = &s->record.frontend;
    const struct certificate_record *c = &r->certificate;
    uint64_t now_ms = s->record.time.own_ms;
    char date[TEXT_TIME_MAX];

    judge_requests(s, f);
    if (c->until_ms != 0 && now_ms > c->until_ms) {
        add(f, &certificate_invalid, s->id, "the certificate expired at %s",
            text_iso8601(c->until_ms, date));
    } else if (now_ms < c->from_ms) {
        add(f, &certificate_invalid, s->id,
            "the certificate is not valid before %s",
            text_iso8601(c->from_ms, date));
    }
    if (c->refusal.text[0] != '\0') {
        add(f, &certificate_unusable, s->id, "%s", c->refusal.text);
    }
    if (r->directory_outage.text[0] != '\0') {
        add(f, &directory_unreachable, s->id, "%s", r->directory_outage.text);
    }
}

/* Each server accepts only its own, so a replaced secret may still work. */
static void judge_credentials(const struct measured *m, struct findings *f)
{
    const struct measured_server *first = NULL;
    char one[MEASURED_SERVER_TEXT], other[MEASURED_SERVER_TEXT];

    for (size_t i = 0; i < m->server_count; i++) {
        const struct measured_server *s = &m->servers[i];
        if (s->state != RECORD_FRESH || s->record.root_keys_mark == 0) {
            continue;
        }
        first = first != NULL ? first : s;
        if (s->record.root_keys_mark != first->record.root_keys_mark) {
            add(f, &root_credentials_differ, 0,
                "%s and %s accept different key pairs for root",
                measured_server_text(m, first->id, one),
                measured_server_text(m, s->id, other));
            return;
        }
    }
}

static void judge_server(const struct measured_server *s,
                         const struct totals *t, struct findings *f)
{
    switch (s->state) {
        case RECORD_FRESH:
            judge_service(s, t, f);
            judge_data_folder(s, f);
            judge_frontend(s, f);
            judge_upkeep(s, f);
            break;
        case RECORD_AWAITED:
            add(f, &server_awaited, s->id, "waiting for %s to answer", s->name);
            break;
        case RECORD_STALE:
            add(f, &record_stale, s->id,
                "%s was reachable a moment ago, but has sent no health report",
                s->name);
            break;
        case RECORD_SILENT:
            add(f, &server_down, s->id, "%s does not answer", s->name);
            break;
    }
}

/* ---- drives and space ---- */

/* Returns NULL if the server was removed after its drives were listed. */
static const struct measured_server *server_of(const struct measured *m,
                                               const struct measured_drive *d)
{
    for (size_t i = 0; i < m->server_count; i++) {
        if (m->servers[i].id == d->server) {
            return &m->servers[i];
        }
    }
    return NULL;
}

/* Many reasons begin with the drive's number, which a finding gives anyway. */
static const char *reason_of(const struct measured_drive *d)
{
    const char *reason = d->stats.reason;
    char start[sizeof "drive 65535: "];

    snprintf(start, sizeof start, "drive %u: ", d->stats.drive);
    return text_starts(reason, start) ? reason + strlen(start) : reason;
}

static void judge_scrub(const struct measured_drive *d, uint64_t interval_ms,
                        struct findings *f)
{
    if (scrub_is_late(d->stats.scrub_age_ms, interval_ms)) {
        add(f, &scrub_late, d->server,
            "drive %u has not been fully scrubbed for %" PRIu64 " days",
            d->stats.drive, d->stats.scrub_age_ms / DAY_MS);
    }
}

static void judge_drive(const struct measured *m,
                        const struct measured_drive *d, struct findings *f)
{
    const struct measured_server *s = server_of(m, d);

    if (s == NULL) {
        return;
    }
    switch (d->condition) {
        case CONDITION_UP:
            judge_scrub(d, s->record.scrub_interval_ms, f);
            /* A new drive gets its slots by moves. */
            if (d->unassigned && m->layout.moves_left == 0) {
                add(f, &drive_unused, d->server,
                    "drive %u is empty, and gets no data", d->stats.drive);
            }
            break;
        case CONDITION_FULL:
        case CONDITION_UNWRITABLE:
            add(f,
                d->condition == CONDITION_FULL ? &drive_full
                                               : &drive_unwritable,
                d->server, "drive %u takes no more data: %s", d->stats.drive,
                reason_of(d));
            break;
        case CONDITION_FAILED:
            add(f, &drive_failed, d->server, "drive %u: %s", d->stats.drive,
                reason_of(d));
            break;
        case CONDITION_UNREACHABLE:
        case CONDITION_AWAITED:
            /* Otherwise the server's finding stands for all its drives. */
            if (s->state == RECORD_FRESH) {
                add(f, &drive_unreachable, d->server,
                    "drive %u has not answered", d->stats.drive);
            }
            break;
    }
}

static void judge_given_drives(const struct measured *m,
                               const struct measured_server *s,
                               struct findings *f)
{
    uint64_t listed = 0;

    for (size_t i = 0; i < m->drive_count; i++) {
        listed += m->drives[i].server == s->id;
    }
    /* Without any drive, the registry has not arrived here yet. */
    if (m->drive_count > 0 && s->record.drives_given > listed) {
        add(f, &drive_unused, s->id,
            "the store uses only %" PRIu64 " of the %" PRIu64
            " drives that the server was given",
            listed, s->record.drives_given);
    }
}

static bool has_drive(const struct measured *m, enum drive_condition condition)
{
    for (size_t i = 0; i < m->drive_count; i++) {
        if (m->drives[i].condition == condition) {
            return true;
        }
    }
    return false;
}

static void judge_fullest_drive(const struct measured *m, struct findings *f)
{
    const struct measured_drive *fullest = NULL;
    uint64_t least = FREE_LOW_PERCENT;

    for (size_t i = 0; i < m->drive_count; i++) {
        const struct measured_drive *d = &m->drives[i];
        uint64_t percent =
            free_percent(d->stats.free_bytes, d->stats.size_bytes);
        if (d->condition == CONDITION_UP && percent < least) {
            fullest = d;
            least = percent;
        }
    }
    if (fullest != NULL) {
        add(f, &space_low, fullest->server,
            "the disk of drive %u has %" PRIu64 "%% free", fullest->stats.drive,
            least);
    }
}

static void judge_space(const struct measured *m, const struct totals *t,
                        struct findings *f)
{
    char size[TEXT_SIZE_MAX], delay[TYPED_WORDS_MAX];
    char server[MEASURED_SERVER_TEXT];

    if (m->lacks_write_quorum && !has_drive(m, CONDITION_AWAITED)) {
        add(f, &writes_refused, 0,
            "too few drives are writable for the store's erasure code");
    } else if (t->full == m->server_count) {
        add(f, &writes_refused, 0, "no server can add to its catalogue")->todo =
            data_folder_full.todo;
    }
    if (m->garbage > 0 && has_drive(m, CONDITION_FULL)) {
        add(f, &space_pending, 0,
            "deleted objects keep their space for --gc-delay, which is %s "
            "(uploads that wait: %" PRIu64 ")",
            typed_duration_words(t->gc_delay_ms, delay), m->garbage);
    }
    if (m->layout.lacking_bytes > 0) {
        add(f, &rebuild_lacks_space, 0,
            "add at least %s; the space that is left is kept for uploads",
            text_size_human(m->layout.lacking_bytes, size));
    } else if (m->layout.unabsorbed_bytes > 0) {
        add(f, &loss_not_absorbed, 0,
            "if %s were lost, the others would need %s more",
            measured_server_text(m, m->layout.unabsorbed_server, server),
            text_size_human(m->layout.unabsorbed_bytes, size));
    }
    judge_fullest_drive(m, f);
}

/* ---- data ---- */

static void judge_shards(const struct measured *m, const struct totals *t,
                         struct findings *f)
{
    static const struct finding *const kinds[] = {
        [REDUNDANCY_CHECKING] = &shards_unchecked,
        [REDUNDANCY_REPAIRING] = &shards_rebuilding,
        [REDUNDANCY_DEGRADED] = &shards_missing,
        [REDUNDANCY_LOST] = &data_unreadable};
    struct survey shards = m->shards;
    struct redundancy *r = &f->redundancy;

    /* A count may be from before the drives came back, or from a server that
     * has only just started. And a lost group may hold no chunk. */
    if (m->layout.groups_lost > 0) {
        shards.chunks_lost = MAX(shards.chunks_lost, t->outage_chunks);
    }
    redundancy_judge(&shards, m, r);
    f->chunks_lost = shards.chunks_lost;
    if (r->state != REDUNDANCY_COMPLETE) {
        struct finding *added = add(f, kinds[r->state], 0, "%s", r->says);
        added->todo = r->todo;
        added->is_private = r->names_server;
    }
}

static void judge_proof(const struct measured *m, struct findings *f)
{
    f->proof = proof_report_of(m);
    if (f->proof.late_ms > 0) {
        add(f, &proof_late, 0,
            "no pass has proved every chunk for %" PRIu64 " days",
            f->proof.late_ms / DAY_MS);
    }
}

static void judge_moves(const struct measured *m, const struct totals *t,
                        struct findings *f)
{
    if (t->slots_homeless > 0 && m->layout.lacking_bytes == 0) {
        add(f, &too_few_drives, 0,
            "%" PRIu64 " placement group slots have no drive to move to",
            t->slots_homeless);
    }
    if (m->layout.moves_left > 0) {
        add(f, &data_moving, 0, "%" PRIu64 " slots are left to move",
            m->layout.moves_left);
        return;
    }
    for (size_t i = 0; i < m->drive_count; i++) {
        const struct measured_drive *d = &m->drives[i];
        if (d->emptying) {
            add(f, &data_moving, d->server,
                "drive %u is being drained, and is not empty yet",
                d->stats.drive);
        }
    }
}

static void judge_alarm(const struct measured *m, const struct alarm *a,
                        struct findings *f)
{
    struct finding kind = {.name = a->name,
                           .severity = SEVERITY_DEGRADED,
                           .check = HEALTH_ALARMS,
                           .title = a->title,
                           .todo = a->todo,
                           .is_private = true,
                           .is_alarm = true};

    /* A member of a cluster goes on writing without its database's file. */
    if (names_have(critical_alarms, a->name) ||
        (m->servers[0].id == 0 && strcmp(a->name, "catalogue-missing") == 0)) {
        kind.severity = SEVERITY_CRITICAL;
    }
    if (alarm_is_advice(a->name)) {
        kind.severity = SEVERITY_ADVICE;
        kind.check = HEALTH_NO_CHECK;
    }
    add(f, &kind, a->server, "%s", a->says);
}

/* ---- all together ---- */

static bool any_server_serves(const struct measured *m,
                              const struct findings *f)
{
    for (size_t i = 0; i < m->server_count; i++) {
        const struct measured_server *s = &m->servers[i];
        if (s->state == RECORD_FRESH && !fails_requests(f, s->id)) {
            return true;
        }
    }
    return false;
}

/* In doubt it returns false, although requests may well succeed. */
static bool serves(const struct measured *m, const struct totals *t,
                   const struct findings *f)
{
    for (size_t i = 0; i < f->count; i++) {
        if (f->items[i].severity == SEVERITY_CRITICAL ||
            f->items[i].fails_server) {
            return false;
        }
    }
    return t->led > 0 && t->full == 0 && !m->lacks_write_quorum &&
           m->layout.groups_lost == 0;
}

/* Within a severity, causes stay before their effects. */
static void sort_by_severity(struct findings *f)
{
    struct finding *sorted = mem_calloc(f->count + 1, sizeof *sorted);
    size_t count = 0;

    for (unsigned severity = SEVERITIES; severity-- > 0;) {
        for (size_t i = 0; i < f->count; i++) {
            if (f->items[i].severity == severity) {
                sorted[count++] = f->items[i];
            }
        }
    }
    CHECK(count == f->count);
    free(f->items);
    f->items = sorted;
}

void findings_judge(const struct measured *m, struct findings *out)
{
    const struct totals t = sum_up(m);
    bool served;

    CHECK(m->server_count > 0);
    *out = (struct findings){0};
    judge_quorum(m, &t, out);
    judge_credentials(m, out);
    for (size_t i = 0; i < m->server_count; i++) {
        judge_server(&m->servers[i], &t, out);
        judge_given_drives(m, &m->servers[i], out);
    }
    for (size_t i = 0; i < m->drive_count; i++) {
        judge_drive(m, &m->drives[i], out);
    }
    judge_shards(m, &t, out);
    judge_proof(m, out);
    judge_space(m, &t, out);
    for (size_t i = 0; i < m->alarms.count; i++) {
        judge_alarm(m, &m->alarms.items[i], out);
    }
    judge_moves(m, &t, out);
    served = any_server_serves(m, out);
    for (size_t i = 0; i < out->count; i++) {
        CHECK(out->items[i].todo != NULL);
        if (out->items[i].fails_server && !served) {
            out->items[i].severity = SEVERITY_CRITICAL;
        }
    }
    out->serves = serves(m, &t, out);
    sort_by_severity(out);
}

void findings_free(struct findings *f)
{
    for (size_t i = 0; i < f->count; i++) {
        free(f->items[i].says);
    }
    free(f->items);
    *f = (struct findings){0};
}
