/* command_erase.h: commands that erase versions on request.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_COMMAND_ERASE_H
#define GODWIT_META_COMMAND_ERASE_H

#include "meta/command/command.h"

/* An interim receipt names this many of the versions that are kept. */
#define META_ERASE_NAMED_MAX 1000

/* Selects what an erasure request erases in a bucket. */
enum meta_erase_selector {
    META_ERASE_VERSION = 1, /* one version of a key */
    META_ERASE_KEY,         /* all versions of a key */
    META_ERASE_PREFIX,      /* all versions of all keys with a prefix */
    META_ERASE_SUBJECT,     /* versions with a given metadata value */
    META_ERASE_DEVICE,      /* versions that a given device delivered */
    /* Selects the versions that have expired according to the bucket's store
     * policy (policy/store_policy.h). */
    META_ERASE_POLICY,
    /* Only in rows: this one is an interim receipt, and no request. */
    META_ERASE_INTERIM,
    META_ERASE_PATTERN, /* all versions of all keys that match a pattern */
    META_ERASE_SELECTORS
};
/* These two get a struct command_erase. */
bool command_erase_is_valid(const void *command);
uint32_t command_erase_format(const void *command);
/* As the @value of META_ERASE_VERSION: no older version becomes current. */
#define META_ERASE_HIDE_OLDER "hide-older"
struct command_erase {
    struct command_bytes bucket;
    enum meta_erase_selector selector;
    struct command_bytes key; /* the key, prefix or pattern, or "" */
    /* For META_ERASE_VERSION, this field is the version to erase. For the other
     * selectors, the field is the current position in the Raft log
     * (meta_position); versions that are written after that position are not
     * erased. */
    uint64_t version;
    /* For META_ERASE_SUBJECT, these are the metadata field and the value to
     * match. For META_ERASE_DEVICE, @value is the device's name. Unused fields
     * are "". */
    struct command_bytes field, value;
    /* @reason says why the erasure was requested, and @by says who requested
     * it. */
    struct command_bytes reason, by;
};
FIELD_LIST(erase, FIELD_BUCKET(bucket),
           FIELD_U8(selector, 1, META_ERASE_SELECTORS - 1),
           FIELD_TEXT(key, 0, META_KEY_MAX, .role = AS_KEY),
           FIELD_U64(version, FIELD_ANY, .role = AS_VERSION),
           FIELD_TEXT(field, 0, META_ERASE_FIELD_MAX),
           FIELD_TEXT(value, 0, META_ERASE_VALUE_MAX),
           FIELD_TEXT(reason, 0, META_ERASE_REASON_MAX),
           FIELD_TEXT(by, 0, META_ERASE_BY_MAX),
           FIELD_WHOLE("selector", .valid = command_erase_is_valid,
                       .format = command_erase_format))

/* Says how an erasure made a version's bytes unreadable. */
enum meta_erased_how {
    META_ERASED_KEY = 1, /* its key was destroyed */
    /* The version had no encryption key, so its bytes were released for
     * deletion. */
    META_ERASED_BYTES,
    /* The version was a delete marker, so it had no bytes to erase. */
    META_ERASED_MARKER,
    /* The erased version's bytes are still readable, because a copy of the
     * object uses the same bytes and the same encryption key. Commands never
     * carry this value. The catalogue detects the case when it applies the
     * command. */
    META_ERASED_SHARED,
    META_ERASED_HOWS
};
struct command_erased {
    struct command_bytes key;
    uint64_t version; /* a number or META_VERSION_NULL */
    /* These fields hold the version's modification time and size, as the
     * proposer read them. The command skips the version if either value has
     * changed since then. */
    uint64_t modified_ms, size_bytes;
    enum meta_erased_how how;
};
FIELD_LIST(erased, FIELD_TEXT(key, 1, META_KEY_MAX),
           FIELD_U64(version, FIELD_ANY), FIELD_U64(modified_ms, FIELD_ANY),
           FIELD_U64(size_bytes, FIELD_ANY),
           FIELD_U8(how, META_ERASED_KEY, META_ERASED_MARKER))

/* Creates an erasure request, and returns its number in the answer's @body.
 * Fails with ERR_NO_BUCKET, or with ERR_LIMIT if too many requests are
 * unfinished. ERASE_REQUEST does not count the blocked ones. */
struct command_erase_begin {
    struct command_erase erase;
    uint64_t time_ms;
};
FIELD_LIST(erase_begin, FIELD_STRUCT(erase, erase), FIELD_TIME(time_ms))

#define ERASE_BEGINS 1
#define ERASE_ENDS 2
/* The erasure checks whether a copy still shares the erased bytes
 * (META_ERASED_SHARED). Only commands of older releases lack this flag. */
#define ERASE_SEES_COPIES 4
/* Erased versions enter the ledger, and none makes an older one current, so
 * list a key's newest version last. Kept versions enter the table
 * erase_waiting, and so do the delete markers that are left alone. The request
 * is complete once later commands have emptied that table. */
#define ERASE_KEEPS_LEDGER 8
/* With that flag: as by DeleteObject, only the listed versions change, and an
 * older one may become current. */
#define ERASE_REVEALS 16
/* With ERASE_SEES_COPIES: the table erased_copy records which data each
 * META_ERASED_SHARED version had, and whether the request erased its last copy.
 */
