#include "cli/admin/ready_policy.h"

#include <string.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/files/text_file.h"
#include "cli/frame/cli.h"
#include "cli/frame/misspelt.h"
#include "client/s3_client.h"
#include "client/s3_trial.h"
#include "store/identity/ready_policies.h"

#define POLICY_MAX ((size_t)20 << 10)

static int read_ready(const struct cli_options *o, const char *name,
                      struct buf *out, struct err *err)
{
    struct s3_client *client = nullptr;
    bool as_minio = false;
    int rc = cli_open_admin(o, &client, err);

    if (rc != 0) {
        return rc;
    }
    rc = s3_client_ask_as_minio(client, &as_minio, err);
    s3_client_free(client);
    if (rc != 0) {
        return rc;
    }
    buf_str(out, ready_policies_find_as(as_minio, name));
    return 0;
}

int ready_policy_read(const struct cli_options *o, const char *name,
                      struct buf *out, struct err *err)
{
    if (access(name, F_OK) == 0 || strchr(name, '/') != NULL) {
        int rc = text_file_value(name, POLICY_MAX, out, err);
        if (rc == 0) {
            misspelt_policy(name, out->data, out->len);
        }
        return rc;
    }
    if (ready_policies_find(name) != NULL) {
        return read_ready(o, name, out, err);
    }
    return err_set(err, ERR_BAD_INPUT,
                   "--policy: there is no file \"%s\", and the name is not one "
                   "of " READY_POLICY_NAMES,
                   name);
}
