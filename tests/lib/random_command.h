/* random_command.h: commands drawn from a seed, for tests of the catalogue.
 *
 * Few names, so that commands meet: puts replace, copies share, uploads are
 * completed and aborted, conditions hold and fail, manifests are named twice,
 * servers join again, tokens run out, drives drain and go.
 * Draws stand in statements of their own: the order in which arguments are
 * evaluated is the compiler's, and a seed is to mean one history.
 * In a header, because only tests that link meta/ may have it.
 *
 * Threads: any; a struct belongs to its caller.
 */
#ifndef GODWIT_TESTS_RANDOM_COMMAND_H
#define GODWIT_TESTS_RANDOM_COMMAND_H

#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/mem.h"
#include "base/wire.h"
#include "meta/command/command.h"
#include "meta/command/command_decode.h"
#include "meta/tables/objects/command_bundle.h"
#include "tests/lib/commands.h"

#define RANDOM_MANIFEST_SIZE 40

#define RANDOM_RECENT 8

/* A put, by the names and the body id that it gets when it is applied. */
struct random_put {
    const char *bucket;
    char key[32];
    uint64_t body;
    uint64_t run; /* the last that was named then: often its own */
};

struct random_command {
    uint64_t index;    /* of the entry that the next command goes into */
    uint64_t position; /* ... and its place there; both for copies */
    struct random_put recent[RANDOM_RECENT];
    uint64_t puts;
    uint64_t state;
    uint64_t time_ms;
    uint64_t run; /* the last one named */
    uint32_t epoch;
    uint64_t shared; /* the last run of which there are slices */
};

static inline uint64_t random_draw(struct random_command *r, uint64_t below)
{
    r->state ^= r->state << 13;
    r->state ^= r->state >> 7;
    r->state ^= r->state << 17;
    return (r->state * 0x2545f4914f6cdd1dull >> 11) % below;
}

static inline void random_command_init(struct random_command *r, uint64_t seed)
{
    *r = (struct random_command){
        .state = seed * 2654435761u + 88172645463325ull, .time_ms = 1000};
    for (int i = 0; i < 16; i++) {
        random_draw(r, 2);
    }
}

static inline void random_manifest(uint64_t run, uint8_t *out)
{
    memset(out, 0, RANDOM_MANIFEST_SIZE);
    out[0] = 1;
    out[1] = 4;
    out[2] = 2;
    store_u64(out + 8, 0xfedc000000000000ull + run);
    store_u64(out + 16, (run * 77 + 1) << 24);
    store_u64(out + 24, run);
}

#define RANDOM_SLICE_SIZE 57
#define RANDOM_SHARED ((uint64_t)1 << 40) /* runs of which there are slices */

/* One of ten slices of a chunk of 1000 bytes. */
static inline void random_slice(uint64_t run, uint32_t at, uint8_t *out)
{
    const struct command_slice slice = {at * 100, 100, at};

    random_manifest(run, out);
    out[0] = 3;
    memset(out + 24, 0, RANDOM_SLICE_SIZE - 24);
    out[24] = 1;
    command_slice_set(out, &slice);
    store_u32(out + 45, 1000);
}

/* Content of some kind; now and then a run that was named before. */
static inline void random_content(struct random_command *r,
                                  struct meta_content *c, uint8_t *bytes)
{
    *c = (struct meta_content){0};
    switch (random_draw(r, 4)) {
        case 0:
            break;
        case 1:
            c->size_bytes = 1 + random_draw(r, 100);
            memset(bytes, (int)random_draw(r, 256), 128);
            c->inline_bytes = bytes;
            break;
        default:
            if (random_draw(r, 10) > 0 || r->run == 0) {
                r->run++;
            }
            random_manifest(r->run, bytes);
            c->size_bytes = 1 + random_draw(r, 1 << 24);
            c->manifest = bytes;
            c->manifest_len = RANDOM_MANIFEST_SIZE;
    }
}

