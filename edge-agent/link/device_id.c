#include "edge-agent/link/device_id.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "base/fs.h"
#include "base/json.h"
#include "base/mem.h"
#include "base/text.h"
#include "crypto/seal_name.h"
#include "edge-agent/link/edge_tls.h"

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
    int code = fs_read(path, DEVICE_ID_JSON_MAX, out, err);

    free(path);
    return code;
}

static int write_file(const char *data, const char *folder, const char *name,
                      const struct buf *b, mode_t mode, struct err *err)
{
    char *path = path_in(data, folder, name);
    int code = fs_write(path, b->data, b->len, mode, err);

    free(path);
    return code;
}

/* ---- loading ---- */

/* The NUL makes it a C string. */
static int read_json(const char *data, const char *name, struct buf *out,
                     struct err *err)
{
    int code = read_file(data, "identity", name, out, err);

    if (code == 0) {
        buf_char(out, '\0');
        out->len--;
    }
    return code;
}

static int load_device(const char *data, struct device_id *id, struct err *err)
{
    struct buf json = {0};
    size_t len;
    int code = read_json(data, "device.json", &json, err);

    if (code == 0) {
        id->gateway = json_text((char *)json.data, "gateway");
        id->device = json_text((char *)json.data, "device");
        id->number = json_u64((char *)json.data, "number");
        if (json_find((char *)json.data, "moved_to", &len) != NULL) {
            id->moved_from = json_text((char *)json.data, "moved_from");
            id->moved_to = json_text((char *)json.data, "moved_to");
        }
        if (json_find((char *)json.data, "drop_outside", &len) != NULL) {
            id->drop_outside = json_text((char *)json.data, "drop_outside");
        }
        if (*id->gateway == '\0' || id->number == 0) {
            code = err_set(err, ERR_CORRUPT, "device.json names no gateway");
        }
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
        code = read_json(data, "settings.json", &id.settings, err);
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
    free(id->gateway);
    free(id->device);
    free(id->moved_from);
    free(id->moved_to);
    free(id->drop_outside);
    *id = (struct device_id){0};
}

/* ---- saving ---- */

int device_id_new_key(const char *data, struct buf *key, struct err *err)
{
    char *folder = mem_printf("%s/identity.new", data);
    struct buf again = {0};
    int code = fs_mkdirs(folder, err);

    free(folder);
    if (code != 0) {
        return code;
    }
    /* One that cannot be used is replaced. */
    if (read_file(data, "identity.new", "key.pem", key, NULL) == 0 &&
        edge_tls_request_new(key, &again, NULL) == 0) {
        buf_free(&again);
        return 0;
    }
    buf_wipe(key);
    code = edge_tls_key_new(key, err);
    return code == 0
               ? write_file(data, "identity.new", "key.pem", key, 0600, err)
               : code;
}

static void remove_folder(const char *data, const char *folder)
{
    static const char *const names[] = {"key.pem",     "cert.pem",
                                        "ca.pem",      "settings.json",
                                        "device.json", "names.key"};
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

int device_id_save(const char *data, const struct device_id *id,
                   struct err *err)
{
    struct buf device = {0};
    int code = write_file(data, "identity.new", "key.pem", &id->key, 0600, err);

    buf_str(&device, "{\"gateway\":");
    put_json_text(&device, id->gateway);
    buf_str(&device, ",\"device\":");
    put_json_text(&device, id->device);
    if (id->moved_to != NULL) {
        buf_char(&device, ',');
        put_json_member(&device, "moved_from", id->moved_from, false);
        put_json_member(&device, "moved_to", id->moved_to, true);
    }
    if (id->drop_outside != NULL) {
        buf_char(&device, ',');
        put_json_member(&device, "drop_outside", id->drop_outside, true);
    }
    buf_printf(&device, ",\"number\":%llu}\n", (unsigned long long)id->number);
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

/* NULL for what is not said. */
static char *said(const struct buf *json, const char *path)
{
    char *text = json_text((const char *)json->data, path);

    if (*text == '\0') {
        free(text);
        return NULL;
    }
    return text;
}

static bool is_true(const struct buf *json, const char *path)
{
    size_t len = 0;
    const char *p = json_find((const char *)json->data, path, &len);

    return p != NULL && len == 4 && memcmp(p, "true", 4) == 0;
}

int device_id_settings_read(const struct buf *json,
                            struct device_id_settings *out, struct err *err)
{
    struct device_id_settings s = {0};
    size_t n = json_count((const char *)json->data, "recipients");

    s.bucket = said(json, "bucket");
    s.prefix = said(json, "prefix");
    s.cipher = said(json, "cipher");
    s.format = said(json, "format");
    s.when_full = said(json, "when_full");
    s.names = is_true(json, "names");
    s.recipients.items = mem_calloc(n + 1, sizeof s.recipients.items[0]);
    for (size_t i = 0; i < n; i++) {
        char *path = mem_printf("recipients.%zu", i);
        s.recipients.items[s.recipients.count++] =
            json_text((const char *)json->data, path);
        free(path);
    }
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
    for (size_t i = 0; i < s->recipients.count; i++) {
        free(s->recipients.items[i]);
    }
    free(s->recipients.items);
    *s = (struct device_id_settings){0};
}

static bool is_same(const char *a, const char *b)
{
    return a == NULL || b == NULL ? a == b : strcmp(a, b) == 0;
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
    if (!text_unbase64(standard, len, bytes, &n) || n != out_len) {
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

static int64_t signed_of(const char *json, const char *name)
{
    size_t len = 0;
    const char *p = json_find(json, name, &len);

    return p != NULL ? strtoll(p, NULL, 10) : 0;
}

void sync_memory_load(const char *data, struct sync_memory *out)
{
    char *path = mem_printf("%s/sync.json", data);
    struct buf json = {0};

    *out = (struct sync_memory){0};
    if (fs_read(path, DEVICE_ID_JSON_MAX, &json, NULL) == 0) {
        const char *text;
        buf_char(&json, '\0');
        text = (char *)json.data;
        out->number = json_u64(text, "number");
        out->skew_ms = signed_of(text, "skew_ms");
        out->seen_ms = json_u64(text, "seen_ms");
        out->sequence = json_u64(text, "sequence");
        out->refused = json_u64(text, "refused");
        out->data = (struct data_used){
            json_u64(text, "day"), json_u64(text, "month"),
            json_u64(text, "day_bytes"), json_u64(text, "month_bytes")};
    }
    buf_free(&json);
    free(path);
}

int sync_memory_save(const char *data, const struct sync_memory *m,
                     struct err *err)
{
    char *path = mem_printf("%s/sync.json", data);
    struct buf json = {0};
    int code;

    buf_printf(&json,
               "{\"number\":%llu,\"skew_ms\":%lld,\"seen_ms\":%llu,"
               "\"sequence\":%llu,\"refused\":%llu,",
               (unsigned long long)m->number, (long long)m->skew_ms,
               (unsigned long long)m->seen_ms, (unsigned long long)m->sequence,
               (unsigned long long)m->refused);
    put_json_u64(&json, "day", m->data.day, false);
    put_json_u64(&json, "month", m->data.month, false);
    put_json_u64(&json, "day_bytes", m->data.day_bytes, false);
    put_json_u64(&json, "month_bytes", m->data.month_bytes, true);
    buf_str(&json, "}\n");
    code = fs_write(path, json.data, json.len, 0600, err);
    buf_free(&json);
    free(path);
    return code;
}
