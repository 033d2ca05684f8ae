#include "store/logs/audit.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/monitor/metrics.h"
#include "base/number.h"
#include "base/units.h"
#include "base/wire.h"
#include "client/credentials.h"
#include "cluster/cluster.h"
#include "crypto/jws.h"
#include "crypto/prim.h"
#include "crypto/root_key.h"
#include "crypto/sign.h"
#include "meta/propose.h"
#include "meta/tables/audit/command_audit.h"
#include "meta/tables/audit/meta_audit.h"
#include "meta/tables/users/meta_user.h"
#include "store/identity/access.h"
#include "store/jobs/jobs.h"
#include "store/keys/master_keys.h"
#include "store/logs/log_pressure.h"
#include "store/store.h"

#define KEY_INFO "godwit audit key 1"
#define GATHER_MS 200
#define GATHER_BYTES ((size_t)64 << 10)
#define HIGH_WATER_BYTES ((size_t)1 << 20)
/* Enough for 256 requests at once that each delete 1,000 objects. */
#define BUFFER_BYTES_MAX ((size_t)64 << 20)
/* Of one audit_sign. Each can expire a few older ones, with their entries. */
#define CHECKPOINTS_MAX 1000
#define BUSY_MS 1     /* if a whole batch has come during the last one */
#define AGAIN_MS 1000 /* after a proposal that failed */
#define POINT_LOOK_MS 1000
#define POINT_EVERY_MS 60000
#define POINT_EVERY 1000 /* entries */
/* An entry that is unsigned for this long has missed its checkpoint. */
#define MISSED_MS HOUR_MS
#define STRANGERS_MAX 10 /* denials in a second of who has no good key */

struct audit {
    struct store *store;
    struct job *job;
    atomic_int level; /* of enum audit_level */
    atomic_bool hash_keys;
    _Atomic uint64_t revision;   /* of the catalogue whose settings are known */
    pthread_mutex_t learn_mutex; /* so that older settings never win */
    struct metric *entries, *dropped;
    pthread_mutex_t flush_mutex; /* one proposal at a time */
    pthread_mutex_t mutex;       /* guards all below */
    struct buf drafts;
    size_t written; /* bytes at their start that are in the log already */
    uint32_t count; /* of the others */
    bool failing;   /* the last proposal has failed */
    struct log_pressure pressure;
    uint64_t lost;     /* and not told yet */
    uint64_t lost_all; /* since the start */
    uint64_t second, strangers;
    /* the thread's */
    uint64_t look_at_ms, point_ms;
};

struct audit *audit_new(struct store *store)
{
    struct audit *a = mem_alloc(sizeof *a);

    a->store = store;
    atomic_store(&a->level, AUDIT_LEVEL_DENIED);
    a->entries = metric_counter("godwit_audit_entries_total", NULL,
                                "Requests written to the audit log.");
    a->dropped =
        metric_counter("godwit_audit_dropped_total", NULL,
                       "Requests whose audit log entries were dropped.");
    CHECK(pthread_mutex_init(&a->mutex, NULL) == 0);
    CHECK(pthread_mutex_init(&a->flush_mutex, NULL) == 0);
    CHECK(pthread_mutex_init(&a->learn_mutex, NULL) == 0);
    return a;
}

void audit_free(struct audit *a)
{
    if (a != NULL) {
        buf_free(&a->drafts);
        pthread_mutex_destroy(&a->flush_mutex);
        pthread_mutex_destroy(&a->learn_mutex);
        pthread_mutex_destroy(&a->mutex);
        free(a);
    }
}

uint32_t audit_server(const struct store *store)
{
    return store->cluster != NULL ? cluster_server(store->cluster) : 0;
}

/* ---- gathering ---- */

/* Under the mutex: may one more stranger be told of? */
static bool stranger_fits(struct audit *a)
{
    uint64_t second = clock_mono_ms() / 1000;

    if (second != a->second) {
        a->second = second;
        a->strangers = 0;
    }
    return ++a->strangers <= STRANGERS_MAX;
}

