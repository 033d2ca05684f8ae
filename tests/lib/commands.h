/* commands.h: shorter ways to write the commands that take several steps. */
#ifndef GODWIT_TESTS_COMMANDS_H
#define GODWIT_TESTS_COMMANDS_H

#include "meta/command/command_decode.h"
#include "meta/command/partition.h"

/* A string literal as a constant initializer of a struct command_bytes. */
#define BYTES(s)                            \
    {                                       \
        (const uint8_t *)(s), sizeof(s) - 1 \
    }

/* @etags may be NULL. */
static inline void encode_objects_delete(struct buf *out, const char *bucket,
                                         const char *const *keys,
                                         const char *const *etags, size_t count,
                                         uint64_t time_ms)
{
    struct command_deleted items[META_DELETE_MAX];

    for (size_t i = 0; i < count; i++) {
        items[i].key = bytes_of(keys[i]);
        items[i].etag = bytes_of(etags != NULL ? etags[i] : NULL);
    }
    COMMAND(out, OBJECTS_DELETE, .bucket = bytes_of(bucket), .time_ms = time_ms,
            .keys = COMMAND_LIST(items, count));
}

static inline void encode_object_attrs(struct buf *out, const char *bucket,
                                       const char *key, uint64_t version,
                                       const void *read, size_t read_len,
                                       const void *attrs, size_t attrs_len,
                                       uint64_t time_ms)
{
    size_t start = out->len;

    COMMAND(out, OBJECT_ATTRS, .bucket = bytes_of(bucket), .key = bytes_of(key),
            .read = bytes_at(read, read_len),
            .attrs = bytes_at(attrs, attrs_len), .time_ms = time_ms);
    command_add_more(out, start, &(struct command_more){.version = version});
}

static inline void encode_server_update(
    struct buf *out, uint32_t server,
    const struct command_server_update *update)
{
    struct command_server_update c = *update;

    c.server = server;
    command_encode(out, COMMAND_SERVER_UPDATE, &c);
}

/* Its owner, rules and policy are options, which stay out if @more is NULL. */
static inline void encode_shadow(struct buf *out,
                                 const struct command_bucket_shadow *shadow,
                                 const struct command_more *more)
{
    size_t start = out->len;

    command_encode(out, COMMAND_BUCKET_SHADOW, shadow);
    if (more != NULL) {
        command_add_more(out, start, more);
    }
}

#endif
