#include "edge-agent/sync/listen_answer.h"

#include <string.h>

#include "base/err.h"
#include "base/json/json_tree.h"
#include "crypto/base64.h"
#include "crypto/tls/pki.h"
#include "edge-agent/link/device_id.h"
#include "edge-agent/link/edge_tls.h"

static int verify(const char *document, const char *base64,
                  const struct device_id *id, struct err *err)
{
    uint8_t signature[PKI_SIGNATURE_MAX + 3];
    size_t len = 0;
    char message[KEEP_ORDERS_MESSAGE];

    if (strlen(base64) > BASE64_MAX(PKI_SIGNATURE_MAX) ||
        !base64_read(base64, strlen(base64), signature, &len)) {
        return err_set(err, ERR_BAD_INPUT, "signature: not valid base64");
    }
    keep_orders_message(document, strlen(document), message);
    return edge_tls_policy_check(&id->ca, message, strlen(message), signature,
                                 len, err);
}

static int read_members(const struct json_node *answer,
                        const struct device_id *id, struct listen_answer *out,
                        struct err *err)
{
    const char *document = json_text_or(answer, "document", "");
    const char *tag = json_text_or(answer, "tag", "");
    size_t len = strspn(tag, "0123456789abcdef");
    int rc;

    if (len == 0 || len > LISTEN_TAG_MAX || tag[len] != '\0') {
        return err_set(err, ERR_BAD_INPUT,
                       "tag: must be 1 to %d hexadecimal digits",
                       LISTEN_TAG_MAX);
    }
    memcpy(out->tag, tag, len + 1);
    out->policy_version = json_u64_or(answer, "policy_version", 0);
    out->time_ms = json_u64_or(answer, "time_ms", 0);
    rc = verify(document, json_text_or(answer, "signature", ""), id, err);
    if (rc != 0) {
        return rc;
    }
    rc = json_tree_read(document, strlen(document), &out->document, err);
    if (rc != 0) {
        return err_wrap(err, rc, "document");
    }
    rc = keep_orders_read(json_tree_root(out->document), id->device,
                          &out->orders, err);
    if (rc == 0 && out->orders.number != id->number) {
        return err_set(err, ERR_DENIED,
                       "number: the orders are for another enrolment");
    }
    return rc;
}

int listen_answer_read(const void *body, size_t len, const struct device_id *id,
                       struct listen_answer *out, struct err *err)
{
    struct json_tree *answer = NULL;
    int rc = json_tree_read(body, len, &answer, err);

    out->document = NULL;
    if (rc != 0) {
        return rc;
    }
    rc = read_members(json_tree_root(answer), id, out, err);
    json_tree_free(answer);
    if (rc != 0) {
        json_tree_free(out->document);
        out->document = NULL;
    }
    return rc;
}
