#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# pack.sh VERSION PYTHON-FILES NODE-FILES: packs the binaries of windows.dir, the current directory,
# into dist: a zip file, the wheel and the npm tarball. The lists are relative to the source tree.
set -eu
version=$1 python_files=$2 node_files=$3
top=$(cd "$(dirname "$0")/../.." && pwd)
temp=$(mktemp -d dist.XXXXXX)
trap 'rm -rf "$temp"' EXIT
licenses=$temp/licenses

# notice LIBRARY FILE: adds the licence of a library that bindings/packaging/licenses.txt lists.
notice()
{
    cp "$2" "$licenses/$1.copyright"
    awk -v name="$1" '$1 == name { sub(/^[^ ]* */, ""); found = 1
        print name "\t" name ".copyright\t" name "\t" $0 } END { exit !found }' \
        "$top/bindings/packaging/licenses.txt" >>"$licenses/INDEX"
}

conda_licenses()
{
    sed -n 's|.*"extracted_package_dir": "\(.*\)".*|\1/info/licenses|p' conda/conda-meta/"$1"-*.json
}

mkdir "$licenses" "$temp/dist"
printf 'file\tlicence\tsource package\tSPDX\n' >"$licenses/INDEX"
for pair in libexpat:expat libzip:libzip libzstd:libzstd liblz4:lz4 libpcre2-8:pcre2 libz:zlib \
    libsnappy:snappy libstemmer:snowball libsqlite3:sqlite3 libutf8proc:utf8proc libxxhash:xxhash
do
    notice "${pair%:*}" "libraries/licenses/${pair#*:}"
done
notice libsodium "$(conda_licenses libsodium)/LICENSE"
notice libiconv "$(conda_licenses libiconv)/COPYING.LIB"
notice libcrypto "$(conda_licenses openssl)/LICENSE.txt"
notice vcruntime140 "$(conda_licenses vc14_runtime)/LICENSE.TXT"
notice mingw-w64 /usr/share/doc/mingw-w64-common/copyright

folder=$temp/sdb-$version-windows-x86_64
mkdir -p "$folder/lib" "$folder/include"
cp -R bin "$licenses" "$top/LICENSE" "$folder"
cp lib/*.lib lib/*.def "$folder/lib"
cp -R "$top/include/sdb" "$folder/include"
python3 -m zipfile -c "$temp/dist/${folder##*/}.zip" "$folder"

for file in $python_files; do
    install -D -m 644 "$top/$file" "$temp/python/${file#bindings/python/}"
done
cp bindings/python/_native.pyd bin/sdb.exe libraries/bin/*.dll "$temp/python/sdb"
mkdir "$temp/python/sdb-$version.dist-info"
cp -R "$licenses" "$temp/python/sdb-$version.dist-info"
python3 -B "$top/bindings/python/packaging/sdb_build.py" "$temp/python" "$temp/dist" >/dev/null

mkdir "$temp/package"
for file in $node_files LICENSE; do cp -R "$top/$file" "$temp/package"; done
chmod -R u+w "$temp/package"
cp -R libraries/bin/*.dll "$licenses" "$temp/package"
cp bindings/node/windows.node "$temp/package/sdb.node"
cp "$temp/package/drizzle/index.d.ts" "$temp/package/drizzle/index.d.mts"
node "$top/bindings/node/write-manifest.js" "$temp/package" win32 x64
tar -czf "$temp/dist/sdb-$version-windows-x86_64.tgz" --owner=0 --group=0 -C "$temp" package

rm -rf dist
mv "$temp/dist" dist
wc -c "$PWD"/dist/*
