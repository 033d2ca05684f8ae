/* join_wire.h: what a server that joins and the cluster say to each other.
 *
 *     NET_JOIN 1 JOIN
 *         question  u8 version (3), u32 format (meta/format.h), text token,
 *                   text name, text address, text endpoint, text zone,
 *                   u32 roles, u16 drives, then for each: u32 weight, 16 bytes
 *                   uuid; blob request (PEM)
 *         answer    u8 version (3), u32 server, blob ca certificate,
 *                   blob ca key (empty but for the meta role), blob root
 *                   keys (32 bytes each, the newest first; none for who only
 *                   keeps shards), blob certificate, text access key, text
 *                   secret key,
 *                   u16 drives, then for each of the question's, in order:
 *                   u16 id (0xffff: not known); u16 servers, then for each:
 *                   u32 id, text address; and when the catalogue has more
 *                   than one partition, or something follows, u16 how many;
 *                   and while root has two pairs of keys, the previous one:
 *                   text access key, text secret key
 *
 *     NET_JOIN 2 RENEW, of a member whose certificate has ended
 *         question  the request of its join, PEM
 *         answer    its certificate, PEM
 *
 *     NET_JOIN 4 RETURN, of a server that has only its drives left
 *         question  as JOIN, then 16 bytes cluster id, u8 1 if drives may be
 *                   left out, and for each drive the u16 id that its folder
 *                   holds (0xffff: none)
 *         answer    as JOIN; the drives that were left out follow the others
 *
 * Decoded texts are the caller's: join_*_free. Threads: any.
 */
#ifndef GODWIT_CLUSTER_JOIN_WIRE_H
#define GODWIT_CLUSTER_JOIN_WIRE_H

#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "cluster/cluster.h"
#include "meta/command/command.h"

struct err;

#define JOIN_TYPE 1
#define JOIN_RENEW 2
#define JOIN_ASK 3    /* gather.h */
#define JOIN_RETURN 4 /* returning.h */
#define JOIN_NAME_MAX 63
#define JOIN_ADDRESS_MAX 255
#define JOIN_TOKEN_MAX 128
#define JOIN_DRIVES_MAX META_SERVER_DRIVES_MAX
#define JOIN_SERVERS_MAX 4096
#define JOIN_NO_DRIVE 0xffff

struct join_question {
    uint32_t format;
    char *token, *name, *address, *endpoint, *zone;
    uint32_t roles;
    uint16_t drive_count;
    struct command_drive drives[JOIN_DRIVES_MAX];
    struct buf request;
    struct cluster_held held;
};

struct join_server {
    uint32_t id;
    char *address;
};

struct join_answer {
    uint32_t server;
    struct buf ca_cert, ca_key, cert;
    struct buf master_key; /* crypto/root_key.h: one or more; or empty */
    struct cluster_keys keys[CLUSTER_KEYS];
    uint16_t drive_count; /* at least as many as were asked for */
    uint16_t drives[JOIN_DRIVES_MAX];
    uint16_t server_count;
    struct join_server *servers;
    uint16_t partitions; /* of the catalogue */
};

void join_question_encode(const struct join_question *q, struct buf *out);
/* ERR_BAD_INPUT names the field. */
int join_question_decode(const void *p, size_t len, struct join_question *out,
                         struct err *err);
void join_question_free(struct join_question *q);

void join_answer_encode(const struct join_answer *a, struct buf *out);
int join_answer_decode(const void *p, size_t len, struct join_answer *out,
                       struct err *err);
void join_answer_free(struct join_answer *a); /* wipes the keys */

#endif
