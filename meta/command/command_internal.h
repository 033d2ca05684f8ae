/* command_internal.h: what the files of command.h share.
 *
 * Threads: any; a decoder belongs to its caller.
 */
#ifndef GODWIT_META_COMMAND_INTERNAL_H
#define GODWIT_META_COMMAND_INTERNAL_H

#include "base/wire.h"
#include "meta/command/command.h"
#include "meta/command/command_decode.h"

void command_put_head(struct buf *out, enum command_type type);

#define COMMAND_VERSION 1
#define COMMAND_VERSION_MORE 2 /* of a command with options behind */
#define NULL_LENGTH 0xffffffffu

/* An option: u8 of these, blob. They stand in this order. */
enum option {
    OPTION_VERSION = 1, /* u64 */
    OPTION_VERSIONS,    /* u64 for each item */
    OPTION_TAGS,
    OPTION_LOCK, /* u8 mode, u64 until */
    OPTION_HOLD, /* empty, as what follows */
    OPTION_BYPASS,
    OPTION_LOCKED,
    OPTION_DEVICE, /* u64 device, u64 sequence, u64 floor */
    OPTION_END,
    OPTION_VERSIONED, /* empty */
    OPTION_POSTED = 20,
    OPTION_COPIED,
    OPTION_MARK,        /* u64 */
    OPTION_REPLICA,     /* struct command_replica */
    OPTION_TICKET = 40, /* u64 */
    OPTION_RULES = 41,
    OPTION_ORIGIN = 42, /* u64 partition, after, up to */
    OPTION_POLICY = 43,
    OPTION_ALONE = 44, /* empty */
    OPTION_OWNER = 45,
    OPTION_UPLOAD = 46, /* META_UPLOAD_ID bytes */
    OPTION_ACTOR = 255  /* so that it can be added behind any other */
};

struct decoder {
    struct wire_reader r;
    const char *field; /* being read when the first failure came */
};

/* From here on @field is read. */
void decode_note(struct decoder *d, const char *field);
/* A text of @min..@max bytes without NUL; NULL when @null_ok and so coded. */
struct command_bytes decode_text(struct decoder *d, const char *field,
                                 size_t min, size_t max, bool null_ok);
struct command_bytes decode_blob(struct decoder *d, const char *field,
                                 size_t max);
void decode_time(struct decoder *d, struct command *c);
void decode_items(struct decoder *d, struct command *c, size_t max);
/* Bytes, or the manifest of them. */
void decode_content(struct decoder *d, struct command *c);
void command_put_content(struct buf *out, const struct meta_content *c);

/* ---- command_away.c ---- */

void decode_away(struct decoder *d, struct command *c);
/* Returns false for a manifest of version 4 that a body must not have. */
bool command_away_is_sound(const struct command_bytes *manifest);

/* ---- command_backup.c ---- */

void decode_backup(struct decoder *d, struct command *c);

/* ---- command_bundle.c ---- */

void decode_bundle(struct decoder *d, struct command *c);

/* ---- command_follow.c ---- */

void decode_follow(struct decoder *d, struct command *c);

/* ---- command_purge.c ---- */

void decode_purge(struct decoder *d, struct command *c);

/* ---- command_secret.c ---- */

void decode_secrets(struct decoder *d, struct command *c);
/* Like decode_text, but an encrypted secret may be longer than @max. */
struct command_bytes decode_secret(struct decoder *d, const char *field,
                                   size_t min, size_t max, bool null_ok);

/* ---- command_shares.c ---- */

void decode_shares(struct decoder *d, struct command *c);

/* ---- command_user.c ---- */

/* The fields of a command of users and keys. */
void decode_user(struct decoder *d, struct command *c);
void decode_key(struct decoder *d, struct command *c);
/* Of USER_PUT and GROUP_PUT, behind the name. */
void decode_policy(struct decoder *d, struct command *c);

/* Of a command of master keys. */
void decode_master_key(struct decoder *d, struct command *c);
/* Of ROOT_KEY, and an item of it. */
void decode_root_key(struct decoder *d, struct command *c);
void decode_rewrapped(struct decoder *d, struct command_item *out);

/* ---- command_partition.c ---- */

/* The fields of a command of shadows. */
void decode_partition(struct decoder *d, struct command *c);
void decode_origin(struct decoder *d, struct command *c,
                   const struct command_bytes *value);
/* The count, and the items of which @of[i] is @which. */
void command_put_selected(struct buf *out, const struct command *c,
                          const uint16_t *of, unsigned which);

/* ---- command_group.c ---- */

void decode_group(struct decoder *d, struct command *c);

/* ---- command_device.c ---- */

/* The fields of a command of devices. */
void decode_device(struct decoder *d, struct command *c);
/* Decodes OPTION_MARK, which only a delivery may have. */
void decode_mark(struct decoder *d, struct command *c,
                 const struct command_bytes *value);

/* ---- command_erase.c ---- */

/* The fields of a command of erasures, and an item of ERASE_SOME. */
void decode_erase(struct decoder *d, struct command *c);
void decode_erased(struct decoder *d, struct command_item *out);

/* ---- command_audit.c ---- */

void decode_audit(struct decoder *d, struct command *c);
void decode_audit_item(struct decoder *d, struct command_item *out);
void command_put_actor(struct buf *out, const struct command_actor *a);

/* ---- command_event.c ---- */

void decode_event(struct decoder *d, struct command *c);
void decode_refused(struct decoder *d, struct command *c);

/* ---- command_link.c ---- */

void decode_link(struct decoder *d, struct command *c);
/* These write and read OPTION_REPLICA. */
void command_put_replica(struct buf *out, const struct command_replica *r);
void decode_replica(struct decoder *d, struct command *c,
                    const struct command_bytes *value);
/* An item of OWED_WALK. */
void decode_walked(struct decoder *d, struct command_item *out);

/* ---- command_move.c ---- */

void decode_move(struct decoder *d, struct command *c);

/* ---- command_mend.c ---- */

void decode_mend(struct decoder *d, struct command *c);

/* ---- command_record.c ---- */

void decode_record(struct decoder *d, struct command *c);

/* ---- command_site.c ---- */

void decode_site(struct decoder *d, struct command *c);

/* ---- command_timeline.c, command_doubt.c ---- */

void decode_timeline(struct decoder *d, struct command *c);
void decode_task(struct decoder *d, struct command *c);
void decode_account_terms(struct decoder *d, struct command *c);
void decode_doubt(struct decoder *d, struct command *c);

/* ---- command_usage.c ---- */

void decode_usage(struct decoder *d, struct command *c);
/* Takes OPTION_OWNER or OPTION_UPLOAD. */
void decode_usage_option(struct decoder *d, struct command *c, unsigned option,
                         const struct command_bytes *value);

/* ---- command_cluster.c ---- */

/* The fields of a command of the registry; fails for another type. */
void decode_cluster(struct decoder *d, struct command *c);
/* A drive of CLUSTER_INIT and SERVER_JOIN. */
void decode_drive_item(struct decoder *d, struct command_item *out);

#endif
