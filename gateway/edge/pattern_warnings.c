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

/* ---- rules that cannot match ---- */

/* Returns how much of @prefix repeats where the device with @settings delivers.
 * One folder alone does not count, because a source may have that name too. */
static size_t place_len(const char *prefix, const struct json_node *settings)
{
    const char *bucket = json_text_or(settings, "bucket", "");
    const char *own = json_text_or(settings, "prefix", "");
    const char *slash = strchr(own, '/');
    size_t at = strlen(bucket);

    if (*own != '\0' && text_starts(prefix, bucket) && prefix[at] == '/' &&
        text_starts(prefix + at + 1, own)) {
        return at + 1 + strlen(own);
    }
    return slash != nullptr && slash[1] != '\0' && text_starts(prefix, own)
               ? strlen(own)
               : 0;
}

static int validate_rules(const struct json_node *policy, const char *list,
                          const struct json_node *settings, struct err *err)
{
    size_t i = 0;

    JSON_EACH (rule, policy, list) {
        const char *prefix = json_text_or(rule, "prefix", "");
        /* The topic of a reading may begin with a slash. */
        size_t needless = strcmp(list, "keep") == 0 ? strspn(prefix, "/") : 0;

        needless += place_len(prefix + needless, settings);
        if (text_starts(prefix, "s3://")) {
            return err_set(err, ERR_BAD_INPUT,
                           "%s.%zu.prefix: cannot be a URL; write what follows "
                           "the device's own prefix, or \"\" for all",
                           list, i);
        }
        if (is_pattern(prefix)) {
            return err_set(err, ERR_BAD_INPUT,
                           "%s.%zu.prefix: cannot be a pattern; write how the "
                           "names begin: \"%.*s\"",
                           list, i, (int)strcspn(prefix + needless, "*#+"),
                           prefix + needless);
        }
        if (needless > 0) {
            return err_set(
                err, ERR_BAD_INPUT,
                "%s.%zu.prefix: cannot match, because it is compared "
                "with what follows the device's own prefix; write "
                "\"%s\"",
                list, i, prefix + needless);
        }
        i++;
    }
    return 0;
}

int pattern_warnings_validate(const struct json_node *policy,
                              const struct json_node *settings, struct err *err)
{
    int rc = validate_rules(policy, "keep", settings, err);

    return rc != 0 ? rc : validate_rules(policy, "gather", settings, err);
}

/* ---- keep rules that can match ---- */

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
