/* lifecycle_world.h: a catalogue alone, random commands from a seed, and the
 * walks of expiry among them.
 *
 * It is a header, because only tests that link store/ may have it. Include it
 * after cmocka.h.
 * Threads: one for each world.
 */
#ifndef GODWIT_TESTS_LIFECYCLE_WORLD_H
#define GODWIT_TESTS_LIFECYCLE_WORLD_H

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/monitor/metrics.h"
#include "base/text.h"
#include "meta/tables/buckets/command_bucket.h"
#include "meta/tables/erasures/command_erase.h"
#include "meta/tables/erasures/meta_erase.h"
#include "meta/tables/objects/command_object.h"
#include "meta/tables/registry/command_clock.h"
#include "meta/tables/usage/meta_limit.h"
#include "store/documents/bucket_policy.h"
#include "store/erase/erase_walk.h"
#include "store/expiry/lifecycle_walk.h"
#include "store/expiry/version_end.h"
#include "store/jobs/job_steps.h"
#include "store/jobs/policy_walk.h"
#include "store/jobs/walker.h"
#include "store/objects/bucket_rules.h"
#include "store/store.h"
#include "tests/lib/meta_store.h"
#include "tests/lib/random_command.h"
#include "tests/lib/temp_dir.h"

#define HOUR ((uint64_t)3600000)
#define DAY (24 * HOUR)
#define KEYS 6
#define VERSIONS_MAX 400
#define ROUNDS_MAX 8 /* a version, its marker, what that hid, that marker */

struct world {
    char *dir;
    unsigned partitions;
    struct store g;
    struct random_command r;
    struct metric *looked, *expired, *aborted;
    uint64_t now_ms;
    unsigned depth;     /* of walks in walks */
    bool calm;          /* nothing happens within walks */
    uint64_t leaves_at; /* unless 0: the value of @looked that ends a walk */
    struct job *job;    /* has no thread */
    /* From the next look at the rules to that after it the catalogue is this:
     * it has no such bucket. */
    struct meta *instead;
    /* Unless it is NULL, it is called once, after a version was judged. */
    void (*after_look)(struct world *w);
    uint64_t looked_before; /* the value of @looked that does not count yet */
};

/* ---- time ---- */

#define BEGUN (19000 * DAY)

/* On whose thread it is walked. */
static _Thread_local struct world *walker;

static void some_things(struct world *w);

static uint64_t real_ms(void *data)
{
    (void)data;
    return BEGUN;
}

static uint64_t mono_us(void *data)
{
    struct timespec t;

    (void)data;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return (uint64_t)t.tv_sec * 1000000 + (uint64_t)t.tv_nsec / 1000;
}

/* A walk rests after each proposal. */
static void sleep_ms(void *data, uint64_t ms)
{
    (void)data;
    (void)ms;
    if (walker != NULL) {
        some_things(walker);
    }
}

static const struct clock_ops no_rest = {
    .real_ms = real_ms, .mono_us = mono_us, .sleep_ms = sleep_ms};

static void propose(struct world *w, struct buf *b)
{
    meta_propose_wait(w->g.meta, b, NULL, NULL); /* or is refused */
    buf_free(b);
}

static void world_open(struct world *w)
{
    struct meta_options o = {.dir = w->dir,
                             .log_segment_bytes = STORE_SEGMENT,
                             .partitions = w->partitions};

    assert_int_equal(meta_open(&o, &w->g.meta, NULL), 0);
    atomic_store(&w->g.ready, true);
}

static void pass_time(struct world *w, uint64_t ms)
{
    struct command_clock vote = {.time_ms = w->now_ms += ms};
    struct buf b = {0};

    COMMAND(&b, CLOCK_VOTE, .votes = COMMAND_LIST(&vote, 1));
    propose(w, &b);
}

/* The first partition tells the others, which may take a while. */
static void pass_time_in_first(struct world *w, uint64_t ms)
{
    struct command_clock vote = {.time_ms = w->now_ms += ms};
    struct buf b = {0};

    COMMAND(&b, CLOCK_VOTE, .votes = COMMAND_LIST(&vote, 1));
    meta_propose_wait(meta_partition(w->g.meta, 0), &b, NULL, NULL);
    buf_free(&b);
}

