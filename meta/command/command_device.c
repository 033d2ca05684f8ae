/* Commands of devices, as bytes. */
#include "meta/command/command_device.h"

#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "crypto/digest.h"
#include "meta/command/command_internal.h"

void command_device_put(struct buf *out, const char *name, const void *policy,
                        size_t policy_len, const void *settings,
                        size_t settings_len, const uint8_t *code_hash,
                        uint64_t expires_ms, uint64_t time_ms)
{
    CHECK(policy_len <= META_USER_POLICY_MAX);
    CHECK(settings_len <= META_DEVICE_SETTINGS_MAX);
    command_put_head(out, COMMAND_DEVICE_PUT);
    put_text(out, name);
    put_blob(out, policy, policy_len);
    put_blob(out, settings, settings_len);
    put_blob(out, code_hash, code_hash != NULL ? META_CODE_HASH : 0);
    put_u64(out, expires_ms);
    put_u64(out, time_ms);
}

void command_device_enroll(struct buf *out,
                           const uint8_t code_hash[META_CODE_HASH],
                           const uint8_t fingerprint[META_FINGERPRINT],
                           uint64_t time_ms)
{
    command_put_head(out, COMMAND_DEVICE_ENROLL);
    put_blob(out, code_hash, META_CODE_HASH);
    put_blob(out, fingerprint, META_FINGERPRINT);
    put_u64(out, time_ms);
}

void command_device_key(struct buf *out, uint64_t number,
                        const uint8_t fingerprint[META_FINGERPRINT],
                        uint64_t time_ms)
{
    command_put_head(out, COMMAND_DEVICE_KEY);
    put_u64(out, number);
    put_blob(out, fingerprint, META_FINGERPRINT);
    put_u64(out, time_ms);
}

void command_device_revoke(struct buf *out, const char *name, uint64_t time_ms)
{
    command_put_head(out, COMMAND_DEVICE_REVOKE);
    put_text(out, name);
    put_u64(out, time_ms);
}

void command_device_remove(struct buf *out, const char *name)
{
    command_put_head(out, COMMAND_DEVICE_REMOVE);
    put_text(out, name);
}

void command_device_report(struct buf *out, uint64_t number, const void *report,
                           size_t len, uint64_t time_ms)
{
    CHECK(len <= META_DEVICE_REPORT_MAX);
    command_put_head(out, COMMAND_DEVICE_REPORT);
    put_u64(out, number);
    put_blob(out, report, len);
    put_u64(out, time_ms);
}

void command_device_end(struct buf *out, uint64_t number)
{
    command_put_head(out, COMMAND_DEVICE_END);
    put_u64(out, number);
}

/* NULL is written as an empty blob. */
static void put_document(struct buf *out, const char *text, size_t max)
{
    size_t len = text != NULL ? strlen(text) : 0;

    CHECK(len <= max);
    put_blob(out, text, len);
}

void command_device_digest(const void *first, size_t first_len,
                           const void *second, size_t second_len,
                           uint8_t out[META_FINGERPRINT])
{
    struct digest d;

    digest_init(&d, DIGEST_SHA256);
    digest_update(&d, first, first_len);
    digest_update(&d, "", 1);
    digest_update(&d, second, second_len);
    digest_final(&d, out);
}

static void put_digest(struct buf *out, const char *first, const char *second)
{
    uint8_t digest[META_FINGERPRINT];

    command_device_digest(first, strlen(first), second, strlen(second), digest);
    put_blob(out, digest, sizeof digest);
}

void command_device_put_if(struct buf *out, const struct command_device *d,
                           const char *old_policy, const char *old_settings,
                           uint64_t time_ms)
{
    command_put_head(out, COMMAND_DEVICE_PUT_IF);
    put_digest(out, old_policy, old_settings);
    put_text(out, d->name);
    put_document(out, d->policy, META_USER_POLICY_MAX);
    put_document(out, d->settings, META_DEVICE_SETTINGS_MAX);
    put_blob(out, d->code_hash, d->code_hash != NULL ? META_CODE_HASH : 0);
    put_u64(out, d->expires_ms);
    put_u64(out, time_ms);
}

static void put_group(struct buf *out, const struct command_device_group *g,
                      uint64_t time_ms)
{
    put_text(out, g->name);
    put_document(out, g->defaults, META_DEVICE_SETTINGS_MAX);
    put_document(out, g->policy, META_DEVICE_SETTINGS_MAX);
    put_blob(out, g->code_hash, g->code_hash != NULL ? META_CODE_HASH : 0);
    put_u64(out, g->expires_ms);
    put_u32(out, g->uses);
    put_u64(out, time_ms);
}

void command_device_group_put(struct buf *out,
                              const struct command_device_group *g,
                              uint64_t time_ms)
{
    command_put_head(out, COMMAND_DEVICE_GROUP_PUT);
    put_group(out, g, time_ms);
}

