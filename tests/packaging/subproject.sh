#!/bin/sh
# Follow rpcrt/docs/fetching.md: a project fetches rpcrt and builds the README's service.
#   sh tests/packaging/subproject.sh BUILD cmake|meson
# The project's user isn't root, and has only conda-forge's compiler and libraries. BUILD has the
# release build, whose rpcctl is a peer, and the sources of nng and llhttp.
set -eu
# shellcheck source=tests/runner/evidence.sh
. "$(dirname "$0")/../runner/evidence.sh"
umask 022
top=$(cd "$(dirname "$0")/../.." && pwd)
built=$(cd "$1" && pwd)
system=$2
rpcctl=$built/release/bin/rpcctl

# Major versions are pinned, so that a new one is tried on purpose. glibc 2.28 is the oldest that
# rpcrt is tested with.
packages='gcc_impl_linux-64=16 binutils_impl_linux-64=2 sysroot_linux-64=2.28
    libprotobuf=6 protobuf-c=1 mbedtls=4 openssl=4 zlib=1 zstd=1'
# This package asks for OpenSSL 3, but only for its programs, which we don't run.
nghttp2=libnghttp2=1
# CMake runs with OpenSSL 3, so it gets an environment of its own.
cmake=cmake=4.4

# Skip the suite on a developer's machine, but not in CI, where nobody would notice.
leave_out() {
    if [ "${CI:-}" = true ]; then
        echo "subproject: $*, and CI must run this suite" >&2
        exit 1
    fi
    echo "subproject: skipped: $*" >&2
    exit 77
}
command -v micromamba >/dev/null || leave_out 'there is no micromamba'
[ "$(uname -m)" = x86_64 ] || leave_out 'its compiler is for x86-64'

# Another user may not be able to enter the checkout or TMPDIR, so copy everything to /tmp.
dir=$(mktemp -d /tmp/rpcrt-subproject.XXXXXX)
server=
trap 'keep_evidence $? "$dir"; [ -z "$server" ] || kill "$server" 2>/dev/null; rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM
env=$dir/env
sysroot=$env/x86_64-conda-linux-gnu/sysroot
log=$dir/log

fail() {
    tail -n 40 "$log" >&2
    echo "subproject: $system: $*" >&2
    exit 1
}

# -- the user and the tools -----------------------------------------------------------

make_environment() {
    echo "subproject: installing conda-forge's packages"
    set -- -y -q --override-channels -c conda-forge
    # shellcheck disable=SC2086 # several packages
    if ! micromamba create "$@" -p "$env" $packages >"$log" 2>&1 ||
        ! micromamba install "$@" -p "$env" --no-deps "$nghttp2" >"$log" 2>&1 ||
        ! micromamba create "$@" -p "$dir/cmake" "$cmake" >"$log" 2>&1; then
        tail -n 20 "$log" >&2
        leave_out "micromamba can't install the packages"
    fi
    mkdir "$dir/bin"
    ln -s "$dir/cmake/bin/cmake" "$dir/bin"
    # These stand-ins record any attempt to install or download.
    for program in apt-get sudo; do
        printf '#!/bin/sh\necho "%s $*" >>"%s"\nexit 1\n' "$program" "$dir/forbidden" >"$dir/bin/$program"
        chmod +x "$dir/bin/$program"
    done
}

