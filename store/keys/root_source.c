#include "store/keys/root_source.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/err.h"
#include "base/mem.h"
#include "crypto/root_key.h"
#include "store/keys/key_command.h"
#include "store/options.h"
#include "store/store.h"

#define NONE "none"
#define NOTICE_MS 10000
#define TIMEOUT_MS 60000

/* Runs of the command take turns, because a token may have only one session. */
static pthread_mutex_t command_mutex = PTHREAD_MUTEX_INITIALIZER;

/* The result of the first run, or of reading a pipe, under that mutex. It
 * belongs to the process, because a start or a restore works with several
 * struct store. */
static struct {
    bool has_run;
    int status;
    struct err err;
    struct root_keys keys;
    uint8_t salt[ROOT_SALT];
} first;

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
    return o->master_key_command != NULL ? mem_strdup(KEY_COMMAND_NAME)
                                         : root_source_own(store);
}

static int read_file(const struct store *store, struct root_keys *out,
                     struct err *err)
{
    const struct server_options *o = store->options;
    char *own;
    int rc;

    if (o->master_key_passphrase != NULL) {
        return root_keys_load(o->master_key_passphrase, store->cluster_id, out,
                              err);
    }
    own = root_source_own(store);
    rc = root_keys_load(own != NULL ? own : o->master_key, NULL, out, err);
    free(own);
    return rc;
}

static bool is_stream(const char *path)
{
    struct stat st;

    return path != NULL && stat(path, &st) == 0 && !S_ISREG(st.st_mode) &&
           !S_ISDIR(st.st_mode);
}

bool root_source_is_stream(const struct store *store)
{
    return is_stream(store->options->master_key) ||
           is_stream(store->options->master_key_passphrase);
}

int root_source_read(const struct store *store, struct root_keys *out,
                     struct err *err)
{
    const struct server_options *o = store->options;
    const struct key_command command = {.text = o->master_key_command,
                                        .notice_ms = NOTICE_MS};
    int rc;

    if (command.text == NULL && !root_source_is_stream(store)) {
        return read_file(store, out, err);
    }
    pthread_mutex_lock(&command_mutex);
    /* A passphrase gives another key for each store. */
    if (!first.has_run ||
        (o->master_key_passphrase != NULL &&
         memcmp(first.salt, store->cluster_id, ROOT_SALT) != 0)) {
        first.status = command.text != NULL
                           ? key_command_run(&command, &first.keys, &first.err)
                           : read_file(store, &first.keys, &first.err);
        memcpy(first.salt, store->cluster_id, ROOT_SALT);
        first.has_run = true;
    }
    rc = first.status;
    if (rc == 0) {
        *out = first.keys;
    } else {
        err_set(err, rc, "%s", first.err.text);
    }
    pthread_mutex_unlock(&command_mutex);
    return rc;
}

void root_source_forget(void)
{
    pthread_mutex_lock(&command_mutex);
    mem_wipe(&first, sizeof first);
    pthread_mutex_unlock(&command_mutex);
}

int root_source_read_again(const struct store *store, struct root_keys *out,
                           struct err *err)
{
    const struct key_command command = {
        .text = store->options->master_key_command,
        .unattended = store->options->master_key_check_ms != 0,
        .notice_ms = NOTICE_MS,
        .timeout_ms = TIMEOUT_MS,
        .cancel = &store->leaving};
    int rc;

    if (command.text == NULL) {
        return read_file(store, out, err);
    }
    pthread_mutex_lock(&command_mutex);
    rc = key_command_run(&command, out, err);
    pthread_mutex_unlock(&command_mutex);
    return rc;
}
