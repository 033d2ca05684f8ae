#include "edge-agent/enroll.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/decimal.h"
#include "base/err.h"
#include "base/files/folder_lock.h"
#include "base/files/fs.h"
#include "base/files/text_file.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/threads/loop.h"
#include "crypto/seal/seal_key.h"
#include "crypto/seal/seal_name.h"
#include "edge-agent/agent.h"
#include "edge-agent/keep/erase_handover.h"
#include "edge-agent/link/cert_time.h"
#include "edge-agent/link/device_id.h"
#include "edge-agent/link/edge_tls.h"
#include "edge-agent/link/proxy.h"
#include "edge-agent/link/uplink.h"
#include "edge-agent/name_file.h"
#include "edge-agent/sync/answer_error.h"
#include "edge-agent/sync/backlog.h"
#include "edge-agent/sync/backlog_keys.h"
#include "edge-agent/sync/policy_handover.h"
#include "edge-agent/update/parcel_state.h"
#include "fleet/enrolment.h"
#include "fleet/keep_orders.h"
#include "fleet/obedience.h"

struct enrolment {
    struct uplink_url url; /* the one that is asked, of: */
    struct uplink_url urls[UPLINK_URLS_MAX];
    size_t url_count;
    struct proxy proxy;
    bool has_proxy;
    const char *name;         /* may be NULL */
    struct buf sealed_prefix; /* empty, unless the gateway has asked for it */
    uint8_t pin[DEVICE_ID_CA_PIN];
    char secret[DEVICE_ID_SECRET_TEXT + 1];
    struct device_id id;
    struct sync_memory memory;
    enum backlog_fate backlog;
    const struct config_list *own_recipients;
    bool only_ask;
    struct erase_handover *handover; /* NULL without recordings */
    struct policy_handover *policy;  /* NULL without an identity */

    /* The exchange under way. */
    struct loop *loop;
    struct uplink *uplink;
    bool look; /* at the certificates alone */
    int code;
    struct err err;
    int status;
    struct buf body;
};

/* ---- exchanges ---- */

static void learn_time(struct enrolment *e, const struct http_head *head)
{
    const char *date = http_field(head, "Date");
    uint64_t ms;

    if (date != NULL && text_parse_http_date(date, &ms)) {
        e->memory.seen_ms = ms;
        e->memory.skew_ms = (int64_t)ms - (int64_t)clock_real_ms();
    }
}

static void on_answer(void *arg, int code, const struct uplink_answer *a,
                      const char *why)
{
    struct enrolment *e = arg;
    /* The handshake was done, whatever became of the answer. */
    bool shown = code == 0 || code == ERR_CLOSED || code == ERR_TIMEOUT ||
                 code == ERR_BAD_INPUT || code == ERR_LIMIT;

    e->code = code;
    if (code != 0) {
        err_set(&e->err, code, "%s", why);
    }
    if (e->look && e->url.tls && shown) {
        e->code = uplink_peer_find(e->uplink, e->pin, &e->id.ca, &e->err);
    } else if (code == 0) {
        e->status = a->status;
        buf_append(&e->body, a->body, a->body_len);
        learn_time(e, a->head);
    }
    loop_stop(e->loop);
}

static int exchange(struct enrolment *e, struct edge_tls_trust *trust,
                    const struct uplink_request *r, struct err *err)
{
    struct uplink_options o = {.url = &e->url,
                               .proxy = e->has_proxy ? &e->proxy : NULL,
                               .trust = trust};

    e->loop = loop_new();
    e->uplink = uplink_new(e->loop, &o);
    uplink_send(e->uplink, r, on_answer, e);
    loop_run(e->loop, NULL, NULL);
    uplink_free(e->uplink);
    loop_free(e->loop);
    if (e->code != 0) {
        return err_set(err, e->code, "%s: %s", e->url.authority, e->err.text);
    }
    return 0;
}