#define ERASE_RECORDS_COPIES 32
/* With that flag: it does so beyond the first META_ERASE_LISTED_MAX too. */
#define ERASE_COUNTS_COPIES 64
#define ERASE_COUNTS_FORMAT 15
#define ERASE_ALL_FLAGS (2 * ERASE_COUNTS_COPIES - 1)
static inline uint32_t command_erase_flags_format(const void *flags)
{
    return *(const unsigned *)flags & ERASE_COUNTS_COPIES ? ERASE_COUNTS_FORMAT
                                                          : 0;
}
static inline unsigned command_erase_flags(bool begin, bool end)
{
    return ERASE_SEES_COPIES | (begin ? ERASE_BEGINS : 0) |
           (end ? ERASE_ENDS : 0);
}

/* Permanently removes up to META_DELETE_MAX versions for the erasure @request,
 * and skips any version that has changed. The command keeps versions that are
 * under legal hold or under retention (governance or compliance). The request
 * counts versions under legal hold as "held", and versions under retention as
 * "retained". A version with both a legal hold and a retention counts as held.
 *
 * One pass over the bucket can take many commands. Set ERASE_BEGINS in the
 * first command, to reset the two counts. Set ERASE_ENDS in the last command,
 * to complete the request if no version was kept. Fails with ERR_NOT_FOUND, or
 * with ERR_PRECONDITION if the request is already complete or cancelled. */
struct command_erase_some {
    uint64_t request, time_ms;
    unsigned flags;
    struct command_list items; /* of struct command_erased */
};
FIELD_LIST(erase_some, FIELD_U64(request, FIELD_ANY),
           FIELD_U8(flags, 0, ERASE_ALL_FLAGS,
                    .format = command_erase_flags_format),
           FIELD_TIME(time_ms), FIELD_ITEMS(items, erased, 0, META_DELETE_MAX))

/* One partition's part of an ERASE_SOME that lists versions from several
 * partitions. @some has only the items of that partition. The answer's
 * @body is the number of versions that the partition could not erase because of
 * a legal hold or retention.
 *
 * The first partition stores the erasure request, and the other partitions
 * store only their own results. If one of the other partitions could not erase
 * a version, set @kept in the command for the first partition, so that the
 * request is not marked as complete. */
struct command_erase_share {
    struct command_bytes bucket;
    bool kept;
    struct command_erase_some some;
};
FIELD_LIST(erase_share, FIELD_BUCKET(bucket), FIELD_BOOL(kept),
           FIELD_STRUCT(some, erase_some))

/* Records a partition's current log position for the erasure @request, so that
 * the request erases only versions written before that position. Propose the
 * command to every partition except the first. The command is idempotent. */
struct command_erase_place {
    struct command_bytes bucket;
    uint64_t request;
};
FIELD_LIST(erase_place, FIELD_BUCKET(bucket), FIELD_U64(request, FIELD_ANY))

/* Returns a number for ERASE_INTERIM in the answer's @body. */
struct command_erase_reserve {
    uint64_t request, time_ms;
};
FIELD_LIST(erase_reserve, FIELD_U64(request, 1, INT64_MAX), FIELD_TIME(time_ms))

/* Makes the interim receipt @id of what the blocked @request has erased and
 * kept so far. It has a number of its own, because a receipt never changes, and
 * because that of the request means that all is erased. */
struct command_erase_interim {
    uint64_t id, request, time_ms;
};
FIELD_LIST(erase_interim, FIELD_U64(id, 1, INT64_MAX),
           FIELD_U64(request, 1, INT64_MAX), FIELD_TIME(time_ms))

/* Cancels an erasure request; versions that it has not erased yet are kept.
 * Fails with the same errors as ERASE_SOME. */
struct command_erase_cancel {
    uint64_t request;
};
FIELD_LIST(erase_cancel, FIELD_U64(request, FIELD_ANY))

/* Records that the catalogue files on @server no longer hold any of the data
 * that erasures removed at or before log index @upto. */
struct command_erase_clean {
    uint32_t server;
    uint64_t upto;
};
FIELD_LIST(erase_clean, FIELD_U32(server, 0, UINT32_MAX),
           FIELD_U64(upto, FIELD_ANY))

enum erase_again_mode {
    ERASE_AGAIN_RUN = 1, /* the job "eraser" takes it up at once */
    ERASE_AGAIN_BLOCKED, /* it does so when deletion is not paused */
    ERASE_AGAIN_LISTED,  /* it never does; the proposer names the versions */
};

/* Gives a restored catalogue a request that it has lost. Adds @erase under its
 * old number @request, to the partition to which the command is proposed.
 * Propose it to the first partition last. If it was made after the backup, it
 * covers all versions that came from the backup, and otherwise those from
 * before @created_ms. ERR_EXISTS if the number is used. */
struct command_erase_again {
    uint64_t request, created_ms;
    enum erase_again_mode mode;
    struct command_erase erase;
};
FIELD_LIST(erase_again, FIELD_U64(request, 1, INT64_MAX),
           FIELD_U8(mode, ERASE_AGAIN_RUN, ERASE_AGAIN_LISTED),
           FIELD_STRUCT(erase, erase), FIELD_TIME(created_ms))

#endif
