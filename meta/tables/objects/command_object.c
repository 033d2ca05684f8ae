#include "meta/tables/objects/command_object.h"

#include "base/check.h"
#include "meta/tables/classes/command_away.h"
#include "meta/tables/objects/command_bundle.h"

struct command_condition command_condition(const struct meta_condition *c)
{
    return (struct command_condition){
        bytes_of(c != NULL ? c->if_match : NULL),
        bytes_of(c != NULL ? c->if_none_match : NULL)};
}

struct command_content command_content(const struct meta_content *c)
{
    CHECK(c->inline_bytes == NULL || c->manifest == NULL);
    if (c->manifest != NULL) {
        return (struct command_content){COMMAND_MANIFEST, c->size_bytes,
                                        bytes_at(c->manifest, c->manifest_len)};
    }
    CHECK(c->size_bytes == 0 || c->inline_bytes != NULL);
    CHECK(c->size_bytes <= META_INLINE_MAX);
    return (struct command_content){
        c->size_bytes > 0 ? COMMAND_INLINE : COMMAND_EMPTY, c->size_bytes,
        bytes_at(c->inline_bytes, (size_t)c->size_bytes)};
}

bool command_content_is_valid(const void *content)
{
    const struct command_content *c = content;

    if (c->kind == COMMAND_MANIFEST) {
        return c->bytes.len >= COMMAND_RUN_SIZE &&
               command_away_is_sound(&c->bytes);
    }
    return c->bytes.len == c->size_bytes && c->size_bytes <= META_INLINE_MAX &&
           (c->size_bytes == 0) == (c->kind == COMMAND_EMPTY);
}

/* Neither what is stored anew nor a part shares a chunk. */
bool command_recode_is_valid(const void *recode)
{
    const struct command_body_recode *c = recode;

    return c->content.kind == COMMAND_MANIFEST &&
           !command_is_slice(&c->content.bytes);
}

bool command_part_is_valid(const void *part)
{
    const struct command_part_put *c = part;

    return c->content.kind != COMMAND_MANIFEST ||
           !command_is_slice(&c->content.bytes);
}

void command_object_set(struct buf *out, enum command_type type,
                        const char *bucket, const char *key,
                        const struct command_more *more, uint64_t time_ms)
{
    size_t start = out->len;

    command_encode(
        out, type,
        &(struct command_object_set){bytes_of(bucket), bytes_of(key), time_ms});
    command_add_more(out, start, more);
}
