/* Buckets as websites: what --website-domain serves.
 *
 * A request is answered by the first of these that there is: the redirect of a
 * rule for its key; the object, or the index document of a folder; for a folder
 * that was asked for without its slash, a redirect to it; the redirect of a
 * rule for the error; the error document with the status of the error; a page
 * that tells it. Each object is judged as GetObject of somebody without a name.
 *
 * Whoever may not list a key gets the same answer for a private object as for a
 * missing one.
 *
 * Source: AWS S3 User Guide, "Website endpoints", "Configuring an index
 * document", "Configuring a custom error document", "Configuring a webpage
 * redirect", "Setting permissions for website access".
 */
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "gateway/access/s3_access.h"
#include "gateway/http/pace.h"
#include "gateway/http/request.h"
#include "gateway/http/website_reply.h"
#include "gateway/s3/objects/s3_get.h"
#include "store/documents/s3_attrs.h"
#include "store/documents/s3_website.h"
#include "store/identity/access.h"
#include "store/store.h"

#define REDIRECT "x-amz-website-redirect-location"

/* ---- objects ---- */

/* @folder, a slash if there must be one, and the index document; free(). */
static char *index_of(const struct s3_website *w, const char *folder)
{
    size_t len = strlen(folder);
    bool whole = len == 0 || folder[len - 1] == '/';

    return mem_printf("%s%s%s", folder, whole ? "" : "/", w->index);
}

/* Is the object there, as far as the visitor may know? */
static bool is_there(struct request *r, const char *key, bool may_list)
{
    struct meta_object o = {.attrs = NULL};
    bool found = strlen(key) <= META_KEY_MAX &&
                 meta_version_get(r->store->meta, r->bucket, key,
                                  META_VERSION_CURRENT, false, &o, NULL) == 0 &&
                 !o.is_marker &&
                 (may_list || s3_listed_allowed(r, "s3:GetObject", key, &o));

    meta_object_free(&o);
    return found;
}

static bool visitors_may_list(struct request *r, const char *key)
{
    enum audit_rule rule = r->rule;
    bool may = s3_may_list_key(r, r->bucket, key);

    r->rule = rule;
    return may;
}

/* The visitor was refused @key. A site whose pages are public says 404. */
static bool seems_missing(struct request *r, const char *key)
{
    return visitors_may_list(r, key) ? !is_there(r, key, true)
                                     : r->permit.allow;
}

/* Open @key to answer with it, and with @status if that is not 0. False: a
 * reply was made. */
static bool open_page(struct request *r, const char *key, int status)
{
    free(r->key);
    r->key = mem_strdup(key);
    if (strlen(key) > META_KEY_MAX) {
        return reply_refuse(r, S3_KeyTooLongError, NULL);
    }
    if (s3_authorize(r) && s3_get_open(r, status)) {
        return true;
    }
    if (r->error == S3_AccessDenied && seems_missing(r, key)) {
        reply_forget(r);
        if (pace_request(r)) {
            reply_error(r, S3_NoSuchKey, NULL);
        }
    }
    return false;
}

/* ---- redirects ---- */

/* Takes the bytes of @location. */
static void redirect(struct request *r, unsigned status, struct buf *location)
{
    reply_forget(r);
    reply(r, (int)status);
    reply_header_text(r, "Location", (const char *)location->data);
    buf_free(location);
}

/* Is there a rule for @key and this status? Then a reply was made. */
static bool rule_redirects(struct request *r, const struct s3_website *w,
                           const char *key, int status)
{
    const struct s3_website_rule *rule =
        s3_website_match(w, key, (unsigned)status);
    struct buf location = {0};

    if (rule != NULL) {
        s3_website_location(rule, request_host(r), key, r->query, &location);
        redirect(r, rule->status, &location);
    }
    return rule != NULL;
}

/* The same of a folder. */
static bool folder_redirects(struct request *r, const struct s3_website *w,
                             const char *key)
{
    size_t len = strlen(key);
    struct buf location = {0};
    char *index;
    bool found;

    if ((r->error != S3_NoSuchKey && r->error != S3_AccessDenied) || len == 0 ||
        key[len - 1] == '/') {
        return false;
    }
    index = index_of(w, key);
    found = is_there(r, index,
                     r->error == S3_NoSuchKey && visitors_may_list(r, index));
    free(index);
    if (found) {
        s3_website_folder(key, r->query, &location);
        redirect(r, 302, &location);
    }
    return found;
}

/* The same of the object that is open. */
static bool object_redirects(struct request *r)
{
    const struct meta_object *o = s3_get_row(r);
    char *to = s3_attrs_get(o->attrs, o->attrs_len, REDIRECT);
    struct buf location = {0};

    if (to != NULL) {
        s3_website_url(to, &location);
        redirect(r, 301, &location);
        free(to);
    }
    return to != NULL;
}

/* ---- errors ---- */

/* Is it one that people see? Conditions and ranges are of programs. */
static bool has_document(const struct s3_website *w, int status)
{
    return w->error != NULL && status >= 400 && status < 500 && status != 412 &&
           status != 416;
}

/* An error was replied: may the error document be shown instead? Then it is
 * open. Else the page tells both errors. */
static bool open_error_document(struct request *r, const struct s3_website *w)
{
    enum s3_error first = r->error, second;
    int status = r->status;
    char *key = r->key;
    bool good;

    r->key = NULL;
    reply_forget(r);
    good = open_page(r, w->error, status);
    if (!good) {
        second = r->error;
        free(r->key);
        r->key = key;
        reply_forget(r);
        reply_error(r, first, NULL);
        website_reply_also(r, second, w->error);
        return false;
    }
    r->error = first;
    free(key);
    return true;
}

/* ---- the operation ---- */

/* Find what @key is answered with. True: it is open; else a reply was made. */
static bool find_answer(struct request *r, const struct s3_website *w,
                        const char *key)
{
    size_t len = strlen(key);
    char *page;
    bool good;

    if (rule_redirects(r, w, key, 0)) {
        return false;
    }
    page = len == 0 || key[len - 1] == '/' ? index_of(w, key) : mem_strdup(key);
    good = open_page(r, page, 0);
    free(page);
    if (good) {
        return !object_redirects(r);
    }
    if (r->status < 400 || folder_redirects(r, w, key) ||
        rule_redirects(r, w, key, r->status)) {
        return false;
    }
    return has_document(w, r->status) && open_error_document(r, w);
}

/* The bucket; one that was made through another server a moment ago is waited
 * for. */
static int find_bucket(struct request *r, struct access_bucket **out,
                       struct err *err)
{
    int rc = access_bucket(r->store, r->bucket, out, err);

    if (rc == ERR_NO_BUCKET && r->store->cluster != NULL) {
        rc = meta_barrier(r->store->meta, err);
        rc = rc == 0 ? access_bucket(r->store, r->bucket, out, err) : rc;
    }
    return rc;
}

void s3_website(struct request *r)
{
    char *key = r->key != NULL ? r->key : mem_strdup("");
    struct access_bucket *b = NULL;
    struct err err = {{0}};
    bool found = false;
    int rc = find_bucket(r, &b, &err);

    r->key = NULL;
    if (rc != 0) {
        reply_err(r, rc, &err);
    } else if (b->website == NULL) {
        reply_error(r, S3_NoSuchWebsiteConfiguration, NULL);
    } else {
        found = find_answer(r, b->website, key);
    }
    free(key);
    if (r->target == NULL) { /* for the access log */
        r->target = b;
    } else {
        access_bucket_free(b);
    }
    if (found) {
        s3_get_answer(r);
    } else {
        request_done(r);
    }
}
