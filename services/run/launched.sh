# shellcheck shell=sh disable=SC2034,SC2154
# Starts the pet shop's processes through the launcher, rund, which can inject faults into
# them and their links. Source this file after three.sh: its functions override those that
# start the processes directly.

# Start the launcher. Sets $panel to the control panel's URL, and $origin to its origin.
# The launcher reads commands from a named pipe: see launcher.h.
launcher_start() {
    mkfifo launcher
    : >rund.out # launcher_says may read it before the background job has created it
    rund --listen "http://127.0.0.1:${panel_port:-0}" --drain-ms 500 --model "${MODEL:-calls}" \
        --store-token-file kv-keeper.token \
        --payment-token-file operator.token \
        --payment-tls-ca certs/payment/ca.pem \
        --payment-tls-cert certs/payment/operator.pem \
        --payment-tls-key certs/payment/operator.key \
        <launcher >rund.out 2>rund.log 3>&- &
    launcher=$!
    exec 3>launcher
    panel=$(launcher_says 'open ')
    origin=${panel%/#*}
    store_flags='--trace-one-in 1'
    payment_flags='--trace-one-in 1'
    shop_flags="--trace-one-in 1 --log-level debug --http-origin $origin"
    # Repeat a reverse proxy's origin as a flag, because flags override the environment.
    shop_flags="$shop_flags${PETSTORED_HTTP_ORIGIN:+ --http-origin $PETSTORED_HTTP_ORIGIN}"
}

# Wait until the launcher prints a line that starts with $1, and print the rest of that
# line.
launcher_says() {
    until grep -q "^rund: $1" rund.out; do
        if ! kill -0 "$launcher" 2>/dev/null; then
            echo "${0##*/}: rund has ended: see $PWD/rund.log" >&2
            exit 1
        fi
        sleep 0.02
    done
    sed -n "s/^rund: $1//p" rund.out
}

# Stop the launcher, which stops all its processes.
launcher_stop() {
    if [ -n "${launcher-}" ]; then
        kill "$launcher" 2>/dev/null || true
        wait "$launcher" || true
    fi
}

# Write NAME.sh, with the command line as a user would type it:
# script_write NAME COMMAND...
script_write() {
    {
        printf "PATH='%s':\$PATH\n" "$programs"
        printf "cd '%s' && echo \$\$ >%s.pid && exec" "$PWD" "$1"
        shift
        say_words "$@"
    } >"$name.sh"
}

# Override daemon_start of show.sh. Ports that the system assigns are written into the
# script, so that a restart keeps the addresses that other processes use.
daemon_start() {
    n_listens=$1
    shift
    name=${daemon_name:-$1}
    [ -e "$name.sh" ] || script_write "$name" "$@"
    : >"$name.out"
    echo "start $name" >&3
    while [ "$(grep -c 'listening on' "$name.out")" -lt "$n_listens" ]; do
        if grep -qx "rund: $name has ended" rund.out; then
            printf '\n%s\n' "${0##*/}: $name did not start:" >&2
            tail -n 20 "$name.log" >&2
            exit 1
        fi
        sleep 0.02
    done
    addresses=$(sed -n 's/.* listening on //p' "$name.out")
    for address in $addresses; do
        sed -i "s|${address%:*}:0|$address|" "$name.sh"
    done
}

# Route the shop's calls to the payment service through one of the launcher's links.
payment_link() {
    echo "link petstored paymentd tcp://127.0.0.1:0 ${payment#tls+}" >&3
    shop_pays_at=tls+$(launcher_says 'petstored reaches paymentd at ')
}

# Print the line that selects the Raft core of member N from the list in $CORE. An exec:
# core is started in the folder $typed_in, to which its paths are relative.
core_export() {
    [ -n "${CORE-}" ] || return 0
    core=$(printf '%s\n' "$CORE,$CORE,$CORE" | cut -d, -f"$1")
    case $core in
    exec:*/*) command=${core#exec:} ;;
    exec:*) command=$([ ! -f "$typed_in/${core#exec:}" ] || echo ./)${core#exec:} ;;
    *) command= ;;
    esac
    if [ -n "$command" ]; then
        printf "cd '%s' && exec %s\n" "$typed_in" "$command" >"kvd-$1/core.sh"
        core='exec:sh core.sh'
    fi
    echo "export KVD_CORE='$core'"
}

# Override cluster_write of store.sh, so that members reach each other through links.
# Every member reaches member N at ipc://kvd-N.socket. The path is relative and each member
# runs in a separate folder, so each member has its own link to N.
cluster_write() {
    mkdir "kvd-$1"
    page_port=0
    [ -z "${PUBLISH-}" ] || page_port=$((panel_port + $1))
    for to in 1 2 3; do
        [ "$to" = "$1" ] || echo "link kvd-$1 kvd-$to ipc://$PWD/kvd-$1/kvd-$to.socket" \
            "ipc://$PWD/kvd-$to/peer.socket" >&3
    done
    cat >"kvd-$1.sh" <<SCRIPT
$(core_export "$1")
PATH='$programs':\$PATH
cd '$PWD/kvd-$1' && echo \$\$ >../kvd-$1.pid
exec kvd --engine raft --data ../kv-$1 --tokens ../kvd.tokens \\
    --listen 'ipc://$PWD/kv-$1.sock' --log-calls $store_flags \\
    --listen http://127.0.0.1:$page_port --http-origin $origin \\
    --peer-listen ipc://peer.socket --advertise ipc://kvd-$1.socket \\
    --peer-token-file ../kv-keeper.token --slow-motion --log-entries 50
SCRIPT
}

cluster_address() {
    echo "ipc://kvd-$1.socket"
}

# Override etcd_start of etcd.sh.
etcd_start() {
    rm -f "etcd-$1.pid"
    : >"etcd-$1.log"
    echo "start etcd-$1" >&3
    until [ -s "etcd-$1.pid" ]; do
        sleep 0.02
    done
}

# Print the command that restarts a process.
again() {
    echo "echo start $1 >$PWD/launcher"
}
