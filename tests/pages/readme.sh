#!/bin/sh
# Do what the pages tell newcomers to do: take the files out of each page, run its
# commands ("$ ...") against an installed rpcrt, in a fresh copy of the installed examples,
# and compare what they print with what the page says. C code on a page that is no
# file of its own must stand in one of the programs, and be whole statements. Links are looked after too.
#   sh tests/pages/readme.sh PREFIX [PAGE...]
# PREFIX is where `make install` put rpcrt; LIBDIR in the environment is the folder of
# its libraries, if not PREFIX/lib, and EXAMPLES a folder to use instead of the installed examples.
# Without PAGE: all but building.md, which is for `make installcheck`, and schemas.md, event-loop.md
# and modules.md, which have scripts in tests/interop.
set -eu
# shellcheck source=tests/runner/evidence.sh
. "$(dirname "$0")/../runner/evidence.sh"

prefix=$(cd "$1" && pwd)
libdir=$(cd "${LIBDIR:-$prefix/lib}" && pwd)
shift
top=$(cd "$(dirname "$0")/../.." && pwd)

# Print the pages that have C code, commands or error messages, and that no other script tries.
all_pages() {
    (cd "$top" && grep -rl --include='*.md' -e '^```c$' -e '^\$ ' README.md clients codegen rpcrt services tests &&
        echo rpcrt/docs/troubleshooting.md) |
        grep -vE '^rpcrt/docs/(building|schemas|event-loop|modules)\.md$' | LC_ALL=C sort
}

dir=$(mktemp -d)
servers=
addresses=
stop_servers() {
    code=$?
    keep_evidence "$code" "$dir"
    # shellcheck disable=SC2086 # several words
    [ -z "$servers" ] || kill $servers 2>/dev/null || true
    exit "$code"
}
trap 'rm -rf "$dir"' EXIT

# What the make that runs this was told is not for the makes of the pages.
unset MAKEFLAGS MFLAGS MAKELEVEL
# The runner's settings would change what the pages' own tests print.
# shellcheck disable=SC2046 # several words
unset $(env | sed -n 's/^\(CRITERION_[A-Z_]*\)=.*/\1/p') RPCRT_TEST_ADDRESS RPCRT_TEST_TRANSPORT
PKG_CONFIG_PATH=$libdir/pkgconfig
PATH=$prefix/bin:$PATH
export PKG_CONFIG_PATH PATH

fail() {
    echo "readme: $page: $*" >&2
    exit 1
}

