# A static library has a copy of descriptor.proto's code with only the files that protoc-c writes.
# That isn't enough, so FOLLOW_IMPORTS still adds the file.
# shellcheck disable=SC2016 # CMake expands the variables
descriptor_user
vendor_descriptor
find vendor -type f ! -name '*.pb-c.[ch]' -exec rm {} +
cmakelists . 'file(GLOB_RECURSE VENDORED vendor/*.c)' 'add_library(api STATIC ${VENDORED})' \
    'target_include_directories(api PUBLIC vendor)' 'rpcrt_generate(TARGET api PROTOS d.proto FOLLOW_IMPORTS)' \
    'add_executable(main main.c)' 'target_link_libraries(main api)'
quietly ship . build
build/main
