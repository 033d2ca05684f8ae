/* readings_folder.h: the folder that holds a table of readings.
 *
 *     _columns.json        {"format": 1, "source": ..., "columns": [...]}
 *     20261226T09.parquet  one for each hour
 *     .godwit-part         the file that is being written
 *
 * With --bare, _columns.json is empty, and its text is in FOLDER_columns.json:
 * polars refuses a folder with any other file that is not empty.
 *
 * A file gets its name only when it is complete and synced. No other name in
 * the folder is ever touched. A lock keeps other runs out.
 *
 * Threads: one at a time.
 */
#ifndef GODWIT_CLI_READINGS_FOLDER_H
#define GODWIT_CLI_READINGS_FOLDER_H

#include "cli/readings/readings_plan.h"
#include "cli/readings/readings_table.h"

#define READINGS_PART ".godwit-part"

struct readings_folder {
    const char *path;
    const char *source;
    const char *shape; /* the options that decide which members there are */
    bool bare;
    char *outside; /* the path of the record if the folder is bare */
    int fd;
    struct buf record;  /* what is recorded */
    struct buf checked; /* the files whose checksum was right, by hour */
};

/* Creates and locks the folder, whose first four fields the caller has set in
 * @f, and adds its recorded columns to @t. *@chosen says whether it has such a
 * record. Another shape than the recorded one opens the table. Returns
 * ERR_BAD_INPUT if it holds something else, or the table of another source, and
 * ERR_LOCKED if it is in use. */
int readings_folder_open(struct readings_folder *f, struct readings_table *t,
                         bool *chosen, struct err *err);
void readings_folder_close(struct readings_folder *f);

/* Records the source and the columns, if they have changed. @t is NULL while
 * the columns are still to be chosen. */
int readings_folder_record(struct readings_folder *f,
                           const struct readings_table *t, struct err *err);

/* Returns false if the hour has no complete and undamaged file. A file is read
 * in full only once while the folder is open, unless it changes. */
bool readings_folder_mark(struct readings_folder *f, uint64_t hour_ms,
                          char mark[PARQUET_MARK_SIZE]);

/* Creates the temporary file. Either commit or abort closes *@fd. */
int readings_folder_begin(struct readings_folder *f, int *fd, struct err *err);
int readings_folder_commit(struct readings_folder *f, int fd, uint64_t hour_ms,
                           struct err *err);
void readings_folder_abort(struct readings_folder *f, int fd);

/* Removes and counts an hour's file, if there is one. */
int readings_folder_remove(struct readings_folder *f, uint64_t hour_ms,
                           uint64_t *removed, struct err *err);
/* Removes the files of the hours that @p lacks, and counts them. */
int readings_folder_prune(struct readings_folder *f,
                          const struct readings_plan *p, uint64_t *removed,
                          struct err *err);

#endif
