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

# One drops the import, whose code stays for the other.
proto a.proto 'package a; message M {}'
quietly make -f a.mk
present gen/common.pb-c.h
