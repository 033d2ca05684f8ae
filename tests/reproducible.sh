#!/bin/sh
# Builds the static agent again, from nothing and in another folder, and compares the two.
# usage: reproducible.sh ARCH; after `make edge-static`. `make package-test` calls it.
set -eu
cd "$(dirname "$0")/.."
tree=$(mktemp -d /tmp/godwit-again.XXXXXX)
trap 'rm -rf "$tree"' EXIT
git ls-files -co --exclude-standard | tar -cT - | tar -C "$tree" -x
cp -a build-static-src "$tree/"
GODWIT_COMMIT=$(cat "build-static-$1/obj/commit") CCACHE_DISABLE=1 TZ=Asia/Tokyo \
    make -s -C "$tree" -j"$(nproc)" edge-static ARCH="$1" >/dev/null
cmp "build-static-$1/godwit-edge" "$tree/build-static-$1/godwit-edge"
echo "reproducible: both builds for $1 are the same"
