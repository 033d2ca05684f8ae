#include "store/tasks/grantees.h"

#include <string.h>

#include "meta/meta.h"
#include "meta/propose.h"
#include "meta/tables/events/command_task.h"
#include "meta/tables/events/meta_event.h"
#include "meta/tables/replication/meta_link.h"
#include "store/identity/access.h"
#include "store/store.h"

static bool has(const char *list, const char *name, size_t len)
{
    for (const char *p = list; *p != '\0' && len > 0;) {
        size_t word = strcspn(p, ",");
        if (word == len && memcmp(p, name, len) == 0) {
            return true;
        }
        p += word + (p[word] == ',');
    }
    return false;
}

bool grantees_cover_account(const char *list, const char *account)
{
    return strcmp(list, "*") == 0 || has(list, account, strlen(account));
}

bool grantees_cover(const char *list, const struct access_user *user)
{
    if (user == NULL) {
        return strcmp(list, "*") == 0;
    }
    return grantees_cover_account(list, user->root ? "root" : user->name) ||
           (user->has_alias &&
            grantees_cover_account(list, user->short_name)) ||
           (user->member && has(list, user->name, strcspn(user->name, "/")));
}

static int is_named(struct store *store, const char *name, bool *named,
                    struct err *err)
{
    struct meta_event_target *targets = NULL;
    struct meta_remote *remotes = NULL;
    size_t target_count = 0, remote_count = 0, len = strlen(name);
    int rc = meta_remotes(store->meta, &remotes, &remote_count, err);

    if (rc == 0) {
        rc = meta_event_targets(meta_partition(store->meta, 0), &targets,
                                &target_count, err);
    }
    *named = false;
    for (size_t i = 0; i < remote_count; i++) {
        *named = *named || has(remotes[i].users, name, len);
    }
    for (size_t i = 0; i < target_count; i++) {
        *named = *named ||
                 (targets[i].users != NULL && has(targets[i].users, name, len));
    }
    meta_remotes_free(remotes, remote_count);
    meta_event_targets_free(targets, target_count);
    return rc;
}

int grantees_follow(struct store *store, const char *from, const char *to,
                    struct err *err)
{
    bool named = false;
    int rc = is_named(store, from, &named, err);

    if (rc == 0 && named) { /* a list cannot hold a name with a comma */
        rc = PROPOSE(
            store->meta, err, USERS_FOLLOW, .from = bytes_of(from),
            .to = bytes_of(to != NULL && strchr(to, ',') == NULL ? to : ""));
    }
    return rc;
}
