#include "store/objects/run_copy.h"

#include "base/mem.h"
#include "meta/tables/classes/command_away.h"
#include "object/manifest.h"
#include "object/object_put.h"
#include "store/objects/tiering/away.h"
#include "store/store.h"

#define TAKE_BYTES ((size_t)1 << 20)

uint32_t run_count(const struct meta_object *o)
{
    return o->parts > 0 ? o->parts : 1;
}

int run_get(struct store *store, const struct meta_object *o, uint32_t i,
            struct meta_part *out, struct err *err)
{
    if (o->parts > 0) {
        return meta_part_get(store->meta, o->body, i + 1, out, err);
    }
    *out = (struct meta_part){.size_bytes = o->size_bytes};
    if (o->manifest != NULL) {
        out->manifest = mem_dup(o->manifest, o->manifest_len);
        out->manifest_len = o->manifest_len;
    }
    return 0;
}

int run_stored_bytes(const struct meta_part *run, uint64_t *out,
                     struct err *err)
{
    struct meta_away a;
    struct manifest m;
    int rc;

    if (command_away_decode(run->manifest, run->manifest_len, &a)) {
        *out = a.bytes;
        return 0;
    }
    rc = manifest_decode(run->manifest, run->manifest_len, &m, err);
    if (rc == 0) {
        *out = manifest_bytes(&m);
        manifest_free(&m);
    }
    return rc;
}

int run_reader_open(struct store *store, const struct meta_part *run,
                    uint64_t offset, struct run_reader *out, struct err *err)
{
    uint64_t bytes = 0;
    int rc = run_stored_bytes(run, &bytes, err);

    if (rc != 0) {
        return rc;
    }
    out->stored = (struct meta_object){.size_bytes = bytes,
                                       .manifest = run->manifest,
                                       .manifest_len = run->manifest_len};
    out->get = (struct store_get){.store = store,
                                  .object = &out->stored,
                                  .offset = offset,
                                  .left = bytes - offset,
                                  .for_store = true,
                                  .is_copy = true};
    return 0;
}

static int copy_all(struct store_get *from, struct store_put *to,
                    const struct away_pace *pace, struct err *err)
{
    int rc = 0;

    while (rc == 0 && from->left > 0) {
        struct object_bytes b;
        rc = store_get_take(from, TAKE_BYTES, &b, err);
        if (rc != 0) {
            break;
        }
        rc = store_put_write(to, b.p, b.len, err);
        if (rc == 0 && pace != NULL && !pace->moved(pace->arg, b.len)) {
            rc = err_set(err, ERR_CLOSED, "the transfer was stopped");
        }
        object_bytes_free(from->store->objects, &b);
    }
    return rc;
}

int run_copy(struct store *store, const struct meta_part *run,
             struct store_put_how how, const struct away_pace *pace,
             struct store_put **put, struct meta_content *content,
             struct err *err)
{
    struct object_put_how as = *how.as;
    struct run_reader reader;
    struct store_put *p;
    int rc = run_reader_open(store, run, 0, &reader, err);

    if (rc != 0) {
        return rc;
    }
    how.size_bytes = reader.stored.size_bytes;
    as.background_bytes = how.size_bytes;
    how.as = &as;
    p = store_put_open(store, &how);
    rc = copy_all(&reader.get, p, pace, err);
    store_get_close(&reader.get);
    if (rc == 0) {
        rc = store_put_commit(p, how.size_bytes, content, err);
    }
    if (rc != 0) {
        store_put_close(p, false);
        return rc;
    }
    *put = p;
    return 0;
}
