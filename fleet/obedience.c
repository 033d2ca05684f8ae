#include "fleet/obedience.h"

#include <string.h>

#include "base/json/json_tree.h"
#include "base/text.h"
#include "crypto/prim.h"

/* A device that reports more cannot use up the numbers that are exact in
 * JavaScript. */
#define REPORTED_MAX ((uint64_t)1 << 52)

const char *obedience_mark(const char *text, char out[OBEDIENCE_MARK_TEXT])
{
    uint8_t digest[PRIM_SHA256];

    prim_sha256(text, strlen(text), digest);
    return text_hex(digest, OBEDIENCE_MARK_BYTES, out);
}

enum obedience obedience_of(const struct json_node *policy,
                            const struct json_node *report)
{
    uint64_t ours = json_u64_or(policy, "version", 0);
    uint64_t theirs = json_u64_or(report, "policy_version", 0);
    const char *mark = json_text_or(report, "policy_mark", NULL);
    const char *document = json_text_or(policy, "document", "");
    char own[OBEDIENCE_MARK_TEXT];

    if (theirs != ours) {
        return theirs < ours ? OBEDIENCE_BEHIND : OBEDIENCE_FOREIGN;
    }
    return mark == NULL || strcmp(mark, obedience_mark(document, own)) == 0
               ? OBEDIENCE_CURRENT
               : OBEDIENCE_FOREIGN;
}

uint64_t obedience_next_version(const struct json_node *policy,
                                const struct json_node *report, uint64_t least)
{
    uint64_t last = json_u64_or(policy, "version", 0);
    uint64_t theirs = json_u64_or(report, "policy_version", 0);

    last = theirs > last && theirs < REPORTED_MAX ? theirs : last;
    return last < least ? least : last + 1;
}
