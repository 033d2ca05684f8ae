/* site_state.h: the state that a cluster keeps about its site group.
 *
 * A *site group* is up to three clusters, its *sites*, that keep their buckets,
 * bucket settings, users, groups, policies and keys in sync. Each of these is
 * represented by an *item*, which has a name and a value
 * (meta/tables/replication/command_site.h; meta/tables/replication/meta_site.h
 * lists the names). Each site is represented by an item too. That item's name
 * has the fields "site" and ID, and its value is '+' followed by the fields
 * CLUSTER, URL, REGION and SECRET. Further items about a site, its *notes*,
 * are named by their kind and ID, and have '+' followed by one text.
 *
 * The *stored* items describe the desired state, and the sites send them to
 * each other. The job "sites" compares them with the *present* items, which
 * describe this cluster's actual state. If something was changed in this
 * cluster since the last comparison, the job updates the stored item. For any
 * other difference, it changes the cluster to match the stored item, using the
 * catalogue's ordinary commands (site_apply.c).
 *
 * Objects are not items. They are copied by bucket replication ("links"), in a
 * ring that is ordered by the sites' ids. store/remotes/links/link_ring.h says
 * how changes bypass a site that is down.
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

#include "meta/tables/replication/meta_site.h"

struct err;
struct meta_bucket;
struct s3_client;
struct meta_remote;
struct store;

/* The maximum number of sites in a group. A bucket needs a replication queue
 * for each other site, and has only two queues. */
#define SITES_MAX 3
#define SITE_ID_TEXT 17
#define SITE_CLUSTER_TEXT 33
/* The remote that connects to a site is named with this prefix, followed by the
 * site's id. */
#define SITE_REMOTE_PREFIX "site-"
#define SITE_FIELDS_MAX 4
#define SITE_NO_GROUP "this cluster is in no site group"

/* The kinds of item that the sites share. They are listed in order of
 * dependency, so a site can create items in this order. */
enum site_kind {
    SITE_ACCOUNT, /* meta/tables/users/command_account.h */
    SITE_USER,
    SITE_GROUP,
    SITE_MEMBER,
    SITE_KEY,
    SITE_BUCKET,
    SITE_SETTING,
    SITE_RULES, /* named like its bucket (site_rules.h) */
    SITE_SITE,
    SITE_CA,       /* a note: its private CA (crypto/tls/ca_bundle.h) */
    SITE_ADDRESS,  /* a note: the URL that replaces its first one */
    SITE_ABLE,     /* a note: its secret's generation (site_rotation.h) */
    SITE_ROTATION, /* a note without an ID: the last order to rotate */
    SITE_SHARING,  /* a note without an ID: the sites share rules */
    SITE_REPLACED, /* a note whose ID is the digest of replaced rules */
    SITE_OWNERS,   /* a note whose ID is an item's name (site_owners.h) */
    /* The number of kinds. This value also stands for any kind that this
     * release does not know. An item of such a kind is passed on to other
     * sites, but has no effect here. */
    SITE_KINDS
};
enum site_kind site_kind_of(const char *name);

/* An item's name or value, split into its fields by site_split_name or
 * site_split_value. site_split_name skips the item's kind, which begins every
 * name. site_split_value skips the leading '+' and produces at most @count
 * fields, the last of which holds the rest of the value. A missing field is
 * "". */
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
    uint64_t stamp; /* when it joined, or last replaced its secret */
    /* The rest is known only in a site_state. */
    const struct site_item *ca; /* NULL if there is none */
    bool moved;                 /* @url comes from a note */
};
/* Parses an item that describes a site. Returns false if it is not valid; @out
 * then needs no freeing. */
bool site_read(const struct site_item *item, struct site *out);
/* Returns true if @name has the form of the name of a site's remote. */
bool site_is_remote_name(const char *name);
/* Returns true if @r leads to another site of the group. */
bool site_owns_remote(const struct meta_remote *r);
/* Appends to @out an item that describes a new site. The function generates a
 * random id and a random secret for the site. */
void site_make(const char *cluster, const char *url, const char *region,
               uint64_t stamp, struct site_items *out);
/* Appends the item of @site to @out, with a random secret if it has none. */
void site_write(const struct site *site, struct site_items *out);
/* Appends to @out a note about the site @id. The @text "" deletes it. */
void site_make_note(enum site_kind kind, const char *id, const char *text,
                    uint64_t stamp, struct site_items *out);
