#include "store/objects/tiering/class_plan.h"

#include <stdio.h>
#include <string.h>

#include "base/text.h"
#include "store/documents/s3_attrs.h"

#define SHOWN "x-amz-storage-class"
#define PLACED CLASS_PLACED_ATTR
#define RESTORE CLASS_RESTORE_ATTR
#define ASKED "asked "
#define UNTIL "until "

/* ---- marks ---- */

static bool read_mark(void *arg, const char *name, const char *value)
{
    struct class_marks *m = arg;
    uint64_t days = 0;

    if (strcmp(name, SHOWN) == 0) {
        snprintf(m->shown, sizeof m->shown, "%s", value);
    } else if (strcmp(name, PLACED) == 0) {
        snprintf(m->placed, sizeof m->placed, "%s", value);
    } else if (strcmp(name, RESTORE) == 0 && text_starts(value, ASKED)) {
        text_u64(value + strlen(ASKED), &days);
        m->restore_days = (uint32_t)days;
    } else if (strcmp(name, RESTORE) == 0 && text_starts(value, UNTIL)) {
        text_u64(value + strlen(UNTIL), &m->restored_ms);
    }
    return true;
}

void class_marks_read(const void *attrs, size_t len, struct class_marks *out)
{
    *out = (struct class_marks){.restore_days = 0};
    s3_attrs_each(attrs, len, read_mark, out);
}

static bool copy_other(void *arg, const char *name, const char *value)
{
    if (strcmp(name, SHOWN) != 0 && strcmp(name, PLACED) != 0 &&
        strcmp(name, RESTORE) != 0) {
        s3_attrs_add(arg, name, value);
    }
    return true;
}

void class_marks_write(const void *attrs, size_t len,
                       const struct class_marks *marks, struct buf *out)
{
    char text[32];

    s3_attrs_begin(out);
    s3_attrs_each(attrs, len, copy_other, out);
    if (marks->shown[0] != '\0') {
        s3_attrs_add(out, SHOWN, marks->shown);
    }
    if (marks->placed[0] != '\0') {
        s3_attrs_add(out, PLACED, marks->placed);
    }
    if (marks->restore_days > 0) {
        snprintf(text, sizeof text, ASKED "%u", marks->restore_days);
        s3_attrs_add(out, RESTORE, text);
    } else if (marks->restored_ms > 0) {
        snprintf(text, sizeof text, UNTIL "%llu",
                 (unsigned long long)marks->restored_ms);
        s3_attrs_add(out, RESTORE, text);
    }
}

bool class_marks_event(const struct class_marks *before,
                       const struct class_marks *after, enum event_type *type)
{
    /* Only a lifecycle rule changes the shown class, except that emptying a
     * class resets it to STANDARD. That has no event. */
    if (strcmp(before->shown, after->shown) != 0) {
        *type = EVENT_TRANSITION;
        return after->shown[0] != '\0';
    }
    if (before->restore_days == 0 && after->restore_days > 0) {
        *type = EVENT_RESTORE_ASKED;
    } else if (before->restore_days > 0 && after->restored_ms > 0) {
        *type = EVENT_RESTORED;
    } else if (before->restored_ms > 0 && after->restored_ms == 0) {
        *type = EVENT_RESTORE_EXPIRED;
    } else {
        return false;
    }
    return true;
}

/* ---- the plan ---- */

struct choice {
    const struct classes *all;
    const struct class_facts *f;
    uint64_t now_ms;
    const struct storage_class *best; /* NULL: none so far */
    uint64_t best_ms;                 /* when it became due */
    uint64_t again_ms;
};

static void look_again(struct choice *c, uint64_t at_ms)
{
    c->again_ms = at_ms < c->again_ms ? at_ms : c->again_ms;
}

/* Considers the class @name, which the version belongs to from @due_ms on. */
static void consider(void *arg, const char *name, uint64_t due_ms)
{
    struct choice *c = arg;
    const struct storage_class *k = classes_find(c->all, name);

    if (k == NULL || k->state != CLASS_OPEN) {
        return;
    }
    if (class_is_remote(k) && c->f->kept_ms > due_ms &&
        c->f->kept_ms > c->now_ms) {
        due_ms = c->f->kept_ms;
    }
    if (due_ms > c->now_ms) {
        look_again(c, due_ms);
    } else if (c->best == NULL ||
               (class_is_remote(k) != class_is_remote(c->best)
                    ? class_is_remote(k)
                    : due_ms >= c->best_ms)) {
        c->best = k;
        c->best_ms = due_ms;
    }
}

static void choose(struct choice *c, const struct s3_lifecycle *rules,
                   bool restored)
{
    const struct class_facts *f = c->f;

    if (f->resident || f->object.size_bytes < CLASS_BYTES_MIN) {
        return;
    }
    /* What somebody has asked to have at hand does not move on. */
    if (!restored || strcmp(f->marks.shown, f->marks.placed) == 0) {
        consider(c, f->marks.shown, 0);
    }
    if (!restored) {
        s3_lifecycle_transitions(rules, &f->object, !f->is_latest, f->since_ms,
                                 f->newer, consider, c);
    }
}

void class_plan(const struct classes *all, const struct s3_lifecycle *rules,
                const struct class_facts *f, uint64_t now_ms,
                struct class_plan *out)
{
    const struct class_marks *is = &f->marks;
    const struct storage_class *shown = classes_find(all, is->shown);
    struct class_marks *then = &out->marks;
    struct choice c = {all, f, now_ms, NULL, 0, S3_LIFECYCLE_NEVER};

    *out = (struct class_plan){.marks = *is, .again_ms = S3_LIFECYCLE_NEVER};
    if (is->restored_ms > 0 && is->restored_ms <= now_ms) {
        out->action = CLASS_EXPIRE;
        then->restored_ms = 0;
        return;
    }
    choose(&c, rules, is->restore_days > 0 || is->restored_ms > 0);
    out->to = c.best;
    out->due_ms = c.best_ms;
    if (c.best != NULL) {
        memcpy(then->shown, c.best->name, sizeof then->shown);
        memcpy(then->placed, c.best->name, sizeof then->placed);
    } else if (shown != NULL && shown->state != CLASS_OPEN) {
        *then = (struct class_marks){.restore_days = 0};
    } else {
        then->placed[0] = '\0';
    }
    if (strcmp(then->placed, is->placed) != 0 ||
        strcmp(then->shown, is->shown) != 0) {
        out->action = CLASS_MOVE;
    } else if (is->restore_days > 0) {
        out->action = CLASS_RESTORE;
        then->restore_days = 0;
        then->restored_ms = s3_lifecycle_days_after(now_ms, is->restore_days);
    } else if (is->restored_ms > 0) {
        look_again(&c, is->restored_ms);
    }
    out->again_ms = c.again_ms;
}
