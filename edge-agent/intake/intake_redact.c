/* intake_redact.c: applies the rules for JSON members to what comes in. */
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "base/names.h"
#include "base/settings/config.h"
#include "edge-agent/intake/intake_internal.h"
#include "edge-agent/intake/redact_check.h"
#include "edge-agent/intake/redact_line.h"
#include "fleet/edge_policy.h"

static const struct config_list *redacted_names(const struct intake *in)
{
    const struct config_list *names = in->rules.drop_json;

    return names != nullptr && names->count > 0 ? names : nullptr;
}

static struct redact_rules rules_of(const struct intake *in)
{
    return (struct redact_rules){.names = redacted_names(in),
                                 .unreadable = in->rules.unreadable};
}

/* The names that apply to lines which the agent has wrapped. */
struct wrapped_names {
    struct config_list list;
    char *items[2 * EDGE_REDACT_MAX]; /* the policy's, and the document's */
};

/* A line has lost its own members of these names before it was wrapped, so
 * those that it has now are the agent's, and hold its time and its text. */
static struct redact_rules rules_of_wrapped(const struct intake *in,
                                            struct wrapped_names *names)
{
    struct redact_rules rules = rules_of(in);

    names->list = (struct config_list){.items = names->items};
    for (size_t i = 0; rules.names != nullptr && i < rules.names->count; i++) {
        char *name = rules.names->items[i];

        CHECK(i < 2 * EDGE_REDACT_MAX); /* No policy with more is read. */
        if (!names_have(STRINGS("time", "line", "split", "encoding"), name)) {
            names->items[names->list.count++] = name;
        }
    }
    rules.names = names->list.count > 0 ? &names->list : nullptr;
    return rules;
}

static void note(struct intake *in, const char *key, size_t key_len,
                 const char *why)
{
    if (why != nullptr) {
        spool_count_unredacted(in->spool);
        tally_add(&in->tallies[INTAKE_UNREDACTED], key, key_len, why);
    }
}

struct redact_stream *intake_redaction(struct intake *in,
                                       const struct intake_what *what)
{
    struct wrapped_names names;
    const struct redact_rules rules =
        what->has_wrapped_lines ? rules_of_wrapped(in, &names) : rules_of(in);

    if (rules.names == nullptr) {
        return nullptr;
    }
    return redact_stream_new(&rules, redact_is_json(intake_meta_type(what)),
                             &in->unpacking_bytes);
}

void intake_note_unredacted(struct intake *in, const struct redact_stream *r,
                            const char *key, size_t key_len)
{
    if (r != nullptr) {
        note(in, key, key_len, redact_stream_unchecked(r));
    }
}

int intake_validate_metadata(const struct intake *in,
                             const struct intake_what *what, struct err *err)
{
    const struct redact_rules rules = rules_of(in);

    if (rules.names == nullptr || rules.unreadable == REDACT_COPY) {
        return 0;
    }
    for (size_t i = 0; i < what->meta_count; i++) {
        const char *name = what->meta[2 * i], *value = what->meta[2 * i + 1];
        struct redact_check check;

        redact_check_init(&check, rules.names);
        if (!intake_is_dropped(&in->rules, name) &&
            redact_check_finds(&check, value, strlen(value), false)) {
            return err_set(err, ERR_BAD_INPUT,
                           "the object cannot be redacted: its metadata field "
                           "%s has a member that the policy redacts",
                           name);
        }
    }
    return 0;
}

int intake_redact_line(struct intake *in, const char *name,
                       const struct redact_line *line, struct buf *out,
                       struct err *err)
{
    struct wrapped_names names;
    const struct redact_rules rules =
        line->is_wrapped ? rules_of_wrapped(in, &names) : rules_of(in);
    const char *unchecked = nullptr;

    if (rules.names == nullptr) {
        buf_append(out, line->text, line->len);
        return 0;
    }
    int code = redact_line(line, rules, out, &unchecked, err);

    note(in, name, strlen(name), unchecked);
    return code;
}

bool intake_refuses_pieces(const struct intake *in)
{
    return redacted_names(in) != nullptr && in->rules.unreadable != REDACT_COPY;
}
