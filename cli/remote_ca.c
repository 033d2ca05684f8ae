#include "cli/remote_ca.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/json.h"
#include "cli/cli.h"
#include "crypto/ca_bundle.h"

int remote_ca_put(struct buf *body, const char *name, const char *option,
                  const char *file, struct err *err)
{
    struct buf bundle = {0};

    if (file == NULL) {
        return 0;
    }
    if (ca_bundle_of_file(file, &bundle, err) != 0) {
        return err_wrap(err, ERR_BAD_INPUT, "%s", option);
    }
    put_json_member(body, name, (const char *)bundle.data, false);
    buf_free(&bundle);
    return 0;
}

int remote_ca_replace(const struct cli_options *o, const char *data,
                      const char *name, const char *file, struct err *err)
{
    struct buf body = {0}, json = {0};
    int rc;

    buf_str(&body, file != NULL ? "{" : "{\"ca\":\"\",");
    rc = remote_ca_put(&body, "ca", "--remote-ca", file, err);
    put_json_member(&body, "name", name, true);
    buf_char(&body, '}');
    if (rc == 0) {
        rc = cli_tell(o, data, "/-/remotes/ca", NULL, body.data, body.len,
                      &json, err);
    }
    if (rc == 0) {
        printf("For %s, the servers now trust only %s\n", name,
               file != NULL ? "this CA:" : "the system's CAs.");
        remote_ca_show((const char *)json.data);
    }
    buf_free(&body);
    buf_free(&json);
    return rc;
}

void remote_ca_show(const char *json)
{
    for (const char *item = json_item(json, "ca", 0); item != NULL;
         item = json_next(item)) {
        char *subject = json_text(item, "subject");
        char *sha256 = json_text(item, "sha256");
        char until[40];
        printf("  CA %s, SHA-256 %.16s, expires %.10s\n", subject, sha256,
               cli_time(json_u64(item, "expires_ms"), until));
        free(subject);
        free(sha256);
    }
}