static inline const char *random_key(struct random_command *r, char *out)
{
    static const char *const forms[] = {"k%u", "a/%u", "a/b/%u", "\xc3\xa4/%u"};

    const char *form = forms[random_draw(r, 4)];

    snprintf(out, 32, form, (unsigned)random_draw(r, 8));
    return out;
}

static inline const char *random_etag(struct random_command *r, char *out)
{
    snprintf(out, 8, "e%u", (unsigned)(random_draw(r, 9) / 6));
    return out;
}

static const char *const random_buckets[] = {"one", "two", "three"};

/* What locks is of "three" alone; now and then none at all. */
static inline void random_policy(struct random_command *r, struct buf *out)
{
    static const char *const rules[] = {
        "{\"name\":\"s\",\"prefix\":\"a/b/\",\"privacy\":{\"sealing\":"
        "\"at-rest\",\"names\":\"sealed\"}}",
        "{\"name\":\"m\",\"prefix\":\"a/\",\"retention\":{\"minimum\":"
        "\"30ms\"}}",
        "{\"name\":\"c\",\"prefix\":\"a/\",\"retention\":{\"minimum\":"
        "\"20ms\",\"mode\":\"compliance\",\"maximum\":\"40ms\"}}",
        "{\"name\":\"h\",\"prefix\":\"k1\",\"retention\":{\"hold\":true}}",
        "{\"name\":\"p\",\"prefix\":\"a/"
        "7\",\"privacy\":{\"purpose\":[\"care\"]}"
        "}"};
    const char *bucket = random_draw(r, 4) > 0 ? "three" : "two";
    const char *rule =
        rules[bucket[1] == 'h' ? random_draw(r, 5) : 4 * random_draw(r, 2)];
    static const char *const zones[] = {
        "\"residency\":{\"data\":[\"a\"]},",
        "\"residency\":{\"data\":[\"a\",\"b\"],\"keys\":[\"a\",\"b\"]},"};
    uint64_t zone = random_draw(r, 10);
    char *text =
        mem_printf("{\"version\":1,\"bucket\":\"%s\",%s\"rules\":[%s]}",
                   random_draw(r, 9) > 0 ? bucket : "other",
                   zone < 2 ? zones[zone] : "", rule);

    COMMAND(out, BUCKET_CONFIG, .bucket = bytes_of(bucket),
            .kind = META_CONFIG_STORE_POLICY,
            .value = bytes_at(text, random_draw(r, 6) == 0 ? 0 : strlen(text)));
    free(text);
}

/* Versions kept or not, in buckets of one kind each: "one" never keeps
 * any, Object Lock is of "three" alone. */
static inline void random_config(struct random_command *r, struct buf *out)
{
    uint8_t lock[META_LOCK_CONFIG] = {(uint8_t)random_draw(r, 3),
                                      META_LOCK_DAYS};
    uint8_t state = META_VERSIONING_ENABLED;
    const char *bucket = random_draw(r, 3) == 0 ? "three" : "two";

    if (random_draw(r, 4) == 0) {
        random_policy(r, out);
        return;
    }
    if (random_draw(r, 3) == 0 && strcmp(bucket, "three") == 0) {
        lock[4] = lock[0] != META_LOCK_NONE;
        lock[1] = lock[4];
        COMMAND(
            out, BUCKET_CONFIG, .bucket = bytes_of(bucket),
            .kind = META_CONFIG_OBJECT_LOCK,
            .value = bytes_at(lock, random_draw(r, 9) == 0 ? 0 : sizeof lock));
        return;
    }
    if (random_draw(r, 3) == 0) {
        state = META_VERSIONING_SUSPENDED;
    }
    COMMAND(out, BUCKET_CONFIG, .bucket = bytes_of(bucket),
            .kind = META_CONFIG_VERSIONING,
            .value = bytes_at(&state, random_draw(r, 9) == 0 ? 0 : 1));
}

