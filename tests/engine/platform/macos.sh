#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# macos.sh: compiles and links the libraries, sdb and both packages for arm64 macOS, with warnings
# as errors. It runs none of them.
#
# zig has the headers of macOS and the symbols of its C library. Each dependency is represented by
# the host's headers and by a text stub with the symbols of the host's library.
. "${srcdir:-.}/tests/engine/platform/variant.sh"
PATH=$PATH:${build:?}/zig/bin:${top:?}/build/zig/bin
require zig llvm-nm node python3
enter_variant macos
triplet=$(gcc -print-multiarch)
sdk=${variant:?}/sdk
export ZIG_GLOBAL_CACHE_DIR="$variant/cache" ZIG_LOCAL_CACHE_DIR="$variant/cache"

# stub NAME
stub()
{
    printf '%s\n' '--- !tapi-tbd' 'tbd-version: 4' 'targets: [arm64-macos]' \
        "install-name: /opt/homebrew/lib/lib$1.dylib" 'exports:' '  - targets: [arm64-macos]'
    nm -D --defined-only "/usr/lib/$triplet/lib$1.so" |
        sed -n 's/@.*//; s/.* [BDRTW] /_/p' | sort -u | paste -sd, | sed 's/.*/    symbols: [&]/'
    echo '...'
}

create_sdk()
(
    mkdir -p "$sdk/lib" "$sdk/include" "$sdk/pkgconfig" || return
    for name in xxhash zstd lz4 md utf8proc stemmer z pcre2-8 edit sqlite3 snappy; do
        stub "$name" >"$sdk/lib/lib$name.tbd"
    done
    (cd /usr/include && cp -RL xxhash.h zstd*.h zdict.h lz4*.h utf8proc.h \
        libstemmer.h pcre2.h editline histedit.h sqlite3*.h snappy-c.h sodium* openssl brotli \
        expat*.h zip*.h geos geos_c.h proj*.h geodesic.h "$triplet/openssl" "$triplet/curl" \
        "$sdk/include") || return
    for pair in libxxhash:xxhash libzstd:zstd liblz4:lz4 libutf8proc:utf8proc zlib:z \
        libpcre2-8:pcre2-8 libedit:edit sqlite3:sqlite3 libsodium:c openssl:c libbrotlidec:c \
        libcurl:c expat:c libzip:c geos:c proj:c; do
        name=${pair%:*}
        printf '%s\n' "Name: $name" 'Description: stub' "Libs: -l${pair#*:}" \
            "Version: $(pkg-config --modversion "$name")" >"$sdk/pkgconfig/$name.pc"
    done
)

if [ ! -f Makefile ]; then
    rm -rf "$sdk" && create_sdk
    is $? 0 "the headers and stubs are there"
fi
build_variant --build="$triplet" --host=aarch64-apple-darwin22 --disable-tests \
    CC='zig cc -target aarch64-macos.13.0' CFLAGS='-O0 -g0 -fno-sanitize=undefined' \
    CPPFLAGS="-isystem $sdk/include" LDFLAGS="-L$sdk/lib" AR='zig ar' RANLIB='zig ranlib' \
    LD=false NM=llvm-nm PKG_CONFIG_LIBDIR="$sdk/pkgconfig"
must "both packages build without warnings" make -s -k -j"${jobs:?}" python-package node-addon
for file in .libs/libsdb.dylib .libs/libsdb-sqlite3.dylib .libs/sdb bindings/node/sdb.node \
    bindings/python/lib/sdb/_native.abi3.so bindings/python/lib/sdb/bin/sdb; do
    is "$(od -An -N8 -tx1 $file)" ' cf fa ed fe 0c 00 00 01' "$file is arm64 Mach-O"
    is "$(llvm-nm -m -u $file | grep -v '(from \| __\?Py\| _napi_\| _node_api_')" '' \
        "a library has each symbol that it needs"
done
done_testing
