/* alarm.h: the conditions of this server that need an operator.
 *
 * A module raises an alarm when it has kept data or refused access because it
 * is in doubt, and clears the alarm when the doubt is gone. `godwit status` of
 * every server in the cluster, /-/health, the metric godwit_alarms and the
 * console all show it. Alarms live in memory, so a module raises them again
 * after a start. docs/reference/ALARMS.md lists the kinds.
 *
 * Threads: any.
 */
#ifndef GODWIT_BASE_MONITOR_ALARM_H
#define GODWIT_BASE_MONITOR_ALARM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct buf;
struct wire_reader;

/* A server reports this many of its oldest alarms, and the oldest of each other
 * kind. One cause can raise an alarm for each of 64 drives. */
#define ALARMS_REPORTED_MAX 16
/* Longer texts are cut off. */
#define ALARM_TEXT_MAX 600

/* The module that raises an alarm defines its kind as a constant. */
struct alarm_kind {
    const char *name; /* for programs, such as "catalogue-damaged" */
    /* One sentence. Anybody may read it in /-/health. */
    const char *title;
    const char *todo; /* what the operator should do, in sentences */
};

/* Marks the definition of a kind whose alarms are only advice:
 *
 *     static const struct alarm_kind slow ALARM_IS_ADVICE = {"slow", ...};
 *
 * Other servers send an alarm's name, but no severity. So the linker gathers
 * these kinds into one array, in which alarm_is_advice finds the name. */
#define ALARM_IS_ADVICE \
    __attribute__((section("advice_alarms"), used, aligned(sizeof(void *))))

struct alarm {
    uint32_t server; /* 0 on a server without a cluster, or for several */
    char *name, *title, *todo;
    char *says; /* the details, which may name paths and buckets */
};

/* A list that starts zeroed, and ends with alarms_free. */
struct alarms {
    struct alarm *items;
    size_t count;
};

/* Raises the alarm @kind for @subject, or updates its details. @subject tells
 * alarms of one kind apart, such as by their drive. A new alarm is logged. */
void alarm_raise(const struct alarm_kind *kind, uint64_t subject,
                 const char *fmt, ...) __attribute__((format(printf, 3, 4)));
/* Does nothing if the alarm is not raised. */
void alarm_clear(const struct alarm_kind *kind, uint64_t subject);

/* Returns false if this program has no kind of that @name. */
bool alarm_is_advice(const char *name);

/* Appends this process's alarms to @out, as those of @server. */
void alarms_list(uint32_t server, struct alarms *out);
/* Appends this process's alarms to @out, for another server. */
void alarms_encode(struct buf *out);
/* Appends to @out the alarms that @server encoded. Invalid input makes @in
 * fail, and only the alarms before it are appended. */
void alarms_decode(struct wire_reader *in, uint32_t server, struct alarms *out);
/* Replaces alarms that several servers have raised with the same details by one
 * of the server 0. */
void alarms_merge(struct alarms *list);
void alarms_free(struct alarms *list);

/* Appends the metrics godwit_alarms and godwit_alarm to @out. */
void alarms_print_metrics(struct buf *out);

#endif
