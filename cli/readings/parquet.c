#include "cli/readings/parquet.h"

#include <stdlib.h>
#include <string.h>
#include <zstd.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "base/files/fs.h"
#include "base/mem.h"
#include "base/wire.h"
#include "crypto/digest.h"

#define MAGIC "PAR1"
#define MARK_KEY "godwit.mark"
#define LEVEL 3

/* The numbers of parquet.thrift. */
enum { PLAIN = 0, RLE = 3, CODEC_ZSTD = 6, OPTIONAL = 1, DATA_PAGE = 0 };
enum { CONVERTED_UTF8 = 0, CONVERTED_TIMESTAMP_MILLIS = 9 };
static const int physical[] = {[PARQUET_BOOLEAN] = 0,
                               [PARQUET_INTEGER] = 2,
                               [PARQUET_TIME] = 2,
                               [PARQUET_DOUBLE] = 5,
                               [PARQUET_TEXT] = 6};

/* One column of the open row group. */
struct chunk {
    struct buf present; /* one bit for each row */
    struct buf values;
    uint64_t count; /* of values */
    int64_t min, max;
};

struct parquet {
    const struct parquet_column *columns;
    size_t count;
    int fd;
    ZSTD_CCtx *zstd;
    struct chunk *chunks;
    uint64_t group_rows;
    size_t group_bytes;
    uint64_t rows, offset;
    uint32_t crc;      /* of what is written */
    struct buf groups; /* the footer's entries for the finished row groups */
    size_t group_count;
};

/* ---- Thrift's compact protocol ---- */

enum { T_TRUE = 1, T_I32 = 5, T_I64, T_BINARY = 8, T_LIST, T_STRUCT = 12 };

/* An open struct. Its fields must be written in ascending order. */
struct thrift {
    struct buf *out;
    unsigned last;
};

static void put_varint(struct buf *out, uint64_t v)
{
    for (; v >= 0x80; v >>= 7) {
        put_u8(out, (uint8_t)(v | 0x80));
    }
    put_u8(out, (uint8_t)v);
}

static void put_signed(struct buf *out, int64_t v)
{
    put_varint(out, v < 0 ? ~((uint64_t)v << 1) : (uint64_t)v << 1);
}

static void put_binary(struct buf *out, const void *p, size_t len)
{
    put_varint(out, len);
    buf_append(out, p, len);
}

static struct buf *field(struct thrift *t, unsigned id, unsigned type)
{
    CHECK(id > t->last && id - t->last <= 15);
    put_u8(t->out, (uint8_t)((id - t->last) << 4 | type));
    t->last = id;
    return t->out;
}

static void field_i32(struct thrift *t, unsigned id, int64_t v)
{
    CHECK(v >= INT32_MIN && v <= INT32_MAX);
    put_signed(field(t, id, T_I32), v);
}

static void field_i64(struct thrift *t, unsigned id, uint64_t v)
{
    put_signed(field(t, id, T_I64), (int64_t)v);
}

static void field_text(struct thrift *t, unsigned id, const char *text)
{
    put_binary(field(t, id, T_BINARY), text, strlen(text));
}

/* The caller appends the @count items. */
static void field_list(struct thrift *t, unsigned id, unsigned type,
                       size_t count)
{
    put_u8(field(t, id, T_LIST),
           (uint8_t)((count < 15 ? count : 15) << 4 | type));
    if (count >= 15) {
        put_varint(t->out, count);
    }
}

static struct thrift field_struct(struct thrift *t, unsigned id)
{
    return (struct thrift){field(t, id, T_STRUCT), 0};
}

static void end(const struct thrift *t)
{
    put_u8(t->out, 0);
}

/* Writes a union whose member @id is an empty struct. */
static void put_choice(struct thrift choice, unsigned id)
{
    struct thrift empty = field_struct(&choice, id);

    end(&empty);
    end(&choice);
}

/* ---- pages ---- */

static int emit(struct parquet *p, const void *bytes, size_t len,
                struct err *err)
{
    p->offset += len;
    p->crc = crc32c(p->crc, bytes, len);
    return fs_write_all(p->fd, bytes, len) == 0 ? 0 : err_errno(err, "write");
}

/* The definition levels are a single bit-packed run. */
static void put_page_body(const struct chunk *c, struct buf *out)
{
    put_u32(out, 0);
    put_varint(out, c->present.len << 1 | 1);
    buf_append(out, c->present.data, c->present.len);
    store_u32(out->data, (uint32_t)(out->len - 4));
    buf_append(out, c->values.data, c->values.len);
}

