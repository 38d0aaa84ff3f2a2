# shellcheck shell=sh disable=SC2034,SC2154
# Starts the pet shop's key-value store in the current folder. Source this file after
# show.sh, with $scripts set to the folder of this file. $LEVEL selects the setup:
#   local     one server
#   replica   a primary and two replicas, semi-sync
#   cache     one server, and a cache through which all clients reach it
#   raft      a cluster of three members
#   etcd      one server in front of a cluster of three etcd members
# Sets $kv to the address for the shop, and $store_daemons to the names of the daemons,
# each before those that it depends on.

case ${LEVEL:=local} in
local) store_daemons='kvd' ;;
replica | raft) store_daemons='kvd-1 kvd-2 kvd-3' ;;
cache) store_daemons='kvd-cache kvd' ;;
etcd)
    store_daemons='kvd etcd-1 etcd-2 etcd-3'
    # shellcheck source=services/run/etcd.sh
    . "$scripts/etcd.sh"
    ;;
*)
    echo "LEVEL=$LEVEL: expected local, replica, cache, raft or etcd" >&2
    exit 2
    ;;
esac

# Create the store's tokens: for the payment service, the shop and an operator.
store_files() {
    umask 077
    for space in payment shop; do
        kvctl token new "$space" >made
        sed -n 1p made >"kv-$space.token"
        sed -n 2p made >>kvd.tokens
    done
    kvctl token new keeper --operator >made
    sed -n 1p made >kv-keeper.token
    sed -n 2p made >>kvd.tokens
}

# Start a server that listens with TLS: tls_kvd NAME FLAG...
tls_kvd() {
    daemon_name=$1
    shift
    # shellcheck disable=SC2086 # several flags, or none
    daemon_start 1 kvd --tokens kvd.tokens --log-calls ${store_flags-} \
        --listen tls+tcp://127.0.0.1:0 --tls-cert certs/server.pem \
        --tls-key certs/server.key --tls-ca certs/ca.pem "$@"
    kv=$addresses
}

# Start member N of the replica group: group_kvd N FLAG...
# It listens on a socket file, so that every address is known before any member starts.
group_kvd() {
    daemon_name=kvd-$1
    data=kv-$1
    shift
    # shellcheck disable=SC2086 # several flags, or none
    daemon_start 1 kvd --data "$data" --tokens kvd.tokens --log-calls ${store_flags-} \
        --listen "ipc://$PWD/$data.sock" --peer-token-file kv-keeper.token "$@"
}

# Write the script that starts cluster member N, so that a user can restart it. Its peer
# address must survive a restart, so it can't use port 0.
cluster_write() {
    cat >"kvd-$1.sh" <<SCRIPT
cd '$PWD' && echo \$\$ >kvd-$1.pid
exec kvd --engine raft --data kv-$1 --tokens kvd.tokens \\
    --listen 'ipc://$PWD/kv-$1.sock' --log-calls \\
    --peer-listen tls+tcp://127.0.0.1:$((first_port + $1)) \\
    --peer-token-file kv-keeper.token --peer-tls-ca certs/kv/ca.pem \\
    --peer-tls-cert certs/kv/member.pem --peer-tls-key certs/kv/member.key
SCRIPT
}

# Print the peer address of member N.
cluster_address() {
    grep -o 'tls+tcp://[0-9.:]*' "kvd-$1.sh"
}

# Start all members. On the first start, also form the cluster.
cluster_start() {
    if [ ! -e founded ]; then
        rm -rf kv-1 kv-2 kv-3 # left by an interrupted first start
        first_port=$((10000 + $(od -An -N2 -tu2 /dev/urandom) % 20000))
        for n in 1 2 3; do
            cluster_write "$n"
        done
    fi
    for n in 1 2 3; do
        daemon_name=kvd-$n
        daemon_start 1 sh "kvd-$n.sh"
    done
    if [ ! -e founded ]; then
        set -- kvctl --address "$one" --token-file kv-keeper.token cluster
        "$@" found >/dev/null
        "$@" add "$two" >/dev/null
        "$@" add "$three" >/dev/null
        : >founded
    fi
}

store_start() {
    one=ipc://$PWD/kv-1.sock two=ipc://$PWD/kv-2.sock three=ipc://$PWD/kv-3.sock
    case $LEVEL in
    local) tls_kvd kvd --data kv ;;
    replica)
        kv=$one,$two,$three
        group_kvd 2 --role replica --of "$one,$three"
        group_kvd 3 --role replica --of "$one,$two"
        group_kvd 1 --role primary --ack semi-sync --replica "$two" \
            --replica "$three"
        ;;
    cache)
        tls_kvd kvd --data kv
        tls_kvd kvd-cache --cache-of "$kv" --cache-token-file kv-keeper.token \
            --cache-tls-ca certs/ca.pem --cache-tls-cert certs/client.pem \
            --cache-tls-key certs/client.key
        ;;
    raft)
        kv=$one,$two,$three
        cluster_start
        ;;
    etcd)
        etcd_cluster 3
        tls_kvd kvd --engine etcd --etcd "$etcd"
        ;;
    esac
    daemon_name=
}

# Print the command that restarts a process.
again() {
    echo "sh $PWD/$1.sh &"
}

# Print commands to try with this level of the store.
store_tips() {
    keeper="kvctl --token-file $PWD/kv-keeper.token"
    case $LEVEL in
    local)
        cat <<TEXT

The store is one server. If you kill it, the shop stops until you restart it,
but no data is lost:
  kill -KILL \$(cat $PWD/kvd.pid)
  petctl --timeout 2s list
  $(again kvd)
  petctl list
Administer it:
  $keeper doctor
  $keeper snapshot $PWD/backup
TEXT
        ;;
    replica)
        cat <<TEXT

The store is a primary and two replicas (semi-sync). Kill the primary and
promote a replica. Go shopping, then restart the old primary as a replica:
  $keeper members
  kill -KILL \$(cat $PWD/kvd-1.pid)
  $keeper promote
  $(again kvd-1)
A replica serves reads that accept stale data, and reports the data's age:
  kvctl --address $two --json range --prefix pet/ --limit 1 --max-age 1s
TEXT
        ;;
    cache)
        cat <<TEXT

The shop reaches the store through a cache. The cache serves reads that accept
stale data, and reports the data's age:
  kvctl --json get pet/cat-olive --max-age 1s
  $keeper doctor
Stop the store behind it, and watch the age grow:
  kill -STOP $(cat kvd.pid); kill -CONT $(cat kvd.pid)
TEXT
        ;;
    raft)
        cat <<TEXT

The store is a Raft cluster of three members, so two are a majority. In another
terminal, watch the leader and its followers:
  $keeper cluster watch
Kill any member, keep shopping, and restart it:
  kill -KILL $(cat kvd-1.pid)
  $(again kvd-1)
Transfer the leadership, then replace a member with a new one:
  $keeper cluster transfer
  $keeper cluster remove $(cluster_address 3)
  kill -KILL $(cat kvd-3.pid); rm -r $PWD/kv-3
  $(again kvd-3)
  $keeper cluster add $three
TEXT
        ;;
    etcd)
        cat <<TEXT

The store is in a cluster of three etcd members, so two are a majority. kvd
stores nothing itself. Kill any member, keep shopping, and restart it:
  kill -KILL \$(cat $PWD/etcd-1.pid)
  petctl list
  $(again etcd-1)
Administer it:
  $keeper doctor
TEXT
        ;;
    esac
}
