#include "object/object_copy.h"

#include "base/check.h"
#include "object/object_gc.h"
#include "object/object_internal.h"

void object_copy_begin(struct object_store *s, struct object_copy *copy)
{
    CHECK(copy->number == 0);
    pthread_mutex_lock(&s->mutex);
    copy->number = ++s->copies_begun;
    list_push(&s->copies, &copy->node);
    pthread_mutex_unlock(&s->mutex);
}

void object_copy_end(struct object_store *s, struct object_copy *copy)
{
    CHECK(copy->number != 0);
    pthread_mutex_lock(&s->mutex);
    list_remove(&copy->node);
    copy->number = 0;
    pthread_mutex_unlock(&s->mutex);
}

int object_run_need(struct object_store *s, uint64_t hi, uint64_t lo,
                    enum run_need *out, struct err *err)
{
    uint64_t run = lo & ~MANIFEST_CHUNK_LO_MASK;

    /* In this order, because a put ends only once the catalogue has it. */
    if (s->options.find_need == NULL || object_put_in_flight(s, hi, run)) {
        *out = RUN_LIVE;
        return 0;
    }
    return s->options.find_need(s->options.arg, hi, run, out, err);
}

uint64_t object_copies_mark(struct object_store *s)
{
    uint64_t mark;

    pthread_mutex_lock(&s->mutex);
    mark = s->copies_begun;
    pthread_mutex_unlock(&s->mutex);
    return mark;
}

bool object_copies_have_ended(struct object_store *s, uint64_t mark)
{
    bool ended;

    pthread_mutex_lock(&s->mutex);
    ended = list_empty(&s->copies) ||
            LIST_OF(s->copies.next, struct object_copy, node)->number > mark;
    pthread_mutex_unlock(&s->mutex);
    return ended;
}