/* Finds a note about the site @id, or its own item, like site_find. */
const struct site_item *site_find_note(const struct site_items *items,
                                       enum site_kind kind, const char *id);
/* Returns the stamp for a change that follows @old, even if this clock is slow.
 * @old may be NULL. */
uint64_t site_stamp_after(const struct site_item *old, uint64_t now_ms);
void site_own_cluster(const struct store *store, char out[SITE_CLUSTER_TEXT]);

struct site_state {
    struct site_items stored;
    /* The items that describe this cluster's actual state. Items that describe
     * the sites themselves (SITE_SITE) are not included. */
    struct site_items present;
    struct site *sites; /* ordered by id; includes former sites */
    size_t site_count, members;
    /* This cluster's own site, or NULL if the cluster is not in a site
     * group. */
    const struct site *own;
    /* The next site in the ring, or NULL if there is no other site. */
    const struct site *next;
    /* The site before this one in the replication ring. The field is set only
     * if the group has three sites, and is NULL otherwise. */
    const struct site *previous;
    /* This server cannot decrypt a stored item (site_secret.h), so it must not
     * compare, apply or send any. */
    bool locked;
    /* The job sets this for its first comparison. A change that it finds then
     * is no new one, and may be the work of a restore. */
    bool is_first;
    /* The same for rules, which are not compared until the group shares them.
     */
    bool is_first_for_rules;
};
/* Reads into @out what this cluster knows about its site group. Zero @out
 * before the call, and free it afterwards, even after a failure. If this
 * cluster is in no group, the function normally leaves @out->present empty.
 * Pass true for @always to fill it anyway. */
int site_state_read(struct store *store, bool always, struct site_state *out,
                    struct err *err);
void site_state_free(struct site_state *s);

/* ---- comparing: pure ---- */

/* Returns a hash of the value of the item @present. Returns 0 if @present is
 * NULL or the item was deleted. */
uint64_t site_digest(const struct site_item *present);
/* Computes an item's field @seen, which records the values that the job "sites"
 * expects the item to have in this cluster. If the job later finds any other
 * value, it knows that the item was changed locally.
 *
 * @present is the digest of the item's current value, and @applying is the
 * digest of the value that the job is about to apply. The result holds 32 bits
 * of each digest, because a crash can leave the cluster with either value. */
uint64_t site_seen(uint64_t present, uint64_t applying);

/* Compares the stored items, which describe the desired state, with this
 * cluster's actual state. The function appends to @wanted the items that must
 * be applied to this cluster. It appends to @record the items that must be
 * written to the catalogue. An item must be written in two cases:
 *
 * - The item was changed in this cluster. It then gets a timestamp of @now_ms
 *   or later. But a first comparison dates a bucket's rules and settings just
 *   after their stored value, and so does a merge of rules.
 * - The item's field @seen, which is used to detect local changes, is out of
 *   date.
 *
 * A key whose secret cannot be decrypted is never recorded. It gets the group's
 * value, if there is one. The ledger overrules all this (site_ledger.h), and
 * so do the owners (site_owners.h). */
void site_compare(const struct site_state *s, uint64_t now_ms,
                  struct site_items *record, struct site_items *wanted);

/* Appends to @record the setting @kind of @bucket, which somebody has changed
 * at @time_ms. It appends nothing unless the sites share that setting. */
void site_compare_setting(const struct site_state *s, const char *bucket,
                          enum meta_config_kind kind, uint64_t time_ms,
                          struct site_items *record);

/* ---- site_root.c ---- */

/* Prepares this cluster's users, buckets and other items for exchange with the
 * other sites. @present holds the items as meta_site_present has read them from
 * the catalogue, and is changed in place. The function drops the items that
 * sites do not share, and replaces references to this cluster's root account
 * with placeholders. @stored has the items of the group. */
void site_export(struct store *store, const struct site_items *stored,
                 struct site_items *present);
/* Appends the value of @item to @out, translated for use in this cluster.
 * Shared items refer to the root account by placeholders, because each site has
 * its own root. The function replaces those placeholders with this cluster's
 * root account. */
void site_import(const struct store *store, const struct site_item *item,
                 struct buf *out);
/* The placeholders make an IAM record invalid JSON. These two convert the value
 * of a user or group to valid JSON and back. Both take an empty buffer. */
const char *site_record_import(const struct site_item *holder, struct buf *out);
void site_record_export(const char *record, struct buf *value);
/* Returns true if the sites share the bucket setting @kind. */
bool site_shares_setting(uint64_t kind);

