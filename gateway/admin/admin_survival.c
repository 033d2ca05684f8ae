/* The member "survives" of /-/status: which losses the objects, the catalogue
 * and the root key would survive together. In doubt, the numbers are too low.
 */
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "base/disk.h"
#include "base/json_write.h"
#include "base/mem.h"
#include "base/wire.h"
#include "cluster/survey.h"
#include "cluster/topics.h"
#include "erasure/map_list.h"
#include "gateway/admin/admin.h"
#include "meta/meta.h"
#include "object/drives.h"
#include "object/object_mend.h"
#include "store/keys/master_keys.h"
#include "store/keys/root_file.h"
#include "store/keys/root_source.h"
#include "store/mirror/mirror.h"
#include "store/store.h"

/* The numbers are sent (docs/internals/WIRE.md). */
enum { HAS_KEY = 1, CONFIRMED = 2, PROVIDED = 4 };
enum {
    WORKS = 1,
    HUNG = 2,
    READ_ONLY = 4,
    INSIDE = 8,
    SHARE = 16,
    DATA = 32,
    VOTES = 64
};

static bool is_traced(uint64_t disk)
{
    return disk != 0 && disk != disk_untraced_id();
}

/* A folder whose disk is not known may lie on any of this server's disks. At
 * worst it is the one with the most drives, or else that of the @data folder.
 */
static uint64_t busiest_disk(struct drives *drives, uint64_t data)
{
    uint64_t disks[DRIVES_MAX], busiest = data;
    size_t most = 0;

    for (size_t i = 0; i < drives_count(drives); i++) {
        struct shard_store_stats s;
        size_t same = 0;
        drives_stats(drives, i, &s);
        disks[i] = s.disk;
        for (size_t n = 0; n <= i; n++) {
            same += disks[n] == s.disk;
        }
        if (is_traced(s.disk) && same > most) {
            most = same;
            busiest = s.disk;
        }
    }
    return busiest;
}

static int answer(void *arg, const uint8_t *question, size_t len,
                  struct buf *out, struct err *err)
{
    struct store *store = arg;
    struct mirror_status m;
    uint64_t data, busiest;
    int breaks; /* so many lost drives can break the mirror */

    (void)question, (void)len;
    if (!atomic_load(&store->ready)) {
        return err_set(err, ERR_BUSY, "it is not ready");
    }
    mirror_status(store->mirror, &m);
    breaks = m.contents == 0 || m.prospect.status != 0
                 ? 0
                 : (int)(m.prospect.drives - m.prospect.needed) + 1;
    data = drives_measure(store->options->data).id;
    busiest = busiest_disk(store->drives, data);
    put_u8(out, (uint8_t)m.key_threshold);
    put_u64(out, m.shares.sequence ^ load_u64(m.shares.mark));
    put_u8(out, (uint8_t)drives_count(store->drives));
    for (size_t i = 0; i < drives_count(store->drives); i++) {
        struct shard_store_stats s;
        unsigned is = (m.late >> i & 1) * HUNG | (m.inside >> i & 1) * INSIDE |
                      (m.shared >> i & 1) * SHARE;
        drives_stats(store->drives, i, &s);
        is |= m.serving >> i & 1 && s.state != DRIVE_FAILED ? WORKS : 0;
        is |= s.unwritable ? READ_ONLY : 0;
        breaks -= m.serving >> i & 1 && (is & (WORKS | INSIDE)) != WORKS;
        put_u16(out, s.drive);
        put_u64(out, is_traced(s.disk) ? s.disk : busiest);
        put_u8(out, (uint8_t)is);
    }
    put_u64(out, is_traced(data) ? data : busiest);
    put_u8(out, (uint8_t)MAX(breaks, 0));
    put_u8(out,
           (uint8_t)(root_file_confirmation(store, false, NULL) == 0 ? CONFIRMED
                                                                     : 0) |
               master_keys_has_root(store) * HAS_KEY |
               root_source_is_provided(store) * PROVIDED);
    return 0;
}

