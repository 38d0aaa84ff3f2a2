# shellcheck shell=sh disable=SC2034
# Helpers for the demo scripts, which source this file: print headings, show commands as a
# user would type them, and start and stop daemons.

case ${PACE:=4} in
*[!0-9.]*)
    echo "PACE=$PACE: expected a number of seconds" >&2
    exit 2
    ;;
esac

# Print a heading. On a terminal it is bold, and every heading but the first waits for
# PACE seconds, or until Enter is pressed, so that there is time to read.
heading() {
    if [ -t 1 ]; then
        [ -z "${shown-}" ] || pause
        shown=yes
        printf '\n\033[1m== %s\033[0m\n\n' "$1"
    else
        printf '\n== %s\n\n' "$1"
    fi
}

pause() {
    case $PACE in *[1-9]*) ;; *) return 0 ;; esac
    # Prompt only in the foreground: a background job that reads the terminal is stopped.
    read -r _ _ _ _ group _ _ front _ </proc/$$/stat
    if [ -t 0 ] && [ "$group" = "$front" ]; then
        printf '\nPress Enter, or wait %s s (PACE=SECONDS sets that, PACE=0: no pauses) ' "$PACE"
        # Read in the background, so that this shell handles signals at once.
        # BusyBox's timeout lacks the flag, and always leaves the command in the foreground.
        flag=--foreground
        timeout $flag 9 true 2>/dev/null || flag=
        bound timeout $flag "$PACE" head -n 1 </dev/tty >/dev/null &
        if wait "$!"; then
            printf '\033[A' # Enter has begun a new line
        fi
        printf '\r\033[K'
    fi
}

# Print each argument as a remark: a line that begins with "#".
note() {
    printf '# %s\n' "$@"
}

# Print a command as a user would type it.
say_command() {
    printf '$'
    say_words "$@"
}
say_words() {
    for word in "$@"; do
        case $word in
        *[!A-Za-z0-9_./:=@+,-]* | '') printf " '%s'" "$word" ;;
        *) printf ' %s' "$word" ;;
        esac
    done
    printf '\n'
}

# Print a command, and run it.
show() {
    say_command "$@"
    "$@"
}

# Print and run a command whose output has no final newline, and add one.
show_value() {
    say_command "$@"
    value=$("$@")
    printf '%s\n' "$value"
}

# Print and run a command that must fail with the RPC status number STATUS:
# show_refused STATUS COMMAND...
show_refused() {
    wanted=$1
    shift
    say_command "$@"
    code=0
    "$@" 2>&1 || code=$?
    expect "$((64 + wanted))" "$code"
    echo "(exit code 64 + $wanted)"
}

# Exit with an error unless two values are equal: expect WANTED GOT
expect() {
    if [ "$2" != "$1" ]; then
        echo "${0##*/}: expected '$1', got '$2'" >&2
        exit 1
    fi
}

# Execute a command that gets SIGTERM when this shell exits, even after `kill -9` or when
# the terminal is closed.
bound() {
    ! setpriv --pdeathsig TERM true 2>/dev/null || exec setpriv --pdeathsig TERM "$@"
    # Without util-linux, watch the command's parent instead. The watcher's folder in /proc
    # stays with this process, even if its id is used again.
    # shellcheck disable=SC2016 # the new shell expands it
    exec sh -c '(
        trap "" HUP
        cd /proc/$$ || exit
        while grep -qs "^PPid:.$PPID\$" status; do sleep 0.5; done
        ! grep -qs . status || kill $$
    ) </dev/null >/dev/null 2>&1 &
    exec "$@"' sh "$@"
}

# Start a daemon in the background, and wait until it listens on N addresses:
# daemon_start N COMMAND...
# Sets $pid and $addresses, and writes NAME.out, NAME.log and NAME.pid. NAME is
# $daemon_name or, by default, the command.
daemon_start() {
    n_listens=$1
    shift
    name=${daemon_name:-$1}
    : >"$name.out"
    bound "$@" >>"$name.out" 2>>"$name.log" &
    pid=$!
    echo "$pid" >"$name.pid"
    while [ "$(grep -c 'listening on' "$name.out")" -lt "$n_listens" ]; do
        if ! kill -0 "$pid" 2>/dev/null; then
            echo "${0##*/}: $name did not start: see $PWD/$name.log" >&2
            exit 1
        fi
        sleep 0.02
    done
    addresses=$(sed -n 's/.* listening on //p' "$name.out")
}

# Unless EXIT_CODE means success or Ctrl-C, pass a folder to the program in $ON_FAILURE, with
# which the tests save logs and stacks: on_failure EXIT_CODE FOLDER
on_failure() {
    [ "$1" -eq 0 ] || [ "$1" -eq 130 ] || "${ON_FAILURE:-:}" "$2" || true
}

# Send a signal to a daemon, wait until it exits, and set $code to its exit code. If the daemon
# has crashed, set $crashed to 1, which the script then exits with:
# daemon_stop NAME SIGNAL
daemon_stop() {
    code=0
    if [ -s "$1.pid" ]; then
        pid=$(cat "$1.pid")
        rm -f "$1.pid"
        kill "-$2" "$pid" 2>/dev/null || true
        { wait "$pid" || code=$?; } 2>/dev/null
        case $code in 132 | 134 | 135 | 136 | 139) # ILL, ABRT, BUS, FPE, SEGV
            echo "${0##*/}: $1 crashed with signal $((code - 128))" >&2
            crashed=1
            on_failure 1 "$PWD"
            ;;
        esac
        # "wait" doesn't cover a daemon that another shell has restarted.
        # Its ports and locks are free only after its last thread has ended.
        while grep -qs ') [^Z] ' "/proc/$pid"/task/*/stat; do
            sleep 0.05
        done
    fi
}
