#!/bin/sh
# Fetch the sources of packages of Debian, each unpacked in DIR/PACKAGE: in the
# version that Debian has now, with its security updates, or not at all. apt asks
# the archives that this machine's own packages come from and checks their
# signatures. It works in DIR/apt alone, so it needs neither root nor deb-src
# lines, and the system's lists stay as they are.
# With OLD_SOURCES=1 in the environment what cannot be fetched is taken as the
# release had it: for tests, not for packages.
# usage: sources.sh DIR PACKAGE ...; `make edge-sources` calls it
set -eu
# shellcheck source=packaging/edge/suites.sh
. "$(dirname "$0")/suites.sh"
dir=$1
shift
mkdir -p "$dir/apt"
cd "$dir/apt"

fail() {
    echo "sources.sh: $*" >&2
    exit 1
}

# The archives of Debian that apt is set up with: LABEL SITE.
archives() {
    apt-get indextargets --format '$(LABEL) $(SITE)' 'Created-By: Packages' \
        'Origin: Debian' 'Component: main' | sort -u
}

# apt knows them by the lists that it has, and a new machine has none yet.
if ! archives | grep -q .; then
    sudo=
    [ "$(id -u)" = 0 ] || sudo=sudo
    $sudo apt-get update -q >/dev/null
fi

apt() {
    program=$1
    shift
    # The system's own choice of a release must not hide an update.
    "$program" -q -o "Dir::Etc::SourceList=$PWD/$suite/sources.list" \
        -o Dir::Etc::SourceParts=/dev/null -o "Dir::State::Lists=$PWD/$suite/lists" \
        -o "Dir::Cache=$PWD/$suite" -o APT::Default-Release= \
        -o "APT::Sandbox::User=$(id -un)" -o APT::Update::Error-Mode=any "$@"
}

# Makes apt look at the release $1. Debian deletes an old version when there is a
# newer one, so each look begins with new lists.
use_suite() {
    [ "$1" != "${suite:-}" ] || return 0
    suite=$1
    mkdir -p "$suite/lists/partial"
    archives | sed -n \
        -e "s/^Debian \(.*\)/deb-src \1 $suite main/p" \
        -e "s/^Debian-Security \(.*\)/deb-src \1 $suite-security main/p" \
        >"$suite/sources.list"
    grep -q " $suite main" "$suite/sources.list" &&
        grep -q " $suite-security main" "$suite/sources.list" ||
        fail "apt must be set up with Debian's packages and with its security" \
            "updates, to know which versions are the present ones"
    apt apt-get update >update.log 2>&1 || {
        cat update.log >&2
        fail "Debian's lists of sources cannot be renewed (see above)"
    }
}

# The newest version of package $1 in all of these archives.
newest() {
    newest=
    for version in $(apt apt-cache showsrc --only-source "$1" |
        sed -n 's/^Version: //p'); do
        dpkg --compare-versions "$version" le "${newest:-0~}" || newest=$version
    done
    [ -n "$newest" ] || fail "Debian $suite has no source of $1"
    echo "$newest"
}

version_in() {
    dpkg-parsechangelog -l "$1/debian/changelog" -S Version 2>/dev/null || true
}

# Fetch package $1 as $2 names it, and unpack it.
get() {
    rm -rf unpacked "$1"_*.dsc
    apt apt-get source --download-only "$2" >/dev/null &&
        dpkg-source --no-check -x "$1"_*.dsc unpacked >/dev/null &&
        touch unpacked/debian/changelog && # what was built before is old now
        rm -rf "../$1" &&
        mv unpacked "../$1"
}

for package in "$@"; do
    use_suite "$(suite_of "$package")"
    version=$(newest "$package")
    if [ "$(version_in "../$package")" = "$version" ] ||
        get "$package" "$package=$version"; then
        echo "  SOURCE $package $version, which is Debian's present version"
    elif [ -n "${OLD_SOURCES:-}" ] && get "$package" "$package/$suite"; then
        echo "  SOURCE $package $(version_in "../$package"), WITHOUT the security" \
            "updates up to $version: for tests only"
    else
        fail "$package $version, which is Debian's present version, cannot be" \
            "fetched (see above), and an older one lacks security updates. Build" \
            "where it can be fetched, or put its files into $PWD yourself"
    fi
done
