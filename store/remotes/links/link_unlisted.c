#include "store/remotes/links/link_unlisted.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"
#include "client/s3_client.h"
#include "meta/tables/erasures/command_erase.h"
#include "meta/tables/erasures/meta_erase.h"
#include "meta/tables/objects/version_name.h"
#include "meta/tables/replication/meta_folder.h"
#include "store/documents/s3_replication.h"
#include "store/keys/remote.h"
#include "store/remotes/links/link_leftover.h"
#include "store/store.h"

#define ASK_ALL_MS 20000 /* for the folders of one receipt */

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

/* Asks about the folders of @key that the key @cleared does not lie in. An
 * object counts even if its folder is not noted, because earlier releases have
 * noted nothing. */
static bool may_be_hidden(const struct link_search *s, const char *key,
                          const char *cleared)
{
    bool may = false;

    for (size_t len = 1; len < strlen(key) && !may; len++) {
        if (key[len] == '/' && key[len - 1] != '/' &&
            strncmp(key, cleared, len + 1) != 0) {
            char *above = mem_strndup(key, len);
            may = may_have_version(s, above);
            free(above);
        }
    }
    return may;
}

bool link_unlisted_above(const struct link_search *s, const char *prefix)
{
    return may_be_hidden(s, prefix, "");
}

/* ---- the erasure by a rule ---- */

static bool depends_on_listing(const struct s3_replication *rules,
                               const struct meta_erased *v)
{
    return version_name_is_hashed(v->version) && strchr(v->key, '/') != NULL &&
           s3_replication_removes(rules, v->key, true);
}

static bool may_hide_any(const struct link_search *s,
                         const struct s3_replication *rules,
                         const struct meta_erased *list, size_t count)
{
    const uint64_t end_ms = clock_mono_ms() + ASK_ALL_MS;
    const char *cleared = "";

    for (size_t i = 0; i < count; i++) {
        if (!depends_on_listing(rules, &list[i])) {
            continue;
        }
        if (clock_mono_ms() >= end_ms ||
            may_be_hidden(s, list[i].key, cleared)) {
            return true;
        }
        cleared = list[i].key;
    }
    return false;
}

enum link_unlisted_risk link_unlisted_of_rule(
    const struct link_search *s, const struct s3_replication *rules,
    const struct meta_erase *e)
{
    enum link_unlisted_risk risk = UNLISTED_NEVER;
    struct meta_erased *list = NULL;
    struct err err = {{0}};
    size_t count = 0;
    bool depends = false;

    CHECK(e->selector == META_ERASE_POLICY);
    if (meta_erased_list(s->store->meta, e->id, &list, &count, &err) != 0) {
        return UNLISTED_NOW;
    }
    for (size_t i = 0; i < count && !depends; i++) {
        depends = depends_on_listing(rules, &list[i]);
    }
    if (depends && link_unlisted_is_possible(s)) {
        bool is_cut = count < e->versions;
        risk = is_cut || may_hide_any(s, rules, list, count) ? UNLISTED_NOW
                                                             : UNLISTED_BEFORE;
    }
    meta_erased_free(list, count);
    return risk;
}
