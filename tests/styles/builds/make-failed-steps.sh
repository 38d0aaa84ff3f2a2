# A failed link or installation fails make, also when one shell runs a whole recipe.
proto a.proto 'message M {}'
write main.c 'int missing(void);' 'int main(void) { return missing(); }'
makefile Makefile '.ONESHELL:' 'PROTOS := a.proto' 'PROGRAMS := main'
fails missing make
makefile Makefile '.ONESHELL:' 'PROTOS := a.proto' 'CLIENT_LIBRARY := a' 'LDLIBS := -lmissing'
fails lmissing make
makefile Makefile '.ONESHELL:' 'PROTOS := a.proto' 'CLIENT_LIBRARY := a' 'LIBRARY_VERSION := 1.0.0' 'LIBRARY_HEADERS := a.h'
write a.h ''
make
# Folders are in the way.
for file in lib/liba.a/liba.a include/a/a.h/a.h include/a/a.pb-c.h/a.pb-c.h lib/pkgconfig/a.pc \
    "lib/$(echo liba-*.so.1.0.0)/$(echo liba-*.so.1.0.0)"; do
    rm -rf to
    mkdir -p "to/$file"
    fails 'install: \|a.pc: ' make install PREFIX="$PWD/to"
done
