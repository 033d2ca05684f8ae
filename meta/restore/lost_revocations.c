#include "meta/restore/lost_revocations.h"

#include <libgen.h>
#include <stdlib.h>

#include "base/err.h"
#include "base/files/fs.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/wire.h"
#include "crypto/digest.h"
#include "meta/meta_groups.h"
#include "meta/restore/survivor.h"
#include "meta/tables/replication/meta_site.h"
#include "meta/tables/users/revocation.h"

#define MAGIC 0x31415247u          /* "GRA1" */
#define ANY_STAMP 1                /* of an identity */
#define FILE_MAX ((size_t)1 << 30) /* over ten million facts */

static char *path_of(const char *data)
{
    return mem_printf("%s/revoke-again", data);
}

static struct command_bytes id_of(const struct site_item *holder)
{
    if (holder == NULL || !(text_starts(holder->name, "user\n") ||
                            text_starts(holder->name, "group\n"))) {
        return bytes_of("");
    }
    return revocation_id(site_subject(holder), site_text(holder));
}

/* It is "" for what cannot be renamed. */
static struct revocation_name identity_of(const struct site_item *thing,
                                          const struct site_items *items)
{
    const struct site_item *user = revocation_user_of(thing, items);
    const struct command_bytes owner = id_of(user != NULL ? user : thing);
    const struct command_bytes part =
        text_starts(thing->name, "key\n")
            ? bytes_of(thing->name)
            : id_of(revocation_group_of(thing, items));
    struct revocation_name name = {""};

    if (owner.len > 0) {
        char *text =
            mem_printf("%.*s\n%.*s", (int)owner.len, (const char *)owner.p,
                       (int)part.len, (const char *)part.p);
        name = revocation_name(REVOCATION_OF_IDENTITY, text, "", "");
        free(text);
    }
    return name;
}

static void select_facts(const struct site_items *items, struct site_items *out)
{
    for (size_t i = 0; i < items->count; i++) {
        const struct site_item *item = &items->list[i];
        const struct revocation_name identity = identity_of(item, items);
        if (revocation_is_fact(item) && revocation_revokes(item)) {
            site_copy(item, out);
        } else if (identity.text[0] != '\0') {
            revocation_make(identity.text, ANY_STAMP, false, out);
        }
    }
}

static int save(const char *data, uint64_t era, const struct site_items *items,
                struct err *err)
{
    char *path = path_of(data);
    struct buf facts = {0}, file = {0};
    int rc = 0;

    for (size_t i = 0; i < items->count; i++) {
        site_item_encode(&items->list[i], &facts);
    }
    if (facts.len > 0) {
        put_u32(&file, MAGIC);
        put_u64(&file, era);
        put_blob(&file, facts.data, facts.len);
        put_u32(&file, crc32c(0, file.data, file.len));
        rc = fs_write(path, file.data, file.len, 0600, err);
    }
    buf_free(&facts);
    buf_free(&file);
    free(path);
    return rc;
}

int lost_revocations_keep(const char *dir, struct err *err)
{
    struct site_items stored = {.count = 0}, items = {.count = 0};
    struct site_items facts = {.count = 0};
    char *first = meta_partition_dir(dir, 0), *copy = mem_strdup(dir);
    const char *data = dirname(copy);
    struct err damage = {{0}}; /* which may be why the server rejoins */
    struct survivor s;
    uint64_t era = 0;
    int rc;

    if (survivor_open(&s, first, 0, NULL, &damage) == 0) {
        era = s.era;
        meta_site_read(&s.db, &stored, &items, &damage);
        select_facts(&items, &facts);
        survivor_close(&s);
    }
    rc = lost_revocations_load(data, &era, &facts, err);
    if (rc == 0) {
        rc = save(data, era, &facts, err);
    }
    site_items_free(&stored);
    site_items_free(&items);
    site_items_free(&facts);
    free(first);
    free(copy);
    return rc;
}

static bool decode(const struct buf *file, uint64_t *era,
                   struct site_items *facts)
{
    struct command_bytes encoded;
    struct wire_reader in;
    uint32_t magic, sum;

    wire_init(&in, file->data, file->len);
    magic = get_u32(&in);
    *era = get_u64(&in);
    encoded.p = get_blob(&in, FILE_MAX, &encoded.len);
    sum = get_u32(&in);
    return wire_done(&in) && magic == MAGIC &&
           sum == crc32c(0, file->data, file->len - sizeof sum) &&
           site_items_decode(encoded.p, encoded.len, facts);
}

int lost_revocations_load(const char *data, uint64_t *era,
                          struct site_items *facts, struct err *err)
{
    char *path = path_of(data);
    struct buf file = {0};
    int rc = fs_read(path, FILE_MAX, &file, err);

    if (rc == 0 && !decode(&file, era, facts)) {
        rc = err_set(err, ERR_CORRUPT,
                     "%s: this list of removed users and keys is damaged: "
                     "remove it, and check godwit user ls and godwit key ls",
                     path);
    }
    buf_free(&file);
    free(path);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

bool lost_revocations_spare(const struct site_items *facts,
                            const struct site_item *thing,
                            const struct site_items *items)
{
    const struct revocation_name identity = identity_of(thing, items);

    return site_find(facts, identity.text) != NULL;
}

int lost_revocations_forget(const char *data, struct err *err)
{
    char *path = path_of(data);
    int rc = fs_wipe(path, err);

    free(path);
    return rc;
}
