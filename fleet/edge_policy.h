/* edge_policy.h: the settings that an operator sends to a device.
 *
 * The operator writes a JSON object of at most EDGE_POLICY_MAX bytes;
 * DEVICES.md lists its fields. For an omitted field the device keeps
 * its own setting. A policy with an unknown field is refused, because a device
 * must not apply only part of a policy. The error names the field.
 *
 * The policy is sent in a document that the cluster's CA has signed:
 *
 *     {"device":NAME,"version":N,"policy":{...},"redact":{...}}
 *     signature: ECDSA by the CA's key (P-256, SHA-256, in DER) of
 *                PKI_POLICY_DOMAIN (crypto/tls/pki.h) and the document's bytes
 *
 * The document is valid only for the named device, and its version number is
 * higher than that of every earlier document. The optional member "redact"
 * holds the redaction rules of the device's bucket and of its group. These
 * rules name fields that the device must remove from objects, in addition to
 * the fields that the policy names.
 *
 * Threads: any; a policy belongs to its caller.
 */
#ifndef GODWIT_FLEET_EDGE_POLICY_H
#define GODWIT_FLEET_EDGE_POLICY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/settings/config.h"
#include "fleet/name_time.h"

struct buf;
struct err;
struct json_node;

/* The maximum size of a policy. It is small because the signed document must
 * fit into the device's settings in the catalogue. */
#define EDGE_POLICY_MAX (3U * 1024)
#define EDGE_POLICY_REDACT_BYTES 1024U /* the bucket's "redact" */
#define EDGE_POLICY_DOCUMENT_MAX \
    (EDGE_POLICY_MAX + EDGE_POLICY_REDACT_BYTES + 256U)
#define EDGE_CLASSES 10
/* The maximum percentage of the spool (the device's queue on disk) that all
 * classes of objects together may reserve. */
#define EDGE_RESERVED_MAX 90
/* The maximum number of names in each of the lists drop_metadata and
 * drop_json. */
#define EDGE_REDACT_MAX 32
#define EDGE_REDACT_NAME_MAX 128
#define EDGE_PATH_MAX 255
#define EDGE_REPORT_MIN_MS 1000
#define EDGE_REPORT_MAX_MS ((uint64_t)30 * 86400 * 1000)

enum edge_full {
    EDGE_FULL_UNSAID,
    EDGE_FULL_REFUSE,
    EDGE_FULL_OLDEST,
    EDGE_FULL_CLASS,
};

enum edge_order { EDGE_ORDER_UNSAID, EDGE_ORDER_OLDEST, EDGE_ORDER_NEWEST };

/* What the device does with an object that it cannot redact, because the
 * content cannot be parsed as JSON. */
enum edge_unreadable {
    EDGE_UNREADABLE_UNSAID,
    EDGE_UNREADABLE_REFUSE,
    EDGE_UNREADABLE_SEAL,
};

struct edge_policy_class {
    /* The priority with which objects of this class are delivered. The default
     * priority is the number of the class. */
    uint8_t priority;
    /* The percentage of the spool (the device's queue on disk) that is reserved
     * for objects of this class. */
    uint8_t reserved;
    enum edge_order order;
    uint64_t deadline_ms; /* 0: none */
};

/* The lowest traffic limit that a policy may set for a device, in bytes. It is
 * enough for the device to connect a few times. */
#define EDGE_DATA_MIN ((uint64_t)64 << 10)
#define EDGE_DATA_RESERVED 10 /* percent, by default */

/* A limit on the traffic of a device. */
struct edge_data_budget {
    uint64_t day, month; /* bytes; 0: unlimited */
    /* @reserved is the percentage of the daily and of the monthly budget that
     * is kept for important objects. Once only this reserve is left, the device
     * sends only objects whose priority is at least @priority. */
    uint8_t reserved;
    uint8_t priority;
};

#define EDGE_GATHER_MAX 8 /* rules */
#define EDGE_GATHER_PREFIX_MAX 128
#define EDGE_GATHER_SUBJECT_MAX 64
/* The metadata of an object of gathered readings. EDGE_SORTED_BY names the
 * rule's subject, and promises that all readings of the object have the
 * object's own value of that field, or none if the object has none. An object
 * of log lines has EDGE_FIRST and EDGE_LAST too, which bound its lines' times.
 */
#define EDGE_READINGS "readings"
#define EDGE_FIRST "first"
#define EDGE_LAST "last"
#define EDGE_INDEX "index"
/* A piece without an index has the number of its first line in its group. */
#define EDGE_FIRST_LINE "first-line"
#define EDGE_SORTED_BY "sorted-by"
/* Names the rule's subject on a reading that stays an object of its own, and
 * may have a value of that field which its metadata lacks. */
#define EDGE_UNSORTED_BY "unsorted-by"

/* Replaces the content in the line of a reading that is too large for one, and
 * gives its size. */
