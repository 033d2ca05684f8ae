#include "meta/command/command_decode.h"

#include "base/err.h"

static const struct command_row rows[UINT8_MAX + 1] = {
#define X(name, number, format, fields, apply, kind, space, route, effect) \
    [number] = {#name,                                                     \
                command_##fields##_fields,                                 \
                format,                                                    \
                COMMAND_IS_##kind,                                         \
                COMMAND_##space,                                           \
                COMMAND_TO_##route,                                        \
                COMMAND_ON_##effect},
    COMMAND_TABLE(X)
#undef X
};

const struct command_row *command_row(int type)
{
    static const struct command_row unknown = {
        .name = "?", .format = 1, .kind = COMMAND_IS_AUDITED};

    return type > 0 && type <= UINT8_MAX && rows[type].name != NULL
               ? &rows[type]
               : &unknown;
}

int command_peek(const void *p, size_t len)
{
    return len > 0 ? *(const uint8_t *)p : 0;
}

const char *command_refusal_text(uint64_t body)
{
    switch (body) {
#define X(name, value, text) \
    case value:              \
        return text;
        COMMAND_REFUSAL_TABLE(X)
#undef X
        default:
            return NULL;
    }
}

void command_encode(struct buf *out, enum command_type type, const void *fields)
{
    put_u8(out, (uint8_t)type);
    put_u8(out, COMMAND_PLAIN);
    field_encode(out, rows[type].fields(), fields);
}

const void *command_field(const struct command *c, enum field_role role)
{
    return c->role_at[role] != 0 ? (const char *)c + c->role_at[role] : NULL;
}

static void copy_field(const struct command *c, enum field_role role, void *to,
                       size_t size)
{
    const void *from = command_field(c, role);

    if (from != NULL) {
        memcpy(to, from, size);
    }
}

static void decode(struct field_decoder *d, struct command *c)
{
    const struct command_row *row;
    unsigned version;

    c->type = get_u8(&d->r);
    row = command_row((int)c->type);
    version = get_u8(&d->r);
    if (row->fields == NULL ||
        (version != COMMAND_PLAIN && version != COMMAND_WITH_OPTIONS)) {
        d->failed = row->fields == NULL ? "type" : "version";
        wire_fail(&d->r);
        return;
    }
    d->format = row->format;
    field_decode(d, row->fields(), &c->fields);
    copy_field(c, AS_BUCKET, &c->bucket, sizeof c->bucket);
    copy_field(c, AS_KEY, &c->key, sizeof c->key);
    copy_field(c, AS_TIME, &c->time_ms, sizeof c->time_ms);
    if (version == COMMAND_WITH_OPTIONS) {
        c->has_options = true;
        command_options_decode(d, c);
    }
    c->format = d->format;
}

int command_decode(const void *p, size_t len, struct command *out,
                   struct err *err)
{
    struct command c;
    struct field_decoder d = {.role_at = c.role_at,
                              .base = (const uint8_t *)&c};

    if (len > META_COMMAND_MAX) {
        return err_set(err, ERR_BAD_INPUT,
                       "command: has %zu bytes, but at most %d are allowed",
                       len, META_COMMAND_MAX);
    }
    memset(&c, 0,
           sizeof c); /* an initializer covers only a part of the union */
    wire_init(&d.r, p, len);
    decode(&d, &c);
    if (!wire_ok(&d.r)) {
        return err_set(err, ERR_BAD_INPUT, "command %s: bad %s near byte %zu",
                       command_row((int)c.type)->name, d.failed,
                       len - d.r.left);
    }
    if (!wire_done(&d.r)) {
        return err_set(err, ERR_BAD_INPUT, "command %s: %zu bytes left over",
                       command_row((int)c.type)->name, d.r.left);
    }
    *out = c;
    return 0;
}

void command_encode_again(struct buf *out, const struct command *c)
{
    size_t start = out->len;

    command_encode(out, c->type, &c->fields);
    if (c->has_options) {
        command_add_more(out, start, &c->more);
    }
}