void command_device_group_if(struct buf *out,
                             const struct command_device_group *g,
                             const char *old_defaults, uint64_t time_ms)
{
    command_put_head(out, COMMAND_DEVICE_GROUP_IF);
    put_digest(out, old_defaults, "");
    put_group(out, g, time_ms);
}

void command_device_group_remove(struct buf *out, const char *name,
                                 uint64_t time_ms)
{
    command_put_head(out, COMMAND_DEVICE_GROUP_REMOVE);
    put_text(out, name);
    put_u64(out, time_ms);
}

void command_device_join(struct buf *out, const char *name, const char *policy,
                         const char *settings,
                         const uint8_t code_hash[META_CODE_HASH],
                         const uint8_t fingerprint[META_FINGERPRINT],
                         uint64_t time_ms)
{
    command_put_head(out, COMMAND_DEVICE_JOIN);
    put_text(out, name);
    put_document(out, policy, META_USER_POLICY_MAX);
    put_document(out, settings, META_DEVICE_SETTINGS_MAX);
    put_blob(out, code_hash, META_CODE_HASH);
    put_blob(out, fingerprint, META_FINGERPRINT);
    put_u64(out, time_ms);
}

/* A blob of @size bytes, or, with @none_ok, of none. */
static const uint8_t *take_sized(struct decoder *d, const char *field,
                                 size_t size, bool none_ok)
{
    struct command_bytes b = decode_blob(d, field, size);

    if (b.len == 0 && none_ok) {
        return NULL;
    }
    if (b.len != size) {
        wire_fail(&d->r);
    }
    return b.p;
}

static void take_device_name(struct decoder *d, struct command *c)
{
    c->name = decode_text(d, "device", 1, META_DEVICE_MAX, false);
}

static void take_number(struct decoder *d, struct command *c)
{
    decode_note(d, "number");
    c->device = get_u64(&d->r);
    if (c->device == 0) {
        wire_fail(&d->r);
    }
}

/* The group's defaults go into @c->settings, and its policy into content. */
static void take_group(struct decoder *d, struct command *c)
{
    c->name = decode_text(d, "group", 1, META_DEVICE_MAX, false);
    c->settings = decode_blob(d, "defaults", META_DEVICE_SETTINGS_MAX);
    c->content = decode_blob(d, "policy", META_DEVICE_SETTINGS_MAX);
    c->code = take_sized(d, "code", META_CODE_HASH, true);
    decode_note(d, "enrolment code limits");
    c->expires_ms = get_u64(&d->r);
    c->uses = get_u32(&d->r);
}

void decode_mark(struct decoder *d, struct command *c,
                 const struct command_bytes *value)
{
    c->mark = value->len == sizeof c->mark ? load_u64(value->p) : 0;
    if (c->device == 0 || c->mark == 0 || c->mark > INT64_MAX) {
        wire_fail(&d->r);
    }
}

void decode_device(struct decoder *d, struct command *c)
{
    if (c->type == COMMAND_DEVICE_PUT_IF ||
        c->type == COMMAND_DEVICE_GROUP_IF) {
        c->fingerprint = take_sized(d, "digest", META_FINGERPRINT, false);
    }
    switch (c->type) {
        case COMMAND_DEVICE_PUT:
        case COMMAND_DEVICE_PUT_IF:
            take_device_name(d, c);
            c->content = decode_blob(d, "policy", META_USER_POLICY_MAX);
            c->settings = decode_blob(d, "settings", META_DEVICE_SETTINGS_MAX);
            c->code = take_sized(d, "code", META_CODE_HASH, true);
            decode_note(d, "end of code");
            c->expires_ms = get_u64(&d->r);
            break;
        case COMMAND_DEVICE_GROUP_PUT:
        case COMMAND_DEVICE_GROUP_IF:
            take_group(d, c);
            break;
        case COMMAND_DEVICE_JOIN:
            take_device_name(d, c);
            c->content = decode_blob(d, "policy", META_USER_POLICY_MAX);
            c->settings = decode_blob(d, "settings", META_DEVICE_SETTINGS_MAX);
            c->code = take_sized(d, "code", META_CODE_HASH, false);
            c->fingerprint = take_sized(d, "key", META_FINGERPRINT, false);
            break;
        case COMMAND_DEVICE_ENROLL:
            c->code = take_sized(d, "code", META_CODE_HASH, false);
            c->fingerprint = take_sized(d, "key", META_FINGERPRINT, false);
            break;
        case COMMAND_DEVICE_KEY:
            take_number(d, c);
            c->fingerprint = take_sized(d, "key", META_FINGERPRINT, false);
            break;
        case COMMAND_DEVICE_REPORT:
            take_number(d, c);
            c->content = decode_blob(d, "report", META_DEVICE_REPORT_MAX);
            break;
        case COMMAND_DEVICE_REMOVE:
            take_device_name(d, c);
            return;
        case COMMAND_DEVICE_END:
            take_number(d, c);
            return;
        default:
            take_device_name(d, c);
    }
    decode_time(d, c);
}