copy_inputs() {
    mkdir "$dir/rpcrt" "$dir/project" "$dir/llhttp"
    (cd "$top" && cp -R Makefile README.md .ci clients codegen idl rpcrt services tests "$dir/rpcrt")
    tar -cf "$dir/nng.tar" -C "$built/nng-src" --exclude=.origin tree
    share=$built/llhttp/usr/share
    [ -d "$share" ] || share=/usr/share
    [ -d "$share/llhttp" ] || leave_out "there is no source of llhttp, which conda-forge lacks"
    cp -L "$share"/llhttp/*.c "$share/include/llhttp/llhttp.h" "$dir/llhttp"
    printf '[user]\nname = test\nemail = test@localhost\n[url "file://%s"]\ninsteadOf = %s\n' \
        "$dir/rpcrt" file:///srv/git/rpcrt.git >"$dir/.gitconfig"
    take_files "$top/README.md" 'Quick start'
    take_files "$top/rpcrt/docs/fetching.md" "$section"
    [ "$system" != cmake ] || use_local_archives
    # In Meson, the -std of exec_as_user() overrides the project's, but server.c needs C23.
    [ "$system" != meson ] || sed -i "s/^executable(.*,\$/& c_args: '-std=gnu23',/" "$dir/project/meson.build"
    become=
    if [ "$(id -u)" -eq 0 ]; then
        become='setpriv --reuid=65534 --regid=65534 --clear-groups'
        chown 65534:65534 "$dir"
        chown -R 65534:65534 "$dir/rpcrt" "$dir/project" "$dir/llhttp"
    fi
}

# Let the page's CMakeLists.txt fetch local archives. Debian's source package has the very archive
# of nng that the page names, without Debian's patches, so its hash is checked too.
use_local_archives() {
    lists=$dir/project/CMakeLists.txt
    version=$(sed -n 's|.*/nng/.*/v\(.*\)\.tar\.gz$|\1|p' "$lists")
    if cp "$built/nng-src/download/nng_$version.orig.tar.gz" "$dir/nng.tar.gz" 2>/dev/null; then
        sed -i "s|https://.*/nng/.*|file://$dir/nng.tar.gz|" "$lists"
    else
        replace_archive nng
    fi
    tar -cf "$dir/llhttp.tar" -C "$dir" llhttp
    replace_archive llhttp
    ! grep https: "$lists" >"$log" || fail 'the project would download this'
}
replace_archive() {
    hash=$(sha256sum <"$dir/$1.tar")
    sed -i "\\|https://.*/$1/|{s|https://.*|file://$dir/$1.tar|; n; s|=[0-9a-f]*|=${hash%% *}|;}" "$lists"
}

# take_files PAGE SECTION: write the files of a section into the project, and its commands into
# commands.sh. A file is a block that follows its name and a colon.
take_files() {
    (cd "$dir/project" && awk -v heading="## $2" '
        /^## / { wanted = $0 == heading }
        !wanted { next }
        /^```/ && inside { inside = 0; close(name); name = ""; next }
        /^```sh$/ { name = "commands.sh" }
        /^```/ && name != "" { inside = 1; system("mkdir -p $(dirname " name ")"); next }
        inside { print >name; next }
        /`[a-zA-Z_.\/]*`:$/ { name = $NF; gsub(/[`:]/, "", name) }' "$1")
}

# Replace this shell with a command of the project's user. -O0 keeps the suite cheap, and
# -std=gnu99 must not reach rpcrt's own files.
exec_as_user() {
    # shellcheck disable=SC2086 # several words
    exec $become env -i HOME="$dir" PATH="$dir/bin:$env/bin:/usr/bin:/bin" GIT_ALLOW_PROTOCOL=file \
        CC=x86_64-conda-linux-gnu-gcc CFLAGS='-O0 -g0 -std=gnu99' PKG_CONFIG_LIBDIR="$env/lib/pkgconfig" \
        NNG_SOURCE="$dir/nng.tar" LLHTTP_SOURCE="$dir/llhttp" "$@"
}
as_user() {
    (exec_as_user "$@")
}

# step COMMAND...: run a build command as the user. It must succeed without a warning.
step() {
    echo "subproject: $*"
    as_user "$@" >"$log" 2>&1 || fail "'$*' fails"
    ! grep -B3 -A5 -E ' warning: |^WARNING|^CMake Warning' "$log" || fail "'$*' warns"
}

# -- what differs between CMake and Meson -----------------------------------------------

case $system in
cmake)
    section='CMake FetchContent'
    fetched=build/_deps/rpcrt-src
    made=build/_deps/rpcrt-build
    build='cmake --build build'
    ;;
meson)
    section='Meson wrap'
    fetched=subprojects/rpcrt
    made=build/subprojects/rpcrt/rpcrt
    build='ninja -C build'
    ;;
esac

# Add greet.c, and handshakes.c with a .proto file in a folder that imports rpcrt's options.
add_programs() {
    as_user mkdir bench
    as_user cp "$dir/rpcrt/tests/bench/echo.proto" bench
    for program in packaging/greet platforms/call packaging/handshakes; do
        as_user cp "$dir/rpcrt/tests/$program.c" .
    done
    case $system in
    cmake) cat >>CMakeLists.txt <<'END' ;;
add_executable(greet greet.c)
rpcrt_generate(TARGET greet PROTOS hello.proto)
target_link_libraries(greet rpcrt::admin rpcrt::actor rpcrt::http)
add_library(echo STATIC)
rpcrt_generate(TARGET echo PROTOS bench/echo.proto)
add_executable(named call.c)
target_link_libraries(named echo rpcrt::http -pthread)
target_link_options(named PRIVATE -Wl,--as-needed)
foreach(program call handshakes)
  add_executable(${program} ${program}.c)
  target_link_libraries(${program} echo -pthread)
