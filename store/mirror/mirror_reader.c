#include "store/mirror/mirror_reader.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/threads/patience.h"
#include "base/wire.h"
#include "meta/command/partition.h"
#include "store/mirror/chain.h"

#define PROGRESS_MS 2000

struct mirror_reader {
    struct mirror_folders folders;
    const struct listed *files;
    struct stream_head server;
    struct meta_source source;
    bool *refused;       /* for each stream: it is a base that cannot be read */
    bool *passed_over;   /* likewise: it is a base that serves no moment */
    struct err unlisted; /* why a folder could not be listed, or "" */
    bool reads_bases;
    struct chain chain;
    unsigned of_its_era; /* the servers with a base of the chain's era */
    uint64_t eras[META_PARTITIONS_MAX]; /* of the bases that were given */
    /* Of the chain's fragments. */
    uint64_t done_bytes, total_bytes, said_ms;
};

/* ---- finding ---- */

static char *folder_in(const char *dir)
{
    char *path = mem_printf("%s/" MIRROR_FOLDER, dir);
    struct stat folder;

    if (patience_stat(path, &folder) == ERR_NOT_FOUND) {
        free(path);
        path = mem_strdup(dir);
    }
    return path;
}

/* Takes the newest files on the folders @own, and checks all folders. */
static int find_server(struct mirror_reader *r, uint64_t own, struct err *err)
{
    const struct listing *all = &r->folders.listing;
    struct stream_head head;

    for (size_t i = all->count; i-- > 0 && r->files == NULL;) {
        const struct listed *s = &all->items[i];
        if (s->name.kind == STREAM_FILES &&
            ((s->finished & own) != 0 || own == 0) &&
            stream_peek(&r->folders, s, &r->server, NULL) == 0) {
            r->files = s;
        }
    }
    if (r->files == NULL) {
        return mirror_reader_check_listed(r, err) != 0
                   ? ERR_IO
                   : err_set(err, ERR_NOT_FOUND,
                             "the drives have no mirror of the catalogue");
    }
    for (size_t i = 0; i < all->count; i++) {
        const struct listed *s = &all->items[i];
        uint64_t in = s->finished | s->unfinished;
        if (stream_peek(&r->folders, s, &head, NULL) == 0 &&
            (memcmp(head.cluster, r->server.cluster, sizeof head.cluster) !=
                 0 ||
             ((in & own) != 0 && head.server != 0 &&
              head.server != r->server.server))) {
            return err_set(err, ERR_MISMATCH,
                           "%s and %s belong to different %s",
                           r->folders.dirs[__builtin_ctzll(r->files->finished)],
                           r->folders.dirs[__builtin_ctzll(in)],
                           memcmp(head.cluster, r->server.cluster,
                                  sizeof head.cluster) != 0
                               ? "stores"
                               : "servers");
        }
    }
    return 0;
}

int mirror_reader_open(const char *const *dirs, size_t own_count, size_t count,
                       struct mirror_reader **out, struct err *err)
{
    struct mirror_reader *r;
    uint64_t own = 0;
    int rc;

    if (count > MIRROR_FOLDERS_MAX) {
        return err_set(err, ERR_BAD_INPUT, "drive: give at most %d folders",
                       MIRROR_FOLDERS_MAX);
    }
    r = mem_alloc(sizeof *r);
    for (size_t i = 0; i < count; i++) {
        struct err why;
        own |= (uint64_t)(i < own_count) << i;
        r->folders.dirs[r->folders.count++] = folder_in(dirs[i]);
        if (listing_read(&r->folders.listing, r->folders.dirs[i], (unsigned)i,
                         &why) != 0) {
            log_errf(LOG_WARN, "a drive cannot be read", "%s", why.text);
            r->unlisted = why;
        }
    }
    r->refused = mem_calloc(r->folders.listing.count + 1, sizeof *r->refused);
    r->passed_over =
        mem_calloc(r->folders.listing.count + 1, sizeof *r->passed_over);
    rc = find_server(r, own, err);
    if (rc != 0) {
        mirror_reader_free(r);
        return rc;
    }
    *out = r;
    return 0;
}

