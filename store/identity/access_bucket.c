/* Reads the settings of a bucket that requests need (access.h). */
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "meta/tables/users/meta_user.h"
#include "policy/store_policy.h"
#include "store/documents/bucket_policy.h"
#include "store/documents/config_judge.h"
#include "store/documents/replica_name.h"
#include "store/documents/s3_encryption.h"
#include "store/documents/s3_lifecycle.h"
#include "store/documents/s3_replication.h"
#include "store/documents/s3_tree.h"
#include "store/documents/s3_website.h"
#include "store/identity/access.h"
#include "store/identity/accounts.h"
#include "store/options.h"
#include "store/store.h"

unsigned access_block_of(const void *document, size_t len)
{
    static const struct {
        const char *name;
        enum access_block flag;
    } flags[] = {
        {"BlockPublicAcls", ACCESS_BLOCK_ACLS},
        {"IgnorePublicAcls", ACCESS_IGNORE_ACLS},
        {"BlockPublicPolicy", ACCESS_BLOCK_POLICY},
        {"RestrictPublicBuckets", ACCESS_RESTRICT},
    };
    struct s3_node *root;
    unsigned set = 0;

    if (document == NULL ||
        s3_tree_read(document, len, "PublicAccessBlockConfiguration", &root,
                     NULL) != 0) {
        return 0;
    }
    for (size_t i = 0; i < sizeof flags / sizeof flags[0]; i++) {
        const struct s3_node *n = s3_node_child(root, flags[i].name);
        bool on = false;
        if (n != NULL && s3_node_bool(n, &on, NULL) == 0 && on) {
            set |= flags[i].flag;
        }
    }
    s3_tree_free(root);
    return set;
}

const char *const access_ownerships[] = {
    [ACCESS_OBJECT_WRITER] = "ObjectWriter",
    [ACCESS_OWNER_PREFERRED] = "BucketOwnerPreferred",
    [ACCESS_OWNER_ENFORCED] = "BucketOwnerEnforced",
};

bool access_ownership_parse(const char *text, enum access_ownership *out)
{
    for (size_t i = 0; i <= ACCESS_OWNER_ENFORCED; i++) {
        if (strcmp(access_ownerships[i], text) == 0) {
            *out = (enum access_ownership)i;
            return true;
        }
    }
    return false;
}

enum access_ownership access_ownership_of(const void *document, size_t len)
{
    enum access_ownership found = ACCESS_OBJECT_WRITER;
    const struct s3_node *what;
    struct s3_node *root;

    if (document == NULL ||
        s3_tree_read(document, len, "OwnershipControls", &root, NULL) != 0) {
        return found;
    }
    what = s3_node_child(s3_node_child(root, "Rule"), "ObjectOwnership");
    if (what != NULL) {
        access_ownership_parse(what->text, &found);
    }
    s3_tree_free(root);
    return found;
}

static bool requester_pays(const void *document, size_t len)
{
    const struct s3_node *payer;
    struct s3_node *root;
    char *word = NULL;
    bool pays;

    if (document == NULL ||
        s3_tree_read(document, len, "RequestPaymentConfiguration", &root,
                     NULL) != 0) {
        return false;
    }
    payer = s3_node_child(root, "Payer");
    pays = payer != NULL && s3_node_word(payer, &word, NULL) == 0 &&
           strcmp(word, "Requester") == 0;
    free(word);
    s3_tree_free(root);
    return pays;
}

/* A list that cannot be read grants nothing. */
static void read_acl(const char *bucket, const struct meta_config *c,
                     struct access_bucket *b)
{
    struct err err = {{0}};

    if (c->value != NULL && acl_decode(c->value, c->len, &b->acl, &err) != 0) {
        log_errf(LOG_ERROR, "ACL of a bucket", "%s: %s", bucket, err.text);
    }
    if (strcmp(b->acl.owner, b->owner) != 0) { /* none, or none of its own */
        acl_free(&b->acl);
        acl_begin(&b->acl, b->owner);
    }
}

/* Rules that cannot be read expire nothing. */
static struct s3_lifecycle *read_lifecycle(const struct meta_config *c)
{
    struct s3_lifecycle rules = {0};
    struct s3_lifecycle *kept;

