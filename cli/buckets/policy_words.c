#include "cli/buckets/policy_words.h"

#include <string.h>

#include "base/buf.h"
#include "base/json/json_write.h"
#include "base/settings/typed.h"
#include "base/text.h"
#include "policy/store_policy.h"

static void begin(const struct store_rule *r, struct buf *out)
{
    buf_str(out, "rule ");
    json_write_quoted(out, r->name);
    if (r->keys.text[0] != '\0') {
        buf_str(out, r->keys.is_pattern ? ", for keys that match "
                                        : ", for keys that begin with ");
        json_write_quoted(out, r->keys.text);
    }
    buf_str(out, ": ");
}

static void end(const struct store_rule *r, const struct store_rule *decider,
                struct buf *out)
{
    if (decider != r) {
        buf_str(out, ", by rule ");
        json_write_quoted(out, decider->name);
    }
    buf_char(out, '\n');
}

/* Where rules overlap, the strictest decides. So this says what all rules
 * together do to all keys of @r. */
static void put_rule(const struct store_policy *p, const struct store_rule *r,
                     uint64_t now_ms, struct buf *out)
{
    char words[TYPED_WORDS_MAX], time[TEXT_TIME_MAX];
    struct store_care all;

    store_policy_care(p, r->sample, strlen(r->sample), &all);
    if (r->hold) {
        begin(r, out);
        buf_str(out, "no version is removed while the rule exists\n");
    }
    if (r->minimum_ms != 0) {
        begin(r, out);
        buf_printf(out, "every version is kept for at least %s, in %s mode",
                   typed_duration_words(all.minimum_ms, words),
                   store_mode_text(all.mode));
        end(r, all.minimum_ms > r->minimum_ms ? all.minimum_by : r, out);
    }
    if (r->maximum_ms != 0) {
        begin(r, out);
        buf_printf(out, "every version is %s %s after it was written",
                   all.at_end == STORE_END_ERASE ? "erased" : "deleted",
                   typed_duration_words(all.maximum_ms, words));
        if (all.hold_by != NULL || all.minimum_ms > all.maximum_ms) {
            buf_str(out, ", but not while a hold or minimum keeps it");
        } else if (all.maximum_ms < now_ms) {
            buf_printf(out, "; those from before %s go at once",
                       text_iso8601(now_ms - all.maximum_ms, time));
        }
        end(r, all.maximum_ms < r->maximum_ms ? all.maximum_by : r, out);
    }
    if (r->versions_said) {
        begin(r, out);
        buf_printf(out,
                   "of a key's older versions, the newest %u are kept, and the "
                   "others are deleted at once",
                   (unsigned)all.versions);
        end(r, all.versions < r->versions ? all.versions_by : r, out);
    }
}

void policy_words(const struct store_policy *p, uint64_t now_ms,
                  struct buf *out)
{
    for (size_t i = 0; i < p->count; i++) {
        put_rule(p, &p->rules[i], now_ms, out);
    }
}
