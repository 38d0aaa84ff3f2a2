#!/bin/sh
# Run the commands of rpcrt/docs/schemas.md, which need Buf. Then find a breaking change against a
# running server, with grpcurl.
#   sh tests/interop/evolution.sh PREFIX
set -eu
cd "$(dirname "$0")/../.."
BUILD=$(cd "${BUILD:-build}" && pwd)
export BUILD
sh tests/interop/clients/setup.sh node
# shellcheck source=tests/interop/find_grpcurl.sh
. tests/interop/find_grpcurl.sh
find_grpcurl || exit 77
unset http_proxy https_proxy grpc_proxy all_proxy HTTP_PROXY HTTPS_PROXY ALL_PROXY
page=$BUILD/interop/schemas.txt
cat rpcrt/docs/schemas.md - >"$page" <<'END'
```
$ grpcurl -plaintext -protoset-out running.binpb $(cut -d/ -f3 address) describe hello.Hello >/dev/null
$ sed -i 's/string text = 1;/string text = 2;/' hello.proto
$ protoc $flags -o new.binpb hello.proto
$ buf breaking new.binpb --against running.binpb || echo "exit code $?"
hello.proto:23:1:Previously present field "1" with name "text" on message "GreetReply" was deleted without reserving the name "text".
hello.proto:23:1:Previously present field "1" with name "text" on message "GreetReply" was deleted without reserving the number "1".
exit code 100
```
END
BUF_CACHE_DIR=$BUILD/interop/buf-cache PATH=$BUILD/interop/node_modules/.bin:$PATH \
    sh tests/pages/readme.sh "$1" "$(realpath --relative-to=. "$page")"
