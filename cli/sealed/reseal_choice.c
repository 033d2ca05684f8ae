#include "cli/sealed/reseal_choice.h"

#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/settings/config.h"
#include "base/text.h"
#include "crypto/seal/age.h"
#include "fleet/sealed_to.h"

/* ---- lists of ids, in hex with commas ---- */

static constexpr size_t ID_LEN = 2 * SEAL_RECIPIENT_ID;

struct id {
    char hex[ID_LEN + 1];
};

static struct id id_of(const struct seal_recipient *r)
{
    uint8_t bytes[SEAL_RECIPIENT_ID];
    struct id id;

    seal_recipient_id(r, bytes);
    text_hex(bytes, sizeof bytes, id.hex);
    return id;
}

static struct seal_recipient recipient_of(const struct seal_identity *identity)
{
    struct seal_recipient r;

    seal_identity_recipient(identity, &r);
    return r;
}

static size_t count_of(const struct buf *list)
{
    return (list->len + 1) / (ID_LEN + 1);
}

static struct id id_at(const struct buf *list, size_t i)
{
    struct id id = {};

    CHECK(i < count_of(list));
    memcpy(id.hex, list->data + i * (ID_LEN + 1), ID_LEN);
    return id;
}

static bool has(const struct buf *list, struct id id)
{
    return list->len > 0 && strstr((const char *)list->data, id.hex) != nullptr;
}

static void add(struct buf *list, struct id id)
{
    if (!has(list, id)) {
        buf_printf(list, "%s%s", list->len > 0 ? "," : "", id.hex);
    }
}

/* ---- the wish ---- */

static bool is_new(const struct reseal_wish *w, struct id id)
{
    for (size_t i = 0; i < w->keys.count; i++) {
        if (strcmp(id_of(&w->keys.to[i]).hex, id.hex) == 0) {
            return true;
        }
    }
    return false;
}

static bool find_held(const struct reseal_wish *w, struct id id,
                      struct seal_recipient *out)
{
    for (size_t i = 0; i < w->keys.all.count; i++) {
        *out = recipient_of(&w->keys.all.items[i]);
        if (strcmp(id_of(out).hex, id.hex) == 0) {
            return true;
        }
    }
    return false;
}

static bool find_kept(const struct reseal_wish *w, struct id id,
                      struct seal_recipient *out)
{
    for (size_t at = 0; at < w->kept.len; at += sizeof *out) {
        memcpy(out, w->kept.data + at, sizeof *out);
        if (strcmp(id_of(out).hex, id.hex) == 0) {
            return true;
        }
    }
    return false;
}

/* No message quotes @text, which may be a private key. */
static int read_replaced(struct reseal_wish *w, const char *text,
                         struct err *err)
{
    struct seal_recipient r;
    struct id id;

    if (strlen(text) == ID_LEN && strspn(text, "0123456789abcdef") == ID_LEN) {
        memcpy(id.hex, text, sizeof id.hex);
    } else if (seal_recipient_parse(text, &r, err) == 0) {
        id = id_of(&r);
    } else {
        return err_wrap(err, ERR_BAD_INPUT,
                        "--replace: needs a public key, or its id of %zu "
                        "hexadecimal digits",
                        ID_LEN);
    }
    if (is_new(w, id)) {
        return err_set(err, ERR_BAD_INPUT,
                       "--replace: the key %s is also a --recipient", id.hex);
    }
    add(&w->replaced, id);
    return 0;
}

static int read_kept(struct reseal_wish *w, const char *text, struct err *err)
{
    struct seal_recipient r;

    if (w->replaced.len == 0) {
        return err_set(err, ERR_BAD_INPUT,
                       "--keep: needs --replace. Without that, name each key "
                       "that is to stay with --recipient");
    }
    if (seal_recipient_parse(text, &r, err) != 0) {
        return err_wrap(err, ERR_BAD_INPUT, "--keep");
    }
    if (has(&w->replaced, id_of(&r))) {
        return err_set(err, ERR_BAD_INPUT,
                       "--keep: the key %s is also given to --replace",
                       id_of(&r).hex);
    }
    buf_append(&w->kept, &r, sizeof r);
    return 0;
}

int reseal_wish_read(struct reseal_wish *w, const struct config_list *replace,
                     const struct config_list *keep, struct err *err)
{
    int rc = 0;

    for (size_t i = 0; i < replace->count && rc == 0; i++) {
        rc = read_replaced(w, replace->items[i], err);
    }
    for (size_t i = 0; i < keep->count && rc == 0; i++) {
        rc = read_kept(w, keep->items[i], err);
    }
    return rc;
}

void reseal_wish_free(struct reseal_wish *w)
{
    unseal_identities_free(&w->keys.all);
    buf_free(&w->replaced);
    buf_free(&w->kept);
}

/* ---- an object's recipients ---- */

struct present {
    struct buf ids;
    size_t unnamed; /* those of an age file that no identity has shown */
};