/* Step 1. */
static int find_ca(struct enrolment *e, struct err *err)
{
    const struct uplink_request look = {.method = "GET", .path = "/-/ready"};
    struct edge_tls_trust *anybody;
    int code;

    if (!e->url.tls) {
        return 0; /* the answer has it */
    }
    anybody = edge_tls_trust_anybody();
    e->look = true;
    code = exchange(e, anybody, &look, err);
    e->look = false;
    edge_tls_trust_free(anybody);
    return code;
}

static void put_sealed_to(const struct held_keys *keys, struct json_writer *w)
{
    json_write_array(w, "sealed_to");
    for (size_t i = 0; i < keys->count; i++) {
        if (keys->items[i].kind != HELD_KEY_OWNER) {
            json_write_text(w, NULL, keys->items[i].id.text);
        }
    }
    json_write_end(w);
}

/* Step 2. */
static int ask(struct enrolment *e, struct err *err)
{
    struct edge_tls_trust *trust = NULL;
    struct buf request = {0}, body = {0};
    struct uplink_request r = {.method = "POST",
                               .path = "/-/edge/v1/enroll",
                               .fields = "Content-Type: application/json\r\n"};
    int code = edge_tls_request_new(&e->id.key, &request, err);

    if (code == 0 && e->url.tls) {
        code = edge_tls_trust_new(&e->id.ca, NULL, NULL, &trust, err);
    }
    if (code == 0) {
        struct json_writer w = json_write_start(&body);
        if (trust != NULL) {
            edge_tls_trust_time(trust, cert_time_sure(clock_real_ms(), 0));
        }
        json_write_text(&w, "code", e->secret);
        if (e->name != NULL) {
            json_write_text(&w, "name", e->name);
        }
        if (e->sealed_prefix.len > 0) {
            json_write_text(&w, "sealed_prefix", (char *)e->sealed_prefix.data);
        }
        put_sealed_to(&e->id.held, &w);
        if (e->handover != NULL) {
            erase_handover_ask(e->handover, &w);
        }
        policy_handover_ask(e->policy, &w);
        json_write_u64(&w, KEEP_ABLE, 1);
        json_write_u64(&w, KEEP_TIMES_ABLE, 1);
        json_write_text(&w, "request", (char *)request.data);
        json_write_finish(&w);
        r.body = body.data;
        r.body_len = body.len;
        code = exchange(e, trust, &r, err);
    }
    if (code == 0 && e->status != 200) {
        struct err why;

        code = err_set(
            err, e->status == 403 ? ERR_DENIED : ERR_UNAVAILABLE, "%s: %s",
            e->url.authority,
            answer_error_text(e->status, e->body.data, e->body.len, &why));
    }
    edge_tls_trust_free(trust);
    buf_free(&request);
    buf_wipe(&body);
    return code;
}

/* In a group that seals names, the gateway answers 428 with the group's prefix
 * and the device's name, and wants to be asked again with the device's prefix.
 */
static int ask_with_prefix(struct enrolment *e, struct err *err)
{
    struct json_tree *tree = device_id_parse((const char *)e->body.data);
    const char *group = json_text_or(json_tree_root(tree), "group_prefix", "");
    struct seal_names names;
    struct buf plain = {0};
    int code;

    seal_names_init(e->id.names.data, &names);
    code = seal_name_open(&names, group, strlen(group), &plain, NULL);
    if (code != 0) {
        code = err_set(err, ERR_DENIED,
                       "the group seals names with another key than the one in "
                       "the enrolment code: ask for a new code");
    } else {
        buf_printf(&plain, "%s/",
                   json_text_or(json_tree_root(tree), "device", ""));
        buf_clear(&e->sealed_prefix);
        code = seal_name(&names, (char *)plain.data, plain.len,
                         &e->sealed_prefix, err);
        buf_char(&e->sealed_prefix, '\0');
    }
    mem_wipe(&names, sizeof names);
    buf_free(&plain);
    json_tree_free(tree);
    buf_clear(&e->body);
    return code == 0 ? ask(e, err) : code;
}

