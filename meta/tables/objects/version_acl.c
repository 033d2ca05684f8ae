#include "meta/tables/objects/version_acl.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/wire.h"

/* Returns the ACL in @attrs, which can be only the first attribute
 * (store/documents/s3_attrs.h), and leaves @in behind it. */
static struct iam_text read_acl(struct iam_text attrs, struct wire_reader *in)
{
    struct iam_text acl = {.len = 0};
    char *name;

    wire_init(in, attrs.p, attrs.len);
    get_u8(in);
    name = get_text(in, attrs.len);
    if (name != NULL && strcmp(name, VERSION_ACL_ATTRIBUTE) == 0) {
        acl.p = get_blob(in, attrs.len, &acl.len);
    }
    free(name);
    return acl;
}

void version_acl_narrow(const struct narrow_values *v, struct buf *out)
{
    struct wire_reader rest, later;
    const struct narrow_values acls = {
        .then = read_acl(v->then, &rest),
        .now = read_acl(v->now, &later),
        .ignores_public_acls = v->ignores_public_acls};
    struct buf acl = {0};

    if (acls.then.p == NULL) {
        buf_append(out, v->then.p, v->then.len);
        return;
    }
    narrow_acl(&acls, &acl);
    put_bytes(out, v->then.p, 1); /* the version */
    if (acl.len > 0) {
        put_text(out, VERSION_ACL_ATTRIBUTE);
        put_blob(out, acl.data, acl.len);
    }
    put_bytes(out, rest.p, rest.left);
    buf_free(&acl);
}
