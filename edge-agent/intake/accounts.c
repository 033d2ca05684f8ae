#include "edge-agent/intake/accounts.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/number.h"
#include "edge-agent/intake/account_file.h"
#include "edge-agent/link/reserve.h"

#define NOTICES_BYTES_MAX 2048 /* Clients limit the head of an answer. */

static struct account *account_at(struct list_node *node)
{
    return LIST_OF(node, struct account, node);
}

static bool has_any(const struct accounts *all)
{
    return all->totals.data != NULL && !list_empty(&all->all);
}

void accounts_load(struct accounts *all, const char *data)
{
    char *folder = mem_printf("%s/accounts", data);

    /* It also shows that this release has run here (mqtt_session_adopt). */
    (void)reserve_mkdirs(data, folder, NULL);
    free(folder);
    losses_load(&all->totals, data);
    list_init(&all->all);
    all->mount = account_file_mount(data);
}

void accounts_close(struct accounts *all)
{
    while (has_any(all)) {
        account_close(account_at(list_pop(&all->all)));
    }
    losses_save(&all->totals);
}

struct account *accounts_open(struct accounts *all, enum source_kind kind,
                              const char *name)
{
    struct account *a;

    LIST_EACH (node, &all->all) {
        a = account_at(node);
        if (a->kind == kind && strcmp(a->name, name) == 0) {
            return a;
        }
    }
    a = account_open(&all->totals, kind, name, all->mount);
    list_push(&all->all, &a->node);
    return a;
}

uint64_t accounts_tick(struct accounts *all)
{
    uint64_t due = losses_tick(&all->totals);

    if (!has_any(all)) {
        return due;
    }
    LIST_EACH (node, &all->all) {
        due = smaller_u64(due, account_tick(account_at(node)));
    }
    return due;
}

static uint64_t count_absent(const struct accounts *all)
{
    uint64_t sum = 0;

    LIST_EACH (node, &all->all) {
        sum += account_absent(account_at(node));
    }
    return sum;
}

void accounts_put_totals(const struct accounts *all, struct json_writer *w)
{
    const struct account_state *latest = NULL;

    losses_put(&all->totals, w);
    if (!has_any(all)) {
        return;
    }
    LIST_EACH (node, &all->all) {
        const struct account_state *s = &account_at(node)->now;
        if (s->doubt_before_ms >
            (latest != NULL ? latest->doubt_before_ms : 0)) {
            latest = s;
        }
    }
    if (latest != NULL) {
        json_write_u64(w, "stopped_after_ms", latest->doubt_after_ms);
        json_write_u64(w, "stopped_before_ms", latest->doubt_before_ms);
    }
    if (count_absent(all) > 0) {
        json_write_u64(w, "absent_files", count_absent(all));
    }
}

void accounts_put(const struct accounts *all, struct json_writer *w)
{
    if (!has_any(all)) {
        return;
    }
    json_write_array(w, "sources");
    LIST_EACH (node, &all->all) {
        account_put(account_at(node), w);
    }
    json_write_end(w);
}

uint64_t accounts_news(const struct accounts *all)
{
    const uint64_t *count = all->totals.count;

    return (count_absent(all) << 32) + count[LOSS_VANISHED] +
           count[LOSS_POSSIBLE] + count[LOSS_REPEATED];
}

void accounts_end_flush(struct accounts *all, struct buf *fields)
{
    struct buf surplus = {0};

    losses_end_flush(&all->totals, fields);
    LIST_EACH (node, &all->all) {
        account_end_flush(account_at(node),
                          fields->len < NOTICES_BYTES_MAX ? fields : &surplus);
    }
    if (surplus.len > 0) {
        buf_str(fields, FLUSH_NOTICE
                ": More sources have such news; see godwit-edge status "
                "--json.\r\n");
    }
    buf_free(&surplus);
}
