#include "meta/command/command_internal.h"

#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"

#define BATCH_MAGIC 0x31424d43u /* "CMB1" */
#define BATCH_HEAD 8

_Static_assert(COMMAND_BATCH_MAX < 1024, "ids are index * 1024 + position");

/* ---- encoding ---- */

void command_put_head(struct buf *out, enum command_type type)
{
    put_u8(out, (uint8_t)type);
    put_u8(out, COMMAND_VERSION);
}

static void put_condition(struct buf *out, const struct meta_condition *c)
{
    put_text(out, c != NULL ? c->if_match : NULL);
    put_text(out, c != NULL ? c->if_none_match : NULL);
}

void command_put_content(struct buf *out, const struct meta_content *c)
{
    CHECK(c->inline_bytes == NULL || c->manifest == NULL);
    if (c->manifest != NULL) {
        put_u8(out, COMMAND_MANIFEST);
        put_u64(out, c->size_bytes);
        put_blob(out, c->manifest, c->manifest_len);
    } else if (c->size_bytes > 0) {
        CHECK(c->inline_bytes != NULL);
        CHECK(c->size_bytes <= META_INLINE_MAX);
        put_u8(out, COMMAND_INLINE);
        put_u64(out, c->size_bytes);
        put_blob(out, c->inline_bytes, (size_t)c->size_bytes);
    } else {
        put_u8(out, COMMAND_EMPTY);
        put_u64(out, 0);
        put_blob(out, NULL, 0);
    }
}

static void put_option(struct buf *out, enum option o, const void *p, size_t n)
{
    put_u8(out, (uint8_t)o);
    put_blob(out, p, n);
}

static void put_lock(struct buf *out, const struct command_more *more)
{
    uint8_t lock[1 + sizeof(uint64_t)] = {(uint8_t)more->lock};

    store_u64(lock + 1, more->retain_ms);
    put_option(out, OPTION_LOCK, lock, sizeof lock);
}

static void put_device(struct buf *out, const struct command_more *more)
{
    uint8_t device[3 * sizeof(uint64_t)];

    CHECK(more->sequence > 0);
    store_u64(device, more->device);
    store_u64(device + 8, more->sequence);
    store_u64(device + 16, more->floor);
    put_option(out, OPTION_DEVICE, device, sizeof device);
}

/* @count: of items. */
static void add_more(struct buf *out, size_t start,
                     const struct command_more *more, size_t count)
{
    uint8_t number[sizeof(uint64_t)];

    CHECK(out->data[start + 1] == COMMAND_VERSION);
    out->data[start + 1] = COMMAND_VERSION_MORE;
    if (more->version != META_VERSION_CURRENT) {
        store_u64(number, more->version);
        put_option(out, OPTION_VERSION, number, sizeof number);
    }
    if (more->versions != NULL && count > 0) {
        put_u8(out, OPTION_VERSIONS);
        put_u32(out, (uint32_t)(count * sizeof(uint64_t)));
        for (size_t i = 0; i < count; i++) {
            put_u64(out, more->versions[i]);
        }
    }
    if (more->tags != NULL) {
        CHECK(more->tags_len <= META_TAGS_MAX);
        put_option(out, OPTION_TAGS, more->tags, more->tags_len);
    }
    if (more->lock != META_LOCK_NONE) {
        put_lock(out, more);
    }
    if (more->hold) {
        put_option(out, OPTION_HOLD, NULL, 0);
    }
    if (more->bypass) {
        put_option(out, OPTION_BYPASS, NULL, 0);
    }
    if (more->locked) {
        put_option(out, OPTION_LOCKED, NULL, 0);
    }
    if (more->device != 0) {
        put_device(out, more);
    }
    if (more->versioned) {
        put_option(out, OPTION_VERSIONED, NULL, 0);
    }
    if (more->posted) {
        put_option(out, OPTION_POSTED, NULL, 0);
    }
    if (more->copied) {
        put_option(out, OPTION_COPIED, NULL, 0);
    }
    if (more->mark != 0) {
        store_u64(number, more->mark);
        put_option(out, OPTION_MARK, number, sizeof number);
    }
    if (more->replica.site != 0) {
        command_put_replica(out, &more->replica);
    }
}

void command_add_more(struct buf *out, size_t start,
                      const struct command_more *more)
{
    struct command c;

    CHECK(command_decode(out->data + start, out->len - start, &c, NULL) == 0);
    add_more(out, start, more, c.count);
}

