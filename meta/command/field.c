#include "meta/command/field.h"

#include "base/check.h"

#define NULL_LENGTH 0xffffffffu /* as put_text writes it */

/* Numbers are little-endian (base/wire.h), so the first bytes of one are its
 * low bytes, whatever its type. */
static uint64_t number_at(const void *p, size_t size)
{
    uint64_t value = 0;

    memcpy(&value, p, size);
    return value;
}

/* Returns true if @f is a FIELD_IF that leaves out the next field. */
static bool skips(const struct field *f, const void *member)
{
    return f->kind == FIELD_IS_IF && number_at(member, f->size) != f->min;
}

/* ---- encoding ---- */

static void put_items(struct buf *out, const struct field *f,
                      const struct command_list *list)
{
    put_u32(out, (uint32_t)list->count);
    if (list->array == NULL) {
        put_bytes(out, list->encoded.p, list->encoded.len);
        return;
    }
    CHECK(list->item_size == f->size);
    for (size_t i = 0; i < list->count; i++) {
        field_encode(out, f->fields(),
                     (const uint8_t *)list->array + i * f->size);
    }
}

static void put_field(struct buf *out, const struct field *f,
                      const void *member)
{
    const struct command_bytes *bytes = member;
    const uint8_t *const *id = member;
    uint64_t number;

    switch (f->kind) {
        case FIELD_IS_NUMBER:
            number = number_at(member, f->size);
            put_bytes(out, &number, f->width);
            break;
        case FIELD_IS_TEXT:
            put_u32(out, bytes->p != NULL ? (uint32_t)bytes->len : NULL_LENGTH);
            put_bytes(out, bytes->p, bytes->len);
            break;
        case FIELD_IS_BLOB:
            put_blob(out, bytes->p, bytes->len);
            break;
        case FIELD_IS_REST:
            put_bytes(out, bytes->p, bytes->len);
            break;
        case FIELD_IS_ID:
            CHECK(*id != NULL);
            put_bytes(out, *id, f->max);
            break;
        case FIELD_IS_DIGEST:
            put_blob(out, *id, *id != NULL ? f->max : 0);
            break;
        case FIELD_IS_ARRAY:
            put_bytes(out, member, f->size);
            break;
        case FIELD_IS_STRUCT:
            field_encode(out, f->fields(), member);
            break;
        case FIELD_IS_ITEMS:
            put_items(out, f, member);
            break;
        default:
            break;
    }
}

void field_encode(struct buf *out, const struct field *fields, const void *from)
{
    for (const struct field *f = fields; f->kind != FIELD_IS_END; f++) {
        const void *member = (const uint8_t *)from + f->offset;
        put_field(out, f, member);
        f += skips(f, member);
    }
}

/* ---- decoding ---- */

static bool is_within(const struct field *f, uint64_t value)
{
    return value >= f->min && value <= f->max;
}

static bool get_number(struct wire_reader *r, const struct field *f, void *to)
{
    const uint8_t *p = get_bytes(r, f->width);
    uint64_t value = p != NULL ? number_at(p, f->width) : 0;

    if (!is_within(f, value)) {
        return false;
    }
    memcpy(to, &value, f->size);
    return true;
}

static bool get_string(struct wire_reader *r, const struct field *f, void *to)
{
    size_t len = f->kind == FIELD_IS_REST ? r->left : get_u32(r);
    struct command_bytes bytes;

    if (f->kind == FIELD_IS_TEXT && len == NULL_LENGTH) {
        return f->optional;
    }
    if (!is_within(f, len)) {
        return false;
    }
    bytes = bytes_at(get_bytes(r, len), len);
    memcpy(to, &bytes, sizeof bytes);
    return bytes.p != NULL &&
           (f->kind != FIELD_IS_TEXT || memchr(bytes.p, 0, len) == NULL);
}

