/* Commands read back: field by field, and the options behind them. */
#include "meta/command/command_internal.h"

#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "meta/command/command_bundle.h"

void decode_note(struct decoder *d, const char *field)
{
    if (wire_ok(&d->r)) {
        d->field = field;
    }
}

struct command_bytes decode_text(struct decoder *d, const char *field,
                                 size_t min, size_t max, bool null_ok)
{
    struct command_bytes out = {0};
    uint32_t len;

    decode_note(d, field);
    len = get_u32(&d->r);
    if (len == NULL_LENGTH) {
        if (!null_ok) {
            wire_fail(&d->r);
        }
        return out;
    }
    if (len < min || len > max) {
        wire_fail(&d->r);
        return out;
    }
    out.p = get_bytes(&d->r, len);
    out.len = out.p != NULL ? len : 0;
    if (out.p != NULL && memchr(out.p, 0, len) != NULL) {
        wire_fail(&d->r);
    }
    return out;
}

struct command_bytes decode_blob(struct decoder *d, const char *field,
                                 size_t max)
{
    struct command_bytes out;

    decode_note(d, field);
    out.p = get_blob(&d->r, max, &out.len);
    return out;
}

static void take_bucket(struct decoder *d, struct command_bytes *out)
{
    *out = decode_text(d, "bucket", 1, META_BUCKET_MAX, false);
}

static void take_name(struct decoder *d, struct command *c)
{
    take_bucket(d, &c->bucket);
    c->key = decode_text(d, "key", 1, META_KEY_MAX, false);
}

static void take_condition(struct decoder *d, struct command *c)
{
    c->if_match = decode_text(d, "if_match", 0, META_ETAG_MAX, true);
    c->if_none_match = decode_text(d, "if_none_match", 0, META_ETAG_MAX, true);
}

void decode_content(struct decoder *d, struct command *c)
{
    bool good;

    decode_note(d, "content");
    c->kind = get_u8(&d->r);
    c->size_bytes = get_u64(&d->r);
    c->content = decode_blob(d, "content", META_COMMAND_MAX);
    switch (c->kind) {
        case COMMAND_EMPTY:
            good = c->size_bytes == 0 && c->content.len == 0;
            break;
        case COMMAND_INLINE:
            good = c->size_bytes > 0 && c->size_bytes <= META_INLINE_MAX &&
                   c->content.len == c->size_bytes;
            break;
        case COMMAND_MANIFEST:
            /* sizes are signed 64-bit numbers in the database */
            good = c->content.len >= COMMAND_RUN_SIZE &&
                   c->size_bytes <= (uint64_t)INT64_MAX &&
                   command_away_is_sound(&c->content);
            break;
        default:
            good = false;
    }
    if (!good) {
        wire_fail(&d->r);
    }
}

static void take_etag_attrs(struct decoder *d, struct command *c)
{
    c->etag = decode_text(d, "etag", 0, META_ETAG_MAX, false);
    c->attrs = decode_blob(d, "attrs", META_ATTRS_MAX);
}

void decode_time(struct decoder *d, struct command *c)
{
    decode_note(d, "time");
    c->time_ms = get_u64(&d->r);
    if (c->time_ms > (uint64_t)INT64_MAX) {
        wire_fail(&d->r);
    }
}

static void take_upload(struct decoder *d, struct command *c)
{
    decode_note(d, "upload");
    c->upload = get_bytes(&d->r, META_UPLOAD_ID);
}

/* Of a part, or of what is stored anew: bytes of its own. */
static void take_own_content(struct decoder *d, struct command *c)
{
    decode_content(d, c);
    if (c->kind == COMMAND_MANIFEST && command_is_slice(&c->content)) {
        wire_fail(&d->r);
    }
}

