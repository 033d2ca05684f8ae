/* local_chunked.c: decodes a body of signed chunks, as MinIO's clients send it
 * over plain HTTP. The framing is that of HTTP's chunks, with a signature as
 * the extension. The agent checks only the signature of the request's head. */
#include <string.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"
#include "edge-agent/local/local_request.h"

#define CONTENT_SHA256 "x-amz-content-sha256"
#define DECODED_LENGTH "x-amz-decoded-content-length"
#define ENCODING "aws-chunked"

int local_chunked_begin(struct request *r, struct err *err)
{
    struct http_head *h = &r->x->head;
    const char *payload = http_field(h, CONTENT_SHA256);
    const char *length = http_field(h, DECODED_LENGTH);

    if (payload == NULL ||
        strcmp(payload, "STREAMING-AWS4-HMAC-SHA256-PAYLOAD") != 0) {
        return 0;
    }
    if (length == NULL || !text_u64(length, &h->content_length)) {
        return err_set(err, ERR_BAD_INPUT, DECODED_LENGTH " must be a number");
    }
    for (size_t i = 0; i < h->field_count; i++) {
        struct http_field *f = &h->fields[i];

        if (text_ieq(f->name, CONTENT_SHA256)) {
            f->value = "UNSIGNED-PAYLOAD";
        } else if (text_ieq(f->name, "Content-Encoding") &&
                   text_starts(f->value, ENCODING)) {
            f->value += strlen(ENCODING);
            f->value += strspn(f->value, ", ");
        }
    }
    r->chunks = mem_alloc(sizeof *r->chunks);
    return 0;
}

static void refuse_length(struct request *r)
{
    local_error(r, 400, "IncompleteBody",
                "the chunks of the body do not end at " DECODED_LENGTH);
}

void local_chunked_body(struct request *r, const uint8_t *p, size_t len)
{
    while (len > 0 && !http_answered(r->x)) {
        const uint8_t *data = NULL;
        size_t used = 0, data_len = 0;
        struct err err = {{0}};
        int code = http_chunks_read(r->chunks, p, len, &used, &data, &data_len,
                                    &r->chunks_ended, &err);

        if (code != 0) {
            local_fail(r, code, err.text);
        } else if (used == 0 || r->chunks->total > r->x->head.content_length) {
            refuse_length(r);
        } else if (data_len > 0) {
            local_body(r, data, data_len);
        }
        p += used;
        len -= used;
    }
}

bool local_chunked_end(struct request *r)
{
    if (r->chunks != NULL &&
        (!r->chunks_ended || r->chunks->total != r->x->head.content_length)) {
        refuse_length(r);
        return false;
    }
    return true;
}
