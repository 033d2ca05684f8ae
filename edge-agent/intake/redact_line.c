#include "edge-agent/intake/redact_line.h"

#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "edge-agent/intake/redact_check.h"
#include "edge-agent/intake/redact_records.h"

static const char NOT_JSON[] = "it is not valid JSON";

/* Returns where the first byte from @at on is that @set lacks. */
static size_t skip(const struct redact_line *line, size_t at, const char *set)
{
    while (at < line->len && line->text[at] != '\0' &&
           strchr(set, line->text[at]) != nullptr) {
        at++;
    }
    return at;
}

static bool has_at(const struct redact_line *line, size_t at, const char *word)
{
    return line->len - at >= strlen(word) &&
           memcmp(line->text + at, word, strlen(word)) == 0;
}

/* ---- values that span wrapped lines ---- */

static_assert(REDACT_OPEN_LINES_MAX < 1 << 10);

uint64_t redact_line_pack(struct redact_open_value open)
{
    if (open.brackets <= 0 || open.lines >= REDACT_OPEN_LINES_MAX) {
        return 0;
    }
    CHECK(open.brackets < 1 << 29); /* Each is a byte of those lines. */
    return (uint64_t)open.brackets << 11 | (uint64_t)open.is_cut << 10 |
           open.lines;
}

struct redact_open_value redact_line_unpack(uint64_t packed)
{
    return (struct redact_open_value){
        .brackets = (ptrdiff_t)(packed >> 11 & 0xfffffff),
        .lines = packed & 0x3ff,
        .is_cut = (packed >> 10 & 1) != 0};
}

/* Returns true if the logged text ends with a redacted name and a bracket, as
 * the first line of an indented value does. What may follow is the end of the
 * string in which a logger holds that text. */
static bool opens_value(const struct redact_line *line,
                        const struct config_list *names)
{
    struct redact_check check;

    redact_check_init(&check, names);
    if (!redact_check_finds(&check, line->text, line->len, false)) {
        return false;
    }
    CHECK(check.found_end <= line->len);
    size_t at = skip(line, check.found_end, " ");

    if (!has_at(line, at, "[") && !has_at(line, at, "{")) {
        return false;
    }
    at++;
    at += has_at(line, at, "\\r") ? 2 : 0;
    at += has_at(line, at, "\\n") ? 2 : 0;
    if (!has_at(line, at, "\"")) {
        return at == line->len;
    }
    at = skip(line, at + 1, " ");
    return at == line->len || has_at(line, at, ",") || has_at(line, at, "}");
}

ptrdiff_t redact_line_count_opened(const struct redact_line *line)
{
    ptrdiff_t opened = 0;

    for (size_t at = 0; at < line->len; at++) {
        char c = line->text[at];
        size_t end = c == '[' ? skip(line, at + 1, "0123456789;") : at;
        bool is_colour = end > at + 1 && has_at(line, end, "m");

        opened += c == '{' || (c == '[' && !is_colour);
        opened -= c == '}' || c == ']';
    }
    return opened;
}

/* Returns true if the line belongs to a value that an earlier one has opened.
 */
static bool continues_value(const struct redact_line *line)
{
    struct redact_open_value *open = line->open;

    if (open == nullptr || open->brackets <= 0 ||
        open->lines == REDACT_OPEN_LINES_MAX) {
        return false;
    }
    /* The last piece is shorter, and shows by itself that it is one. */
    if (open->is_cut && line->len < REDACT_PIECE_BYTES_MIN) {
        open->brackets = 0;
        return false;
    }
    open->brackets += redact_line_count_opened(line);
    open->lines++;
    return true;
}

/* Without a logger's wrapping, the source tells a value's items from the lines
 * of other writers (edge-agent/source/line_nesting.h). */
static bool begins_with_member(const struct redact_line *line)
{
    size_t at = skip(line, 0, " \t");

    if (!has_at(line, at, "\"")) {
        return false;
    }
    const char *end = memchr(line->text + at + 1, '"', line->len - at - 1);

    return end != nullptr &&
           has_at(line, skip(line, (size_t)(end + 1 - line->text), " "), ":");
}

static void note_open_value(const struct redact_line *line,
                            const struct config_list *names)
{
    if (line->open == nullptr || begins_with_member(line)) {
        return;
    }
    if (opens_value(line, names)) {
        *line->open = (struct redact_open_value){.brackets = 1};
    } else if (line->len >= REDACT_PIECE_BYTES_MIN) {
        *line->open = (struct redact_open_value){
            .brackets = redact_line_count_opened(line), .is_cut = true};
    }
}

/* ---- one line ---- */

/* Returns false unless the line is JSON, and is beyond doubt once redacted. */
static bool redact_as_json(const struct redact_line *line,
                           struct redact_rules rules, struct buf *out)
{
    struct err why;

    rules.unreadable = REDACT_REFUSE;
    struct redact_records *r = redact_records_new(&rules, true);
    bool is_done =
        redact_records_update(r, line->text, line->len, out, &why) == 0 &&
        redact_records_final(r, out, &why) == 0;

    redact_records_free(r);
    return is_done;
}

/* Returns why the result may hold a redacted value, or NULL. */
static const char *redact_as_text(const struct redact_line *line,
                                  const struct redact_rules *rules,
                                  struct buf *out)
{
    size_t first = skip(line, 0, " \t\r\n[\x1e" BYTE_ORDER_MARK);
    const char *doubt = nullptr;
    struct redact_check check;

    redact_text(line->text, line->len, rules, out, &doubt);
    redact_check_init(&check, rules->names);
    if (redact_check_finds(&check, out->data, out->len, true)) {
        return REDACT_CHECK_FOUND;
    }
    if (doubt == nullptr &&
        (line->claims_json ||
         redact_begins_record(line->text + first, line->len - first))) {
        return NOT_JSON;
    }
    return doubt;
}

int redact_line(const struct redact_line *line, struct redact_rules rules,
                struct buf *out, const char **unchecked, struct err *err)
{
    [[gnu::cleanup(buf_wipe)]] struct buf kept = {0};
    bool continues = continues_value(line);
    bool is_piece = continues || line->is_piece;

    rules.is_line = true;
    if (!is_piece && redact_as_json(line, rules, &kept)) {
        buf_append(out, kept.data, kept.len);
        return 0;
    }
    buf_wipe(&kept);
    const char *doubt = redact_as_text(line, &rules, &kept);

    if (doubt != nullptr && !continues) {
        note_open_value(line, rules.names);
    }
    if (doubt == nullptr && is_piece) {
        doubt = "it is a piece of a longer line or value";
    }
    const char *why = doubt != nullptr ? doubt : NOT_JSON;

    if (rules.unreadable == REDACT_REFUSE ||
        (rules.unreadable == REDACT_REFUSE_JSON && doubt != nullptr)) {
        return err_set(err, ERR_BAD_INPUT, "a line cannot be redacted: %s",
                       why);
    }
    *unchecked = why;
    buf_append(out, kept.data, kept.len);
    return 0;
}