static void take_one_item(struct decoder *d, enum command_type type,
                          struct command_item *out)
{
    *out = (struct command_item){0};
    switch (type) {
        case COMMAND_OBJECTS_DELETE:
            out->key = decode_text(d, "key", 1, META_KEY_MAX, false);
            out->etag = decode_text(d, "etag", 0, META_ETAG_MAX, true);
            break;
        case COMMAND_EXPIRE:
            out->key = decode_text(d, "key", 1, META_KEY_MAX, false);
            decode_note(d, "expiry");
            out->version = get_u64(&d->r);
            out->modified_ms = get_u64(&d->r);
            out->size_bytes = get_u64(&d->r);
            out->due_ms = get_u64(&d->r);
            break;
        case COMMAND_DUE_TIMES:
            out->key = decode_text(d, "key", 1, META_KEY_MAX, false);
            decode_note(d, "key's due time");
            out->due_ms = get_u64(&d->r);
            if (out->due_ms > (uint64_t)INT64_MAX) {
                wire_fail(&d->r);
            }
            break;
        case COMMAND_ERASE_SOME:
        case COMMAND_ERASE_SHARE:
            decode_erased(d, out);
            break;
        case COMMAND_OWED_WALK:
        case COMMAND_OWED_HISTORY:
        case COMMAND_OWED_UNSENT:
            decode_walked(d, out);
            break;
        case COMMAND_ROOT_KEY:
            decode_rewrapped(d, out);
            break;
        case COMMAND_UPLOAD_COMPLETE:
            decode_note(d, "part number");
            out->number = get_u32(&d->r);
            out->etag = decode_text(d, "part etag", 0, META_ETAG_MAX, false);
            break;
        case COMMAND_CLUSTER_INIT:
        case COMMAND_SERVER_JOIN:
            decode_drive_item(d, out);
            break;
        case COMMAND_AUDIT_APPEND:
            decode_audit_item(d, out);
            break;
        case COMMAND_CLOCK_VOTE:
        case COMMAND_CLOCK_FOLLOW:
            decode_note(d, "clock");
            out->number = get_u32(&d->r);
            out->id = get_u64(&d->r);
            break;
        default:
            decode_note(d, "garbage id");
            out->id = get_u64(&d->r);
    }
}

void decode_items(struct decoder *d, struct command *c, size_t max)
{
    const uint8_t *start;

    decode_note(d, "count");
    c->count = get_u32(&d->r);
    if (c->count > max) {
        wire_fail(&d->r);
    }
    start = d->r.p;
    for (uint32_t i = 0; i < c->count && wire_ok(&d->r); i++) {
        struct command_item item;
        take_one_item(d, c->type, &item);
    }
    c->items.p = start;
    c->items.len = (size_t)(d->r.p - start);
}

static void take_object_put(struct decoder *d, struct command *c)
{
    take_name(d, c);
    take_condition(d, c);
    decode_content(d, c);
    take_etag_attrs(d, c);
    decode_time(d, c);
}

static void take_object_copy(struct decoder *d, struct command *c)
{
    take_bucket(d, &c->src_bucket);
    c->src_key = decode_text(d, "source key", 1, META_KEY_MAX, false);
    decode_note(d, "body");
    c->body = get_u64(&d->r);
    take_name(d, c);
    take_condition(d, c);
    take_etag_attrs(d, c);
    decode_time(d, c);
}

static void take_part_put(struct decoder *d, struct command *c)
{
    take_upload(d, c);
    decode_note(d, "part number");
    c->number = get_u32(&d->r);
    if (c->number < 1 || c->number > META_PARTS_MAX) {
        wire_fail(&d->r);
    }
    take_own_content(d, c);
    c->etag = decode_text(d, "etag", 0, META_ETAG_MAX, false);
    c->check = decode_text(d, "check", 0, META_CHECK_MAX, true);
    decode_time(d, c);
}

static void take_upload_complete(struct decoder *d, struct command *c)
{
    take_name(d, c);
    take_upload(d, c);
    decode_note(d, "part_min");
    c->part_min = get_u64(&d->r);
    take_condition(d, c);
    take_etag_attrs(d, c);
    decode_time(d, c);
    decode_items(d, c, META_PARTS_MAX);
}

static void take_body_recode(struct decoder *d, struct command *c)
{
    decode_note(d, "body");
    c->body = get_u64(&d->r);
    decode_note(d, "part");
    c->number = get_u32(&d->r);
    if (c->number > META_PARTS_MAX) {
        wire_fail(&d->r);
    }
    decode_note(d, "run");
    c->run_hi = get_u64(&d->r);
    c->run_lo = get_u64(&d->r);
    take_own_content(d, c);
    if (c->kind != COMMAND_MANIFEST) {
        wire_fail(&d->r);
    }
    decode_time(d, c);
}

static void take_bucket_config(struct decoder *d, struct command *c)
{
    take_bucket(d, &c->bucket);
    decode_note(d, "kind");
    c->config = get_u8(&d->r);
    if (c->config < META_CONFIG_VERSIONING || c->config >= META_CONFIG_END) {
        wire_fail(&d->r);
    }
    c->content = decode_blob(d, "value", META_CONFIG_MAX);
}

/* Fails unless the option has @len bytes. */
static bool sized(struct decoder *d, const struct command_bytes *value,
                  size_t len)
{
    if (value->p == NULL || value->len != len) {
        wire_fail(&d->r);
        return false;
    }
    return true;
}

static void take_lock(struct decoder *d, struct command *c,
                      const struct command_bytes *value)
{
    if (!sized(d, value, 1 + sizeof(uint64_t))) {
        return;
    }
    c->lock = value->p[0];
    c->retain_ms = load_u64(value->p + 1);
    if (c->lock < META_LOCK_GOVERNANCE || c->lock > META_LOCK_COMPLIANCE ||
        c->retain_ms > (uint64_t)INT64_MAX) {
        wire_fail(&d->r);
    }
}

