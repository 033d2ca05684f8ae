/* version_name.h: the names of versions, and the S3 ids that they stand for.
 *
 * A version has a *number*, which orders the versions of its key in this
 * catalogue, and a *name*, by which commands and reads find it:
 *
 *     name                S3's version id
 *     META_VERSION_NULL   "null"
 *     below SHARED        16 hex digits; the name is usually the number
 *     with SHARED         a UUID that contains the name
 *     SHARED and HASHED   another store's id; the name is its hash
 *
 * SHARED and HASHED are the bits META_VERSION_* below. A replicated ("linked")
 * bucket makes a SHARED name by adding an offset for its site to the number, so
 * no two stores give out the same id. If a name is a hash, the version's row
 * holds the text of the id.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_VERSION_NAME_H
#define GODWIT_META_VERSION_NAME_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define META_VERSION_CURRENT 0 /* the newest version */
/* A key's null version is the one written while versioning was not enabled. */
#define META_VERSION_NULL 1
#define META_VERSION_HASHED ((uint64_t)1 << 60)
#define META_VERSION_SHARED ((uint64_t)1 << 61)
/* Makes meta_version_get find a version by its number instead of its name. */
#define META_VERSION_NUMBER ((uint64_t)1 << 62)
/* Set in an answer's version if that version is a delete marker. */
#define META_VERSION_MARKER ((uint64_t)1 << 63)

#define META_VERSION_ID_MAX 128 /* fits the long ids of Backblaze B2 */
/* The first format in which a version's name can differ from its number. */
#define META_FORMAT_IDS 8

/* The site id of every version that was not created by a linked Godwit. The
 * field @origin of such a version holds its name. */
#define REPLICA_SITE_FOREIGN 1

/* Marks a change as replicated from another bucket, called a *site*. A version
 * is identified by the site that created it, its number there and its time.
 * command_link.h describes how commands use this. */
struct command_replica {
    uint64_t site; /* the site that created the version; 0: not replicated */
    uint64_t origin;
    uint64_t modified_ms;
    uint64_t here;  /* the site id of the receiving bucket */
    uint64_t stamp; /* OBJECT_TAGS, OBJECT_HOLD: the higher stamp wins */
    uint8_t how;    /* OBJECT_DELETE: enum command_replica_how */
    /* These need META_FORMAT_IDS. */
    /* The S3 version id that the version keeps (not NUL-terminated), or
     * NULL. */
    const char *id;
    size_t id_len;
    uint64_t name; /* the name for @id, or 0; it is not encoded */
    /* Used only with @id. The version was migrated from an old store
     * (command_move.h), and does not count as a replica. */
    bool moved;
};

/* Returns the name of the version id @text, or 0 if that is not a valid id.
 * Other stores' ids have 20 or more characters of A-Z a-z 0-9 . _ - + / =. */
uint64_t version_name_of(const char *text, size_t len);
/* Writes an id for which version_name_of returns @name, and returns @out. */
const char *version_name_text(uint64_t name, char out[META_VERSION_ID_MAX + 1]);
bool version_name_is_hashed(uint64_t name);

/* Returns the name that the linked bucket @site gives to its version @number.
 * The versions of one command get consecutive names. */
uint64_t version_name_shared(uint64_t site, uint64_t number);
/* The reverse of version_name_shared. */
uint64_t version_name_number(uint64_t site, uint64_t name);

#endif
