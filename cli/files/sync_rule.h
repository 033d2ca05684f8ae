/* sync_rule.h: decides from two listings what sync must copy, and may delete.
 *
 * docs/reference/SYNC.md states the rules for users.
 *
 * Threads: any; the functions are pure.
 */
#ifndef GODWIT_CLI_SYNC_RULE_H
#define GODWIT_CLI_SYNC_RULE_H

#include "cli/files/copy.h"
#include "cli/transfer/folder.h"

/* Stamping changes the ctime that the stamp covers. A tick is long enough to do
 * that within one, also over a network, and short enough to wait for. */
#define SYNC_TICK_MS 50

/* A file or an object. */
struct sync_entry {
    char *name;              /* below the folder or prefix, not sealed */
    struct folder_file file; /* of an object, only size and regular are set */
    char *key;               /* as the store has it */
    char *etag;
    uint64_t time_ms;
};

struct sync_rule {
    enum copy_direction direction;
    bool opens; /* the files are the objects' plaintext */
    bool size_only, checksum;
};

enum sync_verdict {
    SYNC_SAME,
    SYNC_COPY,
    SYNC_COMPARE /* only checksums can tell */
};

/* @is_recorded says that an earlier run has found these very two to be equal
 * (sync_record.h). */
enum sync_verdict sync_rule_judge(const struct sync_rule *r,
                                  const struct sync_entry *source,
                                  const struct sync_entry *target,
                                  bool is_recorded);

/* Returns true if each edit of @f after @now_ms will change its ctime. An edit
 * within one tick of the disk's clock does not. */
bool sync_rule_is_settled(const struct folder_file *f, uint64_t now_ms);

/* What --delete knows after the copies of an object that the source lacks. */
struct extra_facts {
    bool is_listed;    /* in a second listing */
    enum presence key; /* it matters only if the object is not listed */
    bool is_same;      /* it has the ETag and the time of the first listing */
};

enum extra_step {
    EXTRA_LOOK, /* ask for the key, and decide again */
    EXTRA_DELETE,
    EXTRA_GONE,
    EXTRA_KEEP_CHANGED,
    EXTRA_KEEP_UNSEEN
};

enum extra_step sync_rule_extra(struct extra_facts f);

/* Returns the second of @time_ms, with @hash as its microseconds. */
uint64_t sync_rule_time_with_hash_ns(uint64_t time_ms, uint64_t hash);

/* Returns the modification time that marks the file @f as the copy of an
 * object. It has the object's second, and its microseconds are a hash of the
 * ETag, the file's size, and the tick of its ctime. So it also tells apart two
 * objects of the same second, works for sealed objects, whose size and checksum
 * say nothing about the file, and is void after an edit that keeps the time.
 * The @opened copy of an object has another stamp than the stored bytes. */
uint64_t sync_rule_stamp_ns(uint64_t time_ms, const char *etag,
                            const struct folder_file *f, bool opened);

#endif
