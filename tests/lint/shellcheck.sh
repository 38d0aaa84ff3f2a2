#!/bin/sh
# Lint the project's shell scripts.
set -eu
cd "$(dirname "$0")/../.."
find . .ci/install .ci/run .ci/without-servers \( -path ./build -o -path ./.git \) -prune -o \
    -type f \( -name '*.sh' -o -path '.ci/*' \) -exec shellcheck -s sh {} +
