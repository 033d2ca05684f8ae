#include "edge-agent/intake/intake.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/json/json_write.h"
#include "base/list.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/rng.h"
#include "base/settings/config.h"
#include "base/text.h"
#include "base/wire.h"
#include "crypto/seal/seal_name.h"
#include "edge-agent/intake/gather.h"
#include "edge-agent/intake/intake_internal.h"
#include "edge-agent/intake/known_answer.h"

#define OBJECT_KEY_MAX 1024 /* S3: without its bucket */

/* To seal a root takes a millisecond and more. So when segments of the spool
 * fill fast, some have the same; but not for long (docs/internals/SEAL.md, S3),
 * and an opener walks few links. */
#define ROOT_MS 60000
#define ROOT_LINKS 2048

/* A power cut loses the counts of so long; more writes would wear the flash. */
#define COUNTERS_MS (10 * 60 * 1000)

static const char *const event_messages[INTAKE_EVENTS] = {
    [INTAKE_UNREDACTED] =
        "could not redact an object, and sealed it unredacted",
    [INTAKE_UNSORTED] = "could not label a reading with its subject",
    [INTAKE_REJECTED] = "rejected an object",
    [INTAKE_SHED] = "dropped an object to make room",
    [INTAKE_EXPIRED] = "dropped an object that was past its deadline",
};

/* A finished put, until its round is on the disk. */
struct waiter {
    struct list_node node;
    intake_done done; /* NULL: nobody waits */
    void *arg;
    int code;
    char *why;
    uint64_t kept_id; /* of its object in the ring */
};

/* ---- the spool's calls ---- */

int intake_renew_root(struct intake *in, struct intake_root *root,
                      struct err *err)
{
    struct seal_segment *segment;
    int code;

    if (root->segment != NULL &&
        seal_segment_links(root->segment) < ROOT_LINKS &&
        clock_elapsed_ms() - root->made_ms < ROOT_MS) {
        return 0;
    }
    code = seal_segment_new(in->recipients, in->recipient_count, in->algorithm,
                            &segment, err);
    if (code == 0) {
        seal_segment_free(root->segment);
        *root = (struct intake_root){segment, clock_elapsed_ms()};
    }
    return code;
}

static int on_segment(void *arg, uint64_t sequence, uint8_t *header,
                      size_t *len, struct err *err)
{
    struct intake *in = arg;
    const uint8_t *p;
    int code = intake_renew_root(in, &in->shared, err);

    (void)sequence;
    if (code == 0) {
        p = seal_segment_header(in->shared.segment, len);
        CHECK(*len <= SPOOL_HEADER_MAX);
        memcpy(header, p, *len);
    }
    return code;
}

static void settle(struct intake *in, struct list_node *list, int code,
                   const char *why)
{
    LIST_EACH (node, list) {
        struct waiter *w = LIST_OF(node, struct waiter, node);
        w->code = code;
        w->why = code != 0 ? mem_strdup(why) : NULL;
    }
    list_move(&in->settled, list);
}

static void on_committed(void *arg, int code, const char *why)
{
    struct intake *in = arg;

    if (code != 0) {
        log_line(LOG_ERROR, "the spool's disk failed", "err", why, NULL);
    }
    settle(in, &in->waiting, code, why);
    in->waiting_count = 0;
    if (code == 0 && in->gather != nullptr) {
        gather_committed(in->gather);
    }
}

void intake_settle_kept(struct intake *in, uint64_t id, int code,
                        const char *why)
{
    struct list_node own;

    list_init(&own);
    LIST_EACH_SAFE (node, &in->keeping.waiting) {
        if (LIST_OF(node, struct waiter, node)->kept_id == id) {
            list_remove(node);
            list_push(&own, node);
        } else if (!list_empty(&own)) {
            break; /* The waiters of one object stand together. */
        }
    }
    settle(in, &own, code, why);
}

static bool has_nonce(const struct spool_object *o)
{
    return intake_nonce(o) != 0;
}

static void on_shed(void *arg, const struct spool_object *o, const char *why)
{
    struct intake *in = arg;
    char detail[80];

    snprintf(detail, sizeof detail, "id %llu, class %u, %llu bytes",
             (unsigned long long)o->id, o->class_id,
             (unsigned long long)o->plain_size);
    tally_add(
        &in->tallies[strcmp(why, "room") == 0 ? INTAKE_SHED : INTAKE_EXPIRED],
        o->key, o->key_len, detail);
}

