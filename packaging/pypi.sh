#!/bin/sh
# Provide one wheel of PyPI as build/pypi/NAME. That is a link into the user's cache, so
# that each version is fetched and unpacked once for each Python, and serves all checkouts.
# usage: pypi.sh NAME VERSION [with-dependencies]
set -eu
cd "$(dirname "$0")/.."
link=build/pypi/$1
python=${PYTHON:-$(packaging/python.sh)}
platform=$("$python" -c 'import sysconfig; print(sysconfig.get_config_var("SOABI"))')
folder=${XDG_CACHE_HOME:-$HOME/.cache}/godwit/pypi/$platform/$1-$2
[ "$(readlink "$link")" != "$folder" ] || [ ! -e "$link/version" ] || exit 0
alone=--no-deps
[ $# = 2 ] || alone=
mkdir -p build/pypi "${folder%/*}"
exec 9>"$folder.lock"
flock 9
if [ ! -e "$folder/version" ]; then
    echo "fetching $1 $2 from PyPI"
    rm -rf "$folder"
    PIP_ROOT_USER_ACTION=ignore "$python" -m pip install --quiet \
        --disable-pip-version-check ${alone:+"$alone"} --no-compile --only-binary :all: \
        --no-warn-conflicts --target "$folder" "$1==$2"
    echo "$2" >"$folder/version"
fi
rm -rf "$link"
ln -s "$folder" "$link"
