#include "cli/transfer/key_spelling.h"

#include <search.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/transfer/objects.h"

void listed_folders_forget(struct listed_folders *l)
{
    tdestroy(l->set, free);
    l->set = NULL;
}

static bool page_has(const struct s3_page *page, const char *name)
{
    for (size_t i = 0; i < page->object_count; i++) {
        if (strcmp(page->objects[i].key, name) == 0) {
            return true;
        }
    }
    for (size_t i = 0; i < page->prefix_count; i++) {
        if (strcmp(page->prefixes[i], name) == 0) {
            return true;
        }
    }
    return false;
}

/* @name is a key, or a folder with its '/'. It is mostly the first entry with
 * its prefix, but rclone lists by age. A write can then move an entry from one
 * page to another, so the search begins anew with full pages. */
static int find_name(const struct objects *b, const char *name,
                     enum spelling *out, struct err *err)
{
    bool is_folder = text_ends(name, "/"), found = false;
    char *prefix = mem_strndup(name, strlen(name) - is_folder);
    struct s3_list l = {.bucket = b->bucket,
                        .prefix = prefix,
                        .delimiter = is_folder ? "/" : NULL,
                        .max_keys = is_folder ? 0 : 1};
    struct s3_page page = {0};
    int rc;

    do {
        struct s3_page next = {0};
        rc = s3_client_list_objects(b->client, &l, &next, err);
        s3_page_free(&page);
        page = next;
        found = page_has(&page, name);
        l.token = l.max_keys == 1 ? NULL : page.next;
        l.max_keys = 0;
    } while (rc == 0 && !found && page.next != NULL);
    s3_page_free(&page);
    free(prefix);
    *out = found ? SPELLING_OWN : SPELLING_OTHER;
    if (rc == ERR_DENIED) { /* one may write where one may not list */
        *out = SPELLING_ANY;
        return 0;
    }
    return rc;
}

static int find_folder(const struct objects *b, struct listed_folders *listed,
                       const char *folder, enum spelling *out, struct err *err)
{
    bool is_known = false;
    int rc;

    if (listed != NULL) {
        pthread_mutex_lock(&listed->mutex);
        is_known = folder_set_has(&listed->set, folder);
        pthread_mutex_unlock(&listed->mutex);
    }
    if (is_known) {
        *out = SPELLING_ANY;
        return 0;
    }
    rc = find_name(b, folder, out, err);
    if (rc == 0 && *out != SPELLING_OTHER && listed != NULL) {
        pthread_mutex_lock(&listed->mutex);
        folder_set_add(&listed->set, mem_strdup(folder));
        pthread_mutex_unlock(&listed->mutex);
    }
    return rc;
}

int key_spelling(const struct objects *b, struct listed_folders *listed,
                 const char *key, uint64_t size, enum spelling *out,
                 struct err *err)
{
    /* Stores list a folder's marker in many ways, and it has nothing to lose.
     * But the bytes that "a/" leads to may be those of "a". */
    if (objects_is_mark(
            &(struct s3_object){.key = (char *)key, .size = size})) {
        *out = SPELLING_ANY;
        return 0;
    }
    for (const char *at = key; (at = strchr(at, '/')) != NULL;) {
        char *folder = mem_strndup(key, (size_t)(++at - key));
        int rc = find_folder(b, listed, folder, out, err);

        free(folder);
        if (rc != 0 || *out == SPELLING_OTHER) {
            return rc;
        }
    }
    return find_name(b, key, out, err);
}
