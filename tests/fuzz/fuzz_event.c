/* fuzz_event.c: notification documents, rules and events of any bytes.
 *
 * A document that is taken has rules that can be read, and is taken again as it
 * is given back. The first byte chooses.
 */
#include <stdint.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "meta/tables/events/event.h"
#include "store/documents/config_judge.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void try_document(const void *p, size_t len)
{
    struct buf kept = {0}, again = {0};
    struct err err = {{0}};
    size_t rules;

    if (s3_notification_judge(p, len, &kept, &err) != S3_OK) {
        CHECK(err.text[0] != '\0' && kept.len == 0);
    } else if (kept.len > 0) {
        rules = event_rules_end(kept.data, kept.len);
        CHECK(rules > 0);
        CHECK(s3_notification_judge(kept.data + rules, kept.len - rules, &again,
                                    &err) == S3_OK);
        CHECK(again.len == kept.len &&
              memcmp(again.data, kept.data, kept.len) == 0);
    }
    buf_free(&kept);
    buf_free(&again);
}

static void try_rules(const uint8_t *p, size_t len)
{
    static const struct command_bytes key = {(const uint8_t *)"a/b", 3};
    struct event_rules rules;
    struct event_rule rule;

    if (event_rules_open(p, len, &rules)) {
        while (event_rules_next(&rules, &rule)) {
            event_rule_fits(&rule, EVENT_PUT, &key);
        }
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct event e;

    if (size == 0) {
        return 0;
    }
    switch (data[0] % 3) {
        case 0:
            try_document(data + 1, size - 1);
            break;
        case 1:
            try_rules(data + 1, size - 1);
            break;
        default:
            if (event_read(data + 1, size - 1, &e)) {
                CHECK(e.type < EVENT_TYPES);
            }
    }
    return 0;
}
