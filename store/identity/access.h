/* access.h: cached users and buckets, for authorizing requests.
 *
 * Users and buckets are read from the local copy of the catalogue, without
 * waiting for other servers. They stay cached until any user, key or bucket
 * changes in that copy (meta_access_revision). Results are reference-counted;
 * the caller must release them.
 *
 * Threads: any.
 */
#ifndef GODWIT_STORE_ACCESS_H
#define GODWIT_STORE_ACCESS_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "meta/command/command.h"
#include "policy/acl.h"
#include "policy/decision.h"
#include "policy/iam.h"
#include "policy/iam_record.h"
#include "store/documents/owner_id.h"
#include "store/documents/s3_encryption.h"

struct access;
struct credentials;
struct err;
struct json_tree;
struct store;
struct s3_lifecycle;
struct s3_logging;
struct s3_replication;
struct s3_website;
struct store_policy;

#define ACCESS_NAME_MAX 64   /* IAM's limit for a user's name */
#define ACCESS_GROUP_MAX 128 /* IAM's limit for a group's name */
/* Enough bytes for an ARN with a 512-byte path and a 255-byte name. */
#define ACCESS_ARN_MAX 832
/* The user name of a device begins with this prefix. */
#define ACCESS_DEVICE_PREFIX "device/"

/* A reference count. The object is freed when the last holder releases it. */
struct counted {
    atomic_uint refs;
};

/* The user who made a request. There are three kinds of user: root, a user that
 * has its own account (`godwit user add`), and an IAM user within an account
 * (iam_record.h). An IAM user may do only what its policies allow. */
struct access_user {
    struct counted counted;
    bool root;
    bool member; /* a user, role or person within an account */
    bool role;
    bool imported;  /* from MinIO, by godwit move --users */
    bool has_alias; /* its short name; see user_names.h */
    /* True for a tenant, and for the members of every account but root's. Their
     * own policies grant nothing outside that account. */
    bool confined;
    uint64_t created_ms; /* of the role, or else of the stored access key */
    char name[META_ACCESS_KEY_MAX + 1];
    /* The owner name (store/documents/owner_id.h) of the user's account, which
     * owns the buckets and objects that the user creates. */
    char owner[OWNER_NAME_SIZE];
    const char *short_name; /* within its account */
    char *secret_key;
    char canonical_id[65];
    char account[13];         /* 12 digits */
    char id[65];              /* user id; for root, the account id */
    char arn[ACCESS_ARN_MAX]; /* root's is arn:aws:iam::ACCOUNT:root */
    /* A second ARN by which a policy can name the user:
     * "arn:aws:iam:::user/NAME", without an account id. An IAM user within an
     * account has "" here, unless it has an alias. */
    char short_arn[128];
    struct iam_policy *policy; /* NULL if the user has no policy of its own */
    /* The policy of the user's account, which only restricts; or NULL. */
    struct iam_policy *account_policy;
    struct iam_list tags; /* aws:principaltag/KEY */
    /* The device's number, or 0 if the user is not a device. */
    uint64_t device;
    const char *least_agent;       /* see agent_least_to_deliver */
    struct json_tree *handed_over; /* its settings, if it has former places */
    uint8_t key[META_FINGERPRINT]; /* fingerprint of a device's public key */
    /* The fields below describe the access key that was used to look up the
     * user. */
    bool key_is_stored; /* the key is stored in the catalogue */
    /* The access key's own policy, or NULL if it has none. A request must be
     * allowed by this policy as well as by the user's permissions. */
    struct iam_policy *key_policy;
    uint64_t key_expires_ms;   /* 0: never */
    atomic_ullong key_used_ms; /* key_use.h */
};

/* Who owns the objects of a bucket, and whether ACLs apply in it. */
enum access_ownership {
    /* The uploader owns the object. This is the default. */
    ACCESS_OBJECT_WRITER,
    /* The bucket's owner owns an object if it was uploaded with the canned ACL
     * bucket-owner-full-control. */
    ACCESS_OWNER_PREFERRED,
    /* The bucket's owner owns every object, and ACLs are ignored. */
    ACCESS_OWNER_ENFORCED,
};
extern const char *const access_ownerships[]; /* their names in S3 */

