/* Finds out whether a store would keep an object under another key.
 *
 * S3 takes a key as it is, but many stores treat it as a path. They store
 * "/lead" as "lead" and report success, so one object replaces another. Only
 * the listing shows that, so each unusual form is tried with a probe. Where a
 * probe could not be deleted again, an existing object is read instead.
 */
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/rng.h"
#include "client/s3_client.h"
#include "client/s3_trial.h"

#define FOLDER_MAX 512 /* leaves room for a probe's name in a key */
#define CANDIDATES                                                             \
    100                  /* objects among which one with a usual key is sought \
                          */
#define DETOUR "///////" /* more slashes than a key has by accident */

static const struct {
    const char *head, *tail; /* of the probe's key */
    const char *words;
} forms[S3_KEY_FORMS] = {
    [S3_KEY_LEADING] = {"/", "", "a key that begins with a slash"},
    [S3_KEY_EMPTY] = {"", "//e", "a key with two slashes in a row"},
    [S3_KEY_DOT] = {"", "/./d", "a key with the segment \".\""},
    [S3_KEY_DOTS] = {"", "/up/../u", "a key with the segment \"..\""},
    [S3_KEY_BACKSLASH] = {"", "\\b", "a key with a backslash"},
    [S3_KEY_FOLDER] = {"", "-f/", "the bytes of a key that ends with a slash"}};

struct trial {
    struct s3_client *client;
    const char *bucket;
    /* Trials stay near the key in question, where the access key has rights. */
    char *folder;
    uint64_t probe;
    bool kept;
};

unsigned s3_trial_forms(const char *key, uint64_t size_bytes)
{
    unsigned bits = strchr(key, '\\') != NULL ? 1u << S3_KEY_BACKSLASH : 0;

    for (const char *at = key;; at++) {
        size_t len = strcspn(at, "/");
        if (len == 0 && *at == '/') {
            bits |= 1u << (at == key ? S3_KEY_LEADING : S3_KEY_EMPTY);
        } else if (len == 0 && size_bytes > 0) {
            bits |= 1u << S3_KEY_FOLDER;
        } else if (len > 0 && len <= 2 && strspn(at, ".") == len) {
            bits |= 1u << (len == 1 ? S3_KEY_DOT : S3_KEY_DOTS);
        }
        at += len;
        if (*at == '\0') {
            return bits;
        }
    }
}

/* Cuts @path to the folder that holds it. Returns false if it was "". */
static bool go_up(char *path)
{
    size_t len = strlen(path);

    if (len == 0) {
        return false;
    }
    do {
        path[--len] = '\0';
    } while (len > 0 && path[len - 1] != '/');
    return true;
}

static char *usual_folder_of(const char *key)
{
    char *folder = mem_strdup(key);

    do {
        go_up(folder);
    } while (strlen(folder) > FOLDER_MAX || s3_trial_forms(folder, 0) != 0);
    return folder;
}

/* ---- by writing ---- */

/* Deletes what is listed below @prefix, which has a probe's random name, and
 * notes whether @probe was among it. */
static int collect(struct trial *t, const char *prefix, const char *probe,
                   struct err *err)
{
    const struct s3_list_versions all = {t->bucket, .prefix = prefix};
    const struct s3_list current = {t->bucket, .prefix = prefix};
    struct s3_versions versions = {.count = 0};
    struct s3_page page = {0};
    int rc = s3_client_list_versions(t->client, &all, &versions, err);

    if (rc == ERR_UNSUPPORTED) {
        rc = s3_client_list_objects(t->client, &current, &page, err);
    }
    for (size_t i = 0; i < versions.count; i++) {
        const struct s3_version *v = &versions.items[i];
        t->kept |= strcmp(v->key, probe) == 0 && v->size == 1;
        if (strstr(v->key, S3_TRIAL_NAME) != NULL) {
            s3_client_delete_version(t->client, t->bucket, v->key, v->version,
                                     NULL);
        }
    }
    for (size_t i = 0; i < page.object_count; i++) {
        const struct s3_object *o = &page.objects[i];
        t->kept |= strcmp(o->key, probe) == 0 && o->size == 1;
        if (strstr(o->key, S3_TRIAL_NAME) != NULL) {
            s3_client_delete_object(t->client, t->bucket, o->key, NULL);
        }
    }
    s3_versions_free(&versions);
    s3_page_free(&page);
    return rc;
}

