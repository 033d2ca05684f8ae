/* test_jwt.c: signatures of tokens that others made.
 *
 * Goal: a token is by its issuer's key and by no other; none of its bytes can
 * be changed. Method: tokens that the Python package "cryptography" signed;
 * every character changed, every cut.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/err.h"
#include "base/mem.h"
#include "crypto/jwt.h"

static const char rsa_token[] =
    "eyJhbGciOiAiUlMyNTYiLCAia2lkIjogIm9uZSJ9.eyJzdWIiOiJhbm4ifQ.ikcbBs"
    "tVUnuRSBCa8mkelmxGqN9mz7raQHCso33m6eALE4DNGxIduLBC5N4-65OjwkuSOcqT"
    "vQLXzvK4Vak5M69VxwUcqaanFx0SspDneayhZRVDewjMoF7L_QsvddJw-w--5mCh35"
    "SLWhzpt38Txa3xetOsEDy906StOZvfGwLtjAgJESmIY959I68M1PiCTyWVPUcmA5gb"
    "gHVVBr3WAriLWviF6Fp4s-I0VqRdefXEYpw5BGsRNF1sLmrBcNm1egJVzeZ1rE1I2m"
    "fPPyKhbbrMn0HUP3JEx2yb7b5Ws0lpuAQSyuuPw9l3dYdsoi8GPh4Q15tXgMffuC7Z"
    "qq4cWA";
static const char rsa_n[] =
    "6R5ez1lcK27v4O5hyMLijKscrMOhpcuqBw4kHYpFreFesB7v0Jfqzxl_cTJZjEuB33"
    "lXNzeD9mlhWy49x8fL9tH_RZ41lzbqc8oTmQQHA7E1ibg7MKJTRzSslyEFb1EFrWZI"
    "JafZodRpvrTONYeBdSpf1yxHW__pllolQ-QENMmRzb49aVGwJ4wquVukpR8pbZP4vv"
    "e4Qo-lxrWm2mAiSps6JqiMSQtHvloEslbyuVIuUWAM8yievhzUbtl7jJHImLIqKygs"
    "r26Ei_OlOgUAsTiUqMVhDNXZ1ja7bpKZEfUXefMa-TbMVqyIaWE0a__EIlOCbhQa2A"
    "AmMHMNTz66TQ";
static const char p256_token[] =
    "eyJhbGciOiAiRVMyNTYiLCAia2lkIjogIm9uZSJ9.eyJzdWIiOiJhbm4ifQ.MCIs_q"
    "PXjkNqOTwZRQ9QAN-LknvhDJR6y3nu2mjPAA5xYrdLR4AE4IK9bjVRemAn9ev4sywY"
    "qBRChDdnOclw4w";
static const char p256_x[] = "ZyhPsO-SPSPSfBj56qLN-a6UuzXKcIgs7gq60tRVTaM";
static const char p256_y[] = "V6nlJXyIqMiRq0PHbTFQGhHlpBUICZ5xJdW4pFz79js";

static struct jwt_key *key_of(enum jwt_algorithm algorithm)
{
    struct jwt_key *k = NULL;

    assert_int_equal(algorithm == JWT_RS256
                         ? jwt_key_rsa(rsa_n, "AQAB", &k, NULL)
                         : jwt_key_p256(p256_x, p256_y, &k, NULL),
                     0);
    return k;
}

static bool is_by(const char *token, const struct jwt_key *k)
{
    struct jwt t;
    bool good = jwt_read(token, &t, NULL) == 0 && jwt_is_by(&t, k);

    jwt_free(&t);
    return good;
}

static void a_token_is_by_its_key(void **state)
{
    struct jwt_key *rsa = key_of(JWT_RS256), *p256 = key_of(JWT_ES256);
    struct jwt t;

    (void)state;
    assert_true(is_by(rsa_token, rsa));
    assert_true(is_by(p256_token, p256));
    assert_false(is_by(rsa_token, p256));
    assert_false(is_by(p256_token, rsa));
    assert_int_equal(jwt_read(rsa_token, &t, NULL), 0);
    assert_string_equal((char *)t.payload.data, "{\"sub\":\"ann\"}");
    jwt_free(&t);
    jwt_key_free(rsa);
    jwt_key_free(p256);
}

static void no_byte_can_be_changed(void **state)
{
    struct jwt_key *k = key_of(JWT_ES256);
    char *text = mem_strdup(p256_token);

    (void)state;
    for (size_t i = 0; i < strlen(p256_token); i++) {
        text[i] = text[i] == 'A' ? 'B' : 'A';
        assert_false(is_by(text, k));
        text[i] = '\0';
        assert_false(is_by(text, k));
        text[i] = p256_token[i];
    }
    assert_true(is_by(text, k));
    free(text);
    jwt_key_free(k);
}

static void what_is_no_key_is_refused(void **state)
{
    struct jwt_key *k = NULL;
    struct err err = {{0}};

    (void)state;
    assert_int_equal(jwt_key_rsa("AQAB", "AQAB", &k, &err), ERR_BAD_INPUT);
    assert_int_equal(jwt_key_rsa("", "", &k, &err), ERR_BAD_INPUT);
    assert_int_equal(jwt_key_rsa("!", "AQAB", &k, &err), ERR_BAD_INPUT);
    assert_int_equal(jwt_key_p256(p256_y, p256_x, &k, &err), ERR_BAD_INPUT);
    assert_int_equal(jwt_key_p256(p256_x, "", &k, &err), ERR_BAD_INPUT);
    assert_null(k);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_token_is_by_its_key),
        cmocka_unit_test(no_byte_can_be_changed),
        cmocka_unit_test(what_is_no_key_is_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
