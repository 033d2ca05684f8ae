/* fuzz_edge_redact.c: any bytes as JSON, as an object and as a line of which
 * fields are left out.
 *
 * What comes out can be read, and has none of them.
 * A line never grows, and a stream gives back the memory that it has counted.
 */
#include <stdint.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "base/json/json_content.h"
#include "base/settings/config.h"
#include "edge-agent/intake/redact.h"
#include "edge-agent/intake/redact_check.h"
#include "edge-agent/intake/redact_line.h"
#include "edge-agent/intake/redact_stream.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static char a[] = "a", gps[] = "gps", path[] = "f.b";
static char *items[] = {a, gps, path};
static const struct config_list names = {items, 3};
static const struct redact_rules rules = {.names = &names};

static void try_object(const uint8_t *data, size_t size)
{
    size_t memory = 0, half = size / 2;
    struct redact_stream *r = redact_stream_new(&rules, false, &memory);
    struct buf out = {0};
    struct err err = {{0}};

    CHECK((redact_stream_update(r, data, half, &out, &err) == 0 &&
           redact_stream_update(r, data + half, size - half, &out, &err) == 0 &&
           redact_stream_final(r, &out, &err) == 0) ||
          err.text[0] != '\0');
    redact_stream_free(r);
    CHECK(memory == 0);
    buf_free(&out);
}

static void try_line(const uint8_t *data, size_t size)
{
    struct redact_open_value open = {0};
    const struct redact_line line = {
        .text = (const char *)data, .len = size, .open = &open};
    const char *unchecked = nullptr;
    struct redact_check check;
    struct buf out = {0};
    struct err err = {{0}};

    redact_check_init(&check, &names);
    if (redact_line(&line, rules, &out, &unchecked, &err) == 0) {
        CHECK(out.len <= size);
        CHECK(!redact_check_finds(&check, out.data, out.len, true));
    }
    buf_free(&out);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct buf out = {0}, again = {0};
    const char *doubt = nullptr;
    struct json_tree *tree;
    struct err err = {{0}};

    try_object(data, size);
    try_line(data, size);
    if (redact_json(data, size, &rules, &out, &doubt, &err) == 0) {
        CHECK(json_content_read_repeats(out.data, out.len, &tree, &err) == 0);
        CHECK(json_tree_member(json_tree_root(tree), a) == NULL);
        CHECK(json_tree_member(json_tree_root(tree), gps) == NULL);
        json_tree_free(tree);
        CHECK(redact_json(out.data, out.len, &rules, &again, &doubt, &err) ==
              0);
        /* A cut can mend the broken JSON around it in a string. */
        CHECK(again.len == out.len || memchr(data, '\\', size) != nullptr);
    } else {
        CHECK(err.text[0] != '\0');
    }
    buf_free(&out);
    buf_free(&again);
    return 0;
}
