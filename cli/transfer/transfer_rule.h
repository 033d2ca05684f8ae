/* transfer_rule.h: decides whether a write may go ahead under --no-clobber, and
 * how much of an interrupted download is used.
 *
 * Threads: any; the functions are pure.
 */
#ifndef GODWIT_CLI_TRANSFER_RULE_H
#define GODWIT_CLI_TRANSFER_RULE_H

#include <stdbool.h>
#include <stdint.h>

/* What a look at a key has shown. */
enum presence {
    PRESENCE_UNASKED,
    PRESENCE_ABSENT,
    PRESENCE_PRESENT,
    PRESENCE_DENIED /* the user may neither read nor list it */
};

struct clobber_facts {
    enum presence key;
    bool honours_condition; /* the store is known to obey If-None-Match */
    bool is_plain_put;      /* a file or a stream that goes in one request */
};

enum clobber_step {
    CLOBBER_LOOK,          /* look at the key, and decide again */
    CLOBBER_WRITE,         /* with the condition, which settles a race */
    CLOBBER_WRITE_BLINDLY, /* nothing but an unproven condition protects it */
    CLOBBER_EXISTS,
    CLOBBER_REFUSE /* for lack of the right to look */
};

enum clobber_step transfer_rule_clobber(struct clobber_facts f);

/* What a download finds in its part file, and in the store's answer. */
struct resume_facts {
    uint64_t part_bytes, object_bytes;
    bool has_etag;
    bool has_checksum; /* of all of the object's bytes */
};

enum resume_step {
    RESUME_ANEW,
    RESUME_BY_CHECKSUM, /* use all, and compare the whole with the checksum */
    RESUME_BY_RECORD    /* use only what its record proves (part_record.h) */
};

enum resume_step transfer_rule_resume(struct resume_facts f);

#endif