/* Some programs add a stanza for nobody, whose type ends in "-grease". */
static size_t count_stanzas(const struct buf *head)
{
    static constexpr char GREASE[] = "-grease";
    const char *line = (const char *)head->data;
    size_t count = 0;

    while ((line = strchr(line, '\n')) != nullptr &&
           !text_starts(++line, "--- ")) {
        if (text_starts(line, "-> ")) {
            const char *type = line + strlen("-> ");
            size_t len = strcspn(type, " \n");

            count += len < strlen(GREASE) ||
                     !text_starts(type + len - strlen(GREASE), GREASE);
        }
    }
    return count;
}

static void read_present(const struct reseal_wish *w, const struct buf *head,
                         struct present *out)
{
    if (!age_is_file(head->data, head->len)) {
        buf_str(&out->ids, sealed_to_read(head->data, head->len).text);
        return;
    }
    for (size_t i = 0; i < w->keys.all.count; i++) {
        const struct seal_recipient r = recipient_of(&w->keys.all.items[i]);

        if (reseal_opens(&w->keys.all.items[i], head)) {
            add(&out->ids, id_of(&r));
        }
    }
    size_t stanzas = count_stanzas(head), named = count_of(&out->ids);

    out->unnamed = stanzas > named ? stanzas - named : 0;
}

static bool may_have_replaced(const struct reseal_wish *w,
                              const struct present *p)
{
    for (size_t i = 0; i < count_of(&w->replaced); i++) {
        const struct id id = id_at(&w->replaced, i);
        struct seal_recipient unused;

        if (has(&p->ids, id) ||
            (p->unnamed > 0 && !find_held(w, id, &unused))) {
            return true;
        }
    }
    return false;
}

static bool has_all_new(const struct reseal_wish *w, const struct buf *ids)
{
    for (size_t i = 0; i < w->keys.count; i++) {
        if (!has(ids, id_of(&w->keys.to[i]))) {
            return false;
        }
    }
    return true;
}

/* Adds the recipients that stay to @keys, and those to @unasked that can
 * neither stay nor may go. Returns false if too many stay. */
static bool sort_out(const struct reseal_wish *w, const struct buf *ids,
                     struct reseal_keys *keys, struct buf *unasked)
{
    for (size_t i = 0; i < count_of(ids); i++) {
        const struct id id = id_at(ids, i);
        struct seal_recipient r;

        if (is_new(w, id) || has(&w->replaced, id)) {
            continue;
        }
        if (!find_held(w, id, &r) && !find_kept(w, id, &r)) {
            add(unasked, id);
        } else if (w->replaced.len > 0 && keys->count == SEAL_RECIPIENTS_MAX) {
            return false;
        } else if (w->replaced.len > 0) {
            keys->to[keys->count++] = r;
        }
    }
    CHECK(reseal_keys_finish(keys));
    return true;
}

static int refuse_drop(const struct reseal_wish *w, const struct buf *unasked,
                       struct err *err)
{
    if (unasked->len == 0) {
        return err_set(err, ERR_DENIED,
                       "it is an age file with a recipient that none of the "
                       "identities shows: give that identity, or name all that "
                       "are to stay with --recipient and give --drop-others");
    }
    return err_set(
        err, ERR_DENIED,
        "it would lose the recipient %s: name that key with %s if it "
        "is to stay, or with --replace if it is to go",
        (const char *)unasked->data,
        w->replaced.len > 0 ? "--keep" : "--recipient");
}

static int choose(const struct reseal_wish *w, const struct buf *head,
                  const char *mark, const struct present *p,
                  struct reseal_keys *keys, enum reseal_need *need,
                  struct err *err)
{
    [[gnu::cleanup(buf_free)]] struct buf unasked = {};

    if (w->replaced.len > 0 && p->ids.len + p->unnamed > 0 &&
        !may_have_replaced(w, p)) {
        *need = has_all_new(w, &p->ids) ? RESEAL_NOT_NEEDED : RESEAL_NOT_MEANT;
        return 0;
    }
    if (!sort_out(w, &p->ids, keys, &unasked)) {
        return err_set(err, ERR_LIMIT, "it would have more than %d recipients",
                       SEAL_RECIPIENTS_MAX);
    }
    int rc = reseal_look(keys, head, mark, need, err);

    if (rc == 0 && *need == RESEAL_NEEDED && !w->drops_others &&
        unasked.len + p->unnamed > 0) {
        return refuse_drop(w, &unasked, err);
    }
    return rc;
}

int reseal_choose(const struct reseal_wish *w, const struct buf *head,
                  const char *mark, struct reseal_keys *keys,
                  enum reseal_need *need, struct err *err)
{
    struct present p = {};

    CHECK(head->len > 0);
    *keys = w->keys;
    read_present(w, head, &p);
    int rc = choose(w, head, mark, &p, keys, need, err);

    buf_free(&p.ids);
    return rc;
}

bool reseal_wish_is_met(const struct reseal_wish *w, const char *sealed_to)
{
    [[gnu::cleanup(buf_free)]] struct buf ids = {};

    buf_str(&ids, sealed_to);
    if (count_of(&ids) == 0) { /* An age file names nobody. */
        return false;
    }
    if (w->replaced.len > 0) {
        return !may_have_replaced(w, &(struct present){.ids = ids});
    }
    return count_of(&ids) == w->keys.count && has_all_new(w, &ids);
}