void mirror_reader_free(struct mirror_reader *r)
{
    if (r == NULL) {
        return;
    }
    for (size_t i = 0; i < r->folders.count; i++) {
        free((char *)r->folders.dirs[i]);
    }
    listing_free(&r->folders.listing);
    chain_close(&r->chain);
    free(r->refused);
    free(r->passed_over);
    free(r);
}

const struct stream_head *mirror_reader_server(const struct mirror_reader *r)
{
    return &r->server;
}

int mirror_reader_check_listed(const struct mirror_reader *r, struct err *err)
{
    return r->unlisted.text[0] == '\0'
               ? 0
               : err_set(err, ERR_IO,
                         "%s; that drive may have a newer mirror. If it is "
                         "lost, put an empty folder in its place",
                         r->unlisted.text);
}

static const struct listed *newest_of(const struct mirror_reader *r,
                                      uint32_t server, enum stream_kind kind,
                                      unsigned partition,
                                      struct stream_head *head)
{
    const struct listing *all = &r->folders.listing;

    for (size_t i = all->count; i-- > 0;) {
        const struct listed *s = &all->items[i];
        if (s->name.kind == kind && s->name.partition == partition &&
            s->finished != 0 && stream_peek(&r->folders, s, head, NULL) == 0 &&
            head->server == server) {
            return s;
        }
    }
    return NULL;
}

bool mirror_reader_files_of(const struct mirror_reader *r, uint32_t server,
                            struct stream_head *out)
{
    return newest_of(r, server, STREAM_FILES, 0, out) != NULL;
}

/* ---- the root key ---- */

struct found_shares {
    struct share shares[SHARE_THRESHOLD_MAX];
    unsigned count, needed;
};

static void find_shares(const struct mirror_reader *r, const struct listed *s,
                        struct found_shares *out)
{
    *out = (struct found_shares){.needed = SHARE_THRESHOLD_MAX};
    for (size_t i = 0; i < r->folders.count && out->count < out->needed; i++) {
        struct share *share = &out->shares[out->count];
        struct stream_head head;
        bool is_new = true;
        int fd;
        if (fragment_open(r->folders.dirs[i], &s->name, &fd, &head, share,
                          NULL) != 0) {
            continue;
        }
        close(fd);
        for (unsigned n = 0; n < out->count; n++) {
            is_new = is_new && out->shares[n].number != share->number;
        }
        out->count += is_new;
        out->needed = head.k;
    }
}

void mirror_reader_add_keys(const struct mirror_reader *r,
                            struct root_keys *keys)
{
    const struct listing *all = &r->folders.listing;
    uint8_t key[ROOT_KEY], mark[ROOT_MARK];
    struct found_shares found;

    for (size_t i = 0; i < all->count; i++) {
        if (all->items[i].name.kind != STREAM_KEY) {
            continue;
        }
        find_shares(r, &all->items[i], &found);
        shares_combine(found.shares, found.count, key);
        root_key_mark(key, mark);
        if (memcmp(mark, all->items[i].name.mark, ROOT_MARK) == 0) {
            root_keys_add(keys, key);
        }
    }
    mem_wipe(key, sizeof key);
    mem_wipe(&found, sizeof found);
}

/* A record begins with the mark and the round, which together name a split. */
#define SPLIT_BYTES (ROOT_MARK + sizeof(uint64_t))
#define RECORD_BYTES (SPLIT_BYTES + sizeof(uint16_t) + 1)

void mirror_reader_list_shares(const struct mirror_reader *r, struct buf *list)
{
    const struct listing *all = &r->folders.listing;
    struct found_shares found;

    for (size_t i = 0; i < all->count; i++) {
        const struct listed *s = &all->items[i];
        if (s->name.kind != STREAM_KEY) {
            continue;
        }
        find_shares(r, s, &found);
        for (unsigned n = 0; n < found.count; n++) {
            buf_append(list, s->name.mark, ROOT_MARK);
            put_u64(list, s->name.sequence);
            put_u16(list, found.shares[n].number);
            put_u8(list, (uint8_t)found.needed);
        }
    }
    mem_wipe(&found, sizeof found);
}

