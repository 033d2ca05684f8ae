/* command_away.h: bytes that are stored in a remote store, and storage classes.
 *
 * The data of an object or part is *away* if it is in a remote store. Its
 * manifest then uses version 4 of the manifest encoding, and names an object in
 * the remote's bucket instead of chunks on the drives. Data
 * in a remote store has one of two forms:
 *
 *   plain    The bytes are a range of an object that somebody else stored.
 *            This store never deletes them from the remote.
 *   sealed   This store encrypted the bytes and uploaded them under a random
 *            name, to move them to a storage class. The manifest holds the only
 *            copy of the encryption key. A row of the table "away" tracks the
 *            bytes from before their upload until after their deletion. The row
 *            passes through these states:
 *
 *                BEGUN -> USED -> RELEASED -> DOOMED -> (no row)
 *                  \-------\--------------------^  (abandoned, or erased)
 *
 * This is that manifest:
 *
 *   offset  size  field
 *        0     1  version, 4
 *        1     1  form: 0 plain, 1 sealed, 2 plain with an MD5
 *        2     1  shift, 20..32: a piece holds 2^shift bytes; 0 if plain
 *        3     1  1 for a slice of sealed bytes, otherwise 0
 *        4     4  0xffffffff
 *        8    16  id: random, but bytes 8..10 of it are zero
 *       24     8  bytes, 1 or more
 *       32        blob: the manifest of a restored copy on the drives, or empty
 *                 text place (1..127), text remote, text bucket (1..255), text
 *                 key
 *       plain:    text version id, text ETag, u64 offset in the remote object,
 *                 u64 size of that object; in form 2, 16 bytes MD5
 *       sealed:   blob: u32 number of the master key s3, and the data key
 *                 wrapped as in godwit-sse-key; empty in AWAY_BEGIN and in the
 *                 table away
 *       slice:    then u64 offset in the sealed bytes, and u64 their size, at
 *                 most 2^shift
 *
 * Sealed bytes are what the drives had, uncompressed, in segments of 65536
 * bytes and a tag of 16: AES-256-GCM by the data key, with a nonce of 7 zeros,
 * the u32 big-endian segment number, and 1 byte that is 1 for the last segment.
 * Piece i is the remote object named by the key, the id in hex, "-" and i in 8
 * hex digits. Adjacent parts of one version that are below 5 MiB are sealed
 * together, and each has a slice. The table away has the whole. Slices need
 * format 12.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_COMMAND_AWAY_H
#define GODWIT_META_COMMAND_AWAY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "meta/command/command.h"
#include "meta/tables/objects/command_object.h"
#include "meta/tables/replication/command_link.h"

#define META_AWAY_ID 16
#define META_AWAY_PLACE_MAX 127
#define META_AWAY_BUCKET_MAX 255
#define META_AWAY_VERSION_MAX 1024 /* as on AWS */
#define META_AWAY_ETAG_MAX 127
#define META_AWAY_WRAPPED_MAX 128
#define META_AWAY_SHIFT_MIN 20
/* The largest @piece_shift. A piece of 2^32 bytes still fits into one PUT. */
#define META_AWAY_SHIFT_MAX 32
#define META_AWAY_BATCH_MAX 1000 /* ids in one command */

#define META_CLASS_NAME_MAX 63
#define META_CLASS_DOCUMENT_MAX 4096
#define META_CLASSES_MAX 64 /* storage classes in a cluster */

struct meta_away {
    /* The id of the data in the remote store. It takes the place of the run id,
     * which identifies the chunks of an upload on the local drives. The id is
     * random, except that the bytes at offsets 8 to 10 are zero. */
    uint8_t id[META_AWAY_ID];
    /* The size of the object's or part's data. It is at least 1. */
    uint64_t bytes;
    /* The label under which this data is counted in the usage statistics
     * (meta_away.h). For data that this store encrypted and uploaded (@sealed),
     * the label is the name of the storage class. For other data, the label may
     * be any name that contains a '/'. */
    char place[META_AWAY_PLACE_MAX + 1];
    char remote[META_REMOTE_NAME_MAX + 1];
    char bucket[META_AWAY_BUCKET_MAX + 1];
    /* The key of the remote object. If this store encrypted and uploaded the
     * data (@sealed), the data is split into several remote objects, and this
     * field is the common prefix of those objects' keys. */
    char key[META_KEY_MAX + 1];
    bool sealed;

