#include "object/pack_check.h"

#include <stdio.h>
#include <string.h>

#include <zstd.h>

#include "base/check.h"
#include "base/known_answer.h"
#include "base/text.h"
#include "object/pack.h"

/* This is enough for zstd to code the literals in four streams. */
#define TEXT_BYTES 8000
#define KNOWN_TEXT_BYTES 600

_Static_assert(TEXT_BYTES <= 1 << PACK_SHIFT, "the text is one block");

static const char known_frame[] =
    "28b52ffd6458017d060042572b10b08100fe27df13f73df1c48f010050108fe6"
    "0fd51fe6a84df8f7ece5e803e5d79999355ef8cc25ca4a00860ca7fe66d18fe9"
    "5f6b4ff5a914f07cd7811272cfb5986f51c73a7fe0932140f8ed3f23c95fd28b"
    "98733521e38e0250dec4476b6385ea42afff8f3be276b4cbe2c961bda6081be5"
    "22e064f4b399097163c4e39d87d3cff821834db9a21e4ee74730429fe892dcbb"
    "4fa03784a0c812f8a17b083a613cfc33cf8bd614610edf257f1e0b00460d0260"
    "2900a006003500a801400d00ea4881d5060100295003814a0f7c418f6a";

static bool unpacks_to(struct packers *p, const uint8_t *frame,
                       uint32_t frame_bytes, const uint8_t *text, uint32_t len)
{
    struct pack_shape shape = {
        .plain_bytes = len, .shift = PACK_SHIFT, .blocks = &frame_bytes};
    uint8_t out[TEXT_BYTES] = {0};

    CHECK(len <= sizeof out);
    return pack_judge(&shape, frame_bytes) == NULL &&
           pack_read(p, &shape, 0, len, frame, out, NULL) == 0 &&
           memcmp(out, text, len) == 0;
}

int pack_check(struct err *err)
{
    uint8_t text[TEXT_BYTES], packed[TEXT_BYTES], frame[sizeof known_frame / 2];
    uint32_t blocks[PACK_BLOCKS_MAX], stored;
    struct library zstd = {.name = "zstd"};
    struct packers *p = packers_new();
    bool is_right;

    CHECK(text_unhex(known_frame, strlen(known_frame), frame, sizeof frame));
    known_answer_text(text, sizeof text);
    memcpy(packed, text, sizeof text);
    stored = pack_chunk(p, packed, sizeof packed, PACK_SHIFT, blocks);
    is_right = unpacks_to(p, frame, sizeof frame, text, KNOWN_TEXT_BYTES) &&
               unpacks_to(p, packed, stored, text, sizeof text);
    packers_free(p);
    if (is_right) {
        return 0;
    }
    snprintf(zstd.version, sizeof zstd.version, "%s", ZSTD_versionString());
    return known_answer_missed(err, zstd, "a compressed block");
}