/* What a command may say beside its fields; often of a version that was made.
 */
static inline void random_more(struct random_command *r,
                               struct command_more *more, const char **bucket,
                               char *key)
{
    const struct random_put *from = &r->recent[random_draw(r, RANDOM_RECENT)];

    *more = (struct command_more){.tags = {0}};
    if (random_draw(r, 3) == 0) {
        more->version = META_VERSION_NULL;
    } else if (from->bucket != NULL) {
        more->version = from->body * 1024;
        *bucket = from->bucket;
        snprintf(key, 32, "%s", from->key);
    }
    if (random_draw(r, 2) == 0) {
        more->tags = bytes_at("tags", random_draw(r, 5));
    }
    if (random_draw(r, 3) == 0) {
        more->lock = 1 + (enum meta_lock_mode)random_draw(r, 2);
        more->retain_ms = r->time_ms - 20 + random_draw(r, 120);
    }
    more->hold = random_draw(r, 5) == 0;
    more->bypass = random_draw(r, 3) == 0;
}

/* Of a version: delete it, or say something of it. */
static inline void random_version(struct random_command *r, const char *bucket,
                                  char *key, struct buf *out)
{
    static const enum command_type types[] = {
        COMMAND_OBJECT_TAGS, COMMAND_OBJECT_RETAIN, COMMAND_OBJECT_HOLD};
    enum command_type type;
    struct command_more more;
    uint64_t versions[3];
    const char *keys[3] = {key, key, key};
    size_t start = out->len;

    random_more(r, &more, &bucket, key);
    switch (random_draw(r, 4)) {
        case 0:
            type = types[random_draw(r, 3)];
            if (r->time_ms % 4 == 0) {
                encode_object_attrs(out, bucket, key, more.version, "attrs", 5,
                                    "other", 5 * (r->time_ms / 4 % 2),
                                    r->time_ms);
                break;
            }
            command_object_set(out, type, bucket, key, &more, r->time_ms);
            break;
        case 1:
            versions[0] = more.version;
            versions[1] = META_VERSION_CURRENT;
            versions[2] = META_VERSION_NULL;
            more.versions = bytes_at(versions, 3 * sizeof *versions);
            more.version = 0;
            encode_objects_delete(out, bucket, keys, NULL, 3, r->time_ms);
            command_add_more(out, start, &more);
            break;
        default:
            COMMAND(out, OBJECT_DELETE, .bucket = bytes_of(bucket),
                    .key = bytes_of(key), .time_ms = r->time_ms);
            command_add_more(out, start, &more);
    }
}

/* An upload, and mostly the bucket and key that it is always made for. */
static inline void random_upload(struct random_command *r, uint8_t *out,
                                 const char **bucket, char *key)
{
    memset(out, 'u', META_UPLOAD_ID);
    out[0] = (uint8_t)random_draw(r, 6);
    if (random_draw(r, 10) > 0) {
        *bucket = random_buckets[out[0] % 3];
        snprintf(key, 32, "k%u", out[0]);
    }
}

static inline void random_objects_delete(struct random_command *r,
                                         const char *bucket, struct buf *out)
{
    char names[5][32], etags[5][8];
    const char *keys[5], *wants[5];

    for (int i = 0; i < 5; i++) {
        keys[i] = random_key(r, names[i]);
        wants[i] = random_draw(r, 3) == 0 ? random_etag(r, etags[i]) : NULL;
    }
    encode_objects_delete(out, bucket, keys, wants, 5, r->time_ms);
}

static inline void random_complete(struct random_command *r, const char *bucket,
                                   char *key, const struct meta_condition *c,
                                   struct buf *out)
{
    struct command_part parts[4];
    uint8_t upload[META_UPLOAD_ID];
    char etags[4][8];
    size_t count = 0;

