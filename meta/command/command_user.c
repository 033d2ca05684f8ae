/* Commands of users, their access keys, and master keys, as bytes. */
#include "meta/command/command_user.h"

#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "meta/command/command_internal.h"
#include "meta/command/values.h"

#define REPLACE 2 /* behind 1, a new one, and 0, one that is there */

static void put_policy(struct buf *out, enum command_type type,
                       const char *name, uint8_t create, const void *policy,
                       size_t policy_len, uint64_t time_ms)
{
    CHECK(policy_len <= META_USER_POLICY_MAX);
    command_put_head(out, type);
    put_text(out, name);
    put_u8(out, create);
    put_blob(out, policy, policy_len);
    put_u64(out, time_ms);
}

void command_user_put(struct buf *out, const char *name, bool create,
                      const void *policy, size_t policy_len, uint64_t time_ms)
{
    put_policy(out, COMMAND_USER_PUT, name, create, policy, policy_len,
               time_ms);
}

void command_group_put(struct buf *out, const char *name, bool create,
                       const void *policy, size_t policy_len, uint64_t time_ms)
{
    put_policy(out, COMMAND_GROUP_PUT, name, create, policy, policy_len,
               time_ms);
}

void command_user_replace(struct buf *out, const char *name, const void *read,
                          size_t read_len, const void *policy,
                          size_t policy_len, uint64_t time_ms)
{
    CHECK(read_len <= META_USER_POLICY_MAX);
    put_policy(out, COMMAND_USER_PUT, name, REPLACE, policy, policy_len,
               time_ms);
    put_blob(out, read, read_len);
}

void command_group_replace(struct buf *out, const char *name, const void *read,
                           size_t read_len, const void *policy,
                           size_t policy_len, uint64_t time_ms)
{
    CHECK(read_len <= META_USER_POLICY_MAX);
    put_policy(out, COMMAND_GROUP_PUT, name, REPLACE, policy, policy_len,
               time_ms);
    put_blob(out, read, read_len);
}

void command_user_rename(struct buf *out, const char *name, const char *to)
{
    command_put_head(out, COMMAND_USER_RENAME);
    put_text(out, name);
    put_text(out, to);
}

void command_user_remove(struct buf *out, const char *name)
{
    command_put_head(out, COMMAND_USER_REMOVE);
    put_text(out, name);
}

void command_user_remove_if(struct buf *out, const char *name, const void *read,
                            size_t read_len)
{
    CHECK(read_len <= META_USER_POLICY_MAX);
    command_put_head(out, COMMAND_USER_REMOVE_IF);
    put_text(out, name);
    put_blob(out, read, read_len);
}

void command_key_put(struct buf *out, const char *user, const char *access_key,
                     const char *secret_key, uint64_t time_ms)
{
    command_put_head(out, COMMAND_KEY_PUT);
    put_text(out, user);
    put_text(out, access_key);
    put_text(out, secret_key);
    put_u64(out, time_ms);
}

void command_key_remove(struct buf *out, const char *access_key)
{
    command_put_head(out, COMMAND_KEY_REMOVE);
    put_text(out, access_key);
}

static void put_key_set(struct buf *out, const char *user,
                        const char *access_key, const char *secret_key,
                        const struct buf *terms, bool create, uint64_t time_ms)
{
    CHECK(terms->len <= META_KEY_TERMS_MAX);
    command_put_head(out, COMMAND_KEY_SET);
    put_text(out, access_key);
    put_u64(out, time_ms);
    put_text(out, user);
    put_u8(out, create);
    put_text(out, secret_key != NULL ? secret_key : "");
    put_blob(out, terms->data, terms->len);
}

void command_key_create(struct buf *out, const char *user,
                        const char *access_key, const char *secret_key,
                        const struct buf *terms, uint64_t time_ms)
{
    put_key_set(out, user, access_key, secret_key, terms, true, time_ms);
}

void command_key_change(struct buf *out, const char *user,
                        const char *access_key, const char *secret_key,
                        const struct buf *terms, const char *read,
                        uint64_t time_ms)
{
    put_key_set(out, user, access_key, secret_key, terms, false, time_ms);
    put_blob(out, read, read != NULL ? strlen(read) : 0);
}

void command_key_used(struct buf *out, const char *access_key,
                      const char *service, uint64_t time_ms)
{
    command_put_head(out, COMMAND_KEY_USED);
    put_text(out, access_key);
    put_u64(out, time_ms);
    put_text(out, service);
}

void command_root_account(struct buf *out, const char *name, uint64_t time_ms)
{
    command_put_head(out, COMMAND_ROOT_ACCOUNT);
    put_text(out, name);
    put_u64(out, time_ms);
}

static void take_access_key(struct decoder *d, struct command *c)
{
    c->access_key = decode_text(d, "access key", META_ACCESS_KEY_MIN,
                                META_ACCESS_KEY_MAX, false);
}

