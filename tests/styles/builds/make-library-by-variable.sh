# One makefile builds two libraries, by calling itself with a variable.
proto a.proto 'package a; message M {}'
proto b.proto 'package b; message M {}'
cat >Makefile <<'END'
ifndef PART
both:
	$(MAKE) PART=a
	$(MAKE) PART=b
else
CLIENT_LIBRARY = $(PART)
PROTOS = $(PART).proto
include $(shell pkg-config --variable=makefile rpcrt)
endif
END
quietly make
present liba.so libb.so gen/a.client.h gen/b.client.h
