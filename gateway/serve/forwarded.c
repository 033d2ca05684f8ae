/* The client behind a reverse proxy: X-Forwarded-For and X-Forwarded-Proto.
 *
 * Every proxy appends the address of its own peer, and a client can write what
 * it likes in front of that. So the list is read from its end, and only as long
 * as each entry was written by a proxy of --trusted-proxy. If a request shows
 * that it was forwarded, but no such entry names its client, then the client's
 * address is unknown.
 */
#include <arpa/inet.h>
#include <string.h>

#include "base/buf.h"
#include "base/text.h"
#include "gateway/http/request.h"
#include "gateway/serve/http_internal.h"
#include "policy/condition.h"
#include "store/store.h"

static bool is_trusted(const struct config_list *proxies, const char *address)
{
    struct condition_ip ip, network;

    if (!condition_ip_parse(address, &ip)) {
        return false;
    }
    for (size_t i = 0; i < proxies->count; i++) {
        if (condition_ip_parse(proxies->items[i], &network) &&
            condition_ip_within(&network, &ip)) {
            return true;
        }
    }
    return false;
}

/* Joins all header lines called @name into one list, as RFC 9110 says. */
static void join_headers(const struct request *r, const char *name,
                         struct buf *list)
{
    for (size_t i = 0; i < r->header_count; i++) {
        if (text_ieq(r->headers[i].name, name)) {
            buf_printf(list, ",%s", r->headers[i].value);
        }
    }
}

/* Removes the last entry from @list and returns it, or NULL if none is left. */
static char *pop_entry(struct buf *list)
{
    char *text = (char *)list->data;

    while (list->len > 0 && strchr(", \t", text[list->len - 1]) != NULL) {
        text[--list->len] = '\0';
    }
    if (list->len == 0) {
        return NULL;
    }
    while (text[list->len - 1] != ',') { /* the list begins with one */
        list->len--;
    }
    return text + list->len + strspn(text + list->len, " \t");
}

/* Some proxies write "192.0.2.7:5123" or "[2001:db8::1]:5123". Cuts @entry down
 * to its address, and returns that. */
static const char *without_port(char *entry)
{
    char *colon = strrchr(entry, ':');
    uint64_t port;

    if (colon != NULL && text_u64(colon + 1, &port) &&
        (colon == strchr(entry, ':') || colon[-1] == ']')) {
        *colon = '\0';
    }
    if (entry[0] == '[' && text_ends(entry, "]")) {
        entry[strlen(entry) - 1] = '\0';
        return entry + 1;
    }
    return entry;
}

/* Returns false if a trusted proxy wrote an entry that is not an address. */
static bool take_address(struct request *r, const struct config_list *proxies)
{
    struct buf list = {0};
    struct condition_ip ip;
    char *entry;
    bool good = true;

    join_headers(r, "x-forwarded-for", &list);
    while (good && is_trusted(proxies, r->peer) &&
           (entry = pop_entry(&list)) != NULL) {
        good = strchr(entry, '/') == NULL &&
               condition_ip_parse(without_port(entry), &ip);
        if (good) {
            inet_ntop(ip.family, ip.bytes, r->peer, sizeof r->peer);
        }
    }
    buf_free(&list);
    return good;
}

static void take_scheme(struct request *r)
{
    struct buf list = {0};
    const char *scheme;

    join_headers(r, "x-forwarded-proto", &list);
    scheme = pop_entry(&list);
    if (scheme != NULL) {
        r->is_https = r->is_private = text_ieq(scheme, "https");
        r->tls_version = NULL; /* it was the proxy's */
    }
    buf_free(&list);
}

bool http_judge_forwarded(struct request *r)
{
    const struct config_list *proxies = &r->store->options->trusted_proxy;
    const bool trusted = proxies->count > 0 && is_trusted(proxies, r->peer);

    r->is_client_unknown = request_header(r, "x-forwarded-for") != nullptr
                               ? !trusted
                               : request_header(r, "x-real-ip") != nullptr ||
                                     request_header(r, "forwarded") != nullptr;
    if (!trusted) {
        return true;
    }
    if (!take_address(r, proxies)) {
        return reply_refuse(
            r, S3_BadRequest,
            "X-Forwarded-For: the entry that the proxy added is not an "
            "IP address");
    }
    take_scheme(r);
    return true;
}