const struct topic admin_survival_topic = {TOPIC_SURVIVAL, SURVEY_WAIT_MS,
                                           answer};

struct facts {
    struct folder { /* a drive, or a data folder */
        uint64_t disk;
        unsigned id, is;
    } * all;
    size_t count;
    unsigned key, threshold, shares,
        fitting; /* shares of the first round found */
    uint64_t round;
    int breaking[UINT8_MAX +
                 1]; /* the servers, by the breaks of their mirrors */
};

/* Returns false if the server has not answered. */
static bool take(struct store *store, const struct topic_answer *a,
                 struct facts *f)
{
    struct meta_member members[META_MEMBERS_MAX];
    struct wire_reader in = {0};
    unsigned threshold, count, votes = 0;
    uint64_t round;

    wire_init(&in, a->bytes.data, a->bytes.len);
    threshold = get_u8(&in);
    round = get_u64(&in);
    count = get_u8(&in);
    f->all = mem_realloc(f->all, (f->count + count + 1) * sizeof *f->all);
    while (count-- > 0) {
        struct folder *d = &f->all[f->count++];
        d->id = get_u16(&in);
        d->disk = get_u64(&in);
        d->is = get_u8(&in);
        if (atomic_load(&store->ready) && d->is & WORKS &&
            object_drive_hangs(store->objects, (uint16_t)d->id)) {
            d->is ^= WORKS | HUNG;
        }
        if (d->is & SHARE && f->shares++ == 0) {
            f->round = round;
            f->threshold = threshold;
        }
        f->fitting += round == f->round &&
                      (d->is & (WORKS | SHARE | INSIDE)) == (WORKS | SHARE);
    }
    for (size_t i = meta_members(store->meta, members); i-- > 0;) {
        votes |=
            members[i].server == a->server && members[i].role == META_VOTER;
    }
    f->all[f->count++] = (struct folder){get_u64(&in), 0, DATA | votes * VOTES};
    f->breaking[get_u8(&in)]++;
    f->key |= get_u8(&in);
    return wire_ok(&in);
}

/* Returns the most folders that are @is on the disk of one that is @on. */
static int most_on_a_disk(const struct facts *f, unsigned is, unsigned on)
{
    int most = 0;

    for (const struct folder *a = f->all; a < f->all + f->count; a++) {
        int same = 0;
        for (size_t i = 0; i < f->count && a->is & on; i++) {
            same += f->all[i].disk == a->disk && f->all[i].is & is;
        }
        most = MAX(most, same);
    }
    return most;
}

/* Each disk is a node here. The drives that are @gone count as lost. */
static struct map_survival of_objects(const struct facts *f,
                                      const struct map_list *maps,
                                      unsigned gone)
{
    struct map_drive *list = mem_calloc(f->count, sizeof *list);
    struct map_survival s;
    size_t n = 0;

    for (const struct folder *d = f->all; d < f->all + f->count; d++) {
        list[n] = (struct map_drive){.id = (uint16_t)d->id};
        while (f->all[list[n].node].disk != d->disk) {
            list[n].node++;
        }
        n += (d->is & (WORKS | gone)) == WORKS;
    }
    s = map_list_survives(maps, list, n);
    free(list);
    return s;
}

