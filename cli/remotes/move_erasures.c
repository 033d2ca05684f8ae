/* Requests here the erasures that wait in an old Godwit (move_godwit.h).
 *
 * An erasure covers only what existed when it was requested. So a request is
 * repeated as it was only if it then covers nothing else. Otherwise each
 * version that it waits for gets a request of its own. The reason of a copy
 * begins with its origin, by which a later command recognizes it. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/decimal.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/remotes/move_godwit.h"
#include "meta/tables/erasures/command_erase.h"

#define COPIED "copied from "
#define NAMES_MAX "1000" /* that a dry run gives */

/* One of the old store's erasures, on its way here. */
struct copying {
    const struct move_bucket *b;
    const struct json_node *erasure;
    const struct json_node *copies; /* all that this store has */
    char *origin, *reason;
};

/* The parameters that select versions. Those that do not apply are NULL. */
struct selection {
    const char *key, *version, *hide_older, *prefix, *pattern;
    const char *field, *value, *device;
};

/* The erasures of a rule come with that rule. */
static bool is_waiting(const struct json_node *e)
{
    return (json_is_text(e, "state", "running") ||
            json_is_text(e, "state", "blocked")) &&
           !json_is_text(e, "selector", "policy");
}

static bool is_copy(const struct json_node *e)
{
    return text_starts(json_text_or(e, "reason", ""), COPIED);
}

static struct selection selection_of(const struct json_node *e)
{
    const char *key = json_text_or(e, "key", "");
    const char *value = json_text_or(e, "value", "");

    if (json_is_text(e, "selector", "version")) {
        return (struct selection){
            .key = key,
            .version = json_text_or(e, "version", ""),
            .hide_older = value[0] != '\0' ? "true" : NULL};
    }
    if (json_is_text(e, "selector", "prefix")) {
        return (struct selection){.prefix = key};
    }
    if (json_is_text(e, "selector", "pattern")) {
        return (struct selection){.pattern = key};
    }
    if (json_is_text(e, "selector", "subject")) {
        return (struct selection){.field = json_text_or(e, "field", ""),
                                  .value = value};
    }
    if (json_is_text(e, "selector", "device")) {
        return (struct selection){.device = value};
    }
    return (struct selection){.key = json_is_text(e, "selector", "key") ? key
                                                                        : NULL};
}

static bool was_copied(const struct copying *c, struct selection s)
{
    JSON_EACH (copy, c->copies, "") {
        if (json_is_text(copy, "bucket", c->b->name) &&
            text_starts(json_text_or(copy, "reason", ""), c->origin) &&
            json_is_text(copy, "version", s.version != NULL ? s.version : "") &&
            (s.key == NULL || json_is_text(copy, "key", s.key))) {
            return true;
        }
    }
    return false;
}

/* Unless @dry_run is NULL, it only asks what the erasure would cover. */
static int request(const struct copying *c, struct selection s,
                   struct answer *dry_run, struct err *err)
{
    const char *const pairs[] = {"bucket",
                                 c->b->name,
                                 "key",
                                 s.key,
                                 "version",
                                 s.version,
                                 META_ERASE_HIDE_OLDER,
                                 s.hide_older,
                                 "prefix",
                                 s.prefix,
                                 "pattern",
                                 s.pattern,
                                 "field",
                                 s.field,
                                 "value",
                                 s.value,
                                 "device",
                                 s.device,
                                 "reason",
                                 c->reason,
                                 "dry-run",
                                 dry_run != NULL ? "true" : NULL,
                                 "names",
                                 dry_run != NULL ? NAMES_MAX : NULL,
                                 NULL};

    return answer_ask(c->b->client, "POST", "/-/erasures", pairs, dry_run, err);
}

/* Returns true if @found are at most @locked versions that wait here too, and
 * delete markers, and none is younger than the old store's request. */
static bool covers_no_more(const struct copying *c,
                           const struct json_node *found, uint64_t locked)
{
    uint64_t asked_ms = json_u64_or(c->erasure, "created_ms", 0);
    uint64_t markers = 0, named = 0;
    uint64_t waiting =
        answer_u64(found, "held") + answer_u64(found, "retained");

    JSON_EACH (version, found, "names") {
        if (answer_u64(version, "modified_ms") > asked_ms) {
            return false;
        }
        named++;
        markers += answer_bool(version, "delete_marker");
    }
    return waiting <= locked &&
           named == waiting + answer_u64(found, "versions") &&
           answer_u64(found, "versions") <= markers &&
           answer_u64(found, "uploads") == 0;
}