static void take_device(struct decoder *d, struct command *c,
                        const struct command_bytes *value)
{
    bool is_delivery = c->type == COMMAND_OBJECT_PUT ||
                       c->type == COMMAND_OBJECT_DELETE ||
                       c->type == COMMAND_UPLOAD_COMPLETE;

    if (!sized(d, value, 3 * sizeof(uint64_t))) {
        return;
    }
    c->device = load_u64(value->p);
    c->sequence = load_u64(value->p + 8);
    c->floor = load_u64(value->p + 16);
    if (!is_delivery || c->device == 0 || c->sequence == 0 ||
        c->sequence > INT64_MAX || c->floor > INT64_MAX) {
        wire_fail(&d->r);
    }
}

static void take_actor(struct decoder *d, struct command *c,
                       const struct command_bytes *value)
{
    struct command_bytes who[4];
    uint32_t server;

    c->actor = *value;
    if (!command_read_actor(c, &server, who)) {
        wire_fail(&d->r);
    }
}

static void take_alone(struct decoder *d, struct command *c,
                       const struct command_bytes *value)
{
    bool makes = c->type == COMMAND_USER_PUT || c->type == COMMAND_GROUP_PUT;

    c->alone = sized(d, value, 0);
    if (makes ? !c->force
              : c->type != COMMAND_USER_RENAME &&
                    c->type != COMMAND_GROUP_RENAME) {
        wire_fail(&d->r);
    }
}

static void take_option(struct decoder *d, struct command *c, unsigned option)
{
    bool config = option == OPTION_RULES || option == OPTION_POLICY;
    struct command_bytes value =
        decode_blob(d, "option", config ? META_CONFIG_MAX : META_TAGS_MAX);

    switch (option) {
        case OPTION_VERSION:
            if (sized(d, &value, sizeof(uint64_t))) {
                c->version = load_u64(value.p);
            }
            break;
        case OPTION_VERSIONS:
            if (sized(d, &value, c->count * sizeof(uint64_t))) {
                c->versions = value;
            }
            break;
        case OPTION_TAGS:
            c->tags = value;
            break;
        case OPTION_LOCK:
            take_lock(d, c, &value);
            break;
        case OPTION_HOLD:
            c->hold = sized(d, &value, 0);
            break;
        case OPTION_BYPASS:
            c->bypass = sized(d, &value, 0);
            break;
        case OPTION_LOCKED:
            c->locked = sized(d, &value, 0);
            break;
        case OPTION_VERSIONED:
            c->versioned = sized(d, &value, 0);
            break;
        case OPTION_DEVICE:
            take_device(d, c, &value);
            break;
        case OPTION_POSTED:
            c->posted = sized(d, &value, 0);
            break;
        case OPTION_COPIED:
            c->copied = sized(d, &value, 0);
            break;
        case OPTION_MARK:
            decode_mark(d, c, &value);
            break;
        case OPTION_REPLICA:
            decode_replica(d, c, &value);
            break;
        case OPTION_RULES:
            c->rules = value;
            break;
        case OPTION_POLICY:
            c->settings = value;
            break;
        case OPTION_TICKET:
            if (sized(d, &value, sizeof(uint64_t))) {
                c->ticket = load_u64(value.p);
            }
            break;
        case OPTION_ORIGIN:
            decode_origin(d, c, &value);
            break;
        case OPTION_ALONE:
            take_alone(d, c, &value);
            break;
        case OPTION_OWNER:
        case OPTION_UPLOAD:
            decode_usage_option(d, c, option, &value);
            break;
        case OPTION_ACTOR:
            take_actor(d, c, &value);
            break;
        default:
            wire_fail(&d->r);
    }
}

static void take_more(struct decoder *d, struct command *c)
{
    unsigned last = 0;

    while (wire_ok(&d->r) && d->r.left > 0) {
        unsigned option;
        decode_note(d, "option");
        option = get_u8(&d->r);
        if (option <= last) {
            wire_fail(&d->r);
        } else {
            take_option(d, c, option);
        }
        last = option;
    }
}

