# The generated code goes to the source folder, because it is a part of the tarball.
BUILT_SOURCES = $(srcdir)/echo.pb-c.c $(srcdir)/echo.rpc.c $(srcdir)/echo.client.c $(srcdir)/echo.server.c \
                $(srcdir)/echo.pb-c.h $(srcdir)/echo.rpc.h $(srcdir)/echo.client.h $(srcdir)/echo.server.h
EXTRA_DIST = idl/echo.proto $(srcdir)/echo.stamp
MAINTAINERCLEANFILES = $(BUILT_SOURCES) $(srcdir)/echo.stamp
AM_DISTCHECK_CONFIGURE_FLAGS = PROTOC=false
AM_CPPFLAGS = $(RPCRT_CFLAGS)
AM_CFLAGS = -std=gnu23
ACLOCAL_AMFLAGS = -I m4

lib_LTLIBRARIES = libecho.la
libecho_la_SOURCES = echo.pb-c.c echo.rpc.c echo.client.c echo.server.c
libecho_la_LIBADD = $(RPCRT_LIBS)
# Raise the first number whenever the schema changes, because its structs do too.
libecho_la_LDFLAGS = -version-info 1:0:0
pkginclude_HEADERS = echo.pb-c.h echo.rpc.h echo.client.h echo.server.h

check_PROGRAMS = echo_test
echo_test_LDADD = libecho.la $(RPCRT_LIBS)
TESTS = echo_test

# One run of protoc writes all eight files. The stamp stands for that run, so that `make -j` starts
# it only once. List the files that the schema imports here too.
$(srcdir)/echo.stamp: $(srcdir)/idl/echo.proto
	@touch $@.new
	$(PROTOC) -I$(srcdir)/idl -I$(RPCRT_PROTODIR) --plugin=protoc-gen-rpcrt=$(RPCRT_PLUGIN) \
	    --rpcrt_opt=comments --rpcrt_out=$(srcdir) echo.proto
	@mv $@.new $@
$(BUILT_SOURCES): $(srcdir)/echo.stamp
	@test -f $@ || { rm -f $(srcdir)/echo.stamp && $(MAKE) $(AM_MAKEFLAGS) $(srcdir)/echo.stamp; }
