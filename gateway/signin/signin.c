#include "gateway/signin/signin.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "gateway/signin/directory.h"
#include "gateway/signin/recheck.h"
#include "store/identity/provider.h"
#include "store/jobs/job.h"
#include "store/store.h"

struct offer {
    char name[PROVIDER_NAME_MAX + 1];
    char row[META_USER_MAX + 1];
    bool is_directory;
};

struct signin {
    struct store *store;
    struct job *recheck;
    size_t places, places_each;        /* for all providers, and for one */
    pthread_mutex_t mutex;             /* guards: */
    const struct record_row **waiting; /* @places of them; NULL: it is free */
    uint64_t offers_at;                /* 1 + the revision of @offers */
    struct offer *offers;
    size_t offer_count;
};

struct signin *signin_new(struct store *store)
{
    struct signin *s = mem_alloc(sizeof *s);
    size_t workers = store->options->workers;

    s->store = store;
    s->places = workers >= 2 ? workers / 2 : 1;
    s->places_each = workers >= 4 ? workers / 4 : 1;
    s->waiting = mem_calloc(s->places, sizeof *s->waiting);
    CHECK(pthread_mutex_init(&s->mutex, NULL) == 0);
    s->recheck = recheck_start(store);
    return s;
}

void signin_free(struct signin *s)
{
    if (s != NULL) {
        job_stop(s->recheck);
        pthread_mutex_destroy(&s->mutex);
        free(s->waiting);
        free(s->offers);
        free(s);
    }
}

/* ---- what is offered ---- */

static bool is_offered(const struct record_row *p)
{
    return provider_is_name(record_row_text(p, PROVIDER_NAME)) &&
           (provider_is_directory(p) || record_row_has(p, PROVIDER_CONSOLE));
}

/* Reads all users only if the catalogue has changed, because anybody can ask.
 */
static int refresh_offers(struct signin *s, struct err *err)
{
    uint64_t stamp = meta_access_revision(s->store->meta) + 1;
    struct record_row *rows = NULL;
    size_t count = 0;
    bool known;
    int rc;

    pthread_mutex_lock(&s->mutex);
    known = s->offers_at >= stamp;
    pthread_mutex_unlock(&s->mutex);
    rc = known ? 0
               : record_rows_read(s->store, PROVIDER_ROWS, &rows, &count, err);
    if (known || rc != 0) {
        return rc;
    }
    pthread_mutex_lock(&s->mutex);
    if (s->offers_at < stamp) {
        s->offers_at = stamp;
        s->offers = mem_realloc(s->offers, (count + 1) * sizeof *s->offers);
        s->offer_count = 0;
        for (size_t i = 0; i < count; i++) {
            if (is_offered(&rows[i])) {
                struct offer *o = &s->offers[s->offer_count++];
                strcpy(o->name, record_row_text(&rows[i], PROVIDER_NAME));
                strcpy(o->row, rows[i].stored.name);
                o->is_directory = provider_is_directory(&rows[i]);
            }
        }
    }
    pthread_mutex_unlock(&s->mutex);
    record_rows_free(rows, count);
    return 0;
}

int signin_offers(struct signin *s, struct buf *directories,
                  struct buf *buttons, struct err *err)
{
    int rc = refresh_offers(s, err);

    pthread_mutex_lock(&s->mutex);
    for (size_t i = 0; i < s->offer_count && rc == 0; i++) {
        provider_list_add(s->offers[i].is_directory ? directories : buttons,
                          s->offers[i].name);
    }
    pthread_mutex_unlock(&s->mutex);
    return rc;
}

int signin_provider(struct signin *s, const char *name, struct record_row *out,
                    struct err *err)
{
    char row[META_USER_MAX + 1] = "";
    int rc = refresh_offers(s, err);

    record_row_init(out, "");
    pthread_mutex_lock(&s->mutex);
    for (size_t i = 0; i < s->offer_count; i++) {
        if (strcmp(s->offers[i].name, name) == 0) {
            strcpy(row, s->offers[i].row);
        }
    }
    pthread_mutex_unlock(&s->mutex);
    if (rc == 0) {
        rc = row[0] != '\0' ? record_row_read(s->store, row, false, out, err)
                            : ERR_NOT_FOUND;
    }
    return rc == ERR_NOT_FOUND
               ? err_set(err, rc, "there is no provider %.64s", name)
               : rc;
}

/* ---- waiting for a provider ---- */

int signin_enter(struct signin *s, const struct record_row *p, struct err *err)
{
    const struct record_row **place = NULL;
    size_t same = 0;
    bool admitted;

    pthread_mutex_lock(&s->mutex);
    for (size_t i = 0; i < s->places; i++) {
        if (s->waiting[i] == NULL) {
            place = &s->waiting[i];
        } else if (strcmp(s->waiting[i]->stored.name, p->stored.name) == 0) {
            same++;
        }
    }
    admitted = place != NULL && same < s->places_each;
    if (admitted) {
        *place = p;
    }
    pthread_mutex_unlock(&s->mutex);
    return admitted ? 0
                    : err_set(err, ERR_BUSY,
                              "too many sign-ins are waiting for %.64s",
                              provider_label(p));
}

void signin_leave(struct signin *s, const struct record_row *p)
{
    pthread_mutex_lock(&s->mutex);
    for (size_t i = 0; i < s->places; i++) {
        if (s->waiting[i] == p) {
            s->waiting[i] = NULL;
        }
    }
    pthread_mutex_unlock(&s->mutex);
}

int signin_ask_directory(struct signin *s, const struct record_row *p,
                         const char *login, const char *password,
                         struct directory_person *out, struct err *err)
{
    struct directory *d = NULL;
    int rc = signin_enter(s, p, err);

    *out = (struct directory_person){.dn = NULL};
    if (rc != 0) {
        return rc;
    }
    rc = directory_open(s->store, p, NULL, &d, err);
    if (rc == 0 && login != NULL) {
        rc = directory_find(d, login, password, out, err);
    }
    directory_close(d);
    signin_leave(s, p);
    return rc == ERR_UNAVAILABLE
               ? err_wrap(err, rc, "the directory %.64s", provider_label(p))
               : rc;
}