/* Steps 1 and 2, at the first gateway that answers. */
static int ask_any(struct enrolment *e, struct err *err)
{
    int code = ERR_UNAVAILABLE;

    for (size_t i = 0;
         i < e->url_count &&
         (code == ERR_UNAVAILABLE || code == ERR_TIMEOUT || code == ERR_CLOSED);
         i++) {
        e->url = e->urls[i];
        buf_clear(&e->id.ca);
        buf_clear(&e->body);
        e->status = 0;
        code = find_ca(e, err);
        code = code == 0 ? ask(e, err) : code;
        if (e->status == 428 && e->body.len > 0 &&
            e->id.names.len == SEAL_NAMES_KEY) {
            code = ask_with_prefix(e, err);
        }
    }
    return code;
}

/* Step 3. */
static bool take_pem(const struct json_node *answer, const char *name,
                     struct buf *out)
{
    buf_clear(out);
    buf_str(out, json_text_or(answer, name, ""));
    return out->len > 0;
}

static bool take_identity(const struct buf *body, struct device_id *id)
{
    struct json_tree *tree = device_id_parse((const char *)body->data);
    const struct json_node *answer = json_tree_root(tree);
    const struct json_node *settings = json_at(answer, "settings");
    const char *parcel = json_text_or(answer, "parcel", "");
    bool whole;

    id->device = mem_strdup(json_text_or(answer, "device", ""));
    id->number = json_u64_or(answer, "number", 0);
    whole = *id->device != '\0' && id->number != 0 && settings != NULL &&
            strlen(parcel) <= PARCEL_TEXT_MAX &&
            take_pem(answer, "certificate", &id->cert) &&
            take_pem(answer, "ca", &id->ca);
    if (whole) {
        buf_append(&id->settings, settings->raw, settings->raw_len);
        buf_str(&id->offered_parcel, parcel);
    }
    json_tree_free(tree);
    return whole;
}

static int read_answer(struct enrolment *e, struct err *err)
{
    struct device_id_settings settings = {0};
    struct edge_tls_cert ca;
    int code;

    if (!take_identity(&e->body, &e->id)) {
        return err_set(err, ERR_BAD_INPUT,
                       "%s did not answer with a valid enrolment",
                       e->url.authority);
    }
    code = edge_tls_cert_read(&e->id.ca, &ca, err);
    if (code == 0 && memcmp(ca.fingerprint, e->pin, sizeof e->pin) != 0) {
        code = err_set(err, ERR_DENIED,
                       "the CA certificate that the server sent does not match "
                       "the enrolment code: the server may be an impostor");
    }
    if (code == 0) {
        code = edge_tls_cert_check(&e->id.cert, &e->id.key, &e->id.ca, err);
    }
    if (code == 0) {
        code = device_id_settings_read(&e->id.settings, &settings, err);
    }
    for (size_t i = 0; code == 0 && i < settings.recipients.count; i++) {
        struct seal_recipient key; /* other text could deceive on a terminal */
        if (seal_recipient_parse(settings.recipients.items[i], &key, NULL) !=
            0) {
            code = err_set(err, ERR_DENIED,
                           "recipients: the server sent an invalid public key");
        }
    }
    if (code == 0 && settings.names && e->id.names.len == 0) {
        code = err_set(err, ERR_BAD_INPUT,
                       "this device must encrypt object names, but the "
                       "enrolment code lacks the encryption key; make sure "
                       "that you copied the whole code");
    }
    if (code == 0 && !settings.names && e->id.names.len > 0) {
        code = err_set(err, ERR_DENIED,
                       "the enrolment code has a key for sealing object names, "
                       "but the server asks for plain names");
    }
    device_id_settings_free(&settings);
    return code;
}

/* Returns the device's number, and takes its key, if this repeats its
 * enrolment. A copied data folder needs a new identity in any case. */
