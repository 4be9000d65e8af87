#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# musl.sh: builds sdb without warnings for musl, with the host's static libraries, and runs a smoke
# test.
. "${srcdir:-.}/tests/engine/platform/variant.sh"

# link_dependencies TRIPLET: fills ./deps with only the headers and archives that sdb needs.
link_dependencies()
{
    mkdir -p deps/include deps/lib
    for header in xxhash.h zstd.h zstd_errors.h zdict.h lz4.h lz4hc.h \
        liburing.h liburing; do
        ln -sfn "/usr/include/$header" deps/include
    done
    for library in xxhash zstd lz4 uring; do
        archive=/usr/lib/$1/lib$library.a
        if [ ! -f "$archive" ]; then
            skip "$archive is missing; ./bootstrap deps all installs it"
            done_testing
        fi
        ln -sfn "$archive" deps/lib
    done
}

# build_sdb CONFIGURE_OPTION...
build_sdb()
{
    for pair in XXHASH:xxhash ZSTD:zstd LZ4:lz4 URING:uring; do
        set -- "$@" "${pair%:*}_CFLAGS=-isystem ${variant:?}/deps/include" \
            "${pair%:*}_LIBS=-l${pair#*:}"
    done
    build_variant "$@" CC="$cc" CFLAGS=-O0 LDFLAGS="-L$variant/deps/lib" --disable-shared \
        PKG_CONFIG_LIBDIR="$variant/deps" --disable-tests --without-sqlite --without-libedit
}

# Also checks that the files are interchangeable with the native build's.
smoke_test()
{
    run ./sdb t.sdb "CREATE TABLE t(a INTEGER PRIMARY KEY, b TEXT, c REAL);
        WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 5000)
        INSERT INTO t SELECT i, 'é' || i, i / 4.0 FROM n;
        CREATE INDEX by_b ON t(b); SELECT count(*), sum(c), max(b) FROM t"
    is "${status:?}:${out?}${err?}" "0:5000|3125625.0|é999" "SQL writes and reads a table"
    is "$("${sdb:?}" t.sdb "SELECT a FROM t WHERE b = 'é77'")" 77 "the native build reads the file"
    for golden in "${top:?}"/tests/golden/*.sdb; do
        cp "$golden" golden.sdb
        must "${golden##*/} passes sdb check" ./sdb check golden.sdb
    done
    check_examples static "-I$top/include $variant/.libs/libsdb.a -L$variant/deps/lib
        -lxxhash -lzstd -llz4 -luring ${extra_libs:-} -pthread -lm"
}

cc=musl-gcc
require $cc
enter_variant musl
triplet=$(gcc -print-multiarch)
link_dependencies "$triplet"
ln -sfn /usr/include/linux /usr/include/asm-generic "/usr/include/$triplet/asm" deps/include
must "the glibc stand-ins compile" $cc -c "$top/tests/infra/package/glibc_compat.c"
ar rc deps/lib/libglibc_compat.a glibc_compat.o
extra_libs=-lglibc_compat
build_sdb LIBS=$extra_libs
cd "${work:?}" && cp "$variant/sdb" . || exit 1
smoke_test
must "sdb demo runs" ./sdb demo
done_testing
