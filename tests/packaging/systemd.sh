#!/bin/sh
# The units of services/systemd as systemd's own tools see them, and a server that is
# started by its first client. No systemd has to run.
#   sh tests/packaging/systemd.sh BIN
# BIN is the folder of the programs.
set -eu
# shellcheck source=tests/runner/evidence.sh
. "$(dirname "$0")/../runner/evidence.sh"

bin=$(cd "$1" && pwd)
units=$(cd "$(dirname "$0")/../../services/systemd" && pwd)
exposure_max=30 # tenths
dir=$(mktemp -d)
pid=
finish() {
    code=$?
    keep_evidence "$code" "$dir"
    [ -z "$pid" ] || kill "$pid" 2>/dev/null || true
    rm -rf "$dir"
    exit "$code"
}
trap finish EXIT

fail() {
    echo "systemd: $*" >&2
    exit 1
}

# -- units ----------------------------------------------------------------------

# They name the programs where a package puts them.
for unit in "$units"/*.service "$units"/*.socket; do
    sed "s|/usr/bin/|$bin/|" "$unit" >"$dir/${unit##*/}"
done
for unit in "$dir"/*.service "$dir"/*.socket; do
    SYSTEMD_UNIT_PATH=$dir: systemd-analyze verify --man=no "$unit" >"$dir/said" 2>&1 || {
        cat "$dir/said" >&2
        fail "${unit##*/} is wrong"
    }
    # It also says what it does not mind.
    if grep -F "${unit##*/}" "$dir/said" >&2; then
        fail "${unit##*/} has something in it that systemd ignores"
    fi
done
for unit in "$dir"/*.service; do
    systemd-analyze security --offline=true --no-pager \
        --threshold="$exposure_max" "$unit" >"$dir/said" 2>&1 || {
        cat "$dir/said" >&2
        fail "${unit##*/} can reach too much"
    }
done

# A unit sets flags by their names in the environment: those must be there.
for unit in "$units"/*.service "$units"/default/*; do
    program=$(basename "$unit" .service)
    prefix=$(echo "$program" | tr '[:lower:]' '[:upper:]')_
    "$bin/$program" --help >"$dir/help"
    for name in $(grep -o "${prefix}[A-Z_]*=" "$unit" | tr -d =); do
        flag=$(echo "${name#"$prefix"}" | tr '[:upper:]_' '[:lower:]-')
        grep -q -e "--$flag " "$dir/help" || fail "$program has no --$flag"
    done
done

# By default, systemd gives up on a service that is started more than five times in ten seconds.
# Without that limit, only the pause keeps a failing server from spinning.
for unit in "$units"/*.service; do
    pause=$(sed -n 's/^RestartSec=\([0-9]*\)s$/\1/p' "$unit")
    [ "${pause:-0}" -ge 1 ] || fail "${unit##*/} restarts without a pause"
    sed '/^\[Service\]/q' "$unit" | grep -qx 'StartLimitIntervalSec=0' ||
        fail "${unit##*/} gives up when its address comes late"
done

# A missing file must fail the start, and the group of the store's socket must not reach its secrets.
for unit in "$units"/*.service; do
    ! grep -q '^Condition' "$unit" || fail "systemd may skip ${unit##*/} without an error"
    ! grep -q '^SupplementaryGroups=kvd' "$unit" || grep -qx 'InaccessiblePaths=-/etc/rpcrt/kvd' "$unit" ||
        fail "${unit##*/} can read the store's operator token"
done

# A signal has no result, so each reload checks the files first.
for unit in "$units"/*.service; do
    grep -m 1 '^ExecReload=' "$unit" | grep -q -e ' --check-files$' || fail "${unit##*/} reloads unchecked"
done

# Each package depends on the one that has the other programs of its unit.
for unit in "$units"/*.service; do
    program=$(basename "$unit" .service)
    sed -n 's/^Exec[A-Za-z]*=[-+!@:]*\([^ ]*\).*/\1/p' "$unit" >"$dir/commands"
    while read -r command; do
        case $command in
        "/usr/bin/$program") continue ;;
        /bin/kill) package=procps ;;
        *) fail "${unit##*/} runs $command: name its package here" ;;
        esac
        sed -n "/^Package: $program\$/,/^\$/p" "$units/../../.ci/debian/control" | grep -q "^Depends:.* $package," ||
            fail "the package $program doesn't depend on $package, for $command"
    done <"$dir/commands"
done

# Whoever they run as is made by the package, and sockets have the names that they tell of.
sed -n 's/^\(Socket\|Supplementary\)\?\(User\|Groups\?\)=//p' \
    "$units"/*.service "$units"/*.socket >"$dir/users"
while read -r name; do
    grep -q "^u $name " "$units/rpcrt.sysusers" || fail "nobody makes the user $name"
done <"$dir/users"
for unit in "$units"/*.socket; do
    name=$(sed -n 's/^FileDescriptorName=//p' "$unit")
    grep -q "_LISTEN=[a-z+]*fd://$name," "$unit" || fail "${unit##*/} calls its socket '$name'"
done

# -- activation -----------------------------------------------------------------

# The first call comes before there is a server.
systemd-socket-activate --listen="$dir/socket" --fdname=store \
    "$bin/kvd" --engine memory --no-auth --listen fd://store >"$dir/out" 2>"$dir/log" &
pid=$!
tries=0
until [ -S "$dir/socket" ]; do
    tries=$((tries + 1))
    [ "$tries" -lt 400 ] || fail "systemd-socket-activate makes no socket"
    sleep 0.05
done
"$bin/kvctl" --address "ipc://$dir/socket" put color blue >/dev/null ||
    { cat "$dir/log" >&2 && fail 'the first client was not served'; }
value=$("$bin/kvctl" --address "ipc://$dir/socket" get color)
[ "$value" = blue ] || fail "got '$value' instead of blue"
grep -qF "listening on ipc://$dir/socket" "$dir/out" || fail 'it listens elsewhere'
kill "$pid"
wait "$pid" || fail 'the server did not end well'
pid=
[ -S "$dir/socket" ] || fail "the server has removed systemd's socket"
echo 'systemd: the units are fine, and a client starts its server'
