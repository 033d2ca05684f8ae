#include "edge-agent/sync/orders.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/decimal.h"
#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/names.h"
#include "crypto/base64.h"
#include "crypto/tls/pki.h"
#include "edge-agent/intake/intake_keep.h"
#include "edge-agent/link/device_id.h"
#include "edge-agent/link/edge_tls.h"
#include "edge-agent/link/reserve.h"
#include "edge-agent/link/small_file.h"
#include "edge-agent/link/state_file.h"
#include "fleet/obedience.h"

#define COPIES 2

static const char *const copy_names[COPIES] = {"policy.json",
                                               "policy-copy.json"};

struct orders {
    char *data, *device;
    char *paths[COPIES];
    bool lost; /* see orders_lost */
    uint64_t number;
    struct buf ca;
    struct edge_policy policy;
    uint64_t version;               /* of it; 0: none came */
    char mark[OBEDIENCE_MARK_TEXT]; /* of its document */
    char refused[ERR_TEXT_SIZE];
    struct buf unsaved; /* what the file is still to hold */
    struct err why_unsaved;
    struct device_id_settings enrolled;
    const char *ignored; /* the setting that the server has changed, or NULL */
    bool write_only;
};

/* As it travels and stands in the file. */
struct sheet {
    uint64_t version;
    const char *document;
    uint8_t signature[PKI_SIGNATURE_MAX + 3];
    size_t signature_len;
};

static bool sheet_read(const struct json_node *json, struct sheet *out,
                       struct err *err)
{
    const char *text = json_text_or(json, "signature", "");
    size_t len = strlen(text);
    bool ok = len <= BASE64_MAX(PKI_SIGNATURE_MAX) &&
              base64_read(text, len, out->signature, &out->signature_len);

    out->version = json_u64_or(json, "version", 0);
    out->document = json_text_or(json, "document", "");
    if (!ok) {
        err_set(err, ERR_BAD_INPUT, "signature: not valid base64");
    }
    return ok;
}

/* Is it by our CA, for us, and newer? On success *@out is owned. */
static int judge(const struct orders *o, const struct sheet *s,
                 uint64_t *version, struct edge_policy *out, struct err *err)
{
    size_t len = strlen(s->document);
    int code = edge_tls_policy_check(&o->ca, s->document, len, s->signature,
                                     s->signature_len, err);

    *version = s->version;
    if (code == 0) {
        code = edge_policy_open(s->document, len, o->device, version, out, err);
    }
    if (code == 0 && *version <= o->version) {
        edge_policy_free(out);
        code = err_set(err, ERR_DENIED,
                       "version: not newer than the current version %llu",
                       (unsigned long long)o->version);
    }
    return code;
}

void orders_save(struct orders *o)
{
    struct buf *b = &o->unsaved;
    bool failed = false;

    for (size_t i = 0; b->len > 0 && i < COPIES; i++) {
        failed |=
            reserve_write(o->data, o->paths[i], b, 0600, &o->why_unsaved) != 0;
    }
    if (failed) {
        log_line(LOG_ERROR, "could not save the policy", "err",
                 o->why_unsaved.text, NULL);
    } else {
        buf_clear(b);
        reserve_fill(o->data);
    }
}

static void save(struct orders *o, const struct sheet *s)
{
    char text[BASE64_MAX(PKI_SIGNATURE_MAX + 3)];
    struct json_writer w;

    buf_clear(&o->unsaved);
    w = json_write_start(&o->unsaved);
    json_write_u64(&w, "number", o->number);
    json_write_u64(&w, "version", o->version);
    json_write_text(&w, "document", s->document);
    json_write_text(&w, "signature",
                    base64_write(s->signature, s->signature_len, text));
    json_write_finish(&w);
    buf_char(&o->unsaved, '\n');
    orders_save(o);
}

static void refuse(struct orders *o, uint64_t version, const struct err *why)
{
    char text[ERR_TEXT_SIZE];

    snprintf(text, sizeof text, "policy %llu refused: %.280s",
             (unsigned long long)version, why->text);
    if (strcmp(text, o->refused) != 0) {
        memcpy(o->refused, text, sizeof text);
        log_line(LOG_ERROR, "refused a policy", "err", text, NULL);
    }
}

