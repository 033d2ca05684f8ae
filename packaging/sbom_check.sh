#!/bin/sh
# Check a bill of materials with SPDX's own validator, which comes from PyPI.
# usage: sbom_check.sh FILE.spdx.json
set -eu
top=$(cd "$(dirname "$0")/.." && pwd)
"$top/packaging/pypi.sh" spdx-tools 0.8.3 with-dependencies
PYTHONPATH=$top/build/pypi/spdx-tools exec "${PYTHON:-/usr/bin/python3}" \
    -m spdx_tools.spdx.clitools.pyspdxtools --infile "$1"
