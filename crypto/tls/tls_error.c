#include "crypto/tls/tls_error.h"

#include <openssl/err.h>

unsigned long tls_error_take(void)
{
    unsigned long code = 0;

    while (ERR_GET_LIB(code) != ERR_LIB_SSL && ERR_peek_error() != 0) {
        code = ERR_get_error();
    }
    ERR_clear_error();
    return code;
}