    /* The next fields are for plain bytes; two also for away_slice.h. */
    char version[META_AWAY_VERSION_MAX + 1]; /* "": the current version */
    /* The ETag that the remote object must have, without quotes. If it is "",
     * the ETag is not checked. */
    char etag[META_AWAY_ETAG_MAX + 1];
    uint64_t offset;       /* where the bytes begin in the remote object */
    uint64_t object_bytes; /* the size of the whole remote object */
    /* True if @md5 is set. The MD5 covers only this range of the remote
     * object. */
    bool has_md5;
    uint8_t md5[16];

    /* The next fields are used only if @sealed is true. @wrapped and @copy
     * point into the manifest that was decoded. */
    uint8_t piece_shift; /* each remote object holds 2^piece_shift bytes */
    /* The data key that encrypts the bytes, in wrapped form. Only the manifest
     * holds this key. In a row of the table "away", the field is empty. */
    struct command_bytes wrapped;
    /* If the bytes were restored to the local drives, this is the manifest of
     * that copy. */
    struct command_bytes copy;
};

/* Returns true if @manifest describes bytes in a remote store, that is, if it
 * uses version 4 of the manifest encoding. @manifest may be NULL. */
bool command_is_away(const void *manifest, size_t len);
/* Encodes @a as a manifest, and appends it to @out. */
void command_away_encode(const struct meta_away *a, struct buf *out);
/* Decodes a manifest of bytes in a remote store. Returns false if @manifest is
 * invalid or is another kind of manifest. */
bool command_away_decode(const void *manifest, size_t len,
                         struct meta_away *out);

/* Returns false for a manifest of version 4 that a body must not have. */
bool command_away_is_sound(const struct command_bytes *manifest);

/* The states of bytes that this store uploads to a remote store. The table
 * "away" stores these values. */
enum meta_away_state {
    /* The bytes are being uploaded, and no object refers to them yet. */
    META_AWAY_BEGUN = 1,
    META_AWAY_USED,
    /* No object refers to the bytes any more. They are kept for now, because a
     * backup of the catalogue may still refer to them. */
    META_AWAY_RELEASED,
    META_AWAY_DOOMED, /* to be deleted now */
};

/* What is known to be wrong with bytes in the state USED. The table "away"
 * stores these values. */
enum meta_away_loss {
    META_AWAY_INTACT,
    META_AWAY_MISSING,
    META_AWAY_DAMAGED, /* only a read can tell when they are right again */
};

/* Adds a row to the table "away" before encrypted bytes are uploaded to a
 * remote store. @manifest must not contain the data key. Propose the command to
 * the partition that holds the object. Fails with ERR_EXISTS if these bytes
 * already have a row. */
struct command_away_begin {
    struct command_bytes manifest;
    uint64_t time_ms;
};
bool command_away_is_new(const void *manifest);
FIELD_LIST(away_begin,
           FIELD_BLOB(manifest, 0, META_COMMAND_MAX,
                      .valid = command_away_is_new),
           FIELD_TIME(time_ms))
/* Appends it with the manifest of @a. */
void command_away_begin(struct buf *out, const struct meta_away *a,
                        uint64_t time_ms);

/* This enum lists the changes that AWAY_CHANGE can make to rows of the
 * table "away". The command skips a row if the row is not in the state that the
 * change expects. */
enum meta_away_change {
    /* Marks the remote data for deletion, by changing the row's state from
     * BEGUN or RELEASED to DOOMED. */
    META_AWAY_DOOM = 1,
    /* Removes a row in the state DOOMED, after its data has been deleted from
     * the remote store. */
    META_AWAY_FORGET,
    /* Records that the remote store has lost the data. The row must be in the
     * state USED. */
    META_AWAY_MISS,
    /* Undoes META_AWAY_MISS and META_AWAY_DAMAGE, because the data was found in
     * the remote store again. */
    META_AWAY_FIND,
    /* Records that the remote store has returned other bytes. The row must be
     * in the state USED. */
    META_AWAY_DAMAGE,
};
/* Applies @change to rows of the table "away". @ids holds their ids, of
 * META_AWAY_ID bytes each. Propose the command to the partition that holds
 * these rows. */
struct command_away_change {
    struct command_bytes place, ids;
    enum meta_away_change change;
};
static inline bool command_away_change_is_valid(const void *p)
{
    const struct command_away_change *c = p;

    return c->ids.len % META_AWAY_ID == 0;
}
FIELD_LIST(away_change, FIELD_TEXT(place, 1, META_AWAY_PLACE_MAX),
           FIELD_U8(change, META_AWAY_DOOM, META_AWAY_DAMAGE),
           FIELD_BLOB(ids, META_AWAY_ID, META_AWAY_BATCH_MAX *META_AWAY_ID),
           FIELD_WHOLE("ids", .valid = command_away_change_is_valid))

