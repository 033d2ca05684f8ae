/* command_decode.h: decodes the commands of command.h, and packs several
 * commands into one entry of the Raft log (a "batch").
 *
 * Decoding copies no strings. A decoded command points into the encoded bytes,
 * so those bytes must stay valid while the decoded command is in use.
 *
 * Threads: any.
 */
#ifndef GODWIT_META_COMMAND_DECODE_H
#define GODWIT_META_COMMAND_DECODE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "meta/command/command.h"

struct err;

enum command_content { COMMAND_EMPTY, COMMAND_INLINE, COMMAND_MANIFEST };

/* The first COMMAND_RUN_SIZE bytes of a manifest identify its run of chunks. */
#define COMMAND_RUN_SIZE 24

struct command {
    enum command_type type;
    struct command_bytes bucket, key;
    struct command_bytes src_bucket, src_key;
    struct command_bytes owner;
    struct command_bytes if_match, if_none_match;
    struct command_bytes etag, attrs, check;
    enum command_content kind;
    uint64_t size_bytes;
    /* The command's payload. Depending on the command's type, the payload is an
     * object's inline bytes, a manifest, a layout, a configuration value, or
     * the attrs that OBJECT_ATTRS expects to find. */
    struct command_bytes content;
    uint64_t time_ms;
    uint64_t body;         /* OBJECT_COPY, BODY_RECODE */
    uint64_t part_min;     /* UPLOAD_COMPLETE */
    const uint8_t *upload; /* META_UPLOAD_ID bytes */
    uint32_t number;       /* PART_PUT, BODY_RECODE */
    uint32_t epoch;        /* LAYOUT_SET, LAYOUT_CHANGE, DRIVE_STATE */
    uint32_t count;        /* of items */
    /* The encoded list of items, for commands such as OBJECTS_DELETE,
     * UPLOAD_COMPLETE, GARBAGE_DONE, CLUSTER_INIT and SERVER_JOIN. Read it with
     * command_item. */
    struct command_bytes items;
    /* The next fields are for the commands on servers, drives and join
     * tokens. */
    struct command_bytes name, address, endpoint, zone, note;
    const uint8_t *cluster;     /* META_CLUSTER_ID bytes */
    const uint8_t *from, *to;   /* ROOT_KEY: META_ROOT_MARK bytes */
    const uint8_t *token;       /* META_TOKEN_HASH bytes */
    const uint8_t *fingerprint; /* META_FINGERPRINT bytes */
    const uint8_t *uuid;        /* DRIVE_ADD: META_DRIVE_UUID bytes */
    uint64_t expires_ms;        /* TOKEN_CREATE */
    /* For LAYOUT_CHANGE and ROOT_KEY, this is the expected revision of the
     * registry of servers and drives. For DUE_RULES, it is the id of the
     * bucket's expiry rules. */
    uint64_t revision;
    uint32_t uses; /* TOKEN_CREATE */
    uint32_t server, roles, format;
    uint32_t drive, weight;
    uint8_t state; /* enum meta_server_state, _drive_state, _erase_selector */
    bool force, alone;                       /* alone: command_add_alone */
    struct command_bytes access_key, secret; /* KEY_PUT, KEY_REMOVE */
    /* The kind of configuration that BUCKET_CONFIG sets to the value in
     * @content. */
    enum meta_config_kind config;
    /* The next fields are decoded from struct command_more. */
    uint64_t version;
    /* The versions to delete, as an array with one u64 for each key in the
     * command. If the array is NULL, the command acts on the current version of
     * each key. */
    struct command_bytes versions;
    struct command_bytes tags; /* NULL: not given */
    enum meta_lock_mode lock;
    uint64_t retain_ms;
    bool hold, bypass, locked, versioned, posted, copied;
    uint64_t run_hi, run_lo; /* BODY_RECODE */
    uint64_t device, sequence, floor, mark;
    struct command_replica replica;
    /* In a DEVICE_PUT command, this field holds the device's settings, and
     * @content holds the device's policy. */
    struct command_bytes settings;
    /* These fields hold the arguments of ERASE_BEGIN (struct command_erase).
     * The command GROUP_MEMBER also uses @by, to hold the name of the user. */
    struct command_bytes field, value, reason, by;
    uint64_t request; /* the other ERASE_* commands */
    bool begin, end;  /* ERASE_SOME, _SHARE */
    /* If true, an erasure checks whether a copy still shares the erased bytes
     * (META_ERASED_SHARED). The field is false only in erasure commands that
     * older releases wrote. */
    bool sees_copies;
    bool kept; /* ERASE_SHARE */
    /* The hash of an enrolment code or of an audit checkpoint, or NULL. It has
     * META_CODE_HASH bytes. */
    const uint8_t *code;
    /* True if an AUDIT_APPEND command changes the audit settings. The new
     * settings are then in @audit. */
    bool audit_set;
    struct audit_settings audit;
    struct command_bytes actor; /* read with command_read_actor */
    uint64_t ticket;            /* BUCKET_CLOSE, BUCKET_DELETE */
    /* In a BUCKET_SHADOW command, this field holds the bucket's flags, and
     * @content holds the bucket's Object Lock setting. */
    uint8_t flags;
    struct command_bytes rules; /* BUCKET_SHADOW; NULL: none */
    uint64_t timeline;          /* TIMELINE_BEGIN */
    uint64_t evidence;          /* DOUBT_RAISE, DOUBT_FORGET */
    const uint8_t *amounts;     /* read with command_amount */
    /* Some commands store their arguments in fields with unrelated names:
     * - AUDIT_CHECKPOINT has its entry number in @revision, its public key in
     *   @fingerprint and its signature in @content.
     * - EVENT_TARGET has its URL in @address and its queue size in @revision.
     * - EVENT_SENT has the event number in @revision and the error in @reason.
     * - REMOTE_PUT has its URL in @address, its region in @field and its users
     *   in @by. REMOTE_PUT_CA also has its CA in @content.
     * - OWED_TOLD has the change number in @revision, the retry time in @after,
     *   the number of failures in @number and the error in @reason.
     * - OWED_WALK has its id in @revision and the key it reached in @value. */

