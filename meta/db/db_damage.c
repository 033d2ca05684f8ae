#include "meta/db/db_damage.h"

#include <pthread.h>
#include <sqlite3.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/mem.h"

struct db_watch {
    struct db_watch *next;
    char *path;
    atomic_uint found;
    struct err first;
};

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER; /* of all watches */
static struct db_watch *watches;
static _Thread_local struct err last;

/* SQLite knows a file by its real path. */
static bool is_watched(const struct db_watch *w, const char *path)
{
    char *real = realpath(w->path, NULL);
    bool is =
        strcmp(w->path, path) == 0 || (real != NULL && strcmp(real, path) == 0);

    free(real);
    return is;
}

void db_damage_note(const char *path, enum db_damage where, const char *fmt,
                    ...)
{
    va_list args;

    va_start(args, fmt);
    vsnprintf(last.text, sizeof last.text, fmt, args);
    va_end(args);
    pthread_mutex_lock(&mutex);
    for (struct db_watch *w = watches; w != NULL; w = w->next) {
        if (is_watched(w, path) && atomic_fetch_or(&w->found, where) == 0) {
            w->first = last;
        }
    }
    pthread_mutex_unlock(&mutex);
}

const char *db_damage_kind(int rc)
{
    return rc == SQLITE_OK                 ? "does not match its checksum"
           : rc == SQLITE_IOERR_SHORT_READ ? "is missing: the file is truncated"
                                           : "cannot be read";
}

const char *db_damage_last(void)
{
    return last.text;
}

struct db_watch *db_watch_new(const char *path)
{
    struct db_watch *w = mem_alloc(sizeof *w);

    w->path = mem_strdup(path);
    pthread_mutex_lock(&mutex);
    w->next = watches;
    watches = w;
    pthread_mutex_unlock(&mutex);
    return w;
}

void db_watch_free(struct db_watch *w)
{
    struct db_watch **at = &watches;

    pthread_mutex_lock(&mutex);
    while (*at != w) {
        at = &(*at)->next;
    }
    *at = w->next;
    pthread_mutex_unlock(&mutex);
    free(w->path);
    free(w);
}

unsigned db_watch_found(struct db_watch *w, struct err *why)
{
    unsigned found = atomic_load(&w->found);

    if (found != 0 && why != NULL) {
        pthread_mutex_lock(&mutex);
        *why = w->first;
        pthread_mutex_unlock(&mutex);
    }
    return found;
}

void db_watch_clear(struct db_watch *w)
{
    atomic_store(&w->found, 0);
}
