#!/bin/sh
# Fuzz the codec and JSON against af71b57d, which has no plans. Each pairing of its and today's
# generated code and library must give the same bytes, messages, errors and warnings.
#   [SEED=FIRST] [SEEDS=N] sh tests/released/codec.sh OUTPUT
# OUTPUT is build/release, with the plugin and librpcrt.a.
set -eu
# shellcheck source=tests/runner/evidence.sh
. "$(dirname "$0")/../runner/evidence.sh"

commit=af71b57d
top=$(cd "$(dirname "$0")/../.." && pwd)
if ! git -C "$top" cat-file -e "$commit^{commit}" 2>/dev/null; then
    echo "codec: skipped: this clone does not have commit $commit"
    exit 77
fi
sh "$top/tests/released/build.sh" "$commit" bin/protoc-gen-rpcrt lib/librpcrt.a
old=$(cd "${BUILD:-build}/released/$commit" && pwd)
output=$(cd "$1" && pwd)
dir=$(mktemp -d "$output/codec.XXXXXX")
finish() {
    last=$?
    keep_evidence "$last" "$dir"
    rm -rf "$dir"
    exit "$last"
}
trap finish EXIT
trap 'exit 130' INT TERM

fail() {
    echo "codec: $*" >&2
    exit 1
}

# Write the code of all messages to $dir/NAME/all.c, and put the library's objects into
# $dir/NAME.a, because librpcrt.a hides internal functions: prepare NAME OUTPUT
prepare() {
    ar rcT "$dir/$1.a" "$2"/obj/rpcrt/core/*.o "$2"/obj/rpcrt/text/*.o "$2"/obj/rpcrt/wire/*/*.o
    mkdir "$dir/$1"
    protoc -I"$top/tests/released/codec" --plugin="$2/bin/protoc-gen-rpcrt" --rpcrt_out="$dir/$1" \
        three.proto two.proto google/protobuf/struct.proto
    sh "$top/tests/codegen/editions/generate.sh" "$2/bin/protoc-gen-rpcrt" "$dir/$1" '' editions/shapes.proto
    printf '#include "%s.pb-c.c"\n' three two editions/shapes google/protobuf/struct >"$dir/$1/all.c"
}

# Build and run the cases, and compare with the first run: check NAME CODE SOURCES ARGUMENT...
check() {
    name=$1
    code=$dir/$2
    sources=$3/rpcrt
    shift 3
    "${CC:-gcc}" -std=c11 -D_GNU_SOURCE -I"$sources" -I"$sources/include" -I"$code" -o "$dir/cases" \
        "$top/tests/released/codec_cases.c" "$code/all.c" "$@" -lprotobuf-c -pthread
    "$dir/cases" "${SEED:-1}" "${SEEDS:-3000}" >"$dir/results" ||
        fail "$name: crashed after $(tail -n 1 "$dir/results")"
    # Two errors have been reworded since.
    sed -i 's/expected : after the name/no : behind the name/; s/: after the name/: behind the name/
        s/\(not UTF-8\), in the field [A-Za-z0-9_]*/\1/' "$dir/results"
    [ -e "$dir/expected" ] || cp "$dir/results" "$dir/expected"
    cmp -s "$dir/expected" "$dir/results" ||
        fail "$name: differs from $commit: $(diff "$dir/expected" "$dir/results" | head -n 6)"
    echo "codec: $name:$(cut -d' ' -f3 "$dir/results" | sort | uniq -c | tr -s ' \n' ' ')"
}

prepare old "$old/build/release"
prepare new "$output"
grep -q rpcrt__plan__ "$dir/new/three.pb-c.c" || fail 'the plugin reserves no plans'
for compiler in 'gcc -std=c99' 'clang -std=c99' 'g++ -x c++'; do
    $compiler -fsyntax-only -Wall -Werror -I"$top/rpcrt/include" -I"$dir/new" "$dir/new/three.pb-c.c"
done

check 'old code, old library' old "$old" "$dir/old.a"
check 'new code, old library' new "$old" "$dir/old.a"
check 'old code, new library' old "$top" "$dir/new.a"
check 'new code, new library' new "$top" "$dir/new.a"
# Without optimisation, the loops over blocks of varints use no vector instructions. ASan also
# checks that each plan fits its memory.
set -- "$top/rpcrt/core/arena.c"
for file in decode pack pack_measured pack_writer packable plan varint; do
    set -- "$@" "$top/rpcrt/wire/protobuf/$file.c"
done
for file in object print scan type write; do
    set -- "$@" "$top/rpcrt/wire/json/$file.c"
done
check 'portable, with sanitizers' new "$top" -U__SSE2__ -O0 -g1 -fsanitize=address,undefined \
    -fno-sanitize-recover=all "$@" "$dir/new.a"
