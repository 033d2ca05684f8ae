/* command_golden.h: collects samples of commands for a golden file, and checks
 * what they decode to. Include it after cmocka.h.
 *
 * A test encodes a command into `out`, and then lists its decoded fields with
 * SAMPLE. Every field that is not listed must be zero or NULL. The values of
 * one sample differ from each other and fill their fields, so that a field that
 * moves or changes its width changes the bytes.
 */
#ifndef GODWIT_TESTS_COMMAND_GOLDEN_H
#define GODWIT_TESTS_COMMAND_GOLDEN_H

#include <string.h>

#include "base/err.h"
#include "base/wire.h"
#include "meta/command/command_decode.h"
#include "tests/lib/golden.h"

#define U32(n) (0x21324300u + (n))
#define U64(n) (UINT64_C(0x1122334455667700) + (n))
#define TIME U64(0xa0)
#define LATER U64(0xb0)
#define NEAR_TIME UINT64_C(0x019a2b3c4d5e) /* for times of at most 46 bits */
/* An id, hash or key of up to 32 bytes. */
#define ID(name) ((const uint8_t *)name "-0123456789ABCDEFGHIJKLMNOPQRSTU")
/* A string literal as two arguments, as decoded bytes, and as a buffer. */
#define BLOB(s) s, sizeof(s) - 1
#define B(s)                                \
    {                                       \
        (const uint8_t *)(s), sizeof(s) - 1 \
    }
#define BUF(s) (&(const struct buf){.data = (void *)(s), .len = sizeof(s) - 1})

#define SAMPLE(name, ...)                                                    \
    add_sample(&(const struct command){.type = COMMAND_##name, __VA_ARGS__}, \
               __LINE__)
/* Checks the items of the last sample. */
#define ITEMS(...)                                                   \
    check_items((const struct command_item[]){__VA_ARGS__},          \
                sizeof((const struct command_item[]){__VA_ARGS__}) / \
                    sizeof(struct command_item))

static struct {
    struct buf next;     /* the sample that is being encoded */
    struct buf all;      /* a blob for each sample */
    struct command last; /* points into @all */
    int line;            /* of the last sample */
} samples;
static struct buf *const out = &samples.next;

static inline void check_field(bool same, const char *field)
{
    if (!same) {
        fail_msg("the sample of %s in line %d decodes to another %s",
                 command_name((int)samples.last.type), samples.line, field);
    }
}

static inline bool same_id(const void *a, const void *b, size_t len)
{
    return a == NULL || b == NULL ? a == b : memcmp(a, b, len) == 0;
}

static inline bool same_bytes(struct command_bytes a, struct command_bytes b)
{
    return a.len == b.len && same_id(a.p, b.p, a.len);
}

#define SAME(f) check_field(have->f == want->f, #f)
#define SAME_BYTES(f) check_field(same_bytes(have->f, want->f), #f)
#define SAME_ID(f, len) check_field(same_id(have->f, want->f, len), #f)

static inline void check_numbers(const struct command *have,
                                 const struct command *want)
{
    SAME(type);
    SAME(kind);
    SAME(size_bytes);
    SAME(time_ms);
    SAME(body);
    SAME(part_min);
    SAME(number);
    SAME(epoch);
    SAME(count);
    SAME(expires_ms);
    SAME(revision);
    SAME(uses);
    SAME(server);
    SAME(roles);
    SAME(format);
    SAME(drive);
    SAME(weight);
    SAME(state);
    SAME(force);
    SAME(alone);
    SAME(config);
    SAME(version);
    SAME(lock);
    SAME(retain_ms);
    SAME(hold);
    SAME(bypass);
    SAME(locked);
    SAME(versioned);
    SAME(posted);
    SAME(copied);
    SAME(run_hi);
    SAME(run_lo);
    SAME(device);
    SAME(sequence);
    SAME(floor);
    SAME(mark);
    SAME(replica.site);
    SAME(replica.origin);
    SAME(replica.modified_ms);
    SAME(replica.here);
    SAME(replica.stamp);
    SAME(replica.how);
    SAME(replica.id_len);
    SAME(replica.name);
    SAME(replica.moved);
    SAME(request);
    SAME(begin);
    SAME(end);
    SAME(sees_copies);
    SAME(kept);
    SAME(audit_set);
    SAME(audit.level);
    SAME(audit.hash_keys);
    SAME(audit.keep_ms);
    SAME(ticket);
    SAME(flags);
    SAME(timeline);
    SAME(evidence);
    SAME(partition);
    SAME(after);
    SAME(upto);
}

/* The items, the actor and the amounts have readers of their own. */
static inline void check_bytes(const struct command *have,
                               const struct command *want)
{
    SAME_BYTES(bucket);
    SAME_BYTES(key);
    SAME_BYTES(src_bucket);
    SAME_BYTES(src_key);
    SAME_BYTES(owner);
    SAME_BYTES(if_match);
    SAME_BYTES(if_none_match);
    SAME_BYTES(etag);
    SAME_BYTES(attrs);
    SAME_BYTES(check);
    SAME_BYTES(content);
    SAME_BYTES(name);
    SAME_BYTES(address);
    SAME_BYTES(endpoint);
    SAME_BYTES(zone);
    SAME_BYTES(note);
    SAME_BYTES(access_key);
    SAME_BYTES(secret);
    SAME_BYTES(versions);
    SAME_BYTES(tags);
    SAME_BYTES(settings);
    SAME_BYTES(field);
    SAME_BYTES(value);
    SAME_BYTES(reason);
    SAME_BYTES(by);
    SAME_BYTES(rules);
    SAME_ID(upload, META_UPLOAD_ID);
    SAME_ID(cluster, META_CLUSTER_ID);
    SAME_ID(from, META_ROOT_MARK);
    SAME_ID(to, META_ROOT_MARK);
    SAME_ID(token, META_TOKEN_HASH);
    SAME_ID(fingerprint, META_FINGERPRINT);
    SAME_ID(uuid, META_DRIVE_UUID);
    SAME_ID(code, META_CODE_HASH);
    SAME_ID(replica.id, want->replica.id_len);
}

static inline void add_sample(const struct command *want, int line)
{
    size_t len = out->len;
    struct err err = {0};

    put_blob(&samples.all, out->data, len);
    buf_free(out);
    samples.line = line;
    if (command_decode(samples.all.data + samples.all.len - len, len,
                       &samples.last, &err) != 0) {
        fail_msg("the sample in line %d: %s", line, err.text);
    }
    check_numbers(&samples.last, want);
    check_bytes(&samples.last, want);
}

static inline void check_items(const struct command_item *items, size_t count)
{
    size_t at = 0;

    check_field(samples.last.count == count, "count");
    for (size_t i = 0; i < count; i++) {
        struct command_item item;
        const struct command_item *have = &item, *want = &items[i];

        command_item(&samples.last, &at, &item);
        SAME_BYTES(key);
        SAME_BYTES(etag);
        SAME(number);
        SAME(id);
        SAME(weight);
        SAME_ID(uuid, META_DRIVE_UUID);
        SAME(version);
        SAME(modified_ms);
        SAME(size_bytes);
        SAME(due_ms);
        SAME(how);
    }
}

/* Compares the samples so far with the file at @path, and frees them. */
static inline void assert_samples(const char *path)
{
    assert_golden(path, &samples.all);
    buf_free(&samples.all);
}

#endif
