/* Reads the mirror of a running server with the readers of a recovery. */
#include <string.h>
#include <unistd.h>

#include "base/mem.h"
#include "meta/meta.h"
#include "object/drives.h"
#include "store/keys/master_keys.h"
#include "store/mirror/chain.h"
#include "store/mirror/mirror_private.h"
#include "store/store.h"

/* A server that has the key can check a share without those of other servers.
 */
static bool has_right_share(struct mirror *m, const struct mirror_status *s,
                            size_t drive, const struct root_keys *keys)
{
    const uint8_t *root = root_keys_find(keys, s->shares.mark);
    struct share both[2];
    struct stream_head head;
    int fd;
    bool has =
        root != NULL && fragment_open(mirror_drive_dir(m->drives[drive]),
                                      &s->shares, &fd, &head, both, NULL) == 0;

    if (has) {
        close(fd);
        both[1] = share_of(root, s->shares.sequence, s->key_threshold,
                           drives_id(m->store->drives, drive) + 1);
        has = memcmp(&both[0], &both[1], sizeof *both) == 0;
    }
    mem_wipe(both, sizeof both);
    return has;
}

/* A recovery passes over a base that it cannot open. But the older one that it
 * takes instead is kept only for --gc-delay. */
static bool has_newest_base(const struct chain *c)
{
    return c->base == listing_newest(&c->folders->listing, STREAM_BASE,
                                     c->head.name.partition);
}

int mirror_check(struct mirror *m, const struct mirror_status *s,
                 unsigned partition, bool (*pace)(void *arg, uint64_t bytes),
                 void *arg, struct err *err)
{
    const char *dirs[MIRROR_FOLDERS_MAX];
    struct mirror_reader *r = NULL;
    struct prospect p = {.status = 0};
    struct journal_state open;
    struct master_roots roots;
    struct meta_stats log;
    unsigned count = 0;
    int rc = 0;

    meta_stats(m->parts[partition].meta, &log);
    journal_written(m->parts[partition].journal, &open);
    master_keys_roots(m->store, &roots);
    for (uint64_t left = s->serving; left != 0 && rc == 0; left &= left - 1) {
        size_t i = (size_t)__builtin_ctzll(left);
        dirs[count++] = mirror_drive_dir(m->drives[i]);
        if (s->shared >> i & 1 && !has_right_share(m, s, i, &roots.keys)) {
            rc = err_set(err, ERR_CORRUPT,
                         "%s: its share of the root key is damaged",
                         dirs[count - 1]);
        }
    }
    if (rc == 0 &&
        (rc = mirror_reader_open(dirs, count, count, &r, err)) == 0) {
        /* If the shares here yield the key, nothing else is used. */
        roots.keys.count *= !s->prospect.yields_key;
        prospect_find(r, &roots.keys, NULL, &p);
        rc = p.status != 0 ? err_set(err, p.status, "%s", p.why.text) : 0;
    }
    if (rc == 0) {
        struct chain c =
            *mirror_reader_choose(r, partition, false, &count, err);
        struct chain files = {c.folders,
                              listing_find(&c.folders->listing, &p.server.name),
                              p.server, .open = p.server.name.sequence};
        c.pace = pace;
        c.arg = arg;
        c.open = open.stream.name.sequence;
        c.open_bytes = open.stream.bytes;
        chain_follow(&c);
        if (count == 0 || !has_newest_base(&c) || !chain_is_intact(&files) ||
            !chain_is_intact(&c) ||
            (c.terms.last.index < open.first &&
             c.terms.last.index < log.applied_index)) {
            rc = err_set(err, ERR_CORRUPT, "the mirror is damaged on a drive");
        }
        chain_close(&c);
    }
    mirror_reader_free(r);
    mem_wipe(&roots, sizeof roots);
    return rc;
}

void mirror_mend(struct mirror *m, unsigned partition)
{
    atomic_store(&m->damaged[partition], true);
}
