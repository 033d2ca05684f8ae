#include "edge-agent/link/device_id.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/files/fs.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/text.h"
#include "crypto/base64.h"
#include "crypto/seal/seal_name.h"
#include "edge-agent/link/edge_tls.h"
#include "edge-agent/link/reserve.h"
#include "edge-agent/link/small_file.h"
#include "edge-agent/link/state_file.h"

#define CODE_PREFIX "gwe1."
#define CODE_LEN (5 + 43 + 1 + DEVICE_ID_SECRET_TEXT)
#define KEY_TEXT 43 /* of 32 bytes */

static char *path_in(const char *data, const char *folder, const char *name)
{
    return mem_printf("%s/%s/%s", data, folder, name);
}

static int read_file(const char *data, const char *folder, const char *name,
                     struct buf *out, struct err *err)
{
    char *path = path_in(data, folder, name);
    int code = state_file_read(path, DEVICE_ID_JSON_MAX, NULL, NULL, out, err);

    free(path);
    return code;
}

static int write_file(const char *data, const char *folder, const char *name,
                      const struct buf *b, mode_t mode, struct err *err)
{
    char *path = path_in(data, folder, name);
    int code = reserve_write(data, path, b, mode, err);

    free(path);
    return code;
}

/* ---- loading ---- */

/* Returns a copy of the string at @path, or NULL if there is none. */
static char *copy_text(const struct json_node *n, const char *path)
{
    const char *text = json_text_or(n, path, NULL);

    return text != NULL ? mem_strdup(text) : NULL;
}

static void read_held_keys(const struct json_node *root, struct held_keys *out)
{
    out->last_id = json_u64_or(root, "held_last_id", 0);
    JSON_EACH (item, root, "held_keys") {
        struct held_key k = {.stranded = json_is_true(item, "stranded")};

        k.kind = (uint8_t)json_u64_or(item, "kind", HELD_KEY_UNKNOWN);
        json_copy_text(item, "id", k.id.text, sizeof k.id.text);
        json_copy_text(item, "ca", k.ca, sizeof k.ca);
        if (out->count < KEY_IDS_MAX) {
            out->items[out->count++] = k;
        }
    }
}

static void read_handover(const struct json_node *n,
                          struct device_handover *out)
{
    out->serial = json_u64_or(n, "serial", 0);
    out->time_ms = json_u64_or(n, "time_ms", 0);
    out->spool_end = json_u64_or(n, "spool_end", 0);
    out->ring_end = json_u64_or(n, "ring_end", 0);
    out->first_ring_end = json_u64_or(n, "first_ring_end", 0);
    out->origin = copy_text(n, "origin");
    JSON_EACH (place, n, "places") {
        config_list_add(&out->places, mem_strdup(place->text));
    }
}

static int load_parcels(const char *data, struct device_id *id, struct err *err)
{
    int code =
        read_file(data, "identity", "parcel.kept", &id->kept_parcel, err);

    if (code == 0) {
        code = read_file(data, "identity", "parcel.offered",
                         &id->offered_parcel, err);
    }
    return code == ERR_NOT_FOUND ? ERR_CORRUPT : code;
}

static int load_device(const char *data, struct device_id *id, struct err *err)
{
    struct buf json = {0};
    int code = read_file(data, "identity", "device.json", &json, err);

    if (code == 0) {
        struct json_tree *tree = json_tree_of((char *)json.data);
        const struct json_node *root = json_tree_root(tree);
        id->gateway = mem_strdup(json_text_or(root, "gateway", ""));
        id->device = mem_strdup(json_text_or(root, "device", ""));
        id->number = json_u64_or(root, "number", 0);
        id->moved_to = copy_text(root, "moved_to");
        if (id->moved_to != NULL) {
            id->moved_from = mem_strdup(json_text_or(root, "moved_from", ""));
        }
        id->drop_outside = copy_text(root, "drop_outside");
        id->code_mark = copy_text(root, "code_mark");
        read_held_keys(root, &id->held);
        read_handover(json_at(root, "handover"), &id->handover);
        if (*id->gateway == '\0' || id->number == 0) {
            code = err_set(err, ERR_CORRUPT, "device.json names no gateway");
        }
        if (code == 0 && json_is_true(root, "parcels")) {
            code = load_parcels(data, id, err);
        }
        json_tree_free(tree);
    }
    buf_free(&json);
    return code;
}

