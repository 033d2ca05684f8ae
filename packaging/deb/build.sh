#!/bin/sh
# Build a .deb of what `make install-PACKAGE` installs, with PROGRAM, which is for
# machines of ARCH, in the place of this machine's; and have lintian look at it. What
# is for other machines comes stripped.
# godwit-events is built only for this machine, and takes no PROGRAM.
# usage: build.sh PACKAGE VERSION OUT-DIR ARCH [PROGRAM]; `make package` calls it
set -eu
package=$1
version=$2
out=$3
here=$(cd "$(dirname "$0")" && pwd)
top=$(cd "$here/../.." && pwd)
arch=$4
program=${5:-}
# In the tree, where another Debian sees it too.
root=$(mktemp -d "$top/build-deb.XXXXXX")
trap 'rm -rf "$root"' EXIT
umask 022
tree=$root/tree
mkdir -p "$tree/DEBIAN" "$root/debian" "$out"

make --no-print-directory -C "$top" "install-$package" PREFIX=/usr \
    ZSH_FOLDER=vendor-completions DESTDIR="$tree" >/dev/null
doc=$tree/usr/share/doc/$package

# The server and the agent are each one program, with a unit and a configuration.
add_service() {
    install -m 755 "$program" "$tree/usr/bin/$package"
    if [ "$package" = godwit-edge ]; then # static
        for library in "$top"/build-static-src/*/debian; do
            install -D -m 644 "$library/copyright" \
                "$doc/copyright.$(basename "$(dirname "$library")")"
        done
    elif [ "$arch" = "$(dpkg --print-architecture)" ]; then
        strip --strip-unneeded "$tree/usr/bin/$package"
    fi
    gzip -9n "$tree"/usr/share/man/man1/*.1
    # Debian 12 wants units in /lib; from 13 on a package may have nothing there.
    lib=usr/lib
    [ "$(cut -d. -f1 /etc/debian_version)" != 12 ] || lib=lib
    install -D -m 644 "$here/../systemd/$package.service" \
        "$tree/$lib/systemd/system/$package.service"
    [ "$package" != godwit ] ||
        install -D -m 644 "$here/../systemd/tpm.conf" "$tree/usr/share/godwit/tpm.conf"
    install -D -m 644 "$here/../etc/$package.conf" \
        "$tree$(cat "$here/$package/conffiles")"
    install -m 644 "$here/$package/conffiles" "$tree/DEBIAN/"
    install -m 755 "$here/$package"/p* "$tree/DEBIAN/"
}

if [ "$package" = godwit-events ]; then
    programs=usr/lib/godwit
    strip --strip-unneeded "$tree/$programs"/*
else
    programs=usr/bin
    add_service
fi
install -D -m 644 "$here/copyright" "$doc/copyright"
printf '%s (%s) unstable; urgency=medium\n\n  * See the history of the sources.\n\n -- The Godwit developers <godwit@localhost>  %s\n' \
    "$package" "$version" "$(date -R -d "@${SOURCE_DATE_EPOCH:-$(date +%s)}")" |
    gzip -9n >"$doc/changelog.gz"
install -D -m 644 "$here/$package/lintian-overrides" \
    "$tree/usr/share/lintian/overrides/$package"

# What it links, as dpkg-shlibdeps finds it where the libraries of ARCH are
# installed; it wants a debian/control beside.
printf 'Source: %s\n\nPackage: %s\nArchitecture: any\n' "$package" "$package" \
    >"$root/debian/control"
there=
if [ "$package" = godwit ] && [ "$arch" != "$(dpkg --print-architecture)" ]; then
    there="env FOR=$arch packaging/debian.sh own"
    [ "$(id -u)" = 0 ] || there="sudo $there"
fi
# shellcheck disable=SC2016,SC2086
shlibs=$(cd "$top" && $there sh -euc 'packaging/deps.sh shlibs
    cd "$1" && DEB_HOST_ARCH=$2 dpkg-shlibdeps -O "tree/$3"/*' \
    sh "${root#"$top"/}" "$arch" "$programs" 2>/dev/null |
    sed -n 's/^shlibs:Depends=//p')
sed -e "s/@VERSION@/$version/" -e "s/@ARCH@/$arch/" -e "s/@SHLIBS@/$shlibs/" \
    "$here/$package/control" >"$tree/DEBIAN/control"
if [ "$package" = godwit-edge ]; then # which libraries are in it
    using=
    for library in "$top"/build-static-src/*/debian/changelog; do
        using="$using, $(dpkg-parsechangelog -l "$library" -S Source)"
        using="$using (= $(dpkg-parsechangelog -l "$library" -S Version))"
    done
    sed -i "s/^Depends:/Built-Using: ${using#, }\n&/" "$tree/DEBIAN/control"
fi
# Slim images leave /usr/share/doc out, so the bill of materials has a folder of its own.
sbom=$tree/usr/share/sbom/$package.spdx.json
mkdir -p "${sbom%/*}"
if [ "$package" = godwit-edge ]; then
    cat "${program%/*}/sbom.spdx.json"
else
    "$here/../sbom.sh" "$package" "$version" depends "$shlibs"
fi >"$sbom"
"$here/../sbom_check.sh" "$sbom"
echo "Installed-Size: $(du -sk --exclude=DEBIAN "$tree" | cut -f1)" \
    >>"$tree/DEBIAN/control"
if [ -f "$here/$package/templates" ]; then
    install -m 644 "$here/$package/templates" "$tree/DEBIAN/"
    install -m 755 "$here/$package/config" "$tree/DEBIAN/"
fi
(cd "$tree" && find . -type f ! -path './DEBIAN/*' -printf '%P\n' | sort |
    xargs md5sum) >"$tree/DEBIAN/md5sums"

deb=$out/${package}_${version}_$arch.deb
# The manual and the container name the package by a pattern, which must match one file.
rm -f "$out/${package}"_*_"$arch.deb"
dpkg-deb --root-owner-group --build "$tree" "$deb" >/dev/null
echo "built $deb"
as_root=
[ "$(id -u)" != 0 ] || as_root=--allow-root
lintian --fail-on error $as_root --tag-display-limit 0 "$deb"
