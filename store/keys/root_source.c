#include "store/keys/root_source.h"

#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/mem.h"
#include "crypto/root_key.h"
#include "store/options.h"
#include "store/store.h"

#define NONE "none"

int root_source_check(const struct server_options *o, struct err *err)
{
    int said = (o->master_key != NULL) + (o->master_key_passphrase != NULL) +
               (o->master_key_command != NULL);

    return said <= 1 ? 0
                     : err_set(err, ERR_BAD_INPUT,
                               "master-key: give only one of master-key, "
                               "master-key-passphrase and master-key-command");
}

char *root_source_own(const struct store *store)
{
    const struct server_options *o = store->options;

    return o->master_key != NULL || o->master_key_passphrase != NULL ||
                   o->master_key_command != NULL
               ? NULL
               : root_source_file(store);
}

char *root_source_file(const struct store *store)
{
    return mem_printf("%s/master.key", store->options->data);
}

bool root_source_is_none(const struct store *store)
{
    return store->options->master_key != NULL &&
           strcmp(store->options->master_key, NONE) == 0;
}

bool root_source_is_provided(const struct store *store)
{
    char *own = root_source_own(store);
    bool provided = own == NULL && !root_source_is_none(store);

    free(own);
    return provided;
}

char *root_source_text(const struct store *store)
{
    const struct server_options *o = store->options;

    if (o->master_key != NULL) {
        return mem_printf("--master-key %s", o->master_key);
    }
    if (o->master_key_passphrase != NULL) {
        return mem_printf("--master-key-passphrase %s",
                          o->master_key_passphrase);
    }
    return o->master_key_command != NULL
               ? mem_printf("--master-key-command %s", o->master_key_command)
               : root_source_own(store);
}

int root_source_read(const struct store *store, struct root_keys *out,
                     struct err *err)
{
    const struct server_options *o = store->options;
    char *own = root_source_own(store);
    int rc;

    if (o->master_key_command != NULL) {
        rc = root_keys_ask(o->master_key_command, out, err);
    } else if (o->master_key_passphrase != NULL) {
        rc = root_keys_load(o->master_key_passphrase, store->cluster_id, out,
                            err);
    } else {
        rc = root_keys_load(own != NULL ? own : o->master_key, NULL, out, err);
    }
    free(own);
    return rc;
}
