# protobuf's files of options get no code in a library, with make or CMake. These stand in for the
# files of protoc 36, where json_options.proto and cpp_options.proto each import another.
proto google/protobuf/json_enumvalue_options.proto 'package pb.enumvalue; import "google/protobuf/descriptor.proto";
    message Json { string string = 1; } extend google.protobuf.EnumValueOptions { Json json = 50001; }'
proto google/protobuf/cpp_file_options.proto 'package pb.file; import "google/protobuf/descriptor.proto";
    message Cpp { string namespace = 1; } extend google.protobuf.FileOptions { Cpp cpp = 50001; }'
proto google/protobuf/json_options.proto 'import public "google/protobuf/json_enumvalue_options.proto";'
proto google/protobuf/cpp_options.proto 'import public "google/protobuf/cpp_file_options.proto";'
proto a.proto 'import "google/protobuf/json_options.proto"; import "google/protobuf/cpp_options.proto";
    option (pb.file.cpp).namespace = "a"; enum Size { LARGE = 0 [(pb.enumvalue.json).string = "large"]; }'
makefile Makefile 'PROTOS := a.proto' 'CLIENT_LIBRARY := a' 'LIBRARY_VERSION := 1'
quietly make
cmakelists . 'add_library(a SHARED)' 'rpcrt_generate(TARGET a PROTOS a.proto FOLLOW_IMPORTS)'
cmake -GNinja -B b
quietly ninja -C b
nm -D liba.so b/liba.so >symbols
grep -q size__descriptor symbols
fails '^0$' grep -c pb__ symbols
