/* test_redact_wrapped.c: whatever wraps the JSON, a redacted value never
 * leaves.
 *
 * Method: seeded random records get random layers of what loggers and programs
 * put around them. The same record without the member must pass unchanged, so
 * that refusing everything is no way to succeed. Limits are tried by hand.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/json/json_write.h"
#include "base/settings/config.h"
#include "edge-agent/intake/redact_line.h"
#include "edge-agent/intake/redact_stream.h"
#include "edge-agent/intake/repack.h"

#define SECRET "52.5170"
#define BUF [[gnu::cleanup(buf_free)]] struct buf

static char gps[] = "gps", pin[] = "user.pin", face[] = "f\u00e4\U0001f600";
static char id[] = "id";
static char *items[] = {gps, pin, face, id};
static const struct config_list names = {items, 4};
static const struct redact_rules rules = {.names = &names};
static uint64_t seed = 1;
static size_t memory;
static struct err why;

static unsigned draw(unsigned below)
{
    seed = seed * 6364136223846793005U + 1442695040888963407U;
    return (unsigned)(seed >> 33) % below;
}

#define ANY(...)                                                               \
    ((const char *[]){__VA_ARGS__})[draw(sizeof(const char *[]){__VA_ARGS__} / \
                                         sizeof(char *))]

static const char *text_of(const struct buf *b)
{
    return b->data != nullptr ? (const char *)b->data : "";
}

static void replace(struct buf *b, struct buf *by)
{
    buf_free(b);
    *b = *by;
}

static void pack(struct buf *b, enum content_kind kind)
{
    struct repack *r = repack_new(kind);
    struct buf out = {0};

    repack_pack(r, b, true, &out);
    repack_free(r);
    replace(b, &out);
}

static void unpack(struct buf *b, enum content_kind kind)
{
    struct repack *r = repack_new(kind);
    const uint8_t *p = b->data;
    size_t len = b->len;
    struct buf out = {0};

    while (len > 0 || !repack_is_whole(r)) {
        assert_int_equal(repack_unpack(r, &p, &len, &out, &why), 0);
    }
    repack_free(r);
    replace(b, &out);
}

static int redact_object(const struct buf *in, size_t run, struct buf *out)
{
    struct redact_stream *r = redact_stream_new(&rules, false, &memory);
    int code = 0;

    buf_clear(out);
    for (size_t at = 0; code == 0 && at < in->len; at += run) {
        size_t len = in->len - at < run ? in->len - at : run;

        code = redact_stream_update(r, in->data + at, len, out, &why);
    }
    code = code != 0 ? code : redact_stream_final(r, out, &why);
    redact_stream_free(r);
    return code;
}

/* Appends the lines that pass, and returns how many do not. */
static unsigned redact_lines(const char *text, struct buf *out)
{
    struct redact_open_value open = {0};
    unsigned refused = 0;

    for (const char *p = text; *p != '\0';) {
        const struct redact_line line = {
            .text = p, .len = strcspn(p, "\n"), .open = &open};
        const char *unchecked;

        refused += redact_line(&line, rules, out, &unchecked, &why) != 0;
        p += line.len + (p[line.len] != '\0');
    }
    return refused;
}

/* ---- the property ---- */

static void put_escaped(struct buf *out, const char *text, const char *format)
{
    for (const char *p = text; *p != '\0'; p++) {
        buf_printf(out, strchr("\"\\:g", *p) != nullptr ? format : "%c", *p);
    }
}

static void wrap(struct buf *b)
{
    struct buf out = {0};

    switch (draw(8)) {
        case 0:
            buf_printf(&out, "{\"event\":[%s],\"n\":1}", text_of(b));
            break;
        case 1:
            buf_printf(&out, "%s%s%s",
                       ANY("2027-01-05T09:00:00Z stdout F ",
                           "app[7]: @cee: ", "\x1b[32mINFO\x1b[0m ",
                           "say \"hi ", "{\"torn\":\"x "),
                       text_of(b), ANY("", " []", " took 3 ms"));
            break;
        case 2:
            buf_str(&out, "{\"log\":\"");
            put_escaped(&out, text_of(b), "\\u%04x");
            buf_str(&out, "\\n\"}");
            break;
        case 3:
            buf_str(&out, "POST ");
            put_escaped(&out, text_of(b), "\\x%02X");
            break;
        case 4:
            buf_str(&out, "level=info msg=");
            json_write_quoted(&out, text_of(b));
            break;
        default:
            buf_str(&out, "{\"MESSAGE\":");
            json_write_quoted(&out, text_of(b));
            buf_char(&out, '}');
    }
    replace(b, &out);
}

