#include "edge-agent/sync/sync_own_key.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"
#include "crypto/digest.h"
#include "edge-agent/spool/spool_reference.h"
#include "edge-agent/sync/sync_upload.h"
#include "fleet/batch.h"
#include "policy/metadata.h"

#define NONCE_HEADER METADATA_HEADER METADATA_OWN "nonce"

constexpr size_t KEY_MAX = 1024; /* S3: without the bucket */

struct entry {
    uint64_t id;
    enum own_key_state state;
};

enum own_key_state own_key_decide(struct own_key_look look)
{
    if (look.status == 200) {
        return look.has_same_nonce ? OWN_KEY_DELIVERED : OWN_KEY_RENAMED;
    }
    if (look.status == 408 || look.status == 429 ||
        (look.status >= 500 && look.status != 501)) {
        return OWN_KEY_UNTRIED;
    }
    /* Only a 404 or the condition shows that the key is free. */
    if (look.was_refused || (look.lacks_conditions && look.status != 404)) {
        return OWN_KEY_RENAMED;
    }
    return OWN_KEY_FREE;
}

/* The time alone would not do, because a recorder without a clock repeats its
 * times with its names. */
void own_key_make(const char *key, size_t len, uint64_t time_ms, uint64_t nonce,
                  struct buf *out)
{
    const char *slash = memrchr(key, '/', len), *end = key + len;
    const char *name = slash != nullptr ? slash + 1 : key;
    const char *dot = memrchr(name, '.', (size_t)(end - name));
    char time[TEXT_TIME_MAX];

    CHECK(nonce != 0);
    if (dot == nullptr) {
        dot = end;
    }
    buf_append(out, key, (size_t)(dot - key));
    buf_char(out, '~');
    for (const char *p = text_iso8601(time_ms, time); *p != '\0' && *p != '.';
         p++) {
        if (*p != '-' && *p != ':') {
            buf_char(out, *p);
        }
    }
    buf_printf(out, "Z-%08x", (unsigned)(nonce >> 32));
    buf_append(out, dot, (size_t)(end - dot));
}

/* ---- the states ---- */

void own_keys_free(struct own_keys *k)
{
    buf_free(&k->entries);
    free(k->file);
}

static struct entry *find(const struct own_keys *k, uint64_t id)
{
    struct entry *all = (void *)k->entries.data;

    for (size_t i = 0; i < k->entries.len / sizeof *all; i++) {
        if (all[i].id == id) {
            return &all[i];
        }
    }
    return nullptr;
}

static enum own_key_state state_of(const struct sync *s, uint64_t id)
{
    const struct entry *e = find(&s->own_keys, id);

    return e != nullptr ? e->state : OWN_KEY_UNTRIED;
}

static void prune(struct sync *s)
{
    struct own_keys *k = &s->own_keys;
    struct entry *all = (void *)k->entries.data;
    size_t left = 0;

    for (size_t i = 0; i < k->entries.len / sizeof *all; i++) {
        if (all[i].id == FILE_ID ||
            spool_index_get(spool_held(s->spool), all[i].id) != nullptr) {
            all[left++] = all[i];
        }
    }
    k->entries.len = left * sizeof *all;
    k->prune_bytes = 2 * k->entries.len;
}

static void set_state(struct sync *s, uint64_t id, enum own_key_state state)
{
    struct own_keys *k = &s->own_keys;
    struct entry *e = find(k, id);

    if (e != nullptr) {
        e->state = state;
        return;
    }
    if (k->entries.len >= k->prune_bytes) {
        prune(s);
    }
    buf_append(&k->entries, &(struct entry){id, state}, sizeof *e);
}

bool sync_own_key_is_renamed(const struct sync *s, uint64_t id)
{
    return state_of(s, id) == OWN_KEY_RENAMED;
}

/* The cluster protects a kept object's name in another way (sync_reference.h).
 */
static uint64_t nonce_of(const struct sync *s, const struct spool_object *o)
{
    return spool_reference_find(s->spool, o->id) == nullptr ? intake_nonce(o)
                                                            : 0;
}

bool sync_own_key_is_conditional(const struct sync *s,
                                 const struct spool_object *o)
{
    return nonce_of(s, o) != 0 && !sync_own_key_is_renamed(s, o->id);
}

/* ---- requests and answers ---- */

/* An object without a nonce needs the same own key after a restart. */
static uint64_t substitute_nonce(const struct spool_object *o)
{
    const uint64_t facts[] = {o->id, o->time_ms};

    return (uint64_t)crc32c(0, facts, sizeof facts) << 32 | 1;
}

/* The intake leaves room for the suffix only in a key with a nonce. */
static size_t fitting_len(const struct spool_object *o)
{
    const char *slash = memchr(o->key, '/', o->key_len);
    size_t len = (slash != nullptr ? (size_t)(slash - o->key) + 1 : 0) +
                 KEY_MAX - INTAKE_OWN_KEY_BYTES;

    if (len >= o->key_len) {
        return o->key_len;
    }
    while (len > 0 && !text_utf8(o->key, len)) {
        len--;
    }
    return len;
}