static unsigned count_shares(const struct buf *list, const uint8_t *split)
{
    bool *seen = mem_calloc(UINT16_MAX + 1, sizeof *seen);
    unsigned count = 0;

    for (size_t at = 0; at + RECORD_BYTES <= list->len; at += RECORD_BYTES) {
        const uint8_t *record = list->data + at;
        if (memcmp(record, split, SPLIT_BYTES) == 0) {
            uint16_t number = load_u16(record + SPLIT_BYTES);
            count += !seen[number];
            seen[number] = true;
        }
    }
    free(seen);
    return count;
}

bool mirror_reader_shares_suffice(const struct buf *list, const uint8_t *mark)
{
    for (size_t at = 0; at + RECORD_BYTES <= list->len; at += RECORD_BYTES) {
        const uint8_t *record = list->data + at;
        if (memcmp(record, mark, ROOT_MARK) == 0 &&
            count_shares(list, record) >= record[RECORD_BYTES - 1]) {
            return true;
        }
    }
    return false;
}

static int refuse_key(const struct mirror_reader *r, struct err *err)
{
    const struct listing *all = &r->folders.listing;
    unsigned count = 0, needed = 0;
    struct found_shares found;

    for (size_t i = 0; i < all->count; i++) {
        const struct stream_name *name = &all->items[i].name;
        if (name->kind == STREAM_KEY &&
            memcmp(name->mark, r->files->name.mark, ROOT_MARK) == 0) {
            find_shares(r, &all->items[i], &found);
            needed = found.count > count ? found.needed : needed;
            count = found.count > count ? found.count : count;
        }
    }
    mem_wipe(&found, sizeof found);
    if ((count == 0 || count >= needed) && r->folders.roots->count > 0) {
        return err_set(err, ERR_DENIED,
                       "the mirror needs the store's root key, but another one "
                       "was given; if the key was replaced, give the new one, "
                       "and the old one on a second line");
    }
    if (count == 0 || count >= needed) {
        return err_set(err, ERR_DENIED,
                       "the mirror needs the store's root key, which was not "
                       "given: pass it with the same option as before, such as "
                       "--master-key FILE");
    }
    return err_set(err, ERR_DENIED,
                   "the root key needs the shares of %u drives, but %u %s "
                   "found: add %s, or put a copy of master.key into the data "
                   "folder",
                   needed, count, count == 1 ? "was" : "were",
                   r->server.server != 0
                       ? "drives of other servers with --other-drive"
                       : "the other drives");
}

int mirror_reader_unlock(struct mirror_reader *r, const struct root_keys *keys,
                         struct buf *frame, struct err *err)
{
    struct stream_reader *files = NULL;
    const uint8_t *p;
    size_t len;
    int rc;

    r->folders.roots = keys;
    rc = stream_open(&r->folders, r->files, &files, err);
    if (rc == 0 && stream_next(files, &p, &len)) {
        buf_append(frame, p, len);
    } else if (rc == 0) {
        rc = err_set(err, ERR_CORRUPT, "it is damaged on too many drives");
    }
    stream_reader_free(files);
    if (rc == ERR_DENIED) {
        return refuse_key(r, err);
    }
    return rc == 0 ? 0 : err_wrap(err, rc, "the mirror of the catalogue");
}

/* ---- the source ---- */

static void progress(void *arg, uint64_t bytes)
{
    struct mirror_reader *r = arg;
    uint64_t now = clock_mono_ms();

    r->done_bytes += bytes;
    if (now - r->said_ms >= PROGRESS_MS && r->done_bytes <= r->total_bytes) {
        log_errf(LOG_INFO, "recovering the catalogue",
                 "partition %u of %u: %u%%", r->chain.head.name.partition + 1,
                 r->server.partitions,
                 (unsigned)(r->done_bytes * 100 / r->total_bytes));
        r->said_ms = now;
    }
}

static bool reaches_further(const struct chain *a, const struct chain *b)
{
    const struct copy_reach one = chain_reach(a), other = chain_reach(b);

    return copy_order_of(&one, &other, 1) == COPY_IS_NEWER;
}

