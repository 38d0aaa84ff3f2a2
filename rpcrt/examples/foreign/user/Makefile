TESTS          := contract
RPCRT_PACKAGES := ledger
include $(shell pkg-config --print-errors --variable=makefile rpcrt)