/* Under the mutex. */
static void update_pressure(struct audit *a)
{
    size_t waiting = a->failing ? 0 : a->drafts.len - a->written;

    log_pressure_set(&a->pressure, log_pressure_of(waiting, HIGH_WATER_BYTES,
                                                   BUFFER_BYTES_MAX));
}

void audit_add(struct audit *a, const struct audit_entry *e, bool stranger)
{
    bool capped, fits;
    size_t before;

    pthread_mutex_lock(&a->mutex);
    before = a->drafts.len - a->written;
    capped = stranger && !stranger_fits(a);
    fits = !capped && before < BUFFER_BYTES_MAX;
    if (fits) {
        command_audit_draft(&a->drafts, e);
        a->count++;
        update_pressure(a);
        if (before < GATHER_BYTES &&
            a->drafts.len - a->written >= GATHER_BYTES) {
            job_wake(a->job);
        }
    } else {
        a->lost++;
        a->lost_all++;
    }
    if (!fits && !capped) {
        log_pressure_lose(&a->pressure, 1);
    }
    pthread_mutex_unlock(&a->mutex);
    metric_add(fits ? a->entries : a->dropped, 1);
}

void audit_add_root_keys(struct store *store)
{
    struct audit_entry e = {.kind = AUDIT_CHANGE,
                            .server = audit_server(store),
                            .time_ms = clock_real_ms()};
    struct credentials keys[ACCESS_ROOT_KEYS];
    size_t count = access_root_keys(store->access, keys);
    struct buf detail = {0};

    for (size_t i = 0; i < count; i++) {
        buf_printf(&detail, "%s=%s", i == 0 ? "access_key" : " previous",
                   keys[i].access_key);
        credentials_free(&keys[i]);
    }
    audit_set_text(&e, AUDIT_TEXT_OPERATION, "ROOT_CREDENTIALS_LOADED");
    audit_set_bytes(&e, AUDIT_TEXT_DETAIL, detail.data, detail.len);
    audit_add(store->audit, &e, false);
    buf_free(&detail);
}

uint64_t audit_delay_ms(const struct audit *a)
{
    return log_pressure_delay_ms(&a->pressure);
}

/* ---- proposing ---- */

/* Bytes of the first @count drafts at @p. */
static size_t drafts_size(const uint8_t *p, uint32_t count)
{
    size_t len = 0;

    for (uint32_t i = 0; i < count; i++) {
        len += 4 + load_u32(p + len);
    }
    return len;
}

/* Take at most one command's worth; *@lost: all that were dropped. */
static uint32_t take(struct audit *a, struct buf *out, uint64_t *lost)
{
    uint32_t count;

    pthread_mutex_lock(&a->mutex);
    count = a->count < META_AUDIT_BATCH_MAX - 1 ? a->count
                                                : META_AUDIT_BATCH_MAX - 1;
    if (count > 0) {
        const uint8_t *first = a->drafts.data + a->written;
        buf_append(out, first, drafts_size(first, count));
    }
    *lost = a->lost;
    pthread_mutex_unlock(&a->mutex);
    return count;
}

/* These are in the log. */
static void taken(struct audit *a, size_t len, uint32_t count, uint64_t lost)
{
    pthread_mutex_lock(&a->mutex);
    CHECK(count <= a->count);
    a->written += len;
    if (a->written > a->drafts.len / 2) { /* so few bytes are copied twice */
        struct buf rest = {0};
        buf_append(&rest, a->drafts.data + a->written,
                   a->drafts.len - a->written);
        buf_free(&a->drafts);
        a->drafts = rest;
        a->written = 0;
    }
    a->count -= count;
    a->lost -= lost;
    a->failing = false;
    log_pressure_progress(&a->pressure);
    update_pressure(a);
    pthread_mutex_unlock(&a->mutex);
}

static void put_lost(const struct audit *a, struct buf *out, uint64_t lost)
{
    struct audit_entry e = {.kind = AUDIT_LOST,
                            .count = lost,
                            .server = audit_server(a->store),
                            .time_ms = clock_real_ms()};

    command_audit_draft(out, &e);
}

static uint32_t count_waiting(struct audit *a)
{
    uint32_t count;

    pthread_mutex_lock(&a->mutex);
    count = a->count;
    pthread_mutex_unlock(&a->mutex);
    return count;
}