/* ---- life ---- */

/* Makes the next object begin a segment, for the present recipients. */
static void end_segments(struct intake *in)
{
    seal_segment_free(in->apart.segment);
    seal_segment_free(in->shared.segment);
    in->apart.segment = in->shared.segment = NULL;
    if (in->spool != NULL) {
        (void)spool_end_segment(in->spool, NULL); /* on_committed hears */
    }
}

/* The local key is the last recipient. */
static void set_local_read(struct intake *in, bool on)
{
    if (in->local_read == on || (on && in->age)) {
        return;
    }
    in->local_read = on;
    if (on) {
        seal_identity_new(&in->local);
        seal_identity_recipient(&in->local,
                                &in->recipients[in->recipient_count++]);
    } else {
        mem_wipe(&in->local, sizeof in->local);
        in->recipient_count--;
    }
    end_segments(in);
}

void intake_set_recipients(struct intake *in, const struct seal_recipient *keys,
                           size_t count)
{
    CHECK(count > 0 && count <= INTAKE_RECIPIENTS_MAX);
    intake_flush(in);
    memcpy(in->recipients, keys, count * sizeof *keys);
    in->recipient_count = count;
    if (in->local_read) {
        seal_identity_recipient(&in->local,
                                &in->recipients[in->recipient_count++]);
    }
    end_segments(in);
}

static void settle_origins(void *arg)
{
    struct intake *in = arg;

    if (in->settle_origins != NULL) {
        in->settle_origins(in->settle_arg);
        in->settled_number = intake_next_number(in);
    }
}

int intake_new(const struct spool_disk *disk, const struct intake_options *o,
               struct intake **out, struct err *err)
{
    struct intake *in;
    struct spool_options so = {
        .max_bytes = o->max_bytes,
        .max_objects = o->max_objects,
        .when_full = o->when_full,
        .may_halve = true,
        .stores_repeats = o->stores_repeats,
        .replaces_nothing = has_nonce,
        .new_segment = on_segment,
        .committed = on_committed,
        .shed = on_shed,
    };
    int code;

    if (o->recipient_count == 0 || o->recipient_count > INTAKE_RECIPIENTS_MAX) {
        return err_set(err, ERR_BAD_INPUT, "1 to %d recipients are required",
                       INTAKE_RECIPIENTS_MAX);
    }
    /* The format age has only one cipher. */
    code =
        known_answer_check(o->age ? PRIM_CHACHA20_POLY1305 : o->algorithm, err);
    if (code != 0) {
        return code;
    }
    in = mem_alloc(sizeof *in);
    list_init(&in->waiting);
    list_init(&in->settled);
    list_init(&in->keeping.waiting);
    list_init(&in->keeping.arrivals);
    in->gather = gather_new(in);
    for (size_t i = 0; i < INTAKE_EVENTS; i++) {
        in->tallies[i] =
            (struct tally){.level = LOG_WARN, .message = event_messages[i]};
    }
    in->counted_ms = clock_mono_ms();
    in->age = o->age;
    in->no_zstd = o->no_zstd || o->age;
    in->names = o->names;
    memcpy(in->recipients, o->recipients,
           o->recipient_count * sizeof in->recipients[0]);
    in->recipient_count = o->recipient_count;
    in->algorithm = o->algorithm;
    rng_bytes(in->mask, sizeof in->mask);
    set_local_read(in, o->local_read);
    so.saving = settle_origins;
    so.arg = in;
    code = spool_open(disk, &so, &in->spool, err);
    if (code != 0) {
        intake_free(in);
        return code;
    }
    in->first_id = spool_coming_id(in->spool);
    *out = in;
    return 0;
}

