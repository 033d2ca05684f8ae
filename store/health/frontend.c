#include "store/health/frontend.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/mem.h"

static struct request_watch watches[REQUEST_KINDS] = {
    REQUEST_WATCH_INIT, REQUEST_WATCH_INIT, REQUEST_WATCH_INIT};

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER; /* guards the rest */
static struct certificate_record certificate;
static struct outage {
    char *row;
    struct err why;
} outages[FRONTEND_OUTAGES_MAX];
static size_t outage_count;

struct request_watch *frontend_watch(enum request_kind kind)
{
    CHECK(kind < REQUEST_KINDS);
    return &watches[kind];
}

void frontend_set_certificate(const struct certificate_record *c)
{
    pthread_mutex_lock(&mutex);
    certificate = *c;
    pthread_mutex_unlock(&mutex);
}

static void remove_outage(const char *row)
{
    for (size_t i = 0; i < outage_count; i++) {
        if (strcmp(outages[i].row, row) == 0) {
            free(outages[i].row);
            outages[i] = outages[--outage_count];
            return;
        }
    }
}

void frontend_set_outage(const char *row, const struct err *why)
{
    pthread_mutex_lock(&mutex);
    remove_outage(row);
    if (why != NULL && outage_count < FRONTEND_OUTAGES_MAX) {
        outages[outage_count++] = (struct outage){mem_strdup(row), *why};
    }
    pthread_mutex_unlock(&mutex);
}

bool frontend_has_outages(void)
{
    bool has;

    pthread_mutex_lock(&mutex);
    has = outage_count > 0;
    pthread_mutex_unlock(&mutex);
    return has;
}

size_t frontend_list_outages(char *rows[FRONTEND_OUTAGES_MAX])
{
    size_t count;

    pthread_mutex_lock(&mutex);
    count = outage_count;
    for (size_t i = 0; i < count; i++) {
        rows[i] = mem_strdup(outages[i].row);
    }
    pthread_mutex_unlock(&mutex);
    return count;
}

void frontend_measure(struct frontend_record *out)
{
    uint64_t now_ms = clock_mono_ms();

    for (size_t i = 0; i < REQUEST_KINDS; i++) {
        out->requests[i] = request_watch_read(&watches[i], now_ms);
    }
    pthread_mutex_lock(&mutex);
    out->certificate = certificate;
    out->directory_outage =
        outage_count > 0 ? outages[0].why : (struct err){{0}};
    pthread_mutex_unlock(&mutex);
}
