# SPDX-License-Identifier: Apache-2.0
AC_PREREQ([2.71])
AC_INIT([sdb], [0.6.0])
AC_CONFIG_SRCDIR([include/sdb/sdb.h])
AC_CONFIG_AUX_DIR([build-aux])
AC_CONFIG_MACRO_DIRS([m4])
AC_CONFIG_HEADERS([config.h])
AM_INIT_AUTOMAKE([1.16 foreign subdir-objects parallel-tests dist-xz no-dist-gzip -Wall
  -Wno-portability])
AM_SILENT_RULES([yes])

# The code uses 128-bit integers, and has never run on a big-endian processor.
AC_CANONICAL_HOST
sdb_supported="sdb needs 64-bit little-endian Linux, such as x86_64 or aarch64, macOS, or
  Windows on x86_64"
AS_CASE([$host_cpu-$host_os],
  [x86_64-linux* | aarch64-linux*], [],
  [x86_64-darwin* | aarch64-darwin* | arm64-darwin*],
    [AC_MSG_WARN([sdb compiles for macOS, but its tests have not been run there])],
  [wasm64-emscripten | x86_64-mingw32], [],
  [powerpc64le-linux* | riscv64-linux* | loongarch64-linux* | mips64el-linux*],
    [AC_MSG_WARN([sdb is not tested on $host_cpu; run make check before you rely on it])],
  [AC_MSG_ERROR([unsupported target $host: $sdb_supported])])
AS_CASE([$host_os], [darwin*], [sdb_system=darwin], [emscripten], [sdb_system=wasm],
  [mingw32], [sdb_system=windows], [sdb_system=linux])
AM_CONDITIONAL([HOST_LINUX], [test $sdb_system = linux])
AM_CONDITIONAL([HOST_WASM], [test $sdb_system = wasm])
# A system without tzdata gets a copy in the library (engine/text/builtin_zones.h).
AM_CONDITIONAL([BUILTIN_ZONES], [test $sdb_system = wasm || test $sdb_system = windows])
AM_COND_IF([BUILTIN_ZONES], [AC_DEFINE([SDB_BUILTIN_ZONES], [1], [tzdata is in the library.])])
AM_CONDITIONAL([HOST_DARWIN], [test $sdb_system = darwin])
AM_CONDITIONAL([HOST_WINDOWS], [test $sdb_system = windows])
# engine/platform/windows/windows_names.h declares what these headers would, so they are empty.
AM_COND_IF([HOST_WINDOWS], [sdb_headers=engine/platform/windows/include
  mkdir -p $sdb_headers/arpa $sdb_headers/sys
  for sdb_header in dirent dlfcn endian fcntl fnmatch ftw glob grp langinfo libgen poll pthread \
    regex sched spawn strings termios unistd arpa/inet sys/file sys/ioctl sys/mman sys/prctl \
    sys/random sys/resource sys/socket sys/stat sys/syscall sys/time sys/types sys/uio sys/un \
    sys/utsname sys/wait; do
    touch -a $sdb_headers/$sdb_header.h
  done])
AC_ARG_WITH([platform],
  [AS_HELP_STRING([--with-platform=NAME], [linux (the default on Linux), or posix, which uses
    portable system calls and has no server])], [], [with_platform=auto])
AS_CASE([$sdb_system/$with_platform],
  [linux/auto | linux/linux], [with_platform=linux],
  [*/auto | */posix], [with_platform=posix with_liburing=no
    AC_DEFINE([SDB_PLATFORM_POSIX], [1], [Define to 1 for the portable platform.])],
  [AC_MSG_ERROR([there is no platform "$with_platform" for $host; use posix, or linux on Linux])])
AM_CONDITIONAL([PLATFORM_POSIX], [test $with_platform = posix])
AS_CASE([$sdb_system/$with_platform], [windows/*], [sdb_locks=own],
  [darwin/* | */linux], [sdb_locks=description], [sdb_locks=record])
