# A build and `make clean` rename an edited file instead of removing it. So the edit isn't lost, no source
# can use an old header, and a project whose rules or formatter rewrite gen/ goes on building.
proto v1/a.proto 'message M { int32 x = 1; }'
proto gone.proto 'message Gone {}'
# shellcheck disable=SC2016 # make expands it
makefile Makefile 'PROTOS := $(wildcard *.proto v1/*.proto)'
quietly make
echo '/* edited */' | tee -a gen/v1/a.pb-c.h >>gen/gone.rpc.c
rm gone.proto
make -n
absent gen/gone.rpc.c.edited
says 'gen/gone.rpc.c.edited' make
quietly make -q
mv v1/a.proto v1/b.proto
says 'gen/v1/a.pb-c.h.edited' make
absent gen/v1/a.*.[ch] gen/gone.*.[ch]
echo '/* edited */' >>gen/v1/b.rpc.h
says 'gen/v1/b.rpc.h.edited' make clean
quietly make
quietly make clean
for file in v1/a.pb-c.h gone.rpc.c v1/b.rpc.h; do
    grep -q edited "gen/$file.edited"
    rm "gen/$file.edited"
done
make clean
absent gen
