#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# configure-windows.sh OPTION...: gets the dependencies, and configures the current directory for
# Windows. `make windows` runs it in windows.dir.
set -eu
top=$(cd "$(dirname "$0")/../.." && pwd)
host=x86_64-w64-mingw32 libraries=$PWD/libraries recipe=$top/build-aux/build-libraries.sh
conda=$PWD/conda/Library
# Debian's compiler asks for msvcrt.dll. The link gives it the Universal C Runtime instead.
runtime="-D_UCRT -L$libraries/lib"

# The copy shows which version of the script has built the libraries.
if ! cmp -s "$recipe" "$libraries/recipe"; then
    echo "  GEN      the libraries for Windows"
    mkdir -p "$libraries/lib" "$libraries/include/geos"
    ln -sf "$($host-gcc-win32 -print-file-name=libucrt.a)" "$libraries/lib/libmsvcrt.a"
    # shellcheck disable=SC2086 # a list
    sh "$recipe" "$libraries" windows $runtime >libraries.log 2>&1 ||
        { tail -n 30 libraries.log >&2; exit 1; }
    # GEOS and PROJ are loaded if the user has them, so only their headers are needed.
    for header in geos_c.h geos/export.h proj.h geodesic.h; do
        cp "/usr/include/$header" "$libraries/include/$header"
    done
    cat "$recipe" >"$libraries/recipe"
fi
# libsodium, OpenSSL and libiconv are loaded at first use. Python and Node.js are for the packages.
if [ ! -f "$conda/bin/iconv.dll" ]; then
    rm -rf conda
    CONDA_OVERRIDE_WIN=10 micromamba create -y -p "$PWD/conda" --platform win-64 -c conda-forge \
        libsodium libiconv 'openssl=3' python=3.11 nodejs=20 >conda.log 2>&1 </dev/null ||
        { tail -n 30 conda.log >&2; exit 1; }
fi
cp -R "$conda/include/sodium.h" "$conda/include/sodium" "$conda/include/openssl" \
    "$libraries/include"
cp "$conda/bin/libsodium.dll" "$conda/bin/libcrypto-3-x64.dll" "$conda/bin/vcruntime140.dll" \
    "$conda/bin/iconv.dll" "$conda/bin/charset.dll" "$libraries/bin"

rm -f Makefile
# shellcheck disable=SC2046 # a list
PKG_CONFIG_LIBDIR=$libraries/lib/pkgconfig exec "$top/configure" \
    --build="$(sh "$top/build-aux/config.guess")" --host=$host --disable-shared \
    --enable-unity-build CC="$host-gcc-win32 $runtime" CXX=: CFLAGS=-O2 TEST_CFLAGS=-O0 TEST_LDFLAGS= \
    ac_cv_lib_snappy_snappy_uncompress=yes --without-javascript \
    CPPFLAGS="-isystem $libraries/include -DPCRE2_STATIC -DUTF8PROC_STATIC" \
    $(printf ' %s_CFLAGS=-I. %s_LIBS=-lm' SODIUM SODIUM OPENSSL OPENSSL GEOS GEOS PROJ PROJ) "$@"
