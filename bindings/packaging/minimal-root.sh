#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# minimal-root.sh: installs and runs the wheel and the npm tarball, each in a root file system that
# has only the interpreter, its installer and the C and C++ runtimes. It prints times and sizes.
. "${srcdir:-.}/tests/infra/package/common.sh"
: "${top:?}" "${build:?}" "${work:?}"
require unshare patchelf npm
if ! unshare --map-root-user --pid --fork --mount-proc true; then
    skip "this user cannot create namespaces"
    done_testing
fi

# new_root NAME PROGRAM FOLDER...
new_root()
{
    root=$work/$1 program=$2
    shift 2
    mkdir -p "$root/app" "$root/proc" "$root/tmp" "$root/dev" && : >"$root/dev/null"
    system=$(dirname "$(ldd "$program" | awk '$1 == "libc.so.6" { print $3 }')")
    for name in libstdc++.so.6 libdl.so.2 libpthread.so.0 libresolv.so.2 librt.so.1; do
        ldd "$program" "$system/$name"
    done | grep -o '/[^ :]*' | sort -u | xargs cp -L --parents -t "$root"
    for folder; do [ ! -d "$folder" ] || cp -R --parents "$folder" "$root"; done
    is "$(find "$root" -name cc -o -name 'libsodium*' -o -name 'libxxhash*')" "" \
        "the root of $program has no compiler, libsodium or xxHash"
    cp "$top/bindings/packaging/smoke.sql" "$root/app"
}

inside()
{
    env -i HOME=/tmp PYTHONPATH=/app/site "$(command -v unshare)" --map-root-user --net --pid \
        --fork --mount-proc --root="$root" --wd=/app "$@"
}

# install_file FILE FOLDER INSTALLER...
install_file()
{
    file=$1 folder=$2
    shift 2
    cp "$file" "$root/app"
    start=$(date +%s%3N)
    must "${file##*/} installs" inside "$@" "./${file##*/}"
    echo "# ${file##*/}: $(($(date +%s%3N) - start)) ms, $(wc -c <"$file") bytes," \
        "$(du -sb "$root/app/$folder" | cut -f1) bytes installed"
}

# check_licenses LIBRARIES LICENSES
check_licenses()
{
    is "$(for library in "$1"/*; do
        license=$(awk -v name="${library##*/sdb-}" '$1 == name { print $2 }' "$2/INDEX")
        [ -f "$2/$license" ] || echo "$library"
    done)" "" "each bundled library has its licence"
}

# check_features LIBRARIES COMMAND...: the command runs smoke.sql in the encrypted database that
# its next argument names, reopens it, and prints the table `result`.
check_features()
{
    libraries=$1
    shift
    is "$(inside "$@" secret.sdb 2>&1)" 'brewing green tea: 8' \
        "SQL, Parquet, text search and encryption work"
    is "$(grep -c 'green tea' "$root/app/secret.sdb")" 0 "the file has no plain text"
    for library in libsnappy libsodium; do
        rm "$libraries/sdb-$library".*
        like "$(inside "$@" "$library.sdb" 2>&1)" "*install the package ${library}[0-9]*" \
            "without $library, the error names its package"
    done
}

wheel=$(echo "$build"/bindings/python/dist/*.whl)
python=$(realpath /usr/bin/python3)
new_root python "$python" "/usr/lib/${python##*/}" /usr/lib/python3/dist-packages/pip
install_file "$wheel" site "$python" -m pip install --no-index --target site
check_licenses "$root/app/site/sdb.libs" "$root"/app/site/sdb-*.dist-info/licenses
is "$(inside site/bin/sdb plain.sdb 'SELECT 6 * 7' 2>&1)" 42 "the sdb command runs"
mkdir "$root/app/pages" && echo '<title>Tea</title><p>green' >"$root/app/pages/tea.html"
is "$(inside site/bin/sdb search crawl plain.sdb site pages | awk '$1 == "indexed" { print $2 }')" \
    1 "the sdb command reads HTML"
check_features "$root/app/site/sdb.libs" "$python" -c '
import sdb, sys
db = sdb.connect(sys.argv[1], key="passphrase")
db.executescript(open("smoke.sql").read())
db.close()
print(*sdb.connect(sys.argv[1], key="passphrase").execute("SELECT * FROM result").fetchone())'

auditwheel=$(PATH=$build/python-peers/bin:$PATH command -v auditwheel)
if [ -n "$auditwheel" ]; then
    like "$("$auditwheel" show "$wheel" | tr '\n' ' ')" '*following platform tag: "manylinux_*' \
        "auditwheel accepts the wheel as manylinux"
else
    skip "auditwheel is missing; ./bootstrap deps all installs it"
fi

node=$(node -p process.execPath) npm=$(realpath "$(command -v npm)")
new_root node "$node" "${npm%/bin/*}"
case $npm in /usr/share/nodejs/*) cp -R --parents /usr/share/nodejs "$root" ;; esac
echo '{}' >"$root/app/package.json"
install_file "$build/bindings/node/sdb-$(sed -n 's/^Version: //p' "$build/sdb.pc").tgz" \
    node_modules "$node" "$npm" install --offline --no-audit --no-fund
check_licenses "$root/app/node_modules/sdb/sdb.libs" "$root/app/node_modules/sdb/licenses"
check_features "$root/app/node_modules/sdb/sdb.libs" "$node" -e '
const open = () => require("sdb")(process.argv[1], { key: "passphrase" });
open().exec(fs.readFileSync("smoke.sql", "utf8")).close();
console.log(open().prepare("SELECT * FROM result").pluck().get());'
done_testing
