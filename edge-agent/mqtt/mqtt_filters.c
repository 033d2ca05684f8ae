#include "edge-agent/mqtt/mqtt_filters.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/settings/config.h"

/* Returns the narrowest filter that covers @a and @b, or nullptr if no topic
 * matches both. */
static char *join(const char *a, const char *b)
{
    [[gnu::cleanup(buf_free)]] struct buf out = {};

    if ((*a == '$') != (*b == '$')) {
        return nullptr; /* section 4.7.2 */
    }
    while (*a != '#' && *b != '#') {
        size_t a_len = strcspn(a, "/"), b_len = strcspn(b, "/");

        if (*a == '+' || *b == '+') {
            buf_char(&out, '+');
        } else if (a_len == b_len && memcmp(a, b, a_len) == 0) {
            buf_append(&out, a, a_len);
        } else {
            return nullptr;
        }
        a += a_len;
        b += b_len;
        if (*a == '\0' && *b == '\0') {
            return mem_strndup((const char *)out.data, out.len);
        }
        buf_char(&out, '/');
        if (*a == '\0' || *b == '\0') { /* x/# also matches x */
            if (strcmp(a, "/#") != 0 && strcmp(b, "/#") != 0) {
                return nullptr;
            }
            break;
        }
        a++;
        b++;
    }
    buf_char(&out, '#');
    return mem_strndup((const char *)out.data, out.len);
}

/* Returns the filter that takes the place of @a and @b, or nullptr. */
static char *merge(const char *a, const char *b, bool may_widen)
{
    const char *a_topics = mqtt_topic_unshared(a);
    const char *b_topics = mqtt_topic_unshared(b);
    char *both = join(a_topics, b_topics);

    /* A shared filter never equals the result, so it takes no other's place. */
    if (both == nullptr || strcmp(both, a) == 0 || strcmp(both, b) == 0 ||
        (may_widen && a_topics == a && b_topics == b &&
         mqtt_topic_valid(both))) {
        return both;
    }
    free(both);
    return strcmp(a, b) == 0 ? mem_strdup(a) : nullptr;
}

static bool merge_a_pair(struct mqtt_filters *f, bool may_widen)
{
    for (size_t i = 0; i < f->count; i++) {
        for (size_t k = i + 1; k < f->count; k++) {
            char *both = merge(f->items[i], f->items[k], may_widen);

            if (both != nullptr) {
                free(f->items[i]);
                free(f->items[k]);
                f->items[i] = both;
                f->items[k] = f->items[--f->count];
                return true;
            }
        }
    }
    return false;
}

void mqtt_filters_choose(const struct config_list *named, bool may_widen,
                         struct mqtt_filters *out)
{
    CHECK(named->count <= MQTT_FILTERS_MAX);
    *out = (struct mqtt_filters){.count = named->count};
    for (size_t i = 0; i < named->count; i++) {
        out->items[i] = mem_strdup(named->items[i]);
    }
    while (merge_a_pair(out, may_widen)) {
    }
    for (size_t i = 0; i < out->count; i++) {
        out->is_wider |=
            !names_include(named->items, named->count, out->items[i]);
    }
    CHECK(may_widen || !out->is_wider);
}

void mqtt_filters_free(struct mqtt_filters *f)
{
    while (f->count > 0) {
        free(f->items[--f->count]);
    }
}
