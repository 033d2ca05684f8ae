#include "fleet/key_id.h"

#include <string.h>

#include "base/buf.h"
#include "base/text.h"

struct key_id key_id_of(const struct seal_recipient *r)
{
    uint8_t bytes[SEAL_RECIPIENT_ID];
    struct key_id id = {""};

    seal_recipient_id(r, bytes);
    text_hex(bytes, sizeof bytes, id.text);
    return id;
}

struct key_id key_id_of_recipient(const char *text)
{
    struct seal_recipient r;

    if (seal_recipient_parse(text, &r, NULL) != 0) {
        return (struct key_id){""};
    }
    return key_id_of(&r);
}

struct key_id key_id_of_header(const void *header, size_t len)
{
    struct key_id id = {""};
    struct seal_header h;

    if (seal_header_parse(header, len, &h, NULL) == 0) {
        text_hex(h.recipients[0], SEAL_RECIPIENT_ID, id.text);
    }
    return id;
}

bool key_id_is_in(struct key_id id, const char *list)
{
    return id.text[0] != '\0' && list != NULL && strstr(list, id.text) != NULL;
}

void key_id_append(struct buf *list, struct key_id id)
{
    if (id.text[0] != '\0' && !key_id_is_in(id, (const char *)list->data)) {
        buf_printf(list, "%s%s", list->len > 0 ? "," : "", id.text);
    }
}
