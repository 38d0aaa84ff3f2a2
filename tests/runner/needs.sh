#!/bin/sh
# Find the optional packages that this machine lacks, and print the variables for `make run-tests`.
#   sh tests/runner/needs.sh GROUP...
# The groups are those of .ci/packages. Commas separate the words of each variable:
#   TEST_GROUPS   the groups, whose required packages the build's check looks for
#   TEST_EXTRAS   the optional packages that are missing
#   TEST_WITHOUT  GROUP:PACKAGE for each of those without which suites.sh skips the group's suites
set -eu

groups=$* extras='' without=''

# wants GROUP PACKAGE COMMAND...: succeed, and note the package, if the group is selected and the
# command fails.
wants() {
    case " $groups " in *" $1 "*) ;; *) return 1 ;; esac
    package=$2
    shift 2
    ! "$@" >/dev/null 2>&1 && extras=$extras,$package
}
# The group's suites can't run without the package.
needs() {
    ! wants "$@" || without=$without,$1:$2
}
# The suites run anyway, but do less: helps TEXT GROUP PACKAGE COMMAND...
helps() {
    text=$1
    shift
    ! wants "$@" || echo "test: skipped for want of $2: $text" >&2
}

needs c++ g++ g++ --version
needs clang clang-22 clang-22 --version
needs curl curl curl --version
needs grpcio python3-grpcio /usr/bin/python3 -c 'import grpc'
needs grpcio python3-protobuf /usr/bin/python3 -c 'import google.protobuf'
helps 'the test in a Turkish locale' locales locales sh -c 'localedef --version && ls /usr/share/i18n/locales/tr_TR*'
helps "a network of its own for old clusters' ports" iproute iproute2 command -v ip
helps "two tests with OpenSSL's server" unit coreutils command -v stdbuf
helps 'the stacks of failed tests' unit elfutils eu-stack --version
[ -z "$without" ] || echo "test: skipped for want of$(echo "$without" | sed 's/,[^:]*:/ /g'): their suites" >&2

echo "TEST_GROUPS=$(echo "$groups" | tr ' ' ,) TEST_EXTRAS=${extras#,} TEST_WITHOUT=${without#,}"
