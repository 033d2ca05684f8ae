#!/bin/sh
# Build both programs and run the unit tests on Debian 12, on Debian 13 and, for
# arm64, on Debian 12 with qemu: packaging/debian.sh has these Debians. The
# senders for brokers are built on the first two.
# usage: portable.sh [12|13|arm64 ...]; as root; `make portable` calls it
set -eu
cd "$(dirname "$0")/.."
[ $# -gt 0 ] || set -- 12 13 arm64

# The runner stays outside, because those Debians have an older Python.
build() {
    packaging/debian.sh "$1" make --no-print-directory -s "-j$(nproc)" all unit-built
    [ $# = 1 ] || packaging/debian.sh "$1" make --no-print-directory -s "$2"
    UNDER="$PWD/packaging/debian.sh $1 ${FOR:+qemu-aarch64-static}" \
        make --no-print-directory -s --assume-old=unit-built B="build-debian/$1-build${FOR:+-$FOR}" unit
}

for name in "$@"; do
    echo "== $name"
    case $name in
    12 | 13) build "$name" events ;;
    # Under qemu all takes ten times as long, so what takes 10 seconds without it is
    # built and not run.
    arm64) (export FOR=arm64 BELOW=10 && build 12) ;;
    *) echo "portable.sh: $name: must be 12, 13 or arm64" >&2 && exit 1 ;;
    esac
done
