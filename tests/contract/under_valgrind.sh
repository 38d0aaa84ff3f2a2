#!/bin/sh
# Run a criterion program under valgrind's memcheck. The library then reuses no memory, which takes
# other paths than its build with AddressSanitizer does.
#   sh tests/contract/under_valgrind.sh PROGRAM [ARGUMENT...]
set -eu
program=$1
shift
# Each test is a process of its own, and reading the debug information would take most of its time.
stripped=$program.valgrind.$$
trap 'rm -f "$stripped"' EXIT
strip --strip-debug -o "$stripped" "$program"
valgrind -q --trace-children=yes --trace-children-skip='/bin/*,/usr/bin/*' --fair-sched=yes \
    --error-exitcode=9 --exit-on-first-error=yes "$stripped" --verbose "$@"
