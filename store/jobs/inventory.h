/* inventory.h: the job that writes the inventory reports of buckets.
 *
 * The leader writes a report as soon as a configuration is stored, and then
 * every day or every Sunday, in UTC. A report that fails is tried again after
 * an hour. These are its objects, of which the checksum is written last:
 *
 *     PREFIX/BUCKET/ID/data/RANDOM.csv.gz
 *     PREFIX/BUCKET/ID/hive/dt=YYYY-MM-DD-HH-MM/symlink.txt
 *     PREFIX/BUCKET/ID/YYYY-MM-DDTHH-MMZ/manifest.json
 *     PREFIX/BUCKET/ID/YYYY-MM-DDTHH-MMZ/manifest.checksum
 *
 * Source: AWS S3 User Guide, "Locating your inventory list".
 * Threads: any that may block.
 */
#ifndef GODWIT_STORE_INVENTORY_H
#define GODWIT_STORE_INVENTORY_H

struct err;
struct s3_inventory;
struct store;

/* Returns the key PREFIX/BUCKET/ID/@name, which the caller frees. */
char *inventory_key(const char *bucket, const struct s3_inventory *c,
                    const char *name);

/* Checks that the owner of @bucket may write @key to the destination. That
 * bucket must have the same owner, unless the owner is root or its policy
 * allows the owner's account. A Deny in its policy always applies. Returns
 * ERR_DENIED or ERR_NO_BUCKET otherwise. */
int inventory_may_write(struct store *store, const char *bucket,
                        const struct s3_inventory *c, const char *key,
                        struct err *err);

#endif
