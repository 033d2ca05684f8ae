/* s3_permit.h: what was decided about an object before it was read. */
#ifndef GODWIT_GATEWAY_S3_PERMIT_H
#define GODWIT_GATEWAY_S3_PERMIT_H

#include <stdbool.h>

struct s3_permit {
    bool opens;   /* the question is about its bytes */
    bool allow;   /* unless the object says otherwise: */
    bool by_acl;  /* an ACL of its own can change the answer */
    bool by_tags; /* there is no answer without its tags */
};

#endif