int device_id_load(const char *data, struct device_id *out, struct err *err)
{
    struct device_id id = {0};
    int code = load_device(data, &id, err);

    if (code == ERR_NOT_FOUND) {
        return err_set(err, code,
                       "this device is not enrolled (godwit-edge enroll)");
    }
    if (code == 0) {
        code = read_file(data, "identity", "key.pem", &id.key, err);
    }
    if (code == 0) {
        code = read_file(data, "identity", "cert.pem", &id.cert, err);
    }
    if (code == 0) {
        code = read_file(data, "identity", "ca.pem", &id.ca, err);
    }
    if (code == 0) {
        code = read_file(data, "identity", "settings.json", &id.settings, err);
    }
    if (code == 0) { /* most have none */
        code = read_file(data, "identity", "names.key", &id.names, err);
        code = code == ERR_NOT_FOUND ? 0 : code;
    }
    if (code == 0 && edge_tls_cert_check(&id.cert, &id.key, &id.ca, err) != 0) {
        code = ERR_CORRUPT;
    }
    if (code != 0) {
        device_id_free(&id);
        return err_wrap(err, code == ERR_NOT_FOUND ? ERR_CORRUPT : code,
                        "identity");
    }
    *out = id;
    return 0;
}

void device_id_free(struct device_id *id)
{
    buf_wipe(&id->key);
    buf_wipe(&id->names);
    buf_free(&id->cert);
    buf_free(&id->ca);
    buf_free(&id->settings);
    buf_free(&id->kept_parcel);
    buf_free(&id->offered_parcel);
    free(id->gateway);
    free(id->device);
    free(id->moved_from);
    free(id->moved_to);
    free(id->drop_outside);
    free(id->code_mark);
    free(id->handover.origin);
    names_free(id->handover.places.items, id->handover.places.count);
    *id = (struct device_id){0};
}

/* ---- saving ---- */

int device_id_new_key(const char *data, struct buf *key, struct err *err)
{
    struct buf again = {0};

    /* One that cannot be used is replaced. */
    if (read_file(data, "identity.new", "key.pem", key, NULL) == 0 &&
        edge_tls_request_new(key, &again, NULL) == 0) {
        buf_free(&again);
        return 0;
    }
    return device_id_replace_new_key(data, key, err);
}

int device_id_replace_new_key(const char *data, struct buf *key,
                              struct err *err)
{
    char *folder = mem_printf("%s/identity.new", data);
    int code = reserve_mkdirs(data, folder, err);

    free(folder);
    buf_wipe(key);
    if (code == 0) {
        code = edge_tls_key_new(key, err);
    }
    return code == 0
               ? write_file(data, "identity.new", "key.pem", key, 0600, err)
               : code;
}

static void remove_folder(const char *data, const char *folder)
{
    static const char *const names[] = {
        "key.pem",     "cert.pem",  "ca.pem",      "settings.json",
        "device.json", "names.key", "parcel.kept", "parcel.offered"};
    char *path;

    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        path = path_in(data, folder, names[i]);
        unlink(path);
        free(path);
    }
    path = mem_printf("%s/%s", data, folder);
    rmdir(path);
    free(path);
}

/* identity.new becomes identity; the old one goes. */
static int put_in_place(const char *data, struct err *err)
{
    char *from = mem_printf("%s/identity.new", data);
    char *to = mem_printf("%s/identity", data);
    int code = 0;

    if (rename(from, to) != 0 && fs_exchange(from, to) != 0) {
        code = err_errno(err, "%s: rename", to);
    }
    if (code == 0) {
        code = fs_sync_dir(data, err);
    }
    if (code == 0) {
        remove_folder(data, "identity.new");
    }
    free(from);
    free(to);
    return code;
}