static const struct job_kind job_of_test = {JOB_NAME("lifecycle")};

static void world_new(struct world *w, uint64_t seed, unsigned partitions)
{
    *w = (struct world){
        .dir = temp_dir_new(), .partitions = partitions, .now_ms = BEGUN};
    w->looked = metric_counter("looked", NULL, "");
    w->expired = metric_counter("expired", NULL, "");
    w->aborted = metric_counter("aborted", NULL, "");
    w->job = job_new(&job_of_test, NULL, NULL);
    random_command_init(&w->r, seed);
    world_open(w);
    assert_int_equal(bucket_create(w->g.meta, "b"), 0);
    pass_time(w, DAY);
}

static void world_free(struct world *w)
{
    job_free(w->job);
    verify(w->g.meta);
    meta_close(w->g.meta);
    temp_dir_free(w->dir);
}

static uint64_t draw(struct world *w, uint64_t below)
{
    return random_draw(&w->r, below);
}

/* ---- what there is ---- */

struct seen {
    char name[32];
    uint64_t version;
    bool is_latest, names; /* names: and it is no marker */
    bool due, erase;
};

struct sight {
    struct world *w;
    struct s3_lifecycle rules;
    bool keeps;
    struct seen all[VERSIONS_MAX];
    size_t count, due;
};

static int see(void *arg, const struct policy_seen *seen, struct err *err)
{
    struct sight *s = arg;
    const struct meta_list_entry *e = seen->entry;
    struct seen *v = &s->all[s->count++];
    struct version_end end;

    assert_int_equal(
        version_end(&s->w->g, "b", &s->rules, s->keeps, seen, &end, err), 0);
    assert_true(s->count < VERSIONS_MAX);
    *v = (struct seen){.version = e->version,
                       .is_latest = e->is_latest,
                       .names = e->is_latest && !e->is_marker,
                       .due = end.by_rule_ms <= s->w->now_ms ||
                              end.by_policy_ms <= s->w->now_ms,
                       .erase = end.by_policy_ms <= s->w->now_ms &&
                                seen->verdict.at_end == STORE_END_ERASE};
    snprintf(v->name, sizeof v->name, "%s", e->name);
    s->due += v->due;
    return 0;
}

/* Every version of the bucket, and whether it is due. */
static struct sight *look(struct world *w)
{
    struct sight *s = mem_alloc(sizeof *s);
    struct meta_bucket b = {.owner = NULL};
    const struct meta_config *c = &b.config[META_CONFIG_LIFECYCLE];
    struct policy_walk walk = {.store = &w->g,
                               .bucket = "b",
                               .prefix = "",
                               .now_ms = w->now_ms,
                               .see = see,
                               .arg = s};
    struct store_policy *policy;

    s->w = w;
    if (meta_bucket_get(w->g.meta, "b", &b, NULL) != 0) {
        return s;
    }
    policy = policy_of_bucket(&b);
    walk.policy = policy;
    s->keeps = b.config[META_CONFIG_VERSIONING].len > 0;
    if (c->value != NULL) {
        s3_lifecycle_read(c->value, c->len, &s->rules, NULL);
    }
    assert_int_equal(policy_walk(&walk, NULL), 0);
    store_policy_free(policy);
    s3_lifecycle_free(&s->rules);
    meta_bucket_free(&b);
    return s;
}

static const struct seen *find(const struct sight *s, const struct seen *v)
{
    for (size_t i = 0; i < s->count; i++) {
        if (s->all[i].version == v->version &&
            strcmp(s->all[i].name, v->name) == 0) {
            return &s->all[i];
        }
    }
    return NULL;
}

/* ---- a walk, as lifecycle.c begins it ---- */

static void something(struct world *w);

static void some_things(struct world *w)
{
    while (!w->calm && draw(w, 3) == 0) {
        something(w);
    }
}

struct walking {
    struct world *w;
    struct meta *meta;
    bool erases;
    bool has_left; /* as a server that stops, or loses the lead */
};

