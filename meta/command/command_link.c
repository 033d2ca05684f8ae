#include "meta/command/command_link.h"

#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "crypto/ca_bundle.h"
#include "crypto/digest.h"
#include "meta/command/command_internal.h"

void command_remote_put(struct buf *out, const struct command_remote *r,
                        uint64_t time_ms)
{
    bool has_ca = r->ca != NULL && r->ca[0] != '\0';

    command_put_head(out, has_ca ? COMMAND_REMOTE_PUT_CA : COMMAND_REMOTE_PUT);
    put_text(out, r->name);
    put_text(out, r->url);
    put_text(out, r->region);
    put_text(out, r->access_key);
    put_blob(out, r->secret, r->secret_len);
    put_text(out, r->users);
    put_u64(out, time_ms);
    if (has_ca) {
        put_blob(out, r->ca, strlen(r->ca));
    }
}

void command_remote_remove(struct buf *out, const char *name)
{
    command_put_head(out, COMMAND_REMOTE_REMOVE);
    put_text(out, name);
}

static void put_told(struct buf *out, const char *bucket,
                     const struct command_owed *o)
{
    put_text(out, bucket);
    put_text(out, o->key);
    put_u64(out, o->version);
    put_u64(out, o->number);
    put_u64(out, o->again_ms);
    put_u32(out, o->fails);
    put_text(out, o->trouble);
}

void command_owed_told(struct buf *out, const char *bucket,
                       const struct command_owed *o)
{
    command_put_head(out, COMMAND_OWED_TOLD);
    put_told(out, bucket, o);
}

void command_owed_skipped(struct buf *out, const char *bucket,
                          const struct command_owed *o)
{
    command_put_head(out, COMMAND_OWED_SKIPPED);
    put_told(out, bucket, o);
}

static void put_walk(struct buf *out, const char *bucket, uint64_t id,
                     const char *reached, bool end,
                     const struct command_walked *items, size_t count,
                     uint64_t time_ms)
{
    CHECK(count <= META_DELETE_MAX);
    put_text(out, bucket);
    put_u64(out, id);
    put_text(out, reached);
    put_u8(out, end);
    put_u64(out, time_ms);
    put_u32(out, (uint32_t)count);
    for (size_t i = 0; i < count; i++) {
        put_text(out, items[i].key);
        put_u64(out, items[i].version);
    }
}

void command_owed_walk(struct buf *out, const char *bucket, uint64_t id,
                       const char *reached, bool end, bool history,
                       const struct command_walked *items, size_t count,
                       uint64_t time_ms)
{
    command_put_head(out, history ? COMMAND_OWED_HISTORY : COMMAND_OWED_WALK);
    put_walk(out, bucket, id, reached, end, items, count, time_ms);
}

void command_owed_unsent(struct buf *out, const char *bucket, uint64_t id,
                         const char *reached, bool end,
                         const struct command_walked *items, size_t count,
                         uint64_t time_ms)
{
    command_put_head(out, COMMAND_OWED_UNSENT);
    put_walk(out, bucket, id, reached, end, items, count, time_ms);
}

void command_bucket_share(struct buf *out, const char *bucket, uint64_t site)
{
    command_put_head(out, COMMAND_BUCKET_SHARE);
    put_text(out, bucket);
    put_u64(out, site);
}

static void decode_share(struct decoder *d, struct command *c)
{
    decode_note(d, "site");
    c->replica.here = get_u64(&d->r);
    if (c->replica.here == 0 || c->replica.here > INT64_MAX) {
        wire_fail(&d->r);
    }
}

static void decode_remote(struct decoder *d, struct command *c)
{
    c->name = decode_text(d, "name", 1, META_REMOTE_NAME_MAX, false);
    if (c->type == COMMAND_REMOTE_REMOVE) {
        return;
    }
    c->address = decode_text(d, "url", 1, META_REMOTE_URL_MAX, false);
    c->field = decode_text(d, "region", 1, META_REMOTE_REGION_MAX, false);
    c->access_key = decode_text(d, "access key", 1, META_ACCESS_KEY_MAX, false);
    c->secret = decode_blob(d, "secret", META_REMOTE_SECRET_MAX);
    c->by = decode_text(d, "users", 0, META_REMOTE_USERS_MAX, false);
    decode_time(d, c);
    if (c->type == COMMAND_REMOTE_PUT_CA) {
        c->content = decode_blob(d, "ca", CA_BUNDLE_MAX);
    }
}

static void decode_told(struct decoder *d, struct command *c)
{
    c->key = decode_text(d, "key", 1, META_KEY_MAX, false);
    decode_note(d, "version");
    c->version = get_u64(&d->r);
    decode_note(d, "number");
    c->revision = get_u64(&d->r);
    decode_note(d, "again");
    c->after = get_u64(&d->r);
    if (c->after >= INT64_MAX) {
        wire_fail(&d->r);
    }
    c->number = get_u32(&d->r);
    c->reason = decode_text(d, "trouble", 0, META_OWED_TROUBLE_MAX, false);
}

static void decode_walk(struct decoder *d, struct command *c)
{
    decode_note(d, "walk");
    c->revision = get_u64(&d->r);
    c->value = decode_text(d, "reached", 0, META_KEY_MAX, false);
    decode_note(d, "end");
    c->end = get_u8(&d->r) != 0;
    decode_time(d, c);
    decode_items(d, c, META_DELETE_MAX);
}

