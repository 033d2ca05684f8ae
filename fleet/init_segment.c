#include "fleet/init_segment.h"

#include <ctype.h>
#include <string.h>

#include "crypto/digest.h"

#define BOX_HEAD_BYTES 8

size_t init_segment_folder_len(const char *key, size_t len)
{
    const char *slash = memrchr(key, '/', len);

    return slash != NULL ? (size_t)(slash - key) + 1 : 0;
}

bool init_segment_is_named(const char *key, size_t len)
{
    size_t at = init_segment_folder_len(key, len);

    return memmem(key + at, len - at, "init", strlen("init")) != NULL;
}

bool init_segment_is_clearly_named(const char *key)
{
    const char *name = key + init_segment_folder_len(key, strlen(key));

    for (const char *at = name; (at = strstr(at, "init")) != nullptr; at++) {
        if ((at == name || !isalpha((unsigned char)at[-1])) &&
            !isalpha((unsigned char)at[strlen("init")])) {
            return true;
        }
    }
    return false;
}

bool init_segment_is_content(const uint8_t *bytes, size_t len)
{
    bool has_tracks = false;
    size_t at = 0;

    while (len <= INIT_SEGMENT_MAX && len - at >= BOX_HEAD_BYTES) {
        const uint8_t *box = bytes + at;
        uint32_t size = (uint32_t)box[0] << 24 | (uint32_t)box[1] << 16 |
                        (uint32_t)box[2] << 8 | box[3];

        if (size < BOX_HEAD_BYTES || size > len - at ||
            memcmp(box + 4, "mdat", 4) == 0) {
            return false;
        }
        has_tracks |= memcmp(box + 4, "moov", 4) == 0;
        at += size;
    }
    return has_tracks && at == len;
}

bool init_segment_is_needed_by(const uint8_t head[INIT_SEGMENT_HEAD])
{
    static const char *const first_boxes[] = {"styp", "sidx", "moof", "emsg",
                                              "prft"};

    /* No such box has 16 MiB, so its size tells it from a text. */
    for (size_t i = 0; i < sizeof first_boxes / sizeof first_boxes[0]; i++) {
        if (head[0] == 0 && memcmp(head + 4, first_boxes[i], 4) == 0) {
            return true;
        }
    }
    return false;
}

uint32_t init_segment_stream(const char *key, size_t len)
{
    uint32_t hash = 0;

    for (size_t at = 0, run; at < len; at += run) {
        for (run = 1; at + run < len && isdigit((unsigned char)key[at]) &&
                      isdigit((unsigned char)key[at + run]);) {
            run++;
        }
        hash = run <= 2 ? crc32c(hash, key + at, run) : hash;
    }
    return hash;
}
