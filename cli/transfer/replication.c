#include "cli/transfer/replication.h"

#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/text.h"
#include "client/s3_client.h"
#include "client/xml_walk.h"

#define ROOT "ReplicationConfiguration/"

struct reading {
    const char *to;
    struct replication all, rule;
    bool filtered, elsewhere; /* of the rule */
};

static void end_rule(struct reading *r)
{
    /* The older form of a rule has no Filter, and replicates markers. */
    bool markers = r->rule.markers || !r->filtered;

    if (r->elsewhere) {
        r->all.markers_elsewhere |= markers;
    } else {
        r->all.markers |= markers;
        r->all.removals |= r->rule.removals;
    }
    *r = (struct reading){.to = r->to, .all = r->all};
}

static int take(void *arg, const char *path, const char *text, struct err *err)
{
    struct reading *r = arg;

    (void)err;
    if (text == NULL || !text_starts(path, ROOT)) {
        return 0;
    }
    path += strlen(ROOT);
    if (strcmp(path, "Rule/DeleteMarkerReplication/Status") == 0) {
        r->rule.markers = strcmp(text, "Enabled") == 0;
    } else if (strcmp(path, "Rule/DeleteReplication/Status") == 0) {
        r->rule.removals = strcmp(text, "Enabled") == 0;
    } else if (strcmp(path, "Rule/Filter") == 0) {
        r->filtered = true;
    } else if (strcmp(path, "Rule/Destination/Bucket") == 0) {
        const char *colon = strrchr(text, ':');
        r->elsewhere = r->to != NULL &&
                       strcmp(colon != NULL ? colon + 1 : text, r->to) != 0;
    } else if (strcmp(path, "Rule") == 0) {
        end_rule(r);
    } else if (strcmp(path, "Godwit/Group") == 0) {
        r->all.of_site_group = strcmp(text, "true") == 0;
    }
    return 0;
}

int replication_read(struct s3_client *c, const char *bucket, const char *to,
                     struct replication *out, struct err *err)
{
    struct reading r = {.to = to};
    char *document = NULL;
    int rc = s3_client_get_document(c, bucket, "replication", &document, err);

    rc = rc != 0 ? rc : xml_walk(document, strlen(document), take, &r, err);
    free(document);
    *out = rc == 0 ? r.all : (struct replication){.markers = false};
    return rc == 0 || rc == ERR_NOT_FOUND || rc == ERR_UNSUPPORTED
               ? 0
               : err_wrap(err, rc, "its replication rules");
}