# Take the files out of the page. Other C in it is a part of one of them.
take_files() {
    rm -f code.*
    awk -f "$top/rpcrt/docs/files.awk" "$top/$page"
    set -- ./*.c
    [ ! -d etcd_daemon ] || set -- "$@" etcd_daemon/*.c actors/*.c foreign/*.c foreign/user/*.c nginx_module/*.c
    for part in code.*; do
        [ -e "$part" ] || break
        awk '{ open += gsub(/[({]/, "&") - gsub(/[)}]/, "&"); last = $0 }
             END { exit open != 0 || last !~ /[;}>]$|\*\/$/ }' "$part" || {
            cat "$part" >&2
            fail 'this is cut out of a statement'
        }
        awk 'FNR == NR { part = part $0 "\n"; next }
             FNR == 1 { file = "" }
             { file = file $0 "\n" }
             index(file, part) { found = 1; exit }
             END { exit !found }' "$part" "$@" || {
            cat "$part" >&2
            fail 'this stands in none of the programs'
        }
    done
}

# Print the name of the file that a server's command sends its output to, if there is one.
address_file() {
    echo "$1" | sed -n 's/.*>\([a-z]*\) &$/\1/p'
}

# Wait for the server that a command has started: for the file that it writes its
# address to, or otherwise at the socket that the command or its source names.
server_up() {
    name=${1%% *}
    text=$1
    [ ! -e "$name.c" ] || text=$(cat "$name.c")
    socket=$(echo "$text" | sed -n 's|.*ipc://\([a-z_.]*\).*|\1|p' | head -n 1)
    tries=0
    file=$(address_file "$1")
    [ "$name" != /usr/sbin/nginx ] || file=nginx_module/nginx.pid
    until if [ -n "$file" ]; then [ -s "$file" ]; else [ -S "$socket" ]; fi; do
        tries=$((tries + 1))
        [ "$tries" -lt 200 ] || {
            cat got >&2 # it may say why
            fail "'$1' does not come up"
        }
        sleep 0.05
    done
}

# Remember the address of an example that server_up has waited for, unless it needs certificates or is no server.
note_example() {
    address=ipc://$socket
    [ -z "$file" ] || address=$(head -n 1 "$file")
    case $1 in
    kvd\ * | rpcproxy\ * | ./mutual_tls\ * | ./pod\ * | ./kiosk_centre\ * | ./many_clients_devices\ * | *nginx*) ;;
    *) addresses="$addresses $address" ;;
    esac
}

# The sessions: blocks that begin with a command.
run_commands() {
    awk '
        /^```/ && inside { inside = 0; next }
        /^```$/ { fresh = 1; next }
        fresh { fresh = 0; inside = /^\$ / }
        inside { print }
    ' "$top/$page" >expected
    sed -n 's/^\$ //p' expected >commands
    sh "$top/tests/runner/near.sh" commands
    while read -r command <&3; do
        printf '$ %s\n' "$command"
        # Never start a client with an empty address.
        for file in $(echo "$command" | grep -o '[$](cat [a-z_.]*)' | sed 's/.* //; s/)//'); do
            [ -s "$file" ] || fail "no earlier command writes $file: $command"
        done
        case $command in
        make* | cmake\ * | meson\ *)
            CFLAGS="-Wall -Wextra -Werror" sh -c "$command" >make.log 2>&1 || {
                cat make.log >&2
                fail "$command"
            }
            ;;
        *' &')
            rm -f -- "$(address_file "$command")" # an earlier command may have written it
            eval "$command"
            servers="$! $servers"
            server_up "$command"
            note_example "$command"
            ;;
        *)
            eval "$command" 2>&1 || true
            ;;
        esac
    done 3<commands >got
    # Criterion ends its summary with a blank.
    diff -uZ --label "$page" expected --label 'what happens' got
}

# quick_start LANGUAGE: print that block of the README's quick start.
quick_start() {
    sed -n '/^## Quick start$/,/^## /p' "$top/README.md" | sed -n "/^\`\`\`$1\$/,/^\`\`\`\$/p" | sed '1d; $d'
}

# Run the quick start as one block, so that nothing here waits for its server.
paste_quick_start() {
    quick_start sh >commands
    sh "$top/tests/runner/near.sh" commands
    set +e
    # shellcheck source=/dev/null
    . ./commands >got 2>&1
    set -e
    servers="$! $servers"
    quick_start json | diff -u --label "$page" - --label 'what happens' got
}

# A program that links may still crash at its start, so a command must have run each one. errors.sh
# runs its own, and the tutorial's `make test` runs ./contract.
check_all_ran() {
    ! grep -q '^make .*test' commands || echo ./contract foreign/user/contract >>commands
    find . \( -name CMakeFiles -o -name meson-private -o -name errors \) -prune -o \
        -type f -perm -u+x ! -name '*.so' ! -name '*.so.*' -print | sed 's|^\./\(.*/\)|\1|' >programs
    while read -r program; do
        grep -v '^ldd ' commands | grep -qwF "$program" || fail "no command runs $program"
    done <programs
}

# Copy the examples here. Their generated code is compiled once for all pages.
copy_examples() {
    if [ ! -d "$dir/examples" ]; then
        cp -R "${EXAMPLES:-$prefix/share/doc/rpcrt/examples}" "$dir/examples"
        CFLAGS="-Wall -Wextra -Werror" make -s -C "$dir/examples" libshared.a
    fi
    cp -pR "$dir/examples/." .
}

# Do what a page says, in a folder of its own. Three pages begin with an empty one.
try_page() {
    echo "trying $page"
    cd "$(mktemp -d "$dir/page.XXXXXX")"
    case $page in
    README.md | rpcrt/docs/tutorial.md | rpcrt/docs/building.md) ;;
    *) copy_examples ;;
    esac
    take_files
    if [ "$page" = README.md ]; then
        # Who installs to /usr/local has the libraries where programs find them.
        export LD_LIBRARY_PATH="$libdir"
        paste_quick_start
    else
        run_commands
    fi
    [ "$page" != rpcrt/docs/troubleshooting.md ] || sh "$top/tests/pages/errors.sh"
    if grep -q '^-> ' "$top/$page"; then
        python3 "$top/tests/pages/wire_example.py" "$top/$page" hello.socket
    fi
    check_all_ran
    # Only the suites that run the tutorial are sure to have criterion.
    if [ "$page" != README.md ] && pkg-config --exists criterion; then
        # shellcheck disable=SC2086 # several words
        SESSION=${session-} sh "$top/tests/pages/awkward.sh" "$prefix" "$dir" $addresses ||
            fail 'an example fails awkward.sh'
    fi
    # The last one first: a client whose server leaves would end with its error.
    for server in $servers; do
        kill "$server"
        wait "$server" || [ $? -eq 143 ] # a client ends by the signal
    done
    servers=
}

if [ $# -eq 0 ]; then
    sh "$top/tests/lint/links.sh"
    sh "$top/tests/lint/questions.sh"
    # shellcheck disable=SC2046 # several words
    set -- $(all_pages)
fi
# A subshell keeps a page's variables from the next page.
for page; do
    (
        trap stop_servers EXIT
        try_page
    )
done
echo "readme: the examples build, run and print what they should"
