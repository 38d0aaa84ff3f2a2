# shellcheck shell=sh disable=SC2034
# A terminal, for scripts that are its user (read with "."). All happens below $dir, which
# they remove; temporary files of what runs there are in $dir/tmp.
dir=$(mktemp -d)
mkdir "$dir/tmp"
mkfifo "$dir/keys"
: >"$dir/text"
terminal=

fail() {
    echo "${0##*/}: $*" >&2
    tail -n 20 "$dir/text" >&2
    exit 1
}

# Run a command on a new one. $dir/text has what is to be read there, and fd 3 is the keyboard.
terminal_open() {
    : >"$dir/text"
    TMPDIR=$dir/tmp script -qefc "$1" "$dir/text" <"$dir/keys" >/dev/null 2>&1 &
    terminal=$!
    exec 3>"$dir/keys"
}

# await OTHERWISE COMMAND...: until the command succeeds
await() {
    otherwise=$1
    tries=0
    shift
    until "$@" 2>/dev/null; do
        tries=$((tries + 1))
        [ "$tries" -le 1200 ] || fail "$otherwise"
        sleep 0.1
    done
}

# All servers that have a file with their pid in a folder below $dir/tmp: nothing may be left
# of them once COMMAND has ended them.
leaves_nothing() {
    pids=$(cat "$dir"/tmp/*/*.pid)
    "$@"
    await 'files stay behind' rmdir "$dir/tmp"
    for pid in $pids; do
        ! kill -0 "$pid" 2>/dev/null || fail "process $pid stays behind"
    done
    mkdir "$dir/tmp"
}