static void put_numbers(const struct facts *f, const struct map_list *maps,
                        bool sure, bool lost, struct json_writer *w)
{
    struct map_survival all = of_objects(f, maps, 0),
                        rest = of_objects(f, maps, INSIDE);
    int voters = 0, spare = -1, disks;

    for (size_t i = 0; i < f->count; i++) {
        voters += (f->all[i].is & VOTES) != 0;
    }
    /* A restore can do without as many mirrors as half of the voters. */
    for (int breaks = 0, left = voters / 2 + 1; breaks <= UINT8_MAX; breaks++) {
        spare += breaks * MIN(left, f->breaking[breaks]);
        left -= MIN(left, f->breaking[breaks]);
    }
    if (!(f->key & PROVIDED && f->key & CONFIRMED)) {
        spare = f->fitting > 0 ? MIN(spare, (int)f->fitting - (int)f->threshold)
                               : -1;
    }
    /* The catalogue outlasts disks in its mirrors, or on a majority of voters.
     */
    disks = spare < 0 ? 0
                      : spare / MAX(most_on_a_disk(f, WORKS, WORKS), 1) +
                            (most_on_a_disk(f, WORKS, DATA) == 0);
    disks =
        MAX(disks, (voters - 1) / 2 / MAX(most_on_a_disk(f, VOTES, VOTES), 1));
    json_write_u64(w, "drives", sure ? all.drives : 0);
    json_write_u64(w, "disks", sure ? MIN(all.nodes, (unsigned)disks) : 0);
    if (spare < 0 || lost || rest.groups_lost > 0) {
        json_write_raw(w, "drives_with_data_folders", "null");
    } else {
        json_write_u64(w, "drives_with_data_folders",
                       sure ? MIN(rest.drives, (unsigned)spare) : 0);
    }
}

/* The layout keeps each code that was ever chosen, so no object is read. */
static void put_caveats(const struct facts *f, const struct map_list *maps,
                        struct json_writer *w)
{
    int sharing = most_on_a_disk(f, WORKS, WORKS);
    char code[EC_POLICY_TEXT_MAX];

    if (sharing > 1) {
        json_write_textf(
            w, NULL,
            "%d drives share one disk, or their disks cannot be told apart.",
            sharing);
    }
    for (unsigned i = 1, first; i < maps->count; i++) {
        struct ec_policy p = maps->maps[i].policy;
        for (first = 0; !ec_policy_same(maps->maps[first].policy, p);) {
            first++;
        }
        if (first == i && ec_policy_tolerates(p) <
                              ec_policy_tolerates(maps->maps[0].policy)) {
            json_write_textf(w, NULL,
                             "Objects may have the code %s, which is weaker "
                             "than the store's.",
                             ec_policy_text(p, code));
        }
    }
    for (const struct folder *d = f->all; d < f->all + f->count; d++) {
        if (d->is & (HUNG | READ_ONLY)) {
            json_write_textf(w, NULL, "Drive %u %s.", d->id,
                             d->is & HUNG ? "hangs" : "is read-only");
        }
    }
}

void admin_survival_json(struct store *store, const struct map_list *maps,
                         const struct survey *shards, struct json_writer *w)
{
    bool known = true, sure;
    struct facts f = {.count = 0};
    struct topic_answers all;

    topic_ask(store->cluster, &admin_survival_topic, store, &(struct buf){0},
              &all);
    for (size_t i = 0; i < all.count; i++) {
        known = take(store, &all.items[i], &f) && known;
    }
    sure = known && shards->silent.count + shards->unchecked.count +
                            shards->chunks_queued + shards->chunks_lost ==
                        0;
    json_write_object(w, "survives");
    put_numbers(&f, maps, sure, shards->chunks_lost > 0, w);
    json_write_array(w, "says");
    if (!sure) {
        json_write_text(w, NULL,
                        "No more is promised until all servers have checked "
                        "and repaired their shards.");
    }
    put_caveats(&f, maps, w);
    if (known && (f.key & (HAS_KEY | CONFIRMED)) == HAS_KEY &&
        f.shares < MAX(f.threshold, 1)) {
        json_write_text(w, NULL,
                        "The root key cannot be recovered from the drives. "
                        "Keep a copy of it elsewhere, and then run: "
                        "godwit kms root confirm");
    }
    json_write_end(w);
    json_write_end(w);
    topic_answers_free(&all);
    free(f.all);
}
