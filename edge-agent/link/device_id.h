/* device_id.h: who a device is, in DATA/identity/.
 *
 *     key.pem        its key (mode 0600); never leaves the device
 *     cert.pem       its certificate, renewed in time (cert_time.h)
 *     ca.pem         the cluster's CA: the only authority it believes
 *     settings.json  the settings of its enrolment, or of a later handover
 *     device.json    {"gateway":URL,"device":NAME,"number":N}, and "moved_from"
 *                    and "moved_to" after enroll --backlog move, or
 *                    "drop_outside" after --backlog drop; "code_mark";
 *                    "held_keys" and "held_last_id" if it had a backlog;
 *                    "handover" (struct device_handover) if it changed hands
 *
 * The folder comes whole or not at all: it is made as identity.new and renamed.
 * identity.new/key.pem stays when an enrolment fails half-way, so that the next
 * one asks with the same key.
 *
 * DATA/sync.json (struct sync_memory) is what the agent keeps of the cluster
 * between starts; without it delivery works, too.
 *
 * Threads: any.
 */
#ifndef GODWIT_EDGE_DEVICE_ID_H
#define GODWIT_EDGE_DEVICE_ID_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/settings/config.h"
#include "fleet/key_id.h"

struct err;
struct json_tree;
struct seal_names;

#define DEVICE_ID_JSON_MAX (64U * 1024)
/* Settings have a few dozen values. The limit keeps a tree under 400 KiB. */
#define DEVICE_ID_VALUES_MAX 4096
#define DEVICE_ID_CA_PIN 32
#define DEVICE_ID_SECRET_TEXT 22

/* A key that objects in the spool were sealed to at the time of the enrolment
 * (edge-agent/sync/backlog_keys.h). */
struct held_key {
    struct key_id id;
    enum {
        HELD_KEY_UNKNOWN,
        HELD_KEY_OWNER,
        HELD_KEY_CLUSTER
    } kind;      /* stored */
    char ca[17]; /* the start of the CA's fingerprint at its time, in hex */
    bool stranded;
    uint64_t objects; /* counted by an enrolment, and not stored */
};

struct held_keys {
    struct held_key items[KEY_IDS_MAX];
    size_t count;
    uint64_t last_id; /* of their objects */
};

/* Few devices have had so many owners. The latest place then gives way. */
#define DEVICE_ID_PLACES_MAX 32

/* The last handover (fleet/handover.h). It is zeroed if there was none. A new
 * enrolment keeps only its serial, its time, and a former owner's origin. */
struct device_handover {
    uint64_t serial;
    uint64_t time_ms;             /* when its place last changed, or 0 */
    uint64_t spool_end, ring_end; /* The objects with lower ids came before. */
    uint64_t first_ring_end;      /* that of the enrolment's first handover */
    char *origin; /* the "BUCKET/PREFIX" of objects from before the enrolment */
    struct config_list
        places; /* each "BUCKET/PREFIX" that the device has had */
};

struct device_id {
    struct buf key, cert, ca; /* PEM */
    struct buf settings;      /* JSON; a NUL follows */
    struct buf names;         /* SEAL_NAMES_KEY bytes; empty: none */
    char *gateway;
    char *device; /* its name */
    uint64_t number;
    char *moved_from, *moved_to; /* edge-agent/sync/backlog.h; or both NULL */
    /* Objects outside this "BUCKET/PREFIX" are dropped. May be NULL. */
    char *drop_outside;
    char *code_mark; /* a digest of its enrolment code's secret; may be NULL */
    struct held_keys held;
    struct device_handover handover;
    /* The texts of parcel.kept and parcel.offered (parcel_state.h), or empty.
     */
    struct buf kept_parcel, offered_parcel;
};

/* ERR_NOT_FOUND: the device is not enrolled. ERR_CORRUPT: a file is none of
 * these, or key and certificate do not fit. */
int device_id_load(const char *data, struct device_id *out, struct err *err);
void device_id_free(struct device_id *id); /* wipes */

/* The key to enrol with: made when there is none from an earlier try. */
int device_id_new_key(const char *data, struct buf *key, struct err *err);
/* Makes another in any case, and wipes what @key has. */
int device_id_replace_new_key(const char *data, struct buf *key,
                              struct err *err);
/* Replace all. */
int device_id_save(const char *data, const struct device_id *id,
                   struct err *err);
int device_id_save_cert(const char *data, const struct buf *cert,
                        struct err *err);

/* What settings.json says; what it does not say is NULL or empty. */
struct device_id_settings {
    char *bucket, *prefix, *cipher, *format, *when_full;
    bool names; /* keys are sealed for the cluster, the prefix already is */
    struct config_list recipients;
};
/* ERR_BAD_INPUT: no bucket. */
int device_id_settings_read(const struct buf *json,
                            struct device_id_settings *out, struct err *err);
void device_id_settings_free(struct device_id_settings *s);
bool device_id_seals_to_cluster(const struct device_id_settings *s);
/* Names the first setting that differs, such as "recipients", or returns NULL.
 */
const char *device_id_settings_differ(const struct device_id_settings *a,
                                      const struct device_id_settings *b);
/* If the settings have sealed names, this replaces their prefix by the plain
 * one and fills *@names. ERR_BAD_INPUT: the device has no key for them. */
int device_id_open_prefix(const struct device_id *id,
                          struct device_id_settings *s,
                          struct seal_names *names, struct err *err);

/* "gwe1.<CA's SHA-256>.<secret>[.<names key>]": gives the secret as it travels,
 * and appends the key to @names. ERR_BAD_INPUT says what is wrong; never
 * repeats the code. */
int device_id_code_parse(const char *code, uint8_t ca[DEVICE_ID_CA_PIN],
                         char secret[DEVICE_ID_SECRET_TEXT + 1],
                         struct buf *names, struct err *err);

/* ---- memory of the cluster ---- */

/* The traffic of the current day and month (edge-agent/sync/data_budget.h). */
struct data_used {
    uint64_t day, month; /* which ones; 0 until the time is known */
    uint64_t day_bytes, month_bytes;
};

struct sync_memory {
    uint64_t number;  /* the device's; of another one nothing counts */
    int64_t skew_ms;  /* cluster's time - the system's clock */
    uint64_t seen_ms; /* the cluster's time, when last heard */
    /* The start of the device's first certificate, plus the time for which the
     * agent has run since. No answer of a store moves it. 0: not begun. */
    uint64_t counted_ms;
    uint64_t sequence; /* at least this one was used */
    uint64_t refused;  /* objects that the cluster refused for good */
    struct data_used data;
};
void sync_memory_load(const char *data, struct sync_memory *out); /* or zeros */
int sync_memory_save(const char *data, const struct sync_memory *m,
                     struct err *err);

/* Like json_tree_of, for a text that came from the network: it also returns
 * NULL for more than DEVICE_ID_VALUES_MAX values. */
struct json_tree *device_id_parse(const char *text);

#endif