static bool has_server(const struct buf *servers, uint32_t server)
{
    for (size_t at = 0; at < servers->len; at += 4) {
        if (load_u32(servers->data + at) == server) {
            return true;
        }
    }
    return false;
}

static void refuse(struct mirror_reader *r, const struct listed *s,
                   struct err *why)
{
    char name[FRAGMENT_NAME_MAX];

    fragment_name(&s->name, false, name);
    err_wrap(why, ERR_CORRUPT, "%s", name);
    log_errf(LOG_WARN, "a base of the catalogue cannot be read", "%s",
             why->text);
    r->refused[s - r->folders.listing.items] = true;
}

/* Compares the newest bases of all servers, and returns their number. @err says
 * why there is none. */
static unsigned choose(struct mirror_reader *r, unsigned partition,
                       uint64_t until_ms, bool follows, struct err *err)
{
    const struct listing *all = &r->folders.listing;
    struct buf servers = {0};
    unsigned count = 0;

    chain_close(&r->chain);
    r->chain.base = NULL;
    for (size_t i = all->count; i-- > 0;) {
        struct chain c = {.folders = &r->folders, .base = &all->items[i]};
        struct stream_reader *base = NULL;
        char when[TEXT_TIME_MAX];
        if (c.base->name.kind != STREAM_BASE || c.base->finished == 0 ||
            c.base->name.partition != partition || r->refused[i] ||
            (r->passed_over[i] && until_ms != UINT64_MAX) ||
            stream_peek(&r->folders, c.base, &c.head, err) != 0 ||
            has_server(&servers, c.head.server)) {
            continue;
        }
        if (c.head.made_ms > until_ms) {
            err_set(err, ERR_NOT_FOUND,
                    "the mirror goes back only to %s; older states are deleted "
                    "after --gc-delay, and by an erasure or a rotation of the "
                    "root key. A backup or a continuous backup may still have "
                    "one. With --incomplete, you get the oldest state instead",
                    text_iso8601(c.head.made_ms, when));
        } else if (stream_open(&r->folders, c.base, &base, err) != 0 ||
                   (r->reads_bases &&
                    chain_write_base(&c, "/dev/null", err) == ERR_CORRUPT)) {
            refuse(r, c.base, err);
        } else {
            put_u32(&servers, c.head.server);
            if (count++ == 0 || c.head.era > r->chain.head.era) {
                r->of_its_era = 1;
            } else {
                r->of_its_era += c.head.era == r->chain.head.era;
            }
            if (follows) {
                chain_follow(&c);
            }
            if (r->chain.base == NULL || reaches_further(&c, &r->chain)) {
                struct chain worse = r->chain;
                r->chain = c;
                c = worse;
            }
            chain_close(&c);
        }
        stream_reader_free(base);
    }
    buf_free(&servers);
    return count;
}

void mirror_reader_read_bases(struct mirror_reader *r)
{
    r->reads_bases = true;
}

const struct chain *mirror_reader_choose(struct mirror_reader *r,
                                         unsigned partition, bool follows,
                                         unsigned *count, struct err *err)
{
    err_set(err, ERR_NOT_FOUND, "the drives have no base of the catalogue");
    *count = choose(r, partition, UINT64_MAX, follows, err);
    return &r->chain;
}

unsigned mirror_reader_current(const struct mirror_reader *r)
{
    return r->of_its_era;
}

static int give_base(void *arg, unsigned partition, uint64_t until_ms,
                     const char *path, uint64_t *made_ms, struct err *err)
{
    struct mirror_reader *r = arg;
    struct err why = {"the drives have no base of it"};
    uint64_t base, journals;
    int rc = ERR_CORRUPT;

    while (rc == ERR_CORRUPT) {
        if (choose(r, partition, until_ms, true, &why) == 0) {
            return err_set(err, ERR_NOT_FOUND,
                           "partition %u of the catalogue: %s", partition,
                           why.text);
        }
        chain_bytes(&r->chain, &base, &journals);
        r->chain.progress = progress;
        r->chain.arg = r;
        r->done_bytes = 0;
        r->total_bytes = base + journals;
        rc = chain_write_base(&r->chain, path, &why);
        if (rc == ERR_CORRUPT) {
            refuse(r, r->chain.base, &why);
        }
    }
    *made_ms = r->chain.head.made_ms;
    r->eras[partition] = r->chain.head.era;
    return rc == 0 ? 0 : err_set(err, rc, "%s", why.text);
}