AM_CONDITIONAL([DESCRIPTION_LOCKS], [test $sdb_locks = description])
AM_CONDITIONAL([RECORD_LOCKS], [test $sdb_locks = record])
# On arm64, the compiler does not search Homebrew's folders. Apple's libedit is too old.
AS_IF([test $sdb_system = darwin && sdb_brew=`brew --prefix 2>/dev/null`],
  [CPPFLAGS="$CPPFLAGS -isystem $sdb_brew/include" LDFLAGS="$LDFLAGS -L$sdb_brew/lib"
   export PKG_CONFIG_PATH="$PKG_CONFIG_PATH:$sdb_brew/opt/libedit/lib/pkgconfig"])

# The default debug information is enough for stack traces; -g would add 45 % to the compile time.
# Test programs get less optimization than the library. CFLAGS from the user apply to everything.
AS_IF([test -z "${CFLAGS+set}"], [CFLAGS="-O2 -g1" TEST_CFLAGS="-O0"])
AC_ARG_VAR([TEST_CFLAGS], [C compiler flags that are added for the test programs])
AC_ARG_VAR([CORE_CFLAGS], [C compiler flags that are added for the storage layers and core SQL])
AC_USE_SYSTEM_EXTENSIONS
AC_PROG_CC
AS_IF([test "$ac_cv_prog_cc_c11" = no], [AC_MSG_ERROR([sdb needs a compiler for C11])])
AC_COMPILE_IFELSE([AC_LANG_SOURCE([[
    #if __SIZEOF_POINTER__ != 8 || __BYTE_ORDER__ != __ORDER_LITTLE_ENDIAN__
    #error unsupported target
    #endif
  ]])], [], [AC_MSG_ERROR([unsupported target of $CC $CFLAGS: $sdb_supported])])
AC_CHECK_PROGS([CXX], [g++ clang++ c++])
AC_SYS_LARGEFILE
AM_PROG_AR
AC_CHECK_PROGS([LEMON], [lemon])
sdb_parse=$srcdir/sql-lite-frontend/parse
AS_IF([test -z "$LEMON" && ! cmp -s "$sdb_parse/grammar.y" "$sdb_parse/generated/grammar.y"],
  [AC_MSG_ERROR([lemon is needed to generate the SQL parser (Debian: apt-get install lemon)])])
# The tests load the library as a shared object even with --disable-shared.
LT_INIT([pic-only])
LIBTOOL='/bin/sh $(top_srcdir)/build-aux/quick-libtool.sh '$LIBTOOL
PKG_PROG_PKG_CONFIG([0.29])
PKG_INSTALLDIR

AS_IF([test -z "$PKG_CONFIG"],
  [AC_MSG_ERROR([pkg-config is missing (Debian: apt-get install pkg-config)])])

# ---- choices -----------------------------------------------------------------------------------
AC_ARG_ENABLE([werror],
  [AS_HELP_STRING([--enable-werror], [warnings are errors])], [], [enable_werror=no])
AC_ARG_ENABLE([sanitizers],
  [AS_HELP_STRING([--enable-sanitizers=LIST], [compile with -fsanitize=LIST; the default list is
    address,undefined])],
  [AS_CASE([$enableval], [yes], [enable_sanitizers=address,undefined])], [enable_sanitizers=no])
AC_ARG_ENABLE([coverage],
  [AS_HELP_STRING([--enable-coverage], [count executed lines (see make coverage)])],
  [], [enable_coverage=no])
AC_ARG_ENABLE([fuzzers],
  [AS_HELP_STRING([--enable-fuzzers], [build the fuzz targets; needs clang with libFuzzer])],
  [], [enable_fuzzers=no])
AC_ARG_ENABLE([simulator],
  [AS_HELP_STRING([--enable-simulator], [build the libraries for the simulator only (see make sim);
    needs gcc and glibc])], [], [enable_simulator=no])
AM_CONDITIONAL([WITH_SIMULATOR], [test "$enable_simulator" = yes])
AC_ARG_ENABLE([unity-build],
  [AS_HELP_STRING([--enable-unity-build], [compile several sources as one and without warnings,
    which is faster; needs perl and GNU make 4.2. The value auto chooses it on systems with glibc
    and perl])], [], [enable_unity_build=no])
