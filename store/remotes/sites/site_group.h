/* site_group.h: joins, leaves and inspects a site group, which is a set of
 * clusters ("sites") that replicate to each other (site_state.h).
 *
 * A cluster joins in three steps, so that it joins completely or not at all:
 *
 * 1. The joining cluster fetches the users, buckets and other items of an
 *    existing site, and checks them for conflicts with its own.
 * 2. The existing site checks that it can reach the joining cluster, and
 *    creates an access key for it.
 * 3. The joining cluster stores the list of sites, in one catalogue command.
 *    If it returns, it first takes the group's erasures (site_erasures.h).
 *
 * Before step 3, no user, bucket or object has changed at any site. After step
 * 3, the job "sites" completes the join, even if servers crash.
 * docs/internals/WIRE.md describes the requests.
 *
 * Functions return ERR_PRECONDITION or ERR_BAD_INPUT with a message for the
 * operator, or an error of the catalogue.
 *
 * Threads: any that may block; they wait for other sites.
 */
#ifndef GODWIT_STORE_SITE_GROUP_H
#define GODWIT_STORE_SITE_GROUP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "meta/command/command.h"

struct buf;
struct err;
struct json_writer;
struct json_tree;
struct meta_remote;
struct s3_client;
struct site;
struct store;

#define SITE_PATH "/-/site"
#define SITE_ITEMS_PATH SITE_PATH "/items"
#define SITE_INVITE_PATH SITE_PATH "/invite"
#define SITE_ROTATE_PATH SITE_PATH "/rotate"

struct site_join {
    const char *url, *region; /* of the other cluster */
    /* The root credentials of the other cluster. They are not stored. */
    const char *access_key, *secret;
    const char *own_url; /* the URL at which other sites reach this cluster */
    /* The CAs of the certificates at @url and @own_url, as bundles
     * (crypto/tls/ca_bundle.h), or "". */
    const char *ca, *own_ca;
    /* Nobody has said that @own_ca is right. A proxy or a second certificate
     * may answer at @own_url, so the system's CAs are tried too. */
    bool own_ca_guessed;
    /* How long a cluster that returns may look for what the group has erased.
     */
    uint64_t erasures_timeout_ms;
    struct err *erasures_missed; /* Output: why it may have missed some. */
};
/* Joins the group of another cluster, or forms a new group with that cluster.
 * If both are in one group already, all sites get @j->own_url as this site's
 * address. It writes the members of the answer to @w. */
int site_join(struct store *store, const struct site_join *j,
              struct json_writer *w, struct err *err);
/* Appends this cluster's users, buckets and other shared items (site_state.h)
 * in encoded form. A cluster that wants to join checks these items for
 * conflicts with its own items. Fails if this cluster cannot accept another
 * site, for example because the group is full. */
int site_offer(struct store *store, struct buf *out, struct err *err);
/* Appends the stored items in encoded form, for site_catch_up at another
 * site. */
int site_offer_stored(struct store *store, struct buf *out, struct err *err);
/* Prepares for another cluster to join this cluster's site group (step 2
 * above). The function checks that the joining cluster is reachable, and
 * creates an access key for it in this cluster. @p is the encoded item that
 * describes the joining cluster, and may go on with the item of its CA. */
int site_invite(struct store *store, const void *p, size_t len,
                struct err *err);
/* Decodes the items (users, buckets and so on) that another site has sent in
 * @p, and stores them in the catalogue. */
int site_take(struct store *store, const void *p, size_t len, struct err *err);

/* Call this after a request has changed the setting @kind of @bucket, and
 * before it is answered. It gives the change its time, however late the job
 * "sites" runs. If it fails, that job dates the change. */
void site_record_setting(struct store *store, const char *bucket,
                         enum meta_config_kind kind);

/* Makes all sites trust the bundle @ca, or the system's CAs if that is "", when
 * they connect to the site @id. */
int site_trust(struct store *store, const char *id, const char *ca,
               struct err *err);

/* Makes all sites use the URL and the CA of @remote, which is the changed
 * remote of a site, if that site answers there. */
int site_move(struct store *store, const struct meta_remote *remote,
              struct err *err);
/* Has all sites replace their secret keys (site_rotation.h). */
int site_rotate(struct store *store, struct err *err);
/* Refuses if @access_key is that of a site, which only the group may remove or
 * give another secret. */
int site_guard_key(struct store *store, const char *access_key,
                   struct err *err);

/* Removes the site @id from the group. If @id is NULL, this cluster itself
 * leaves the group. Unless @force is set, the call fails while any site is not
 * yet in sync or cannot be reached. It appends to @lines the erasures that
 * wait at a site, and will no longer reach the others. */
int site_leave(struct store *store, const char *id, bool force,
               struct buf *lines, struct err *err);

/* Writes the members of the answer to GET /-/site. If @alone is set, it does
 * not contact the other sites. */
int site_status(struct store *store, bool alone, struct json_writer *w,
                struct err *err);

/* Clears the alarms of the job "sites", which cannot do that on a server
 * that has stopped leading. */
void site_clear_alarm(void);

/* Creates an S3 client for another site of the group. Returns ERR_NOT_FOUND if
 * this cluster has no remote configured for that site. */
int site_client(struct store *store, const struct site *site,
                struct s3_client **out, struct err *err);
/* Creates a client that signs with the key of @site itself, and trusts @ca. */
int site_connect_as_itself(struct store *store, const struct site *site,
                           const char *ca, struct s3_client **out,
                           struct err *err);
/* Asks a site for its own status. The caller frees *@out. */
int site_ask_status(struct s3_client *client, struct json_tree **out,
                    struct err *err);

#endif