static bool pass_over(void *arg, unsigned partition, uint64_t until_ms)
{
    struct mirror_reader *r = arg;
    const size_t given = (size_t)(r->chain.base - r->folders.listing.items);
    struct chain kept = r->chain;
    struct err why;

    r->chain = (struct chain){.base = NULL};
    r->passed_over[given] = true;
    r->passed_over[given] = choose(r, partition, until_ms, false, &why) > 0;
    chain_close(&r->chain);
    r->chain = kept;
    return r->passed_over[given];
}

static int give_entries(void *arg, unsigned partition, uint64_t after,
                        meta_source_fn *fn, void *fn_arg, struct err *err)
{
    const struct mirror_reader *r = arg;

    (void)partition;
    return chain_entries(&r->chain, after, fn, fn_arg, err);
}

/* Returns the time of the oldest base of @partition that can be opened, or 0. A
 * date that has yet to come counts only if no base has another. */
static uint64_t oldest_base_ms(const struct mirror_reader *r,
                               unsigned partition)
{
    const struct listing *all = &r->folders.listing;
    uint64_t ahead_ms = 0;

    for (size_t i = 0; i < all->count; i++) {
        const struct listed *s = &all->items[i];
        struct stream_reader *base;
        if (s->name.kind == STREAM_BASE && s->finished != 0 &&
            s->name.partition == partition &&
            stream_open(&r->folders, s, &base, NULL) == 0) {
            uint64_t made_ms = stream_head_of(base)->made_ms;
            stream_reader_free(base);
            if (made_ms <= clock_real_ms()) {
                return made_ms;
            }
            ahead_ms = ahead_ms != 0 ? ahead_ms : made_ms;
        }
    }
    return ahead_ms;
}

static uint64_t give_beginning(void *arg)
{
    const struct mirror_reader *r = arg;
    uint64_t begins_ms = 0;

    for (unsigned i = 0; i < r->server.partitions; i++) {
        uint64_t made_ms = oldest_base_ms(r, i);
        begins_ms = MAX(begins_ms, made_ms);
    }
    return begins_ms;
}

const struct meta_source *mirror_reader_source(struct mirror_reader *r)
{
    r->said_ms = clock_mono_ms();
    r->source = (struct meta_source){.arg = r,
                                     .partitions = r->server.partitions,
                                     .may_lag = r->server.server != 0,
                                     .begins_ms = give_beginning,
                                     .base = give_base,
                                     .pass_over = pass_over,
                                     .entries = give_entries};
    return &r->source;
}

bool mirror_reader_has_read(const struct mirror_reader *r, uint32_t server)
{
    for (unsigned i = 0; i < r->server.partitions; i++) {
        struct stream_head head;
        const struct listed *base = newest_of(r, server, STREAM_BASE, i, &head);
        if (base == NULL || r->refused[base - r->folders.listing.items] ||
            head.era != r->eras[i]) {
            return false;
        }
    }
    return true;
}

uint64_t mirror_reader_earlier_ms(const struct mirror_reader *r)
{
    const struct listing *all = &r->folders.listing;
    uint64_t given_ms = UINT64_MAX, earlier_ms = UINT64_MAX;

    for (size_t i = 0; i < all->count; i++) {
        const struct listed *s = &all->items[i];
        struct stream_head head;
        if (s->name.kind != STREAM_BASE || s->finished == 0 || r->refused[i] ||
            s->name.partition >= r->server.partitions ||
            stream_peek(&r->folders, s, &head, NULL) != 0) {
            continue;
        }
        if (head.era < r->eras[s->name.partition]) {
            earlier_ms = MIN(earlier_ms, head.made_ms);
        } else {
            given_ms = MIN(given_ms, head.made_ms);
        }
    }
    return earlier_ms < given_ms ? given_ms - 1 : 0;
}
