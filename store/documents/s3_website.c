#include "store/documents/s3_website.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"
#include "store/documents/config_judge.h"
#include "store/documents/s3_tree.h"

#define ROOT "WebsiteConfiguration"

/* ---- reading ---- */

/* The text of a child (free()); NULL when there is none. */
static int take_text(const struct s3_node *n, const char *name, char **out,
                     struct err *err)
{
    const struct s3_node *child = s3_node_child(n, name);
    const char *text;
    int rc = 0;

    if (child != NULL) {
        rc = s3_node_text(child, &text, err);
        *out = rc == 0 ? mem_strdup(text) : NULL;
    }
    return rc;
}

/* A status of 3 digits; 0 when there is none, or it is no number. */
static int take_status(const struct s3_node *n, const char *name, bool *given,
                       unsigned *out, struct err *err)
{
    const struct s3_node *child = s3_node_child(n, name);
    uint64_t value;
    int rc = 0;

    *given = child != NULL;
    *out = 0;
    if (child != NULL) {
        char *word = NULL;
        rc = s3_node_word(child, &word, err);
        if (rc == 0 && text_u64(word, &value) && value < 1000) {
            *out = (unsigned)value;
        }
        free(word);
    }
    return rc;
}

static enum s3_error check_protocol(const char *protocol, struct err *err)
{
    return protocol == NULL || strcmp(protocol, "http") == 0 ||
                   strcmp(protocol, "https") == 0
               ? S3_OK
               : s3_refuse(
                     err, S3_InvalidRequest,
                     "Invalid protocol, protocol can be http or https. If "
                     "not defined the protocol will be selected "
                     "automatically.");
}

static enum s3_error read_condition(const struct s3_node *n,
                                    struct s3_website_rule *out,
                                    struct err *err)
{
    static const char *const names[] = {"HttpErrorCodeReturnedEquals",
                                        "KeyPrefixEquals", NULL};
    bool given;

    if (s3_node_check(n, names, err) != 0 ||
        take_text(n, "KeyPrefixEquals", &out->prefix, err) != 0 ||
        take_status(n, "HttpErrorCodeReturnedEquals", &given, &out->error,
                    err) != 0) {
        return s3_config_malformed(err);
    }
    if (n->children == 0) {
        return s3_refuse(
            err, S3_InvalidRequest,
            "Condition cannot be empty. To redirect all requests "
            "without a condition, the condition element shouldn't be "
            "present.");
    }
    if (given && (out->error < 400 || out->error > 599)) {
        return s3_refuse(
            err, S3_InvalidRequest,
            "The provided HTTP error code is not valid. Valid codes "
            "are 4XX or 5XX.");
    }
    return S3_OK;
}

static bool is_redirect(unsigned status)
{
    return (status >= 301 && status <= 305) || status == 307 || status == 308;
}

static enum s3_error read_redirect(const struct s3_node *n,
                                   struct s3_website_rule *out, struct err *err)
{
    static const char *const names[] = {
        "HostName",       "HttpRedirectCode",
        "Protocol",       "ReplaceKeyPrefixWith",
        "ReplaceKeyWith", NULL};
    const char *with = "ReplaceKeyPrefixWith";
    bool given;

    out->whole = s3_node_child(n, "ReplaceKeyWith") != NULL;
    if (out->whole && s3_node_child(n, with) != NULL) {
        return s3_refuse(
            err, S3_InvalidRequest,
            "You can only define ReplaceKeyPrefix or ReplaceKey but "
            "not both.");
    }
    if (s3_node_check(n, names, err) != 0 || n->children == 0 ||
        take_text(n, out->whole ? "ReplaceKeyWith" : with, &out->with, err) !=
            0 ||
        take_text(n, "HostName", &out->host, err) != 0 ||
        take_text(n, "Protocol", &out->protocol, err) != 0 ||
        take_status(n, "HttpRedirectCode", &given, &out->status, err) != 0) {
        return s3_config_malformed(err);
    }
    if (given && !is_redirect(out->status)) {
        return s3_refuse(err, S3_InvalidRequest,
                         "The provided HTTP redirect code is not valid. Valid "
                         "codes are 3XX except 300.");
    }
    out->status = given ? out->status : 301;
    return check_protocol(out->protocol, err);
}

