/* subject_encoding.h: recognizes a person's value in another encoding.
 *
 * A header is ASCII by tradition, so clients send other text in several ways:
 * as UTF-8, as Latin-1, with percent signs, or in the encoded words of RFC 2047
 * that S3 prescribes. The store keeps the bytes as they came.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_POLICY_SUBJECT_ENCODING_H
#define GODWIT_POLICY_SUBJECT_ENCODING_H

#include "policy/subject_match.h"

/* Like subject_match, but returns ERASE_MATCH_ENCODED if the two match only
 * after they are decoded. */
enum erase_match subject_encoding_match(const char *stored, const char *value);

#endif
