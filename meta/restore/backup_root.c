#include "meta/restore/backup_root.h"

#include "base/check.h"
#include "base/err.h"
#include "crypto/root_key.h"
#include "meta/db/query.h"
#include "meta/read/meta_internal.h"
#include "meta/tables/users/meta_user.h"

static const uint8_t *find_wrapping(const struct backup_root *root,
                                    const struct meta_master_key *master)
{
    for (size_t i = 0; i < root->given->count; i++) {
        if (root->wraps(root->given->key[i], master)) {
            return root->given->key[i];
        }
    }
    return NULL;
}

/* Older versions of a master key may depend on a root key that was lost. */
int backup_root_choose(struct backup_root *root, struct meta_db *db,
                       struct err *err)
{
    struct query q =
        sql_open(db, err,
                 SQL("SELECT * FROM master_key ORDER BY name = 's3' DESC,"
                     " name DESC, number DESC LIMIT 1"));
    int rc;

    CHECK(root->given->count > 0);
    root->chosen = root->given->key[0];
    if (query_next(&q)) {
        struct meta_master_key master;
        meta_master_key_row(q.row, &master);
        root->chosen = find_wrapping(root, &master);
    }
    rc = query_close(&q);
    if (rc != 0 || root->chosen != NULL) {
        return rc;
    }
    return err_set(err, ERR_MISMATCH,
                   "%s: this is not the root key that the store uses, so no "
                   "backup was made; provide the key with which the server "
                   "starts",
                   root->source);
}