static enum s3_error read_rule(const struct s3_node *n,
                               struct s3_website_rule *out, struct err *err)
{
    static const char *const names[] = {"Condition", "!Redirect", NULL};
    const struct s3_node *condition = s3_node_child(n, "Condition");
    enum s3_error e = S3_OK;

    if (s3_node_check(n, names, err) != 0) {
        return s3_config_malformed(err);
    }
    if (condition != NULL) {
        e = read_condition(condition, out, err);
    }
    return e == S3_OK ? read_redirect(s3_node_child(n, "Redirect"), out, err)
                      : e;
}

static enum s3_error read_rules(const struct s3_node *n, struct s3_website *out,
                                struct err *err)
{
    static const char *const names[] = {"*!RoutingRule", NULL};
    const struct s3_node *rule = s3_node_child(n, "RoutingRule");
    enum s3_error e = S3_OK;

    if (s3_node_check(n, names, err) != 0) {
        return s3_config_malformed(err);
    }
    if (n->children > S3_WEBSITE_RULES_MAX) {
        err_set(err, ERR_LIMIT,
                "%zu routing rules provided, the number of routing rules in a "
                "website configuration is limited to %d.",
                n->children, S3_WEBSITE_RULES_MAX);
        return S3_InvalidRequest;
    }
    out->rules = mem_calloc(n->children, sizeof out->rules[0]);
    for (; rule != NULL && e == S3_OK; rule = s3_node_again(rule)) {
        e = read_rule(rule, &out->rules[out->count++], err);
    }
    return e;
}

static enum s3_error read_all_to(const struct s3_node *n,
                                 struct s3_website *out, struct err *err)
{
    static const char *const names[] = {"!HostName", "Protocol", NULL};

    out->rules = mem_calloc(1, sizeof out->rules[0]);
    out->rules[0].status = 301;
    out->count = 1;
    if (s3_node_check(n, names, err) != 0 ||
        take_text(n, "HostName", &out->rules[0].host, err) != 0 ||
        take_text(n, "Protocol", &out->rules[0].protocol, err) != 0) {
        return s3_config_malformed(err);
    }
    return check_protocol(out->rules[0].protocol, err);
}

/* Of <IndexDocument> and <ErrorDocument>, which have one child each. */
static int read_document(const struct s3_node *root, const char *name,
                         const char *child, char **out, struct err *err)
{
    const char *const names[] = {child, NULL};
    const struct s3_node *n = s3_node_child(root, name);
    int rc = 0;

    if (n != NULL) {
        rc = s3_node_check(n, names, err);
        rc = rc == 0 ? take_text(n, child, out, err) : rc;
        if (rc == 0 && *out == NULL) {
            *out = mem_strdup("");
        }
    }
    return rc;
}

static enum s3_error read_pages(const struct s3_node *root,
                                struct s3_website *out, struct err *err)
{
    const struct s3_node *rules = s3_node_child(root, "RoutingRules");

    if (read_document(root, "IndexDocument", "Suffix", &out->index, err) != 0 ||
        read_document(root, "ErrorDocument", "Key", &out->error, err) != 0) {
        return s3_config_malformed(err);
    }
    if (out->index == NULL) {
        return s3_refuse(err, S3_InvalidArgument,
                         "A value for IndexDocument Suffix must be provided if "
                         "RedirectAllRequestsTo is empty");
    }
    if (out->index[0] == '\0' || strchr(out->index, '/') != NULL) {
        return s3_refuse(err, S3_InvalidArgument,
                         "The IndexDocument Suffix is not well formed");
    }
    if (out->error != NULL && out->error[0] == '\0') {
        return s3_refuse(err, S3_InvalidArgument,
                         "The ErrorDocument Key is not well formed");
    }
    return rules != NULL ? read_rules(rules, out, err) : S3_OK;
}

static enum s3_error read_root(const struct s3_node *root,
                               struct s3_website *out, struct err *err)
{
    static const char *const names[] = {"ErrorDocument", "IndexDocument",
                                        "RedirectAllRequestsTo", "RoutingRules",
                                        NULL};
    const struct s3_node *all = s3_node_child(root, "RedirectAllRequestsTo");

