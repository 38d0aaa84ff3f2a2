#!/bin/sh
# Give a lesson: show its page as far as the question, run its commands, say whether
# the claim is true, and show the rest.
#   sh tests/lessons/lesson.sh BUILT [N]
# BUILT has the programs, in bin/ and lessons/. Without N the lessons are listed.
#
# A page is Markdown. The commands are the block under "## See". One that ends in "&"
# and writes into a file is a server: the next waits until it has written a line
# there. The last command checks the claim: its exit code is 0 if that is true, and 1
# if not. If a false claim means that the reader has solved the exercise, a section "## If it is
# false" before "## Why" is shown in the place of all that follows. Where a person sits at a terminal, the question is waited for.
#
# Exit code: 0 the claim is true, 1 it is false, 2 it could not be checked. At a terminal
# it is 0 for a false one, too.
set -u

lessons=$(cd "$(dirname "$0")" && pwd)
built=$(cd "$1" 2>/dev/null && pwd)
number=${2:-}

list() {
    cat <<'END'
Lessons on distributed programs, a few minutes each:

END
    cat "$lessons"/[0-9]*/README.md | sed -n 's/^# \([0-9]*\)\. /\1 /p' | while read -r n title; do
        printf '  make lesson N=%-3s %s\n' "$n" "$title"
    done
}

page_of() {
    ls "$lessons/$1"-*/README.md "$lessons/0$1"-*/README.md 2>/dev/null
}

# section FROM TO: the page from one heading of "## " on, and before another.
section() {
    awk -v from="## $1" -v to="## $2" '
        BEGIN { on = from == "## " }
        $0 == to || (on && $0 == "## If it is false") { exit }
        on
        $0 == from { on = 1 }' "$page"
}

# Markdown for a terminal: drawings and commands are moved in, paragraphs filled up.
show() {
    awk -v bold="$bold" -v plain="$plain" '
        # Of a link, text and file are left.
        function inline(s, part, at, n, pieces) {
            while (match(s, /\[[^]]*\]\([^)]*\)/)) {
                part = substr(s, RSTART + 1, RLENGTH - 2)
                at = index(part, "](")
                sub(/^[^\/]*\]\((\.\.\/)*/, "", part)
                s = substr(s, 1, RSTART - 1) substr(s, RSTART + 1, at - 1) \
                    " (" part ")" substr(s, RSTART + RLENGTH)
            }
            while (sub(/\*\*/, bold, s) && sub(/\*\*/, plain, s)) { }
            # Drop the asterisks of italics, but keep those between backticks.
            n = split(s, pieces, "`")
            s = ""
            for (at = 1; at <= n; at++) {
                if (at % 2) { gsub(/\*/, "", pieces[at]) }
                s = s (at > 1 ? "`" : "") pieces[at]
            }
            return s
        }
        # The words that were gathered, in lines of up to 78 characters.
        function flush(n, words, i, line, width, w) {
            n = split(inline(text), words, / +/)
            line = indent
            width = length(indent)
            for (i = 1; i <= n; i++) {
                w = words[i]
                gsub(/\033\[[0-9]*m/, "", w)
                if (i > 1 && width + 1 + length(w) > 78) {
                    print line
                    line = hang words[i]
                    width = length(hang w)
                } else {
                    line = line (i > 1 ? " " : "") words[i]
                    width += (i > 1) + length(w)
                }
            }
            if (n > 0) print line
            text = indent = hang = ""
        }
        /^```/ { flush(); code = !code; next }
        code { print "    " $0; next }
        /^#/ { flush(); sub(/^#+ /, ""); print bold $0 plain; next }
        /^$/ { flush(); print ""; next }
        /^- / { flush(); indent = "  "; hang = "    " }
        { text = text (text == "" ? "" : " ") $0 }
        END { flush() }'
}

# Where a person is, wait for a line, and keep it as the answer.
answer=
ask() {
    if [ -t 0 ] && [ -t 1 ]; then
        printf '%s' "$1"
        read -r answer || answer=
    fi
}

# For pages: where NAME: the address that a server has written into NAME.log.
where() {
    sed -n '1s/.* //; 1p' "$1.log"
}

servers=
outcome=
finish() {
    code=${outcome:-$?}
    trap '' INT TERM
    # Let the tests save logs and stacks.
    [ "$code" -eq 0 ] || "${ON_FAILURE:-:}" "$folder"
    for server in $servers; do
        kill -9 "$server" 2>/dev/null
    done
    wait
    cd / && rm -rf "$folder"
    exit "$code"
}

# await FILE: a server that was just started writes where it is.
await() {
    tries=0
    until [ -s "$1" ]; do
        tries=$((tries + 1))
        if [ "$tries" -gt 3000 ] || ! kill -0 "$!" 2>/dev/null; then
            echo "lesson: no server: $line" >&2
            exit 2
        fi
        sleep 0.01
    done
}

# Each command is written as one would type it, then run in this shell.
run() {
    code=2
    while IFS= read -r line <&3; do
        while [ "${line%\\}" != "$line" ] && IFS= read -r more <&3; do
            line=$(printf '%s\n%s' "$line" "$more")
        done
        [ -z "$line" ] || printf '%s$ %s%s\n' "$bold" "$line" "$plain"
        case $line in
        '') echo ;;
        *'&' | *'& '[a-z]*=\$!)
            eval "$line"
            servers="$servers $!"
            await "$(printf '%s' "$line" | sed -n 's/.*>\([a-z0-9.]*\) &.*/\1/p')"
            ;;
        *)
            eval "$line" </dev/null
            code=$?
            ;;
        esac
    done
    return "$code"
}

if [ -z "$number" ]; then
    list
    exit 0
fi
page=$(page_of "$number")
if [ ! -e "$page" ]; then
    echo "lesson: there is no lesson $number; make lesson lists them" >&2
    exit 2
fi
bold=
plain=
if [ -t 1 ]; then
    bold=$(printf '\033[1m')
    plain=$(printf '\033[0m')
fi
folder=$(mktemp -d "$built/lesson.XXXXXX")
trap finish EXIT
trap 'exit 130' HUP INT TERM
PATH=$(dirname "$page"):$built/lessons:$built/bin:$PATH
cd "$folder" || exit 2

section '' See | show
ask 'Your answer, or just Enter: '
section See Why | awk '/^```/ { on = !on; next } on' >commands
run 3<commands 2>&1
code=$?
case $code in
0) verdict=true ;;
1) verdict=false ;;
*) verdict='could not be checked' code=2 ;;
esac
section See Why | sed "1,/^\`\`\`\$/d; \$ s/\$/ **-> ${verdict}**/" | show
echo
right=$(section Why '' | sed -n 's/^\*\*\([a-z]\)\.\*\*.*/\1/p')
case $answer in
'') ;;
"$right" | "$right)") printf 'You said %s, and so it is.\n' "$right" ;;
*) printf 'You said %s. It is %s.\n' "$answer" "$right" ;;
esac
solved=$(section 'If it is false' Why)
if [ "$code" -eq 1 ] && [ -n "$solved" ]; then
    echo "$solved" | show
else
    ask 'Enter tells why. '
    echo "## Why
$(section Why '')" | show
fi
if [ -e "$(page_of $((number + 1)))" ]; then
    printf '\nThe next one: make lesson N=%s\n' $((number + 1))
fi
outcome=$code
# Who has changed the program knows why the claim is false: make need not call it an error.
[ "$code" -ne 1 ] || [ ! -t 0 ] || [ ! -t 1 ] || outcome=0