static void put_page_header(uint64_t rows, size_t body_len,
                            const struct buf *packed, struct buf *out)
{
    struct thrift header = {out, 0}, data;
    uint8_t crc[DIGEST_MAX];

    digest_of(DIGEST_CRC32, packed->data, packed->len, crc);
    field_i32(&header, 1, DATA_PAGE);
    field_i32(&header, 2, (int64_t)body_len);
    field_i32(&header, 3, (int64_t)packed->len);
    field_i32(&header, 4, (int32_t)__builtin_bswap32(load_u32(crc)));
    data = field_struct(&header, 5);
    field_i32(&data, 1, (int64_t)rows);
    field_i32(&data, 2, PLAIN);
    field_i32(&data, 3, RLE);
    field_i32(&data, 4, RLE);
    end(&data);
    end(&header);
}

/* Appends the ColumnChunk of a page that is about to be written. */
static void describe_chunk(struct parquet *p, size_t i, size_t size,
                           size_t packed_size)
{
    const struct parquet_column *column = &p->columns[i];
    const struct chunk *c = &p->chunks[i];
    struct thrift chunk = {&p->groups, 0}, meta, statistics;

    field_i64(&chunk, 2, 0);
    meta = field_struct(&chunk, 3);
    field_i32(&meta, 1, physical[column->type]);
    field_list(&meta, 2, T_I32, 2);
    put_signed(meta.out, PLAIN);
    put_signed(meta.out, RLE);
    field_list(&meta, 3, T_BINARY, 1);
    put_binary(meta.out, column->name, strlen(column->name));
    field_i32(&meta, 4, CODEC_ZSTD);
    field_i64(&meta, 5, p->group_rows);
    field_i64(&meta, 6, size);
    field_i64(&meta, 7, packed_size);
    field_i64(&meta, 9, p->offset);
    statistics = field_struct(&meta, 12);
    field_i64(&statistics, 3, p->group_rows - c->count);
    if (column->type == PARQUET_TIME && c->count > 0) {
        put_binary(field(&statistics, 5, T_BINARY), &c->max, sizeof c->max);
        put_binary(field(&statistics, 6, T_BINARY), &c->min, sizeof c->min);
    }
    end(&statistics);
    end(&meta);
    end(&chunk);
}

/* Writes and empties a chunk, and adds its uncompressed size to *@size. */
static int write_chunk(struct parquet *p, size_t i, uint64_t *size,
                       struct err *err)
{
    struct chunk *c = &p->chunks[i];
    struct buf body = {0}, packed = {0}, page = {0};
    int rc;

    put_page_body(c, &body);
    buf_reserve(&packed, ZSTD_compressBound(body.len));
    packed.len = ZSTD_compressCCtx(p->zstd, packed.data, packed.cap, body.data,
                                   body.len, LEVEL);
    CHECK(!ZSTD_isError(packed.len));
    put_page_header(p->group_rows, body.len, &packed, &page);
    describe_chunk(p, i, page.len + body.len, page.len + packed.len);
    *size += page.len + body.len;
    buf_append(&page, packed.data, packed.len);
    rc = emit(p, page.data, page.len, err);
    buf_free(&body);
    buf_free(&packed);
    buf_free(&page);
    buf_free(&c->present);
    buf_free(&c->values);
    c->count = 0;
    return rc;
}

static int end_group(struct parquet *p, struct err *err)
{
    struct thrift group = {&p->groups, 0};
    uint64_t size = 0;
    int rc = p->offset == 0 ? emit(p, MAGIC, 4, err) : 0;

    if (p->group_rows == 0) {
        return rc;
    }
    field_list(&group, 1, T_STRUCT, p->count);
    for (size_t i = 0; i < p->count && rc == 0; i++) {
        rc = write_chunk(p, i, &size, err);
    }
    field_i64(&group, 2, size);
    field_i64(&group, 3, p->group_rows);
    end(&group);
    p->group_count++;
    p->group_rows = 0;
    p->group_bytes = 0;
    return rc;
}

/* ---- rows ---- */

static void put_bit(struct buf *bits, uint64_t at, bool bit)
{
    if (at % 8 == 0) {
        put_u8(bits, 0);
    }
    bits->data[at / 8] |= (uint8_t)((unsigned)bit << at % 8);
}

static void put_value(struct chunk *c, enum parquet_type type,
                      const struct parquet_cell *cell)
{
    if (type == PARQUET_TEXT) {
        put_blob(&c->values, cell->text, strlen(cell->text));
    } else if (type == PARQUET_DOUBLE) {
        buf_append(&c->values, &cell->number, sizeof cell->number);
    } else if (type == PARQUET_BOOLEAN) {
        put_bit(&c->values, c->count, cell->integer != 0);
    } else {
        put_u64(&c->values, (uint64_t)cell->integer);
        if (c->count == 0 || cell->integer < c->min) {
            c->min = cell->integer;
        }
        if (c->count == 0 || cell->integer > c->max) {
            c->max = cell->integer;
        }
    }
    c->count++;
}

