/* iam_record.h: the stored record of an IAM user, role, group or policy.
 *
 * An account is either root or a user created by `godwit user add`. Each
 * account is a row of the catalogue's user table, and so is each entity created
 * through the IAM API. The rows have these names:
 *
 *     ACCOUNT/NAME         a user (/NAME in root's account)
 *     ACCOUNT/role:NAME    a role
 *     ACCOUNT/policy:NAME  a managed policy
 *     /provider:HASH       an identity provider (web_token.h)
 *
 * An IAM group is stored as an ordinary group called ACCOUNT/NAME. The policy
 * column of an IAM entity holds a JSON record with these members:
 *
 *     path, id     the entity's IAM path and unique id
 *     policies     its inline policies by name, exactly as they were sent; for
 *                  a managed policy, its versions
 *     attached     the ARNs of attached managed policies, as keys with value ""
 *     inactive     its inactive access keys, as keys with value ""
 *     about        further settings by name, as listed below
 *     changed      optional: when its fields were changed (iam_merge.h)
 *
 * An attached policy has the value "imported" instead if it stands for a part
 * of an import (minio_parts.h).
 *
 * The list "about" can have these entries:
 *
 *     tag:KEY             the value of a tag
 *     trust               a role's trust policy, which says who may assume it
 *     MaxSessionDuration  a role's setting of that name, as it was sent
 *     Description         the description of a role or managed policy
 *     disabled            present while a user's keys or a group's policies
 *                         are disabled
 *     imported            the name, often "", of the MinIO that it came from
 *     imported-rights     a digest of the rights that its last import gave it
 *     imported-parts      which of MinIO's policies its inline policy consists
 *                         of (minio_parts.h)
 *     imported-members    present if imported users join and leave this group
 *                         as in MinIO, although no import has made it
 *
 * For a managed policy, the list also has these entries:
 *
 *     default             the name of the version in effect
 *     newest              the number of the last version created
 *     VERSION             when that version was created, in ms
 *     original:VERSION    that version as it was sent to MinIO's admin API
 *
 * Threads: any; a record belongs to its caller.
 */
#ifndef GODWIT_POLICY_IAM_RECORD_H
#define GODWIT_POLICY_IAM_RECORD_H

#include <stdbool.h>
#include <stddef.h>

struct buf;
struct err;
struct iam_policy;
struct iam_text;

/* The length of the unique id of an IAM entity. For example, a user's id is
 * "AIDA" followed by 17 digits or letters. */
#define IAM_ID 21
/* The maximum length of a record's id. An account's canonical user id fits. */
#define IAM_ID_MAX 64
/* The catalogue row of a role is called ACCOUNT/role:NAME. */
#define IAM_ROLE "role:"
#define IAM_POLICY "policy:"
#define IAM_PROVIDER "provider:" /* web_token.h */
#define IAM_DEFAULT "default"
#define IAM_NEWEST "newest"
#define IAM_ORIGINAL "original:"
#define IAM_DISABLED "disabled"
#define IAM_IMPORTED "imported"
#define IAM_IMPORTED_RIGHTS "imported-rights" /* once an import is complete */
#define IAM_IMPORTED_PARTS "imported-parts"
#define IAM_IMPORTED_MEMBERS "imported-members"
#define IAM_TRUST_POLICY "trust"
#define IAM_TAG "tag:"
#define IAM_SECONDS "MaxSessionDuration"
#define IAM_SECONDS_DEFAULT 3600
#define IAM_PATH_MAX 512
#define IAM_LIST_MAX 100 /* entries per list */
#define IAM_TEXTS_MAX (2 * IAM_LIST_MAX)

/* A list of named strings, sorted by name. */
struct iam_list {
    size_t count;
    struct iam_entry {
        char *name, *text;
    } * entries;
};

struct iam_record {
    char path[IAM_PATH_MAX + 1];
    char id[IAM_ID_MAX + 1];
    struct iam_list policies, attached, inactive, about, changed;
};

/* Parses a record, or returns ERR_BAD_INPUT. Call iam_record_free even after a
 * failure. */
int iam_record_read(const void *p, size_t len, struct iam_record *out,
                    struct err *err);
/* Like iam_record_read, for a column that may hold something else, such as an
 * account's plain policy. Returns false then, and leaves @out empty. */
bool iam_record_try(const void *p, size_t len, struct iam_record *out);
void iam_record_write(const struct iam_record *u, struct buf *out);
void iam_record_free(struct iam_record *u);
/* Appends the record's policy documents to the array @out, and increases
 * *@count, the number of entries in @out. The documents are the inline policies
 * and the attached AWS managed policies, at most IAM_TEXTS_MAX in all. Attached
 * customer managed policies are not included; user_policy.h loads those. The
 * texts belong to @u. Returns ERR_BAD_INPUT if an attached AWS managed policy
 * is unknown to Godwit. */
int iam_record_texts(const struct iam_record *u, struct iam_text *out,
                     size_t *count, struct err *err);

/* Gives the name of the row of the customer managed policy @arn, which is
 * attached to the entity in the row @holder. */
char *iam_policy_row(const char *holder, const char *arn);

bool iam_record_is_disabled(const struct iam_record *u);

/* Returns the document of the default version of the managed @policy, or NULL
 * if there is none. */
const char *iam_record_document(const struct iam_record *policy);
/* Returns that version as it was sent to MinIO's admin API, or NULL. */
const char *iam_record_original(const struct iam_record *policy);

/* Returns the text of the entry @name, or NULL if there is no such entry. */
const char *iam_list_find(const struct iam_list *l, const char *name);
/* Returns true if @l has an entry with the name and the text of @entry. */
bool iam_list_has(const struct iam_list *l, const struct iam_entry *entry);
/* Returns true if @l has every entry of @part. */
bool iam_list_has_all(const struct iam_list *l, const struct iam_list *part);
/* Adds or replaces the entry @name. Returns false if the list is full. */
bool iam_list_put(struct iam_list *l, const char *name, const char *text);
/* Removes the entry @name. Returns false if there is none. */
bool iam_list_remove(struct iam_list *l, const char *name);
void iam_list_free(struct iam_list *l);

/* Returns the document of one of AWS's managed policies, or NULL if Godwit does
 * not have it. */
const char *iam_managed_policy(const char *arn);
/* Returns the ARN of the @i-th AWS managed policy that Godwit has, or NULL if
 * @i is past the last one. */
const char *iam_managed_arn(size_t i);
/* Returns true if @arn names a policy managed by AWS, even one that Godwit does
 * not have. */
bool iam_is_of_aws(const char *arn);

#endif
