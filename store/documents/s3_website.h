/* s3_website.h: the configuration of a bucket that is served as a website.
 *
 * A <WebsiteConfiguration> names an index document, an error document and
 * redirect rules. A rule matches on a key prefix, an error status, or both; the
 * first match decides. RedirectAllRequestsTo is a rule that always matches.
 *
 * Redirect locations are escaped, so they are safe in a header and on a page. A
 * location is a full URL only if its rule names a host or protocol. Otherwise
 * it is just a path, because a proxy may serve the site under another name or
 * with TLS.
 *
 * Source: AWS S3 API Reference, PutBucketWebsite; S3 User Guide, "Configuring
 * an index document", "Configuring a webpage redirect".
 *
 * Threads: any; a parsed configuration is immutable.
 */
#ifndef GODWIT_STORE_S3_WEBSITE_H
#define GODWIT_STORE_S3_WEBSITE_H

#include <stdbool.h>
#include <stddef.h>

struct buf;

#define S3_WEBSITE_RULES_MAX 50 /* AWS's limit */

struct s3_website_rule {
    char *prefix; /* key prefix to match; NULL matches any */
    /* The rule applies to requests that failed with this HTTP status. If this
     * field is 0, the rule applies before the object is looked up. */
    unsigned error;
    unsigned status; /* HTTP status of the redirect */
    /* The protocol and host to redirect to. NULL keeps those of the request. */
    char *protocol, *host;
    /* The redirect replaces the matched @prefix of the key with this text. If
     * this field is NULL, the key stays unchanged. */
    char *with;
    /* If true, the redirect replaces the whole key with the text in the field
     * `with`. If false, it replaces only the matched prefix. */
    bool whole;
};

struct s3_website {
    /* The name of the index document, or NULL if all requests are
     * redirected. */
    char *index;
    char *error; /* key of the error document, or NULL */
    size_t count;
    struct s3_website_rule *rules;
};

/* Parses a stored <WebsiteConfiguration>. Returns NULL if it is invalid. Free
 * the result with s3_website_free. */
struct s3_website *s3_website_read(const void *p, size_t len);
void s3_website_free(struct s3_website *w); /* accepts NULL */

/* Returns the first redirect rule that matches a request for @key, or NULL.
 * @error is the HTTP status with which the request failed, or 0 if the object
 * has not been looked up yet. */
const struct s3_website_rule *s3_website_match(const struct s3_website *w,
                                               const char *key, unsigned error);

/* Appends the location to which @rule redirects a request for @key. @host and
 * the raw @query are empty if the request has none. */
void s3_website_location(const struct s3_website_rule *rule, const char *host,
                         const char *key, const char *query, struct buf *out);
/* Appends the redirect location for a request that names the folder @key
 * without a final slash. The location is the same path with the slash added,
 * followed by the request's @query. */
void s3_website_folder(const char *key, const char *query, struct buf *out);
/* Appends a URL or part of one, escaping all characters that a URL must not
 * contain. */
void s3_website_url(const char *text, struct buf *out);

#endif
