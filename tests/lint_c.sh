#!/bin/sh
# Check the lines of C that have changed recently (recent.sh) with clang-format and clang-tidy.
# Other lines stay as they are, although a newer release of those tools might object.
# usage: lint_c.sh format           reformats those lines
#        lint_c.sh check FLAG...    the FLAGs are the compiler's
set -eu
cd "$(dirname "$0")/.."
base=$(tests/recent.sh)

# In a pipe, a failure of git would look like no change.
changes=$(mktemp)
trap 'rm -f "$changes"' EXIT
git diff -U0 --no-color --no-ext-diff "$base" -- '*.[ch]' >"$changes"
# Git has no difference for a file that it does not track yet.
git ls-files -o --exclude-standard '*.[ch]' | while read -r file; do
    git diff -U0 --no-color --no-ext-diff --no-index /dev/null "$file" || [ $? = 1 ]
done >>"$changes"

if [ "$1" = format ]; then
    clang-format-diff-22 -p1 -i <"$changes"
    exit
fi
shift
status=0
clang-format-diff-22 -p1 <"$changes" || status=1
clang-tidy-diff-22.py -clang-tidy-binary clang-tidy-22 -p1 -j "$(nproc)" -regex '.*\.c' \
    -quiet -hide-progress -- "$@" <"$changes" 2>&1 | grep -vE '^([0-9]+ warnings? generated\.|No relevant changes found\.)?$' && status=1
exit $status
