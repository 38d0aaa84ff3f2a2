#!/bin/sh
# Print the commit of the last release: SINCE, or else the newest one that this checkout shares with
# any remote's main branch, or else with its own. Print nothing without git.
#   [SINCE=COMMIT] sh tests/released/last.sh
set -eu
cd "$(dirname "$0")/../.."

{ [ -e .git ] && git rev-parse HEAD >/dev/null 2>&1; } || exit 0
if [ -n "${SINCE:-}" ]; then
    git rev-parse -q --verify "$SINCE^{commit}" || { echo "SINCE=$SINCE: there is no such commit" >&2 && exit 2; }
    exit
fi
# A fork has several remotes, and some may be behind. An unfinished merge has two heads.
for branches in "$(git for-each-ref --format='%(refname)' 'refs/remotes/*/main')" main HEAD; do
    # shellcheck disable=SC2086 # several words
    shared=$(for head in HEAD MERGE_HEAD; do git merge-base $head $branches 2>/dev/null || :; done)
    # shellcheck disable=SC2086 # several words
    [ -z "$shared" ] || { git merge-base --independent $shared | head -n 1 && break; }
done
