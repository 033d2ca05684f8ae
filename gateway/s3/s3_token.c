#include "gateway/s3/s3_token.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/mem.h"
#include "base/wire.h"
#include "crypto/base64.h"
#include "crypto/digest.h"
#include "gateway/http/request.h"
#include "meta/command/command.h"

#define VERSION 1
#define HEAD 5
#define NAME_MAX_BYTES (META_KEY_MAX + 64) /* a key, and numbers before it */

char *s3_token(const char *name)
{
    struct buf raw = {0};
    size_t len = strlen(name);
    char *text = mem_alloc(BASE64_MAX(HEAD + len));

    put_u8(&raw, VERSION);
    put_u32(&raw, crc32c(0, name, len));
    put_bytes(&raw, name, len);
    base64_write(raw.data, raw.len, text);
    buf_free(&raw);
    return text;
}

char *s3_token_name(const char *token)
{
    size_t token_len = strlen(token);
    size_t len = 0;
    uint8_t *raw;
    char *name = NULL;

    if (token_len > BASE64_MAX(HEAD + NAME_MAX_BYTES)) {
        return NULL;
    }
    raw = mem_alloc(token_len + 1);
    if (base64_read(token, token_len, raw, &len) && len > HEAD &&
        raw[0] == VERSION &&
        load_u32(raw + 1) == crc32c(0, raw + HEAD, len - HEAD) &&
        memchr(raw + HEAD, 0, len - HEAD) == NULL) {
        name = mem_strndup((char *)raw + HEAD, len - HEAD);
    }
    free(raw);
    return name;
}

bool s3_token_param(struct request *r, char **name)
{
    const char *token = request_param(r, "continuation-token");

    *name = token != NULL ? s3_token_name(token) : mem_strdup("");
    return *name != NULL ||
           reply_refuse(r, S3_InvalidArgument,
                        "The continuation token provided is incorrect");
}
