#!/bin/sh
# Print those of the compiler's options for hardening that COMPILER has for its processor.
# They are what Debian and the OpenSSF's "Compiler Options Hardening Guide" recommend.
# usage: hardening.sh COMPILER...; the Makefile and edge/libs.mk call it
for option in \
    -fPIE \
    -fstack-protector-strong \
    -fstack-clash-protection \
    -fcf-protection=full \
    -mbranch-protection=standard \
    -fstrict-flex-arrays=3 \
    -ftrivial-auto-var-init=zero \
    -fzero-init-padding-bits=all \
    -fno-delete-null-pointer-checks \
    -fno-strict-overflow \
    -fno-strict-aliasing; do
    if echo 'int main(void) { return 0; }' |
        "$@" -Werror "$option" -x c -S -o - - >/dev/null 2>&1; then
        printf '%s ' "$option"
    fi
done
