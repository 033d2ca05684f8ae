#include "cli/sealed/readings_plan.h"

#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/buf.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"
#include "client/s3_client.h"
#include "crypto/digest.h"
#include "crypto/seal_name.h"

#define SUFFIX ".jsonl"
#define TIME_LEN 16 /* 20261226T090000Z */
#define HOUR_LEN 11 /* 20261226T09 */
#define YEAR_LEN 4
/* A page after a skip usually runs on into the next folder's old objects. */
#define KEYS_AFTER_SKIP 200

static uint64_t hour_of(uint64_t time_ms)
{
    return time_ms - time_ms % READINGS_HOUR_MS;
}

static bool is_selected(const struct readings_source *s, uint64_t time_ms)
{
    return time_ms >= hour_of(s->since_ms) && hour_of(time_ms) < s->until_ms;
}

bool readings_parse_name(const char *name, size_t *stem_len, uint64_t *time_ms)
{
    const char *dash = strrchr(name, '-');
    size_t digits = dash != NULL ? strspn(dash + 1, "0123456789") : 0;
    char time[TIME_LEN + 1] = "";

    if (digits == 0 || strcmp(dash + 1 + digits, SUFFIX) != 0 ||
        dash - name < TIME_LEN) {
        return false;
    }
    memcpy(time, dash - TIME_LEN, TIME_LEN);
    *stem_len = (size_t)(dash - name) - TIME_LEN;
    return text_parse_basic8601(time, time_ms);
}

/* A skip stays within one year's months. A longer one could pass over a folder
 * with a name such as "2/" or "2026/". */
char *readings_skip(const struct readings_source *s, const char *key)
{
    char since[TEXT_TIME_MAX];
    uint64_t time_ms;
    size_t stem;

    if (s->names != NULL || !readings_parse_name(key, &stem, &time_ms) ||
        is_selected(s, time_ms)) {
        return NULL;
    }
    text_basic8601(s->since_ms, since);
    if (time_ms < s->since_ms && memcmp(key + stem, since, YEAR_LEN) == 0) {
        return mem_printf("%.*s%.*s", (int)stem, key, HOUR_LEN, since);
    }
    return mem_printf("%.*s1232", (int)stem + YEAR_LEN, key);
}

static void add(struct readings_plan *p, const struct s3_object *listed,
                const char *name, uint64_t time_ms)
{
    const char *etag = listed->etag != NULL ? listed->etag : "";
    struct readings_object o = {.key = mem_strdup(listed->key),
                                .time_ms = time_ms,
                                .received_ms = listed->time_ms,
                                .size = listed->size};

    o.name = name == listed->key ? o.key : mem_strdup(name);
    digest_of(DIGEST_XXHASH128, etag, strlen(etag), o.etag);
    p->objects = array_grow(p->objects, p->count, sizeof o);
    p->objects[p->count++] = o;
}

static void take(struct readings_plan *p, const struct readings_source *s,
                 const struct s3_object *listed)
{
    size_t len = strlen(listed->key), stem;
    const char *name = listed->key;
    struct buf plain = {0};
    uint64_t time_ms;

    if (s->names != NULL &&
        seal_name_open(s->names, listed->key, len, &plain, NULL) == 0 &&
        plain.len > 0) {
        name = (const char *)plain.data;
    }
    if (!readings_parse_name(name, &stem, &time_ms)) {
        p->others++;
        p->other_sealed += name == listed->key && seal_name_formed(name, len);
    } else if (is_selected(s, time_ms)) {
        add(p, listed, name, time_ms);
    }
    buf_free(&plain);
}

static int list_page(struct s3_client *c, const struct s3_list *l,
                     struct s3_page *out, struct err *err)
{
    int rc = s3_client_list_objects(c, l, out, err);

    if (rc == 0 && l->after != NULL && out->object_count > 0 &&
        strcmp(out->objects[0].key, l->after) <= 0) {
        s3_page_free(out);
        return err_set(err, ERR_UNSUPPORTED, "the store ignored start-after");
    }
    return rc;
}

static int list(struct s3_client *c, const struct readings_source *s,
                struct readings_plan *p, struct err *err)
{
    char *token = NULL, *after = NULL;
    int rc;

    do {
        struct s3_list l = {.bucket = s->bucket,
                            .prefix = s->prefix,
                            .token = token,
                            .after = after,
                            .max_keys = after != NULL ? KEYS_AFTER_SKIP : 0};
        struct s3_page page;
        rc = list_page(c, &l, &page, err);
        free(token);
        free(after);
        token = after = NULL;
        if (rc != 0) {
            break;
        }
        for (size_t i = 0; i < page.object_count; i++) {
            take(p, s, &page.objects[i]);
        }
        if (p->count > READINGS_OBJECTS_MAX) {
            rc = err_set(err, ERR_LIMIT,
                         "more than %d objects are selected: choose a shorter "
                         "period or a longer prefix",
                         READINGS_OBJECTS_MAX);
        } else if (page.next != NULL) {
            if (page.object_count > 0) {
                after =
                    readings_skip(s, page.objects[page.object_count - 1].key);
            }
            token = after == NULL ? mem_strdup(page.next) : NULL;
        }
        s3_page_free(&page);
    } while (token != NULL || after != NULL);
    return rc;
}

static int by_hour_and_name(const void *a, const void *b)
{
    const struct readings_object *x = a, *y = b;
    uint64_t first = hour_of(x->time_ms), second = hour_of(y->time_ms);

    if (first != second) {
        return first < second ? -1 : 1;
    }
    return strcmp(x->name, y->name);
}

static void group(struct readings_plan *p)
{
    struct readings_hour *hour = NULL;

    if (p->count > 0) {
        qsort(p->objects, p->count, sizeof *p->objects, by_hour_and_name);
    }
    for (size_t i = 0; i < p->count; i++) {
        const struct readings_object *o = &p->objects[i];
        if (hour == NULL || hour->start_ms != hour_of(o->time_ms)) {
            p->hours = array_grow(p->hours, p->hour_count, sizeof *hour);
            hour = &p->hours[p->hour_count++];
            *hour = (struct readings_hour){hour_of(o->time_ms), o, 0, 0};
        }
        hour->count++;
        hour->bytes += o->size;
    }
}

int readings_plan_make(struct s3_client *c, const struct readings_source *s,
                       struct readings_plan *out, struct err *err)
{
    struct readings_plan p = {0};
    int rc = list(c, s, &p, err);

    if (rc != 0) {
        readings_plan_free(&p);
        return err_wrap(err, rc, "list s3://%s", s->bucket);
    }
    group(&p);
    *out = p;
    return 0;
}

void readings_plan_free(struct readings_plan *p)
{
    for (size_t i = 0; i < p->count; i++) {
        if (p->objects[i].name != p->objects[i].key) {
            free(p->objects[i].name);
        }
        free(p->objects[i].key);
    }
    free(p->objects);
    free(p->hours);
}

static int by_start(const void *start_ms, const void *item)
{
    uint64_t wanted = *(const uint64_t *)start_ms;
    const struct readings_hour *hour = item;

    return (wanted > hour->start_ms) - (wanted < hour->start_ms);
}

bool readings_plan_has(const struct readings_plan *p, uint64_t hour_ms)
{
    return p->hour_count > 0 && bsearch(&hour_ms, p->hours, p->hour_count,
                                        sizeof *p->hours, by_start) != NULL;
}