struct command_place_event {
    unsigned type; /* a restore or transition event (enum event_type) */
    struct command_bytes class; /* the version's class afterwards */
    uint64_t expires_ms;        /* when the restored copy expires, or 0 */
};
bool command_is_class_event(const void *type);
FIELD_LIST(place_event,
           FIELD_U8(type, 0, UINT8_MAX, .valid = command_is_class_event),
           FIELD_TEXT(class, 0, META_CLASS_NAME_MAX),
           FIELD_U64(expires_ms, FIELD_ANY))

/* Changes where a version's bytes are stored, as in a transition or a restore.
 * The catalogue describes a version's data in a record called a body, which
 * copies of an object can share. If the version's body is shared, the command
 * first gives the version its own body. The answer's @body is the id of the
 * body that the version has afterwards.
 *
 * The command fails with:
 * - ERR_NO_BUCKET if there is no such bucket;
 * - ERR_PRECONDITION if the version has changed;
 * - ERR_BUSY if the bytes at the new location may already have been deleted;
 * - ERR_RETAINED if a version under retention or legal hold would leave the
 *   local drives;
 * - ERR_POLICY if the bytes would leave the zones that the bucket's policy
 *   allows. */
struct command_version_place {
    struct command_bytes bucket, key;
    uint64_t version; /* META_VERSION_NULL or a number */
    /* The change is a compare-and-swap. @body, @read_attrs and the run are what
     * the proposer has read. */
    uint64_t body, run_hi, run_lo;
    struct command_bytes read_attrs, attrs;
    /* The number of the part that gets @manifest, or 0 for the whole object. If
     * @manifest is empty, none is replaced, and the run is 0. */
    uint32_t part;
    struct command_bytes manifest;
    uint64_t time_ms;
    /* With PLACE_HAS_EVENT, @event is recorded with the change. The proposer
     * must supply it, because the catalogue does not parse the attributes. */
    uint16_t flags;
    struct command_place_event event;
};
#define PLACE_HAS_EVENT 0x8000
bool command_place_is_valid(const void *place);
FIELD_LIST(version_place, FIELD_BUCKET(bucket), FIELD_KEY(key),
           FIELD_U64(version, FIELD_ANY), FIELD_U64(body, FIELD_ANY),
           FIELD_BLOB(read_attrs, 0, META_ATTRS_MAX),
           FIELD_BLOB(attrs, 0, META_ATTRS_MAX),
           FIELD_U16(part, 0, META_PARTS_MAX),
           FIELD_U16(flags, 0, PLACE_HAS_EVENT), FIELD_U64(run_hi, FIELD_ANY),
           FIELD_U64(run_lo, FIELD_ANY),
           FIELD_BLOB(manifest, 0, META_COMMAND_MAX),
           FIELD_WHOLE("manifest", .valid = command_place_is_valid),
           FIELD_TIME(time_ms), FIELD_IF(flags, PLACE_HAS_EVENT),
           FIELD_STRUCT(event, place_event))

/* Makes @c replace the manifest @old by @new, unless that is empty. */
void command_place_swap(struct command_version_place *c,
                        struct command_bytes old, struct command_bytes new);

/* Creates, changes or removes the storage class @name. @document is the new
 * definition of the class, which the catalogue stores without parsing it. An
 * empty @document removes the class. @read is the current definition, as the
 * proposer read it, or "" to create the class. @remote is the remote store that
 * the class uses, or "". That remote cannot be removed while the class exists.
 *
 * Fails with ERR_PRECONDITION if the stored definition no longer equals @read;
 * with ERR_NOT_FOUND if the remote is unknown; with ERR_LIMIT if there are too
 * many classes. */
struct command_class_put {
    struct command_bytes name, remote, read, document;
    uint64_t time_ms;
};
FIELD_LIST(class_put, FIELD_TEXT(name, 1, META_CLASS_NAME_MAX, .role = AS_NAME),
           FIELD_TEXT(remote, 0, META_REMOTE_NAME_MAX),
           FIELD_TEXT(read, 0, META_CLASS_DOCUMENT_MAX),
           FIELD_TEXT(document, 0, META_CLASS_DOCUMENT_MAX, .role = AS_VALUE),
           FIELD_TIME(time_ms))

#endif