void command_add_alone(struct buf *out, size_t start)
{
    CHECK(out->data[start + 1] == COMMAND_VERSION);
    out->data[start + 1] = COMMAND_VERSION_MORE;
    put_option(out, OPTION_ALONE, NULL, 0);
}

/* Is the command's last option the actor? */
static bool has_actor(const struct buf *out, size_t start)
{
    struct command c;

    CHECK(command_decode(out->data + start, out->len - start, &c, NULL) == 0);
    return c.actor.p != NULL;
}

void command_add_actor(struct buf *out, size_t start,
                       const struct command_actor *actor)
{
    struct buf value = {0};

    if (has_actor(out, start)) {
        return;
    }
    command_put_actor(&value, actor);
    out->data[start + 1] = COMMAND_VERSION_MORE;
    put_option(out, OPTION_ACTOR, value.data, value.len);
    buf_free(&value);
}

void command_bucket_create(struct buf *out, const char *bucket,
                           const char *owner, uint64_t time_ms)
{
    command_put_head(out, COMMAND_BUCKET_CREATE);
    put_text(out, bucket);
    put_text(out, owner);
    put_u64(out, time_ms);
}

void command_bucket_delete(struct buf *out, const char *bucket)
{
    command_put_head(out, COMMAND_BUCKET_DELETE);
    put_text(out, bucket);
}

void command_bucket_config(struct buf *out, const char *bucket,
                           enum meta_config_kind kind, const void *value,
                           size_t len)
{
    CHECK(len <= META_CONFIG_MAX);
    command_put_head(out, COMMAND_BUCKET_CONFIG);
    put_text(out, bucket);
    put_u8(out, (uint8_t)kind);
    put_blob(out, value, len);
}

void command_object_put(struct buf *out, const char *bucket, const char *key,
                        const struct meta_condition *condition,
                        const struct meta_content *content, const char *etag,
                        const void *attrs, size_t attrs_len, uint64_t time_ms)
{
    command_put_head(out, COMMAND_OBJECT_PUT);
    put_text(out, bucket);
    put_text(out, key);
    put_condition(out, condition);
    command_put_content(out, content);
    put_text(out, etag);
    put_blob(out, attrs, attrs_len);
    put_u64(out, time_ms);
}

void command_body_recode(struct buf *out, uint64_t body, uint32_t part,
                         uint64_t hi, uint64_t lo,
                         const struct meta_content *content, uint64_t time_ms)
{
    CHECK(content->manifest != NULL);
    command_put_head(out, COMMAND_BODY_RECODE);
    put_u64(out, body);
    put_u32(out, part);
    put_u64(out, hi);
    put_u64(out, lo);
    command_put_content(out, content);
    put_u64(out, time_ms);
}

void command_object_delete(struct buf *out, const char *bucket, const char *key,
                           const struct meta_condition *condition,
                           uint64_t time_ms)
{
    command_put_head(out, COMMAND_OBJECT_DELETE);
    put_text(out, bucket);
    put_text(out, key);
    put_condition(out, condition);
    put_u64(out, time_ms);
}

void command_objects_delete(struct buf *out, const char *bucket,
                            const char *const *keys, const char *const *etags,
                            size_t count, uint64_t time_ms)
{
    CHECK(count <= META_DELETE_MAX);
    command_put_head(out, COMMAND_OBJECTS_DELETE);
    put_text(out, bucket);
    put_u64(out, time_ms);
    put_u32(out, (uint32_t)count);
    for (size_t i = 0; i < count; i++) {
        put_text(out, keys[i]);
        put_text(out, etags != NULL ? etags[i] : NULL);
    }
}

void command_expire(struct buf *out, const char *bucket,
                    const struct command_expiry *items, size_t count,
                    uint64_t time_ms)
{
    CHECK(count <= META_DELETE_MAX);
    command_put_head(out, COMMAND_EXPIRE);
    put_text(out, bucket);
    put_u64(out, time_ms);
    put_u32(out, (uint32_t)count);
    for (size_t i = 0; i < count; i++) {
        put_text(out, items[i].key);
        put_u64(out, items[i].version);
        put_u64(out, items[i].modified_ms);
        put_u64(out, items[i].size_bytes);
        put_u64(out, items[i].due_ms);
    }
}

