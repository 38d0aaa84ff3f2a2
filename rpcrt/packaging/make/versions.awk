# Print a client library's version script, for library.mk.
#   awk -f versions.awk -v layout=COMMAND -v nm=COMMAND -v others=TEXT -v rest=VERSION HEADER...
#
# The symbols of each generated header get a version that is a checksum of that header and those
# that it includes. So one process can load two builds with different structs. Libraries that have
# the same code for a .proto still share its descriptors, whose addresses protobuf-c compares.
#
# layout prints the code of the headers that follow it. others identifies the installed libraries
# whose types this one uses. All other symbols get the version rest.

# Append a header to the list `closure`, and then those that it includes.
function visit(header,    line, status, included, n, i) {
    if (header in seen) {
        return
    }
    seen[header] = 1
    while ((status = getline line <header) > 0) {
        if (line == "#ifndef RPCRT_NO_IMPORTED_HELPERS") {
            getline line <header # as in layout.awk
        } else if (sub(/^#include "/, "gen/", line) && sub(/".*/, "", line)) {
            included[++n] = line
        }
    }
    close(header)
    if (status == 0) {
        closure = closure " " header
    } else if (header !~ /^gen\/(google|rpcrt|protobuf-c)\//) {
        uses_others = 1
    }
    for (i = 1; i <= n; i++) {
        visit(included[i])
    }
}

function version_of(header,    command, name) {
    split("", seen)
    closure = ""
    uses_others = 0
    visit(header)
    command = "{ " layout closure "; echo '" (uses_others ? others : "") "'; } | cksum"
    command | getline
    close(command)
    name = substr(header, length("gen/") + 1)
    gsub(/[^A-Za-z0-9]/, "_", name)
    return "ABI_" name "_" $1
}

function symbols_of(object,    command, symbols) {
    command = nm " -P -g " object
    while ((command | getline) > 0) {
        if ($1 ~ /^[A-Za-z][A-Za-z0-9_]*$/ && $2 ~ /^[BDGRST]$/) {
            symbols = symbols " " $1 ";"
        }
    }
    if (close(command) != 0) {
        print "rpcrt.mk: " command " has failed: set NM" | "cat >&2"
        exit 1
    }
    return symbols
}

BEGIN {
    for (arg = 1; arg < ARGC; arg++) {
        found = symbols_of(substr(ARGV[arg], 1, length(ARGV[arg]) - 1) "o")
        if (found != "") {
            print version_of(ARGV[arg]) " { global:" found " };"
        }
    }
    print rest " { global: *; };"
}