/* Things happen after the look at the rules, and before what it was for. */
static bool stops(void *arg, const struct meta_bucket *bucket)
{
    static const enum meta_config_kind kinds[] = {META_CONFIG_LIFECYCLE,
                                                  META_CONFIG_STORE_POLICY};
    struct walking *walking = arg;
    struct world *w = walking->w;
    bool stop;

    w->g.meta = walking->meta;
    stop = !bucket_still_has(&w->g, bucket, kinds, 2);
    if (w->instead != NULL) {
        w->g.meta = w->instead;
        w->instead = NULL;
    }
    if (w->after_look != NULL && metric_value(w->looked) > w->looked_before) {
        w->after_look(w);
        w->after_look = NULL;
    }
    some_things(w);
    walking->has_left = walking->has_left || (!w->calm && draw(w, 30) == 0);
    return stop || walking->has_left;
}

static int erase_it(void *arg, const struct meta_list_entry *e,
                    enum meta_erased_how how, struct err *err)
{
    struct world *w = arg;
    struct command_more more = {.version = e->version};
    struct buf b = {0};

    (void)how;
    (void)err;
    COMMAND(&b, OBJECT_DELETE, .bucket = bytes_of("b"),
            .key = bytes_of(e->name), .time_ms = w->now_ms);
    command_add_more(&b, 0, &more);
    propose(w, &b);
    return 0;
}

static bool may_expire(void *arg, const struct meta_bucket *bucket)
{
    (void)arg;
    (void)bucket;
    return true;
}

static bool goes_on(void *arg)
{
    (void)arg;
    return false;
}

static int erase_ended(void *arg, const char *bucket, struct err *err)
{
    struct walking *walking = arg;

    (void)bucket;
    (void)err;
    walking->erases = true;
    return 0;
}

static bool may_walk(void *arg)
{
    const struct walking *walking = ((struct lifecycle_walks *)arg)->arg;
    struct world *w = walking->w;

    w->g.meta = walking->meta;
    return !walking->has_left &&
           (w->leaves_at == 0 || metric_value(w->looked) < w->leaves_at);
}

static int find_walks(void *arg, struct walker *walks, struct err *err)
{
    (void)arg;
    return walker_each_bucket(walks, lifecycle_walks_add, err);
}

/* One round of a new leader. Returns ERR_BUSY if a walk is left for later. */
static int walk(struct world *w)
{
    struct walking walking = {.w = w, .meta = w->g.meta};
    struct meta_erase ended = {.bucket = (char *)"b",
                               .selector = META_ERASE_POLICY};
    struct lifecycle_walks l = {.store = &w->g,
                                .looked = w->looked,
                                .expired = w->expired,
                                .aborted = w->aborted,
                                .stopping = stops,
                                .may_expire = may_expire,
                                .erase_ended = erase_ended,
                                .arg = &walking};
    struct walker *walks =
        walker_new(&(struct walker_options){.store = &w->g,
                                            .job = w->job,
                                            .arg = &l,
                                            .find = find_walks,
                                            .may_walk = may_walk,
                                            .retry_first_ms = HOUR,
                                            .retry_most_ms = HOUR});
    int rc;

    w->depth++;
    walker = w;
    rc = walker_round(walks, DAY) == DAY ? 0 : ERR_BUSY;
    walker_free(walks);
    w->g.meta = walking.meta;
    w->depth--;
    walker = w->depth > 0 ? w : NULL;
    if (rc == 0 && walking.erases && w->calm) {
        rc = erase_walk(&(struct erase_walk){.store = &w->g,
                                             .erase = &ended,
                                             .stopping = goes_on,
                                             .version = erase_it,
                                             .arg = w},
                        NULL);
    }
    return rc;
}

/* ---- what happens ---- */

static const char *key_of(struct world *w)
{
    static const char *const keys[KEYS] = {"a", "a/b", "a/c", "b", "ab", "z"};

    return keys[draw(w, KEYS)];
}