static int own_name(const struct sync *s, const struct spool_object *o,
                    struct buf *out, struct err *err)
{
    [[gnu::cleanup(buf_free)]] struct buf key = {};
    struct spool_object renamed = *o;
    const uint64_t nonce = intake_nonce(o);

    own_key_make(o->key, fitting_len(o), o->time_ms,
                 nonce != 0 ? nonce : substitute_nonce(o), &key);
    renamed.key = (const char *)key.data;
    renamed.key_len = (uint16_t)key.len;
    return sync_first_name(s, &renamed, out, err);
}

int sync_object_name(const struct sync *s, const struct spool_object *o,
                     struct buf *out, struct err *err)
{
    return sync_own_key_is_renamed(s, o->id) ? own_name(s, o, out, err)
                                             : sync_first_name(s, o, out, err);
}

int sync_object_mark(const struct sync *s, const struct spool_object *o,
                     uint64_t size, uint64_t *out, struct err *err)
{
    [[gnu::cleanup(buf_free)]] struct buf name = {};
    int code = sync_first_name(s, o, &name, err);
    const char *slash;

    if (code != 0) {
        return code;
    }
    buf_char(&name, '\0');
    slash = strchr((const char *)name.data, '/');
    *out = batch_mark(slash != nullptr ? slash + 1 : "", o->time_ms, size);
    return 0;
}

void sync_own_key_put_fields(const struct sync *s, const struct spool_object *o,
                             enum own_key_request request, struct buf *out)
{
    if (!sync_own_key_is_conditional(s, o)) {
        return;
    }
    if (s->store == nullptr) {
        buf_str(out, BATCH_IF_FREE_HEADER ": true\r\n");
    } else if (request != OWN_KEY_COMPLETE) {
        buf_printf(out, NONCE_HEADER ": %llu\r\n",
                   (unsigned long long)intake_nonce(o));
    }
    if (request != OWN_KEY_CREATE && !s->own_keys.lacks_conditions) {
        buf_str(out, "If-None-Match: *\r\n");
    }
}

/* A file that bypasses the spool has a new nonce at each attempt, so no look
 * could find it. */
void sync_own_key_taken(struct sync *s, uint64_t id)
{
    bool may_be_own = s->store != nullptr && id != FILE_ID;

    set_state(s, id, may_be_own ? OWN_KEY_REFUSED : OWN_KEY_RENAMED);
}

bool sync_own_key_heed(struct sync *s, uint64_t id,
                       const struct uplink_answer *a,
                       const struct s3_outcome *o)
{
    if (a->status == 412 || strcmp(o->code, "PreconditionFailed") == 0) {
        sync_own_key_taken(s, id);
    } else if (a->status == 501 && s->store != nullptr &&
               !s->own_keys.lacks_conditions) {
        s->own_keys.lacks_conditions = true;
        set_state(s, id, OWN_KEY_UNTRIED);
    } else {
        return false;
    }
    sync_succeeded(s);
    return true;
}

void sync_own_key_resume(struct sync *s, const struct spool_object *o,
                         unsigned slot)
{
    [[gnu::cleanup(buf_free)]] struct buf name = {}, path = {};
    struct large *kept;
    struct err err;

    /* No upload can have begun under a name that cannot be made. */
    if (spool_reference_find(s->spool, o->id) != nullptr ||
        own_name(s, o, &name, &err) != 0) {
        return;
    }
    buf_char(&path, '/');
    text_uri_encode(&path, (const char *)name.data, name.len, true);
    kept = sync_upload_find(s, slot);
    if (kept != nullptr && strcmp(kept->path, (const char *)path.data) == 0) {
        set_state(s, o->id, OWN_KEY_RENAMED);
    }
    sync_upload_free(kept);
}

void sync_own_key_open_file(struct sync *s, const char *identity)
{
    struct own_keys *k = &s->own_keys;

    if (k->file == nullptr || strcmp(k->file, identity) != 0 ||
        !sync_own_key_is_renamed(s, FILE_ID)) {
        set_state(s, FILE_ID, OWN_KEY_UNTRIED);
    }
    free(k->file);
    k->file = mem_strdup(identity);
}

bool sync_own_key_needs_look(const struct sync *s, const struct spool_object *o)
{
    return s->store != nullptr && sync_own_key_is_conditional(s, o) &&
           state_of(s, o->id) != OWN_KEY_FREE;
}

enum own_key_state sync_own_key_looked(struct sync *s, uint64_t id,
                                       uint64_t nonce,
                                       const struct uplink_answer *a)
{
    const char *text = http_field(a->head, NONCE_HEADER);
    uint64_t stored = 0;
    const enum own_key_state state = own_key_decide((struct own_key_look){
        .status = a->status,
        .has_same_nonce =
            text != nullptr && text_u64(text, &stored) && stored == nonce,
        .was_refused = state_of(s, id) == OWN_KEY_REFUSED,
        .lacks_conditions = s->own_keys.lacks_conditions});

    CHECK(s->store != nullptr && nonce != 0); /* Or nothing was to be asked. */
    if (state == OWN_KEY_UNTRIED) {
        sync_failed(s, "the store answered %d", a->status);
    } else {
        set_state(s, id, state);
    }
    return state;
}
