#!/bin/sh
# No released copy in clients/frozen, and no released line of `shapes`, is changed or gone.
#   [SINCE=COMMIT] sh tests/released/kept.sh [--list]
# In a clone of main, the last release is the commit under test. So each copy that was ever
# committed counts too, unless freeze.sh has listed it as dropped. --list prints the losses,
# and doesn't fail.
set -eu
cd "$(dirname "$0")/../.."
copies='clients/frozen/*/*'
dropped=clients/frozen/dropped
shapes=tests/released/shapes

releases=$(sh tests/released/last.sh)
[ -n "$releases" ] || exit 0
heads="HEAD $(git rev-parse -q --verify MERGE_HEAD || :)"
# Before there was a list, a freeze could replace lines and copies without a trace.
# shellcheck disable=SC2086 # several words
first=$(git rev-list $heads -- $dropped | tail -n 1)
first=${first:-$(echo "$releases" | head -n 1)}

lost=$(
    for commit in $releases "$first"; do
        git diff --no-renames --name-only --diff-filter=DM "$commit" -- "$copies"
        git show "$commit:$shapes" | grep -vxFf $shapes | sed "s|^\([^ ]*\).*|$shapes: \1|"
    done
    # shellcheck disable=SC2086 # several words
    git log --full-history -c --raw --no-abbrev --no-renames --format= $heads "^$first" -- "$copies" |
        awk 'NF > 2 && $(NF - 1) ~ /^A+$/ { blobs[$NF] = blobs[$NF] " " $(NF - 2) }
            END { for (path in blobs) print path, blobs[path] }' |
        while read -r path blobs; do
            grep -qsxF "$(echo "$path" | cut -d / -f 3,4)" $dropped ||
                { [ -e "$path" ] && echo "$blobs" | grep -qF "$(git hash-object "$path")"; } || echo "$path"
        done
)
[ "${1:-}" != --list ] || { echo "$lost" | sort -u && exit; }
[ -z "$lost" ] || {
    echo "$lost" | sort -u | sed 's/$/ has changed or is gone/'
    echo "Released programs may need these. Run 'make freeze' for the copies that are gone, and undo the other changes."
    exit 1
} >&2
