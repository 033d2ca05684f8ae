/* bucket_change.h: changes the settings of cli/buckets/bucket_settings.h.
 *
 * Each setting takes a request of its own. So that a refusal leaves no change
 * half done, a plan finds every reason for one that can be known beforehand.
 * A document that the caller may not read stops a plan only if the change must
 * keep a part of it.
 *
 * Threads: the main thread.
 */
#ifndef GODWIT_CLI_BUCKET_CHANGE_H
#define GODWIT_CLI_BUCKET_CHANGE_H

#include "base/buf.h"
#include "base/text.h"
#include "cli/buckets/bucket_settings.h"
#include "gateway/admin/buckets/policy_notices.h"
#include "gateway/admin/buckets/setting_warnings.h"

#define BUCKET_PUBLIC_WARNING SETTING_WARNING_PUBLIC_READ
/* The warning about the erasure code @ec, which may be NULL. */
#define BUCKET_EC_WARNING(ec) \
    ((ec) != NULL && text_ends(ec, "+0") ? POLICY_NO_PARITY "\n" : "")
/* It takes the still_public of a plan, and the bucket's name. */
#define BUCKET_STILL_PUBLIC \
    "--public-read off: %s; see godwit access who s3://%s"

/* The options as they were typed; NULL for those that were not. */
struct bucket_words {
    char *versioning, *object_lock, *retention;
    char *encryption, *kms_key, *public_read;
};

enum wish { WISH_KEEP, WISH_ON, WISH_OFF };

struct bucket_wishes {
    enum wish versioning, object_lock, retention, encryption, public_read;
    struct bucket_lock lock; /* if @retention is WISH_ON */
    char kms_key[META_MASTER_NAME_MAX + 1];
    /* Public reading that is on is not widened to the objects of other
     * accounts. A file is applied unattended, and an upgrade must publish
     * nothing. */
    bool keeps_reach;
    bool keeps_policy; /* the caller writes the bucket's policy itself */
};

/* Returns ERR_BAD_INPUT for a bad value, or for options that contradict each
 * other. */
int bucket_wishes_read(const struct bucket_words *words,
                       struct bucket_wishes *out, struct err *err);

/* It must begin as all zeroes. */
struct bucket_plan {
    struct bucket_step {
        const char *sub;
        struct buf document; /* empty: delete it */
    } steps[5];
    size_t count;
    struct buf warnings; /* lines */
    bool locks;          /* it can make objects undeletable for good */
    /* Why public reading may not end although it is to; or NULL. */
    const char *still_public;
};

/* Checks what does not depend on the bucket, which need not exist. */
int bucket_wishes_check(const struct bucket *b, const struct bucket_wishes *w,
                        struct err *err);
/* Changes nothing. @more says that the caller makes a change of its own before
 * those of the plan. The caller frees @plan also after a failure. */
int bucket_plan_make(const struct bucket *b, const struct bucket_wishes *w,
                     bool more, struct bucket_plan *plan, struct err *err);
/* Returns ERR_DENIED if the caller may not take @step. It changes nothing. */
int bucket_step_check(const struct bucket *b, const struct bucket_step *step,
                      struct err *err);
int bucket_plan_apply(const struct bucket *b, const struct bucket_plan *plan,
                      struct err *err);
void bucket_plan_free(struct bucket_plan *plan);

#endif
