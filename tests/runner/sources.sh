#!/bin/sh
# Print the entries of this machine's apt as those of a release of Debian: mirrors have several.
#   sh tests/runner/sources.sh SUITE
set -eu

here=bookworm
# shellcheck disable=SC2016 # apt expands it
apt-get indextargets --format 'deb $(REPO_URI) $(RELEASE) $(COMPONENT)' 'Identifier: Packages' |
    awk -v here="$here" -v suite="$1" '
        sub("^" here, suite, $3) && !seen[$0]++ { print; n++ }
        END { exit n == 0 }' || {
    echo "sources: this machine's apt knows no entry of $here" >&2
    exit 1
}