/* Returns ERR_MISMATCH, and requests nothing, if @s covers too much. */
static int request_if_safe(const struct copying *c, struct selection s,
                           uint64_t locked, struct err *err)
{
    struct answer found = {0};
    int rc = request(c, s, &found, err);

    if (rc == 0 && !covers_no_more(c, found.root, locked)) {
        rc = err_set(err, ERR_MISMATCH,
                     "here it covers versions that are newer or not locked; "
                     "request it with godwit erase");
    }
    answer_free(&found);
    if (rc != 0) {
        return rc;
    }
    return request(c, s, NULL, err);
}

/* Counts in *@lacking the versions that have no request here, and with @copies
 * makes those requests. */
static int bring_versions(const struct copying *c, uint64_t locked, bool copies,
                          uint64_t *lacking, struct err *err)
{
    struct answer a = {0};
    uint64_t named = 0;
    int rc =
        move_godwit_ask(c->b, "erasures", NULL,
                        DECIMAL(json_u64_or(c->erasure, "id", 0)), &a, err);

    JSON_EACH (v, a.root, "locked.versions") {
        const struct selection s = {.key = json_text_or(v, "key", ""),
                                    .version = json_text_or(v, "version", ""),
                                    .hide_older = "true"};
        named++;
        if (rc == 0 && !was_copied(c, s)) {
            ++*lacking;
            rc = copies ? request_if_safe(c, s, 1, err) : 0;
        }
    }
    answer_free(&a);
    if (rc == 0 && (named == 0 || named < locked)) {
        return err_set(err, ERR_LIMIT,
                       "the old store does not name all versions that it waits "
                       "for; request it with godwit erase");
    }
    return rc;
}

/* Returns false if the erasure was to be copied now, and was not. */
static bool bring_erasure(const struct copying *c, struct move_godwit_how how)
{
    unsigned long long id = json_u64_or(c->erasure, "id", 0);
    uint64_t locked = json_u64_or(c->erasure, "held", 0) +
                      json_u64_or(c->erasure, "retained", 0);
    const struct selection whole = selection_of(c->erasure);
    struct err err = {{0}};
    uint64_t lacking = 0;
    int rc;

    if (was_copied(c, whole) ||
        (bring_versions(c, locked, false, &lacking, &err) == 0 &&
         lacking == 0)) {
        return true;
    }
    if (!how.copies) {
        move_leave_out(c->b, MOVE_OF_GODWIT "waiting erasure %llu: %s", id,
                       MOVE_RULES_ADVICE);
        return true;
    }
    if (!how.has_objects) {
        printf("%s: erasure %llu will be copied at the switch\n", c->b->name,
               id);
        return true;
    }
    rc = request_if_safe(c, whole, locked, &err);
    if (rc == ERR_MISMATCH) {
        rc = bring_versions(c, locked, true, &lacking, &err);
    }
    if (rc != 0) {
        move_leave_out(c->b, MOVE_OF_GODWIT "waiting erasure %llu: %s", id,
                       err.text);
        return false;
    }
    printf("%s: erasure %llu was copied\n", c->b->name, id);
    return true;
}

static void word_reason(struct copying *c)
{
    size_t len = META_ERASE_REASON_MAX;

    c->origin =
        mem_printf(COPIED "%s (erasure %llu)", c->b->remote,
                   (unsigned long long)json_u64_or(c->erasure, "id", 0));
    c->reason =
        mem_printf("%s %s", c->origin, json_text_or(c->erasure, "reason", ""));
    if (strlen(c->reason) <= len) {
        return;
    }
    while ((c->reason[len] & 0xc0) == 0x80) { /* within a character */
        len--;
    }
    c->reason[len] = '\0';
}

int move_erasures_bring(struct old_godwit *old, const struct move_bucket *b,
                        struct move_godwit_how how, struct err *err)
{
    const struct list_query there = {&pager_erasures, is_waiting, false};
    const struct list_query here = {&pager_erasures, is_copy, true};
    int rc = move_godwit_list(b, there, &old->erasures, err);

    JSON_EACH (e, old->erasures.items.root, "") {
        struct copying c = {.b = b, .erasure = e};
        if (rc != 0 || !json_is_text(e, "bucket", b->name)) {
            continue;
        }
        rc = move_godwit_list(b, here, &old->erasures_here, err);
        if (rc != 0) {
            return rc;
        }
        c.copies = old->erasures_here.items.root;
        word_reason(&c);
        old->has_failed |= !bring_erasure(&c, how);
        free(c.origin);
        free(c.reason);
    }
    return rc;
}
