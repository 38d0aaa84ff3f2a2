# A Meson project calls protoc in a custom target of a subfolder, and passes on a dependency.
proto idl/echo.proto 'package echo; message M { string text = 1; } service Echo { rpc Say(M) returns (stream M); }'
program main.c 'echo__m__descriptor.n_fields == 1' echo.client.h echo.server.h
cat >meson.build <<'END'
project('echo', 'c', default_options: ['c_std=c11', 'warning_level=3', 'werror=true'])
rpcrt = dependency('rpcrt')
subdir('idl')
test('main', executable('main', 'main.c', dependencies: echo_dep))
END
cat >idl/meson.build <<'END'
sources = []
headers = []
foreach part : ['pb-c', 'rpc', 'client', 'server']
  sources += 'echo.@0@.c'.format(part)
  headers += 'echo.@0@.h'.format(part)
endforeach
code = custom_target('echo', input: 'echo.proto', output: sources + headers,
  command: [find_program('protoc'), '--plugin=protoc-gen-rpcrt=' + rpcrt.get_variable('plugin'),
            '-I@CURRENT_SOURCE_DIR@', '--rpcrt_out=@OUTDIR@', '@INPUT@'])
echo_dep = declare_dependency(link_with: library('echo', code, dependencies: rpcrt),
  sources: code[4], dependencies: rpcrt)
END
quietly meson setup build
quietly meson test -C build
