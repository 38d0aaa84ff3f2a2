# A project lists its own code for descriptor.proto with a glob: before rpcrt_generate(), after it,
# or in an object library. FOLLOW_IMPORTS adds no second copy.
# shellcheck disable=SC2016 # CMake expands the variables
descriptor_user
vendor_descriptor
cmakelists . 'file(GLOB_RECURSE VENDORED vendor/*.c)' 'include_directories(vendor)' \
    'add_executable(before main.c ${VENDORED})' 'rpcrt_generate(TARGET before PROTOS d.proto FOLLOW_IMPORTS)' \
    'add_library(after SHARED)' 'rpcrt_generate(TARGET after PROTOS d.proto FOLLOW_IMPORTS INSTALL_HEADERS include/d)' \
    'target_sources(after PRIVATE ${VENDORED})' \
    'add_library(vendored OBJECT ${VENDORED})' 'target_link_libraries(vendored rpcrt::rpcrt)' \
    'add_executable(objects main.c)' 'rpcrt_generate(TARGET objects PROTOS d.proto FOLLOW_IMPORTS)' \
    'target_link_libraries(objects vendored)'
quietly ship . build
build/before
build/objects
present to/include/d/d.client.h
absent to/include/d/google/protobuf/*.h
