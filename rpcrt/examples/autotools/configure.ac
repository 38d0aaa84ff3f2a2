# Build, test and pack the library with: autoreconf -i && ./configure && make distcheck
AC_INIT([echo], [1.0])
AC_CONFIG_MACRO_DIRS([m4])
AM_INIT_AUTOMAKE([foreign -Wall])
AC_PROG_CC
AM_PROG_AR
LT_INIT([disable-static])

PKG_CHECK_MODULES([RPCRT], [rpcrt])
PKG_CHECK_VAR([RPCRT_PLUGIN], [rpcrt], [plugin])
PKG_CHECK_VAR([RPCRT_PROTODIR], [rpcrt], [protodir])
# The tarball has the generated code, so only an edit of the schema needs protoc.
AC_ARG_VAR([PROTOC], [protobuf's compiler])
AM_MISSING_PROG([PROTOC], [protoc])

AC_CONFIG_FILES([Makefile])
AC_OUTPUT