# The headers of another C library may declare a name that a source uses for itself.
AS_IF([test "$enable_unity_build" = auto],
  [AS_IF([test "$host_os" = linux-gnu && perl -c "$srcdir/build-aux/unity.pl" 2>/dev/null],
    [enable_unity_build=yes], [enable_unity_build=no])])
AM_CONDITIONAL([UNITY_BUILD], [test "$enable_unity_build" = yes])
AC_ARG_ENABLE([tests],
  [AS_HELP_STRING([--disable-tests], [build no tests; by default they are built when the check
    library is there, and --enable-tests makes its absence an error])],
  [], [enable_tests=auto])
AC_ARG_WITH([liburing],
  [AS_HELP_STRING([--without-liburing], [build the posix I/O backend only])],
  [], [with_liburing=yes])
AC_ARG_WITH([libedit],
  [AS_HELP_STRING([--with-libedit], [line editing in the shell: yes, no, or auto (the default)])],
  [], [with_libedit=auto])

AC_ARG_WITH([sqlite],
  [AS_HELP_STRING([--with-sqlite], [import of SQLite's files, and export: yes, no, or auto])],
  [], [with_sqlite=auto])

m4_include([features.m4])
SDB_CHOOSE_FEATURES
dnl A library that only a missing feature uses is not looked for.
sdb_has_feature rados || with_rados=no
sdb_has_feature text || with_stemmer=no
sdb_has_feature geo || with_geos=no with_proj=no

# ---- libraries ---------------------------------------------------------------------------------
# Linked with --as-needed: a library that no code calls yet is found here and not linked.
# Each minimum version is the first with something that the code needs; sdb.pc repeats them.
#   xxHash 0.8.0   the final XXH3 algorithm: earlier versions compute other checksums
#   zstd 1.4.5     ZDICT_getDictHeaderSize
#   LZ4 1.7.0      LZ4_compress_fast_extState
#   liburing 2.2   io_uring_sqe_set_data64 and io_uring_cqe_get_data64
REQUIRED_MODULES=
SDB_REQUIRE([XXHASH], [libxxhash >= 0.8.0], [libxxhash-dev], [checksums])
AC_CHECK_HEADER([xxh_x86dispatch.h],
  [AC_CHECK_LIB([xxhash], [XXH3_64bits_withSeed_dispatch],
    [AC_DEFINE([HAVE_XXH3_DISPATCH], [1], [libxxhash can choose its instructions when it runs])])])
SDB_REQUIRE([ZSTD], [libzstd >= 1.4.5], [libzstd-dev], [compression])
SDB_REQUIRE([LZ4], [liblz4 >= 1.7.0], [liblz4-dev], [fast compression])

AS_IF([test "$with_liburing" != no], [
  SDB_REQUIRE([URING], [liburing >= 2.2], [liburing-dev],
    [io_uring, unless configured --without-liburing])
  AC_DEFINE([HAVE_LIBURING], [1], [Define to 1 to build the io_uring backend.])
])
AM_CONDITIONAL([HAVE_LIBURING], [test "$with_liburing" != no])

SDB_OPTIONAL([UTF8PROC], [utf8proc], [libutf8proc >= 2.4], [], [], [], [libutf8proc-dev],
  [the Unicode tokenizers of full-text search])
AS_IF([test "$have_UTF8PROC" = yes], [REQUIRED_MODULES="$REQUIRED_MODULES, libutf8proc >= 2.4"])
SDB_OPTIONAL([STEMMER], [stemmer], [], [libstemmer.h], [stemmer], [sb_stemmer_new],
  [libstemmer-dev], [Snowball stemming])
# GEOS and PROJ are loaded at first use, so that other programs do not load a C++ runtime.
SDB_OPTIONAL([GEOS], [geos], [geos >= 3.10], [], [], [], [libgeos-dev],
  [predicates between lines and polygons])
SDB_OPTIONAL([PROJ], [proj], [proj >= 8.0], [], [], [], [libproj-dev],
  [transformations between coordinate systems])
SDB_OPTIONAL([ZLIB], [zlib], [zlib >= 1.2.11], [], [], [], [zlib1g-dev], [gzip input and Parquet])
AS_IF([test "$have_ZLIB" = yes], [REQUIRED_MODULES="$REQUIRED_MODULES, zlib >= 1.2.11"])
SDB_OPTIONAL([PCRE2], [pcre2], [libpcre2-8 >= 10.34], [], [], [], [libpcre2-dev],
  [regular expressions])
AS_IF([test "$have_PCRE2" = yes], [REQUIRED_MODULES="$REQUIRED_MODULES, libpcre2-8 >= 10.34"])
# These three are loaded at first use as well.
SDB_OPTIONAL([SODIUM], [sodium], [libsodium >= 1.0.18], [], [], [], [libsodium-dev],
  [encrypted databases])
SDB_OPTIONAL([SNAPPY], [snappy], [], [snappy-c.h], [snappy], [snappy_uncompress], [libsnappy-dev],
  [Parquet files compressed with Snappy])
SDB_OPTIONAL([BROTLI], [brotli], [libbrotlidec], [], [], [], [libbrotli-dev],
  [Parquet files compressed with Brotli])
# So are the libraries of the remote storage back ends.
SDB_OPTIONAL([CURL], [curl], [libcurl >= 7.68], [], [], [], [libcurl4-openssl-dev], [S3])
SDB_OPTIONAL([EXPAT], [expat], [expat >= 2.4], [], [], [], [libexpat1-dev], [S3 and xlsx files])
SDB_OPTIONAL([ZIP], [zip], [libzip >= 1.5], [], [], [], [libzip-dev], [xlsx files])
SDB_OPTIONAL([RADOS], [rados], [], [rados/librados.h], [rados], [rados_create2], [librados-dev],
  [databases in a Ceph pool])
# The server is a second library, so libsdb links none of its dependencies.
SDB_OPTIONAL([OPENSSL], [openssl], [openssl >= 3.0], [], [], [], [libssl-dev],
  [the server library and sdb serve])
# The services load these at first use.
SDB_OPTIONAL([ISAL], [isal], [libisal >= 2.26], [], [], [], [libisal-dev],
  [erasure coding in the object store])
SDB_OPTIONAL([NGHTTP2], [nghttp2], [libnghttp2 >= 1.40], [], [], [], [libnghttp2-dev],
  [gRPC calls of the gateway])
SDB_OPTIONAL([GUMBO], [gumbo], [gumbo >= 0.10], [], [], [], [libgumbo-dev],
  [HTML in the search engine])
SDB_OPTIONAL([PNG], [png], [libpng16], [], [], [], [libpng-dev], [thumbnails of PNG images])
SDB_OPTIONAL([TURBOJPEG], [turbojpeg], [libturbojpeg >= 2.0], [], [], [], [libturbojpeg0-dev],
  [thumbnails of JPEG images])
SDB_OPTIONAL([MAXMINDDB], [maxminddb], [libmaxminddb >= 1.3], [], [], [], [libmaxminddb-dev],
  [clicks on short links by country])
# The server links Lua, because its modules expect to find it in the process.
SDB_OPTIONAL([LUA], [lua], [lua5.1], [], [], [], [liblua5.1-0-dev],
  [scripts in the Redis protocol])
have_server=no
AS_IF([test $with_platform = posix], [SDB_DROP_FEATURE([server], [the Linux platform])])
AS_IF([test "$have_OPENSSL$have_ZLIB" != yesyes], [SDB_DROP_FEATURE([server], [OpenSSL and zlib])])
SDB_OUTPUT_FEATURES
AS_IF([sdb_has_feature server], [have_server=yes
  AC_DEFINE([WITH_SERVER], [1], [Define to 1 if libsdb-server is built.])])
AM_CONDITIONAL([WITH_SERVER], [test "$have_server" = yes])
# The sdb program loads the library on demand. A sanitizer's dlopen() ignores the program's rpath.
AM_CONDITIONAL([LOADS_SERVER], [test "$have_server$enable_shared$enable_sanitizers" = yesyesno])
AM_CONDITIONAL([BUILDS_SHARED], [test "$enable_shared" = yes])
AC_ARG_WITH([javascript], [AS_HELP_STRING([--with-javascript=DIR], [where codemirror (version 5)
  and chart.js (version 3) are, for the web console; the default is /usr/share/javascript])],
  [], [with_javascript=auto])
JAVASCRIPT_DIR=$with_javascript
AS_CASE([$with_javascript], [auto | yes], [JAVASCRIPT_DIR=/usr/share/javascript])
AS_IF([! test -f "$JAVASCRIPT_DIR/codemirror/addon/hint/sql-hint.js" ||
       ! test -f "$JAVASCRIPT_DIR/chart.js/chart.min.js"],
  [AS_CASE([$with_javascript], [auto | no], [JAVASCRIPT_DIR=],
    [AC_MSG_ERROR([$JAVASCRIPT_DIR lacks codemirror or chart.js (Debian: apt-get install
      libjs-codemirror libjs-chart.js)])])])
AC_SUBST([JAVASCRIPT_DIR])
DL_LIBS=
AM_COND_IF([HOST_WINDOWS], [DL_LIBS="-lntdll -lbcrypt"],
  [AC_CHECK_FUNC([dlopen], [], [DL_LIBS=-ldl])])
AC_SUBST([DL_LIBS])
AC_SUBST([REQUIRED_MODULES])

have_libedit=no
AS_IF([test "$with_libedit" != no], [
  PKG_CHECK_MODULES([LIBEDIT], [libedit >= 3.1], [have_libedit=yes], [have_libedit=no])
  AS_IF([test "$with_libedit$have_libedit" = yesno],
    [AC_MSG_ERROR([libedit is missing (Debian: apt-get install libedit-dev)])])
])
AS_IF([test "$have_libedit" = yes],
  [AC_DEFINE([HAVE_LIBEDIT], [1], [Define to 1 if the shell can edit lines with libedit.])])
AM_CONDITIONAL([HAVE_LIBEDIT], [test "$have_libedit" = yes])

have_tests=no
AS_IF([test "$enable_tests" != no], [
  PKG_CHECK_MODULES([CHECK], [check >= 0.13], [have_tests=yes], [have_tests=no])
  AS_IF([test "$enable_tests$have_tests" = yesno],
    [AC_MSG_ERROR([the tests need the check library (Debian: apt-get install check)])])
])
AM_CONDITIONAL([WITH_TESTS], [test "$have_tests" = yes])

AS_CASE([$sdb_system], [linux | darwin], [PTHREAD_CFLAGS=-pthread PTHREAD_LIBS=-pthread])
AC_SUBST([PTHREAD_CFLAGS])
AC_SUBST([PTHREAD_LIBS])

# ---- engines to compare with -------------------------------------------------------------------
SDB_PEER([LMDB], [lmdb], [lmdb.h], [lmdb], [mdb_env_create])
SDB_PEER([ROCKSDB], [rocksdb], [rocksdb/c.h], [rocksdb], [rocksdb_open])
SDB_PEER([LEVELDB], [], [leveldb/c.h], [leveldb], [leveldb_open])
AM_CONDITIONAL([HAVE_LEVELDB_CACHE], [test $have_LEVELDB = yes && test -n "$CXX"])
SDB_PEER([SQLITE], [sqlite3], [sqlite3.h], [sqlite3], [sqlite3_open_v2])
SDB_PEER([WIREDTIGER], [wiredtiger], [wiredtiger.h], [wiredtiger], [wiredtiger_open])
# Building blocks to compare with (bench/blocks.c).
SDB_PEER([CK], [ck], [ck_ring.h], [ck], [ck_epoch_register])
SDB_PEER([URCU], [liburcu-memb], [urcu/urcu-memb.h], [urcu-memb], [urcu_memb_read_lock])
SDB_PEER([NSYNC], [], [nsync.h], [nsync], [nsync_mu_lock])
SDB_PEER([JUDY], [], [Judy.h], [Judy], [JudySLIns])
SDB_PEER([BLOOM], [], [bloom.h], [bloom], [bloom_init])
SDB_PEER([UUID], [uuid], [uuid/uuid.h], [uuid], [uuid_generate_random])
SDB_PEER([GLIB], [glib-2.0], [glib.h], [glib-2.0], [g_thread_pool_new])

# The shell reads and writes SQLite's files by its own library.
have_sqlite_files=no
AS_IF([test "$with_sqlite" != no], [have_sqlite_files=$have_SQLITE
  AS_IF([test "$with_sqlite$have_SQLITE" = yesno],
    [AC_MSG_ERROR([libsqlite3 is missing (Debian: apt-get install libsqlite3-dev)])])
])
AS_IF([test "$have_sqlite_files" = yes],
  [AC_DEFINE([HAVE_SQLITE_FILES], [1], [Define to 1 to read and write SQLite's files.])])
AM_CONDITIONAL([HAVE_SQLITE_FILES], [test "$have_sqlite_files" = yes])

# ---- flags that every object is compiled with --------------------------------------------------
# Sentences for people are cut where their buffer ends, on purpose: hence -Wno-format-truncation.
WARNING_CFLAGS=
m4_foreach_w([flag], [-Wall -Wextra -Wshadow -Wconversion -Wstrict-prototypes -Wmissing-prototypes
  -Wpointer-arith -Wwrite-strings -Wvla -Wno-format-truncation],
  [SDB_FLAG(m4_defn([flag]), [WARNING_CFLAGS])])
# In C an enumerator is an int, but newer versions of clang apply the rule of C++ to it.
AC_CHECK_DECL([__clang__], [sdb_is_gcc=no], [sdb_is_gcc=$GCC])
AS_IF([test "$sdb_is_gcc" = no], [SDB_FLAG([-Wno-enum-enum-conversion], [WARNING_CFLAGS])
  SDB_FLAG([-Wno-enum-float-conversion], [WARNING_CFLAGS])])
AS_IF([test "$enable_werror" = yes], [WARNING_CFLAGS="$WARNING_CFLAGS -Werror"])
# A unity build would give false warnings. Without them and macro tracking, it is a tenth faster.
AS_IF([test "$enable_unity_build" = yes], [
  AS_IF([test "$enable_werror" = yes],
    [AC_MSG_ERROR([--enable-unity-build turns warnings off, so --enable-werror has no effect])])
  WARNING_CFLAGS=-w
  SDB_FLAG([-ftrack-macro-expansion=0], [WARNING_CFLAGS])
])
AC_SUBST([WARNING_CFLAGS])
# The libraries run on their host's stacks. A frame may hold a buffer of 16 KiB, and little else.
FRAME_CFLAGS=
AS_IF([test "$enable_unity_build" = no && test "$enable_sanitizers" = no],
  [SDB_FLAG([-Wframe-larger-than=17408], [FRAME_CFLAGS])])
AC_SUBST([FRAME_CFLAGS])
# Nobody replaces a function of the library within it, so its own calls need no detour.
CALL_CFLAGS=
SDB_FLAG([-fno-semantic-interposition], [CALL_CFLAGS])
SDB_FLAG([-fno-plt], [CALL_CFLAGS])
# A frame that is larger than the guard page would otherwise skip it, and overwrite other memory.
# On Windows the compiler always probes such frames.
AM_COND_IF([HOST_WINDOWS], [], [SDB_FLAG([-fstack-clash-protection], [CALL_CFLAGS])])
# A fused multiply-add rounds differently, so results would depend on the processor.
AS_IF([test "$host_cpu" != x86_64], [SDB_FLAG([-ffp-contract=off], [CALL_CFLAGS])])
# These passes take a tenth of gcc's time. x86-64 processors reorder instructions themselves, and
# earlier passes leave few common subexpressions (see make check-instructions).
AS_IF([test "$host_cpu" = x86_64], [m4_foreach_w([flag],
  [-fno-schedule-insns2 -fno-gcse -fno-rerun-cse-after-loop],
  [SDB_FLAG(m4_defn([flag]), [CALL_CFLAGS])])])
# gcc does not align its spills of AVX registers on Windows, and ignores some `packed` attributes.
AM_COND_IF([HOST_WINDOWS],
  [CALL_CFLAGS="$CALL_CFLAGS -Wa,-muse-unaligned-vector-move -mno-ms-bitfields"])
SDB_FLAG([-pipe], [CALL_CFLAGS])
AC_SUBST([CALL_CFLAGS])
# make does not notice new flags, but every object depends on config.h.
AC_DEFINE([SDB_FLAGS_REVISION], [4], [Increased when old objects must be recompiled.])

MODE_CFLAGS= MODE_LDFLAGS= TEST_PATIENCE=5
AS_IF([test "$enable_sanitizers" != no], [
  MODE_CFLAGS="-fsanitize=$enable_sanitizers -fno-sanitize-recover=all -fno-omit-frame-pointer"
  MODE_LDFLAGS="-fsanitize=$enable_sanitizers"
  TEST_PATIENCE=25
])
AH_BOTTOM([/* gcc defines this macro itself. */
#if defined __has_feature && !defined __SANITIZE_THREAD__
#if __has_feature(thread_sanitizer)
#define __SANITIZE_THREAD__ 1
#endif
#endif])
AS_IF([test "$enable_coverage" = yes], [
  MODE_CFLAGS="$MODE_CFLAGS --coverage -O0 -fprofile-update=atomic"
  MODE_LDFLAGS="$MODE_LDFLAGS --coverage"
])
AS_IF([test "$enable_fuzzers" = yes], [
  MODE_CFLAGS="$MODE_CFLAGS -fsanitize=fuzzer-no-link"
])
AC_SUBST([MODE_CFLAGS])
AC_SUBST([MODE_LDFLAGS])
AC_SUBST([TEST_PATIENCE])

sdb_saved_CFLAGS=$CFLAGS sdb_saved_LIBS=$LIBS
AS_IF([test -n "$MODE_CFLAGS"], [
  CFLAGS="$CFLAGS $MODE_CFLAGS" LIBS="$LIBS $MODE_LDFLAGS"
  AC_MSG_CHECKING([whether $CC can link with$MODE_LDFLAGS])
  AC_LINK_IFELSE([AC_LANG_PROGRAM([], [])], [AC_MSG_RESULT([yes])], [AC_MSG_RESULT([no])
    AC_MSG_ERROR([$CC lacks what these flags need:$MODE_CFLAGS
    (for fuzzers: CC=clang; on Debian, its libraries are in libclang-rt-dev)])])
])
AS_IF([test "$enable_fuzzers" = yes], [
  CFLAGS="$CFLAGS -fsanitize=fuzzer"
  AC_MSG_CHECKING([whether $CC has libFuzzer])
  AC_LINK_IFELSE([AC_LANG_SOURCE([[
      #include <stddef.h>
      #include <stdint.h>
      int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
      int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) { return data && size > 1; }
    ]])], [AC_MSG_RESULT([yes])], [AC_MSG_RESULT([no])
    AC_MSG_ERROR([the fuzz targets need clang and its libFuzzer (Debian: apt-get install clang
      libclang-rt-dev, then CC=clang)])])
])
CFLAGS=$sdb_saved_CFLAGS LIBS=$sdb_saved_LIBS
AM_CONDITIONAL([WITH_FUZZERS], [test "$enable_fuzzers" = yes])

# The simulator switches threads at atomic operations, which must therefore be calls. It also
# provides thread-local variables, and walks stacks.
AS_IF([test "$enable_simulator" = yes], [
  AS_IF([test $with_platform = posix], [AC_MSG_ERROR([the simulator needs the Linux platform])])
  SIMULATOR_CFLAGS=
  SDB_FLAG([-fno-inline-atomics], [SIMULATOR_CFLAGS])
  AS_IF([test -z "$SIMULATOR_CFLAGS"], [AC_MSG_ERROR([the simulator needs gcc])])
  SDB_FLAG([-mtls-dialect=gnu], [SIMULATOR_CFLAGS])
  SDB_FLAG([-mtls-dialect=trad], [SIMULATOR_CFLAGS])
  MODE_CFLAGS="$MODE_CFLAGS$SIMULATOR_CFLAGS -DSDB_SIMULATED -U_FORTIFY_SOURCE"
  MODE_CFLAGS="$MODE_CFLAGS -fno-omit-frame-pointer -fno-optimize-sibling-calls"
])

SDB_PROFILE_GUIDED

# A shared library that lacks a symbol must not link. Sanitizers leave theirs to the program.
DEFS_LDFLAGS=
AS_IF([test "x$MODE_CFLAGS" = x && test $sdb_system = linux], [DEFS_LDFLAGS=-Wl,-z,defs])
AC_SUBST([DEFS_LDFLAGS])

# gold links the hundreds of test programs three times as fast as GNU ld. Nothing installed uses it.
AC_ARG_VAR([TEST_LDFLAGS], [linker flags that are added for the test programs])
AS_IF([test -z "${TEST_LDFLAGS+set}"], [
  sdb_saved_LDFLAGS=$LDFLAGS LDFLAGS="$LDFLAGS $MODE_LDFLAGS -fuse-ld=gold -Wl,--fatal-warnings"
  AC_MSG_CHECKING([whether gold can link the tests])
  AC_LINK_IFELSE([AC_LANG_PROGRAM([], [])], [AC_MSG_RESULT([yes])
    TEST_LDFLAGS=-fuse-ld=gold], [AC_MSG_RESULT([no])])
  LDFLAGS=$sdb_saved_LDFLAGS
])

# Other compilers have other rules for precompiled headers.
AM_CONDITIONAL([PRECOMPILED_HEADER], [test "$sdb_is_gcc" = yes])

# Automake would create the empty dependency files one by one, with three processes for each.
AC_CONFIG_FILES([Makefile], [
  sed -n 's|^include \(.*\)/$(DEPDIR)/\(.*\) # am--include-marker$|\1/'"$DEPDIR"'/\2|p' Makefile \
    >conftest.deps
  sed 's|\(.*\)/.*|\1|' conftest.deps | sort -u | xargs -r mkdir -p
  xargs -r touch -a <conftest.deps
  rm -f conftest.deps
], [DEPDIR=$DEPDIR])
AC_CONFIG_FILES([sdb.pc sdb-server.pc])
AC_OUTPUT

sdb_peers=
AS_IF([test $have_LMDB = yes], [sdb_peers="$sdb_peers lmdb"])
AS_IF([test $have_ROCKSDB = yes], [sdb_peers="$sdb_peers rocksdb"])
AS_IF([test $have_LEVELDB = yes], [sdb_peers="$sdb_peers leveldb"])
AS_IF([test $have_SQLITE = yes], [sdb_peers="$sdb_peers sqlite"])
AS_IF([test $have_WIREDTIGER = yes], [sdb_peers="$sdb_peers wiredtiger"])
cat <<SUMMARY

sdb $VERSION
  compiler          $CC $CFLAGS $MODE_CFLAGS
  install in        $prefix
  shared, static    $enable_shared, $enable_static
  features          $FEATURES
  platform          $with_platform
  io_uring          $with_liburing
  line editing      $have_libedit
  utf8proc          $have_UTF8PROC
  libstemmer        $have_STEMMER
  GEOS, PROJ        $have_GEOS, $have_PROJ
  encryption        $have_SODIUM (libsodium)
  zlib              $have_ZLIB
  PCRE2             $have_PCRE2
  Snappy, Brotli    $have_SNAPPY, $have_BROTLI
  S3                $have_CURL, $have_EXPAT (libcurl, expat)
  xlsx              $have_ZIP, $have_EXPAT (libzip, expat)
  Ceph RADOS        $have_RADOS
  server            $have_server (needs the Linux platform, OpenSSL and zlib)
  erasure coding    $have_ISAL (ISA-L)
  gRPC              $have_NGHTTP2 (nghttp2)
  HTML              $have_GUMBO (gumbo)
  click countries   $have_MAXMINDDB (libmaxminddb)
  Redis scripts     $have_LUA (Lua 5.1)
  thumbnails        $have_PNG, $have_TURBOJPEG (libpng, TurboJPEG)
  web console       ${JAVASCRIPT_DIR:+yes, with the libraries in }${JAVASCRIPT_DIR:-no}
  tests             $have_tests
  unity build       $enable_unity_build
  profile-guided    $sdb_profile_guided
  warnings fatal    $enable_werror
  sanitizers        $enable_sanitizers
  coverage          $enable_coverage
  fuzz targets      $enable_fuzzers
  bench compares    sdb$sdb_peers

SUMMARY
