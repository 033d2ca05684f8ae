/* test_copy_rule.c: what cp and mv may write, and what mv may remove.
 *
 * Goal: each kind of doubt keeps the source, but a target that may only be
 * written, or that spells a header in its own way, does not.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "cli/files/copy_rule.h"
#include "client/http_response.h"

#define COUNT(a) (sizeof(a) / sizeof(a)[0])
#define EXPECT(name, got, wanted) \
    if ((got) != (wanted))        \
    fail_msg("%s: %d", name, (int)(got))

static void a_marker_replaces_nothing(void **state)
{
    static const struct {
        const char *name;
        enum marker_target target;
        enum presence key;
        enum marker_step step;
    } rows[] = {
        {"to a file", MARKER_TO_FILE, PRESENCE_UNASKED, MARKER_REFUSE},
        {"to a pipe", MARKER_TO_STREAM, PRESENCE_UNASKED, MARKER_COPY},
        {"onto an object", MARKER_TO_OBJECT, PRESENCE_PRESENT, MARKER_REFUSE},
        {"to a free key, also without conditional writes", MARKER_TO_OBJECT,
         PRESENCE_ABSENT, MARKER_COPY},
        {"to a key that the user may not see", MARKER_TO_OBJECT,
         PRESENCE_DENIED, MARKER_COPY_IF_ABSENT},
    };

    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++) {
        EXPECT(rows[i].name, copy_rule_marker(rows[i].target, rows[i].key),
               rows[i].step);
    }
}

static void only_answers_that_one_object_cannot_give_are_proof(void **state)
{
    const struct copy_answer one = {PRESENCE_PRESENT, 5, 7000, "a", false},
                             absent = {.presence = PRESENCE_ABSENT},
                             denied = {.presence = PRESENCE_DENIED};
    const struct {
        const char *name;
        struct copy_answer source, target;
        uint64_t written_ms;
        bool is_proof;
    } rows[] = {
        {"a free name", one, absent, 0, true},
        {"a copy that is missing", one, absent, 9000, false},
        {"equal answers", one, one, 0, false},
        {"equal answers after the copy", one, one, 9000, false},
        {"another size", one, {PRESENCE_PRESENT, 6, 7000, "a", false}, 0, true},
        {"another time", one, {PRESENCE_PRESENT, 5, 8000, "a", false}, 0, true},
        {"another ETag", one, {PRESENCE_PRESENT, 5, 7000, "b", false}, 0, true},
        {"the time of a name",
         one,
         {PRESENCE_PRESENT, 5, 8000, "a", true},
         0,
         false},
        {"the time of the source's name",
         {PRESENCE_PRESENT, 5, 8000, "a", true},
         one,
         0,
         false},
        {"an unread source", denied, one, 9000, false},
        {"an unread target", one, denied, 0, false},
        {"a source that the write has left old", one, denied, 8000, true},
        {"a source of the write's second", one, denied, 7999, false},
        {"a source without a time",
         {PRESENCE_PRESENT, 5, 0, "a", false},
         denied,
         8000,
         false},
    };

    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++) {
        EXPECT(rows[i].name,
               copy_rule_proves_apart(rows[i].source, rows[i].target,
                                      rows[i].written_ms),
               rows[i].is_proof);
    }
}

static void a_source_goes_only_when_its_copy_was_seen(void **state)
{
    static const struct {
        const char *name;
        enum spelling listed;
        bool has_rival;
        unsigned differs, unknown;
        enum move_verdict verdict;
    } rows[] = {
        {"an equal copy", SPELLING_OWN, false, 0, 0, MOVE_REMOVE},
        {"no right to list", SPELLING_ANY, false, 0, 0, MOVE_REMOVE},
        {"a write-only target", SPELLING_ANY, false, 0,
         COPY_BYTES | COPY_METADATA | COPY_TAGS, MOVE_REMOVE},
        {"a write-only target that may not encrypt", SPELLING_ANY, false, 0,
         COPY_BYTES | COPY_ENCRYPTION, MOVE_KEEP_ENCRYPTION},
        {"no copy", SPELLING_OTHER, true, COPY_MISSING, 0, MOVE_KEEP_MISSING},
        {"served, but not listed", SPELLING_OTHER, true, 0, 0,
         MOVE_KEEP_UNLISTED},
        {"replaced by a rival", SPELLING_OWN, true, COPY_BYTES, 0,
         MOVE_KEEP_BYTES},
        {"a rival, and no common checksum", SPELLING_OWN, true, 0, COPY_BYTES,
         MOVE_KEEP_RIVAL},
        {"a rival, but proven bytes", SPELLING_OWN, true, 0, 0, MOVE_REMOVE},
        {"in the clear", SPELLING_OWN, false, COPY_ENCRYPTION | COPY_TAGS, 0,
         MOVE_KEEP_ENCRYPTION},
        {"a dropped redirect", SPELLING_OWN, false, COPY_METADATA, 0,
         MOVE_KEEP_METADATA},
        {"dropped tags", SPELLING_OWN, false, COPY_TAGS, 0, MOVE_KEEP_TAGS},
    };

    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++) {
        const struct move_evidence e = {
            rows[i].listed,
            rows[i].has_rival,
            {.differs = rows[i].differs, .unknown = rows[i].unknown}};

        EXPECT(rows[i].name, copy_rule_remove(e), rows[i].verdict);
    }
}

static void a_header_is_compared_by_its_meaning(void **state)
{
    static const struct {
        struct http_header source;
        const char *copy;
        enum header_verdict verdict;
    } rows[] = {
        {{"x-amz-meta-a", "1"}, "1", HEADER_KEPT},
        {{"x-amz-meta-a", "1"}, NULL, HEADER_LOST},
        {{"x-amz-meta-a", "1"}, "12", HEADER_LOST},
        {{"x-amz-meta-a", "12"}, "1", HEADER_LOST},
        {{"x-amz-meta-a", "a"}, "A", HEADER_LOST},
        {{"x-amz-meta-a", "a;b"}, "a", HEADER_LOST},
        {{"x-amz-meta-a", ""}, NULL, HEADER_KEPT},
        {{"x-amz-meta-a", "\xc3\xa9"}, "=?UTF-8?B?w6k=?=", HEADER_UNKNOWN},
        {{"x-amz-meta-a", "=?UTF-8?B?w6k=?="}, NULL, HEADER_LOST},
        {{"cache-control", "public, max-age=1"},
         "public,max-age=1",
         HEADER_KEPT},
        {{"content-type", "text/html"},
         "Text/HTML; charset=utf-8",
         HEADER_KEPT},
        {{"content-type", "text/html"}, "text/htmlx", HEADER_LOST},
        {{"Content-Type", "binary/octet-stream"}, "image/png", HEADER_KEPT},
        {{"expires", "Sun Nov  6 08:49:37 1994"},
         "Sun, 06 Nov 1994 08:49:37 GMT",
         HEADER_KEPT},
        {{"expires", "Sun, 06 Nov 1994 08:49:38 GMT"},
         "Sun, 06 Nov 1994 08:49:37 GMT",
         HEADER_UNKNOWN},
        {{"expires", "0"}, NULL, HEADER_LOST},
        {{"content-encoding", "aws-chunked"}, NULL, HEADER_KEPT},
        {{"content-encoding", "gzip,aws-chunked"}, "gzip", HEADER_UNKNOWN},
        {{"content-encoding", "gzip,aws-chunked"}, NULL, HEADER_LOST},
    };

    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++) {
        EXPECT(rows[i].source.value,
               copy_rule_header(&rows[i].source, rows[i].copy),
               rows[i].verdict);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_marker_replaces_nothing),
        cmocka_unit_test(only_answers_that_one_object_cannot_give_are_proof),
        cmocka_unit_test(a_source_goes_only_when_its_copy_was_seen),
        cmocka_unit_test(a_header_is_compared_by_its_meaning),
    };

    return cmocka_run_group_tests_name("copy_rule", tests, NULL, NULL);
}
