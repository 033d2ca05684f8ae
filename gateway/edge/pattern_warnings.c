#include "gateway/edge/pattern_warnings.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/mem.h"
#include "base/text.h"

/* MQTT's wildcards fill a whole level, so "c++/" is none. */
static bool is_pattern(const char *prefix)
{
    char *levels = mem_printf("/%s/", prefix);
    bool is = strchr(prefix, '*') != NULL || strstr(levels, "/#/") != NULL ||
              strstr(levels, "/+/") != NULL;

    free(levels);
    return is;
}

void pattern_warnings_prefix(const char *field, const char *prefix,
                             struct buf *lines)
{
    if (is_pattern(prefix)) {
        buf_printf(lines,
                   "%s is no pattern: #, + and * stand for themselves. "
                   "For all that is below temp, write temp/\n",
                   field);
    }
}

void pattern_warnings_policy(const struct json_node *policy, struct buf *lines)
{
    size_t i = 0;

    JSON_EACH (rule, policy, "gather") {
        char *field = mem_printf("gather.%zu.prefix", i++);
        pattern_warnings_prefix(field, json_text_or(rule, "prefix", ""), lines);
        free(field);
    }
    i = 0;
    JSON_EACH (item, policy, "redact.json") {
        const char *name = json_text_or(item, "", "");
        if (strpbrk(name, "/*[") != NULL || text_starts(name, "$.") ||
            name[0] == '.') {
            buf_printf(lines,
                       "redact.json.%zu is no pattern. Name a nested "
                       "member with dots alone, as in fields.gps\n",
                       i);
        }
        i++;
    }
}

/* ---- keep rules ---- */

int pattern_warnings_refuse_keep(const struct json_node *policy,
                                 struct err *err)
{
    size_t i = 0;

    JSON_EACH (rule, policy, "keep") {
        const char *prefix = json_text_or(rule, "prefix", "");

        if (is_pattern(prefix) || text_starts(prefix, "s3://")) {
            return err_set(
                err, ERR_BAD_INPUT,
                "policy: keep.%zu.prefix: cannot be a pattern or a URL; write "
                "how the names begin, such as \"front-\", or \"\" for all",
                i);
        }
        i++;
    }
    return 0;
}

static bool begins_with_folder(const char *prefix, const char *folder)
{
    size_t len = strlen(folder);

    return len > 0 && text_starts(prefix, folder) &&
           (folder[len - 1] == '/' || prefix[len] == '/');
}

/* Names what @prefix should probably leave out, or returns NULL. */
static const char *needless_start(const char *prefix, const char *name,
                                  const struct json_node *settings)
{
    if (*prefix == '/') {
        return "a slash";
    }
    if (begins_with_folder(prefix, json_text_or(settings, "bucket", ""))) {
        return "the bucket's name";
    }
    if (begins_with_folder(prefix, json_text_or(settings, "prefix", "")) ||
        begins_with_folder(prefix, name)) {
        return "the device's name or prefix";
    }
    return NULL;
}

void pattern_warnings_keep(const struct json_node *policy, const char *name,
                           const struct json_node *settings, struct buf *lines)
{
    size_t i = 0;

    JSON_EACH (rule, policy, "keep") {
        const char *prefix = json_text_or(rule, "prefix", "");
        const char *start = needless_start(prefix, name, settings);
        size_t j = 0;

        if (start != NULL) {
            buf_printf(lines,
                       "keep.%zu.prefix begins with %s, but is compared with "
                       "what follows the device's own prefix. Whatever it does "
                       "not match is sent over the link\n",
                       i, start);
        }
        JSON_EACH (gather, policy, "gather") {
            if (text_starts(json_text_or(gather, "prefix", ""), prefix)) {
                buf_printf(lines,
                           "keep.%zu covers the readings of gather.%zu, so "
                           "they stay on the device until they are fetched\n",
                           i, j);
            }
            j++;
        }
        i++;
    }
}
