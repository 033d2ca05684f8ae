/* Finds the objects of a request by their metadata. The request cannot name
 * them, because their number has no bound. */
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/devices/edge_fetch.h"
#include "cli/devices/edge_groups.h"
#include "cli/frame/answer.h"
#include "cli/frame/result.h"
#include "cli/transfer/unseal.h"
#include "client/s3_client.h"
#include "crypto/seal/seal_name.h"
#include "fleet/keep_support.h"

#define RECORDED "meta." KEEP_RECORDED

struct recording {
    char *key;
    char period[KEEP_RECORDED_MAX + 1]; /* sorts by its beginning */
};

struct search {
    const struct json_node *request;
    const struct seal_names *names; /* NULL without --names */
    struct s3_client *client;
    const char *filter; /* --prefix, or "" */
    bool json;
    /* The rest is about the current device. */
    const char *device, *bucket;
    uint64_t delivered, present; /* objects, whatever the filter says */
    bool sealed;
    char *plain_prefix;
    struct buf found; /* of struct recording */
};

/* The server has compared only the time of arrival, which may be much later. */
static bool is_of_period(const struct json_node *request, const char *recorded)
{
    uint64_t until_ms = answer_u64(request, "until_ms");
    const char *slash = strchr(recorded, '/');
    char since[TEXT_TIME_MAX], until[TEXT_TIME_MAX];

    if (strcmp(recorded, "unknown") == 0) {
        return until_ms == 0 || answer_bool(request, "uncertain");
    }
    text_iso8601(until_ms, until);
    text_iso8601(answer_u64(request, "since_ms"), since);
    return strncmp(recorded, until, strlen(until)) <= 0 &&
           (slash == NULL || strcmp(slash + 1, since) >= 0);
}

/* The caller frees *@out. */
static int plain_name(const struct search *s, const char *stored, char **out,
                      struct err *err)
{
    struct buf plain = {0};
    int rc;

    if (!s->sealed || *stored == '\0') {
        *out = mem_strdup(stored);
        return 0;
    }
    rc = seal_name_open(s->names, stored, strlen(stored), &plain, err);
    if (rc != 0) {
        buf_free(&plain);
        err_wrap(err, rc, "--names");
        return rc;
    }
    *out = mem_strndup((const char *)plain.data, plain.len);
    buf_free(&plain);
    return 0;
}

static bool is_under(const struct search *s, const char *key,
                     const char *prefix)
{
    return text_starts(key, s->plain_prefix) &&
           text_starts(key + strlen(s->plain_prefix), prefix);
}

static int collect_page(struct search *s, const struct json_node *page,
                        struct err *err)
{
    ANSWER_EACH (object, page, "objects") {
        struct recording r = {.key = NULL};
        bool asked;
        int rc;

        snprintf(r.period, sizeof r.period, "%s",
                 answer_text(object, RECORDED));
        if (!is_of_period(s->request, r.period)) {
            continue;
        }
        rc = plain_name(s, answer_text(object, "key"), &r.key, err);
        if (rc != 0) {
            return rc;
        }
        asked = is_under(s, r.key, answer_text(s->request, "prefix"));
        s->present += asked;
        if (asked && is_under(s, r.key, s->filter)) {
            buf_append(&s->found, &r, sizeof r);
        } else {
            free(r.key);
        }
    }
    return 0;
}

static int collect(struct search *s, const char *prefix, struct err *err)
{
    char since[TEXT_TIME_MAX];
    char *path = mem_printf("/%s", s->bucket);
    char *query = mem_printf(
        "meta.godwit-device like \"%s\" and " RECORDED
        " and (meta.godwit-device-time >= %s or " RECORDED " = unknown)",
        s->device, text_iso8601(answer_u64(s->request, "since_ms"), since));
    struct answer page = {0};
    const char *next = NULL;
    int rc;

    do {
        rc = answer_ask(s->client, "GET", path,
                        STRINGS("query", query, "prefix", prefix,
                                "continuation-token", next),
                        &page, err);
        if (rc != 0) {
            break;
        }
        rc = collect_page(s, page.root, err);
        next = answer_text(page.root, "next?");
    } while (rc == 0 && *next != '\0');
    answer_free(&page);
    free(query);
    free(path);
    return rc;
}

static int by_period(const void *left, const void *right)
{
    const struct recording *a = left, *b = right;
    int order = strcmp(a->period, b->period);

    return order != 0 ? order : strcmp(a->key, b->key);
}

/* Prints what was found, and forgets it. */
static void print_found(struct search *s)
{
    struct recording *all = (void *)s->found.data;
    size_t count = s->found.len / sizeof *all;

    if (count > 0) {
        qsort(all, count, sizeof *all, by_period);
    }
    for (size_t i = 0; i < count; i++) {
        if (result_texts(s->json, STRINGS("device", s->device, "bucket",
                                          s->bucket, "key", all[i].key,
                                          "recorded", all[i].period))) {
            char *url = mem_printf("s3://%s/%s", s->bucket, all[i].key);

            /* A device chooses its keys, and must not add lines to the list. */
            for (char *c = url; (c = strpbrk(c, "\r\n")) != NULL; c++) {
                *c = '?';
            }
            result_line(url);
            free(url);
        }
        free(all[i].key);
    }
    buf_free(&s->found);
}

static int search_device(struct search *s, const struct json_node *device,
                         struct err *err)
{
    const char *prefix = answer_text(device, "settings.prefix");
    int rc;

    s->bucket = answer_text(device, "settings.bucket");
    s->sealed = answer_bool(device, "settings.names?");
    if (s->sealed && s->names == NULL) {
        return err_set(
            err, ERR_BAD_INPUT,
            "the device seals its names, so --names FILE is required");
    }
    rc = plain_name(s, prefix, &s->plain_prefix, err);
    if (rc != 0) {
        return rc;
    }
    rc = collect(s, prefix, err);
    print_found(s);
    if (rc == 0 && s->present < s->delivered) {
        fprintf(stderr,
                "warning: %s: found %llu of %llu delivered objects. If the "
                "others were deleted, a new fetch with --again brings back "
                "those that the device still holds\n",
                s->device, (unsigned long long)s->present,
                (unsigned long long)s->delivered);
    }
    free(s->plain_prefix);
    return rc;
}

static int search_devices(struct search *s, struct err *err)
{
    ANSWER_EACH (member, s->request, "devices") {
        struct answer a = {0};
        int rc;

        s->device = answer_text(member, "name");
        s->delivered = answer_u64(member, "delivered_objects");
        s->present = 0;
        rc = answer_ask(s->client, "GET", "/-/devices",
                        STRINGS("name", s->device), &a, err);
        if (rc == ERR_NOT_FOUND && s->delivered == 0) {
            continue;
        }
        if (rc == 0) {
            rc = search_device(s, json_first(a.root, "devices"), err);
        }
        answer_free(&a);
        if (rc != 0) {
            return err_wrap(err, rc, "--objects: %s", s->device);
        }
    }
    return 0;
}

int edge_fetch_objects(const struct edge_options *o,
                       const struct json_node *request, struct err *err)
{
    struct search s = {.request = request,
                       .filter = o->prefix != NULL ? o->prefix : "",
                       .json = o->common.json};
    struct seal_names names = {0};
    int rc = cli_open_root(&o->common, &s.client, err);

    if (rc != 0) {
        return rc;
    }
    if (o->names != NULL) {
        s.names = &names;
        rc = unseal_read_names(o->names, &names, err);
    }
    if (rc == 0) {
        rc = search_devices(&s, err);
    }
    mem_wipe(&names, sizeof names);
    s3_client_free(s.client);
    return rc;
}