static void put_held_keys(const struct held_keys *keys, struct json_writer *w)
{
    if (keys->count == 0) {
        return;
    }
    json_write_u64(w, "held_last_id", keys->last_id);
    json_write_array(w, "held_keys");
    for (size_t i = 0; i < keys->count; i++) {
        const struct held_key *k = &keys->items[i];

        json_write_object(w, NULL);
        json_write_text(w, "id", k->id.text);
        json_write_u64(w, "kind", k->kind);
        json_write_text(w, "ca", k->ca);
        json_write_bool(w, "stranded", k->stranded);
        json_write_end(w);
    }
    json_write_end(w);
}

static void put_handover(const struct device_handover *h, struct json_writer *w)
{
    if (h->serial == 0) {
        return;
    }
    json_write_object(w, "handover");
    json_write_u64(w, "serial", h->serial);
    json_write_u64(w, "time_ms", h->time_ms);
    json_write_u64(w, "spool_end", h->spool_end);
    json_write_u64(w, "ring_end", h->ring_end);
    json_write_u64(w, "first_ring_end", h->first_ring_end);
    if (h->origin != nullptr) {
        json_write_text(w, "origin", h->origin);
    }
    json_write_array(w, "places");
    for (size_t i = 0; i < h->places.count; i++) {
        json_write_text(w, nullptr, h->places.items[i]);
    }
    json_write_end(w);
    json_write_end(w);
}

static int save_parcels(const char *data, const struct device_id *id,
                        struct err *err)
{
    int code = write_file(data, "identity.new", "parcel.kept", &id->kept_parcel,
                          0644, err);

    if (code != 0) {
        return code;
    }
    return write_file(data, "identity.new", "parcel.offered",
                      &id->offered_parcel, 0644, err);
}

int device_id_save(const char *data, const struct device_id *id,
                   struct err *err)
{
    struct buf device = {0};
    struct json_writer w = json_write_start(&device);
    char *folder = mem_printf("%s/identity.new", data);
    int code = reserve_mkdirs(data, folder, err);

    free(folder);
    if (code == 0) {
        code = write_file(data, "identity.new", "key.pem", &id->key, 0600, err);
    }
    json_write_text(&w, "gateway", id->gateway);
    json_write_text(&w, "device", id->device);
    if (id->moved_to != NULL) {
        json_write_text(&w, "moved_from", id->moved_from);
        json_write_text(&w, "moved_to", id->moved_to);
    }
    if (id->drop_outside != NULL) {
        json_write_text(&w, "drop_outside", id->drop_outside);
    }
    if (id->code_mark != NULL) {
        json_write_text(&w, "code_mark", id->code_mark);
    }
    if (code == 0 && id->kept_parcel.len + id->offered_parcel.len > 0) {
        json_write_bool(&w, "parcels", true);
        code = save_parcels(data, id, err);
    }
    put_held_keys(&id->held, &w);
    put_handover(&id->handover, &w);
    json_write_u64(&w, "number", id->number);
    json_write_finish(&w);
    buf_char(&device, '\n');
    if (code == 0) {
        code =
            write_file(data, "identity.new", "cert.pem", &id->cert, 0644, err);
    }
    if (code == 0) {
        code = write_file(data, "identity.new", "ca.pem", &id->ca, 0644, err);
    }
    if (code == 0) {
        code = write_file(data, "identity.new", "settings.json", &id->settings,
                          0644, err);
    }
    if (code == 0 && id->names.len > 0) {
        code = write_file(data, "identity.new", "names.key", &id->names, 0600,
                          err);
    }
    if (code == 0) {
        code =
            write_file(data, "identity.new", "device.json", &device, 0644, err);
    }
    buf_free(&device);
    return code == 0 ? put_in_place(data, err) : code;
}

int device_id_save_cert(const char *data, const struct buf *cert,
                        struct err *err)
{
    return write_file(data, "identity", "cert.pem", cert, 0644, err);
}

/* ---- settings ---- */

struct json_tree *device_id_parse(const char *text)
{
    struct json_tree *tree = NULL;

