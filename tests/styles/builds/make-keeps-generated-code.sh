# A project takes over generated code, and has files of its own in gen/. No build removes them.
proto a.proto 'message A {}'
proto b.proto 'import "unused.proto"; message B {}'
proto c.proto 'message C {}'
proto d.proto 'message D {}'
proto unused.proto ''
program main.c 'b__descriptor.n_fields == c__descriptor.n_fields' b.pb-c.h c.pb-c.h
makefile Makefile 'PROGRAMS := main' 'PROTOS := a.proto b.proto c.proto d.proto'
make
echo '/* edited */' >>gen/b.pb-c.c
write gen/d.openapi.json '{"openapi": "3.1.0"}'
write gen/d.actor.h '/* written by hand */'
rm b.proto c.proto d.proto unused.proto
makefile Makefile 'PROGRAMS := main' 'PROTOS := a.proto' 'SHARED := ./gen/b.pb-c.c'
echo 'main: gen/c.pb-c.o' >>Makefile
says 'c.proto has left the build' make
./main
absent gen/d.pb-c.h
present gen/d.openapi.json gen/d.actor.h
says 'gen/b.* stay' make clean
grep edited gen/b.pb-c.c
present gen/b.pb-c.h gen/unused.pb-c.h gen/d.openapi.json gen/d.actor.h
absent gen/a.* gen/*.o