int parquet_add(struct parquet *p, const struct parquet_cell *row,
                struct err *err)
{
    for (size_t i = 0; i < p->count; i++) {
        struct chunk *c = &p->chunks[i];
        size_t before = c->present.len + c->values.len;
        put_bit(&c->present, p->group_rows, row[i].is_set);
        if (row[i].is_set) {
            put_value(c, p->columns[i].type, &row[i]);
        }
        p->group_bytes += c->present.len + c->values.len - before;
    }
    p->group_rows++;
    p->rows++;
    return p->group_bytes >= PARQUET_GROUP_BYTES ? end_group(p, err) : 0;
}

/* ---- the footer ---- */

static void describe_column(const struct parquet_column *column,
                            struct buf *out)
{
    struct thrift element = {out, 0};

    field_i32(&element, 1, physical[column->type]);
    field_i32(&element, 3, OPTIONAL);
    field_text(&element, 4, column->name);
    if (column->type == PARQUET_TEXT) {
        field_i32(&element, 6, CONVERTED_UTF8);
        put_choice(field_struct(&element, 10), 1); /* STRING */
    } else if (column->type == PARQUET_TIME) {
        struct thrift logical, timestamp;
        field_i32(&element, 6, CONVERTED_TIMESTAMP_MILLIS);
        logical = field_struct(&element, 10);
        timestamp = field_struct(&logical, 8);
        field(&timestamp, 1, T_TRUE);               /* isAdjustedToUTC */
        put_choice(field_struct(&timestamp, 2), 1); /* MILLIS */
        end(&timestamp);
        end(&logical);
    }
    end(&element);
}

static void put_footer(const struct parquet *p, const char *mark,
                       struct buf *out)
{
    struct thrift file = {out, 0}, root = {out, 0}, pair = {out, 0};
    char *checked;

    field_i32(&file, 1, 1);
    field_list(&file, 2, T_STRUCT, p->count + 1);
    field_text(&root, 4, "schema");
    field_i32(&root, 5, (int64_t)p->count);
    end(&root);
    for (size_t i = 0; i < p->count; i++) {
        describe_column(&p->columns[i], out);
    }
    field_i64(&file, 3, p->rows);
    field_list(&file, 4, T_STRUCT, p->group_count);
    buf_append(out, p->groups.data, p->groups.len);
    field_list(&file, 5, T_STRUCT, 1);
    field_text(&pair, 1, MARK_KEY);
    checked = mem_printf("%s/%08x", mark, crc32c(p->crc, out->data, out->len));
    CHECK(strlen(checked) < PARQUET_MARK_SIZE);
    field_text(&pair, 2, checked);
    free(checked);
    end(&pair);
    field_text(&file, 6, "godwit version " GODWIT_VERSION);
    field_list(&file, 7, T_STRUCT, p->count);
    for (size_t i = 0; i < p->count; i++) {
        put_choice((struct thrift){out, 0}, 1); /* TYPE_ORDER */
    }
    end(&file);
}

int parquet_finish(struct parquet *p, const char *mark, struct err *err)
{
    struct buf footer = {0};
    int rc = end_group(p, err);

    if (rc == 0) {
        put_footer(p, mark, &footer);
        put_u32(&footer, (uint32_t)footer.len);
        buf_str(&footer, MAGIC);
        rc = emit(p, footer.data, footer.len, err);
    }
    buf_free(&footer);
    return rc;
}

/* Names and values may imitate the key, but they all precede the real one. */
size_t parquet_find_mark(const void *tail, size_t len,
                         char mark[PARQUET_MARK_SIZE])
{
    static const char key[] = MARK_KEY "\x18"; /* the next field's head */
    const uint8_t *bytes = tail;

    if (len < sizeof key || memcmp(bytes + len - 4, MAGIC, 4) != 0) {
        return 0;
    }
    for (size_t after = len; after >= sizeof key; after--) {
        size_t mark_len = bytes[after - 1];
        if (memcmp(bytes + after - sizeof key, key, sizeof key - 1) == 0 &&
            mark_len < PARQUET_MARK_SIZE && mark_len <= len - after) {
            memcpy(mark, bytes + after, mark_len);
            mark[mark_len] = '\0';
            return after - 2; /* the field's head and its length */
        }
    }
    return 0;
}

/* ---- life ---- */

struct parquet *parquet_new(const struct parquet_column *columns, size_t count,
                            int fd)
{
    struct parquet *p = mem_alloc(sizeof *p);

    CHECK(count > 0 && count <= PARQUET_COLUMNS_MAX);
    p->columns = columns;
    p->count = count;
    p->fd = fd;
    p->chunks = mem_calloc(count, sizeof *p->chunks);
    p->zstd = ZSTD_createCCtx();
    CHECK(p->zstd != NULL);
    return p;
}

void parquet_free(struct parquet *p)
{
    for (size_t i = 0; i < p->count; i++) {
        buf_free(&p->chunks[i].present);
        buf_free(&p->chunks[i].values);
    }
    free(p->chunks);
    buf_free(&p->groups);
    ZSTD_freeCCtx(p->zstd);
    free(p);
}
