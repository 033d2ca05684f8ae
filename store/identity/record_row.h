/* record_row.h: reads and writes those rows of the catalogue's user table that
 * hold settings instead of a user.
 *
 * Such rows store identity providers, people from an LDAP directory, and ended
 * sessions. Their data is kept as named strings in the @about list of an IAM
 * record (iam_record.h).
 *
 * Threads: any; a row belongs to its caller.
 */
#ifndef GODWIT_STORE_RECORD_ROW_H
#define GODWIT_STORE_RECORD_ROW_H

#include <stdbool.h>
#include <stdint.h>

#include "meta/tables/users/meta_user.h"
#include "policy/iam_record.h"

struct buf;
struct err;
struct store;

#define RECORD_ROW_HASH 32 /* hex digits */

struct record_row {
    /* The row as it was read from the catalogue. Its field @policy is NULL if
     * the row has not been stored yet. */
    struct meta_user stored;
    struct iam_record record;
};

/* Makes @out a new, empty row. */
void record_row_init(struct record_row *out, const char *name);
/* Reads the row @name. If @local is set, it reads this server's copy of the
 * catalogue, without waiting for other servers. After ERR_NOT_FOUND, @out is a
 * new, empty row of that name. Call record_row_free even after a failure. */
int record_row_read(const struct store *store, const char *name, bool local,
                    struct record_row *out, struct err *err);
void record_row_free(struct record_row *row);

/* Reads all rows whose names begin with @prefix. Rows that cannot be parsed are
 * skipped. */
int record_rows_read(const struct store *store, const char *prefix,
                     struct record_row **out, size_t *count, struct err *err);
void record_rows_free(struct record_row *rows, size_t count);

/* These three functions look up the entry @key. If the row has no such entry,
 * they return "", 0 and false respectively. */
const char *record_row_text(const struct record_row *row, const char *key);
uint64_t record_row_u64(const struct record_row *row, const char *key);
bool record_row_has(const struct record_row *row, const char *key);
/* These two functions set the entry @key, and return false if the row is full.
 * An empty @text removes the entry. */
bool record_row_set(struct record_row *row, const char *key, const char *text);
bool record_row_set_u64(struct record_row *row, const char *key, uint64_t v);

/* Appends the command that stores @row. The command fails with ERR_EXISTS,
 * ERR_NOT_FOUND or ERR_PRECONDITION if the row has changed since it was read.
 * Returns ERR_BAD_INPUT if the row is too large. */
int record_row_command(const struct record_row *row, uint64_t time_ms,
                       struct buf *out, struct err *err);
/* Proposes that command. */
int record_row_store(struct store *store, const struct record_row *row,
                     uint64_t time_ms, struct err *err);
/* Appends the command that removes @row and its access keys. As with
 * record_row_command, the command fails if the row has changed since it was
 * read. */
void record_row_removal(const struct record_row *row, struct buf *out);
/* Returns true if @rc means that the row changed since it was read. The caller
 * should then read it again and retry. */
bool record_row_is_conflict(int rc);

/* Hashes two strings into RECORD_ROW_HASH hex digits, for use in a row's
 * name. */
void record_row_hash(const char *a, const char *b,
                     char out[RECORD_ROW_HASH + 1]);

#endif
