#include "store/events/event_alarms.h"

#include <stdio.h>
#include <string.h>

#include "base/monitor/alarm.h"
#include "meta/tables/events/meta_event.h"

enum { FAILING, REFUSED, LOST, KINDS };

static const struct {
    struct alarm_kind alarm;
    const char *counted; /* what the number of a target means */
} kinds[KINDS] = {
    [FAILING] = {{"event-target-failing",
                  "An event target does not accept events.",
                  "Repair the target, or correct its settings with godwit "
                  "event target add. Its events wait until its queue is full."},
                 "Waiting events"},
    [REFUSED] = {{"events-refused",
                  "An event target has refused events as invalid.",
                  "godwit event refused lists them with the reasons. Remove "
                  "the cause and run godwit event retry, or run godwit event "
                  "drop."},
                 "Refused events"},
    [LOST] = {{"events-lost", "Events were lost before they were delivered.",
               "Bring the target's consumers up to date in another way. Then "
               "repeat godwit event target add, which resets the count; give "
               "a larger --room if the queue was full."},
              "Lost events"},
};

struct target {
    char name[META_EVENT_NAME_MAX + 1];
    char trouble[META_EVENT_TROUBLE_MAX + 1];
    uint64_t events[KINDS];
};

static struct target *find_or_add(struct event_alarms *a, const char *name)
{
    struct target made = {.name = ""};
    size_t at = 0;

    while (at < a->targets.len &&
           strcmp(((struct target *)(void *)(a->targets.data + at))->name,
                  name) != 0) {
        at += sizeof made;
    }
    if (at == a->targets.len) {
        snprintf(made.name, sizeof made.name, "%s", name);
        buf_append(&a->targets, &made, sizeof made);
    }
    return (void *)(a->targets.data + at);
}

bool event_alarms_target_fails(const struct meta_event_target *t)
{
    return t->trouble[0] != '\0' && t->waiting > 0;
}

void event_alarms_add(struct event_alarms *a, const struct meta_event_target *t)
{
    bool fails = event_alarms_target_fails(t);
    struct target *sum;

    if (!fails && t->refused == 0 && t->lost == 0) {
        return;
    }
    sum = find_or_add(a, t->name);
    if (fails) {
        snprintf(sum->trouble, sizeof sum->trouble, "%s", t->trouble);
        sum->events[FAILING] += t->waiting;
    }
    sum->events[REFUSED] += t->refused;
    sum->events[LOST] += t->lost;
}

void event_alarms_show(const struct event_alarms *a)
{
    const struct target *list = (const void *)a->targets.data;

    for (int kind = 0; kind < KINDS; kind++) {
        struct buf says = {0};
        for (size_t i = 0; i < a->targets.len / sizeof *list; i++) {
            if (list[i].events[kind] == 0) {
                continue;
            }
            buf_printf(&says, "%s%llu for %s", says.len > 0 ? ", " : "",
                       (unsigned long long)list[i].events[kind], list[i].name);
            if (kind == FAILING) {
                buf_printf(&says, " (%s)", list[i].trouble);
            }
        }
        if (says.len > 0) {
            alarm_raise(&kinds[kind].alarm, 0, "%s: %s.", kinds[kind].counted,
                        (const char *)says.data);
        } else {
            alarm_clear(&kinds[kind].alarm, 0);
        }
        buf_free(&says);
    }
}

void event_alarms_free(struct event_alarms *a)
{
    buf_free(&a->targets);
}