    if (s3_node_check(root, names, err) != 0) {
        return s3_config_malformed(err);
    }
    if (all == NULL) {
        return read_pages(root, out, err);
    }
    if (root->children > 1) {
        return s3_refuse(
            err, S3_InvalidRequest,
            "RedirectAllRequestsTo cannot be provided in conjunction "
            "with other Routing Rules.");
    }
    return read_all_to(all, out, err);
}

enum s3_error s3_website_judge(const void *p, size_t len, struct buf *out,
                               struct err *err)
{
    struct s3_website *w;
    struct s3_node *root;
    enum s3_error e;

    if (s3_tree_read(p, len, ROOT, &root, err) != 0) {
        return s3_config_unreadable(err);
    }
    w = mem_alloc(sizeof *w);
    e = read_root(root, w, err);
    if (e == S3_OK) {
        s3_tree_write(root, out);
    }
    s3_website_free(w);
    s3_tree_free(root);
    return e;
}

struct s3_website *s3_website_read(const void *p, size_t len)
{
    struct s3_website *w;
    struct s3_node *root;

    if (p == NULL || s3_tree_read(p, len, ROOT, &root, NULL) != 0) {
        return NULL;
    }
    w = mem_alloc(sizeof *w);
    if (read_root(root, w, NULL) != S3_OK) {
        s3_website_free(w);
        w = NULL;
    }
    s3_tree_free(root);
    return w;
}

void s3_website_free(struct s3_website *w)
{
    if (w == NULL) {
        return;
    }
    for (size_t i = 0; i < w->count; i++) {
        free(w->rules[i].prefix);
        free(w->rules[i].protocol);
        free(w->rules[i].host);
        free(w->rules[i].with);
    }
    free(w->rules);
    free(w->index);
    free(w->error);
    free(w);
}

/* ---- asked ---- */

const struct s3_website_rule *s3_website_match(const struct s3_website *w,
                                               const char *key, unsigned error)
{
    for (size_t i = 0; i < w->count; i++) {
        const struct s3_website_rule *r = &w->rules[i];
        if (r->error == error &&
            (r->prefix == NULL || text_starts(key, r->prefix))) {
            return r;
        }
    }
    return NULL;
}

void s3_website_url(const char *text, struct buf *out)
{
    for (const char *p = text; *p != '\0'; p++) {
        if (*p > ' ' && *p < 127 && strchr("\"<>\\^`{|}", *p) == NULL) {
            buf_char(out, *p);
        } else {
            buf_printf(out, "%%%02X", (unsigned char)*p);
        }
    }
}

/* Of "//host/x" a browser takes the host for another one's. */
static void put_path(struct buf *out, const struct buf *path)
{
    const char *p = path->data != NULL ? (const char *)path->data : "";

    buf_char(out, '/');
    buf_str(out, p + strspn(p, "/"));
}

static void put_query(struct buf *out, const char *query)
{
    if (query[0] != '\0') {
        buf_char(out, '?');
        s3_website_url(query, out);
    }
}

void s3_website_location(const struct s3_website_rule *rule, const char *host,
                         const char *key, const char *query, struct buf *out)
{
    const char *with = rule->with != NULL ? rule->with : "";
    /* After an empty host, a browser would take the key for the host. */
    bool has_host = rule->host != NULL && rule->host[0] != '\0';
    struct buf path = {0};

    if (rule->with != NULL && rule->prefix != NULL) {
        key += strlen(rule->prefix);
    }
    s3_website_url(with, &path);
    if (!rule->whole) {
        text_uri_encode(&path, key, strlen(key), true);
    }
    if (rule->protocol != NULL) {
        buf_printf(out, "%s:", rule->protocol);
    }
    if (rule->protocol != NULL || has_host) {
        buf_str(out, "//");
        s3_website_url(has_host ? rule->host : host, out);
    }
    put_path(out, &path);
    if (strpbrk(with, "?#") == NULL) {
        put_query(out, query);
    }
    buf_free(&path);
}

void s3_website_folder(const char *key, const char *query, struct buf *out)
{
    struct buf path = {0};

    text_uri_encode(&path, key, strlen(key), true);
    buf_char(&path, '/');
    put_path(out, &path);
    put_query(out, query);
    buf_free(&path);
}
