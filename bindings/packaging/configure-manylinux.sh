#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# configure-manylinux.sh: configures a build for glibc 2.28 in the current directory, on Debian 12.
#
# The compiler is the system's, with conda-forge's sysroot. Debian's libraries are used wherever
# they can be, so that all builds share their Unicode tables, stemmers and security fixes. Those
# that need a newer glibc are replaced in target/lib, which the linker and bundle-libraries.sh
# search first.
set -eu
top=$(cd "$(dirname "$0")/../.." && pwd)
glibc=2.28 conda=$PWD/conda target=$PWD/target
sysroot=$conda/x86_64-conda-linux-gnu/sysroot

if [ "$(uname -sm)" != 'Linux x86_64' ] || ! command -v micromamba >/dev/null; then
    echo "the packages for glibc $glibc need Linux on x86_64, and micromamba" >&2
    exit 1
fi

# Later builds of libcurl need ICU, which has over 30 MB and needs the C++ runtime of conda-forge.
# Without --relocate-prefix, OpenSSL would read its configuration from the path of this build.
rm -rf "$conda" "$target"
CONDA_OVERRIDE_GLIBC=$glibc micromamba create -q -y -p "$conda" --relocate-prefix /usr \
    --override-channels -c conda-forge sysroot_linux-64=$glibc libcurl=8.21.0=hcf29cc6_1 \
    openssl=3 brotli libexpat libidn2 libsodium libzip zstd

mkdir -p "$target/include" "$target/lib"
for name in brotlicommon brotlidec brotlienc com_err crypto curl expat gssapi_krb5 idn2 k5crypto \
    krb5 krb5support nghttp2 sodium ssh2 ssl unistring z zip zstd; do
    ln -s "$conda/lib/lib$name".so* "$target/lib"
done
# Only the sdb command uses these, so it can link Debian's archives. conda-forge's Lua would bring
# readline, which is under the GPL, and its ncurses does not search /lib/terminfo.
for name in bsd edit lua5.1 sqlite3 tinfo; do
    ln -s "/usr/lib/x86_64-linux-gnu/lib$name.a" "$target/lib"
done
# libsodium's header selects its soname. The sysroot's kernel headers lack calls that sdb tries.
ln -s "$conda"/include/sodium* /usr/include/linux /usr/include/asm-generic \
    /usr/include/x86_64-linux-gnu/asm "$target/include"

# Each --with makes a missing library an error. librados and Snappy are loaded at run time, and
# configure cannot link them here. Lua's modules look for its functions in the program.
for name in brotli curl expat geos gumbo isal javascript libedit lua maxminddb nghttp2 openssl \
    pcre2 png proj rados snappy sodium sqlite stemmer turbojpeg utf8proc zip zlib; do
    set -- "$@" --with-$name
done
headers='-idirafter /usr/include -idirafter /usr/include/x86_64-linux-gnu'
# libbsd comes after glibc, because it has its own getentropy, which needs libmd.
libedit='-ledit -ltinfo -lpthread -lc -lbsd'
"$top/configure" --disable-shared --disable-tests --enable-profile-guided "$@" \
    CC="gcc --sysroot=$sysroot -B$sysroot/usr/lib64" \
    CPPFLAGS="-isystem $target/include $headers" LDFLAGS="-L$target/lib -L$sysroot/usr/lib64" \
    LIBEDIT_LIBS="$libedit" LUA_LIBS='-llua5.1 -Wl,--export-dynamic-symbol=lua*' \
    ac_cv_lib_rados_rados_create2=yes ac_cv_lib_snappy_snappy_uncompress=yes