static uint64_t find_repeat(struct enrolment *e, const char *data)
{
    struct device_id present = {0};
    struct sync_memory memory;
    uint64_t number = 0;

    sync_memory_load(data, &memory);
    if (device_id_load(data, &present, NULL) == 0 &&
        present.code_mark != NULL && memory.sequence != INT64_MAX &&
        strcmp(present.code_mark, e->id.code_mark) == 0 &&
        (e->name == NULL || strcmp(e->name, present.device) == 0)) {
        number = present.number;
        buf_append(&e->id.key, present.key.data, present.key.len);
    }
    device_id_free(&present);
    return number;
}

/* The present identity may be the only way to deliver stranded objects, so the
 * owner must agree before it is replaced. */
static int check_stranded(struct enrolment *e, struct err *err)
{
    struct json_tree *answer = device_id_parse((const char *)e->body.data);
    unsigned long long count = backlog_keys_resolve(
        &e->id, json_text_or(json_tree_root(answer), "opens", NULL));

    json_tree_free(answer);
    if (count == 0) {
        return 0;
    }
    if (e->backlog == BACKLOG_ASK) {
        return err_set(
            err, ERR_PRECONDITION,
            "this store cannot open %llu undelivered objects, which are sealed "
            "for another cluster or to a lost key. Deliver them to the old "
            "store first (godwit-edge flush), and repeat the command with the "
            "same code. Or add --backlog move to enrol now; these objects then "
            "stay on the device",
            count);
    }
    log_line(LOG_WARN,
             "this store cannot open some objects of the backlog; they stay on "
             "the device (godwit-edge refused ls)",
             "objects", DECIMAL(count), NULL);
    return 0;
}

/* Decides on all that the device holds. A doubt about erasures is told first,
 * because the option that the other refusals ask for also overrides it. */
static int carry_over(struct enrolment *e, const char *data, struct err *err)
{
    struct json_tree *answer = device_id_parse((const char *)e->body.data);
    bool knows_erasures =
        e->handover == NULL ||
        erase_handover_take(e->handover, json_tree_root(answer), &e->id);
    int code = check_stranded(e, err);

    json_tree_free(answer);
    if (code == 0) {
        code = backlog_judge(data, e->backlog, &e->id, err);
    }
    if (code != 0 || e->handover == NULL) {
        return code;
    }
    if (!knows_erasures && e->backlog == BACKLOG_ASK) {
        return err_set(
            err, ERR_PRECONDITION,
            "this enrolment might allow erased recordings to be fetched. "
            "Remove the reason above, and repeat the command with the same "
            "code. Or add --backlog move to enrol anyway");
    }
    return erase_handover_save(e->handover, err);
}

/* A try that the store has accepted, and the agent has refused, leaves its key
 * bound to the earlier code. That key is kept until the store turns it down,
 * because the same code works only with it. */
static int ask_with_free_key(struct enrolment *e, const char *data,
                             struct err *err)
{
    int code = ask_any(e, err);

    if (e->status != 403 || e->body.len == 0 ||
        strstr((char *)e->body.data, ENROLMENT_KEY_TAKEN) == NULL) {
        return code;
    }
    code = device_id_replace_new_key(data, &e->id.key, err);
    return code == 0 ? ask_any(e, err) : code;
}

static int enroll_locked(struct enrolment *e, const char *data,
                         struct buf *name, struct err *err)
{
    uint64_t repeated = find_repeat(e, data);
    int code = repeated != 0 ? 0 : device_id_new_key(data, &e->id.key, err);

