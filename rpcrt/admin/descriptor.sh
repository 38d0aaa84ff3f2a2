#!/bin/sh
# Write the C table of google/protobuf/descriptor.proto, for files.h, to standard output.
#   sh rpcrt/admin/descriptor.sh SET
# SET is a FileDescriptorSet that contains only that file.
set -eu

echo '#include "admin/files.h"'
echo 'static const uint8_t descriptor[] = {'
# Skip the set's framing: one tag byte, and a length that ends with the first byte below 128.
od -An -v -tu1 -j1 "$1" | awk '{
    for (i = 1; i <= NF; i++) {
        if (inside) printf "%s,", $i; else inside = $i < 128
    }
    print ""
}'
echo '};'
echo 'const struct rpcrt_file rpcrt__descriptor_proto = {'
echo '    .name = "google/protobuf/descriptor.proto",'
echo '    .descriptor = descriptor,'
echo '    .descriptor_size = sizeof descriptor};'
