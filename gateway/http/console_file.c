/* The Makefile packs the files into one, and the assembler embeds that. */
#include "gateway/http/console_file.h"

#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "base/text.h"
#include "crypto/digest.h"
#include "gateway/http/request.h"

#define ETAG_BYTES 8

/* For each file, a line "NAME SIZE" and then its SIZE bytes of gzip. */
__asm__(
    ".pushsection .rodata\npack:\n.incbin \"console.pack\"\n"
    ".byte 0\n.popsection");
extern const char pack[];

struct file {
    const char *type;
    const void *data;
    size_t len;
};

/* The page loads nothing from other hosts, runs no inline script, cannot be
 * framed, and cannot turn text into HTML. Its only frames are PDF previews. */
static const char security_policy[] =
    "default-src 'none'; script-src 'self'; style-src 'self'; "
    "img-src 'self' blob:; media-src 'self'; frame-src blob:; "
    "connect-src 'self'; "
    "frame-ancestors 'none'; base-uri 'none'; form-action 'none'; "
    "require-trusted-types-for 'script'; trusted-types godwit-xml";

/* The Makefile packs only these four kinds of file. */
static const char *type_of(const char *name)
{
    const char *ending = strrchr(name, '.');

    return strcmp(ending, ".js") == 0    ? "text/javascript; charset=utf-8"
           : strcmp(ending, ".css") == 0 ? "text/css; charset=utf-8"
           : strcmp(ending, ".svg") == 0 ? "image/svg+xml"
                                         : "text/html; charset=utf-8";
}

static bool find_file(const char *name, struct file *out)
{
    for (const char *line = pack; *line != '\0';) {
        size_t name_len = strcspn(line, " ");
        char *end;
        size_t len = strtoul(line + name_len, &end, 10);
        if (strlen(name) == name_len && memcmp(line, name, name_len) == 0) {
            *out = (struct file){type_of(name), end + 1, len};
            return true;
        }
        line = end + 1 + len;
    }
    return false;
}

bool console_file_reply(struct request *r, const char *name)
{
    const char *known = request_header(r, "if-none-match");
    char etag[2 * ETAG_BYTES + 3] = "\"";
    uint8_t sum[DIGEST_MAX];
    struct file f;

    if (!find_file(name, &f)) {
        return false;
    }
    digest_of(DIGEST_SHA256, f.data, f.len, sum);
    text_hex(sum, ETAG_BYTES, etag + 1);
    strcat(etag, "\"");
    if (known != NULL && strcmp(known, etag) == 0) {
        reply(r, 304);
        reply_length(r, f.len);
    } else {
        reply_typed(r, 200, f.type);
        reply_header(r, "Content-Encoding", "gzip");
        buf_append(&r->reply_body, f.data, f.len);
    }
    reply_header(r, "ETag", "%s", etag);
    return true;
}

void console_file_protect(struct request *r)
{
    reply_header(r, "Content-Security-Policy", "%s", security_policy);
    reply_header(r, "X-Content-Type-Options", "nosniff");
    reply_header(r, "Referrer-Policy", "no-referrer");
    reply_header(r, "Cross-Origin-Opener-Policy", "same-origin");
    reply_header(r, "Cross-Origin-Resource-Policy", "same-origin");
}
