/* GET /-/console: the web console. Its files hold no secret, so they need no
 * signature; the requests that the console makes for a user are signed.
 */
#include <string.h>

#include "gateway/access/s3_auth.h"
#include "gateway/admin/console_rights.h"
#include "gateway/admin/console_signin.h"
#include "gateway/admin/console_user.h"
#include "gateway/gateway_internal.h"
#include "gateway/http/console_file.h"
#include "gateway/http/request.h"

/* The subfolder has the page of `godwit readings --serve`. */
static void serve_file(struct request *r)
{
    const char *name = r->path + strlen(CONSOLE_PATH);

    name += *name == '/';
    if (strchr(name, '/') == nullptr &&
        console_file_reply(r, *name != '\0' ? name : "index.html")) {
        reply_header(r, "x-godwit-region", "%s", r->store->region);
        reply_header(r, "Cache-Control", "no-cache");
        console_file_protect(r);
    } else {
        reply_error(r, S3_NotFound, NULL);
    }
    request_done(r);
}

static void serve_signed(struct request *r, void (*handler)(struct request *r))
{
    if (s3_authenticate(r)) {
        request_in_worker(r, handler);
    } else {
        request_done(r);
    }
}

void admin_console(struct request *r)
{
    if (strcmp(r->path, CONSOLE_PATH "/permissions") == 0) {
        serve_signed(r, console_show_permissions);
    } else if (strcmp(r->path, CONSOLE_PATH "/buckets") == 0) {
        serve_signed(r, console_show_buckets);
    } else if (strcmp(r->path, CONSOLE_PATH "/principal") == 0) {
        serve_signed(r, console_show_principal);
    } else if (strcmp(r->path, CONSOLE_PATH "/warnings") == 0) {
        serve_signed(r, console_show_warnings);
    } else if (strcmp(r->path, CONSOLE_PATH "/sign-in") == 0) {
        request_in_worker(r, console_show_sign_in);
    } else {
        serve_file(r);
    }
}