static void make_record(struct buf *out, bool has_secret)
{
    const char *member = ANY("\"gps\":@", "\"g\\u0070s\" : [1,@]",
                             "\"gps\":{\"lat\":\"@\"}", "\"user\":{\"pin\":@}",
                             "\"user.pin\":@", "\"f\\u00e4\\ud83d\\ude00\":@");
    const char *mark = strchr(member, '@');

    buf_str(out,
            ANY("{", "{\"t\":\"}\\\"\",", "{\"v\":NaN,", "{ \"a\":[{}], "));
    if (has_secret) {
        buf_printf(out, "%.*s" SECRET "%s,", (int)(mark - member), member,
                   mark + 1);
    }
    buf_str(out, ANY("\"speed\":3}", "\"kind\":\"gps\"}", "\"cut\":\"sho"));
    for (unsigned layers = draw(6); layers > 0; layers--) {
        wrap(out);
    }
}

static void whatever_wraps_the_json_the_value_never_leaves(void **)
{
    static const enum content_kind kinds[] = {CONTENT_GZIP, CONTENT_ZLIB,
                                              CONTENT_ZSTD};
    unsigned passed = 0, rounds = 3000;

    for (unsigned round = 0; round < rounds; round++) {
        BUF text = {0}, in = {0}, out = {0};
        bool has_secret = round % 4 != 0;
        unsigned form = draw(12);

        make_record(&text, has_secret);
        (void)redact_lines(text_of(&text), &out);
        if (strstr(text_of(&out), SECRET) != nullptr) {
            fail_msg("the line leaks: %s", text_of(&text));
        }
        buf_append(&in, text.data, text.len);
        if (form < 3) {
            pack(&in, kinds[form]);
        }
        if (redact_object(&in, 1 + draw(700), &out) != 0) {
            continue;
        }
        passed++;
        if (!has_secret) {
            assert_int_equal(out.len, in.len);
            assert_memory_equal(out.data, in.data, in.len);
        }
        if (form < 3) {
            unpack(&out, kinds[form]);
        }
        if (strstr(text_of(&out), SECRET) != nullptr) {
            fail_msg("the object leaks: %s", text_of(&text));
        }
    }
    assert_in_range(passed, rounds / 3, rounds);
    assert_int_equal(memory, 0);
}

/* ---- loggers ---- */

#define DOCKER(text) "{\"log\":\"" text "\",\"stream\":\"stdout\"}\n"
#define CRI(tag, text) "2027-01-05T09:00:00.1Z stdout " tag " " text "\n"

static void loggers_lose_only_the_lines_that_hold_the_value(void **)
{
    static const struct {
        const char *log;
        unsigned refused;
    } rows[] = {
        {DOCKER("{\\\"gps\\\":" SECRET "}\\n"), 0},
        {CRI("F", "{\"gps\":" SECRET "}"), 0},
        {DOCKER("{\\\"a\\\":1,\\\"g") DOCKER("ps\\\":" SECRET "}\\n"), 1},
        {CRI("P", "{\"gps\":") CRI("P", SECRET ",\"a\":1,")
             CRI("F", "\"b\":2}"),
         3},
        {DOCKER("{\\n") DOCKER("  \\\"gps\\\": [\\n")
             DOCKER("    " SECRET "\\n") DOCKER("  ]\\n") DOCKER("}\\n"),
         3},
        {"app[7]: \"gps\": {\napp[7]: \"lat\": " SECRET "\napp[7]: }\n", 3},
        {"{ \"msg\": \"\\\"gps\\\": [\", \"n\": 1 }\n{ \"msg\": \"" SECRET
         "\" }\n{ \"msg\": \"]\" }\n",
         3},
        {"\"09:00\",\"\"\"gps\"\": [\"\n\"09:00\",\"" SECRET
         "\"\n\"09:00\",\"]\"\n",
         3},
        {"app: {#012  \"gps\": " SECRET "#012}\n", 1},
        {"app: {#012\"\u00fc\",#011\"gps\":" SECRET "#012}\n", 1},
        {"got {'gps': " SECRET "}\n", 1},
        {"1,\"{\"\"gps\"\":" SECRET "}\"\n", 1},
        {"GET /?q=%7B%22gps%22%3A" SECRET "\n", 1},
        {"<p>&quot;gps&quot;: " SECRET "\n", 1},
        {"\x1b[34;1m\"gps\"\x1b[0m\x1b[1;39m: " SECRET "\n", 1},
        {"{\"MESSAGE\":[27,123,34,103,112,115,34,58,53,125]}\n", 1},
        {"gps: no fix\nthe \"gps\" is off\nfunc() "
         "{}\n{\"pin\":1,\"at\":[1,2]}\n"
         "GET /users/{id}\n{\"a\":\"gps\",\"b\":\": 5\"}\n",
         0},
    };

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        BUF log = {0}, out = {0};

        buf_printf(&log, "%sharmless\n", rows[i].log);
        if (redact_lines(text_of(&log), &out) != rows[i].refused ||
            strstr(text_of(&out), SECRET) != nullptr ||
            strstr(text_of(&out), "harmless") == nullptr) {
            fail_msg("%s gives %s", rows[i].log, text_of(&out));
        }
    }
}

