#include "store/secrets/secrets.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/json/json_write.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/monitor/alarm.h"
#include "cluster/cluster.h"
#include "meta/command/partition.h"
#include "meta/meta.h"
#include "meta/propose.h"
#include "meta/tables/keys/command_secret.h"
#include "meta/tables/keys/meta_secret.h"
#include "meta/tables/users/meta_user.h"
#include "store/erase/cleanness.h"
#include "store/identity/access.h"
#include "store/jobs/jobs.h"
#include "store/keys/master_keys.h"
#include "store/keys/secret.h"
#include "store/remotes/sites/site_secret.h"
#include "store/store.h"

#define LOOK_MS 1000
/* A change of an event target does not show in the catalogue's revision. */
#define ANYWAY_MS 60000
#define REST_FACTOR 100 /* so that counting takes 1% of a core at most */
/* Rows for one read and one command. An item has at most 50 KiB. */
#define PAGE 250

static const struct alarm_kind unreadable_alarm = {
    "secrets-unreadable",
    "This server cannot decrypt some secret keys, and refuses their requests.",
    "Start the server with the root key that encrypted them. If that key is "
    "lost, replace those secrets: `godwit key ls` marks the access keys."};

static const struct alarm_kind plaintext_alarm = {
    "secrets-unencrypted",
    "Secret keys stay in plaintext, because this server has no root key.",
    "Start the server with the root key."};

/* ---- going through the rows ---- */

struct walk {
    struct store *store;
    struct job *job; /* if set, plaintext is encrypted */
    unsigned partition;
    enum meta_secret_kind kind;
    struct secrets_census census;
};

static bool is_exposed(const struct walk *w, const struct site_item *row)
{
    return w->kind == META_SECRET_OF_ITEM
               ? site_secret_is_exposed(row)
               : row->value.len > 0 &&
                     !secret_is_encrypted((const char *)row->value.data);
}

/* The row of a key that root has in its configuration holds no real secret. */
static bool is_readable(const struct walk *w, const struct site_item *row)
{
    struct secret field;
    bool readable;

    if (w->kind != META_SECRET_OF_ITEM) {
        return row->value.len == 0 ||
               secret_is_readable(w->store, (const char *)row->value.data) ||
               (w->kind == META_SECRET_OF_KEY &&
                access_is_configured(w->store, row->name));
    }
    readable = !site_secret_get(row, &field) ||
               secret_is_readable(w->store, field.text);
    mem_wipe(&field, sizeof field);
    return readable;
}

static void count_row(struct walk *w, const struct site_item *row)
{
    static const char *const what[META_SECRET_KINDS] = {
        "the access key ", "the event target ", "an item of the site group"};
    struct secrets_census *c = &w->census;

    c->plaintext += is_exposed(w, row);
    if (w->partition == 0 && !is_readable(w, row)) {
        c->unreadable_of[w->kind]++;
        if (c->unreadable++ == 0) {
            snprintf(c->example, sizeof c->example, "%s%.128s", what[w->kind],
                     w->kind != META_SECRET_OF_ITEM ? row->name : "");
        }
    }
}

static int add_change(const struct walk *w, const struct site_item *row,
                      struct buf *list, struct err *err)
{
    struct site_items made = {.count = 0};
    struct site_item *to = site_copy(row, &made);
    struct secret stored;
    int rc;

    to->seen = row->seen;
    if (w->kind == META_SECRET_OF_ITEM) {
        rc = site_secret_lock(w->store, to, err);
    } else if ((rc = secret_encrypt(w->store, w->kind, row->name,
                                    (const char *)row->value.data, &stored,
                                    err)) == 0) {
        buf_wipe(&to->value);
        buf_str(&to->value, stored.text);
    }
    if (rc == 0) {
        command_secret_put(list, w->kind, row, to);
    }
    site_items_free(&made);
    return rc;
}

static int propose(struct store *store, unsigned partition,
                   const struct buf *list, struct err *err)
{
    return PROPOSE(meta_partition(store->meta, partition), err, SECRETS_REPLACE,
                   .list = bytes_of_buf(list));
}

static int encrypt_page(const struct walk *w, const struct site_items *rows,
                        struct err *err)
{
    struct buf list = {0};
    int rc = job_goes_on(w->job) ? 0 : ERR_CLOSED;

    for (size_t i = 0; i < rows->count && rc == 0; i++) {
        if (is_exposed(w, &rows->list[i])) {
            rc = add_change(w, &rows->list[i], &list, err);
        }
    }
    if (rc == 0 && list.len > 0) {
        rc = propose(w->store, w->partition, &list, err);
    }
    buf_free(&list);
    return rc;
}

static int walk_kind(struct walk *w, struct err *err)
{
    struct meta *one = meta_partition(w->store->meta, w->partition);
    char *from = mem_strdup("");
    int rc = 0;

    while (rc == 0 && from != NULL) {
        struct site_items rows = {.count = 0};
        rc = meta_secrets_list(one, w->kind, from, PAGE, &rows, err);
        for (size_t i = 0; i < rows.count; i++) {
            count_row(w, &rows.list[i]);
        }
        if (rc == 0 && w->job != NULL) {
            rc = encrypt_page(w, &rows, err);
        }
        free(from);
        from = rows.count == PAGE /* no name has a NUL */
                   ? mem_printf("%s\1", rows.list[PAGE - 1].name)
                   : NULL;
        site_items_free(&rows);
    }
    free(from);
    return rc;
}