endforeach()
END
    meson) cat >>meson.build <<'END' ;;
executable('greet', 'greet.c', hello, dependencies:
  [dependency('rpcrt-admin'), dependency('rpcrt-actor'), dependency('rpcrt-http')])
echo = rpcrt_generate.process('bench/echo.proto', preserve_path_from: meson.current_source_dir())
executable('named', 'call.c', echo, dependencies: dependency('rpcrt-http'))
foreach program : ['call', 'handshakes']
  executable(program, program + '.c', echo, dependencies: dependency('rpcrt'))
endforeach
END
    esac
}

# Switch to the other kind of library, and CMake from Make to Ninja. rpcrt's objects stay.
switch_kind() {
    case $system in
    cmake)
        rm -r build/CMakeCache.txt build/CMakeFiles
        step cmake -B build -G Ninja -DBUILD_SHARED_LIBS=ON -DFETCHCONTENT_SOURCE_DIR_RPCRT="$PWD/$fetched" \
            -DFETCHCONTENT_FULLY_DISCONNECTED=ON
        ;;
    meson) step meson configure build -Drpcrt:default_library=static ;;
    esac
}

install_project() {
    case $system in
    cmake) step cmake --install build --prefix "$dir/installed" ;;
    meson) step meson install -C build --destdir "$dir/installed" ;;
    esac
}

# -- the claims -------------------------------------------------------------------------

# start COMMAND...: start a server with the sysroot's glibc, the one that it was built for.
start() {
    : >"$dir/address"
    exec_as_user "$sysroot/lib64/ld-linux-x86-64.so.2" --library-path "$sysroot/lib64" "$@" \
        >"$dir/address" 2>"$log" &
    server=$!
    until [ -s "$dir/address" ]; do
        kill -0 "$server" 2>/dev/null || fail "'$*' doesn't start"
        sleep 0.05
    done
}
stop() {
    kill "$server"
    wait "$server" || fail "the server exits with $?"
    server=
    rm -f hello.socket
}
greets() {
    "$@" 2>>"$log" | grep -q 'Hello, Ada!' || fail "'$*' gets no greeting"
}

# check_calls SCHEME CLIENT_SCHEME [CA CERT KEY]: call greet with itself, and with rpcctl, which has
# Debian's TLS libraries.
check_calls() {
    start build/greet serve "$1://127.0.0.1:0" ${3:+"$4" "$5"}
    port=$(sed -n 's|^[a-z+]*://127\.0\.0\.1:\([0-9][0-9]*\)$|\1|p' "$dir/address")
    [ -n "$port" ] || fail 'the server prints no address'
    greets as_user build/greet call "$2://127.0.0.1:$port" ${3:+"$3"}
    greets "$rpcctl" "$2://127.0.0.1:$port" ${3:+--tls-ca "$3"} call Greet name=Ada
    stop
}

check_programs() {
    start build/server
    greets "$rpcctl" ipc://hello.socket call Greet name=Ada
    stop
    check_calls tcp tcp
    check_calls tls+tcp tls+tcp own.pem own.pem own.key
    check_calls http grpc
    check_calls https grpcs own.pem own.pem own.key
    [ "$(as_user build/call inproc://call)" = hello ] || fail 'call.c fails'
    { readelf -d build/named && nm --defined-only build/named; } | grep -E 'NEEDED.*librpcrt-http|rpcrt_http_tls_engine' >/dev/null ||
        fail "a program that names rpcrt-http without calling it doesn't get OpenSSL"
}

# check_kind static|shared
check_kind() {
    if readelf -d build/server | grep -q 'NEEDED.*librpcrt'; then
        [ "$1" = shared ] || fail "the server isn't $1"
        install_project
        find "$dir/installed" -type f -name 'librpcrt-http.so.*' | grep -q . ||
            fail "installing the project doesn't install rpcrt's libraries"
    else
        [ "$1" = static ] || fail "the server isn't $1"
    fi
}

# The compiler's dependency files name every header that rpcrt and llhttp have read. nng has them too.
check_headers() {
    find "$made/make" -name '*.d' -exec cat {} + | tr ' ' '\n' | sort -u >"$dir/headers"
    for header in mbedtls/ssl.h openssl/ssl.h nghttp2/nghttp2.h sysroot/usr/include/pthread.h; do
        grep -q "^$env/.*/$header" "$dir/headers" || fail "$header doesn't come from conda-forge"
    done
    grep -q 'posix_thread\.c' "$dir/headers" || fail "nng's dependency files are missing"
    ! grep '^/usr/' "$dir/headers" || fail "these files of the machine's were used"
    [ ! -e "$dir/forbidden" ] || fail "the build ran $(cat "$dir/forbidden")"
}

