# `make clean` leaves the files in gen/ that the user has edited or written, whether or not their .proto is there.
# It names the edited ones each time, and removes them once the edits are undone.
proto v1/a.proto 'message M { int32 x = 1; }'
proto gone.proto 'message Gone {}'
proto mine.proto 'message Mine {}'
makefile Makefile 'PROTOS := v1/a.proto gone.proto'
quietly make
echo '/* edited */' | tee -a gen/v1/a.pb-c.h >>gen/gone.rpc.c
write gen/gone.actor.h '/* written by hand */'
protoc --rpcrt_out=gen mine.proto
ls gen/mine.* gen/gone.actor.h gen/gone.rpc.c gen/v1/a.pb-c.h >kept
rm gone.proto
makefile Makefile 'PROTOS := v1/a.proto'
quietly make
for _ in first second; do
    says '^rpcrt.mk: gen/gone.rpc.c stays' make clean
    grep -q '^rpcrt.mk: gen/v1/a.pb-c.h stays' said
    [ "$(grep -c stays said)" = 2 ]
    find gen ! -type d ! -name '*.sums' | sort | diff - kept
done

sed -i '$d' gen/gone.rpc.c
quietly make -B
make clean
rm gen/mine.* gen/gone.actor.h
rmdir gen
