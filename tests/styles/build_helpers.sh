# The functions for the cases of builds.sh. `set -e` ignores a command after `!` or before `&&`, so
# write each check on its own line, and use `fails`, `absent` and `quietly`.

# write FILE LINE...
write() (
    mkdir -p "$(dirname "$1")"
    exec >"$1"
    shift
    printf '%s\n' "$@"
)

# proto FILE TEXT: write a proto3 file.
proto() { write "$1" 'syntax = "proto3";' "$2"; }

# makefile FILE LINE...: write the lines, and then include rpcrt.mk.
# shellcheck disable=SC2016 # make expands it
makefile() { write "$@" 'include $(shell pkg-config --print-errors --variable=makefile rpcrt)'; }

# cmakelists FOLDER LINE...: write a C project that has found rpcrt.
cmakelists() (
    file=$1/CMakeLists.txt
    shift
    write "$file" 'cmake_minimum_required(VERSION 4.4)' 'project(p C)' 'find_package(rpcrt REQUIRED)' "$@"
)

# program FILE CONDITION HEADER...: write a program that succeeds if the condition is true.
program() (
    file=$1 condition=$2
    shift 2
    write "$file" "$(printf '#include "%s"\n' "$@")" "int main(void) { return !($condition); }"
)

# ship SOURCE BUILD FLAG...: build with CMake, and install in to/.
ship() (
    source=$1 build=$2
    shift 2
    cmake -GNinja -S "$source" -B "$build" "$@"
    cmake --build "$build"
    cmake --install "$build" --prefix "$PWD/to"
)

# says PATTERN COMMAND...: the command must succeed, and print a line that matches.
says() {
    pattern=$1
    shift
    logged "$@"
    grep -q -e "$pattern" said
}

# fails PATTERN COMMAND...: the command must fail, and print a line that matches.
fails() {
    pattern=$1
    shift
    if logged "$@"; then
        return 1
    fi
    grep -q -e "$pattern" said
}

# quietly COMMAND...: the command must succeed without a warning.
quietly() {
    logged "$@"
    ! grep -i 'warning:\|CMake Warning' said || return 1
}

# logged COMMAND...: run it, and keep its output in the file `said` too.
logged() {
    set +e
    (
        set -e
        "$@"
    ) >said 2>&1
    status=$?
    set -e
    cat said
    return "$status"
}

present() { ls -d "$@"; }

absent() {
    for path; do
        [ ! -e "$path" ] || return 1
    done
}

# Write d.proto, which has a field of one of descriptor.proto's types, and main.c, which uses it.
descriptor_user() {
    proto d.proto 'package d; import "google/protobuf/descriptor.proto"; message M { google.protobuf.FileDescriptorSet set = 1; }'
    program main.c 'd__m__descriptor.fields->descriptor == &google__protobuf__file_descriptor_set__descriptor' d.client.h
}