void decode_link(struct decoder *d, struct command *c)
{
    if (c->type == COMMAND_REMOTE_PUT || c->type == COMMAND_REMOTE_PUT_CA ||
        c->type == COMMAND_REMOTE_REMOVE) {
        decode_remote(d, c);
        return;
    }
    c->bucket = decode_text(d, "bucket", 1, META_BUCKET_MAX, false);
    if (c->type == COMMAND_OWED_TOLD || c->type == COMMAND_OWED_SKIPPED) {
        decode_told(d, c);
    } else if (c->type == COMMAND_BUCKET_SHARE) {
        decode_share(d, c);
    } else {
        decode_walk(d, c);
    }
}

void decode_walked(struct decoder *d, struct command_item *out)
{
    out->key = decode_text(d, "key", 1, META_KEY_MAX, false);
    decode_note(d, "version");
    out->version = get_u64(&d->r);
    if (out->version > INT64_MAX) {
        wire_fail(&d->r);
    }
}

/* ---- replicas ---- */

#define REPLICA_BYTES (5 * sizeof(uint64_t) + 1)

void command_put_replica(struct buf *out, const struct command_replica *r)
{
    put_u8(out, OPTION_REPLICA);
    put_u32(out,
            (uint32_t)(REPLICA_BYTES + (r->id != NULL ? 1 + r->id_len : 0)));
    put_u64(out, r->site);
    put_u64(out, r->origin);
    put_u64(out, r->modified_ms);
    put_u64(out, r->here);
    put_u64(out, r->stamp);
    put_u8(out, r->how);
    if (r->id != NULL) {
        put_u8(out, r->moved);
        put_bytes(out, r->id, r->id_len);
    }
}

static bool replica_fits(const struct command *c)
{
    switch (c->type) {
        case COMMAND_OBJECT_DELETE:
            return c->replica.how >= REPLICA_MARKER &&
                   c->replica.how <= REPLICA_ERASE;
        case COMMAND_OBJECT_PUT:
        case COMMAND_UPLOAD_COMPLETE:
        case COMMAND_OBJECT_TAGS:
        case COMMAND_OBJECT_RETAIN:
        case COMMAND_OBJECT_HOLD:
            return c->replica.how == 0;
        case COMMAND_OBJECT_ATTRS:
            return c->replica.how == 0 && c->replica.moved;
        default:
            return false;
    }
}

void decode_replica(struct decoder *d, struct command *c,
                    const struct command_bytes *value)
{
    struct command_replica *r = &c->replica;

    if (value->p == NULL || value->len < REPLICA_BYTES) {
        wire_fail(&d->r);
        return;
    }
    r->site = load_u64(value->p);
    r->origin = load_u64(value->p + 8);
    r->modified_ms = load_u64(value->p + 16);
    r->here = load_u64(value->p + 24);
    r->stamp = load_u64(value->p + 32);
    r->how = value->p[40];
    if (value->len > REPLICA_BYTES) {
        r->moved = value->p[REPLICA_BYTES] != 0;
        r->id = (const char *)value->p + REPLICA_BYTES + 1;
        r->id_len = value->len - REPLICA_BYTES - 1;
        r->name = version_name_of(r->id, r->id_len);
    }
    if (!replica_fits(c) || r->site == 0 || r->site > INT64_MAX ||
        r->here == 0 || r->here > INT64_MAX || r->origin == 0 ||
        r->origin >= META_OWED_REMOVAL || r->modified_ms > REPLICA_TIME_MAX ||
        r->stamp > REPLICA_STAMP_MAX || (r->id != NULL && r->name == 0)) {
        wire_fail(&d->r);
    }
}

uint64_t command_replica_key(const void *key, size_t len)
{
    return crc64nvme(0, key, len) & INT64_MAX;
}

/* ---- a bucket's value ---- */

#define NAME_AT 9                   /* behind the time and its own length */
#define ORDERED ((uint64_t)1 << 63) /* in the time */
#define EDITION_SHIFT 48            /* in the time, too */
#define EDITION_MAX 0x7fffu
#define SINCE (((uint64_t)1 << EDITION_SHIFT) - 1)

void command_link_begin(struct buf *out, const char *remote)
{
    size_t len = strlen(remote);

    CHECK(len > 0 && len <= META_REMOTE_NAME_MAX);
    put_u64(out, ORDERED);
    put_u8(out, (uint8_t)len);
    put_bytes(out, remote, len);
}

bool command_link_is_ordered(const void *value, size_t len)
{
    return len > NAME_AT && (load_u64(value) & ORDERED) != 0;
}

size_t command_link_remote(const void *value, size_t len,
                           struct command_bytes *remote)
{
    const uint8_t *p = value;
    size_t name = len > NAME_AT ? p[NAME_AT - 1] : 0;

    if (name == 0 || name > META_REMOTE_NAME_MAX || len <= NAME_AT + name) {
        return 0;
    }
    *remote = (struct command_bytes){p + NAME_AT, name};
    return NAME_AT + name;
}

uint64_t command_link_since(const void *value)
{
    return load_u64(value) & SINCE;
}

void command_link_set_since(void *value, uint64_t since_ms)
{
    store_u64(value, since_ms | (load_u64(value) & ~SINCE));
}

unsigned command_link_edition(const void *value)
{
    return (unsigned)(load_u64(value) >> EDITION_SHIFT) & EDITION_MAX;
}

void command_link_succeed(void *value, const void *before)
{
    uint64_t edition = command_link_edition(before) % EDITION_MAX + 1;

    store_u64(value,
              (load_u64(value) & (ORDERED | SINCE)) | edition << EDITION_SHIFT);
}
