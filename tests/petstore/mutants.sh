#!/bin/sh
# Prove that the purchase tests would notice: break one step of the sale on
# purpose, build the daemons, and see the tests fail.
#   sh tests/petstore/mutants.sh BUILD TESTS [MUTANT...]
# BUILD is a build folder with sanitizers' variant asan, TESTS the test program
# of tests/petstore/purchase. Everything happens in BUILD/mutants. Ends with "N caught,
# M missed"; the exit code tells.
# shellcheck disable=SC2016 # expressions are perl's
set -u

build=$(cd "$1" && pwd)
tests=$2
shift 2
wanted=" $* "
tree=$build/mutants
caught=0
missed=0

# The tree as it is, with what was built of it, in $tree.
renew() {
    for folder in Makefile codegen idl rpcrt services clients tests .ci; do
        rm -rf "${tree:?}/$folder"
        cp -rp "$folder" "$tree/$folder"
    done
}

# make_daemons FILE: the mutant's object is dated back. Otherwise it would stay in the daemons of
# the next run, and all mutants would be caught for it.
make_daemons() {
    make -C "$tree" --no-print-directory BUILD=build VARIANT=asan \
        build/asan/bin/paymentd build/asan/bin/petstored >"$tree/log" 2>&1
    made=$?
    touch -c -t 200001010000 "$tree/build/asan/obj/${1%.c}.o"
    return "$made"
}

# mutant NAME FILE PERL: in FILE the expression must change something.
mutant() {
    if [ "$wanted" != '  ' ] && [ "${wanted#* "$1" }" = "$wanted" ]; then
        return
    fi
    cp -p "$2" "$tree/$2"
    perl -0pi -e "$3" "$tree/$2"
    if cmp -s "$2" "$tree/$2"; then
        echo "$1: the expression fits nothing in $2" >&2
        missed=$((missed + 1))
        return
    fi
    if ! make_daemons "$2"; then
        cat "$tree/log" >&2
        missed=$((missed + 1))
    elif PAYMENTD=$tree/build/asan/bin/paymentd \
        PETSTORED=$tree/build/asan/bin/petstored BUILD=$build \
        timeout -k 10 900 "$tests" >"$tree/log" 2>&1; then
        printf '%-28s missed\n' "$1"
        missed=$((missed + 1))
    else
        why=$(sed 's/\x1b\[[0-9;]*m//g' "$tree/log" |
            sed -n 's/^.*\.c:[0-9]*: Assertion Failed.*//; s/^\[----\]   *//p' |
            sed -n 1,3p | tr '\n' ' ' | cut -c1-90)
        printf '%-28s caught  %s\n' "$1" "$why"
        caught=$((caught + 1))
    fi
    cp -p "$2" "$tree/$2"
}

done_without() { # STATE: an answer nobody gave
    printf '%s' "s/(if \\(state == \\w+AUTHORIZING)/if (state == PETSTORE__V1__ORDER_STATE__$1) {\
saga->result = (struct shop_result){.kind = SHOP_RESULT_DONE, .captured = true};} else \$1/"
}

mkdir -p "$tree/build"
renew
if [ ! -d "$tree/build/asan" ]; then
    cp -rp "$build/gen" "$build/host" "$build/asan" "$tree/build/" 2>/dev/null
fi
cp -rpu "$build/nng-src" "$build/llhttp" "$tree/build/" 2>/dev/null

saga=services/petstore/saga.c
ask=services/petstore/saga_call.c
record=services/petstore/saga_record.c
state=services/petstore/order_state.c

mutant pays-without-charge "$ask" "$(done_without AUTHORIZING)"
mutant cancels-without-void "$ask" "$(done_without CANCELLING)"
mutant gives-back-nothing "$ask" "$(done_without REFUNDING)"
mutant forgets-what-was-asked "$saga" \
    's/return shop_saga_give_up\(saga\);/return follow(saga, SHOP_EVENT_UNREACHED);/'
mutant keeps-cancelled-pets "$state" \
    's/(case STATE\(CANCELLED\):\n    case STATE\(REFUNDED\):\n        return PETSTORE__V1__PET_STATUS__)AVAILABLE/$1SOLD/'
mutant forgets-open-orders "$record" \
    's/common_put\(saga->work, open_key, NULL\);/common_delete(saga->work, open_key);/'
mutant expects-no-pet "$record" \
    's/    common_expect\(saga->work, record\);\n//'
mutant voids-nothing-in-advance services/payment/void.c \
    's/    pay_once_put\(&job->call, &job->authorize, id\);\n//'
mutant books-one-side services/payment/books.c \
    's/debit->debits_posted = debits;//'

echo "$caught caught, $missed missed"
[ "$missed" -eq 0 ] && [ "$caught" -gt 0 ]
