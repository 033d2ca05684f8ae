#include "edge-agent/mqtt/mqtt_names.h"

#include <string.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/rng.h"
#include "base/text.h"
#include "crypto/digest.h"
#include "edge-agent/mqtt/mqtt_session.h"
#include "edge-agent/mqtt/mqtt_wire.h"

#define NAME_TAIL 12 /* hex digits of number and CRC */
#define NAME_CRC 8

uint64_t mqtt_mark(uint16_t id, uint32_t topic_crc, uint32_t crc)
{
    return (uint64_t)id << 32 | (uint32_t)(crc + topic_crc * 0x9e3779b9u);
}

bool mqtt_names_read(const struct mqtt_names *n, const char *key, size_t len,
                     uint64_t *mark)
{
    size_t skip = strlen(n->bucket) + 1 + strlen(n->prefix);
    const char *slash = memrchr(key, '/', len);
    uint8_t tail[NAME_TAIL / 2];
    size_t end = slash != NULL ? (size_t)(slash - key) : 0;
    uint32_t crc;

    if (end <= skip || len < end + 2 + NAME_TAIL ||
        key[len - NAME_TAIL - 1] != '-' ||
        !text_unhex(key + len - NAME_TAIL, NAME_TAIL, tail, sizeof tail)) {
        return false;
    }
    crc = (uint32_t)tail[2] << 24 | (uint32_t)tail[3] << 16 |
          (uint32_t)tail[4] << 8 | tail[5];
    *mark = mqtt_mark((uint16_t)(tail[0] << 8 | tail[1]),
                      crc32c(0, key + skip, end - skip),
                      crc ^ mqtt_session_mask(n->session, key, len - NAME_CRC));
    return true;
}

void mqtt_names_make(struct mqtt_names *n, const struct mqtt_packet *p,
                     uint32_t crc, struct buf *out)
{
    char time[TEXT_TIME_MAX];

    buf_printf(out, "%s/%s", n->bucket, n->prefix);
    buf_append(out, p->topic, p->topic_len);
    buf_char(out, '/');
    text_iso8601(clock_real_ms(), time);
    for (const char *c = time; *c != '\0'; c++) {
        if (*c != '-' && *c != ':') {
            buf_char(out, *c);
        }
    }
    buf_printf(out, "-%04x", p->id);
    if (p->qos == 0) { /* they have no number, and are never repeated */
        buf_printf(out, "%08x.%llu", (unsigned)rng_u64(),
                   (unsigned long long)n->unnumbered++);
    } else {
        buf_printf(out, "%08x",
                   crc ^ mqtt_session_mask(n->session, out->data, out->len));
    }
}
