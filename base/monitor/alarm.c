#include "base/monitor/alarm.h"

#include <pthread.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/wire.h"

/* The linker defines these for the section that ALARM_IS_ADVICE names. Both are
 * NULL in a program without such a kind. */
extern const struct alarm_kind __start_advice_alarms[] __attribute__((weak));
extern const struct alarm_kind __stop_advice_alarms[] __attribute__((weak));

struct raised {
    const struct alarm_kind *kind;
    uint64_t subject;
    char says[ALARM_TEXT_MAX + 1];
    struct raised *next;
};

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static struct raised *oldest; /* guarded by the mutex */

/* Returns the link that points to the alarm, or else the list's last link. */
static struct raised **find(const struct alarm_kind *kind, uint64_t subject)
{
    struct raised **link = &oldest;

    while (*link != NULL &&
           ((*link)->kind != kind || (*link)->subject != subject)) {
        link = &(*link)->next;
    }
    return link;
}

void alarm_raise(const struct alarm_kind *kind, uint64_t subject,
                 const char *fmt, ...)
{
    char says[ALARM_TEXT_MAX + 1];
    struct raised **link;
    bool is_new;
    va_list ap;

    va_start(ap, fmt);
    vsnprintf(says, sizeof says, fmt, ap);
    va_end(ap);
    pthread_mutex_lock(&mutex);
    link = find(kind, subject);
    is_new = *link == NULL;
    if (is_new) {
        *link = mem_alloc(sizeof **link);
        **link = (struct raised){.kind = kind, .subject = subject};
    }
    strcpy((*link)->says, says);
    pthread_mutex_unlock(&mutex);
    if (is_new) {
        log_line(LOG_WARN, "alarm raised", "alarm", kind->name, "why", says,
                 "todo", kind->todo, NULL);
    }
}

void alarm_clear(const struct alarm_kind *kind, uint64_t subject)
{
    struct raised **link, *gone;

    pthread_mutex_lock(&mutex);
    link = find(kind, subject);
    gone = *link;
    if (gone != NULL) {
        *link = gone->next;
    }
    pthread_mutex_unlock(&mutex);
    if (gone != NULL) {
        log_line(LOG_INFO, "alarm cleared", "alarm", kind->name, NULL);
        free(gone);
    }
}

bool alarm_is_advice(const char *name)
{
    size_t bytes =
        (uintptr_t)__stop_advice_alarms - (uintptr_t)__start_advice_alarms;

    for (size_t i = 0; i < bytes / sizeof(struct alarm_kind); i++) {
        if (strcmp(__start_advice_alarms[i].name, name) == 0) {
            return true;
        }
    }
    return false;
}

/* Takes the texts of @alarm. */
static void append(struct alarms *list, struct alarm alarm)
{
    list->items =
        mem_realloc(list->items, (list->count + 1) * sizeof *list->items);
    list->items[list->count++] = alarm;
}

static void free_texts(struct alarm *a)
{
    free(a->name);
    free(a->title);
    free(a->todo);
    free(a->says);
}

/* Returns how many alarms have the kind of @r, or 0 unless @r is the first. */
static size_t count_kind_once(const struct raised *r)
{
    size_t count = 0;

    for (const struct raised *o = oldest; o != NULL; o = o->next) {
        if (o->kind == r->kind && count++ == 0 && o != r) {
            return 0;
        }
    }
    return count;
}

/* Returns the text of the @first of a kind, with a count of the alarms of that
 * kind that are not reported. The caller frees it. */
static char *text_with_omitted(const struct raised *first)
{
    size_t index = 0, omitted = 0;
    char note[64] = "";

    for (const struct raised *r = oldest; r != NULL; r = r->next, index++) {
        omitted += index >= ALARMS_REPORTED_MAX && r != first &&
                   r->kind == first->kind;
    }
    if (omitted > 0) {
        snprintf(note, sizeof note, " (the log has %zu more of this kind)",
                 omitted);
    }
    return mem_printf("%.*s%s", ALARM_TEXT_MAX - (int)strlen(note), first->says,
                      note);
}

void alarms_list(uint32_t server, struct alarms *out)
{
    size_t index = 0;

    pthread_mutex_lock(&mutex);
    for (const struct raised *r = oldest; r != NULL; r = r->next, index++) {
        bool is_first = count_kind_once(r) > 0;

        if (index >= ALARMS_REPORTED_MAX && !is_first) {
            continue;
        }
        append(
            out,
            (struct alarm){
                .server = server,
                .name = mem_printf("%.*s", ALARM_TEXT_MAX, r->kind->name),
                .title = mem_printf("%.*s", ALARM_TEXT_MAX, r->kind->title),
                .todo = mem_printf("%.*s", ALARM_TEXT_MAX, r->kind->todo),
                .says = is_first ? text_with_omitted(r) : mem_strdup(r->says)});
    }
    pthread_mutex_unlock(&mutex);
}

void alarms_encode(struct buf *out)
{
    struct alarms own = {0};

    alarms_list(0, &own);
    CHECK(own.count <= UINT8_MAX); /* The program has far fewer kinds. */
    put_u8(out, (uint8_t)own.count);
    for (size_t i = 0; i < own.count; i++) {
        put_text(out, own.items[i].name);
        put_text(out, own.items[i].title);
        put_text(out, own.items[i].todo);
        put_text(out, own.items[i].says);
    }
    alarms_free(&own);
}

void alarms_decode(struct wire_reader *in, uint32_t server, struct alarms *out)
{
    for (unsigned left = get_u8(in); left > 0 && wire_ok(in); left--) {
        struct alarm a = {.server = server};
        a.name = get_text(in, ALARM_TEXT_MAX);
        a.title = get_text(in, ALARM_TEXT_MAX);
        a.todo = get_text(in, ALARM_TEXT_MAX);
        a.says = get_text(in, ALARM_TEXT_MAX);
        if (a.name != NULL && a.title != NULL && a.todo != NULL &&
            a.says != NULL) {
            append(out, a);
        } else {
            free_texts(&a);
            wire_fail(in);
        }
    }
}

void alarms_merge(struct alarms *list)
{
    size_t count = 0;

    for (size_t i = 0; i < list->count; i++) {
        struct alarm *a = &list->items[i], *first = list->items;
        while (first < list->items + count &&
               (strcmp(first->name, a->name) != 0 ||
                strcmp(first->says, a->says) != 0)) {
            first++;
        }
        if (first == list->items + count) {
            list->items[count++] = *a;
        } else {
            first->server = first->server == a->server ? a->server : 0;
            free_texts(a);
        }
    }
    list->count = count;
}

void alarms_free(struct alarms *list)
{
    for (size_t i = 0; i < list->count; i++) {
        free_texts(&list->items[i]);
    }
    free(list->items);
    *list = (struct alarms){0};
}

void alarms_print_metrics(struct buf *out)
{
    size_t total = 0;

    pthread_mutex_lock(&mutex);
    for (const struct raised *r = oldest; r != NULL; r = r->next) {
        size_t count = count_kind_once(r);
        if (total++ == 0) {
            buf_str(out,
                    "# HELP godwit_alarm This server's alarms of one kind.\n"
                    "# TYPE godwit_alarm gauge\n");
        }
        if (count > 0) {
            buf_printf(out, "godwit_alarm{kind=\"%s\"} %zu\n", r->kind->name,
                       count);
        }
    }
    pthread_mutex_unlock(&mutex);
    buf_printf(out,
               "# HELP godwit_alarms Conditions of this server that need an "
               "operator.\n"
               "# TYPE godwit_alarms gauge\n"
               "godwit_alarms %zu\n",
               total);
}
