#include "client/http_redirect.h"

#include <stdlib.h>

#include <curl/curl.h>

#include "base/check.h"
#include "base/mem.h"
#include "client/http_endpoint.h"

/* Returns the whole URL without its fragment, or NULL. Use curl_free. */
static char *resolve(const char *base, const char *location)
{
    CURLU *u = curl_url();
    char *url = NULL;

    CHECK(u != NULL);
    if (curl_url_set(u, CURLUPART_URL, base, 0) == CURLUE_OK &&
        curl_url_set(u, CURLUPART_URL, location, 0) == CURLUE_OK &&
        curl_url_set(u, CURLUPART_FRAGMENT, NULL, 0) == CURLUE_OK) {
        curl_url_get(u, CURLUPART_URL, &url, 0);
    }
    curl_url_cleanup(u);
    return url;
}

char *http_redirect_target(const char *endpoint, const char *target,
                           const char *location)
{
    char *base = mem_printf("%s%s", endpoint, target);
    char *url = location[0] != '\0' ? resolve(base, location) : NULL;
    char *there, *next;
    const char *path;

    free(base);
    if (url == NULL) {
        return NULL;
    }
    http_url_split(url, &there, &path);
    next = http_endpoint_same(endpoint, there) ? mem_strdup(path) : NULL;
    free(there);
    curl_free(url);
    return next;
}
