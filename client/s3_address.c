#include "client/s3_address.h"

#include <stdio.h>
#include <string.h>

#include "base/names.h"
#include "base/s3/s3_answer.h"
#include "client/http_response.h"

#define DIGITS "0123456789"
#define LABEL "abcdefghijklmnopqrstuvwxyz-" DIGITS
#define LABEL_MAX 63
#define MOVED_PERMANENTLY 301
#define BAD_REQUEST 400

static bool consists_of(const char *text, const char *characters)
{
    return text[0] != '\0' && text[strspn(text, characters)] == '\0';
}

bool s3_address_can_be_virtual(const char *bucket, const char *host)
{
    bool is_ip = strchr(host, ':') != NULL || consists_of(host, DIGITS ".");

    return bucket != NULL && !is_ip && strlen(bucket) <= LABEL_MAX &&
           consists_of(bucket, LABEL ".");
}

bool s3_address_needs_virtual(const char *code)
{
    return names_have_any_case(
        STRINGS("SecondLevelDomainForbidden", "PathStyleDomainForbidden",
                "VirtualHostDomainRequired", "InvalidPathAccess"),
        code);
}

void s3_address_named_region(const struct http_response *r, char *out,
                             size_t size)
{
    const char *named = http_response_text(r, "x-amz-bucket-region");
    const char *body = (const char *)r->body.data;
    size_t len = strlen(named);

    if (len == 0 && r->status == BAD_REQUEST && r->body.len > 0) {
        named = s3_answer_element(body, body + r->body.len, "Region", &len);
    }
    if (named == nullptr || len >= size) {
        len = 0;
    }
    snprintf(out, size, "%.*s", (int)len, len > 0 ? named : "");
    if (!name_is_plain(out, "-_.", size)) {
        out[0] = '\0';
    }
}

const char *s3_address_other_region(const struct http_response *r,
                                    const char *code, const char *region)
{
    const char *named = http_response_text(r, "x-amz-bucket-region");
    /* Except after a HEAD, the store's own message explains a wrong region in
     * the signature. */
    bool may_be_signature = code[0] == '\0';

    if (!consists_of(named, LABEL) || strlen(named) > LABEL_MAX) {
        return strcmp(code, "PermanentRedirect") == 0 ? "" : NULL;
    }
    if (r->status == BAD_REQUEST && may_be_signature &&
        strcmp(named, region) != 0) {
        return named;
    }
    return r->status == MOVED_PERMANENTLY ? named : NULL;
}
