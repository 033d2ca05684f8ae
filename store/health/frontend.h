/* frontend.h: what the gateway reports for this server's record: how requests
 * fare, its certificate, and the LDAP directories that it cannot reach. Like
 * alarms, these facts belong to the process.
 *
 * Threads: any.
 */
#ifndef GODWIT_STORE_FRONTEND_H
#define GODWIT_STORE_FRONTEND_H

#include <stddef.h>

#include "base/err.h"
#include "store/health/request_watch.h"

/* Further outages are ignored, because the finding names only the first. */
#define FRONTEND_OUTAGES_MAX 16

/* Each kind can fail while the others succeed. */
enum request_kind { KIND_READS, KIND_UPLOADS, KIND_DELETIONS, REQUEST_KINDS };

struct certificate_record {
    uint64_t from_ms, until_ms; /* of the one in use; 0 without --tls-cert */
    struct err refusal;         /* why the files are not in use, or empty */
};

struct frontend_record {
    struct request_record requests[REQUEST_KINDS];
    struct certificate_record certificate;
    struct err directory_outage; /* the first, or empty */
};

struct request_watch *frontend_watch(enum request_kind kind);
void frontend_set_certificate(const struct certificate_record *c);
/* Notes why the directory with the catalogue's row @row cannot be reached. A
 * NULL @why ends its outage. */
void frontend_set_outage(const char *row, const struct err *why);
bool frontend_has_outages(void);
/* Gives the rows of those directories, which the caller frees, and returns
 * their number. */
size_t frontend_list_outages(char *rows[FRONTEND_OUTAGES_MAX]);

void frontend_measure(struct frontend_record *out);

#endif