    if (text != NULL) {
        json_tree_read_lax(text, strlen(text), DEVICE_ID_VALUES_MAX, &tree,
                           NULL);
    }
    return tree;
}

/* NULL for what is not said. */
static char *said(const struct json_node *n, const char *path)
{
    return json_is_text(n, path, "") ? NULL : copy_text(n, path);
}

int device_id_settings_read(const struct buf *json,
                            struct device_id_settings *out, struct err *err)
{
    struct device_id_settings s = {0};
    struct json_tree *tree = device_id_parse((const char *)json->data);
    const struct json_node *root = json_tree_root(tree);

    s.bucket = said(root, "bucket");
    s.prefix = said(root, "prefix");
    s.cipher = said(root, "cipher");
    s.format = said(root, "format");
    s.when_full = said(root, "when_full");
    s.names = json_is_true(root, "names");
    JSON_EACH (item, root, "recipients") {
        config_list_add(&s.recipients, mem_strdup(json_text_or(item, "", "")));
    }
    json_tree_free(tree);
    if (s.bucket == NULL) {
        device_id_settings_free(&s);
        return err_set(err, ERR_BAD_INPUT,
                       "the device's settings do not include a bucket");
    }
    *out = s;
    return 0;
}

void device_id_settings_free(struct device_id_settings *s)
{
    free(s->bucket);
    free(s->prefix);
    free(s->cipher);
    free(s->format);
    free(s->when_full);
    names_free(s->recipients.items, s->recipients.count);
    *s = (struct device_id_settings){0};
}

static bool is_same(const char *a, const char *b)
{
    return a == NULL || b == NULL ? a == b : strcmp(a, b) == 0;
}

bool device_id_seals_to_cluster(const struct device_id_settings *s)
{
    return is_same(s->format, "cluster");
}

const char *device_id_settings_differ(const struct device_id_settings *a,
                                      const struct device_id_settings *b)
{
    bool same = a->recipients.count == b->recipients.count;

    for (size_t i = 0; same && i < a->recipients.count; i++) {
        same = is_same(a->recipients.items[i], b->recipients.items[i]);
    }
    return !is_same(a->format, b->format)   ? "seal mode"
           : !same                          ? "recipients"
           : a->names != b->names           ? "names setting"
           : !is_same(a->bucket, b->bucket) ? "bucket"
           : !is_same(a->prefix, b->prefix) ? "prefix"
                                            : NULL;
}

int device_id_open_prefix(const struct device_id *id,
                          struct device_id_settings *s,
                          struct seal_names *names, struct err *err)
{
    const char *sealed = s->prefix != NULL ? s->prefix : "";
    struct buf plain = {0};
    size_t len;
    int code;

    if (!s->names) {
        return 0;
    }
    if (id->names.len != SEAL_NAMES_KEY) {
        return err_set(err, ERR_BAD_INPUT,
                       "the cluster requires sealed names, but this device has "
                       "no key for sealing names: enrol it again");
    }
    seal_names_init(id->names.data, names);
    code = seal_name_open(names, sealed, strlen(sealed), &plain, err);
    buf_char(&plain, '\0');
    if (code == 0) {
        free(s->prefix);
        s->prefix = (char *)buf_take(&plain, &len);
    }
    buf_free(&plain);
    return code == 0 ? 0 : err_wrap(err, code, "prefix");
}

/* ---- codes ---- */

/* RFC 4648, section 5, without padding. */
static bool from_url(const char *text, size_t len, uint8_t *out, size_t out_len)
{
    char standard[64];
    uint8_t bytes[48];
    size_t n = 0;

    if (len + 3 > sizeof standard) {
        return false;
    }
    for (size_t i = 0; i < len; i++) {
        if (text[i] == '+' || text[i] == '/') {
            return false;
        }
        standard[i] = text[i] == '-' ? '+' : text[i] == '_' ? '/' : text[i];
    }
    for (; len % 4 != 0; len++) {
        standard[len] = '=';
    }
    if (!base64_read(standard, len, bytes, &n) || n != out_len) {
        return false;
    }
    memcpy(out, bytes, n);
    return true;
}

