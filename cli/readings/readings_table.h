/* readings_table.h: the columns of a table of readings, and the cells of a row.
 *
 * The columns are time, received, device and key, then one for each chosen
 * member, and last rest, a JSON object of the members that fit no column.
 *
 * Threads: only one thread at a time may use a table, survey or row.
 */
#ifndef GODWIT_CLI_READINGS_TABLE_H
#define GODWIT_CLI_READINGS_TABLE_H

#include "base/buf.h"
#include "cli/readings/parquet.h"

struct json_writer;
struct reading;

#define READINGS_LEADING 4 /* columns before those of members */
#define READINGS_NAME_MAX 128

struct readings_table {
    struct parquet_column columns[PARQUET_COLUMNS_MAX];
    size_t count;
    /* Too few readings were seen: a further survey may add columns, and change
     * the types that were only guessed. */
    bool is_open;
    bool guessed[PARQUET_COLUMNS_MAX];
};

void readings_table_init(struct readings_table *t);
void readings_table_free(struct readings_table *t);
/* Returns true for the name of a column that every table has. */
bool readings_table_reserves(const char *name);

/* Adds a column or changes its type, as @spec says: "NAME:TYPE". Returns
 * ERR_BAD_INPUT with the reason. */
int readings_table_set(struct readings_table *t, const char *spec,
                       struct err *err);
/* Writes the array "columns", with a spec for each member's column. */
void readings_table_write(const struct readings_table *t,
                          struct json_writer *w);

/* A survey proposes a column for each member that it sees, while there is room.
 */
struct readings_survey {
    struct readings_table table;
    uint64_t votes[PARQUET_COLUMNS_MAX][PARQUET_BOOLEAN + 1];
    uint64_t readings;
};
/* Each column gets the type that most of its values have. */
void readings_survey_add(struct readings_survey *s, const struct reading *r);
/* Adds the proposed columns that @t lacks, as far as it has room, and corrects
 * its guesses. */
void readings_survey_apply(const struct readings_survey *s,
                           struct readings_table *t);

/* A report names only this many of the members that went into rest. */
#define READINGS_MISFITS_MAX 8

/* Holds one row at a time, and counts the misfits of all. It starts as zeros.
 */
struct readings_row {
    struct parquet_cell cells[PARQUET_COLUMNS_MAX];
    struct buf rest;
    uint64_t misfits; /* values */
    char *misfit_names[READINGS_MISFITS_MAX + 1];
};
/* The cells are valid as long as @r is. */
void readings_row_fill(struct readings_row *row, const struct readings_table *t,
                       const struct reading *r);
void readings_row_free(struct readings_row *row);

#endif
