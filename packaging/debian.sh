#!/bin/sh
# Run a command in this tree on Debian RELEASE (12, 13, or this machine's own),
# with what is needed to build and to run unit tests. That Debian stands in
# build-debian/RELEASE, made by debootstrap from where this machine's packages come
# from, and is kept. `make` builds in build-debian/RELEASE-build there.
# With FOR=arm64 in the environment both end in -arm64 and are for that processor:
# the compiler makes its programs, and qemu is there to run them.
# usage: debian.sh RELEASE COMMAND...; as root
set -eu
cd "$(dirname "$0")/.."
release=$1
shift
[ "$release" != own ] || release=$(cut -d. -f1 /etc/debian_version)
case $release in
12) suite=bookworm CC="clang-22${FOR:+ --target=aarch64-linux-gnu}" ;;
13) suite=trixie CC=${FOR:+aarch64-linux-gnu-}gcc ;;
*) echo "debian.sh: $release: must be 12, 13 or own" >&2 && exit 1 ;;
esac
root=build-debian/$release${FOR:+-$FOR}
export CC B="build-debian/$release-build${FOR:+-$FOR}"
umask 022

if [ ! -d "$root" ]; then
    packaging/deps.sh package
    echo "making $root"
    sites=$(apt-get indextargets --format "\$(SITE)" 'Created-By: Packages')
    site=$(echo "$sites" | grep -v security | head -n 1)
    security=$(echo "$sites" | grep security | head -n 1)
    rm -rf --one-file-system "$root.new"
    mkdir -p "$root.new"
    debootstrap --variant=minbase "$suite" "$root.new" "$site" >"$root.log" || {
        tail "$root.log" >&2
        exit 1
    }
    echo "127.0.0.1 localhost" >"$root.new/etc/hosts"
    [ -z "$security" ] || echo "deb $security $suite-security main" \
        >>"$root.new/etc/apt/sources.list"
    [ -z "${FOR:-}" ] || chroot "$root.new" dpkg --add-architecture "$FOR"
    mv "$root.new" "$root"
fi

# What is mounted is seen by the command alone, and goes with it. The root is a mount
# of its own, since unshare wants one: `make package` there makes one more Debian. This
# tree has the same path there, as what is built may name it.
# shellcheck disable=SC2016
exec unshare --mount sh -euc '
    root=$1
    shift
    mount --bind "$root" "$root"
    mkdir -p "$root$PWD"
    mount --bind . "$root$PWD"
    mount --rbind /dev "$root/dev"
    mount -t proc proc "$root/proc"
    exec env -u MAKEFLAGS -u MAKELEVEL -u MFLAGS -u TMPDIR LC_ALL=C.UTF-8 \
        PATH=/usr/sbin:/usr/bin:/sbin:/bin chroot "$root" sh -euc "
            cd \"\$0\"
            packaging/deps.sh compiler build unit ${FOR:+cross}
            exec \"\$@\"" "$PWD" "$@"' sh "$root" "$@"