static void put_some(struct world *w)
{
    struct meta_content content = {.size_bytes = draw(w, 3),
                                   .inline_bytes = "abc"};
    uint64_t time = w->now_ms + draw(w, 3) * 12 * HOUR; /* clocks differ */
    struct command_more more = {.hold = draw(w, 6) == 0};
    const char *key = key_of(w);
    struct buf b = {0};

    if (draw(w, 3) == 0) {
        more.tags = bytes_at("t=1", 3);
    }
    if (draw(w, 6) == 0) {
        more.lock = META_LOCK_GOVERNANCE;
        more.retain_ms = w->now_ms + draw(w, 4) * DAY + 1;
    }
    COMMAND(&b, OBJECT_PUT, .bucket = bytes_of("b"), .key = bytes_of(key),
            .content = command_content(&content), .etag = bytes_of("e"),
            .time_ms = time);
    command_add_more(&b, 0, &more);
    propose(w, &b);
}

static void copy_one(struct world *w)
{
    const char *from = key_of(w), *to = key_of(w);
    struct meta_object o = {.attrs = NULL};
    struct buf b = {0};

    if (meta_object_get(w->g.meta, "b", from, false, &o, NULL) == 0) {
        COMMAND(&b, OBJECT_COPY, .src_bucket = bytes_of("b"),
                .src_key = bytes_of(from), .body = o.body,
                .bucket = bytes_of("b"), .key = bytes_of(to),
                .etag = bytes_of("e"), .time_ms = w->now_ms);
        propose(w, &b);
        meta_object_free(&o);
    }
}

/* Of any version, or of what the key names. */
static void pick(struct world *w, const char **key, uint64_t *version,
                 struct sight *s)
{
    *key = key_of(w);
    *version = META_VERSION_CURRENT;
    if (s->count > 0 && draw(w, 3) > 0) {
        const struct seen *v = &s->all[draw(w, s->count)];
        *key = v->name;
        *version = v->version;
    }
}

static void say_or_delete(struct world *w, bool delete)
{
    static const enum command_type types[] = {
        COMMAND_OBJECT_TAGS, COMMAND_OBJECT_HOLD, COMMAND_OBJECT_RETAIN};
    struct command_more more = {.bypass = draw(w, 2) == 0};
    enum command_type type = types[draw(w, 3)];
    struct sight *s = look(w);
    const char *key;
    struct buf b = {0};

    pick(w, &key, &more.version, s);
    more.hold = draw(w, 3) == 0;
    more.tags = bytes_at("t=1", draw(w, 2) == 0 ? 3 : 0);
    if (type == COMMAND_OBJECT_RETAIN && draw(w, 3) > 0) {
        more.lock = META_LOCK_GOVERNANCE;
        more.retain_ms = w->now_ms + draw(w, 4) * DAY + 1;
    }
    if (delete) {
        COMMAND(&b, OBJECT_DELETE, .bucket = bytes_of("b"),
                .key = bytes_of(key), .time_ms = w->now_ms);
        more = (struct command_more){.version = more.version,
                                     .bypass = more.bypass};
        command_add_more(&b, 0, &more);
    } else {
        command_object_set(&b, type, "b", key, &more, w->now_ms);
    }
    propose(w, &b);
    free(s);
}

static void config(struct world *w, enum meta_config_kind kind,
                   const void *value, size_t len)
{
    struct buf b = {0};

    COMMAND(&b, BUCKET_CONFIG, .bucket = bytes_of("b"), .kind = kind,
            .value = bytes_at(value, len));
    propose(w, &b);
}

static void set_lifecycle(struct world *w)
{
    static const char *const filters[] = {
        "<Filter/>", "<Filter><Prefix>a/</Prefix></Filter>",
        "<Filter><Tag><Key>t</Key><Value>1</Value></Tag></Filter>",
        "<Filter><ObjectSizeGreaterThan>1</ObjectSizeGreaterThan></Filter>"};
    static const char *const ends[] = {
        "<Expiration><Date>2020-01-01T00:00:00Z</Date></Expiration>",
        "<Expiration><Days>1</Days></Expiration>",
        "<Expiration><Days>2</Days></Expiration>",
        "<NoncurrentVersionExpiration><NoncurrentDays>1</NoncurrentDays>"
        "</NoncurrentVersionExpiration>",
        "<NoncurrentVersionExpiration><NoncurrentDays>1</NoncurrentDays>"
        "<NewerNoncurrentVersions>1</NewerNoncurrentVersions>"
        "</NoncurrentVersionExpiration>",
        "<Expiration><ExpiredObjectDeleteMarker>true"
        "</ExpiredObjectDeleteMarker></Expiration>"};
    struct s3_lifecycle read = {0};
    struct buf b = {0};

    buf_str(&b, "<LifecycleConfiguration>");
    for (uint64_t i = draw(w, 3) + 1; i > 0; i--) {
        uint64_t end = draw(w, 6), filter = draw(w, end == 5 ? 2 : 4);
        buf_printf(&b, "<Rule><Status>Enabled</Status>%s%s</Rule>",
                   filters[filter], ends[end]);
    }
    buf_str(&b, "</LifecycleConfiguration>");
    assert_int_equal(s3_lifecycle_read(b.data, b.len, &read, NULL), S3_OK);
    s3_lifecycle_free(&read);
    config(w, META_CONFIG_LIFECYCLE, b.data, b.len);
    buf_free(&b);
}

