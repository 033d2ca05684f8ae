/* command_decode.h: a decoded command of any type.
 *
 * Decoding copies no strings. A decoded command points into the encoded bytes,
 * so those bytes must stay valid while the decoded command is in use.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_COMMAND_DECODE_H
#define GODWIT_META_COMMAND_DECODE_H

#include "meta/command/command_batch.h"
#include "meta/tables/audit/command_audit.h"
#include "meta/tables/buckets/command_bucket.h"
#include "meta/tables/buckets/command_record.h"
#include "meta/tables/classes/command_away.h"
#include "meta/tables/devices/command_claim.h"
#include "meta/tables/devices/command_device.h"
#include "meta/tables/devices/command_fetch.h"
#include "meta/tables/erasures/command_erase.h"
#include "meta/tables/erasures/command_ledger.h"
#include "meta/tables/erasures/command_purge.h"
#include "meta/tables/events/command_event.h"
#include "meta/tables/events/command_refused.h"
#include "meta/tables/events/command_task.h"
#include "meta/tables/expiry/command_expiry.h"
#include "meta/tables/history/command_backup.h"
#include "meta/tables/history/command_doubt.h"
#include "meta/tables/history/command_follow.h"
#include "meta/tables/history/command_timeline.h"
#include "meta/tables/keys/command_master_key.h"
#include "meta/tables/keys/command_secret.h"
#include "meta/tables/keys/command_shares.h"
#include "meta/tables/moves/command_migration.h"
#include "meta/tables/moves/command_move.h"
#include "meta/tables/objects/command_bundle.h"
#include "meta/tables/objects/command_object.h"
#include "meta/tables/objects/command_place.h"
#include "meta/tables/objects/command_proof.h"
#include "meta/tables/objects/command_reseal.h"
#include "meta/tables/registry/command_clock.h"
#include "meta/tables/registry/command_cluster.h"
#include "meta/tables/replication/command_folder.h"
#include "meta/tables/replication/command_link.h"
#include "meta/tables/replication/command_mend.h"
#include "meta/tables/replication/command_site.h"
#include "meta/tables/usage/command_usage.h"
#include "meta/tables/users/command_account.h"
#include "meta/tables/users/command_user.h"

struct err;

struct command {
    enum command_type type;
    uint32_t format; /* that a program needs for it (meta/format.h) */
    /* Copies of the fields with these roles, or zero. */
    struct command_bytes bucket, key;
    uint64_t time_ms;
    bool has_options;
    struct command_more more;
    uint16_t role_at[FIELD_ROLES]; /* see command_field */
    union {
#define X(name, ...) command_struct_##name as_##name;
        COMMAND_TABLE(X)
#undef X
        char fields;
    };
};

/* Decodes a command and its items, or returns ERR_BAD_INPUT with the reason. */
int command_decode(const void *p, size_t len, struct command *out,
                   struct err *err);
/* Appends the decoded command @c again, with its options. */
void command_encode_again(struct buf *out, const struct command *c);
/* Returns the member of @c that has @role, or NULL. */
const void *command_field(const struct command *c, enum field_role role);
/* Returns the type of an encoded command without decoding the rest, or 0 if
 * @len is 0. */
int command_peek(const void *p, size_t len);

/* A row of command_table.h. */
struct command_row {
    const char *name;
    const struct field *(*fields)(void);
    uint32_t format;
    enum command_kind kind;
    enum command_space space;
    enum command_route route;
    enum command_effect effect;
};
/* For an unknown @type, the row has the name "?" and no fields. */
const struct command_row *command_row(int type);

/* ---- command_options.c ---- */

/* Decodes the rest of @d into @c->more. */
void command_options_decode(struct field_decoder *d, struct command *c);
/* Reads who requested the command @c. *@server receives the server's id, and
 * @out receives the request id, user, access key and address. Returns false if
 * the command has no actor (command_add_actor). */
bool command_read_actor(const struct command *c, uint32_t *server,
                        struct command_bytes out[4]);

/* ---- command_split.c: commands whose items go to several partitions ---- */

/* Returns the partition of each item of @list, whose first field is a key of
 * @bucket, or an id if @bucket is NULL. The caller frees the result. */
uint16_t *command_place_items(const struct command_list *list,
                              const struct command_bytes *bucket,
                              unsigned partitions);
/* Appends @c with only those items of which @of[i] is @which. */
void command_select(struct buf *out, const struct command *c,
                    const uint16_t *of, unsigned which);
/* Likewise appends the ERASE_SHARE of partition @which. */
void command_erase_share(struct buf *out, const struct command_erase_some *some,
                         const char *bucket, const uint16_t *of, unsigned which,
                         bool kept);

#endif