/* Of buckets, objects and uploads. */
static void decode_object(struct decoder *d, struct command *c)
{
    switch (c->type) {
        case COMMAND_BUCKET_CREATE:
            take_bucket(d, &c->bucket);
            c->owner = decode_text(d, "owner", 0, META_KEY_MAX, false);
            decode_time(d, c);
            break;
        case COMMAND_BUCKET_DELETE:
            take_bucket(d, &c->bucket);
            break;
        case COMMAND_BUCKET_CONFIG:
            take_bucket_config(d, c);
            break;
        case COMMAND_BODY_RECODE:
            take_body_recode(d, c);
            break;
        case COMMAND_OBJECT_PUT:
            take_object_put(d, c);
            break;
        case COMMAND_OBJECT_DELETE:
            take_name(d, c);
            take_condition(d, c);
            decode_time(d, c);
            break;
        case COMMAND_OBJECT_TAGS:
        case COMMAND_OBJECT_RETAIN:
        case COMMAND_OBJECT_HOLD:
            take_name(d, c);
            decode_time(d, c);
            break;
        case COMMAND_OBJECT_ATTRS:
            take_name(d, c);
            c->content = decode_blob(d, "expected attributes", META_ATTRS_MAX);
            c->attrs = decode_blob(d, "attrs", META_ATTRS_MAX);
            decode_time(d, c);
            break;
        case COMMAND_EXPIRE:
        case COMMAND_OBJECTS_DELETE:
            take_bucket(d, &c->bucket);
            decode_time(d, c);
            decode_items(d, c, META_DELETE_MAX);
            break;
        case COMMAND_DUE_RULES:
            take_bucket(d, &c->bucket);
            decode_note(d, "rules");
            c->revision = get_u64(&d->r);
            c->after = get_u64(&d->r);
            break;
        case COMMAND_DUE_TIMES:
            take_bucket(d, &c->bucket);
            decode_note(d, "position");
            c->after = get_u64(&d->r);
            c->upto = get_u64(&d->r);
            decode_items(d, c, META_DELETE_MAX);
            break;
        case COMMAND_OBJECT_COPY:
            take_object_copy(d, c);
            break;
        case COMMAND_UPLOAD_CREATE:
            take_name(d, c);
            take_upload(d, c);
            c->attrs = decode_blob(d, "attrs", META_ATTRS_MAX);
            decode_time(d, c);
            break;
        case COMMAND_PART_PUT:
            take_part_put(d, c);
            break;
        case COMMAND_UPLOAD_COMPLETE:
            take_upload_complete(d, c);
            break;
        case COMMAND_UPLOAD_ABORT:
            take_name(d, c);
            take_upload(d, c);
            decode_time(d, c);
            break;
        case COMMAND_GARBAGE_DONE:
            decode_items(d, c, META_COMMAND_MAX / sizeof(uint64_t));
            break;
        case COMMAND_LAYOUT_SET:
            decode_note(d, "epoch");
            c->epoch = get_u32(&d->r);
            c->content = decode_blob(d, "layout", META_COMMAND_MAX);
            break;
        default:
            wire_fail(&d->r);
    }
}

static void take_fields(struct decoder *d, struct command *c)
{
    switch (c->type) {
#define X(name, number, format, decode, apply) \
    case COMMAND_##name:                       \
        decode_##decode(d, c);                 \
        break;
        COMMAND_TABLE(X)
#undef X
        default:
            wire_fail(&d->r);
    }
}

int command_decode(const void *p, size_t len, struct command *out,
                   struct err *err)
{
    struct decoder d = {.field = "type"};
    struct command c = {0};
    const uint8_t *start = p;
    unsigned version;

    if (len > META_COMMAND_MAX) {
        return err_set(err, ERR_BAD_INPUT,
                       "command: has %zu bytes, but at most %d are allowed",
                       len, META_COMMAND_MAX);
    }
    wire_init(&d.r, p, len);
    c.type = get_u8(&d.r);
    decode_note(&d, "version");
    version = get_u8(&d.r);
    if (version != COMMAND_VERSION && version != COMMAND_VERSION_MORE) {
        wire_fail(&d.r);
    }
    if (wire_ok(&d.r)) {
        d.field = "type";
        take_fields(&d, &c);
    }
    if (version == COMMAND_VERSION_MORE) {
        take_more(&d, &c);
    }
    if (!wire_ok(&d.r)) {
        return err_set(err, ERR_BAD_INPUT, "command %s: bad %s near byte %zu",
                       command_name((int)c.type), d.field,
                       (size_t)(d.r.p - start));
    }
    if (!wire_done(&d.r)) {
        return err_set(err, ERR_BAD_INPUT, "command %s: %zu bytes left over",
                       command_name((int)c.type), d.r.left);
    }
    *out = c;
    return 0;
}

void command_item(const struct command *c, size_t *at, struct command_item *out)
{
    struct decoder d = {0};

    CHECK(*at <= c->items.len);
    wire_init(&d.r, c->items.p + *at, c->items.len - *at);
    take_one_item(&d, c->type, out);
    CHECK(wire_ok(&d.r));
    *at = c->items.len - d.r.left;
}
