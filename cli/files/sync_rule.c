#include "cli/files/sync_rule.h"

#include <string.h>

#include "crypto/digest.h"

#define OPENED_US 500000u /* between the stamps of ciphertext and plaintext */

constexpr uint64_t COARSE_TICK_MS = 2000; /* of FAT */

uint64_t sync_rule_time_with_hash_ns(uint64_t time_ms, uint64_t hash)
{
    return time_ms / 1000 * 1000000000 + hash % 1000000 * 1000;
}

uint64_t sync_rule_stamp_ns(uint64_t time_ms, const char *etag,
                            const struct folder_file *f, bool opened)
{
    uint64_t hash = crc64nvme(f->size, etag, strlen(etag)) + opened * OPENED_US;

    hash += f->ctime_ns / 1000000 / SYNC_TICK_MS;
    return sync_rule_time_with_hash_ns(time_ms, hash);
}

static bool is_stamped(const struct sync_rule *r, const struct folder_file *f,
                       const struct sync_entry *object)
{
    return f->mtime_ns ==
           sync_rule_stamp_ns(object->time_ms, object->etag, f, r->opens);
}

enum sync_verdict sync_rule_judge(const struct sync_rule *r,
                                  const struct sync_entry *source,
                                  const struct sync_entry *target,
                                  bool is_recorded)
{
    bool same;

    if (!target->file.regular) {
        return SYNC_COPY;
    }
    if (r->opens) {
        return is_stamped(r, &target->file, source) ? SYNC_SAME : SYNC_COMPARE;
    }
    if (source->file.size != target->file.size) {
        return SYNC_COPY;
    }
    if (r->direction == COPY_ACROSS) {
        same = (is_recorded && !r->checksum) ||
               (source->etag[0] != '\0' &&
                strcmp(source->etag, target->etag) == 0);
    } else if (r->direction == COPY_DOWN) {
        same = !r->checksum && is_stamped(r, &target->file, source);
    } else {
        same = !r->checksum &&
               (is_recorded || is_stamped(r, &source->file, target));
    }
    return same || r->size_only ? SYNC_SAME : SYNC_COMPARE;
}

bool sync_rule_is_settled(const struct folder_file *f, uint64_t now_ms)
{
    bool is_coarse = f->ctime_ns % 1000000000 == 0;

    return f->ctime_ns / 1000000 + (is_coarse ? COARSE_TICK_MS : SYNC_TICK_MS) <
           now_ms;
}

enum extra_step sync_rule_extra(struct extra_facts f)
{
    if (f.is_listed || f.key == PRESENCE_PRESENT) {
        return f.is_same ? EXTRA_DELETE : EXTRA_KEEP_CHANGED;
    }
    /* A new object "a" may hide "a/b" from listings, which is still served. */
    if (f.key == PRESENCE_UNASKED) {
        return EXTRA_LOOK;
    }
    return f.key == PRESENCE_ABSENT ? EXTRA_GONE : EXTRA_KEEP_UNSEEN;
}
