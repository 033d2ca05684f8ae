#include "store/objects/tiering/away_loss.h"

#include <string.h>

#include "base/buf.h"
#include "base/monitor/alarm.h"
#include "base/text.h"
#include "meta/meta.h"
#include "meta/tables/classes/meta_away.h"
#include "store/objects/tiering/away_put.h"
#include "store/objects/tiering/storage_class.h"
#include "store/store.h"

/* The prefix of the pieces ends with their partition (away_prefix). */
static int find_partition(struct store *store, const struct meta_away *a,
                          struct meta **out, struct err *err)
{
    size_t len = strlen(a->key);
    uint8_t number;

    if (len < 3 || !text_unhex(a->key + len - 3, 2, &number, 1) ||
        number >= meta_partitions(store->meta)) {
        return err_set(err, ERR_CORRUPT, "a manifest is damaged");
    }
    *out = meta_partition(store->meta, number);
    return 0;
}

static int read_loss(struct meta *one, const struct meta_away *a,
                     enum meta_away_loss *out, struct err *err)
{
    struct meta_away_row *rows = NULL;
    size_t count = 0;
    int rc = meta_away_rows(one, a->place, a->id, 1, &rows, &count, err);

    if (count > 0 && rows[0].state == META_AWAY_USED &&
        memcmp(rows[0].id, a->id, sizeof a->id) == 0) {
        *out = rows[0].loss;
    } else if (rc == 0) {
        rc = err_set(err, ERR_NOT_FOUND, "no version refers to the data");
    }
    meta_away_rows_free(rows, count);
    return rc;
}

int away_loss_get(struct store *store, const struct meta_away *a,
                  enum meta_away_loss *out, struct err *err)
{
    struct meta *one = NULL;
    int rc = find_partition(store, a, &one, err);

    return rc == 0 ? read_loss(one, a, out, err) : rc;
}

int away_loss_set(struct store *store, const struct meta_away *a,
                  enum meta_away_loss loss, struct err *err)
{
    static const enum meta_away_change changes[] = {
        [META_AWAY_INTACT] = META_AWAY_FIND,
        [META_AWAY_MISSING] = META_AWAY_MISS,
        [META_AWAY_DAMAGED] = META_AWAY_DAMAGE};
    enum meta_away_loss known = META_AWAY_INTACT;
    struct meta *one = NULL;
    int rc = find_partition(store, a, &one, err);

    rc = rc == 0 ? read_loss(one, a, &known, err) : rc;
    if (rc != 0 || loss == known ||
        (loss == META_AWAY_MISSING && known == META_AWAY_DAMAGED)) {
        return rc == ERR_NOT_FOUND ? 0 : rc;
    }
    rc = away_change(one, a->place, changes[loss], a->id, 1, err);
    away_loss_show(store);
    return rc;
}

void away_loss_show(struct store *store)
{
    static const struct alarm_kind alarm = {
        "class-data-missing",
        "A remote store has lost or damaged data of a storage class.",
        "godwit explain --lost s3://BUCKET names the objects. Put the data "
        "back and run godwit class check. Save their replicas before you "
        "delete them."};
    struct classes all = {0};
    struct buf says = {0};
    int rc = classes_read(store, true, &all, NULL);

    for (size_t i = 0; rc == 0 && i < all.count; i++) {
        const struct storage_class *c = &all.items[i];
        struct meta_away_count count = {0};
        rc = meta_away_count(store->meta, c->name, true, &count, NULL);
        if (count.missing > 0) {
            buf_printf(&says, "%s%llu of the class %s at %s",
                       says.len > 0 ? ", " : "",
                       (unsigned long long)count.missing, c->name, c->remote);
        }
    }
    if (says.len > 0) {
        alarm_raise(&alarm, 0, "Objects and parts that cannot be read: %s.",
                    (const char *)says.data);
    } else if (rc == 0) {
        alarm_clear(&alarm, 0);
    }
    buf_free(&says);
    classes_free(&all);
}
