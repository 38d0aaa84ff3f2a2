# A Meson project uses the installed generator for two files with one name, with optimization.
for version in v1 v2; do
    proto $version/item.proto "package shop.$version; message Item { optional int32 n = 1; map<string, int32> tags = 2; }"
done
program main.c 'shop__v1__item__descriptor.n_fields == shop__v2__item__descriptor.n_fields' v1/item.rpc.h v2/item.rpc.h
cat >meson.build <<'END'
project('shop', 'c', default_options: ['buildtype=release', 'b_ndebug=true'])
rpcrt = dependency('rpcrt', version: '>=0.3')
outputs = []
foreach ending : ['c', 'h']
  foreach part : ['pb-c', 'rpc', 'client', 'server']
    outputs += '@BASENAME@.' + part + '.' + ending
  endforeach
endforeach
protoc = generator(find_program(rpcrt.get_variable('generator')), output: outputs, depfile: '@BASENAME@.d',
  arguments: ['meson', '@DEPFILE@', '@OUTPUT0@', 'protoc', '-I@CURRENT_SOURCE_DIR@', '--rpcrt_out=@BUILD_DIR@', '@INPUT@'])
code = protoc.process(files('v1/item.proto', 'v2/item.proto'), preserve_path_from: meson.current_source_dir())
executable('main', 'main.c', code, dependencies: rpcrt)
END
quietly meson setup build
quietly ninja -C build
build/main
