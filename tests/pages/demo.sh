#!/bin/sh
# Run `make demo`'s script on a terminal, without its pauses.
#   LEVEL=local MODEL=calls sh tests/pages/demo.sh PROGRAMS
# shellcheck source=tests/runner/evidence.sh
. "$(dirname "$0")/../runner/evidence.sh"
PACE=0 exec /usr/bin/python3 -B tests/runner/terminal.py sh services/run/demo.sh "$1"
