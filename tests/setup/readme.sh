#!/bin/sh
# Do what the pages tell newcomers to do: take the files out of each page, run its
# commands ("$ ...") against an installed rpcrt, in a copy of the installed examples,
# and compare what they print with what the page says. C code on a page that is no
# file of its own must stand in one of the programs. Links are looked after too.
#   sh tests/setup/readme.sh PREFIX [PAGE...]
# PREFIX is where `make install` put rpcrt; LIBDIR in the environment is the folder of
# its libraries, if not PREFIX/lib. Without PAGE: all but building.md, which is for `make
# installcheck`, and evolution.md and event-loop.md, which have scripts in tests/interop.
set -eu
# shellcheck source=tests/runner/evidence.sh
. "$(dirname "$0")/../runner/evidence.sh"

prefix=$(cd "$1" && pwd)
libdir=$(cd "${LIBDIR:-$prefix/lib}" && pwd)
shift
top=$(cd "$(dirname "$0")/../.." && pwd)
# These follow the tutorial's pages, and use their programs.
guides='rpcrt/docs/container.md rpcrt/docs/authentication.md rpcrt/docs/certificates.md
    rpcrt/docs/cookies.md rpcrt/docs/testing.md rpcrt/docs/jobs.md
    rpcrt/docs/rest.md rpcrt/docs/many-clients.md rpcrt/docs/troubleshooting.md'
# Those that build by a command, without a Makefile.
alone='README.md rpcrt/docs/messages.md'
# In the order in which somebody reads them: a page may use the files and servers
# of those before it.
tutorial='rpcrt/docs/tutorial.md rpcrt/docs/contract-tests.md rpcrt/docs/async.md
    rpcrt/docs/streams.md rpcrt/docs/errors.md rpcrt/docs/interceptors.md
    rpcrt/docs/running.md rpcrt/docs/retries.md rpcrt/docs/balancing.md
    rpcrt/docs/http.md rpcrt/docs/openapi.md rpcrt/docs/grpc-client.md rpcrt/docs/json.md
    rpcrt/docs/endpoints.md rpcrt/docs/local.md rpcrt/docs/tracing.md
    rpcrt/docs/opentelemetry.md rpcrt/docs/protocol.md services/kv/kvctl.md
    clients/rpcctl.md clients/rpcrt-contract.md clients/rpcproxy.md'

# No page with an example may be missing above.
check_pages() {
    sh "$top/tests/lint/links.sh"
    sh "$top/tests/lint/questions.sh"
    with_examples=$(find "$top" \( -path "$top/build" -o -name .git \) -prune -o \
        -name '*.md' -exec grep -l -e '^```c$' -e '^\$ ' {} +)
    for example in $with_examples; do
        # shellcheck disable=SC2086 # several words
        printf '%s\n' $alone $tutorial $guides rpcrt/docs/actors.md rpcrt/docs/event-loop.md \
            rpcrt/docs/building.md rpcrt/docs/evolution.md | grep -qxF "${example#"$top/"}" || {
            echo "readme: nobody tries the examples of $example: name it here" >&2
            exit 1
        }
    done
}

dir=$(mktemp -d)
servers=
finish() {
    code=$?
    keep_evidence "$code" "$dir"
    # shellcheck disable=SC2086 # several words
    [ -z "$servers" ] || kill $servers 2>/dev/null || true
    rm -rf "$dir"
    exit "$code"
}
trap finish EXIT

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
    [ ! -d event_loop ] || set -- "$@" event_loop/*.c
    for part in code.*; do
        [ -e "$part" ] || break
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
    until if [ -n "$file" ]; then [ -s "$file" ]; else [ -S "$socket" ]; fi; do
        tries=$((tries + 1))
        [ "$tries" -lt 200 ] || {
            cat got >&2 # it may say why
            fail "'$1' does not come up"
        }
        sleep 0.05
    done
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
        case $command in
        make* | cmake\ * | meson\ *)
            CFLAGS="-Wall -Wextra -Werror" sh -c "$command" >make.log 2>&1 || {
                cat make.log >&2
                fail "$command"
            }
            ;;
        *' &')
            rm -f -- "$(address_file "$command")" # an earlier page may have written it
            eval "$command"
            servers="$! $servers"
            server_up "$command"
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
    ! grep -q '^make .*test' ran || echo ./contract >>ran
    find . \( -name CMakeFiles -o -name meson-private -o -name errors \) -prune -o \
        -type f -perm -u+x -print | sed 's|^\./\(.*/\)|\1|' >programs
    while read -r program; do
        grep -v '^ldd ' ran | grep -qwF "$program" || fail "no page up to this one runs $program"
    done <programs
}

# Do what some pages say, one after the other. Only README.md begins in an empty folder.
try_pages() {
    mkdir "$dir/$1"
    cd "$dir/$1"
    shift
    [ "$1" = README.md ] || cp -R "$prefix"/share/doc/rpcrt/examples/* .
    for page in "$@"; do
        echo "trying $page"
        take_files
        if [ "$page" = README.md ]; then
            paste_quick_start
        else
            run_commands
        fi
        cat commands >>ran
        [ "$page" != rpcrt/docs/troubleshooting.md ] || sh "$top/tests/setup/errors.sh"
        if grep -q '^-> ' "$top/$page"; then
            python3 "$top/tests/setup/wire_example.py" "$top/$page" hello.socket
        fi
    done
    check_all_ran
    # The last one first: a client whose server leaves would end with its error.
    for server in $servers; do
        kill "$server"
        wait "$server" || [ $? -eq 143 ] # a client ends by the signal
    done
    servers=
}

# Who installs to /usr/local has the libraries where programs find them.
export LD_LIBRARY_PATH="$libdir"
if [ $# -gt 0 ]; then
    try_pages only "$@"
    echo "readme: what these pages tell to do works"
    exit 0
fi
check_pages
# shellcheck disable=SC2086 # several words
try_pages first $alone
unset LD_LIBRARY_PATH
# shellcheck disable=SC2086 # several words
try_pages second $tutorial $guides
try_pages third rpcrt/docs/actors.md
echo "readme: the examples build, run and print what they should"
