/* version_acl.h: narrows the ACL among the stored attributes of a version.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_VERSION_ACL_H
#define GODWIT_META_VERSION_ACL_H

#include "policy/narrow.h"

#define VERSION_ACL_ATTRIBUTE "godwit-acl"

/* The values are a version's attributes, of which this changes only the ACL. */
narrow_f version_acl_narrow;

#endif