/* Proposes what is there now; under load there would always be more. A proposal
 * whose fate is unknown is made again: an entry may stand there twice, but none
 * is missing. */
int audit_flush(struct audit *a, struct err *err)
{
    uint32_t wanted = count_waiting(a), done = 0;
    int rc = 0;

    pthread_mutex_lock(&a->flush_mutex);
    do {
        struct buf drafts = {0};
        uint64_t lost;
        uint32_t count = take(a, &drafts, &lost);
        size_t len = drafts.len;
        if (lost > 0) {
            put_lost(a, &drafts, lost);
        }
        if (count == 0 && lost == 0) {
            break;
        }
        rc = PROPOSE(a->store->meta, err, AUDIT_APPEND,
                     .drafts = {.count = count + (lost > 0),
                                .encoded = bytes_at(drafts.data, drafts.len)});
        if (rc == 0) {
            taken(a, len, count, lost);
        }
        buf_free(&drafts);
        done += count;
    } while (rc == 0 && done < wanted);
    pthread_mutex_unlock(&a->flush_mutex);
    return rc;
}

/* ---- settings ---- */

void audit_obey(struct audit *a, const struct audit_settings *set)
{
    atomic_store(&a->level, set->level);
    atomic_store(&a->hash_keys, set->hash_keys);
}

static void learn(struct audit *a)
{
    uint64_t revision = meta_access_revision(a->store->meta);
    struct meta_audit_state state;

    if (revision == atomic_load(&a->revision)) {
        return;
    }
    pthread_mutex_lock(&a->learn_mutex);
    if (meta_audit_state_local(a->store->meta, &state, NULL) == 0) {
        audit_obey(a, &state.set);
        atomic_store(&a->revision, revision);
    }
    pthread_mutex_unlock(&a->learn_mutex);
}

enum audit_level audit_level(struct audit *a)
{
    if (atomic_load(&a->store->ready)) {
        learn(a); /* a request must not be ahead of the job */
    }
    return (enum audit_level)atomic_load(&a->level);
}

bool audit_hashes_keys(const struct audit *a)
{
    return atomic_load(&a->hash_keys);
}

/* ---- checkpoints ---- */

static bool private_key(struct store *store, uint8_t out[SIGN_PRIVATE])
{
    uint8_t root[ROOT_KEY], prk[PRIM_SHA256];

    if (!master_keys_root(store, root)) {
        return false;
    }
    prim_hkdf_extract(NULL, 0, root, ROOT_KEY, prk);
    mem_wipe(root, sizeof root);
    prim_hkdf_expand(prk, KEY_INFO, sizeof KEY_INFO - 1, out, SIGN_PRIVATE);
    mem_wipe(prk, sizeof prk);
    return true;
}

bool audit_public(struct store *store, uint8_t key[AUDIT_KEY])
{
    uint8_t secret[SIGN_PRIVATE];

    if (!private_key(store, secret)) {
        return false;
    }
    sign_public(secret, key);
    mem_wipe(secret, sizeof secret);
    return true;
}

int audit_sign_document(struct store *store, const void *payload, size_t len,
                        struct buf *out, struct err *err)
{
    uint8_t secret[SIGN_PRIVATE];

    if (!private_key(store, secret)) {
        return err_set(err, ERR_UNAVAILABLE,
                       "this server has no root key to sign with");
    }
    jws_sign(secret, payload, len, out);
    mem_wipe(secret, sizeof secret);
    return 0;
}

/* Signs and proposes @c, which has the number, the hash and the time. */
static int sign_point(struct store *store, struct audit_checkpoint *c,
                      struct err *err)
{
    uint8_t secret[SIGN_PRIVATE], text[AUDIT_SIGNED];

    if (!private_key(store, secret)) {
        return err_set(err, ERR_UNAVAILABLE,
                       "this server has no root key to sign with");
    }
    c->server = audit_server(store);
    sign_public(secret, c->key);
    audit_checkpoint_text(c, store->cluster_id, text);
    sign_make(secret, text, sizeof text, c->signature);
    mem_wipe(secret, sizeof secret);
    return PROPOSE(store->meta, err, AUDIT_CHECKPOINT, .point = *c);
}