/* Returns ERR_DENIED unless an object @name could be found and deleted. */
static int check_removable(struct trial *t, const char *name, struct err *err)
{
    char *lock = NULL;
    int rc =
        s3_client_get_document(t->client, t->bucket, "object-lock", &lock, err);
    bool retains = rc == 0 && strstr(lock, "<DefaultRetention") != NULL;

    free(lock);
    if (retains || rc == ERR_DENIED) {
        return ERR_DENIED;
    }
    if (rc != 0 && !s3_trial_is_refusal(rc)) {
        return rc;
    }
    rc = s3_client_delete_version(t->client, t->bucket, name, "null", err);
    return rc == ERR_DENIED ? rc : collect(t, name, name, err);
}

static int write_probe(struct trial *t, enum s3_key_form form, struct err *err)
{
    char *name = mem_printf("%s" S3_TRIAL_NAME "-%016llx", t->folder,
                            (unsigned long long)t->probe);
    char *probe =
        mem_printf("%s%s%s", forms[form].head, name, forms[form].tail);
    const struct s3_put put = {t->bucket, probe,
                               .body = {.data = "?", .size = 1}};
    int rc = check_removable(t, name, err);

    t->kept = false; /* whatever an earlier trial has left */
    if (rc == 0) {
        rc = s3_client_put_object(t->client, &put, NULL, err);
    }
    if (rc == 0) {
        rc = collect(t, name, probe, err);
    }
    if (rc == 0 && form == S3_KEY_LEADING) {
        rc = collect(t, probe, probe, err);
    }
    free(name);
    free(probe);
    return rc == ERR_BAD_INPUT ? 0 : rc; /* the store refuses this form */
}

/* ---- by reading ---- */

/* Sets *@key to a usual key that exists, or leaves it NULL; free() it. */
static int find_object(struct trial *t, char **key, struct err *err)
{
    const struct s3_list l = {t->bucket, t->folder, .max_keys = CANDIDATES};
    int rc;

    do {
        struct s3_page page = {0};
        rc = s3_client_list_objects(t->client, &l, &page, err);
        for (size_t i = 0; i < page.object_count && *key == NULL; i++) {
            if (s3_trial_forms(page.objects[i].key, 1) == 0) {
                *key = mem_strdup(page.objects[i].key);
            }
        }
        s3_page_free(&page);
    } while (rc == 0 && *key == NULL && go_up(t->folder));
    return rc;
}

/* A store that treats keys as paths finds an object by a detour too, or refuses
 * the detour. Returns ERR_DENIED if there is no object to read. */
static int read_by_detour(struct trial *t, struct err *err)
{
    char *key = NULL, *detour;
    const char *slash;
    int rc = find_object(t, &key, err), folder_len;

    if (key == NULL) {
        return rc != 0 ? rc : ERR_DENIED;
    }
    slash = strrchr(key, '/');
    folder_len = slash != NULL ? (int)(slash + 1 - key) : 0;
    detour = mem_printf("%.*s" DETOUR "%s", folder_len, key, key + folder_len);
    rc = s3_client_head_object(t->client, t->bucket, detour, NULL, err);
    if (rc == ERR_NO_KEY) { /* which says nothing if the object has just gone */
        rc = s3_client_head_object(t->client, t->bucket, key, NULL, err);
        t->kept = rc == 0;
    }
    free(detour);
    free(key);
    return rc == ERR_BAD_INPUT ? 0 : rc;
}

static int try_form(struct s3_client *c, const char *bucket, const char *key,
                    enum s3_key_form form, struct s3_key_trials *known,
                    struct err *err)
{
    struct trial t = {c, bucket, usual_folder_of(key), .probe = known->probe};
    int rc = known->read_only ? ERR_DENIED : write_probe(&t, form, err);

    if (rc == ERR_DENIED) {
        rc = read_by_detour(&t, err);
    }
    free(t.folder);
    if (rc == ERR_DENIED) {
        return err_set(err, ERR_PRECONDITION,
                       "the remote cannot be tested with %s: no probe can be "
                       "deleted there, and no object read",
                       forms[form].words);
    }
    if (rc == 0) {
        known->tried |= 1u << form;
        known->kept |= t.kept ? 1u << form : 0;
    }
    return rc;
}

int s3_trial_key(struct s3_client *c, const char *bucket, const char *key,
                 uint64_t size_bytes, struct s3_key_trials *known,
                 struct err *err)
{
    unsigned bits = s3_trial_forms(key, size_bytes);
    int rc = 0;

    if (known->probe == 0 && bits != 0) {
        known->probe = rng_u64();
    }
    for (enum s3_key_form form = 0; form < S3_KEY_FORMS && rc == 0; form++) {
        unsigned bit = bits & 1u << form;
        if ((bit & ~known->tried) != 0) {
            rc = try_form(c, bucket, key, form, known, err);
        }
        if (rc == 0 && (bit & ~known->kept) != 0) {
            rc = err_set(err, ERR_UNSUPPORTED,
                         "the remote would change or refuse %s",
                         forms[form].words);
        }
    }
    return rc;
}