# check_rebuilds WORD: nothing runs in an unchanged tree. A new file in rpcrt reaches the project.
check_rebuilds() {
    touch "$dir/before"
    # shellcheck disable=SC2086 # several words
    step $build
    ! find "$made" build/server -type f -newer "$dir/before" | grep -v CMakeFiles ||
        fail 'an unchanged tree rebuilds these files'
    echo "__attribute__((visibility(\"default\"))) const char rpcrt_$1[] = \"added-$1\";" |
        as_user tee "$fetched/rpcrt/core/$1.c" >/dev/null
    # shellcheck disable=SC2086 # several words
    step $build
    library=$(readelf -d build/server | sed -n "s|.*NEEDED.*\[\(librpcrt\.so.*\)\]|$made/\1|p")
    grep -q "added-$1" "${library:-build/server}" || fail "a change in rpcrt doesn't reach the project"
    [ "$(grep -c '^ *CC ' "$log")" -eq 1 ] || fail 'more than the changed file is compiled'
}

# write_mode VERSION NUMBER: write an enum whose first value is a default in VERSION/job.proto.
write_mode() {
    echo "syntax = 'proto2'; package $1; enum Mode { FIRST_$2 = $2; }" | as_user tee "$1/mode.proto" >/dev/null
}

# Meson's generator follows imports, even of files with the same name, and in a unity build.
# projects.py covers CMake's rpcrt_generate(), which needs no subproject.
check_imports() {
    for version in v1 v2; do
        as_user mkdir $version
        write_mode $version 1
        echo "syntax = 'proto2'; package $version; import '$version/mode.proto';
            message Job { optional Mode mode = 1; }" >$version/job.proto
    done
    printf '%s\n' '#include "v1/job.rpc.h"' '#include "v2/job.rpc.h"' '#include <stdio.h>' \
        'V1__Job a = V1__JOB__INIT; V2__Job b = V2__JOB__INIT;' \
        'int main(void) { return printf("%d %d", a.mode, b.mode) < 0; }' >jobs.c
    cat >>meson.build <<'END'
jobs = rpcrt_generate.process('v1/job.proto', 'v2/job.proto', 'v1/mode.proto', 'v2/mode.proto',
                              preserve_path_from: meson.current_source_dir())
executable('jobs', 'jobs.c', jobs, dependencies: dependency('rpcrt'),
           override_options: ['unity=on', 'unity_size=20'])
END
    step ninja -C build jobs
    for version in v1 v2; do
        write_mode $version 2
        step ninja -C build jobs
        [ "$(grep -c 'Generating from' "$log")" -eq 2 ] || fail "an edit in $version doesn't regenerate two files"
    done
    [ "$(as_user build/jobs)" = '2 2' ] || fail 'a default is stale after the edit of an import'
}

make_environment
copy_inputs
cd "$dir/rpcrt"
step sh -c 'git init -q -b main && git add . && git commit -q -m "the working tree"'
cd "$dir/project"

# Without nng's source, already the first command fails, and says what to do.
configure=$(head -n 1 commands.sh)
[ "$system" != cmake ] || configure="cmake -S $dir/rpcrt/rpcrt -B bare"
! as_user NNG_SOURCE= sh -c "$configure" >"$log" 2>&1 || fail "configuring needs no nng"
grep -q NNG_SOURCE= "$log" || fail "the error doesn't name NNG_SOURCE"

step sh -e commands.sh
check_headers
add_programs
step openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=hello \
    -addext basicConstraints=CA:FALSE -addext subjectAltName=IP:127.0.0.1 \
    -keyout own.key -out own.pem
kinds='static shared'
[ "$system" = cmake ] || kinds='shared static'
for kind in $kinds; do
    [ "$kind" = "${kinds% *}" ] || switch_kind
    # shellcheck disable=SC2086 # several words
    step $build
    check_kind "$kind"
    check_programs
    check_rebuilds "$kind"
done
[ "$system" != meson ] || check_imports
step sh "$dir/rpcrt/tests/packaging/handshakes.sh" build/handshakes
echo "subproject: a $section project builds rpcrt, and its calls succeed"