void command_due_rules(struct buf *out, const char *bucket, uint64_t rules,
                       uint64_t position)
{
    command_put_head(out, COMMAND_DUE_RULES);
    put_text(out, bucket);
    put_u64(out, rules);
    put_u64(out, position);
}

void command_due_times(struct buf *out, const char *bucket, uint64_t position,
                       uint64_t changes, const struct command_due *items,
                       size_t count)
{
    CHECK(count <= META_DELETE_MAX);
    command_put_head(out, COMMAND_DUE_TIMES);
    put_text(out, bucket);
    put_u64(out, position);
    put_u64(out, changes);
    put_u32(out, (uint32_t)count);
    for (size_t i = 0; i < count; i++) {
        put_text(out, items[i].key);
        put_u64(out, items[i].at_ms);
    }
}

void command_object_copy(struct buf *out, const char *src_bucket,
                         const char *src_key, uint64_t body, const char *bucket,
                         const char *key,
                         const struct meta_condition *condition,
                         const char *etag, const void *attrs, size_t attrs_len,
                         uint64_t time_ms)
{
    command_put_head(out, COMMAND_OBJECT_COPY);
    put_text(out, src_bucket);
    put_text(out, src_key);
    put_u64(out, body);
    put_text(out, bucket);
    put_text(out, key);
    put_condition(out, condition);
    put_text(out, etag);
    put_blob(out, attrs, attrs_len);
    put_u64(out, time_ms);
}

void command_object_set(struct buf *out, enum command_type type,
                        const char *bucket, const char *key,
                        const struct command_more *more, uint64_t time_ms)
{
    size_t start = out->len;

    command_put_head(out, type);
    put_text(out, bucket);
    put_text(out, key);
    put_u64(out, time_ms);
    add_more(out, start, more, 0);
}

void command_object_attrs(struct buf *out, const char *bucket, const char *key,
                          uint64_t which, const void *read, size_t read_len,
                          const void *attrs, size_t attrs_len, uint64_t time_ms)
{
    struct command_more more = {.version = which};
    size_t start = out->len;

    command_put_head(out, COMMAND_OBJECT_ATTRS);
    put_text(out, bucket);
    put_text(out, key);
    put_blob(out, read, read_len);
    put_blob(out, attrs, attrs_len);
    put_u64(out, time_ms);
    add_more(out, start, &more, 0);
}

void command_upload_create(struct buf *out, const char *bucket, const char *key,
                           const uint8_t upload[META_UPLOAD_ID],
                           const void *attrs, size_t attrs_len,
                           uint64_t time_ms)
{
    command_put_head(out, COMMAND_UPLOAD_CREATE);
    put_text(out, bucket);
    put_text(out, key);
    put_bytes(out, upload, META_UPLOAD_ID);
    put_blob(out, attrs, attrs_len);
    put_u64(out, time_ms);
}

void command_part_put(struct buf *out, const uint8_t upload[META_UPLOAD_ID],
                      uint32_t number, const struct meta_content *content,
                      const char *etag, const char *check, uint64_t time_ms)
{
    command_put_head(out, COMMAND_PART_PUT);
    put_bytes(out, upload, META_UPLOAD_ID);
    put_u32(out, number);
    command_put_content(out, content);
    put_text(out, etag);
    put_text(out, check);
    put_u64(out, time_ms);
}

void command_upload_complete(
    struct buf *out, const char *bucket, const char *key,
    const uint8_t upload[META_UPLOAD_ID], const struct command_part *parts,
    size_t count, uint64_t part_min, const struct meta_condition *condition,
    const char *etag, const void *attrs, size_t attrs_len, uint64_t time_ms)
{
    CHECK(count <= META_PARTS_MAX);
    command_put_head(out, COMMAND_UPLOAD_COMPLETE);
    put_text(out, bucket);
    put_text(out, key);
    put_bytes(out, upload, META_UPLOAD_ID);
    put_u64(out, part_min);
    put_condition(out, condition);
    put_text(out, etag);
    put_blob(out, attrs, attrs_len);
    put_u64(out, time_ms);
    put_u32(out, (uint32_t)count);
    for (size_t i = 0; i < count; i++) {
        put_u32(out, parts[i].number);
        put_text(out, parts[i].etag);
    }
}

