# Two makefiles in one folder build a library each, and leave each other's code alone.
proto common.proto 'package common; message C {}'
for name in a b; do
    proto $name.proto "package $name; import \"common.proto\"; message M { common.C c = 1; }"
    makefile $name.mk "CLIENT_LIBRARY := $name" "PROTOS := $name.proto"
    quietly make -f $name.mk
done
program app.c 'a__m__descriptor.n_fields == b__m__descriptor.n_fields' a.client.h b.client.h
# shellcheck disable=SC2046,SC2086 # these are lists of flags
cc $CFLAGS -o app app.c -Igen liba.a libb.a $(pkg-config --cflags --libs rpcrt)
./app

# An import's code stays until neither needs it.
proto a.proto 'package a; message M {}'
quietly make -f a.mk
present gen/common.pb-c.h
proto b.proto 'package b; message M {}'
quietly make -f ./b.mk
absent gen/common.*.[ch]

# Each removes the code of its own renamed file, and only names the other's.
mv a.proto a2.proto
mv b.proto b2.proto
sed -i 's/\.proto/2&/' a.mk b.mk
says 'b.proto is gone, but b.mk' make -f a.mk
absent gen/a.*.[ch]
present gen/b.pb-c.h
quietly make -f "$PWD/b.mk"
absent gen/b.*.[ch]

# One takes over a file that has moved to another folder.
mkdir moved
mv a2.proto moved
makefile b.mk 'CLIENT_LIBRARY := b' 'IMPORT_DIRS := . moved' 'PROTOS := a2.proto b2.proto'
quietly make -f b.mk
makefile a.mk 'CLIENT_LIBRARY := a' 'PROTOS := common.proto'
quietly make -f a.mk
present gen/a2.pb-c.h
