/* syslog_message.h: parses one syslog message.
 *
 * Source: RFC 5424, section 6, and RFC 3164, section 4.1, with the variants
 * that the C libraries, BusyBox, Go and rsyslog send. Whatever does not parse
 * is left in the message, so nothing is lost.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_EDGE_SYSLOG_MESSAGE_H
#define GODWIT_EDGE_SYSLOG_MESSAGE_H

#include <stddef.h>

enum syslog_field {
    SYSLOG_TIMESTAMP,
    SYSLOG_HOST,
    SYSLOG_APP,
    SYSLOG_PROCID,
    SYSLOG_MSGID,
    SYSLOG_DATA, /* the structured data, as it was sent */
    SYSLOG_MESSAGE,
    SYSLOG_FIELDS
};

struct syslog_message {
    int priority; /* 8 * facility + severity; -1 if there is none */
    struct {
        const char *text; /* within the input */
        size_t len;       /* 0 if the field is absent */
    } fields[SYSLOG_FIELDS];
};

void syslog_parse(const char *p, size_t len, struct syslog_message *out);

#endif
