#include "store/remotes/links/link_unlisted.h"

#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"
#include "client/s3_client.h"
#include "meta/tables/erasures/command_erase.h"
#include "meta/tables/erasures/meta_erase.h"
#include "meta/tables/replication/meta_folder.h"
#include "store/keys/remote.h"
#include "store/remotes/links/link_leftover.h"
#include "store/store.h"

/* ---- the decisions ---- */

static bool omits_keys(const struct remote_marks *marks)
{
    return remote_kind_of(marks->of[MARK_PROTOCOL]) == REMOTE_MINIO;
}

bool link_unlisted_reaches(const struct meta_erase *e, const char *key)
{
    bool has_prefix = e->selector == META_ERASE_PREFIX ||
                      e->selector == META_ERASE_SUBJECT ||
                      e->selector == META_ERASE_DEVICE;
    bool is_above = text_starts(e->key, key) && e->key[strlen(key)] == '/';

    if (e->selector == META_ERASE_POLICY) {
        return false; /* a rule covers only what it has found here */
    }
    return is_above || (has_prefix && text_starts(key, e->key));
}

/* ---- the facts ---- */

int link_unlisted_prepare(struct store *store, struct meta *one,
                          const char *bucket, const char *remote,
                          const char *remote_bucket, struct err *err)
{
    struct remote_marks of_store, of_bucket;
    int rc = remote_recorded(store, remote, "", &of_store, err);

    if (rc == 0) {
        rc = remote_recorded(store, remote, remote_bucket, &of_bucket, err);
    }
    /* Release 0.4.0 has recorded only the name that the store gives itself. */
    if (rc == 0 && (omits_keys(&of_store) || omits_keys(&of_bucket) ||
                    of_bucket.of[MARK_PRODUCT] == MARK_OF(REMOTE_MINIO))) {
        rc = meta_folders_note(one, bucket, err);
    }
    return rc;
}

bool link_unlisted_is_possible(const struct link_search *s)
{
    struct remote_marks marks;
    struct err err = {{0}};

    return remote_guard_marks(s->client, s->remote_bucket, &marks, &err) != 0 ||
           omits_keys(&marks);
}

bool link_unlisted_below(const struct link_search *s, const char *key)
{
    struct err err = {{0}};
    bool reaches = false, is_noted = false;

    for (size_t i = 0; i < s->request_count && !reaches; i++) {
        reaches = link_unlisted_reaches(&s->requests[i], key);
    }
    return reaches && (meta_folder_is_noted(s->store->meta, s->bucket, key,
                                            &is_noted, &err) != 0 ||
                       is_noted);
}

/* An access key that may list only its prefix learns nothing of what is above,
 * and there an empty folder looks like a hidden one. To doubt it would take the
 * confirmation from every erasure that empties the prefix. */
static bool may_have_version(const struct link_search *s, const char *key)
{
    const struct s3_list_versions l = {
        .bucket = s->remote_bucket, .prefix = key, .delimiter = "/"};
    struct s3_versions page = {.count = 0};
    struct err err = {{0}};
    int rc = s3_client_list_versions(s->client, &l, &page, &err);
    bool may = rc != 0 && rc != ERR_DENIED;

    for (size_t i = 0; i < page.count && !may; i++) {
        may = strcmp(page.items[i].key, key) == 0;
    }
    s3_versions_free(&page);
    return may;
}

/* An object counts even if its folder is not noted, because earlier releases
 * have noted nothing. */
bool link_unlisted_above(const struct link_search *s, const char *prefix)
{
    bool may = false;

    for (size_t len = 1; len < strlen(prefix) && !may; len++) {
        if (prefix[len] == '/' && prefix[len - 1] != '/') {
            char *above = mem_strndup(prefix, len);
            may = may_have_version(s, above);
            free(above);
        }
    }
    return may;
}
