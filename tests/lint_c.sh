#!/bin/sh
# Check the lines of C that have changed recently (recent.sh) with clang-format and clang-tidy.
# Other lines stay as they are, although a newer release of those tools might object.
# usage: lint_c.sh format           reformats those lines
#        lint_c.sh check FLAG...    the FLAGs are the compiler's
set -eu
cd "$(dirname "$0")/.."
base=$(tests/recent.sh)

# Git has no difference for a file that it does not track yet.
changes() {
    git diff -U0 --no-color --no-ext-diff "$base" -- '*.[ch]'
    git ls-files -o --exclude-standard '*.[ch]' | while read -r file; do
        git diff -U0 --no-color --no-ext-diff --no-index /dev/null "$file" || true
    done
}

if [ "$1" = format ]; then
    changes | clang-format-diff-22 -p1 -i
    exit
fi
shift
status=0
changes | clang-format-diff-22 -p1 || status=1
changes | clang-tidy-diff-22.py -clang-tidy-binary clang-tidy-22 -p1 -j "$(nproc)" -regex '.*\.c' \
    -quiet -hide-progress -- "$@" 2>&1 | grep -vE '^([0-9]+ warnings? generated\.|No relevant changes found\.)?$' && status=1
exit $status
