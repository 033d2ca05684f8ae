#include "base/json/json_mend.h"

#include "base/buf.h"
#include "base/text.h"

void json_mend(struct buf *json)
{
    struct buf valid = {0};

    if (text_utf8(json->data, json->len)) {
        return;
    }
    for (size_t at = 0; at < json->len;) {
        const uint8_t *p = json->data + at;
        size_t len = *p < 0x80 ? 1 : *p < 0xe0 ? 2 : *p < 0xf0 ? 3 : 4;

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