    random_upload(r, upload, &bucket, key);
    for (uint32_t n = 1; n < 5; n++) {
        if (random_draw(r, 2) == 0) {
            parts[count].number = n;
            parts[count].etag = bytes_of(random_etag(r, etags[count]));
            count++;
        }
    }
    COMMAND(out, UPLOAD_COMPLETE, .bucket = bytes_of(bucket),
            .key = bytes_of(key), .upload = upload,
            .parts = COMMAND_LIST(parts, count),
            .part_min = random_draw(r, 2) * 50,
            .condition = command_condition(c), .etag = bytes_of("multi"),
            .attrs = bytes_of("m"), .time_ms = r->time_ms);
}

/* A server of a few, with drives of its own or of another. */
static inline void random_server(struct random_command *r, bool first,
                                 struct buf *out)
{
    static const char *const zones[] = {"a", "b", "c"};
    struct command_drive drives[3] = {{0}};
    uint8_t id[META_TOKEN_HASH] = {0};
    unsigned n = (unsigned)random_draw(r, 8);
    uint8_t key[META_FINGERPRINT] = {(uint8_t)n};
    char name[16], address[16];
    struct command_server s = {.endpoint = BYTES(""),
                               .roles = META_SERVER_NODE,
                               .fingerprint = key,
                               .format = 1,
                               .drives = COMMAND_LIST(drives, 0)};

    s.zone = bytes_of(zones[random_draw(r, 3)]);
    s.drives.count = random_draw(r, 4);
    if (first || random_draw(r, 2) == 0) {
        s.roles = META_SERVER_ROLES;
    } else if (s.drives.count == 0) {
        s.roles = META_SERVER_GATEWAY;
    }
    snprintf(name, sizeof name, "s%u", n + (random_draw(r, 9) == 0));
    snprintf(address, sizeof address, "h:%u", n);
    s.name = bytes_of(name);
    s.address = bytes_of(address);
    for (unsigned i = 0; i < 3; i++) {
        drives[i].weight = 1 + (uint32_t)random_draw(r, 9);
        drives[i].uuid[0] = (uint8_t)(n + (random_draw(r, 9) == 0));
        drives[i].uuid[1] = (uint8_t)i;
    }
    if (first) {
        COMMAND(out, CLUSTER_INIT, .cluster = id, .server = s,
                .time_ms = r->time_ms);
    } else {
        id[0] = (uint8_t)random_draw(r, 4);
        COMMAND(out, SERVER_JOIN, .token = id, .server = s,
                .time_ms = r->time_ms);
    }
}

/* A command for a drive that there may be. */
static inline void random_drive(struct random_command *r, struct buf *out)
{
    struct command_drive d = {.weight = 1 + (uint32_t)random_draw(r, 9)};
    uint16_t drive = (uint16_t)random_draw(r, 24);
    enum meta_drive_state state = (enum meta_drive_state)random_draw(r, 3);

    switch (random_draw(r, 4)) {
        case 0:
            d.uuid[0] = 9;
            d.uuid[1] = (uint8_t)random_draw(r, 40);
            COMMAND(out, DRIVE_ADD, .server = 1 + (uint32_t)random_draw(r, 9),
                    .drive = d, .time_ms = r->time_ms);
            break;
        case 1:
            COMMAND(out, DRIVE_WEIGHT, .drive = drive, .weight = d.weight);
            break;
        default:
            COMMAND(out, DRIVE_STATE, .drive = drive, .state = state,
                    .epoch = r->epoch, .force = random_draw(r, 4) == 0);
    }
}

