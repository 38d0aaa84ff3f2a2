#!/bin/sh
# Put a file that pins.txt lists into FOLDER, only if it has the SHA-256 that is pinned there.
#   sh rpcrt/packaging/download.sh FOLDER FILE cached|publisher|MIRROR_FOLDER
# A file that is there already is checked too. `cached` downloads nothing, `publisher` takes the
# address in pins.txt, and a MIRROR_FOLDER is a URL below one of apt's repositories.
# DOWNLOAD_TIMEOUT is the time limit in seconds. With PACKAGES=no, nothing is downloaded.
set -eu

folder=$1 name=$2 from=$3
file=$folder/$name
seconds=${DOWNLOAD_TIMEOUT:-60}

say() {
    # An address of apt's may contain a password.
    printf 'download: %s\n' "$*" | sed 's|//[^/ ]*@|//|g' >&2
}
fail() {
    say "$@"
    exit 1
}

sum_of() {
    sha256sum <"$1" | cut -d ' ' -f 1
}

# Both tools take their proxy from http_proxy and https_proxy. apt's also knows apt's own proxy and
# the mirror's password.
with_apt() {
    timeout --foreground "$seconds" /usr/lib/apt/apt-helper -o APT::Sandbox::User="$(id -un)" \
        -o Acquire::Retries=1 download-file "$url" "$work/file" >"$work/log" 2>&1 && return
    [ $? -ne 124 ] || { echo "no result in $seconds s (DOWNLOAD_TIMEOUT)" && return 1; }
    sed -n 's/^E: Failed to fetch [^ ]* *//p' "$work/log" | grep -m 1 . || tail -n 1 "$work/log"
    return 1
}
with_cmake() {
    command -v cmake >/dev/null || { echo 'there is no cmake to download it with' && return 1; }
    cat >"$work/get.cmake" <<'END'
file(DOWNLOAD "${URL}" "${FILE}" TIMEOUT "${SECONDS}" STATUS status LOG log)
list(GET status 0 code)
list(GET status 1 reason)
if(code EQUAL 28)
  set(reason "no result in ${SECONDS} s (DOWNLOAD_TIMEOUT)")
elseif(code EQUAL 22 AND log MATCHES "returned error: ([0-9]+)")
  set(reason "HTTP status ${CMAKE_MATCH_1}")
endif()
if(NOT code EQUAL 0)
  message(FATAL_ERROR "reason: ${reason}")
endif()
END
    cmake -DURL="$url" -DFILE="$work/file" -DSECONDS="$seconds" -P "$work/get.cmake" >"$work/log" 2>&1 && return
    sed -n 's/"//g; s/^ *reason: //p' "$work/log" | grep . || tail -n 1 "$work/log"
    return 1
}

read -r _ pinned url <<END
$(grep "^$name " "$(dirname "$0")/pins.txt")
END
[ -n "$pinned" ] || fail "pins.txt doesn't list $name"
if [ -f "$file" ]; then
    [ "$(sum_of "$file")" != "$pinned" ] || exit 0
    say "removing $file, which doesn't have the pinned SHA-256"
    rm "$file"
fi
[ "$from" != cached ] && [ "${PACKAGES:-}" != no ] || exit 1
case $seconds in 0* | *[!0-9]*) fail "DOWNLOAD_TIMEOUT=$seconds: expected a number of seconds, at least 1" ;; esac

tool=with_cmake
[ "$from" = publisher ] || tool=with_apt url=$from/$name
[ -n "$url" ] || fail "pins.txt has no address for $name"
mkdir -p "$folder"
work=$(mktemp -d "$folder/part.XXXXXX")
trap 'rm -rf "$work"' EXIT
trap 'exit 130' HUP INT TERM
say "$url"
reason=$($tool) || fail "$name failed: $reason"
found=$(sum_of "$work/file")
[ "$found" = "$pinned" ] || fail "$name was thrown away: its SHA-256 is $found, and not $pinned"
mv "$work/file" "$file"
