# An actor asks a shipped library's services by the prefixes that the library gave them, with make and CMake.
# The actor's own service keeps its prefix, although it is in the same package.
proto lib/bank.proto 'package acme.v1; import "rpcrt/v1/options.proto"; message N {}
    service HTTPBank2Go { rpc Get(N) returns (N); }
    service Own { option (rpcrt.v1.c_prefix) = "mine"; rpc Get(N) returns (N); }
    service Given { rpc Get(N) returns (N); }'
proto lib/typed.proto 'package acme.v1.sub; import "protobuf-c/protobuf-c.proto"; option (pb_c_file).c_package = "t";
    message T {} service Typed { rpc Get(T) returns (T); }'
proto lib/plain.proto 'package plain; message P {} service Plain { rpc Get(P) returns (P); }'
makefile lib/Makefile 'CLIENT_LIBRARY := l' 'LIBRARY_VERSION := 1' 'PROTOS := bank.proto typed.proto plain.proto' \
    'RPCRT_OPTIONS := short_name=acme.v1:myBank prefix=acme.v1.Given:given'
quietly make -j2 -C lib install PREFIX="$PWD/to"
export PKG_CONFIG_PATH="$PWD/to/lib/pkgconfig:$PKG_CONFIG_PATH"

proto app/app.proto 'package acme.v1; import "rpcrt/v1/options.proto"; import "bank.proto"; import "typed.proto";
    import "plain.proto"; message State { N n = 1; sub.T t = 2; plain.P p = 3; }
    service Teller {
        option (rpcrt.v1.actor) = {
            state: "State" asks: ["acme.v1.HTTPBank2Go", "acme.v1.Own", "acme.v1.Given", "acme.v1.sub.Typed", "plain.Plain"]
        };
        rpc Do(State) returns (State);
    }'
program app/main.c 'acme_v1_teller_rpc.n_methods == 1' app.actor.h
options='actors short_name=plain:p'
makefile app/Makefile 'PROGRAMS := main' 'PROTOS := app.proto' 'RPCRT_PACKAGES := l' "RPCRT_OPTIONS := $options"
quietly make -j2 -C app
app/main

cmakelists app 'find_package(PkgConfig)' 'pkg_check_modules(l REQUIRED IMPORTED_TARGET l)' \
    'add_executable(main main.c)' 'target_link_libraries(main PkgConfig::l rpcrt::actor)' \
    "rpcrt_generate(TARGET main PROTOS app.proto FOLLOW_IMPORTS OPTIONS $options)"
cmake -GNinja -S app -B build
quietly cmake --build build
build/main
