# An error in a .proto fails the build, also when one shell runs a whole recipe. `make clean` still works.
proto a.proto 'message M {}'
makefile Makefile '.ONESHELL:' 'PROTOS := a.proto'
quietly make
proto a.proto 'message List<T> {}'
fails 'a.proto:2' make
make clean
absent gen