static int walk_all(struct walk *w, struct err *err)
{
    int rc = 0;

    for (unsigned i = 0; i < meta_partitions(w->store->meta); i++) {
        for (unsigned kind = 0; kind < META_SECRET_KINDS && rc == 0; kind++) {
            w->partition = i;
            w->kind = (enum meta_secret_kind)kind;
            rc = walk_kind(w, err);
        }
    }
    return rc;
}

int secrets_count(struct store *store, struct secrets_census *out,
                  struct err *err)
{
    struct walk w = {.store = store};
    int rc = walk_all(&w, err);

    if (rc == 0) {
        *out = w.census;
    }
    return rc;
}

int secrets_json(struct store *store, struct json_writer *w, struct err *err)
{
    struct meta_secrets state[META_PARTITIONS_MAX] = {{.begun = false}};
    uint64_t entries[META_PARTITIONS_MAX] = {0};
    struct secrets_census census = {.plaintext = 0};
    struct cleanness c = {.said = NULL};
    int rc = cleanness_read(store, &c, err);

    /* The entries are read last, so that they cover what was counted. */
    rc = rc == 0 ? secrets_count(store, &census, err) : rc;
    for (unsigned i = 0; i < meta_partitions(store->meta) && rc == 0; i++) {
        rc = meta_secrets_get(meta_partition(store->meta, i), false, &state[i],
                              err);
        entries[i] = state[i].entry;
    }
    if (rc == 0) {
        json_write_object(w, "secrets");
        json_write_bool(w, "encrypting", state[0].begun);
        json_write_u64(w, "plaintext", census.plaintext);
        json_write_u64(w, "unreadable", census.unreadable);
        cleanness_json(w, &c, entries[0], entries + 1,
                       state[0].begun && census.plaintext == 0);
        json_write_end(w);
    }
    cleanness_free(&c);
    return rc;
}

/* ---- the job ---- */

struct secrets {
    struct store *store;
    struct job *job;
    bool begun;
    struct secrets_census census;
    uint64_t revision, counted_ms; /* of the census */
};

/* Returns true if this server is to encrypt now. */
static bool begin(struct secrets *s)
{
    struct store *store = s->store;
    struct meta_secrets state = {.begun = s->begun};
    const struct buf none = {0};

    if (!store_leads(store) || !master_keys_is_readable(store, MASTER_S3, 0) ||
        (!s->begun && meta_secrets_get(store->meta, true, &state, NULL) != 0)) {
        return false;
    }
    s->begun = state.begun || ((store->cluster == NULL ||
                                cluster_all_have_root_key(store->cluster)) &&
                               propose(store, 0, &none, NULL) == 0);
    return s->begun;
}

static void judge(struct store *store, const struct secrets_census *c)
{
    struct master_roots own;

    master_keys_roots(store, &own);
    if (c->unreadable > 0) {
        alarm_raise(&unreadable_alarm, 0,
                    "Secrets that cannot be decrypted: %llu, such as that of "
                    "%s. Root's configured keys still work.",
                    (unsigned long long)c->unreadable, c->example);
    } else {
        alarm_clear(&unreadable_alarm, 0);
    }
    if (c->plaintext > 0 && own.is_needed && !own.has_current) {
        alarm_raise(&plaintext_alarm, 0, "Secrets in plaintext: %llu.",
                    (unsigned long long)c->plaintext);
    } else {
        alarm_clear(&plaintext_alarm, 0);
    }
    mem_wipe(&own, sizeof own);
}

/* Returns how long to rest. */
static uint64_t count(struct secrets *s)
{
    uint64_t revision = meta_access_revision(s->store->meta);
    uint64_t began_ms = clock_mono_ms();

    if (s->counted_ms != 0 && !job_is_due(s->job, s->counted_ms + ANYWAY_MS) &&
        revision == s->revision &&
        s->census.plaintext + s->census.unreadable == 0) {
        return LOOK_MS;
    }
    if (secrets_count(s->store, &s->census, NULL) == 0) {
        s->revision = revision;
        s->counted_ms = job_clock_ms();
        judge(s->store, &s->census);
    }
    began_ms = (clock_mono_ms() - began_ms) * REST_FACTOR;
    return LOOK_MS + (began_ms < ANYWAY_MS ? began_ms : ANYWAY_MS);
}

static uint64_t secrets_round(void *state)
{
    struct secrets *s = state;
    struct walk w = {.store = s->store, .job = s->job};
    struct err err = {{0}};
    uint64_t rest_ms;
    int rc;

    if ((s->store->roles & (CLUSTER_ROLE_GATEWAY | CLUSTER_ROLE_META)) == 0) {
        return ANYWAY_MS; /* it is not meant to have the root key */
    }
    rest_ms = count(s);
    if (begin(s) && s->census.plaintext > 0) {
        job_begin(s->job, 0, "encrypting secrets");
        rc = walk_all(&w, &err);
        if (rc != 0 && rc != ERR_CLOSED) {
            log_errf(LOG_WARN, "could not encrypt the stored secrets", "%s",
                     err.text);
        }
    }
    return rest_ms;
}

/* A new store takes no secret before this returns. */
static void secrets_begin(void *state)
{
    struct secrets *s = state;

    begin(s);
}

const struct job_kind secrets_job = {
    JOB_NAME("secrets"),
    .purpose = "encrypts the secret keys that an earlier release has stored",
    .place = JOB_EVERY_SERVER,
    JOB_STATE(struct secrets),
    .begin = secrets_begin,
    .round = secrets_round,
};