struct access_bucket {
    struct counted counted;
    char *owner;        /* as in struct access_user */
    char *account_name; /* as the catalogue has it */
    char account[13];
    bool of_tenant;
    uint64_t site; /* replica_site */
    struct iam_policy *policy;
    /* True if the bucket policy cannot be parsed. All access is then denied. */
    bool unreadable;
    bool policy_public;
    bool requester_pays;
    unsigned block; /* of enum access_block */
    enum access_ownership ownership;
    /* The bucket's ACL. If it has no grants, the bucket is private. */
    struct acl acl;
    struct s3_encryption encryption; /* the default for uploads */
    struct s3_logging *logging;      /* access logging; NULL: off */
    struct s3_website *website;      /* NULL: not a website */
    bool tells;                      /* has event notifications */
    struct s3_replication *links;    /* replication rules; NULL: none */
    struct s3_lifecycle *lifecycle;  /* NULL: no rules */
    /* The bucket's rules for retention, privacy and residency
     * (policy/store_policy.h), or NULL if it has none. */
    struct store_policy *demands;
};

struct access *access_new(void);
void access_free(struct access *a); /* accepts NULL */

/* ---- root ----
 * Root may have two keys while one replaces the other. Ownership and the ids of
 * root's account therefore depend on the account's name, not on a key. The
 * catalogue stores that name once; it is the access key that root had then. */

#define ACCESS_ROOT_KEYS 2

/* Replaces root's access keys with @keys, which lists the newest key first. It
 * must be called before the first request is served. */
void access_set_root(struct access *a, const struct credentials *keys,
                     size_t count);
/* Copies root's keys to @out, which has room for ACCESS_ROOT_KEYS, and returns
 * their number. The caller frees them. */
size_t access_root_keys(struct access *a, struct credentials *out);
/* Returns the root user. If root has several access keys, the result holds the
 * newest one. */
struct access_user *access_root(const struct store *store);
/* Returns the name of root's account. It is valid as long as @store is. */
const char *access_root_name(const struct store *store);
/* Returns true if @text is root's name or one of its access keys. */
bool access_is_root(const struct store *store, const char *text);
/* Returns true if this server's configuration gives @access_key to root. */
bool access_is_configured(const struct store *store, const char *access_key);
/* Stores the name of root's account in the catalogue, unless it is already
 * there. May wait for other servers. */
void access_keep_root(const struct store *store);

/* Returns ERR_UNAVAILABLE while only root is admitted, because a restore may
 * have brought back withdrawn access. Any other error means that
 * this is not known. */
[[nodiscard]] int access_admit_others(const struct store *store,
                                      struct err *err);

/* Looks up the user of an access key. Returns ERR_NOT_FOUND if the key is
 * unknown, disabled or expired, or if a policy of the user or of the key is
 * unreadable. Any other error means that the lookup failed. */
int access_user(struct store *store, const char *access_key,
                struct access_user **out, struct err *err);
/* Reads the account, user or role of the catalogue row @name, past the cache.
 * Returns ERR_NOT_FOUND if it is missing or disabled, or has an unreadable
 * policy. */
int access_named(const struct store *store, const char *name,
                 struct access_user **out, struct err *err);
/* Looks up the role whose catalogue row is @row, or returns ERR_NOT_FOUND. */
int access_role(struct store *store, const char *row, struct access_user **out,
                struct err *err);
/* Looks up device @number as the user "device/NAME". Returns ERR_NOT_FOUND if
 * the device is not enrolled, is revoked, or has an unreadable policy. Any
 * other error means that the lookup failed. */
int access_device(struct store *store, uint64_t number,
                  struct access_user **out, struct err *err);
void access_user_free(struct access_user *u); /* accepts NULL */
/* Returns true if @u is a device, and @key is a former owner's
 * (fleet/handover.h). Its writes then need a free key. @u may be NULL. */
[[nodiscard]] bool access_only_adds(const struct access_user *u,
                                    const char *bucket, const char *key);
/* Looks up a bucket. Returns ERR_NO_BUCKET if the local copy of the catalogue
 * lacks it. Any other error means that the lookup failed. */
int access_bucket(struct store *store, const char *bucket,
                  struct access_bucket **out, struct err *err);
/* The same, past the cache. */
int access_bucket_read(const struct store *store, const char *bucket,
                       struct access_bucket **out, struct err *err);
void access_bucket_free(struct access_bucket *b); /* accepts NULL */

/* Computes the 12-digit account id of the user @name. */
void access_account(const char *name, char out[13]);
/* Formats an ARN. @type is "user" or "role"; @path begins and ends with '/'. */
void access_arn(const char *account, const char *type, const char *path,
                const char *name, char out[ACCESS_ARN_MAX]);

/* Returns the flags of a stored PublicAccessBlockConfiguration. */
unsigned access_block_of(const void *document, size_t len);
/* Parses stored OwnershipControls. A NULL @document gives the default. */
enum access_ownership access_ownership_of(const void *document, size_t len);
/* Parses a value such as "ObjectWriter". Returns false if it is unknown. */
bool access_ownership_parse(const char *text, enum access_ownership *out);

#endif
