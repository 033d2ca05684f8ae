/* iam_call.h: one request to the IAM API, and what its actions share.
 *
 * An action (iam_api.c has the table) is run on the record of a user, group or
 * role of the account of who signs. False from what gives a bool: a reply was
 * made.
 *
 * Source: AWS IAM API Reference, version 2010-05-08. Threads: as request.h.
 */
#ifndef GODWIT_GATEWAY_IAM_CALL_H
#define GODWIT_GATEWAY_IAM_CALL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "gateway/access/query_form.h"
#include "meta/tables/users/meta_user.h"
#include "policy/iam_record.h"
#include "store/documents/s3_error.h"

struct access_keys;
struct err;
struct meta;
struct request;

/* Fields of roles. */
#define TRUST "AssumeRolePolicyDocument"
#define DESCRIPTION "Description"
#define SECONDS IAM_SECONDS

#define IAM_TAGS_MAX 50
#define IAM_POLICY_NAME_MAX 128
#define IAM_MARKER_SIZE 1024 /* a marker is a name or a whole ARN */
#define IAM_VERSIONS_MAX 5   /* of a managed policy, as AWS has it */

/* What Marker and MaxItems ask for, of things in the order of their names. */
struct iam_page {
    const char *marker;
    uint64_t max, shown;
    char last[IAM_MARKER_SIZE];
    bool more;
};

/* What there is of an account, each a row with a record. */
struct iam_sort {
    const char *name; /* which an action names last, and an element */
    const char *type; /* in an ARN */
    const char *plural, *name_field, *new_name_field, *id_field;
    const char *id;  /* begins with it */
    const char *row; /* behind ACCOUNT/, before its name */
    size_t name_max;
    int (*get)(struct meta *m, const char *name, struct meta_user *out,
               struct err *err);
    int (*list)(struct meta *m, struct meta_span span, struct meta_user **out,
                size_t *count, struct err *err);
    enum command_type put, rename, remove;
};

/* One request. */
struct iam_call {
    struct request *r;
    const struct iam_action *action;
    const struct iam_sort *kind; /* of what it is about */
    struct query_form form;
    const char *name; /* that it is about; "": none */
    char asked[IAM_POLICY_NAME_MAX +
               1];               /* @name before iam_call_respell, or "" */
    bool of_aws;                 /* a policy that no account made */
    bool authorized;             /* the caller may do the action */
    uint64_t attachments;        /* of a policy */
    char row[META_USER_MAX + 1]; /* its name in the catalogue */
    struct meta_user found;      /* as read; only if the action wants one */
    struct iam_record record;    /* and what that says */
    struct iam_page page;
    struct buf result; /* the elements of the answer, if all goes well */
};

struct iam_action {
    const char *name;
    enum {
        ON_ACCOUNT, /* on all, by no name */
        ON_NEW,     /* the name is of one that need not be there */
        ON_USER,    /* the name, or who asks */
        CHANGE,     /* the same, and the record is written back */
    } on;
    const char *needs; /* fields that must be there */
    const char *takes; /* and that may be */
    /* False: a reply was made. NULL: nothing to do. */
    bool (*run)(struct iam_call *c);
    void (*show)(struct iam_call *c, struct buf *b); /* NULL: nothing to say */
};

/* Returns the name of the @i-th action, or NULL after the last. */
const char *iam_action_at(size_t i);

/* ---- iam_call.c ---- */

extern const struct iam_sort iam_users, iam_roles, iam_groups, iam_policies,
    iam_providers;
/* AddUserToGroup is about a group, ListGroupsForUser about a user, GetPolicy
 * about a policy. */
const struct iam_sort *iam_call_sort(const char *action);

/* The value of a field; "" when it is missing. */
const char *iam_call_arg(const struct iam_call *c, const char *name);
/* Checks that the caller may do the action on @resource, or with NULL on the
 * entity that the call names. The caller must also be allowed to tag what it
 * creates with tags, and to update the ARN to which it moves an entity. Returns
 * false if an error reply was sent. */
bool iam_call_authorize(struct iam_call *c, const char *resource);
/* Sends an error reply, and returns false. A caller who may not do the action
 * gets AccessDenied instead of NoSuchEntity. */
bool iam_call_refuse(struct iam_call *c, enum s3_error e, const char *fmt,
                     const char *what);
bool iam_call_refuse_value(struct iam_call *c, const char *field,
                           const char *why);

/* Stores what the request's @field gave as an entry of the record's list
 * "about". Refuses it if the list is full, or if XML could not show it. */
bool iam_call_put_about(struct iam_call *c, const char *field, const char *name,
                        const char *text);
/* Marker and MaxItems. */
bool iam_call_take_page(struct iam_call *c);
/* Is @name, the next, to be shown? */
bool iam_call_is_on_page(struct iam_page *p, const char *name);
void iam_call_end_page(const struct iam_page *p, struct buf *b);

/* Letters, digits and _+=,.@- */
bool iam_call_is_name(const char *s, size_t max);
/* What rows of users of the account of who asks begin with. */
void iam_call_prefix(const struct request *r, char out[META_USER_MAX + 2]);
/* The name of @row if it is a @kind of the account that @prefix is of; else
 * NULL. */
const char *iam_call_name_of(const struct iam_sort *kind, const char *prefix,
                             const struct meta_user *row);
/* The rows of a @kind in the account of who asks; iam_call_free_rows. False: a
 * reply was made. */
bool iam_call_rows(struct iam_call *c, const struct iam_sort *kind,
                   struct meta_user **rows, size_t *count);