static bool take(struct orders *o, const struct json_node *json, bool keep)
{
    struct sheet s = {.document = NULL};
    struct err err = {{0}};
    struct edge_policy policy;
    uint64_t version = json_u64_or(json, "version", 0);
    bool ok = sheet_read(json, &s, &err) &&
              judge(o, &s, &version, &policy, &err) == 0;

    if (ok) {
        edge_policy_free(&o->policy);
        o->policy = policy;
        o->version = version;
        obedience_mark(s.document, o->mark);
        o->refused[0] = '\0';
        o->lost = false;
        log_line(LOG_INFO, "applied the cluster's policy", "version",
                 DECIMAL(version), NULL);
        if (keep) {
            save(o, &s);
        }
    } else {
        refuse(o, version, &err);
    }
    return ok;
}

static void note_ignored(struct orders *o, const struct buf *json)
{
    struct device_id_settings now = {0};
    const char *before = o->ignored;

    if (device_id_settings_read(json, &now, NULL) == 0) {
        o->ignored = device_id_settings_differ(&o->enrolled, &now);
        device_id_settings_free(&now);
    }
    if (o->ignored != NULL && o->ignored != before) {
        log_line(LOG_WARN,
                 "ignored a setting that the server has changed; only a new "
                 "enrolment changes it",
                 "setting", o->ignored, NULL);
    }
}

void orders_remove_saved(const char *data)
{
    for (size_t i = 0; i < COPIES; i++) {
        char *path = mem_printf("%s/%s", data, copy_names[i]);

        (void)unlink(path);
        free(path);
    }
}

static bool take_settings(struct orders *o, const struct buf *settings,
                          bool of_enrolment)
{
    struct json_tree *tree = device_id_parse((const char *)settings->data);
    const struct json_node *sheet = json_at(json_tree_root(tree), "policy");
    char mark[OBEDIENCE_MARK_TEXT];
    bool changed = false;

    note_ignored(o, settings);
    o->write_only = json_is_true(json_tree_root(tree), "write_only");
    /* The enrolment's policy stays on the disk when later ones replace it. */
    if (of_enrolment &&
        (o->lost || json_u64_or(sheet, "version", 0) < o->version)) {
        sheet = NULL;
    }
    obedience_mark(json_text_or(sheet, "document", ""), mark);
    /* The one that counts comes with each look at the settings. */
    if (sheet != NULL && (strcmp(mark, o->mark) != 0 ||
                          json_u64_or(sheet, "version", 0) != o->version)) {
        changed = take(o, sheet, true);
    } else if (sheet != NULL) {
        o->refused[0] = '\0';
    } else if (o->lost && !of_enrolment) { /* the device has no policy */
        orders_remove_saved(o->data);
        o->lost = false;
        changed = true;
    }
    json_tree_free(tree);
    return changed;
}

bool orders_take(struct orders *o, const struct buf *settings)
{
    return take_settings(o, settings, false);
}

/* What the two copies on the disk hold. */
struct saved {
    struct json_tree *newest; /* of those that are signed; or NULL */
    unsigned count;           /* of the copies that hold its version */
    bool failed;              /* a copy exists, but is unreadable or damaged */
};

static bool is_signed(const struct json_node *json, const struct buf *ca)
{
    struct sheet s = {.document = NULL};

    return sheet_read(json, &s, NULL) &&
           edge_tls_policy_check(ca, s.document, strlen(s.document),
                                 s.signature, s.signature_len, NULL) == 0;
}

static void read_copy(const char *path, uint64_t number, const struct buf *ca,
                      struct saved *out)
{
    struct buf text = {0};
    int code =
        state_file_read(path, DEVICE_ID_JSON_MAX, NULL, NULL, &text, NULL);
    struct json_tree *tree = code == 0 ? json_tree_of((char *)text.data) : NULL;
    const struct json_node *root = json_tree_root(tree);
    uint64_t version = json_u64_or(root, "version", 0);
    uint64_t newest = json_u64_or(json_tree_root(out->newest), "version", 0);
    bool is_ours =
        code != ERR_NOT_FOUND && json_u64_or(root, "number", number) == number;

    buf_free(&text);
    if (is_ours && !is_signed(root, ca)) {
        out->failed = true;
    } else if (is_ours && version > newest) {
        json_tree_free(out->newest);
        out->newest = tree;
        out->count = 1;
        return;
    } else if (is_ours) {
        out->count += version == newest;
    }
    json_tree_free(tree);
}

