/* http_redirect.h: where a redirect leads, if it stays at the same server.
 *
 * Source: RFC 9110, section 10.2.2; RFC 3986, section 5.
 * Threads: any.
 */
#ifndef GODWIT_CLIENT_HTTP_REDIRECT_H
#define GODWIT_CLIENT_HTTP_REDIRECT_H

/* Returns the path and query to which the header @location leads, in the answer
 * to a request for @target at @endpoint. The caller frees it. Returns NULL if
 * @location is invalid, names a user, or has another scheme, host or port. */
char *http_redirect_target(const char *endpoint, const char *target,
                           const char *location);

#endif
