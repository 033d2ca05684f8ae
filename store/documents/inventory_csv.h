/* inventory_csv.h: the lines of an inventory report.
 *
 * Every value is quoted. Keys, version ids and ETags are URL-encoded, including
 * a '-' at the start, so that no spreadsheet takes one for a formula.
 *
 * Source: AWS S3 User Guide, "Amazon S3 Inventory list".
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_STORE_INVENTORY_CSV_H
#define GODWIT_STORE_INVENTORY_CSV_H

#include <stdbool.h>

struct buf;
struct meta_list_entry;
struct meta_object;
struct s3_inventory;

struct inventory_line {
    const char *bucket;
    const struct meta_list_entry *entry;
    const char *version_id;
    const char *replication;          /* its status, or "" */
    const struct meta_object *object; /* see inventory_csv_needs_object */
};

/* Returns true if a column needs more than a listing gives. Otherwise the
 * line's @object may be zeroed. */
bool inventory_csv_needs_object(const struct s3_inventory *c);
/* Appends the names of the columns, as the manifest's fileSchema has them. */
void inventory_csv_schema(const struct s3_inventory *c, struct buf *out);
void inventory_csv_line(const struct s3_inventory *c,
                        const struct inventory_line *line, struct buf *out);

#endif