#define EDGE_LEFT_OUT "left_out_bytes"
/* A rule with a shorter wait gathers too little of a slow sensor. */
#define EDGE_GATHER_WAIT_AMPLE_MS (15 * 60 * 1000)

/* A rule by which a device combines small objects and MQTT messages into one
 * larger object. The rule covers the keys that begin with the device's own
 * prefix followed by @prefix. The device finishes the combined object as soon
 * as that object is @wait_ms old, holds @count items, or has reached @size
 * bytes. */
struct edge_gather {
    char prefix[EDGE_GATHER_PREFIX_MAX + 1];
    uint64_t wait_ms, count, size;
    /* How long the device may delay acknowledging an object or message, so that
     * it can store several objects or messages with one disk write. */
    uint64_t commit_delay_ms;
    /* The field that says whose data a reading is, or "". */
    char subject[EDGE_GATHER_SUBJECT_MAX + 1];
};

/* Returns true if @name, in any case, is one of the metadata fields above. */
bool edge_gather_owns(const char *name);

#define EDGE_KEEP_MAX 8 /* rules */

/* A rule by which a device keeps objects until they are asked for. It covers
 * keys as a gather rule does, except that the longest prefix wins. */
struct edge_keep {
    char prefix[EDGE_GATHER_PREFIX_MAX + 1];
    uint64_t size;
    uint64_t age_ms; /* 0: no limit */
    /* These declare the times of its clips. */
    char start[NAME_TIME_PATTERN_MAX + 1]; /* "": their names have none */
    struct name_zone zone;
    bool has_other_clock; /* that is not the device's, so it is not corrected */
    uint64_t length_ms;   /* 0: it varies */
};

/* A parsed policy. A field that the policy omits is zero or NULL, except that
 * the priorities have default values. A flag named *_said is true if the policy
 * sets the corresponding field. */
struct edge_policy {
    enum edge_full when_full;
    uint64_t max_bytes, max_objects;
    bool rate_said;
    uint64_t rate; /* bytes per second; 0: unlimited */
    /* Hours of the day in which the device may send, such as "22-6". "" means
     * at any hour. */
    char *hours;
    /* The interval between the device's status reports. @report_ms applies when
     * there is something new to report, and @idle_report_ms otherwise. */
    uint64_t report_ms, idle_report_ms;
    bool zstd_said, zstd;
    bool local_read_said, local_read;
    bool data_budget_said;
    struct edge_data_budget data_budget;
    uint64_t flash_budget; /* bytes per day */
    /* The path of a file that says whether the network connection is
     * metered. */
    char *metered_file;
    /* On a metered connection, the device sends only objects whose priority is
     * at least this value. */
    uint8_t metered_class;
    struct config_list drop_metadata, drop_json;
    enum edge_unreadable unreadable;
    struct edge_policy_class classes[EDGE_CLASSES];
    struct edge_gather gather[EDGE_GATHER_MAX];
    size_t gather_count;
    struct edge_keep keep[EDGE_KEEP_MAX];
    size_t keep_count;
};

/* Initializes @p as a policy that sets nothing. */
void edge_policy_init(struct edge_policy *p);
void edge_policy_free(struct edge_policy *p);

/* Parses a policy from the JSON that the operator wrote. Returns ERR_BAD_INPUT
 * for an invalid policy, with a message that names the wrong field, as in
 * "classes.3.deadline: ...". Returns ERR_LIMIT if a limit is exceeded. */
int edge_policy_read(const void *json, size_t len, struct edge_policy *out,
                     struct err *err);

/* @json has one field, in the objects that lead to it. Returns ERR_BAD_INPUT if
 * no policy has such a field. Its value does not matter. */
[[nodiscard]] int edge_policy_validate_name(const void *json, size_t len,
                                            struct err *err);

/* Appends to @out the policy document for @device, ready to be signed. @policy
 * must be JSON that edge_policy_read accepts. @redact holds the redaction rules
 * of the bucket, and may be empty. */
void edge_policy_document(const char *device, uint64_t version,
                          const void *policy, size_t policy_len,
                          const struct buf *redact, struct buf *out);
/* Parses a policy document, whose signature the caller has verified. Returns
 * ERR_DENIED if the document is for another device. *@version is set to the
 * document's version even if the policy is refused. It is 0 if the document has
 * no version. */
int edge_policy_open(const void *document, size_t len, const char *device,
                     uint64_t *version, struct edge_policy *out,
                     struct err *err);

/* Parses a range of hours such as "22-6". Returns false if it is invalid. */
bool edge_hours(const char *text, unsigned *from, unsigned *to);

/* Returns true if @p redacts a nested member. The agent then has this number in
 * its reports, without which a server of release 0.8.0 raises an alarm. */
bool edge_policy_is_nested(const struct edge_policy *p);
#define EDGE_REDACTS_NESTED "redacts_nested"

#endif
