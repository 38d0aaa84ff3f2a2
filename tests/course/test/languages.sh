# shellcheck shell=sh disable=SC2154,SC2016 # scripts for other shells
# For all.sh: Debian's languages compile and serve in the sandbox, and copies in them are found.
# Each server in languages/ replies "hello", so its report has to quote that. LANGUAGES selects some, by file.

# language FILE COMMENT BUILD RUN: hand in this server. RUN is followed by the port.
language() {
    case " ${LANGUAGES:-$1} " in *" $1 "*) ;; *) return ;; esac
    mkdir -p "polyglot/$1" "copied/$1"
    cp "$here/languages/$1" "polyglot/$1"
    [ -z "$3" ] || printf '#!/bin/sh\n%s\n' "$3" >"polyglot/$1/build"
    printf '#!/bin/sh\nexec %s "$2"\n' "$4" >"polyglot/$1/run"
    sed "s/[sS]erver/mine/g; s|\$| $2|" "$here/languages/$1" >"copied/$1/$1"
    # These files are too short for a report, so compare what it would compare.
    PYTHONPATH=$top/tests/course python3 -B -c 'import alike, pathlib, sys
first, second = (alike.runs_of(pathlib.Path(name)) for name in sys.argv[1:])
sys.exit(not first or first != second)' "polyglot/$1/$1" "copied/$1/$1" >out 2>&1 || fail "a copy of $1 looks different"
}

language server.rb '# mine' '' 'ruby server.rb'
language server.pl '# mine' '' 'perl server.pl'
language server.cs '// mine' 'mcs server.cs' 'mono server.exe'
language server.ml '(* mine *)' 'ocamlfind ocamlopt -package unix -linkpkg server.ml -o server' ./server
language Server.java '// mine' 'javac Server.java' 'java Server'
language server.R '# mine' '' 'Rscript server.R'
language server.lua '-- mine' '' 'lua5.4 server.lua'
language server.hs '-- mine' 'ghc server.hs' ./server
language server.exs '# mine' '' 'elixir server.exs'
language server.pas '{ mine }' 'fpc server.pas' ./server
language server.rkt '; mine' '' 'racket server.rkt'
language server.rs '// mine' 'rustc server.rs' ./server
language server.kt '// mine' 'kotlinc server.kt -include-runtime -d server.jar' 'java -jar server.jar'
language server.scala '// mine' 'scalac server.scala' 'scala Server'
language server.clj '; mine' '' 'clojure server.clj'

if has_sandbox; then
    printf '%s\n' 'payment 1 20' 'limit runs 1' >polyglot.plan
    for group in polyglot/*; do
        mkdir alone
        mv "$group" alone
        mark 0 polyglot.plan alone
        has "alone-marks/groups/${group#*/}.txt" '^    hello$'
        rm -r alone alone-marks
        echo "course: ${group#*/} serves"
    done
else
    echo "course: skipped marking: $(cat out)"
fi