    if (c->value == NULL ||
        s3_lifecycle_read(c->value, c->len, &rules, NULL) != S3_OK) {
        return NULL;
    }
    kept = mem_alloc(sizeof *kept);
    *kept = rules;
    return kept;
}

int access_bucket_read(const struct store *store, const char *bucket,
                       struct access_bucket **out, struct err *err)
{
    struct meta_bucket row = {.owner = NULL};
    const struct meta_config *policy = &row.config[META_CONFIG_POLICY];
    const struct meta_config *block = &row.config[META_CONFIG_PUBLIC_ACCESS];
    const struct meta_config *owns = &row.config[META_CONFIG_OWNERSHIP];
    const struct meta_config *encryption = &row.config[META_CONFIG_ENCRYPTION];
    const struct meta_config *logging = &row.config[META_CONFIG_LOGGING];
    const struct meta_config *links = &row.config[META_CONFIG_REPLICATION];
    const struct meta_config *pays = &row.config[META_CONFIG_REQUEST_PAYMENT];
    const struct meta_config *website = &row.config[META_CONFIG_WEBSITE];
    struct access_bucket *b;
    struct meta_account account;
    char owner[OWNER_NAME_SIZE];
    int rc = meta_bucket_local(store->meta, bucket, &row, err);

    if (rc == 0) {
        rc = accounts_owner(store, row.owner, owner, err);
    }
    if (rc == 0) {
        rc = accounts_read(store, row.owner, &account, err);
    }
    if (rc != 0) {
        meta_bucket_free(&row);
        return rc;
    }
    b = mem_alloc(sizeof *b);
    atomic_store(&b->counted.refs, 1);
    b->owner = mem_strdup(owner);
    b->account_name = mem_strdup(row.owner);
    access_account(b->owner, b->account);
    b->of_tenant = account.kind == META_ACCOUNT_TENANT;
    b->site = replica_site(store->cluster_id, &row);
    b->block = access_block_of(block->value, block->len);
    if (server_is_minio(store->options)) {
        b->block |= ACCESS_IGNORE_ACLS;
    }
    b->requester_pays = requester_pays(pays->value, pays->len);
    s3_encryption_read(encryption->value, encryption->len, &b->encryption);
    if (policy->value != NULL && iam_read(IAM_RESOURCE, bucket, policy->value,
                                          policy->len, &b->policy, err) != 0) {
        log_errf(LOG_ERROR, "could not load a bucket's policy", "%s: %s",
                 bucket, err->text);
        b->unreadable = true;
    }
    b->ownership = access_ownership_of(owns->value, owns->len);
    if (logging->value != NULL) {
        b->logging = s3_logging_read(logging->value, logging->len);
    }
    if (links->value != NULL) {
        b->links = mem_alloc(sizeof *b->links);
        if (!s3_replication_read(links->value, links->len, b->links)) {
            free(b->links);
            b->links = NULL;
        }
    }
    b->lifecycle = read_lifecycle(&row.config[META_CONFIG_LIFECYCLE]);
    b->website = s3_website_read(website->value, website->len);
    b->tells = row.config[META_CONFIG_NOTIFICATION].value != NULL;
    b->demands = policy_of_bucket(&row);
    read_acl(bucket, &row.config[META_CONFIG_ACL], b);
    b->policy_public = b->policy != NULL && iam_is_public(b->policy);
    meta_bucket_free(&row);
    *out = b;
    return 0;
}

void access_bucket_free(struct access_bucket *b)
{
    if (b != NULL && atomic_fetch_sub(&b->counted.refs, 1) == 1) {
        iam_free(b->policy);
        acl_free(&b->acl);
        free(b->logging);
        if (b->links != NULL) {
            s3_replication_free(b->links);
            free(b->links);
        }
        if (b->lifecycle != NULL) {
            s3_lifecycle_free(b->lifecycle);
            free(b->lifecycle);
        }
        s3_website_free(b->website);
        store_policy_free(b->demands);
        free(b->owner);
        free(b->account_name);
        free(b);
    }
}
