# No build and no `make clean` removes an edited file. Edited code of a renamed file stops the
# build, because its headers would be used with the new descriptors.
proto v1/a.proto 'message M { int32 x = 1; }'
proto gone.proto 'message Gone {}'
# shellcheck disable=SC2016 # make expands it
makefile Makefile 'PROTOS := $(wildcard *.proto v1/*.proto)'
quietly make
echo '/* edited */' | tee -a gen/v1/a.pb-c.h >>gen/gone.rpc.c
rm gone.proto
says 'gen/gone.rpc.c was edited' make
quietly make -q
mv v1/a.proto v1/b.proto
fails 'gen/v1/a.pb-c.h was edited' make
make clean
make clean
present gen/v1/a.pb-c.h gen/gone.rpc.c
fails 'gen/v1/a.pb-c.h was edited' make
rm gen/v1/a.* gen/gone.*
quietly make
make clean
absent gen
