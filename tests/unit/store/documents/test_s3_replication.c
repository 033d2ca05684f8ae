/* test_s3_replication.c: documents that say which objects go to another store.
 *
 * Goal: what is understood is obeyed, all else is refused by name. Method: a
 * document for each element.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/mem.h"
#include "meta/tables/replication/command_link.h"
#include "store/documents/s3_replication.h"

#define TO(arn) "<Destination><Bucket>" arn "</Bucket></Destination>"
#define DR TO("arn:aws:s3:dr::copy")
#define ON "<Status>Enabled</Status>"
#define RULE(inside) "<Rule>" ON inside "</Rule>"

static enum s3_error judge(const char *rules, struct buf *out, struct err *err)
{
    char *text = mem_printf(
        "<ReplicationConfiguration><Role/>%s"
        "</ReplicationConfiguration>",
        rules);
    enum s3_error e = s3_replication_judge(text, strlen(text), out, err);

    free(text);
    return e;
}

static void must_read(const char *rules, struct s3_replication *out)
{
    struct buf value = {0};
    struct err err = {{0}};

    if (judge(rules, &value, &err) != S3_OK) {
        fail_msg("%s", err.text);
    }
    command_link_set_since(value.data, 77);
    assert_true(s3_replication_read(value.data, value.len, out));
    assert_int_equal(out->since_ms, 77);
    buf_free(&value);
}

static const struct s3_replication_rule *rule_of(const struct s3_replication *r,
                                                 const char *key,
                                                 const char *tags)
{
    return s3_replication_rule_of(r, key, tags, strlen(tags));
}

static void the_rule_of_the_highest_priority_counts(void **state)
{
    struct s3_replication r;

    (void)state;
    must_read(
        RULE("<Priority>1</Priority><Filter/><DeleteMarkerReplication>" ON
             "</DeleteMarkerReplication>" DR)
            RULE(
                "<Priority>2</Priority><Filter><Prefix>a/</Prefix></Filter>" DR)
                RULE("<Priority>3</Priority><Filter><And><Prefix>a/</Prefix>"
                     "<Tag><Key>k</Key><Value>v</Value></Tag></And></Filter>"
                     "<ExistingObjectReplication>" ON
                     "</ExistingObjectReplication>" DR),
        &r);
    assert_string_equal(r.remote, "dr");
    assert_string_equal(r.bucket, "copy");
    assert_ptr_equal(rule_of(&r, "b", ""), &r.rules[0]);
    assert_ptr_equal(rule_of(&r, "a/b", "k=w"), &r.rules[1]);
    assert_ptr_equal(rule_of(&r, "a/b", "x=y&k=v"), &r.rules[2]);
    assert_true(r.rules[0].markers && !r.rules[1].markers);
    assert_int_not_equal(r.walk, 0);
    s3_replication_free(&r);
}

static void the_older_schema_sends_markers(void **state)
{
    struct s3_replication r;

    (void)state;
    must_read(RULE("<Prefix>a</Prefix>" TO("arn:minio:replication::dr:copy")),
              &r);
    assert_string_equal(r.remote, "dr");
    assert_true(rule_of(&r, "ab", "")->markers);
    assert_null(rule_of(&r, "b", ""));
    assert_int_equal(r.walk, 0);
    s3_replication_free(&r);
    must_read("<Rule><Status>Disabled</Status><Prefix/>" DR "</Rule>", &r);
    assert_null(rule_of(&r, "ab", ""));
    s3_replication_free(&r);
}

static void erasures_are_sent_under_any_rule_and_removals_if_asked(void **state)
{
    struct s3_replication r;

    (void)state;
    must_read(RULE("<Prefix>a</Prefix><DeleteReplication>" ON
                   "</DeleteReplication>" DR) RULE("<Prefix>b</Prefix>" DR),
              &r);
    assert_true(s3_replication_removes(&r, "ab", false));
    assert_false(s3_replication_removes(&r, "bb", false));
    assert_true(s3_replication_removes(&r, "bb", true));
    assert_false(s3_replication_removes(&r, "cb", true));
    s3_replication_free(&r);
}

#define RANKED(priority, filter, more)                       \
    RULE("<Priority>" #priority "</Priority><Filter>" filter \
         "</Filter>" more DR)
#define REMOVES "<DeleteReplication>" ON "</DeleteReplication>"
#define FOLDER "<Prefix>a/</Prefix>"
#define TAGGED "<Tag><Key>k</Key><Value>v</Value></Tag>"
#define OFF(inside) "<Rule><Status>Disabled</Status>" inside DR "</Rule>"

static void a_rule_that_may_apply_keeps_its_replicas(void **state)
{
    static const struct {
        const char *rules;
        enum s3_cover cover; /* of the removal of a/b */
    } cases[] = {
        {RANKED(1, "", REMOVES) RANKED(2, FOLDER, ""), S3_COVER_NONE},
        {RANKED(2, "", REMOVES) RANKED(1, FOLDER, ""), S3_COVER_ENABLED},
        {RANKED(1, "", "") RANKED(2, FOLDER, REMOVES), S3_COVER_ENABLED},
        {RANKED(1, "", "") RANKED(1, FOLDER, REMOVES), S3_COVER_NONE},
        {RANKED(1, FOLDER, REMOVES) RANKED(1, "", ""), S3_COVER_ENABLED},
        {RANKED(1, "", REMOVES) RANKED(2, "<Prefix>c</Prefix>", ""),
         S3_COVER_ENABLED},
        {RANKED(1, TAGGED, REMOVES), S3_COVER_ENABLED},
        {RANKED(1, "", "") RANKED(2, TAGGED, REMOVES), S3_COVER_NONE},
        {RANKED(1, "", REMOVES) RANKED(2, TAGGED, ""), S3_COVER_NONE},
        {RANKED(2, "", REMOVES) RANKED(1, TAGGED, ""), S3_COVER_ENABLED},
        {OFF("<Priority>2</Priority>") RANKED(1, "", REMOVES),
         S3_COVER_ENABLED},
        {OFF("<Priority>2</Priority>" REMOVES) RANKED(1, "", ""),
         S3_COVER_PAUSED},
        {OFF(REMOVES) RANKED(1, "", ""), S3_COVER_NONE},
    };

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct s3_replication r;
        must_read(cases[i].rules, &r);
        if (s3_replication_covered(&r, "a/b", true) != cases[i].cover) {
            fail_msg("%s", cases[i].rules);
        }
        assert_true(s3_replication_removes(&r, "a/b", true));
        s3_replication_free(&r);
    }
}

