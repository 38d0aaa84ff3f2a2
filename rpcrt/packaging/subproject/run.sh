#!/bin/sh
# Run the Makefile on behalf of a CMake or Meson project (rpcrt/docs/fetching.md).
#   sh run.sh configure OUT [VARIABLE=VALUE...]
#   sh run.sh build OUT
# `configure` checks the dependencies, saves make's variables in OUT/settings, and prints what the
# project needs to know, as NAME=VALUE lines. `build` puts the libraries and the plugin into OUT,
# and lists their inputs in OUT/rpcrt.d, so that the project runs it again only after a change.
# A relative NNG_SOURCE or LLHTTP_SOURCE starts at PROJECT_DIR, by default the current folder.
set -eu

action=$1
top=$(cd "$(dirname "$0")/../../.." && pwd -P)
mkdir -p "$2"
out=$(cd "$2" && pwd -P)
shift 2

quote() {
    printf "'%s'" "$(printf '%s\n' "$1" | sed "s/'/'\\\\''/g")"
}

# Print a script that restores the arguments and the search paths. A toolchain file or a CI step
# may set these variables only while the project is configured.
print_settings() {
    for name in PATH PKG_CONFIG PKG_CONFIG_PATH PKG_CONFIG_LIBDIR PKG_CONFIG_SYSROOT_DIR; do
        if value=$(printenv "$name"); then
            printf 'export %s=%s\n' "$name" "$(quote "$value")"
        else
            echo "unset $name"
        fi
    done
    printf 'set --'
    for setting; do
        # make runs in another folder, so the path of a source must be absolute.
        case $setting in
        *_SOURCE=[!/]*) setting=${setting%%=*}=${PROJECT_DIR:-$PWD}/${setting#*=} ;;
        esac
        printf ' %s' "$(quote "$setting")"
    done
    echo
}

# relative_path FROM TO: print the way between two absolute folders. BusyBox's realpath can't.
relative_path() {
    common=${1%/}/ to=$2/ up=
    while [ "${to#"$common"}" = "$to" ]; do
        common=${common%/*/}/ up=$up../
    done
    way=$up${to#"$common"}
    way=${way%/}
    echo "${way:-.}"
}

# Run make with the saved settings. Defaults come first, so that a setting overrides them, and the
# project's environment doesn't.
run_make() {
    goal=$1
    # shellcheck source=/dev/null
    . "$out/settings"
    unset MAKEFLAGS MFLAGS MAKELEVEL MAKE_TERMOUT
    # make can't handle spaces in file names. A relative path omits the folders above the project.
    build=$(relative_path "$top" "$out")
    case $build in
    *[\ :%\#\$]*)
        echo "rpcrt: make can't use the build folder '$build': choose a name without spaces or :%#\$" >&2
        exit 1
        ;;
    esac
    "$(command -v gmake || echo make)" -s -C "$top" -j"${CMAKE_BUILD_PARALLEL_LEVEL:-$(nproc)}" \
        VARIANT=release TLS=yes HTTP=yes HTTPS=yes NNG=source NNG_SOURCE= LLHTTP_SOURCE= CPPFLAGS= "$@" \
        PACKAGES=no DOCS=no BUILD="$build/make" SUBPROJECT="$build" "$goal"
}

# List the inputs of a build: rpcrt's files, the sources that the settings name, and the system's
# headers. Folders are listed too, because a folder's time changes when a file is added or removed.
list_inputs() {
    # shellcheck source=/dev/null
    . "$out/settings"
    echo "$out/settings"
    find "$top/Makefile" "$top/rpcrt" "$top/codegen" "$top/idl" -path "$out" -prune -o -print
    for setting; do
        case $setting in
        *_SOURCE=/*) find -H "${setting#*=}" -name .git -prune -o ! -type l -print ;;
        esac
    done
    find "$out/make" -name '*.d' -exec sed -n '/^\/.*:$/{s/:$//; s/\\ / /g; p;}' {} + | sort -u
}

case $action in
configure)
    print_settings "$@" >"$out/settings.new"
    [ "$(cat "$out/settings.new")" = "$(cat "$out/settings" 2>&1)" ] || cp "$out/settings.new" "$out/settings"
    rm "$out/settings.new"
    run_make subproject-configure
    ;;
build)
    run_make subproject
    {
        printf '%s\n' "$out/built" | sed 's/[ #]/\\&/g; s/$/: \\/'
        list_inputs | sed 's/[ #]/\\&/g; s/\$/$$/g; s/.*/ & \\/'
        echo
    } >"$out/rpcrt.d"
    touch "$out/built"
    ;;
esac
