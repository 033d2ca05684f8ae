/* watch_recover.c: deals with the files that a kill or a power cut has left. */
#include <stdlib.h>
#include <unistd.h>

#include "base/mem.h"
#include "edge-agent/watch/watch_file.h"
#include "edge-agent/watch/watch_internal.h"
#include "edge-agent/watch/watch_inventory.h"

void watch_recover_start(struct watch *w, const char *data)
{
    uint32_t volumes[WATCH_DIRS_MAX] = {0};
    bool is_missing = false;

    for (unsigned i = 0; i < w->accounts.count; i++) {
        volumes[i] = w->accounts.of[i]->now.volume;
    }
    watch_origins_load(&w->origins, data, w->intake,
                       watch_accounts_were_interrupted(&w->accounts));
    watch_tree_scan(w->tree);
    w->has_scanned = true;
    for (unsigned i = 0; i < w->accounts.count; i++) {
        w->accounts.of[i]->is_recovering = false;
        is_missing |= volumes[i] != w->accounts.of[i]->now.volume ||
                      watch_tree_trouble(w->tree, i) != NULL;
    }
    watch_settle(w);
    watch_origins_settle(&w->origins, data, is_missing);
}

/* Gives the file its hidden name at once, because its object may soon be
 * forgotten. Returns false if it keeps its name. */
static bool hide(struct watch *w, const char *root, const char *name,
                 const struct stat *st)
{
    const char *last = NULL;
    int dir = watch_file_folder(root, name, &last);
    char *path;
    bool hidden;

    if (dir < 0) {
        return false;
    }
    path = mem_strdup(name);
    hidden = last[0] != '.' && watch_file_set_aside(dir, &path, st);
    if (hidden) {
        watch_sync_note(&w->syncs, root, name);
    }
    free(path);
    close(dir);
    return hidden;
}

bool watch_recover(struct watch *w, unsigned root, const char *name,
                   const struct stat *st, bool *stored)
{
    const char *dir = watch_tree_dir(w->tree, root);
    struct account *account = w->accounts.of[root];
    enum watch_return found = watch_origins_judge(&w->origins, dir, name, st);
    /* The cut may have emptied a file that was never stored. */
    bool is_emptied = found != WATCH_STORED && st->st_size == 0 &&
                      !w->has_scanned && account->start == ACCOUNT_CUT;

    /* The list of originals knows a file by no more than that. */
    if (found == WATCH_MAYBE_STORED && w->taken != NULL) {
        found = WATCH_STORED;
    }
    if (found == WATCH_MAYBE_STORED && !w->has_scanned) {
        account_enter(account, ENTRY_REPEATED, 1);
    }
    if (is_emptied) {
        account_doubt(account);
    }
    *stored = found == WATCH_STORED ||
              (is_emptied && watch_accounts_want_latest(&w->accounts, name));
    if (!*stored) {
        return false;
    }
    watch_inventory_remove(w->inventory, root, name, st);
    if (!watch_leave(w, root, name, st) && !hide(w, dir, name, st)) {
        return false;
    }
    account_enter(account, is_emptied ? ENTRY_SUPERSEDED : ENTRY_STORED, 1);
    return true;
}
