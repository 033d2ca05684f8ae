#!/bin/sh
# Print the commit of this source tree, for --version: ten hex digits, followed by
# "-modified" if a tracked file differs from it, or "unknown". GODWIT_COMMIT
# overrides the answer, for a build that has no git or no .git.
set -u
cd "$(dirname "$0")/.." || exit 1

# git archive replaces this placeholder with the commit (.gitattributes).
# shellcheck disable=SC2016
archived='$Format:%H$'

if [ -n "${GODWIT_COMMIT:-}" ]; then
    echo "$GODWIT_COMMIT"
elif [ "${archived#?Format}" = "$archived" ]; then
    printf '%.10s\n' "$archived"
# Without a .git of its own, git would name the commit of an enclosing repository.
elif [ -e .git ] && commit=$(git rev-parse --verify HEAD 2>/dev/null); then
    # The release check writes these two while it tests the commit. No program is built from them.
    changes=$(git --no-optional-locks status --porcelain --untracked-files=no -- \
        . ':!tests/release-check' ':!tests/fuzz/corpus')
    printf '%.10s%s\n' "$commit" "${changes:+-modified}"
else
    echo unknown
fi
