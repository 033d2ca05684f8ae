/* lock_setter.h: who sets or ends a lock, as a command's option names them.
 * apply_lock_setter.h says what follows from that.
 *
 * Threads: any.
 */
#ifndef GODWIT_META_LOCK_SETTER_H
#define GODWIT_META_LOCK_SETTER_H

enum lock_setter {
    LOCK_BY_UNKNOWN,
    LOCK_BY_CLIENT, /* only releases up to 0.8.0 write it */
    /* A client here, or at the other side of a two-way link. */
    LOCK_BY_SHARED_CLIENT,
    LOCK_BY_RULE,
    LOCK_BY_STORE, /* the source of a one-way link */
};

/* The low 16 bits of the stamp of a rule's change, apart from the lowest one.
 * Stores pass stamps on unchanged, even if they do not know this. */
#define LOCK_STAMP_OF_RULE 0x2a00

/* The bit of enum meta_owed_what by which a removal says that its bypass stands
 * only for the end of a rule. */
#define META_OWED_RULE_ENDED 8
/* The value of the parameter "bypass" with which such a removal is sent. */
#define LOCK_BYPASS_OF_RULE "rule"

#endif
