#include "edge-agent/watch/watch_account.h"

#include <string.h>

#include "base/check.h"
#include "base/names.h"
#include "crypto/digest.h"
#include "edge-agent/intake/accounts.h"
#include "edge-agent/intake/intake.h"
#include "edge-agent/link/file_times.h"
#include "edge-agent/watch/watch_name.h"
#include "edge-agent/watch/watch_queue.h"

static uint32_t hash_name(const char *name)
{
    return crc32c(0, name, strlen(name));
}

void watch_accounts_add(struct watch_accounts *a, const char *dir)
{
    CHECK(a->count < WATCH_DIRS_MAX);
    a->of[a->count] =
        accounts_open(intake_accounts(a->intake), SOURCE_WATCH, dir);
    a->of[a->count++]->is_recovering = true;
}

bool watch_accounts_were_interrupted(const struct watch_accounts *a)
{
    for (unsigned i = 0; i < a->count; i++) {
        if (account_was_sudden(a->of[i])) {
            return true;
        }
    }
    return false;
}

bool watch_accounts_want_latest(const struct watch_accounts *a,
                                const char *name)
{
    return watch_name_matches(a->latest, name_last(name));
}

void watch_accounts_see(struct watch_accounts *a, unsigned root,
                        const char *name, const struct stat *st)
{
    if (file_modified_ms(st) >= a->newest[root].changed_ms &&
        watch_accounts_want_latest(a, name)) {
        a->newest[root].changed_ms = file_modified_ms(st);
        a->newest[root].name = hash_name(name);
    }
}

void watch_accounts_count(struct watch_accounts *a, const struct watch_queue *q)
{
    uint64_t waiting[WATCH_DIRS_MAX];

    watch_queue_count_waiting(q, waiting);
    for (unsigned i = 0; i < a->count; i++) {
        account_set_waiting(a->of[i], waiting[i]);
    }
}

void watch_accounts_overwritten(struct watch_accounts *a,
                                const struct watched *f)
{
    if (watch_accounts_want_latest(a, f->name)) {
        account_enter(a->of[f->root], ENTRY_SUPERSEDED, 1);
        return;
    }
    intake_overwritten_file(a->intake, a->of[f->root], f->name,
                            (uint64_t)f->seen.st_size);
}

void watch_accounts_deleted(struct watch_accounts *a, const struct watched *f)
{
    if (watch_accounts_want_latest(a, f->name) &&
        a->newest[f->root].name != hash_name(f->name)) {
        account_enter(a->of[f->root], ENTRY_SUPERSEDED, 1);
        return;
    }
    intake_deleted_file(a->intake, a->of[f->root], f->name,
                        (uint64_t)f->seen.st_size);
}