static struct saved read_copies(const char *data, uint64_t number,
                                const struct buf *ca)
{
    struct saved saved = {.newest = NULL};

    for (size_t i = 0; i < COPIES; i++) {
        char *path = mem_printf("%s/%s", data, copy_names[i]);

        read_copy(path, number, ca, &saved);
        free(path);
    }
    return saved;
}

void orders_load(struct orders *o)
{
    struct saved saved = read_copies(o->data, o->number, &o->ca);

    if (saved.newest != NULL) {
        o->lost = false;
        (void)take(o, json_tree_root(saved.newest), saved.count < COPIES);
    } else if (saved.failed && !o->lost) {
        o->lost = true;
        log_line(LOG_ERROR, ORDERS_LOST, NULL);
    }
    json_tree_free(saved.newest);
}

bool orders_lost(const struct orders *o)
{
    return o->lost;
}

char *orders_stored_document(const char *data, const struct device_id *id)
{
    struct saved saved = read_copies(data, id->number, &id->ca);
    struct json_tree *settings = device_id_parse((char *)id->settings.data);
    const struct json_node *file = json_tree_root(saved.newest);
    const struct json_node *sheet = json_at(json_tree_root(settings), "policy");
    char *document;

    if (json_u64_or(file, "version", 0) > json_u64_or(sheet, "version", 0)) {
        sheet = file;
    }
    if (file == NULL && saved.failed) {
        log_line(LOG_WARN,
                 "the saved policy cannot be read, so the new store does not "
                 "learn what it redacts; check that with godwit edge policy",
                 NULL);
    }
    document = mem_strdup(json_text_or(sheet, "document", ""));
    json_tree_free(settings);
    json_tree_free(saved.newest);
    return document;
}

struct orders *orders_new(const char *data, const struct device_id *id)
{
    struct orders *o = mem_alloc(sizeof *o);

    reserve_fill(data);
    o->data = mem_strdup(data);
    for (size_t i = 0; i < COPIES; i++) {
        o->paths[i] = mem_printf("%s/%s", data, copy_names[i]);
    }
    o->device = mem_strdup(id->device);
    o->number = id->number;
    buf_append(&o->ca, id->ca.data, id->ca.len);
    edge_policy_init(&o->policy);
    (void)device_id_settings_read(&id->settings, &o->enrolled, NULL);
    orders_load(o);
    (void)take_settings(o, &id->settings, true);
    buf_clear(&o->unsaved); /* the next start finds the same settings */
    return o;
}

void orders_free(struct orders *o)
{
    if (o != NULL) {
        orders_save(o);
        buf_free(&o->unsaved);
        edge_policy_free(&o->policy);
        device_id_settings_free(&o->enrolled);
        buf_free(&o->ca);
        free(o->data);
        names_free_each(o->paths, COPIES);
        free(o->device);
        free(o);
    }
}

const struct edge_policy *orders_policy(const struct orders *o)
{
    return &o->policy;
}

void orders_apply_keep(const struct orders *o, struct intake *in, bool may_end)
{
    uint64_t cluster = spool_hash(o->ca.data, o->ca.len);

    intake_set_keep(in, &o->policy,
                    (struct ring_policy){.ends_others = may_end,
                                         .issuer = cluster << 32 ^ o->number,
                                         .version = o->version});
}

bool orders_write_only(const struct orders *o)
{
    return o->write_only;
}

void orders_report(const struct orders *o, struct json_writer *w)
{
    json_write_u64(w, "policy_version", o->version);
    if (o->version != 0) {
        json_write_text(w, "policy_mark", o->mark);
    }
    if (edge_policy_is_nested(&o->policy)) {
        json_write_u64(w, EDGE_REDACTS_NESTED, 1);
    }
    if (o->refused[0] != '\0') {
        json_write_text(w, "policy_error", o->refused);
    } else if (o->lost) {
        json_write_text(w, "policy_error", ORDERS_LOST);
    }
    if (o->unsaved.len > 0) {
        json_write_u64(w, "policy_unsaved", 1);
        json_write_text(w, "policy_unsaved_error", o->why_unsaved.text);
    }
    if (o->ignored != NULL) {
        json_write_u64(w, "settings_ignored", 1);
        json_write_textf(w, "settings_error",
                         "the device keeps the %s of its enrolment",
                         o->ignored);
    }
}