static void set_policy(struct world *w)
{
    static const char *const all[] = {
        "\"versions\":0",
        "\"versions\":1",
        "\"maximum\":\"1d\"",
        "\"maximum\":\"2d\",\"at_end\":\"erase\"",
        "\"minimum\":\"1d\",\"maximum\":\"2d\",\"mode\":\"governance\"",
        "\"hold\":true,\"versions\":0"};
    static const char *const prefixes[] = {"", "a/"};
    uint64_t rule = draw(w, 6), prefix = draw(w, 2);
    char *text = mem_printf(
        "{\"version\":1,\"bucket\":\"b\",\"rules\":[{\"name\":\"r\","
        "\"prefix\":\"%s\",\"retention\":{%s}}]}",
        prefixes[prefix], all[rule]);

    config(w, META_CONFIG_STORE_POLICY, text, strlen(text));
    free(text);
}

/* Without what it had, if nothing keeps that; under the same rules. */
static void make_bucket_again(struct world *w)
{
    struct meta_bucket was = {.owner = NULL};
    struct sight *s = look(w);
    struct buf b = {0};

    for (size_t i = 0; i < s->count; i++) {
        struct command_more more = {.version = s->all[i].version,
                                    .bypass = true};
        COMMAND(&b, OBJECT_DELETE, .bucket = bytes_of("b"),
                .key = bytes_of(s->all[i].name), .time_ms = w->now_ms);
        command_add_more(&b, 0, &more);
        propose(w, &b);
    }
    free(s);
    meta_bucket_get(w->g.meta, "b", &was, NULL);
    COMMAND(&b, BUCKET_DELETE, .bucket = bytes_of("b"));
    propose(w, &b);
    if (bucket_create(w->g.meta, "b") == 0) {
        const struct meta_config *c = &was.config[META_CONFIG_LIFECYCLE];
        config(w, META_CONFIG_LIFECYCLE, c->value, c->len);
        put_some(w);
    }
    meta_bucket_free(&was);
}

static void something(struct world *w)
{
    static const uint8_t enabled = META_VERSIONING_ENABLED;
    static const uint8_t suspended = META_VERSIONING_SUSPENDED;
    uint64_t what = draw(w, 40);

    switch (what) {
        case 0:
        case 1:
            set_lifecycle(w);
            break;
        case 2:
            set_policy(w);
            break;
        case 3:
            config(w, META_CONFIG_STORE_POLICY, NULL, 0);
            break;
        case 4:
            config(w, META_CONFIG_LIFECYCLE, NULL, 0);
            break;
        case 5:
            config(w, META_CONFIG_VERSIONING, &enabled, 1);
            break;
        case 6:
            config(w, META_CONFIG_VERSIONING, &suspended, 1);
            break;
        case 7:
            make_bucket_again(w);
            break;
        case 8:
        case 9:
        case 10:
            if (w->depth < 2) { /* another server leads, or thinks so */
                walk(w);
            }
            break;
        case 11:
            pass_time_in_first(w, draw(w, 30) * HOUR);
            break;
        case 12:
        case 13:
            copy_one(w);
            break;
        default:
            if (what < 26) {
                put_some(w);
            } else {
                say_or_delete(w, what < 33);
            }
    }
}

#endif