/* Another run in the place of one; often of a body that has it no more. */
static inline void random_recode(struct random_command *r, struct buf *out)
{
    struct random_put *from = &r->recent[random_draw(r, RANDOM_RECENT)];
    uint8_t old[RANDOM_MANIFEST_SIZE], bytes[RANDOM_MANIFEST_SIZE];
    struct meta_content content = {
        .size_bytes = 1000, .manifest = bytes, .manifest_len = sizeof bytes};
    uint32_t part = random_draw(r, 4) == 0 ? 1 : 0;

    random_manifest(from->run, old);
    random_manifest(++r->run, bytes);
    COMMAND(out, BODY_RECODE, .body = from->body, .part = part,
            .run_hi = load_u64(old + 8),
            .run_lo = load_u64(old + 16) & ~(uint64_t)0xffffff,
            .content = command_content(&content), .time_ms = r->time_ms);
    from->run = r->run;
}

/* A slice of the chunk that is filled, or of a new one. */
static inline void random_sliced(struct random_command *r,
                                 struct meta_content *c, uint8_t *bytes)
{
    if (r->shared == 0 || random_draw(r, 6) == 0) {
        r->shared = RANDOM_SHARED + ++r->run;
    }
    random_slice(r->shared, (uint32_t)random_draw(r, 10), bytes);
    *c = (struct meta_content){.size_bytes = 100,
                               .manifest = bytes,
                               .manifest_len = RANDOM_SLICE_SIZE};
}

/* Some bodies share a new chunk; often they have another run by now. */
static inline void random_move(struct random_command *r, struct buf *out)
{
    struct command_bundled bodies[3];
    struct random_put *moved[3];
    uint8_t from[RANDOM_SLICE_SIZE], to[RANDOM_SLICE_SIZE];
    struct meta_content content = {
        .size_bytes = 300, .manifest = to, .manifest_len = sizeof to};
    uint64_t run = RANDOM_SHARED + ++r->run;

    random_slice(run, 0, to);
    for (uint32_t i = 0; i < 3; i++) {
        moved[i] = &r->recent[random_draw(r, RANDOM_RECENT)];
        random_slice(moved[i]->run, 0, from);
        bodies[i] = (struct command_bundled){
            .body = moved[i]->body,
            .run_hi = load_u64(from + 8),
            .run_lo = load_u64(from + 16) & ~(uint64_t)0xffffff,
            .slice = {i * 100, 100, i}};
    }
    if (random_draw(r, 9) == 0) {
        COMMAND(out, BUNDLE_HOLE, .partition_id = partition_mark(0, 0),
                .content = command_content(&content), .time_ms = r->time_ms);
    } else {
        COMMAND(out, BUNDLE_MOVE, .content = command_content(&content),
                .bodies = COMMAND_LIST(bodies, 3), .time_ms = r->time_ms);
        for (int i = 0; i < 3; i++) {
            moved[i]->run = run;
        }
    }
}

/* When to look at some keys again; the bucket may have such times, or not. */
static inline void random_due(struct random_command *r, const char *bucket,
                              struct buf *out)
{
    struct command_due times[3];
    uint64_t position = r->index << 20, changes = random_draw(r, 3) << 20;
    char keys[3][32];

    if (random_draw(r, 2) == 0) {
        COMMAND(out, DUE_RULES, .bucket = bytes_of(bucket),
                .rules = random_draw(r, 4), .position = position);
        return;
    }
    for (int i = 0; i < 3; i++) {
        times[i].key = bytes_of(random_key(r, keys[i]));
        times[i].at_ms = random_draw(r, 3) * r->time_ms;
    }
    changes = changes < position ? position - changes : 0;
    COMMAND(out, DUE_TIMES, .bucket = bytes_of(bucket), .position = position,
            .changes = changes, .items = COMMAND_LIST(times, 3));
}

