#include "store/remotes/links/link_unlisted.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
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

/* is an object   otherwise known of the folder       may hide
 * no                                                 no
 * yes, failed                                        yes
 * denied         the listing begins further down     no: MinIO passes it over
 * denied         no version in it was deleted here   no: no replica was left
 * denied         the remote lists a key in it        no: so it is no object
 * denied         nothing                             yes
 *
 * An object counts even if its folder is not noted, because earlier releases
 * have noted nothing. */
bool link_unlisted_judge(const struct link_folder *f)
{
    if (f->is_object != ANSWER_DENIED) {
        return f->is_object != ANSWER_NO;
    }
    return f->is_nearest && f->is_noted && !f->shows_keys;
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

static bool may_be_noted(const struct link_search *s, const char *folder)
{
    struct err err = {{0}};
    bool is = false;
    int rc = meta_folder_is_noted(s->store->meta, s->bucket, folder, &is, &err);

    return rc != 0 || is;
}

bool link_unlisted_below(const struct link_search *s, const char *key)
{
    bool reaches = false;

    for (size_t i = 0; i < s->request_count && !reaches; i++) {
        reaches = link_unlisted_reaches(&s->requests[i], key);
    }
    return reaches && may_be_noted(s, key);
}

/* Gets the first page of what is directly at @prefix. Free @page in any case.
 */
static int list_at(const struct link_search *s, const char *prefix,
                   struct s3_versions *page)
{
    const struct s3_list_versions l = {
        .bucket = s->remote_bucket, .prefix = prefix, .delimiter = "/"};
    struct err err = {{0}};

    *page = (struct s3_versions){.count = 0};
    return s3_client_list_versions(s->client, &l, page, &err);
}

static enum link_answer ask_for_object(const struct link_search *s,
                                       const char *key)
{
    struct s3_versions page;
    int rc = list_at(s, key, &page);
    bool is = false;

    for (size_t i = 0; i < page.count && !is; i++) {
        is = strcmp(page.items[i].key, key) == 0;
    }
    s3_versions_free(&page);
    if (rc != 0) {
        return rc == ERR_DENIED ? ANSWER_DENIED : ANSWER_FAILED;
    }
    return is ? ANSWER_YES : ANSWER_NO;
}

/* MinIO lists the key "a/" even if it hides the others, so that one does not
 * count. */
static bool shows_keys(const struct link_search *s, const char *folder)
{
    char *prefix = mem_printf("%s/", folder);
    struct s3_versions page;
    bool shows = false;

    if (list_at(s, prefix, &page) == 0) {
        for (size_t i = 0; i < page.count && !shows; i++) {
            shows = strcmp(page.items[i].key, prefix) > 0;
        }
        for (size_t i = 0; i < page.prefix_count && !shows; i++) {
            shows = strcmp(page.prefixes[i], prefix) > 0;
        }
    }
    s3_versions_free(&page);
    free(prefix);
    return shows;
}

/* The folder is the first @len bytes of @prefix. */
static bool folder_may_hide(const struct link_search *s, const char *prefix,
                            size_t len)
{
    char *name = mem_strndup(prefix, len);
    struct link_folder f = {.is_object = ask_for_object(s, name),
                            .is_nearest = strchr(prefix + len + 1, '/') == NULL,
                            .is_noted = may_be_noted(s, name)};

    CHECK(prefix[len] == '/');
    if (f.is_object == ANSWER_DENIED && link_unlisted_judge(&f)) {
        f.shows_keys = shows_keys(s, name);
    }
    free(name);
    return link_unlisted_judge(&f);
}

bool link_unlisted_above(const struct link_search *s, const char *prefix)
{
    bool may = false;

    for (size_t len = 1; len < strlen(prefix) && !may; len++) {
        if (prefix[len] == '/' && prefix[len - 1] != '/') {
            may = folder_may_hide(s, prefix, len);
        }
    }
    return may;
}
