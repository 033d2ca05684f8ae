/* test_lines.c: the pure parts of the sources of lines.
 *
 * Goal: any bytes become lines and valid JSON strings, syslog messages lose
 * nothing, and a position counts only once its object is durable.
 * Method: tables, every prefix of a message, and a folder.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/buf.h"
#include "base/json/json_tree.h"
#include "base/mem.h"
#include "base/text.h"
#include "edge-agent/intake/intake.h"
#include "edge-agent/source/lines.h"
#include "edge-agent/source/syslog_message.h"
#include "edge-agent/source/tail_place.h"
#include "edge-agent/spool/spool_reference.h"
#include "tests/lib/temp_dir.h"

static void lines_are_cut_between_characters(void **state)
{
    char *long_line = mem_alloc(LINES_TEXT_MAX + 2);
    struct line line;

    (void)state;
    assert_int_equal(lines_cut("ab\r\ncd", 6, false, &line), 4);
    assert_int_equal(line.len, 2);
    assert_int_equal(lines_cut("cd", 2, false, &line), 0);
    assert_int_equal(lines_cut("cd", 2, true, &line), 2);
    long_line[LINES_TEXT_MAX] = '\n';
    assert_int_equal(lines_cut(long_line, LINES_TEXT_MAX + 1, false, &line),
                     LINES_TEXT_MAX + 1);
    assert_false(line.split);
    memcpy(long_line + LINES_TEXT_MAX - 1, "\xe2\x82\xac", 3);
    assert_int_equal(lines_cut(long_line, LINES_TEXT_MAX + 2, false, &line),
                     LINES_TEXT_MAX - 1);
    assert_true(line.split);
    free(long_line);
}

/* Returns the JSON string for the bytes, having checked that it has them all.
 */
static const char *encode(const char *p, size_t len, struct buf *b)
{
    bool percent = lines_need_percent(p, len);
    struct buf back = {0};
    struct json_tree *tree;
    const char *text;

    buf_clear(b);
    lines_put_string(b, p, len, percent);
    assert_in_range(b->len, 2, 3 * len + 2);
    assert_int_equal(json_tree_read(b->data, b->len, &tree, NULL), 0);
    text = json_tree_root(tree)->text;
    for (; *text != '\0'; text++) {
        char c = *text;
        if (percent && c == '%') {
            assert_true(text_unhex(text + 1, 2, &c, 1));
            text += 2;
        }
        buf_char(&back, c);
    }
    assert_int_equal(back.len, len);
    assert_memory_equal(back.data, p, len);
    json_tree_free(tree);
    buf_free(&back);
    return (const char *)b->data;
}

static void any_bytes_make_a_json_string(void **state)
{
    struct buf b = {0};

    (void)state;
    assert_string_equal(encode("\"\\\t\xc3\xa4%\x1d", 7, &b),
                        "\"\\\"\\\\\\t\xc3\xa4%\\u001d\"");
    assert_string_equal(encode("\xc3\xa4%\x1d\xc3", 5, &b),
                        "\"\xc3\xa4%25%1D%C3\"");
    for (unsigned i = 0; i < 65536; i++) {
        const char bytes[] = {'"', '"', (char)(i >> 8), (char)i, (char)0x80};
        encode(bytes, 4, &b);
        encode(bytes + 2, 3, &b);
    }
    buf_free(&b);
}

static void assert_parsed(const char *text, const char *wanted)
{
    struct syslog_message m;
    struct buf b = {0};

    for (size_t len = 1; len <= strlen(text); len++) {
        char *exact = mem_dup(text, len); /* for the sanitizer */
        syslog_parse(exact, len, &m);
        buf_clear(&b);
        buf_printf(&b, "%d", m.priority);
        for (int f = 0; f < SYSLOG_FIELDS; f++) {
            buf_char(&b, '|');
            buf_append(&b, m.fields[f].text, m.fields[f].len);
        }
        free(exact);
    }
    assert_string_equal((char *)b.data, wanted);
    buf_free(&b);
}

static void syslog_messages_are_parsed_or_kept_whole(void **state)
{
    (void)state;
    assert_parsed(
        "<34>1 2003-10-11T22:14:15.003Z box su - ID47 - \xef\xbb\xbf"
        "no root\n",
        "34|2003-10-11T22:14:15.003Z|box|su||ID47||no root");
    assert_parsed("<0>1 - - - 7 - [a x=\"\\\"] \"][b]",
                  "0||||7||[a x=\"\\\"] \"][b]|");
    assert_parsed("<13>1 - - - - - [open", "13|||||||1 - - - - - [open");
    assert_parsed("<13>Oct 11 22:14:15 su: x", "13|Oct 11 22:14:15||su||||x");
    assert_parsed("<13>Oct  1 22:14:15 ::1 a/b[7]: x: y",
                  "13|Oct  1 22:14:15|::1|a/b|7|||x: y");
    assert_parsed("<13>2003-10-11T22:14:15+02:00 box go[7]:",
                  "13|2003-10-11T22:14:15+02:00|box|go|7|||");
    assert_parsed("<13>Oct 1 22:14:15 no tag here",
                  "13|Oct 1 22:14:15||||||no tag here");
    assert_parsed("<13>Oct 11 22:14:15 {\"gps\": 1}",
                  "13|Oct 11 22:14:15||||||{\"gps\": 1}");
    assert_parsed("<13>error: x", "13|||||||error: x");
    assert_parsed("<192>x", "-1|||||||<192>x");
    assert_parsed("><>x", "-1|||||||><>x");
}

static uint64_t offset_after_start(const char *data, struct intake *in)
{
    struct tail_place place;

    tail_places_settle(data, in);
    tail_place_load(data, "log", in, &place);
    return place.offset;
}

static void a_place_counts_once_its_object_is_durable(void **state)
{
    const struct tail_place before = {.offset = 10}, after = {.offset = 20};
    struct seal_recipient recipient;
    const struct intake_options options = {.recipients = &recipient,
                                           .recipient_count = 1,
                                           .algorithm = PRIM_CHACHA20_POLY1305,
                                           .max_bytes = 64ull << 20,
                                           .max_objects = 100};
    char *data = temp_dir_new();
    struct seal_identity owner;
    struct spool_disk disk;
    struct intake *in;
    uint64_t id;

    (void)state;
    seal_identity_new(&owner);
    seal_identity_recipient(&owner, &recipient);
    assert_int_equal(spool_disk_open(data, &disk, NULL), 0);
    assert_int_equal(intake_new(&disk, &options, &in, NULL), 0);
    assert_int_equal(offset_after_start(data, in), 0);
    tail_place_save(data, "log", &before, spool_coming_id(intake_spool(in)),
                    &after);
    assert_int_equal(offset_after_start(data, in), 10);
    assert_int_equal(spool_take_ids(intake_spool(in), 1, &id, NULL), 0);
    assert_int_equal(offset_after_start(data, in),
                     10); /* another object's id */
    tail_place_save(data, "log", &before, id, &after);
    assert_int_equal(offset_after_start(data, in), 20);
    intake_free(in);
    spool_disk_close(&disk);
    temp_dir_free(data);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(lines_are_cut_between_characters),
        cmocka_unit_test(any_bytes_make_a_json_string),
        cmocka_unit_test(syslog_messages_are_parsed_or_kept_whole),
        cmocka_unit_test(a_place_counts_once_its_object_is_durable),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
