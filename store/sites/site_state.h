/* site_state.h: what a cluster knows of its site group.
 *
 * A *site group* is up to three clusters, its *sites*, that keep their buckets,
 * bucket settings, users, groups, policies and keys in sync. Each such thing is
 * an *item* (meta/command/command_site.h), named as in meta/read/meta_site.h.
 * Each site is an item too, with this name and value:
 *
 *     site ID  + CLUSTER URL REGION SECRET
 *
 * The *stored* items describe the desired state, and the sites send them to
 * each other. The job "sites" compares them with the *present* items, which
 * describe this cluster's actual state. A change made here since the last
 * comparison becomes the stored item's new value. For any other difference, the
 * job applies the stored value with the catalogue's ordinary commands
 * (site_apply.c). Objects are replicated by bucket links, which form a ring in
 * the order of the sites' ids. store/links/link_ring.h says how changes get
 * past a site that is down.
 *
 * Each cluster has its own root account. In items, that account is called
 * META_ROOT_USER, and its ids are replaced by placeholders.
 *
 * Threads: any that may block; a state belongs to its caller.
 */
#ifndef GODWIT_STORE_SITE_STATE_H
#define GODWIT_STORE_SITE_STATE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "meta/command/command_site.h"

struct err;
struct meta_bucket;
struct s3_client;
struct store;

#define SITES_MAX 3 /* a bucket has two queues, one for each other site */
#define SITE_ID_TEXT 17
#define SITE_CLUSTER_TEXT 33
/* This prefix and a site's id form its access key at the other sites. */
#define SITE_KEY_PREFIX "GODWITSITE"
/* This prefix and a site's id form the name of the remote that leads to it. */
#define SITE_REMOTE_PREFIX "site-"
#define SITE_FIELDS_MAX 4

/* The kinds of items, in an order in which they can be created. */
enum site_kind {
    SITE_USER,
    SITE_GROUP,
    SITE_MEMBER,
    SITE_KEY,
    SITE_BUCKET,
    SITE_SETTING,
    SITE_SITE,
    /* A kind that only a later release knows. Such an item is passed on to
     * other sites, but has no effect here. */
    SITE_KINDS
};
enum site_kind site_kind_of(const char *name);

/* An item's name or value, split into fields. The kind that begins a name, and
 * the '+' that begins a value, are left out. Missing fields are "". If a value
 * has more than @count fields, the last field holds the whole remainder. */
struct site_fields {
    char *copy;
    size_t len;
    const char *at[SITE_FIELDS_MAX];
};
void site_split_name(const char *name, struct site_fields *out);
void site_split_value(const struct buf *value, size_t count,
                      struct site_fields *out);
void site_fields_free(struct site_fields *f); /* wipes them */

/* A current or former site. If the site has left the group, all strings except
 * @id are "". */
struct site {
    char id[SITE_ID_TEXT];
    bool member;
    struct site_fields fields;
    const char *cluster, *url, *region, *secret;
};
/* Returns false, with nothing to free, if @item does not describe a valid
 * site. */
bool site_read(const struct site_item *item, struct site *out);
/* Appends the item of a new site with a random id and secret. */
void site_make(const char *cluster, const char *url, const char *region,
               uint64_t stamp, struct site_items *out);
void site_own_cluster(const struct store *store, char out[SITE_CLUSTER_TEXT]);

struct site_state {
    struct site_items stored;
    struct site_items present; /* the actual state, without site items */
    struct site *sites;        /* ordered by id; includes former sites */
    size_t site_count, members;
    const struct site *own; /* NULL: this cluster is in no group */
    /* The next site in the ring, or NULL if there is no other site. */
    const struct site *next;
    /* The previous site in the ring, or NULL if that is @next. */
    const struct site *previous;
};
/* Reads the state into the zeroed @out, which must be freed even after a
 * failure. If this cluster is in no group, @out->present is filled only if
 * @always is set. */
int site_state_read(struct store *store, bool always, struct site_state *out,
                    struct err *err);
void site_state_free(struct site_state *s);

/* ---- comparing: pure ---- */

/* Finds an item in a list that is in name order, or returns NULL. */
struct site_item *site_find(const struct site_items *items, const char *name);
void site_sort(struct site_items *items);
/* Returns the digest of the item @present, or 0 if it is NULL or deleted. */
uint64_t site_digest(const struct site_item *present);
/* Computes the field @seen of an item. It combines half of the present value's
 * digest with half of the digest of the value about to be applied. After a
 * crash either value may be present, and neither counts as a change made here.
 */
uint64_t site_seen(uint64_t present, uint64_t applying);
/* Appends a copy of the name, stamp and value of @item. */
struct site_item *site_copy(const struct site_item *item,
                            struct site_items *out);

/* Compares the stored items with what is present. @record gets the items to be
 * stored: the changes made here, stamped @now_ms or later, and those whose
 * field @seen changes. @wanted gets the items that must be applied. */
void site_compare(const struct site_state *s, uint64_t now_ms,
                  struct site_items *record, struct site_items *wanted);

/* ---- site_root.c ---- */

/* Converts the result of meta_site_present, in place, to the form that the
 * sites exchange. It drops the items that are not shared with other sites. */
void site_export(const struct store *store, struct site_items *present);
/* Appends the value of @item, with the placeholders for root replaced by this
 * cluster's root account. */
void site_import(const struct store *store, const struct site_item *item,
                 struct buf *out);
/* Returns true if the sites share the bucket setting @kind. */
bool site_shares_setting(uint64_t kind);

/* ---- site_apply.c ---- */

/* Stores @items, in as many commands as it takes. */
int site_store(struct store *store, const struct site_items *items,
               struct err *err);
/* Changes this cluster's actual state to match @item. */
int site_apply(struct store *store, const struct site_state *s,
               const struct site_item *item, struct err *err);
/* Creates the access key of @site in this cluster, or removes the key if @valid
 * is false. */
int site_set_key(struct store *store, const struct site *site, bool valid,
                 struct err *err);
/* Creates the remote that leads from @own to @site; removes it if @own is NULL.
 */
int site_set_remote(struct store *store, const struct site *own,
                    const struct site *site, struct err *err);

/* ---- site_link.c ---- */

/* Enables the versioning of @bucket, if it is not enabled yet. */
int site_keep_versions(struct store *store, const struct meta_bucket *bucket,
                       struct err *err);
/* Links @bucket to the other sites of @group. If @group is NULL, it removes the
 * link that the group made. */
int site_link(struct store *store, const char *bucket,
              const struct site_state *group, struct err *err);
/* Returns ERR_PRECONDITION, with the reason, if @bucket cannot be linked. */
int site_judge_bucket(struct store *store, const char *bucket, struct err *err);

struct site_backlog {
    /* Counts unsent changes, unfinished scans, and buckets that are not linked
     * yet. */
    uint64_t owed;
    char trouble[320];
};
/* Adds up what the buckets have yet to send to the other sites. */
int site_backlog(struct store *store, const struct site_state *s,
                 struct site_backlog *out, struct err *err);
/* Sets *@owed to the number of changes that @bucket has yet to send, and
 * *@failed to how many of them have failed. */
int site_bucket_owes(struct store *store, const char *bucket, uint64_t *owed,
                     uint64_t *failed, struct err *err);

#endif
