#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# build_release.sh VERSION FOLDER: builds a release of releases.txt from the git history, at -O0.
#
# FOLDER gets src (with the build in src/build), prefix (the installed files), sdb (the program),
# and, for the latest release, its packages: python and node_modules. The file READY is written
# last, and nothing is done if it exists.
# shellcheck disable=SC1091
set -eu
unset MAKEFLAGS MFLAGS MAKELEVEL CFLAGS CPPFLAGS LDFLAGS srcdir builddir

fail()
{
    echo "build_release.sh: $*" >&2
    exit 1
}

[ $# -eq 2 ] || fail "usage: build_release.sh VERSION FOLDER"
version=$1
[ ! -e "$2/READY" ] || exit 0
top=$(cd "$(dirname "$0")/../.." && pwd)
compat=$top/tests/compat
. "$compat/release_lib.sh"
commit=$(awk -v version="$version" '$1 == version { print $2 }' "$compat/releases.txt")
[ -n "$commit" ] || fail "tests/compat/releases.txt does not list $version"
if [ ! -e "$top/.git" ] || ! git -C "$top" cat-file -e "$commit^{commit}" 2>/dev/null; then
    fail "release $version is built from commit $commit, which $top lacks;" \
        "use a git clone with the whole history (git fetch --unshallow)"
fi

mkdir -p "$2"
folder=$(cd "$2" && pwd)
cd "$folder"
rm -rf src prefix sdb python node_modules build.log
mkdir -p src/build
git -C "$top" archive "$commit" | tar -x -C src

# step COMMAND...: runs it in the build folder.
step()
{
    (cd src/build && "$@") >>build.log 2>&1 </dev/null && return
    tail -n 30 build.log >&2
    fail "release $version: $* failed; see $folder/build.log"
}

step autoreconf -i ..
step ../configure --disable-tests --prefix="$folder/prefix" CFLAGS='-O0 -g0'
step make -j"$(nproc)" install
ln -s prefix/bin/sdb sdb
if [ "$version" = "$(latest_release)" ]; then
    step make -j"$(nproc)" python-package node
    ln -s src/build/bindings/python/lib python
    ln -s src/build/bindings/node/node_modules node_modules
fi
step "$folder/sdb" version
touch READY
