/* policy_door.h: refuses a new access policy whose protection cannot work.
 *
 * That is a policy with a grave mistake (policy_lint.h), or with a Deny of a
 * principal that does not exist. Policies that are loaded, restored, imported
 * or received from a site do not pass here.
 *
 * Threads: as request.h, a worker.
 */
#ifndef GODWIT_GATEWAY_POLICY_DOOR_H
#define GODWIT_GATEWAY_POLICY_DOOR_H

#include <stddef.h>

struct err;
struct json_node;
struct request;
struct store;

struct new_policy {
    const void *p;
    size_t len;
    /* The document that it replaces, or NULL. The mistakes of that one may
     * stay, so that they do not stand in the way of another change. */
    const void *was;
    size_t was_len;
    bool for_minio; /* it is in MinIO's language */
    /* The caller sees to the principals, which may not have been created. */
    bool is_planned;
};

/* Returns ERR_BAD_INPUT for the first mistake, with the right spelling if that
 * is known. Any other error means that the catalogue could not be read. */
[[nodiscard]] int policy_door_validate(struct request *r,
                                       const struct new_policy *policy,
                                       struct err *err);
/* The same for a @text in AWS's language. */
[[nodiscard]] int policy_door_validate_text(struct request *r, const char *text,
                                            struct err *err);

/* The same for a parsed @policy in MinIO's language. Under the name minio, it
 * also refuses the unknown names that MinIO refuses in an Allow. */
[[nodiscard]] int policy_door_validate_minio(struct request *r,
                                             const struct json_node *policy,
                                             struct err *err);

/* Adds the header x-godwit-warning, with the first idle thing, to the reply. */
void policy_door_warn(struct request *r, const void *p, size_t len);

/* Sets *@has to true if @bucket has a folder of its own name. */
[[nodiscard]] int policy_door_has_folder(struct store *store,
                                         const char *bucket, bool *has,
                                         struct err *err);

#endif