static bool get_id(struct wire_reader *r, const struct field *f, void *to)
{
    size_t len = f->kind == FIELD_IS_DIGEST ? get_u32(r) : f->max;
    const uint8_t *p;

    if (len != f->max) {
        return len == 0 && f->optional;
    }
    p = get_bytes(r, len);
    memcpy(to, &p, sizeof p);
    return true;
}

static bool get_array(struct wire_reader *r, const struct field *f, void *to)
{
    const uint8_t *p = get_bytes(r, f->size);

    if (p != NULL) {
        memcpy(to, p, f->size);
    }
    return true;
}

static void skip_item(struct field_decoder *d, const struct field *fields)
{
    _Alignas(max_align_t) uint8_t item[FIELD_ITEM_MAX] = {0};
    uint16_t *role_at = d->role_at;

    d->role_at = NULL;
    field_decode(d, fields, item);
    d->role_at = role_at;
}

static bool get_items(struct field_decoder *d, const struct field *f,
                      struct command_list *list)
{
    CHECK(f->size <= FIELD_ITEM_MAX);
    *list = (struct command_list){.item_size = f->size, .fields = f->fields()};
    list->count = get_u32(&d->r);
    if (!is_within(f, list->count)) {
        return false;
    }
    list->encoded.p = d->r.p;
    for (size_t i = 0; i < list->count && wire_ok(&d->r); i++) {
        skip_item(d, list->fields);
    }
    list->encoded.len = (size_t)(d->r.p - list->encoded.p);
    return true;
}

static bool get_field(struct field_decoder *d, const struct field *f,
                      void *member)
{
    switch (f->kind) {
        case FIELD_IS_NUMBER:
            return get_number(&d->r, f, member);
        case FIELD_IS_TEXT:
        case FIELD_IS_BLOB:
        case FIELD_IS_REST:
            return get_string(&d->r, f, member);
        case FIELD_IS_ID:
        case FIELD_IS_DIGEST:
            return get_id(&d->r, f, member);
        case FIELD_IS_ARRAY:
            return get_array(&d->r, f, member);
        case FIELD_IS_STRUCT:
            field_decode(d, f->fields(), member);
            return true;
        case FIELD_IS_ITEMS:
            return get_items(d, f, member);
        default:
            return true;
    }
}

void field_decode(struct field_decoder *d, const struct field *fields, void *to)
{
    for (const struct field *f = fields; f->kind != FIELD_IS_END; f++) {
        void *member = (uint8_t *)to + f->offset;
        uint32_t format;

        if (!get_field(d, f, member) || d->r.failed ||
            (f->valid != NULL && !f->valid(member))) {
            d->failed = d->failed != NULL ? d->failed : f->name;
            wire_fail(&d->r);
            return;
        }
        format = f->format != NULL ? f->format(member) : 0;
        d->format = format > d->format ? format : d->format;
        if (d->role_at != NULL) {
            d->role_at[f->role] = (uint16_t)((uint8_t *)member - d->base);
        }
        f += skips(f, member);
    }
}

/* ---- items ---- */

/* Decodes the first item into @item, unless that is NULL. */
static struct command_bytes take_item(struct command_list *rest, void *item)
{
    struct command_bytes all = rest->encoded;
    struct field_decoder d = {.failed = NULL};

    CHECK(rest->count > 0);
    wire_init(&d.r, all.p, all.len);
    if (item != NULL) {
        field_decode(&d, rest->fields, item);
    } else {
        skip_item(&d, rest->fields);
    }
    CHECK(wire_ok(&d.r));
    rest->count--;
    rest->encoded = bytes_at(d.r.p, d.r.left);
    return bytes_at(all.p, all.len - d.r.left);
}

bool field_next(struct command_list *rest, void *item, size_t item_size)
{
    if (rest->count == 0) {
        return false;
    }
    CHECK(item_size == rest->item_size);
    memset(item, 0, item_size);
    take_item(rest, item);
    return true;
}

struct command_bytes field_next_encoded(struct command_list *rest)
{
    return take_item(rest, NULL);
}
