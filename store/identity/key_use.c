#include "store/identity/key_use.h"

#include <stdlib.h>

#include "base/buf.h"
#include "base/mem.h"
#include "meta/meta.h"
#include "meta/tables/users/command_user.h"
#include "store/identity/access.h"
#include "store/store.h"

struct note {
    struct meta_proposal proposal;
    struct buf command;
};

static void noted(struct meta_proposal *p)
{
    struct note *n = p->owner;

    buf_free(&n->command);
    free(n);
}

void key_use_note(const struct store *store, struct access_user *u,
                  const char *access_key, const char *service, uint64_t now_ms)
{
    unsigned long long last = atomic_load(&u->key_used_ms);
    struct note *n;

    if (!u->key_is_stored || now_ms < last + KEY_USE_EVERY_MS ||
        !atomic_compare_exchange_strong(&u->key_used_ms, &last, now_ms)) {
        return;
    }
    n = mem_alloc(sizeof *n);
    COMMAND(&n->command, KEY_USED, .access_key = bytes_of(access_key),
            .service = bytes_of(service), .time_ms = now_ms);
    n->proposal = (struct meta_proposal){.command = n->command.data,
                                         .command_len = n->command.len,
                                         .done = noted,
                                         .owner = n};
    meta_propose(store->meta, &n->proposal);
}