void iam_call_free_rows(struct meta_user *rows, size_t count);
/* The row of the @kind called @name. */
bool iam_call_row(struct iam_call *c, const struct iam_sort *kind,
                  const char *field, const char *name,
                  char row[META_USER_MAX + 1]);
/* Gives the names of existing users, roles, groups and managed policies in the
 * request the case in which they are stored. Policies are thus evaluated for
 * the real ARN, however the request spells it. */
bool iam_call_respell(struct iam_call *c);

/* A document as IAM gives it back: escaped, by RFC 3986. */
void iam_call_show_document(struct buf *b, const char *name, const char *text);
void iam_call_show_one(struct iam_call *c, struct buf *b,
                       const struct iam_sort *kind, const char *name,
                       const struct iam_record *record, uint64_t created_ms);
void iam_show_found(struct iam_call *c, struct buf *b);

/* ---- iam_entity.c: users, roles and groups ---- */

bool iam_create(struct iam_call *c);
bool iam_update(struct iam_call *c);
bool iam_update_trust(struct iam_call *c);
/* What a role has beside its trust. */
bool iam_take_about(struct iam_call *c);
bool iam_delete(struct iam_call *c);
bool iam_list_all(struct iam_call *c);
bool iam_list_members(struct iam_call *c);
bool iam_add_member(struct iam_call *c);
bool iam_remove_member(struct iam_call *c);

/* ---- iam_keys.c: access keys ---- */

int iam_count_keys(struct iam_call *c, size_t *count, struct err *err);
bool iam_create_key(struct iam_call *c);
bool iam_update_key(struct iam_call *c);
bool iam_delete_key(struct iam_call *c);
bool iam_list_keys(struct iam_call *c);
/* Makes the call one about the user of the key AccessKeyId. */
bool iam_take_key_user(struct iam_call *c);
bool iam_show_last_use(struct iam_call *c);

/* ---- iam_policies.c ---- */

/* Is @text a document that a policy can have? */
bool iam_check_document(struct iam_call *c, const char *text);
bool iam_put_policy(struct iam_call *c);
bool iam_find_policy(struct iam_call *c);
bool iam_delete_policy(struct iam_call *c);
bool iam_attach_policy(struct iam_call *c);
bool iam_detach_policy(struct iam_call *c);
void iam_show_policy(struct iam_call *c, struct buf *b);
void iam_show_policies(struct iam_call *c, struct buf *b);
void iam_show_attached(struct iam_call *c, struct buf *b);

/* ---- iam_provider.c ---- */

/* Which one Url or its ARN names. */
bool iam_take_provider(struct iam_call *c);
/* What a new one has. */
bool iam_take_clients(struct iam_call *c);
bool iam_add_client(struct iam_call *c);
bool iam_remove_client(struct iam_call *c);
bool iam_update_thumbprints(struct iam_call *c);
bool iam_delete_provider(struct iam_call *c);
bool iam_list_providers(struct iam_call *c);
void iam_show_new_provider(struct iam_call *c, struct buf *b);
void iam_show_provider(struct iam_call *c, struct buf *b);

/* ---- iam_summary.c ---- */

/* How much there is of an account, and how much there may be. */
bool iam_summarize(struct iam_call *c);

/* ---- iam_tags.c ---- */

#define IAM_TAGS "Tags"
#define IAM_TAG_KEYS "TagKeys"

/* The tags that a call sets, or without values those that it removes. */
struct iam_tags {
    size_t count; /* one too many is still read, so that it can be refused */
    const char *keys[IAM_TAGS_MAX + 1], *values[IAM_TAGS_MAX + 1];
};
void iam_read_tags(const struct iam_call *c, struct iam_tags *out);
/* Spells the keys in @tags as the stored tags that they would replace or
 * remove. Returns true if that has changed any of them. */
bool iam_respell_tags(const struct iam_call *c, struct iam_tags *tags);
/* Add condition keys for a tag of the resource, or for all in a record's list
 * @about. The names in @keys are allocated, and iam_free_keys frees them. */
void iam_add_tag_keys(struct access_keys *keys, const char *name,
                      const char *value);
void iam_add_record_keys(struct access_keys *keys,
                         const struct iam_list *about);
/* Adds the key @prefix followed by @name, unless @value is NULL. */
void iam_add_key(struct access_keys *keys, const char *prefix, const char *name,
                 const char *value);
void iam_free_keys(struct access_keys *keys);
/* Those that a call brings, beside what is there. */
bool iam_take_tags(struct iam_call *c);
bool iam_untag(struct iam_call *c);
/* Nothing when there are none. */
void iam_show_tags(const struct iam_record *record, struct buf *b);
void iam_list_tags(struct iam_call *c, struct buf *b);

/* ---- iam_managed.c: policies by themselves ---- */

/* Which one PolicyArn names. */
bool iam_take_arn(struct iam_call *c);
/* Is there one that can be attached? */
bool iam_is_policy(struct iam_call *c, const char *arn);
/* Read the one that was taken. */
bool iam_read_managed(struct iam_call *c);
/* The first version of a new one. */
bool iam_first_version(struct iam_call *c);
bool iam_count_attached(struct iam_call *c);
bool iam_delete_managed(struct iam_call *c);
bool iam_list_managed(struct iam_call *c);
bool iam_list_entities(struct iam_call *c);
bool iam_create_version(struct iam_call *c);
bool iam_find_version(struct iam_call *c);
bool iam_default_version(struct iam_call *c);
bool iam_delete_version(struct iam_call *c);
void iam_show_managed(struct iam_call *c, struct buf *b);
void iam_show_version(struct iam_call *c, struct buf *b);
void iam_show_versions(struct iam_call *c, struct buf *b);

#endif