void intake_free(struct intake *in)
{
    if (in == NULL) {
        return;
    }
    gather_free(in->gather);
    in->gather = nullptr;
    keeping_free(in);
    list_move(&in->waiting, &in->keeping.waiting);
    for (struct list_node *n; (n = list_pop(&in->waiting)) != NULL ||
                              (n = list_pop(&in->settled)) != NULL;) {
        struct waiter *w = LIST_OF(n, struct waiter, node);
        free(w->why);
        free(w);
    }
    if (in->spool != NULL) {
        spool_save_last(in->spool);
    }
    for (size_t i = 0; i < INTAKE_EVENTS; i++) {
        tally_flush(&in->tallies[i]);
    }
    accounts_close(&in->accounts);
    spool_close(in->spool);
    seal_segment_free(in->shared.segment);
    seal_segment_free(in->apart.segment);
    budget_free(&in->budget);
    shrink_free(in->shrink);
    mem_wipe(in, sizeof *in);
    free(in);
}

struct spool *intake_spool(struct intake *in)
{
    return in->spool;
}

void intake_set_rules(struct intake *in, const struct intake_rules *r)
{
    in->rules = *r;
    spool_set_rules(in->spool, &r->spool);
    set_local_read(in, r->local_read);
    budget_set(&in->budget, r->budget_path, r->flash_budget);
    intake_flush(in); /* the rules of the open groups are gone */
    gather_rules_changed(in->gather);
}

void intake_status(struct intake *in, struct json_writer *w)
{
    uint64_t today =
        budget_today(&in->budget, intake_flash_bytes(in), clock_real_ms());

    json_write_u64(w, "flash_today_bytes", today);
    json_write_u64(w, "flash_budget_bytes", in->budget.per_day);
    json_write_u64(w, "budget_refused_objects", in->budget.refused);
    if (in->discarded > 0) {
        json_write_u64(w, "discarded", in->discarded);
    }
    if (in->overwritten > 0) {
        json_write_u64(w, "overwritten", in->overwritten);
    }
    accounts_put_totals(&in->accounts, w);
    gather_status(in->gather, w);
}

void intake_rejected(struct intake *in, const char *key, size_t key_len,
                     const char *why)
{
    spool_count_rejected(in->spool);
    tally_add(&in->tallies[INTAKE_REJECTED], key, key_len, why);
    if (clock_mono_ms() - in->counted_ms >= COUNTERS_MS) {
        in->counted_ms = clock_mono_ms();
        (void)spool_save(in->spool, NULL); /* the next save tries again */
    }
}

struct accounts *intake_accounts(struct intake *in)
{
    return &in->accounts;
}

void intake_discarded(struct intake *in, struct account *a, const char *key,
                      size_t key_len, const char *why)
{
    account_enter(a, ENTRY_DISCARDED, 1);
    in->discarded++;
    intake_rejected(in, key, key_len, why);
}

void intake_lost_log(struct intake *in, struct account *a, const char *path,
                     uint64_t bytes)
{
    struct buf why = {0};

    buf_str(&why, "a followed file has lost lines that were not yet read");
    if (bytes > 0) {
        buf_printf(&why, " (%llu bytes)", (unsigned long long)bytes);
    }
    account_enter(a, ENTRY_LOG_LOST, 1);
    in->discarded++;
    intake_rejected(in, path, strlen(path), (char *)why.data);
    buf_free(&why);
}

static void lose_file(struct intake *in, const char *name, uint64_t bytes,
                      const char *why)
{
    spool_count(in->spool, SPOOL_SHED, bytes);
    tally_add(&in->tallies[INTAKE_SHED], name, strlen(name), why);
}

void intake_shed_file(struct intake *in, struct account *a, const char *name,
                      uint64_t bytes)
{
    account_enter(a, ENTRY_SHED, 1);
    lose_file(in, name, bytes, "a watched file on a full disk");
}

void intake_overwritten_file(struct intake *in, struct account *a,
                             const char *name, uint64_t bytes)
{
    in->overwritten++;
    account_enter(a, ENTRY_REMOVED, 1);
    lose_file(in, name, bytes,
              "a watched file was overwritten while it waited");
}

void intake_deleted_file(struct intake *in, struct account *a, const char *name,
                         uint64_t bytes)
{
    account_enter(a, ENTRY_REMOVED, 1);
    lose_file(in, name, bytes,
              "another program deleted a watched file while it waited");
}

static void shorten(int *timeout_ms, uint64_t ms)
{
    if (ms != UINT64_MAX && (*timeout_ms < 0 || (int)ms < *timeout_ms)) {
        *timeout_ms = (int)ms;
    }
}