/* A command of the registry. */
static inline void random_registry(struct random_command *r, struct buf *out)
{
    uint8_t hash[META_TOKEN_HASH] = {(uint8_t)random_draw(r, 4)};
    struct command_server_update u = {.format = 2};
    uint32_t server = 1 + (uint32_t)random_draw(r, 9);
    uint32_t uses = 1 + (uint32_t)random_draw(r, 3);

    switch (random_draw(r, 14)) {
        case 0:
            random_server(r, true, out);
            break;
        case 1:
        case 2:
            COMMAND(out, TOKEN_CREATE, .token = hash, .uses = uses,
                    .expires_ms = r->time_ms + 1 + random_draw(r, 200),
                    .note = bytes_of("t"), .time_ms = r->time_ms);
            break;
        case 3:
            COMMAND(out, TOKEN_REVOKE, .token = hash);
            break;
        case 4:
        case 5:
        case 6:
            random_server(r, false, out);
            break;
        case 7:
            u.address = bytes_of(random_draw(r, 2) == 0 ? "h:1" : NULL);
            u.zone = bytes_of(random_draw(r, 2) == 0 ? "d" : NULL);
            u.roles = (uint32_t)random_draw(r, META_SERVER_ROLES + 1);
            encode_server_update(out, server, &u);
            break;
        case 8:
            COMMAND(out, SERVER_STATE, .server = server,
                    .state = (enum meta_server_state)random_draw(r, 2));
            break;
        case 9:
            COMMAND(out, SERVER_REMOVE, .server = server,
                    .force = random_draw(r, 2) == 0);
            break;
        case 10:
            r->epoch += random_draw(r, 2) == 0;
            COMMAND(out, LAYOUT_CHANGE, .epoch = r->epoch,
                    .revision = random_draw(r, 12), .layout = bytes_of("l"));
            break;
        default:
            random_drive(r, out);
    }
}

/* The put that was begun at @start, with more. */
static inline void random_tagged(struct random_command *r, size_t start,
                                 struct buf *out)
{
    struct command_more more;
    const char *bucket;
    char key[32];

    random_more(r, &more, &bucket, key);
    more.version = 0;
    command_add_more(out, start, &more);
}

/* Append the next command. */
static inline void random_command_next(struct random_command *r,
                                       struct buf *out)
{
    const char *bucket = random_buckets[random_draw(r, 3)];
    char key[32], etag[8], if_match[8], if_none[8];
    struct meta_condition condition = {0};
    struct meta_content content;
    uint8_t bytes[128], upload[META_UPLOAD_ID];
    const struct random_put *from;
    struct random_put *to;
    uint64_t ids[4];
    uint32_t number;
    size_t start = out->len;

