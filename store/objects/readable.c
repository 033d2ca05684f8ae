#include "store/objects/readable.h"

#include "base/err.h"
#include "meta/meta.h"
#include "meta/tables/classes/command_away.h"
#include "object/object_explain.h"
#include "store/objects/run_copy.h"
#include "store/objects/tiering/away_get.h"
#include "store/objects/tiering/away_loss.h"
#include "store/objects/tiering/storage_class.h"
#include "store/store.h"

static bool has_read_limit(struct store *store, const char *name)
{
    struct classes all = {0};
    bool limited = classes_read(store, true, &all, NULL) != 0;
    const struct storage_class *c = classes_find(&all, name);

    limited = limited || (c != NULL && c->read_max > 0);
    classes_free(&all);
    return limited;
}

static int read_remote(struct store *store, const struct meta_away *a,
                       bool *silent, struct err *err)
{
    int rc = a->sealed && has_read_limit(store, a->place)
                 ? err_set(err, ERR_LOCKED, "its class has a read limit")
                 : away_get_check(store, a, 0, a->bytes, NULL, err);

    if (rc == 0 || (rc == ERR_LOCKED && a->sealed)) {
        return rc;
    }
    *silent = rc != ERR_CORRUPT; /* Other failures show nothing about it. */
    return err_wrap(err, ERR_CORRUPT, "%s",
                    a->sealed ? "tiered" : "not fetched yet");
}

static int check_run(struct store *store, const uint8_t *manifest, size_t len,
                     bool reads, bool *silent, struct err *err)
{
    enum meta_away_loss loss = META_AWAY_INTACT;
    struct meta_away a;
    bool is_away = command_away_decode(manifest, len, &a), copy_silent = false;
    int rc;

    if (!is_away || (!a.sealed && !reads)) {
        return object_check(store->objects, manifest, len, reads, silent, err);
    }
    rc = a.sealed ? away_loss_get(store, &a, &loss, err) : 0;
    if (reads && rc == 0 && loss == META_AWAY_INTACT) {
        rc = read_remote(store, &a, silent, err);
    }
    /* A restored copy matters only if the remote's bytes are in doubt. */
    if (a.copy.len > 0 && (rc != 0 || loss != META_AWAY_INTACT)) {
        int copy = object_check(store->objects, manifest, len, reads,
                                &copy_silent, err);
        *silent = *silent || copy_silent;
        return copy != 0 && rc == ERR_LOCKED ? rc : copy;
    }
    return loss == META_AWAY_INTACT
               ? rc
               : err_set(err, ERR_CORRUPT,
                         "the remote %s has %s the object's data", a.remote,
                         loss == META_AWAY_MISSING ? "lost" : "damaged");
}

int readable_check(struct store *store, const struct meta_object *o,
                   uint64_t max_bytes, bool reads, bool *silent,
                   struct err *err)
{
    uint64_t at = 0;
    bool is_unread = false;
    int rc = 0;

    for (uint32_t i = 0; i < run_count(o) && at < max_bytes && rc == 0; i++) {
        struct meta_part run = {0};
        rc = run_get(store, o, i, &run, err);
        if (rc == 0 && run.manifest != NULL) {
            rc = check_run(store, run.manifest, run.manifest_len, reads, silent,
                           err);
        }
        if (rc == ERR_LOCKED) { /* A later part may be lost. */
            is_unread = true;
            rc = 0;
        }
        if (rc != 0 && run.number > 0) {
            err_wrap(err, rc, "part %u", run.number);
        }
        at += run.size_bytes;
        meta_part_free(&run);
    }
    return rc == 0 && is_unread ? ERR_LOCKED : rc;
}

int readable_check_part(struct store *store, const struct meta_part *part,
                        bool *silent, struct err *err)
{
    if (part->manifest == NULL) {
        return 0; /* its bytes are in the catalogue */
    }
    return check_run(store, part->manifest, part->manifest_len, true, silent,
                     err);
}