void intake_tick(struct intake *in, int *timeout_ms)
{
    shorten(timeout_ms, gather_close(in->gather, false));
    shorten(timeout_ms, keeping_tick(in));
    shorten(timeout_ms, accounts_tick(&in->accounts));
    for (size_t i = 0; i < INTAKE_EVENTS; i++) {
        shorten(timeout_ms, tally_tick(&in->tallies[i]));
    }
}

void intake_flush(struct intake *in)
{
    (void)gather_close(in->gather, true);
}

void intake_watch_keys(struct intake *in,
                       void (*changed)(void *arg, const char *key, size_t len),
                       void *arg)
{
    in->changed = changed;
    in->changed_arg = arg;
}

void intake_on_settling(struct intake *in, void (*fn)(void *arg), void *arg)
{
    in->settle_origins = fn;
    in->settle_arg = arg;
}

/* ---- waiting ---- */

void intake_wait_in(struct list_node *list, intake_done done, void *arg)
{
    struct waiter *w = mem_alloc(sizeof *w);

    w->done = done;
    w->arg = arg;
    list_push(list, &w->node);
}

void intake_wait(struct intake *in, const char *key, size_t key_len,
                 intake_done done, void *arg)
{
    struct list_node own;

    if (in->changed != NULL) {
        in->changed(in->changed_arg, key, key_len);
    }
    list_init(&own);
    intake_wait_in(&own, done, arg);
    intake_join(in, &own, 0, NULL);
    in->waiting_count += in->last_id < RING_ID_MIN;
}

void intake_join(struct intake *in, struct list_node *list, int code,
                 const char *why)
{
    if (code != 0) {
        settle(in, list, code, why);
    } else if (in->last_id < RING_ID_MIN) {
        list_move(&in->waiting, list);
    } else {
        LIST_EACH (node, list) {
            LIST_OF(node, struct waiter, node)->kept_id = in->last_id;
        }
        list_move(&in->keeping.waiting, list);
    }
}

size_t intake_waiting(const struct intake *in)
{
    return in->waiting_count + in->keeping.round_objects +
           gather_due(in->gather);
}

bool intake_answers_due(const struct intake *in)
{
    return !list_empty(&in->settled);
}

bool intake_commit(struct intake *in)
{
    bool any;

    /* Readings that could wait go along with any answer. MQTT acknowledges in
     * order, so they would hold back the answers to later messages, and a
     * broker repeats those even after they were delivered. */
    if (intake_waiting(in) > 0 || intake_answers_due(in)) {
        gather_write(in->gather);
    }
    any = in->news;
    in->news = false;
    keeping_commit(in);
    /* Parts that nobody waits for yet need no sync of their own. */
    if (!list_empty(&in->waiting)) {
        (void)spool_commit(in->spool, NULL); /* on_committed has the outcome */
    }
    for (struct list_node *n; (n = list_pop(&in->settled)) != NULL;) {
        struct waiter *w = LIST_OF(n, struct waiter, node);
        if (w->done != NULL) {
            w->done(w->arg, w->code, w->why != NULL ? w->why : "");
        }
        free(w->why);
        free(w);
        any = true;
    }
    if (intake_next_number(in) - in->settled_number >=
        INTAKE_UNSETTLED_MAX / 2) {
        settle_origins(in);
    }
    return any;
}

void intake_forget_in(struct list_node *list, const void *arg)
{
    LIST_EACH (node, list) {
        struct waiter *w = LIST_OF(node, struct waiter, node);
        if (w->arg == arg) {
            w->done = NULL;
        }
    }
}

void intake_forget(struct intake *in, void *arg)
{
    intake_forget_in(&in->waiting, arg);
    intake_forget_in(&in->keeping.waiting, arg);
    intake_forget_in(&in->settled, arg);
    gather_forget(in->gather, arg);
}

/* ---- masking ---- */

void intake_mask_md5(const struct intake *in, uint64_t id,
                     const uint8_t from[PRIM_MD5], uint8_t to[PRIM_MD5])
{
    uint8_t text[INTAKE_SECRET + 8], pad[PRIM_SHA256];

    /* All inputs are of one length and the hash stays here, so no HMAC is
     * needed; this is one block of SHA-256 instead of four. */
    memcpy(text, in->mask, INTAKE_SECRET);
    store_u64(text + INTAKE_SECRET, id);
    prim_sha256(text, sizeof text, pad);
    for (size_t i = 0; i < PRIM_MD5; i++) {
        to[i] = from[i] ^ pad[i];
    }
    mem_wipe(text, sizeof text);
    mem_wipe(pad, sizeof pad);
}