    /* For AUDIT_APPEND, this is the partition that forwards its audit entries
     * to the audit log. It is 0 if the entries come from a gateway. */
    unsigned partition;
    /* The meaning of these two fields depends on the command:
     * - For AUDIT_APPEND, they give the range of audit entries that @partition
     *   forwards: the entry numbers @after + 1 to @upto.
     * - For DUE_TIMES, @after holds the argument @position, and @upto holds the
     *   argument @changes.
     * - For DUE_RULES, @after holds the argument @position.
     * - For CLOCK_SET_BACK, @after holds the argument @latest_ms. */
    uint64_t after, upto;
};

struct command_item {
    /* This is an object key for OBJECTS_DELETE and EXPIRE, an audit entry's
     * draft for AUDIT_APPEND, and a master key's name for ROOT_KEY. */
    struct command_bytes key;
    /* An ETag (OBJECTS_DELETE, UPLOAD_COMPLETE) or a wrapped key (ROOT_KEY). */
    struct command_bytes etag;
    /* A part number for UPLOAD_COMPLETE, a key version for ROOT_KEY, or a
     * server id for CLOCK_VOTE and CLOCK_FOLLOW. */
    uint32_t number;
    /* This is the id of a garbage row for GARBAGE_DONE, and the time on a
     * server's clock for CLOCK_VOTE and CLOCK_FOLLOW. */
    uint64_t id;
    uint32_t weight;     /* CLUSTER_INIT, SERVER_JOIN */
    const uint8_t *uuid; /* CLUSTER_INIT, SERVER_JOIN */
    /* The items of EXPIRE and ERASE_SOME commands use these fields. The items
     * of a DUE_TIMES command use only @due_ms. */
    uint64_t version, modified_ms, size_bytes, due_ms;
    uint8_t how; /* ERASE_SOME */
};

/* Decodes a command and its items, or returns ERR_BAD_INPUT with the reason. */
int command_decode(const void *p, size_t len, struct command *out,
                   struct err *err);
/* Reads the next item of the command @c. Set *@at to 0 before the first call,
 * and call this at most @c->count times. */
void command_item(const struct command *c, size_t *at,
                  struct command_item *out);
/* Reads who requested the command @c. *@server receives the server's id, and
 * @out receives the request id, user, access key and address. Returns false if
 * the command has no actor (command_add_actor). */
bool command_read_actor(const struct command *c, uint32_t *server,
                        struct command_bytes out[4]);
/* Returns the type of an encoded command without decoding the rest, or 0 if
 * @len is 0. */
int command_peek(const void *p, size_t len);
const char *command_name(int type);
/* Returns true if commands of this type add data. Such commands are refused
 * when disk space is low. */
bool command_adds(int type);

/* ---- many commands as one log entry ---- */

#define COMMAND_BATCH_MAX 1000
#define COMMAND_BATCH_BYTES_MAX (4 << 20)

/* Returns the size of a log entry that holds @count commands, whose sizes add
 * up to @bytes. */
size_t command_batch_size(size_t count, size_t bytes);

struct command_batch {
    const uint8_t *p;
    size_t left;
    uint32_t count; /* commands not yet read */
};
/* Writes an entry's header at @p, and returns where the first command goes. */
uint8_t *command_batch_head(uint8_t *p, size_t count);
/* Writes one command at @at, and returns where the next one goes. */
uint8_t *command_batch_put(uint8_t *at, const void *command, size_t len);
/* Starts reading an entry. Returns ERR_CORRUPT if it is not a valid batch. */
int command_batch_open(struct command_batch *b, const void *p, size_t len,
                       struct err *err);
/* Gets the bytes of the next command. Returns false at the end. */
bool command_batch_next(struct command_batch *b, struct command_bytes *out);

#endif
