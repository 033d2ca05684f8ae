#!/bin/sh
# Print the folder of a virtual environment with the packages of requirements.txt.
# It is made once for each list and version of Python, in ~/.cache/godwit.
set -eu
cd "$(dirname "$0")/../.."
python=${PYTHON:-/usr/bin/python3}
pins=tests/python/requirements.txt
cache=${XDG_CACHE_HOME:-$HOME/.cache}/godwit
venv=$cache/python-$({ "$python" -VV && cat $pins; } | sha256sum | cut -c 1-16)

mkdir -p "$cache"
exec 9>"$venv.lock"
flock 9
if [ ! -e "$venv/complete" ]; then
    packaging/deps.sh venv
    echo "fetching the packages of $pins from PyPI"
    "$python" -m venv --clear "$venv"
    "$venv/bin/python" -m pip install --quiet --disable-pip-version-check --no-deps \
        --only-binary :all: --requirement $pins
    touch "$venv/complete"
fi >&2
echo "$venv"
