#!/bin/sh
# Builds the agent with the mbedtls that is installed in FOLDER, and runs the tests of its
# cryptography and its TLS. conda-forge has version 4.
# usage: other_mbedtls.sh FOLDER; after `make`
set -eu
folder=$(realpath "$1")
cd "$(dirname "$0")/.."
out=build-$(basename "$folder")
CPPFLAGS="-isystem $folder/include" LDFLAGS="-L$folder/lib -Wl,-rpath,$folder/lib" \
    make -s -j"$(nproc)" WERROR=-Werror B="$out" "$out/godwit-edge" mbed-unit-built
GODWIT_EDGE=$PWD/$out/godwit-edge tests/run.py "$out"/tests/unit/crypto/*_mbed \
    tests/e2e/edge/test_edge_enroll.py tests/e2e/edge/test_edge_mqtt.py tests/e2e/server/test_own_certificate.py
