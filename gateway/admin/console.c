/* GET /-/console: the web console. The Makefile compresses each file of
 * console/ with gzip, and the assembler embeds it in the program. The files
 * hold no secret, so they need no signature; the requests that the console
 * makes for a user are signed.
 */
#include <stdint.h>
#include <string.h>

#include "base/text.h"
#include "crypto/digest.h"
#include "gateway/access/s3_auth.h"
#include "gateway/admin/console_signin.h"
#include "gateway/admin/console_user.h"
#include "gateway/gateway_internal.h"
#include "gateway/http/request.h"

#define ETAG_BYTES 8

/* X(symbol, name, type) */
#define CONSOLE_FILES(X)                                       \
    X(console_index, "index.html", "text/html; charset=utf-8") \
    X(console_style, "style.css", "text/css; charset=utf-8")   \
    X(console_icon, "icon.svg", "image/svg+xml")               \
    CONSOLE_SCRIPT(X, api)                                     \
    CONSOLE_SCRIPT(X, archive)                                 \
    CONSOLE_SCRIPT(X, audit)                                   \
    CONSOLE_SCRIPT(X, bucket)                                  \
    CONSOLE_SCRIPT(X, buckets)                                 \
    CONSOLE_SCRIPT(X, calendar)                                \
    CONSOLE_SCRIPT(X, chain)                                   \
    CONSOLE_SCRIPT(X, chart)                                   \
    CONSOLE_SCRIPT(X, classes)                                 \
    CONSOLE_SCRIPT(X, demands)                                 \
    CONSOLE_SCRIPT(X, devices)                                 \
    CONSOLE_SCRIPT(X, document)                                \
    CONSOLE_SCRIPT(X, dom)                                     \
    CONSOLE_SCRIPT(X, encryption)                              \
    CONSOLE_SCRIPT(X, erasures)                                \
    CONSOLE_SCRIPT(X, events)                                  \
    CONSOLE_SCRIPT(X, format)                                  \
    CONSOLE_SCRIPT(X, groups)                                  \
    CONSOLE_SCRIPT(X, health)                                  \
    CONSOLE_SCRIPT(X, keys)                                    \
    CONSOLE_SCRIPT(X, listing)                                 \
    CONSOLE_SCRIPT(X, main)                                    \
    CONSOLE_SCRIPT(X, moves)                                   \
    CONSOLE_SCRIPT(X, notify)                                  \
    CONSOLE_SCRIPT(X, object)                                  \
    CONSOLE_SCRIPT(X, objects)                                 \
    CONSOLE_SCRIPT(X, overview)                                \
    CONSOLE_SCRIPT(X, policy)                                  \
    CONSOLE_SCRIPT(X, preview)                                 \
    CONSOLE_SCRIPT(X, replication)                             \
    CONSOLE_SCRIPT(X, rules)                                   \
    CONSOLE_SCRIPT(X, servers)                                 \
    CONSOLE_SCRIPT(X, sha256)                                  \
    CONSOLE_SCRIPT(X, sign)                                    \
    CONSOLE_SCRIPT(X, signin)                                  \
    CONSOLE_SCRIPT(X, trouble)                                 \
    CONSOLE_SCRIPT(X, upload)                                  \
    CONSOLE_SCRIPT(X, users)                                   \
    CONSOLE_SCRIPT(X, zip)
#define CONSOLE_SCRIPT(X, name) \
    X(console_##name, #name ".js", "text/javascript; charset=utf-8")

#define X(symbol, name, type)                                             \
    __asm__(".pushsection .rodata\n" #symbol ":\n.incbin \"console/" name \
            ".gz\"\n" #symbol "_end:\n.popsection");                      \
    extern const uint8_t symbol[], symbol##_end[];
CONSOLE_FILES(X)
#undef X

static const struct file {
    const char *name, *type;
    const uint8_t *data, *end;
} files[] = {
#define X(symbol, name, type) {name, type, symbol, symbol##_end},
    CONSOLE_FILES(X)
#undef X
};

/* The page loads nothing from other hosts, runs no inline script, cannot be
 * framed, and cannot turn text into HTML. Its only frames are PDF previews. */
static const char security_policy[] =
    "default-src 'none'; script-src 'self'; style-src 'self'; "
    "img-src 'self' blob:; media-src 'self'; frame-src blob:; "
    "connect-src 'self'; "
    "frame-ancestors 'none'; base-uri 'none'; form-action 'none'; "
    "require-trusted-types-for 'script'; trusted-types godwit-xml";

static const struct file *find_file(const char *path)
{
    const char *name = path + strlen(CONSOLE_PATH);

    name += *name == '/';
    if (*name == '\0') {
        name = "index.html";
    }
    for (size_t i = 0; i < sizeof files / sizeof files[0]; i++) {
        if (strcmp(files[i].name, name) == 0) {
            return &files[i];
        }
    }
    return NULL;
}

static void serve_file(struct request *r)
{
    const struct file *f = find_file(r->path);
    const char *known = request_header(r, "if-none-match");
    char etag[2 * ETAG_BYTES + 3] = "\"";
    uint8_t sum[DIGEST_MAX];

    if (f == NULL) {
        reply_error(r, S3_NotFound, NULL);
        request_done(r);
        return;
    }
    digest_of(DIGEST_SHA256, f->data, (size_t)(f->end - f->data), sum);
    text_hex(sum, ETAG_BYTES, etag + 1);
    strcat(etag, "\"");
    if (known != NULL && strcmp(known, etag) == 0) {
        reply(r, 304);
        reply_length(r, (uint64_t)(f->end - f->data));
    } else {
        reply(r, 200);
        reply_header(r, "Content-Type", "%s", f->type);
        reply_header(r, "Content-Encoding", "gzip");
        buf_append(&r->reply_body, f->data, (size_t)(f->end - f->data));
    }
    reply_header(r, "x-godwit-region", "%s", r->store->region);
    reply_header(r, "ETag", "%s", etag);
    reply_header(r, "Cache-Control", "no-cache");
    reply_header(r, "Content-Security-Policy", "%s", security_policy);
    reply_header(r, "X-Content-Type-Options", "nosniff");
    reply_header(r, "Referrer-Policy", "no-referrer");
    reply_header(r, "Cross-Origin-Opener-Policy", "same-origin");
    reply_header(r, "Cross-Origin-Resource-Policy", "same-origin");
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
    } else if (strcmp(r->path, CONSOLE_PATH "/sign-in") == 0) {
        request_in_worker(r, console_show_sign_in);
    } else {
        serve_file(r);
    }
}
