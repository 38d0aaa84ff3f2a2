# An unrelated command names descriptor.proto, so that file gets no code. The failing build says why.
descriptor_user
cmakelists . 'add_executable(main main.c)' 'rpcrt_generate(TARGET main PROTOS d.proto FOLLOW_IMPORTS)' \
    'add_custom_target(schema protoc -o schema.binpb google/protobuf/descriptor.proto)'
says 'no code for google/protobuf/descriptor.proto' cmake -B build
fails 'no code for google/protobuf/descriptor.proto.* PROTOS' cmake --build build
