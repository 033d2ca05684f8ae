/* minio_parts.h: remembers which of MinIO's policies an import has joined into
 * one inline policy, so that mc can show and detach each of them.
 *
 * The joined policy consists of *grants*. A grant is one resource of one
 * statement, or a whole statement that has no list of resources. A *part* is
 * one of MinIO's policies, and owns the grants that its own translation has.
 * Detaching a part removes the grants that no other part owns, which leaves the
 * translation of the remaining parts.
 *
 * A *description* is "NAMES OWNERS". NAMES are separated by commas, and that of
 * a detached part is empty. OWNERS has a hexadecimal number for each grant, in
 * their order and separated by dots. Its bit i stands for the i-th name.
 *
 * A record's entry IAM_IMPORTED_PARTS is "RIGHTS DIGEST DESCRIPTION". RIGHTS
 * repeats IAM_IMPORTED_RIGHTS, and DIGEST is that of the inline policy. So the
 * entry lapses when either is changed by a program that knows no parts.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_STORE_MINIO_PARTS_H
#define GODWIT_STORE_MINIO_PARTS_H

#include <stdbool.h>

struct buf;
struct err;
struct iam_list;
struct iam_record;
struct json_node;

#define MINIO_PARTS_MAX 64               /* the bits of a grant's owners */
#define MINIO_PARTS_DESCRIPTION_MAX 4096 /* it travels in a URL */
/* What mc shows for MINIO_PARTS_UNNAMED. */
#define MINIO_PARTS_LEFT "imported-inline-policy"

enum minio_parts {
    MINIO_PARTS_NONE,    /* no rights of an import are in the inline policy */
    MINIO_PARTS_NAMED,   /* the inline policy consists of known parts */
    MINIO_PARTS_UNNAMED, /* its import has recorded no names */
};

/* Appends the description of @joined, which minio_policy_join has made of
 * @policies and @names. Appends nothing if there are no parts, or too many. */
void minio_parts_describe(const struct json_node *policies, const char *names,
                          const char *joined, struct buf *out);

/* Returns true if @record lacks the @description of its last import. That of a
 * record from which a part was detached is never replaced. */
bool minio_parts_are_news(const struct iam_record *record,
                          const char *description);
/* Records the @description of the imported @policy, unless the record has no
 * room for it. Returns ERR_BAD_INPUT if it does not describe that policy. */
int minio_parts_record(struct iam_record *record, const char *policy,
                       const char *description, struct err *err);

/* Also adds the names of the parts to @names, which may be NULL. */
enum minio_parts minio_parts_of(const struct iam_record *record,
                                struct iam_list *names);
/* Returns true if @record has a part @name, with or without grants. */
bool minio_parts_have(const struct iam_record *record, const char *name);
/* Takes the part @name out of the inline policy. Returns false if there is no
 * such part. */
bool minio_parts_detach(struct iam_record *record, const char *name);
/* Like minio_parts_detach, but only if the attached @policy has every grant of
 * that part, so that no right changes. */
bool minio_parts_hand_over(struct iam_record *record, const char *name,
                           const char *policy);

/* Returns true if @record has a part @name whose grants are not those of
 * @policy, which minio_policy_as_imported has made. */
bool minio_parts_differ(const struct iam_record *record, const char *name,
                        const char *policy);
/* Like minio_parts_detach, but a part of that name remains without grants, for
 * minio_parts_hand_over to find. */
void minio_parts_empty(struct iam_record *record, const char *name);

#endif
