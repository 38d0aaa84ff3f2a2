#!/bin/sh
# Check the links between pages: a relative one leads to a file that exists, and to
# a heading of it if it names one; and every page is in an index, which README.md links to.
# Each rule of rpcrt-contract names a method or a service of idl/. Also runs names.sh.
#   sh tests/lint/links.sh
set -eu
cd "$(dirname "$0")/../.."

bad=0
complain() {
    echo "links: $*" >&2
    bad=1
}

# The names by which headings can be linked to, one a line, as GitHub makes them.
anchors() {
    awk '/^```/ { code = !code } /^#/ && !code' "$1" |
        sed 's/^#* //' | tr 'A-Z ' 'a-z-' | sed 's/[^a-z0-9_-]//g'
}

# Print the files that a page links to, as paths from the top folder.
linked_from() {
    grep -o '](\([^)#]*\)' "$1" | sed "s|^](|$(dirname "$1")/|" | xargs realpath -m --relative-to=.
}

indexes='rpcrt/docs/README.md clients/README.md services/README.md tests/lessons/README.md
    tests/course/README.md rpcrt/docs/contributing.md'
for index in $indexes; do
    linked_from README.md | grep -qxF "$index" || complain "README.md has no link to $index"
done
indexed=$(for index in README.md $indexes; do linked_from "$index"; done)

pages=$(find . \( -path ./build -o -name .git \) -prune -o -name '*.md' -print |
    sed 's|^\./||' | sort)
for page in $pages; do
    folder=$(dirname "$page")
    links=$(grep -o '](\([^)]*\))' "$page" | sed 's/^](//; s/)$//')
    for link in $links; do
        case $link in *://*) continue ;; esac
        file=$folder/${link%%#*}
        [ "${link%%#*}" != '' ] || file=$page
        if [ ! -e "$file" ]; then
            complain "$page: nothing is at $link"
            continue
        fi
        case $link in
        *'#'*)
            anchors "$file" | grep -qx -e "${link#*#}" ||
                complain "$page: no such heading: $link"
            ;;
        esac
    done
    echo "$indexed" | grep -qxF "$page" ||
        complain "no index has a link to $page; see rpcrt/docs/contributing.md"
done

for table in clients/contract/*/*.def; do
    folder=idl/$(basename "${table%/*}")
    known=$(awk -F '[ (]+' '$1 == "service" { print service = $2 } $2 == "rpc" { print service "/" $3 }' \
        "$folder"/*/*.proto)
    ! unknown=$(grep -E '^(RULE|LEFT_OUT)' "$table" | cut -d '"' -f 2 | grep -vxF "$known") ||
        complain "$table: $folder has no $unknown"
done
sh tests/lint/names.sh || bad=1
[ "$bad" -eq 0 ]
