#!/bin/sh
# Check a bill of materials with SPDX's own validator, which comes from PyPI.
# usage: sbom_check.sh FILE.spdx.json
set -eu
top=$(cd "$(dirname "$0")/.." && pwd)
"$top/packaging/pypi.sh" spdx-tools 0.8.5 with-dependencies
PYTHONPATH=$top/build/pypi/spdx-tools exec "${PYTHON:-$("$top/packaging/python.sh")}" \
    -m spdx_tools.spdx.clitools.pyspdxtools --infile "$1"
