/* version_name.h: the names of versions, and the S3 ids that they stand for.
 *
 * A version has two 64-bit values. Its *number* gives its position among the
 * versions of its key in this catalogue. Its *name* is the internal form of its
 * S3 version id. Commands and reads use the name to find the version.
 *
 * Both values are needed. The number comes from a position in the Raft log of
 * the version's partition, so it normally shows whether the version is older
 * than an erasure request (version_order.h explains the exception). A replica
 * therefore gets its own number in the store that receives it, but keeps the
 * version's id.
 *
 * In the table below, SHARED and HASHED stand for the bits META_VERSION_SHARED
 * and META_VERSION_HASHED:
 *
 *     name                    S3 version id
 *     META_VERSION_NULL       "null"
 *     less than SHARED        16 hex digits; the name usually equals the number
 *     SHARED set              a UUID that contains the name
 *     SHARED and HASHED set   another store's id; the name is a hash of that id
 *
 * A replicated bucket makes a SHARED name by adding an offset to the number.
 * The offset differs for each site, so no two stores give out the same id. If a
 * name is a hash, the version's row also stores the text of the id.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_VERSION_NAME_H
#define GODWIT_META_VERSION_NAME_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define META_VERSION_CURRENT 0 /* the newest version */
/* Stands for a key's null version, which is the version that was written while
 * versioning was not enabled. */
#define META_VERSION_NULL 1
#define META_VERSION_HASHED ((uint64_t)1 << 60)
#define META_VERSION_SHARED ((uint64_t)1 << 61)
/* If this bit is set in the version argument of meta_version_get, the function
 * finds the version by its internal sequence number instead of its S3 version
 * id. */
#define META_VERSION_NUMBER ((uint64_t)1 << 62)
/* A command returns the id of the version that it created or removed. This bit
 * is set in the returned id if the version is a delete marker. */
#define META_VERSION_MARKER ((uint64_t)1 << 63)

/* The maximum length of an S3 version id. It is enough for the long ids of
 * Backblaze B2. */
#define META_VERSION_ID_MAX 128
/* A version has a "number", which orders the versions of a key, and a "name",
 * which is the internal form of its S3 version id. */

/* This special site id marks a version that was copied from another store by
 * some means other than Godwit's own replication. The value is used in the
 * field @site of a struct command_replica. That struct's field @origin then
 * holds the version's S3 version id, in the internal 64-bit form. */
#define REPLICA_SITE_FOREIGN 1

/* A command carries this struct if its change was replicated from another
 * bucket. Each bucket that takes part in replication is called a *site*. Three
 * values identify a version across sites: the site that created it (@site), its
 * number at that site (@origin), and its modification time. command_link.h
 * describes how commands use this struct. */
struct command_replica {
    /* The site that created the version, or 0 if the change is not
     * replicated. */
    uint64_t site;
    uint64_t origin;
    uint64_t modified_ms;
    uint64_t here; /* the site id of the receiving bucket */
    /* A timestamp for OBJECT_TAGS and OBJECT_HOLD. If two replicated changes
     * conflict, the one with the higher stamp wins. */
    uint64_t stamp;
    uint8_t how; /* OBJECT_DELETE: enum command_replica_how */
    /* The S3 version id that the version had in its original store, or NULL.
     * The version keeps this id in this store. The id is not NUL-terminated. */
    const char *id;
    size_t id_len;
    /* The S3 version id @id, converted to its internal 64-bit form
     * (version_name_of), or 0. This field is not encoded in the command. */
    uint64_t name;
    /* True if the version was migrated from an old store (command_move.h), and
     * so does not count as a replica. This flag is used only together with
     * @id. */
    bool moved;
};

/* Converts the S3 version id @text to its internal 64-bit form, which is called
 * the version's name. Returns 0 if @text is not a valid id. An id from another
 * store is valid if it has 20 to META_VERSION_ID_MAX characters, each of which
 * is a letter, a digit or one of "._-+/=". */
uint64_t version_name_of(const char *text, size_t len);
/* Converts @name, the internal 64-bit form of an S3 version id, to text. This
 * is the inverse of version_name_of. Writes the text to @out, and returns
 * @out. */
const char *version_name_text(uint64_t name, char out[META_VERSION_ID_MAX + 1]);
bool version_name_is_hashed(uint64_t name);

/* Computes the S3 version id for a version in a replicated bucket, and returns
 * the id in its internal 64-bit form (the version's "name"). @number is the
 * version's sequence number in this catalogue. @site is the id that identifies
 * this bucket among the replicating buckets. If one command creates several
 * versions, they get consecutive names. */
uint64_t version_name_shared(uint64_t site, uint64_t number);
/* Converts @name, an S3 version id in its internal 64-bit form, back to the
 * version's number at the site @site. This is the inverse of
 * version_name_shared. */
uint64_t version_name_number(uint64_t site, uint64_t name);

#endif
