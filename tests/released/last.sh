#!/bin/sh
# Print the commit of the last release: SINCE, or else the newest one that this checkout shares with
# the main branch that it was cloned from, or else with its own. Print nothing without git.
#   [SINCE=COMMIT] sh tests/released/last.sh
set -eu
cd "$(dirname "$0")/../.."

{ [ -e .git ] && git rev-parse HEAD >/dev/null 2>&1; } || exit 0
if [ -n "${SINCE:-}" ]; then
    git rev-parse -q --verify "$SINCE^{commit}" || { echo "SINCE=$SINCE: there is no such commit" >&2 && exit 2; }
    exit
fi
for branch in 'main@{upstream}' origin/main main HEAD; do
    ! git merge-base HEAD "$branch" 2>/dev/null || break
done