/* Gets an unsigned checkpoint for the entries after @after that are @age_ms
 * old, with their own time. Leaves @out->number 0 if there are none. */
static int find_old(struct store *store, uint64_t after, uint64_t age_ms,
                    struct audit_checkpoint *out, struct err *err)
{
    uint64_t now_ms = meta_clock_ms(store->meta), time_ms = 0;
    struct meta_audit_row *rows = NULL;
    size_t count = 0;
    int rc =
        meta_audit_list(store->meta, after, POINT_EVERY, &rows, &count, err);

    for (size_t i = 0; rc == 0 && i < count; i++) {
        struct audit_entry e;

        rc = audit_entry_read(rows[i].content, rows[i].len, &e, err);
        if (rc != 0) {
            break;
        }
        /* Just after a start, the store's time may still be that of the stop.
         */
        time_ms = larger_u64(time_ms, larger_u64(e.clock_ms, e.time_ms));
        if (now_ms <= age_ms || time_ms > now_ms - age_ms) {
            break;
        }
        out->number = e.number;
        out->clock_ms = time_ms;
        memcpy(out->hash, rows[i].hash, AUDIT_HASH);
    }
    for (size_t i = 0; i < count; i++) {
        free(rows[i].content);
    }
    free(rows);
    return rc;
}

/* Signs the log up to the last entry of @state. Like an entry, a checkpoint has
 * the latest time so far. With the time of a clock that has fallen back, it
 * would make all entries before it expire once that clock is corrected.
 * Entries that a server left unsigned when it stopped get one with their own
 * time, so that they expire by that. */
static int sign(struct store *store, const struct meta_audit_state *state,
                struct err *err)
{
    struct audit_checkpoint missed = {.number = 0};
    struct audit_checkpoint c = {.number = state->number,
                                 .clock_ms = meta_latest_ms(store->meta)};
    int rc = find_old(store, state->checkpoint, MISSED_MS, &missed, err);

    if (rc == 0 && missed.number != 0) {
        rc = sign_point(store, &missed, err);
    }
    if (rc != 0 || missed.number >= c.number) {
        return rc;
    }
    memcpy(c.hash, state->hash, AUDIT_HASH);
    return sign_point(store, &c, err);
}

/* Only a checkpoint's command expires entries, and a quiet log gets no new
 * checkpoint. So the oldest is proposed again, unchanged, once it is due. */
static int expire(struct store *store, const struct meta_audit_state *state,
                  struct err *err)
{
    uint64_t keep_ms = state->set.keep_ms, now_ms = meta_clock_ms(store->meta);
    int rc;

    if (state->oldest.number == 0 || keep_ms == 0 || now_ms <= keep_ms ||
        state->oldest.clock_ms > now_ms - keep_ms) {
        return 0;
    }
    rc = PROPOSE(store->meta, err, AUDIT_CHECKPOINT, .point = state->oldest);
    return rc == ERR_PRECONDITION ? 0 : rc; /* it has expired meanwhile */
}

/* Without a root key, the entries that are due get an unsigned checkpoint, with
 * which they expire at once. Each expiry adds an entry, so the next one waits
 * as a signature would, unless more are due. */
static int expire_unsigned(struct audit *a,
                           const struct meta_audit_state *state,
                           struct err *err)
{
    struct audit_checkpoint old = {.server = audit_server(a->store)};
    int rc = find_old(a->store, state->base, state->set.keep_ms, &old, err);

    a->look_at_ms =
        job_clock_ms() +
        (old.number < state->base + POINT_EVERY ? POINT_EVERY_MS : 0);
    if (rc != 0 || old.number == 0) {
        return rc;
    }
    return PROPOSE(a->store->meta, err, AUDIT_CHECKPOINT, .point = old);
}