    if (code == 0 && !e->only_ask) {
        code = backlog_keys_survey(data, e->own_recipients, &e->id.held, err);
    }
    if (code == 0 && !e->only_ask) {
        e->policy = policy_handover_new(data);
        code = erase_handover_new(data, &e->handover, err);
    }
    if (code == 0) {
        code =
            repeated != 0 ? ask_any(e, err) : ask_with_free_key(e, data, err);
    }
    if (code == 0) {
        code = read_answer(e, err);
    }
    if (code == 0 && (e->only_ask || e->id.number == repeated)) {
        buf_str(name, e->id.device);
        return 0;
    }
    if (code == 0) {
        code = carry_over(e, data, err);
    }
    if (code == 0) {
        struct sync_memory old;
        sync_memory_load(data, &old);
        e->memory.data = old.data; /* the link's bill goes on */
        e->memory.number = e->id.number;
        parcel_state_carry_over(data, &e->id);
        code = device_id_save(data, &e->id, err);
    }
    if (code == 0) {
        (void)sync_memory_save(data, &e->memory, NULL);
        policy_handover_warn(e->policy, &e->id);
        policy_handover_end(e->policy, data, &e->id);
        code = parcel_state_remove(data, err);
    }
    if (code == 0) {
        buf_str(name, e->id.device);
    }
    return code;
}

static int read_options(struct enrolment *e, const struct agent_config *c,
                        struct err *err)
{
    char *pasted;
    int code;

    if (c->backlog != NULL && strcmp(c->backlog, "move") == 0) {
        e->backlog = BACKLOG_MOVE;
    } else if (c->backlog != NULL && strcmp(c->backlog, "drop") == 0) {
        e->backlog = BACKLOG_DROP;
    } else if (c->backlog != NULL) {
        return err_set(err, ERR_BAD_INPUT,
                       "--backlog \"%s\": must be move or drop", c->backlog);
    }
    if (c->name != nullptr && c->name_file != nullptr) {
        return err_set(err, ERR_BAD_INPUT,
                       "--name-file: cannot be combined with --name");
    }
    e->has_proxy = c->proxy != NULL;
    code = e->has_proxy ? proxy_parse(c->proxy, &e->proxy, err) : 0;
    if (code == 0) {
        code = uplink_urls_parse(c->gateway, c->insecure, e->urls,
                                 &e->url_count, err);
    }
    pasted = mem_strdup(c->code);
    if (code == 0) {
        code = device_id_code_parse(text_file_trim_line(pasted), e->pin,
                                    e->secret, &e->id.names, err);
    }
    mem_wipe(pasted, strlen(c->code));
    free(pasted);
    return code;
}

int enroll_check(const struct agent_config *c, struct err *err)
{
    struct enrolment e = {.url_count = 0};
    int code = read_options(&e, c, err);

    device_id_free(&e.id);
    mem_wipe(e.secret, sizeof e.secret);
    return code;
}

int enroll(const struct agent_config *c, enum enroll_mode mode,
           struct buf *name, struct err *err)
{
    struct enrolment e = {
        .backlog = mode == ENROLL_BY_HAND ? BACKLOG_ASK : BACKLOG_MOVE,
        .only_ask = mode == ENROLL_ONLY_ASK,
        .own_recipients = &c->recipient,
        .name = c->name};
    char mark[OBEDIENCE_MARK_TEXT], named[NAME_FILE_NAME_MAX + 1];
    const char *data = c->data;
    struct folder_lock lock = {0};
    int code = read_options(&e, c, err);

    /* The file may appear later in the boot, so enroll_check leaves it out. */
    if (code == 0 && c->name_file != nullptr) {
        code = name_file_read(c->name_file, named, err);
        e.name = named;
    }
    if (code == 0) {
        code = fs_mkdirs(data, err);
    }
    if (code == 0 && !e.only_ask) {
        code = folder_lock_take(&lock, data, err);
        if (code == ERR_LOCKED) {
            code = err_wrap(err, code, "stop the agent first");
        }
    }
    if (code == 0) {
        e.id.code_mark = mem_strdup(obedience_mark(e.secret, mark));
        e.id.gateway = mem_strdup(c->gateway);
        code = enroll_locked(&e, data, name, err);
    }
    device_id_free(&e.id);
    erase_handover_free(e.handover);
    policy_handover_free(e.policy);
    buf_free(&e.sealed_prefix);
    buf_wipe(&e.body);
    mem_wipe(e.secret, sizeof e.secret);
    folder_lock_close(&lock);
    return code;
}
