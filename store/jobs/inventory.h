/* inventory.h: the job that writes the inventory reports of buckets.
 *
 * The leader writes a report as soon as a configuration is stored, and then
 * every day or every Sunday, in UTC. A report that fails is tried again after
 * an hour. A report consists of these objects; the checksum is written last:
 *
 *     PREFIX/BUCKET/ID/data/RANDOM.csv.gz
 *     PREFIX/BUCKET/ID/hive/dt=YYYY-MM-DD-HH-MM/symlink.txt
 *     PREFIX/BUCKET/ID/YYYY-MM-DDTHH-MMZ/manifest.json
 *     PREFIX/BUCKET/ID/YYYY-MM-DDTHH-MMZ/manifest.checksum
 *
 * Source: AWS S3 User Guide, "Locating your inventory list".
 * Threads: any that is allowed to block.
 */
#ifndef GODWIT_STORE_INVENTORY_H
#define GODWIT_STORE_INVENTORY_H

struct err;
struct s3_inventory;
struct store;

/* Returns the key PREFIX/BUCKET/ID/@name, which the caller frees. */
char *inventory_key(const char *bucket, const struct s3_inventory *c,
                    const char *name);

/* Checks that the owner of @bucket may write the object @key to the destination
 * bucket of @c. The write is allowed in three cases:
 *
 * - Both buckets have the same owner.
 * - The owner of @bucket is root.
 * - The destination bucket's policy allows the account that owns @bucket.
 *
 * A Deny in the destination bucket's policy overrides all three. If @c names an
 * account, that account must also own the destination bucket. Returns
 * ERR_DENIED if the write is not allowed, and ERR_NO_BUCKET if a bucket is
 * missing. */
int inventory_may_write(struct store *store, const char *bucket,
                        const struct s3_inventory *c, const char *key,
                        struct err *err);

#endif
