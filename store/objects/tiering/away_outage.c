#include "store/objects/tiering/away_outage.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "client/s3_client.h"
#include "meta/tables/classes/meta_away.h"
#include "store/keys/master_keys.h"
#include "store/objects/tiering/away_remote.h"
#include "store/store.h"

struct outage {
    uint64_t number; /* grows along the list; the subject of its alarm */
    /* The read that failed. Its key and offset are those of the request. */
    struct meta_away read;
    char why[ERR_TEXT_SIZE];
    struct outage *next;
};

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER; /* guards these: */
static struct outage *oldest;
static uint64_t last_number;

const struct alarm_kind away_move_alarm = {
    "move-source-failing",
    "A migration cannot read from its old store, which it still needs.",
    "Remove the cause, and keep the old store running. Godwit keeps trying."};

static const struct alarm_kind class_alarm = {
    "class-read-failing",
    "Objects of a storage class cannot be read from its remote store.",
    "Check the remote's address, certificate and access key. Godwit keeps "
    "trying."};

static const struct alarm_kind *alarm_of(const struct outage *o)
{
    return o->read.sealed ? &class_alarm : &away_move_alarm;
}

/* Returns the link that points to the outage, or else the list's last link. */
static struct outage **find(const char *place)
{
    struct outage **link = &oldest;

    while (*link != NULL && strcmp((*link)->read.place, place) != 0) {
        link = &(*link)->next;
    }
    return link;
}

static void begin(const struct meta_away *a, const struct s3_get *get,
                  const char *why)
{
    struct outage **link;

    pthread_mutex_lock(&mutex);
    link = find(a->place);
    if (*link == NULL) {
        struct outage *o = *link = mem_alloc(sizeof *o);
        o->number = ++last_number;
        o->read = *a;
        o->read.offset = get->offset;
        strncpy(o->read.key, get->key, sizeof o->read.key - 1);
        for (size_t i = 0; why[i] != '\0'; i++) {
            o->why[i] = why[i] >= ' ' && why[i] <= '~' ? why[i] : '?';
        }
        alarm_raise(alarm_of(o), o->number,
                    "Reads of the %s %s at %s fail: %s.",
                    a->sealed ? "class" : "bucket",
                    a->sealed ? a->place : a->bucket, a->remote, o->why);
    }
    pthread_mutex_unlock(&mutex);
}

static void end(const char *place)
{
    struct outage **link, *o;

    pthread_mutex_lock(&mutex);
    link = find(place);
    if ((o = *link) != NULL) {
        *link = o->next;
        alarm_clear(alarm_of(o), o->number);
        free(o);
    }
    pthread_mutex_unlock(&mutex);
}

/* An object that is lost, changed or archived is no outage of its store. */
static bool is_answer(int rc, const struct err *err)
{
    return rc == 0 || rc == ERR_NO_KEY || rc == ERR_NO_VERSION ||
           rc == ERR_PRECONDITION || rc == ERR_RANGE || rc == ERR_MISMATCH ||
           text_starts(err->text, "InvalidObjectState");
}

static bool is_empty(struct store *store, const char *place)
{
    struct meta_away_count count;

    return meta_away_count(store->meta, place, true, &count, NULL) == 0 &&
           count.runs == 0;
}

void away_outage_note(struct store *store, const struct meta_away *a,
                      const struct s3_get *get, int rc, const struct err *err)
{
    if (is_answer(rc, err)) {
        end(a->place);
    } else if (!is_empty(store, a->place)) {
        begin(a, get, err->text);
    }
}

void away_outage_why(const char *place, char why[ERR_TEXT_SIZE])
{
    const struct outage *o;

    pthread_mutex_lock(&mutex);
    o = *find(place);
    strcpy(why, o != NULL ? o->why : "");
    pthread_mutex_unlock(&mutex);
}

/* Replaces @o by a copy of the next outage. Returns false if there is none. */
static bool copy_next(struct outage *o)
{
    const struct outage *next;

    pthread_mutex_lock(&mutex);
    next = oldest;
    while (next != NULL && next->number <= o->number) {
        next = next->next;
    }
    if (next != NULL) {
        *o = *next;
    }
    pthread_mutex_unlock(&mutex);
    return next != NULL;
}

static bool answers(struct store *store, const struct meta_away *a)
{
    struct s3_client *client = NULL;
    struct err err = {{0}};
    bool answered =
        (!a->sealed || master_keys_check(store, MASTER_S3, true, &err) == 0) &&
        away_client_get(store, a->remote, &client, &err) == 0 &&
        is_answer(away_read_byte(client, a->bucket, a->key,
                                 a->version[0] != '\0' ? a->version : NULL,
                                 a->offset, &err),
                  &err);

    away_client_put(store, client);
    return answered;
}

void away_outage_retry(struct store *store)
{
    struct outage o = {.number = 0};

    while (copy_next(&o)) {
        if (is_empty(store, o.read.place) || answers(store, &o.read)) {
            end(o.read.place);
        }
    }
}
