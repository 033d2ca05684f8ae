#include "gateway/access/users/removed_imports.h"

#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "gateway/http/request.h"
#include "meta/tables/replication/meta_site.h"
#include "meta/tables/users/command_user.h"
#include "meta/tables/users/meta_user.h"
#include "meta/tables/users/revocation.h"
#include "store/store.h"

/* Gets the stamp of a fact that @revokes or does not, or 0 if there is none. */
static int read_stamp(struct request *r, const struct revocation_name *name,
                      bool revokes, uint64_t *out, struct err *err)
{
    struct site_items facts = {.count = 0};
    int rc = meta_site_fact(r->store->meta, name->text, &facts, err);

    *out = facts.count > 0 && revocation_revokes(facts.list) == revokes
               ? facts.list->stamp
               : 0;
    site_items_free(&facts);
    return rc;
}

static int write_fact(struct request *r, const struct revocation_name *name,
                      uint64_t stamp, struct err *err)
{
    struct site_items facts = {.count = 0};
    int rc;

    revocation_make(name->text, stamp, false, &facts);
    rc = meta_site_merge_facts(r->store->meta, &facts, err);
    site_items_free(&facts);
    return rc;
}

/* ---- users ---- */

static struct revocation_name name_of_user(const char *row)
{
    return revocation_name(REVOCATION_OF_IMPORT, row, "", "");
}

int removed_imports_note_user(struct request *r, const char *row,
                              struct err *err)
{
    const struct revocation_name name = name_of_user(row);

    return write_fact(r, &name, r->time_ms, err);
}

int removed_imports_has_user(struct request *r, const char *row, bool *was,
                             struct err *err)
{
    const struct revocation_name name = name_of_user(row);
    uint64_t stamp;
    int rc = read_stamp(r, &name, false, &stamp, err);

    *was = stamp != 0;
    return rc;
}

/* ---- keys ---- */

struct key_removal {
    uint64_t stamp;                /* 0: the key has not been removed */
    struct revocation_name excuse; /* has that stamp if an import did it */
};

static int read_removal(struct request *r, const char *row, const char *key,
                        struct key_removal *out, struct err *err)
{
    struct meta_user user = {.policy = NULL};
    char *thing = mem_printf("key\n%s", key);
    /* Root has no record. */
    int rc = strcmp(row, META_ROOT_USER) != 0
                 ? meta_user_get(r->store->meta, row, &user, err)
                 : 0;

    out->stamp = 0;
    if (rc == 0) {
        const char *record = user.policy != NULL ? user.policy : "";
        const struct revocation_name name =
            revocation_name(REVOCATION_OF_THING, thing, row, record);
        out->excuse = revocation_name(REVOCATION_OF_IMPORT, thing, row, record);
        rc = read_stamp(r, &name, true, &out->stamp, err);
    }
    meta_user_free(&user);
    free(thing);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

int removed_imports_excuse_key(struct request *r, const char *row,
                               const char *key, struct err *err)
{
    struct key_removal removal;
    int rc = read_removal(r, row, key, &removal, err);

    return rc == 0 && removal.stamp != 0
               ? write_fact(r, &removal.excuse, removal.stamp, err)
               : rc;
}

int removed_imports_has_key(struct request *r, const char *row, const char *key,
                            bool *was, struct err *err)
{
    struct key_removal removal;
    uint64_t excused = 0;
    int rc = read_removal(r, row, key, &removal, err);

    if (rc == 0 && removal.stamp != 0) {
        rc = read_stamp(r, &removal.excuse, false, &excused, err);
    }
    *was = removal.stamp > excused;
    return rc;
}