/* ---- site_namesakes.c ---- */

/* At a join, a user, group, role, managed policy or key among the items @here
 * gives way to its namesake among those @there. Returns ERR_PRECONDITION if
 * somebody would get other rights by that. */
int site_validate_namesake(const struct site_item *own,
                           const struct site_items *here,
                           const struct site_item *theirs,
                           const struct site_items *there, struct err *err);
/* Returns true if the user, group, role or policy @next grants other rights
 * than
 * @old, or is in a further group. Each is among the items that follow it. */
bool site_gains_rights(const struct site_item *old,
                       const struct site_items *old_items,
                       const struct site_item *next,
                       const struct site_items *next_items);
/* If the record @theirs is a namesake's, and lacks the inactive keys or the
 * disabled state of @own, this writes it with those to the empty @out, and
 * returns true. */
bool site_keep_blocks(const char *own, const char *theirs, uint64_t now_ms,
                      struct buf *out);
/* Returns ERR_PRECONDITION if a bucket of both clusters differs in a setting.
 */
int site_judge_settings(const struct site_items *here,
                        const struct site_items *there, struct err *err);

/* ---- site_apply.c ---- */

/* Proposes and wipes @command. The audit log names the group as its actor. */
int site_propose(struct store *store, struct buf *command, struct err *err);
/* Writes @items to the catalogue, using several commands if they do not fit
 * into one. */
int site_store(struct store *store, const struct site_items *items,
               struct err *err);
/* Changes this cluster's actual state to match @item. */
int site_apply(struct store *store, const struct site_state *s,
               const struct site_item *item, struct err *err);
/* Creates or updates the access key of @site in this cluster, or removes the
 * key if @valid is false. */
int site_set_key(struct store *store, const struct site *site, bool valid,
                 struct err *err);
/* Creates a remote (the stored address and credentials of another S3 store) so
 * that this cluster can connect to @site, and updates its URL and CA. @own is
 * this cluster's own site. If
 * @own is NULL, the function removes the remote instead. */
int site_set_remote(struct store *store, const struct site *own,
                    const struct site *site, struct err *err);

/* ---- site_join.c and site_status.c ---- */

/* Changes a note for all sites. Outside a group it does nothing. */
int site_set_note(struct store *store, enum site_kind kind, const char *id,
                  const char *text, struct err *err);
/* Decodes and checks the items that another site has sent. */
int site_decode(const void *p, size_t len, struct site_items *out,
                struct err *err);
/* Fetches and stores the items of the site behind @client, unless they have the
 * same values as those of @s. */
int site_catch_up(struct store *store, const struct site_state *s,
                  struct s3_client *client, struct err *err);

/* ---- site_link.c ---- */

/* Returns true if new buckets are created with versioning, because this cluster
 * is in the site group @s. */
bool site_versions_new_buckets(const struct site_state *s);
/* Enables the versioning of @bucket, if it is not enabled yet. */
int site_keep_versions(struct store *store, const struct meta_bucket *bucket,
                       struct err *err);
/* Sets up the replication of @bucket to the other sites of @group. If @group is
 * NULL, the function instead removes the bucket's replication configuration,
 * provided that the configuration was created for a site group. */
int site_link(struct store *store, const char *bucket,
              const struct site_state *group, struct err *err);
/* Returns ERR_PRECONDITION, with the reason, if @bucket cannot be replicated in
 * a site group. */
int site_judge_bucket(struct store *store, const char *bucket, struct err *err);

struct site_backlog {
    /* The amount of replication work that is left. It is the sum of three
     * counts: the changes that are not sent yet, the bucket scans that are not
     * finished, and the buckets whose replication is not set up and checked
     * yet. */
    uint64_t owed;
    /* The buckets that are not linked yet, or whose new link is being checked.
     * Any site may still differ in those. */
    uint64_t unchecked;
    char trouble[320];
};
/* Adds up, over all buckets, the replication work that this cluster still has
 * to do for the other sites. */
int site_backlog(struct store *store, const struct site_state *s,
                 struct site_backlog *out, struct err *err);
/* Sets *@owed to the number of changes that @bucket has yet to send, and
 * *@failed to how many of them have failed. */
int site_bucket_owes(struct store *store, const char *bucket, uint64_t *owed,
                     uint64_t *failed, struct err *err);

#endif
