#include "edge-agent/intake/redact_check.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/settings/config.h"

constexpr char ESC = 0x1b;
/* Binary data has a name of three bytes as a member once in 100 TB. */
constexpr unsigned SHORT_NAME_MAX = 2;
constexpr unsigned TEXT_BEFORE = 8; /* bytes that tell text from binary data */

void redact_check_init(struct redact_check *c, const struct config_list *names)
{
    *c = (struct redact_check){.names = names};
    memset(c->recent, ' ', sizeof c->recent);
}

/* ---- looking back from a colon ---- */

static bool is_quote(uint8_t byte)
{
    return byte == '"' || byte == '\'';
}

/* Gigabytes of binary data have a short name in quotes by chance, so there the
 * quote at @at must also stand where a member can begin. */
static bool may_begin_member(const struct redact_check *c, uint8_t at)
{
    uint8_t before = c->recent[(uint8_t)(at - 1)];

    if (before == '{' || before == ',' || before == ' ') {
        return true;
    }
    for (unsigned i = 0; i < TEXT_BEFORE; i++) {
        at--;
        if (c->recent[at] < ' ' || c->recent[at] > '~') {
            return false;
        }
    }
    return true;
}

/* Compares @name with what precedes the quote at @at. */
static bool has_name(const struct redact_check *c, uint8_t at, const char *name,
                     bool is_parsed)
{
    const uint8_t end = at, quote = c->recent[at--];

    for (size_t i = strlen(name); i > 0; i--) {
        if (name[i - 1] == '\\') {
            continue;
        }
        if (name[i - 1] == '.' && !is_parsed && c->recent[at] == quote) {
            break;
        }
        if (c->recent[at--] != (uint8_t)name[i - 1]) {
            return false;
        }
    }
    return c->recent[at] == quote &&
           ((uint8_t)(end - at - 1) > SHORT_NAME_MAX ||
            may_begin_member(c, at));
}

static bool follows_name(const struct redact_check *c, bool is_parsed)
{
    uint8_t at = (uint8_t)(c->next - 1);

    at = (uint8_t)(at - (c->recent[at] == ' '));
    if (!is_quote(c->recent[at])) {
        return false;
    }
    for (size_t i = 0; i < c->names->count; i++) {
        if (has_name(c, at, c->names->items[i], is_parsed)) {
            return true;
        }
    }
    return false;
}

/* ---- decoding ---- */

/* Blanks become one space, and the doubled quotes of CSV one quote, so that
 * none of them can push a name out of the ring. */
static void remember(struct redact_check *c, uint8_t byte)
{
    if (byte == '\t' || byte == '\r' || byte == '\n') {
        byte = ' ';
    }
    if ((byte != ' ' && byte != '"') ||
        c->recent[(uint8_t)(c->next - 1)] != byte) {
        c->recent[c->next++] = byte;
    }
}

/* Takes a byte outside an escape, or one that an escape stands for. */
static bool take_plain(struct redact_check *c, uint8_t byte, bool is_parsed)
{
    if (byte == '\\' || byte == '%' || byte == '&' || byte == ESC) {
        c->escape[0] = (char)byte;
        c->escape_len = 1;
        return false;
    }
    if (byte == ':' && follows_name(c, is_parsed)) {
        return true;
    }
    if (byte != 0) {
        remember(c, byte);
    }
    return false;
}

static void remember_character(struct redact_check *c, uint32_t code)
{
    if (code >= 0xd800 && code < 0xdc00) {
        c->high_surrogate = code;
        return;
    }
    if (code >= 0xdc00 && code < 0xe000) {
        code = 0x10000 + ((c->high_surrogate & 0x3ff) << 10) + (code & 0x3ff);
    }
    unsigned more = 1U + (code >= 0x800) + (code >= 0x10000);

    remember(c, (uint8_t)(0xff80U >> more | code >> 6 * more));
    while (more-- > 0) {
        remember(c, (uint8_t)(0x80 | (code >> 6 * more & 0x3f)));
    }
}

/* Returns the form of the escape that has begun, with # for a hex digit. */
static const char *form_of(const struct redact_check *c, uint8_t next)
{
    if (c->escape[0] == '\\') {
        bool is_byte = (c->escape_len > 1 ? c->escape[1] : next) == 'x';

        return is_byte ? "\\x##" : "\\u####";
    }
    return c->escape[0] == '%' ? "%##" : "&quot;";
}

/* Skips ESC [ PARAMETERS m. Returns false if @byte is no part of that. */
static bool take_colour(struct redact_check *c, uint8_t byte)
{
    bool goes_on =
        c->escape_len == 1 ? byte == '[' : isdigit(byte) || byte == ';';
    bool ends = c->escape_len > 1 && byte == 'm';

    c->escape_len = goes_on ? 2 : 0;
    return goes_on || ends;
}

/* What has begun is no escape of several bytes. Backslashes are dropped. */
static bool end_escape(struct redact_check *c, uint8_t byte, bool is_parsed)
{
    bool is_backslash = c->escape[0] == '\\';
    bool is_blank = is_backslash && c->escape_len == 1 &&
                    (byte == 'n' || byte == 'r' || byte == 't');

    for (unsigned i = is_backslash; i < c->escape_len; i++) {
        remember(c, (uint8_t)c->escape[i]);
    }
    c->escape_len = 0;
    return take_plain(c, is_blank ? ' ' : byte, is_parsed);
}

static bool take_escaped(struct redact_check *c, uint8_t byte, bool is_parsed)
{
    if (byte == 0) {
        return false;
    }
    if (c->escape[0] == ESC) {
        return !take_colour(c, byte) && take_plain(c, byte, is_parsed);
    }
    const char *form = form_of(c, byte);
    const char due = form[c->escape_len];

    if (due == '#' ? !isxdigit(byte) : due != (char)byte) {
        return end_escape(c, byte, is_parsed);
    }
    CHECK(c->escape_len + 1U < sizeof c->escape); /* no form is longer */
    c->escape[c->escape_len++] = (char)byte;
    if (form[c->escape_len] != '\0') {
        return false;
    }
    c->escape[c->escape_len] = '\0';
    c->escape_len = 0;
    if (*form == '&') {
        return take_plain(c, '"', is_parsed);
    }
    uint32_t code =
        (uint32_t)strtoul(c->escape + strcspn(form, "#"), nullptr, 16);

    if (form[1] == 'u' && code >= 0x80) {
        remember_character(c, code);
        return false;
    }
    return take_plain(c, (uint8_t)code, is_parsed);
}

bool redact_check_finds(struct redact_check *c, const void *p, size_t len,
                        bool is_parsed)
{
    const uint8_t *bytes = p;

    for (size_t i = 0; i < len; i++) {
        if (c->escape_len > 0 ? take_escaped(c, bytes[i], is_parsed)
                              : take_plain(c, bytes[i], is_parsed)) {
            c->found_end = i + 1;
            return true;
        }
    }
    return false;
}