    r->time_ms += random_draw(r, 3);
    random_key(r, key);
    random_etag(r, etag);
    if (random_draw(r, 5) == 0) {
        condition.if_match =
            random_draw(r, 2) == 0 ? "*" : random_etag(r, if_match);
    }
    if (random_draw(r, 5) == 0) {
        condition.if_none_match =
            random_draw(r, 2) == 0 ? "*" : random_etag(r, if_none);
    }
    switch (random_draw(r, 37)) {
        case 0:
            COMMAND(out, BUCKET_CREATE, .bucket = bytes_of(bucket),
                    .owner = bytes_of("owner"), .time_ms = r->time_ms);
            break;
        case 1:
            COMMAND(out, BUCKET_DELETE, .bucket = bytes_of(bucket));
            break;
        case 2:
        case 3:
        case 4:
            COMMAND(out, OBJECT_DELETE, .bucket = bytes_of(bucket),
                    .key = bytes_of(key),
                    .condition = command_condition(&condition),
                    .time_ms = r->time_ms);
            break;
        case 5:
            random_objects_delete(r, bucket, out);
            break;
        case 6:
        case 7:
            from = &r->recent[random_draw(r, RANDOM_RECENT)];
            if (from->bucket == NULL) {
                break;
            }
            COMMAND(out, OBJECT_COPY, .src_bucket = bytes_of(from->bucket),
                    .src_key = bytes_of(from->key), .body = from->body,
                    .bucket = bytes_of(bucket), .key = bytes_of(key),
                    .condition = command_condition(&condition),
                    .etag = bytes_of(etag), .attrs = bytes_of("c"),
                    .time_ms = r->time_ms);
            break;
        case 8:
        case 9:
            random_upload(r, upload, &bucket, key);
            COMMAND(out, UPLOAD_CREATE, .bucket = bytes_of(bucket),
                    .key = bytes_of(key), .upload = upload,
                    .attrs = bytes_of("u"), .time_ms = r->time_ms);
            break;
        case 10:
        case 11:
        case 12:
        case 13:
            random_upload(r, upload, &bucket, key);
            random_content(r, &content, bytes);
            number = 1 + (uint32_t)random_draw(r, 4);
            COMMAND(out, PART_PUT, .upload = upload, .number = number,
                    .content = command_content(&content),
                    .etag = bytes_of(etag),
                    .check = bytes_of(random_draw(r, 2) == 0 ? "crc" : NULL),
                    .time_ms = r->time_ms);
            break;
        case 14:
        case 15:
            random_complete(r, bucket, key, &condition, out);
            break;
        case 16:
            random_upload(r, upload, &bucket, key);
            COMMAND(out, UPLOAD_ABORT, .bucket = bytes_of(bucket),
                    .key = bytes_of(key), .upload = upload,
                    .time_ms = r->time_ms);
            break;
        case 17:
            for (int i = 0; i < 4; i++) {
                ids[i] = random_draw(r, 60);
            }
            COMMAND(out, GARBAGE_DONE, .ids = COMMAND_LIST(ids, 4));
            break;
        case 18:
            r->epoch += random_draw(r, 2) == 0;
            COMMAND(out, LAYOUT_SET, .epoch = r->epoch,
                    .layout = bytes_of("layout"));
            break;
        case 19:
        case 20:
        case 21:
        case 22:
        case 23:
            random_registry(r, out);
            break;
        case 24:
            random_config(r, out);
            break;
        case 25:
        case 26:
        case 27:
            random_version(r, bucket, key, out);
            break;
        case 28:
            random_recode(r, out);
            break;
        case 29:
            random_due(r, bucket, out);
            break;
        case 30:
        case 31:
            random_move(r, out);
            break;
        default:
            random_content(r, &content, bytes);
            number = (uint32_t)random_draw(r, 3);
            if (number == 0) {
                random_sliced(r, &content, bytes);
            }
            COMMAND(out, OBJECT_PUT, .bucket = bytes_of(bucket),
                    .key = bytes_of(key),
                    .condition = command_condition(&condition),
                    .content = command_content(&content),
                    .etag = bytes_of(etag), .attrs = bytes_of("attrs"),
                    .time_ms = r->time_ms);
            if (random_draw(r, 4) == 0) {
                random_tagged(r, start, out);
            }
            to = &r->recent[r->puts++ % RANDOM_RECENT];
            to->bucket = bucket;
            snprintf(to->key, sizeof to->key, "%s", key);
            to->body = r->index * 1024 + r->position;
            to->run = number == 0 ? r->shared : r->run;
    }
    if (out->len == start) {
        COMMAND(out, BUCKET_CREATE, .bucket = bytes_of(bucket),
                .owner = bytes_of("owner"), .time_ms = r->time_ms);
    }
}

/* Give an entry of @count of them (free()). */
static inline uint8_t *random_entry(struct random_command *r, size_t count,
                                    size_t *len)
{
    struct buf all = {0};
    size_t *ends = mem_calloc(count, sizeof *ends);
    uint8_t *p, *at;

    for (size_t i = 0; i < count; i++) {
        r->position = i;
        random_command_next(r, &all);
        ends[i] = all.len;
    }
    r->index++;
    *len = command_batch_size(count, all.len);
    p = mem_alloc(*len);
    at = command_batch_head(p, count);
    for (size_t i = 0; i < count; i++) {
        size_t from = i > 0 ? ends[i - 1] : 0;
        at = command_batch_put(at, all.data + from, ends[i] - from);
    }
    free(ends);
    buf_free(&all);
    return p;
}

#endif
