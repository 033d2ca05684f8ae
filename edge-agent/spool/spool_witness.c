/* spool_witness.c: what a start must know if it has lost the cursor.
 *
 * Such a start holds every record again. That is harmless with a cluster, which
 * recognizes what it has received, unless an object was given up. So the file
 * "witness" exists from the first such object on, and always with another
 * store. It may be empty. If an id was used that no record shows, it has
 *
 *      0  4  CRC32C of 4 to 11
 *      4  8  an id that was the next one after that
 */
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/wire.h"
#include "crypto/digest.h"
#include "edge-agent/spool/spool_state.h"

static bool has_given_up(const struct spool *s)
{
    return s->unsaved.given_up != 0 ||
           s->cursor.shed_objects + s->cursor.damaged_objects > 0;
}

void spool_witness_load(struct spool *s)
{
    struct spool_witness *w = &s->witness;
    uint8_t bytes[12];
    uint64_t size;
    int file;
    int code =
        s->disk.open(s->disk.data, SPOOL_WITNESS_FILE, false, &file, nullptr);

    w->exists = w->unread = code != ERR_NOT_FOUND;
    if (!w->exists && s->cursor.guarded && has_given_up(s)) {
        /* The last run could not make it, so all keys wait for that. */
        s->unsaved.given_up = 1;
        memset(s->unsaved.hashes, 0xff, sizeof s->unsaved.hashes);
    }
    if (code != 0) {
        return;
    }
    w->unread = s->disk.size(s->disk.data, file, &size, nullptr) != 0;
    if (!w->unread && size > 0) {
        w->unread = s->disk.read(s->disk.data, file, 0, bytes, sizeof bytes,
                                 nullptr) != 0 ||
                    load_u32(bytes) != crc32c(0, bytes + 4, 8);
        w->next_id = w->unread ? 0 : load_u64(bytes + 4);
    }
    s->disk.close(s->disk.data, file);
}

[[nodiscard]] static int write_id(struct spool *s, int file, struct err *err)
{
    uint8_t block[SPOOL_BLOCK] = {};
    int code;

    store_u64(block + 4, s->next_id);
    store_u32(block, crc32c(0, block + 4, 8));
    s->cursor.flash_bytes += sizeof block;
    code = s->disk.write(s->disk.data, file, 0, block, sizeof block, err);
    return code != 0 ? code : s->disk.sync(s->disk.data, file, err);
}

[[nodiscard]] static int save(struct spool *s, bool with_id, struct err *err)
{
    int file;
    int code = s->disk.open(s->disk.data, SPOOL_WITNESS_FILE, true, &file, err);

    if (code != 0) {
        return code;
    }
    code = with_id ? write_id(s, file, err) : 0;
    s->disk.close(s->disk.data, file);
    if (code != 0) {
        return code;
    }
    code = s->disk.sync_dir(s->disk.data, err);
    s->witness.exists |= code == 0;
    return code;
}

bool spool_fears_repeats(const struct spool *s)
{
    return s->options.stores_repeats || s->witness.exists || has_given_up(s);
}

bool spool_witness_create(struct spool *s)
{
    CHECK(!s->options.look_only); /* only a save comes here */
    /* With another store, the block is taken before the disk can be full. */
    return s->witness.exists || !spool_fears_repeats(s) ||
           save(s, s->options.stores_repeats, nullptr) == 0;
}

int spool_witness_save(struct spool *s, struct err *err)
{
    return spool_fears_repeats(s) ? save(s, true, err) : 0;
}
