#include "store/objects/readable.h"

#include "base/err.h"
#include "meta/meta.h"
#include "meta/tables/classes/command_away.h"
#include "object/object_explain.h"
#include "store/objects/run_copy.h"
#include "store/objects/tiering/away_get.h"
#include "store/objects/tiering/away_loss.h"
#include "store/store.h"

static int check_run(struct store *store, const uint8_t *manifest, size_t len,
                     bool asks, bool *silent, struct err *err)
{
    enum meta_away_loss loss = META_AWAY_INTACT;
    struct meta_away a;
    bool is_away = command_away_decode(manifest, len, &a);
    int rc;

    if (asks && is_away && !a.sealed) {
        rc = away_get_check(store, &a, 0, 1, NULL, err);
        /* Any other failure shows nothing about the data. */
        *silent |= rc != 0 && rc != ERR_CORRUPT;
        return rc == 0 ? 0 : err_wrap(err, ERR_CORRUPT, "not fetched yet");
    }
    if (!is_away || !a.sealed) {
        return object_check(store->objects, manifest, len, silent, err);
    }
    rc = away_loss_get(store, &a, &loss, err);
    /* A restored copy matters only if the remote's bytes are in doubt. */
    if (a.copy.len > 0 && (rc != 0 || loss != META_AWAY_INTACT)) {
        return object_check(store->objects, manifest, len, silent, err);
    }
    return loss == META_AWAY_INTACT
               ? rc
               : err_set(err, ERR_CORRUPT,
                         "the remote %s has %s the object's data", a.remote,
                         loss == META_AWAY_MISSING ? "lost" : "damaged");
}

int readable_check(struct store *store, const struct meta_object *o,
                   uint64_t max_bytes, bool asks, bool *silent, struct err *err)
{
    uint64_t at = 0;
    int rc = 0;

    for (uint32_t i = 0; i < run_count(o) && at < max_bytes && rc == 0; i++) {
        struct meta_part run = {0};
        rc = run_get(store, o, i, &run, err);
        if (rc == 0 && run.manifest != NULL) {
            rc = check_run(store, run.manifest, run.manifest_len, asks, silent,
                           err);
        }
        if (rc != 0 && run.number > 0) {
            err_wrap(err, rc, "part %u", run.number);
        }
        at += run.size_bytes;
        meta_part_free(&run);
    }
    return rc;
}

int readable_check_part(struct store *store, const struct meta_part *part,
                        bool *silent, struct err *err)
{
    if (part->manifest == NULL) {
        return 0; /* its bytes are in the catalogue */
    }
    return check_run(store, part->manifest, part->manifest_len, false, silent,
                     err);
}
