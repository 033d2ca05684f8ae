#include "cli/buckets/bucket_settings.h"

#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/text.h"
#include "client/s3_client.h"
#include "client/xml_walk.h"
#include "policy/decision.h"
#include "store/identity/access.h"

int bucket_document(const struct bucket *b, const char *sub, char **out,
                    struct err *err)
{
    const char *known = json_text_or(b->settings, sub, b->is_new ? "" : NULL);
    int rc;

    *out = NULL;
    rc = b->absent ? 0
                   : s3_client_get_document(b->client, b->name, sub, out, err);
    if (rc == ERR_DENIED && known != NULL) {
        *out = *known != '\0' ? mem_strdup(known) : NULL;
        return 0;
    }
    /* A store that knows no public access block has none. */
    return rc == 0 || rc == ERR_NOT_FOUND ||
                   (rc == ERR_UNSUPPORTED &&
                    strcmp(sub, "publicAccessBlock") == 0)
               ? 0
               : err_wrap(err, rc, "read the bucket's %s", sub);
}

static int walk(const struct bucket *b, const char *sub, xml_walk_fn *take,
                void *arg, struct err *err)
{
    char *document;
    int rc = bucket_document(b, sub, &document, err);

    if (document != NULL) {
        rc = xml_walk(document, strlen(document), take, arg, err);
    }
    free(document);
    return rc;
}

static int take_versioning(void *arg, const char *path, const char *text,
                           struct err *err)
{
    (void)err;
    if (text != NULL && text_ends(path, "/Status")) {
        *(enum versioning *)arg =
            strcmp(text, "Enabled") == 0 ? VERSIONING_ON : VERSIONING_SUSPENDED;
    }
    return 0;
}

int bucket_versioning(const struct bucket *b, enum versioning *out,
                      struct err *err)
{
    *out = VERSIONING_OFF;
    return walk(b, "versioning", take_versioning, out, err);
}

static int take_lock(void *arg, const char *path, const char *text,
                     struct err *err)
{
    struct bucket_lock *lock = arg;

    if (text == NULL) {
        return 0;
    }
    if (text_ends(path, "/ObjectLockEnabled")) {
        lock->on = strcmp(text, "Enabled") == 0;
    } else if (text_ends(path, "/Mode")) {
        lock->compliance = strcmp(text, "COMPLIANCE") == 0;
    } else if (text_ends(path, "/Days") || text_ends(path, "/Years")) {
        lock->years = text_ends(path, "/Years");
        if (!text_u64(text, &lock->count)) {
            return err_set(err, ERR_CORRUPT, "%s is not a number", path);
        }
    }
    return 0;
}

int bucket_lock(const struct bucket *b, struct bucket_lock *out,
                struct err *err)
{
    *out = (struct bucket_lock){.on = false};
    return walk(b, "object-lock", take_lock, out, err);
}

int bucket_encryption(const struct bucket *b, struct s3_encryption *out,
                      struct err *err)
{
    char *document;
    int rc = bucket_document(b, "encryption", &document, err);

    s3_encryption_read(document, document != NULL ? strlen(document) : 0, out);
    free(document);
    return rc;
}

static int take_public_grant(void *arg, const char *path, const char *text,
                             struct err *err)
{
    (void)err;
    *(bool *)arg |= text != NULL && text_ends(path, "/Grantee/URI") &&
                    strstr(text, "/groups/global/") != NULL;
    return 0;
}

int bucket_public(const struct bucket *b, const char *policy,
                  struct bucket_public *out, struct err *err)
{
    char *block = NULL;
    bool by_acl = false;
    int acl_rc = 0, rc = public_read_of(b->name, policy, &out->read, err);

    if (rc != 0) {
        return rc;
    }
    rc = bucket_document(b, "publicAccessBlock", &block, err);
    if (rc == 0 || rc == ERR_DENIED) {
        acl_rc = walk(b, "acl", take_public_grant, &by_acl, err);
        rc = acl_rc != 0 ? acl_rc : rc;
    }
    out->block = block != NULL ? access_block_of(block, strlen(block)) : 0;
    out->by_statement = out->read.otherwise && !(out->block & ACCESS_RESTRICT);
    out->read.otherwise =
        out->by_statement || (by_acl && !(out->block & ACCESS_IGNORE_ACLS));
    free(block);
    return rc;
}

/* ---- as JSON ---- */

static int put_versioning(const struct bucket *b, struct json_writer *w,
                          struct err *err)
{
    static const char *const words[] = {"off", "on", "suspended"};
    enum versioning v;
    int rc = bucket_versioning(b, &v, err);

    if (rc == 0) {
        json_write_text(w, "versioning", words[v]);
    }
    return rc;
}

static int put_lock(const struct bucket *b, struct json_writer *w,
                    struct err *err)
{
    struct bucket_lock lock;
    int rc = bucket_lock(b, &lock, err);

    if (rc != 0) {
        return rc;
    }
    json_write_text(w, "object_lock", lock.on ? "on" : "off");
    if (lock.count == 0) {
        json_write_text(w, "retention", "off");
    } else {
        json_write_textf(w, "retention", "%s:%llu%c",
                         lock.compliance ? "compliance" : "governance",
                         (unsigned long long)lock.count,
                         lock.years ? 'y' : 'd');
    }
    return 0;
}

static int put_encryption(const struct bucket *b, struct json_writer *w,
                          struct err *err)
{
    struct s3_encryption e;
    int rc = bucket_encryption(b, &e, err);

    if (rc == 0) {
        json_write_text(w, "encryption", e.kind != SSE_NONE ? "on" : "off");
        json_write_text(w, "kms_key", e.kind == SSE_KMS ? e.name : "");
    }
    return rc;
}

static int put_public(const struct bucket *b, struct json_writer *w,
                      struct err *err)
{
    struct bucket_public p;
    char *policy;
    int rc = bucket_document(b, "policy", &policy, err);

    rc = rc == 0 ? bucket_public(b, policy, &p, err) : rc;
    if (rc == 0) {
        json_write_text(w, "public_read",
                        !p.read.on                  ? "off"
                        : p.block & ACCESS_RESTRICT ? "blocked"
                                                    : "on");
        json_write_bool(w, "public_otherwise", p.read.otherwise);
    }
    free(policy);
    return rc;
}

int bucket_settings_json(const struct bucket *b, struct json_writer *w,
                         struct err *err)
{
    static int (*const parts[])(const struct bucket *, struct json_writer *,
                                struct err *) = {put_versioning, put_lock,
                                                 put_encryption, put_public};
    bool any = false;
    int rc = 0;

    for (size_t i = 0; i < sizeof parts / sizeof parts[0]; i++) {
        rc = parts[i](b, w, err);
        any = any || rc == 0;
    }
    return any ? 0 : rc;
}
