#!/bin/sh
# Four made-up groups, to rehearse with. They are our solutions, with faults put in.
#   sh tests/course/sample.sh groups FOLDER        write their hand-ins
#   sh tests/course/sample.sh serve FILE MARKET    run the servers of red, green and blue until Ctrl-C,
#                                                  for the market at that address, and list them in FILE
set -eu
tests=$(cd "$(dirname "$0")/.." && pwd)

# change FILE SED-SCRIPT
change() {
    sed "$2" "$1" >"$1.new"
    if cmp -s "$1" "$1.new"; then
        echo "sample.sh: $1 has nothing like '$2'" >&2
        exit 1
    fi
    cat "$1.new" >"$1"
    rm "$1.new"
}

groups() {
    mkdir -p "$1"
    cd "$1"
    for group in red green blue white; do
        mkdir "$group"
        cp "$tests"/course/solutions/*.py "$tests/examples/payment.py" "$tests/examples/raft.py" \
            "$tests/contract/stores.py" "$group"
        rm "$group"/raft_*.py "$group/agreed.py"
        change "$group/stores.py" 's/"127.0.0.1", 0/"127.0.0.1", int(sys.argv[2 + copies.index(each)])/'
        cat >"$group/run" <<'END'
#!/bin/sh
part=$1
shift
case $part in
payment) if [ $# -eq 1 ]; then exec python3 payment.py "$@"; else exec python3 bank.py "$@"; fi ;;
petstore) exec python3 shop.py "$@" ;;
together) exec python3 stores.py right "$@" ;;
*) exec python3 "$part.py" "$@" ;;
esac
END
        chmod +x "$group/run"
    done
    # Red's servers don't copy deletions, and its shop retries with a new idempotency key.
    change red/run 's/right/undeleted/'
    change red/shop.py 's/\["idempotencyKey"\] = key/["idempotencyKey"] = secrets.token_hex(16)/'
    # Its actors resend nothing after a crash. The others haven't begun theirs.
    cp "$tests/examples/actors.py" red
    change red/actors.py 's/if turn.event != "receive":/if turn.event == "time":/'
    for group in green blue white; do cp "$tests/lessons/21-own-actors/actors.py" "$group"; done
    # Its payment service rejects unknown tokens, as level 5 demands.
    change red/payment.py 's/or not who:/or who not in ("shop", "other", "operator"):/'
    # Green has red's Raft with other names, and it forgets its vote in a crash.
    change green/raft.py 's/Member/Node/g; s/self\.outbox/self.mail/g; s/\bevent\b\([^"]\)/e\1/g
s/\bmessage\b\([^"]\)/m\1/g; s/  # .*//; s/"save": self.save/"save": False/'
    # Its store doesn't count versions, and its payment service doesn't remember a Capture.
    change green/payment.py 's/if key not in self.done:/if key not in self.done or method == "Capture" and self.done[key][0] == asked:/'
    change green/kv.py 's/old\["version"\] + 1/1/'
    # Under faults, green's servers read their own copies, and blue's keep everything at server 1.
    change green/member.py 's/^        call, seen = .*/&\n        if method is kv.METHODS["Range"]:\
            with proposer:\n                return run(saved["state"], method, request, headers)[1]/'
    change blue/member.py 's/in PORTS:$/in PORTS[:1]:/; s/^MAJORITY = .*/MAJORITY = 1/'
    # Red's cache forgets that a DeleteRange is a change.
    change red/cache.py 's/if method == "Load"/if method in ("Load", "DeleteRange")/'
    # Blue's payment service takes a cent too much, and its Raft is in Java. The JVMs skip their
    # optimizing compiler, which would double the time of these short runs.
    change blue/payment.py 's/card\["posted"\] -= minor/& + 1/'
    rm blue/raft.py
    cp "$tests/course/solutions/Raft.java" blue
    change blue/run '/^petstore/i raft) exec java -XX:TieredStopAtLevel=1 -cp /usr/share/java/gson.jar:. Raft ;;'
    printf '#!/bin/sh\nexec javac -J-XX:TieredStopAtLevel=1 -cp /usr/share/java/gson.jar Raft.java\n' >blue/build
    # White's payment service is in C. Its build names the standard, because compilers' defaults differ.
    rm white/payment.py
    cp "$tests/course/solutions/payment.c" white
    change white/run 's|python3 payment.py|./payment|'
    printf '#!/bin/sh\nexec cc -std=gnu17 -O2 -pthread -o payment payment.c -ljansson\n' >white/build
    # White hasn't begun its Raft.
    cp "$tests/lessons/17-own-raft/raft.py" white
}

# Run fresh copies, because there is no sandbox here and the teacher's folder may hold real hand-ins.
serve() {
    list=$(realpath "$1")
    dir=$(mktemp -d)
    folder=$dir/groups
    (groups "$folder")
    # shellcheck source=services/run/show.sh
    . "$tests/../services/run/show.sh"
    addresses= # of what daemon_start has started last
    trap 'cat "$dir"/*.pid | xargs kill 2>/dev/null; wait; rm -rf "$dir"' EXIT
    trap 'exit 0' HUP INT TERM
    cd "$dir"
    export PYTHONDONTWRITEBYTECODE=1
    for group in red green blue; do
        daemon_name=$group-payment daemon_start 1 env -C "$folder/$group" ./run payment 0
        payment=http:${addresses#*:}
        daemon_name=$group-kv daemon_start 1 env -C "$folder/$group" ./run kv 0
        daemon_name=$group-shop daemon_start 1 env -C "$folder/$group" \
            ./run petstore 0 "$addresses" "$2" "$group"
        echo "$group $addresses $payment" >>list
    done
    cat list >"$list"
    echo "The servers of red, green and blue are running, until Ctrl-C."
    wait
}

case $#:${1-} in
2:groups) groups "$2" ;;
3:serve) serve "$2" "$3" ;;
4:serve) serve "$3" "$4" ;; # a folder before FILE is accepted, and ignored
*)
    echo 'usage: sample.sh groups FOLDER | serve FILE MARKET' >&2
    exit 2
    ;;
esac
