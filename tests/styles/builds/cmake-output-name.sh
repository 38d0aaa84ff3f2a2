# One recipe builds two libraries, and installs their headers in one folder. Both keep them.
# shellcheck disable=SC2016 # CMake expands the variables
proto a.proto 'package p; message A {}'
proto b.proto 'package p; message B {}'
cmakelists . 'add_library(api)' 'rpcrt_generate(TARGET api PROTOS ${PART}.proto INSTALL_HEADERS include/acme)' \
    'set_target_properties(api PROPERTIES OUTPUT_NAME ${PART})' 'install(TARGETS api DESTINATION lib)'
quietly ship . build -DPART=a
quietly ship . build -DPART=b
quietly ship . second -DPART=a
present to/lib/liba.a to/lib/libb.a to/include/acme/a.pb-c.h to/include/acme/b.pb-c.h
