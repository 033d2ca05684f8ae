#include "meta/tables/users/revocation.h"

#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "crypto/prim.h"
#include "meta/tables/users/command_user.h"
#include "meta/tables/users/user_row.h"

/* The greater value wins a tie between items. */
#define GRANTED "+0"
#define REVOKED "+1"
/* No JSON string can contain this, and the id precedes a record's lists. */
#define BEFORE_ID ",\"id\":\""

/* ---- names ---- */

struct command_bytes revocation_id(const char *name, const char *policy)
{
    const char *id = strstr(policy, BEFORE_ID);

    if (user_row_is_account(name) || id == NULL) {
        return bytes_of("");
    }
    id += strlen(BEFORE_ID);
    return bytes_at(id, strcspn(id, "\""));
}

struct revocation_name revocation_name(enum revocation_topic topic,
                                       const char *thing, const char *owner,
                                       const char *policy)
{
    const struct command_bytes id = revocation_id(owner, policy);
    struct revocation_name name = {REVOCATION_PREFIX};
    size_t thing_len = strlen(thing);
    uint8_t hash[PRIM_SHA256];
    char *text;

    /* Such rows hold the settings and sessions of identity providers. */
    if (text_starts(thing, "user\n") && strstr(thing, "/provider:") != NULL) {
        return (struct revocation_name){""};
    }
    if (topic == REVOCATION_OF_ID) {
        if (id.len == 0) {
            return (struct revocation_name){""};
        }
        /* Every item but a key ends with its owner's name. */
        thing_len -= text_starts(thing, "key\n") ? 0 : strlen(owner);
        owner = "";
    }
    text = mem_printf("%d\n%.*s\n%s\n%.*s", (int)topic, (int)thing_len, thing,
                      owner, (int)id.len, (const char *)id.p);
    prim_sha256(text, strlen(text), hash);
    text_hex(hash, REVOCATION_HASH_BYTES,
             name.text + strlen(REVOCATION_PREFIX));
    free(text);
    return name;
}

const struct site_item *revocation_user_of(const struct site_item *thing,
                                           const struct site_items *items)
{
    const struct site_item *found;
    const char *user;
    char *name;

    if (text_starts(thing->name, "key\n")) {
        user = site_text(thing);
    } else if (text_starts(thing->name, "member\n")) {
        user = strrchr(thing->name, '\n') + 1;
    } else {
        return NULL;
    }
    name = mem_printf("user\n%.*s", (int)strcspn(user, "\n"), user);
    found = site_find(items, name);
    free(name);
    return site_exists(found) ? found : NULL;
}

const struct site_item *revocation_group_of(const struct site_item *thing,
                                            const struct site_items *items)
{
    const char *group = site_subject(thing);
    const struct site_item *found;
    char *name;

    if (!text_starts(thing->name, "member\n")) {
        return NULL;
    }
    name = mem_printf("group\n%.*s", (int)strcspn(group, "\n"), group);
    found = site_find(items, name);
    free(name);
    return site_exists(found) ? found : NULL;
}

struct revocation_name revocation_name_in(enum revocation_topic topic,
                                          const struct site_item *thing,
                                          const struct site_items *items)
{
    const struct revocation_name none = {""};
    const struct site_item *owner = thing;

    if (!site_exists(thing)) {
        return none;
    }
    if (text_starts(thing->name, "key\n") &&
        text_starts(site_text(thing), META_ROOT_USER "\n")) {
        return revocation_name(topic, thing->name, META_ROOT_USER, "");
    }
    if (!text_starts(thing->name, "user\n") &&
        !text_starts(thing->name, "group\n")) {
        owner = revocation_user_of(thing, items);
    }
    if (owner == NULL) {
        return none;
    }
    return revocation_name(topic, thing->name, site_subject(owner),
                           site_text(owner));
}

/* ---- facts ---- */

static bool has_value(const struct site_item *item, const char *value)
{
    return item->value.len == strlen(value) &&
           memcmp(item->value.data, value, item->value.len) == 0;
}

bool revocation_is_fact(const struct site_item *item)
{
    return text_starts(item->name, REVOCATION_PREFIX) &&
           (has_value(item, GRANTED) || has_value(item, REVOKED));
}

bool revocation_revokes(const struct site_item *fact)
{
    return fact != NULL && has_value(fact, REVOKED);
}

uint64_t revocation_stamp(const struct site_item *fact)
{
    return fact != NULL ? fact->stamp : 0;
}

const struct site_item *revocation_later(const struct site_item *a,
                                         const struct site_item *b)
{
    if (a == NULL || b == NULL) {
        return a != NULL ? a : b;
    }
    if (a->stamp != b->stamp) {
        return a->stamp > b->stamp ? a : b;
    }
    return revocation_revokes(b) && !revocation_revokes(a) ? b : a;
}

void revocation_make(const char *name, uint64_t stamp, bool revokes,
                     struct site_items *out)
{
    struct site_item *fact = site_items_add(out, name);

    fact->stamp = stamp;
    buf_str(&fact->value, revokes ? REVOKED : GRANTED);
}
