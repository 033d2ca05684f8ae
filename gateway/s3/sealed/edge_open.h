/* edge_open.h: what devices seal to the cluster, opened as it arrives.
 *
 * A device that was enrolled with `--seal cluster` seals to the cluster's own
 * recipient, a key that follows from the master key "s3" (cluster_recipient.h),
 * so each server that can open SSE-S3 has it, and it stands nowhere. New
 * devices are told that of the newest number; those of all numbers open. What
 * comes is opened in memory and stored as its bucket has it, or else as SSE-S3,
 * so no disk of a server has the plain bytes (P7), and size, ETag, ranges and
 * rights are those of any other object. What does not open is refused, so that
 * the device keeps it, unless it is sealed end to end (edge_seal_mode.h).
 *
 * Threads: workers; an opener belongs to its request.
 */
#ifndef GODWIT_GATEWAY_EDGE_OPEN_H
#define GODWIT_GATEWAY_EDGE_OPEN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "crypto/seal/seal_key.h"
#include "meta/command/command.h"
#include "store/documents/s3_xml.h"
#include "store/keys/cluster_recipient.h"

struct buf;
struct edge_opener;
struct err;
struct store;
struct meta_upload;
struct request;
struct sse;

/* To whom a device seals from now on. Errors of master_keys_check. */
int edge_open_recipient(struct store *store, char out[SEAL_RECIPIENT_TEXT],
                        struct err *err);

/* Tells whether this store has one of the keys in the list @ids
 * (fleet/key_id.h), even if that is disabled. It does not wait. */
enum edge_key_state edge_open_key_state(struct store *store, const char *ids);
/* Returns true if @header names one of the cluster's recipients. A device that
 * has sealed to the cluster sends such objects even after its settings have
 * changed, and nobody else could open them. It neither waits nor makes a key.
 */
bool edge_open_names_cluster(struct store *store, const void *header,
                             size_t len);
struct edge_opener *edge_opener_new(struct store *store);
void edge_opener_free(struct edge_opener *o); /* wipes */
/* Put the text in the place of the envelope. ERR_DENIED: it is sealed to
 * others; ERR_UNAVAILABLE: later; else it is damaged. */
int edge_open_bytes(struct edge_opener *o, struct buf *bytes, struct err *err);
/* Returns true if edge_open_bytes failed because the envelope is damaged or
 * sealed to others, so that a retry would not help. */
bool edge_open_is_hopeless(int rc);
/* What seals the text again: the bucket's default, or SSE-S3. False: a reply
 * was made. */
bool edge_open_sse(struct request *r, struct sse **out);

/* ---- edge_whole.c: large ones, which come as an upload in parts ---- */

struct edge_whole {
    /* asked */
    const struct meta_upload *upload;
    const struct s3_wanted_part *parts; /* all, in order */
    size_t count;
    uint64_t size_bytes; /* of all */
    const struct meta_condition *condition;
    const struct command_more *more;
    /* made */
    char etag[33];
    char check[64]; /* CRC64NVME in base64 */
};
/* Open the parts, store the text, name it as the object and forget the upload;
 * r->proposal tells the version. *@opened false: nothing was done, and the
 * upload is to be completed as it came. A failure may have been replied to. */
int edge_open_upload(struct request *r, struct edge_whole *w, bool *opened,
                     struct err *err);
/* Refuses to create an upload that could not be completed with the recipients
 * that its device announces (fleet/sealed_to.h). The completion still checks
 * the real ones. Returns false if a reply was made. */
bool edge_open_check_announced(struct request *r, const struct buf *attrs);
/* Refuses a device's first part if the upload could never be opened, so that
 * the device does not send the rest with every retry. It does not wait. Returns
 * false if a reply was made. */
bool edge_open_check_first_part(struct request *r);
/* The identity that @header is sealed to; ERR_DENIED: none of the cluster's. */
int edge_open_identity(struct store *store, const void *header, size_t len,
                       struct seal_identity *out, struct err *err);

#endif
