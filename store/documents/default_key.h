/* default_key.h: how a move sets a default master key that does not exist yet.
 */
#ifndef GODWIT_STORE_DEFAULT_KEY_H
#define GODWIT_STORE_DEFAULT_KEY_H

/* In PutBucketEncryption, "true" accepts a key that cannot be used. The bucket
 * takes no object until it can. */
#define DEFAULT_KEY_LATER_HEADER "x-godwit-key-later"

#endif