void command_upload_abort(struct buf *out, const char *bucket, const char *key,
                          const uint8_t upload[META_UPLOAD_ID],
                          uint64_t time_ms)
{
    command_put_head(out, COMMAND_UPLOAD_ABORT);
    put_text(out, bucket);
    put_text(out, key);
    put_bytes(out, upload, META_UPLOAD_ID);
    put_u64(out, time_ms);
}

void command_garbage_done(struct buf *out, const uint64_t *ids, size_t count)
{
    CHECK(count < NULL_LENGTH);
    command_put_head(out, COMMAND_GARBAGE_DONE);
    put_u32(out, (uint32_t)count);
    for (size_t i = 0; i < count; i++) {
        put_u64(out, ids[i]);
    }
}

void command_layout_set(struct buf *out, uint32_t epoch, const void *layout,
                        size_t len)
{
    command_put_head(out, COMMAND_LAYOUT_SET);
    put_u32(out, epoch);
    put_blob(out, layout, len);
}

int command_peek(const void *p, size_t len)
{
    return len > 0 ? *(const uint8_t *)p : 0;
}

const char *command_name(int type)
{
    switch (type) {
#define X(name, number, format, decode, apply) \
    case number:                               \
        return #name;
        COMMAND_TABLE(X)
#undef X
        default:
            return "?";
    }
}

bool command_adds(int type)
{
    switch (type) {
        case COMMAND_BUCKET_CREATE:
        case COMMAND_BUCKET_CONFIG:
        case COMMAND_BODY_RECODE:
        case COMMAND_OBJECT_PUT:
        case COMMAND_OBJECT_TAGS:
        case COMMAND_OBJECT_ATTRS:
        case COMMAND_OBJECT_COPY:
        case COMMAND_UPLOAD_CREATE:
        case COMMAND_PART_PUT:
        case COMMAND_UPLOAD_COMPLETE:
        case COMMAND_KEY_USED:
            return true;
        default: /* servers and drives are added when space is short */
            return false;
    }
}

/* ---- batches ---- */

size_t command_batch_size(size_t count, size_t bytes)
{
    /* Entries of the log have lengths that are a multiple of 8. */
    return (BATCH_HEAD + count * sizeof(uint32_t) + bytes + 7) & ~(size_t)7;
}

uint8_t *command_batch_head(uint8_t *p, size_t count)
{
    CHECK(count > 0 && count <= COMMAND_BATCH_MAX);
    store_u32(p, BATCH_MAGIC);
    store_u32(p + 4, (uint32_t)count);
    return p + BATCH_HEAD;
}

uint8_t *command_batch_put(uint8_t *at, const void *command, size_t len)
{
    store_u32(at, (uint32_t)len);
    memcpy(at + sizeof(uint32_t), command, len);
    return at + sizeof(uint32_t) + len;
}

int command_batch_open(struct command_batch *b, const void *p, size_t len,
                       struct err *err)
{
    const uint8_t *at = p;
    size_t left = len;
    uint32_t count;

    if (len < BATCH_HEAD || load_u32(at) != BATCH_MAGIC) {
        return err_set(err, ERR_CORRUPT, "log entry: not a batch of commands");
    }
    count = load_u32(at + 4);
    if (count == 0 || count > COMMAND_BATCH_MAX) {
        return err_set(err, ERR_CORRUPT, "entry: %u commands", count);
    }
    at += BATCH_HEAD;
    left -= BATCH_HEAD;
    *b = (struct command_batch){.p = at, .left = left, .count = count};
    for (uint32_t i = 0; i < count; i++) {
        size_t n;
        if (left < sizeof(uint32_t)) {
            return err_set(err, ERR_CORRUPT,
                           "log entry: truncated before command %u", i);
        }
        n = load_u32(at);
        at += sizeof(uint32_t);
        left -= sizeof(uint32_t);
        if (n > left) {
            return err_set(err, ERR_CORRUPT,
                           "log entry: truncated in command %u", i);
        }
        at += n;
        left -= n;
    }
    if (left > 7) {
        return err_set(err, ERR_CORRUPT,
                       "log entry: %zu extra bytes after the last command",
                       left);
    }
    return 0;
}

bool command_batch_next(struct command_batch *b, struct command_bytes *out)
{
    if (b->count == 0) {
        return false;
    }
    out->len = load_u32(b->p);
    out->p = b->p + sizeof(uint32_t);
    b->p = out->p + out->len;
    b->left -= sizeof(uint32_t) + out->len;
    b->count--;
    return true;
}
