/* field.h: describes the members of a struct, so that one encoder and one
 * decoder serve all commands.
 *
 * FIELD_LIST follows a struct, and names its members in the order in which the
 * log has them. Most FIELD_* macros take the member, then its lowest and
 * highest value or length, and then any of .optional, .role, .valid and .format
 * (struct field). docs/internals/DISK.md gives the encoding.
 *
 * Decoding copies no bytes, so a decoded struct points into the encoding.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_FIELD_H
#define GODWIT_META_FIELD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "base/buf.h"
#include "base/wire.h"

/* A byte string that points into memory owned by somebody else. */
struct command_bytes {
    const uint8_t *p; /* NULL: not given */
    size_t len;
};

static inline struct command_bytes bytes_at(const void *p, size_t len)
{
    return (struct command_bytes){p, len};
}

/* @text may be NULL. */
static inline struct command_bytes bytes_of(const char *text)
{
    return bytes_at(text, text != NULL ? strlen(text) : 0);
}

static inline struct command_bytes bytes_of_buf(const struct buf *b)
{
    return bytes_at(b->data, b->len);
}

/* Returns the @i-th number of an array of u64. */
static inline uint64_t command_u64(const struct command_bytes *all, size_t i)
{
    return load_u64(all->p + i * sizeof(uint64_t));
}

/* A list of items. The encoder takes them from @array, or else from @encoded.
 * The decoder gives @encoded, which COMMAND_NEXT reads. */
struct command_list {
    size_t count;
    const void *array;
    size_t item_size;
    struct command_bytes encoded;
    const struct field *fields; /* of an item; set by the decoder */
};
#define COMMAND_LIST(items, n) \
    ((struct command_list){    \
        .count = (n), .array = (items), .item_size = sizeof *(items)})
/* Takes the first item off the decoded list @rest, and stores it in *@item.
 * Returns false if the list is empty. */
#define COMMAND_NEXT(rest, item) field_next(rest, item, sizeof *(item))
bool field_next(struct command_list *rest, void *item, size_t item_size);
/* Like COMMAND_NEXT on a list that is not empty, but returns the encoding. */
struct command_bytes field_next_encoded(struct command_list *rest);

/* What a field means to code that handles every command alike. */
enum field_role {
    AS_NOTHING,
    AS_BUCKET,
    AS_KEY,
    AS_TIME,
    AS_ITEMS,
    /* These select the partition of a command without a key. */
    AS_UPLOAD,
    AS_BODY,
    /* The audit log shows these, of a URL only the host, and of a value and of
     * settings only the digest. */
    AS_NAME,
    AS_OWNER,
    AS_ACCESS_KEY,
    AS_ADDRESS,
    AS_URL,
    AS_NOTE,
    AS_VALUE,
    AS_SETTINGS,
    AS_VERSION,
    AS_DEVICE,
    FIELD_ROLES
};

enum field_kind {
    FIELD_IS_END,
    FIELD_IS_NUMBER,
    FIELD_IS_TEXT,
    FIELD_IS_BLOB,
    FIELD_IS_REST,
    FIELD_IS_ID,
    FIELD_IS_DIGEST,
    FIELD_IS_ARRAY,
    FIELD_IS_STRUCT,
    FIELD_IS_ITEMS,
    FIELD_IS_IF,
    FIELD_IS_WHOLE,
};

struct field {
    enum field_kind kind;
    const char *name;
    size_t offset;
    size_t size;                         /* of the member, or of one item */
    size_t width;                        /* of a number in the log */
    const struct field *(*fields)(void); /* of a struct, or of an item */
    uint64_t min, max;
    bool optional; /* a text or digest may be NULL */
    enum field_role role;
    /* Both get the decoded member. The second returns the program format
     * (meta/format.h) that this value needs, or 0. */
    bool (*valid)(const void *member);
    uint32_t (*format)(const void *member);
};

#define FIELD_ITEM_MAX 64 /* bytes of an item's struct */

/* Defines command_NAME_fields, which describes struct command_NAME. */
#define FIELD_LIST(name, ...)                                       \
    static inline const struct field *command_##name##_fields(void) \
    {                                                               \
        typedef struct command_##name self __attribute__((unused)); \
        static const struct field list[] = {__VA_ARGS__, {0}};      \
        return list;                                                \
    }

