#include "client/catalogue_backup.h"

#include <stdlib.h>

#include "base/err.h"
#include "base/mem.h"
#include "client/s3_internal.h"

#define ROUTE "/-/catalogue"

struct fetch {
    s3_sink_fn *sink;
    void *arg;
};

static int on_fetched(void *arg, const struct http_response *r, const void *p,
                      size_t len, struct err *err)
{
    const struct fetch *f = arg;

    (void)r;
    return f->sink(f->arg, p, len, err);
}

int catalogue_backup_fetch(struct s3_client *c, s3_sink_fn *sink, void *arg,
                           char **mark, struct err *err)
{
    struct fetch f = {sink, arg};
    struct s3_call k = {.method = "GET",
                        .path = ROUTE,
                        .sink = on_fetched,
                        .sink_arg = &f,
                        .once = true};
    struct http_response r = {0};
    const char *given;
    int rc;

    s3_query(&k, "unconfirmed", "");
    rc = s3_call(c, &k, &r, err);
    if (rc != 0) {
        return rc;
    }
    given = http_response_header(&r, "x-godwit-backup");
    if (given != NULL) {
        *mark = mem_strdup(given);
    } else {
        rc = err_set(err, ERR_CORRUPT, "the answer lacks x-godwit-backup");
    }
    http_response_free(&r);
    return rc;
}

int catalogue_backup_confirm(struct s3_client *c, const char *mark,
                             struct err *err)
{
    struct s3_call k = {.method = "GET", .path = ROUTE};

    s3_query(&k, "confirm", mark);
    return s3_call_plain(c, &k, err);
}
