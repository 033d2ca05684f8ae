/* command_away.h: bytes that are stored in a remote store, and storage classes.
 *
 * A body or part is *away* if its manifest has version 4, which names an object
 * in a remote's bucket instead of chunks on the drives (docs/DISK.md gives the
 * encoding). Every command that takes a manifest accepts this version, once the
 * cluster's format is META_FORMAT_AWAY. There are two forms:
 *
 *   plain    The bytes are a range of an object that somebody else stored.
 *            They are never deleted from the remote.
 *   sealed   This store uploaded the bytes for a storage class, encrypted and
 *            under a random name. The manifest holds the only data key. A row
 *            of the table "away" tracks them from before the upload until after
 *            their deletion:
 *
 *                BEGUN -> USED -> RELEASED -> DOOMED -> (no row)
 *                  \-------\--------------------^  (abandoned, or erased)
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_COMMAND_AWAY_H
#define GODWIT_META_COMMAND_AWAY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "meta/command/command.h"
#include "meta/command/command_link.h"

#define META_FORMAT_AWAY 8 /* the program's format (format.h) */

#define META_AWAY_ID 16
#define META_AWAY_PLACE_MAX 127
#define META_AWAY_BUCKET_MAX 255
#define META_AWAY_VERSION_MAX 1024 /* as on AWS */
#define META_AWAY_ETAG_MAX 127
#define META_AWAY_WRAPPED_MAX 128
#define META_AWAY_SHIFT_MIN 20
#define META_AWAY_SHIFT_MAX 32   /* 2^32 bytes fit into one PUT */
#define META_AWAY_BATCH_MAX 1000 /* ids in one command */

#define META_CLASS_NAME_MAX 63
#define META_CLASS_DOCUMENT_MAX 4096
#define META_CLASSES_MAX 64 /* storage classes in a cluster */

struct meta_away {
    /* This id is random, except that bytes 8 to 10 are zero. It takes the place
     * of a run's id. */
    uint8_t id[META_AWAY_ID];
    uint64_t bytes; /* size of this body or part, at least 1 */
    /* Usage is counted under this name (meta_away.h). Sealed bytes use their
     * storage class. Plain bytes may use any name that contains a '/'. */
    char place[META_AWAY_PLACE_MAX + 1];
    char remote[META_REMOTE_NAME_MAX + 1];
    char bucket[META_AWAY_BUCKET_MAX + 1];
    /* The remote object's key or, for sealed bytes, the prefix of the keys of
     * their pieces. */
    char key[META_KEY_MAX + 1];
    bool sealed;

    /* Plain bytes only: */
    char version[META_AWAY_VERSION_MAX + 1]; /* "": the current version */
    char etag[META_AWAY_ETAG_MAX + 1]; /* without quotes; "": not checked */
    uint64_t offset;       /* where the bytes begin in the remote object */
    uint64_t object_bytes; /* the size of the whole remote object */
    bool has_md5;          /* @md5 is the MD5 of exactly these @bytes */
    uint8_t md5[16];

    /* These fields are for sealed bytes only. @wrapped and @copy point into the
     * manifest that was decoded. */
    uint8_t piece_shift; /* each remote object holds 2^piece_shift bytes */
    /* The data key. It is empty in a row of the table "away". */
    struct command_bytes wrapped;
    struct command_bytes copy; /* manifest of a restored copy on the drives */
};

/* Returns true if @manifest, which may be NULL, has version 4. */
bool command_is_away(const void *manifest, size_t len);
/* Appends the manifest to @out. */
void command_away_encode(const struct meta_away *a, struct buf *out);
/* Returns false if @manifest is not a valid manifest of version 4. */
bool command_away_decode(const void *manifest, size_t len,
                         struct meta_away *out);

/* The states of a row of the table "away", with their stored values. */
enum meta_away_state {
    META_AWAY_BEGUN = 1, /* being uploaded; a body may come to refer to it */
    META_AWAY_USED,
    META_AWAY_RELEASED, /* unused, but kept for backups of the catalogue */
    META_AWAY_DOOMED,   /* to be deleted now */
};

/* Records sealed bytes before their upload begins; @a has no data key. Propose
 * the command to the partition of the body. Fails with ERR_EXISTS if these
 * bytes already have a row. */
void command_away_begin(struct buf *out, const struct meta_away *a,
                        uint64_t time_ms);

/* The state changes that AWAY_CHANGE can make. Rows that are not in the
 * expected state are skipped. */
enum meta_away_change {
    META_AWAY_DOOM = 1, /* BEGUN or RELEASED becomes DOOMED */
    META_AWAY_FORGET,   /* a DOOMED row is removed */
    META_AWAY_MISS,     /* the remote has lost USED bytes */
    META_AWAY_FIND,     /* the remote has those bytes again */
};
/* Applies @change to @count rows, whose @ids have META_AWAY_ID bytes each.
 * Propose the command to the partition that holds these rows. */
void command_away_change(struct buf *out, const char *place,
                         enum meta_away_change change, const uint8_t *ids,
                         size_t count);

struct command_place_event {
    unsigned type;       /* a restore or transition event (enum event_type) */
    const char *class;   /* the version's class afterwards */
    uint64_t expires_ms; /* when the restored copy expires, or 0 */
};

/* A change of where one version is stored. The read_* fields hold the values
 * that the proposer read. */
struct command_place {
    const char *bucket, *key;
    uint64_t version; /* META_VERSION_NULL or a number */
    uint64_t body;
    /* The version's attributes before and after the change. */
    struct command_bytes read_attrs, attrs;
    /* If @manifest is not empty, it replaces @read_manifest in the body or, if
     * @part is not 0, in that part. */
    uint32_t part;
    struct command_bytes read_manifest, manifest;
    /* The event to record with the change, or NULL. Apply cannot derive it,
     * because it does not parse attributes. */
    const struct command_place_event *event;
};
/* Makes the change @p. A version that shares its body with a copy first gets a
 * body of its own; the answer's body is the version's body afterwards. Fails
 * with ERR_NO_BUCKET; with ERR_PRECONDITION if the version has changed; with
 * ERR_BUSY if the new bytes may have been deleted; with ERR_RETAINED if a
 * retained or held version would leave the drives; with ERR_POLICY if it would
 * leave its bucket's zones. */
void command_version_place(struct buf *out, const struct command_place *p,
                           uint64_t time_ms);

/* Replaces the document of the storage class @name, which apply does not parse.
 * @read is the current document, or "" to create the class. An empty @document
 * removes the class. The @remote, unless it is "", cannot be removed while the
 * class exists. Fails with ERR_PRECONDITION if the document has changed; with
 * ERR_NOT_FOUND for an unknown remote; with ERR_LIMIT if there are too many
 * classes. */
void command_class_put(struct buf *out, const char *name, const char *remote,
                       const char *read, const char *document,
                       uint64_t time_ms);

#endif
