#!/bin/sh
# Check the types of sources in Python, or with "node" of the clients in
# JavaScript. A check needs none, what it stands on does.
#   sh tests/interop/clients/types.sh [node]
set -eu
here=$(cd "$(dirname "$0")" && pwd)
mkdir -p "${BUILD:=$here/../../../build}/interop"
out=$(cd "$BUILD/interop" && pwd)
if [ "${1-}" = node ]; then
    sh "$here/setup.sh" node
    exec "$out/node_modules/.bin/tsc" -p "$out/node/tsconfig.json"
fi
for folder in "$here/python" "$here/../../examples" "$here/../../bench" \
    "$here/../../lessons" "$here/../../course" "$here/../../kv/alarms" \
    "$here/../../evolution" "$here/../../rpcrt/http/routes" "$here/../../codegen/routes" \
    "$here/../../rpcrt/wire/random-codec" \
    "$here/../../../rpcrt/packaging/man" "$here/../../../rpcrt/packaging/site"; do
    (cd "$folder" && mypy --cache-dir "$out/mypy" .)
done
(cd "$here/../../runner" && mypy --strict --cache-dir "$out/mypy" run.py evidence.py \
    ../lint/compile_commands.py ../lint/phrases.py ../lint/pointers.py ../rpcrt/callbacks/kinds.py ../lint/tidy.py ../codegen/schemas.py ../pages/docs.py ../pages/call_path.py \
    ../packaging/checksums.py ../packaging/upgrades.py ../pages/idl_*.py ../released/idl.py ../released/once.py ../rpcrt/client/once/model.py \
    ../interop/nginx_module.py)
(cd "$here/../../packaging/histories" && mypy --strict --cache-dir "$out/mypy" .)
(cd "$here/../../bindings" && example=../../rpcrt/examples/foreign/binding.py &&
    mypy --strict --cache-dir "$out/mypy" . "$example" && pyflakes3 . "$example")
(cd "$here/../../rpcrt/server/loads" && mypy --strict --cache-dir "$out/mypy" .)
(cd "$here/../operation" && mypy --strict --cache-dir "$out/mypy" . && pyflakes3 .)
(cd "$here/../../scale" && mypy --strict --cache-dir "$out/mypy" .)
(cd "$here/../../course" && MYPYPATH=solutions mypy --strict --cache-dir "$out/mypy" handout/start)
(cd "$here/../../failures" && MYPYPATH=../kv/alarms mypy --strict --cache-dir "$out/mypy" .)
(cd "$here/../../torture" && mypy --cache-dir "$out/mypy" . ../runner/evidence.py && pyflakes3 .)