void decode_policy(struct decoder *d, struct command *c)
{
    uint8_t create;

    decode_note(d, "create");
    create = get_u8(&d->r);
    c->force = create == 1;
    c->content = decode_blob(d, "policy", META_USER_POLICY_MAX);
    decode_time(d, c);
    if (create == REPLACE) {
        c->attrs = decode_blob(d, "expected policy", META_USER_POLICY_MAX);
    }
}

void decode_user(struct decoder *d, struct command *c)
{
    if (c->type != COMMAND_KEY_REMOVE) {
        c->name = decode_text(d, "user", 1, META_USER_MAX, false);
    }
    switch (c->type) {
        case COMMAND_USER_PUT:
            decode_policy(d, c);
            break;
        case COMMAND_USER_RENAME:
            c->owner = decode_text(d, "new name", 1, META_USER_MAX, false);
            break;
        case COMMAND_USER_REMOVE_IF:
            c->attrs = decode_blob(d, "expected policy", META_USER_POLICY_MAX);
            break;
        case COMMAND_KEY_PUT:
            take_access_key(d, c);
            c->secret = decode_secret(d, "secret key", META_SECRET_KEY_MIN,
                                      META_SECRET_KEY_MAX, false);
            decode_time(d, c);
            break;
        case COMMAND_KEY_REMOVE:
            take_access_key(d, c);
            break;
        case COMMAND_ROOT_ACCOUNT:
            decode_time(d, c);
            break;
        default:
            break;
    }
}

/* The terms are in @content, those that were read in @attrs, and the service in
 * @field. */
void decode_key(struct decoder *d, struct command *c)
{
    take_access_key(d, c);
    decode_time(d, c);
    if (c->type == COMMAND_KEY_USED) {
        c->field = decode_text(d, "service", 1, META_SERVICE_MAX, false);
        return;
    }
    c->name = decode_text(d, "user", 1, META_USER_MAX, false);
    decode_note(d, "create");
    c->force = get_u8(&d->r) != 0;
    c->secret = decode_secret(d, "secret key", 0, META_SECRET_KEY_MAX, false);
    if ((c->force || c->secret.len > 0) &&
        c->secret.len < META_SECRET_KEY_MIN) {
        wire_fail(&d->r);
    }
    c->content = decode_blob(d, "terms", META_KEY_TERMS_MAX);
    if (!c->force) {
        c->attrs = decode_blob(d, "expected key settings", META_KEY_TERMS_MAX);
    }
}

void command_master_key_put(struct buf *out, const char *name, uint32_t number,
                            const void *wrapped, size_t wrapped_len,
                            uint64_t time_ms)
{
    CHECK(wrapped_len <= META_MASTER_WRAPPED_MAX);
    command_put_head(out, COMMAND_MASTER_KEY_PUT);
    put_text(out, name);
    put_u32(out, number);
    put_blob(out, wrapped, wrapped_len);
    put_u64(out, time_ms);
}

void command_master_key_state(struct buf *out, const char *name, bool disabled)
{
    command_put_head(out, COMMAND_MASTER_KEY_STATE);
    put_text(out, name);
    put_u8(out, disabled);
}

void command_root_key(struct buf *out, const uint8_t from[META_ROOT_MARK],
                      const uint8_t to[META_ROOT_MARK], uint64_t revision,
                      const struct meta_master_key *keys, size_t count,
                      uint64_t time_ms)
{
    command_put_head(out, COMMAND_ROOT_KEY);
    buf_append(out, from, META_ROOT_MARK);
    buf_append(out, to, META_ROOT_MARK);
    put_u64(out, revision);
    put_u64(out, time_ms);
    put_u32(out, (uint32_t)count);
    for (size_t i = 0; i < count; i++) {
        put_text(out, keys[i].name);
        put_u32(out, keys[i].number);
        put_blob(out, keys[i].wrapped, keys[i].wrapped_len);
    }
}

void decode_root_key(struct decoder *d, struct command *c)
{
    decode_note(d, "marks");
    c->from = get_bytes(&d->r, META_ROOT_MARK);
    c->to = get_bytes(&d->r, META_ROOT_MARK);
    decode_note(d, "revision");
    c->revision = get_u64(&d->r);
    decode_time(d, c);
    decode_items(d, c, META_MASTER_KEYS_MAX);
}

void decode_rewrapped(struct decoder *d, struct command_item *out)
{
    out->key = decode_text(d, "key name", 1, META_MASTER_NAME_MAX, false);
    decode_note(d, "number");
    out->number = get_u32(&d->r);
    out->etag = decode_blob(d, "wrapped key", META_MASTER_WRAPPED_MAX);
}

void decode_master_key(struct decoder *d, struct command *c)
{
    c->name = decode_text(d, "key name", 1, META_MASTER_NAME_MAX, false);
    if (c->type == COMMAND_MASTER_KEY_STATE) {
        decode_note(d, "state");
        c->force = get_u8(&d->r) != 0;
        return;
    }
    decode_note(d, "number");
    c->number = get_u32(&d->r);
    if (c->number == 0) {
        wire_fail(&d->r);
    }
    c->content = decode_blob(d, "wrapped key", META_MASTER_WRAPPED_MAX);
    decode_time(d, c);
}
