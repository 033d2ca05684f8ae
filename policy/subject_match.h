/* subject_match.h: decides whether a value of the metadata names a person.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_POLICY_SUBJECT_MATCH_H
#define GODWIT_POLICY_SUBJECT_MATCH_H

enum erase_match {
    ERASE_MATCH_NONE,
    /* As "17" in "17,18". That may be two people, or the name of another one,
     * so such a version is reported and not erased. */
    ERASE_MATCH_AMONG_OTHERS,
    ERASE_MATCH_WHOLE, /* once, or repeated */
    /* The value in another encoding (subject_encoding.h). To decode is to
     * guess, so such a version is also reported and not erased. */
    ERASE_MATCH_ENCODED
};

/* @stored is NULL if the object lacks the field. */
enum erase_match subject_match(const char *stored, const char *value);

#endif
