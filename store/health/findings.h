/* findings.h: the one judgement of a store's health.
 *
 * `godwit status`, /-/health, /-/ready, the metrics, the console and
 * `godwit diagnose` only render what these functions find.
 * docs/reference/FINDINGS.md lists the kinds.
 *
 * Threads: any; the functions are pure.
 */
#ifndef GODWIT_STORE_FINDINGS_H
#define GODWIT_STORE_FINDINGS_H

#include "store/health/measured.h"
#include "store/health/proof_report.h"
#include "store/health/redundancy.h"

enum severity {
    SEVERITY_ADVICE,   /* the store is healthy, and no exit code changes */
    SEVERITY_DEGRADED, /* something needs an operator, or time */
    SEVERITY_CRITICAL, /* requests fail, whichever server gets them */
    SEVERITIES
};

/* The checks of /-/health, in their released order. */
enum health_check {
    HEALTH_READY,
    HEALTH_CATALOGUE,
    HEALTH_SERVERS,
    HEALTH_DRIVES,
    HEALTH_SPACE,
    HEALTH_DATA,
    HEALTH_MEMORY,
    HEALTH_EVENTS,
    HEALTH_CLOCK,
    HEALTH_ALARMS,
    HEALTH_CHECKS,
    /* For advice on planning and tuning, which must not disturb a monitor. */
    HEALTH_NO_CHECK = HEALTH_CHECKS
};

struct finding {
    const char *name; /* for programs; that of an alarm is the alarm's */
    enum severity severity;
    enum health_check check;
    const char *title; /* a sentence that is the same for its whole kind */
    const char *todo;
    /* The details may name machines, folders or buckets, so only the title is
     * shown without a signature. */
    bool is_private;
    bool is_alarm;
    bool fails_server; /* requests fail at @server, but maybe not elsewhere */
    uint32_t server;   /* 0 without a cluster, or for the whole store */
    char *says;        /* the details */
};

struct findings {
    struct finding *items; /* the most severe first */
    size_t count;
    bool serves; /* reads and writes succeed at every server that answers */
    struct redundancy redundancy;
    uint64_t chunks_lost;
    struct proof_report proof;
};

/* @out borrows from @m. */
void findings_judge(const struct measured *m, struct findings *out);
void findings_free(struct findings *f);

/* Returns why a server cannot serve requests, or NULL if it can. Lost drives
 * and a full store are no reason: all servers share them, and each can still
 * serve something. */
const char *findings_unready(const struct service_record *s);

const char *severity_name(enum severity s);

#endif
