#!/bin/sh
# Make the archive for students: programs, interfaces, lessons and manuals, but no solution.
#   sh tests/course/handout.sh BUILT FOLDER [PLAN]
# BUILT has the programs of `make handout-programs`. The archive is FOLDER/rpcrt-course.tar.gz.
# foreign.sh sets FOREIGN to another architecture, STRIP, and LICENCES to a folder of those that apply.
set -eu

built=$(cd "$1" && pwd)
mkdir -p "$2"
archive=$(cd "$2" && pwd)/rpcrt-course${FOREIGN:+-$FOREIGN}.tar.gz
plan=$(/usr/bin/python3 -B "$(dirname "$0")/plan.py" "${3:-$(dirname "$0")/plan}")
cd "$(dirname "$0")/../.."
dir=$(mktemp -d)
trap 'rm -rf "$dir" "$archive.new"' EXIT
trap 'exit 130' HUP INT TERM
to=$dir/rpcrt-course
mkdir -p "$to/bin" "$to/lessons" "$to/lib"

# Only what is named here goes in, at the paths that the lessons use. A raft.c is a whole Raft.
{
    find idl -name '*.proto'
    find rpcrt services clients codegen -name '*.md'
    find tests/lessons/[0-9]* -type f ! -name raft.c ! -path '*/17-own-raft/*' \
        \( -name '*.md' -o -name '*.c' -o -name '*.py' -o -name '*.sh' -o -name '*.proto' \)
    printf '%s\n' services/run/*.sh clients/catalogue.json tests/course/marking.md
    printf 'tests/support/%s\n' actorsim/days.c cluster/schedules.c
    # The marker, for `make check`: all but the teacher's own programs.
    printf '%s\n' tests/course/*.py | grep -Ev '/(alike|board|mark|market|names|pages|sheet|trade)\.py$'
    printf 'tests/lessons/%s\n' README.md json-lines.md lesson.h lesson.sh services.proto \
        17-own-raft/README.md 17-own-raft/lines.md 17-own-raft/raft.py
} | xargs cp --parents -t "$to"
cp -R tests/course/handout/* "$to"
cp tests/course/solutions/web.py tests/course/solutions/Web.java "$to/start"
printf '%s\n' "$plan" >"$to/plan"
/usr/bin/python3 -B tests/course/pages.py "$to"

for name in rpcrt-contract raftsim actorsim rpcproxy rpcctl kvctl payctl petctl paymentd petstored rund; do
    "${STRIP:-strip}" -o "$to/bin/$name" "$built/bin/$name"
done
"${STRIP:-strip}" -o "$to/bin/kvd" "$built/with-core/kvd" # this one can run a student's Raft
for source in "$to"/tests/lessons/*/*.c; do
    name=$(basename "$source" .c)
    "${STRIP:-strip}" -o "$to/lessons/$name" "$built/lessons/$name"
done

# Libraries change their names from one release of Debian to the next, so they come along, with
# their licences. The C library, OpenSSL and zlib keep theirs, and get the system's updates.
[ -z "${LICENCES-}" ] || cp "$LICENCES"/* "$to/lib"
{ [ -n "${FOREIGN-}" ] || ldd "$to"/bin/* "$to"/lessons/*; } | awk '$2 == "=>" { print $3 }' | sort -u |
    grep -Ev '/lib(c|m|dl|rt|pthread|ssl|crypto|z)\.so' | while read -r library; do
    cp -L "$library" "$to/lib"
    package=$(dpkg -S "*/${library##*/}" 2>/dev/null | sed 's/:.*//; q')
    notice=/usr/share/doc/$package/copyright
    [ ! -e "$notice" ] || cp "$notice" "$to/lib/$package.copyright"
done
for notice in nng:"$built/../nng-src/tree/LICENSE.txt" llhttp:/usr/share/doc/node-llhttp/copyright \
    llhttp:"$built/../llhttp/usr/share/doc/node-llhttp/copyright"; do
    [ ! -e "${notice#*:}" ] || cp "${notice#*:}" "$to/lib/${notice%%:*}.copyright"
done
for program in "$to"/bin/* "$to"/lessons/*; do
    # shellcheck disable=SC2016 # the loader expands it
    patchelf --force-rpath --set-rpath '$ORIGIN/../lib' "$program"
done

tar -C "$dir" --owner=0 --group=0 --mode=u+rw,go=rX --sort=name -I 'gzip -1' -cf "$archive.new" \
    rpcrt-course
mv "$archive.new" "$archive"
echo "handout: $archive, $(du -m "$archive" | cut -f 1) MB, for ${FOREIGN:-$(uname -m)}"
