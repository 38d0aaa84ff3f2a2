# Two projects have the same names for the project, the target and the library. The second can't tell
# whose the installed headers are, so it only warns.
for name in a b; do
    proto $name/common.proto 'package p; message Common {}'
    proto $name/$name.proto "package $name; message M {}"
    cmakelists $name 'add_library(api)' "install(TARGETS api DESTINATION lib/$name)" \
        "rpcrt_generate(TARGET api PROTOS $name.proto common.proto INSTALL_HEADERS include/acme)"
done
quietly ship a a/build
says 'a.pb-c.h is no longer' ship b b/build
present to/include/acme/a.pb-c.h to/include/acme/b.pb-c.h
