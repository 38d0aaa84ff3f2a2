# A project has a file with the same import path as a shipped library's. An identical copy uses the library's
# code. Any other file stops the build, because the checksum would be the copy's, and the structs the library's.
proto lib/n.proto 'package n; message N { int64 c = 1; }'
makefile lib/Makefile 'CLIENT_LIBRARY := l' 'LIBRARY_VERSION := 1' 'PROTOS := n.proto'
quietly make -j2 -C lib install PREFIX="$PWD/to"
export PKG_CONFIG_PATH="$PWD/to/lib/pkgconfig:$PKG_CONFIG_PATH"

proto app/app.proto 'import "n.proto"; message Job { n.N n = 1; }'
cp lib/n.proto app
program app/main.c 'job__descriptor.fields->descriptor == &n__n__descriptor' app.pb-c.h
makefile app/Makefile 'PROGRAMS := main' 'PROTOS := app.proto' 'RPCRT_PACKAGES := l'
quietly make -j2 -C app
app/main
absent app/gen/n.*

proto lib/n.proto 'package n; message N { int64 first = 2; int64 c = 1; }'
quietly make -j2 -C lib install PREFIX="$PWD/to"
fails "rpcrt.mk: n.proto differs from $PWD/to/include/l/n.proto" make -C app
make -C app clean
rm app/n.proto
quietly make -j2 -C app
app/main

# An unrelated file gets its own code if PROTOS lists it.
proto app/n.proto 'package own; message Mine {}'
proto app/app.proto 'import "n.proto"; message Job { own.Mine mine = 1; }'
program app/main.c 'job__descriptor.fields->descriptor == &own__mine__descriptor' app.pb-c.h
fails 'n.proto differs from' make -C app
quietly make -j2 -C app PROTOS='app.proto n.proto'
app/main