static void what_is_not_there_is_refused(void **state)
{
    static const struct {
        const char *rules;
        enum s3_error e;
    } cases[] = {
        {"", S3_MalformedXML},
        {"<Rule>" DR "</Rule>", S3_MalformedXML},
        {RULE(""), S3_MalformedXML},
        {RULE("<Other/>" DR), S3_MalformedXML},
        {RULE(TO("arn:aws:s3:::copy")), S3_InvalidArgument},
        {RULE(TO("arn:aws:s3:dr::A")), S3_InvalidArgument},
        {RULE(TO("copy")), S3_InvalidArgument},
        {RULE(DR) RULE(TO("arn:aws:s3:dr::other")), S3_NotImplemented},
        {RULE("<Destination><Bucket>arn:aws:s3:dr::copy</Bucket><StorageClass>"
              "GLACIER</StorageClass></Destination>"),
         S3_NotImplemented},
        {RULE("<Filter><Tag><Key>k</Key><Value>v</Value></Tag></Filter>"
              "<DeleteMarkerReplication>" ON "</DeleteMarkerReplication>" DR),
         S3_InvalidRequest},
    };

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct buf out = {0};
        struct err err = {{0}};
        if (judge(cases[i].rules, &out, &err) != cases[i].e) {
            fail_msg("%s: %s", cases[i].rules, err.text);
        }
        assert_string_not_equal(err.text, "");
        assert_int_equal(out.len, 0);
    }
}

static void a_link_sends_within_its_hours(void **state)
{
    static const struct {
        const char *hours, *open; /* a character for each hour of the day */
    } cases[] = {{"9-17", ".........########......."},
                 {"22-6", "######................##"},
                 {"18-24", "..................######"},
                 {"0-24", "########################"}};
    static const char *const bad[] = {"", "7", "7-7", "24-1", "1-25", "1-2-3"};
    struct s3_link_options o = {.rate = 0};

    (void)state;
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        assert_false(s3_link_hours_parse(bad[i], &o));
    }
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        assert_true(s3_link_hours_parse(cases[i].hours, &o));
        for (uint64_t hour = 0; hour < 48; hour++) {
            assert_int_equal(s3_link_is_open(&o, hour * 3600000 + 3599999),
                             cases[i].open[hour % 24] == '#');
        }
    }
}

static void the_way_back_has_the_same_rules(void **state)
{
    struct buf value = {0}, back = {0};
    struct err err = {{0}};
    struct s3_replication r;

    (void)state;
    assert_int_equal(
        judge(RULE("<Prefix>&lt;Bucket></Prefix>" DR) RULE(
                  DR) "<Godwit><Both>true</Both><Rate>4096</Rate></Godwit>",
              &value, &err),
        S3_OK);
    s3_replication_redirect(&value, "home", "photos", &back);
    buf_clear(&value);
    assert_int_equal(s3_replication_judge(back.data, back.len, &value, &err),
                     S3_OK);
    assert_true(s3_replication_read(value.data, value.len, &r));
    assert_string_equal(r.remote, "home");
    assert_string_equal(r.bucket, "photos");
    assert_string_equal(r.rules[0].prefix, "<Bucket>");
    assert_true(r.count == 2 && r.options.both && r.options.rate == 4096);
    s3_replication_free(&r);
    buf_free(&value);
    buf_free(&back);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_rule_of_the_highest_priority_counts),
        cmocka_unit_test(the_older_schema_sends_markers),
        cmocka_unit_test(
            erasures_are_sent_under_any_rule_and_removals_if_asked),
        cmocka_unit_test(a_rule_that_may_apply_keeps_its_replicas),
        cmocka_unit_test(what_is_not_there_is_refused),
        cmocka_unit_test(a_link_sends_within_its_hours),
        cmocka_unit_test(the_way_back_has_the_same_rules),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
