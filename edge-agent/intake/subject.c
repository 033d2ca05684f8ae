#include "edge-agent/intake/subject.h"

#include <ctype.h>
#include <string.h>

#include "base/buf.h"
#include "base/json/json_content.h"
#include "base/mem.h"
#include "base/text.h"
#include "edge-agent/intake/intake_internal.h"
#include "edge-agent/intake/redact.h"
#include "policy/metadata.h"

/* Returns why the member @n cannot become metadata, or NULL. */
static const char *why_hidden(const struct intake_rules *rules,
                              const struct json_node *n)
{
    size_t len = strlen(n->text); /* 0 unless it is a string or a number */

    if (!intake_is_listed(rules->revealed, n->name)) {
        return "--reveal-subject does not name the member";
    }
    if (intake_is_dropped(rules, n->name)) {
        return "metadata of that name is redacted";
    }
    /* HTTP would lose the spaces. */
    return len == 0 || len > SUBJECT_VALUE_MAX || n->text[0] == ' ' ||
                   n->text[len - 1] == ' ' || !metadata_value_ok(n->text) ||
                   strstr(n->text, JSON_CONTENT_NUL) != NULL
               ? "the member's value cannot be metadata"
               : NULL;
}

/* Returns true if a member at any depth has the name in any case, and a value.
 */
static bool has_member(const struct json_node *parent, const char *field)
{
    for (const struct json_node *n = parent->first; n != NULL; n = n->next) {
        if ((n->name != NULL && text_ieq(n->name, field) &&
             n->kind != JSON_NULL) ||
            has_member(n, field)) {
            return true;
        }
    }
    return false;
}

/* Skips NUL bytes, with which UTF-16 and UTF-32 pad each letter. */
static bool begins_with(const uint8_t *p, const uint8_t *end, const char *word)
{
    for (; p < end && *word != '\0'; p++) {
        if (*p != 0 && tolower(*p) != tolower((unsigned char)*word++)) {
            return false;
        }
    }
    return *word == '\0';
}

static bool has_word(const struct buf *text, const char *word)
{
    for (size_t at = 0; at < text->len; at++) {
        if (text->data[at] != 0 &&
            begins_with(text->data + at, text->data + text->len, word)) {
            return true;
        }
    }
    return false;
}

/* Returns true if @text begins as gzip (RFC 1952) or zstd (RFC 8878) does. */
static bool is_compressed(const struct buf *text)
{
    return text->len > 4 && (memcmp(text->data, "\x1f\x8b\x08", 3) == 0 ||
                             memcmp(text->data, "\x28\xb5\x2f\xfd", 4) == 0);
}

struct subject subject_find(const struct intake_rules *rules, const char *field,
                            const struct intake_meta *meta,
                            const struct buf *text)
{
    struct subject s = {0};
    const char *given = NULL;
    struct json_tree *tree;
    const struct json_node *n;

    for (size_t i = 0; i < 2 * meta->count; i += 2) {
        if (!text_ieq(meta->pairs[i], field) || meta->pairs[i + 1][0] == '\0') {
            continue;
        }
        if (given != NULL && strcmp(given, meta->pairs[i + 1]) != 0) {
            return (struct subject){.hidden = "the field has several values"};
        }
        given = meta->pairs[i + 1];
    }
    if (given != NULL) {
        return (struct subject){.value = mem_strdup(given)};
    }
    if (text == NULL) {
        return (struct subject){.hidden = "the reading is too large"};
    }
    if (is_compressed(text)) {
        return (struct subject){.hidden = "the reading is compressed"};
    }
    tree = redact_parse(text);
    n = json_tree_member(json_tree_root(tree), field);
    if (n != NULL && n->kind != JSON_NULL) {
        s.hidden = why_hidden(rules, n);
        s.value = s.hidden == NULL ? mem_strdup(n->text) : NULL;
    } else if (tree != NULL ? has_member(json_tree_root(tree), field)
                            : has_word(text, field)) {
        s.hidden = "the field is not a top-level member of one JSON object";
    }
    json_tree_free(tree);
    return s;
}
