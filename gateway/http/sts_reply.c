#include "gateway/http/sts_reply.h"

#include <string.h>

#include "base/buf.h"
#include "gateway/http/request.h"
#include "store/documents/s3_xml.h"

static const char *xmlns(const struct request *r)
{
    return r->op == S3_OP_Iam ? "https://iam.amazonaws.com/doc/2010-05-08/"
                              : "https://sts.amazonaws.com/doc/2011-06-15/";
}

static bool is_unsigned(enum s3_op op)
{
    return op == S3_OP_AssumeRoleWithWebIdentity ||
           op == S3_OP_AssumeRoleWithLDAPIdentity ||
           op == S3_OP_AssumeRoleWithAuthorizationCode;
}

bool sts_answers(enum s3_op op)
{
    return op == S3_OP_Iam || op == S3_OP_Sts || op == S3_OP_AssumeRole ||
           op == S3_OP_GetSessionToken || op == S3_OP_GetCallerIdentity ||
           op == S3_OP_EndSession || is_unsigned(op);
}

/* ---- errors ---- */

/* What STS calls what S3 calls otherwise. */
static enum s3_error error_of(const struct request *r, enum s3_error e)
{
    switch (e) {
        case S3_InvalidAccessKeyId:
        case S3_InvalidToken:
            return S3_InvalidClientTokenId;
        case S3_AuthorizationHeaderMalformed:
        case S3_AuthorizationQueryParametersError:
            return S3_IncompleteSignature;
        case S3_RequestTimeTooSkewed:
            return S3_SignatureDoesNotMatch;
        case S3_SignatureDoesNotMatch: /* also a wrong password */
            return is_unsigned(r->op) ? S3_AccessDenied : e;
        case S3_AccessDenied:
            return r->auth.access_key[0] == '\0' && !is_unsigned(r->op)
                       ? S3_MissingAuthenticationToken
                       : e;
        default:
            return e;
    }
}

void sts_reply_error(struct request *r, enum s3_error e, const char *message)
{
    enum s3_error sts = error_of(r, e);
    int status = sts == S3_ExpiredToken ? 403 : s3_error_status(sts);
    struct buf *b = reply_document(r, status);

    r->error = e;
    buf_printf(b, "<ErrorResponse xmlns=\"%s\">", xmlns(r));
    xml_open(b, "Error");
    xml_text(b, "Type", status < 500 ? "Sender" : "Receiver");
    xml_text(b, "Code", s3_error_code(sts));
    xml_text(b, "Message",
             strcmp(message, s3_error_message(e)) == 0 ? s3_error_message(sts)
                                                       : message);
    xml_close(b, "Error");
    xml_text(b, "RequestId", r->id);
    xml_close(b, "ErrorResponse");
}

/* ---- answers ---- */

struct buf *sts_begin(struct request *r, const char *action)
{
    struct buf *b = reply_document(r, 200);

    buf_printf(b, "<%sResponse xmlns=\"%s\"><%sResult>", action, xmlns(r),
               action);
    return b;
}

void sts_end(struct request *r, const char *action)
{
    struct buf *b = &r->reply_body;

    buf_printf(b, "</%sResult><ResponseMetadata>", action);
    xml_text(b, "RequestId", r->id);
    buf_printf(b, "</ResponseMetadata></%sResponse>", action);
}