bool intake_md5(struct intake *in, const struct spool_object *o,
                uint8_t out[PRIM_MD5])
{
    if (o->id >= RING_ID_MIN) {
        const uint8_t *md5 = keeping_md5(&in->keeping, o->id);
        if (md5 != NULL) {
            memcpy(out, md5, PRIM_MD5);
        }
        return md5 != NULL;
    }
    if (o->id < in->first_id) {
        return false;
    }
    intake_mask_md5(in, o->id, o->etag, out);
    return true;
}

/* ---- keys, and deleting by them ---- */

/* "BUCKET/KEY", as the cluster takes it. */
int intake_judge_key(const struct intake *in, const char *key, size_t len,
                     struct err *err)
{
    const char *slash = memchr(key, '/', len);
    size_t own = slash != NULL ? len - (size_t)(slash - key) - 1 : 0;

    if (in->rules.barrier != NULL) {
        return err_set(err, ERR_UNAVAILABLE, "%s", in->rules.barrier);
    }
    if (len == 0 || len > SPOOL_KEY_MAX || own > OBJECT_KEY_MAX) {
        return err_set(err, ERR_LIMIT, "a key must have 1 to %d bytes",
                       OBJECT_KEY_MAX);
    }
    if (in->names && own > 0 &&
        seal_name_size(slash + 1, own) > SEAL_NAME_MAX) {
        return err_set(
            err, ERR_LIMIT,
            "the object key would have more than %d bytes when it is sealed",
            SEAL_NAME_MAX);
    }
    return text_utf8(key, len)
               ? 0
               : err_set(err, ERR_BAD_INPUT, "the key is not valid UTF-8");
}

int intake_validate_key(const struct intake *in, const struct intake_what *what,
                        struct err *err)
{
    [[gnu::cleanup(buf_free)]] struct buf key = {};

    if (what->nonce == 0) {
        return intake_judge_key(in, what->key, what->key_len, err);
    }
    buf_append(&key, what->key, what->key_len);
    buf_printf(&key, "%*s", INTAKE_OWN_KEY_BYTES, "");
    return intake_judge_key(in, (const char *)key.data, key.len, err);
}

int intake_judge_large(const struct intake *in, struct err *err)
{
    return in->large < INTAKE_LARGE_MAX
               ? 0
               : err_set(err, ERR_BUSY,
                         "%d large uploads are already in progress",
                         INTAKE_LARGE_MAX);
}

int intake_judge_budget(struct intake *in, uint8_t class_id, struct err *err)
{
    if (in->rules.spool.reserved[class_id] > 0 ||
        budget_left(&in->budget, intake_flash_bytes(in), clock_real_ms())) {
        return 0;
    }
    in->budget.refused++;
    return err_set(err, ERR_BUSY,
                   "today's flash budget (%llu bytes of disk writes) is used "
                   "up; the agent now accepts an object only if its priority "
                   "class has reserved space in the spool",
                   (unsigned long long)in->budget.per_day);
}

int intake_delete(struct intake *in, const char *key, size_t key_len,
                  intake_done done, void *arg, struct err *err)
{
    struct spool_object o = {
        .kind = SPOOL_DELETE,
        .time_ms = clock_real_ms(),
        .class_id = SPOOL_CLASSES - 1, /* never shed before what it deletes */
        .key = key,
        .key_len = (uint16_t)key_len,
    };
    uint8_t *payload;
    int code = intake_judge_key(in, key, key_len, err);

    /* A recorder that prunes its own clips must reach neither the ring nor what
     * was fetched from it. */
    if (intake_keep_rule(in, key, key_len) >= 0) {
        return err_set(err, ERR_DENIED,
                       "objects under a keep rule cannot be deleted on the "
                       "device; the oldest give way by themselves");
    }
    if (code == 0) {
        code = spool_begin(in->spool, key_len, 0, 0, o.class_id, &payload, err);
    }
    if (code == 0) {
        spool_end(in->spool, &o, &in->last_id);
        intake_wait(in, key, key_len, done, arg);
    }
    return code;
}