/* clang-format off */
#define FIELD_OF(is, m, ...) \
    {is, #m, offsetof(self, m), sizeof(((self *)0)->m), __VA_ARGS__}
/* Does not compile unless the member @m has @type. */
#define FIELD_AS(is, type, m, ...) \
    FIELD_OF(_Generic(&((self *)0)->m, type *: is), m, __VA_ARGS__)

#define FIELD_ANY 0, UINT64_MAX
#define FIELD_SIGNED 0, INT64_MAX /* fits a column of the database */
#define FIELD_NUMBER(m, n, ...) \
    FIELD_OF(FIELD_IS_NUMBER, m, .width = n, .min = __VA_ARGS__)
#define FIELD_U8(m, ...) FIELD_NUMBER(m, 1, __VA_ARGS__)
#define FIELD_U16(m, ...) FIELD_NUMBER(m, 2, __VA_ARGS__)
#define FIELD_U32(m, ...) FIELD_NUMBER(m, 4, __VA_ARGS__)
#define FIELD_U64(m, ...) FIELD_NUMBER(m, 8, __VA_ARGS__)
#define FIELD_BOOL(m) FIELD_U8(m, 0, 1)
#define FIELD_TIME(m) FIELD_U64(m, FIELD_SIGNED, .role = AS_TIME)

/* A length, and that many bytes. A text has no NUL. */
#define FIELD_TEXT(m, ...) \
    FIELD_AS(FIELD_IS_TEXT, struct command_bytes, m, .min = __VA_ARGS__)
#define FIELD_BLOB(m, ...) \
    FIELD_AS(FIELD_IS_BLOB, struct command_bytes, m, .min = __VA_ARGS__)
/* All bytes that are left. */
#define FIELD_REST(m, ...) \
    FIELD_AS(FIELD_IS_REST, struct command_bytes, m, .min = __VA_ARGS__)
/* These point to a fixed number of bytes, which is their only limit. The log
 * has an id without a length, and a digest as a blob. */
#define FIELD_ID(m, ...) \
    FIELD_AS(FIELD_IS_ID, const uint8_t *, m, .max = __VA_ARGS__)
#define FIELD_DIGEST(m, ...) \
    FIELD_AS(FIELD_IS_DIGEST, const uint8_t *, m, .max = __VA_ARGS__)
/* An array of bytes in the struct itself. The log has it like an id. */
#define FIELD_ARRAY(m) FIELD_OF(FIELD_IS_ARRAY, m, .min = 0)

/* The fields of a struct command_OF. */
#define FIELD_STRUCT(m, of) \
    FIELD_AS(FIELD_IS_STRUCT, struct command_##of, m, \
             .fields = command_##of##_fields)
/* A count, and that many of struct command_OF. */
#define FIELD_ITEMS(...) FIELD_ITEMS_AS(AS_ITEMS, __VA_ARGS__)
#define FIELD_ITEMS_AS(as, m, of, ...) \
    {_Generic(&((self *)0)->m, struct command_list *: FIELD_IS_ITEMS), #m, \
     offsetof(self, m), sizeof(struct command_##of), .role = as, \
     .fields = command_##of##_fields, .min = __VA_ARGS__}

/* The log has the next field only if the earlier number @m has this value. */
#define FIELD_IF(m, value) FIELD_OF(FIELD_IS_IF, m, .min = value)
/* Takes no room in the log. Its .valid and .format get the whole struct, and an
 * error has this name. */
#define FIELD_WHOLE(what, ...) {FIELD_IS_WHOLE, what, .offset = 0, __VA_ARGS__}
/* clang-format on */

/* Appends the struct at @from. It checks no limits: the decoder does, before a
 * command is admitted to the log. */
void field_encode(struct buf *out, const struct field *fields,
                  const void *from);

struct field_decoder {
    struct wire_reader r;
    const char *failed; /* the name of the first bad field */
    uint32_t format;    /* the highest that a value needs */
    /* If @role_at is not NULL, it gets the offset from @base of the member that
     * has each role. */
    uint16_t *role_at;
    const uint8_t *base;
};
/* Fills the zeroed struct at @to. On bad input, @d->r fails. */
void field_decode(struct field_decoder *d, const struct field *fields,
                  void *to);

#endif
