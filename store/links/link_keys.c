/* Finds out whether a remote would store an object under another key.
 *
 * S3 takes a key as it is, but many stores treat it as a path. MinIO and
 * SeaweedFS both store "/lead" as "lead" and report success, so the replica
 * would become the current version of another object. Such a store also answers
 * HEAD for the wrong key. Only its listing shows the truth, so a plain store is
 * tried once for each unusual form of key, with an object that is then deleted.
 */
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/mem.h"
#include "client/s3_client.h"
#include "meta/meta.h"
#include "meta/tables/replication/command_link.h"
#include "meta/tables/replication/meta_link.h"
#include "store/documents/s3_replication.h"
#include "store/links/link_internal.h"

#define PROBE ".godwit-probe"
#define REFUSAL_MS 3600000

enum form { LEADING, EMPTY, DOT, DOTS, BACKSLASH, FOLDER, FORMS };

static const struct {
    const char *tail; /* of the probe's key */
    const char *words;
} forms[FORMS] = {
    [LEADING] = {"", "a key that begins with a slash"},
    [EMPTY] = {"//e", "a key with two slashes in a row"},
    [DOT] = {"/./d", "a key with the segment \".\""},
    [DOTS] = {"/up/../u", "a key with the segment \"..\""},
    [BACKSLASH] = {"\\b", "a key with a backslash"},
    [FOLDER] = {"-f/", "the bytes of a key that ends with a slash"}};

/* Returns a bit for each form that the key has. */
static unsigned forms_of(const char *key, uint64_t size_bytes)
{
    unsigned bits = strchr(key, '\\') != NULL ? 1u << BACKSLASH : 0;

    for (const char *at = key;; at++) {
        size_t len = strcspn(at, "/");
        if (len == 0 && *at == '/') {
            bits |= 1u << (at == key ? LEADING : EMPTY);
        } else if (len == 0 && size_bytes > 0) {
            bits |= 1u << FOLDER;
        } else if (len > 0 && len <= 2 && strspn(at, ".") == len) {
            bits |= 1u << (len == 1 ? DOT : DOTS);
        }
        at += len;
        if (*at == '\0') {
            return bits;
        }
    }
}

static const unsigned not_at_minio =
    1u << LEADING | 1u << EMPTY | 1u << DOT | 1u << DOTS;

bool link_minio_lacks_key(const char *key)
{
    return (forms_of(key, 0) & not_at_minio) != 0;
}

/* Deletes the probes whose keys begin with @prefix, and sets *@kept if @probe
 * was among them. A remote whose locks keep them is no worse for it. */
static int collect(const struct link_transfer *t, const char *prefix,
                   const char *probe, bool *kept, struct err *err)
{
    const struct s3_list_versions l = {.bucket = t->rules->bucket,
                                       .prefix = prefix};
    struct s3_versions page = {.count = 0};
    int rc = s3_client_list_versions(t->client, &l, &page, err);

    for (size_t i = 0; i < page.count; i++) {
        const struct s3_version *v = &page.items[i];
        *kept = *kept || (strcmp(v->key, probe) == 0 && v->size == 1);
        if (strstr(v->key, PROBE) != NULL) {
            s3_client_delete_version(t->client, l.bucket, v->key, v->version,
                                     NULL);
        }
    }
    s3_versions_free(&page);
    return rc;
}

/* The probe is named after the owed key, so that the senders of other buckets
 * and partitions do not delete it. */
static int try_form(const struct link_transfer *t, enum form form, bool *kept,
                    struct err *err)
{
    uint64_t id = command_replica_key(t->owed->key, strlen(t->owed->key)) ^
                  t->shared->own_site;
    char *name = mem_printf(PROBE "-%016llx", (unsigned long long)id);
    char *probe = mem_printf("%s%s%s", form == LEADING ? "/" : "", name,
                             forms[form].tail);
    const struct s3_put p = {.bucket = t->rules->bucket,
                             .key = probe,
                             .body = {.data = "?", .size = 1}};
    int rc = s3_client_put_object(t->client, &p, NULL, err);

    *kept = false;
    if (rc == 0) {
        rc = collect(t, name, probe, kept, err);
    }
    if (rc == 0 && form == LEADING) {
        rc = collect(t, probe, probe, kept, err);
    }
    free(name);
    free(probe);
    return rc == ERR_BAD_INPUT ? 0 : rc;
}

/* Transfers take turns, so that each form is tried once. A remote can change,
 * so a refusal holds only for a while. */
static int is_kept(const struct link_transfer *t, enum form form, bool *kept,
                   struct err *err)
{
    struct link_shared *s = t->shared;
    int rc = 0;

    pthread_mutex_lock(&s->probing);
    if (clock_mono_ms() >= s->forms_until_ms) {
        s->forms_tried = s->forms_kept;
        s->forms_until_ms = clock_mono_ms() + REFUSAL_MS;
    }
    if ((s->forms_tried & 1u << form) == 0) {
        rc = try_form(t, form, kept, err);
        s->forms_tried |= rc == 0 ? 1u << form : 0;
        s->forms_kept |= rc == 0 && *kept ? 1u << form : 0;
    }
    *kept = (s->forms_kept & 1u << form) != 0;
    pthread_mutex_unlock(&s->probing);
    return rc;
}

int link_judge_key(const struct link_transfer *t, uint64_t site,
                   uint64_t size_bytes, struct err *err)
{
    unsigned bits = site == LINK_SITE_PLAIN || site == LINK_SITE_MINIO
                        ? forms_of(t->owed->key, size_bytes)
                        : 0;
    int rc = 0;

    for (int form = 0; form < FORMS && rc == 0; form++) {
        bool kept = (bits & 1u << form) == 0;
        if (!kept && site == LINK_SITE_MINIO) {
            kept = (not_at_minio & 1u << form) == 0;
        } else if (!kept) {
            rc = is_kept(t, (enum form)form, &kept, err);
        }
        if (rc == 0 && !kept) {
            rc = err_set(err, ERR_UNSUPPORTED,
                         "the remote would change or refuse %s",
                         forms[form].words);
        }
    }
    return rc;
}