int device_id_code_parse(const char *code, uint8_t ca[DEVICE_ID_CA_PIN],
                         char secret[DEVICE_ID_SECRET_TEXT + 1],
                         struct buf *names, struct err *err)
{
    const char *pin = code + strlen(CODE_PREFIX);
    size_t len = strlen(code);
    bool has_names = len == CODE_LEN + 1 + KEY_TEXT && code[CODE_LEN] == '.';
    uint8_t bytes[16], key[32];
    const char *rest;

    if (!text_starts(code, CODE_PREFIX)) {
        return err_set(err, ERR_BAD_INPUT,
                       "the enrolment code does not begin with " CODE_PREFIX);
    }
    if (len != CODE_LEN && !has_names) {
        return err_set(err, ERR_BAD_INPUT,
                       "the enrolment code has %zu characters, not %d (or %d "
                       "if it includes a key for sealing names)",
                       len, CODE_LEN, CODE_LEN + 1 + KEY_TEXT);
    }
    rest = pin + 44;
    if (pin[43] != '.' || !from_url(pin, 43, ca, DEVICE_ID_CA_PIN) ||
        !from_url(rest, DEVICE_ID_SECRET_TEXT, bytes, sizeof bytes) ||
        (has_names &&
         !from_url(code + CODE_LEN + 1, KEY_TEXT, key, sizeof key))) {
        return err_set(err, ERR_BAD_INPUT,
                       "the enrolment code has an extra or invalid character");
    }
    memcpy(secret, rest, DEVICE_ID_SECRET_TEXT);
    secret[DEVICE_ID_SECRET_TEXT] = '\0';
    if (has_names) {
        buf_append(names, key, sizeof key);
        mem_wipe(key, sizeof key);
    }
    mem_wipe(bytes, sizeof bytes);
    return 0;
}

/* ---- memory ---- */

void sync_memory_load(const char *data, struct sync_memory *out)
{
    char *path = mem_printf("%s/sync.json", data);
    struct json_tree *tree = small_file_load_json(path, DEVICE_ID_JSON_MAX);
    const struct json_node *root = json_tree_root(tree);
    const struct json_node *skew = json_at(root, "skew_ms");

    out->number = json_u64_or(root, "number", 0);
    out->skew_ms = skew != NULL ? strtoll(skew->text, NULL, 10) : 0;
    out->seen_ms = json_u64_or(root, "seen_ms", 0);
    out->counted_ms = json_u64_or(root, "counted_ms", 0);
    out->sequence = json_u64_or(root, "sequence", 0);
    out->refused = json_u64_or(root, "refused", 0);
    out->data = (struct data_used){
        json_u64_or(root, "day", 0), json_u64_or(root, "month", 0),
        json_u64_or(root, "day_bytes", 0), json_u64_or(root, "month_bytes", 0)};
    json_tree_free(tree);
    free(path);
}

int sync_memory_save(const char *data, const struct sync_memory *m,
                     struct err *err)
{
    char *path = mem_printf("%s/sync.json", data);
    struct buf json = {0};
    struct json_writer w = json_write_start(&json);
    int code;

    json_write_u64(&w, "number", m->number);
    json_write_i64(&w, "skew_ms", m->skew_ms);
    json_write_u64(&w, "seen_ms", m->seen_ms);
    json_write_u64(&w, "counted_ms", m->counted_ms);
    json_write_u64(&w, "sequence", m->sequence);
    json_write_u64(&w, "refused", m->refused);
    json_write_u64(&w, "day", m->data.day);
    json_write_u64(&w, "month", m->data.month);
    json_write_u64(&w, "day_bytes", m->data.day_bytes);
    json_write_u64(&w, "month_bytes", m->data.month_bytes);
    /* A restart on a full disk must not renew the data budget. */
    code = small_file_save_json(path, SMALL_JSON_SECTOR | SMALL_JSON_COPIED, &w,
                                err);
    free(path);
    return code;
}
