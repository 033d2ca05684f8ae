#include "base/json/json_mend.h"

#include "base/buf.h"
#include "base/text.h"

/* The length of the UTF-8 sequence that begins with @first, if it is valid. */
static size_t sequence_length(uint8_t first)
{
    if (first < 0x80) {
        return 1;
    }
    if (first < 0xe0) {
        return 2;
    }
    return first < 0xf0 ? 3 : 4;
}

void json_mend(struct buf *json)
{
    struct buf valid = {0};

    if (text_utf8(json->data, json->len)) {
        return;
    }
    for (size_t at = 0; at < json->len;) {
        const uint8_t *p = json->data + at;
        size_t len = sequence_length(*p);

        if (len <= json->len - at && text_utf8(p, len)) {
            buf_append(&valid, p, len);
            at += len;
        } else {
            buf_printf(&valid, "\\u%04x", *p);
            at++;
        }
    }
    buf_wipe(json);
    *json = valid;
}
