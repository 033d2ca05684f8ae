#!/bin/sh
# Print the folder of a virtual environment that has the Python of .python-version and the
# packages of the LISTs. It is made once for each build of Python and content of the lists,
# in ~/.cache/godwit.
# usage: venv.sh LIST...; their paths begin at the top of this tree
set -eu
cd "$(dirname "$0")/.."
python=python$(cat .python-version)
build=$("$python" -VV 2>/dev/null) || {
    echo "The tests need $python, but it does not run; see docs/start/INSTALL.md" >&2
    exit 1
}
pins=$(cat "$@")
cache=${XDG_CACHE_HOME:-$HOME/.cache}/godwit
venv=$cache/python-$(echo "$build $pins" | sha256sum | cut -c 1-16)

mkdir -p "$cache"
exec 9>"$venv.lock"
flock 9
if [ ! -e "$venv/complete" ]; then
    echo "fetching the packages of $* from PyPI"
    "$python" -m venv --clear "$venv"
    echo "$pins" >"$venv/requirements.txt"
    "$venv/bin/python" -m pip install --quiet --disable-pip-version-check --no-deps \
        --only-binary :all: --requirement "$venv/requirements.txt"
    touch "$venv/complete"
fi >&2
echo "$venv"
