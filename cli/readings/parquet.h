/* parquet.h: writes a flat table as a Parquet file.
 *
 * Every column may hold nulls. A row group has one page for each column, with
 * plain encoding, zstd and a CRC. The footer gives the range of each column of
 * times, so that a query can skip the file.
 *
 * Source: parquet.thrift and Encodings.md of apache/parquet-format, and the
 * Thrift compact protocol.
 * Threads: only one thread at a time may use a writer.
 */
#ifndef GODWIT_CLI_PARQUET_H
#define GODWIT_CLI_PARQUET_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct err;
struct parquet;

/* A row group ends at this size, which bounds the writer's memory. */
#define PARQUET_GROUP_BYTES ((size_t)16 << 20)
/* These two keep a file's mark within its last PARQUET_TAIL bytes. */
#define PARQUET_COLUMNS_MAX 256
#define PARQUET_MARK_SIZE 128
#define PARQUET_TAIL 1024

enum parquet_type {
    PARQUET_DOUBLE,
    PARQUET_TEXT, /* UTF-8 */
    PARQUET_BOOLEAN,
    PARQUET_INTEGER, /* 64 bits, signed */
    PARQUET_TIME,    /* milliseconds since 1970, in UTC */
};

struct parquet_column {
    char *name;
    enum parquet_type type;
};

struct parquet_cell {
    bool is_set; /* otherwise it is null */
    double number;
    int64_t integer; /* also a time, or a boolean */
    const char *text;
};

/* Starts a file, which is written to @fd. @columns must outlive the writer. */
struct parquet *parquet_new(const struct parquet_column *columns, size_t count,
                            int fd);
void parquet_free(struct parquet *p);

/* Adds a row, which has one cell for each column. */
int parquet_add(struct parquet *p, const struct parquet_cell *row,
                struct err *err);
/* Writes the remaining rows and the footer, which holds the text @mark,
 * a slash, and in hex the CRC-32C of the file up to that field. */
int parquet_finish(struct parquet *p, const char *mark, struct err *err);

/* Finds the mark in @tail, the end of a file. Returns the offset of its
 * field, or 0 unless parquet_finish completed that file. */
size_t parquet_find_mark(const void *tail, size_t len,
                         char mark[PARQUET_MARK_SIZE]);

#endif