int audit_sign(struct store *store, uint64_t *number, struct err *err)
{
    struct meta_audit_state state = {0};
    int rc = audit_flush(store->audit, err);

    if (rc == 0) {
        rc = meta_audit_state(store->meta, &state, err);
    }
    if (rc == 0 && state.number == 0) {
        rc = err_set(err, ERR_NOT_FOUND, "the audit log has no entries");
    }
    /* A checkpoint may expire entries. The entry that says so comes after it,
     * and without that entry the log would look truncated. */
    for (int i = 0; rc == 0 && i < CHECKPOINTS_MAX; i++) {
        const struct meta_audit_state before = state;
        rc = state.number > state.checkpoint ? sign(store, &state, err)
                                             : expire(store, &state, err);
        if (rc == 0) {
            rc = meta_audit_state(store->meta, &state, err);
        }
        if (rc == 0 && state.base == before.base) {
            *number = before.number;
            return 0;
        }
    }
    if (rc != 0) {
        return rc;
    }
    return err_set(err, ERR_BUSY,
                   "old entries of the audit log are still expiring; "
                   "try again");
}

/* A minute or a thousand entries after the last one. */
static bool is_checkpoint_due(const struct audit *a,
                              const struct meta_audit_state *state)
{
    return state->number > state->checkpoint &&
           master_keys_has_root(a->store) &&
           (state->number - state->checkpoint >= POINT_EVERY ||
            job_is_due(a->job, a->point_ms + POINT_EVERY_MS));
}

static void sign_or_expire(struct audit *a)
{
    uint64_t now = job_clock_ms();
    struct meta_audit_state state;
    struct err err = {{0}};
    int rc;

    if (!job_is_due(a->job, a->look_at_ms)) {
        return;
    }
    a->look_at_ms = now + POINT_LOOK_MS;
    if (!store_leads(a->store) ||
        meta_audit_state_local(a->store->meta, &state, NULL) != 0) {
        return;
    }
    if (is_checkpoint_due(a, &state)) {
        rc = sign(a->store, &state, &err);
        a->point_ms = now;
    } else if (!master_keys_has_root(a->store) && state.oldest.number == 0 &&
               state.set.keep_ms != 0) {
        rc = expire_unsigned(a, &state, &err);
    } else {
        rc = expire(a->store, &state, &err);
    }
    if (rc != 0) {
        log_errf(LOG_WARN, "audit checkpoint", "%s", err.text);
        a->look_at_ms = now + POINT_EVERY_MS;
    }
}

/* ---- the job ---- */

static uint64_t audit_round(void *state)
{
    struct audit *a = state;
    struct err err = {{0}};
    bool busy;
    int rc;

    learn(a);
    rc = audit_flush(a, &err);
    pthread_mutex_lock(&a->mutex);
    a->failing = rc != 0;
    busy = a->drafts.len - a->written >= GATHER_BYTES;
    update_pressure(a);
    log_pressure_advise(&a->pressure, "the audit log");
    pthread_mutex_unlock(&a->mutex);
    if (rc != 0) {
        log_errf(LOG_WARN, "audit log", "%s", err.text);
        return AGAIN_MS;
    }
    sign_or_expire(a);
    return busy ? BUSY_MS : GATHER_MS;
}

static void *audit_open(void *arg, struct job *job)
{
    struct audit *a = ((const struct store *)arg)->audit;

    pthread_mutex_lock(&a->mutex); /* requests were refused before */
    a->job = job;
    pthread_mutex_unlock(&a->mutex);
    learn(a);
    return a;
}

/* Propose what is there. */
static void audit_close(void *state)
{
    struct audit *a = state;
    struct err err = {{0}};

    if (audit_flush(a, &err) != 0) {
        log_errf(LOG_WARN, "audit log", "%llu entries are lost: %s",
                 (unsigned long long)a->count, err.text);
    }
}

const struct job_kind audit_job = {
    JOB_NAME("audit"),
    .purpose =
        "adds entries for allowed and denied requests to the audit log, and "
        "signs the log",
    .place = JOB_EVERY_SERVER,
    .always = true, /* entries for which there is no room are lost */
    .open = audit_open,
    .round = audit_round,
    .close = audit_close,
    .delivers = true,
};

uint64_t audit_lost(struct store *store)
{
    uint64_t lost;

    pthread_mutex_lock(&store->audit->mutex);
    lost = store->audit->lost_all;
    pthread_mutex_unlock(&store->audit->mutex);
    return lost;
}
