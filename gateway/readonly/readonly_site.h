/* readonly_site.h: a page of console/ and its data, on a read-only endpoint.
 *
 * No page of another origin can read from it. It sends no header of CORS, and
 * refuses what a browser marks as coming from elsewhere. Without a key it also
 * refuses every Host but the loopback's, because any site can make its own name
 * resolve to that address (DNS rebinding).
 *
 * Source: RFC 7617 (Basic authentication), and W3C "Fetch Metadata".
 * Threads: the connection's, which it blocks.
 */
#ifndef GODWIT_GATEWAY_READONLY_SITE_H
#define GODWIT_GATEWAY_READONLY_SITE_H

struct request;

struct readonly_site {
    const char *page; /* the file at "/"; all others are below "/files/" */
    /* Replies to a GET or HEAD, or returns false for an unknown path. */
    bool (*answer)(void *arg, struct request *r);
    void *arg;
};

/* Returns false after a refusal. @user and @password may both be nullptr. */
[[nodiscard]] bool readonly_site_admit(struct request *r, const char *user,
                                       const char *password);
void readonly_site_answer(struct request *r, const struct readonly_site *site);
/* Replies with the JSON {"error": @why}. */
void readonly_site_refuse(struct request *r, int status, const char *why);

#endif
