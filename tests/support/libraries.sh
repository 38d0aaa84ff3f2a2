#!/bin/sh
# Print the linker flags of the libraries that a build's static archives need. They differ between
# machines: llhttp may be compiled in, and mbedTLS 4 renamed a library.
#   sh tests/support/libraries.sh OUTPUT
# OUTPUT is build/release. Its file `link` is the Makefile's stamp of the linker's flags.
tr ' ' '\n' <"$1/link" | grep -E '^-([lL]|pthread$|Wl,-rpath,)' | tr '\n' ' '
