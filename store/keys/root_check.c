#include "store/keys/root_check.h"

#include <pthread.h>
#include <string.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/monitor/alarm.h"
#include "crypto/root_key.h"
#include "store/keys/key_command.h"
#include "store/keys/master_keys.h"
#include "store/keys/root_file.h"
#include "store/keys/root_source.h"
#include "store/store.h"

#define FAILURES_TOLERATED 2

static const struct alarm_kind command_alarm = {
    "root-key-command",
    "The key command no longer prints the root key, so this server could not "
    "start again.",
    "Do not stop the server. Repair the key's source, and check it with "
    "`godwit "
    "catalogue rehearse`. If the key is lost, put a new key there and run "
    "`godwit kms root rotate`."};

static struct {
    pthread_mutex_t mutex;   /* held during a check */
    uint64_t checked_ms;     /* 0 before the job's first round */
    unsigned failures;       /* in succession */
    uint8_t mark[ROOT_MARK]; /* of the key that the last check looked for */
} state = {.mutex = PTHREAD_MUTEX_INITIALIZER};

static bool may_run_command(const struct server_options *o)
{
    return o->master_key_command != NULL && o->master_key_check_ms != 0;
}

/* Returns false if this server has no current root key. */
static bool current_mark(const struct store *store, uint8_t out[ROOT_MARK])
{
    uint8_t root[ROOT_KEY];

    if (!master_keys_root(store, root)) {
        return false;
    }
    root_key_mark(root, out);
    mem_wipe(root, sizeof root);
    return true;
}

static bool was_rotated(const struct store *store)
{
    uint8_t mark[ROOT_MARK];

    return current_mark(store, mark) &&
           memcmp(mark, state.mark, ROOT_MARK) != 0;
}

static int check_command(const struct store *store, unsigned tolerated,
                         struct err *err)
{
    struct root_keys printed = {.count = 0};
    bool has_key = current_mark(store, state.mark);
    int rc = root_source_read_again(store, &printed, err);

    if (rc == 0 && has_key && root_keys_find(&printed, state.mark) == NULL) {
        rc =
            err_set(err, ERR_MISMATCH, KEY_COMMAND_NAME ": prints another key");
    }
    mem_wipe(&printed, sizeof printed);
    state.checked_ms = clock_mono_ms();
    if (rc == 0) {
        state.failures = 0;
        alarm_clear(&command_alarm, 0);
        return 0;
    }
    if (rc == ERR_CLOSED) { /* which says nothing about the source */
        return rc;
    }
    state.failures++;
    if (rc == ERR_MISMATCH || state.failures > tolerated) {
        alarm_raise(&command_alarm, 0, "%s", err->text);
    } else {
        log_errf(LOG_WARN, "the check of the root key failed", "%s", err->text);
    }
    return rc;
}

static bool is_due(const struct store *store)
{
    uint64_t interval_ms = store->options->master_key_check_ms;

    /* A rotation is one of the remedies, so its effect shows at once. */
    if (state.failures > 0 && was_rotated(store)) {
        return true;
    }
    if (state.failures > 0 && interval_ms > ROOT_CHECK_RETRY_MS) {
        interval_ms = ROOT_CHECK_RETRY_MS;
    }
    return clock_mono_ms() - state.checked_ms >= interval_ms;
}

void root_check_if_due(struct store *store, bool is_requested)
{
    struct err err = {{0}};

    if (!may_run_command(store->options)) {
        return;
    }
    pthread_mutex_lock(&state.mutex);
    if (state.checked_ms == 0) { /* the start has just run the command */
        state.checked_ms = clock_mono_ms();
    } else if (is_requested || is_due(store)) {
        check_command(store, FAILURES_TOLERATED, &err);
    }
    pthread_mutex_unlock(&state.mutex);
}

int root_check_now(struct store *store, struct err *err)
{
    struct err why = {{0}};
    int rc = 0;

    if (may_run_command(store->options)) {
        pthread_mutex_lock(&state.mutex);
        rc = check_command(store, 0, &why);
        pthread_mutex_unlock(&state.mutex);
    } else if (root_source_is_provided(store) && !root_file_watch(store)) {
        rc = err_set(&why, ERR_NOT_FOUND, "it cannot be read from its file");
    }
    if (rc != 0) {
        return err_set(err, ERR_PRECONDITION,
                       "a recovery would lack the root key: %s", why.text);
    }
    return 0;
}

const char *root_check_untested(const struct store *store)
{
    const struct server_options *o = store->options;

    if (root_source_is_stream(store)) {
        return "The root key came through a pipe, so whether the next start "
               "would get it is not tested.";
    }
    if (o->master_key_command == NULL || may_run_command(o)) {
        return "";
    }
    return "Whether " KEY_COMMAND_NAME
           " still prints the root key is not "
           "tested. If the command needs no person, start the server with "
           "--master-key-check 1h.";
}
