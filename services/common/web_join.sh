#!/bin/sh
# Write a JavaScript module as a page serves it, to standard output.
#   sh services/common/web_join.sh MAIN FILE
# MAIN gets the code of all modules that it imports, so a distant browser needs one request
# instead of one per module. Each bundled module then only re-exports MAIN, so that modules
# that are loaded on demand can still import it. Any other FILE stays as it is.
#
# The script matches lines and doesn't parse JavaScript. An import must be one line,
# `import { a, b } from "./c.js";`. An export must be a function, a class or one constant, and
# its name must be unique among the joined modules.
set -eu
awk -v main="$1" -v wanted="$2" '
function fail(text) {
    print "web_join.sh: " text >"/dev/stderr"
    exit 2
}

# Append a module to `joined`, after the modules that it imports. Each has its own scope.
function join(file,    line, body, names, words, n, got) {
    if (state[file] == "open") fail(file ": its imports form a cycle")
    if (state[file] == "done") return
    state[file] = "open"
    while ((got = (getline line <file)) > 0) {
        if (line ~ /^import [{][A-Za-z0-9_, ]*[}] from "[.]\/[a-z]*[.]js";$/ && line !~ / as /) {
            split(line, words, "\"")
            join(folder substr(words[2], 3))
        } else if (line ~ /^export (async function[*]?|function[*]?|class|const) /) {
            sub(/^export /, "", line)
            split(line, words, /[^A-Za-z0-9_]+/)
            n = words[1] == "async" ? 3 : 2
            names = names " " words[n] ","
            body = body line "\n"
        } else if (line ~ /^export [{][A-Za-z0-9_, ]*[}];$/ && line !~ / as /) {
            continue # the line only re-exports imported names
        } else if (line ~ /^(import|export) /) {
            fail(file ": unsupported form: " line)
        } else if (line !~ /^\/[*][*] [^*]*[*]\/$/) { # leave out one-line JSDoc, to save bytes
            body = body line "\n"
        }
    }
    if (got < 0) fail(file ": cannot read it")
    close(file)
    state[file] = "done"
    if (file != main) body = "export const {" names " } = (() => {\n" body "return {" names " };\n})();\n"
    else body = "{\n" body "}\n"
    joined = joined "// ---- " substr(file, length(folder) + 1) "\n" body
}

BEGIN {
    folder = main
    sub(/[^\/]*$/, "", folder)
    join(main)
    if (wanted == main) printf "%s", joined
    else if (wanted in state) print "export * from \"./" substr(main, length(folder) + 1) "\";"
    else while ((getline line <wanted) > 0) print line
}'