static void no_piece_of_a_long_value_leaves(void **)
{
    for (unsigned round = 0; round < 200; round++) {
        BUF record = {0}, log = {0}, out = {0};

        buf_printf(&record, "{\"a\":\"%0*d\",\"gps\":\"", 1 + (int)draw(1000),
                   0);
        for (unsigned n = 1 + draw(500); n > 0; n--) {
            buf_str(&record, SECRET);
        }
        buf_str(&record, ANY("\"}", "\",\"b\":true}"));
        for (size_t at = 0; at < record.len; at += 1024) {
            buf_printf(&log, "app[7]: %.1024s\n", text_of(&record) + at);
        }
        buf_str(&log, "harmless\n");
        (void)redact_lines(text_of(&log), &out);
        assert_null(strstr(text_of(&out), SECRET));
        assert_non_null(strstr(text_of(&out), "harmless"));
    }
}

/* ---- kinds and limits ---- */

static void assert_refused(const struct buf *in, int code, const char *reason)
{
    BUF out = {0};

    assert_int_equal(redact_object(in, 65536, &out), code);
    assert_non_null(strstr(why.text, reason));
}

static void assert_unchanged(const struct buf *in)
{
    BUF out = {0};

    assert_int_equal(redact_object(in, 65536, &out), 0);
    assert_int_equal(out.len, in->len);
    assert_memory_equal(out.data, in->data, in->len);
}

#define BYTES(text) \
    (&(struct buf){.data = (uint8_t[]){text}, .len = sizeof text - 1})

static void pictures_pass_and_archives_do_not(void **)
{
    assert_unchanged(BYTES("\xff\xd8\xff\xe0 \"gps\":"));
    assert_unchanged(BYTES("\0\0\0 ftypisom{\"gps\":"));
    assert_unchanged(BYTES("\x81\x02\"id\":"));
    assert_unchanged(BYTES("x\x9c is no zlib"));
    assert_refused(BYTES("\x81\x02{\"id\":1}"), ERR_BAD_INPUT, "a member");
    assert_refused(BYTES("RIFF: {\"gps\":1}"), ERR_BAD_INPUT, "a member");
    assert_refused(BYTES("a\0 \0\"\0g\0p\0s\0\"\0:\0"), ERR_BAD_INPUT,
                   "a member");
    assert_refused(BYTES("PK\3\4\x14\0"), ERR_BAD_INPUT, "no archive");
}

static void json_may_end_with_nuls(void **)
{
    BUF out = {0};

    assert_int_equal(redact_object(BYTES("{\"gps\":1,\"t\":2}\0\0"), 1, &out),
                     0);
    assert_int_equal(out.len, 9);
    assert_true(redact_can_read(&out));
    assert_false(redact_can_read(BYTES("5\0")));
}

static void large_compressed_content_is_redacted_or_keeps_its_bytes(void **)
{
    for (enum content_kind kind = CONTENT_GZIP; kind <= CONTENT_ZSTD; kind++) {
        BUF json = {0}, table = {0}, last = {0}, out = {0};

        for (unsigned i = 0; i < 30000; i++) {
            buf_printf(&json, "{\"t\":%u}\n", draw(1U << 30));
            buf_printf(&table, "t,%u\n", draw(1U << 30));
        }
        size_t len = json.len;

        buf_str(&last, "{\"gps\":" SECRET "}");
        pack(&json, kind);
        pack(&table, kind);
        pack(&last, kind);
        assert_unchanged(&table);
        buf_append(&json, last.data, last.len); /* a second member or frame */
        assert_int_equal(redact_object(&json, 65536, &out), 0);
        unpack(&out, kind);
        assert_string_equal(text_of(&out) + len, "{}");
        buf_append(&table, last.data, last.len);
        assert_refused(&table, ERR_BAD_INPUT, "a member");
    }
}

static void unpacking_has_bounds(void **)
{
    BUF b = {0}, bomb = {0};

    buf_str(&b, "{\"t\":1}");
    pack(&b, CONTENT_GZIP);
    memory = REDACT_UNPACKING_BYTES_MAX;
    assert_refused(&b, ERR_BUSY, "too many");
    memory = 0;
    b.len--;
    assert_refused(&b, ERR_BAD_INPUT, "cut short");
    b.data[b.len++] ^= 1;
    assert_refused(&b, ERR_BAD_INPUT, "cannot be decompressed");
    pack(&b, CONTENT_ZSTD);
    assert_refused(&b, ERR_BAD_INPUT, "only one layer");
    buf_reserve(&bomb, 2 * REDACT_UNPACKED_BYTES);
    memset(bomb.data, 0, bomb.len = 2 * REDACT_UNPACKED_BYTES);
    memcpy(bomb.data, "RIFF", 4);
    pack(&bomb, CONTENT_ZSTD);
    assert_refused(&bomb, ERR_LIMIT, "times its size");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(whatever_wraps_the_json_the_value_never_leaves),
        cmocka_unit_test(loggers_lose_only_the_lines_that_hold_the_value),
        cmocka_unit_test(no_piece_of_a_long_value_leaves),
        cmocka_unit_test(pictures_pass_and_archives_do_not),
        cmocka_unit_test(json_may_end_with_nuls),
        cmocka_unit_test(
            large_compressed_content_is_redacted_or_keeps_its_bytes),
        cmocka_unit_test(unpacking_has_bounds),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
