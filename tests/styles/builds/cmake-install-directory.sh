# A file moves to a target that installs its headers with install(DIRECTORY), and they stay.
# shellcheck disable=SC2016 # CMake expands the variables
proto a.proto 'package p; message A {}'
proto b.proto 'package p; message B {}'
cmakelists . 'add_library(api)' 'rpcrt_generate(TARGET api PROTOS a.proto b.proto INSTALL_HEADERS include/acme)'
quietly ship . build
cmakelists . 'add_library(base)' 'rpcrt_generate(TARGET base PROTOS b.proto)' \
    'install(DIRECTORY ${CMAKE_BINARY_DIR}/rpcrt/base/ DESTINATION include/acme FILES_MATCHING PATTERN *.h)' \
    'add_library(api)' 'rpcrt_generate(TARGET api PROTOS a.proto INSTALL_HEADERS include/acme)'
cmake --build build
# Only the installation's manifest can show whose a file is, if it is no newer than the record.
touch to/include/acme/.rpcrt/*
cmake --install build --prefix "$PWD/to"
present to/include/acme/b.pb-c.h to/include/acme/b.client.h

# Headers that are newer than the record may have come from another project.
proto c.proto 'package p; message C {}'
rm -r to
cmakelists . 'add_library(api)' 'rpcrt_generate(TARGET api PROTOS a.proto c.proto INSTALL_HEADERS include/acme)'
quietly ship . build
touch -d "@$(($(date +%s) - 60))" to/include/acme/.rpcrt/*
cmakelists . 'add_library(api)' 'rpcrt_generate(TARGET api PROTOS a.proto INSTALL_HEADERS include/acme)'
says 'c.pb-c.h is no longer' ship . build
present to/include/acme/c.pb-c.h
