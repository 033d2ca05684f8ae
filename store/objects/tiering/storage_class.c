#include "store/objects/tiering/storage_class.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "crypto/digest.h"
#include "meta/command/revision.h"
#include "meta/meta.h"
#include "meta/tables/classes/command_away.h"
#include "meta/tables/classes/meta_away.h"
#include "store/store.h"

static const char *const states[] = {[CLASS_OPEN] = "open",
                                     [CLASS_EMPTYING] = "emptying",
                                     [CLASS_EMPTY] = "empty"};

/* ---- the document ---- */

static void parse(const char *document, struct storage_class *c)
{
    struct json_tree *tree = json_tree_of(document);
    const struct json_node *json = json_tree_root(tree);
    const char *state = json_text_or(json, "state", "");

    c->state = strcmp(state, states[CLASS_OPEN]) == 0    ? CLASS_OPEN
               : strcmp(state, states[CLASS_EMPTY]) == 0 ? CLASS_EMPTY
                                                         : CLASS_EMPTYING;
    json_copy_text(json, "trouble", c->trouble, sizeof c->trouble);
    ec_policy_parse(json_text_or(json, "ec", ""), &c->policy, NULL);
    json_copy_text(json, "drives", c->zones, sizeof c->zones);
    json_copy_text(json, "label", c->label, sizeof c->label);
    c->realm = (uint32_t)json_u64_or(json, "realm", 0);
    c->rules_unread = json_is_true(json, "rules_unread");
    json_copy_text(json, "remote", c->remote, sizeof c->remote);
    json_copy_text(json, "bucket", c->bucket, sizeof c->bucket);
    json_copy_text(json, "prefix", c->prefix, sizeof c->prefix);
    c->piece_bytes = json_u64_or(json, "piece_bytes", 0);
    c->keep_ms = json_u64_or(json, "keep_ms", 0);
    c->read_max = json_u64_or(json, "read_max", 0);
    c->check_ms = json_u64_or(json, "check_ms", 0);
    c->checked_ms = json_u64_or(json, "checked_ms", 0);
    json_tree_free(tree);
}

void class_put_members(const struct storage_class *c, struct json_writer *w)
{
    char ec[EC_POLICY_TEXT_MAX];

    json_write_text(w, "state", states[c->state]);
    json_write_text(w, "trouble", c->trouble);
    if (!class_is_remote(c)) {
        json_write_text(w, "ec", ec_policy_text(c->policy, ec));
        json_write_text(w, "drives", c->zones);
        json_write_text(w, "label", c->label);
        json_write_u64(w, "realm", c->realm);
        return;
    }
    json_write_text(w, "remote", c->remote);
    json_write_text(w, "bucket", c->bucket);
    json_write_text(w, "prefix", c->prefix);
    json_write_u64(w, "piece_bytes", c->piece_bytes);
    json_write_u64(w, "keep_ms", c->keep_ms);
    json_write_u64(w, "read_max", c->read_max);
    json_write_u64(w, "check_ms", c->check_ms);
    json_write_u64(w, "checked_ms", c->checked_ms);
    json_write_bool(w, "rules_unread", c->rules_unread);
}

/* ---- reading ---- */

int classes_read(struct store *store, bool local, struct classes *out,
                 struct err *err)
{
    struct meta_class *rows = NULL;
    size_t count = 0;
    int rc = meta_classes(store->meta, local, &rows, &count, err);

    if (rc != 0) {
        return rc;
    }
    out->items = mem_calloc(count + 1, sizeof *out->items);
    out->count = count;
    for (size_t i = 0; i < count; i++) {
        struct storage_class *c = &out->items[i];
        snprintf(c->name, sizeof c->name, "%s", rows[i].name);
        c->document = rows[i].document;
        rows[i].document = NULL;
        parse(c->document, c);
    }
    meta_classes_free(rows, count);
    return 0;
}

void classes_free(struct classes *all)
{
    for (size_t i = 0; i < all->count; i++) {
        free((char *)all->items[i].document);
    }
    free(all->items);
    *all = (struct classes){0};
}

struct storage_class *classes_find(const struct classes *all, const char *name)
{
    for (size_t i = 0; all != NULL && i < all->count; i++) {
        if (strcmp(all->items[i].name, name) == 0) {
            return &all->items[i];
        }
    }
    return NULL;
}

uint64_t classes_digest(const struct classes *all)
{
    uint64_t sum = 0;

    if (all == NULL || all->count == 0) {
        return 0;
    }
    for (size_t i = 0; i < all->count; i++) {
        const struct storage_class *c = &all->items[i];
        sum = crc64nvme(sum, c->name, strlen(c->name) + 1);
        sum = crc64nvme(sum, c->prefix, strlen(c->prefix) + 1);
        sum = crc64nvme(sum, c->label, strlen(c->label));
        sum = crc64nvme(sum, c->state == CLASS_OPEN ? "o" : "c", 1);
    }
    return sum | 1;
}

bool class_is_open(struct store *store, const char *name, bool local)
{
    struct classes all = {0};
    const struct storage_class *c = NULL;
    bool open;

    if (atomic_load(&store->ready) &&
        classes_read(store, local, &all, NULL) == 0) {
        c = classes_find(&all, name);
    }
    open = c != NULL && c->state == CLASS_OPEN;
    classes_free(&all);
    return open;
}

/* ---- changing ---- */

void class_command(const struct storage_class *c, bool remove, struct buf *out)
{
    struct buf document = {0};
    struct json_writer w = json_write_start(&document);

    class_put_members(c, &w);
    json_write_u64(&w, "version", 1);
    json_write_finish(&w);
    COMMAND(out, CLASS_PUT, .name = bytes_of(c->name),
            .remote = bytes_of(c->remote),
            .read = bytes_of(c->document != NULL ? c->document : ""),
            .document = bytes_of(remove ? "" : (const char *)document.data),
            .time_ms = clock_real_ms());
    buf_free(&document);
}

static int try_update(struct store *store, const char *name,
                      class_change_fn *change, const void *arg, struct err *err)
{
    struct classes all = {0};
    struct buf command = {0};
    int rc = classes_read(store, false, &all, err);
    struct storage_class *c = classes_find(&all, name);

    if (rc == 0 && c == NULL) {
        rc = err_set(err, ERR_NOT_FOUND, "there is no class %s", name);
    }
    if (rc == 0 && change(c, arg)) {
        class_command(c, false, &command);
        rc = meta_propose_wait(store->meta, &command, NULL, err);
    }
    buf_free(&command);
    classes_free(&all);
    return rc;
}

int class_update(struct store *store, const char *name, class_change_fn *change,
                 const void *arg, struct err *err)
{
    return REVISION_RETRY(err, try_update(store, name, change, arg, err));
}
