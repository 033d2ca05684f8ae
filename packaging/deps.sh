#!/bin/sh
# Install the packages of deps.txt that are missing. Quiet when none is.
# usage: deps.sh [KIND ...]; build, events, unit and test when none is named
# With FOR=arm64 in the environment libraries are those of that processor.
set -eu
cd "$(dirname "$0")"
[ $# -gt 0 ] || set -- build events unit test
release=$(cut -d. -f1 /etc/debian_version)
missing=
for package in $(for kind in "$@"; do
    sed -nE "s/^$kind ([a-z0-9.+-]*)( $release)?$/\1/p" deps.txt
done); do
    case $package in
    lib*) package=$package${FOR:+:$FOR} ;;
    esac
    dpkg-query -W -f '${db:Status-Status}\n' "$package" 2>/dev/null |
        grep -q '^installed$' || missing="$missing $package"
done
[ -n "$missing" ] || exit 0
echo "installing:$missing"
sudo=
[ "$(id -u)" = 0 ] || sudo=sudo
export DEBIAN_FRONTEND=noninteractive
$sudo apt-get update -q >/dev/null
# shellcheck disable=SC2086
$sudo apt-get install -y -q --no-install-recommends $missing >/dev/null
