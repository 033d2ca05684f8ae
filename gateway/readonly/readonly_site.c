#include "gateway/readonly/readonly_site.h"

#include <arpa/inet.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/check.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/names.h"
#include "crypto/base64.h"
#include "gateway/http/console_file.h"
#include "gateway/http/request.h"

#define FILES "/files/"
#define BASIC "Basic "

void readonly_site_refuse(struct request *r, int status, const char *why)
{
    struct json_writer w;

    CHECK(status >= 400);
    buf_clear(&r->reply_body);
    w = json_write_start(&r->reply_body);
    json_write_text(&w, "error", why);
    reply_json_finish(r, status, &w);
}

/* A tunnel may change the port, so that does not count. */
static bool names_loopback(const char *host)
{
    size_t len = host[0] == '[' ? strcspn(host, "]") : strcspn(host, ":");
    char *name = mem_strndup(host, len);
    struct in_addr address;
    bool is_loopback =
        names_have_any_case(STRINGS("localhost", "[::1"), name) ||
        (inet_pton(AF_INET, name, &address) == 1 &&
         ntohl(address.s_addr) >> 24 == IN_LOOPBACKNET);

    free(name);
    return is_loopback;
}

/* A link may lead here, because the page that has it sees nothing. */
static bool is_from_elsewhere(const struct request *r)
{
    const char *site = request_header(r, "sec-fetch-site");
    const char *use = request_header(r, "sec-fetch-dest");

    return site != nullptr &&
           !names_have(STRINGS("same-origin", "none"), site) &&
           (use == nullptr || strcmp(use, "document") != 0);
}

static bool has_password(const struct request *r, const char *user,
                         const char *password)
{
    const char *given = request_header(r, "authorization");
    char *pair, *wanted;
    size_t len;
    bool is_right;

    if (given == nullptr || strncasecmp(given, BASIC, strlen(BASIC)) != 0) {
        return false;
    }
    given += strlen(BASIC);
    pair = mem_printf("%s:%s", user, password);
    len = strlen(pair);
    wanted = base64_write(pair, len, mem_alloc(BASE64_MAX(len)));
    is_right = strlen(given) == strlen(wanted) &&
               mem_diff(given, wanted, strlen(wanted)) == 0;
    mem_wipe(pair, len);
    mem_wipe(wanted, BASE64_MAX(len));
    free(pair);
    free(wanted);
    return is_right;
}

static bool refuse(struct request *r, int status, const char *why)
{
    readonly_site_refuse(r, status, why);
    console_file_protect(r);
    return false;
}

bool readonly_site_admit(struct request *r, const char *user,
                         const char *password)
{
    const char *host = request_header(r, "host");

    CHECK((user == nullptr) == (password == nullptr));
    if (is_from_elsewhere(r)) {
        return refuse(r, 403, "pages of other sites may not read from here");
    }
    if (user == nullptr && (host == nullptr || !names_loopback(host))) {
        return refuse(r, 403,
                      "Host: without --credentials, the address must be "
                      "localhost, 127.0.0.1 or [::1]");
    }
    if (user != nullptr && !has_password(r, user, password)) {
        refuse(r, 401,
               "give the access key and the secret key of --credentials as "
               "user name and password");
        reply_header_text(r, "WWW-Authenticate",
                          BASIC "realm=\"Godwit\", charset=\"UTF-8\"");
        return false;
    }
    return true;
}

static bool answer_get(struct request *r, const struct readonly_site *site)
{
    if (strcmp(r->path, "/") == 0) {
        return console_file_reply(r, site->page);
    }
    if (text_starts(r->path, FILES)) {
        return console_file_reply(r, r->path + strlen(FILES));
    }
    return site->answer(site->arg, r);
}

void readonly_site_answer(struct request *r, const struct readonly_site *site)
{
    if (!names_have(STRINGS("GET", "HEAD"), r->method)) {
        readonly_site_refuse(r, 405, "only GET and HEAD are allowed");
        reply_header_text(r, "Allow", "GET, HEAD");
    } else if (!answer_get(r, site)) {
        readonly_site_refuse(r, 404, "there is no such path");
    }
    console_file_protect(r);
}
