#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# toolchain.sh BUILDDIR COMMAND...: runs a command with the Emscripten of `./bootstrap deps wasm`.
set -eu
tools=$(cd "$1" && pwd)
shift
if [ -x "$tools/emscripten/bin/emcc" ]; then
    # Last, so that its Node.js and Python do not replace the system's.
    export PATH="$PATH:$tools/emscripten/bin"
    # The binaryen that comes with it cannot lower this 64-bit code to 32 bits.
    export EM_BINARYEN_ROOT="$tools/binaryen"
fi
command -v emcc >/dev/null ||
    { echo 'the WebAssembly build needs Emscripten 4; run ./bootstrap deps wasm' >&2; exit 1; }
exec "$@"
