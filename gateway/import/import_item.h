/* import_item.h: what the files behind import.h share.
 *
 * Threads: as request.h; on a worker.
 */
#ifndef GODWIT_GATEWAY_IMPORT_ITEM_H
#define GODWIT_GATEWAY_IMPORT_ITEM_H

#include <stdbool.h>

#include "gateway/import/import.h"

struct json_node;

#define IMPORT_DIGEST_BYTES 16

enum import_change {
    IMPORT_NONE,
    IMPORT_CREATED,
    IMPORT_UPDATED,
    IMPORT_REVOKED
};

/* A text that the request omits is "". */
struct import_item {
    struct request *r;
    const char *name, *source, *policy, *secret_key;
    const char *user, *expires;     /* of a key */
    const struct json_node *groups; /* of a user: an array of names, or NULL */
    const char *parts;              /* of its policy (minio_parts.h), or NULL */
    bool of_root; /* the key is to be root's, and @user is MinIO's root */
    bool revoked; /* it must not work here */
    bool check;   /* only find out what would change */
    bool has_new_secret; /* the last import brought another one */
    /* What the caller does about a user or group that no import has made: NULL,
     * or it compares the rights, or also "accept"s wider ones. */
    const char *compare;
    bool was_removed;                         /* so it is left out */
    char digest[2 * IMPORT_DIGEST_BYTES + 1]; /* of policy, groups and expiry */
    enum import_change change;                /* the result */
};

/* Sets item->digest. */
void import_digest(struct import_item *item);

/* import_user.c */
int import_group(struct import_item *item, struct err *err);
int import_user(struct import_item *item, struct err *err);

/* import_policy.c */
int import_policy(struct import_item *item, struct err *err);

/* import_key.c */
int import_key(struct import_item *item, struct err *err);
int import_root_key(struct import_item *item, struct err *err);
/* Sets *@same to whether @key has the item's secret. */
int import_compare_secret(const struct import_item *item,
                          const struct user_key *key, bool *same,
                          struct err *err);

#endif
