#!/bin/sh
# Walk through the shop's pages in a browser, as people do.
#   sh tests/clients/web/journeys.sh PROGRAMS [pictures|cases]
# PROGRAMS is the folder of the programs; "pictures" takes those of README.md instead,
# and "cases" plays those of the cluster's page, in several shops at once. Everything
# listens on free ports of 127.0.0.1, and is gone afterwards.
set -eu
# shellcheck source=tests/runner/evidence.sh
. "$(dirname "$0")/../../runner/evidence.sh"
here=$(cd "$(dirname "$0")" && pwd)
# The same browser without a window needs half of the processor's time.
CHROMIUM=$(command -v chromium-headless-shell || command -v chromium) || {
    echo 'web: no chromium-headless-shell: install it, see .ci/packages' >&2
    exit 1
}
out=$(sh "$here/setup.sh")
[ -n "$out" ] || exit 0
dir=$(mktemp -d)
shops=1
[ "${2-}" != cases ] || shops=5
# Pages wait 10 s for an answer, and a busy machine may need longer to hash a password
# as it should be.
export PETSTORED_HASH_MEMORY=8K
# A declined order must not expire in the middle of a journey.
export PETSTORED_PAY_WITHIN_MS=1800000
unset PORT
export PETSTORED_HTTP_ORIGIN=https://shop.example # see proxy.js
plays=
folders() {
    sed -n 's|^  \(.*\)/tips$|\1|p' "$dir"/*
}
trap 'keep_evidence $? "$dir" $(folders); kill $plays 2>/dev/null || true; wait || true; rm -rf "$dir"' EXIT
for n in $(seq "$shops"); do
    sh "$here/../../../services/run/play.sh" "$1" >"$dir/$n" 2>&1 &
    plays="$plays $!"
done
tries=0
for n in $(seq "$shops"); do
    until grep -q '/tips$' "$dir/$n"; do
        tries=$((tries + 1))
        # shellcheck disable=SC2086 # several words
        if [ "$tries" -gt $((300 * shops)) ] || ! kill -0 $plays 2>/dev/null; then
            echo 'web: the shop does not open' >&2
            cat "$dir/$n" >&2
            exit 1
        fi
        sleep 0.1
    done
done
SHOP=$(sed -n 's|^  \(http://.*/shop/\)$|\1|p' "$dir/1")
PANEL=$(sed -n 's|^  \(http://.*#.*\)$|\1|p' "$dir"/*)
FOLDER=$(sed -n 's|^  \(.*\)/tips$|\1|p' "$dir/1")
STAFF_PASSWORD=$(cat "$FOLDER/sam.password")
PROGRAMS=$(cd "$1" && pwd)
export CHROMIUM FOLDER SHOP PANEL STAFF_PASSWORD PROGRAMS
node --preserve-symlinks --preserve-symlinks-main "$out/tests/${2:-journeys}.js"
# A shop goes on without one of its servers, so a journey may not notice a crash.
for folder in $(folders); do
    ! grep ' crashed with signal ' "$folder/rund.log" || exit 1
done
